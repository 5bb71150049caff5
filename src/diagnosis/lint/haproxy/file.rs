//! Owns the lints for any part of haproxy.cfg, whatever it leads to: lines that HAProxy refuses,
//! ignores or overrides. HAProxy 2.6 and 3.2 confirmed each refusal and each ignored line.

use super::proxy::Proxy;
use super::way;
use crate::lint::document::Document;
use crate::lint::rules::{
    CLEAR_SECRET, IGNORED, NO_LOG, OVERRIDDEN, PLACEHOLDER, REFUSED, WRONG_QUOTES,
};
use crate::lint::{CURLY, Defect};
use rmqtop_model::syntax::haproxy::lex;
use rmqtop_model::syntax::haproxy::live::HIDDEN;
use rmqtop_model::syntax::keywords::{GLOBAL, PROXY, SECTIONS, has, near_miss};
use rmqtop_model::{IntoTree, Line, Section, Word};
use std::collections::BTreeMap;

/// Keywords that were removed, by the first release that refuses them.
const REMOVED: [(&str, &str); 4] = [
    ("1.6", "appsession"),
    (
        "2.1",
        "block clitimeout contimeout srvtimeout redispatch reqadd reqallow reqdel reqdeny reqpass \
         reqrep reqtarpit reqiallow reqidel reqideny reqipass reqirep reqitarpit rspadd rspdel \
         rspdeny rsprep rspidel rspideny rspirep",
    ),
    ("2.3", "monitor-net"),
    ("2.5", "nbproc"),
];

pub(super) fn lint(source: &Document, all: &[Section], proxies: &[Proxy<'_>]) -> Vec<Defect> {
    let mut defects = Vec::new();
    for section in all {
        for line in &section.lines {
            // A host may run a release that still has the keyword; `haproxy -c` decides there.
            defects.extend(removed(source, line).filter(|_| source.host().is_none()));
            defects.extend(placeholder(source, line));
            defects.extend(typography(source, line));
            defects.extend(secret(source, line));
        }
        defects.extend(overridden(source, section));
    }
    for proxy in proxies {
        defects.extend(head(source, &proxy.own.head));
        defects.extend(ignored(source, proxy));
    }
    defects.extend(no_log(source, all));
    defects
}

/// What HAProxy refuses before it looks at conditions or keywords.
pub(super) fn unreadable(source: &Document) -> Vec<Defect> {
    let lines = lex(&source.text);
    let is_open = |line: &&Line| line.is_open && !source.line(line.number).contains(HIDDEN);
    let mut found: Vec<(usize, &str)> = lines
        .iter()
        .filter(is_open)
        .map(|line| {
            (
                line.number,
                "a quote is not closed: HAProxy refuses the file",
            )
        })
        .collect();
    let first = lines.iter().find(|line| !line.words.is_empty());
    let is_stray = |line: &&Line| {
        has(PROXY, line.keyword())
            || has(GLOBAL, line.keyword())
            || near_miss(&[SECTIONS], line.keyword()).is_some()
    };
    found.extend(first.filter(is_stray).map(|line| {
        (
            line.number,
            "no section begins above this line: HAProxy refuses the file",
        )
    }));
    if !source.text.ends_with('\n') {
        let words = "the last line has no line break: HAProxy 2.3 and later refuse the file";
        found.push((source.text.lines().count(), words));
    }
    let defect = |(line, words): (usize, &str)| source.defect(&REFUSED, line, "", words);
    found.into_iter().map(defect).collect()
}

fn removed(source: &Document, line: &Line) -> Option<Defect> {
    let (since, what) = match (line.keyword(), line.word(1)) {
        ("mode", Some("health")) => ("2.3", "mode health"),
        (keyword, _) => {
            let mut rows = REMOVED.iter();
            let (since, _) = rows.find(|(_, all)| all.split(' ').any(|it| it == keyword))?;
            (*since, keyword)
        }
    };
    let words = format!("`{what}` was removed: HAProxy {since} and later refuse the file");
    Some(source.defect(&REFUSED, line.number, what, words))
}

fn head(source: &Document, head: &Line) -> Option<Defect> {
    // With a semicolon this is a file of nginx, which also has `listen`.
    let is_unclear = |word: &Word| word.is_unknown() || word.text.ends_with(';');
    if head.words.iter().any(is_unclear) {
        return None;
    }
    let name = head.word(1)?;
    let fits = |c: char| c.is_ascii_alphanumeric() || "-_.:".contains(c);
    if !name.chars().all(fits) {
        let words = "a name may have only letters, digits and `-_.:`: HAProxy refuses the file";
        return Some(source.defect(&REFUSED, head.number, name, words));
    }
    let address = head.word(2).filter(|word| word.contains(':'));
    let address = address.filter(|_| head.keyword() != "backend")?;
    let words = "the address needs a `bind` line: HAProxy 1.6 and later refuse the file";
    let better = format!("{} {name}\n    bind {address}", head.keyword());
    let defect = source.defect(&REFUSED, head.number, address, words);
    Some(defect.better(better))
}

fn placeholder(source: &Document, line: &Line) -> Option<Defect> {
    let address = match line.keyword() {
        "bind" => line.word(1)?,
        "server" => line.word(2)?,
        _ => return None,
    };
    let lower = address.to_lowercase();
    let host = lower.split(':').next()?;
    let is_masked =
        host.split('.').count() == 4 && [".x.x", ".xxx"].iter().any(|it| host.ends_with(it));
    (is_masked || address.contains('<') || host.starts_with("your_")).then(|| {
        let words = "this is a placeholder, not an address";
        source.defect(&PLACEHOLDER, line.number, address, words)
    })
}

fn typography(source: &Document, line: &Line) -> Option<Defect> {
    // The text as written: between real quotes, any character may be meant.
    let written = line.words.iter();
    let mut written = written.filter_map(|word| source.text.get(word.at.clone()));
    let words = if line.keyword().contains(['\u{a0}', '\u{3000}']) {
        "this line has a non-ASCII space, which HAProxy reads as part of the keyword"
    } else if line.keyword() != "description" && written.any(|word| word.starts_with(CURLY)) {
        "HAProxy reads typographic quotes as part of the word"
    } else {
        return None;
    };
    Some(source.defect(&WRONG_QUOTES, line.number, "", words))
}

/// `stats auth` is left alone: it has no form with a hash.
fn secret(source: &Document, line: &Line) -> Option<Defect> {
    let is_check = line.keyword() == "http-check" || line.word(1) == Some("httpchk");
    let is_user = line.keyword() == "user" && line.has("insecure-password");
    let has_it = is_user || is_check && logs_in(line);
    (has_it && !line.words.iter().any(Word::is_unknown)).then(|| {
        let words = "whoever can read this file can read the password";
        source.defect(&CLEAR_SECRET, line.number, line.keyword(), words)
    })
}

/// Whether a line has an `Authorization` header.
pub(super) fn logs_in(line: &Line) -> bool {
    let mut words = line.words.iter();
    words.any(|word| word.text.to_lowercase().contains("authorization"))
}

/// The setting of a line, if a section can have it only once.
fn single(line: &Line) -> Option<(&str, Option<&str>)> {
    match line.keyword() {
        "timeout" => Some(("timeout", line.word(1))),
        word @ ("mode" | "balance" | "default_backend" | "maxconn") => Some((word, None)),
        _ => None,
    }
}

fn overridden(source: &Document, section: &Section) -> Vec<Defect> {
    let lasts: BTreeMap<_, _> = section
        .lines
        .iter()
        .filter_map(|it| Some((single(it)?, it)))
        .into_map();
    let defect = |line: &Line| {
        let last = lasts.get(&single(line)?)?;
        let is_same = (1..3).all(|at| line.word(at) == last.word(at));
        let words = format!("line {} overrides this", last.number);
        (!is_same).then(|| source.defect(&OVERRIDDEN, line.number, "", words))
    };
    section.lines.iter().filter_map(defect).collect()
}

fn ignored(source: &Document, proxy: &Proxy<'_>) -> Vec<Defect> {
    // A file with only part of a configuration may inherit `defaults` from the file before it.
    let is_whole = !proxy.defaults.is_empty();
    let mode = proxy.says(&["mode"]).and_then(|line| line.word(1));
    // Such a rule may switch a connection to HTTP.
    let may_switch = proxy.says(&["tcp-request", "content"]).is_some();
    let is_tcp = mode.map_or(is_whole, |mode| mode == "tcp") && !may_switch;
    let is_unasked = is_whole && way(proxy).is_none();
    let rows: [(&[&str], bool, &str); 4] = [
        (&["http-check"], is_unasked, "option httpchk"),
        (&["tcp-check"], is_unasked, "option tcp-check"),
        (&["stats"], is_tcp, "mode http"),
        (&["option", "forwardfor"], is_tcp, "mode http"),
    ];
    let rows = rows.into_iter().filter(|(_, is_ignored, _)| *is_ignored);
    rows.filter_map(|(begins, _, needs)| {
        let is_it = |line: &&Line| (0..).zip(begins).all(|(at, it)| line.word(at) == Some(*it));
        let line = proxy.own.lines.iter().find(is_it)?;
        let words = format!("HAProxy ignores `{}` without `{needs}`", begins.join(" "));
        Some(source.defect(&IGNORED, line.number, "", words))
    })
    .collect()
}

fn no_log(source: &Document, all: &[Section]) -> Option<Defect> {
    let logs = || all.iter().flat_map(|section| section.all("log"));
    let has_global = all.iter().any(|section| section.kind() == "global");
    let has_target = logs().any(|line| line.word(1) != Some("global"));
    let first = logs().next().filter(|_| has_global && !has_target)?;
    let words = "nothing is logged: the `global` section has no `log` line";
    Some(source.defect(&NO_LOG, first.number, "", words))
}

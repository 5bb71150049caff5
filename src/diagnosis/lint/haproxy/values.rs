//! LN1 for the words of haproxy.cfg: misspelt keywords, missing and invalid values, and names that are
//! undefined or defined twice. What current releases overlook is not reported.

use crate::lint::Defect;
use crate::lint::document::Document;
use crate::lint::rules::REFUSED;
use rmqtop_model::syntax::haproxy::proxy::duration;
use rmqtop_model::syntax::haproxy::sections;
use rmqtop_model::syntax::keywords::{
    BALANCE, GLOBAL, OPTIONS, PROXY, SECTIONS, SERVER, TIMEOUTS, has, near_miss,
};
use rmqtop_model::{Line, Section, Word};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// HAProxy counts milliseconds in 31 bits.
const LONGEST: Duration = Duration::from_millis(2_147_483_647);

/// The word at fault, and what is wrong with it.
type Fault<'a> = (&'a str, String);

pub(super) fn lint(source: &Document, all: &[Section], given: &[&Document]) -> Vec<Defect> {
    let mut faults = duplicates(all);
    faults.extend(undefined(source, all, given));
    for section in all.iter().filter(|it| has(SECTIONS, it.kind())) {
        let is_global = section.kind() == "global";
        if !is_global && section.kind() != "defaults" && section.name().is_none() {
            faults.push((&section.head, ("", "this section has no name".to_owned())));
        }
        // What follows a section of an unknown kind, such as a newer release has, is not part of this one.
        let is_indented = |line: &Line| source.line(line.number).starts_with([' ', '\t']);
        let indents = section.lines.first().is_some_and(is_indented);
        for line in &section.lines {
            let keywords = [SECTIONS, if is_global { GLOBAL } else { PROXY }];
            let is_plain = !is_global && !line.is_open && !line.words.iter().any(Word::is_unknown);
            let fault =
                misspelt(&keywords, line.keyword()).or_else(|| value(line).filter(|_| is_plain));
            faults.extend(fault.map(|it| (line, it)));
            if indents && !is_indented(line) && !keywords.iter().any(|it| has(it, line.keyword())) {
                break;
            }
        }
    }
    faults
        .into_iter()
        .map(|(line, (word, why))| {
            source.defect(
                &REFUSED,
                line.number,
                word,
                format!("{why}: HAProxy refuses the file"),
            )
        })
        .collect()
}

fn misspelt<'a>(lists: &[&'static str], word: &'a str) -> Option<Fault<'a>> {
    near_miss(lists, word)
        .map(|meant| (word, format!("`{word}` is not a keyword, but `{meant}` is")))
}

fn value(line: &Line) -> Option<Fault<'_>> {
    match (line.keyword(), line.word(1), line.word(2)) {
        (
            keyword @ ("bind" | "default_backend" | "maxconn" | "mode" | "option" | "retries"
            | "use_backend"),
            None,
            _,
        )
        | (keyword @ ("server" | "timeout"), _, None) => {
            Some(("", format!("`{keyword}` lacks a value")))
        }
        ("mode", Some(mode), _) if !has("tcp http log spop health cli haterm", mode) => Some((
            mode,
            "the mode is `tcp` or `http`, in lower case".to_owned(),
        )),
        ("balance", Some(word), _) => misspelt(&[BALANCE], word),
        ("option", Some(word), _) => misspelt(&[OPTIONS], word),
        ("timeout", Some(kind), Some(limit)) => misspelt(&[TIMEOUTS], kind)
            .or_else(|| time(limit))
            .or_else(|| {
                Some((
                    line.word(3)?,
                    "a timeout is one word, such as 10s".to_owned(),
                ))
            }),
        ("bind", Some(address), _)
            if address
                .chars()
                .all(|c| c.is_ascii_digit() || ".*".contains(c)) =>
        {
            Some((address, "`bind` needs ADDRESS:PORT or :PORT".to_owned()))
        }
        ("bind", Some(address), _) => port(address),
        ("server", Some(name), _)
            if !name
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "-_.:".contains(c)) =>
        {
            Some((
                name,
                "a name may have only letters, digits and `-_.:`".to_owned(),
            ))
        }
        ("server", _, Some(address)) => port(address).or_else(|| server_options(line, 3)),
        ("default-server", ..) => server_options(line, 1),
        _ => None,
    }
}

fn port(address: &str) -> Option<Fault<'_>> {
    let port: u64 = address.rsplit_once(':')?.1.parse().ok()?;
    (port > 65_535).then(|| (address, "the highest port is 65535".to_owned()))
}

/// HAProxy reads the first letter of the unit, and overlooks the rest.
fn time(text: &str) -> Option<Fault<'_>> {
    let unit = text.trim_start_matches(|c: char| c.is_ascii_digit());
    if !unit.is_empty() && !unit.starts_with(['u', 'm', 's', 'h', 'd']) {
        return Some((
            text,
            "a time is a whole number with us, ms, s, m, h or d".to_owned(),
        ));
    }
    (duration(text)? > LONGEST).then(|| (text, "a time cannot exceed 24 days".to_owned()))
}

/// Reads options up to the first unknown one, whose arguments could be anything.
fn server_options(line: &Line, first: usize) -> Option<Fault<'_>> {
    let mut words = line.words.iter().skip(first).map(|it| it.text.as_str());
    while let Some(option) = words.next() {
        if !has(SERVER, option) {
            return misspelt(&[SERVER], option);
        }
        if has(
            "agent-check backup check check-ssl disabled no-check send-proxy send-proxy-v2 ssl",
            option,
        ) {
            continue;
        }
        let Some(value) = words.next() else {
            return has("inter rise fall port", option)
                .then(|| (option, format!("`{option}` lacks a value")));
        };
        let fault = match (option, value.parse::<u64>()) {
            ("inter" | "fastinter" | "downinter" | "slowstart", _) => time(value),
            ("rise" | "fall", Ok(0)) => Some((option, format!("`{option}` must be at least 1"))),
            ("weight", Ok(257..)) => Some((option, "the highest weight is 256".to_owned())),
            ("on-marked-down", _) => misspelt(&["shutdown-sessions"], value),
            _ => None,
        };
        if fault.is_some() {
            return fault;
        }
    }
    None
}

fn name(line: &Line) -> Option<&str> {
    line.words
        .get(1)
        .filter(|it| !it.is_unknown())
        .map(|it| it.text.as_str())
}

fn is_enabled(section: &Section) -> bool {
    section.all("disabled").next().is_none()
}

fn duplicates(all: &[Section]) -> Vec<(&Line, Fault<'_>)> {
    let heads = |kind: &str| {
        all.iter()
            .filter(|it| it.kind() == kind || it.kind() == "listen")
            .map(|it| &it.head)
            .collect()
    };
    // Servers with an `id` may share a name before HAProxy 3.3.
    let servers = all
        .iter()
        .filter(|it| has("backend listen", it.kind()) && is_enabled(it))
        .map(|it| it.all("server").filter(|it| !it.has("id")).collect());
    [heads("frontend"), heads("backend")]
        .into_iter()
        .chain(servers)
        .flat_map(|lines: Vec<&Line>| {
            let mut seen = BTreeMap::new();
            lines.into_iter().filter_map(move |line| {
                let first = seen.insert(name(line)?, line.number)?;
                Some((
                    line,
                    (name(line)?, format!("line {first} has the same name")),
                ))
            })
        })
        .collect()
}

/// A configuration may be split: other files without a `global` section may define a backend.
fn undefined<'a>(
    source: &Document,
    all: &'a [Section],
    given: &[&Document],
) -> Vec<(&'a Line, Fault<'a>)> {
    let has_global = |all: &[Section]| all.iter().any(|it| it.kind() == "global");
    let others = given
        .iter()
        .filter(|it| it.name != source.name && it.is_beside(source))
        .map(|it| sections(&it.text));
    let others: Vec<Section> = others
        .filter(|it| !has_global(it) || !has_global(all))
        .flatten()
        .collect();
    let backends = all
        .iter()
        .chain(&others)
        .filter(|it| has("backend listen", it.kind()));
    let Some(backends) = backends
        .map(|it| name(&it.head))
        .collect::<Option<BTreeSet<&str>>>()
    else {
        return Vec::new();
    };
    let is_whole = !backends.is_empty() || all.iter().any(|it| has("global defaults", it.kind()));
    let fronts = all
        .iter()
        .filter(|it| is_whole && has("frontend listen", it.kind()) && is_enabled(it));
    let uses = fronts.flat_map(|it| {
        it.all("use_backend")
            .chain(it.all("default_backend").last())
    });
    uses.filter_map(|line| {
        let name = name(line).filter(|it| !it.contains('%') && !backends.contains(it))?;
        Some((
            line,
            (
                name,
                format!("none of the files that were read defines the backend {name}"),
            ),
        ))
    })
    .collect()
}

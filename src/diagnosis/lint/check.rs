//! Owns the lints for keepalived's HAProxy check script. The script is only read, never run: half
//! of those in use start or stop services.

mod grammar;

use super::document::Document;
use super::instance::last;
use super::rules::{BAD_CHECK, NOT_EXECUTABLE, NOTIFY_CONTROLS};
use super::{Defect, Kind};
use rmqtop_model::Statement;
use rmqtop_model::syntax::haproxy::live::HIDDEN;
use rmqtop_model::syntax::keepalived::read_alone;
use rmqtop_model::syntax::shell::{commands, name, orders};

/// Commands whose exit status says nothing about HAProxy.
const QUIET: [&str; 7] = ["echo", "logger", "mail", "printf", "sleep", ":", "true"];

/// How a keepalived.conf uses a script.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Use {
    /// A `vrrp_script` runs it.
    Checks {
        /// After how many seconds it is killed.
        limit: Option<u64>,
        /// Whether another program starts it, such as `sh`, which needs no `#!`.
        is_argument: bool,
    },
    /// It runs only when the state changes.
    Notifies,
    /// A `vrrp_script` names it, but nothing tracks that, so keepalived never runs it.
    Untracked,
}

fn used(source: &Document, configs: &[&Document]) -> Option<Use> {
    let file = source.name.rsplit('/').next()?;
    let bodies: Vec<_> = configs
        .iter()
        .filter(|config| config.is_beside(source))
        .map(|config| read_alone(&config.name, &config.text).body)
        .collect();
    let position = |it: &Statement| {
        let mut words = it.words.iter().skip(1).flat_map(|it| it.split_whitespace());
        words.position(|word| name(word.trim_matches(['"', '\'', ';'])) == file)
    };
    let scripts = bodies
        .iter()
        .flatten()
        .filter(|it| it.keyword() == "vrrp_script");
    for script in scripts {
        if let Some(at) = last(script.inner(), "script").and_then(position) {
            if !may_be_tracked(script, &bodies) {
                return Some(Use::Untracked);
            }
            let limit =
                last(script.inner(), "timeout").or_else(|| last(script.inner(), "interval"));
            let limit = limit.and_then(|it| it.value()?.parse().ok());
            let is_argument = at > 0;
            return Some(Use::Checks { limit, is_argument });
        }
    }
    let mut others = bodies.iter().flatten().flat_map(Statement::inner);
    others
        .any(|it| it.keyword().starts_with("notify") && position(it).is_some())
        .then_some(Use::Notifies)
}

/// Whether a `track_script` names this `vrrp_script`, or could in a part that was not given.
fn may_be_tracked(script: &Statement, bodies: &[Vec<Statement>]) -> bool {
    let top = || bodies.iter().flatten();
    let inner = || top().flat_map(Statement::inner);
    let is_partial = !top().any(|it| it.keyword() == "vrrp_instance")
        || top()
            .chain(inner())
            .any(|it| it.keyword().starts_with("include"));
    let lists = inner().filter(|it| it.keyword() == "track_script");
    let mut tracked = lists.flat_map(|it| it.inner().iter().chain([it]));
    is_partial
        || tracked.any(|it| {
            it.words
                .iter()
                .any(|word| Some(word.as_str()) == script.value())
        })
}

/// Whether one of these files runs the script, or its name suggests a check: many scripts only
/// install something.
pub(super) fn is_known(source: &Document, configs: &[&Document]) -> bool {
    let name = name(&source.name).to_lowercase();
    let says = ["check", "chk"].iter().any(|word| name.contains(word));
    used(source, configs).is_some() || says && source.kind() == Kind::Script
}

pub(super) fn lint(source: &Document, configs: &[&Document]) -> Vec<Defect> {
    let used = used(source, configs);
    if used == Some(Use::Untracked) {
        return Vec::new();
    }
    if used == Some(Use::Notifies) {
        let mut lines = (1..).zip(source.text.lines());
        let first = lines.find(|(_, line)| controls_haproxy(line));
        let words = "this starts or stops HAProxy when the VIP moves";
        let defect = first.map(|(line, _)| source.defect(&NOTIFY_CONTROLS, line, "", words));
        return defect.into_iter().collect();
    }
    let mut defects = Vec::new();
    if !matches!(used, Some(Use::Checks { is_argument, .. }) if is_argument) {
        defects.extend(start(source));
    }
    let code: Vec<Code<'_>> = (1..)
        .zip(source.text.lines())
        .map(|(number, text)| Code {
            number,
            text,
            commands: commands(text),
        })
        .filter(|code| !code.commands.is_empty())
        .collect();
    defects.extend(code.iter().filter_map(|code| command(source, code)));
    defects.extend(grammar::joined_brackets(source));
    // A syntax error decides the exit status.
    defects.extend(grammar::open_if(source).or_else(|| result(source, &code)));
    if let Some(Use::Checks { limit, .. }) = used {
        defects.extend(limit.and_then(|limit| time(source, &code, limit)));
    }
    defects
}

/// What keeps the kernel from starting the script.
fn start(source: &Document) -> Option<Defect> {
    let first = source.text.split('\n').next().unwrap_or_default();
    let why = if !first.starts_with("#!") {
        "without `#!` in its first line"
    } else if first.ends_with('\r') {
        "the file has Windows line endings:"
    } else {
        return None;
    };
    let words = format!("{why} the script does not start, and keepalived counts that as success");
    Some(source.defect(&NOT_EXECUTABLE, 1, "", words))
}

/// A line with its commands, each as its words.
struct Code<'a> {
    number: usize,
    text: &'a str,
    commands: Vec<Vec<String>>,
}

fn command(source: &Document, code: &Code<'_>) -> Option<Defect> {
    let (number, line) = (code.number, code.text);
    if let Some(broken) = substitution(line).filter(|_| !line.trim().starts_with('#')) {
        let words = "`${…}` is a variable, not a command: the script always exits with 1 here";
        let better = line.replace(broken, &format!("$({})", inside(broken)));
        return Some(
            source
                .defect(&BAD_CHECK, number, broken, words)
                .better(better),
        );
    }
    let is_alone = matches!(code.commands.as_slice(), [only]
        if line.trim().starts_with(only.first().map_or("", String::as_str)));
    let indent = " ".repeat(line.len() - line.trim_start().len());
    let changed = |better: &str, defect: Defect| {
        if is_alone {
            defect.better(format!("{indent}{better}"))
        } else {
            defect
        }
    };
    let does = |verbs: &[&str], program: &str| {
        code.commands
            .iter()
            .any(|words| orders(words, verbs, program))
    };
    if does(&["stop"], "keepalived") {
        let words = "keepalived then stays stopped until somebody starts it, and the VIP cannot \
                     move to this host";
        let defect = source.defect(&BAD_CHECK, number, line.trim(), words);
        return Some(changed("exit 1", defect));
    }
    if does(&["start", "restart"], "haproxy") {
        let words =
            "a check must not start HAProxy: systemd does, and the two get in each other's way";
        return Some(source.defect(&BAD_CHECK, number, line.trim(), words));
    }
    let removes_address = |words: &Vec<String>| {
        matches!(words.as_slice(), [tool, object, verb, ..]
        if name(tool) == "ip" && "address".starts_with(object.as_str()) && verb.starts_with("del"))
    };
    if code.commands.iter().any(removes_address) {
        return Some(source.defect(
            &BAD_CHECK,
            number,
            line.trim(),
            "a check must not remove the VIP: keepalived moves it when the check fails",
        ));
    }
    finds_itself(source, &code.commands).then(|| {
        let words = "this also finds the check itself, so HAProxy always seems to run; use `pgrep \
                     -x haproxy`";
        source.defect(&BAD_CHECK, number, line.trim(), words)
    })
}

/// Whether a line of shell starts or stops HAProxy.
pub(super) fn controls_haproxy(line: &str) -> bool {
    let verbs = ["start", "stop", "restart"];
    // `pkill` and `killall` often only send the signal for a reload.
    let signals = |words: &[String]| words.first().is_some_and(|tool| tool.contains("kill"));
    let all = commands(line);
    all.iter()
        .any(|words| !signals(words) && orders(words, &verbs, "haproxy"))
}

/// `ps` also lists the `grep` itself, and a partial name match also finds the script.
fn finds_itself(source: &Document, commands: &[Vec<String>]) -> bool {
    let is_named = name(&source.name).contains("haproxy");
    let has = |words: &[String], word: &str| words.iter().any(|it| it == word);
    let tool = |words: &[String]| words.first().map_or_default(|word| name(word).to_owned());
    let greps = |words: &&Vec<String>| ["grep", "egrep"].contains(&tool(words).as_str());
    let lists = commands
        .iter()
        .any(|words| tool(words) == "ps" && !words.iter().any(|it| it.contains("-C")));
    let looks = commands
        .iter()
        .filter(greps)
        .any(|words| has(words, "haproxy") && !has(words, "-v"));
    let leaves_out = commands.iter().filter(greps).any(|words| has(words, "-v"));
    let partly = commands.iter().any(|words| {
        tool(words) == "pgrep"
            && has(words, "haproxy")
            && !words
                .iter()
                .any(|it| it.starts_with('-') && it.contains('x'))
    });
    // A word that stayed on its host may be the option that narrows the search.
    let searches =
        |words: &&Vec<String>| greps(words) || ["ps", "pgrep"].contains(&tool(words).as_str());
    let is_cut = commands
        .iter()
        .filter(searches)
        .any(|words| has(words, HIDDEN));
    // Brackets hide grep from itself, but not a script whose own name matches.
    let is_word = name(&source.name)
        .split(|c: char| !c.is_alphanumeric() && c != '_')
        .any(|it| it == "haproxy");
    let by_name = commands.iter().filter(greps).any(|words| {
        has(words, "[h]aproxy")
            && if words
                .iter()
                .any(|it| it.starts_with('-') && it.contains('w'))
            {
                is_word
            } else {
                is_named
            }
    });
    !is_cut
        && (lists && (looks && (is_named || !leaves_out) || by_name && !leaves_out)
            || partly && is_named)
}

/// The first `${word …}`, which bash refuses.
fn substitution(line: &str) -> Option<&str> {
    line.match_indices("${").find_map(|(at, _)| {
        let rest = line.get(at..)?;
        let end = rest.find('}')? + 1;
        let name = rest.get(2..end)?.split([' ', '}']).next()?;
        let is_command = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric());
        let whole = rest.get(..end)?;
        (is_command && inside(whole).contains(' ')).then_some(whole)
    })
}

fn inside(whole: &str) -> &str {
    whole.trim_start_matches("${").trim_end_matches('}')
}

/// keepalived sees only the exit status of the script.
fn result(source: &Document, code: &[Code<'_>]) -> Option<Defect> {
    let all = || code.iter().flat_map(|code| &code.commands);
    let may_fail = |words: &Vec<String>| {
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        match words.as_slice() {
            ["exit" | "return", how @ ..] => how.first() != Some(&"0"),
            ["set", how, ..] => *how == HIDDEN || how.starts_with('-') && how.contains('e'),
            [only, ..] => name(only) == "false",
            [] => false,
        }
    };
    // After a quote that spans lines, the rest of a line from a host is hidden.
    let is_cut = source.text.contains(&HIDDEN.repeat(2));
    let shebang = source.text.lines().next().unwrap_or_default();
    let mut options = shebang.split(' ').filter(|it| it.starts_with('-'));
    let stops = options.any(|it| it.contains('e')) || shebang.contains(HIDDEN);
    if !source.text.contains("haproxy") || is_cut || stops || all().any(may_fail) {
        return None;
    }
    // That moves the VIP too, and has a lint of its own.
    if all().any(|words| orders(words, &["stop"], "keepalived")) {
        return None;
    }
    let end = code.last()?;
    let is_end = |code: &&Code<'_>| ["fi", "done", "esac", "}"].contains(&code.text.trim());
    // The exit status of a block is that of its last command.
    let line = code.iter().rev().find(|code| !is_end(code))?;
    // `a && b` fails if `a` does, unless `||` follows.
    let passes_on = line.text.rfind("&&") > line.text.rfind("||");
    (!passes_on && is_quiet(line.commands.last()?)).then(|| {
        let words = "the script never exits with an error, so keepalived does not notice that \
                     HAProxy fails";
        source.defect(&BAD_CHECK, end.number, end.text.trim(), words)
    })
}

/// Whether the exit status of a command says nothing about HAProxy.
fn is_quiet(words: &[String]) -> bool {
    let has = |wanted: &[&str]| words.iter().any(|it| wanted.contains(&it.as_str()));
    match words.first().map(|word| name(word)) {
        Some("systemctl" | "service") => has(&["start", "stop", "restart", "reload"]),
        Some("haproxy") => !has(&["-c", HIDDEN]),
        Some(word) => QUIET.contains(&word) || word == "exit",
        None => false,
    }
}

/// A check that takes longer than its time limit is killed, and counts as failed.
fn time(source: &Document, code: &[Code<'_>], limit: u64) -> Option<Defect> {
    let sleeps = |code: &Code<'_>| -> Option<u64> {
        let all = code
            .commands
            .iter()
            .filter_map(|words| match words.as_slice() {
                [tool, time] if tool == "sleep" => time.trim_end_matches('s').parse::<u64>().ok(),
                _ => None,
            });
        all.reduce(u64::saturating_add)
    };
    let slept = code.iter().filter_map(sleeps).reduce(u64::saturating_add)?;
    let first = code.iter().find(|code| sleeps(code).is_some())?;
    (slept >= limit).then(|| {
        let words = format!("this sleeps {slept} s, but keepalived kills it after {limit} s");
        source.defect(&BAD_CHECK, first.number, "", words)
    })
}

//! Owns the use of PCRE2 for patterns: the bound on backtracking, and the cases in which the PCRE of
//! older brokers gives another answer.

use super::{PatternFault, PolicyPattern, finds};
use regex::bytes::Regex;
use regex_syntax::ast::ErrorKind;
use regex_syntax::ast::parse::Parser;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};

/// Steps and KiB of memory for one name. The strictest brokers allow 50,000 steps (`rabbit_re`,
/// from 4.2.8 and 4.3.2), so they do not give up on a match that is found here.
const LIMITS: &str = "(*LIMIT_MATCH=2000)(*LIMIT_HEAP=4096)";

/// How often a pattern may reach a limit before it is no longer tried.
const OVERRUNS: usize = 100;

/// PCRE2's error for a hyphen beside a class escape, as in `[\w-.]`.
const HYPHEN_IN_CLASS: i32 = 150;

/// Syntax whose meaning depends on the release of PCRE, or that could lift the limits.
static UNSETTLED: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let braces = r"\{(,\d+|[\d,]*[ \t][\d, \t]*)\}";
    let recursion = r"\(\?(R|[+-]?\d|&|P>)|\\g[<']";
    let verb = r"\(\*[A-Z:]";
    let caseless_property = r"\(\?\w*i.*\\[pP]";
    let others = r"\\C|\(\?\w*xx";
    let all = [braces, recursion, verb, caseless_property, others].join("|");
    Regex::new(&format!("(?s-u){all}")).ok()
});

/// Syntax that asks whether a byte is a letter, or for its other case. Erlang up to 27 reads bytes
/// above 127 as Latin-1 for that; later releases know ASCII only.
static LETTERS: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let caseless = r"\(\?[\w^]*i";
    let high_byte = r"[\x80-\xff]|\\[\dxogk]|\(\?P=";
    let classes = r"\\[wWbB]|\[:";
    Regex::new(&format!(
        "(?s-u){classes}|{caseless}.*({high_byte})|({high_byte}).*{caseless}"
    ))
    .ok()
});

/// A pattern that PCRE2 evaluates, with a bound on backtracking.
#[derive(Debug, Clone)]
pub struct Pcre(Arc<Compiled>);

#[derive(Debug)]
struct Compiled {
    regex: pcre2::bytes::Regex,
    /// Whether brokers agree only on names in ASCII.
    needs_ascii: bool,
    /// How many matches have reached a limit.
    overruns: AtomicUsize,
}

impl Pcre {
    pub(super) fn matches(&self, name: &str) -> Option<bool> {
        let Compiled {
            regex,
            needs_ascii,
            overruns,
        } = &*self.0;
        if *needs_ascii && !name.is_ascii() || overruns.load(Ordering::Relaxed) >= OVERRUNS {
            return None;
        }
        let answer = regex.is_match(name.as_bytes()).ok();
        if answer.is_none() {
            overruns.fetch_add(1, Ordering::Relaxed);
        }
        answer
    }

    /// Whether it has a lookaround, which can exclude names that no sample includes.
    pub(super) fn may_exclude(&self) -> bool {
        let text = self.0.regex.as_str();
        let marks = ["(?!", "(?<!", "(?=", "(?<=", "(*n", "(*p"];
        marks.iter().any(|mark| text.contains(mark))
    }
}

/// Parses any pattern.
pub(super) fn parse(text: &str) -> PolicyPattern {
    // Options count only at the very start, and this one has the same effect in all releases.
    let option = ["(*UTF8)", "(*UTF)"]
        .into_iter()
        .find(|it| text.starts_with(it));
    let option = option.unwrap_or_default();
    let body = text.strip_prefix(option).unwrap_or(text);
    if let Some(found) = UNSETTLED.as_ref().and_then(|it| it.find(body.as_bytes())) {
        let syntax = String::from_utf8_lossy(found.as_bytes());
        let syntax = syntax.chars().map(|c| if c.is_control() { ' ' } else { c });
        let syntax: String = syntax.filter(char::is_ascii).collect();
        return PolicyPattern::Beyond(format!("releases of Erlang may differ on `{syntax}`"));
    }
    let compiled = validated(text).and_then(|valid| {
        let body = valid.strip_prefix(option).unwrap_or(&valid);
        pcre2::bytes::Regex::new(&bounded(option, body))
    });
    match compiled {
        Ok(regex) => PolicyPattern::Pcre(Pcre(Arc::new(Compiled {
            regex,
            needs_ascii: finds(&LETTERS, text),
            overruns: AtomicUsize::new(0),
        }))),
        Err(error) => refused(text, &error),
    }
}

/// The pattern, if PCRE2 accepts it. Hyphens that PCRE takes literally and PCRE2 refuses are
/// escaped, because older brokers have such policies.
fn validated(text: &str) -> Result<String, pcre2::Error> {
    let mut text = text.to_owned();
    loop {
        let Err(error) = pcre2::bytes::Regex::new(&text) else {
            return Ok(text);
        };
        let at = error.offset().filter(|_| error.code() == HYPHEN_IN_CLASS);
        let is_hyphen = |at: &usize| {
            let parts = text.split_at_checked(*at);
            parts.is_some_and(|(before, rest)| rest.starts_with('-') && !before.ends_with('\\'))
        };
        // Releases of PCRE2 point either at the hyphen or after it.
        let hyphen = at.and_then(|at| [at.saturating_sub(1), at].into_iter().find(is_hyphen));
        text.insert(hyphen.ok_or(error)?, '\\');
    }
}

/// The pattern with its limits. PCRE2 counts steps anew at each position in a name, so the search
/// for the position becomes part of the pattern.
fn bounded(option: &str, body: &str) -> String {
    // The search makes a leading `.*` redundant, and the two together take quadratic time. It stays
    // if a `+` or `?` follows, which empty quotes or a comment may precede.
    let modifiers = ["+", "?", "\\E", "\\Q", "(?#"];
    let is_unmodified = |rest: &&str| !modifiers.iter().any(|it| rest.starts_with(it));
    let body = body
        .strip_prefix(".*")
        .filter(is_unmodified)
        .unwrap_or(body);
    // `\E` ends an open `\Q`, and the newline an open comment.
    format!("{LIMITS}{option}\\A(?s:.*?)(?:{body}\\E(?x)\n)")
}

/// Invalid if every release refuses it: PCRE accepts some of what PCRE2 does not.
fn refused(text: &str, error: &pcre2::Error) -> PolicyPattern {
    let before = text
        .char_indices()
        .take_while(|(at, _)| Some(*at) < error.offset());
    let at = before.count().max(1);
    let kind = match error.code() {
        101 => ErrorKind::EscapeUnexpectedEof,
        106 => ErrorKind::ClassUnclosed,
        108 => ErrorKind::ClassRangeInvalid,
        109 => ErrorKind::RepetitionMissing,
        114 => ErrorKind::GroupUnclosed,
        122 => ErrorKind::GroupUnopened,
        _ => {
            let said = error.to_string();
            let words = said.splitn(3, ": ").last().unwrap_or_default();
            return PolicyPattern::Beyond(format!("{words} at character {at}"));
        }
    };
    // PCRE2 points at where it stopped; the other parser at the bracket that was left open.
    let same = Parser::new()
        .parse(text)
        .err()
        .filter(|it| *it.kind() == kind);
    PolicyPattern::Invalid(PatternFault {
        words: kind.to_string(),
        at: same.map_or(at, |it| it.span().start.column),
    })
}

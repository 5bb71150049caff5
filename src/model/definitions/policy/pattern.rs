//! Owns what a policy's pattern matches. Brokers use Erlang's `re` on the bytes of a name
//! (`rabbit_policy:matches`): PCRE up to Erlang 27, and PCRE2 from 28. Where those two disagree, or
//! a match takes too long, the answer is unknown, and never guessed.

mod pcre;

pub use pcre::Pcre;

use regex::bytes::{Regex, RegexBuilder};
use std::sync::LazyLock;

/// Names that no pattern matches by accident: a pattern that matches all of them and the empty name
/// matches everything.
const STRANGERS: [&str; 4] = ["a", "amq.gen-Xy_0", "/ 7%", "\u{1}ÿ"];

/// The result of parsing a pattern.
#[derive(Debug, Clone)]
pub enum PolicyPattern {
    /// A plain pattern, which is evaluated in linear time and always has an answer.
    Known(Box<Regex>),
    /// It may be valid; only a broker can decide.
    Beyond(String),
    /// No broker accepts it.
    Invalid(PatternFault),
    /// Any other valid pattern; it may have no answer for some names.
    Pcre(Pcre),
}

/// Why a pattern is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the pattern is not a regular expression: {words} at character {at}")]
pub struct PatternFault {
    /// What is wrong.
    pub words: String,
    /// The position of the fault, from 1.
    pub at: usize,
}

impl PolicyPattern {
    /// Parses a pattern.
    pub fn new(text: &str) -> Self {
        if is_plain(text)
            && let Ok(regex) = RegexBuilder::new(text).unicode(false).build()
        {
            return Self::Known(Box::new(regex));
        }
        pcre::parse(text)
    }

    /// Whether it matches a name, byte for byte; `None` if that is unknown here.
    pub fn matches(&self, raw: &str) -> Option<bool> {
        match self {
            // In PCRE `$` also matches before a final newline, which no plain pattern can consume.
            Self::Known(regex) => {
                Some(regex.is_match(raw.strip_suffix('\n').unwrap_or(raw).as_bytes()))
            }
            Self::Pcre(pcre) => pcre.matches(raw),
            Self::Beyond(_) | Self::Invalid(_) => None,
        }
    }

    /// Whether it matches every name; `None` if that is unknown here.
    pub fn matches_everything(&self) -> Option<bool> {
        let mut is_known = true;
        for name in STRANGERS.into_iter().chain([""]) {
            match self.matches(name) {
                Some(true) => {}
                Some(false) => return Some(false),
                None => is_known = false,
            }
        }
        // `^(?!internal)` matches all strangers, and still not everything.
        let may_exclude = matches!(self, Self::Pcre(pcre) if pcre.may_exclude());
        (is_known && !may_exclude).then_some(true)
    }
}

/// Whether the pattern means the same in PCRE as in the `regex` crate, and is too simple for a
/// broker to give up on it: literals, simple classes, anchors, few groups and few repetitions.
fn is_plain(text: &str) -> bool {
    static PLAIN: LazyLock<Option<Regex>> = LazyLock::new(|| {
        let class = r"\[([a-z]-[a-z]|[A-Z]-[A-Z]|[0-9]-[0-9]|[\w.])+-?\]";
        let atom = format!(r"[\w ./:@=-]|\\[.d-]|{class}");
        Regex::new(&format!(r"(?-u)^(({atom})[*+?]?|[$^|()])*$")).ok()
    });
    let has_few = |text: &str, marks: &[char]| text.matches(marks).count() <= 2;
    // Alternatives add up only outside of groups; groups in a row multiply them.
    let has_few_repetitions = if text.contains('(') {
        has_few(text, &['*', '+', '?'])
    } else {
        text.split('|').all(|it| has_few(it, &['*', '+', '?']))
    };
    text.len() <= 255 && has_few(text, &['(']) && has_few_repetitions && finds(&PLAIN, text)
}

/// Whether one of this module's own expressions matches the text of a pattern.
fn finds(regex: &LazyLock<Option<Regex>>, text: &str) -> bool {
    regex
        .as_ref()
        .is_some_and(|it| it.is_match(text.as_bytes()))
}

/// The positions, from 1, of single dots: a dot matches any character, but is often meant
/// literally.
pub fn lone_dots(pattern: &str) -> Vec<usize> {
    let mut found = Vec::new();
    let (mut escaped, mut in_class) = (false, false);
    let mut chars = pattern.chars().enumerate().peekable();
    while let Some((at, c)) = chars.next() {
        let next = chars.peek().map(|(_, next)| *next);
        match c {
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            '[' => in_class = true,
            ']' => in_class = false,
            '.' if !in_class && !matches!(next, Some('*' | '+' | '?' | '{')) => {
                found.push(at + 1);
            }
            _ => {}
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::{PolicyPattern, lone_dots};

    fn matches(pattern: &str, name: &str) -> Option<bool> {
        PolicyPattern::new(pattern).matches(name)
    }

    #[test]
    fn common_patterns_match_as_they_do_on_a_broker() {
        assert_eq!(matches("^", "orders"), Some(true));
        assert_eq!(matches("^ha.", "ha-orders"), Some(true));
        assert_eq!(matches("^ha.", "ha"), Some(false));
        assert_eq!(matches("^ha\\.", "ha-orders"), Some(false));
        assert_eq!(PolicyPattern::new("^").matches_everything(), Some(true));
        assert_eq!(PolicyPattern::new(".*").matches_everything(), Some(true));
        assert_eq!(PolicyPattern::new("^$").matches_everything(), Some(false));
        assert_eq!(PolicyPattern::new("^ha.").matches_everything(), Some(false));
    }

    #[test]
    fn an_invalid_pattern_is_reported_with_its_position() {
        for (pattern, at) in [
            ("^ha(", 4),
            ("[a", 1),
            ("a)", 2),
            ("*a", 1),
            ("[z-a]", 2),
            ("a\\", 2),
        ] {
            let PolicyPattern::Invalid(fault) = PolicyPattern::new(pattern) else {
                panic!("{pattern} is taken");
            };
            assert_eq!(fault.at, at, "{pattern}: {fault}");
        }
    }

    #[test]
    fn a_pattern_that_only_a_broker_can_evaluate_is_not_guessed() {
        for pattern in ["a{,3}", "(a(?1)?)", "\\y", "(*LIMIT_MATCH=999999999)a"] {
            let read = PolicyPattern::new(pattern);
            assert!(
                matches!(read, PolicyPattern::Beyond(_)),
                "{pattern}: {read:?}"
            );
            assert_eq!(read.matches("a"), None);
        }
    }

    /// The table says how it was recorded.
    #[test]
    fn every_answer_is_that_of_the_oldest_and_the_newest_erlang() {
        let table = include_str!("../../../../tests/fixtures/patterns.txt");
        let mut lines = table.lines().filter(|line| !line.starts_with('#'));
        let names = lines.next().unwrap().replace("\\n", "\n");
        let mut wrong = Vec::new();
        for line in lines {
            let fields: Vec<&str> = line.split('\t').collect();
            let (old, new, expected, text) = (fields[0], fields[1], fields[2], fields[3]);
            let pattern = PolicyPattern::new(text);
            let answer = |name| match pattern.matches(name) {
                Some(true) => 'x',
                Some(false) => '.',
                None if matches!(pattern, PolicyPattern::Invalid(_)) => '!',
                None => '?',
            };
            let answers: String = names.split('\t').map(answer).collect();
            let agrees = |erlang: &str| {
                let mut pairs = answers.chars().zip(erlang.chars());
                pairs.all(|(own, theirs)| own == theirs || own == '?' || theirs == '!')
            };
            if answers != expected || !agrees(old) || !agrees(new) {
                wrong.push(format!("{answers} {text}"));
            }
        }
        assert!(wrong.is_empty(), "{wrong:#?}");
    }

    #[test]
    fn plain_patterns_need_no_backtracking() {
        for pattern in ["", "^ha\\.", "^(mail|orders\\.paid)$", ".*a.*|[a-z_-]+\\d"] {
            let read = PolicyPattern::new(pattern);
            assert!(
                matches!(read, PolicyPattern::Known(_)),
                "{pattern}: {read:?}"
            );
        }
    }

    #[test]
    fn a_match_that_reaches_the_limit_is_unknown() {
        let pattern = PolicyPattern::new("^(a+)+$");
        assert_eq!(pattern.matches(&format!("{}!", "a".repeat(40))), None);
        assert_eq!(pattern.matches("aaa"), Some(true));
        assert_eq!(pattern.matches("aaa!"), Some(false));
    }

    #[test]
    fn the_limit_counts_all_positions_in_a_name_together() {
        let costly = "(?:.?){8}(?!)";
        assert_eq!(matches(costly, "abc"), Some(false));
        assert_eq!(matches(costly, &"a".repeat(255)), None);
    }

    #[test]
    fn a_pattern_that_keeps_reaching_the_limit_is_no_longer_tried() {
        let pattern = PolicyPattern::new("^(\\w+)+$");
        let mut names = (0..20_000).map(|number| format!("{number:040}!"));
        assert!(names.all(|name| pattern.matches(&name).is_none()));
        assert_eq!(pattern.matches("a"), None);
    }

    #[test]
    fn the_longest_name_is_within_the_limit_of_common_patterns() {
        let name = "a".repeat(255);
        assert_eq!(matches("^((?!tmp).)*$", &name), Some(true));
        assert_eq!(matches("^(?!amq\\.|.*\\.dlq$).*", &name), Some(true));
        assert_eq!(matches(".*\\.(?!dlq)", &name), Some(false));
        assert_eq!(matches(".*tmp.*|.*dlq.*", &name), Some(false));
    }

    #[test]
    fn a_pattern_with_exceptions_is_not_said_to_match_everything() {
        let everything = |pattern| PolicyPattern::new(pattern).matches_everything();
        assert_eq!(everything("^(?!amq\\.).*"), Some(false));
        assert_eq!(everything("^(?!internal)"), None);
        assert_eq!(everything("^(?:.*)$"), Some(true));
    }

    #[test]
    fn patterns_match_bytes_not_characters() {
        assert_eq!(matches("^.$", "ä"), Some(false));
        assert_eq!(matches("^..$", "ä"), Some(true));
    }

    #[test]
    fn finds_bare_unescaped_dots() {
        assert_eq!(lone_dots("^ha."), [4]);
        assert_eq!(lone_dots("^a.b.c"), [3, 5]);
        assert!(lone_dots("^.*$").is_empty());
        assert!(lone_dots("^a\\.b[.]").is_empty());
    }
}

//! Owns what a policy's pattern matches, as far as that can be decided here. Brokers use PCRE on
//! the bytes of a name (`rabbit_policy:matches`), which supports more than the engine used here:
//! patterns that only a broker can evaluate are reported as such, and never guessed.

use regex::bytes::{Regex, RegexBuilder};
use regex_syntax::ast::ErrorKind;
use regex_syntax::ast::parse::Parser;

/// Names that no pattern matches by accident: a pattern that matches all of them and the empty name
/// matches everything.
const STRANGERS: [&[u8]; 4] = [b"a", b"amq.gen-Xy_0", b"/ 7%", b"\x01\xff"];

/// Operators in character classes that have another meaning in PCRE.
const CLASS_OPERATORS: [&str; 3] = ["&&", "--", "~~"];

/// The result of parsing a pattern.
#[derive(Debug, Clone)]
pub enum Pattern {
    /// It can be evaluated here.
    Known(Box<Regex>),
    /// It may be valid; only a broker can decide.
    Beyond(String),
    /// No engine accepts it.
    Invalid(PatternFault),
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

impl Pattern {
    /// Parses a pattern.
    pub fn new(text: &str) -> Self {
        if let Err(error) = Parser::new().parse(text) {
            let at = error.span().start.column;
            let words = error.kind().to_string();
            let next = text.chars().nth(at.saturating_sub(1));
            return if is_wrong_everywhere(error.kind(), next) {
                Self::Invalid(PatternFault { words, at })
            } else {
                Self::Beyond(format!("{words} at character {at}"))
            };
        }
        if let Some(operator) = CLASS_OPERATORS.iter().find(|word| text.contains(**word))
            && text.contains('[')
        {
            return Self::Beyond(format!("`{operator}` in a character class"));
        }
        match RegexBuilder::new(text).unicode(false).build() {
            Ok(regex) => Self::Known(Box::new(regex)),
            Err(_too_large_or_unicode) => {
                Self::Beyond("it is too large, or uses Unicode classes".to_owned())
            }
        }
    }

    /// Whether it matches a name, byte for byte; `None` if that is unknown here.
    pub fn matches(&self, raw: &str) -> Option<bool> {
        match self {
            Self::Known(regex) => Some(regex.is_match(raw.as_bytes())),
            Self::Beyond(_) | Self::Invalid(_) => None,
        }
    }

    /// Whether it matches every name; `None` if that is unknown here.
    pub fn matches_everything(&self) -> Option<bool> {
        match self {
            Self::Known(regex) => {
                Some(regex.is_match(b"") && STRANGERS.iter().all(|name| regex.is_match(name)))
            }
            Self::Beyond(_) | Self::Invalid(_) => None,
        }
    }
}

/// Faults on which this engine and PCRE agree. PCRE accepts much of what this one refuses.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the list of the other crate is open"
)]
fn is_wrong_everywhere(kind: &ErrorKind, next: Option<char>) -> bool {
    match kind {
        ErrorKind::ClassRangeInvalid
        | ErrorKind::ClassUnclosed
        | ErrorKind::EscapeUnexpectedEof
        | ErrorKind::GroupUnclosed
        | ErrorKind::GroupUnopened => true,
        // PCRE treats a brace that is not a repetition as a literal.
        ErrorKind::RepetitionMissing => next != Some('{'),
        _ => false,
    }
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
    use super::{Pattern, lone_dots};

    fn matches(pattern: &str, name: &str) -> Option<bool> {
        Pattern::new(pattern).matches(name)
    }

    #[test]
    fn common_patterns_match_as_they_do_on_a_broker() {
        assert_eq!(matches("^", "orders"), Some(true));
        assert_eq!(matches("^ha.", "ha-orders"), Some(true));
        assert_eq!(matches("^ha.", "ha"), Some(false));
        assert_eq!(matches("^ha\\.", "ha-orders"), Some(false));
        assert_eq!(Pattern::new("^").matches_everything(), Some(true));
        assert_eq!(Pattern::new(".*").matches_everything(), Some(true));
        assert_eq!(Pattern::new("^$").matches_everything(), Some(false));
        assert_eq!(Pattern::new("^ha.").matches_everything(), Some(false));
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
            let Pattern::Invalid(fault) = Pattern::new(pattern) else {
                panic!("{pattern} is taken");
            };
            assert_eq!(fault.at, at, "{pattern}: {fault}");
        }
    }

    #[test]
    fn a_pattern_that_only_a_broker_can_evaluate_is_not_guessed() {
        for pattern in ["^(?!amq\\.).*", "(a)\\1", "a{", "{", "\\Qa.b\\E", "[a&&b]"] {
            let read = Pattern::new(pattern);
            assert!(matches!(read, Pattern::Beyond(_)), "{pattern}: {read:?}");
            assert_eq!(read.matches("a"), None);
        }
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

//! The syntax of the filters of lists: substring, whole name, fuzzy, regex or numeric matches,
//! and their negations.

use super::values;
use crate::definitions::policy::pattern::PolicyPattern;
use regex::bytes::{Regex, RegexBuilder};
use regex_syntax::ast::parse::Parser;

/// Reads the number of a comparison.
pub(crate) type Numbers<'a> = &'a dyn Fn(&str) -> Option<f64>;

/// What a filter wants of a text or a number.
#[derive(Debug)]
pub struct FilterCondition {
    test: Test,
    /// Whether it keeps what fails the test.
    pub is_inverse: bool,
}

/// A test on text or on a number. Text is in lower case.
#[derive(Debug)]
enum Test {
    /// The text contains this substring.
    With(String),
    /// The text contains this name, and not only as a part of a longer one.
    Name(String),
    /// The text contains these letters in this order, with anything between them.
    Letters(String),
    /// The regex matches the text, ignoring case.
    Pattern(Regex),
    /// The value passes this comparison with this number.
    Figure(fn(&f64, &f64) -> bool, f64),
}

fn lower(text: &mut String) {
    if text.is_ascii() {
        text.make_ascii_lowercase();
    } else {
        *text = text.to_lowercase();
    }
}

impl FilterCondition {
    /// Without `numbers`, `<` and `>` are text.
    pub fn parse(wanted: &str, numbers: Option<Numbers<'_>>) -> Result<Self, String> {
        let figure = |than: fn(&f64, &f64) -> bool, digits: &str| {
            let limit = numbers.and_then(|read| read(digits.trim()));
            let limit = limit.ok_or_else(|| format!("{digits:?} is not a number"));
            limit.map(|limit| Test::Figure(than, limit))
        };
        let inverse = wanted.strip_prefix('!');
        let (is_inverse, wanted) = (inverse.is_some(), inverse.unwrap_or(wanted));
        let test = match (numbers, wanted.split_at_checked(1)) {
            (_, Some(("~", rest))) => Test::Pattern(pattern(rest)?),
            (_, Some(("=", name))) => Test::Name(name.to_lowercase()),
            (Some(_), Some((">", digits))) => match digits.strip_prefix('=') {
                Some(digits) => figure(f64::ge, digits)?,
                None => figure(f64::gt, digits)?,
            },
            (Some(_), Some(("<", digits))) => match digits.strip_prefix('=') {
                Some(digits) => figure(f64::le, digits)?,
                None => figure(f64::lt, digits)?,
            },
            _ => match wanted.strip_prefix("-f ") {
                Some(rest) => Test::Letters(rest.trim_start().to_lowercase()),
                None => Test::With(wanted.to_lowercase()),
            },
        };
        Ok(Self { test, is_inverse })
    }

    /// Whether nothing is wanted yet, as after a lone `!`.
    pub fn is_empty(&self) -> bool {
        match &self.test {
            Test::With(text) | Test::Name(text) | Test::Letters(text) => text.is_empty(),
            Test::Pattern(pattern) => pattern.as_str().is_empty(),
            Test::Figure(..) => false,
        }
    }

    /// Words of which every matching text has one, with only small letters and digits; `None` if there are no such.
    pub fn required_words(&self) -> Option<Vec<String>> {
        let longest = |text: &str| {
            text.split(|letter: char| !letter.is_ascii_alphanumeric())
                .max_by_key(|word| word.len())
                .filter(|word| (2..=40).contains(&word.len()))
                .map(str::to_lowercase)
        };
        match &self.test {
            _ if self.is_inverse => None,
            Test::With(text) | Test::Name(text) => Some(vec![longest(text)?]),
            Test::Pattern(pattern) => {
                let starts = regex_syntax::hir::literal::Extractor::new()
                    .extract(&regex_syntax::parse(pattern.as_str()).ok()?);
                starts
                    .literals()
                    .filter(|all| all.len() <= 8)?
                    .iter()
                    .map(|start| longest(&String::from_utf8_lossy(start.as_bytes())))
                    .collect()
            }
            Test::Letters(_) | Test::Figure(..) => None,
        }
    }

    /// The answer for a number, if it compares one. An unknown value is neither greater nor smaller.
    pub fn compares(&self, number: Option<f64>) -> Option<bool> {
        let Test::Figure(than, limit) = self.test else {
            return None;
        };
        Some(number.is_some_and(|number| than(&number, &limit)) != self.is_inverse)
    }

    /// The text is converted to lower case in place, because there may be a hundred thousand.
    pub(crate) fn passes(&self, text: &mut String) -> bool {
        lower(text);
        let is_found = match &self.test {
            Test::With(wanted) => text.contains(wanted),
            Test::Name(name) => has_name(text, name),
            Test::Letters(letters) => has_letters(text, letters),
            Test::Pattern(pattern) => pattern.is_match(text.as_bytes()),
            Test::Figure(..) => false,
        };
        is_found != self.is_inverse
    }

    /// The same for the text of a row, which begins with its name: `$` is meant for the end of that.
    pub fn passes_row(&self, text: &mut String) -> bool {
        let is_found = self.passes(text) != self.is_inverse;
        let ends_name = match (&self.test, text.split_once(' ')) {
            (Test::Pattern(it), Some((name, _))) => {
                it.as_str().contains('$') && it.is_match(name.as_bytes())
            }
            _ => false,
        };
        (is_found || ends_name) != self.is_inverse
    }
}

/// Whether `text` has these letters in this order, with anything between them.
pub fn has_letters(text: &str, letters: &str) -> bool {
    let mut rest = text.chars();
    letters.chars().all(|letter| rest.any(|c| c == letter))
}

/// Whether `text` has `name` as a whole: `orders` is in `queue 'orders'.`, but not in `orders.paid`.
fn has_name(text: &str, name: &str) -> bool {
    fn goes_on(beside: impl Iterator<Item = char>) -> bool {
        let mut beside = beside.skip_while(|c| matches!(c, '.' | '-' | '_'));
        beside.next().is_some_and(char::is_alphanumeric)
    }
    text.match_indices(name).any(|(start, _)| {
        let (before, rest) = text.split_at(start);
        !goes_on(before.chars().rev()) && !goes_on(rest.split_at(name.len()).1.chars())
    })
}

/// A regular expression that ignores case.
fn pattern(typed: &str) -> Result<Regex, String> {
    if let PolicyPattern::Invalid(fault) = PolicyPattern::new(typed) {
        return Err(fault.to_string());
    }
    // Filters run on every key over every row, so they keep to the engine that never backtracks.
    if let Err(error) = Parser::new().parse(typed) {
        let (words, at) = (error.kind(), error.span().start.column);
        return Err(format!(
            "this pattern cannot be used here: {words} at character {at}"
        ));
    }
    let insensitive = RegexBuilder::new(typed)
        .unicode(false)
        .case_insensitive(true)
        .build();
    insensitive.map_err(|_too_large_or_unicode| {
        "this pattern cannot be used here: it is too large, or uses Unicode classes".to_owned()
    })
}

/// Parses a number with its unit: `500`, `1.5k`, `2 GiB`, `10/s`, `80%`, `1h 30m`.
pub fn figure(text: &str, column: Option<&str>) -> Option<f64> {
    let plain = |text: &str| {
        text.trim_end()
            .parse::<f64>()
            .ok()
            .filter(|it| it.is_finite())
    };
    if column.is_some_and(|id| id.ends_with("_ms")) {
        return plain(text).or_else(|| Some(values::duration(text).ok()?.as_secs_f64() * 1000.0));
    }
    let text = text
        .strip_suffix("/s")
        .or(text.strip_suffix('%'))
        .unwrap_or(text);
    let (sign, amount) = text
        .strip_prefix('-')
        .map_or((1.0, text), |rest| (-1.0, rest));
    // `1m` may be a minute, or a slip for a million.
    plain(text)
        .or_else(|| Some(sign * values::size(amount).ok().filter(|_| !text.ends_with('m'))? as f64))
}

#[cfg(test)]
mod tests {
    use super::figure;
    use rstest::rstest;

    #[test]
    fn a_lookahead_is_refused_with_the_reason() {
        let reason = super::pattern("^(?!amq)").unwrap_err();
        assert!(
            reason.contains("cannot be used here: look-around"),
            "{reason}"
        );
    }

    #[rstest]
    #[case("400kB", "bytes", Some(400_000.0))]
    #[case("1.5 GB", "memory_used", Some(1_500_000_000.0))]
    #[case("2k/s", "in", Some(2000.0))]
    #[case("80%", "memory_percent", Some(80.0))]
    #[case("2m", "uptime_ms", Some(120_000.0))]
    #[case("1d", "uptime_ms", Some(86_400_000.0))]
    #[case("2m", "ready", None)]
    #[case("2GB", "uptime_ms", None)]
    fn a_figure_may_have_the_unit_that_its_column_shows(
        #[case] typed: &str,
        #[case] column: &str,
        #[case] meant: Option<f64>,
    ) {
        assert_eq!(figure(typed, Some(column)), meant);
    }
}

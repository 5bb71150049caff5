//! Owns list filters: substring, whole name, fuzzy, regex or numeric matches and their negations, on the
//! whole row or on one column.

use super::{Choice, Faults, Heading, Health, Rows, Value};
use crate::model::policy::pattern::Pattern;
use crate::model::values;
use jiff::tz::TimeZone;
use regex::bytes::{Regex, RegexBuilder};
use regex_syntax::ast::parse::Parser;

/// A parsed filter.
#[derive(Debug)]
pub struct Filter {
    /// The column to search; `None` searches the text of the whole row.
    column: Option<&'static str>,
    test: Test,
    /// Whether the filter keeps the rows that fail the test.
    is_inverse: bool,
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

impl Filter {
    /// Parses what the operator typed for a list with these columns.
    ///
    /// # Errors
    ///
    /// The reason why a pattern or a number cannot be used.
    pub fn parse(typed: &str, headings: &[Heading]) -> Result<Self, String> {
        let (column, wanted) = split(typed, headings);
        let figure = |than: fn(&f64, &f64) -> bool, digits: &str| {
            let limit =
                figure(digits.trim(), column).ok_or_else(|| format!("{digits:?} is not a number"));
            limit.map(|limit| Test::Figure(than, limit))
        };
        let inverse = wanted.strip_prefix('!');
        let (is_inverse, wanted) = (inverse.is_some(), inverse.unwrap_or(&wanted));
        let test = match (column, wanted.split_at_checked(1)) {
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
        Ok(Self {
            column,
            test,
            is_inverse,
        })
    }

    /// Whether it keeps what fails its test.
    pub fn is_inverse(&self) -> bool {
        self.is_inverse
    }

    /// Whether nothing is wanted yet, as after a lone `!`.
    pub fn is_empty(&self) -> bool {
        match &self.test {
            Test::With(text) | Test::Name(text) | Test::Letters(text) => text.is_empty(),
            Test::Pattern(pattern) => pattern.as_str().is_empty(),
            Test::Figure(..) => false,
        }
    }

    fn passes_value(&self, value: &Value<'_>, zone: &TimeZone, text: &mut String) -> bool {
        let number = match value {
            Value::Number(number) => Some(*number as f64),
            Value::Signed(number) => Some(*number as f64),
            Value::Rate(rate) => Some(rate.0),
            Value::Text(_) | Value::Ranked(..) | Value::Time(_) | Value::Unknown => None,
        };
        match self.test {
            // An unknown value is neither greater nor smaller.
            Test::Figure(than, limit) => {
                return number.is_some_and(|number| than(&number, &limit)) != self.is_inverse;
            }
            Test::With(_) | Test::Name(_) | Test::Letters(_) | Test::Pattern(_) => {}
        }
        match (value, number) {
            (Value::Text(word), _) => text.push_str(word),
            (Value::Ranked(_, word), _) => text.push_str(word),
            (Value::Time(at), _) => {
                text.push_str(&zone.to_datetime(*at).strftime("%F %T%.3f").to_string());
            }
            (_, Some(number)) => text.push_str(&number.to_string()),
            (_, None) => {}
        }
        self.passes(text)
    }

    /// Whether a row with this text is shown. The text is converted to lower case in place, because
    /// there may be a hundred thousand rows.
    pub fn passes(&self, text: &mut String) -> bool {
        if text.is_ascii() {
            text.make_ascii_lowercase();
        } else {
            *text = text.to_lowercase();
        }
        let is_found = match &self.test {
            Test::With(wanted) => text.contains(wanted),
            Test::Name(name) => has_name(text, name),
            Test::Letters(letters) => has_letters(text, letters),
            Test::Pattern(pattern) => {
                // The text of a row begins with its name, and `$` is meant for the end of that.
                let name = || {
                    text.split_once(' ')
                        .filter(|_| pattern.as_str().contains('$'))
                };
                pattern.is_match(text.as_bytes())
                    || name().is_some_and(|(name, _)| pattern.is_match(name.as_bytes()))
            }
            Test::Figure(..) => false,
        };
        is_found != self.is_inverse
    }
}

/// The column that a filter names, by its id or its title, and what is wanted there.
pub(super) fn split(typed: &str, headings: &[Heading]) -> (Option<&'static str>, String) {
    // `!type:classic` means the same as `type:!classic`.
    let (not, rest) = typed
        .strip_prefix('!')
        .map_or(("", typed), |rest| ("!", rest));
    let in_column = rest.split_once(':').and_then(|(name, wanted)| {
        let column = headings.iter().find(|it| it.is_called(name.trim()))?.column;
        Some((Some(column), format!("{not}{}", wanted.trim_start())))
    });
    in_column.unwrap_or_else(|| (None, typed.to_owned()))
}

/// Whether `text` has these letters in this order, with anything between them.
pub(in crate::app) fn has_letters(text: &str, letters: &str) -> bool {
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
    if let Pattern::Invalid(fault) = Pattern::new(typed) {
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
fn figure(text: &str, column: Option<&str>) -> Option<f64> {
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

/// The rows that pass the filter and the faults-only setting; in a tree, also their ancestors.
pub(super) fn kept(
    rows: &dyn Rows,
    filter: Option<&Filter>,
    choice: &Choice,
    zone: &TimeZone,
) -> Vec<usize> {
    let filter = filter.filter(|filter| !filter.is_empty());
    if filter.is_none() && choice.faults == Faults::Off {
        return (0..rows.count()).collect();
    }
    let column = filter.and_then(|filter| filter.column);
    let values = column.map(|column| rows.values(column));
    let mut text = String::new();
    let mut passes = |row: usize| {
        if choice.faults == Faults::Only && rows.health(row) == Health::Well {
            return false;
        }
        let Some(filter) = filter else { return true };
        text.clear();
        if let Some(values) = &values {
            let value = values.get(row).unwrap_or(&Value::Unknown);
            return filter.passes_value(value, zone, &mut text);
        }
        rows.text(row, &mut text);
        filter.passes(&mut text)
    };
    let mut kept = Vec::new();
    let mut needed = 0;
    // Iterate backwards, so that each row knows whether any of its descendants is kept.
    for row in (0..rows.count()).rev() {
        let depth = rows.depth(row);
        if passes(row) || depth < needed {
            needed = depth;
            kept.push(row);
        }
    }
    kept.reverse();
    kept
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

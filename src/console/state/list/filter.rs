//! Owns list filters: substring, whole name, fuzzy, regex or numeric matches and their negations, on the
//! whole row or on one column.

use super::{Faults, Heading, Health, List, ListChoice, Rows, Value};
use jiff::tz::TimeZone;
use rmqtop_model::text::filter::figure;
use rmqtop_model::{FilterCondition, Moment};

/// A parsed filter.
#[derive(Debug)]
pub struct Filter {
    /// The column to search; `None` searches the text of the whole row.
    column: Option<&'static str>,
    condition: FilterCondition,
}

impl Filter {
    /// Parses what the operator typed for a list with these columns.
    ///
    /// # Errors
    ///
    /// The reason why a pattern or a number cannot be used.
    pub fn parse(typed: &str, headings: &[Heading]) -> Result<Self, String> {
        let (column, wanted) = split(typed, headings);
        let numbers = |digits: &str| figure(digits, column);
        let condition = FilterCondition::parse(&wanted, column.is_some().then_some(&numbers))?;
        Ok(Self { column, condition })
    }

    /// Words of which every matching row has one, if it searches whole rows or this column.
    pub fn required_words(&self, column: &str) -> Option<Vec<String>> {
        self.condition
            .required_words()
            .filter(|_| self.column.is_none_or(|own| own == column))
    }

    /// Whether it keeps what fails its test.
    pub fn is_inverse(&self) -> bool {
        self.condition.is_inverse
    }

    /// Whether nothing is wanted yet, as after a lone `!`.
    pub fn is_empty(&self) -> bool {
        self.condition.is_empty()
    }

    fn passes_value(&self, value: &Value<'_>, zone: &TimeZone, text: &mut String) -> bool {
        let number = match value {
            Value::Number(number) => Some(*number as f64),
            Value::Signed(number) => Some(*number as f64),
            Value::Rate(rate) => Some(rate.0),
            Value::Text(_) | Value::Ranked(..) | Value::Time(_) | Value::Unknown => None,
        };
        if let Some(passes) = self.condition.compares(number) {
            return passes;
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
        self.condition.passes_row(text)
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

/// The rows that the choice keeps, and why its filter is invalid. An invalid filter hides nothing.
pub(super) fn kept(
    list: &dyn List,
    rows: &dyn Rows,
    choice: &ListChoice,
    zone: &TimeZone,
    at: Moment,
) -> (Vec<usize>, Option<String>) {
    let Some(own) = rows.matching(&choice.filter, at) else {
        let filter = Filter::parse(&choice.filter, &list.headings());
        return (
            passing(rows, filter.as_ref().ok(), choice, zone),
            filter.err(),
        );
    };
    let mut index = passing(rows, None, choice, zone);
    if let Ok(passes) = &own {
        index.retain(|row| passes.get(*row) == Some(&true));
    }
    (index, own.err())
}

/// The rows that pass the filter and the faults-only setting; in a tree, also their ancestors.
fn passing(
    rows: &dyn Rows,
    filter: Option<&Filter>,
    choice: &ListChoice,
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

//! Parses a message filter: `[!][FIELD:][!][= ~ < <= > >=]VALUE`. It refuses what was probably meant
//! otherwise, because under `!` a filter that finds nothing chooses everything.

use super::condition::{FilterBound, Literal, MessageCondition};
use super::field::{Field, nearest};
use super::number::{self, Decimal};
use super::value::folded;
use super::{MessageFilter, Verdict, json};
use crate::text::Shown;
use crate::text::filter::figure;
use jiff::Timestamp;
use pcre2::bytes::RegexBuilder;
use std::cmp::Ordering;

const REASONS: [&str; 4] = ["rejected", "expired", "maxlen", "delivery_limit"];

/// Why a filter is refused.
#[derive(Debug, thiserror::Error)]
pub enum FilterError {
    #[error("say what to look for; an empty value is written =\"\"")]
    Empty,
    #[error("it has ! twice")]
    TwoNegations,
    #[error(
        "`{name}` is no field; did you mean `{nearest}`? To search for this text, put any: before it"
    )]
    Mistyped { name: Shown, nearest: Shown },
    #[error(
        "`{0}` is no field; write header.{0} or body.{0}, or put any: before the text to search for it"
    )]
    UnknownField(Shown),
    #[error("write a colon after the field `{0}`, or put any: before the text to search for it")]
    NoColon(Shown),
    #[error("write a path as body.items[0].sku; a name with : or [ needs double quotes")]
    Path,
    #[error(
        "the operators are =, ~, <, <=, > and >=; a value that begins like one needs double quotes"
    )]
    Operator,
    #[error("`{0}` is not a number")]
    Number(Shown),
    #[error("`{0}` is neither a number nor a time such as 2026-03-01T14:30Z or `2h ago`")]
    Limit(Shown),
    #[error(
        "compare the timestamp with seconds since 1970, or as in timestamp:<2026-03-01; age:>2h chooses older messages"
    )]
    Time,
    #[error("write age:>2h for older messages, or age:<2h for newer ones")]
    Age,
    #[error("the delivery mode is persistent (2) or transient (1)")]
    DeliveryMode,
    #[error("the reasons are rejected, expired, maxlen and delivery_limit")]
    Reason,
    #[error("this is not a regular expression: {0}")]
    Pattern(#[source] pcre2::Error),
    #[error("an earlier release planned it, which chose other messages for this filter")]
    Outdated,
}

/// Ages are counted back from `now`.
pub(super) fn parse(typed: &str, now: Timestamp) -> Result<MessageFilter, FilterError> {
    let (is_negated, rest) = negation(typed);
    let (field, wanted) = field(rest, is_negated)?;
    let (is_inner, wanted) = negation(wanted);
    if is_inner && (is_negated || wanted.starts_with('!')) {
        return Err(FilterError::TwoNegations);
    }
    let is_negated = is_negated || is_inner;
    let (operator, value) = operator(wanted, &field);
    if value.trim().is_empty() {
        return Err(FilterError::Empty);
    }
    let condition = condition(&field, (operator, value), now)?;
    let is_possible = |reason: &&str| condition.on_text(reason) == Verdict::Yes;
    if field == Field::Reason && is_negated && !REASONS.iter().any(is_possible) {
        return Err(FilterError::Reason);
    }
    Ok(MessageFilter {
        field,
        condition,
        is_negated,
        value: Shown::new(value),
    })
}

fn negation(text: &str) -> (bool, &str) {
    let rest = text.trim_start().strip_prefix('!');
    rest.map_or((false, text), |rest| (true, rest.trim_start()))
}

/// The field that the text names, and the rest.
fn field(text: &str, is_negated: bool) -> Result<(Field, &str), FilterError> {
    if text.starts_with(['~', '=', '"', '{', '!']) {
        return Ok((Field::Any, text));
    }
    let mut is_quoted = false;
    let colon = text.split_once(|c| {
        is_quoted ^= c == '"';
        c == ':' && !is_quoted
    });
    if let Some((name, _)) = text.split_once(['=', '<', '>', '~'])
        && is_negated
        && !name.contains(':')
        && colon.is_none_or(|(name, _)| !name.contains('"'))
        && (nearest(name).is_some() || matches!(Field::named(name), Ok(Some(_))))
    {
        return Err(FilterError::NoColon(Shown::new(name.trim())));
    }
    let Some((name, rest)) = colon.or(text.split_once(':')) else {
        return Ok((Field::Any, text));
    };
    if let Some(field) = Field::named(name)? {
        return Ok((field, rest.trim_start()));
    }
    let name = name.trim();
    if let Some(nearest) = nearest(name) {
        let (name, nearest) = (Shown::new(name), Shown::new(&nearest));
        return Err(FilterError::Mistyped { name, nearest });
    }
    let is_name = !name.starts_with(|c: char| c.is_ascii_digit()) && !name.contains([' ', '"']);
    if is_name && (is_negated || rest.starts_with('!')) {
        return Err(FilterError::UnknownField(Shown::new(name)));
    }
    Ok((Field::Any, text))
}

/// The operator, which is empty for a plain search, and the value.
fn operator<'a>(wanted: &'a str, field: &Field) -> (&'static str, &'a str) {
    let all = ["~", "=", "-f ", "<=", ">=", "<", ">"].into_iter();
    let mut known = all.filter(|it| !(field.is_searched() && it.starts_with(['<', '>'])));
    let found = known.find_map(|operator| Some((operator, wanted.strip_prefix(operator)?)));
    match found {
        Some(("~", value)) => ("~", value),
        Some((operator, value)) => (operator, value.trim_start()),
        None => ("", wanted),
    }
}

fn condition(
    field: &Field,
    (operator, value): (&str, &str),
    now: Timestamp,
) -> Result<MessageCondition, FilterError> {
    if operator.starts_with(['<', '>']) {
        let is_less = operator.starts_with('<') != (*field == Field::Age);
        return Ok(MessageCondition::Beyond {
            side: if is_less {
                Ordering::Less
            } else {
                Ordering::Greater
            },
            is_included: operator.ends_with('='),
            limit: limit(field, Literal::new(value).text.trim(), now)?,
        });
    }
    if let Some(literal) = numeric(field, value) {
        let is_plain = matches!(operator, "" | "=");
        return if is_plain {
            literal.map(MessageCondition::Equals)
        } else {
            Err(literal
                .err()
                .unwrap_or(FilterError::Number(Shown::new(&[operator, value].concat()))))
        };
    }
    let literal = Literal::new(value);
    let is_comparison = value.strip_prefix(['<', '>']).and_then(Decimal::parse);
    match operator {
        "~" => RegexBuilder::new()
            .caseless(true)
            .ucp(true)
            .jit_if_available(true)
            .build(value)
            .map(MessageCondition::Pattern)
            .map_err(FilterError::Pattern),
        "=" if value.starts_with(['=', '~']) || is_comparison.is_some() => {
            Err(FilterError::Operator)
        }
        "=" => Ok(MessageCondition::Equals(literal)),
        "-f " => Ok(MessageCondition::Letters(folded(value))),
        _ if literal.text.is_empty() && !field.is_searched() => Err(FilterError::Empty),
        _ => Ok(MessageCondition::Contains {
            folded: folded(if field.is_searched() {
                value
            } else {
                &literal.text
            }),
            needles: json::needles(value),
            literal,
        }),
    }
}

/// What a field that only holds numbers is to equal; `None` for any other field.
fn numeric(field: &Field, value: &str) -> Option<Result<Literal, FilterError>> {
    let mut literal = Literal::new(value);
    let error = if *field == Field::DeliveryMode {
        literal.number = match folded(literal.text.trim()).as_str() {
            "transient" | "1" => Decimal::parse("1"),
            "persistent" | "2" => Decimal::parse("2"),
            _ => None,
        };
        FilterError::DeliveryMode
    } else if matches!(field, Field::Size | Field::Priority) {
        literal.number = amount(literal.text.trim());
        FilterError::Number(Shown::new(value))
    } else if *field == Field::Age {
        return Some(Err(FilterError::Age));
    } else {
        (*field == Field::Timestamp).then_some(FilterError::Time)?
    };
    let is_time = *field == Field::Timestamp && literal.period.is_some();
    Some(
        (is_time || literal.number.is_some())
            .then_some(literal)
            .ok_or(error),
    )
}

/// A number, which may have a unit: `1.5k`, `2 GiB`.
fn amount(text: &str) -> Option<Decimal> {
    Decimal::parse(text).or_else(|| Decimal::parse(&figure(text, None)?.to_string()))
}

fn limit(field: &Field, text: &str, now: Timestamp) -> Result<FilterBound, FilterError> {
    let time = || number::time(text, now).map(FilterBound::Time);
    let number = amount(text).map(FilterBound::Number);
    if *field == Field::Age {
        number::before(now, text)
            .map(FilterBound::Time)
            .ok_or(FilterError::Age)
    } else if *field == Field::Timestamp {
        let seconds = Decimal::parse(text).map(FilterBound::Number);
        seconds.or_else(time).ok_or(FilterError::Time)
    } else if matches!(field, Field::Size | Field::Priority | Field::DeliveryMode) {
        number.ok_or_else(|| FilterError::Number(Shown::new(text)))
    } else {
        number
            .or_else(time)
            .ok_or_else(|| FilterError::Limit(Shown::new(text)))
    }
}

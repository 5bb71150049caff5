//! Exact numbers and points in time, for the comparisons of message filters. A double would confuse
//! neighbouring 64-bit ids.

use crate::text::values;
use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use std::cmp::Ordering;
use std::ops::Range;

/// A decimal number of any length: 0.`digits` times ten to the power of `exponent`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Decimal {
    sign: Ordering,
    exponent: i64,
    /// Without zeros at either end.
    digits: String,
}

impl Decimal {
    /// `17`, `-0.5`, `1e3`.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let unsigned = mantissa.strip_prefix(['-', '+']).unwrap_or(mantissa);
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let all = [whole, fraction].concat();
        if all.is_empty() || !all.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let significant = all.trim_start_matches('0');
        let shift = i64::try_from(significant.len()).ok()? - i64::try_from(fraction.len()).ok()?;
        let exponent = exponent.parse::<i64>().ok()?.checked_add(shift)?;
        let (sign, exponent) = match (significant, mantissa.starts_with('-')) {
            ("", _) => (Ordering::Equal, 0),
            (_, true) => (Ordering::Less, exponent),
            (_, false) => (Ordering::Greater, exponent),
        };
        Some(Self {
            sign,
            exponent,
            digits: significant.trim_end_matches('0').to_owned(),
        })
    }

    /// This many seconds after 1970. `None` beyond the year 5000: that publisher counts in another unit.
    pub(super) fn as_time(&self) -> Option<Timestamp> {
        if self.exponent > 11 {
            return None;
        }
        let length = usize::try_from(self.exponent + 9).unwrap_or(0);
        let digits = self.digits.bytes().chain(std::iter::repeat(b'0'));
        let digits = digits.take(length).map(|digit| i128::from(digit - b'0'));
        let nanoseconds = digits.fold(0, |sum, digit| sum * 10 + digit);
        Timestamp::from_nanosecond(nanoseconds * self.sign as i128).ok()
    }
}

impl Ord for Decimal {
    fn cmp(&self, other: &Self) -> Ordering {
        let size = (self.exponent, &self.digits).cmp(&(other.exponent, &other.digits));
        let is_negative = self.sign == Ordering::Less;
        let size = if is_negative { size.reverse() } else { size };
        self.sign.cmp(&other.sign).then(size)
    }
}

impl PartialOrd for Decimal {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// `2026-03-01`, `2026-03-01 14:30`, `2026-03-01T14:30:00+01:00`; without an offset, UTC.
pub(super) fn date(text: &str) -> Option<Timestamp> {
    // Without its hyphens, a date is a number.
    if text.as_bytes().get(4) != Some(&b'-') {
        return None;
    }
    let civil = || {
        TimeZone::UTC
            .to_timestamp(text.parse::<DateTime>().ok()?)
            .ok()
    };
    text.parse().ok().or_else(civil)
}

/// The times that equal a date: the whole day, if it has no time of day.
pub(super) fn period(text: &str) -> Option<Range<Timestamp>> {
    let start = date(text)?;
    let length = if text
        .parse::<Date>()
        .is_ok_and(|day| day.to_string() == text)
    {
        SignedDuration::from_hours(24)
    } else {
        SignedDuration::from_nanos(1)
    };
    Some(start..start.checked_add(length).ok()?)
}

/// The time that is this long before `now`.
pub(super) fn before(now: Timestamp, age: &str) -> Option<Timestamp> {
    // `1M` may be meant as a month.
    let age = Some(age.trim()).filter(|age| !age.ends_with('M'))?;
    now.checked_sub(values::duration(age).ok()?).ok()
}

/// A date, `now`, or an age as `2h ago`, `-2h` or `now-2h`.
pub(super) fn time(text: &str, now: Timestamp) -> Option<Timestamp> {
    if text == "now" {
        return Some(now);
    }
    let signed = text.strip_prefix("now").unwrap_or(text).trim_start();
    let age = text.strip_suffix("ago").or(signed.strip_prefix('-'));
    age.map_or_else(|| date(text), |age| before(now, age))
}

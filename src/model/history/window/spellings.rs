//! Rewrites everyday words, and the times that rmqtop, RabbitMQ, HAProxy and syslog print, into the few forms that
//! `window` parses.

use crate::logs::reader::entries::pattern;
use jiff::civil::Date;
use jiff::{Timestamp, ToSpan, ZonedDateTime};

const MONTHS: [&str; 12] = [
    "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec",
];

/// Each with its start and its end.
const DAYTIMES: [(&str, &str, &str); 8] = [
    ("last night", "yesterday 18:00", "today 08:00"),
    ("overnight", "yesterday 18:00", "today 08:00"),
    ("tonight", "18:00", "now"),
    ("this morning", "today 00:00", "today 12:00"),
    ("this afternoon", "today 12:00", "today 18:00"),
    ("yesterday morning", "yesterday 00:00", "yesterday 12:00"),
    ("yesterday afternoon", "yesterday 12:00", "yesterday 18:00"),
    ("yesterday evening", "yesterday 18:00", "yesterday"),
];

const WORDS: [(&str, &str); 8] = [
    (r"^now ?- ?", ""),
    (r"^half an hour", "30m"),
    (
        r"^(?:the )?(?:an?|one|last|past) (minute|hour|day|week)\b",
        "1 $1",
    ),
    (r"^(?:the )?(?:last|past) ", ""),
    (r"^two ", "2 "),
    (r"^ten ", "10 "),
    (r"\bmidnight$", "00:00"),
    (r"\bnoon$", "12:00"),
];

pub(super) fn normalise(typed: &str, is_end: bool, now: &ZonedDateTime) -> String {
    let mut text = typed
        .trim_matches([' ', '[', ']'])
        .to_lowercase()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    if let Some((_, start, end)) = DAYTIMES.into_iter().find(|(words, ..)| *words == text) {
        return if is_end { end } else { start }.to_owned();
    }
    let epoch = text
        .trim_start_matches('@')
        .parse()
        .ok()
        .filter(|seconds| (1_000_000_000..10_000_000_000).contains(seconds));
    if let Some(at) = epoch.and_then(|seconds| Timestamp::from_second(seconds).ok()) {
        return at.to_string();
    }
    for (words, plain) in WORDS {
        text = pattern(words).replace(&text, plain).into_owned();
    }
    // The names of our own zone, in summer and in winter.
    for months in [0, 4, 8] {
        let name = now
            .saturating_sub(months.months())
            .strftime(" %Z")
            .to_string()
            .to_lowercase();
        if name.ends_with(char::is_alphabetic) {
            text = text.replace(&name, "");
        }
    }
    with_iso_date(&text, now.date()).unwrap_or(text)
}

/// A date without a year is its last occurrence.
fn with_iso_date(text: &str, today: Date) -> Option<String> {
    let form = pattern(concat!(
        r"^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?(?:([a-z]{3})[a-z]* ([0-9]{1,2})|([0-9]{1,2})[ /-]([a-z]{3})[a-z]*)",
        r"(?:,?[ /-]([0-9]{4}))?(?:[ ,:]+(.*?))??(?: ([0-9]{4}))?$"
    ));
    let parts = form.captures(text)?;
    let part = |one, other| {
        parts
            .get(one)
            .or(parts.get(other))
            .map(|found| found.as_str())
    };
    let (month, _) = (1..=12)
        .zip(MONTHS)
        .find(|(_, name)| Some(*name) == part(1, 4))?;
    let day = part(2, 3)?.parse().ok()?;
    let latest = today.year() - i16::from((month, day) > (today.month(), today.day()));
    let date = Date::new(part(5, 7).map_or(Ok(latest), str::parse).ok()?, month, day).ok()?;
    Some(
        format!("{date} {}", part(6, 6).unwrap_or_default())
            .trim_end()
            .to_owned(),
    )
}

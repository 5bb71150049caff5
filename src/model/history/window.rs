//! A span of time, and the ways in which people write its ends.

mod spellings;

use crate::text::values;
use jiff::civil::{Date, Time, Weekday};
use jiff::tz::AmbiguousOffset;
use jiff::{SignedDuration, Timestamp, ZonedDateTime};

const DAY: SignedDuration = SignedDuration::from_hours(24);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub struct Window {
    pub since: Timestamp,
    pub until: Timestamp,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TimeError {
    #[error(
        "`{0}` is not a time; write 2h, 03:10, yesterday, 'yesterday 22:00' or '2026-12-31 22:00'"
    )]
    Unknown(String),
    #[error("`{0}` is ambiguous; add a unit, as in 3h or 30m, or write a time of day, as in 03:00")]
    BareNumber(String),
    #[error("`{0}` is ambiguous; write the year first, then month and day, as in 2026-12-31")]
    DateOrder(String),
    #[error(
        "`{0}` is ambiguous, because the clocks were changed then; add the offset, as in '{1}'"
    )]
    ClockChange(String, String),
    #[error("--since is {0}, which is in the future")]
    Future(String),
    #[error("--until is {until}, which is not after --since, {since}")]
    Reversed { since: String, until: String },
}

/// What a time means when it lacks the day, or the time of day.
#[derive(Debug, Clone, Copy)]
enum Edge {
    /// Its last occurrence before this; a day begins.
    Start(Timestamp),
    /// Its first occurrence after this, or else the last one so far; a day ends.
    End(Option<Timestamp>),
}

impl Window {
    pub fn day_before(until: Timestamp) -> Self {
        Self {
            since: until.saturating_sub(DAY).unwrap_or(until),
            until,
        }
    }

    /// Without a start it is a day long. Times are in the zone of `now`, unless they name one.
    pub fn parse(
        since: Option<&str>,
        until: Option<&str>,
        now: &ZonedDateTime,
    ) -> Result<Self, TimeError> {
        let present = now.timestamp();
        let shown = |at: Timestamp| {
            at.to_zoned_datetime(now.time_zone().clone())
                .strftime("%F %T %Z")
                .to_string()
        };
        let since = since
            .map(|text| parse_time(text, Edge::Start(present), now))
            .transpose()?;
        let until = until
            .map_or(Ok(present), |text| parse_time(text, Edge::End(since), now))?
            .min(present);
        let since = since
            .unwrap_or(Self::day_before(until).since)
            .max(Timestamp::UNIX_EPOCH);
        // The same minute twice means that minute.
        let until = if until == since {
            until
                .saturating_add(SignedDuration::from_mins(1))
                .unwrap_or(until)
                .min(present)
        } else {
            until
        };
        if since > present {
            Err(TimeError::Future(shown(since)))
        } else if until <= since {
            Err(TimeError::Reversed {
                since: shown(since),
                until: shown(until),
            })
        } else {
            Ok(Self { since, until })
        }
    }

    /// Such as `from Jan 2 22:00 to Jan 3 06:00 CET`. Each end can be typed again.
    pub fn describe(self, now: &ZonedDateTime) -> String {
        let is_old = now.timestamp().duration_since(self.since) > DAY * 300;
        let format = if is_old { "%F %H:%M" } else { "%b %-d %H:%M" };
        let [since, until] =
            [self.since, self.until].map(|at| at.to_zoned_datetime(now.time_zone().clone()));
        format!(
            "from {} to {} {}",
            since.strftime(format),
            until.strftime(format),
            until.strftime("%Z")
        )
    }

    pub fn contains(self, at: Timestamp) -> bool {
        (self.since..=self.until).contains(&at)
    }

    #[must_use]
    pub fn widened(self, by: SignedDuration) -> Self {
        Self {
            since: self
                .since
                .saturating_sub(by)
                .unwrap_or(self.since)
                .max(Timestamp::UNIX_EPOCH),
            until: self.until.saturating_add(by).unwrap_or(self.until),
        }
    }
}

fn parse_time(typed: &str, edge: Edge, now: &ZonedDateTime) -> Result<Timestamp, TimeError> {
    let text = spellings::normalise(typed, matches!(edge, Edge::End(_)), now);
    let unknown = || TimeError::Unknown(typed.to_owned());
    if text == "now" {
        return Ok(now.timestamp());
    }
    if let Ok(exact) = text.replace(" +", "+").replace(" -", "-").parse() {
        return Ok(exact);
    }
    if let Some(rest) = text.strip_suffix("utc").or(text.strip_suffix('z')) {
        return parse_time(rest, edge, &now.with_time_zone(jiff::tz::TimeZone::UTC));
    }
    if text.parse::<f64>().is_ok() {
        return Err(TimeError::BareNumber(typed.to_owned()));
    }
    // 03:10:00 would pass as a length too.
    if !text.contains(':')
        && let Ok(ago) = values::duration(text.trim_start_matches('-').trim_end_matches("ago"))
    {
        return now.timestamp().checked_sub(ago).ok().ok_or_else(unknown);
    }
    let (first, rest) = text
        .split_once(' ')
        .or(text.split_once('t').filter(|(date, _)| date.len() == 10))
        .unwrap_or((&text, ""));
    let local = match (parse_day(first, now.date()), edge) {
        (Some(day), Edge::Start(_)) if rest.is_empty() => Some(day.to_datetime(Time::midnight())),
        (Some(day), Edge::End(_)) if rest.is_empty() => day
            .tomorrow()
            .ok()
            .map(|next| next.to_datetime(Time::midnight())),
        (Some(day), _) => parse_clock(rest).map(|time| day.to_datetime(time)),
        (None, _)
            if first
                .split_once(['/', '.', '-'])
                .is_some_and(|(part, _)| part.parse::<u8>().is_ok()) =>
        {
            return Err(TimeError::DateOrder(typed.to_owned()));
        }
        (None, _) => {
            parse_clock(&text).and_then(|time| Some(day_of(time, edge, now)?.to_datetime(time)))
        }
    };
    let local = local.ok_or_else(unknown)?;
    match now.time_zone().to_ambiguous_timestamp(local).offset() {
        AmbiguousOffset::Unambiguous { offset } => {
            offset.to_timestamp(local).ok().ok_or_else(unknown)
        }
        AmbiguousOffset::Gap { before, .. } | AmbiguousOffset::Fold { before, .. } => Err(
            TimeError::ClockChange(typed.to_owned(), format!("{local}{before}")),
        ),
    }
}

fn day_of(time: Time, edge: Edge, now: &ZonedDateTime) -> Option<Date> {
    let local = |at| now.time_zone().to_datetime(at);
    match edge {
        Edge::Start(limit) if time <= local(limit).time() => Some(local(limit).date()),
        Edge::Start(limit) => local(limit).date().yesterday().ok(),
        Edge::End(None) => day_of(time, Edge::Start(now.timestamp()), now),
        Edge::End(Some(since))
            if time > local(since).time() || local(since).date() == now.date() =>
        {
            Some(local(since).date())
        }
        Edge::End(Some(since)) => local(since).date().tomorrow().ok(),
    }
}

fn parse_day(word: &str, today: Date) -> Option<Date> {
    let weekday = || {
        Weekday::Monday
            .cycle_forward()
            .take(7)
            .find(|day| word.len() >= 3 && format!("{day:?}").to_lowercase().starts_with(word))
    };
    match word {
        "today" => Some(today),
        "yesterday" => today.yesterday().ok(),
        _ => word
            .replace('/', "-")
            .parse()
            .ok()
            .or_else(|| today.tomorrow().ok()?.nth_weekday(-1, weekday()?).ok()),
    }
}

fn parse_clock(text: &str) -> Option<Time> {
    let text = text.trim_start_matches("at ").replace(' ', "");
    ["%H:%M", "%H:%M:%S%.f", "%I:%M%P", "%I%P"]
        .into_iter()
        .find_map(|format| Time::strptime(format, &text).ok())
}

#[cfg(test)]
mod tests {
    use super::Window;
    use jiff::tz::TimeZone;

    #[rstest::rstest]
    #[case("2h", None, "26 07:00 to 26 09:00")]
    #[case("2 hours ago", Some("30m"), "26 07:00 to 26 08:30")]
    #[case("03:10:00", Some("4am"), "26 03:10 to 26 04:00")]
    #[case("22:00", Some("3:10"), "25 22:00 to 26 03:10")]
    #[case("Yesterday", Some("yesterday"), "25 00:00 to 26 00:00")]
    #[case("2026-10-20 22:00", Some("01:00"), "20 22:00 to 21 01:00")]
    #[case("friday 9 pm", Some("2026-10-24T08:00"), "23 21:00 to 24 08:00")]
    #[case("03:10 UTC", None, "26 04:10 to 26 09:00")]
    #[case("2026-10-25T02:30:00+02", None, "25 02:30 to 26 09:00")]
    #[case("yesterday 02:30", None, "as in '2026-10-25T02:30:00+02'")]
    #[case("Oct 20 11:05", Some("Oct 21 3:10 CEST"), "20 11:05 to 21 03:10")]
    #[case("Tuesday, Oct 20", Some("20 October"), "20 00:00 to 21 00:00")]
    #[case(
        "[20/Oct/2026:11:05:00.123]",
        Some("Wed Oct 21 03:10:00 2026"),
        "20 11:05 to 21 03:10"
    )]
    #[case(
        "2026-10-26 02:00:00.123456+00:00",
        Some("26/Oct/2026:04:00:00 +0000"),
        "26 03:00 to 26 05:00"
    )]
    #[case("last night", Some("last night"), "25 18:00 to 26 08:00")]
    #[case("midnight", Some("half an hour ago"), "26 00:00 to 26 08:30")]
    #[case("now-2h", Some("an hour ago"), "26 07:00 to 26 08:00")]
    #[case("last friday at noon", None, "23 12:00 to 26 09:00")]
    #[case("Dec 30", None, "30 00:00 to 26 09:00")]
    #[case("3", None, "add a unit")]
    #[case("01/02/2026", None, "the year first")]
    #[case("today 10:00", None, "in the future")]
    #[case("04:00", Some("03:00"), "not after --since")]
    #[case("25:00", None, "not a time")]
    #[case("", None, "not a time")]
    fn times_are_read_as_people_write_them(
        #[case] since: &str,
        #[case] until: Option<&str>,
        #[case] expected: &str,
    ) {
        let zone = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        let now = jiff::civil::date(2026, 10, 26)
            .at(9, 0, 0, 0)
            .to_zoned_datetime(zone.clone())
            .unwrap();
        let told = match Window::parse(Some(since), until, &now) {
            Ok(window) => [window.since, window.until]
                .map(|at| zone.to_datetime(at).strftime("%d %H:%M").to_string())
                .join(" to "),
            Err(error) => error.to_string(),
        };
        assert!(told.contains(expected), "{told}");
    }
}

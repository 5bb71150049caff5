//! The options `--since` and `--until` of `history`, `logs` and `report`, and the `--since` of `check`.

use clap::Args;
use clap::error::ErrorKind;
use jiff::ZonedDateTime;
use jiff::tz::TimeZone;
use rmqtop_model::Window;
use rmqtop_model::text::escape;
use rmqtop_model::{clock, moment};
use std::time::Duration;

#[derive(Debug, Args)]
pub(crate) struct TimeRange {
    // Each command words this help itself, with `since_help`.
    #[arg(
        long,
        value_name = "TIME",
        allow_hyphen_values = true,
        display_order = 0
    )]
    since: Option<String>,
    /// Up to this time [default: now]
    #[arg(
        long,
        value_name = "TIME",
        allow_hyphen_values = true,
        display_order = 0
    )]
    until: Option<String>,
}

impl TimeRange {
    /// `None` if neither option was given.
    pub(crate) fn window(&self) -> Result<Option<Window>, clap::Error> {
        if self.since.is_none() && self.until.is_none() {
            return Ok(None);
        }
        match Window::parse(self.since.as_deref(), self.until.as_deref(), &now()) {
            Ok(window) => Ok(Some(window)),
            Err(error) => {
                let words = format!("{}\n", escape::terminal(&error.to_string()));
                Err(clap::Error::raw(ErrorKind::InvalidValue, words))
            }
        }
    }
}

pub(crate) fn since_help(purpose: &str) -> String {
    format!("{purpose}. Write 2h, 03:10, yesterday or '2026-12-31 22:00'")
}

/// A duration, or how long ago a time was.
pub(crate) fn time_since(text: &str) -> Result<Duration, String> {
    if let Ok(duration) = moment::duration(text) {
        return Ok(duration);
    }
    let window = Window::parse(Some(text), None, &now()).map_err(|error| error.to_string())?;
    Ok(window.until.duration_since(window.since).unsigned_abs())
}

fn now() -> ZonedDateTime {
    clock::now().wall.to_zoned_datetime(TimeZone::system())
}

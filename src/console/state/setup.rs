//! Owns the console's settings, which are fixed before it opens.

use super::views::Views;
use crate::keys::command::CommandSpec;
use jiff::tz::TimeZone;
use rmqtop_model::Mode;
use std::time::Duration;

/// The settings of the console.
#[derive(Debug, Clone)]
pub struct Setup {
    /// The cluster's name in the configuration.
    pub cluster: String,
    /// The cluster's own colour, as written in the configuration.
    pub color: Option<String>,
    /// Whether anything may be changed. `guard` enforces this; here it is only for display.
    pub mode: Mode,
    /// The time zone of the clock.
    pub zone: TimeZone,
    /// How long a wall screen shows each pane, if it rotates through them.
    pub rotate: Option<Duration>,
    /// Whether each pane shows a hint on the first visit.
    pub hints: bool,
    /// Whether the terminal rings for each new critical finding.
    pub bell: bool,
    /// The other configured clusters.
    pub others: Vec<String>,
    /// The list settings from earlier sessions, or why they could not be loaded.
    pub views: Result<Views, String>,
    /// Every command with the keys of this operator; `None` for the default keys.
    pub commands: Option<Vec<&'static CommandSpec>>,
}

impl Setup {
    /// The default settings.
    pub fn new(cluster: &str, mode: Mode) -> Self {
        Self {
            cluster: cluster.to_owned(),
            color: None,
            mode,
            zone: TimeZone::UTC,
            rotate: None,
            hints: false,
            bell: false,
            others: Vec::new(),
            views: Ok(Views::default()),
            commands: None,
        }
    }
}

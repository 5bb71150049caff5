//! Owns the wall screen: it rotates through the panes that have a key while nobody types.

use super::App;
use super::focus::Pane;
use crate::model::moment::Moment;
use std::time::Duration;

/// The state of the pane rotation.
#[derive(Debug, Clone)]
pub(super) struct Wall {
    every: Duration,
    /// When the pane was last changed, or a key was last pressed.
    since: Option<Moment>,
}

impl Wall {
    pub(super) fn new(every: Duration) -> Self {
        Self { every, since: None }
    }
}

impl App {
    /// A key press keeps the current pane for one more turn.
    pub(super) fn stay_on_pane(&mut self, now: Moment) {
        if let Some(wall) = &mut self.wall {
            wall.since = Some(now);
        }
    }

    /// Shows the next pane when it is time, unless somebody opened something or paused the screen.
    pub(super) fn turn_pane(&mut self, now: Moment) {
        let is_free = self.modals.is_empty() && self.filter.is_none() && self.frozen.is_none();
        let Some(wall) = &mut self.wall else { return };
        let since = *wall.since.get_or_insert(now);
        if is_free && now.since(since) >= wall.every {
            wall.since = Some(now);
            let has_key = |pane: &&&Pane| !pane.key().is_empty();
            let panes = self.panes.all.iter().filter(has_key).cycle();
            let mut from_here = panes.skip_while(|pane| **pane != self.trail.current());
            if let Some(next) = from_here.nth(1) {
                self.trail.turn_to(next);
            }
        }
    }
}

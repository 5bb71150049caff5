//! Owns the wall screen: it rotates through the panes that have a key while nobody types.

use super::App;
use super::focus::Pane;
use rmqtop_model::Moment;
use std::time::Duration;

/// The state of the pane rotation.
#[derive(Debug, Clone)]
pub(crate) struct Wall {
    every: Duration,
    /// When the pane was last changed, or a key was last pressed.
    since: Option<Moment>,
}

impl Wall {
    pub(crate) fn new(every: Duration) -> Self {
        Self { every, since: None }
    }
}

impl App {
    /// Whether the wall screen shows a pane: one with a key, unless it is only a list of definitions.
    fn is_on_wall(&self, pane: &Pane) -> bool {
        !pane.key().is_empty()
            && !matches!(pane.name(), "channels" | "exchanges" | "links" | "users")
            && (self.has_part_for(pane) || pane == self.pane())
    }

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
            let panes = self.panes.all.iter().copied();
            let later = panes.clone().skip_while(|it| *it != self.trail.current());
            let next = later.skip(1).chain(panes).find(|it| self.is_on_wall(it));
            if let Some(next) = next {
                self.trail.turn_to(next);
            }
        }
    }
}

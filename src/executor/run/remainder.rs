//! Words what an unfinished run leaves to do, and its way back. Used for the outcome of a run.

use super::control::Stop;
use super::{Run, Sent};
use rmqtop_commands::Change;
use rmqtop_model::IntoTree;
use rmqtop_runbooks::Step;
use rmqtop_runbooks::advice::way_back;
use std::collections::BTreeSet;

/// How many of the remaining steps are listed at the end of a run; the journal has them all.
const LEFT_NAMED: usize = 8;

impl Run<'_> {
    /// Describes what an unfinished run leaves to do: the steps from `from` on (the first `begun`
    /// may have been sent), and how to undo the run, if possible.
    pub(super) fn left_to_do(&self, from: usize, begun: usize) -> String {
        if self.sent == Sent::Nothing || self.plan.steps.get(from).is_some_and(says_what_is_left) {
            return String::new();
        }
        let later = self.plan.steps.iter().skip(from);
        let mut undone = later.filter_map(|step| step.takes_back);
        let is_undone = undone.any(|sent| self.was_sent(sent));
        let is_stopped = self.setting.control.requested() != Stop::No;
        if let Some(drill) = &self.plan.drill {
            if !self.was_sent(0) {
                return String::new();
            }
            let seconds = drill.lasts.as_secs();
            let heals =
                format!("; the host repairs everything automatically {seconds} s after the fault");
            return if is_undone && !is_stopped {
                String::new()
            } else {
                heals
            };
        }
        if self.plan.unrepeatable().is_some() {
            return String::new();
        }
        // Its command, sent again by hand, would move too many.
        if self.is_move(from) {
            let rest = (is_stopped && !self.plan.picks_messages())
                .then_some("; resuming the run moves the rest");
            return rest.unwrap_or_default().to_owned();
        }
        // The record words where a stopped run stands.
        if is_stopped && from == begun {
            return String::new();
        }
        let left: Vec<String> = self
            .plan
            .steps
            .iter()
            .skip(from)
            .filter(|step| step.takes_back.is_none())
            .filter_map(|step| {
                let argv = step.argv()?.brief();
                Some(format!("{} (`{argv}` {})", step.id, step.place()))
            })
            .collect();
        if left.is_empty() || is_undone {
            return String::new();
        }
        // In a batch, steps after the one that failed were sent too.
        let begun = self.acted.last().map_or(begun, |last| begun.max(last + 1));
        let sent: BTreeSet<usize> = (0..begun).filter(|step| self.was_sent(*step)).into_set();
        let back = way_back::by_hand(self.plan, begun, &sent).unwrap_or_default();
        if left.len() > LEFT_NAMED {
            // Nobody types so many by hand, and they would bury the way back.
            return format!(
                "; resuming the run sends the {} commands that are left{back}",
                left.len()
            );
        }
        format!("; still to do, or to check: {}{back}", left.join(", "))
    }
}

/// Whether the step's own failure says how to go on.
fn says_what_is_left(step: &Step) -> bool {
    step.migrates().is_some() || matches!(step.change, Some(Change::Release(_)))
}

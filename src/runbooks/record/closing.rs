//! Words the lines that end a successful run, for the command line and the console. A way back that needs the id
//! of the run is derived here, because no plan knows that id.

use super::event::RunOutcome;
use super::run::RunRecord;
use crate::action::{Action, Runbook};
use crate::advice::undo::WayBack;
use crate::plan::Step;
use rmqtop_model::{Aim, ClusterPart, Rmqtop};

impl RunRecord {
    /// Whether it succeeded, changed something, and can be undone.
    pub fn has_way_back(&self) -> bool {
        // A start that found its member running has only returned servers.
        let is_start = Runbook::from(&self.plan.action) == Runbook::StartApp;
        let mut steps = self.steps.iter().zip(&self.plan.steps);
        let has_sent = steps.any(|(step, planned)| {
            step.sendings > 0
                && (!is_start || matches!(planned.leaves(), Some((ClusterPart::Broker(_), _))))
        });
        let is_done = self.outcome.as_ref().is_some_and(RunOutcome::is_done);
        has_sent && is_done && WayBack::new(&self.run, &self.plan).is_some()
    }

    /// The closing lines of the plan with the way back, ready to paste.
    pub fn closing_lines(&self, aim: &Aim) -> Vec<String> {
        if !self.outcome.as_ref().is_some_and(RunOutcome::is_done) {
            return Vec::new();
        }
        let stored = self.plan.closing.iter();
        let mut lines: Vec<String> = stored.filter_map(|line| upgraded(line, aim)).collect();
        let Some((purpose, command)) = self.reversal() else {
            return lines;
        };
        let command = aim.bare(command);
        if Runbook::from(&self.plan.action) == Runbook::QueueDelete && !lines.is_empty() {
            // The import of the saved messages would create the queues without them.
            lines.insert(
                0,
                format!("to get arguments and bindings back first: {command}"),
            );
        } else {
            lines.push(format!("to {purpose}: {command}"));
        }
        lines
    }

    /// Like `closing_lines`, for the console, where a key stands for a plain undo.
    pub fn closing_notes(&self, aim: &Aim) -> Vec<String> {
        if Runbook::from(&self.plan.action) == Runbook::QueuePurge && self.has_way_back() {
            return Vec::new();
        }
        let mut lines = self.closing_lines(aim);
        let is_plain = matches!(self.reversal(), Some((_, Rmqtop::Undo(_))))
            && Runbook::from(&self.plan.action) != Runbook::QueueDelete;
        lines.truncate(lines.len().saturating_sub(usize::from(is_plain)));
        lines
    }

    pub fn purpose_of_undo(&self) -> &'static str {
        if matches!(
            self.plan.action,
            Action::Leave { .. } | Action::Forget { .. }
        ) {
            "join it again, without its data"
        } else {
            "undo it"
        }
    }

    /// The command that takes the run back, after what it achieves.
    fn reversal(&self) -> Option<(String, Rmqtop)> {
        let run = &self.run;
        let mut migrations = self.plan.steps.iter().filter_map(Step::migrates);
        if migrations.any(|call| {
            call.goal.is_quorum()
                && !call.redeclares
                && call.queues.iter().any(|queue| queue.original.is_some())
        }) {
            let command = Rmqtop::run(format!("quorum-migrate --pause-clients --undo {run}"));
            return Some(("turn them back".to_owned(), command));
        }
        let says_so_itself = matches!(
            self.plan.action,
            Action::LbDeploy { .. } | Action::VipDeploy { .. }
        ) || Runbook::from(&self.plan.action) == Runbook::QueuePurge;
        (self.has_way_back() && !says_so_itself)
            .then(|| (self.purpose_of_undo().to_owned(), Rmqtop::Undo(run.clone())))
    }
}

/// A stored closing line in today's form; `None` if it is now derived. Earlier releases stored their way back as
/// a sentence, without its cluster.
fn upgraded(line: &str, aim: &Aim) -> Option<String> {
    let Some((purpose, runbook)) = line.split_once(": rmqtop run ") else {
        return Some(line.to_owned());
    };
    match purpose {
        "to put them back"
        | "to restore them"
        | "clients stay where they reconnected, so the last member has few; to spread them" => {
            Some(format!("{purpose}: {}", aim.bare(Rmqtop::run(runbook))))
        }
        "to undo it" => None,
        _ if runbook.ends_with(", with the id of this run") => None,
        _ => Some(line.to_owned()),
    }
}

//! Chooses what stands above an open run. A run on members shows the Nodes pane, with the cursor on the member that it
//! works on; closing the run returns to the operator's own pane.

use super::run_progress::Run;
use crate::dialogs::Modal;
use crate::state::App;
use crate::state::effect::Effect;
use crate::state::focus::Pane;
use rmqtop_model::{Moment, NodeName, Subject};
use rmqtop_runbooks::{Action, Down, Question, RunEvent, RunEventKind};

const NODES: &str = "nodes";
const RUNS: &str = "runs";

impl Run {
    /// Whether it changes the state of members, or moves their clients or leaders.
    fn is_on_members(&self) -> bool {
        let action = &self.record.plan.action;
        action.node().is_some()
            || action.spec().takes_down != Down::Nothing
            || matches!(
                action,
                Action::StartCluster | Action::Rebalance | Action::ClientsRebalance { .. }
            )
    }

    /// Its only member, or the one that its current step waits for.
    fn current_member(&self) -> Option<&NodeName> {
        let plan = &self.record.plan;
        plan.action.node().or_else(|| {
            let step = plan.steps.get(self.record.first_open())?;
            step.after.iter().flat_map(Question::subjects).next()
        })
    }
}

impl App {
    /// The run that is on screen.
    pub(crate) fn shown_run(&self) -> Option<&Run> {
        let Some(Modal::Run(id, _)) = self.modals.last() else {
            return None;
        };
        self.runs.get(id)
    }

    /// Whether a run or a procedure is on screen, below the live cluster.
    pub(crate) fn shows_progress(&self) -> bool {
        self.shown_run().is_some() || self.shown_checklist().is_some()
    }

    /// The pane that the run on screen puts in place of the operator's.
    pub(crate) fn pane_above_run(&self) -> Option<&'static Pane> {
        let run = self.shown_run()?;
        let is_browsed = !run.is_live() && self.trail.current().name() == RUNS;
        if is_browsed || run.record.plan.cluster != self.setup.cluster || !run.is_on_members() {
            return None;
        }
        self.panes
            .all
            .iter()
            .copied()
            .find(|pane| pane.name() == NODES)
    }

    /// A member can stop and return between two regular polls, and one that is back must not be shown as down.
    pub(super) fn poll_after_step(&self, event: &RunEvent) -> Option<Effect> {
        let is_due = matches!(event.what, RunEventKind::StepEnded { .. }) && self.frozen.is_none();
        let run = self.runs.get(&event.run)?;
        let moves_vip = matches!(
            run.record.plan.action,
            Action::VipMove { .. } | Action::Service { .. }
        );
        (is_due && (moves_vip || run.is_on_members())).then_some(Effect::PollMembers)
    }

    /// Keeps the cursor on the member that the run on screen works on.
    pub(crate) fn select_member_of_run(&mut self, now: Moment) {
        let run = self.pane_above_run().and(self.shown_run());
        let Some(member) = run.and_then(Run::current_member) else {
            return;
        };
        let wanted = Some(Subject::Node(member.clone()));
        let rows = self.list().open(self, self.shown_at(now));
        let place = self
            .list_state()
            .index()
            .iter()
            .position(|row| rows.subject(*row) == wanted);
        drop(rows);
        if let Some(place) = place {
            self.select(now, |_, _| place);
        }
    }
}

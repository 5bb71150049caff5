//! Decides whether a run can be resumed, and what remains to be done. Pure: reads the record and a fresh
//! observation of the cluster; the steps' own probes decide the rest.

use super::event::StepOutcome;
use super::run::{RunRecord, StepRecord};
use crate::action::Action;
use crate::conditions::question::{Needs, Question};
use crate::plan::fingerprint::{self, Basis};
use crate::plan::{Plan, Step, Verdict};
use rmqtop_commands::{Change, MessageCall, MessageMove};
use rmqtop_model::{Aim, IntoTree, Model, Moment, NodeName, Shown, SourceKind, ViewScope};
use std::collections::BTreeSet;

/// Why the observed cluster is not the one in the plan; empty if it is, as far as can be seen. The
/// states of the members are not compared, because the run changed them: each step's own
/// preconditions check them. The membership of the node acted on is not compared either.
pub fn foreign(plan: &Plan, model: &Model, now: Moment) -> Vec<String> {
    let mut faults = Vec::new();
    for step in &plan.steps {
        if model.inventory.host(&step.host).is_none() {
            faults.push(format!("your configuration has no host {}", step.host));
        }
    }
    faults.dedup();
    faults.extend(rerouted(plan, model));
    let was = Basis::read(&plan.basis);
    if let (Some(was), Some(is)) = (was.store(), model.capability(now).store)
        && was != is.to_string()
        && !plan.action.enables_khepri()
    {
        faults.push(format!("its metadata store was {was}, now it is {is}"));
    }
    faults.extend(strangers(plan, &was, model, now));
    faults
}

/// The first step whose host would get another command than the plan shows, because the configuration
/// has moved a program into a container or out of one.
fn rerouted(plan: &Plan, model: &Model) -> Option<String> {
    plan.steps.iter().find_map(|step| {
        let host = model.inventory.host(&step.host)?;
        let sent = step.change.as_ref()?.argv_in(&host.services.containers);
        (!sent.means(&step.argv()?)).then(|| {
            let (id, sent) = (&step.id, sent.brief());
            format!(
                "with your configuration, {id} would run `{sent}` on {}",
                host.name
            )
        })
    })
}

/// According to the answering brokers: members that are new, and running ones that are gone.
fn strangers(plan: &Plan, was: &Basis<'_>, model: &Model, now: Moment) -> Vec<String> {
    let members: BTreeSet<&NodeName> = model
        .views(now)
        // Beside a peer that has just died, a node can only answer for itself.
        .filter(|(_, report)| report.scope == ViewScope::Cluster)
        .flat_map(|(_, report)| report.nodes.iter().map(|row| &row.name))
        .into_set();
    if members.is_empty() {
        return Vec::new();
    }
    let target = plan.action.node();
    let came = members
        .iter()
        .filter(|name| Some(**name) != target && !was.has_member(name))
        .map(|name| format!("{name} is a member now, and was not before"));
    let gone = was
        .running()
        .filter(|name| Some(name) != target && !members.contains(name))
        .map(|name| format!("{name} is no longer a member"));
    came.chain(gone).collect()
}

/// The step with which to continue: the first that is not known to be done, or an earlier one whose
/// result this one needs but which no longer holds, because the host was restarted or somebody
/// reverted it. The steps in between are repeated, and find that they are done.
pub fn first(record: &RunRecord, model: &Model, now: Moment) -> usize {
    let steps = &record.plan.steps;
    let holds = |probe: &Question| probe.evaluate(model, now).holds();
    let lacks = |probe: &&Question| probe.evaluate(model, now).verdict == Verdict::Failed;
    let undone = |at: usize| {
        let step = steps.get(at)?;
        if step.after.iter().all(holds) {
            return None;
        }
        let missing = step.before.iter().filter(lacks);
        missing.filter_map(|probe| maker(steps, at, probe)).min()
    };
    let mut first = record.first_open();
    while let Some(earlier) = undone(first) {
        first = earlier;
    }
    first
}

/// The last step before `at` whose command was meant to achieve what `probe` checks.
fn maker(steps: &[Step], at: usize, probe: &Question) -> Option<usize> {
    let mut earlier = steps.iter().take(at).enumerate();
    let makes = |step: &Step| step.change.is_some() && step.after.contains(probe);
    earlier
        .rfind(|(_, step)| makes(step))
        .map(|(index, _)| index)
}

/// The sources that every run needs, besides those for its steps' probes: how the cluster stores its
/// metadata, and the ports on which its members listen. The load balancers know the ports of a node that
/// is not running.
pub const BASIS: [SourceKind; 3] = [
    SourceKind::MetadataStore,
    SourceKind::Totals,
    SourceKind::Haproxy,
];

/// The sources needed to continue: those that identify the cluster of the plan, and those for the
/// steps that are not known to be done, including the steps on which they depend (see `first`).
pub fn needs(record: &RunRecord) -> Needs {
    let steps = &record.plan.steps;
    let mut open = record.first_open();
    let rests_on = |at: usize| {
        let before = steps.get(at).map_or(&[][..], |step| &step.before);
        before
            .iter()
            .filter_map(move |probe| maker(steps, at, probe))
    };
    while let Some(earlier) = rests_on(open).min() {
        open = earlier;
    }
    let probes = steps.iter().skip(open).filter(|it| !it.is_verification());
    let probes = probes.flat_map(|step| step.before.iter().chain(&step.after));
    let mut needs = Needs::of(probes);
    needs.kinds.extend(fingerprint::NEEDS);
    needs.kinds.extend(BASIS);
    needs
}

/// The remaining steps, one line each, with what the cluster reports now.
pub fn left(record: &RunRecord, model: &Model, now: Moment) -> Vec<String> {
    let first = first(record, model, now);
    let steps = record.steps.iter().zip(&record.plan.steps).enumerate();
    steps
        .skip(first)
        .flat_map(|(index, (step, planned))| {
            let mut lines = vec![format!("{}. {}{}", index + 1, step.title, so_far(step))];
            lines.extend(match planned.moves() {
                Some((call, _)) => Some(format!(
                    "     left to move: at most {}",
                    call.left_after(&step.output)
                )),
                None => planned
                    .argv()
                    .map(|argv| format!("     {}: {}", planned.place(), argv.brief())),
            });
            // A later step compares with a state that the earlier ones have yet to bring about.
            let is_due = step.sendings > 0 || (index == first && planned.moves().is_none());
            let probes = planned
                .after
                .iter()
                .filter(|_| is_due && !planned.is_verification());
            lines.extend(
                probes.map(|probe| format!("     now: {}", probe.evaluate(model, now).words())),
            );
            lines
        })
        .collect()
}

fn so_far(step: &StepRecord) -> &'static str {
    match (step.outcome(), step.sendings) {
        (Some(StepOutcome::Done { .. } | StepOutcome::AlreadySo { .. }), _) => {
            ": was done, but no longer holds"
        }
        (_, 0) => "",
        (_, _) => ": its command was sent; its effect on the cluster is checked first",
    }
}

impl RunRecord {
    /// The index from which steps may be added. A host knows a command by the index of its step, so none that was
    /// sent may move.
    pub fn first_unsent(&self) -> usize {
        let last = self.steps.iter().rposition(|step| step.sendings > 0);
        last.map_or(0, |last| last + 1).max(self.first_open())
    }

    /// What its migration has printed.
    pub fn migration_output(&self) -> impl Iterator<Item = &Shown> {
        let steps = self.steps.iter().zip(&self.plan.steps);
        let own = steps.filter(|(_, planned)| planned.migrates().is_some());
        own.flat_map(|(step, _)| &step.output)
    }

    /// What to do after a failure that a resume would only meet again.
    pub fn instead_of_resuming(&self) -> Option<&'static str> {
        let at = self.first_open();
        let (step, planned) = (self.steps.get(at)?, self.plan.steps.get(at)?);
        if step.sendings == 0 || !matches!(step.outcome()?, StepOutcome::Failed { .. }) {
            return None;
        }
        let last = step
            .output
            .get(step.output.len().saturating_sub(step.printed)..)?;
        let left = MessageMove::reported_left(last);
        match planned.message_call()? {
            // It would count the letters that it cannot replay among those that are left.
            _ if matches!(self.plan.action, Action::QueueReplay { .. }) => Some(
                "next: remove that cause; a new replay takes the messages that are in the queue then",
            ),
            MessageCall::Import(_) if left.is_none() => {
                Some("next: remove that cause, and start a new import of what was not published")
            }
            MessageCall::Move(_) if left == Some(0) && at + 1 == self.steps.len() => {
                Some("next: no message is left to move; look at both queues with queue-look")
            }
            MessageCall::Move(_)
            | MessageCall::Look(_)
            | MessageCall::Delete(_)
            | MessageCall::Migrate(_)
            | MessageCall::Scan(_)
            | MessageCall::Import(_)
            | MessageCall::Publish(_)
            | MessageCall::Tap(_)
            | MessageCall::Declare(_) => None,
        }
    }

    /// What an operator has to know who closes this run instead of resuming it.
    pub fn remains(&self, aim: &Aim) -> Vec<String> {
        let sent = self
            .steps
            .iter()
            .zip(&self.plan.steps)
            .enumerate()
            .filter(|(_, (step, _))| step.sendings > 0);
        sent.flat_map(
            |(at, (step, planned))| match (planned.migrates(), &planned.change) {
                (Some(call), _) => call.remains(aim, &self.run, &step.output),
                (_, Some(Change::Release(it))) if at == self.first_open() => {
                    vec![format!("{} may be stopped. {}", it.node, it.way_back(aim))]
                }
                _ => Vec::new(),
            },
        )
        .collect()
    }
}

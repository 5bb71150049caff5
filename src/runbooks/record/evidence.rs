//! Turns the records of runs into evidence for the model, and words where an unfinished one stands.

use super::event::{RunOutcome, StepOutcome};
use super::run::{RunRecord, Writer};
use crate::action::{Action, Runbook};
use crate::advice::undo::WayBack;
use crate::plan::Step;
use crate::spec::Group;
use jiff::Timestamp;
use rmqtop_model::cluster::run_facts;
use rmqtop_model::text::words::and;
use rmqtop_model::{ClusterPart, Model, Moment, Progress, RunFact, Shown, Trace};

/// How many characters of a text from a journal are shown.
const LONGEST: usize = 160;

/// The messages of a shorter run are never taken for steady traffic.
const STEADY: std::time::Duration = std::time::Duration::from_secs(10);

fn excerpt(text: &str) -> Shown {
    Shown::new(&text.chars().take(LONGEST).collect::<String>())
}

/// Replaces what is known of runs. Those that are under way explain what they disturb.
pub fn learn_runs<'r>(
    model: &mut Model,
    runs: impl IntoIterator<Item = (&'r RunRecord, Writer)>,
    now: Moment,
) {
    let mut facts = Vec::new();
    for (record, writer) in runs {
        let is_live = writer != Writer::Gone && !record.is_finished();
        if is_live {
            let expected = record.expects(model, now);
            model.expected.add(expected);
        }
        facts.extend(record.fact(is_live.then_some(now.wall)));
    }
    model.runs = facts.into();
}

impl RunRecord {
    /// What its commands did, in order.
    fn traces(&self) -> Vec<Trace> {
        let steps = self.steps.iter().zip(&self.plan.steps);
        let traces = steps.filter_map(|(step, planned)| {
            let sent = step.sent?;
            let settled = match step.outcome() {
                // It was not delivered, or was taken back.
                Some(StepOutcome::NotRun { .. }) => return None,
                None | Some(StepOutcome::Unknown { .. }) => sent.checked_add(planned.deadline),
                Some(_) => self.started.checked_add(step.ended?),
            };
            let (part, condition) = planned.leaves()?;
            Some(Trace {
                part,
                condition,
                sent,
                settled: settled.ok()?.max(sent),
            })
        });
        traces.collect()
    }

    /// What it took out of service and did not put back, members first.
    fn left_out(&self) -> Vec<Trace> {
        let traces = self.traces();
        let left = run_facts::outstanding(traces.iter().map(|trace| ((), trace))).into_iter();
        left.map(|((), trace)| trace.clone())
            .filter(|trace| !matches!(trace.part, ClusterPart::Policy(..)))
            .collect()
    }

    /// The way back into service for what it has left out, if it did not finish.
    pub fn restoration(&self) -> Option<WayBack<'_>> {
        if self.outcome.as_ref().is_some_and(RunOutcome::is_done) {
            return None;
        }
        WayBack::restoring(&self.run, &self.plan, self.left_out())
    }

    /// Whether it has made all its changes, and then found a port of the clients broken.
    pub fn has_only_failed_verification(&self) -> bool {
        let last = self.steps.last().zip(self.plan.steps.last());
        last.is_some_and(|(step, planned)| {
            planned.port_tests().is_some()
                && matches!(step.outcome(), Some(StepOutcome::Failed { .. }))
        })
    }

    /// What that brings back, for a sentence.
    pub fn restorable(&self) -> Option<String> {
        let action = self.restoration()?.action;
        Some(
            action
                .node()
                .map_or_else(|| "it".to_owned(), ToString::to_string),
        )
    }

    /// `live_at` is the present, if the run is under way.
    fn fact(&self, live_at: Option<Timestamp>) -> Option<RunFact> {
        let last_sent = self.steps.iter().filter_map(|step| step.sent).max()?;
        let progress = match &self.outcome {
            _ if live_at.is_some() => Progress::UnderWay,
            _ if self.closed().is_some() => Progress::Closed,
            Some(RunOutcome::Failed { .. }) => Progress::Failed,
            _ => Progress::Interrupted,
        };
        Some(RunFact {
            id: self.run.clone(),
            who: excerpt(
                self.resumed
                    .last()
                    .map_or(&self.who, |signature| &signature.who),
            ),
            runbook: self.plan.action.runbook(),
            progress,
            done: excerpt(&self.steps_done()),
            goes_member_by_member: self.goes_member_by_member(),
            member: self
                .plan
                .action
                .node()
                .filter(|_| {
                    self.plan.action.spec().group == Group::Membership
                        || matches!(
                            self.plan.action,
                            Action::QuorumShrink { .. } | Action::QuorumGrow { .. }
                        )
                })
                .cloned(),
            traffic: self
                .plan
                .steps
                .iter()
                .find_map(Step::message_call)
                .filter(|_| self.elapsed >= STEADY)
                .map(|call| call.vhost().clone()),
            limit: if let Action::AlarmRelief { node, limit } = &self.plan.action {
                Some((node.clone(), *limit))
            } else {
                None
            },
            has_way_back: progress != Progress::Closed && self.restoration().is_some(),
            found_copies: self.plan.found_copies(),
            last_event: live_at
                .or(self.started.checked_add(self.elapsed).ok())?
                .max(last_sent),
            traces: self.traces(),
        })
    }

    pub fn goes_member_by_member(&self) -> bool {
        matches!(
            Runbook::from(&self.plan.action),
            Runbook::RollingRestart | Runbook::Upgrade
        )
    }

    /// How far it got: the members that it has restarted, or else its last step.
    fn steps_done(&self) -> String {
        let done = self.first_open();
        let finished = || self.plan.steps.iter().take(done);
        let restarted: Vec<String> = finished()
            .filter(|step| self.goes_member_by_member() && step.is_restorative())
            .filter_map(|step| Some(step.leaves()?.0.node()?.to_string()))
            .collect();
        let last = match finished().next_back() {
            _ if !restarted.is_empty() => format!("; restarted: {}", and(restarted)),
            Some(step) => format!("; the last: {}", step.title),
            None => String::new(),
        };
        format!("{done} of {} steps are done{last}", self.steps.len())
    }

    /// What an unfinished run has done, and what it has left out of service. `None` for a run that touches no member,
    /// server or program: its outcome says more.
    pub fn standing(&self) -> Option<[String; 2]> {
        let is_stopped = matches!(self.outcome, None | Some(RunOutcome::Interrupted { .. }));
        let mut parts = self.plan.steps.iter().filter_map(Step::leaves);
        if !is_stopped
            || self.closed().is_some()
            || parts.all(|(part, _)| matches!(part, ClusterPart::Policy(..)))
        {
            return None;
        }
        let left = run_facts::describe(&self.left_out().iter().collect::<Vec<_>>());
        let is_unproved = self.steps.iter().any(|step| {
            step.sent.is_some()
                && matches!(step.outcome(), None | Some(StepOutcome::Unknown { .. }))
        });
        Some([
            excerpt(&self.steps_done()).to_string(),
            match (left, is_unproved) {
                (Some(left), false) => format!("it left {left}"),
                (Some(left), true) => format!("it may have left {left}"),
                (None, false) => "it left nothing out of service".to_owned(),
                (None, true) => "the effect of its last command is not known".to_owned(),
            },
        ])
    }
}

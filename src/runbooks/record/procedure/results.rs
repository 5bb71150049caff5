//! Works out what a procedure's finished runbooks have achieved that its later steps may rely on, such as a stopped
//! member or a policy. The driver asks the cluster whether that still holds, after a resume and after a pause.

use super::{ProcedureOutcome, ProcedureRecord};
use crate::conditions::question::{Needs, Question};
use crate::plan::Step;
use crate::record::event::StepOutcome;
use crate::record::run::RunRecord;
use rmqtop_commands::broker::api::path;
use rmqtop_model::{
    ClusterPart, ConfigKind, HostName, LimitOwner, NodeName, Ordered, RunId, Subject,
};
use std::collections::BTreeMap;

/// A state that a step of the procedure has brought about, and that no later runbook has changed.
#[derive(Debug, Clone)]
pub struct LastingResult {
    /// The index of that step.
    pub step: usize,
    pub question: Question,
}

/// What a result is about. A later change to the same thing replaces it.
#[derive(Debug, PartialEq)]
enum ResultTopic {
    Part(ClusterPart),
    Vip,
    File(HostName, ConfigKind),
    Limit(LimitOwner),
    /// Its path in the management API.
    Object(String),
    ClusterName,
}

fn member(node: &NodeName) -> ResultTopic {
    ResultTopic::Part(ClusterPart::Broker(node.clone()))
}

fn object(subject: &Subject) -> Option<ResultTopic> {
    let Subject::Object(query) = subject else {
        return None;
    };
    let page = query.path.split('?').next()?;
    Some(ResultTopic::Object(page.to_owned()))
}

/// Empty for a proof that need not last, such as a count of messages or connections.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others change by themselves, or follow from these"
)]
fn topics(question: &Question) -> Vec<ResultTopic> {
    let topic = match question {
        Question::Stopped { nodes } | Question::RunTogether { nodes } => {
            return nodes.iter().map(member).collect();
        }
        Question::PeersSee { node, .. }
        | Question::HostSees { node, .. }
        | Question::DoesNotRun { node }
        | Question::SelfReports { node }
        | Question::Drained { node, .. }
        | Question::NotDrained { node, .. }
        | Question::Member { node, .. }
        | Question::NotMember { node, .. }
        | Question::Alone { node } => member(node),
        Question::ServerSet { row, .. }
        | Question::ServerIdle { row }
        | Question::ServerSpared { row, .. } => ResultTopic::Part(ClusterPart::Server {
            on: row.on.clone(),
            backend: row.backend.clone(),
            name: row.server.clone(),
        }),
        Question::FrontRuns { host, program } | Question::FrontStopped { host, program } => {
            ResultTopic::Part(ClusterPart::Program(host.clone(), *program))
        }
        Question::VipHeldBy { .. } => ResultTopic::Vip,
        Question::Written { host, kind, .. } | Question::FileIs { host, kind, .. } => {
            ResultTopic::File(host.clone(), *kind)
        }
        Question::PolicyIs { rule } => {
            ResultTopic::Part(ClusterPart::Policy(rule.vhost.clone(), rule.name.clone()))
        }
        Question::NoPolicy { vhost, name } => {
            ResultTopic::Part(ClusterPart::Policy(vhost.clone(), name.clone()))
        }
        Question::LimitIs { owner, .. } => ResultTopic::Limit(owner.clone()),
        Question::QueueGone { vhost, queue } => {
            ResultTopic::Object(path(["queues", vhost.0.raw(), queue.0.raw()]))
        }
        Question::ReadBack { .. } => {
            let objects = Needs::of([question]).things;
            return objects.iter().filter_map(object).collect();
        }
        Question::ClusterNamed { .. } => ResultTopic::ClusterName,
        _ => return Vec::new(),
    };
    vec![topic]
}

/// What a step of a run changes.
fn changed_by(step: &Step) -> Vec<ResultTopic> {
    let mut changed: Vec<ResultTopic> = step.after.iter().flat_map(topics).collect();
    match step.leaves() {
        Some((ClusterPart::Membership(node), _)) => changed.push(member(&node)),
        Some((part @ ClusterPart::Program(..), _)) => {
            changed.extend([ResultTopic::Part(part), ResultTopic::Vip]);
        }
        Some((part, _)) => changed.push(ResultTopic::Part(part)),
        None => {}
    }
    changed
}

impl ProcedureRecord {
    /// Whether a step counts as done because its run is.
    pub fn is_done_by_run(&self, step: usize) -> bool {
        let outcome = self
            .last_attempt(step)
            .and_then(|attempt| attempt.outcome.as_ref());
        matches!(
            outcome,
            Some(ProcedureOutcome::Done | ProcedureOutcome::DoneInPart(_))
        ) && self.run_of(step).is_some()
    }

    /// The results that should still hold, given the records of the procedure's `runs`.
    pub fn lasting_results(&self, runs: &BTreeMap<RunId, RunRecord>) -> Vec<LastingResult> {
        let mut begun = Vec::new();
        for (step, attempts) in self.attempts.iter().enumerate() {
            for attempt in attempts {
                if let Some(run) = attempt.run.as_ref().and_then(|id| runs.get(id)) {
                    begun.push((attempt.started, step, run));
                }
            }
        }
        // A step that was repeated comes after those that follow it in the file.
        begun.order_by_key(|(started, ..)| *started);
        let mut results = Vec::new();
        for (_, step, run) in begun {
            apply_run(&mut results, step, run);
        }
        results.retain(|result| self.is_done_by_run(result.step));
        results
    }
}

/// Replaces the results that `run`, of the procedure's `step`, has changed.
fn apply_run(results: &mut Vec<LastingResult>, step: usize, run: &RunRecord) {
    for (index, (planned, record)) in run.plan.steps.iter().zip(&run.steps).enumerate() {
        let is_proved = matches!(
            record.outcome(),
            Some(StepOutcome::Done { .. } | StepOutcome::AlreadySo { .. })
        );
        // Such a step is passed over if there is nothing to take back.
        let is_reversal = planned.takes_back.is_some() || run.plan.undone_by(index).is_some();
        let has_effect = record.sendings > 0 || (is_proved && !is_reversal);
        if planned.change.is_none() || !has_effect {
            continue;
        }
        let changed = changed_by(planned);
        results.retain(|result| {
            let own = topics(&result.question);
            !own.iter().any(|topic| changed.contains(topic))
        });
        if is_proved && !planned.goes_on {
            for question in &planned.after {
                if !topics(question).is_empty() {
                    let question = question.clone();
                    results.push(LastingResult { step, question });
                }
            }
        }
    }
}

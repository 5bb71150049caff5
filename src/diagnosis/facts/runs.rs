//! The facts about rmqtop's own runs.

use super::facts;
use rmqtop_model::cluster::run_facts::describe;
use rmqtop_model::text::format::age;
use rmqtop_model::text::words::some;
use rmqtop_model::{
    AlarmLimit, Leftover, Moment, NodeName, PolicyName, Progress, QueueName, RunFact, RunId, Shown,
    Trace,
};
use std::fmt;
use std::time::Duration;

facts! { JournalFact;
    // R1 and R2
    RunUnfinished { runbook: &'static str, who: Shown, progress: Progress, remainder: Remainder } in Journal
        => ("{runbook} by {who} {}, and {remainder}", if *progress == Progress::Failed { "failed" } else { "was interrupted" });
    RunEnded { ago: Duration, done: Shown } in Journal => ("it ended {} ago: {done}", age(*ago));
    RunUnderWay { run: RunId, runbook: &'static str, who: Shown } in Journal => ("{who} is running {runbook} (run {run})");

    // R3
    LimitChanged { who: Shown, limit: AlarmLimit, node: NodeName, ago: Duration } in Management
        => ("{who} set {limit} on {node} {} ago; the other members have another limit", age(*ago));
    AlarmRelief { run: RunId } in Journal => ("alarm-relief (run {run})");

    // Q21
    PolicyKept { policy: PolicyName, queues: Vec<QueueName> } in Queues
        => ("the deleted policy {policy} still applies to {}", some(queues));
    QueuesNotUpdated { run: RunId } in Journal => ("the broker did not update them when the run {run} deleted it");

    // The run behind another finding
    RunOnMember { run: RunId, runbook: &'static str, who: Shown, ago: Duration } in Journal
        => ("{who} ran {runbook} on it {} ago (run {run})", age(*ago));
    LeftByRun { deed: Box<Deed> } in Journal => ("{}", deed.words("it"));
    MembersLeftByRun { deed: Box<Deed> } in Journal => ("{}", deed.words("them"));
    LastKnownChange { deed: Box<Deed> } in Journal => ("the last known change: {}", deed.words(&deed.trace.part));
}

/// What an unfinished run has left.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Remainder {
    OutOfService(Vec<Trace>),
    MissingReplicas(NodeName),
    Steps,
}

impl fmt::Display for Remainder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OutOfService(traces) => {
                let parts = describe(&Vec::from_iter(traces));
                write!(f, "left {}", parts.unwrap_or_default())
            }
            Self::MissingReplicas(node) => write!(f, "left {node} without its replicas"),
            Self::Steps => f.write_str("is not finished"),
        }
    }
}

/// A `Leftover` that outlives the model, as it was seen at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Deed {
    run: RunFact,
    trace: Trace,
    is_confirmed: bool,
    seen_at: Moment,
}

impl Deed {
    pub(crate) fn new(left: &Leftover<'_>, now: Moment) -> Self {
        Self {
            run: left.run.clone(),
            trace: left.trace.clone(),
            is_confirmed: left.is_confirmed,
            seen_at: now,
        }
    }

    fn words(&self, object: impl fmt::Display) -> String {
        let left = Leftover {
            run: &self.run,
            trace: &self.trace,
            is_confirmed: self.is_confirmed,
        };
        left.words(object, self.seen_at)
    }
}

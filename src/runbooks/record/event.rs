//! The events of a run: what happened, in order. The journal, the console and the command line all follow them. Their
//! JSON is what `--format jsonl` prints.

mod outcome_json;

use crate::plan::Plan;
use jiff::Timestamp;
use rmqtop_model::{HostName, RunId, Shown};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

/// One event of a run.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct RunEvent {
    /// The run.
    pub run: RunId,
    /// The wall-clock time.
    pub at: Timestamp,
    /// The time since the run started.
    pub elapsed: Duration,
    /// What happened.
    pub what: RunEventKind,
}

/// What happened.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "snake_case", tag = "event")]
pub enum RunEventKind {
    /// The run begins, and the whole plan is recorded.
    Announced {
        /// The plan.
        plan: Box<Plan>,
        /// The operator: user@machine.
        who: String,
        /// Where copies of the nodes' definitions are saved on this machine.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        definitions: Vec<PathBuf>,
    },
    /// Somebody resumed a run that had not succeeded.
    Resumed {
        /// The operator: user@machine.
        who: String,
        /// The incomplete last line of a killed writer, which was cut off.
        #[serde(skip_serializing_if = "Option::is_none")]
        torn: Option<Shown>,
    },
    /// Somebody closed the run for good: no more steps are run.
    Abandoned {
        /// The operator: user@machine.
        who: String,
        /// See `Resumed`.
        #[serde(skip_serializing_if = "Option::is_none")]
        torn: Option<Shown>,
    },
    /// A step's preconditions are being checked.
    StepStarted {
        /// Index in the plan.
        step: usize,
    },
    /// The command is about to be sent (synced to the journal before it is).
    Sending {
        /// Index in the plan.
        step: usize,
        /// The command, ready to paste.
        command: String,
    },
    /// A line the command printed.
    Output {
        /// Index in the plan.
        step: usize,
        /// The line.
        line: Shown,
    },
    /// The result of the command, in words.
    CommandEnded {
        /// Index in the plan.
        step: usize,
        /// `exit 0 (succeeded)`, `connection lost …`, `no answer within 60 s`.
        words: String,
    },
    /// What the cluster reports while the step waits.
    Waiting {
        /// Index in the plan.
        step: usize,
        /// What the step is still waiting for.
        words: String,
    },
    /// A host has no copy of the events that follow, so another machine could not resume from it.
    Uncopied {
        /// Which host.
        host: HostName,
        /// Why.
        reason: String,
    },
    /// A change for clients, or of the VIP, during a drill.
    Noticed {
        /// The time since the start of the run.
        after: Duration,
        /// The observed event.
        noticed: Noticed,
    },
    /// The step leaves some of its work undone or unconfirmed, and the run goes on.
    Shortfall {
        /// Index in the plan.
        step: usize,
        /// What it leaves.
        words: String,
    },
    /// The step has ended.
    StepEnded {
        /// Index in the plan.
        step: usize,
        /// The outcome.
        outcome: StepOutcome,
    },
    /// The run has ended.
    Ended {
        /// The outcome.
        outcome: RunOutcome,
    },
    /// A resumed run goes on with a revised plan.
    Amended {
        /// The plan as it was confirmed at the resume. It has all earlier steps, in their order, and may have more.
        plan: Box<Plan>,
    },
}

/// A change for clients, or of the VIP, during a drill.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "what")]
pub enum Noticed {
    /// Every client can connect again.
    Served,
    /// Some clients cannot connect, or wait too long.
    Hindered,
    /// No client can connect.
    Refused,
    /// A host has the VIP.
    Took {
        /// The host.
        host: HostName,
    },
    /// A host no longer has the VIP.
    GaveUp {
        /// The host.
        host: HostName,
    },
    /// A host no longer reports whether it has the VIP.
    Silent {
        /// The host.
        host: HostName,
    },
    /// A VRRP advert was on the wire.
    Advert {
        /// The host that sent it, or its address if no configured host has that.
        from: String,
        /// With 0 the sender gives the VIP up.
        priority: u8,
    },
}

impl fmt::Display for Noticed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Served => f.write_str("every client can connect again"),
            Self::Hindered => f.write_str("some clients cannot connect"),
            Self::Refused => f.write_str("no client can connect"),
            Self::Took { host } => write!(f, "{host} takes the VIP"),
            Self::GaveUp { host } => write!(f, "{host} gives the VIP up"),
            Self::Advert { from, priority } => write!(f, "{from} advertises priority {priority}"),
            Self::Silent { host } => write!(f, "{host} does not answer any more"),
        }
    }
}

/// The outcome of a step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "outcome")]
pub enum StepOutcome {
    /// The command was sent, and the cluster confirms its effect.
    Done {
        /// The evidence from the cluster.
        proof: Vec<String>,
    },
    /// Nothing was sent, because the goal was already reached.
    AlreadySo {
        /// What the cluster reports.
        proof: Vec<String>,
    },
    /// The cluster shows that the change did not happen.
    Failed {
        /// Why.
        reason: String,
    },
    /// The operator stopped a move of messages half-way, and nothing went wrong.
    Stopped {
        /// How far it got.
        reason: String,
    },
    /// It is unknown whether the change happened.
    Unknown {
        /// Why, and what to check.
        reason: String,
    },
    /// The step was not reached, or is no longer allowed.
    NotRun {
        /// Why.
        reason: String,
    },
}

impl fmt::Display for StepOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Done { proof } => write!(f, "done: {}", proof.join("; ")),
            Self::AlreadySo { proof } => write!(f, "nothing to do: {}", proof.join("; ")),
            Self::Failed { reason } => write!(f, "failed: {reason}"),
            Self::Stopped { reason } => write!(f, "stopped: {reason}"),
            Self::Unknown { reason } => write!(f, "unknown: {reason}"),
            Self::NotRun { reason } => write!(f, "not run: {reason}"),
        }
    }
}

/// How a run ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "outcome_json::OutcomeJson", into = "outcome_json::OutcomeJson")]
pub enum RunOutcome {
    /// Every step was done, or was not needed.
    Done,
    /// A step failed; the steps after it were not run.
    Failed {
        /// Why.
        reason: String,
    },
    /// A step's effect is unknown; the steps after it were not run.
    Unknown {
        /// Why.
        reason: String,
    },
    /// The operator stopped the run.
    Interrupted {
        /// After which step.
        reason: String,
    },
    /// Refused by a check right before a step, before anything was sent.
    Refused {
        /// Why.
        reason: String,
    },
    /// Every step was done, but they covered only part of what was asked.
    Partial(Shortfall),
}

/// What a run has left out. It displays as a sentence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shortfall(pub String);

impl fmt::Display for Shortfall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl RunOutcome {
    /// Whether every step was done.
    pub fn is_done(&self) -> bool {
        matches!(self, Self::Done | Self::Partial(_))
    }

    /// Its name in a list.
    pub fn word(&self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Partial(_) => "done in part",
            Self::Failed { .. } => "failed",
            Self::Unknown { .. } => "unknown",
            Self::Interrupted { .. } => "interrupted",
            Self::Refused { .. } => "refused",
        }
    }
}

impl RunOutcome {
    /// How the run ended, and why.
    pub fn parts(&self) -> (&'static str, Option<String>) {
        match self {
            Self::Done => ("done", None),
            Self::Partial(shortfall) => ("done in part", Some(shortfall.to_string())),
            Self::Failed { reason } => ("failed", Some(reason.clone())),
            Self::Unknown { reason } => ("outcome unknown", Some(reason.clone())),
            Self::Interrupted { reason } => ("stopped by the operator", Some(reason.clone())),
            Self::Refused { reason } => ("refused", Some(reason.clone())),
        }
    }
}

impl fmt::Display for RunOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.parts() {
            (end, Some(reason)) => write!(f, "{end}: {reason}"),
            (end, None) => f.write_str(end),
        }
    }
}

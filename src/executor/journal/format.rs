//! What a journal stores. These types change only together with a migration, so that `Plan`, `RunEvent` and the JSON
//! that rmqtop prints are free to change. Actions and steps are stored as they are: a resume sends exactly those.

use jiff::Timestamp;
use rmqtop_model::{HostName, NodeName, RunId, Shown, WholeStop};
use rmqtop_runbooks::{
    Action, Drill, Effect, Harm, Noticed, Plan, Preflight, RunEvent, RunEventKind, RunOutcome,
    Step, StepOutcome, Weight,
};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::time::Duration;

/// A `RunEvent` in a journal.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct StoredEvent {
    run: RunId,
    at: Timestamp,
    elapsed: Duration,
    what: StoredEventKind,
}

/// `RunEventKind` says what each one means.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "event")]
enum StoredEventKind {
    Announced {
        plan: Box<StoredPlan>,
        who: String,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        definitions: Vec<PathBuf>,
    },
    Amended {
        plan: Box<StoredPlan>,
    },
    Resumed {
        who: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        torn: Option<Shown>,
    },
    Abandoned {
        who: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        torn: Option<Shown>,
    },
    StepStarted {
        step: usize,
    },
    Sending {
        step: usize,
        command: String,
    },
    Output {
        step: usize,
        line: Shown,
    },
    CommandEnded {
        step: usize,
        words: String,
    },
    Waiting {
        step: usize,
        words: String,
    },
    Uncopied {
        host: HostName,
        reason: String,
    },
    Noticed {
        after: Duration,
        noticed: Noticed,
    },
    Shortfall {
        step: usize,
        words: String,
    },
    StepEnded {
        step: usize,
        outcome: StepOutcome,
    },
    Ended {
        outcome: RunOutcome,
    },
}

/// A `Plan` in a journal.
#[derive(Debug, Serialize, Deserialize)]
struct StoredPlan {
    action: Action,
    cluster: String,
    fingerprint: String,
    basis: Vec<String>,
    preflight: Vec<Preflight>,
    /// The sentence of each effect.
    blast_radius: Vec<String>,
    /// The weight of each effect, in the same order. Journals up to 0.4.0 have none.
    #[serde(default)]
    weights: Vec<Weight>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    harm: Option<Harm>,
    steps: Vec<Step>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    stop: Option<WholeStop>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    definitions: Vec<NodeName>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    drill: Option<Drill>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    undo: Option<Box<Action>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    closing: Vec<String>,
}

impl From<Plan> for StoredPlan {
    fn from(plan: Plan) -> Self {
        Self {
            blast_radius: plan.blast_radius(),
            weights: plan.effects.iter().map(|effect| effect.weight).collect(),
            action: plan.action,
            cluster: plan.cluster,
            fingerprint: plan.fingerprint,
            basis: plan.basis,
            preflight: plan.preflight,
            harm: plan.assessed,
            steps: plan.steps,
            stop: plan.stop,
            definitions: plan.definitions,
            drill: plan.drill,
            undo: plan.undo,
            closing: plan.closing,
        }
    }
}

impl From<StoredPlan> for Plan {
    fn from(stored: StoredPlan) -> Self {
        let mut weights = stored.weights.into_iter();
        let mut effects = Vec::new();
        for sentence in stored.blast_radius {
            effects.push(Effect::new(
                weights.next().unwrap_or(Weight::Unranked),
                sentence,
            ));
        }
        Self {
            action: stored.action,
            cluster: stored.cluster,
            fingerprint: stored.fingerprint,
            basis: stored.basis,
            preflight: stored.preflight,
            effects,
            assessed: stored.harm,
            steps: stored.steps,
            stop: stored.stop,
            definitions: stored.definitions,
            drill: stored.drill,
            undo: stored.undo,
            closing: stored.closing,
        }
    }
}

/// Converts between the two kinds of event, in the direction `$from` to `$to`. The compiler refuses a missing variant.
macro_rules! convert {
    ($what:expr, $from:ident => $to:ident) => {
        match $what {
            $from::Announced {
                plan,
                who,
                definitions,
            } => $to::Announced {
                plan: Box::new((*plan).into()),
                who,
                definitions,
            },
            $from::Amended { plan } => $to::Amended {
                plan: Box::new((*plan).into()),
            },
            $from::Resumed { who, torn } => $to::Resumed { who, torn },
            $from::Abandoned { who, torn } => $to::Abandoned { who, torn },
            $from::StepStarted { step } => $to::StepStarted { step },
            $from::Sending { step, command } => $to::Sending { step, command },
            $from::Output { step, line } => $to::Output { step, line },
            $from::CommandEnded { step, words } => $to::CommandEnded { step, words },
            $from::Waiting { step, words } => $to::Waiting { step, words },
            $from::Uncopied { host, reason } => $to::Uncopied { host, reason },
            $from::Noticed { after, noticed } => $to::Noticed { after, noticed },
            $from::Shortfall { step, words } => $to::Shortfall { step, words },
            $from::StepEnded { step, outcome } => $to::StepEnded { step, outcome },
            $from::Ended { outcome } => $to::Ended { outcome },
        }
    };
}

impl From<RunEvent> for StoredEvent {
    fn from(event: RunEvent) -> Self {
        Self {
            run: event.run,
            at: event.at,
            elapsed: event.elapsed,
            what: convert!(event.what, RunEventKind => StoredEventKind),
        }
    }
}

impl From<StoredEvent> for RunEvent {
    fn from(stored: StoredEvent) -> Self {
        Self {
            run: stored.run,
            at: stored.at,
            elapsed: stored.elapsed,
            what: convert!(stored.what, StoredEventKind => RunEventKind),
        }
    }
}

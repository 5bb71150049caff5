//! The JSON of a run's outcome. A partial run is `done` with one more field, as the manual promises to scripts.

use super::{RunOutcome, Shortfall};
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "outcome")]
pub(super) enum OutcomeJson {
    Done {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        partial: Option<String>,
    },
    Failed {
        reason: String,
    },
    Unknown {
        reason: String,
    },
    Interrupted {
        reason: String,
    },
    Refused {
        reason: String,
    },
}

impl From<OutcomeJson> for RunOutcome {
    fn from(outcome: OutcomeJson) -> Self {
        match outcome {
            OutcomeJson::Done { partial } => {
                partial.map(Shortfall).map_or(Self::Done, Self::Partial)
            }
            OutcomeJson::Failed { reason } => Self::Failed { reason },
            OutcomeJson::Unknown { reason } => Self::Unknown { reason },
            OutcomeJson::Interrupted { reason } => Self::Interrupted { reason },
            OutcomeJson::Refused { reason } => Self::Refused { reason },
        }
    }
}

impl From<RunOutcome> for OutcomeJson {
    fn from(outcome: RunOutcome) -> Self {
        match outcome {
            RunOutcome::Done => Self::Done { partial: None },
            RunOutcome::Partial(shortfall) => Self::Done {
                partial: Some(shortfall.0),
            },
            RunOutcome::Failed { reason } => Self::Failed { reason },
            RunOutcome::Unknown { reason } => Self::Unknown { reason },
            RunOutcome::Interrupted { reason } => Self::Interrupted { reason },
            RunOutcome::Refused { reason } => Self::Refused { reason },
        }
    }
}

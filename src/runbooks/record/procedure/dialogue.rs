//! What passes between a procedure and its operator, who is at a terminal or in the console.

use super::{FailureChoice, ProcedureRecord};
use crate::action::Action;
use crate::record::event::RunOutcome;
use rmqtop_model::{Procedure, RunId, Values};

/// A procedure that was checked, before it starts or resumes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outline {
    pub record: ProcedureRecord,
    pub is_resumed: bool,
    pub warnings: Vec<String>,
    /// Why it may not start.
    pub refusal: Option<String>,
    /// Whether that is because another procedure is running on the cluster.
    pub is_locked_out: bool,
}

/// What a procedure waits for.
#[derive(Debug, Clone, PartialEq)]
pub enum ProcedureRequest {
    Question(String),
    /// A `FailureChoice`; the text says what became of the step.
    Decision(String),
    /// That this action is planned and confirmed.
    Plan(Box<Action>),
    /// That the rest of this run is reviewed and confirmed.
    Resume(RunId),
    /// The end of this run.
    End(RunId),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    Yes,
    No,
    Chosen(FailureChoice),
    Begun(RunId),
    NotRun(String),
    Ended(RunOutcome),
    /// The operator has interrupted, or is gone.
    Interrupted,
}

/// A file in the cluster's folder of procedures.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProcedureFile {
    pub name: String,
    /// Or its first mistake, for the operator.
    pub procedure: Result<Procedure, String>,
}

/// From the console.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Order {
    Outline {
        name: String,
        values: Values,
    },
    Review(RunId),
    Start(Box<Outline>),
    Reply(Reply),
    /// The first starts nothing more; the second ends a running command.
    Interrupt,
    Abandon(RunId),
}

/// To the console. Errors are messages for the operator.
#[derive(Debug, Clone)]
pub enum News {
    Listed(Vec<ProcedureFile>),
    Journals(Vec<ProcedureRecord>),
    Outlined(Result<Box<Outline>, String>),
    /// Of the procedure that this console runs.
    Progress(Box<ProcedureRecord>),
    Output(Vec<String>),
    Asked(ProcedureRequest),
    /// That procedure has finished, stopped or failed.
    Ended(Result<(), String>),
    Failed(String),
}

impl FailureChoice {
    pub const KEYS: &str = "a again, d done by hand, s skip, q stop";

    pub const fn of_key(key: char) -> Option<Self> {
        match key {
            'a' => Some(Self::Again),
            'd' => Some(Self::ByHand),
            's' => Some(Self::Skip),
            'q' => Some(Self::Stop),
            _ => None,
        }
    }

    pub const fn words(self) -> &'static str {
        match self {
            Self::Again => "again",
            Self::ByHand => "done by hand",
            Self::Skip => "skip",
            Self::Stop => "stop",
        }
    }
}

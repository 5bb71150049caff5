//! Owns the runbook that answers a finding. It is a `Runbook`, so that no finding can name one that does
//! not exist.

use crate::action::Runbook;
use crate::model::subject::Subject;
use serde::{Serialize, Serializer};
use std::fmt;

/// A runbook with its arguments. It reads `start-app`, `stop-node --kill` or `service lb2 keepalived
/// start`: what the finding is about is left out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remedy {
    /// Which one.
    pub runbook: Runbook,
    arguments: String,
    takes_subject: bool,
}

impl Remedy {
    /// A runbook that acts on what the finding is about.
    pub fn for_subject(runbook: Runbook) -> Self {
        Self {
            takes_subject: true,
            ..runbook.into()
        }
    }

    /// The same with these arguments, as they are typed.
    pub(super) fn with(self, arguments: impl Into<String>) -> Self {
        let arguments = arguments.into();
        Self { arguments, ..self }
    }

    /// What is typed after `plan` or `run`, for a finding about `subject`.
    pub(super) fn command(&self, subject: &Subject) -> String {
        if self.takes_subject {
            format!("{self} {}", subject.name())
        } else {
            self.to_string()
        }
    }
}

/// A runbook that needs nothing but its own arguments.
impl From<Runbook> for Remedy {
    fn from(runbook: Runbook) -> Self {
        Self {
            runbook,
            arguments: String::new(),
            takes_subject: false,
        }
    }
}

impl fmt::Display for Remedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.arguments.as_str() {
            "" => write!(f, "{}", self.runbook),
            arguments => write!(f, "{} {arguments}", self.runbook),
        }
    }
}

impl Serialize for Remedy {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

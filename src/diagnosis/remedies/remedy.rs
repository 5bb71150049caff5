//! Owns the runbook that fixes a finding. It is stored as a `Runbook`, so a finding cannot name one
//! that does not exist.

use rmqtop_model::Subject;
use rmqtop_runbooks::{Runbook, Suggestion};
use serde::{Serialize, Serializer};
use std::fmt;

/// A runbook with its arguments. It is displayed without the finding's subject: `start-app`,
/// `stop-node --kill` or `service lb2 keepalived start`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remedy {
    /// The runbook.
    pub runbook: Runbook,
    command: Suggestion,
    takes_subject: bool,
    /// Whether it kills a member that hangs.
    pub(super) kills: bool,
    /// The manual step that does the same, where only its check knows that.
    pub(crate) by_hand: Option<String>,
    /// What its form starts with, if that does not follow from the finding's subject.
    pub answers: Vec<(&'static str, String)>,
}

impl Remedy {
    /// A runbook that acts on the finding's subject.
    pub fn for_subject(runbook: Runbook) -> Self {
        Self {
            takes_subject: true,
            ..runbook.into()
        }
    }

    /// A runbook with these answers to its arguments.
    pub(crate) fn answering<'a>(
        runbook: Runbook,
        answers: impl IntoIterator<Item = (&'static str, &'a str)>,
    ) -> Self {
        let command = Suggestion::answering(runbook, answers);
        Self {
            answers: command.action().map_or_default(|action| action.answers()),
            ..command.into()
        }
    }

    /// What a key for it plans.
    pub fn suggestion(&self) -> &Suggestion {
        &self.command
    }

    pub(super) const fn takes_subject(&self) -> bool {
        self.takes_subject
    }

    /// Says how a user who cannot run it gets the same done.
    pub(crate) fn or_by_hand(self, step: impl Into<String>) -> Self {
        let by_hand = Some(step.into());
        Self { by_hand, ..self }
    }

    /// `stop-node --kill` for the finding's subject.
    pub(crate) fn kill() -> Self {
        Self {
            kills: true,
            takes_subject: true,
            ..Runbook::StopNode.command().flag("kill").into()
        }
    }

    /// The same for a finding about `subject`, with all that is typed after `plan` or `run`.
    pub(crate) fn on(&self, subject: &Subject) -> Self {
        let mut remedy = self.clone();
        if std::mem::take(&mut remedy.takes_subject) {
            remedy.command = remedy.command.word(subject.name());
        }
        remedy
    }
}

/// A runbook that needs nothing but its own arguments.
impl From<Runbook> for Remedy {
    fn from(runbook: Runbook) -> Self {
        runbook.command().into()
    }
}

impl From<Suggestion> for Remedy {
    fn from(command: Suggestion) -> Self {
        Self {
            runbook: command.runbook,
            command,
            takes_subject: false,
            kills: false,
            by_hand: None,
            answers: Vec::new(),
        }
    }
}

impl fmt::Display for Remedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.runbook, self.command.arguments())
    }
}

impl Serialize for Remedy {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

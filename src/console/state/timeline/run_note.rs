//! What the timeline keeps of a run, to name it beside the changes that it may have made.

use rmqtop_model::ChangeKind;
use rmqtop_model::PolicyKind;
use rmqtop_model::Shown;
use rmqtop_runbooks::{Action, Runbook};

#[derive(Debug, Clone, PartialEq)]
pub struct RunNote {
    /// Its command line.
    pub(super) words: String,
    runbook: String,
    /// The policy that it sets or clears.
    policy: Option<Shown>,
}

impl RunNote {
    pub(crate) fn from_action(action: &Action) -> Self {
        let policy = if let Action::PolicySet { rule } = action {
            Some(&rule.name)
        } else if let Action::PolicyClear { name, .. } = action {
            Some(name)
        } else {
            None
        };
        Self {
            words: action.brief(),
            runbook: action.runbook().to_owned(),
            policy: policy.map(|name| name.0.clone()),
        }
    }

    /// For a caller of the library, who gives only the command line.
    pub(super) fn from_command_line(words: &str) -> Self {
        let (runbook, arguments) = words.split_once(' ').unwrap_or((words, ""));
        let first = match arguments.strip_prefix('\'') {
            Some(quoted) => quoted.split('\'').next(),
            None => arguments.split(' ').next(),
        };
        let mut note = Self {
            words: words.to_owned(),
            runbook: runbook.to_owned(),
            policy: None,
        };
        if note.is_any([Runbook::PolicySet, Runbook::PolicyClear]) {
            note.policy = first.map(Shown::new);
        }
        note
    }

    /// `None` without arguments.
    pub(super) fn name_and_arguments(&self) -> Option<(&str, &str)> {
        Some((&self.runbook, self.words.get(self.runbook.len() + 1..)?))
    }

    /// Whether it can have made the change. Few runbooks change a policy.
    pub(super) fn may_cause(&self, change: &ChangeKind) -> bool {
        let ChangeKind::Policy { kind, name, .. } = change else {
            return true;
        };
        *kind == PolicyKind::Policy
            && (self.is_any([Runbook::Bootstrap, Runbook::MirrorMajority])
                || self.policy.as_ref() == Some(name))
    }

    fn is_any(&self, runbooks: [Runbook; 2]) -> bool {
        runbooks
            .iter()
            .any(|runbook| <&str>::from(*runbook) == self.runbook)
    }
}

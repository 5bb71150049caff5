//! What the timeline keeps of a run, to name it beside the changes that it may have made.

use rmqtop_model::ChangeKind;
use rmqtop_model::PolicyKind;
use rmqtop_model::Shown;
use rmqtop_runbooks::{Action, Runbook};

#[derive(Debug, Clone, PartialEq)]
pub struct RunNote {
    /// Its command line.
    pub(super) words: String,
    runbook: Runbook,
    /// The policy that it sets or clears.
    policy: Option<Shown>,
}

impl RunNote {
    pub fn from_action(action: &Action) -> Self {
        let policy = if let Action::PolicySet { rule, .. } = action {
            Some(&rule.name)
        } else if let Action::PolicyClear { name, .. } = action {
            Some(name)
        } else {
            None
        };
        Self {
            words: action.brief(),
            runbook: Runbook::from(action),
            policy: policy.map(|name| name.0.clone()),
        }
    }

    /// `None` without arguments.
    pub(super) fn name_and_arguments(&self) -> Option<(&str, &str)> {
        self.words.split_once(' ')
    }

    /// Whether it can have made the change. Few runbooks change a policy.
    pub(super) fn may_cause(&self, change: &ChangeKind) -> bool {
        let ChangeKind::Policy { kind, name, .. } = change else {
            return true;
        };
        *kind == PolicyKind::Policy
            && (matches!(self.runbook, Runbook::Bootstrap | Runbook::MirrorMajority)
                || self.policy.as_ref() == Some(name))
    }
}

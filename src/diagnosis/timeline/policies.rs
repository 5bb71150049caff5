//! Owns the changes of policies and operator policies. Their lists are compared only when a new one
//! arrives.

use super::Change;
use rmqtop_model::definitions::policy::differences;
use rmqtop_model::{Policy, Reading};
use serde::Serialize;

/// The list to which a policy belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, strum::Display)]
#[serde(rename_all = "snake_case")]
pub enum PolicyKind {
    /// `/api/policies`.
    #[strum(to_string = "policy")]
    Policy,
    /// `/api/operator-policies`.
    #[strum(to_string = "operator policy")]
    OperatorPolicy,
}

/// One list of policies at the last poll.
#[derive(Debug, Clone, Default)]
pub(super) struct Policies {
    generation: Option<u64>,
    last: Option<Vec<Policy>>,
}

impl Policies {
    /// The policies that were set, changed or cleared since the last list.
    pub(super) fn look(&mut self, kind: PolicyKind, reading: &Reading<Vec<Policy>>) -> Vec<Change> {
        let generation = Some(reading.generation());
        let Some(policies) = reading.last().filter(|_| generation != self.generation) else {
            return Vec::new();
        };
        self.generation = generation;
        let Some(old) = self.last.replace(policies.clone()) else {
            return Vec::new();
        };
        let changes = differences(&old, policies)
            .into_iter()
            .filter_map(|(old, new)| {
                let policy = new.or(old)?;
                Some(Change::Policy {
                    kind,
                    vhost: policy.vhost.clone(),
                    name: policy.name.clone(),
                    from: old.map(|policy| policy.definition.clone()),
                    to: new.map(|policy| policy.definition.clone()),
                })
            });
        changes.collect()
    }
}

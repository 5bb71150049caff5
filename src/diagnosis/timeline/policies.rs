//! Owns the changes of policies and operator policies. Their lists are compared only when a new one
//! arrives.

use super::Change;
use crate::model::broker::Policy;
use crate::model::collections::IntoTree;
use crate::model::name::VhostName;
use crate::model::reading::Reading;
use crate::model::text::Shown;
use serde::Serialize;
use std::collections::BTreeMap;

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
    by_name: BTreeMap<(VhostName, Shown), Policy>,
}

impl Policies {
    /// The policies that were set, changed or cleared since the last list.
    pub(super) fn look(&mut self, kind: PolicyKind, reading: &Reading<Vec<Policy>>) -> Vec<Change> {
        let generation = Some(reading.generation());
        let Some(policies) = reading.last().filter(|_| generation != self.generation) else {
            return Vec::new();
        };
        let entry = |it: &Policy| ((it.vhost.clone(), it.name.clone()), it.clone());
        let by_name = policies.iter().map(entry).into_map();
        let before = std::mem::replace(
            self,
            Self {
                generation,
                by_name,
            },
        );
        if before.generation.is_none() {
            return Vec::new();
        }
        let (old, new) = (&before.by_name, &self.by_name);
        let gone = old.keys().filter(|key| !new.contains_key(key));
        let changed = new
            .keys()
            .chain(gone)
            .filter(|key| old.get(key) != new.get(key));
        let change = |key: &(VhostName, Shown)| Change::Policy {
            kind,
            vhost: key.0.clone(),
            name: key.1.clone(),
            from: old.get(key).map(|policy| policy.definition.clone()),
            to: new.get(key).map(|policy| policy.definition.clone()),
        };
        changed.map(change).collect()
    }
}

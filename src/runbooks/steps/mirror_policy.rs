//! The policy that mirrors classic queues on a majority of the members.

use crate::prelude::*;
use rmqtop_model::{ApplyTo, Definition, PolicyName, PolicyRule};
use serde_json::Value;

/// The name of the policy.
pub(crate) const NAME: &str = "mirror-majority";

/// The majority of this many members.
pub(crate) fn copies(members: usize) -> usize {
    members / 2 + 1
}

/// The policy that mirrors queues on a majority of this many members.
pub(crate) fn majority_rule(vhost: &VhostName, pattern: &Shown, members: usize) -> PolicyRule {
    let keys = [
        ("ha-mode", Value::from("exactly")),
        ("ha-params", Value::from(copies(members))),
        ("ha-sync-mode", Value::from("manual")),
    ];
    PolicyRule {
        vhost: vhost.clone(),
        name: PolicyName(Shown::new(NAME)),
        pattern: pattern.clone(),
        apply_to: ApplyTo::Queues,
        priority: 0,
        definition: Definition::of(&keys.map(|(key, value)| (key.to_owned(), value)).into_map()),
    }
}

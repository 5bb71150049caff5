//! Owns N6: the members run different releases.

use super::{Check, Explanation, Finding, Severity};
use crate::model::Model;
use crate::model::moment::Moment;
use crate::model::name::NodeName;
use crate::model::node::NodeState;
use crate::model::words::and;
use std::collections::BTreeMap;

pub(super) const CHECK: Check = Check {
    look: check,
    finds: &[Explanation {
        id: "N6",
        title: "the members run different releases",
        means: "Clients notice nothing. New features stay off, and some statistics may be \
                missing, until all members run the same release.",
        needs: "The management API of every member.",
        next: "Finish the upgrade, one member at a time (drain NODE, new package, restart-node \
                NODE). Enable the feature flags afterwards: a later upgrade needs them.",
    }],
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut releases: BTreeMap<String, Vec<NodeName>> = BTreeMap::new();
    for view in model.nodes(now) {
        let is_member = view.state == NodeState::Running && view.member != Some(false);
        // A member's last known release may be out of date.
        let version = view.stats.and_then(|stats| stats.version.as_ref());
        if let Some(version) = version.filter(|_| is_member) {
            let release = version.to_string();
            releases.entry(release).or_default().push(view.name);
        }
    }
    if releases.len() < 2 {
        return Vec::new();
    }
    let title = format!(
        "the members run different releases: {}",
        and(releases.keys())
    );
    let lines = releases
        .iter()
        .map(|(release, nodes)| format!("{release}: {}", and(nodes)));
    let finding = Finding::new("N6", Severity::Info, model.subject(), title).evidence(lines);
    vec![finding.causes([
        "an upgrade is under way, or was not finished: new features stay off until all run the \
         same",
        "next: upgrade the others, then `rabbitmqctl enable_feature_flag all`",
    ])]
}

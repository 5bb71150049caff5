//! Owns S13: the user has only its own virtual hosts, as at a hosted provider. This is the one place that
//! says what is hidden; the other checks stay silent about it.

use crate::facts::SourceFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::{Model, Moment, SourceKind};

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Management],
    S13 [Late, Note] {
        title: "the user sees only its own virtual hosts",
        impact: "Its queues, its connections and the cluster's alarms are checked",
        more: "The members, partitions, shovels, federation links and other virtual hosts are not.",
        needs: "The management API.",
        next: "On a hosted broker this is normal. Otherwise give the user the tag `monitoring`.",
        origin: "RabbitMQ documentation, Management Plugin: access and permissions.",
    }
};

fn check(model: &Model, _now: Moment) -> Vec<Finding> {
    if model.sees_members() {
        return Vec::new();
    }
    let title = SourceFact::NoMonitoringTag {
        user: model.inventory.api.user.clone(),
    };
    let limits = &model.inventory.thresholds;
    let unchecked = [
        limits.memory_percent.map(|_| "memory_percent"),
        limits.connections.map(|_| "connections"),
        limits.skew.map(|_| "skew"),
    ];
    let keys: Vec<&str> = unchecked.into_iter().flatten().collect();
    if keys.is_empty() {
        return vec![Finding::new(
            Rule::S13,
            Severity::Info,
            model.subject(),
            title,
        )];
    }
    // A threshold that cannot be checked must not pass.
    let evidence = SourceFact::ThresholdsUnchecked { keys };
    vec![Finding::new(Rule::S13, Severity::Unknown, model.subject(), title).evidence([evidence])]
}

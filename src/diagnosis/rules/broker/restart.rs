//! N12: a member has just started. Nothing else shows a crash that systemd has already mended.

use crate::facts::MemberFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::{Model, Moment, NodeState, NodeView, SourceKind};
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Management],
    N12 [Late, Note, General] {
        title: "a member started in the last ten minutes",
        impact: "Its clients had to reconnect, and its exclusive queues and transient messages are gone",
        needs: "The management API with statistics.",
        next: "If nobody restarted it, `history` tells why it stopped. `check --since` makes this a \
            warning.",
        origin: "Alert rules of the RabbitMQ cluster operator: ContainerRestarts.",
    }
};

const RECENT: Duration = Duration::from_secs(600);

/// The uptime of a running member, if it is short.
pub(crate) fn recent_start(node: &NodeView<'_>) -> Option<Duration> {
    Some(Duration::from_millis(node.stats?.uptime_ms?))
        .filter(|it| *it < RECENT && node.state == NodeState::Running)
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let nodes = model.nodes(now);
    let (started, uptimes): (Vec<_>, Vec<_>) = nodes
        .iter()
        .filter_map(|node| Some((node.name.clone(), recent_start(node)?)))
        .filter(|(node, uptime)| {
            !now.wall
                .checked_sub(*uptime)
                .is_ok_and(|at| model.is_planned_start(node, at))
        })
        .unzip();
    if started.is_empty() {
        return Vec::new();
    }
    let title = MemberFact::RecentStarts { nodes: started };
    vec![
        Finding::new(Rule::N12, Severity::Info, model.subject(), title)
            .evidence([MemberFact::Uptimes { uptimes }]),
    ]
}

//! Owns D15: a member runs, but reports no statistics although other members do.

use crate::facts::MemberFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::{Model, Moment, NodeState, NodeView, SourceKind};

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Management],
    D15 [ByMemberRun] {
        title: "a member reports no statistics",
        impact: "Faults that only its statistics show go unreported",
        more: "Its memory, its disk and the figures of its queues and connections are missing, so totals \
            are too low.",
        needs: "The management API of another member, and an rmqtop that has watched for 20 seconds: \
            `check` cannot tell it from a member that has just started.",
        next: "Enable the plugin rabbitmq_management_agent there, and compare \
            `management_agent.disable_metrics_collector` with the other members.",
        check: "Whether `rabbitmq-plugins list -e` shows rabbitmq_management_agent there, and whether its log has a \
            crash of a collector.",
        origin: "RabbitMQ documentation, Management Plugin: clustering.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let bare = model.uncounted_members(now);
    if bare.is_empty() {
        return Vec::new();
    }
    let nodes = model.nodes(now).into_iter();
    let running = nodes.filter(|node| node.state == NodeState::Running);
    let (with, without): (Vec<_>, Vec<_>) = running.partition(|node| node.stats.is_some());
    let is_odd = |node: &&NodeView<'_>| !with.is_empty() && bare.contains(&&node.name);
    let finding = |node: &NodeView<'_>| {
        let title = MemberFact::NoStatistics {
            node: node.name.clone(),
        };
        let nodes = with.iter().map(|other| other.name.clone()).collect();
        Finding::new(Rule::D15, Severity::Info, node.subject(), title)
            .evidence([MemberFact::StatisticsOfOthers { nodes }])
    };
    without.iter().filter(is_odd).map(finding).collect()
}

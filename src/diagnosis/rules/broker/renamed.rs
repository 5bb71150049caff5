//! N13: a node with another name runs on a member's host.

use super::admission;
use crate::facts::MemberFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::remedies::remedy::Remedy;
use crate::rules::{Rule, define_check};
use rmqtop_model::{FailureKind, Model, Moment, NodeName, NodeView, SourceKind};

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Management, SourceKind::RunningNodes],
    N13 [] {
        title: "another node runs in a member's place",
        impact: "Clients that are sent there are refused, or find none of the cluster's queues",
        more: "The load balancers do not notice, because the port is open.",
        needs: "SSH to its host.",
        next: "Take its server out (lb-server NAME maint). Then restore the host's name, or set NODENAME \
            in rabbitmq-env.conf, and restart the service: the member's data is still there.",
        plans: [LbServer],
        origin: "RabbitMQ documentation, Clustering: hostname changes.",
    }
};

/// Whether something answers at the member's address that does not seem to be the member.
pub(crate) fn is_suspect(node: &NodeView<'_>) -> bool {
    node.known.may_be_blank()
        || node
            .known
            .door_fault
            .as_ref()
            .is_some_and(|it| it.kind == FailureKind::Malformed)
}

/// The node that runs on the member's host in its place.
pub(crate) fn impostor<'m>(
    model: &'m Model,
    node: &NodeView<'_>,
    now: Moment,
) -> Option<&'m NodeName> {
    let running = Model::current(
        &model.running_nodes,
        &node.host?.name,
        SourceKind::RunningNodes,
        now,
    )
    .filter(|it| is_suspect(node) && !it.contains(&node.name))?;
    let members = model.members();
    running.iter().find(|it| !members.contains(it))
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    model
        .nodes(now)
        .iter()
        .filter_map(|node| finding(model, node, now))
        .collect()
}

fn finding(model: &Model, node: &NodeView<'_>, now: Moment) -> Option<Finding> {
    let (name, host) = (&node.name, &node.host?.name);
    let other = impostor(model, node, now)?;
    let hosts = model.inventory.balancers().map(|(host, _)| &host.name);
    let answering = hosts.filter(|on| model.balancer(on, now).is_some());
    let mut used: Vec<_> = answering
        .flat_map(|on| model.all_servers_of(name, on))
        .collect();
    used.retain(|known| known.server.takes_clients());
    let server = used.first().map(|known| known.server);
    let mut title = MemberFact::Impostor {
        other: other.clone(),
        host: host.clone(),
        node: name.clone(),
    };
    if server.is_some() {
        title = MemberFact::ImpostorInUse {
            impostor: Box::new(title),
        };
    }
    let finding = Finding::new(Rule::N13, Severity::Critical, node.subject(), title)
        .causes([MemberFact::OtherNodeName])
        .step(format!(
            "restore the name, or set NODENAME={name} in rabbitmq-env.conf; then restart the \
             service"
        ));
    Some(match server {
        Some(server) => {
            let remedy = Remedy::from(admission::set_servers(&used, "maint"));
            finding.answered_by(remedy.or_by_hand(format!(
                "until then, `set server BACKEND/{} state maint` on the runtime socket of each \
                 HAProxy",
                server.name
            )))
        }
        None => finding,
    })
}

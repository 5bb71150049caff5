//! Owns Q6: a member runs, but one of its virtual hosts does not.

use super::admission;
use crate::causes::cause::{Cause, Why};
use crate::facts::MemberFact;
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::remedies::next;
use crate::remedies::remedy::Remedy;
use crate::rules::{Rule, define_check};
use rmqtop_commands::shell::argv::quoted;
use rmqtop_model::{HostEntry, Model, Moment, NodeName, NodeState, SourceKind, Subject, VhostName};
use rmqtop_runbooks::{Runbook, advice};

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::VirtualHosts],
    Q6 [ByMemberRun] {
        title: "a virtual host is stopped on a member",
        impact: "This member refuses the clients of that virtual host, and its queues there are stopped",
        more: "Load balancers do not notice, and keep sending clients to it.",
        needs: "The management API of the member itself.",
        next: "Take its server out. The member's log says why the virtual host stopped; then vhost-start \
            VHOST.",
        plans: [VhostStart],
        origin: "RabbitMQ documentation, Monitoring: check_virtual_hosts.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let found = model.inventory.nodes().filter_map(|(host, node)| {
        let vhosts = down_on(model, node, now).to_vec();
        let first = vhosts.first()?.0.to_string();
        let title = MemberFact::VhostsStopped {
            vhosts,
            node: node.clone(),
        };
        let finding = Finding::new(
            Rule::Q6,
            Severity::Critical,
            Subject::Node(node.clone()),
            title,
        );
        Some(advised(model, host, node, &first, now, finding))
    });
    found.collect()
}

fn advised(
    model: &Model,
    host: &HostEntry,
    node: &NodeName,
    vhost: &str,
    now: Moment,
    finding: Finding,
) -> Finding {
    let on = &host.name;
    let foreign = model.admission(on, now).and_then(|it| it.foreign.as_ref());
    let cause = match foreign {
        Some(file) => Cause::from(MemberFact::ForeignFile {
            owner: file.owner.clone(),
            path: file.path.clone(),
        }),
        None => Cause::from(Why::NotKnown(None)),
    };
    admission::remedied(model, node, now, finding.causes([cause]), |finding| {
        let restart = format!("rabbitmqctl restart_vhost -p {}", quoted(vhost));
        let restart = format!("{} on {on}", host.services.tool(&restart));
        let start = Remedy::from(Runbook::VhostStart.command().word(vhost).option("on", node));
        let start = start.or_by_hand(restart);
        if let Some(file) = foreign {
            let (account, stores) = (&file.account, quoted(file.stores.as_str()));
            finding.step(advice!(
                "`chown -R {account}: {stores}` on {on}, then {}",
                next::on_cluster(model, start)
            ))
        } else {
            finding.answered_by(start)
        }
    })
}

/// The virtual hosts that are stopped on a running member.
pub(crate) fn down_on<'m>(model: &'m Model, node: &NodeName, now: Moment) -> &'m [VhostName] {
    let host = model.inventory.host_of(node);
    let kind = SourceKind::VirtualHosts;
    let down = host.and_then(|host| Model::current(&model.vhosts_down, &host.name, kind, now));
    match down {
        Some(down) if !down.is_empty() && model.node(node, now).state == NodeState::Running => down,
        Some(_) | None => &[],
    }
}

/// Q6 on this member.
pub(crate) fn root(node: &NodeName) -> Root {
    Root::new(Rule::Q6, Subject::Node(node.clone()))
}

//! Owns S15: a member has no file descriptor left for a new client. Its management API needs descriptors too,
//! so the evidence comes from its host.

use crate::facts::ResourceFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::remedies::next;
use crate::rules::broker::admission;
use crate::rules::{Rule, define_check, holder};
use rmqtop_model::{
    HostEntry, Model, Moment, NodeName, NodeState, Rmqtop, Shown, SourceKind, Subject,
};
use rmqtop_runbooks::{Advice, Runbook, advice};

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Admission],
    S15 [] {
        title: "a member has run out of file descriptors",
        impact: "It accepts no new clients, and may fail to open its own files",
        more: "Health checks can still pass, because the kernel accepts their connections.",
        needs: "SSH as root to its host; otherwise the management API, while that answers.",
        next: "Take its server out. Then close the connections of the client that holds the descriptors, \
            or raise `LimitNOFILE` and restart the node.",
        origin: "RabbitMQ documentation, Networking: open file handle limit.",
    }
};

/// Descriptors come and go, so a member at its limit shows a few less.
const SLACK: u64 = 3;
/// What RabbitMQ's documentation recommends at least.
const USUAL_LIMIT: u64 = 65_536;

/// The descriptors of a member that has too few.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Shortage {
    used: u64,
    limit: u64,
    /// How many sockets it may have, if that is the limit that it has reached.
    sockets: Option<u64>,
    source: SourceKind,
}

pub(crate) fn shortage(model: &Model, node: &NodeName, now: Moment) -> Option<Shortage> {
    let report = model.admission(&model.inventory.host_of(node)?.name, now);
    let view = model.node(node, now);
    let by_api = || view.stats?.fd_used.zip(view.stats?.fd_total);
    let ((used, limit), source) = match report.and_then(|report| report.descriptors) {
        Some(by_host) => (by_host, SourceKind::Admission),
        None => (by_api()?, SourceKind::Management),
    };
    let may_run = matches!(
        view.state,
        NodeState::Running | NodeState::Hung | NodeState::Unknown
    );
    if !may_run || limit == 0 || used < limit / 2 {
        return None;
    }
    // Up to 3.13 `file_handle_cache` keeps 100 descriptors back, and gives sockets 90 % of the rest.
    let version = model.capability(now).version;
    let most = limit.saturating_sub(100).saturating_mul(9) / 10;
    let open = report.and_then(|it| it.sockets);
    let open = open.or_else(|| model.connections_of(node, now));
    let is_capped = version.is_some_and(|it| it.is_release() && it.series() < (4, 0))
        && open.is_some_and(|open| open + SLACK >= most);
    let sockets = is_capped.then_some(most);
    (is_capped || used + SLACK >= limit).then_some(Shortage {
        used,
        limit,
        sockets,
        source,
    })
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let found = model.inventory.nodes().filter_map(|(host, node)| {
        let short = shortage(model, node, now)?;
        let Shortage {
            used,
            limit,
            sockets,
            source,
        } = short;
        let report = model.admission(&host.name, now);
        let title = ResourceFact::OutOfDescriptors {
            node: node.clone(),
            source,
        };
        let figures = ResourceFact::OpenDescriptors {
            used,
            limit,
            sockets,
            source,
        };
        let logged = report.and_then(|report| report.log.as_ref()?.shortage.clone());
        let peers = report.map_or_default(|report| report.peers.clone());
        let of_log = report.and_then(|it| it.users.first());
        let user = holder(model, node, now).or(of_log.map(|(held, user)| (user, *held)));
        let cause = user
            .filter(|(_, held)| short.is_due_to(*held))
            .map(|(user, held)| ResourceFact::HoldsConnections {
                user: user.clone(),
                connections: held,
            });
        let subject = Subject::Node(node.clone());
        let finding = Finding::new(Rule::S15, Severity::Critical, subject, title)
            .evidence([figures])
            .evidence(holder::on_node(model, node, now).map(|holder| holder.fact()))
            .evidence((!peers.is_empty()).then_some(ResourceFact::SocketPeers { peers }))
            .evidence(logged.map(|line| ResourceFact::LoggedShortage { line }))
            .causes(cause);
        let repair = |finding| repaired(model, host, node, short, now, finding);
        Some(admission::remedied(model, node, now, finding, repair))
    });
    found.collect()
}

impl Shortage {
    /// Whether closing this many connections would end it for a while.
    fn is_due_to(self, connections: u64) -> bool {
        connections >= self.used / 3
    }
}

/// Without descriptors a member may list no connections and take no commands. Then only the other end can
/// close them.
fn repaired(
    model: &Model,
    host: &HostEntry,
    node: &NodeName,
    short: Shortage,
    now: Moment,
    finding: Finding,
) -> Finding {
    let raise = raising(model, host, node, short.limit);
    let otherwise = format!("if the clients need them all: {}", raise.words());
    if let Some((user, _)) = holder(model, node, now).filter(|(_, held)| short.is_due_to(*held)) {
        return finding
            .causes(
                holder::on_node(model, node, now)
                    .and_then(|holder| holder.capping(model, short.limit)),
            )
            .step(otherwise)
            .answered_by(Runbook::ConnectionClose.command().assignment("user", user));
    }
    let servers = admission::servers(model, node, now);
    let sessions = servers.iter().filter_map(|it| it.server.sessions).sum();
    let is_out = !servers.iter().any(|it| it.server.takes_clients());
    if short.is_due_to(sessions) && is_out && admission::can_set_servers(model) {
        return finding
            .evidence([ResourceFact::ProxiedConnections { sessions }])
            .step(otherwise)
            .answered_by(admission::set_servers(&servers, "drain").assignment("shut-after", "1s"));
    }
    let peer = model
        .admission(&host.name, now)
        .and_then(|it| it.peers.first());
    match peer.filter(|(held, _)| short.is_due_to(*held) && !short.is_due_to(sessions)) {
        Some((held, peer)) => finding
            .step(format!(
                "stop or restart the client on {peer} that holds {held} connections, then {}",
                model.aim.quoted(Rmqtop::Check)
            ))
            .step(otherwise),
        None => finding.step(raise),
    }
}

/// The user of the application that holds this member's connections, and their number.
fn holder<'m>(model: &'m Model, node: &NodeName, now: Moment) -> Option<(&'m Shown, u64)> {
    holder::on_node(model, node, now).map(|holder| (holder.user, holder.connections.len() as u64))
}

fn raising(model: &Model, host: &HostEntry, node: &NodeName, limit: u64) -> Advice {
    let (on, limit) = (&host.name, limit.saturating_mul(2).max(USUAL_LIMIT));
    if let Some(name) = &host.services.containers.broker {
        return advice!("recreate the container {name} on {on} with `--ulimit nofile={limit}`");
    }
    advice!(
        "set `LimitNOFILE={limit}` under `[Service]` with `systemctl edit {}` on {on}, then {}",
        host.services.broker,
        next::on_member(model, Runbook::RestartNode, node)
    )
}

//! Owns the disagreements between a load balancer and the broker behind a server: D1 (DOWN, but the
//! node runs), D2 (DOWN on one load balancer only), D3 (UP, but the node is not running), S2 (DOWN
//! because the node is not running: a consequence, so only a warning), and S3 (gets no new clients
//! for another reason, whatever its checks say).

mod cause;
mod repair;
mod ways;

pub(crate) use ways::{shut, way_in};

use super::balancer;
use crate::causes::cause::NextStep;
use crate::facts::HaproxyFact;
use crate::facts::haproxy::{Balancers, SetAside};
use crate::facts::members::state_reasons;
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::rules::broker::admission;
use crate::rules::{Rule, define_check};
use rmqtop_model::{
    Backend, HostName, Model, Moment, NodeName, NodeState, NodeView, ServerRow, ServerStatus,
    ServerUsage, SourceKind, Subject,
};
use rmqtop_runbooks::Runbook;
use std::collections::BTreeMap;
use std::time::Duration;
use ways::{Setting, way_back, way_out_of};

/// HAProxy needs `rise` checks, `inter` apart, to notice that a node has started.
pub(super) const UNNOTICED: Duration = Duration::from_secs(15);

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Haproxy, SourceKind::Management],
    D1 [Server, ShowsReach, ByPartition, ByMemberRun] {
        title: "a server is DOWN on all load balancers though its node runs",
        impact: "The node runs, but no load balancer sends clients to it",
        more: "The others carry its load.",
        needs: "The statistics of HAProxy and the management API.",
        next: "Look at the check that fails: it is in the evidence. Perhaps nothing listens on the AMQP \
            port, or a firewall blocks it.",
        check: "A firewall between the load balancers and the node; the address and port of its `server` line; whether \
            the node is drained, which some releases do not report; suspended listeners (`rabbitmqctl \
            resume_listeners`).",
        origin: "HAProxy management guide, 9.1: check_status.",
    }
    D2 [Server, ShowsReach, ByPartition, ByMemberRun] {
        title: "a server is DOWN on some load balancers though its node runs",
        impact: "One load balancer sends clients to the node, another does not",
        more: "After a failover of the VIP the load is spread differently.",
        needs: "The statistics of all load balancers and the management API.",
        next: "Compare the network between the node and the load balancer on which it is DOWN.",
        origin: "HAProxy management guide, 9.1: check_status.",
    }
    D3 [Server, ShowsReach, ByPartition, ByMemberRun] {
        title: "a server gets clients though its node is not running",
        impact: "Clients are sent to a node that is not running, and are refused",
        more: "They try again and may land there again.",
        needs: "The statistics of HAProxy and the management API.",
        next: "If the node has only just stopped, wait for HAProxy's health check to notice. If the server \
            has no check, put it in maintenance.",
        origin: "HAProxy configuration manual, 5.2: check, inter, fall.",
    }
    S2 [Server, ByPartition, ByMemberRun] {
        title: "a server is DOWN because its node is not running",
        impact: "HAProxy is working as intended: the node behind the server is not running, so it gets no \
            clients",
        needs: "The statistics of HAProxy.",
        next: "See the node's finding: it says what to do.",
        origin: "HAProxy management guide, 9.1: status of a server.",
    }
    S3 [ByMemberRun, General] {
        title: "an operator, a check or DNS has taken a server out of rotation",
        impact: "Existing clients stay, new ones go elsewhere",
        more: "Such a server is easily forgotten.",
        needs: "The statistics of HAProxy.",
        next: "If nobody is working on the member any more, put the server back into rotation: the \
            evidence has the command.",
        origin: "HAProxy management guide, 9.3: set server.",
    }
};

/// A server on one load balancer.
#[derive(Debug, Clone, Copy)]
struct Sight<'a> {
    on: &'a HostName,
    backend: &'a Backend,
    server: &'a ServerRow,
}

impl Sight<'_> {
    fn usage(&self) -> ServerUsage {
        self.backend.usage(self.server)
    }

    fn fact(&self) -> HaproxyFact {
        HaproxyFact::ServerChecked {
            host: self.on.clone(),
            server: Box::new(self.server.clone()),
        }
    }
}

/// What an operator regards as one server: a member's server on each load balancer, or else the
/// servers with the same name in the same backend.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum ServerKey<'a> {
    Member(&'a NodeName),
    Server(&'a str, &'a str),
}

/// One server, as each load balancer sees it.
struct ServerViews<'a> {
    subject: Subject,
    node: Option<NodeView<'a>>,
    sights: Vec<Sight<'a>>,
}

impl<'a> ServerViews<'a> {
    fn with(&self, usage: ServerUsage) -> Vec<Sight<'a>> {
        let sights = self.sights.iter().copied();
        sights.filter(|sight| sight.usage() == usage).collect()
    }

    /// The load balancers on which it is UP, whether it gets clients or is a backup.
    fn up(&self) -> Vec<Sight<'a>> {
        let sights = self.sights.iter().copied();
        let is_up =
            |sight: &Sight<'_>| matches!(sight.usage(), ServerUsage::Usable | ServerUsage::Reserve);
        sights.filter(is_up).collect()
    }

    fn state(&self) -> Option<NodeState> {
        self.node.as_ref().map(|node| node.state)
    }
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let all = collect(model, now);
    all.iter()
        .flat_map(|seen| {
            let emptied = emptied(model, seen, now);
            let found = judge(model, seen, now).into_iter();
            let found = found.chain(aside(model, seen, now));
            let found = found.map(|finding| finding.evidence(guessed(model, seen)));
            found.map(move |finding| {
                let root = emptied.clone().or(finding.part_of.clone());
                finding.follows(root)
            })
        })
        .collect()
}

/// A note to add if these servers may not belong to the brokers.
fn guessed(model: &Model, seen: &ServerViews<'_>) -> Option<HaproxyFact> {
    let mut sights = seen.sights.iter();
    let sight = sights.find(|sight| model.is_guessed(sight.on, sight.backend))?;
    let backend = sight.backend.name.clone();
    Some(HaproxyFact::BackendGuessed { backend })
}

/// The first D4 that explains the server, provided that its backend has no server left on any load
/// balancer.
fn emptied(model: &Model, seen: &ServerViews<'_>, now: Moment) -> Option<Root> {
    let backends = seen.sights.iter();
    let mut roots = backends.map(|sight| balancer::emptied(model, sight.on, sight.backend, now));
    let first = roots.next()??;
    roots.all(|root| root.is_some()).then_some(first)
}

fn collect(model: &Model, now: Moment) -> Vec<ServerViews<'_>> {
    let mut sights: Vec<(Sight<'_>, Option<&NodeName>)> = Vec::new();
    for (host, _) in model.inventory.balancers() {
        let Some(report) = model.balancer(&host.name, now) else {
            continue;
        };
        for backend in model.broker_backends(host, report) {
            for server in &backend.servers {
                let on = &host.name;
                let node = model.member_behind(on, server).map(|(node, _)| node);
                let sight = Sight {
                    on,
                    backend,
                    server,
                };
                sights.push((sight, node));
            }
        }
    }
    let mut count: BTreeMap<(&HostName, &NodeName), usize> = BTreeMap::new();
    for (sight, node) in &sights {
        if let Some(node) = *node {
            *count.entry((sight.on, node)).or_default() += 1;
        }
    }
    let has_several =
        |wanted: &NodeName| count.iter().any(|((_, node), n)| *node == wanted && *n > 1);
    let mut all: Vec<(ServerKey<'_>, ServerViews<'_>)> = Vec::new();
    for (sight, node) in sights {
        let key = match node {
            Some(node) if !has_several(node) => ServerKey::Member(node),
            _ => ServerKey::Server(sight.backend.name.raw(), sight.server.name.raw()),
        };
        if let Some((_, seen)) = all.iter_mut().find(|(known, _)| *known == key) {
            seen.sights.push(sight);
            continue;
        }
        let seen = ServerViews {
            subject: Subject::Server {
                balancer: None,
                backend: None,
                name: sight.server.name.clone(),
            },
            node: node.map(|node| model.node(node, now)),
            sights: vec![sight],
        };
        all.push((key, seen));
    }
    let mut all: Vec<ServerViews<'_>> = all.into_iter().map(|(_, seen)| seen).collect();
    tell_apart(&mut all);
    all
}

/// The same name in two backends means two servers: `amqp/mq-node1`, `amqps/mq-node1`.
fn tell_apart(all: &mut [ServerViews<'_>]) {
    let mut count: BTreeMap<Subject, usize> = BTreeMap::new();
    for seen in all.iter() {
        *count.entry(seen.subject.clone()).or_default() += 1;
    }
    for seen in all.iter_mut() {
        if count.get(&seen.subject).is_some_and(|n| *n > 1)
            && let Some(sight) = seen.sights.first()
        {
            seen.subject = Subject::Server {
                balancer: None,
                backend: Some(sight.backend.name.clone()),
                name: sight.server.name.clone(),
            };
        }
    }
}

fn judge(model: &Model, seen: &ServerViews<'_>, now: Moment) -> Option<Finding> {
    let is_down = !seen.with(ServerUsage::Down).is_empty();
    match (is_down, seen.state()) {
        (false, None | Some(NodeState::Running | NodeState::Unknown)) => None,
        (false, Some(_)) => still_up(model, seen),
        (true, Some(NodeState::Running)) => Some(unexplained(model, seen, now)),
        (true, _) => Some(consequence(model, seen)),
    }
}

/// D3.
fn still_up(model: &Model, seen: &ServerViews<'_>) -> Option<Finding> {
    let node = seen.node.as_ref()?;
    let up = seen.with(ServerUsage::Usable);
    // A run proves a drain before it stops the member; our page may be older than that.
    let is_drained =
        model.expected.nodes.contains(&node.name) && model.expected.has_server(&seen.subject);
    if up.is_empty() || is_drained || !cause::was_asked_since(model, node, &up) {
        return None;
    }
    let title = HaproxyFact::ServerStillUp {
        server: seen.subject.clone(),
        hosts: hosts(&up),
        node: node.name.clone(),
        state: node.state,
    };
    let finding = Finding::new(Rule::D3, Severity::Warning, seen.subject.clone(), title)
        .evidence(state_reasons(node))
        .evidence(up.iter().map(Sight::fact));
    Some(cause::explained(
        finding,
        cause::of_still_up(&up),
        &cause::next(&up),
    ))
}

/// Its peers' word that it is not running may arrive before its own that it is, which is no return.
fn is_cut_off(model: &Model, node: &NodeName, now: Moment) -> bool {
    model.denials(now).iter().any(|(_, denied)| denied == node) && model.is_settled(node, now)
}

/// D1 or D2.
fn unexplained(model: &Model, seen: &ServerViews<'_>, now: Moment) -> Finding {
    let (down, up) = (seen.with(ServerUsage::Down), seen.up());
    let is_drained = seen
        .node
        .as_ref()
        .is_some_and(|node| node.draining == Some(true));
    let is_partial = !up.is_empty();
    let rule = if is_partial { Rule::D2 } else { Rule::D1 };
    let finding = |severity, title: HaproxyFact| {
        Finding::new(rule, severity, seen.subject.clone(), title)
            .evidence(down.iter().chain(&up).map(Sight::fact))
    };
    let server = seen.subject.clone();
    let on = balancers(model, &down);
    if down.iter().all(is_rising) {
        return finding(Severity::Info, HaproxyFact::ServerRising { server, on });
    }
    if let Some(node) = &seen.node
        && !is_drained
        && !is_cut_off(model, &node.name, now)
        && let Some(back) = cause::serving_for(model, &node.name, now)
        && back < UNNOTICED
    {
        let title = HaproxyFact::ServerNodeBack { server, on, back };
        return finding(Severity::Info, title);
    }
    if !cause::has_answered_since(model, seen.node.as_ref(), &down) {
        let wait =
            NextStep::Wait("wait for the node's next answer, which shows whether it runs".into());
        return finding(Severity::Warning, HaproxyFact::ServerDown { server, on }).step(wait);
    }
    // Losing a backup that is not in use does not affect clients yet.
    let is_spare = down.iter().all(|sight| {
        let others = sight.backend.active;
        sight.server.is_backup() && others > Some(0)
    });
    let is_shut = ways::is_shut(seen);
    let severity = if is_drained || is_shut || is_partial || is_spare {
        Severity::Warning
    } else {
        Severity::Critical
    };
    let title = if is_shut && !is_drained {
        HaproxyFact::ServerDownPortsClosed { server, on }
    } else {
        HaproxyFact::ServerDownNodeRuns { server, on }
    };
    let causes = cause::of_down(model, seen.node.as_ref(), &down, &up);
    let repair = seen.node.as_ref().filter(|_| !is_drained);
    let repair = repair.and_then(|node| repair::step(model, node, &down));
    cause::explained(finding(severity, title), causes, &cause::next(&down)).causes(repair)
}

/// S2.
fn consequence(model: &Model, seen: &ServerViews<'_>) -> Finding {
    let (down, up) = (seen.with(ServerUsage::Down), seen.up());
    let title = HaproxyFact::ServerDown {
        server: seen.subject.clone(),
        on: balancers(model, &down),
    };
    // The node's finding offers the runbook.
    let finding = Finding::new(Rule::S2, Severity::Warning, seen.subject.clone(), title)
        .evidence(down.iter().chain(&up).map(Sight::fact))
        .evidence(
            seen.node
                .is_none()
                .then_some(HaproxyFact::ServerWithoutNode),
        );
    let causes = cause::of_down(model, seen.node.as_ref(), &down, &up);
    cause::explained(finding, causes, &cause::next(&down))
}

/// S3.
fn aside(model: &Model, seen: &ServerViews<'_>, now: Moment) -> Option<Finding> {
    let out = seen.with(ServerUsage::Aside);
    if out.is_empty() {
        return None;
    }
    let set_aside = |sight: &Sight<'_>| SetAside {
        on: sight.on.clone(),
        server: sight.server.clone(),
        is_by_run: model.expected.has_server(&seen.subject)
            && way_out_of(sight.server) == Some(Setting::Ready),
    };
    let title = HaproxyFact::ServerSetAside {
        server: seen.subject.clone(),
        out: out.iter().map(set_aside).collect(),
        users: hosts(&seen.with(ServerUsage::Usable)),
        balancers: model.inventory.balancers().count(),
    };
    let finding = Finding::new(Rule::S3, Severity::Warning, seen.subject.clone(), title)
        .evidence(out.iter().map(Sight::fact));
    let node = seen.node.as_ref();
    if let Some(root) = node.and_then(|it| admission::root(model, &it.name, now)) {
        return Some(finding.follows(root));
    }
    let is_settable = |sight: &Sight<'_>| {
        let host = model.inventory.host(sight.on);
        let socket = host.and_then(|host| host.balancer.as_ref()?.socket.as_ref());
        let is_reached = host.is_some_and(|host| model.takes_commands(host));
        way_out_of(sight.server) == Some(Setting::Ready) && is_reached && socket.is_some()
    };
    // Clients must not be sent to a node that has left.
    let serves = |node: &NodeView<'_>| {
        node.state == NodeState::Running
            && node.member != Some(false)
            && node.draining != Some(true)
    };
    let may_serve = node.is_some_and(serves);
    Some(if may_serve && out.iter().all(is_settable) {
        let name = seen.subject.name();
        finding.answered_by(Runbook::LbServer.command().word(name).word("ready"))
    } else {
        finding.evidence(out.iter().filter_map(|sight| way_back(*sight)))
    })
}

fn balancers(model: &Model, sights: &[Sight<'_>]) -> Balancers {
    Balancers {
        hosts: hosts(sights),
        total: model.inventory.balancers().count(),
    }
}

fn hosts(sights: &[Sight<'_>]) -> Vec<HostName> {
    sights.iter().map(|sight| sight.on.clone()).collect()
}

/// Whether some of the checks needed to put it back into use have passed: `DOWN 1/2`.
fn is_rising(sight: &Sight<'_>) -> bool {
    matches!(sight.server.status, ServerStatus::Down(Some((passed, _))) if passed > 0)
}

//! Owns the findings of the canary, which connects like a client: D19 (connections through the VIP
//! fail), D20 (connections through a load balancer fail) and S6 (the canary's own login is wrong).
//! `certificate` adds S7 and S8, `trip` S9, and `limit` S11.
//! A handshake that is stale or was never tried proves nothing.

mod limit;
mod port;
pub(crate) mod trip;

use super::balancer;
use crate::causes::cause::Cause;
use crate::facts::vip::ClientEndpoint;
use crate::facts::{SourceFact, VipFact};
use crate::findings::finding::{Finding, Root};
use crate::findings::{self, Check, Severity};
use crate::rules::broker::vhost;
use crate::rules::{Rule, certificate, define_check};
use rmqtop_model::text::words::and;
use rmqtop_model::{
    CanaryPath, Entrance, FailureKind, Greeting, HostEntry, HostName, Liveness, Model, Moment,
    Shown, SourceFailure, SourceId, SourceKind, Subject, VipVerdict, VipView,
};
use std::collections::BTreeMap;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Canary, SourceKind::DirectCanary],
    D19 [Path] {
        title: "clients cannot connect through the VIP, though direct connections work",
        impact: "Clients that use the VIP cannot connect",
        more: "HAProxy or the brokers would serve them at their own addresses, so the fault is on the path \
            to the VIP.",
        needs: "The canary (`[clusters.NAME.canary]`): AMQP handshakes through the VIP and bypassing it. \
            Without it only the port is tried, and the finding is info while clients are connected.",
        next: "On a client's machine, look up the VIP's MAC address (ip neigh) and compare it with the \
            holder's. A router or client may have cached the previous holder: vip-move triggers new \
            gratuitous ARPs.",
        plans: [VipMove],
        check: "Whether HAProxy listens on the VIP (`ss -ltn` on its holder), an old ARP entry, a firewall on the holder \
            or before it, and a server whose broker does not answer.",
        origin: "RFC 5798, 8.1: the VIP depends on ARP; the canary compares the paths.",
    }
    D20 [Path] {
        title: "clients cannot connect through a load balancer, though a broker answers",
        impact: "Clients of this load balancer cannot connect, though a broker would serve them",
        more: "If it does not hold the VIP, they will notice only after a failover.",
        needs: "The canary (`[clusters.NAME.canary]`): AMQP handshakes through the load balancer and with \
            the brokers.",
        next: "Look at its frontend and servers in the HAProxy pane: maxconn, bind, and whether a server \
            is left. The finding says how the connection failed.",
        check: "If the connection is refused: its `bind` lines, and a firewall that rejects. If clients wait: each \
            `maxconn`, and whether HAProxy hangs. If it closes at once: whether a server is left. If nothing \
            answers: a firewall that drops packets.",
        origin: "HAProxy configuration manual: bind, maxconn; the canary compares the paths.",
    }
    S6 [General] {
        title: "the canary itself cannot log in",
        impact: "Clients notice nothing: only the canary's own login, virtual host or TLS is wrong",
        more: "Until it is corrected, nothing tests whether clients can connect.",
        needs: "The canary (`[clusters.NAME.canary]`).",
        next: "Compare its user, password and virtual host with the broker's (rabbitmqctl \
            authenticate_user, list_user_permissions), and `tls_name` with the certificate.",
        origin: "RabbitMQ documentation, Access Control.",
    }
    S7 [] {
        title: "a certificate has expired, or is not valid yet",
        impact: "Clients that verify the certificate cannot connect there",
        more: "Open connections keep working.",
        needs: "SSH and `openssl` on the hosts, or the canary with TLS (`tls_name`); and a correct clock \
            on this machine.",
        next: "Put a valid certificate where TLS ends, in HAProxy or in the brokers; then \
            certificate-reload. Check the intermediate certificates too.",
        plans: [CertificateReload],
        check: "Whether it and each certificate in its chain were renewed and loaded. For one that is not valid yet, the \
            clocks of its issuer and of this machine.",
        origin: "RFC 5280, 4.1.2.5: validity.",
    }
    S8 [] {
        title: "a certificate expires soon",
        impact: "Once it expires, clients that verify it cannot connect",
        more: "It has less than 14 days left, and less than a quarter of its lifetime.",
        needs: "SSH and `openssl` on the hosts, or the canary with TLS (`tls_name`).",
        next: "Renew it; then certificate-reload.",
        plans: [CertificateReload],
        origin: "RFC 5280, 4.1.2.5: validity.",
    }
    S9 [Path] {
        title: "clients can connect, but a message does not get through",
        impact: "Clients connect, but cannot declare queues or publish",
        more: "It is critical if every path is affected.",
        needs: "The canary with `round_trip = true`, and a session that is not read-only.",
        next: "The evidence names the step that fails. Declaring needs a majority on Khepri; publishing \
            needs a cluster without alarms, and no policy that rejects the message.",
        origin: "RabbitMQ documentation, Consumer Acknowledgements and Publisher Confirms.",
    }
    S11 [] {
        title: "a connection or channel limit is reached",
        impact: "New clients are refused until others leave; those that are connected notice nothing",
        needs: "SSH, and read access to a broker's log file; or the canary (`[clusters.NAME.canary]`), in \
            the virtual host of the clients.",
        next: "Look for an application that leaks connections, or raise the limit: `max-connections` of \
            the virtual host, or `connection_max` of the node.",
        origin: "RabbitMQ documentation, Virtual Hosts: limits.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let balancers = model.inventory.balancers();
    let mut found: Vec<Finding> = balancers
        .filter_map(|(host, _)| at_balancer(model, host, now))
        .collect();
    let vips = model.vips(now);
    found.extend(vips.iter().filter_map(|vip| at_vip(model, vip, now)));
    found.extend(unfit(model, now).or_else(|| trip::denied(model, now)));
    found.extend(limit::reached(model, now));
    found.extend(trip::stuck(model, now));
    found.extend(certificate::lapsed(model, now));
    found.extend(certificate::expiring(model, now));
    found
}

/// Whether S1 can skip this source's failure: a finding in this file already reports it, clients
/// can connect anyway, or it is stale.
pub(crate) fn tells(model: &Model, source: &SourceId, now: Moment) -> bool {
    let Some(way) = CanaryPath::of(source, &model.inventory) else {
        return false;
    };
    match model.greeting(&way, now) {
        None | Some(Greeting::Served(_) | Greeting::Unfit(_)) => true,
        // A firewall may let only the load balancers reach the brokers, and the load balancers may
        // listen only on the VIP.
        Some(Greeting::Failed(_)) => {
            answering(model, now).iter().any(|(other, _)| *other != way)
                || certificate::lapsed(model, now).is_some()
                || outage(model, now).is_some()
        }
    }
}

/// Why the handshake on this path failed, unless the certificate is the reason.
fn failure<'m>(model: &'m Model, way: &CanaryPath, now: Moment) -> Option<&'m SourceFailure> {
    let Greeting::Failed(failure) = model.greeting(way, now)? else {
        return None;
    };
    failure.lapse.is_none().then_some(failure)
}

/// Whether clients are served without the load balancer on `host`.
pub(crate) fn is_spared(model: &Model, host: &HostName, now: Moment) -> bool {
    let others = answering(model, now);
    let mut others = others.iter().map(|(way, _)| way);
    let vips = &model.inventory.vips;
    if vips.is_empty() {
        return others.any(|way| matches!(way, CanaryPath::Balancer(_)));
    }
    let served = others.filter(|way| matches!(way, CanaryPath::Vip(_)));
    served.count() == vips.len() || model.carries_clients(host, now) == Some(false)
}

/// The paths on which a broker answers.
fn answering(model: &Model, now: Moment) -> Vec<(CanaryPath, ClientEndpoint)> {
    ways(model)
        .filter(|(way, _)| model.greeting(way, now).is_some_and(Greeting::is_answered))
        .collect()
}

/// Every path that clients can take.
pub(crate) fn ways(model: &Model) -> impl Iterator<Item = (CanaryPath, ClientEndpoint)> {
    let inventory = &model.inventory;
    let vips = inventory.vips.iter();
    let vips = vips.map(|vip| (CanaryPath::Vip(*vip), ClientEndpoint::Vip(*vip)));
    let balancers = inventory.balancers().map(|(host, _)| {
        let name = &host.name;
        (
            CanaryPath::Balancer(name.clone()),
            ClientEndpoint::Balancer(name.clone()),
        )
    });
    let nodes = inventory.nodes();
    let nodes = nodes.map(|(host, node)| {
        (
            CanaryPath::Broker(host.name.clone()),
            ClientEndpoint::Broker(node.clone()),
        )
    });
    vips.chain(balancers).chain(nodes)
}

/// How a path fails, and where a broker answers.
fn comparison(failure: &SourceFailure, others: Vec<(CanaryPath, ClientEndpoint)>) -> [VipFact; 2] {
    let failure = failure.clone();
    let at = others.into_iter().map(|(_, at)| at).collect();
    [
        VipFact::HandshakeFailure { failure },
        VipFact::BrokerAnswers { at },
    ]
}

/// D19: no broker answers at the VIP, but one does at another address.
fn at_vip(model: &Model, vip: &VipView, now: Moment) -> Option<Finding> {
    let address = vip.address;
    let own = CanaryPath::Vip(address);
    let Some(failure) = failure(model, &own, now) else {
        return port::closed(model, vip, now);
    };
    let mut others = answering(model, now);
    others.retain(|(way, _)| !matches!(way, CanaryPath::Vip(_)));
    if others.is_empty() {
        return None;
    }
    // If the holder is unknown, it could be any load balancer.
    let mut may_hold = model.inventory.balancers().map(|(host, _)| host);
    let culprit = may_hold.find(|host| {
        let holds = vip.holders.is_empty() || vip.is_held_on(&host.name, &model.inventory);
        holds && at_balancer(model, host, now).is_some()
    });
    let root = match (culprit, vip.verdict) {
        (Some(host), _) => Some((Rule::D20, Subject::Balancer(host.name.clone()))),
        (None, VipVerdict::None) => Some((Rule::D6, Subject::Vip(address))),
        (None, VipVerdict::Split) => Some((Rule::D18, Subject::Vip(address))),
        (None, VipVerdict::WrongHolder) => Some((Rule::V2, Subject::Vip(address))),
        (None, VipVerdict::Unknown) => Some((Rule::V3, Subject::Vip(address))),
        (None, VipVerdict::Ok | VipVerdict::NoStandby) => None,
    };
    let severity = if model.was_cut_once(&own) {
        Severity::Warning
    } else {
        Severity::Critical
    };
    let title = VipFact::PathFails {
        through: ClientEndpoint::Vip(address),
    };
    let finding = Finding::new(Rule::D19, severity, Subject::Vip(address), title)
        .evidence(comparison(failure, others))
        .follows(
            root.map(|(rule, subject)| Root::new(rule, subject))
                .or_else(|| by_member(model, &own, failure, now)),
        );
    Some(if culprit.is_none() {
        finding.causes(causes_at_vip(vip, failure))
    } else {
        finding
    })
}

fn causes_at_vip(vip: &VipView, failure: &SourceFailure) -> Vec<Cause> {
    let address = vip.address;
    let holder = match vip.holders.as_slice() {
        [] => "its holder".to_owned(),
        holders => and(holders),
    };
    let cause = if failure.kind == FailureKind::Refused {
        Cause::unexplained(VipFact::ConnectionRefused).then(format!(
            "compare the `bind` lines of HAProxy on {holder} with {address} and `amqp_port`"
        ))
    } else if failure.kind.suggests_host_dead() {
        Cause::unexplained(VipFact::ConnectionUnanswered).then(format!(
            "`ip neigh show {address}` here should name the MAC address of {holder}; if it does, \
             look at the firewalls"
        ))
    } else {
        Cause::unexplained(VipFact::NoHandshake)
    };
    vec![cause]
}

/// D20: no broker answers through this load balancer, but one does by another route.
fn at_balancer(model: &Model, host: &HostEntry, now: Moment) -> Option<Finding> {
    let name = &host.name;
    let own = CanaryPath::Balancer(name.clone());
    let failure = failure(model, &own, now)?;
    let others = answering(model, now);
    if others.is_empty() || (failure.kind == FailureKind::Refused && is_at_vip(model, host, now)) {
        return None;
    }
    let severity = if is_spared(model, name, now) || model.was_cut_once(&own) {
        Severity::Warning
    } else {
        Severity::Critical
    };
    let title = VipFact::PathFails {
        through: ClientEndpoint::Balancer(name.clone()),
    };
    let finding = Finding::new(Rule::D20, severity, Subject::Balancer(name.clone()), title)
        .evidence(comparison(failure, others));
    let root = balancer::fault(model, host, now).or_else(|| {
        let is_silent = model.liveness(name, now) == Liveness::Silent;
        host.node.as_ref().filter(|_| is_silent).map(Root::member)
    });
    Some(match root {
        Some(root) => finding.follows(root),
        None => finding
            .causes(cause_at_balancer(failure.kind))
            .follows(by_member(model, &own, failure, now)),
    })
}

/// The member that must have turned the canary away, though a load balancer still sends it clients.
fn by_member(
    model: &Model,
    way: &CanaryPath,
    failure: &SourceFailure,
    now: Moment,
) -> Option<Root> {
    let nodes = model.nodes(now).into_iter();
    let mut used = nodes.filter(|node| !node.known.served_by.is_empty());
    used.find_map(|node| {
        let is_closed = node.state.is_away() || node.draining == Some(true);
        if is_closed && model.was_cut_once(way) {
            return Some(Root::member(&node.name));
        }
        let is_stopped = failure.kind == FailureKind::Server
            && !vhost::down_on(model, &node.name, now).is_empty();
        is_stopped.then(|| vhost::root(&node.name))
    })
}

/// Whether HAProxy may be listening only on a VIP (`bind <VIP>:5671`). Its frontend is open on some
/// address, so a refusal on the host's own address proves nothing.
fn is_at_vip(model: &Model, host: &HostEntry, now: Moment) -> bool {
    let report = model.balancer(&host.name, now);
    let is_open = report.is_some_and(|report| {
        let backends = model.broker_backends(host, report).into_iter();
        let mut entrances = backends.flat_map(|backend| report.entrances(backend.name.raw()));
        entrances.any(|frontend| frontend.entrance() == Entrance::Open)
    });
    is_open && !model.inventory.vips.is_empty()
}

fn cause_at_balancer(kind: FailureKind) -> Option<Cause> {
    Some(if kind == FailureKind::Refused {
        Cause::unexplained(VipFact::ConnectionRefused)
            .then("compare its `bind` lines with `amqp_port`")
    } else if kind == FailureKind::Mute {
        Cause::unexplained(VipFact::ConnectionWaits)
    } else if kind == FailureKind::Lost {
        Cause::unexplained(VipFact::ConnectionClosed)
    } else if kind.suggests_host_dead() {
        Cause::unexplained(VipFact::ConnectionUnanswered)
    } else {
        return None;
    })
}

/// S6: the canary's own settings are wrong, which says nothing about clients.
fn unfit(model: &Model, now: Moment) -> Option<Finding> {
    let all: Vec<CanaryPath> = ways(model).map(|(way, _)| way).collect();
    let failures: Vec<&SourceFailure> = all
        .iter()
        .filter_map(|way| match model.greeting(way, now)? {
            Greeting::Unfit(failure) => Some(failure).filter(|it| !limit::is_reached(it)),
            Greeting::Served(_) | Greeting::Failed(_) => None,
        })
        .collect();
    if failures.is_empty() {
        return None;
    }
    let has = |kind| failures.iter().any(|failure| failure.kind == kind);
    let is_gone = |it: &&SourceFailure| {
        it.kind == FailureKind::Forbidden && it.message.as_str().ends_with(" not found")
    };
    let is_gone = failures.iter().any(is_gone);
    let title = if is_gone {
        VipFact::CanaryVhostMissing
    } else if has(FailureKind::Unauthorized) {
        VipFact::CanaryUnauthorized
    } else if has(FailureKind::Forbidden) {
        VipFact::CanaryForbidden
    } else if has(FailureKind::Tls) {
        VipFact::CanaryTlsFails
    } else {
        VipFact::CanarySecretUnread
    };
    // If no member is visible, report unknown instead of a warning, as the other checks do.
    let severity = if findings::is_blind(model, now) {
        Severity::Unknown
    } else {
        Severity::Warning
    };
    let mut finding =
        Finding::new(Rule::S6, severity, model.subject(), title).evidence(by_reason(&failures));
    if is_gone {
        finding
            .impact
            .push("if clients use it too, they cannot connect".to_owned());
        return Some(
            finding.step("correct the canary's `vhost`, or declare it again if it was deleted"),
        );
    }
    Some(finding.causes([SourceFact::CanaryMisconfigured {
        cluster: model.inventory.cluster.clone(),
    }]))
}

/// One line per failure reason, listing where it occurred.
fn by_reason(failures: &[&SourceFailure]) -> Vec<VipFact> {
    let mut reasons: BTreeMap<&str, Vec<Shown>> = BTreeMap::new();
    for SourceFailure { message, .. } in failures {
        let (_, reason) = message.place_and_words();
        reasons.entry(reason).or_default().push(message.clone());
    }
    reasons
        .into_values()
        .map(|messages| VipFact::HandshakeFailures { messages })
        .collect()
}

/// The failures, if no path leads to a broker and this machine is not to blame.
pub(super) fn outage(model: &Model, now: Moment) -> Option<Vec<VipFact>> {
    let tried: Vec<CanaryPath> = ways(model)
        .map(|(way, _)| way)
        .filter(|way| model.greeting(way, now).is_some())
        .collect();
    let failures: Vec<&SourceFailure> = tried
        .iter()
        .map(|way| failure(model, way, now))
        .collect::<Option<_>>()?;
    // A firewall may keep only this machine out; then other clients are connected.
    let was_accepted = failures.iter().any(|it| {
        matches!(
            it.kind,
            FailureKind::Lost | FailureKind::Mute | FailureKind::Malformed | FailureKind::Server
        )
    });
    let is_refused = failures.iter().all(|it| it.kind == FailureKind::Refused)
        && model.connection_count(now) == Some(0);
    // One answer of several is no verdict yet.
    let is_complete = tried.len() >= ways(model).count().min(2);
    (is_complete && (was_accepted || is_refused) && !failures.is_empty())
        .then(|| by_reason(&failures))
}

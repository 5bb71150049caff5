//! Owns the reasons why a server is out of use, or still in use, derived from HAProxy's check
//! result and the listeners that the brokers report. If none applies, it suggests what to check
//! next instead of guessing.

use super::Sight;
use super::repair::{HttpAnswer, http_answer};
use crate::causes::cause::Evidence;
use crate::facts::{Fact, HaproxyFact, MemberFact};
use crate::findings::finding::Finding;
use rmqtop_model::changes::span;
use rmqtop_model::haproxy::server_mapping::port_of;
use rmqtop_model::text::words::and;
use rmqtop_model::{
    ChangeKind, IntoTree, Model, Moment, NodeName, NodeState, NodeView, Reading, Response,
    ServerStatus, Shown, SourceKind,
};
use std::collections::BTreeSet;
use std::time::Duration;

/// Adds the causes, or the next check if there are none.
pub(super) fn explained(finding: Finding, causes: Vec<Fact>, next: &str) -> Finding {
    if causes.is_empty() {
        finding.evidence([Evidence::NoCause(next.into())])
    } else {
        finding.causes(causes)
    }
}

/// What to check if no cause is known.
pub(super) fn next(sights: &[Sight<'_>]) -> String {
    let hosts: BTreeSet<_> = sights.iter().map(|sight| sight.on).into_set();
    let places: BTreeSet<Shown> = sights.iter().map(place).into_set();
    format!(
        "connect from {} to {}, and compare the `server` line in haproxy.cfg",
        and(hosts),
        and(places)
    )
}

/// The address of a server.
fn place(sight: &Sight<'_>) -> Shown {
    let address = sight.server.address.as_ref();
    address.unwrap_or(&sight.server.name).clone()
}

/// The address that HAProxy checks.
fn checked_place(model: &Model, sight: &Sight<'_>) -> Shown {
    let place = place(sight);
    match model.check_port(sight.on, sight.backend, sight.server) {
        Some(port) => {
            let address = place.raw();
            let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
            Shown::new(&format!("{host}:{port}"))
        }
        None => place,
    }
}

/// Why HAProxy sends clients to a node that is not running.
pub(super) fn of_still_up(up: &[Sight<'_>]) -> Vec<Fact> {
    let on = |is: &dyn Fn(&Sight<'_>) -> bool| {
        let hosts = up.iter().filter(|sight| is(sight)).map(|sight| sight.on);
        let hosts: BTreeSet<_> = hosts.into_set();
        (!hosts.is_empty()).then(|| hosts.into_iter().cloned().collect())
    };
    let unchecked = on(&|sight| sight.server.status == ServerStatus::NoCheck);
    let failing = on(&|sight| matches!(sight.server.status, ServerStatus::Up(Some(_))));
    let passed =
        on(&|sight| sight.server.status == ServerStatus::Up(None) && code(sight) == Some("L4OK"));
    [
        unchecked.map(|hosts| HaproxyFact::Unchecked { hosts }),
        failing.map(|hosts| HaproxyFact::ChecksFailing { hosts }),
        passed.map(|hosts| HaproxyFact::CheckOnlyConnects { hosts }),
    ]
    .into_iter()
    .flatten()
    .map(Fact::from)
    .collect()
}

/// HAProxy's code for the result of the last check.
pub(super) fn code<'a>(sight: &Sight<'a>) -> Option<&'a str> {
    sight.server.check_status.as_ref().map(Shown::raw)
}

/// Whether its last check was refused.
pub(super) fn is_refused(sight: &Sight<'_>) -> bool {
    let text = sight.server.check_text.as_ref();
    code(sight) == Some("L4CON")
        && text.is_some_and(|it| it.as_str().to_lowercase().contains("refused"))
}

/// Why a server is DOWN.
pub(super) fn of_down(
    model: &Model,
    node: Option<&NodeView<'_>>,
    down: &[Sight<'_>],
    up: &[Sight<'_>],
) -> Vec<Fact> {
    if let Some(node) = node {
        if node.state.is_away() {
            let away = MemberFact::MemberAway {
                node: node.name.clone(),
                state: node.state,
            };
            return vec![away.into()];
        }
        if node.draining == Some(true) {
            let node = node.name.clone();
            return vec![MemberFact::MemberDrained { node }.into()];
        }
    }
    let mut causes = Vec::new();
    let other = up.iter().find(|seen| {
        let (own, elsewhere) = (down.first().map(place), place(seen));
        seen.server.address.is_some() && own.is_some_and(|own| own != elsewhere)
    });
    if let (Some(other), Some(first)) = (other, down.first().filter(|s| s.server.address.is_some()))
    {
        causes.push(HaproxyFact::AddressesDiffer {
            one: (place(first), first.on.clone()),
            other: (place(other), other.on.clone()),
        });
    }
    for sight in down {
        let cause = of_one(model, node, sight, up);
        causes.extend(cause.filter(|cause| !causes.contains(cause)));
    }
    causes.into_iter().map(Fact::from).collect()
}

/// The cause according to the last check of one load balancer. Codes: management guide 9.1, `check_status`.
fn of_one(
    model: &Model,
    node: Option<&NodeView<'_>>,
    sight: &Sight<'_>,
    up: &[Sight<'_>],
) -> Option<HaproxyFact> {
    let server = sight.server;
    let from = sight.on.clone();
    if server.status == ServerStatus::DownByAgent {
        return Some(HaproxyFact::AgentSaysDown { from });
    }
    if let Some(tracked) = server.tracks.clone() {
        return Some(HaproxyFact::TracksDownServer { tracked });
    }
    let said = server.check_text.clone().unwrap_or_default();
    let lower = said.as_str().to_lowercase();
    let to = checked_place(model, sight);
    if let Some(answer) = http_answer(sight) {
        return Some(match answer {
            HttpAnswer::RefusedLogin => HaproxyFact::CheckLoginRefused { said },
            HttpAnswer::NoSuchPath => HaproxyFact::CheckPathMissing { said },
            HttpAnswer::Unhealthy => HaproxyFact::CheckSaysUnhealthy { said },
        });
    }
    Some(match code(sight)? {
        _ if is_refused(sight) && to != place(sight) => HaproxyFact::CheckPortRefused { from, to },
        _ if is_refused(sight) => refused(model, node, sight, up),
        "L4CON" if lower.contains("route") || lower.contains("unreachable") => {
            HaproxyFact::CheckHasNoRoute { from, to }
        }
        "L4TOUT" => HaproxyFact::CheckTimesOut { from, to },
        code if code.starts_with("L6") => HaproxyFact::CheckHandshakeFails { from, to, said },
        code if code.starts_with("L7") => HaproxyFact::CheckGetsOtherAnswer { from, to, said },
        // HAProxy reports its own lack of sockets so, and also a peer that resets the connection.
        "SOCKERR" => HaproxyFact::CheckSocketError { from, said },
        _ => return None,
    })
}

/// Compares a refused connection with the listeners that the brokers report, and with the other load balancers.
fn refused(
    model: &Model,
    node: Option<&NodeView<'_>>,
    sight: &Sight<'_>,
    up: &[Sight<'_>],
) -> HaproxyFact {
    let from = sight.on.clone();
    let to = place(sight);
    let Some(node) = node.filter(|node| node.state == NodeState::Running) else {
        return HaproxyFact::CheckRefused { from, to };
    };
    let passed = up.iter().filter(|sight| code(sight) == Some("L4OK"));
    let others = Vec::from_iter(passed.map(|sight| sight.on.clone()).into_set());
    match (model.amqp_ports(&node.name), port_of(sight.server)) {
        (None, _) if model.listeners.contains_key(&node.name) => HaproxyFact::NoAmqpListener {
            node: node.name.clone(),
        },
        (Some(ports), Some(port)) if !ports.contains(&port) => HaproxyFact::WrongServerPort {
            port,
            node: node.name.clone(),
            listens: ports.into_iter().collect(),
        },
        _ if !others.is_empty() => HaproxyFact::CheckRefusedHere { from, to, others },
        _ if node.known.door == Response::Refused => HaproxyFact::AllPortsRefuse { from, to },
        _ => HaproxyFact::CheckRefused { from, to },
    }
}

/// Whether the node has answered since its checks failed. An older answer does not show that it runs.
pub(super) fn has_answered_since(
    model: &Model,
    node: Option<&NodeView<'_>>,
    down: &[Sight<'_>],
) -> bool {
    let status = node.and_then(|node| model.source(SourceKind::Management, &node.host?.name));
    let Some(answered) = status
        .filter(|status| status.failure.is_none())
        .and_then(|status| status.answered_at)
    else {
        return true;
    };
    // HAProxy counts whole seconds, so the change may be a second older.
    let answered = answered.later(Duration::from_secs(1));
    down.iter().any(|sight| changed_by(model, sight, answered))
}

/// Whether the node was asked since its server came up. An older failure does not show that it is still not running.
pub(super) fn was_asked_since(model: &Model, node: &NodeView<'_>, up: &[Sight<'_>]) -> bool {
    node.host
        .and_then(|host| model.source(SourceKind::Management, &host.name))
        .is_none_or(|status| {
            up.iter()
                .any(|sight| changed_by(model, sight, status.attempted_at))
        })
}

/// Whether the server already had its state at `moment`, or nothing says otherwise.
fn changed_by(model: &Model, sight: &Sight<'_>, moment: Moment) -> bool {
    let read_at = model.balancers.get(sight.on).and_then(Reading::seen_at);
    let lasted = sight.server.last_change_s.map(Duration::from_secs);
    read_at
        .zip(lasted)
        .is_none_or(|(read_at, lasted)| moment >= read_at.earlier(lasted))
}

/// For how long a member that runs has been back, or out of maintenance. Its last logged change may not show that yet.
pub(super) fn serving_for(model: &Model, node: &NodeName, now: Moment) -> Option<Duration> {
    let Some(change) = model
        .changes
        .of_member(node)
        .filter(|change| change.at >= model.changes.since())
    else {
        return model.is_back_for(node, now);
    };
    let has_left = change.kind.is_departure()
        || matches!(change.kind, ChangeKind::Maintenance { to: true, .. });
    Some(if has_left {
        Duration::ZERO
    } else {
        span::between(change.at, now.wall)
    })
}

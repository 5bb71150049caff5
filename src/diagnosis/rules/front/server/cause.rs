//! Owns the reasons why a server is out of use, or still in use, derived from HAProxy's check
//! result and the listeners that the brokers report. If none applies, it suggests what to check
//! next instead of guessing.

use super::Sight;
use super::repair::{HttpAnswer, http_answer};
use crate::causes::cause::{Cause, Evidence};
use crate::findings::finding::Finding;
use rmqtop_model::changes::span;
use rmqtop_model::haproxy::server_mapping::port_of;
use rmqtop_model::text::words::and;
use rmqtop_model::{
    ChangeKind, IntoTree, Model, Moment, NodeName, NodeState, NodeView, Reading, Response,
    ServerStatus, Shown, SourceKind, Switch,
};
use std::collections::BTreeSet;
use std::time::Duration;

/// Adds the causes, or the next check if there are none.
pub(super) fn explained(finding: Finding, causes: Vec<Cause>, next: &str) -> Finding {
    if causes.is_empty() {
        finding.evidence([Evidence::NoCause(next.into())])
    } else {
        finding.causes(causes)
    }
}

/// What to check if no cause is known.
pub(super) fn next(sights: &[Sight<'_>]) -> String {
    let hosts: BTreeSet<_> = sights.iter().map(|sight| sight.on).into_set();
    let places: BTreeSet<String> = sights.iter().map(place).into_set();
    format!(
        "connect from {} to {}, and compare the `server` line in haproxy.cfg",
        and(hosts),
        and(places)
    )
}

/// The address of a server.
fn place(sight: &Sight<'_>) -> String {
    let address = sight.server.address.as_ref();
    address.map_or_else(|| sight.server.name.to_string(), ToString::to_string)
}

/// The address that HAProxy checks.
fn checked_place(model: &Model, sight: &Sight<'_>) -> String {
    let place = place(sight);
    match model.check_port(sight.on, sight.backend, sight.server) {
        Some(port) => {
            let host = place.rsplit_once(':').map_or(place.as_str(), |(it, _)| it);
            format!("{host}:{port}")
        }
        None => place,
    }
}

/// Why HAProxy sends clients to a node that is not running.
pub(super) fn of_still_up(up: &[Sight<'_>]) -> Vec<String> {
    let on = |is: &dyn Fn(&Sight<'_>) -> bool| {
        let hosts = up.iter().filter(|sight| is(sight)).map(|sight| sight.on);
        let hosts: BTreeSet<_> = hosts.into_set();
        (!hosts.is_empty()).then(|| and(hosts))
    };
    let unchecked = on(&|sight| sight.server.status == ServerStatus::NoCheck);
    let failing = on(&|sight| matches!(sight.server.status, ServerStatus::Up(Some(_))));
    let passed =
        on(&|sight| sight.server.status == ServerStatus::Up(None) && code(sight) == Some("L4OK"));
    [
        unchecked.map(|hosts| format!("HAProxy on {hosts} does not check it (no `check`)")),
        failing.map(|hosts| {
            format!(
                "its checks on {hosts} are failing, but have not reached the limit yet (`fall`)"
            )
        }),
        passed.map(|hosts| {
            format!(
                "HAProxy on {hosts} checks only that the port accepts connections, and it still \
                 does; or the next check is due"
            )
        }),
    ]
    .into_iter()
    .flatten()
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
) -> Vec<Cause> {
    if let Some(node) = node {
        if node.state.is_away() {
            return vec![Cause::proved(
                SourceKind::Management,
                format!("{} is {}", node.name, node.state.words()),
            )];
        }
        if node.draining == Some(true) {
            return vec![Cause::proved(
                SourceKind::Management,
                "the node is drained (maintenance mode)",
            )];
        }
    }
    let mut causes: Vec<Cause> = Vec::new();
    let other = up.iter().find(|seen| {
        let (own, elsewhere) = (down.first().map(place), place(seen));
        seen.server.address.is_some() && own.is_some_and(|own| own != elsewhere)
    });
    if let (Some(other), Some(first)) = (other, down.first().filter(|s| s.server.address.is_some()))
    {
        causes.push(Cause::proved(
            SourceKind::Haproxy,
            format!(
                "the load balancers do not have the same configuration: {} on {}, {} on {}",
                place(first),
                first.on,
                place(other),
                other.on
            ),
        ));
    }
    for sight in down {
        let cause = of_one(model, node, sight, up);
        causes.extend(cause.filter(|cause| !causes.contains(cause)));
    }
    causes
}

/// The cause according to the last check of one load balancer. Codes: management guide 9.1,
/// `check_status`.
fn of_one(
    model: &Model,
    node: Option<&NodeView<'_>>,
    sight: &Sight<'_>,
    up: &[Sight<'_>],
) -> Option<Cause> {
    let (server, on) = (sight.server, sight.on);
    if server.status == ServerStatus::DownByAgent {
        return Some(checked(format!(
            "its agent reported it as down to HAProxy on {on}"
        )));
    }
    if let Some(tracked) = &server.tracks {
        return Some(checked(format!("it tracks {tracked}, which is DOWN there")));
    }
    let text = server.check_text.as_ref().map(Shown::as_str);
    let said = text.filter(|text| !text.is_empty());
    let said = said.map_or_else(String::new, |text| format!(": {text}"));
    let lower = text.unwrap_or_default().to_lowercase();
    let to = checked_place(model, sight);
    if let Some(answer) = http_answer(sight) {
        let what = match answer {
            HttpAnswer::RefusedLogin => "refuses the login of HAProxy's health check",
            HttpAnswer::NoSuchPath => "does not have the path that HAProxy's health check asks for",
            HttpAnswer::Unhealthy => "tells HAProxy's health check that the node is not healthy",
        };
        return Some(checked(format!("the management API {what}{said}")));
    }
    match code(sight)? {
        _ if is_refused(sight) && to != place(sight) => Some(checked(format!(
            "HAProxy on {on} checks {to}, not the port of its clients, and is refused there"
        ))),
        _ if is_refused(sight) => Some(refused(model, node, sight, up)),
        "L4CON" if lower.contains("route") || lower.contains("unreachable") => {
            Some(checked(format!("{on} has no route to {to}")))
        }
        "L4TOUT"
            if node.is_some_and(|node| {
                node.known.still_works() || node.known.host.as_ref() == Some(on)
            }) =>
        {
            Some(closed(
                model,
                sight,
                format!("{to} does not answer {on} in time"),
                "its host is overloaded, or a firewall there drops the packets",
            ))
        }
        "L4TOUT" => Some(closed(
            model,
            sight,
            format!("{to} does not answer {on}"),
            "the network path is cut, or a firewall drops the packets",
        )),
        code if code.starts_with("L6") => Some(checked(format!(
            "the TLS handshake from {on} with {to} fails{said}"
        ))),
        code if code.starts_with("L7") => Some(checked(format!(
            "{on} reaches {to}, but does not get the answer that haproxy.cfg expects{said}"
        ))),
        // HAProxy reports its own lack of sockets so, and also a peer that resets the connection.
        "SOCKERR" => Some(checked(format!(
            "the check from {on} ends in a socket error{said}"
        ))),
        _ => None,
    }
}

/// Explains a refused connection by comparing it with the listeners that the brokers report.
fn refused(
    model: &Model,
    node: Option<&NodeView<'_>>,
    sight: &Sight<'_>,
    up: &[Sight<'_>],
) -> Cause {
    let (to, on) = (place(sight), sight.on);
    let plain = format!("{to} refuses connections from {on}");
    let Some(node) = node.filter(|node| node.state == NodeState::Running) else {
        return checked(plain);
    };
    let has_others = model.listeners.contains_key(&node.name);
    let passed = up.iter().filter(|sight| code(sight) == Some("L4OK"));
    let passed: BTreeSet<_> = passed.map(|sight| sight.on).into_set();
    let is_shut = node.known.door == Response::Refused;
    match (model.amqp_ports(&node.name), port_of(sight.server)) {
        (None, _) if has_others => checked(format!("{} has no listener for AMQP", node.name)),
        (Some(ports), Some(port)) if !ports.contains(&port) => checked(format!(
            "haproxy.cfg sends clients to port {port}, and {} accepts AMQP on {}",
            node.name,
            and(ports)
        )),
        // A drained node would refuse every load balancer.
        _ if !passed.is_empty() => closed(
            model,
            sight,
            format!("{plain}, but not from {}", and(passed)),
            format!("a firewall rejects them, or haproxy.cfg on {on} names another host or port"),
        ),
        _ if is_shut && node.draining.is_none() => closed(
            model,
            sight,
            format!("{plain}, and its management port does too"),
            "the node is drained, which this release does not report, or its app failed to start (`rabbitmq-diagnostics check_running` tells)",
        ),
        _ if is_shut => closed(
            model,
            sight,
            format!("{plain}, and its management port does too"),
            "its listeners are suspended (`rabbitmqctl resume_listeners` opens them), or a firewall rejects both",
        ),
        (Some(_), Some(_)) if node.draining.is_none() => closed(
            model,
            sight,
            format!("{plain}, although the node reports a listener"),
            "the node is drained (this release does not report that), or a firewall rejects them",
        ),
        (Some(_), Some(_)) => closed(
            model,
            sight,
            format!("{plain}, although the node reports a listener"),
            "its listeners were just suspended, a firewall rejects them, or haproxy.cfg names another host",
        ),
        _ if node.draining.is_none() => closed(
            model,
            sight,
            plain,
            "the node may be drained, which this release does not report",
        ),
        _ => checked(plain),
    }
}

/// What the check itself reports.
fn checked(words: String) -> Cause {
    Cause::proved(SourceKind::Haproxy, words)
}

/// A failed connection shows only that the path is closed, not where.
fn closed(model: &Model, sight: &Sight<'_>, sign: String, guess: impl Into<String>) -> Cause {
    let (on, to) = (sight.on, checked_place(model, sight));
    Cause::suspected(
        sign,
        guess,
        format!("a manual connection from {on} to {to} succeeds"),
    )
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
    let has_left = matches!(
        change.kind,
        ChangeKind::Off(Switch::Member(_)) | ChangeKind::On(Switch::Maintenance(_))
    );
    Some(if has_left {
        Duration::ZERO
    } else {
        span::between(change.at, now.wall)
    })
}

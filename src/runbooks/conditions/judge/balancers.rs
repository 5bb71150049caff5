//! Owns the client-facing checks: how the load balancers treat a member, according to their statistics;
//! its connections; the VIP. A server that is down does not show what an administrator set.

use crate::conditions::question::BalancerServer;
use crate::prelude::*;
use crate::steps::rotation::{Seen, called, seen};
use jiff::Timestamp;
use rmqtop_commands::ServerState;
use rmqtop_forecast::outage::impact;
use rmqtop_model::{Liveness, ServerRow, ServerStatus};

/// The servers of `node` on one load balancer; empty if not all of them are known.
fn servers<'a>(
    model: &'a Model,
    node: &NodeName,
    on: &HostName,
    now: Moment,
) -> Vec<&'a ServerRow> {
    let host = model.inventory.host(on);
    let Some((host, report)) = host.zip(model.balancer(on, now)) else {
        return Vec::new();
    };
    let mut backends = model.broker_backends(host, report).into_iter();
    if backends.any(|backend| report.may_lack_servers(backend.name.raw())) {
        return Vec::new();
    }
    let servers = model.servers_of(node, host, report).into_iter();
    servers.map(|(_, server)| server).collect()
}

/// Holds if each of these load balancers sends clients to every server of `node`.
pub(crate) fn all_used(model: &Model, node: &NodeName, on: &[HostName], now: Moment) -> Judgement {
    let (mut not, mut gaps) = (Vec::new(), Vec::new());
    for name in on {
        let servers = servers(model, node, name, now);
        if servers.is_empty() {
            gaps.push(format!("HAProxy on {name} cannot be queried about {node}"));
        }
        let other = servers.iter().filter(|server| !server.takes_clients());
        not.extend(other.map(|server| format!("{} is {} on {name}", server.name, server.state())));
    }
    let holds = format!("HAProxy on {} sends clients to {node}", and(on));
    Judgement::weighed(&not, &gaps, holds)
}

/// Holds if a proxy has checked a server of `node`, after `since`, and sends it clients. Until its first
/// check every server counts as up, and for a moment after a reload the old process still answers.
pub(crate) fn checked(
    model: &Model,
    node: &NodeName,
    on: &HostName,
    proxy: &str,
    since: Option<Timestamp>,
    now: Moment,
) -> Judgement {
    let Some(report) = model.balancer(on, now) else {
        return unknown(format!("HAProxy on {on} cannot be queried"));
    };
    let servers = report.backend(proxy).map_or(&[][..], |it| &it.servers);
    let is_behind = |server: &&ServerRow| {
        let found = model.member_behind(on, server);
        found.is_some_and(|(found, _)| found == node)
    };
    let is_new = |server: &ServerRow| {
        let ages = since.zip(server.last_change_s);
        ages.is_none_or(|(since, age)| {
            let age = i64::try_from(age).unwrap_or(i64::MAX);
            now.wall.as_second().saturating_sub(age) >= since.as_second()
        })
    };
    let mut states = Vec::new();
    for server in servers.iter().filter(is_behind) {
        let is_up = matches!(
            server.status,
            ServerStatus::Up(None) | ServerStatus::NoCheck
        );
        if is_up && is_new(server) {
            return yes(format!("{proxy} on {on} sends clients to {node}"));
        }
        let (name, state) = (&server.name, server.state());
        let open = matches!(server.status, ServerStatus::Up(_)).then_some(", not checked yet");
        states.push(format!(
            "{name} is {state} on {on}{}",
            open.unwrap_or_default()
        ));
    }
    if states.is_empty() {
        states.push(format!("{proxy} on {on} shows no server for {node}"));
    }
    no(states)
}

/// Whether a server should get clients.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Admission {
    /// The server gets clients.
    Used,
    /// The server gets no new clients.
    Spared,
    /// The server gets no clients until its checks succeed.
    Down,
}

/// Holds if one server is in the wanted state. It is looked up by the names that were sent to
/// HAProxy; the plan has already matched it to a node.
pub(crate) fn row(
    model: &Model,
    node: &NodeName,
    row: &BalancerServer,
    now: Moment,
    usage: Admission,
) -> Judgement {
    let on = &row.on;
    let Some(server) = found(model, row, now) else {
        return unknown(format!("HAProxy on {on} cannot be queried about {node}"));
    };
    let (is_so, sends) = match usage {
        Admission::Used => (server.takes_clients(), format!("clients to {node}")),
        Admission::Spared => {
            let is_so = server.status.is_set_aside();
            (is_so, format!("no new clients to {node}"))
        }
        Admission::Down => {
            let sends = format!("no clients to {node} until its checks succeed");
            (server.status.is_down(), sends)
        }
    };
    if is_so {
        yes(format!("HAProxy on {on} sends {sends}"))
    } else {
        no(format!("{} is {} on {on}", server.name, server.state()))
    }
}

fn found<'m>(model: &'m Model, row: &BalancerServer, now: Moment) -> Option<&'m ServerRow> {
    let report = model.balancer(&row.on, now)?;
    let mut servers = report.backend(row.backend.as_str())?.servers.iter();
    servers.find(|server| server.name.raw() == row.server.as_str())
}

/// Holds if one server is in exactly the requested admin state. While its checks fail, HAProxy does not
/// show whether it would be drained.
pub(crate) fn is_set(
    model: &Model,
    row: &BalancerServer,
    wanted: ServerState,
    now: Moment,
) -> Judgement {
    let on = &row.on;
    let Some(server) = found(model, row, now) else {
        return unknown(format!("HAProxy on {on} cannot be queried about {row}"));
    };
    let words = match wanted {
        ServerState::Weight(_) => {
            let weight = server
                .weight
                .map_or_else(|| "?".to_owned(), |it| it.to_string());
            format!("{row} has weight {weight} on {on}")
        }
        ServerState::Ready | ServerState::Drain | ServerState::Maint => {
            format!("{row} is {} on {on}", server.state())
        }
    };
    so(fits(server, wanted), words)
}

/// Holds if one server gets no new clients, because it is taken out or down.
pub(crate) fn is_idle(model: &Model, row: &BalancerServer, now: Moment) -> Judgement {
    let on = &row.on;
    let Some(server) = found(model, row, now) else {
        return unknown(format!("HAProxy on {on} cannot be queried about {row}"));
    };
    let is_idle = server.status.is_set_aside() || server.status.is_down();
    so(is_idle, format!("{row} is {} on {on}", server.state()))
}

/// Holds if none of these servers has a session left; otherwise says how many each has.
pub(crate) fn sessions_over(model: &Model, rows: &[BalancerServer], now: Moment) -> Judgement {
    let (mut left, mut gaps) = (Vec::new(), Vec::new());
    for row in rows {
        let on = &row.on;
        match found(model, row, now).and_then(|server| server.sessions) {
            Some(0) => {}
            Some(some) => left.push(format!("{} of {row} left on {on}", count(some, "session"))),
            None => gaps.push(format!("HAProxy on {on} cannot be queried about {row}")),
        }
    }
    Judgement::weighed(&left, &gaps, "no session is left".to_owned())
}

/// The sessions to the brokers on these load balancers; `None` if one of them does not answer.
pub(crate) fn sessions(model: &Model, on: &[HostName], now: Moment) -> Option<u64> {
    let of =
        |host| Some(model.sessions_on(model.inventory.host(host)?, model.balancer(host, now)?));
    on.iter().map(of).sum()
}

/// Holds if these load balancers have at least this many sessions together.
pub(crate) fn sessions_back(
    model: &Model,
    on: &[HostName],
    at_least: u64,
    now: Moment,
) -> Judgement {
    match sessions(model, on, now) {
        Some(some) => so(
            some >= at_least,
            format!("{some} of {at_least} sessions are on {}", and(on)),
        ),
        None => unknown(format!("HAProxy on {} cannot be queried", and(on))),
    }
}

/// Whether a server is in the wanted admin state.
pub(crate) fn fits(server: &ServerRow, wanted: ServerState) -> bool {
    let status = &server.status;
    match wanted {
        ServerState::Ready => !status.is_set_aside(),
        ServerState::Drain => matches!(status, ServerStatus::Drain(_) | ServerStatus::DrainByAgent),
        ServerState::Maint => *status == ServerStatus::Maint,
        ServerState::Weight(weight) => server.weight == Some(u64::from(weight)),
    }
}

/// Whether every load balancer that has one of `rows` keeps another server for new clients.
pub(crate) fn without(model: &Model, rows: &[BalancerServer], now: Moment) -> Judgement {
    let answers = rows.iter().map(|row| {
        let on = &row.on;
        let backend = model
            .balancer(on, now)
            .and_then(|report| report.backend(row.backend.as_str()));
        let Some(backend) = backend else {
            return unknown(format!(
                "whether another server takes clients on {on} is not known"
            ));
        };
        let is_meant = |server: &ServerRow| {
            let mut same = rows
                .iter()
                .filter(|it| it.on == *on && it.backend == row.backend);
            same.any(|it| it.server.as_str() == server.name.raw())
        };
        let mut others = backend.servers.iter().filter(|server| !is_meant(server));
        let serves = |server: &ServerRow| {
            let behind = model.member_behind(on, server);
            server.takes_clients() && behind.is_none_or(|(node, _)| !model.is_outsider(node, now))
        };
        if others.any(serves) {
            yes(format!("HAProxy on {on} has another server for clients"))
        } else {
            no(format!("on {on} no other server takes clients")).instead(aiming(
                model,
                "bring another server up on that load balancer first",
            ))
        }
    });
    Judgement::gravest(answers)
}

/// The load balancers that answer, and have no server for clients already. No stop makes that worse.
pub(crate) fn emptied(model: &Model, now: Moment) -> Vec<&HostName> {
    let hosts = model.inventory.balancers().map(|(host, _)| &host.name);
    let is_empty = |host: &&HostName| {
        model.balancer(host, now).is_some()
            && !model.known_servers(host).is_empty()
            && !model.reaches_a_broker(host)
    };
    hosts.filter(is_empty).collect()
}

/// `others` for every load balancer that serves now. The others only warn: the plan may be their repair.
pub(crate) fn spare(
    Target {
        model, node, now, ..
    }: Target<'_>,
) -> Judgement {
    let empty = emptied(model, now);
    let hosts = model.inventory.balancers().map(|(host, _)| &host.name);
    let on: Vec<HostName> = hosts
        .filter(|host| !empty.contains(host))
        .cloned()
        .collect();
    let answer = others(model, node, &on, now);
    if empty.is_empty() {
        return answer;
    }
    Judgement::gravest([
        answer,
        warning(format!(
            "HAProxy on {} has no server for clients",
            and(empty)
        )),
    ])
}

/// Whether clients have another server on each of these load balancers while `node` is down.
pub(crate) fn others(model: &Model, node: &NodeName, on: &[HostName], now: Moment) -> Judgement {
    if on.is_empty() {
        return moot("no load balancer is declared");
    }
    if model.running_without(node, now).1 <= 1 {
        return warning(format!(
            "{node} is the only member: clients have no other server meanwhile"
        ));
    }
    let (mut last, mut unasked) = impact::last_server_on(model, node, now);
    last.retain(|host| on.contains(host));
    unasked.retain(|host| on.contains(host));
    let gap = format!(
        "whether another server takes clients on {} is not known",
        and(&unasked)
    );
    if !last.is_empty() {
        let mut evidence = vec![format!(
            "on {} only the server of {node} takes clients",
            and(last)
        )];
        evidence.extend((!unasked.is_empty()).then_some(gap));
        return no(evidence).instead(aiming(
            model,
            "bring another server up on that load balancer first",
        ));
    }
    if unasked.is_empty() {
        return yes(on
            .iter()
            .map(|host| format!("HAProxy on {host} has another server for clients"))
            .collect::<Vec<_>>());
    }
    // A load balancer whose host is gone sends no clients.
    let mut silent = unasked
        .iter()
        .map(|host| model.liveness(host, now) == Liveness::Silent);
    if unasked.len() < on.len() && silent.all(|is_silent| is_silent) {
        return warning(format!(
            "{gap}: the host does not answer, and another load balancer serves"
        ));
    }
    unknown(gap)
}

pub(crate) fn connections(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    match model.connections_of(target.node, now) {
        Some(0) => yes("none"),
        Some(here) => no(format!("{} would be closed", count(here, "connection"))),
        None => unknown("the number of connections that would be closed is not known"),
    }
}

pub(crate) fn vip(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    let vips = model.vips(now);
    if vips.is_empty() {
        return moot("no VIP is declared");
    }
    let host = &target.host.name;
    let speaker = model.inventory.speaker(host);
    let (mut held, mut elsewhere) = (Vec::new(), Vec::new());
    for vip in &vips {
        let address = vip.address;
        if vip.is_held_on(host, &model.inventory) {
            held.push(format!(
                "{host} holds {address}; HAProxy and keepalived are left alone, so it should stay there"
            ));
        } else if vip.holders.is_empty() && vip.unknown.contains(speaker) {
            held.push(format!("whether {host} holds {address} is not known"));
        }
        elsewhere.extend(
            vip.holders
                .iter()
                .map(|holder| format!("{holder} holds {address}")),
        );
    }
    let is_away = held.is_empty();
    so(is_away, if is_away { elsewhere } else { held })
}

/// Whether HAProxy accepts the command that drains a member before it stops.
pub(crate) fn drainable(target: Target<'_>) -> Judgement {
    let seen = seen(target);
    if seen.is_empty() {
        return moot("no load balancer is declared");
    }
    let (mut good, mut bad) = (Vec::new(), Vec::new());
    for (on, seen) in seen {
        match seen {
            Seen::Server(known, _) if known.server.status.is_down() && !target.is_running() => {
                good.push(format!("{} is DOWN on {on} already", called(target.model, known)));
            }
            Seen::Server(known, _) if !known.server.takes_clients() => bad.push(format!(
                "{} is {} on {on}: it stays that way",
                called(target.model, known),
                known.server.state()
            )),
            Seen::Server(_, Ok(set)) => good.push(format!("{on} accepts commands on {}", set.via)),
            Seen::Server(_, Err(why)) => bad.push(format!(
                "HAProxy on {on} cannot drain the member ({why}): until its checks find it down, new clients sent there are refused"
            )),
            Seen::Missing => bad.push(format!(
                "HAProxy on {on} has no server for {}: it stays that way",
                target.node
            )),
            Seen::Nothing(why) => bad.push(why),
        }
    }
    // Several servers of one member share a socket, and the reason.
    good.dedup();
    bad.dedup();
    if bad.is_empty() { yes(good) } else { no(bad) }
}

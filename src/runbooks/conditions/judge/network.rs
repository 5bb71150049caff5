//! Judges the network of new hosts: their firewalls, their listeners, and whether they reach each other.

use super::joining;
use crate::prelude::*;
use rmqtop_model::{FirewallReport, FirewallTraffic, Opening};
use std::collections::BTreeMap;
use std::net::SocketAddr;

/// The openings, grouped by who may use them.
pub(crate) fn describe<'a>(openings: impl IntoIterator<Item = &'a Opening>) -> String {
    let mut sources: BTreeMap<FirewallTraffic, Vec<String>> = BTreeMap::new();
    for Opening { traffic, from } in openings {
        let from = from.map_or_else(|| "anywhere".to_owned(), |it| it.to_string());
        sources.entry(*traffic).or_default().push(from);
    }
    let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (traffic, from) in sources {
        groups.entry(and(from)).or_default().push(match traffic {
            FirewallTraffic::Tcp(..) => format!("TCP {traffic}"),
            FirewallTraffic::Vrrp => "IP protocol 112 (VRRP)".to_owned(),
        });
    }
    let groups = groups
        .iter()
        .map(|(from, what)| format!("{} from {from}", and(what)));
    groups.collect::<Vec<_>>().join("; ")
}

pub(crate) fn report<'m>(
    model: &'m Model,
    on: &HostName,
    now: Moment,
) -> Result<&'m FirewallReport, String> {
    let report = Model::report(&model.firewalls, on, SourceKind::Firewall, now);
    report.map_err(|why| format!("the firewall of {on} is not known: {why}"))
}

/// Whether a zone has a rule for each of these openings.
pub(crate) fn is_open(
    model: &Model,
    on: &HostName,
    zone: &str,
    openings: &[Opening],
    now: Moment,
) -> Result<Judgement, String> {
    let zones = &report(model, on, now)?.zones;
    let Some(zone) = zones.iter().find(|it| it.name == zone) else {
        return Ok(no(format!("the firewall of {on} no longer has {zone}")));
    };
    let lacks: Vec<&Opening> = openings.iter().filter(|it| zone.lacks(it)).collect();
    Ok(if lacks.is_empty() {
        yes(format!("{on} lets in {}", describe(openings)))
    } else {
        no(format!("{on} has no rule for {}", describe(lacks)))
    })
}

/// Whether the hosts of all these brokers reach each other.
pub(crate) fn met(model: &Model, nodes: &[NodeName], now: Moment) -> Judgement {
    if nodes.len() < 2 {
        return moot("there is only one broker");
    }
    let pairs = nodes.iter().flat_map(|by| {
        let others = nodes.iter().filter(move |of| *of != by);
        others.map(move |of| (by, of))
    });
    let answer = joining::reached(model, pairs, now);
    if answer.verdict == Verdict::Passed {
        yes("the hosts of all brokers reach each other")
    } else {
        answer
    }
}

/// Whether a port is open at this address, and not at all addresses of the host.
pub(crate) fn listens_only_at(
    model: &Model,
    on: &HostName,
    at: SocketAddr,
    now: Moment,
) -> Judgement {
    let Some(sockets) = model.service(on, now).and_then(|it| it.listening.as_ref()) else {
        return unknown(format!("the listening sockets of {on} are not known"));
    };
    let port = at.port();
    if sockets
        .iter()
        .any(|it| it.port() == port && it.ip().is_unspecified())
    {
        return no(format!(
            "{on} listens on port {port} at every address: clients can bypass HAProxy"
        ));
    }
    let is_there = sockets.contains(&at);
    let not = if is_there {
        "listens"
    } else {
        "does not listen"
    };
    so(is_there, format!("{on} {not} at {at}"))
}

//! Owns which host a member runs on, and the entry that it gets.

use super::{Away, own_address, stranger, with_programs};
use crate::discover::found::FoundHost;
use crate::discover::host::{self, BrokerFacts, HostFacts};
use crate::discover::target::{Destination, short};
use futures_util::future::join_all;
use rmqtop_model::{HostName, IntoTree, NodeName, Ordered};
use std::collections::BTreeSet;
use std::path::PathBuf;

/// Queries the hosts of the members that are on none of `hosts`, and adds them.
pub(super) async fn ask_members(
    hosts: &mut Vec<HostFacts>,
    broker: &BrokerFacts,
    template: &Destination,
    ssh_config: Option<&PathBuf>,
) -> Away {
    let members = broker.members.iter();
    let missing: Vec<&NodeName> = members.filter(|it| host_of(it, hosts).is_none()).collect();
    let names: BTreeSet<&str> = missing.iter().map(|node| node.host_part()).into_set();
    let ways = |name: &str| template.siblings(name, broker.addresses.get(name).copied());
    let asked = names
        .iter()
        .map(|name| host::ask_any(ways(name), name, ssh_config));
    let mut away = Away::new();
    for (name, answer) in names.iter().zip(join_all(asked).await) {
        match answer {
            Ok(facts) => hosts.push(facts),
            Err(error) => {
                let tried = ways(name).first().map(ToString::to_string);
                let why = (tried.unwrap_or_default(), error.to_string());
                let there = missing.iter().filter(|node| node.host_part() == *name);
                away.extend(there.map(|node| ((*node).clone(), why.clone())));
            }
        }
    }
    away
}

/// The host on which the node answered, or else the one that has its name.
fn host_of<'a>(node: &NodeName, hosts: &'a [HostFacts]) -> Option<&'a HostFacts> {
    let name = node.host_part();
    let is_named = |host: &&HostFacts| {
        short(name) == host.who.name || host.who.host_parts().iter().any(|own| own == name)
    };
    let answered = hosts.iter().find(|host| host.broker(node).is_some());
    answered.or_else(|| hosts.iter().find(is_named))
}

/// One host for each member, then the hosts without a broker.
pub(super) fn machines(
    hosts: &[HostFacts],
    broker: &BrokerFacts,
    away: &Away,
    port: Option<u16>,
    gaps: &mut Vec<String>,
) -> Vec<FoundHost> {
    let unit = |node: &NodeName| host_of(node, hosts)?.unit_of(node);
    let mut members: Vec<&NodeName> = broker.members.iter().collect();
    // An entry that names no unit stands for the default one, which may be another node's.
    members.order_by_key(|node| {
        let mut twins = broker.members.iter();
        unit(node).is_none()
            && twins.any(|it| it.host_part() == node.host_part() && unit(it).is_some())
    });
    let mut all: Vec<FoundHost> = Vec::new();
    for node in members {
        let host = member(node, hosts, broker, away, port);
        let Some(first) = all.iter().find(|known| known.name == host.name) else {
            all.push(host);
            continue;
        };
        let name = first.name.clone();
        let is_shared = |own: &&str| first.node.as_ref().and_then(unit) == Some(*own);
        let own = unit(node).filter(|own| !is_shared(own));
        match own.and_then(|unit| twin(host, first, unit)) {
            Some(twin) => all.push(twin),
            None => gaps.push(format!(
                "{node} is another broker on the machine {name}: add it by hand, as a host with the \
                 same address and its own name, port and services (rmqtop init --example)"
            )),
        }
    }
    let homes = broker.members.iter().filter_map(|it| host_of(it, hosts));
    let homes: Vec<&str> = homes.map(|it| it.who.name.as_str()).collect();
    for facts in hosts
        .iter()
        .filter(|it| !homes.contains(&it.who.name.as_str()))
    {
        let host = with_programs(facts, broker, own_address(facts));
        if host.balancer.is_some() || host.keepalived {
            all.push(host);
        } else {
            gaps.push(stranger(facts));
        }
    }
    all
}

/// The entry of a further node on the machine of `first`, if it has a management port of its own.
/// HAProxy and keepalived stay with `first`.
fn twin(host: FoundHost, first: &FoundHost, unit: &str) -> Option<FoundHost> {
    let name = format!("{}-{}", first.name, host.node.as_ref()?.name_part());
    let is_valid = HostName::parse(&name).is_ok() && host.port != first.port;
    is_valid.then(|| FoundHost {
        name,
        balancer: None,
        keepalived: false,
        services: vec![("broker", unit.to_owned())],
        containers: Vec::new(),
        install: Vec::new(),
        ..host
    })
}

fn member(
    node: &NodeName,
    hosts: &[HostFacts],
    broker: &BrokerFacts,
    away: &Away,
    port: Option<u16>,
) -> FoundHost {
    let name = node.host_part();
    let address = broker.addresses.get(name).map(ToString::to_string);
    let Some(facts) = host_of(node, hosts) else {
        return FoundHost {
            name: short(name).to_owned(),
            address: address.unwrap_or_else(|| name.to_owned()),
            unreached: away.get(node).cloned(),
            node: Some(node.clone()),
            ..FoundHost::default()
        };
    };
    // A container with a name of its own resolves that to an address in the engine's network.
    let inside = facts.who.inside.as_deref();
    let is_inner = *node == broker.node && inside == Some(name) && short(name) != facts.who.name;
    let address = address.filter(|_| !is_inner);
    let mut found = with_programs(facts, broker, address.unwrap_or_else(|| own_address(facts)));
    found.node = Some(node.clone());
    let own = facts.broker(node).and_then(|it| it.api);
    found.port = own.map(|(_, own)| own).filter(|own| Some(*own) != port);
    if let Some(unit) = facts.unit_of(node).filter(|_| facts.who.brokers.len() > 1) {
        found.services.retain(|(key, _)| *key != "broker");
        found.services.insert(0, ("broker", unit.to_owned()));
    }
    found
}

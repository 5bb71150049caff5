//! A member as a `server` line of HAProxy: its name, address and port.

use crate::prelude::*;
use crate::steps::deploy::forbidden;
use crate::templates::haproxy::BackendMember;
use rmqtop_model::{KnownServer, SettingsReport};
use std::net::IpAddr;

/// A node, as a server of the load balancer on `on`.
pub(crate) fn member(
    asked: Asked<'_>,
    on: &HostEntry,
    host: &HostEntry,
    node: &NodeName,
) -> Result<BackendMember, Refusal> {
    let model = asked.model;
    let port = amqp_port(asked, node);
    if port.is_none() && model.amqp_ports(node).is_some() {
        let answer = no(format!("{node} accepts AMQP only over TLS"));
        return Err(forbidden(asked, answer.instead("write that proxy by hand")));
    }
    let port = port.unwrap_or(5672);
    let is_own = |known: &&KnownServer<'_>| {
        let address = known.server.address.as_ref();
        let fits = address.is_none_or(|it| it.raw().ends_with(&format!(":{port}")));
        let found = model.member_behind(known.on, known.server);
        fits && found.is_some_and(|(found, _)| found == node)
    };
    let known = model.known_servers(&on.name);
    let known = known.iter().filter(is_own);
    let names = [host.name.as_str(), node.host_part(), &host.address];
    let addresses = host.addresses.iter().map(ToString::to_string);
    let hosts = names.map(str::to_owned).into_iter().chain(addresses);
    let is_far = |name: &String| !is_loopback(name);
    let address = Some(&host.address).filter(|it| is_far(it));
    Ok(BackendMember {
        name: host.name.to_string(),
        // Other hosts cannot use `localhost` or a loopback address.
        address: address.map_or_else(|| node.host_part().to_owned(), Clone::clone),
        port,
        is_out: model.is_member(node, asked.now) == Some(false),
        hosts: hosts.filter(is_far).collect(),
        known_as: known
            .map(|known| known.server.name.raw().to_owned())
            .collect(),
    })
}

/// Where a node accepts AMQP without TLS, if the configuration, the node or its settings say so.
pub(crate) fn amqp_port(asked: Asked<'_>, node: &NodeName) -> Option<u16> {
    let mut listeners = asked.model.listeners.get(node).into_iter().flatten();
    if let Some(port) = asked.model.inventory.blueprint.broker_port {
        // A broker in a container may report a different port from the one that others connect to.
        let is_encrypted = listeners.any(|it| it.port == port && it.protocol.raw() == "amqp/ssl");
        return (!is_encrypted).then_some(port);
    }
    // 3.10 still lists some listeners of a stopped app, but none for AMQP.
    if asked.model.amqp_ports(node).is_none() {
        return settings(asked, node)?.amqp_port;
    }
    let plain = listeners.find(|it| it.protocol.raw() == "amqp");
    plain.map(|listener| listener.port)
}

pub(crate) fn is_loopback(name: &str) -> bool {
    name == "localhost" || name.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

/// The settings of a node. Only they tell its ports while no API lists it.
pub(crate) fn settings<'a>(asked: Asked<'a>, node: &NodeName) -> Option<&'a SettingsReport> {
    let (host, _) = asked.model.inventory.nodes().find(|(_, it)| *it == node)?;
    asked.model.settings.get(&host.name)?.last()
}

//! Owns name resolution: a host that cannot resolve the others gets them in its /etc/hosts.

use super::broker::Broker;
use crate::prelude::*;
use crate::steps::deploy::{self, file, forbidden};
use crate::templates::hosts;
use rmqtop_model::{ConfigKind, Stamp};
use std::net::IpAddr;

/// If a host cannot resolve the others, adds them to its /etc/hosts.
pub(super) fn steps(asked: Asked<'_>, brokers: &[Broker<'_>]) -> Result<Vec<Step>, Refusal> {
    let stamp = Stamp::new(asked.now.wall);
    let (mut steps, mut table) = (Vec::new(), Vec::new());
    for broker in brokers {
        let address = broker.host.addresses.first().filter(|it| !it.is_loopback());
        table.extend(address.map(|it: &IpAddr| (*it, broker.node.host_part().to_owned())));
    }
    for broker in brokers {
        let (model, on) = (asked.model, &broker.host.name);
        let Some(known) = Model::current(&model.names, on, SourceKind::Names, asked.now) else {
            continue;
        };
        // A name may resolve to another address on purpose.
        let lacks = |other: &Broker<'_>| {
            let name = other.node.host_part();
            other.node != broker.node && !known.found.iter().any(|(found, _)| found.raw() == name)
        };
        if !brokers.iter().any(lacks) {
            continue;
        }
        if table.len() < brokers.len() {
            let why =
                "a host name does not resolve, and the configuration has no IP address for it";
            return Err(forbidden(asked, no(why).instead("give its `address`")));
        }
        let content = file(asked, broker.host, ConfigKind::Hosts)?;
        if content
            .lines
            .iter()
            .any(|line| line.contains("manage_etc_hosts"))
        {
            let words = format!(
                "cloud-init rewrites /etc/hosts of {} at each boot",
                broker.host.name
            );
            let instead = "set `manage_etc_hosts: false` there, or name the hosts in DNS";
            return Err(forbidden(asked, no(words).instead(instead)));
        }
        let edit = hosts::edit(&content.lines, &asked.model.inventory.cluster, &table);
        let write =
            |edit| deploy::write(&broker.host.name, ConfigKind::Hosts, content, &edit, &stamp);
        steps.extend(edit.map(write));
    }
    Ok(steps)
}

//! Owns whether one host could hold a virtual address now, and what prevents it.

use super::vrrp::{Daemon, InterfaceState, VrrpInstance, VrrpReport};
use crate::cluster::node::Liveness;
use crate::hosts::services::AddressFlaw;
use crate::inventory::HostEntry;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
use crate::text::Shown;
use std::net::IpAddr;

/// Whether a host could hold a virtual address now, from worst to best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outlook {
    /// Something prevents a takeover.
    Unable,
    /// The outlook is unknown.
    Unknown,
    /// No known obstacle prevents it.
    Ready,
}

impl Model {
    /// Whether `host` could hold `address` now, and why.
    pub fn outlook(&self, host: &HostEntry, address: IpAddr, now: Moment) -> (Outlook, String) {
        let name = &host.name;
        if self.liveness(name, now) == Liveness::Silent {
            return self.of_silent(host, now);
        }
        let Some(report) = self.keepalived(name, now) else {
            let why = format!("whether keepalived runs on {name} is not known");
            return (Outlook::Unknown, why);
        };
        let daemon = &report.daemon;
        match daemon {
            Daemon::Frozen
            | Daemon::Starting
            | Daemon::Stopping
            | Daemon::Inactive
            | Daemon::Failed => {
                return (Outlook::Unable, daemon.on(name));
            }
            Daemon::NotFound => {
                let service = &host.services.keepalived;
                let noun = host.services.noun_of(service);
                let why = format!(
                    "keepalived is not found on {name}: no {noun} `{service}`, no process of that name"
                );
                return (Outlook::Unknown, why);
            }
            Daemon::Other(word) => {
                let keeper = host.services.keeper_of(&host.services.keepalived);
                let why = format!("{keeper} reports keepalived on {name} as `{word}`");
                return (Outlook::Unknown, why);
            }
            Daemon::Active | Daemon::ByHand => {}
        }
        if let Some(why) = self.obstacle(name, report, address) {
            return (Outlook::Unable, why);
        }
        match self.address(name, now) {
            None => (
                Outlook::Unknown,
                format!("whether {name} holds it too is not known"),
            ),
            Some(_) => (Outlook::Ready, daemon.on(name)),
        }
    }

    /// Whether the machine of `host` could take over any of the VIPs.
    pub fn readiness(&self, host: &HostName, now: Moment) -> Outlook {
        let speaker = self.inventory.speaker(host);
        let Some(entry) = self.inventory.vrrp_hosts().find(|it| it.name == *speaker) else {
            return Outlook::Unknown;
        };
        let vips = self.inventory.vips.iter();
        let best = vips.map(|vip| self.outlook(entry, *vip, now).0).max();
        best.unwrap_or(Outlook::Unknown)
    }

    /// A host that does not answer from here may be healthy: it only counts as unable if its peers miss
    /// it too.
    fn of_silent(&self, host: &HostEntry, now: Moment) -> (Outlook, String) {
        let name = &host.name;
        let mut nodes = self.inventory.nodes();
        let node = nodes.find(|(entry, _)| entry.machine == host.machine);
        let peers = node.and_then(|(_, node)| {
            let known = self.node(node, now).known;
            let denied = known.is_denied().then_some("do not see it either");
            denied.or(known.peers_wait.then_some("are waiting for it"))
        });
        if let Some(peers) = peers {
            let why = format!("{name} does not answer, and its peers {peers}: it cannot take over");
            (Outlook::Unable, why)
        } else {
            let why = format!(
                "{name} does not answer from here: whether it could take over is not known"
            );
            (Outlook::Unknown, why)
        }
    }

    /// What prevents a running keepalived from holding the address.
    fn obstacle(&self, host: &HostName, report: &VrrpReport, address: IpAddr) -> Option<String> {
        let config = report.config.as_ref().ok()?;
        let listed = self
            .addresses
            .get(host)
            .and_then(|reading| reading.last()?.holding(address)?.flaw());
        if listed == Some(AddressFlaw::DadFailed) {
            let words = AddressFlaw::DadFailed.words();
            return Some(format!("on {host} the address is {words}"));
        }
        let Some(instance) = config.holding(address) else {
            return config
                .gaps
                .is_empty()
                .then(|| format!("no VRRP instance on {host} has {address}"));
        };
        let by_link = instance
            .interface
            .as_ref()
            .and_then(|interface| Self::link_fault(host, report, instance, interface));
        by_link.or_else(|| {
            let why = report.logged(instance).fault(instance)?;
            Some(format!("{} is in FAULT on {host}{why}", instance.name))
        })
    }

    /// Why the instance cannot run on its interface.
    fn link_fault(
        host: &HostName,
        report: &VrrpReport,
        instance: &VrrpInstance,
        interface: &Shown,
    ) -> Option<String> {
        match report.links.get(interface) {
            Some(InterfaceState::Up) => None,
            Some(InterfaceState::Down) if instance.ignores_link => None,
            Some(InterfaceState::Down) => Some(format!(
                "{interface} is down on {host}, which puts {} in FAULT",
                instance.name
            )),
            None if report.links.is_empty() => None,
            None => Some(format!(
                "{host} has no interface {interface}, on which {} is to run",
                instance.name
            )),
        }
    }

    /// Why keepalived's configuration on `host` is not completely known.
    pub(super) fn config_gap(&self, host: &HostName, now: Moment) -> Option<String> {
        let why = match &self.keepalived(host, now)?.config {
            Err(failure) => failure.message.as_str(),
            Ok(config) => config.gaps.first()?.as_str(),
        };
        Some(format!(
            "not all of keepalived.conf on {host} is known: {why}"
        ))
    }

    /// The instance of `host` that has `address`, if its configuration is known.
    pub fn instance(&self, host: &HostName, address: IpAddr, now: Moment) -> Option<&VrrpInstance> {
        let config = self.keepalived(host, now)?.config.as_ref().ok()?;
        config.holding(address)
    }

    /// Whether the configuration of `host` is completely known and has no instance with `address`.
    pub fn has_no_instance(&self, host: &HostName, address: IpAddr, now: Moment) -> bool {
        let report = self.keepalived(host, now);
        let config = report.and_then(|report| report.config.as_ref().ok());
        config.is_some_and(|config| config.gaps.is_empty() && config.holding(address).is_none())
    }
}

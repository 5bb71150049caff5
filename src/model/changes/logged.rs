//! A change from before the first look, as the hosts' logs and the journals of runs tell it. A log seldom has the old value.

use crate::{HostName, IncidentKind, Model, Program, Resource, Shown, Subject};
use jiff::Timestamp;
use std::fmt;

#[derive(Debug, Clone, PartialEq)]
pub struct LoggedChange {
    pub kind: IncidentKind,
    pub host: Option<Shown>,
    /// The host that lost the VIP, or whose HAProxy made the check.
    pub peer: Option<Shown>,
    pub program: Option<Program>,
    /// Users, virtual hosts, the targets of a run, or a server as `proxy/server`.
    pub names: Vec<Shown>,
    /// `None` if no end was logged.
    pub end: Option<Timestamp>,
    pub title: String,
    pub cause: Option<String>,
    /// Whether another entry explains it.
    pub is_consequence: bool,
    /// Whether it, or what followed from it, can have cut clients off.
    pub disturbs_path: bool,
}

impl LoggedChange {
    #[expect(clippy::wildcard_enum_match_arm, reason = "no log names the others")]
    pub(super) fn concerns(&self, thing: &Subject, model: &Model) -> bool {
        let is_on = |host: &HostName| {
            self.host
                .as_ref()
                .is_some_and(|own| own.raw() == host.as_str())
        };
        match thing {
            Subject::Host(host) => is_on(host),
            Subject::Node(node) => {
                let is_of_front = self.kind >= IncidentKind::CheckFailed
                    || self.program.is_some_and(|own| own != Program::Broker);
                !is_of_front && self.host == Some(model.inventory.host_name_of(node.as_str()))
            }
            Subject::Balancer(host) => {
                is_on(host)
                    && self
                        .program
                        .map_or(self.kind.cuts_off(), |own| own == Program::Haproxy)
            }
            Subject::Server {
                balancer,
                backend,
                name,
            } => {
                let is_named = |full: &Shown| {
                    full.raw().split_once('/').is_some_and(|(proxy, server)| {
                        server == name.raw()
                            && backend.as_ref().is_none_or(|own| own.raw() == proxy)
                    })
                };
                self.kind.is_of_server()
                    && self.names.iter().any(is_named)
                    && balancer.as_ref().is_none_or(|host| self.is_seen_by(host))
            }
            Subject::Vip(_) => {
                // The logs name VRRP instances, not addresses.
                model.inventory.vips.len() == 1
                    && (self.kind.is_of_vip() || self.program == Some(Program::Keepalived))
            }
            Subject::Vhost(vhost) => {
                self.kind == IncidentKind::VhostDown && self.names.contains(&vhost.0)
            }
            Subject::Resource {
                kind: Resource::Users,
                name,
            } => {
                matches!(self.kind, IncidentKind::Change | IncidentKind::Run)
                    && self.names.contains(name)
            }
            _ => false,
        }
    }

    pub fn is_seen_by(&self, host: &HostName) -> bool {
        self.peer
            .as_ref()
            .is_some_and(|peer| peer.raw() == host.as_str())
    }
}

impl fmt::Display for LoggedChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.cause {
            Some(cause) => write!(f, "{}: {cause}", self.title),
            None => f.write_str(&self.title),
        }
    }
}

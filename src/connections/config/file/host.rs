//! The keys of a host in the configuration file, and their validation.

use super::FileFault;
use super::blueprint::PageDefaults;
use super::haproxy::{self, RawHaproxy};
use super::machines::{Place, RawContainers, RawServices, check_port};
use crate::config::Page;
use rmqtop_model::text::values;
use rmqtop_model::{Access, HostEntry, HostName, Installation, Keepalived, NodeName, ServiceNames};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;
use toml::Spanned;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawHost {
    pub(super) name: Spanned<HostName>,
    ssh: Option<Spanned<String>>,
    address: Option<Spanned<String>>,
    node: Option<Spanned<NodeName>>,
    haproxy: Option<Spanned<RawHaproxy>>,
    keepalived: Option<Spanned<bool>>,
    #[serde(default)]
    pub(super) sudo: bool,
    probe: Option<Spanned<String>>,
    via_ssh: Option<Spanned<bool>>,
    port: Option<Spanned<u16>>,
    services: Option<Spanned<RawServices>>,
    #[serde(default)]
    container: RawContainers,
    install: Option<Spanned<Installation>>,
}

impl RawHost {
    /// Moves a port from `address` to `port`.
    pub(super) fn with_bare_address(mut self) -> Result<Self, FileFault> {
        let Some(typed) = &mut self.address else {
            return Ok(self);
        };
        let span = typed.span();
        let address = values::address(typed.get_ref())
            .map_err(|error| FileFault::new(span.start, &format!("address: {error}")))?;
        *typed.get_mut() = address.host;
        match (address.port, &self.port) {
            (Some(5671 | 5672), _) => {
                return Err(FileFault::new(
                    span.start,
                    "address has the port of AMQP; give that of the management API, or none",
                ));
            }
            (Some(port), Some(other)) if port != *other.get_ref() => {
                return Err(FileFault::new(
                    span.start,
                    "address and port name different ports",
                ));
            }
            (Some(port), _) => self.port = Some(Spanned::new(span, port)),
            (None, _) => {}
        }
        Ok(self)
    }

    pub(super) fn place(&self) -> Place {
        let name = self.name.span().start;
        Place {
            port: self.port.as_ref().map_or(name, |port| port.span().start),
            services: self.services.as_ref().map_or(name, |s| s.span().start),
            keepalived: self.keepalived.as_ref().map_or(name, |k| k.span().start),
        }
    }

    /// Checks that no earlier host has the same name or node, and records both.
    pub(super) fn is_alone(
        &self,
        names: &mut BTreeSet<HostName>,
        nodes: &mut BTreeSet<NodeName>,
    ) -> Result<(), FileFault> {
        let host = self.name.get_ref();
        if !names.insert(host.clone()) {
            let message = format!("host `{host}` is declared twice");
            let at = self.name.span().start;
            return Err(FileFault { at, message });
        }
        match &self.node {
            Some(node) if !nodes.insert(node.get_ref().clone()) => Err(FileFault {
                at: node.span().start,
                message: format!("node `{}` is declared on two hosts", node.get_ref()),
            }),
            Some(_) | None => Ok(()),
        }
    }

    /// The path of its probe, which must be able to stand in sudoers as it is.
    pub(super) fn probe(&self) -> Result<Option<String>, FileFault> {
        let Some(probe) = &self.probe else {
            return Ok(None);
        };
        let (at, path) = (probe.span().start, probe.get_ref());
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-".contains(c);
        if !path.starts_with('/') || path.ends_with('/') || !path.chars().all(is_plain) {
            let message = "probe: expected an absolute path of letters, digits and `._-`, such as \
                           /usr/local/sbin/rmqtop-probe";
            return Err(FileFault::new(at, message));
        }
        if self.ssh.is_none() {
            return Err(FileFault::new(
                at,
                "this host has a probe, but no ssh; give its destination",
            ));
        }
        Ok(Some(path.clone()))
    }

    /// Whether its ports are reached through SSH; fails if the host has no SSH connection.
    pub(super) fn is_via_ssh(&self) -> Result<bool, FileFault> {
        let Some(via_ssh) = self.via_ssh.as_ref().filter(|it| *it.get_ref()) else {
            return Ok(false);
        };
        let lack = match self.ssh.as_ref().map(|word| word.get_ref().as_str()) {
            None => "has no ssh; give its destination",
            Some("local") => "is this machine, so its ports need no SSH; leave via_ssh out",
            Some(_) => return Ok(true),
        };
        Err(FileFault {
            at: via_ssh.span().start,
            message: format!("host `{}` has via_ssh, but {lack}", self.name.get_ref()),
        })
    }

    pub(super) fn validate(
        self,
        folder: &Path,
        usual: &PageDefaults,
        ssh: &mut BTreeMap<HostName, String>,
        pages: &mut BTreeMap<HostName, Page>,
    ) -> Result<HostEntry, FileFault> {
        let name = self.name.into_inner();
        let access = match &self.ssh {
            None => Access::None,
            Some(word) if word.get_ref() == "local" => Access::Local,
            Some(_) => Access::Ssh,
        };
        if let (Access::Ssh, Some(word)) = (access, &self.ssh) {
            check_destination(word)?;
            ssh.insert(name.clone(), word.get_ref().clone());
        }
        let address = match (self.address, access, &self.ssh) {
            (Some(address), ..) => address.into_inner(),
            (None, Access::Local, _) => "127.0.0.1".to_owned(),
            (None, Access::Ssh, Some(word)) => host_part(word.get_ref()),
            _ => name.to_string(),
        };
        let mut balancer = None;
        if let Some(raw) = self.haproxy {
            let (entry, page) = haproxy::validate(raw, &name, access, usual.at(&address), folder)?;
            balancer = Some(entry);
            pages.insert(name.clone(), page);
        }
        let port = self
            .port
            .map(|port| check_port(&name, self.node.as_ref(), port));
        let port = port.transpose()?;
        let services = self.services.map_or_default(Spanned::into_inner);
        let mut entry = HostEntry {
            machine: name.clone(),
            addresses: address.parse::<IpAddr>().ok().into_iter().collect(),
            name,
            address,
            access,
            node: self.node.map(Spanned::into_inner),
            balancer,
            keepalived: match self.keepalived.map(Spanned::into_inner) {
                Some(true) => Keepalived::Expected,
                Some(false) | None => Keepalived::Absent,
            },
            port,
            services: ServiceNames::default(),
        };
        entry.services = services.joined(self.container, &entry)?;
        if let Some(install) = self.install {
            if entry.node.is_none() || entry.services.containers.broker.is_some() {
                return Err(FileFault::new(
                    install.span().start,
                    "install is for a host whose `node` runs outside a container",
                ));
            }
            entry.services.containers.installation = Some(install.into_inner());
        }
        Ok(entry)
    }
}

/// `ssh` would treat a destination that starts with `-` as an option.
fn check_destination(word: &Spanned<String>) -> Result<(), FileFault> {
    let text = word.get_ref();
    let ok = !text.is_empty()
        && !text.starts_with('-')
        && !text.contains(|c: char| c.is_whitespace() || c.is_control());
    if ok {
        return Ok(());
    }
    let message = format!(
        "ssh is `{}`; expected a destination such as root@192.168.0.12",
        text.escape_debug()
    );
    Err(FileFault {
        at: word.span().start,
        message,
    })
}

/// The host of `user@host`, `host`, or `ssh://user@host:port`.
fn host_part(destination: &str) -> String {
    let rest = destination.strip_prefix("ssh://").unwrap_or(destination);
    let host = rest.rsplit_once('@').map_or(rest, |(_, host)| host);
    values::address(host).map_or_else(|_alias| host.to_owned(), |it| it.host)
}

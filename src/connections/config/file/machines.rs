//! Owns the keys `port`, `services` and `container` of a host, and the checks across hosts: which of
//! them are the same machine, and that no two of these use the same port or service.

use super::FileFault;
use rmqtop_model::{
    Access, Containers, HostEntry, HostName, Keepalived, NodeName, ServiceName, ServiceNames,
};
use serde::Deserialize;
use std::collections::BTreeMap;
use toml::Spanned;

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(super) struct RawServices {
    broker: Option<ServiceName>,
    haproxy: Option<ServiceName>,
    keepalived: Option<ServiceName>,
}

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(super) struct RawContainers {
    broker: Option<Spanned<String>>,
    haproxy: Option<Spanned<String>>,
    keepalived: Option<Spanned<String>>,
}

impl RawServices {
    /// Adds the containers of the programs that `host` runs.
    pub(super) fn joined(
        self,
        containers: RawContainers,
        host: &HostEntry,
    ) -> Result<ServiceNames, FileFault> {
        let usual = ServiceNames::default();
        let has_vrrp = host.keepalived == Keepalived::Expected;
        let lacks = |key: &'static str, is_there: bool| (!is_there).then_some(key);
        let container = |raw, lacks| container(raw, lacks, &host.name);
        let containers = Containers {
            broker: container(containers.broker, lacks("node", host.node.is_some()))?,
            haproxy: container(
                containers.haproxy,
                lacks("haproxy", host.balancer.is_some()),
            )?,
            keepalived: container(containers.keepalived, lacks("keepalived", has_vrrp))?,
            installation: None,
        };
        let [broker, haproxy, keepalived] = [
            (self.broker, &containers.broker, usual.broker),
            (self.haproxy, &containers.haproxy, usual.haproxy),
            (self.keepalived, &containers.keepalived, usual.keepalived),
        ]
        .map(|(unit, container, usual)| service(unit, container.as_ref(), usual));
        Ok(ServiceNames {
            broker,
            haproxy,
            keepalived,
            containers,
        })
    }
}

/// The service of a program: its declared unit, or else its container. If both have the same name,
/// a suffix distinguishes the unit.
fn service(
    unit: Option<ServiceName>,
    container: Option<&ServiceName>,
    usual: ServiceName,
) -> ServiceName {
    match (unit, container) {
        (Some(unit), Some(container)) if unit == *container => {
            ServiceName::parse(&format!("{unit}.service")).unwrap_or(unit)
        }
        (Some(unit), _) => unit,
        (None, Some(container)) => container.clone(),
        (None, None) => usual,
    }
}

/// Validates a container name against the characters that Docker and Podman allow. `lacks` is the
/// missing key if the container's program is not configured on the host.
fn container(
    raw: Option<Spanned<String>>,
    lacks: Option<&str>,
    host: &HostName,
) -> Result<Option<ServiceName>, FileFault> {
    let Some(raw) = raw else {
        return Ok(None);
    };
    let (at, text) = (raw.span().start, raw.into_inner());
    let shown = text.escape_debug();
    if let Some(key) = lacks {
        let message =
            format!("host `{host}` has the container `{shown}`, but not its program; add `{key}`");
        return Err(FileFault { at, message });
    }
    let name = ServiceName::parse(&text).ok();
    let name = name.filter(|name| !name.as_str().contains([':', '@']));
    name.map(Some).ok_or_else(|| FileFault {
        at,
        message: format!(
            "container `{shown}` of host `{host}`: expected its name, as `docker ps` or `podman ps` \
             shows it"
        ),
    })
}

/// Rejects port 0, and a port on a host without a node, where it would never be used.
pub(super) fn check_port(
    host: &HostName,
    node: Option<&Spanned<NodeName>>,
    port: Spanned<u16>,
) -> Result<u16, FileFault> {
    let at = port.span().start;
    match (port.into_inner(), node) {
        (0, _) => Err(FileFault {
            at,
            message: format!("port of host `{host}` is 0; expected 1 to 65535"),
        }),
        (port, Some(_)) => Ok(port),
        (_, None) => Err(FileFault {
            at,
            message: format!(
                "host `{host}` has a port but no node; port is that of the node's management API"
            ),
        }),
    }
}

/// The positions of a host's keys in the file; a missing key has the position of the host's name.
pub(super) struct Place {
    pub(super) port: usize,
    pub(super) services: usize,
    pub(super) keepalived: usize,
}

/// Assigns each host to a machine: hosts with the same address or SSH destination share one. `port`
/// is the default for nodes without a port.
pub(super) fn join(
    hosts: &mut [HostEntry],
    ssh: &BTreeMap<HostName, String>,
    places: &[Place],
    port: u16,
) -> Result<(), FileFault> {
    for at in 0..hosts.len() {
        let (earlier, rest) = hosts.split_at_mut(at);
        let (Some(host), Some(place)) = (rest.first_mut(), places.get(at)) else {
            continue;
        };
        for other in &*earlier {
            if is_one_machine(other, host, ssh) {
                host.machine = other.machine.clone();
                check(other, host, place, port)?;
            }
        }
    }
    Ok(())
}

fn is_one_machine(a: &HostEntry, b: &HostEntry, ssh: &BTreeMap<HostName, String>) -> bool {
    let both_local = a.access == Access::Local && b.access == Access::Local;
    let same_way = ssh
        .get(&a.name)
        .is_some_and(|way| Some(way) == ssh.get(&b.name));
    let mut known = a.addresses.iter().filter(|ip| !ip.is_loopback());
    let same_ip = known.any(|ip| b.addresses.contains(ip));
    a.address == b.address || same_ip || both_local || same_way
}

/// Checks two entries for the same machine; `later` is below `earlier` in the file.
fn check(
    earlier: &HostEntry,
    later: &HostEntry,
    place: &Place,
    port: u16,
) -> Result<(), FileFault> {
    let pair = format!(
        "hosts `{}` and `{}` are the same machine",
        earlier.name, later.name
    );
    if earlier.node.is_some() && later.node.is_some() {
        let ports = [earlier, later].map(|host| host.port.unwrap_or(port));
        if earlier.address == later.address && ports[0] == ports[1] {
            let message = format!(
                "{pair}, and the management port of both nodes is {}; give each node its own `port`",
                ports[0]
            );
            return Err(FileFault {
                at: place.port,
                message,
            });
        }
        same_service(
            &pair,
            "broker",
            [&earlier.services.broker, &later.services.broker],
            place,
        )?;
    }
    if earlier.balancer.is_some() && later.balancer.is_some() {
        same_service(
            &pair,
            "haproxy",
            [&earlier.services.haproxy, &later.services.haproxy],
            place,
        )?;
    }
    if [earlier, later]
        .iter()
        .all(|h| h.keepalived == Keepalived::Expected)
    {
        let message = format!("{pair}; keep `keepalived = true` on one of them");
        return Err(FileFault {
            at: place.keepalived,
            message,
        });
    }
    Ok(())
}

fn same_service(
    pair: &str,
    key: &str,
    names: [&ServiceName; 2],
    place: &Place,
) -> Result<(), FileFault> {
    if names[0] != names[1] {
        return Ok(());
    }
    let message = format!(
        "{pair}, and `{}` is the {key} service of both; name each with `services = {{ {key} = … }}`",
        names[0]
    );
    Err(FileFault {
        at: place.services,
        message,
    })
}

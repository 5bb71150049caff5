//! Owns the firewall openings. Those from this machine to the hosts are tested directly; those between
//! hosts are inferred from what the hosts report about each other.

use super::runbooks::Verdict;
use super::{Kind, Known, Need, State};
use rmqtop_connections::{Answered, Cluster, Knock, RemoteError};
use rmqtop_model::text::words::{and, some};
use rmqtop_model::{
    Access, FailureKind, HostEntry, HostName, IntoTree, Model, NodeName, ServerRow, ServerStatus,
    Shown, VipView,
};
use rmqtop_runbooks::Group;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::timeout;

/// How long a port may take to accept a connection.
const LIMIT: Duration = Duration::from_secs(3);
/// The default AMQP port.
const AMQP: u16 = 5672;
/// The default Erlang distribution port: the AMQP port plus 20000.
const CLUSTERING: u16 = 25672;
/// These ports listen only while a tool runs (RabbitMQ's networking guide).
const TOOLS: &str = "the command line tools also use TCP 35672-35682, which cannot be checked";

/// A port to which this machine connects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Opening {
    /// The host, or the VIP.
    pub(super) to: String,
    address: String,
    port: u16,
    /// The service on that port.
    what: &'static str,
    /// The runbook family that needs the port; `None` if monitoring needs it.
    of: Option<Group>,
}

/// The result of a connection attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Knocked {
    /// The connection was accepted.
    Open,
    /// It was refused at once.
    Refused,
    /// The connection timed out.
    Silent,
    /// The name does not resolve.
    Nameless,
}

/// Every port to which this machine connects, except SSH ports and ports forwarded over SSH.
pub(super) fn doors(cluster: &Cluster, model: &Model) -> Vec<Opening> {
    let inventory = &cluster.inventory;
    let mut doors = Vec::new();
    let mut add = |to: &str, address: &str, port, what, of| {
        let (to, address) = (to.to_owned(), address.to_owned());
        doors.push(Opening {
            to,
            address,
            port,
            what,
            of,
        });
    };
    for host in inventory
        .hosts
        .iter()
        .filter(|host| host.access != Access::Local && !cluster.via_ssh.contains(&host.name))
    {
        let (name, address) = (host.name.as_str(), host.address.as_str());
        if let Some(node) = &host.node {
            let port = host.port.unwrap_or(inventory.api.port);
            add(name, address, port, "management API", None);
            let amqp = model.message_port(node).map_or(AMQP, |(port, _)| port);
            add(
                name,
                address,
                amqp,
                "the broker's AMQP port, for messages",
                Some(Group::Queues),
            );
        }
        let Some(balancer) = &host.balancer else {
            continue;
        };
        let page = balancer.stats_url.as_deref().and_then(place_of);
        if let Some((address, port)) = page {
            add(name, &address, port, "statistics of HAProxy", None);
        }
        if let (Some(port), true) = (inventory.amqp_port, cluster.canary.is_some()) {
            add(name, address, port, "HAProxy, for the canary", None);
        }
    }
    if let Some(port) = inventory.amqp_port {
        for vip in inventory.vips.iter().map(ToString::to_string) {
            if cluster.canary.is_some() && !cluster.has_vips_via_ssh() {
                add(&vip, &vip, port, "the VIP, for the canary", None);
            }
            add(
                &vip,
                &vip,
                port,
                "the VIP, for vip-drill",
                Some(Group::Front),
            );
        }
    }
    doors
}

/// The port on which a node listens for a protocol, as its cluster lists it.
fn port_of(model: &Model, node: &NodeName, protocol: &str) -> Option<u16> {
    let mut listed = model.listeners.get(node)?.iter();
    let found = listed.find(|listener| listener.protocol.raw() == protocol);
    found.map(|listener| listener.port)
}

/// The host and port of a URL.
fn place_of(url: &str) -> Option<(String, u16)> {
    let url: hyper::Uri = url.parse().ok()?;
    let usual = if url.scheme_str() == Some("https") {
        443
    } else {
        80
    };
    let host = url.host()?.trim_matches(['[', ']']);
    Some((host.to_owned(), url.port_u16().unwrap_or(usual)))
}

/// Connects, then disconnects at once.
pub(super) async fn try_door(knock: &dyn Knock, door: Opening) -> (Opening, Knocked) {
    let found = tokio::net::lookup_host((door.address.as_str(), door.port)).await;
    let Some(at) = found.ok().and_then(|mut found| found.next()) else {
        return (door, Knocked::Nameless);
    };
    let knocked = match timeout(LIMIT, knock.knock(at, Answered::ByAnybody)).await {
        Ok(true) => Knocked::Open,
        Ok(false) => Knocked::Refused,
        Err(_elapsed) => Knocked::Silent,
    };
    (door, knocked)
}

fn unknown(reason: impl Into<String>) -> Verdict {
    (State::Unknown, Some(reason.into()))
}

impl Known<'_> {
    /// The ports to which this machine connects for watching, or for runbooks of this family.
    pub(super) fn openings_from_here(&self, of: Option<Group>) -> Vec<Need> {
        let need = |to: &str, what: String, (state, reason)| Need {
            kind: Kind::FromHere,
            of: vec![to.to_owned()],
            what,
            state,
            reason,
        };
        let ssh = self
            .hosts()
            .filter(|host| of.is_none() && host.access == Access::Ssh);
        let ssh = ssh.map(|host| {
            let port = self.ssh_port(&host.name);
            let what = format!("TCP {port} from this machine (SSH)");
            need(host.name.as_str(), what, self.over_ssh(host))
        });
        let doors = self.doors.iter().filter(|(door, _)| door.of == of);
        let doors = doors.map(|(door, knocked)| {
            let what = format!("TCP {} from this machine ({})", door.port, door.what);
            need(&door.to, what, self.at_door(door, *knocked))
        });
        ssh.chain(doors).collect()
    }

    /// Whether any broker's AMQP port is open; one that is reached through SSH is not tried.
    pub(super) fn reaches_amqp(&self) -> Verdict {
        let doors = self
            .doors
            .iter()
            .filter(|(door, _)| door.of == Some(Group::Queues));
        let verdicts = doors.map(|(door, knocked)| {
            let (state, reason) = self.at_door(door, *knocked);
            (
                state,
                reason.map(|it| format!("TCP {} on {}: {it}", door.port, door.to)),
            )
        });
        let best = verdicts.min_by_key(|(state, _)| *state != State::There);
        best.unwrap_or((State::There, None))
    }

    /// What `via_ssh` needs from sshd.
    pub(super) fn forwarding(&self) -> Vec<Need> {
        let hosts = self.cluster.via_ssh.iter();
        let needs = hosts.map(|host| {
            let (state, reason) = self.forwards(host);
            Need {
                kind: Kind::FromHere,
                of: vec![host.to_string()],
                what: "`AllowTcpForwarding local` or `yes` in sshd_config, for via_ssh".to_owned(),
                state,
                reason,
            }
        });
        needs.collect()
    }

    fn forwards(&self, host: &HostName) -> Verdict {
        let asked = self.model.sources.values();
        let mut asked = asked.filter(|it| it.source.host == *host);
        let refusal = asked.find_map(|it| {
            let failure = it.failure.as_ref();
            failure.filter(|failure| failure.kind == FailureKind::Forward)
        });
        let has_page = |it: &HostEntry| {
            let page = it.balancer.as_ref().filter(|it| it.socket.is_none());
            page.is_some() && self.model.balancer(host, self.now).is_some()
        };
        let answers = self.model.broker(host, self.now).is_some()
            || self.cluster.inventory.host(host).is_some_and(has_page);
        match (self.logins.get(host), refusal) {
            // Without a login nothing is forwarded either.
            (Some(Ok(_)), Some(refusal)) => (State::Missing, Some(refusal.message.to_string())),
            _ if answers => (State::There, None),
            _ => unknown("nothing has answered through a forwarded port"),
        }
    }

    /// The port in the SSH destination; the ssh configuration may override it.
    fn ssh_port(&self, host: &HostName) -> u16 {
        let url = self.cluster.ssh.get(host);
        let place = url.and_then(|url| url.strip_prefix("ssh://")?.rsplit_once(':'));
        place.and_then(|(_, port)| port.parse().ok()).unwrap_or(22)
    }

    fn over_ssh(&self, host: &HostEntry) -> Verdict {
        match self.logins.get(&host.name) {
            Some(Ok(_)) => (State::There, None),
            Some(Err(error)) if error.kind == FailureKind::Refused => unknown(error.to_string()),
            Some(Err(error)) if error.kind.proves_host_alive() => {
                (State::There, Some(error.to_string()))
            }
            Some(Err(error)) if error.kind.suggests_host_dead() => self.silent(host.name.as_str()),
            Some(Err(error)) => unknown(error.to_string()),
            None => unknown("it was not tried"),
        }
    }

    fn at_door(&self, door: &Opening, knocked: Knocked) -> Verdict {
        match knocked {
            Knocked::Open => (State::There, None),
            Knocked::Refused => unknown(
                "the connection is refused: nothing listens there, or a firewall rejects it",
            ),
            Knocked::Silent => self.silent(&door.to),
            Knocked::Nameless => unknown(format!("{} has no address", door.address)),
        }
    }

    /// A firewall drops packets to some ports; a host that is off answers on none.
    fn silent(&self, to: &str) -> Verdict {
        let answers = |(door, knocked): &(Opening, Knocked)| {
            door.to == to && matches!(knocked, Knocked::Open | Knocked::Refused)
        };
        let is_alive = |login: &Result<_, RemoteError>| match login {
            Ok(_) => true,
            Err(error) => error.kind.proves_host_alive(),
        };
        let mut logins = self.logins.iter();
        let by_ssh = logins.any(|(host, login)| host.as_str() == to && is_alive(login));
        if by_ssh || self.doors.iter().any(answers) {
            let reason = "no answer on this port, though the host answers on others";
            (State::Missing, Some(reason.to_owned()))
        } else {
            unknown("the host does not answer at all")
        }
    }

    /// The openings that the hosts need between each other.
    pub(super) fn between_hosts(&self) -> Vec<Need> {
        let inventory = &self.cluster.inventory;
        let names = |hosts: &mut dyn Iterator<Item = &HostEntry>| {
            let machines = hosts.map(|host| inventory.speaker(&host.name).to_string());
            machines.into_set().into_iter().collect::<Vec<_>>()
        };
        let members = names(&mut inventory.nodes().map(|(host, _)| host));
        let balancers = names(&mut inventory.balancers().map(|(host, _)| host));
        let speakers = names(&mut inventory.vrrp_hosts());
        let mut needs = Vec::new();
        let mut add = |of: &[String], what: String, (state, reason): Verdict| {
            let (kind, of) = (Kind::BetweenHosts, of.to_vec());
            needs.push(Need {
                kind,
                of,
                what,
                state,
                reason,
            });
        };
        if members.len() > 1 {
            let nodes = || inventory.nodes().map(|(_, node)| node);
            let ports = nodes().filter_map(|node| port_of(self.model, node, "clustering"));
            let ports = listed(ports, CLUSTERING);
            let between = "between all members";
            add(
                &members,
                format!("TCP 4369 {between} (epmd)"),
                self.members_meet(),
            );
            let (state, reason) = self.members_meet();
            let reason = reason.map_or_else(|| TOOLS.to_owned(), |it| format!("{it}; {TOOLS}"));
            let what = format!("TCP {ports} {between} (Erlang)");
            add(&members, what, (state, Some(reason)));
        }
        if !balancers.is_empty() {
            let nodes = inventory.nodes().map(|(_, node)| node);
            let ports = listed(
                nodes.filter_map(|node| port_of(self.model, node, "amqp")),
                AMQP,
            );
            let what = format!("TCP {ports} from HAProxy to all members (AMQP)");
            add(&balancers, what, self.servers_are_up());
        }
        if speakers.len() > 1 {
            let what = "IP protocol 112 between the hosts of the VIP (VRRP)";
            add(&speakers, what.to_owned(), self.speakers_hear_each_other());
        }
        needs
    }

    /// Members that see each other as running have connections in both directions.
    fn members_meet(&self) -> Verdict {
        let (model, now) = (self.model, self.now);
        let mut apart = Vec::new();
        for (host, node) in self.cluster.inventory.nodes() {
            let Some(report) = model.broker(&host.name, now) else {
                apart.push(format!("{node} does not answer"));
                continue;
            };
            let others = self.cluster.inventory.nodes().map(|(_, other)| other);
            let sees = |other: &NodeName| report.node(other).and_then(|row| row.running);
            let unseen: Vec<_> = others.filter(|other| sees(other) != Some(true)).collect();
            if !unseen.is_empty() {
                apart.push(format!("{node} does not see {} running", and(unseen)));
            }
        }
        if apart.is_empty() {
            (State::There, None)
        } else {
            unknown(some(apart))
        }
    }

    fn servers_are_up(&self) -> Verdict {
        let (mut late, mut down, mut is_up) = (Vec::new(), Vec::new(), false);
        for (host, _) in self.cluster.inventory.balancers() {
            let on = &host.name;
            if self.model.balancer(on, self.now).is_none() {
                down.push(format!("HAProxy on {on} does not answer"));
            }
            for known in self.model.known_servers(on) {
                let ServerRow { name, status, .. } = known.server;
                let check = known.server.check_status.as_ref().map_or("", Shown::as_str);
                let behind = self.model.member_behind(on, known.server);
                let is_off =
                    behind.is_some_and(|(node, _)| self.model.node(node, self.now).state.is_away());
                if check == "L4TOUT" && !is_off {
                    late.push(format!("HAProxy on {on} gets no answer from {name}"));
                } else if matches!(status, ServerStatus::Up(_)) {
                    is_up = true;
                } else {
                    down.push(format!("{name} is {status} on {on}"));
                }
            }
        }
        if !late.is_empty() {
            return (State::Missing, Some(some(late)));
        }
        match (is_up, down.is_empty()) {
            (true, true) => (State::There, None),
            (false, true) => unknown("no server of HAProxy is known"),
            (_, false) => unknown(some(down)),
        }
    }

    /// A host that receives no VRRP adverts from the holder also takes the VIP.
    fn speakers_hear_each_other(&self) -> Verdict {
        let vips = self.model.vips(self.now);
        if let Some(vip) = vips.iter().find(|vip| vip.holders.len() > 1) {
            let reason = format!("{} all hold {}", and(&vip.holders), vip.address);
            return (State::Missing, Some(reason));
        }
        let is_heard = |vip: &VipView| {
            vip.holders.len() == 1 && !vip.standbys.is_empty() && vip.unknown.is_empty()
        };
        if !vips.is_empty() && vips.iter().all(is_heard) {
            (State::There, None)
        } else {
            unknown(
                "this can be verified only while one host holds the VIP and another could take it",
            )
        }
    }
}

/// These ports, or else the default port.
fn listed(ports: impl Iterator<Item = u16>, usual: u16) -> String {
    let ports: BTreeSet<u16> = ports.into_set();
    if ports.is_empty() {
        usual.to_string()
    } else {
        and(ports)
    }
}

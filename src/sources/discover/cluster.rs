//! Owns how hosts are combined into a cluster: the members that a broker lists, their hosts, the
//! load balancers in front of them, and those balancers' keepalived peers.

mod members;
#[cfg(test)]
mod tests;

use super::api::{self, Alone, ApiFacts};
use super::balancer::{Backend, Page};
use super::found::{FoundBalancer, FoundHost, LeadsTo};
use super::host::{self, BrokerFacts, HostFacts};
use super::target::{ApiTarget, Destination, short};
use super::{ApiAccess, Discovered, DiscoveryTarget, certified, forwarded};
use futures_util::future::join_all;
use members::{ask_members, machines};
use rmqtop_connections::RemoteError;
use rmqtop_model::{IntoTree, NodeName};
use secrecy::SecretString;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::PathBuf;

/// Why nothing was found.
#[derive(Debug, thiserror::Error)]
pub enum FindError {
    /// The first host could not be queried.
    #[error("{0}")]
    Host(#[from] RemoteError),
    /// The management API could not be queried.
    #[error("{0}")]
    Api(String),
    /// None of the hosts has a broker that answers.
    #[error("no broker answers on {}; name a host whose broker runs{}", hosts.join(", "), reasons(gaps))]
    NoBroker {
        /// The hosts that were queried.
        hosts: Vec<String>,
        /// Their answers.
        gaps: Vec<String>,
    },
}

fn reasons(gaps: &[String]) -> String {
    let lines = gaps.iter().map(|gap| format!("\n  {gap}"));
    lines.collect()
}

/// The starting points and credentials of a discovery.
#[derive(Debug, Clone)]
pub struct Start {
    /// The targets the operator named, in order.
    pub targets: Vec<DiscoveryTarget>,
    /// Passed to `ssh -F`.
    pub ssh_config: Option<PathBuf>,
    /// The user of the management API.
    pub user: Option<String>,
    /// Its password, if known.
    pub password: Option<SecretString>,
    /// What else the management API needs.
    pub access: ApiAccess,
}

/// Finds the cluster of these targets. Changes nothing.
///
/// # Errors
///
/// If no broker could be queried.
pub async fn find(start: &Start) -> Result<Discovered, FindError> {
    let (mut ssh, mut apis) = (Vec::new(), Vec::new());
    for target in &start.targets {
        match target {
            DiscoveryTarget::Ssh(destination) => ssh.push(destination.clone()),
            DiscoveryTarget::Api(api) => apis.push(api.clone()),
        }
    }
    let api = match apis.first() {
        Some(target) => Some(ask_api(start, target).await),
        None => None,
    };
    if ssh.is_empty() {
        let api = api.unwrap_or_else(|| Err("no host or URL was given".to_owned()));
        return api.map(by_api_alone).map_err(FindError::Api);
    }
    let mut found = by_hosts(ssh, start.ssh_config.as_ref()).await?;
    found.user = apis.into_iter().find_map(|target| target.user);
    match api {
        Some(Ok(facts)) => take_api(&mut found, facts),
        Some(Err(words)) => found.gaps.push(words),
        None => {}
    }
    forwarded::mark(&mut found, start.ssh_config.as_ref()).await;
    certified::fit(&mut found, &start.access, start.ssh_config.as_ref()).await;
    Ok(found)
}

/// The cluster of a management API as the target's own login sees it, and the names of its members.
pub async fn by_url(target: &ApiTarget) -> Result<(Discovered, BTreeSet<NodeName>), FindError> {
    let (user, access) = (
        target.user.as_deref().unwrap_or("guest"),
        ApiAccess::default(),
    );
    let facts = api::ask(
        target,
        user,
        target.password.as_ref(),
        &access,
        Alone::ByTarget,
    )
    .await;
    let facts = facts.map_err(FindError::Api)?;
    let members = facts.nodes.clone();
    Ok((by_api_alone(facts), members))
}

/// Takes the scheme and the prefix of the given URL, which are known to work. The port of a load
/// balancer says nothing about the hosts behind it.
fn take_api(found: &mut Discovered, facts: ApiFacts) {
    let front = facts
        .members
        .iter()
        .find(|it| it.leads_to == LeadsTo::Cluster);
    let is_elsewhere = front.is_some_and(|front| {
        let is_it = |host: &FoundHost| host.address == front.address || host.name == front.name;
        !found.hosts.iter().any(is_it)
    });
    let port = if is_elsewhere {
        most(facts.listed.iter().copied())
    } else {
        most(facts.members.iter().filter_map(|it| it.port)).or(found.port)
    };
    if port.is_some() {
        (found.is_https, found.port) = (facts.is_https, port);
        found.prefix = facts.prefix;
    }
    if front.is_none() {
        found.gaps.extend(facts.gaps);
    }
}

async fn ask_api(start: &Start, target: &ApiTarget) -> Result<ApiFacts, String> {
    let user = start.user.clone().or_else(|| target.user.clone());
    let password = target.password.clone().or_else(|| start.password.clone());
    api::ask(
        target,
        user.as_deref().unwrap_or("guest"),
        password.as_ref(),
        &start.access,
        Alone::ByName,
    )
    .await
}

/// The members and their API endpoints, without host details.
fn by_api_alone(facts: ApiFacts) -> Discovered {
    let mut gaps = facts.gaps;
    gaps.push(
        "hosts, load balancers and VIP: only a management API was given; add a host to reach over \
         SSH, such as root@HOST"
            .to_owned(),
    );
    let port = most(facts.members.iter().filter_map(|member| member.port));
    let hosts = facts.members.into_iter().map(|member| FoundHost {
        name: member.name,
        leads_to: member.leads_to,
        address: member.address,
        port: member.port.filter(|own| Some(*own) != port),
        node: Some(member.node),
        ..FoundHost::default()
    });
    Discovered {
        name: facts.cluster_name,
        version: facts.version,
        is_https: facts.is_https,
        port,
        prefix: facts.prefix,
        hosts: hosts.collect(),
        users: facts.users,
        user: facts.user,
        gaps,
        ..Discovered::default()
    }
}

/// Members whose hosts were not reached: the first destination tried, and why it failed.
type Away = BTreeMap<NodeName, (String, String)>;

async fn by_hosts(
    named: Vec<Destination>,
    ssh_config: Option<&PathBuf>,
) -> Result<Discovered, FindError> {
    let asked = join_all(
        named
            .iter()
            .map(|it| host::ask(it.clone(), None, ssh_config)),
    )
    .await;
    let (mut hosts, mut gaps, mut failure) = (Vec::new(), Vec::new(), None);
    for answer in asked {
        match answer {
            Ok(facts) => push_new(&mut hosts, facts),
            Err(error) => {
                gaps.push(error.to_string());
                failure = failure.or(Some(error));
            }
        }
    }
    let by_broker = |it: &HostFacts| Some((it.brokers.first()?.clone(), it.destination.clone()));
    let Some((mut broker, template)) = hosts.iter().find_map(by_broker) else {
        if let (Some(error), true) = (failure, hosts.is_empty()) {
            return Err(error.into());
        }
        gaps.extend(hosts.iter().flat_map(|it| it.gaps.clone()));
        let hosts = named.iter().map(ToString::to_string).collect();
        return Err(FindError::NoBroker { hosts, gaps });
    };
    let away = ask_members(&mut hosts, &broker, &template, ssh_config).await;
    agree_on_scheme(&mut hosts, &broker, &mut gaps);
    // Members may use different ports.
    let others = hosts.iter().flat_map(|it| &it.brokers);
    let others = others.filter(|other| broker.members.contains(&other.node));
    broker.amqp = others.flat_map(|it| it.amqp.clone()).collect();
    let peers = ask_peers(&hosts, &broker, &template, ssh_config, &mut gaps).await;
    hosts.extend(peers);
    Ok(join(&hosts, &broker, &away, gaps))
}

/// An entry has one scheme, so it can use TLS only if every member offers it.
fn agree_on_scheme(hosts: &mut [HostFacts], broker: &BrokerFacts, gaps: &mut Vec<String>) {
    let brokers = hosts.iter_mut().flat_map(|host| &mut host.brokers);
    let (plain, encrypted): (Vec<_>, Vec<_>) = brokers
        .filter(|member| broker.members.contains(&member.node) && member.api.is_some())
        .partition(|member| matches!(member.api, Some((false, _))));
    if plain.is_empty() || encrypted.is_empty() {
        return;
    }
    gaps.push("TLS: not every member's management API has it, so the entry uses none".to_owned());
    for member in encrypted {
        member.api = member.plain_api.map(|port| (false, port)).or(member.api);
    }
}

/// Adds a host, unless it was named twice.
fn push_new(hosts: &mut Vec<HostFacts>, facts: HostFacts) {
    if hosts.iter().all(|other| other.who.name != facts.who.name) {
        hosts.push(facts);
    }
}

/// Queries the keepalived peers that have not been queried yet.
async fn ask_peers(
    hosts: &[HostFacts],
    broker: &BrokerFacts,
    template: &Destination,
    ssh_config: Option<&PathBuf>,
    gaps: &mut Vec<String>,
) -> Vec<HostFacts> {
    let known = |address: &IpAddr| {
        let text = address.to_string();
        broker.addresses.values().any(|own| own == address)
            || hosts.iter().any(|it| it.destination.host == text)
    };
    let instances = hosts
        .iter()
        .flat_map(|it| &it.vrrp)
        .flat_map(|it| &it.instances);
    let peers = instances.flat_map(|it| it.peers.iter().flatten());
    let peers: BTreeSet<IpAddr> = peers.copied().filter(|peer| !known(peer)).into_set();
    let asked = peers
        .iter()
        .map(|peer| host::ask(template.at(&peer.to_string()), None, ssh_config));
    let mut found: Vec<HostFacts> = Vec::new();
    for answer in join_all(asked).await {
        match answer {
            Ok(facts) => {
                let mut known = hosts.iter().chain(&found);
                if known.all(|other| other.who.name != facts.who.name) {
                    found.push(facts);
                }
            }
            Err(error) => gaps.push(format!("a peer of keepalived: {error}")),
        }
    }
    found
}

/// The most frequent value; the smallest wins a tie.
fn most(values: impl Iterator<Item = u16>) -> Option<u16> {
    let mut counts: BTreeMap<u16, usize> = BTreeMap::new();
    for value in values {
        *counts.entry(value).or_default() += 1;
    }
    let best = counts.into_iter().rev().max_by_key(|(_, count)| *count);
    best.map(|(value, _)| value)
}

fn join(
    hosts: &[HostFacts],
    broker: &BrokerFacts,
    away: &Away,
    mut gaps: Vec<String>,
) -> Discovered {
    gaps.extend(hosts.iter().flat_map(|it| it.gaps.clone()));
    let apis: Vec<(bool, u16)> = hosts
        .iter()
        .flat_map(|it| &it.brokers)
        .filter(|it| broker.members.contains(&it.node))
        .filter_map(|it| it.api)
        .collect();
    let port = most(apis.iter().map(|(_, port)| *port));
    let instances = hosts
        .iter()
        .flat_map(|it| &it.vrrp)
        .flat_map(|it| &it.instances);
    let vips: BTreeSet<IpAddr> = instances
        .flat_map(|it| it.addresses.iter().copied())
        .into_set();
    let fronts = hosts.iter().filter_map(|it| in_front(it, broker));
    let fronts = fronts.flat_map(|backend| backend.ports.clone());
    let found = Discovered {
        name: Some(broker.name.clone()),
        version: Some(broker.version.clone()),
        is_khepri: Some(broker.is_khepri),
        is_https: !apis.is_empty() && apis.iter().all(|(is_https, _)| *is_https),
        port,
        prefix: broker.prefix.clone(),
        amqp_port: most(fronts),
        vips: vips.into_iter().collect(),
        hosts: machines(hosts, broker, away, port, &mut gaps),
        user: None,
        users: broker.users.clone(),
        vhosts: Some(broker.vhosts.clone()),
        gaps,
    };
    with_gaps(found, hosts, broker)
}

/// Why a named host is left out.
fn stranger(facts: &HostFacts) -> String {
    let name = &facts.who.name;
    match facts.brokers.first() {
        Some(other) => format!(
            "{name}: {} belongs to another cluster, {}: run init for that one separately",
            other.node, other.name
        ),
        None => format!(
            "{name}: left out, because it has neither a broker of this cluster nor a load balancer \
             in front of it"
        ),
    }
}

/// Adds the cluster-wide gaps.
fn with_gaps(mut found: Discovered, hosts: &[HostFacts], broker: &BrokerFacts) -> Discovered {
    let gaps = &mut found.gaps;
    gaps.extend(hosts.iter().filter_map(|host| balancer_gap(host, broker)));
    let words = [
        (
            found.port.is_none(),
            "the management API is not enabled on any broker that answered: rabbitmq-plugins enable \
             rabbitmq_management",
        ),
        (
            !hosts.iter().any(|host| host.balancer.is_some()),
            "load balancers: none of these hosts has an HAProxy; name its host as well",
        ),
        (
            found.vips.is_empty(),
            "VIP: none of these hosts has a keepalived with a virtual address",
        ),
    ];
    let missing = words.into_iter().filter(|(is_missing, _)| *is_missing);
    gaps.extend(missing.map(|(_, words)| words.to_owned()));
    found
}

/// Why a host's HAProxy is not in the entry.
fn balancer_gap(host: &HostFacts, broker: &BrokerFacts) -> Option<String> {
    let facts = host.balancer.as_ref()?;
    let name = &host.who.name;
    if in_front(host, broker).is_none() {
        let words = format!("{name}: none of its HAProxy proxies has the members as servers");
        return host.who.runs_haproxy().then_some(words);
    }
    let page = facts.page.as_ref().filter(|page| !is_at_vip(page, host));
    let is_mute = page.is_none() && facts.socket.is_none();
    is_mute.then(|| {
        format!(
            "{name}: its HAProxy has neither a statistics page that other hosts can reach (`stats \
             enable`, `stats uri`) nor a runtime socket (`stats socket`)"
        )
    })
}

/// The fallback address for a host that has no known address.
fn own_address(facts: &HostFacts) -> String {
    if facts.destination.is_local() {
        "127.0.0.1".to_owned()
    } else {
        facts.destination.host.clone()
    }
}

/// Whether the page listens only on a VIP, so that it is served by whichever host holds the VIP.
fn is_at_vip(page: &Page, facts: &HostFacts) -> bool {
    let address: Option<IpAddr> = page.host.as_ref().and_then(|host| host.parse().ok());
    let instances = facts.vrrp.iter().flat_map(|it| &it.instances);
    let mut vips = instances.flat_map(|it| &it.addresses);
    address.is_some_and(|address| vips.any(|vip| *vip == address))
}

fn with_programs(facts: &HostFacts, broker: &BrokerFacts, address: String) -> FoundHost {
    let backend = in_front(facts, broker);
    let balancer = facts.balancer.as_ref().and_then(|it| {
        let page = it.page.as_ref().filter(|page| !is_at_vip(page, facts));
        let is_readable = page.is_some() || it.socket.is_some();
        is_readable.then(|| FoundBalancer {
            stats: page.map(|page| page.url(&address)),
            user: page.and_then(|page| page.user.clone()),
            socket: it.socket.clone(),
            // If several proxies match, name none: each is then found by its servers.
            backend: backend
                .filter(|_| fitting(facts, broker).len() == 1)
                .map(|backend| backend.name.clone()),
        })
    });
    let balancer = balancer.filter(|_| backend.is_some());
    let instances = facts.vrrp.iter().flat_map(|it| &it.instances);
    FoundHost {
        name: facts.who.name.clone(),
        ssh: Some(facts.destination.to_string()),
        address,
        sudo: !facts.who.is_root && facts.who.may_sudo,
        balancer,
        keepalived: instances.count() > 0,
        services: facts.who.odd_units(),
        containers: facts.who.named_containers(),
        install: facts
            .who
            .installation()
            .filter(|_| !facts.brokers.is_empty())
            .map_or_default(|it| it.keys()),
        ..FoundHost::default()
    }
}

/// The backend of a host's HAProxy that sends AMQP to the most members.
fn in_front<'a>(facts: &'a HostFacts, broker: &BrokerFacts) -> Option<&'a Backend> {
    let fitting = fitting(facts, broker);
    // Reversed so that the first wins a tie: `max_by_key` returns the last.
    let best = fitting.into_iter().rev().max_by_key(|(count, _)| *count);
    best.map(|(_, backend)| backend)
}

/// The backends that send AMQP to members, each with the number of members. Other services of the
/// same hosts may be balanced too; their servers have other ports.
fn fitting<'a>(facts: &'a HostFacts, broker: &BrokerFacts) -> Vec<(usize, &'a Backend)> {
    let is_member = |host: &str| {
        let address = host.parse::<IpAddr>().ok();
        let mut members = broker.members.iter();
        members.any(|node| {
            let name = node.host_part();
            host == name
                || short(host) == short(name) && address.is_none()
                || address.is_some() && broker.addresses.get(name).copied() == address
        })
    };
    let ports = &broker.amqp;
    let is_amqp = |port: Option<u16>| port.is_none_or(|it| ports.is_empty() || ports.contains(&it));
    let count = |backend: &Backend| {
        let servers = backend.servers.iter();
        servers
            .filter(|(host, port)| is_member(host) && is_amqp(*port))
            .count()
    };
    let backends = facts.balancer.iter().flat_map(|it| &it.backends);
    let counted = backends.map(|it| (count(it), it));
    counted.filter(|(count, _)| *count > 0).collect()
}

//! Owns the cluster that a URL stands for: the entry that `init` would write, in memory only. What
//! the configuration forbids for a cluster stays forbidden under its URL.

use super::amqp;
use crate::args::login::{self, GUEST, Questions};
use crate::output::say;
use anyhow::Context;
use futures_util::future::join_all;
use rmqtop_connections::config::file;
use rmqtop_connections::{Cluster, Config, SecretSource, Typed};
use rmqtop_model::{AccessRule, IntoTree, NodeName};
use rmqtop_sources::discover::cluster::by_url;
use rmqtop_sources::discover::locate::{confirm, locate};
use rmqtop_sources::discover::target::short;
use rmqtop_sources::discover::{addresses_of, entry};
use rmqtop_sources::{ApiAccess, ApiTarget, BrokerUrl, Choices, Discovered};
use std::collections::BTreeSet;
use std::path::Path;

/// Finds the cluster at `url`, and logs in.
pub(super) async fn cluster(url: &BrokerUrl, config: Option<Config>) -> anyhow::Result<Cluster> {
    let access = ApiAccess::default();
    let mut target = locate(url, &access).await?;
    login::complete(&mut target, url, &access, Questions::Allowed).await?;
    confirm(url, &target, &access).await?;
    let (found, members) = by_url(&target).await?;
    let configured = config.unwrap_or_default().clusters;
    let places = places(&found, &target).await;
    let same = join_all(configured.values().map(|it| is_at(it, &places))).await;
    let clusters = || configured.values().zip(same.iter().copied());
    // A tunnel or a load balancer hides the address, so the name of a node is enough to forbid.
    let has_member = |it: &Cluster| it.inventory.nodes().any(|(_, node)| members.contains(node));
    let watched = clusters().find(|(it, is_same)| is_watched(it) && (*is_same || has_member(it)));
    let twin = watched.or_else(|| clusters().find(|(_, is_same)| *is_same));
    let twin = twin.map(|(cluster, _)| cluster);
    // With the configuration's name it shares that cluster's lock and journal; no other may.
    let name = match (twin, own_name(&found, &members)) {
        (Some(twin), _) => twin.name.clone(),
        (None, name) if configured.contains_key(&name) => format!("{name}-url"),
        (None, name) => name,
    };
    let mut cluster = declared(url, &found, name)?;
    amqp::follow_url(&mut cluster, url);
    if let Some(password) = target.password {
        cluster.management.password = SecretSource::Typed(Typed::new(password));
    }
    cluster.color = twin.and_then(|twin| twin.color.clone());
    if let Some((watched, _)) = watched {
        if watched.access != AccessRule::ReadOnly {
            say(format_args!(
                "{url} is the cluster {}, which has a probe and no api_changes, so it counts as read_only",
                watched.name
            ));
        }
        cluster.access = AccessRule::ReadOnly;
    }
    Ok(cluster)
}

fn is_watched(cluster: &Cluster) -> bool {
    cluster.access == AccessRule::ReadOnly || cluster.restrictions().needs_host_lock
}

fn declared(url: &BrokerUrl, found: &Discovered, name: String) -> anyhow::Result<Cluster> {
    let choices = Choices {
        name,
        username: found.user.clone().unwrap_or_else(|| GUEST.to_owned()),
        ssh_config: None,
        access: ApiAccess::default(),
    };
    let (text, _) = entry::into_text("", found, &choices)?;
    let text = text + &entry::amqp_table(url, found, &choices);
    let config = file::parse(Path::new("the discovered entry"), &text);
    let config = config.with_context(|| format!("the cluster at {url} cannot be used"))?;
    Ok(config.choose(None)?.clone())
}

/// A name that is the same whichever member answers. A cluster that nobody has named is called after
/// the node that is asked, so the first member's host stands for it.
fn own_name(found: &Discovered, members: &BTreeSet<NodeName>) -> String {
    let name = found.name.as_deref().unwrap_or_default();
    let is_of = |node: &NodeName| {
        let parts = name.split_once('@').map(|(own, host)| (own, short(host)));
        parts == Some((node.name_part(), short(node.host_part())))
    };
    let first = members.first().filter(|_| members.iter().any(is_of));
    entry::plain_name(first.map_or(name, |node| short(node.host_part())))
}

/// Addresses and names, each with a port of the management API.
type Places = BTreeSet<(String, u16)>;

async fn places(found: &Discovered, target: &ApiTarget) -> Places {
    let hosts = found.hosts.iter().map(|host| {
        let port = host.port.or(found.port).unwrap_or(target.port);
        (host.address.clone(), port)
    });
    let named = (target.host.trim_matches(['[', ']']).to_owned(), target.port);
    resolved(hosts.chain([named]).into_set()).await
}

/// Whether a configured cluster has its API at one of these places.
async fn is_at(cluster: &Cluster, places: &Places) -> bool {
    let (inventory, usual) = (&cluster.inventory, cluster.management.port);
    // What is reached through SSH is not at that address from here.
    let hosts = inventory.hosts.iter();
    let hosts = hosts.filter(|host| !cluster.via_ssh.contains(&host.name));
    let hosts = hosts.map(|host| (host.address.clone(), host.port.unwrap_or(usual)));
    let vips = inventory.vips.iter().map(|vip| (vip.to_string(), usual));
    !resolved(hosts.chain(vips).into_set())
        .await
        .is_disjoint(places)
}

async fn resolved(mut places: Places) -> Places {
    let asked = places.iter().map(|(host, port)| async move {
        let addresses = addresses_of(host).await.into_iter();
        addresses.map(|ip| (ip.to_string(), *port)).into_set()
    });
    let found: Vec<Places> = join_all(asked).await;
    places.extend(found.into_iter().flatten());
    places
}

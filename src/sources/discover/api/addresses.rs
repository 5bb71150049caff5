//! Decides which members may be asked at their own host names. Used by discovery from a URL.
//!
//! Here a member's name may lead anywhere: to a web server, to a copy of the cluster, or as `localhost` to this
//! machine. So an address gets the login only after the cluster has listed it as that member's, and after it has shown
//! without a login that it is a management API.

use super::{ApiSession, bare, rows};
use crate::discover::locate::{self, Miss, Origin};
use crate::discover::target::ApiTarget;
use crate::discover::{ApiAccess, addresses_of, api};
use futures_util::future::join_all;
use rmqtop_connections::http::identity;
use rmqtop_connections::{Endpoint, Identity, Way};
use rmqtop_model::NodeName;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, UdpSocket};

/// The members, with both ends of their connections to each other.
pub(super) const NODES: &str = "nodes?columns=name,cluster_links";

/// The API that the operator named, and what it has said.
pub(super) struct Witness<'a> {
    pub(super) target: &'a ApiTarget,
    pub(super) access: &'a ApiAccess,
    pub(super) session: &'a ApiSession<'a>,
    /// The answer to `NODES`.
    pub(super) nodes: &'a Value,
    pub(super) ports: BTreeMap<NodeName, u16>,
}

impl Witness<'_> {
    /// Each member, and whether its host name may be used. No name may if one leads elsewhere, or if none is proved.
    /// A member that is down keeps its name if the names of the others are right.
    pub(super) async fn usable_names(
        &self,
        members: &BTreeSet<NodeName>,
    ) -> BTreeMap<NodeName, bool> {
        let verdicts = join_all(members.iter().map(|node| self.judge(node))).await;
        let are_right = verdicts.contains(&Some(Identity::Same))
            && !verdicts.contains(&Some(Identity::Different));
        let mut usable = BTreeMap::new();
        for (node, verdict) in members.iter().zip(verdicts) {
            usable.insert(node.clone(), are_right && verdict.is_some());
        }
        usable
    }

    /// Whether the member's name leads to that member; `None` if it does not resolve.
    async fn judge(&self, node: &NodeName) -> Option<Identity> {
        let resolved = addresses_of(node.host_part()).await;
        if resolved.is_empty() {
            return None;
        }
        let at = Endpoint {
            host: node.host_part().to_owned(),
            port: self.ports.get(node).copied().unwrap_or(self.target.port),
        };
        let listed = listed_addresses(self.nodes, node);
        if is_listed(&resolved, &listed) || self.is_target(&resolved, at.port).await {
            return Some(self.log_in(node, at).await);
        }
        // The cluster has no address for a member that is down.
        let is_down = listed.is_empty()
            && !resolved.iter().any(IpAddr::is_loopback)
            && Way::default().knock(&at).await.is_err();
        Some(if is_down {
            Identity::Unknown
        } else {
            Identity::Different
        })
    }

    /// Whether the operator's URL leads to the same socket.
    async fn is_target(&self, resolved: &[IpAddr], port: u16) -> bool {
        if port != self.target.port {
            return false;
        }
        let named = addresses_of(bare(&self.target.host)).await;
        resolved.iter().all(|address| named.contains(address))
    }

    /// Logs in if a management API answers, and lets the cluster confirm that the member got that login.
    async fn log_in(&self, node: &NodeName, at: Endpoint) -> Identity {
        let member = ApiTarget {
            host: at.host,
            port: at.port,
            ..self.target.clone()
        };
        let own = ApiSession {
            base: api::base(&member),
            ..self.session.clone()
        };
        let (tried, ()) = tokio::join!(
            locate::try_at(member, Origin::Guessed, self.access),
            own.open_connection()
        );
        match tried {
            Ok(_) => {}
            Err(Miss::Foreign(_)) => return Identity::Different,
            Err(Miss::Unanswered(_) | Miss::Untrusted(_)) => return Identity::Unknown,
        }

        let path = identity::logins_path(node);
        let named = self.session;
        identity::compare([named.body(&path), own.body(&path), named.body(&path)]).await
    }
}

/// The addresses at which the members know `node`. A loopback address is one of their machine, not of ours.
fn listed_addresses(nodes: &Value, node: &NodeName) -> Vec<IpAddr> {
    let is_node =
        |object: &Value| object.get("name").and_then(Value::as_str) == Some(node.as_str());
    let mut addresses = Vec::new();
    for member in rows(Some(nodes)) {
        for link in rows(member.get("cluster_links")) {
            if is_node(member) {
                addresses.extend(address(link, "sock_addr"));
            } else if is_node(link) {
                addresses.extend(address(link, "peer_addr"));
            }
        }
    }
    addresses.retain(|address| !address.is_loopback());
    addresses
}

fn address(link: &Value, field: &str) -> Option<IpAddr> {
    let address: IpAddr = bare(link.get(field)?.as_str()?).parse().ok()?;
    Some(address.to_canonical())
}

fn is_listed(resolved: &[IpAddr], listed: &[IpAddr]) -> bool {
    // Debian resolves a machine's own name to 127.0.1.1.
    let is_here = resolved.iter().all(IpAddr::is_loopback);
    listed
        .iter()
        .any(|address| resolved.contains(address) || is_here && is_own(*address))
}

/// Whether this machine has the address: it then routes to it from there. Connecting a UDP socket sends nothing.
fn is_own(address: IpAddr) -> bool {
    let any = if address.is_ipv4() { "0.0.0.0" } else { "::" };
    let source = UdpSocket::bind((any, 0)).and_then(|socket| {
        socket.connect((address, 9))?;
        socket.local_addr()
    });
    source.is_ok_and(|source| source.ip() == address)
}

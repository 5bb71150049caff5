//! Tries the client ports of one host from here, without a login: the broker's listeners, and the ports of HAProxy that lead
//! to them. It connects only to the host's configured address, and to the VIPs that it holds.

mod chain;

use crate::hosts::script::Scripted;
use crate::management::{self, Api};
use crate::source::AskOne;
use futures_util::future::join_all;
use rmqtop_connections::{Cluster, Endpoint, Way};
use rmqtop_model::{
    Bind, HostEntry, Inventory, Listener, ListenerReport, Payload, PortFault, PortProbe, Protocol,
    Shown, SourceFailure, SourceId,
};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

/// This allows for one lost packet.
const CONNECT_LIMIT: Duration = Duration::from_secs(2);
const HANDSHAKE_LIMIT: Duration = Duration::from_secs(5);
const MOST_PORTS: usize = 32;

#[derive(Debug)]
pub(crate) struct Listeners {
    pub(crate) script: Scripted,
    pub(crate) api: Arc<Api>,
    pub(crate) host: HostEntry,
    pub(crate) inventory: Inventory,
    pub(crate) way: Way,
    pub(crate) authorities: Vec<PathBuf>,
}

struct PortTarget {
    probe: PortProbe,
    has_tls: bool,
}

/// The files with the CAs that the configuration trusts.
pub(crate) fn authorities(cluster: &Cluster) -> Vec<PathBuf> {
    let canary = cluster
        .canary
        .as_ref()
        .and_then(|canary| canary.ca_file.clone());
    [
        cluster.amqp.ca_file.clone(),
        cluster.management.ca_file.clone(),
        canary,
    ]
    .into_iter()
    .flatten()
    .collect()
}

impl PortTarget {
    fn new(address: &str, port: u16, protocol: &str) -> Self {
        Self {
            has_tls: protocol.ends_with("/ssl") || protocol.starts_with("https"),
            probe: PortProbe {
                address: address.to_owned(),
                port,
                protocol: protocol.into(),
                leads_to: None,
                fault: None,
            },
        }
    }
}

impl AskOne for Listeners {
    fn source(&self) -> SourceId {
        self.script.source()
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        // All hosts ask the same member, so that one request serves them.
        let member = self.api.preferred();
        let (told, listeners) = tokio::join!(
            self.script.ask(),
            Box::pin(management::listeners(&self.api, &member))
        );
        let listeners = listeners?;
        // Without SSH, only the broker's own ports are known.
        let mut report = told
            .ok()
            .and_then(Payload::try_as_listeners)
            .unwrap_or_default();
        let mut targets = if report.is_proxied {
            Vec::new()
        } else {
            self.broker_ports(&listeners)
        };
        targets.extend(
            report
                .binds
                .iter()
                .flat_map(|bind| self.balancer_ports(bind, &report, &listeners)),
        );
        let probes: Vec<_> = targets
            .into_iter()
            .take(MOST_PORTS)
            .map(|target| self.probe(target))
            .collect();
        report.probes = join_all(probes).await.into_iter().flatten().collect();
        // Clients may have a name service that the hosts lack.
        for (key, name) in std::mem::take(&mut report.unresolved) {
            if !matches!(
                timeout(CONNECT_LIMIT, lookup_host((name.raw(), 0))).await,
                Ok(Ok(_))
            ) {
                report.unresolved.push((key, name));
            }
        }
        Ok(Payload::Listeners(report))
    }
}

impl Listeners {
    /// None if the API is reached at another port than its own: the address is then a tunnel's or a proxy's.
    fn broker_ports(&self, listeners: &[Listener]) -> Vec<PortTarget> {
        let own = || {
            listeners
                .iter()
                .filter(|listener| Some(&listener.node) == self.host.node.as_ref())
        };
        let api_port = self.host.port.unwrap_or(self.inventory.api.port);
        let is_direct = own().any(|listener| listener.port == api_port);
        let reachable = own().filter(|listener| {
            is_direct
                && listener
                    .bound
                    .is_none_or(|bound| bound.to_string() == self.host.address)
        });
        reachable
            .filter(|listener| Protocol::is_for_clients(listener.protocol.raw()))
            .map(|listener| {
                PortTarget::new(&self.host.address, listener.port, listener.protocol.raw())
            })
            .collect()
    }

    fn balancer_ports(
        &self,
        bind: &Bind,
        report: &ListenerReport,
        listeners: &[Listener],
    ) -> Vec<PortTarget> {
        let listed = listeners
            .iter()
            .find(|listener| listener.port == bind.server_port)
            .map(|listener| listener.protocol.raw());
        let is_member = self.inventory.nodes().any(|(host, node)| {
            [host.address.as_str(), host.name.as_str(), node.host_part()]
                .contains(&bind.server.as_str())
        });
        let usual =
            Protocol::usual_on(bind.server_port).filter(|_| is_member && !listeners.is_empty());
        let Some(protocol) = listed
            .or(usual)
            .filter(|name| Protocol::is_for_clients(name) && self.host.balancer.is_some())
        else {
            return Vec::new();
        };
        let vips = &self.inventory.vips;
        let held = vips
            .iter()
            .filter(|vip| report.addresses.contains(vip))
            .map(ToString::to_string);
        let addresses = held.chain(vips.is_empty().then(|| self.host.address.clone()));
        addresses
            .filter(|address| {
                ["", "*", "0.0.0.0", "::", address.as_str()].contains(&bind.address.as_str())
            })
            .map(|address| {
                let mut target = PortTarget::new(&address, bind.port, protocol);
                target.has_tls |= bind.ends_tls;
                target.probe.leads_to = Some(bind.server_port);
                target.probe.fault = listed.is_none().then_some(PortFault::NoListener);
                target
            })
            .collect()
    }

    /// `None` if the attempt proves nothing.
    async fn probe(&self, PortTarget { probe, has_tls }: PortTarget) -> Option<PortProbe> {
        if probe.fault.is_some() {
            return Some(probe);
        }
        // A forwarded port accepts every connection.
        if !self.way.is_direct() && !has_tls {
            return None;
        }
        let near = self
            .way
            .once(&Endpoint {
                host: probe.address.clone(),
                port: probe.port,
            })
            .await
            .ok()?;
        let fault = match timeout(
            CONNECT_LIMIT,
            TcpStream::connect((near.host.as_str(), near.port)),
        )
        .await
        {
            Err(_elapsed) => Some(PortFault::Closed("no answer".into())),
            Ok(Err(error)) => Some(PortFault::Closed(Shown::new(&error.kind().to_string()))),
            Ok(Ok(stream)) if has_tls => timeout(
                HANDSHAKE_LIMIT,
                Box::pin(chain::examine(stream, &probe.address, &self.authorities)),
            )
            .await
            .ok()?,
            Ok(Ok(stream)) => {
                // A reset keeps HAProxy from connecting to a broker, mostly; MQTT and STOMP would log a crash for it.
                if probe.leads_to.is_some() && probe.protocol.raw() == "amqp" {
                    stream.set_zero_linger().ok()?;
                }
                None
            }
        };
        Some(PortProbe { fault, ..probe })
    }
}

//! Greets each of HAProxy's servers for the brokers at its own address, through the SSH connection to HAProxy's host.

use super::{Cache, Haproxy};
use crate::source::AskOne;
use futures_util::future::join_all;
use rmqtop_connections::{Knock, OverNetwork};
use rmqtop_model::{
    ClientPort, ClientProtocol, HostEntry, Inventory, Model, Payload, PortOwner, ServerGreeting,
    ServerRow, Shown, SourceFailure, SourceId, SourceKind, Vantage,
};
use std::net::SocketAddr;
use std::sync::PoisonError;

const MOST_SERVERS: usize = 32;

#[derive(Debug)]
pub(crate) struct ServerGreetings {
    pub(crate) haproxy: Haproxy,
    pub(crate) network: OverNetwork,
    pub(crate) host: HostEntry,
    pub(crate) inventory: Inventory,
}

impl ServerGreetings {
    /// `None` if its address is not known.
    async fn greet(&self, backend: &Shown, server: &ServerRow) -> Option<ServerGreeting> {
        let address = server.address.clone()?;
        let socket: SocketAddr = address.raw().parse().ok()?;
        let port = ClientPort {
            owner: PortOwner::Balancer(self.host.name.clone()),
            address: socket.ip().to_string(),
            number: socket.port(),
            protocol: ClientProtocol::Amqp091,
            leads_to: None,
            has_tls: false,
            is_proxied: false,
        };
        let reply = self
            .network
            .greet(&port, &Vantage::Host(self.host.name.clone()))
            .await;
        Some(ServerGreeting {
            backend: backend.clone(),
            server: server.name.clone(),
            address,
            fault: reply.fault,
        })
    }
}

impl AskOne for ServerGreetings {
    fn source(&self) -> SourceId {
        self.haproxy.access.source(SourceKind::ServerGreetings)
    }

    async fn fetch_password(&self) -> Result<(), SourceFailure> {
        self.haproxy.fetch_password().await
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        // A reload may have changed the addresses.
        *self
            .haproxy
            .cache
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = Cache::default();
        let report = self.haproxy.ask_both_ways().await?;
        let mut greetings = Vec::new();
        for backend in Model::new(self.inventory.clone()).broker_backends(&self.host, &report) {
            for server in backend
                .servers
                .iter()
                .filter(|server| server.takes_clients())
            {
                greetings.push(self.greet(&backend.name, server));
            }
        }
        greetings.truncate(MOST_SERVERS);
        Ok(Payload::ServerGreetings(
            join_all(greetings).await.into_iter().flatten().collect(),
        ))
    }
}

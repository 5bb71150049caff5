//! Owns the client's view of the simulated cluster: connecting to the VIP, to HAProxy, or to a broker.

use crate::stage::Stage;
use crate::world::World;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rmqtop_connections::{Answered, Knock};
use rmqtop_model::{ClientPort, GreetingFault, Offer, PortOwner, PortReply, Vantage};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::sleep;

/// Round-trip time of a connection attempt.
const LATENCY: Duration = Duration::from_millis(1);

/// A knock always goes to the VIP, whatever address is given.
#[derive(Debug)]
pub(crate) struct AtVip(pub(super) Stage);

impl Knock for AtVip {
    fn knock(&self, _at: SocketAddr, _answered: Answered) -> BoxFuture<'static, bool> {
        let stage = self.0.clone();
        async move {
            sleep(LATENCY).await;
            stage.with(|world| world.serves_clients())
        }
        .boxed()
    }

    fn greet<'a>(&'a self, port: &'a ClientPort, _from: &'a Vantage) -> BoxFuture<'a, PortReply> {
        async move {
            sleep(LATENCY).await;
            if !self.0.with(|world| answers(world, &port.owner)) {
                return GreetingFault::Refused("connection refused".into()).into();
            }
            let mechanism = Offer::Mechanism("PLAIN".into());
            PortReply {
                offers: [Offer::Greeting, Offer::Plain, mechanism].into(),
                fault: None,
            }
        }
        .boxed()
    }
}

fn answers(world: &World, owner: &PortOwner) -> bool {
    match owner {
        PortOwner::Vip(_) => world.serves_clients(),
        PortOwner::Balancer(name) => {
            let place = world.hosts().iter().position(|host| host.name == *name);
            place.is_some_and(|at| world.serves_through(at))
        }
        PortOwner::Member(node) => world
            .place_of(node)
            .is_some_and(|at| world.takes_clients(at)),
    }
}

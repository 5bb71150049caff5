//! Owns the client's view of the simulated cluster: connecting to the VIP, through HAProxy.

use super::stage::Stage;
use crate::remote::knock::{Answered, Knock};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::sleep;

/// Round-trip time of a connection attempt.
const LATENCY: Duration = Duration::from_millis(1);

/// Always connects to the VIP, the only client address, whatever address is given.
#[derive(Debug)]
pub(super) struct AtVip(pub(super) Stage);

impl Knock for AtVip {
    fn knock(&self, _at: SocketAddr, _answered: Answered) -> BoxFuture<'static, bool> {
        let stage = self.0.clone();
        async move {
            sleep(LATENCY).await;
            stage.with(|world| world.serves_clients())
        }
        .boxed()
    }
}

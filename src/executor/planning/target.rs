//! Reads the place to which a plan sends messages, which may be another cluster of the configuration.

use crate::engine::Engine;
use futures_util::future::BoxFuture;
use rmqtop_commands::shell::argv::quoted;
use rmqtop_connections::NoTarget;
use rmqtop_model::{Aim, Model};
use rmqtop_runbooks::{Action, Needs};
use tokio::time::Instant;

impl Engine {
    /// The engine of another cluster, unless the configuration forbids changes to it.
    pub(crate) fn of_target(&self, name: &str) -> Result<Self, NoTarget> {
        let aim = Aim::new(format!(" --cluster {}", quoted(name)));
        Ok(Self::aimed(self.cluster.others.target(name)?, aim))
    }

    /// What `action` needs on `cluster`, or on this one. The future is boxed, because gathering leads back here.
    pub(super) fn gather_target<'a>(
        &'a self,
        cluster: Option<&'a str>,
        action: Action,
    ) -> BoxFuture<'a, Result<Box<Model>, String>> {
        Box::pin(async move {
            let other = cluster.map(|name| self.of_target(name)).transpose();
            let other = other.map_err(|error| error.to_string())?;
            let engine = other.as_ref().unwrap_or(self);
            Ok(Box::new(engine.gather(&action, Instant::now()).await))
        })
    }

    /// Like `look_for`, for a caller that `look_for` itself may be.
    pub(crate) fn look_as_target(&self, needs: Needs) -> BoxFuture<'_, Box<Model>> {
        Box::pin(async move { Box::new(self.look_for(needs).await) })
    }
}

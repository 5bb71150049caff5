//! Scripted links to one cluster, and its observer. The effect of a command and the reply to its
//! caller are set separately, because runs go wrong where the two differ.

mod audit;
mod drive;
mod ends;
mod links;
mod outline;
mod trial;
mod world;

pub use drive::{act, confirmed, execute, holder, plan, restart, restart_with, resume, unheld};
pub use ends::{Ran, Resumed};
pub use outline::Outlines;
pub use trial::{commands, faulted, overtaken, returned_servers, twice};
pub use world::{Act, Happening, Reply, World};

use rmqtop_model::Moment;
use std::sync::OnceLock;
use tokio::time::Instant;

/// A moment on the runtime's clock, which tests can pause.
pub fn clock() -> Moment {
    static START: OnceLock<Instant> = OnceLock::new();
    let start = *START.get_or_init(Instant::now);
    Moment::ORIGIN.later(Instant::now().saturating_duration_since(start))
}

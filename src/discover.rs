//! Owns the discovery of a cluster from one of its hosts or management APIs: what each host runs,
//! what belongs together, and the configuration entry for it. It only reads, because it only holds
//! `Observe`. It reports what it could not find out, with the reason.

mod api;
pub mod balancer;
pub mod cluster;
pub mod entry;
pub mod found;
mod host;
mod surroundings;
pub mod target;

pub use api::node_at;
pub use cluster::find;
pub use found::Discovered;
pub use target::Target;

//! Owns cluster discovery from one host or management API: what each host runs, which hosts belong
//! together, and the resulting configuration entry. It is read-only, because it only holds
//! `Observe`. It reports anything it could not determine, with the reason.

mod api;
mod balancer;
mod certified;
pub mod cluster;
pub mod entry;
mod forwarded;
pub(crate) mod found;
mod host;
pub mod locate;
mod lookup;
mod surroundings;
pub mod target;
pub(crate) mod url;

pub use api::{ApiAccess, accepts, node_at};
pub use cluster::find;
pub use found::Discovered;
pub use lookup::addresses_of;
pub use target::DiscoveryTarget;

//! Owns cluster discovery from one host or management API: what each host runs, which hosts belong
//! together, and the resulting configuration entry. It is read-only, because it only holds
//! `Observe`. It reports anything it could not determine, with the reason.

mod api;
pub mod balancer;
mod certified;
pub mod cluster;
pub mod entry;
mod forwarded;
pub mod found;
mod host;
pub mod locate;
mod lookup;
mod surroundings;
pub mod target;
pub mod url;

pub use api::accepts;
pub use api::{ApiAccess, node_at};
pub use cluster::find;
pub use found::Discovered;
pub use lookup::addresses_of;
pub use target::Target;

//! What HAProxy reports, and which member is behind each of its servers.

pub mod counters;
pub(crate) mod file_facts;
pub(crate) mod greetings;
pub mod server_mapping;
pub(crate) mod sessions;
mod side_proxies;
pub(crate) mod state;
pub(crate) mod stats;

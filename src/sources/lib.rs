//! Asks the cluster. Each `Source` makes one kind of `Observation`, and `polling` asks them all, each at its own pace.
//!
//! Sources only read. `discover` finds a cluster's hosts for `rmqtop init`.

mod canary;
mod client_ports;
pub mod discover;
mod haproxy;
mod hosts;
mod http;
pub mod keepalived;
mod management;
mod polling;
#[cfg(test)]
mod scripted;
mod source;

pub use discover::cluster::{FindError, Start};
pub use discover::entry::Choices;
pub use discover::found::{LeadsTo, Reached};
pub use discover::target::{ApiTarget, TargetError};
pub use discover::url::{BrokerUrl, Protocol};
pub use discover::{ApiAccess, Discovered, DiscoveryTarget};
pub use management::{ExposureReader, QueueExport};
pub use polling::beat::Beat;
pub use polling::fleet::{Fleet, Watch};

//! The clients of the brokers: their connections and applications, and whether they can connect.

pub mod activity;
pub(crate) mod applications;
pub(crate) mod canary;
pub(crate) mod certificate;
pub mod connections;
pub mod identity;
pub(crate) mod ports;
pub(crate) mod reachability;
pub(crate) mod scenario;

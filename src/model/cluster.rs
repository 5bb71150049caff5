//! The members of the cluster: their state, alarms, partitions, releases, and what is on their disks.

pub(crate) mod alarm;
pub(crate) mod broker;
pub(crate) mod capability;
pub mod data_directory;
pub(crate) mod expected;
mod maintenance;
pub(crate) mod majority;
pub mod node;
pub(crate) mod node_release;
pub mod partition;
pub(crate) mod refused_logins;
pub(crate) mod releases;
pub mod removed_settings;
pub mod run_facts;
pub(crate) mod shutdown;
pub mod upgrade_paths;

//! The members of the cluster: their state, alarms, partitions, releases, and what is on their disks.

pub mod alarm;
pub mod boot_faults;
pub mod capability;
pub mod data_directory;
mod maintenance;
pub mod node;
pub mod node_release;
pub mod partition;
pub mod refused_logins;
pub mod releases;
pub mod removed_settings;
pub mod run_facts;
pub mod shutdown;
pub mod upgrade_paths;

//! Reads what a plan needs from the cluster and from this machine, and asks the planner.

mod boot;
mod client_ports;
mod drafting;
mod gathering;
mod host_lock_check;
pub(crate) mod local_files;
mod migration;
mod probes;
mod recheck;
mod saved_definitions;
mod side_effects;
mod target;

//! What the hosts report about themselves: addresses, services, firewalls, rights and logs.

pub(crate) mod admission;
pub(crate) mod boot;
pub(crate) mod config_check;
pub mod config_files;
pub(crate) mod cookie;
pub(crate) mod firewall;
pub(crate) mod firewall_rules;
pub(crate) mod installation;
pub(crate) mod listeners;
pub(crate) mod load;
pub mod machine;
pub mod node_files;
pub mod packages;
pub(crate) mod running_nodes;
pub(crate) mod services;
pub(crate) mod settings;
pub(crate) mod start_report;
pub(crate) mod sudo;

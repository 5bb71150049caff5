//! The sources that run a command on a host.

pub(crate) mod clients;
pub(crate) mod cluster_status;
pub(crate) mod data;
pub(crate) mod definitions;
pub(crate) mod names;
pub(crate) mod script;
pub(crate) mod services;
pub(crate) mod sudo;

//! The runbooks for a whole cluster: building, restarting, stopping and recovering it.

pub(crate) mod bootstrap;
pub(crate) mod certificate_reload;
pub(crate) mod recover_partition;
pub(crate) mod rename_cluster;
pub(crate) mod rolling_restart;
pub(crate) mod stop_start_cluster;

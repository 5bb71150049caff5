//! The runbooks for a whole cluster: building, restarting, stopping and recovering it.

pub(super) mod bootstrap;
pub(super) mod recover_partition;
pub(super) mod rename_cluster;
pub(super) mod rolling_restart;
pub(super) mod stop_start_cluster;

//! When each source is asked: the poller that they share, and the fleet of all sources of a cluster.

pub(crate) mod beat;
pub(crate) mod fleet;
pub(crate) mod poller;

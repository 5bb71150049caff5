//! The runbooks for the replicas and mirrors of queues.

pub(crate) mod mirror;
pub(crate) mod quorum;
pub(crate) mod replica_repair;

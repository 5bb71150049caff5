//! What hosts and brokers have kept of a span of time, and the events that are recognised in it.

pub(crate) mod coverage;
pub(crate) mod event;
pub(crate) mod gathered;
pub mod given;
pub mod record;

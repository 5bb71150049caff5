//! What hosts and brokers have kept of a span of time: log entries, samples and runs. Diagnosis makes incidents of it.

pub(crate) mod gathered;
pub mod given;
pub(crate) mod kind;
pub mod record;
pub(crate) mod samples;
pub(crate) mod window;

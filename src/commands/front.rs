//! The commands for HAProxy and keepalived.

pub(crate) mod drill;
pub(crate) mod haproxy;
pub(crate) mod keepalived;

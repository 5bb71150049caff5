//! The runbooks for clients' connections.

pub(crate) mod clients_rebalance;
pub(crate) mod connection_close;
pub(crate) mod connection_limit;

//! Owns the parsers of configuration files: lossless, with positions, and pure. What a file means
//! for the cluster is decided elsewhere.

pub mod haproxy;
pub mod keepalived;
#[doc(hidden)]
pub mod keywords;
#[doc(hidden)]
pub mod limits;
pub mod rabbitmq;
#[doc(hidden)]
pub mod shell;

//! Owns the parsers of configuration files: lossless, with positions, and pure. What a file means
//! for the cluster is decided elsewhere.

pub mod haproxy;
pub mod keepalived;
pub mod keywords;
pub mod limits;
pub mod rabbitmq;
pub mod shell;

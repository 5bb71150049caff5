//! What is known about a cluster, and the commands that can be sent to its hosts.
//!
//! - `model`: the state of the cluster, and what follows from it: routes, message loss, past incidents. Pure.
//! - `invocation` and `scripts`: typed commands, and the shell code that they run on hosts. Pure.
//! - `syntax`: parsers of haproxy.cfg, keepalived.conf and rabbitmq.conf. Pure.
//! - `clock` and `input`: the time, and the reader of files that people edit.
//!
//! It uses no other crate of rmqtop, and no network, terminal or async runtime.
//!
//! This crate is internal, and promises nothing. Depend on `rmqtop` instead.

pub mod clock;
pub mod input;
pub mod invocation;
pub mod model;
mod scripts;
pub mod syntax;

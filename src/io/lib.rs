//! Reaches a cluster: over SSH, the management API, HAProxy's socket and AMQP.
//!
//! - `config`: the configuration file, and its secrets.
//! - `remote`: the connections. Each method that changes something takes a permit.
//! - `sources`: the pollers, which turn answers into observations. They only read.
//! - `discover`: what `rmqtop init` finds out from one host. It only reads.
//! - `system`: facts and limits of this machine.
//!
//! It may use `core`, and of `planning` only the permit.
//!
//! This crate is internal, and promises nothing. Depend on `rmqtop` instead.

pub mod config;
pub mod discover;
pub mod remote;
pub mod sources;
pub mod system;

use rmqtop_core::{clock, input, invocation, model, syntax};
use rmqtop_planning::guard;

//! The simulated cluster of `rmqtop demo` and the fast tests.
//!
//! `sim` answers HTTP and commands like a real cluster, so that nothing above it can tell the difference.
//!
//! It may use `core`, `io`, and of `planning` only the permit.
//!
//! This crate is internal, and promises nothing. Depend on `rmqtop` instead.

pub mod sim;

use rmqtop_core::{invocation, model};
use rmqtop_io::{config, remote};
use rmqtop_planning::guard;

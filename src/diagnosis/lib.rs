//! Says what is wrong, and why. All of it is pure.
//!
//! - `findings`: faults of the running cluster, with their causes and remedies.
//! - `lint`: mistakes in configuration files.
//! - `timeline`: what has changed while rmqtop watched.
//!
//! It may use `core`, and `planning` to name the runbook that helps.
//!
//! This crate is internal, and promises nothing. Depend on `rmqtop` instead.

pub mod findings;
pub mod lint;
pub mod timeline;

use rmqtop_core::{input, invocation, model, syntax};
use rmqtop_planning::{action, advice, runbook};

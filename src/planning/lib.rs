//! Decides what a change will do, and whether it may run. All of it is pure.
//!
//! - `action`: what an operator can ask for.
//! - `runbook`: turns an action into a plan or a refusal; `blueprint` writes the files that some plans deploy.
//! - `guard`: turns a confirmed plan into a permit.
//! - `runs`: the events of a run, which are the lines of its journal, and what they say about it.
//!
//! It may use `core`.
//!
//! This crate is internal, and promises nothing. Depend on `rmqtop` instead.

pub mod action;
pub mod blueprint;
pub mod guard;
pub mod runbook;
pub mod runs;

use rmqtop_core::{invocation, model, syntax};

//! Carries out plans.
//!
//! - `engine`: the life of a run, for the console and the command line alike: gather, plan, lock, run, resume.
//! - `executor`: the steps of a run, its journal file and its locks. Nothing else sends a change. What a journal's
//!   lines hold is in `planning`'s module `runs`, which the console reads too.
//!
//! It may use `core`, `planning` and `io`.
//!
//! This crate is internal, and promises nothing. Depend on `rmqtop` instead.

pub mod engine;
pub mod executor;

use rmqtop_core::{clock, input, invocation, model};
use rmqtop_io::{config, remote, sources, system};
use rmqtop_planning::{action, advice, guard, runbook, runs};

//! The terminal interface.
//!
//! - `app`: the state of the screen, and what each key does to it. Pure.
//! - `view`: draws that state: panes, dialogs and themes.
//! - `tui`: the terminal and the event loop.
//!
//! It may use `core`, `planning` and `diagnosis`. It reaches a cluster only through the trait `tui::Backend`.
//!
//! This crate is internal, and promises nothing. Depend on `rmqtop` instead.

pub mod app;
pub mod tui;
pub mod view;

use rmqtop_core::{clock, model};
use rmqtop_diagnosis::{findings, lint, timeline};
use rmqtop_planning::{action, guard, runbook, runs};

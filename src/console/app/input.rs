//! From a key to a command: the command table, key bindings, typed text and marks.

pub mod availability;
pub mod command;
pub mod keymap;
pub(super) mod marks;
pub mod navigate;
pub(crate) mod row_actions;
pub(super) mod search;
mod selection;
pub mod text_field;

//! From a key to a command: the command table, key bindings, typed text and marks.

pub(crate) mod availability;
pub mod command;
pub mod keymap;
mod marks;
mod navigate;
pub(crate) mod row_actions;
mod search;
mod selection;
pub(crate) mod text_field;

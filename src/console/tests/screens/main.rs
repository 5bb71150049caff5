//! Tests the console without a terminal: renders screens as text at every size, and sends keys
//! through the real input, update and draw code.

#![cfg(test)]
#![expect(clippy::string_slice, reason = "a test fails by panicking")]

mod action_keys;
mod actions;
mod browser;
mod caveats;
mod columns;
mod command_lines;
mod connections;
mod daily_work;
mod details;
mod families;
mod figures;
mod first_contact;
mod fit;
mod fleet;
mod flows;
mod hostile_names;
mod hosts;
mod journal;
mod logs;
mod manners;
mod marks;
mod matches;
mod overview;
mod pace;
mod partition;
mod policies;
mod policy_editor;
mod previews;
mod queue_counts;
mod queues;
mod random;
mod resources;
mod run_view;
mod screens;
mod session;
mod side_effects;
mod sweeps;
mod timeline;
mod traffic;
mod unseen;
mod usage;
mod wall;

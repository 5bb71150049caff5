//! Tests the console without a terminal: renders screens as text at every size, and sends keys
//! through the real input, update and draw code.

#![expect(clippy::string_slice, reason = "a test fails by panicking")]
#![expect(dead_code, reason = "not every test uses all of what tests share")]

#[path = "console/action_keys.rs"]
mod action_keys;
#[path = "console/actions.rs"]
mod actions;
#[path = "console/browser.rs"]
mod browser;
#[path = "console/caveats.rs"]
mod caveats;
#[path = "support/cluster.rs"]
mod cluster;
#[path = "console/columns.rs"]
mod columns;
#[path = "console/command_lines.rs"]
mod command_lines;
#[path = "console/connections.rs"]
mod connections;
#[path = "console/details.rs"]
mod details;
#[path = "console/families.rs"]
mod families;
#[path = "console/figures.rs"]
mod figures;
#[path = "console/first_contact.rs"]
mod first_contact;
#[path = "console/fit.rs"]
mod fit;
#[path = "console/fleet.rs"]
mod fleet;
#[path = "console/flows.rs"]
mod flows;
#[path = "console/hostile_names.rs"]
mod hostile_names;
#[path = "console/hosts.rs"]
mod hosts;
#[path = "console/journal.rs"]
mod journal;
#[path = "console/logs.rs"]
mod logs;
#[path = "console/manners.rs"]
mod manners;
#[path = "console/marks.rs"]
mod marks;
#[path = "console/matches.rs"]
mod matches;
#[path = "console/overview.rs"]
mod overview;
#[path = "console/pace.rs"]
mod pace;
#[path = "console/partition.rs"]
mod partition;
#[cfg(test)]
#[path = "support/planning.rs"]
mod planning;
#[path = "support/plans.rs"]
mod plans;
#[path = "console/policies.rs"]
mod policies;
#[path = "console/policy_editor.rs"]
mod policy_editor;
#[path = "console/previews.rs"]
mod previews;
#[path = "console/queue_counts.rs"]
mod queue_counts;
#[path = "console/queues.rs"]
mod queues;
#[path = "console/random.rs"]
mod random;
#[path = "console/resources.rs"]
mod resources;
#[path = "console/run_view.rs"]
mod run_view;
#[path = "support/samples.rs"]
mod samples;
#[path = "support/scene.rs"]
mod scene;
#[path = "console/screens.rs"]
mod screens;
#[path = "console/session.rs"]
mod session;
#[path = "console/side_effects.rs"]
mod side_effects;
#[path = "support/stage.rs"]
mod stage;
#[path = "console/sweeps.rs"]
mod sweeps;
#[path = "console/timeline.rs"]
mod timeline;
#[path = "console/traffic.rs"]
mod traffic;
#[path = "console/unseen.rs"]
mod unseen;
#[path = "console/usage.rs"]
mod usage;
#[path = "console/wall.rs"]
mod wall;

//! rmqtop: a terminal console for a highly available RabbitMQ cluster, the HAProxy pair in front
//! of it, and the keepalived VIP in front of those. The manual is in `docs/`.
//!
//! This library serves the program and its tests. Any item may change in any release.
//!
//! # Architecture
//!
//! Data travels one way, and every change to a cluster needs a permit from `guard`.
//!
//! ```text
//!  hosts, brokers, load balancers
//!    │ read only
//!    ▼
//!  sources ──Observation──▶ model ──&──▶ findings, timeline
//!                             │            │
//!                             ├────────────┴─▶ app, which holds all three ──&──▶ view ──▶ terminal, SVG
//!                             └─ likewise ───▶ cli (status, check, watch, lists)
//!  keys ─▶ keymap ─▶ Command ─▶ app::update ─▶ Effect ─▶ tui::runtime ─┐
//!                             cli (plan, run, resume, runs) ───────────┤
//!                                                                      ▼
//!                                                 engine: one handle for the life of a run
//!                                    ┌─ Action + &Model ───────────────┘
//!                                    ▼
//!                             runbook: Plan | Refusal      pure
//!                                    ▼ confirmed, by value
//!                             guard: Plan + Mode + Confirmation → Permit
//!                                    ▼
//!                             executor: Plan + Permit ─▶ journal ─▶ RunNews ─▶ app, cli
//!                                    │ the only sender of changes
//!                                    ▼
//!                             remote
//! ```
//!
//! Both ends of the drawing meet in `remote`: `sources` reads hosts through it, and `executor` proves each
//! step with `sources`. What they send is typed in `invocation`. `tui` reaches the engine only through
//! its trait `Backend`, which `cli` implements.
//!
//! This crate has the command line, and re-exports the other modules from internal crates below `src/`;
//! `docs/architecture.md` describes those.
//!
//! # Glossary
//!
//! - **source**: a kind of question put to one host, or to any node for the whole cluster.
//! - **observation**: what a source saw once, or why it saw nothing.
//! - **reading**: the last good value of a source, with its age and the failures since.
//! - **model**: all that is known; observations enter it through `apply`.
//! - **finding**: something that is wrong, with subject, evidence, causes, and remedy.
//! - **draft**: a finding or a plan in its private, typed form, before it is worded or confirmed.
//! - **episode**: one state of one thing in the past; **incident**: an episode with all that it explains.
//! - **forecast**: what a change will do to the messages that are queued, and to those that will be published.
//! - **change**: a difference between two looks at the model; **timeline**: those of this session.
//! - **action**: something an operator can ask for; **harm**: what a plan costs, and so how it is confirmed.
//! - **plan**: what would be done, shown completely in advance; **step**: one command, or one wait,
//!   with what must hold before and after; **question**: put to the cluster; its answer decides how
//!   a run continues.
//! - **check**: a condition that is judged once, before a plan is offered; **refusal**: why it is not.
//! - **permit**: the right to run exactly one plan; made in `guard` only.
//! - **run**: a plan being carried out; **handle**: the run's id, its events and the means to stop
//!   it, available before anything is prepared; **record**: the fold of its events; **journal**: the
//!   file that keeps them, whose writer passes each event on to everyone who follows the run.
//! - **link**: the connection to a host, over which it is read and, with a permit, changed.
//! - **member**: a node of the cluster; **VIP**: the virtual address clients use; **holder**: the
//!   host that has it; **standby**: a host that could take it over; **server**: a line of
//!   HAProxy's backend that leads to a member.
//! - **front**: HAProxy or keepalived; **balancer**: one HAProxy; **path**: the route of clients from the
//!   VIP through a balancer and a server to a member.
//! - **the article**: the tutorial whose three-host cluster is the reference deployment of the demo,
//!   the lab and many tests; `docs/procedures.md` describes and cites it.
//! - **pane**: a screen of the console; **modal**: a dialog on top of it; **role**: what a colour means.

pub mod cli;

pub use {
    rmqtop_console::{app, tui, view},
    rmqtop_core::{clock, invocation, model, syntax},
    rmqtop_diagnosis::{findings, lint, timeline},
    rmqtop_execution::{engine, executor},
    rmqtop_io::{config, discover, remote, sources, system},
    rmqtop_planning::{action, blueprint, guard, runbook},
    rmqtop_simulator::sim,
};

use rmqtop_core::input;
pub use rmqtop_planning::runs;

// They drive the engine through the demo, which only this crate can start.
#[cfg(test)]
#[path = "../tests/maintenance/simulated.rs"]
mod maintenance;

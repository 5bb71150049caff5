//! The engine as a whole: plans, permits, runs with a fault at every step, the journal.

#![cfg(test)]
#![expect(
    clippy::wildcard_enum_match_arm,
    reason = "a test names the variants it is about"
)]

mod away;
mod bootstrap;
mod caught_up;
mod cleanup;
mod confirm;
mod contained;
mod copies;
mod disc;
mod faults;
mod fronts;
mod hosts;
mod in_part;
mod interrupt;
mod journal;
mod lists;
mod lock;
mod losses;
mod meanwhile;
mod members;
mod membership;
mod older_hosts;
mod plans;
mod policy;
mod policy_gaps;
mod policy_losses;
mod power;
mod preview;
mod printed;
mod proxies;
mod queue;
mod quorum;
mod reboot;
mod resume;
mod returned;
mod rolling;
mod rotation;
mod unmanaged;
mod upgrade;
mod vip_drill;
mod written;

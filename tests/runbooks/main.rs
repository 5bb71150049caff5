//! The engine as a whole: plans, permits, runs with a fault at every step, the journal.

#![expect(
    clippy::wildcard_enum_match_arm,
    reason = "a test names the variants it is about"
)]

#[cfg(test)]
mod away;
#[cfg(test)]
mod bootstrap;
#[cfg(test)]
mod caught_up;
#[cfg(test)]
mod cleanup;
#[path = "../support/cluster.rs"]
mod cluster;
#[cfg(test)]
mod confirm;
#[cfg(test)]
mod contained;
#[cfg(test)]
mod copies;
#[cfg(test)]
mod disc;
#[cfg(test)]
mod doubles;
#[cfg(test)]
mod effects;
#[cfg(test)]
mod faults;
#[cfg(test)]
mod follow;
#[cfg(test)]
mod fronts;
#[cfg(test)]
mod hosts;
#[cfg(test)]
mod in_part;
mod interrupt;
#[cfg(test)]
mod journal;
#[cfg(test)]
mod lists;
#[cfg(test)]
mod lock;
#[cfg(test)]
mod losses;
#[cfg(test)]
mod meanwhile;
#[cfg(test)]
mod members;
#[cfg(test)]
mod membership;
#[cfg(test)]
mod older_hosts;
#[cfg(test)]
#[path = "../support/planning.rs"]
mod planning;
#[cfg(test)]
mod plans;
#[cfg(test)]
mod policy;
#[cfg(test)]
mod policy_gaps;
#[cfg(test)]
mod policy_losses;
#[cfg(test)]
mod power;
#[cfg(test)]
mod preview;
#[cfg(test)]
mod printed;
#[cfg(test)]
mod proxies;
#[cfg(test)]
mod queue;
#[cfg(test)]
mod quorum;
#[cfg(test)]
mod reboot;
#[cfg(test)]
mod released;
#[cfg(test)]
mod resume;
#[cfg(test)]
mod returned;
#[cfg(test)]
mod rolling;
#[cfg(test)]
mod rotation;
#[cfg(test)]
#[path = "../support/transcript.rs"]
mod transcript;
#[cfg(test)]
mod unmanaged;
#[cfg(test)]
mod upgrade;
#[cfg(test)]
mod vip_drill;
#[cfg(test)]
mod written;

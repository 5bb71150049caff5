//! The findings about brokers: members, alarms, partitions, releases and logins.

pub(super) mod admission;
pub(super) mod alarm;
mod hogs;
pub(super) mod logins;
pub(super) mod member;
pub(super) mod near_limits;
pub(super) mod partition;
pub(super) mod release;
pub(super) mod renamed;
pub(super) mod restart;
pub(super) mod rising_memory;
pub(super) mod slow;
pub(super) mod statistics;
pub(super) mod unbuilt;
pub(super) mod vhost;

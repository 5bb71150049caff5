//! The findings about brokers: members, alarms, partitions, releases and logins.

pub(crate) mod admission;
pub(crate) mod alarm;
mod hogs;
pub(crate) mod logins;
pub(crate) mod member;
pub(crate) mod near_limits;
pub(crate) mod partition;
pub(crate) mod release;
pub(crate) mod renamed;
pub(crate) mod restart;
pub(crate) mod rising_memory;
pub(crate) mod slow;
pub(crate) mod statistics;
pub(crate) mod unbuilt;
pub(crate) mod vhost;

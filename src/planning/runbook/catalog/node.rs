//! The runbooks for one member: its app and service, its membership, its cookie and its alarms.

pub(super) mod alarm_relief;
pub(super) mod cookie_align;
pub(super) mod join;
pub(super) mod leave;
pub(super) mod node_type;
pub(super) mod replication;
pub(super) mod start_stop;
pub(super) mod wipe;

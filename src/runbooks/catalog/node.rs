//! The runbooks for one member: its app and service, its membership, its cookie and its alarms.

pub(crate) mod alarm_relief;
pub(crate) mod cookie_align;
pub(crate) mod join;
pub(crate) mod leave;
pub(crate) mod node_type;
pub(crate) mod replication;
pub(crate) mod start_stop;
pub(crate) mod wipe;

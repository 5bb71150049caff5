//! The runbooks for virtual hosts and what is defined in them: links, limits, and saved definitions.

pub(super) mod connection_limit;
pub(super) mod definitions_restore;
pub(super) mod definitions_save;
pub(super) mod link_restart;
pub(super) mod vhost_start;

//! The runbooks for virtual hosts and what is defined in them: links, limits, and saved definitions.

pub(crate) mod definitions_restore;
pub(crate) mod definitions_save;
pub(crate) mod link_restart;
pub(crate) mod vhost_start;

//! The runbooks for virtual hosts and what is defined in them: their start, and saved definitions.

pub(crate) mod definitions_restore;
pub(crate) mod definitions_save;
pub(crate) mod vhost_start;

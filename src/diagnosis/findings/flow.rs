//! The findings about messages that do not flow, although every member runs.

pub(super) mod backlog;
pub(super) mod clients;
pub(super) mod consumers;
pub(super) mod coverage;
pub(super) mod drain;
pub(super) mod links;
pub(super) mod unroutable;

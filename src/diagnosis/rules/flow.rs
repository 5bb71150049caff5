//! The findings about messages that do not flow, although every member runs.

pub(crate) mod backlog;
pub(crate) mod clients;
pub(crate) mod consumers;
pub mod coverage;
pub mod drain;
pub(crate) mod links;
pub mod unroutable;

//! What the programs have logged, and what their entries mean.

pub(crate) mod boot_faults;
pub mod catalogue;
pub mod client_errors;

pub mod lines;
pub mod reader;
pub mod start_failures;

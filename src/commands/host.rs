//! The commands for a host itself: its files, services, firewall, packages, locks and journals.

pub(crate) mod discovery;
pub mod files;
pub(crate) mod firewall;
pub(crate) mod history;
pub mod journals;
pub(crate) mod lock;
pub(crate) mod packages;
pub(crate) mod peers;
pub(crate) mod rights;
pub mod service;

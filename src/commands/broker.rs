//! The commands for RabbitMQ: its tools, its management API, its cookie and its data.

pub mod api;
pub(crate) mod clients;
pub(crate) mod cookie;
pub(crate) mod ctl;
pub(crate) mod data;
pub(crate) mod release;
pub mod user;

//! The table of sources, their observations, and the readings in which the model keeps them.

pub(crate) mod list;
pub(crate) mod observation;
pub(crate) mod reading;
pub(crate) mod slots;
pub(crate) mod snapshot;
pub(crate) mod source;
pub(crate) mod source_status;
pub(crate) mod spec;
mod table;
pub(crate) mod usual;

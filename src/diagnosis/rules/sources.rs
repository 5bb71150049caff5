//! The findings about what rmqtop cannot see: silent sources, unreadable answers and missing rights.

pub(crate) mod hidden;
pub mod silent;
pub(crate) mod unread;

//! What happens to a queue and its clients when it gets another type or other arguments.

mod clients;
mod conversion;
pub mod readiness;
mod redeclaration;

//! Where a message goes, now and after a change of exchanges, queues or bindings.

mod dead_letter_route;
pub mod detour;
mod key_tree;
mod near_miss;
pub mod route_change;
pub mod route_trace;
pub(crate) mod routes;
pub mod topology;
pub(crate) mod upstream;

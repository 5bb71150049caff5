//! The simulated cluster of `rmqtop demo` and the fast tests. The rest of rmqtop cannot tell it from a real one.
//!
//! `world` is the article's cluster as a state machine. `api` serves it on loopback, and `shell` answers commands in
//! process.

mod api;
mod clients;
mod faults;
mod message_files;
mod scenarios;
mod shell;
mod stage;
pub mod world;

pub use faults::{Answered, Failure, Fault};
pub use scenarios::Scenario;
pub use shell::journals::Journals;
pub use stage::{Simulation, Stage};
pub use world::{
    Air, CheckScript, Event, Kind, Lifetime, MemberSet, Queue, Release, Size, StartTrouble, Unit,
    World,
};

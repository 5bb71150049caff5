//! Carries out plans. Nothing else sends a change.
//!
//! The `engine` serves both the console and the command line. It gathers facts in `planning`, takes the `locks`, and has
//! a `run` work through the `steps`, each of which is in the `journal` before it is sent.

pub mod engine;
pub mod journal;
mod locks;
mod planning;
pub mod rights;
pub mod run;
mod steps;

pub use engine::copies::{Abroad, HostCopies};
pub use engine::follow::{Ending, Follower};
pub use engine::prepare::StartError;
pub use engine::recording::Entry;
pub use engine::run::{OwnRuns, RunHandle};
pub use engine::{Engine, NotResumable};
pub use journal::copy::{HostRuns, JournalCopy};
pub use journal::procedure::ProcedureJournal;
pub use journal::state_dir::{StateDir, StatePlace};
pub use journal::{Audit, Durability, Journal, JournalError, Listed, Tail};
pub use locks::hosts::{HostLockError, HostLocks};
pub use locks::machine::{ClusterLock, Holder, LockError};
pub use rights::{Kind, Need, PurposeRights, RunbookAccess, State};
pub use run::Setting;
pub use run::control::{Controller, Stop};
pub use run::links::Links;
pub use run::observer::Observer;

//! What a run did: its events, the record that folds them, and what follows from that record. Pure, so that the
//! console can show a run without depending on the executor.

mod closing;
pub(crate) mod event;
mod evidence;
mod expected;
pub(crate) mod measured;
pub(crate) mod offer;
pub mod procedure;
mod result;
pub mod resume;
pub(crate) mod run;

pub use evidence::learn_runs;

//! Reconstructs past incidents from logs, samples and journals, for `rmqtop history`, `report` and the Timeline.
//!
//! `episodes` pairs the events of the evidence, and `causes` puts each episode below the one that explains it. The result
//! is a `Chronicle`, whose `changes` become the beginning of the log of changes.

mod causes;
mod changes;
pub(crate) mod chronicle;
mod coverage;
mod episodes;
pub(crate) mod evidence;
mod summary;

//! Reconstructs past incidents from logs, samples and journals, for `rmqtop history`, `report` and the Timeline.
//!
//! `evidence` reads what was kept, `episodes` pairs its events, and `causes` puts each episode below the one that
//! explains it. The result is a `Chronicle`. All of it is pure.

mod causes;
pub mod chronicle;
mod episodes;
pub mod evidence;
mod path_events;
mod summary;
mod window;

pub use chronicle::{Chronicle, HistoryEvidence, Incident};
pub use episodes::IncidentKind;
pub use episodes::changes::PastRun;
pub use episodes::traffic::{ChartSeries, ChartStep, PastTraffic, SampleQuery};
pub use evidence::coverage::LogSource;
pub use evidence::gathered::{Gathered, Search};
pub use evidence::given::Collector;
pub use evidence::record::HostLogs;
pub use path_events::PathEvent;
pub use window::Window;

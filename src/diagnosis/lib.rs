//! Says what is wrong, and why. All of it is pure.
//!
//! `rules` has the checks that find faults, `facts` has all that they can say, and `findings` runs them. `causes` and
//! `remedies` complete what they find. `history` reconstructs past incidents, `lint` judges configuration files, and
//! `timeline` follows the findings as they open and close.

mod causes;
pub mod facts;
pub mod findings;
mod history;
pub mod lint;
mod remedies;
pub mod rules;
pub mod timeline;
pub mod what_if;

pub use causes::cause::{Cause, Evidence, NextStep, Why};
pub use causes::linker::Thing;
pub use causes::of_change;
pub use causes::vip_move::VipDeparture;
pub use facts::{Fact, Origin};
pub use findings::criticals::{Alert, Criticals, Edge};
pub use findings::finding::Finding;
pub use findings::seen::{Seen, SeenFinding};
pub use findings::{FindingReport, Severity};
pub use history::chronicle::{Chronicle, Incident};
pub use history::evidence::{HistoryEvidence, failed_boots};
pub use lint::cluster::Linted;
pub use lint::rules::LintRule;
pub use lint::{Defect, DefectPlace, Kind, Source};
pub use remedies::remedy::Remedy;
pub use rules::runs::RunClues;
pub use rules::{Rule, Trait};
pub use timeline::{FindingChange, OpenFindings};
pub use what_if::Effect;

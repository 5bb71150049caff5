//! What a change would do to messages, queues and clients. Plans, findings and a running move all ask here.
//!
//! Every function is pure, and takes the `Model` or a `Topology` that was made from it.

pub mod loss;
pub mod migration;
pub mod outage;
pub mod policies;
pub mod routing;

pub use loss::replay::{Audience, Route, Undeliverable};
pub use loss::room::{NoRoom, Room, Size};
pub use loss::{Fate, Outcome, Share};
pub use migration::readiness::{Candidate, QueueAdvice, Readiness};
pub use outage::disruption::{ClosedClients, Disruption};
pub use outage::impact::{Ranking, RemovalImpact, StopImpact};
pub use outage::redundancy::{Layer, Redundancy};
pub use outage::side_effects::{Disturbance, Held, Precaution, Risk, SideEffects};
pub use policies::guide::{Guide, ValueFault};
pub use policies::in_force::{Conflict, InForce, Policies, Preview, Ready, Shift};
pub use policies::losses::{PolicyChange, PolicyOutcome};
pub use policies::safeguard::{Exposure, KeptKeys, Safeguards};
pub use policies::usage::{PolicyUse, Standing};
pub use routing::detour::{Edge, NameAsKey};
pub use routing::route_change::{
    Address, Alteration, Backlog, Consequences, Diversion, Edit, End, QueueDeclaration, Selector,
    Sender,
};
pub use routing::route_trace::{Envelope, Trace, TraceError};
pub use routing::topology::{Contents, Load, Queue, Topology};
pub use routing::upstream::UpstreamFilter;

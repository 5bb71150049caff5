//! What an operator can ask for, and the plan or the refusal that follows. All of it is pure.
//!
//! `catalog` has a file for each runbook. The other folders are what they share: `arguments`, `conditions`, `steps`,
//! `effects` and `advice`. `record` is what a run did, and `documents` prints plans and runs.

pub mod action;
pub mod advice;
pub mod arguments;
mod catalog;
pub mod conditions;
pub mod documents;
pub mod effects;
pub mod guard;
pub mod plan;
pub mod planner;
mod prelude;
pub mod record;
mod spec;
pub mod steps;
pub mod templates;

pub use action::{
    Action, Harm, MoveTarget, PackageManner, Removal, ReplayInto, RestartManner, Runbook,
    Selection, ServerManner, ServiceOrder, StopManner,
};
pub use advice::refusal::Refusal;
pub use advice::undo::{UndoArguments, WayBack};
pub use advice::{Advice, AdvicePart, Suggestion};
pub use arguments::consent::Consent;
pub use arguments::fence::Attestation;
pub use arguments::hint::{Completion, Hint, Typing};
pub use arguments::{Answers, Arg, Asking, Choice, Fault, Marked, Place, Prompt, Takes};
pub use catalog::link_editor;
pub use conditions::checks::{Check, Severity};
pub use conditions::facts::{Fact, Recollection};
pub use conditions::question::{Needs, Question};
pub use conditions::requirements::Requirements;
pub use conditions::rights::Programs;
pub use conditions::startability::{Objection, Stopped, Transition};
pub use documents::Repeats;
pub use documents::script::Ways;
pub use documents::summary::{Summary, SummaryLine, Topic};
pub use effects::boot::{Boot, Imports};
pub use effects::effect::{Effect, Weight};
pub use effects::late_losses::{LateLosses, LossBaseline};
pub use effects::survey::{FailedReading, Gaps, Survey};
pub use plan::difference::Difference;
pub use plan::draft::{Draft, Proposal};
pub use plan::fingerprint::Basis;
pub use plan::remainder::{Method, Remainder};
pub use plan::target::Asked;
pub use plan::{Capture, Drill, Plan, Preflight, Step, Verdict};
pub use record::event::{Noticed, RunEvent, RunEventKind, RunOutcome, Shortfall, StepOutcome};
pub use record::offer::{InputFile, Origin, PlanOffer, PlanRequest, Resumption};
pub use record::procedure::dialogue::{
    News, Order, Outline, ProcedureFile, ProcedureRequest, Reply,
};
pub use record::procedure::results::LastingResult;
pub use record::procedure::{
    Event, EventKind, FailureChoice, ProcedureOutcome, ProcedureRecord, ProcedureSource,
    ProcedureStepState,
};
pub use record::run::{Look, Review, RunNews, RunRecord, StepRecord, StepState, StoredRun, Writer};
pub use spec::{Down, Group, RunbookSpec};
pub use templates::haproxy::{BackendMember, HealthCheck, Page, Proxy};
pub use templates::keepalived::{HaproxyCheck, Instance};
pub use templates::rabbitmq::Settings;

//! Owns S11: the brokers refuse the canary because of a limit that holds for other clients too.

use super::{by_reason, ways};
use crate::facts::VipFact;
use crate::findings::Severity;
use crate::findings::finding::{Finding, Root};
use crate::rules::Rule;
use rmqtop_model::{FailureKind, Greeting, Model, Moment, SourceFailure, Subject};

/// The broker says so only in words. A user's limit is the canary's own.
pub(super) fn is_reached(failure: &SourceFailure) -> bool {
    let words = failure.message.as_str();
    failure.kind == FailureKind::Forbidden
        && words.contains("connection limit (")
        && !words.contains("user connection limit (")
}

pub(super) fn reached(model: &Model, now: Moment) -> Option<Finding> {
    let greetings: Vec<Greeting<'_>> = ways(model)
        .filter_map(|(way, _)| model.greeting(&way, now))
        .collect();
    let failures = greetings.iter().filter_map(Greeting::failure);
    let failures: Vec<&SourceFailure> = failures.filter(|it| is_reached(it)).collect();
    let (severity, title) = if greetings
        .iter()
        .any(|greeting| matches!(greeting, Greeting::Served(_)))
    {
        (Severity::Warning, VipFact::SomeAtConnectionLimit)
    } else {
        (Severity::Critical, VipFact::AllAtConnectionLimit)
    };
    let finding = Finding::new(Rule::S11, severity, model.subject(), title)
        .evidence(by_reason(&failures))
        .follows(Root::new(Rule::S11, Subject::Clients));
    (!failures.is_empty()).then_some(finding)
}

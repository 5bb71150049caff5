//! Owns the names of the members that a starting node waits for (rule D8, reported as N1).

use crate::facts::MemberFact;
use rmqtop_model::{
    Diagnosis, MetadataStore, Model, Moment, NodeName, NodeState, NodeView, StartFault,
};

/// Why the start of `node` waits, with the members that it waits for if they are known.
///
/// Its log is no help: Mnesia's timeout lists all members, whether they run or not.
pub(super) fn reason(
    model: &Model,
    node: &NodeView<'_>,
    diagnosis: &Diagnosis,
    now: Moment,
) -> MemberFact {
    let nodes = model.nodes(now);
    let others = nodes
        .iter()
        .filter(|other| other.name != node.name && other.member != Some(false));
    let missing: Vec<_> = others
        .filter(|other| is_missing(other))
        .map(|other| other.name.clone())
        .collect();
    let files = node.host.and_then(|host| model.files_of(&host.name, now));
    let ran = files
        .and_then(|files| files.ran.as_deref())
        .unwrap_or_default();
    let later: Vec<NodeName> = ran
        .iter()
        .filter(|name| missing.contains(name))
        .cloned()
        .collect();
    if diagnosis.fault == StartFault::Tables && !later.is_empty() {
        return MemberFact::WaitsForLastStopped { later };
    }
    let wait = MemberFact::StartFailure {
        reason: diagnosis.sentence.clone(),
    };
    if missing.is_empty() {
        wait
    } else {
        MemberFact::WaitsForMissing {
            wait: Box::new(wait),
            missing,
        }
    }
}

/// The members that `node` probably waits for although its log names no fault: 4.3.6 logs nothing while
/// it waits for a Khepri leader. With every member stopped, the metadata store may not be known.
pub(super) fn silently(model: &Model, node: &NodeView<'_>, now: Moment) -> Option<MemberFact> {
    if node.state != NodeState::Starting
        || model.capability(now).store == Some(MetadataStore::Mnesia)
    {
        return None;
    }
    let mut members = model.nodes(now);
    members.retain(|other| other.member != Some(false));
    let missing = members.iter().filter(|other| is_missing(other));
    let missing: Vec<_> = missing.map(|other| other.name.clone()).collect();
    (missing.len() * 2 >= members.len() && !missing.is_empty())
        .then_some(MemberFact::MayWaitForMajority { missing })
}

/// Whether it is known to be stopped. A member that is starting too needs no help, and one that is
/// only out of reach from here may be running.
fn is_missing(node: &NodeView<'_>) -> bool {
    match node.state {
        NodeState::Down | NodeState::AppStopped | NodeState::NotRunning => true,
        NodeState::Unreachable => !node.known.down.is_empty(),
        NodeState::Running
        | NodeState::Starting
        | NodeState::Restarting
        | NodeState::Hung
        | NodeState::Unknown => false,
    }
}

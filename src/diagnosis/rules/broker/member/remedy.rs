//! Owns the choice of the runbook for a member that does not run, from its state and from the diagnosis
//! of its start.

use crate::remedies::remedy::Remedy;
use rmqtop_model::{
    Diagnosis, Model, Moment, NodeState, NodeView, Program, Repair, StartFault, Startup, UnitState,
};
use rmqtop_runbooks::Runbook;
use std::time::Duration;

/// A blank node starts faster than this.
const BLANK_START: Duration = Duration::from_secs(20);

/// Whether it is waiting for a cluster that no longer counts it as a member; on Khepri its log does
/// not say so. A blank node would have finished starting by now.
pub(super) fn is_forgotten(node: &NodeView<'_>) -> bool {
    let since = node
        .known
        .service
        .as_ref()
        .and_then(|service| service.since);
    let lines = node.known.service.as_ref().map(|it| it.log.as_slice());
    let fault = lines.and_then(StartFault::read);
    let waits = fault.is_none_or(|(fault, _)| fault.waits());
    let is_starting = matches!(node.state, NodeState::Starting | NodeState::Restarting);
    let long =
        node.state == NodeState::Restarting || since.is_some_and(|since| since > BLANK_START);
    is_starting && waits && long && node.member == Some(false)
}

/// Why it does not start.
pub(super) fn diagnosis<'m>(
    model: &'m Model,
    node: &NodeView<'m>,
    now: Moment,
) -> Option<(Startup<'m>, Diagnosis)> {
    let is_off = matches!(
        node.state,
        NodeState::Down | NodeState::Starting | NodeState::Restarting
    );
    let startup = model.start_of(node.host.filter(|_| is_off)?, Program::Broker, now);
    let mut diagnosis = startup.diagnosis()?;
    // The member's own evidence has the last line of its log.
    if let Some(last) = node.known.service.as_ref().and_then(|it| it.log.last()) {
        diagnosis
            .evidence
            .take_if(|said| last.raw().contains(said.raw()));
    }
    let is_over = diagnosis.repair == Repair::Wait
        && (node.known.others_run || node.state == NodeState::Down);
    // Its log can only say that it waits, but its files may be wrong too.
    let is_outranked = is_forgotten(node) && !diagnosis.is_certain;
    (!is_over && !is_outranked).then_some((startup, diagnosis))
}

/// Whether it exited once and is restarting, which needs no intervention.
pub(super) fn is_first_restart(node: &NodeView<'_>) -> bool {
    let service = node.known.service.as_ref();
    service.is_some_and(|service| service.boots() && service.restarts <= 1)
}

/// The runbook that applies to the node's state.
pub(super) fn answer(node: &NodeView<'_>, diagnosis: Option<&Diagnosis>) -> Option<Remedy> {
    let is_down = node.state == NodeState::Down;
    match diagnosis.map(|it| &it.repair) {
        Some(Repair::Manual(_) | Repair::Wait) => return None,
        Some(Repair::Rejoin) => return Some(Remedy::for_subject(Runbook::Rejoin)),
        Some(Repair::ReplaceReplicas) => return Some(Remedy::for_subject(Runbook::ReplicaRepair)),
        // A node with the wrong cookie must be stopped before it gets the cluster's cookie.
        Some(Repair::AlignCookie) if !is_down => {
            return Some(Remedy::for_subject(Runbook::StopNode));
        }
        Some(Repair::AlignCookie) => return Some(Remedy::for_subject(Runbook::CookieAlign)),
        Some(Repair::Start) | None => {}
    }
    let runbook = match node.state {
        NodeState::Starting | NodeState::Restarting if is_forgotten(node) => Some(Runbook::Rejoin),
        // The other members would reject its data at every start.
        NodeState::AppStopped | NodeState::Down if node.member == Some(false) => {
            Some(Runbook::Rejoin)
        }
        NodeState::AppStopped => Some(Runbook::StartApp),
        NodeState::Down => {
            let service = node.known.service.as_ref();
            let unit = service.and_then(|service| service.unit.as_ref());
            matches!(unit, Some(UnitState::Failed | UnitState::Inactive))
                .then_some(Runbook::StartNode)
        }
        // It joins a boot that is under way, and says why that fails.
        NodeState::Restarting if !is_first_restart(node) || diagnosis.is_some() => {
            Some(Runbook::StartNode)
        }
        NodeState::Hung => return Some(Remedy::kill()),
        NodeState::Running
        | NodeState::Starting
        | NodeState::Restarting
        | NodeState::Unreachable
        | NodeState::NotRunning
        | NodeState::Unknown => None,
    };
    runbook.map(Remedy::for_subject)
}

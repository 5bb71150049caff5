//! Owns N1 for a host that hangs as a whole. Its kernel still accepts connections, so each of its
//! programs would look like a fault of its own.

use crate::causes::cause::Cause;
use crate::facts::members::{MemberFact, state_reasons};
use crate::findings::Severity;
use crate::findings::finding::{Finding, Root};
use crate::rules::Rule;
use rmqtop_model::{FailureKind, HostEntry, HostName, Model, Moment, NodeState, NodeView};

/// N1, if the whole host hangs: its member does, and so does its SSH or its HAProxy.
pub(crate) fn root(model: &Model, host: &HostEntry, now: Moment) -> Option<Root> {
    // An HAProxy that answers proves that the host works.
    let node = host
        .node
        .as_ref()
        .filter(|_| model.balancer(&host.name, now).is_none())?;
    let services = model.services.get(&host.name).and_then(|it| it.failure());
    let services = services.filter(|_| model.service(&host.name, now).is_none());
    let others_hang = match services {
        Some(failure) if failure.kind.is_silence() => true,
        Some(_) => model.balancer_hangs(&host.name, now),
        None => false,
    };
    (others_hang && model.node(node, now).state == NodeState::Hung).then(|| Root::member(node))
}

/// No runbook helps: each needs an answer from the host.
pub(super) fn finding(node: &NodeView<'_>, host: &HostName) -> Finding {
    let title = MemberFact::HostHung { host: host.clone() };
    let next = format!("look at the console of {host}, or reset it if that is dead too");
    Finding::new(Rule::N1, Severity::Critical, node.subject(), title)
        .evidence(state_reasons(node))
        .causes([Cause::not_known(next)])
}

/// N1 for a mute member that may as well be overloaded: its host was not read, and is slow itself or
/// has no peer that answers. Nothing advises killing it.
pub(super) fn unexamined(node: &NodeView<'_>) -> Option<Finding> {
    let known = &node.known;
    let is_host_slow = known.no_service.as_ref().is_some_and(|failure| {
        failure.kind.is_silence() || matches!(failure.kind, FailureKind::Lost | FailureKind::Server)
    });
    let is_unread = known.service.is_none() && known.no_service.is_some();
    if node.state != NodeState::Hung
        || !is_unread
        || known.is_denied()
        || (known.has_peers && !is_host_slow)
    {
        return None;
    }
    let host = known.host.as_ref()?;
    let title = MemberFact::HungOrOverloaded {
        node: node.name.clone(),
    };
    let step = format!(
        "look at `top` on {host}: if beam.smp is busy, give it more CPU; restart it only if it is stopped or idle"
    );
    let finding = Finding::new(Rule::N1, Severity::Critical, node.subject(), title)
        .case(node.state.words())
        .evidence(state_reasons(node));
    Some(finding.causes([Cause::not_known(step)]))
}

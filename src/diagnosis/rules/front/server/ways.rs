//! Owns what other findings ask about servers: whether their node has closed its ports, and how one
//! is put back into use.

use super::{ServerViews, Sight, aside, cause, collect};
use crate::causes::cause::{Evidence, NextStep};
use crate::findings::finding::Root;
use crate::remedies::remedy::Remedy;
use crate::rules::Rule;
use rmqtop_model::{
    Backend, HostName, Model, Moment, NodeState, NodeView, Response, ServerRow, ServerStatus,
    ServerUsage,
};
use rmqtop_runbooks::advice;

/// Whether the node runs, but refuses every load balancer and this machine's API requests. That is
/// what maintenance mode looks like, and it must weigh the same whether or not rmqtop can confirm it.
pub(super) fn is_shut(seen: &ServerViews<'_>) -> bool {
    let node = seen.node.as_ref();
    let down = seen.with(ServerUsage::Down);
    node.is_some_and(|it| it.state == NodeState::Running && it.known.door == Response::Refused)
        && seen.up().is_empty()
        && !down.is_empty()
        && down.iter().all(cause::is_refused)
}

/// D1, if it reports that this node has closed its ports.
pub(crate) fn shut(model: &Model, node: &NodeView<'_>, now: Moment) -> Option<Root> {
    let is_its = |seen: &ServerViews<'_>| seen.node.as_ref().is_some_and(|it| it.name == node.name);
    let mut all = collect(model, now).into_iter();
    let seen = all.find(|seen| is_its(seen) && is_shut(seen))?;
    Some(Root::new(Rule::D1, seen.subject))
}

/// The runbook that gives this backend a server again, if somebody took one out of use.
pub(crate) fn way_in(
    model: &Model,
    on: &HostName,
    backend: &Backend,
    now: Moment,
) -> Option<Remedy> {
    let is_here = |seen: &&ServerViews<'_>| {
        let out = seen.with(ServerUsage::Aside);
        out.iter()
            .any(|it| it.on == on && it.backend.name == backend.name)
    };
    let all = collect(model, now);
    all.iter()
        .filter(is_here)
        .find_map(|seen| aside(model, seen, now)?.runbook)
}

/// The argument of `set server` that puts a server back into use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
pub(super) enum Setting {
    #[strum(to_string = "state ready")]
    Ready,
    #[strum(to_string = "weight 100%")]
    Weight,
}

/// The setting that re-enables a server that an operator took out of use.
pub(super) fn way_out_of(server: &ServerRow) -> Option<Setting> {
    Some(match &server.status {
        ServerStatus::Up(_) | ServerStatus::NoCheck => Setting::Weight,
        ServerStatus::Maint | ServerStatus::Drain(_) if server.tracks.is_none() => Setting::Ready,
        ServerStatus::Down(_)
        | ServerStatus::DownByAgent
        | ServerStatus::NoLb(_)
        | ServerStatus::Drain(_)
        | ServerStatus::DrainByAgent
        | ServerStatus::Maint
        | ServerStatus::MaintByResolution
        | ServerStatus::MaintVia(_)
        | ServerStatus::Other(_) => return None,
    })
}

/// The command that puts a server back into use.
pub(super) fn way_back(sight: Sight<'_>) -> Option<Evidence> {
    let what = way_out_of(sight.server)?;
    let Sight {
        on,
        backend,
        server,
    } = sight;
    Some(Evidence::Undo(NextStep::Manual(advice!(
        "`set server {}/{} {what}` on the runtime socket of {on}",
        backend.name,
        server.name
    ))))
}

//! Owns the rules that decide a member's state: the first matching row wins. Each row uses only the
//! evidence; `findings` describes the state.

#[cfg(test)]
mod tests;

use super::{BrokerService, MemberEvidence, NodeState, Response, SilentHosts};
use crate::model::HUNG;

/// The matching row of the table: the basis of the state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum StateRule {
    /// Its own API reports that it runs.
    OwnWord,
    /// Its service keeps crashing and being restarted.
    Restarts,
    /// Its service is starting.
    Boots,
    /// It accepts connections but does not answer.
    Mute,
    /// The other members disagree about it.
    Disputed,
    /// Nothing on its host answers here, while other hosts do.
    SilentHost,
    /// Other members see it running.
    Peers,
    /// `rabbitmqctl` on its host reports that it runs.
    OwnTool,
    /// Its API refuses a login that other members accept.
    OtherUsers,
    /// Its Erlang VM is up, its app is not.
    AppStopped,
    /// No Erlang VM with its name is running.
    NoRuntime,
    /// Other members report that it is not running; the reason is not known.
    PeersAlone,
    /// Clients are served, although its API does not answer.
    Serves,
    /// No load balancer can reach it.
    Shunned,
    /// Nothing answers on any host.
    NothingAnswers,
    /// No row matches.
    Undecided,
}

/// A row: its condition, and the resulting state.
struct RuleRow {
    name: StateRule,
    state: NodeState,
    fits: fn(&MemberEvidence) -> bool,
}

const fn row(name: StateRule, state: NodeState, fits: fn(&MemberEvidence) -> bool) -> RuleRow {
    RuleRow { name, state, fits }
}

const RULES: [RuleRow; 21] = [
    // Between two crashes it may answer for a moment.
    row(StateRule::Restarts, NodeState::Restarting, |seen| {
        seen.by_host(BrokerService::is_in_loop)
    }),
    row(StateRule::OwnWord, NodeState::Running, |seen| seen.own_runs),
    row(StateRule::Restarts, NodeState::Restarting, |seen| {
        seen.by_host(BrokerService::restarts)
    }),
    row(StateRule::Boots, NodeState::Starting, |seen| {
        seen.by_host(BrokerService::boots)
    }),
    row(StateRule::Mute, NodeState::Hung, |seen| {
        let for_long = seen.mute_for.is_some_and(|mute| mute >= HUNG);
        let is_mute = for_long || (seen.mute_for.is_some() && seen.is_denied());
        is_mute && !seen.vouched && !seen.by_host(BrokerService::lacks_runtime)
    }),
    row(StateRule::Disputed, NodeState::Unknown, |seen| {
        seen.disputed
    }),
    row(StateRule::AppStopped, NodeState::AppStopped, |seen| {
        let is_closed = seen.door == Response::Refused || seen.by_host(BrokerService::takes_nobody);
        seen.is_denied() && seen.by_host(BrokerService::has_runtime) && is_closed
    }),
    row(StateRule::NoRuntime, NodeState::Down, |seen| {
        seen.is_denied() && seen.by_host(BrokerService::lacks_runtime)
    }),
    row(StateRule::SilentHost, NodeState::Unreachable, |seen| {
        seen.is_denied() && seen.silence == SilentHosts::Host
    }),
    row(
        StateRule::PeersAlone,
        NodeState::NotRunning,
        MemberEvidence::is_denied,
    ),
    // A host that has just fallen silent may be dead before the others notice. One that was never
    // heard from here, but that others see and use, or have seen since, is only unreachable from
    // here.
    row(StateRule::SilentHost, NodeState::Unreachable, |seen| {
        let is_used = !seen.up.is_empty() && !seen.served_by.is_empty() && !seen.heard;
        seen.silence == SilentHosts::Host && !is_used && !seen.vouched
    }),
    row(StateRule::Peers, NodeState::Running, |seen| {
        !seen.up.is_empty()
    }),
    row(StateRule::OwnTool, NodeState::Running, |seen| {
        seen.tool_runs
    }),
    row(
        StateRule::Serves,
        NodeState::Running,
        MemberEvidence::still_works,
    ),
    row(StateRule::OtherUsers, NodeState::Running, |seen| {
        seen.door == Response::OtherUsers
    }),
    row(StateRule::NoRuntime, NodeState::Down, |seen| {
        // A load balancer notices some checks later.
        let is_late = seen.served_by.is_empty() || seen.by_host(BrokerService::is_dead);
        seen.by_host(BrokerService::lacks_runtime) && is_late
    }),
    row(StateRule::AppStopped, NodeState::AppStopped, |seen| {
        let is_closed = seen.door == Response::Refused && seen.by_host(BrokerService::takes_nobody);
        is_closed && seen.by_host(BrokerService::has_runtime) && seen.served_by.is_empty()
    }),
    row(StateRule::Serves, NodeState::Unknown, |seen| {
        !seen.served_by.is_empty() || seen.by_host(BrokerService::takes_clients)
    }),
    row(StateRule::NothingAnswers, NodeState::Unknown, |seen| {
        seen.silence == SilentHosts::Everything
    }),
    row(StateRule::Shunned, NodeState::Unknown, |seen| {
        !seen.shunned_by.is_empty()
    }),
    row(StateRule::Undecided, NodeState::Unknown, |_| true),
];

/// The first matching row.
pub(super) fn judge(seen: &MemberEvidence) -> (NodeState, StateRule) {
    let rule = RULES.iter().find(|rule| (rule.fits)(seen));
    rule.map_or((NodeState::Unknown, StateRule::Undecided), |rule| {
        (rule.state, rule.name)
    })
}

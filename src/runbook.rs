//! Owns the planners: an action and the model go in, a plan or a refusal comes out. Pure; knows
//! versions, hazards and the blast radius; does no I/O and reads no clock.
//!
//! A new runbook is its `Action`, a file of its own with its row (`RunbookSpec`) and its planner,
//! and the line of each below, in `Runbook::spec` and `plan`: copy `rename_cluster`.

mod alarm_relief;
mod amqp;
pub mod answer;
pub mod arg;
mod blast;
mod bootstrap;
pub mod checks;
mod clients_rebalance;
mod connection_close;
mod contained;
mod cookie_align;
mod deploy;
pub mod export;
pub mod fingerprint;
pub mod hint;
mod judge;
mod lb_deploy;
mod lb_server;
mod leave;
mod logs_setup;
mod membership;
mod mirror;
mod node;
mod node_type;
pub mod plan;
mod policy;
mod power;
mod prelude;
pub mod question;
mod queue;
mod queue_look;
mod queue_move;
mod queue_replay;
mod recover_partition;
mod rename_cluster;
mod replicas;
mod rolling_restart;
mod service;
mod spare;
pub mod spec;
mod steps;
pub mod target;
mod upgrade_advice;
mod vip_deploy;
mod vip_drill;
mod vip_move;
mod wipe;
pub(crate) mod written;

use crate::action::{Action, Runbook, Tier};
use crate::model::Model;
use crate::model::moment::Moment;
use crate::model::node::NodeState;
use crate::model::observation::SourceKind;
use crate::model::resource::Resource;
use crate::model::subject::Subject;
use plan::{Plan, Refusal};
use spec::{Ask, RunbookSpec};
use std::collections::BTreeSet;
use target::Asked;

impl Runbook {
    /// Its row. This is the one list of runbooks.
    pub fn spec(self) -> &'static RunbookSpec {
        match self {
            Self::RestartApp => &node::RESTART_APP,
            Self::StopApp => &node::STOP_APP,
            Self::StartApp => &node::START_APP,
            Self::Join => &membership::JOIN,
            Self::Rejoin => &membership::REJOIN,
            Self::Leave => &leave::LEAVE,
            Self::Forget => &leave::FORGET,
            Self::ForgetOffline => &power::FORGET_OFFLINE,
            Self::NodeType => &node_type::NODE_TYPE,
            Self::Wipe => &wipe::WIPE,
            Self::StartNode => &node::START_NODE,
            Self::StopNode => &node::STOP_NODE,
            Self::RestartNode => &node::RESTART_NODE,
            Self::Drain => &node::DRAIN,
            Self::Revive => &node::REVIVE,
            Self::AlarmRelief => &alarm_relief::ALARM_RELIEF,
            Self::QuorumGrow => &replicas::GROW,
            Self::QuorumShrink => &replicas::SHRINK,
            Self::QueueLook => &queue_look::LOOK,
            Self::QueueReplay => &queue_replay::REPLAY,
            Self::QueueMove => &queue_move::MOVE,
            Self::QueuePurge => &queue::PURGE,
            Self::QueueDelete => &queue::DELETE,
            Self::ConnectionClose => &connection_close::CLOSE,
            Self::PolicySet => &policy::SET,
            Self::PolicyClear => &policy::CLEAR,
            Self::MirrorMajority => &mirror::MAJORITY,
            Self::MirrorSync => &mirror::SYNC,
            Self::LbServer => &lb_server::LB_SERVER,
            Self::LbDeploy => &lb_deploy::LB_DEPLOY,
            Self::ClientsRebalance => &clients_rebalance::REBALANCE,
            Self::VipDeploy => &vip_deploy::VIP_DEPLOY,
            Self::VipMove => &vip_move::VIP_MOVE,
            Self::VipDrill => &vip_drill::VIP_DRILL,
            Self::LogsSetup => &logs_setup::LOGS_SETUP,
            Self::Service => &service::SERVICE,
            Self::RollingRestart => &rolling_restart::ROLLING_RESTART,
            Self::StopCluster => &power::STOP_CLUSTER,
            Self::StartCluster => &power::START_CLUSTER,
            Self::RenameCluster => &rename_cluster::RENAME_CLUSTER,
            Self::Rebalance => &replicas::REBALANCE,
            Self::RecoverLostNode => &power::RECOVER_LOST_NODE,
            Self::RecoverPartition => &recover_partition::RECOVER_PARTITION,
            Self::UpgradeAdvice => &upgrade_advice::UPGRADE_ADVICE,
            Self::CookieAlign => &cookie_align::COOKIE_ALIGN,
            Self::Bootstrap => &bootstrap::BOOTSTRAP,
        }
    }
}

impl Action {
    /// The row of the action's runbook.
    pub fn spec(&self) -> &'static RunbookSpec {
        Runbook::from(self).spec()
    }

    /// How much harm it can do.
    pub fn tier(&self) -> Tier {
        (self.spec().tier)(self)
    }
}

/// Plans `action` from what is known at `now`.
///
/// # Errors
///
/// A refusal with every check that was made, where the action would hurt, or where too little is
/// known to rule that out.
#[expect(
    clippy::too_many_lines,
    reason = "a table: the planner of each runbook"
)]
pub fn plan(action: &Action, model: &Model, now: Moment) -> Result<Plan, Refusal> {
    let asked = Asked { action, model, now };
    contained::allows(asked)?;
    match action {
        Action::RestartApp { node } => node::restart_app(asked.at(node)?),
        Action::StopApp { node } => node::stop_app(asked.at(node)?),
        Action::StartApp { node } => node::start_app(asked.at(node)?),
        Action::Join { node, to, kind } => {
            membership::join(asked.joining(node, to.as_ref())?, *kind)
        }
        Action::Rejoin { node, to } => membership::rejoin(asked.joining(node, to.as_ref())?),
        Action::Leave { node } => leave::leave(asked.through(node, None)?),
        Action::Forget { node, via } => leave::forget(asked.through(node, via.as_ref())?),
        Action::ForgetOffline { node, on } => power::forget_offline(asked, node, on),
        Action::NodeType { node, kind } => node_type::plan(asked.through(node, None)?, *kind),
        Action::Wipe { node } => wipe::plan(asked.through(node, None)?),
        Action::StartNode { node } => node::start_node(asked.at(node)?),
        Action::StopNode { node, manner } => node::stop_node(asked.at(node)?, *manner),
        Action::RestartNode { node } => node::restart_node(asked.at(node)?),
        Action::Drain { node } => node::drain(asked.at(node)?),
        Action::Revive { node } => node::revive(asked.at(node)?),
        Action::AlarmRelief { node, limit } => alarm_relief::plan(asked.at(node)?, *limit),
        Action::QuorumGrow { node } => replicas::grow(asked.through(node, None)?),
        Action::QuorumShrink { node } => replicas::shrink(asked.through(node, None)?),
        Action::QueueMove {
            vhost,
            queue,
            to,
            limit,
        } => queue_move::plan(asked.anywhere()?, vhost, queue, to, *limit),
        Action::QueueLook {
            vhost,
            queue,
            limit,
            from,
        } => queue_look::plan(asked.anywhere()?, vhost, queue, *limit, *from),
        Action::QueueReplay {
            vhost,
            queue,
            into,
            limit,
        } => queue_replay::plan(asked.anywhere()?, vhost, queue, *into, *limit),
        Action::QueuePurge { vhost, queues } => queue::purge(asked.anywhere()?, vhost, queues),
        Action::QueueDelete {
            vhost,
            queues,
            only,
        } => queue::delete(asked.anywhere()?, vhost, queues, only),
        Action::ConnectionClose {
            connections,
            user,
            reason,
        } => connection_close::plan(asked.anywhere()?, connections, user.as_ref(), reason),
        Action::PolicySet { rule } => policy::set(asked.anywhere()?, rule),
        Action::PolicyClear { vhost, name } => policy::clear(asked.anywhere()?, vhost, name),
        Action::MirrorMajority { vhost, pattern } => {
            mirror::majority(asked.anywhere()?, vhost, pattern)
        }
        Action::MirrorSync { vhost, queue } => mirror::sync(asked.anywhere()?, vhost, queue),
        Action::LbServer {
            server,
            to,
            shut_after,
        } => lb_server::plan(asked, server, *to, *shut_after),
        Action::LbDeploy { hosts, adopt, undo } => {
            lb_deploy::plan(asked, hosts, adopt.as_ref(), undo.as_ref())
        }
        Action::ClientsRebalance { at_once } => clients_rebalance::plan(asked, *at_once),
        Action::VipDeploy { hosts, adopt, undo } => {
            vip_deploy::plan(asked, hosts, adopt.as_ref(), undo.as_ref())
        }
        Action::VipMove { to } => vip_move::plan(asked, to.as_ref()),
        Action::VipDrill { mode } => vip_drill::plan(asked, *mode),
        Action::LogsSetup { hosts } => logs_setup::plan(asked, hosts),
        Action::Service {
            host,
            program,
            order,
        } => service::plan(asked, host, *program, *order),
        Action::RollingRestart { only, manner } => rolling_restart::plan(asked, only, *manner),
        Action::StopCluster => power::stop(asked),
        Action::StartCluster => power::start(asked),
        Action::RenameCluster { name } => rename_cluster::plan(asked.anywhere()?, name),
        Action::Rebalance => replicas::rebalance(asked.anywhere()?),
        Action::RecoverLostNode => power::recover_lost(asked),
        Action::RecoverPartition { trust } => recover_partition::plan(asked.at(trust)?),
        Action::UpgradeAdvice { to } => upgrade_advice::plan(asked.anywhere()?, *to),
        Action::CookieAlign { nodes } => cookie_align::plan(asked, nodes),
        Action::Bootstrap { packages } => bootstrap::plan(asked, *packages),
    }
}

/// Why `action` cannot start with its node in this state, or on this cluster. An unknown state
/// forbids nothing here, because the plan checks it again.
pub fn forbids(action: &Action, model: &Model, now: Moment) -> Option<String> {
    let spec = action.spec();
    let asked = Asked { action, model, now };
    if let Some(reason) = contained::forbids(asked).or_else(|| (spec.forbids)(asked)) {
        return Some(reason);
    }
    let state = model.node(action.node()?, now).state;
    let fits = match state {
        NodeState::Unknown => true,
        // It may be any of the other states.
        NodeState::NotRunning => spec.begins.iter().any(|it| *it != NodeState::Running),
        NodeState::Running
        | NodeState::AppStopped
        | NodeState::Down
        | NodeState::Unreachable
        | NodeState::Starting
        | NodeState::Restarting
        | NodeState::Hung => spec.begins.contains(&state),
    };
    let words: Vec<&str> = spec.begins.iter().map(|state| state.words()).collect();
    (!fits).then(|| format!("it must be {}", words.join(" or ")))
}

/// How to undo by hand what a run of `plan` began, if the last of the first `begun` steps failed
/// and the commands of those in `sent` were sent. The text continues a sentence. `None` if the
/// remaining steps are the only way.
pub fn way_back(plan: &Plan, begun: usize, sent: &BTreeSet<usize>) -> Option<String> {
    let spares = matches!(
        plan.action,
        Action::RollingRestart { .. }
            | Action::Leave { .. }
            | Action::Forget { .. }
            | Action::StopApp { .. }
            | Action::RestartApp { .. }
            | Action::StopNode { .. }
            | Action::RestartNode { .. }
            | Action::Drain { .. }
            | Action::NodeType { .. }
            | Action::RecoverPartition { .. }
    );
    spares
        .then(|| rolling_restart::way_back(plan, begun, sent))
        .flatten()
}

/// Whether the questions for a plan of `action` depend on the members, which are then asked first:
/// their release, and whether the one to change has closed its own API.
pub fn asks_by_members(action: &Action) -> bool {
    let asks = action.spec().asks;
    asks.contains(&Ask::Maintenance) || asks.contains(&Ask::ClosedApi)
}

/// Whether a plan of `action` may depend on the list of all queues.
pub fn reads_queues(action: &Action) -> bool {
    action.spec().asks.contains(&Ask::Queues)
}

/// Whether a plan of `action` says how many messages are lost, however many queues there are.
pub fn counts_messages(action: &Action) -> bool {
    let may_lose = action.tier() == Tier::Destroy || matches!(action, Action::PolicySet { .. });
    may_lose && reads_queues(action)
}

/// The single things about which a plan of `action` asks.
pub fn looks_into(action: &Action) -> Vec<Subject> {
    let (vhost, queues) = if let Action::QueueMove {
        vhost, queue, to, ..
    } = action
    {
        (vhost, vec![queue, to])
    } else if let Action::QueueLook { vhost, queue, .. }
    | Action::QueueReplay { vhost, queue, .. } = action
    {
        (vhost, vec![queue])
    } else if let Action::QueuePurge { vhost, queues } | Action::QueueDelete { vhost, queues, .. } =
        action
    {
        (vhost, queues.iter().collect())
    } else if let Action::UpgradeAdvice { .. } = action {
        return vec![Subject::Resources(Resource::Flags)];
    } else {
        return Vec::new();
    };
    let queue = |name| Subject::queue(vhost, name);
    queues.into_iter().map(queue).collect()
}

/// What a plan of `action` must ask in addition to what is polled, on the cluster that `known` has
/// seen.
pub fn also_asks(action: &Action, known: &Model, now: Moment) -> Vec<SourceKind> {
    let capability = known.capability(now);
    let api_tells = capability.reports_draining() == Some(true);
    let has_closed_api = || {
        let node = action.node()?;
        let host = known.inventory.host_of(node)?;
        let runs = known.node(node, now).state == NodeState::Running;
        Some(runs && known.refuses_api(&host.name))
    };
    let source = |ask: &Ask| match ask {
        Ask::Of(kind) => Some(*kind),
        Ask::Queues => None,
        Ask::Maintenance => (!api_tells).then_some(SourceKind::NodeStatus),
        Ask::ClosedApi => {
            let is_open_question = !api_tells && has_closed_api() == Some(true);
            is_open_question.then_some(SourceKind::NodeStatus)
        }
        Ask::Mirrors => (capability.has_mirroring() != Some(false)).then_some(SourceKind::User),
    };
    action.spec().asks.iter().filter_map(source).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use strum::IntoEnumIterator;

    #[test]
    fn a_row_is_called_as_its_action_is_in_journals() {
        for runbook in Runbook::iter() {
            assert_eq!(runbook.spec().name, <&str>::from(runbook));
        }
    }

    #[test]
    fn the_menu_shows_each_heading_once() {
        assert!(Runbook::iter().map(|it| it.spec().group).is_sorted());
    }

    #[test]
    fn no_runbook_has_two_arguments_of_one_name_or_a_label_too_long_for_its_form() {
        for spec in Runbook::iter().map(Runbook::spec) {
            let keys: BTreeSet<&str> = spec.args.iter().map(|arg| arg.key).collect();
            assert_eq!(keys.len(), spec.args.len(), "{}", spec.name);
            assert!(
                spec.args.iter().all(|arg| arg.label().len() <= 14),
                "{}",
                spec.name
            );
        }
    }

    #[test]
    fn help_begins_with_a_capital_but_not_with_a_typed_word_in_capitals() {
        let about = |runbook: Runbook, key: &str| {
            let mut args = runbook.spec().args.iter();
            args.find(|arg| arg.key == key).unwrap().about()
        };
        for (runbook, key, begins) in [
            (Runbook::AlarmRelief, "limit", "memory=60: "),
            (Runbook::Service, "program", "haproxy or "),
            (Runbook::LbServer, "to", "drain: "),
            (Runbook::PolicySet, "apply-to", "all, queues"),
            (Runbook::Join, "to", "The member "),
            (Runbook::PolicySet, "name", "An existing policy "),
        ] {
            let about = about(runbook, key);
            assert!(about.starts_with(begins), "{about}");
        }
    }

    #[test]
    fn what_an_operator_types_first_finds_its_runbook_first() {
        for (typed, runbook) in [
            ("stop_app", "stop-app"),
            ("start_app", "start-app"),
            ("reset", "leave"),
            ("join_cluster", "join"),
            ("change_cluster_node_type", "node-type"),
            ("forget_cluster_node", "forget"),
            ("set_cluster_name", "rename-cluster"),
            ("set_policy", "policy-set"),
            ("clear_policy", "policy-clear"),
        ] {
            let mut found: Vec<_> = Runbook::iter()
                .map(Runbook::spec)
                .filter_map(|spec| Some((spec.rank(typed)?, spec.name)))
                .collect();
            found.sort_by_key(|(rank, _)| *rank);
            assert_eq!(found.first().map(|(_, name)| *name), Some(runbook));
        }
    }
}

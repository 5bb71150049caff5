//! Owns the planners: an action and the model go in, a plan or a refusal comes out. Pure; knows
//! versions, hazards and the blast radius; does no I/O and reads no clock.
//!
//! A new runbook is its `Action`, a file of its own with its row (`RunbookSpec`) and its planner,
//! and its line in the table below: copy `rename_cluster`.

mod alarm_relief;
mod amqp;
pub mod answer;
pub mod arg;
mod batch;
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
pub(crate) mod loss;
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
pub mod rights;
mod rolling_restart;
mod rotation;
mod service;
pub mod spec;
mod steps;
pub(crate) mod survey;
pub mod target;
mod unmanaged;
mod upgrade_advice;
mod vip_deploy;
mod vip_drill;
mod vip_move;
pub mod way_back;
mod wipe;
pub(crate) mod written;

use crate::action::{Action, Runbook, Tier};
use crate::model::Model;
use crate::model::moment::Moment;
use crate::model::node::NodeState;
use crate::model::observation::SourceKind;
use loss::Consent;
use plan::{Plan, Refusal};
use spec::{Ask, RunbookSpec};
use target::Asked;

/// Generates `Runbook::spec` and `planner` from lines of `Action { fields }: its row, its planner;`.
macro_rules! runbooks {
    ($asked:ident, $consent:ident; $($name:ident $({ $($field:ident),* })?: $spec:path, $planner:expr;)*) => {
        impl Runbook {
            /// The runbook's spec.
            pub fn spec(self) -> &'static RunbookSpec {
                match self { $(Self::$name => &$spec,)* }
            }
        }

        fn planner($asked: Asked<'_>, $consent: Consent) -> Result<Plan, Refusal> {
            match $asked.action { $(Action::$name $({ $($field),* })? => $planner,)* }
        }
    };
}

// The table of all runbooks. Add new ones here.
runbooks! { asked, consent;
    RestartApp { node }: node::RESTART_APP, node::restart_app(asked.at(node)?);
    StopApp { node }: node::STOP_APP, node::stop_app(asked.at(node)?);
    StartApp { node }: node::START_APP, node::start_app(asked.at(node)?);
    Join { node, to, kind }: membership::JOIN,
        membership::join(asked.joining(node, to.as_ref())?, *kind);
    Rejoin { node, to }: membership::REJOIN, membership::rejoin(asked.joining(node, to.as_ref())?);
    Leave { node }: leave::LEAVE, leave::leave(asked.through(node, None)?);
    Forget { node, via }: leave::FORGET, leave::forget(asked.through(node, via.as_ref())?);
    ForgetOffline { node, on }: power::FORGET_OFFLINE, power::forget_offline(asked, node, on);
    NodeType { node, kind }: node_type::NODE_TYPE,
        node_type::plan(asked.through(node, None)?, *kind);
    Wipe { node }: wipe::WIPE, wipe::plan(asked.through(node, None)?);
    StartNode { node }: node::START_NODE, node::start_node(asked.at(node)?);
    StopNode { node, manner }: node::STOP_NODE, node::stop_node(asked.at(node)?, *manner);
    RestartNode { node }: node::RESTART_NODE, node::restart_node(asked.at(node)?);
    Drain { node }: node::DRAIN, node::drain(asked.at(node)?);
    Revive { node }: node::REVIVE, node::revive(asked.at(node)?);
    AlarmRelief { node, limit }: alarm_relief::ALARM_RELIEF,
        alarm_relief::plan(asked.at(node)?, *limit);
    QuorumGrow { node }: replicas::GROW, replicas::grow(asked.through(node, None)?);
    QuorumShrink { node }: replicas::SHRINK, replicas::shrink(asked.through(node, None)?);
    QueueMove { vhost, queues, to, which }: queue_move::MOVE,
        queue_move::plan(asked.anywhere()?, vhost, queues, to, which, consent);
    QueueLook { vhost, queue, limit, from }: queue_look::LOOK,
        queue_look::plan(asked.anywhere()?, vhost, queue, *limit, *from, consent);
    QueueReplay { vhost, queues, into, which }: queue_replay::REPLAY,
        queue_replay::plan(asked.anywhere()?, vhost, queues, *into, which, consent);
    QueuePurge { vhost, queues }: queue::PURGE, queue::purge(asked.anywhere()?, vhost, queues);
    QueueDelete { vhost, queues, only }: queue::DELETE,
        queue::delete(asked.anywhere()?, vhost, queues, only);
    ConnectionClose { connections, user, reason }: connection_close::CLOSE,
        connection_close::plan(asked.anywhere()?, connections, user.as_ref(), reason);
    PolicySet { rule }: policy::SET, policy::set(asked.anywhere()?, rule, consent);
    PolicyClear { vhost, name }: policy::CLEAR, policy::clear(asked.anywhere()?, vhost, name, consent);
    MirrorMajority { vhost, pattern }: mirror::MAJORITY,
        mirror::majority(asked.anywhere()?, vhost, pattern, consent);
    MirrorSync { vhost, queue }: mirror::SYNC, mirror::sync(asked.anywhere()?, vhost, queue);
    LbServer { server, to, shut_after, manner }: lb_server::LB_SERVER,
        lb_server::plan(asked, server, *to, *shut_after, *manner);
    LbDeploy { hosts, adopt, undo }: lb_deploy::LB_DEPLOY,
        lb_deploy::plan(asked, hosts, adopt.as_ref(), undo.as_ref());
    ClientsRebalance { at_once }: clients_rebalance::REBALANCE,
        clients_rebalance::plan(asked, *at_once);
    VipDeploy { hosts, adopt, undo }: vip_deploy::VIP_DEPLOY,
        vip_deploy::plan(asked, hosts, adopt.as_ref(), undo.as_ref());
    VipMove { to }: vip_move::VIP_MOVE, vip_move::plan(asked, to.as_ref());
    VipDrill { mode }: vip_drill::VIP_DRILL, vip_drill::plan(asked, *mode);
    LogsSetup { hosts }: logs_setup::LOGS_SETUP, logs_setup::plan(asked, hosts);
    Service { host, program, order }: service::SERVICE,
        service::plan(asked, host, *program, *order);
    RollingRestart { only, manner }: rolling_restart::ROLLING_RESTART,
        rolling_restart::plan(asked, only, *manner);
    StopCluster: power::STOP_CLUSTER, power::stop(asked);
    StartCluster: power::START_CLUSTER, power::start(asked);
    RenameCluster { name }: rename_cluster::RENAME_CLUSTER,
        rename_cluster::plan(asked.anywhere()?, name);
    Rebalance: replicas::REBALANCE, replicas::rebalance(asked.anywhere()?);
    RecoverLostNode: power::RECOVER_LOST_NODE, power::recover_lost(asked);
    RecoverPartition { trust }: recover_partition::RECOVER_PARTITION,
        recover_partition::plan(asked.at(trust)?);
    UpgradeAdvice { to }: upgrade_advice::UPGRADE_ADVICE,
        upgrade_advice::plan(asked.anywhere()?, *to);
    CookieAlign { nodes }: cookie_align::COOKIE_ALIGN, cookie_align::plan(asked, nodes);
    Bootstrap { packages }: bootstrap::BOOTSTRAP, bootstrap::plan(asked, *packages);
}

impl Action {
    /// The row of the action's runbook.
    pub fn spec(&self) -> &'static RunbookSpec {
        Runbook::from(self).spec()
    }

    /// How much harm the action can do.
    pub fn tier(&self) -> Tier {
        (self.spec().tier)(self)
    }
}

/// Plans `action` from what is known at `now`.
///
/// # Errors
///
/// A refusal with every check that was made, if the action would do harm, or if too little is known to
/// rule that out.
pub fn plan(action: &Action, model: &Model, now: Moment) -> Result<Plan, Refusal> {
    plan_with(action, Consent::Withheld, model, now)
}

/// Like `plan`; `consent` says whether messages may be lost as a side effect.
pub(crate) fn plan_with(
    action: &Action,
    consent: Consent,
    model: &Model,
    now: Moment,
) -> Result<Plan, Refusal> {
    let asked = Asked { action, model, now };
    if let Some((reason, outside)) = contained::forbids(asked).zip(action.spec().outside) {
        return checks::Checks::new(action).refuse(reason, outside.instead);
    }
    planner(asked, consent)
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
        // `NotRunning` may stand for any state but `Running`.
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

/// Whether the queries for a plan of `action` depend on the members, which are then polled first: for
/// their release, and for whether the target has closed its own API.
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
    let destroys = action.tier() == Tier::Destroy && reads_queues(action);
    destroys || action.spec().asks.contains(&Ask::Messages)
}

/// The extra sources that a plan of `action` needs beyond regular polling, given the cluster in `known`.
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
        Ask::Queues | Ask::Messages | Ask::TakenOut | Ask::Drained => None,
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
    use std::collections::BTreeSet;
    use strum::IntoEnumIterator;

    #[test]
    fn runbook_names_match_action_names_in_journals() {
        for runbook in Runbook::iter() {
            assert_eq!(runbook.spec().name, <&str>::from(runbook));
        }
    }

    #[test]
    fn the_menu_shows_each_heading_once() {
        assert!(Runbook::iter().map(|it| it.spec().group).is_sorted());
    }

    #[test]
    fn argument_names_are_unique_and_labels_fit_the_form() {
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
    fn help_is_capitalised_unless_it_starts_with_a_literal_value() {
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
    fn rabbitmqctl_command_names_rank_their_runbook_first() {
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

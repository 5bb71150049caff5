//! Every runbook, by family, and the table that leads from an action to its planner. The rest of
//! `runbook` is the machinery that they share, and imports none of them.

mod access;
mod clients;
mod cluster;
mod haproxy;
mod messages;
pub(crate) mod node;
mod policy;
mod replicas;
mod routes;
mod upgrade;
pub(crate) mod vhost;
mod vip;

pub(crate) use node::leave::{forget_queues, keep_streams, shrink};
pub(crate) use routes::exchange::declared_bindings;
pub(crate) use routes::publish::{ROUTE, envelope};

use crate::action::{Action, Runbook};
use crate::advice::refusal::Refusal;
use crate::arguments::consent::Consent;
use crate::arguments::fence::Fence;
use crate::conditions::requirements::{CatalogEntry, Requirements};
use crate::plan::draft::Draft;
use crate::plan::target::Asked;
use crate::spec::RunbookSpec;
use access::{permission, user, virtual_host};
use clients::{clients_rebalance, connection_close, connection_limit};
use cluster::stop_start_cluster::{self, start, stop};
use cluster::{bootstrap, certificate_reload, recover_partition, rename_cluster, rolling_restart};
use haproxy::{lb_deploy, lb_server, logs_setup, service};
use messages::{purge_delete, queue_export, queue_import, queue_look, queue_move, queue_replay};
use node::{alarm_relief, cookie_align, join, leave, node_type, start_stop, wipe};
use replicas::{mirror, quorum, replica_repair};
use routes::{binding, exchange, publish, queue_declare, run_undo, tap};
use upgrade::{
    feature_enable, queue_redeclare, quorum_advice, quorum_migrate, rolling_upgrade, upgrade_advice,
};
use vhost::{definitions_restore, definitions_save, link_restart, vhost_start};
use vip::{vip_deploy, vip_drill, vip_move};

/// Generates `Runbook::spec` and `planner` from lines of `Action { fields }: its row, its planner;`.
macro_rules! runbooks {
    ($asked:ident, $consent:ident, $fence:ident; $($name:ident $({ $($field:tt)* })?: $spec:path, $planner:expr;)*) => {
        impl Runbook {
            /// The runbook's spec.
            pub fn spec(self) -> &'static RunbookSpec {
                &self.entry().spec
            }

            pub fn requirements(self) -> &'static Requirements {
                &self.entry().requirements
            }

            fn entry(self) -> &'static CatalogEntry {
                match self { $(Self::$name => &$spec,)* }
            }
        }

        pub(super) fn planner($asked: Asked<'_>, $consent: Consent, $fence: Fence) -> Result<Draft, Refusal> {
            let mut action = $asked.action;
            loop {
                match action {
                    $(Action::$name $({ $($field)* })? => return $planner,)*
                    Action::Extended(_) => action = action.base(),
                }
            }
        }
    };
}

// The table of all runbooks. Add new ones here.
runbooks! { asked, consent, fence;
    RestartApp { node }: start_stop::RESTART_APP, start_stop::restart_app(asked.at(node)?);
    StopApp { node }: start_stop::STOP_APP, start_stop::stop_app(asked.at(node)?);
    StartApp { node }: start_stop::START_APP, start_stop::start_app(asked.at(node)?);
    Join { node, to, kind }: join::JOIN,
        join::join(asked.joining(node, to.as_ref())?, *kind);
    Rejoin { node, to }: join::REJOIN, join::rejoin(asked.joining(node, to.as_ref())?, consent);
    Leave { node }: leave::LEAVE, leave::leave(asked.through(node, None)?);
    Forget { node, via }: leave::FORGET, leave::forget(asked.through(node, via.as_ref())?, consent);
    ForgetOffline { node, on }: stop_start_cluster::FORGET_OFFLINE, stop_start_cluster::forget_offline(asked, node, on);
    NodeType { node, kind }: node_type::NODE_TYPE,
        node_type::plan(asked.through(node, None)?, *kind);
    Wipe { node }: wipe::WIPE, wipe::plan(asked.through(node, None)?);
    StartNode { node }: start_stop::START_NODE, start_stop::start_node(asked.at(node)?);
    StopNode { node, manner }: start_stop::STOP_NODE, start_stop::stop_node(asked.at(node)?, *manner);
    RestartNode { node }: start_stop::RESTART_NODE, start_stop::restart_node(asked.at(node)?);
    Drain { node }: start_stop::DRAIN, start_stop::drain(asked.at(node)?);
    Revive { node }: start_stop::REVIVE, start_stop::revive(asked.at(node)?);
    AlarmRelief { node, limit }: alarm_relief::ALARM_RELIEF,
        alarm_relief::plan(asked.at(node)?, *limit);
    QuorumGrow { node }: quorum::GROW, quorum::grow(asked.through(node, None)?);
    QuorumShrink { node }: quorum::SHRINK, quorum::shrink(asked.through(node, None)?);
    ReplicaRepair { node, queues, vhost }: replica_repair::REPAIR,
        replica_repair::plan(asked, node, queues, vhost.as_ref());
    QueueMove { vhost, to, which, .. }: queue_move::MOVE, queue_move::plan(asked.anywhere()?, vhost, to, which, consent);
    QueueLook { vhost, limit, from, .. }: queue_look::LOOK, queue_look::plan(asked.anywhere()?, vhost, *limit, *from, consent);
    QueueReplay { vhost, into, which, .. }: queue_replay::REPLAY,
        queue_replay::plan(asked.anywhere()?, vhost, *into, which, consent);
    QueuePurge { vhost, .. }: purge_delete::PURGE, purge_delete::purge(asked.anywhere()?, vhost, consent);
    QueueDelete { vhost, only, .. }: purge_delete::DELETE, purge_delete::delete(asked.anywhere()?, vhost, only, consent);
    QueueExport { vhost, queue, filter, which, remove, .. }: queue_export::EXPORT,
        queue_export::plan(asked.anywhere()?, (vhost, queue), (filter.as_ref(), which), (remove.as_ref(), consent));
    QueueImport { vhost, to, from, create, .. }: queue_import::IMPORT,
        queue_import::plan(asked.anywhere()?, (vhost, to), (from.as_ref(), create.as_ref()), consent);
    DefinitionsSave { output, vhost }: definitions_save::SAVE,
        definitions_save::plan(asked.anywhere()?, output.as_ref(), vhost.as_ref());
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
    StopCluster: stop_start_cluster::STOP_CLUSTER, stop::plan(asked);
    StartCluster: stop_start_cluster::START_CLUSTER, start::plan(asked);
    RenameCluster { name }: rename_cluster::RENAME_CLUSTER,
        rename_cluster::plan(asked.anywhere()?, name);
    Rebalance: quorum::REBALANCE, quorum::rebalance(asked.anywhere()?);
    RecoverLostNode: stop_start_cluster::RECOVER_LOST_NODE, stop_start_cluster::recover_lost(asked, fence, consent);
    RecoverPartition { trust }: recover_partition::RECOVER_PARTITION,
        recover_partition::plan(asked.at(trust)?);
    UpgradeAdvice { to }: upgrade_advice::UPGRADE_ADVICE,
        upgrade_advice::plan(asked.anywhere()?, *to);
    CookieAlign { nodes }: cookie_align::COOKIE_ALIGN, cookie_align::plan(asked, nodes);
    Bootstrap { packages }: bootstrap::BOOTSTRAP, bootstrap::plan(asked, *packages);
    VhostStart { vhost, on }: vhost_start::START, vhost_start::plan(asked.anywhere()?, vhost, on.as_ref());
    LinkRestart { name, vhost }: link_restart::RESTART, link_restart::plan(asked.anywhere()?, vhost, name);
    ConnectionLimit { limit, owner }: connection_limit::LIMIT, connection_limit::plan(asked.anywhere()?, owner, limit);
    DefinitionsRestore { from }: definitions_restore::RESTORE,
        definitions_restore::plan(asked.anywhere()?, from, consent);
    QuorumAdvice { vhost, .. }: quorum_advice::ADVICE, quorum_advice::plan(asked.anywhere()?, vhost.as_ref());
    QuorumMigrate { queues, vhost, pause, .. }: quorum_migrate::MIGRATE,
        quorum_migrate::plan(asked.anywhere()?, (vhost, queues), pause.as_ref(), consent);
    FeatureEnable { flags }: feature_enable::ENABLE, feature_enable::plan(asked.anywhere()?, flags);
    Upgrade { to, install_command, only }: rolling_upgrade::UPGRADE, rolling_upgrade::plan(asked, to, install_command, only);
    CertificateReload { nodes }: certificate_reload::RELOAD, certificate_reload::plan(asked, nodes);
    Publish { .. }: publish::PUBLISH, publish::plan(asked.anywhere()?, consent);
    Tap { .. }: tap::TAP, tap::plan(asked.anywhere()?);
    Bind { .. }: binding::BIND, binding::bind(asked.anywhere()?, consent);
    Unbind { .. }: binding::UNBIND, binding::unbind(asked.anywhere()?, consent);
    QueueDeclare { .. }: queue_declare::DECLARE, queue_declare::plan(asked.anywhere()?, consent);
    ExchangeDeclare { .. }: exchange::DECLARE, exchange::declare(asked.anywhere()?, consent);
    ExchangeDelete { .. }: exchange::DELETE, exchange::delete(asked.anywhere()?, consent);
    QueueRedeclare { .. }: queue_redeclare::REDECLARE, queue_redeclare::plan(asked.anywhere()?, consent);
    UserSet { .. }: user::SET, user::set(asked.anywhere()?);
    PermissionSet { .. }: permission::SET, permission::set(asked.anywhere()?, consent);
    PermissionClear { .. }: permission::CLEAR, permission::clear(asked.anywhere()?, consent);
    UserDelete { .. }: user::DELETE, user::delete(asked.anywhere()?);
    VhostCreate { .. }: virtual_host::CREATE, virtual_host::create(asked.anywhere()?);
    VhostDelete { .. }: virtual_host::DELETE, virtual_host::delete(asked.anywhere()?);
    RunUndo { .. }: run_undo::RUN_UNDO, run_undo::plan(asked.anywhere()?, consent);
}

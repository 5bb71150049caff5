//! Owns the preflight checks that run before a plan is offered: one table of all checks. Each shows its
//! evidence. An unknown result never counts as a pass.
//!
//! A check has an id and a severity, and is judged once, for a target. A `Question` is data in plans and
//! journals, and is asked again during a run. Where both state one fact, they share its judge.

mod hosts;
mod made;

pub use made::Checks;
pub(crate) use made::NOT_RUNNING;

use super::judge::{
    balancers, cluster, disk, fresh, joining, leaving, queues, quorum, rule, upgrade,
};
use super::judgement::{Judgement, unknown};
use super::question::Question;
use crate::advice::next_step::{self, UsualStep};
use crate::plan::target::Target;
use crate::plan::{Preflight, Verdict};
use rmqtop_commands::broker::api::{ADMINISTRATORS, POLICYMAKERS, WATCHERS};

/// A preflight check that runs before a plan is offered.
#[derive(Debug, Clone, Copy)]
pub struct Check {
    /// Its id in plans, journals and `rmqtop explain`.
    pub id: &'static str,
    /// The condition, worded as a statement.
    pub title: &'static str,
    /// The consequence if the check fails or cannot be made.
    pub severity: Severity,
    /// What to do if it refuses a plan, unless its answer knows better.
    pub(crate) advice: UsualStep,
    judge: fn(Target<'_>) -> Judgement,
}

impl Check {
    /// The same check, whose failure refuses the plan.
    pub(crate) fn forbidding(self) -> Self {
        Self {
            severity: Severity::Forbids,
            ..self
        }
    }

    /// A copy of this check that only warns.
    pub(crate) fn advising(self) -> Self {
        let severity = Severity::Warns;
        Self { severity, ..self }
    }

    /// The check's entry in a plan, with its verdict and evidence.
    pub fn came_to(&self, verdict: Verdict, evidence: Vec<String>) -> Preflight {
        Preflight {
            id: self.id.to_owned(),
            title: self.title.to_owned(),
            verdict,
            evidence,
        }
    }
}

/// The consequence if a check fails or its result is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Severity {
    /// The plan is refused.
    Forbids,
    /// The operator is warned.
    Warns,
}

/// A check that forbids a plan does not compile without advice.
macro_rules! usual_step {
    (Warns) => {
        next_step::MEND
    };
    ($severity:ident $advice:ident) => {
        next_step::$advice
    };
}

/// Generates a constant for each row, and the table of all checks.
macro_rules! checks {
    ($($(#[$doc:meta])* $name:ident $id:literal $severity:ident $(($advice:ident))? $title:literal => $judge:expr;)*) => {
        $($(#[$doc])* pub const $name: Check = Check {
            id: $id,
            title: $title,
            severity: Severity::$severity,
            advice: usual_step!($severity $($advice)?),
            judge: $judge,
        };)*

        /// Every check there is.
        pub const ALL: &[Check] = &[$($name),*];
    };
}

checks! {
    /// No observation behind the plan is old or missing.
    FRESH "P1" Forbids(NOT_KNOWN) "the plan is based on current data" => fresh::around;
    CAPABILITY "P2" Forbids(NOT_KNOWN) "version and metadata store are known" => cluster::capability;
    PARTITION "P3" Forbids(MEND) "no member reports a partition" => cluster::partition;
    ALARMS "P4" Forbids(MEND) "no memory or disk alarm on any member"
        => |target| cluster::no_alarms(target.model, target.now);
    /// Based on the report of the member that would stop.
    QUORUM "P5" Forbids(MEND) "no queue, stream or store loses its quorum"
        => |target| quorum::not_critical(target.model, target.node, target.now);
    /// Based on the number of members.
    MAJORITY "P6" Forbids(MEND) "a majority of members keeps running" => quorum::majority;
    /// The blast radius names what only this member holds, and the tier requires a second confirmation.
    LOSSES "P7" Forbids(REPLICATE) "no queue has its only copy on the member" => leaving::losses;
    MIRRORS "P8" Warns "queues with their leader on this node have synchronised mirrors"
        => queues::mirrors_behind;
    CONNECTIONS "P9" Warns "connections on the member" => balancers::connections;
    VIP "P10" Warns "the member's host does not hold the VIP" => balancers::vip;
    BALANCERS "P11" Forbids(MEND) "every load balancer has another server for clients" => balancers::spare;
    /// Users, virtual hosts and policies survive elsewhere.
    BACKUP "P12" Forbids(MEND) "another member keeps the definitions, and a backup is saved"
        => leaving::backup;
    /// Two nodes only talk to each other with the same cookie. If the files cannot be read, P16
    /// still tests it.
    COOKIE "P13" Forbids(CONNECT) "both hosts have the same Erlang cookie"
        => |target| joining::between(target, joining::cookie);
    NAMES "P14" Forbids(CONNECT) "the two hosts resolve each other's names"
        => |target| joining::between(target, joining::names);
    VERSIONS "P15" Forbids(INSTALL) "both run the same RabbitMQ series" => joining::versions;
    PORTS "P84" Forbids(CONNECT) "the two hosts can reach each other's ports"
        => |target| joining::between(target, joining::ports);
    /// Tests cookie, names and ports.
    HANDSHAKE "P16" Forbids(CONNECT) "the node's host can reach the member: name, ports and cookie are right"
        => |target| joining::between(target, joining::handshake);
    /// Only a warning, because some member has to start first.
    COMPANY "P17" Warns "another member is running" => cluster::company;
    NOTHING_ELSE "P19" Warns "no other member is in maintenance mode" => cluster::nothing_else;
    /// Tested on the hosts, because no observation shows it.
    RIGHTS "P20" Forbids(GRANT) "sudo allows every command without a password" => by_runbook;
    /// Tested too: a socket that gives statistics may still refuse commands.
    SOCKETS "P21" Warns "HAProxy accepts commands on its socket" => by_runbook;
    HOLDINGS "P22" Forbids(CHECK_NODE) "the joining node holds less data than the cluster" => joining::holdings;
    COPIES "P23" Forbids(MEND) "the definitions of the node and the cluster are backed up"
        => |target| joining::between(target, joining::copies);
    /// Whether an empty disk would fix the node's boot failure.
    CURABLE "P24" Forbids(MEND) "an empty data directory would let the node boot" => joining::curable;
    COOKIE_CAN_MOVE "P25" Forbids(CONNECT) "the cookie can be sent to the host encrypted"
        => disk::cookie_can_move;
    /// No cluster depends on its data any more.
    STRANGER "P26" Forbids(CHECK_NODE) "the node is not a member of another cluster" => leaving::stranger;
    /// Only data of this node is moved.
    DATA "P27" Forbids(MAKE_ROOM) "the node's data is in a plain directory of its own" => disk::data_movable;
    /// A member whose data is missing starts blank and standalone, under a member's name.
    DATA_THERE "P28" Forbids(MAKE_ROOM) "the node's data is in its data directory" => disk::data_there;
    /// A member that is forgotten while it is alive comes back as a non-member.
    DEATH "P29" Forbids(STOP_REST) "a member reported as not running is really down" => leaving::death;
    DISC "P30" Forbids(ADD_DISC) "another disc member remains" => leaving::disc;
    REPLICAS "P31" Forbids(MEND) "every quorum queue keeps a majority, and every stream a replica"
        => leaving::replicas;
    /// Replicas whose data would be wiped while their group still counts on them.
    UNREPLICATED "P32" Forbids(REPLICATE) "the member has no quorum queue or stream replicas"
        => leaving::unreplicated;
    /// By the replicas' own answers, in every virtual host.
    MAJORITY_ELSEWHERE "P123" Forbids(MEND) "a current majority exists without the replicas to replace" => by_runbook;
    REPLICAS_MOVABLE "P124" Forbids(MAKE_ROOM) "the files of the member's replicas can be moved aside" => by_runbook;
    REPLICAS_TO_BLAME "P125" Warns "damaged replicas keep the member from booting" => by_runbook;
    /// If one member is already down, a second must not stop.
    WHOLE "P33" Forbids(MEND) "every member is running, and none is in maintenance mode"
        => cluster::whole;
    DRAINABLE "P34" Warns "the load balancers can be drained before a member stops"
        => balancers::drainable;
    LISTED "P35" Warns "all queues could be listed" => queues::listed;
    /// A restarted mirror is empty, and by default stays empty until somebody synchronises it.
    MIRRORS_FOLLOW "P36" Forbids(CHANGE_POLICY) "mirrors synchronise automatically after a restart"
        => queues::mirrors_follow;
    MAY_CHANGE_POLICIES "P37" Forbids(GRANT) "the user may change policies"
        => |target| rule::rights(target, POLICYMAKERS);
    MAY_SYNCHRONISE "P38" Forbids(GRANT) "the user may synchronise mirrors"
        => |target| rule::rights(target, ADMINISTRATORS);
    CONVERTIBLE "P99" Forbids(ASK_ADVICE) "the queues can be quorum queues, and their clients keep working" => by_runbook;
    QUEUES_IDLE "P100" Forbids(STOP_CLIENTS) "no client uses the queues during the migration" => by_runbook;
    COPY_FITS "P101" Forbids(MAKE_ROOM) "the disks have room for the copies" => by_runbook;
    NEW_DEFAULTS "P102" Warns "no new default drops messages or refuses clients" => by_runbook;
    ONE_RELEASE "P103" Forbids(INSTALL) "all members run the same series" => upgrade::one_series;
    POLICY_RELEASE "P39" Forbids(CHANGE_POLICY) "this release accepts the policy" => by_runbook;
    POLICY_PATTERN "P40" Forbids(CHANGE_POLICY) "the policy's pattern is valid and has no common mistakes"
        => by_runbook;
    POLICY_CONFLICTS "P41" Forbids(CHANGE_POLICY) "no other policy of the same priority matches the same queues"
        => by_runbook;
    POLICY_MIRRORS "P42" Warns "the policy's mirror settings suit the cluster" => by_runbook;
    STARTABLE "P43" Warns "every member can be started" => by_runbook;
    LAST_STOPPED "P44" Forbids(NOT_KNOWN) "rmqtop knows which member stopped last" => by_runbook;
    SAME_STOP "P45" Warns "the local journal and the disks agree on the last stop" => by_runbook;
    STARTS_FIRST "P46" Forbids(NOT_KNOWN) "rmqtop knows which member must start first" => by_runbook;
    DISC_STOPPED_LAST "P47" Warns "a disc member stopped last" => by_runbook;
    LAST_CAN_START "P48" Forbids(MEND) "the member that stops last can start the cluster" => by_runbook;
    OUT_OF_REACH "P49" Forbids(MEND) "no unreachable member is running" => by_runbook;
    ALL_DOWN "P50" Forbids(STOP_REST) "no member's Erlang VM is up" => by_runbook;
    LOST_FOR_GOOD "P51" Warns "the lost member will not come back" => by_runbook;
    SURVIVORS "P52" Forbids(MEND) "a majority of members survives" => by_runbook;
    NO_MAJORITY "P53" Warns "the cluster has lost its majority for good" => by_runbook;
    /// rmqtop cannot tell a host that is off from one behind a cut network; `--fenced` is the operator's word.
    HOSTS_FENCED "P115" Warns "the lost hosts stay off" => by_runbook;
    STREAMS_KEPT "P117" Forbids(KEEP_STREAMS) "every stream keeps a replica" => by_runbook;
    CAN_FORCE "P116" Warns "this release can force a quorum queue without a majority" => by_runbook;
    QUEUE_THERE "P54" Forbids(OTHER_QUEUE) "the queue exists" => by_runbook;
    QUEUE_FREE "P55" Forbids(STOP_CLIENTS) "the queue is not exclusive to a connection" => by_runbook;
    QUEUE_SERVED "P56" Warns "the queue can be used" => by_runbook;
    QUEUE_PURGEABLE "P57" Forbids(OTHER_QUEUE) "this queue type allows removing messages" => by_runbook;
    QUEUE_EMPTY "P58" Forbids(EMPTY_QUEUE) "the queue has no messages" => by_runbook;
    QUEUE_UNUSED "P59" Forbids(STOP_CLIENTS) "the queue has no consumers" => by_runbook;
    QUEUE_TARGET "P60" Forbids(OTHER_QUEUE) "the target queue exists and is not exclusive" => by_runbook;
    /// A full queue drops its oldest messages, or refuses new ones; a short TTL drops them too.
    QUEUE_ROOM "P61" Forbids(CHANGE_POLICY) "the receiving queues have room for the messages, and keep them"
        => by_runbook;
    /// Another policy takes over, a limit is lowered, or dead letters lose their route.
    NO_SIDE_LOSS "P93" Forbids(CONSUME) "no message is dropped as a side effect" => by_runbook;
    /// Follows from what the steps disrupt, whichever runbook they belong to.
    NO_DISRUPTION_LOSS "P104" Forbids(CONSUME) "waiting messages survive the disconnects and stops" => by_runbook;
    /// Shown only with `--accept-loss`; the plan is then confirmed like one that destroys data.
    LOSS_ACCEPTED "P94" Warns "--accept-loss is not set" => by_runbook;
    /// A subscription would wait behind the active consumer, and a quorum queue allows no other fetch.
    QUEUE_FETCHABLE "P95" Forbids(STOP_CLIENTS) "no single active consumer blocks access to the messages"
        => by_runbook;
    /// Up to 4.2 a look at a quorum queue counts as a delivery. Only a copy saves a message that has none
    /// left.
    QUEUE_TAKES_COPIES "P91" Forbids(CHANGE_POLICY) "a message at its delivery limit can be replaced by a copy" => by_runbook;
    /// A message whose copy is blocked returns to its queue, and that may be its last delivery.
    PUBLISHING "P92" Forbids(MEND) "no alarm blocks publishers" => by_runbook;
    CONNECTION_THERE "P62" Forbids(OTHER_CONNECTIONS) "the connections are open" => by_runbook;
    /// HAProxy and keepalived check their files themselves.
    CONFIG_FITS "P63" Forbids(CORRECT_FILE) "the program accepts its configuration" => by_runbook;
    /// Another load balancer serves in the meantime.
    FRONT_SPARE "P64" Forbids(MEND) "clients are still served during the change" => by_runbook;
    FRONT_SERVES "P69" Forbids(MEND) "HAProxy works on the host that takes the VIP" => by_runbook;
    VIP_READY "P70" Forbids(MEND) "another host can take the VIP" => by_runbook;
    /// By the forecast of the steps. Shown only if it fails.
    PATH_OPEN "P144" Forbids(MEND) "clients can connect after every step" => by_runbook;
    /// Shown only if it fails.
    COORDINATOR_KEPT "P146" Forbids(MEND) "the other members have the stream coordinator" => by_runbook;
    /// By greeting its ports. Shown only if it fails.
    STANDBY_SERVES "P170" Forbids(MEND) "the host that takes the VIP answers on every port that clients use" => by_runbook;
    /// For a resume. Shown only if it fails.
    NEXT_STEP "P145" Warns "the conditions of the next step hold" => by_runbook;
    SERVERS_SETTABLE "P65" Forbids(GRANT) "every running load balancer accepts commands" => by_runbook;
    NO_STRANGER "P66" Forbids(CHECK_NODE) "the server is a member of this cluster" => by_runbook;
    TAKEN_OVER "P81" Warns "the VRRP settings let another host take the VIP" => by_runbook;
    /// Shown only if it fails.
    MANAGED "P90" Forbids(USE_SERVICE) "the programs run as their services" => by_runbook;
    /// Tested, because no observation shows it.
    CLIENTS_ARRIVE "P82" Forbids(OTHER_MACHINE) "this machine can reach a broker through the VIP" => by_runbook;
    PROGRAMS "P96" Forbids(INSTALL) "the hosts have the programs that the plan runs" => by_runbook;
    CERTIFICATE_FITS "P131" Forbids(RENEW) "each certificate file is valid now, and matches its key" => by_runbook;
    SHAKES_HANDS "P132" Warns "a TLS handshake can verify each reload" => by_runbook;
    SELINUX "P97" Forbids(CORRECT_FILE) "SELinux allows what the new configuration does" => by_runbook;
    /// Otherwise the host comes back without them.
    STARTS_AGAIN "P83" Forbids(USE_SERVICE) "the host's services start again after a reboot" => by_runbook;
    FILE_PLACE "P72" Forbids(CORRECT_FILE) "rmqtop can add its section to every file" => by_runbook;
    FILE_SO "P73" Warns "every file is already up to date" => by_runbook;
    INSTALLED "P79" Forbids(INSTALL) "every program is installed, and the brokers run the same series"
        => by_runbook;
    BLANK "P80" Forbids(CHECK_NODE) "every joining node is blank" => by_runbook;
    /// Otherwise both would take the VIP.
    VRRP_AGREED "P78" Forbids(CONNECT) "the VIP hosts receive each other's VRRP adverts" => by_runbook;
    CLIENTS_COUNTED "P71" Forbids(NOT_KNOWN) "every member reports its connection count" => by_runbook;
    ALARM_THERE "P67" Forbids(OTHER_ALARM) "the node has this alarm" => by_runbook;
    UPGRADE_WAY "P75" Warns "there is a supported upgrade path to that release" => by_runbook;
    FLAGS_ENABLED "P76" Warns "every stable feature flag is enabled" => by_runbook;
    KEPT_BY_UPGRADE "P77" Warns "the newer release supports every feature in use" => by_runbook;
    SETTINGS_ACCEPTED "P140" Forbids(CHANGE_SETTINGS) "the newer release accepts the members' settings" => by_runbook;
    SETTINGS_EFFECTIVE "P141" Warns "the members' settings keep their effect" => by_runbook;
    PLUGINS_BUNDLED "P142" Warns "the newer release has every enabled plugin" => by_runbook;
    PEERS_VERIFIED "P143" Forbids(CHANGE_SETTINGS) "the broker's own TLS connections survive the newer Erlang" => by_runbook;
    SIDES_MEET "P74" Forbids(MEND) "the sides of the partition can reach each other again" => by_runbook;
    FIREWALLS "P86" Forbids(CONNECT) "the firewalls let the cluster's traffic in" => by_runbook;
    CLOCKS "P85" Warns "the hosts' clocks agree" => by_runbook;
    LIMIT_SAFE "P68" Forbids(OTHER_ALARM) "the new limit clears the alarm and leaves a reserve" => by_runbook;
    /// The broker reserves these requests for the tag `administrator`.
    MAY_ADMINISTER "P98" Forbids(GRANT) "the user is an administrator" => |target| rule::rights(target, ADMINISTRATORS);
    /// Shown only if it fails, like the next three.
    MAY_MONITOR "P105" Forbids(GRANT) "the user may see the whole cluster" => |target| rule::rights(target, WATCHERS);
    HOST_ACCESS "P106" Forbids(GRANT) "the configuration gives the access that the runbook needs" => by_runbook;
    VHOST_THERE "P107" Forbids(OTHER_QUEUE) "the virtual host exists" => by_runbook;
    /// Known only for an administrator. For others the broker decides when the step is sent.
    PERMITTED "P108" Forbids(GRANT) "the user has the permissions in the virtual host" => by_runbook;
    /// Tested on the hosts, and shown only if they cannot be. A run then needs no host.
    HOSTS_LOCKED "P109" Warns "the hosts can be locked" => by_runbook;
    /// Follows from what the steps start or stop. Shown only if it fails; it only warns if the member is down already.
    BOOT_HARMLESS "P160" Forbids(CORRECT_FILE) "what a start imports or changes drops no message" => by_runbook;
    /// Follows from what the steps stop. It only warns if the plan does not start the program again.
    CAN_START "P110" Forbids(CORRECT_FILE) "what is stopped can start again" => by_runbook;
}

/// P1 if every member is changed.
pub(crate) const FRESH_EVERYWHERE: Check = Check {
    judge: fresh::everywhere,
    ..FRESH
};

/// The question that repeats a check during the run, if its result can change.
type Again = fn(Target<'_>) -> Option<Question>;

/// What must hold before a running member is stopped, besides agreement among the members. Minutes may
/// pass between the plan and its confirmation: a check whose result can change is repeated right before
/// the change, through the question paired with it.
pub(crate) const STOPPING: [(&Check, Again); 8] = [
    (&ALARMS, |_| Some(Question::NoAlarms)),
    (&QUORUM, |target| {
        Some(Question::not_quorum_critical(target.node))
    }),
    (&MAJORITY, |target| Some(target.others_unchanged())),
    (&MIRRORS, |_| None),
    (&CONNECTIONS, |_| None),
    (&VIP, |_| None),
    (&BALANCERS, |target| {
        let on = target.asked_balancers();
        (!on.is_empty()).then(|| Question::other_servers(target.node, on))
    }),
    (&NOTHING_ELSE, |_| None),
];

/// Stands in for the judge of a check that the runbook answers itself. "Not checked" never passes.
fn by_runbook(_: Target<'_>) -> Judgement {
    unknown("it was not checked")
}

#[cfg(test)]
mod tests {
    use super::ALL;
    use std::collections::BTreeSet;

    /// An id or a title in a journal must have one meaning.
    #[test]
    fn ids_and_titles_are_unique() {
        let ids: BTreeSet<&str> = ALL.iter().map(|check| check.id).collect();
        let titles: BTreeSet<&str> = ALL.iter().map(|check| check.title).collect();
        assert_eq!((ids.len(), titles.len()), (ALL.len(), ALL.len()));
    }
}

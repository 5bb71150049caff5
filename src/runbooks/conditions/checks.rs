//! Owns the preflight checks that run before a plan is offered: one table of all checks. Each shows its
//! evidence. An unknown result never counts as a pass.
//!
//! A check has an id and a severity, and is made before a plan. A `Question` is data in a plan, and is asked during the
//! run. A row says which `judge` makes the check, and which question `asks` it again. With only a question, that one
//! decides both times. With neither, the planner gives the answer.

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
    judge: Option<fn(Target<'_>) -> Judgement>,
    /// Minutes may pass between a plan and its confirmation, so a result that can change is asked for again.
    question: Option<fn(Target<'_>) -> Option<Question>>,
}

impl Check {
    /// Its answer for `target`. A check that only its planner can answer never passes here.
    fn answer(&self, target: Target<'_>) -> Judgement {
        if let Some(judge) = self.judge {
            return judge(target);
        }
        match self.question(target) {
            Some(question) => question.evaluate(target.model, target.now),
            None => unknown("it was not checked"),
        }
    }

    /// The question that repeats it right before the change.
    pub(crate) fn question(&self, target: Target<'_>) -> Option<Question> {
        self.question?(target)
    }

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

/// A column that a row may leave out.
macro_rules! optional {
    () => {
        None
    };
    ($value:expr) => {
        Some($value)
    };
}

/// Generates a constant for each row, and the table of all checks.
macro_rules! checks {
    ($($(#[$doc:meta])* $name:ident $id:literal $severity:ident $(($advice:ident))? $title:literal
        $(, judge $judge:expr)? $(, asks $question:expr)?;)*) => {
        $($(#[$doc])* pub const $name: Check = Check {
            id: $id,
            title: $title,
            severity: Severity::$severity,
            advice: usual_step!($severity $($advice)?),
            judge: optional!($($judge)?),
            question: optional!($($question)?),
        };)*

        /// Every check there is.
        pub const ALL: &[Check] = &[$($name),*];
    };
}

checks! {
    /// No observation behind the plan is old or missing.
    FRESH "P1" Forbids(NOT_KNOWN) "the plan is based on current data", judge fresh::around;
    CAPABILITY "P2" Forbids(NOT_KNOWN) "version and metadata store are known", judge cluster::capability;
    PARTITION "P3" Forbids(MEND) "no member reports a partition", judge cluster::partition;
    ALARMS "P4" Forbids(MEND) "no memory or disk alarm on any member",
        asks |_| Some(Question::NoAlarms);
    /// Based on the report of the member that would stop.
    QUORUM "P5" Forbids(MEND) "no queue, stream or store loses its quorum",
        asks |target| Some(Question::not_quorum_critical(target.node));
    /// Based on the number of members.
    MAJORITY "P6" Forbids(MEND) "a majority of members keeps running", judge quorum::majority,
        asks |target| Some(target.others_unchanged());
    /// The blast radius names what only this member holds, and the tier requires a second confirmation.
    LOSSES "P7" Forbids(REPLICATE) "no queue has its only copy on the member", judge leaving::losses;
    MIRRORS "P8" Warns "queues with their leader on this node have synchronised mirrors",
        judge queues::mirrors_behind;
    CONNECTIONS "P9" Warns "connections on the member", judge balancers::connections;
    VIP "P10" Warns "the member's host does not hold the VIP", judge balancers::vip;
    BALANCERS "P11" Forbids(MEND) "every load balancer has another server for clients", judge balancers::spare,
        asks other_servers;
    /// Users, virtual hosts and policies survive elsewhere.
    BACKUP "P12" Forbids(MEND) "another member keeps the definitions, and a backup is saved",
        judge leaving::backup;
    /// Two nodes only talk to each other with the same cookie. If the files cannot be read, P16
    /// still tests it.
    COOKIE "P13" Forbids(CONNECT) "both hosts have the same Erlang cookie",
        judge |target| joining::between(target, joining::cookie);
    NAMES "P14" Forbids(CONNECT) "the two hosts resolve each other's names",
        judge |target| joining::between(target, joining::names);
    VERSIONS "P15" Forbids(INSTALL) "both run the same RabbitMQ series", judge joining::versions;
    PORTS "P84" Forbids(CONNECT) "the two hosts can reach each other's ports",
        judge |target| joining::between(target, joining::ports);
    /// Tests cookie, names and ports.
    HANDSHAKE "P16" Forbids(CONNECT) "the node's host can reach the member: name, ports and cookie are right",
        judge |target| joining::between(target, joining::handshake);
    /// Only a warning, because some member has to start first.
    COMPANY "P17" Warns "another member is running", judge cluster::company;
    NOTHING_ELSE "P19" Warns "no other member is in maintenance mode", judge cluster::nothing_else;
    /// Tested on the hosts, because no observation shows it.
    RIGHTS "P20" Forbids(GRANT) "sudo allows every command without a password";
    /// Tested too: a socket that gives statistics may still refuse commands.
    SOCKETS "P21" Warns "HAProxy accepts commands on its socket";
    HOLDINGS "P22" Forbids(CHECK_NODE) "the joining node holds less data than the cluster", judge joining::holdings;
    COPIES "P23" Forbids(MEND) "the definitions of the node and the cluster are backed up",
        judge |target| joining::between(target, joining::copies);
    /// Whether an empty disk would fix the node's boot failure.
    CURABLE "P24" Forbids(MEND) "an empty data directory would let the node boot", judge joining::curable;
    COOKIE_CAN_MOVE "P25" Forbids(CONNECT) "the cookie can be sent to the host encrypted",
        judge disk::cookie_can_move;
    /// No cluster depends on its data any more.
    STRANGER "P26" Forbids(CHECK_NODE) "the node is not a member of another cluster", judge leaving::stranger;
    /// Only data of this node is moved.
    DATA "P27" Forbids(MAKE_ROOM) "the node's data is in a plain directory of its own", judge disk::data_movable;
    /// A member whose data is missing starts blank and standalone, under a member's name.
    DATA_THERE "P28" Forbids(MAKE_ROOM) "the node's data is in its data directory", judge disk::data_there;
    /// A member that is forgotten while it is alive comes back as a non-member.
    DEATH "P29" Forbids(STOP_REST) "a member reported as not running is really down", judge leaving::death;
    DISC "P30" Forbids(ADD_DISC) "another disc member remains", judge leaving::disc;
    REPLICAS "P31" Forbids(MEND) "every quorum queue keeps a majority, and every stream a replica",
        judge leaving::replicas;
    /// Replicas whose data would be wiped while their group still counts on them.
    UNREPLICATED "P32" Forbids(REPLICATE) "the member has no quorum queue or stream replicas",
        judge leaving::unreplicated;
    /// By the replicas' own answers, in every virtual host.
    MAJORITY_ELSEWHERE "P123" Forbids(MEND) "a current majority exists without the replicas to replace";
    REPLICAS_MOVABLE "P124" Forbids(MAKE_ROOM) "the files of the member's replicas can be moved aside";
    REPLICAS_TO_BLAME "P125" Warns "damaged replicas keep the member from booting";
    /// If one member is already down, a second must not stop.
    WHOLE "P33" Forbids(MEND) "every member is running, and none is in maintenance mode",
        judge cluster::whole;
    DRAINABLE "P34" Warns "the load balancers can be drained before a member stops",
        judge balancers::drainable;
    LISTED "P35" Warns "all queues could be listed", judge queues::listed;
    /// A restarted mirror is empty, and by default stays empty until somebody synchronises it.
    MIRRORS_FOLLOW "P36" Forbids(CHANGE_POLICY) "mirrors synchronise automatically after a restart",
        judge queues::mirrors_follow;
    MAY_CHANGE_POLICIES "P37" Forbids(GRANT) "the user may change policies",
        judge |target| rule::rights(target, POLICYMAKERS);
    MAY_SYNCHRONISE "P38" Forbids(GRANT) "the user may synchronise mirrors",
        judge |target| rule::rights(target, ADMINISTRATORS);
    CONVERTIBLE "P99" Forbids(ASK_ADVICE) "the queues can be quorum queues, and their clients keep working";
    QUEUES_IDLE "P100" Forbids(STOP_CLIENTS) "no client uses the queues during the migration";
    COPY_FITS "P101" Forbids(MAKE_ROOM) "the disks have room for the copies";
    NEW_DEFAULTS "P102" Warns "no new default drops messages or refuses clients";
    ONE_RELEASE "P103" Forbids(INSTALL) "all members run the same series", judge upgrade::one_series;
    POLICY_RELEASE "P39" Forbids(CHANGE_POLICY) "this release accepts the policy";
    POLICY_PATTERN "P40" Forbids(CHANGE_POLICY) "the policy's pattern is valid and has no common mistakes";
    POLICY_CONFLICTS "P41" Forbids(CHANGE_POLICY) "no other policy of the same priority matches the same queues";
    POLICY_MIRRORS "P42" Warns "the policy's mirror settings suit the cluster";
    STARTABLE "P43" Warns "every member can be started";
    LAST_STOPPED "P44" Forbids(NOT_KNOWN) "rmqtop knows which member stopped last";
    SAME_STOP "P45" Warns "the local journal and the disks agree on the last stop";
    STARTS_FIRST "P46" Forbids(NOT_KNOWN) "rmqtop knows which member must start first";
    DISC_STOPPED_LAST "P47" Warns "a disc member stopped last";
    LAST_CAN_START "P48" Forbids(MEND) "the member that stops last can start the cluster";
    OUT_OF_REACH "P49" Forbids(MEND) "no unreachable member is running";
    ALL_DOWN "P50" Forbids(STOP_REST) "no member's Erlang VM is up";
    LOST_FOR_GOOD "P51" Warns "the lost member will not come back";
    SURVIVORS "P52" Forbids(MEND) "a majority of members survives";
    NO_MAJORITY "P53" Warns "the cluster has lost its majority for good";
    /// rmqtop cannot tell a host that is off from one behind a cut network; `--fenced` is the operator's word.
    HOSTS_FENCED "P115" Warns "the lost hosts stay off";
    STREAMS_KEPT "P117" Forbids(KEEP_STREAMS) "every stream keeps a replica";
    CAN_FORCE "P116" Warns "this release can force a quorum queue without a majority";
    QUEUE_THERE "P54" Forbids(OTHER_QUEUE) "the queue exists";
    QUEUE_FREE "P55" Forbids(STOP_CLIENTS) "the queue is not exclusive to a connection";
    QUEUE_SERVED "P56" Warns "the queue can be used";
    QUEUE_PURGEABLE "P57" Forbids(OTHER_QUEUE) "this queue type allows removing messages";
    QUEUE_EMPTY "P58" Forbids(EMPTY_QUEUE) "the queue has no messages";
    QUEUE_UNUSED "P59" Forbids(STOP_CLIENTS) "the queue has no consumers";
    QUEUE_TARGET "P60" Forbids(OTHER_QUEUE) "the target queue exists and is not exclusive";
    /// A full queue drops its oldest messages, or refuses new ones; a short TTL drops them too.
    QUEUE_ROOM "P61" Forbids(CHANGE_POLICY) "the receiving queues have room for the messages, and keep them";
    /// Another policy takes over, a limit is lowered, or dead letters lose their route.
    NO_SIDE_LOSS "P93" Forbids(CONSUME) "no message is dropped as a side effect";
    /// Follows from what the steps disrupt, whichever runbook they belong to.
    NO_DISRUPTION_LOSS "P104" Forbids(CONSUME) "waiting messages survive the disconnects and stops";
    /// Shown only with `--accept-loss`; the plan is then confirmed like one that destroys data.
    LOSS_ACCEPTED "P94" Warns "--accept-loss is not set";
    /// A subscription would wait behind the active consumer, and a quorum queue allows no other fetch.
    QUEUE_FETCHABLE "P95" Forbids(STOP_CLIENTS) "no single active consumer blocks access to the messages";
    /// Up to 4.2 a look at a quorum queue counts as a delivery. Only a copy saves a message that has none
    /// left.
    QUEUE_TAKES_COPIES "P91" Forbids(CHANGE_POLICY) "a message at its delivery limit can be replaced by a copy";
    /// A message whose copy is blocked returns to its queue, and that may be its last delivery.
    PUBLISHING "P92" Forbids(MEND) "no alarm blocks publishers";
    CONNECTION_THERE "P62" Forbids(OTHER_CONNECTIONS) "the connections are open";
    /// HAProxy and keepalived check their files themselves.
    CONFIG_FITS "P63" Forbids(CORRECT_FILE) "the program accepts its configuration";
    /// Another load balancer serves in the meantime.
    FRONT_SPARE "P64" Forbids(MEND) "clients are still served during the change";
    FRONT_SERVES "P69" Forbids(MEND) "HAProxy works on the host that takes the VIP";
    VIP_READY "P70" Forbids(MEND) "another host can take the VIP";
    /// By the forecast of the steps. Shown only if it fails.
    PATH_OPEN "P144" Forbids(MEND) "clients can connect after every step";
    /// Shown only if it fails.
    COORDINATOR_KEPT "P146" Forbids(MEND) "the other members have the stream coordinator";
    /// By greeting its ports. Shown only if it fails.
    STANDBY_SERVES "P170" Forbids(MEND) "the host that takes the VIP answers on every port that clients use";
    /// For a resume. Shown only if it fails.
    NEXT_STEP "P145" Warns "the conditions of the next step hold";
    SERVERS_SETTABLE "P65" Forbids(GRANT) "every running load balancer accepts commands";
    NO_STRANGER "P66" Forbids(CHECK_NODE) "the server is a member of this cluster";
    TAKEN_OVER "P81" Warns "the VRRP settings let another host take the VIP";
    /// Shown only if it fails.
    MANAGED "P90" Forbids(USE_SERVICE) "the programs run as their services";
    /// Tested, because no observation shows it.
    CLIENTS_ARRIVE "P82" Forbids(OTHER_MACHINE) "this machine can reach a broker through the VIP";
    PROGRAMS "P96" Forbids(INSTALL) "the hosts have the programs that the plan runs";
    CERTIFICATE_FITS "P131" Forbids(RENEW) "each certificate file is valid now, and matches its key";
    SHAKES_HANDS "P132" Warns "a TLS handshake can verify each reload";
    SELINUX "P97" Forbids(CORRECT_FILE) "SELinux allows what the new configuration does";
    /// Otherwise the host comes back without them.
    STARTS_AGAIN "P83" Forbids(USE_SERVICE) "the host's services start again after a reboot";
    FILE_PLACE "P72" Forbids(CORRECT_FILE) "rmqtop can add its section to every file";
    FILE_SO "P73" Warns "every file is already up to date";
    INSTALLED "P79" Forbids(INSTALL) "every program is installed, and the brokers run the same series";
    BLANK "P80" Forbids(CHECK_NODE) "every joining node is blank";
    /// Otherwise both would take the VIP.
    VRRP_AGREED "P78" Forbids(CONNECT) "the VIP hosts receive each other's VRRP adverts";
    CLIENTS_COUNTED "P71" Forbids(NOT_KNOWN) "every member reports its connection count";
    ALARM_THERE "P67" Forbids(OTHER_ALARM) "the node has this alarm";
    UPGRADE_WAY "P75" Warns "there is a supported upgrade path to that release";
    FLAGS_ENABLED "P76" Warns "every stable feature flag is enabled";
    KEPT_BY_UPGRADE "P77" Warns "the newer release supports every feature in use";
    SETTINGS_ACCEPTED "P140" Forbids(CHANGE_SETTINGS) "the newer release accepts the members' settings";
    SETTINGS_EFFECTIVE "P141" Warns "the members' settings keep their effect";
    PLUGINS_BUNDLED "P142" Warns "the newer release has every enabled plugin";
    PEERS_VERIFIED "P143" Forbids(CHANGE_SETTINGS) "the broker's own TLS connections survive the newer Erlang";
    SIDES_MEET "P74" Forbids(MEND) "the sides of the partition can reach each other again";
    FIREWALLS "P86" Forbids(CONNECT) "the firewalls let the cluster's traffic in";
    CLOCKS "P85" Warns "the hosts' clocks agree";
    LIMIT_SAFE "P68" Forbids(OTHER_ALARM) "the new limit clears the alarm and leaves a reserve";
    /// The broker reserves these requests for the tag `administrator`.
    MAY_ADMINISTER "P98" Forbids(GRANT) "the user is an administrator", judge |target| rule::rights(target, ADMINISTRATORS);
    /// Shown only if it fails, like the next three.
    MAY_MONITOR "P105" Forbids(GRANT) "the user may see the whole cluster", judge |target| rule::rights(target, WATCHERS);
    HOST_ACCESS "P106" Forbids(GRANT) "the configuration gives the access that the runbook needs";
    VHOST_THERE "P107" Forbids(OTHER_QUEUE) "the virtual host exists";
    /// Known only for an administrator. For others the broker decides when the step is sent.
    PERMITTED "P108" Forbids(GRANT) "the user has the permissions in the virtual host";
    /// Tested on the hosts, and shown only if they cannot be. A run then needs no host.
    HOSTS_LOCKED "P109" Warns "the hosts can be locked";
    /// Follows from what the steps start or stop. Shown only if it fails; it only warns if the member is down already.
    BOOT_HARMLESS "P160" Forbids(CORRECT_FILE) "what a start imports or changes drops no message";
    /// Follows from what the steps stop. It only warns if the plan does not start the program again.
    CAN_START "P110" Forbids(CORRECT_FILE) "what is stopped can start again";
}

/// P1 if every member is changed.
pub(crate) const FRESH_EVERYWHERE: Check = Check {
    judge: Some(fresh::everywhere),
    ..FRESH
};

/// What must hold before a running member is stopped, besides agreement among the members.
pub(crate) const STOPPING: [&Check; 8] = [
    &ALARMS,
    &QUORUM,
    &MAJORITY,
    &MIRRORS,
    &CONNECTIONS,
    &VIP,
    &BALANCERS,
    &NOTHING_ELSE,
];

/// `None` if no load balancer can be asked.
fn other_servers(target: Target<'_>) -> Option<Question> {
    let balancers = target.asked_balancers();
    (!balancers.is_empty()).then(|| Question::other_servers(target.node, balancers))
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

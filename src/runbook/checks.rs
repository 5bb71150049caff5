//! Owns what is asked before a plan is offered: one table of all checks. Each shows its evidence. An
//! unknown result never counts as a pass.

mod made;

pub use made::Checks;
pub(in crate::runbook) use made::NOT_RUNNING;

use super::answer::{Answer, unknown};
use super::judge::{balancers, cluster, disk, fresh, joining, leaving, queues, rule};
use super::plan::{Preflight, Verdict};
use super::question::Question;
use super::target::Target;
use crate::invocation::api::{ADMINISTRATORS, POLICYMAKERS};

/// A question that is asked before a plan is offered.
#[derive(Debug, Clone, Copy)]
pub struct Check {
    /// `P1` to `P19` are those of the operations reference.
    pub id: &'static str,
    /// What is checked, as a statement.
    pub title: &'static str,
    /// What happens if it does not hold, or is not known.
    pub severity: Severity,
    judge: fn(Target<'_>) -> Answer,
}

impl Check {
    /// The same, but it only warns.
    pub(super) fn advising(self) -> Self {
        let severity = Severity::Warns;
        Self { severity, ..self }
    }

    /// What a plan says of the check once it is made.
    pub fn came_to(&self, verdict: Verdict, evidence: Vec<String>) -> Preflight {
        Preflight {
            id: self.id.to_owned(),
            title: self.title.to_owned(),
            verdict,
            evidence,
        }
    }
}

/// What a check does where it does not hold, or where that is not known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Severity {
    /// The plan is refused.
    Forbids,
    /// The operator is warned.
    Warns,
}

/// Makes a constant of each row, and the table of them all.
macro_rules! checks {
    ($($(#[$doc:meta])* $name:ident $id:literal $severity:ident $title:literal => $judge:expr;)*) => {
        $($(#[$doc])* pub const $name: Check = Check {
            id: $id,
            title: $title,
            severity: Severity::$severity,
            judge: $judge,
        };)*

        /// Every check there is.
        pub const ALL: &[Check] = &[$($name),*];
    };
}

checks! {
    /// No observation behind the plan is old or missing.
    FRESH "P1" Forbids "the observations behind the plan are current" => fresh::around;
    CAPABILITY "P2" Forbids "version and metadata store are known" => cluster::capability;
    PARTITION "P3" Forbids "no member reports a partition" => cluster::partition;
    ALARMS "P4" Forbids "no memory or disk alarm on any member"
        => |target| cluster::no_alarms(target.model, target.now);
    /// As reported by the member that would stop.
    QUORUM "P5" Forbids "no queue, stream or store loses its quorum"
        => |target| cluster::not_critical(target.model, target.node, target.now);
    /// By the number of members.
    MAJORITY "P6" Forbids "a majority of members keeps running" => cluster::majority;
    /// The blast radius names what only this member holds, and the tier asks twice.
    LOSSES "P7" Forbids "no queue has its only copy on the member" => leaving::losses;
    MIRRORS "P8" Warns "mirrors of the queues led here are synchronised" => queues::mirrors_behind;
    CONNECTIONS "P9" Warns "connections on the member" => balancers::connections;
    VIP "P10" Warns "the member's host does not hold the VIP" => balancers::vip;
    BALANCERS "P11" Forbids "every load balancer has another server for clients"
        => |Target { model, node, now, .. }| {
            let on: Vec<_> = model.inventory.balancers().map(|(host, _)| host.name.clone()).collect();
            balancers::others(model, node, &on, now)
        };
    /// Users, virtual hosts and policies survive elsewhere.
    BACKUP "P12" Forbids "the definitions are kept by another member, and copied"
        => leaving::backup;
    /// Two nodes only talk to each other with the same cookie. If the files cannot be read, P16
    /// still tests it.
    COOKIE "P13" Forbids "both hosts have the same Erlang cookie"
        => |target| joining::between(target, joining::cookie);
    NAMES "P14" Forbids "both hosts find each other by name"
        => |target| joining::between(target, joining::names);
    VERSIONS "P15" Forbids "both run the same RabbitMQ series" => joining::versions;
    PORTS "P84" Forbids "both hosts reach each other's ports"
        => |target| joining::between(target, joining::ports);
    /// Tests cookie, names and ports.
    HANDSHAKE "P16" Forbids "its host reaches the member: name, ports and cookie are right"
        => |target| joining::between(target, joining::handshake);
    /// The first one has to start, too.
    COMPANY "P17" Warns "another member is running" => cluster::company;
    NOTHING_ELSE "P19" Warns "no other member is in maintenance mode" => cluster::nothing_else;
    /// Tested on the hosts, because no observation shows it.
    RIGHTS "P20" Forbids "sudo allows every command without a password" => by_runbook;
    /// Tested too: a socket that gives statistics may still refuse commands.
    SOCKETS "P21" Warns "HAProxy takes commands over its socket" => by_runbook;
    HOLDINGS "P22" Forbids "the node that joins holds less than the cluster" => joining::holdings;
    COPIES "P23" Forbids "the definitions of both are copied"
        => |target| joining::between(target, joining::copies);
    /// Whether an empty disk removes what keeps the node from booting.
    CURABLE "P24" Forbids "it would boot with an empty disk" => joining::curable;
    COOKIE_CAN_MOVE "P25" Forbids "the cookie can be encrypted on its way to the host"
        => disk::cookie_can_move;
    /// No cluster depends on its data any more.
    STRANGER "P26" Forbids "it is not a member of another cluster" => leaving::stranger;
    /// Only data of this node is moved.
    DATA "P27" Forbids "its data is a plain directory of its own" => disk::data_movable;
    /// A member whose data is not in its place starts blank, alone, under the name of a member.
    DATA_THERE "P28" Forbids "its data is in its data directory" => disk::data_there;
    /// A member that is forgotten while it is alive returns as a stranger.
    DEATH "P29" Forbids "a member that is not running is really down" => leaving::death;
    DISC "P30" Forbids "another disc member remains" => leaving::disc;
    REPLICAS "P31" Forbids "every quorum queue keeps a majority of its other replicas, every stream one"
        => leaving::replicas;
    /// Replicas whose data would be wiped while their group still counts on them.
    UNREPLICATED "P32" Forbids "no replica of a quorum queue or stream is on the member"
        => leaving::unreplicated;
    /// With one member away already, another would be one too many.
    WHOLE "P33" Forbids "the cluster is whole: every member runs, and none is in maintenance mode"
        => cluster::whole;
    TOLD "P34" Warns "the load balancers can be drained before a member stops" => balancers::told;
    LISTED "P35" Warns "all queues could be listed" => queues::listed;
    /// A mirror that was away is empty, and by default stays so until it is told to synchronise.
    MIRRORS_FOLLOW "P36" Forbids "mirrors synchronise by themselves after a restart"
        => queues::mirrors_follow;
    MAY_CHANGE_POLICIES "P37" Forbids "the user may change policies"
        => |target| rule::rights(target, POLICYMAKERS);
    MAY_SYNCHRONISE "P38" Forbids "the user may synchronise mirrors"
        => |target| rule::rights(target, ADMINISTRATORS);
    POLICY_RELEASE "P39" Forbids "this release accepts the policy" => by_runbook;
    POLICY_PATTERN "P40" Forbids "its pattern matches what it should" => by_runbook;
    POLICY_CONFLICTS "P41" Forbids "no other policy of the same priority matches the same queues"
        => by_runbook;
    POLICY_MIRRORS "P42" Warns "its mirrors suit the cluster" => by_runbook;
    STARTABLE "P43" Warns "every member can be started" => by_runbook;
    LAST_STOPPED "P44" Forbids "it is known which member stopped last" => by_runbook;
    SAME_STOP "P45" Warns "the journal of this machine records the same stop" => by_runbook;
    STARTS_FIRST "P46" Forbids "it is known which member must start first" => by_runbook;
    DISC_STOPPED_LAST "P47" Warns "a disc member stopped last" => by_runbook;
    LAST_CAN_START "P48" Forbids "the member that stops last can start the cluster" => by_runbook;
    OUT_OF_REACH "P49" Forbids "a member out of reach is not running" => by_runbook;
    ALL_DOWN "P50" Forbids "no Erlang VM of any member is up" => by_runbook;
    LOST_FOR_GOOD "P51" Warns "the lost member is lost for good" => by_runbook;
    SURVIVORS "P52" Forbids "a majority of members survives" => by_runbook;
    NO_MAJORITY "P53" Warns "no majority of members will ever run again" => by_runbook;
    QUEUE_THERE "P54" Forbids "the queue exists" => by_runbook;
    QUEUE_FREE "P55" Forbids "the queue is not exclusive to a connection" => by_runbook;
    QUEUE_SERVED "P56" Warns "the queue can be used" => by_runbook;
    QUEUE_PURGEABLE "P57" Forbids "messages can be taken out of a queue of its type" => by_runbook;
    QUEUE_EMPTY "P58" Forbids "the queue has no messages" => by_runbook;
    QUEUE_UNUSED "P59" Forbids "the queue has no consumers" => by_runbook;
    QUEUE_TARGET "P60" Forbids "the other queue exists, and is not exclusive" => by_runbook;
    /// A full queue drops its oldest messages, or refuses new ones.
    QUEUE_ROOM "P61" Forbids "the other queue has room for them" => by_runbook;
    CONNECTION_THERE "P62" Forbids "the connections are open" => by_runbook;
    /// HAProxy and keepalived check their files themselves.
    CONFIG_FITS "P63" Forbids "the program accepts its configuration" => by_runbook;
    /// What serves meanwhile.
    FRONT_SPARE "P64" Forbids "clients are still served meanwhile" => by_runbook;
    FRONT_SERVES "P69" Forbids "HAProxy works on the host that takes the VIP" => by_runbook;
    VIP_READY "P70" Forbids "another host can take the VIP" => by_runbook;
    SERVERS_TOLD "P65" Forbids "every running load balancer takes commands" => by_runbook;
    NO_STRANGER "P66" Forbids "the server is a member of this cluster" => by_runbook;
    TAKEN_OVER "P81" Warns "by the rules of VRRP another host takes the VIP" => by_runbook;
    /// Tested, because no observation shows it.
    CLIENTS_ARRIVE "P82" Forbids "clients reach a broker through the VIP from here" => by_runbook;
    /// Else the host comes back without it.
    STARTS_AGAIN "P83" Forbids "whatever runs on a host starts again after a reboot" => by_runbook;
    FILE_PLACE "P72" Forbids "every file has a place for what rmqtop writes" => by_runbook;
    FILE_SO "P73" Warns "every file already says what it should" => by_runbook;
    INSTALLED "P79" Forbids "every program is installed, and the brokers are of one series"
        => by_runbook;
    BLANK "P80" Forbids "a node that joins holds nothing" => by_runbook;
    /// Else both would take the VIP.
    VRRP_AGREED "P78" Forbids "the hosts of the VIP get each other's VRRP adverts" => by_runbook;
    CLIENTS_COUNTED "P71" Forbids "every member says how many clients it has" => by_runbook;
    ALARM_THERE "P67" Forbids "the node has this alarm" => by_runbook;
    UPGRADE_WAY "P75" Warns "there is a supported upgrade path to that release" => by_runbook;
    FLAGS_ENABLED "P76" Warns "every stable feature flag is enabled" => by_runbook;
    KEPT_BY_UPGRADE "P77" Warns "the newer release still has what is in use" => by_runbook;
    SIDES_MEET "P74" Forbids "the sides of the partition reach each other again" => by_runbook;
    CLOCKS "P85" Warns "the clocks of the hosts agree" => by_runbook;
    LIMIT_SAFE "P68" Forbids "the new limit ends the alarm and leaves a reserve" => by_runbook;
}

/// P1 if every member is changed.
pub(super) const FRESH_EVERYWHERE: Check = Check {
    judge: fresh::everywhere,
    ..FRESH
};

/// The question that asks a check again, if it can change meanwhile.
type Again = fn(Target<'_>) -> Option<Question>;

/// What must hold before a running member is stopped, besides agreement among the members. Minutes
/// may pass between the plan and its confirmation: what can change meanwhile is asked again right
/// before the act, by the question beside it.
pub(super) const STOPPING: [(&Check, Again); 8] = [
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
fn by_runbook(_: Target<'_>) -> Answer {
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

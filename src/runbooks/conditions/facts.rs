//! Works out which facts a plan still lacks, from its runbook's requirements and from what is known so
//! far. The engine fetches them; nothing here names a runbook.

use super::rights;
use crate::action::{Action, Harm};
use crate::advice::names;
use crate::plan::target::Asked;
use crate::spec::{Ask, Group};
use rmqtop_forecast::migration::readiness;
use rmqtop_forecast::outage::impact::is_unplaced;
use rmqtop_model::QueueName;
use rmqtop_model::queues::is_stopped;
use rmqtop_model::{
    Demand, IntoTree, Model, Moment, NodeState, QueueRow, RunId, Scope, Shown, SourceKind, Subject,
    VhostName,
};
use strum::IntoEnumIterator;

/// Something that a plan must know.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fact {
    /// The members' release and state, where those decide what else is asked.
    Members,
    Source(SourceKind),
    /// One queue, one virtual host, or one list of resources.
    Details(Subject),
    Journal(Recollection),
    /// The saved definitions that this text names.
    Export {
        from: Shown,
        vhost: Option<String>,
    },
    /// What only a member can tell a migration, with the queues of this virtual host.
    Declarations(Option<VhostName>),
    /// The migration of a run, from its journal here or on the hosts.
    Migration(RunId),
    /// Whether a file of this name can be created on this machine.
    NewFile(String),
    /// What this export of messages has.
    MessageFile(String),
    /// The virtual host that gets messages, with these of its queues, on another cluster or on this one.
    Target {
        cluster: Option<String>,
        vhost: VhostName,
        queues: Vec<QueueName>,
    },
    /// Statistics that the broker took after the operator asked: a queue that looks empty may have
    /// filled just before.
    NewStatistics,
}

/// What the journals of this machine say about earlier runs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Recollection {
    LastStop,
    TakenOut,
    Drained,
    ReplacedBy(RunId),
}

/// The order of gathering. Slow queries come before the regular ones, whose answers would be stale by
/// the time they finish.
const STAGES: [fn(Asked<'_>) -> Vec<Fact>; 10] = [
    |asked| Vec::from_iter(asks_by_members(asked.action).then_some(Fact::Members)),
    |Asked { action, model, now }| {
        sources(
            also_asks(action, model, now)
                .into_iter()
                .filter(|kind| kind.is_costly() || kind.is_listing()),
        )
    },
    |Asked { action, model, now }| {
        let queues = reads_queues(action).then_some(SourceKind::Queues);
        let regular =
            SourceKind::iter().filter(|kind| is_regular(*kind) && matters_to(action, *kind));
        sources(regular.chain(queues).chain(also_asks(action, model, now)))
    },
    |asked| {
        let subjects = (asked.action.requirements().looks_into)(asked.action);
        let details = subjects.into_iter().map(Fact::Details);
        details.chain(recollections(asked.action)).collect()
    },
    for_new_streams,
    for_diagnosis,
    rights::follow_ups,
    names::follow_ups,
    |asked| (asked.action.requirements().follow_ups)(asked),
    |asked| {
        let counts = asked.model.needs_sweep() && counts_messages(asked.action);
        sources(counts.then_some(SourceKind::Depths))
    },
];

/// The facts to fetch next, together; none if the plan can be made.
pub fn missing(asked: Asked<'_>, is_known: impl Fn(&Fact) -> bool) -> Vec<Fact> {
    // Nothing else would change that refusal.
    if rights::check(asked).is_err() {
        return Vec::new();
    }
    let mut stages = STAGES.iter().map(|stage| {
        let mut facts = stage(asked);
        facts.retain(|it| !is_known(it));
        facts
    });
    stages.find(|it| !it.is_empty()).unwrap_or_default()
}

/// Whether every plan polls this source.
pub fn is_regular(kind: SourceKind) -> bool {
    let spec = kind.spec();
    let is_polled = matches!(spec.demand, Demand::Always | Demand::Plans);
    kind == SourceKind::User || (is_polled && spec.scope != Scope::Client && !kind.is_listing())
}

/// The virtual host of an action that only sends requests, and touches nothing outside it.
pub fn only_vhost(action: &Action) -> Option<&VhostName> {
    let is_confined = !action.requirements().runs_commands()
        && matches!(
            action.spec().group,
            Group::Queues | Group::Policies | Group::Routes
        );
    action
        .vhost()
        .filter(|_| is_confined || matches!(action, Action::RunUndo(_)))
}

/// The only virtual host whose queues a plan of `action` lists. A name that is not found is looked for in all.
pub fn listed_vhost(action: &Action) -> Option<&VhostName> {
    only_vhost(action).filter(|_| reads_queues(action) || action.queue_pattern().is_some())
}

/// Whether a regular source bears on `action`. Nothing inside one virtual host stops a member or steers clients.
fn matters_to(action: &Action, kind: SourceKind) -> bool {
    let is_for_members = matches!(
        kind,
        SourceKind::QuorumCritical | SourceKind::StatsAdmin | SourceKind::Keepalived
    );
    !is_for_members || only_vhost(action).is_none()
}

/// The sources over SSH that decide nothing about what else a plan of `action` asks. They are read beside the
/// rest, because an SSH login takes many round trips.
pub fn background(action: &Action) -> Vec<SourceKind> {
    let mut kinds = vec![SourceKind::Services, SourceKind::Vip, SourceKind::Haproxy];
    kinds.extend(asks(action, Ask::Of(SourceKind::Settings)).then_some(SourceKind::Settings));
    kinds.retain(|_| !action.requirements().runs_commands());
    kinds
}

/// Whether `action` works on members, and depends on where the queues are.
pub fn takes_members_out(action: &Action) -> bool {
    action.requirements().runs_commands() && reads_queues(action) && action.vhost().is_none()
}

/// Up to 3.10, only its statistics name the replicas of a stream, and a new one has none yet.
fn for_new_streams(Asked { action, model, now }: Asked<'_>) -> Vec<Fact> {
    let is_new = |row: &QueueRow| {
        let runs = |node| model.node(node, now).state == NodeState::Running;
        is_unplaced(row) && !is_stopped(row) && row.leader.as_ref().is_some_and(runs)
    };
    let is_due = takes_members_out(action) && model.queue_rows(now).0.iter().any(is_new);
    Vec::from_iter(is_due.then_some(Fact::NewStatistics))
}

/// Why a member keeps failing decides what may be done with it, and what a refusal advises.
fn for_diagnosis(Asked { action, model, now }: Asked<'_>) -> Vec<Fact> {
    let mut nodes = model.nodes(now).into_iter();
    let is_due =
        action.requirements().runs_commands() && nodes.any(|it| it.state == NodeState::Restarting);
    let kinds = [SourceKind::StartFailure, SourceKind::Settings];
    sources(kinds.into_iter().filter(|_| is_due))
}

fn sources(kinds: impl IntoIterator<Item = SourceKind>) -> Vec<Fact> {
    kinds.into_iter().map(Fact::Source).collect()
}

fn recollections(action: &Action) -> impl Iterator<Item = Fact> {
    let asked = [
        (Ask::Of(SourceKind::NodeFiles), Recollection::LastStop),
        (Ask::TakenOut, Recollection::TakenOut),
        (Ask::Drained, Recollection::Drained),
    ];
    let asked = asked.into_iter().filter(|(ask, _)| asks(action, *ask));
    let undone = action.undoes().cloned().map(Recollection::ReplacedBy);
    asked.map(|(_, it)| it).chain(undone).map(Fact::Journal)
}

fn asks(action: &Action, ask: Ask) -> bool {
    action.requirements().asks.contains(&ask)
}

/// The virtual host of the action, or else each one that has queues.
pub(crate) fn whole_vhosts(asked: Asked<'_>) -> Vec<Fact> {
    let named = asked.action.vhost().map(|it| [it].into_set());
    let vhosts = named.or_else(|| readiness::vhosts_with_queues(asked.model));
    let vhosts = vhosts.into_iter().flatten().cloned();
    vhosts.map(Subject::Vhost).map(Fact::Details).collect()
}

/// Whether the queries for a plan of `action` depend on the members, which are then polled first: for
/// their release, and for whether the target has closed its own API.
pub fn asks_by_members(action: &Action) -> bool {
    asks(action, Ask::Maintenance) || asks(action, Ask::ClosedApi)
}

/// Whether a plan of `action` may depend on the list of all queues.
pub fn reads_queues(action: &Action) -> bool {
    asks(action, Ask::Queues)
}

/// Whether a plan of `action` says how many messages are lost, however many queues there are.
pub fn counts_messages(action: &Action) -> bool {
    let destroys = action.harm() == Harm::Loss && reads_queues(action);
    destroys || asks(action, Ask::Messages)
}

/// The extra sources that a plan of `action` needs beyond regular polling, given the cluster in `known`.
pub fn also_asks(action: &Action, known: &Model, now: Moment) -> Vec<SourceKind> {
    let api_tells = known.capability(now).reports_draining() == Some(true);
    let has_closed_api = || {
        let node = action.node()?;
        let host = known.inventory.host_of(node)?;
        let runs = known.node(node, now).state == NodeState::Running;
        Some(runs && known.refuses_api(&host.name))
    };
    let source = |ask: &Ask| match ask {
        Ask::Of(kind) => Some(*kind),
        Ask::Queues | Ask::Messages | Ask::TakenOut | Ask::Drained | Ask::Mirrors => None,
        Ask::Maintenance => (!api_tells).then_some(SourceKind::NodeStatus),
        Ask::ClosedApi => {
            let is_open_question = !api_tells && has_closed_api() == Some(true);
            let may_be_blank = action
                .node()
                .is_some_and(|it| known.node(it, now).known.may_be_blank());
            (is_open_question || may_be_blank).then_some(SourceKind::NodeStatus)
        }
    };
    let requirements = action.requirements();
    // haproxy.cfg shows whether `lb-deploy` has added a socket.
    let steers = requirements.runs_commands() && action.spec().group != Group::Replicas;
    let mut balancers = known.inventory.balancers();
    let lacks_socket = balancers.any(|(_, it)| it.socket.is_none());
    let files = (steers && lacks_socket).then_some(SourceKind::ConfigFiles);
    let asked = requirements.asks.iter().filter_map(source);
    asked.chain(files).collect()
}

//! Owns everything that is known about the cluster: the declared inventory and the readings of
//! every source. Observations enter through `Model::apply`; callers set what no source reports, such
//! as facts from the journal, in its public fields. Pure: no I/O, no clock, no drawing.

use crate::clients::connections::Route;
use crate::clients::identity::Directory;
use crate::cluster::broker::{BrokerReport, Listener, PolicyView, ViewScope};
use crate::cluster::expected::Expected;
use crate::cluster::node::memo::Memo;
use crate::cluster::node::{Disagreement, NodeState};
use crate::cluster::refused_logins::Refusals;
use crate::cluster::run_facts::RunFact;
use crate::cluster::shutdown::{NodeFiles, StopRecord};
use crate::definitions::SavedDefinitions;
use crate::definitions::resource::{self, Resource};
use crate::haproxy::counters::CounterHistory;
use crate::haproxy::file_facts::FileFacts;
use crate::haproxy::stats::BalancerReport;
use crate::hosts::config_files::Replaced;
use crate::hosts::services::{AddressReport, Restarts, ServiceReport};
use crate::inventory::{Access, HostEntry, Inventory};
use crate::messages::export::{CopyFolder, ExportSummary};
use crate::metrics::trend::Trend;
use crate::mode::Restrictions;
use crate::moment::Moment;
use crate::name::{HaproxyName, HostName, NodeName, RunId, VhostName};
use crate::queues::declarations::Declarations;
use crate::queues::migration::PastMigration;
use crate::readings::observation::{FailureKind, Observation, SourceId, SourceKey};
use crate::readings::reading::{ByHost, NOT_ASKED, Reading};
use crate::readings::slots::Readings;
use crate::readings::source::{Payload, SourceKind};
use crate::readings::source_status::SourceStatus;
use crate::readings::spec::Demand;
use crate::subject::Subject;
use crate::text::Shown;
use crate::text::aim::Aim;
use crate::text::withheld::Withheld;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::ops::{Deref, DerefMut};
use std::time::Duration;

/// Everything known about the cluster. The sources' readings appear as the model's own fields:
/// `model.brokers`.
#[derive(Debug, Clone, Default)]
pub struct Model {
    /// The configured hosts and addresses.
    pub inventory: Inventory,
    pub(crate) readings: Box<Readings>,
    pub(crate) memo: Memo,
    /// The latest stop of the whole cluster in the journal of this machine, if a plan asked for it.
    pub remembered: Option<StopRecord>,
    /// The listeners of each member when it was last listed, kept even after it has stopped.
    pub listeners: BTreeMap<NodeName, Vec<Listener>>,
    /// Servers that a run last took out, from the local journal if a plan requested them: load balancer,
    /// backend, server.
    pub taken_out: BTreeSet<(HostName, HaproxyName, HaproxyName)>,
    /// The servers that a run drained and did not restore, from the local journal if a plan requested them.
    pub drained: BTreeSet<(HostName, HaproxyName, HaproxyName)>,
    /// The files that a run replaced, from the local journal if a plan requested them.
    pub replaced: Vec<Replaced>,
    /// Why a HAProxy accepts no commands from us, by its host, if that was tried.
    pub socket_faults: BTreeMap<HostName, String>,
    /// How often each host's broker was restarted while rmqtop was watching.
    pub restarts: BTreeMap<HostName, Restarts>,
    /// The state of every source.
    pub sources: BTreeMap<SourceKey, SourceStatus>,
    /// Members whose running state the nodes disagree about, and since when.
    pub disagreements: BTreeMap<NodeName, Disagreement>,
    /// Whether each member runs, and when that changed; `None` if it never did.
    pub presence: BTreeMap<NodeName, (bool, Option<Moment>)>,
    /// Since when each running member has been seen without statistics.
    pub without_statistics: BTreeMap<NodeName, Moment>,
    /// The last known holders of each VIP, and when they changed; `None` if they never did.
    pub holders: BTreeMap<IpAddr, (Vec<HostName>, Option<Moment>)>,
    /// What each member had left of its disk and its file descriptors in the last minutes.
    pub trends: BTreeMap<NodeName, Trend>,
    /// How many of the listed connections bypass the load balancers.
    pub direct_connections: usize,
    /// What a run on this machine disturbs on purpose.
    pub expected: Expected,
    /// The runs that have changed the cluster, of any operator.
    pub runs: std::sync::Arc<[RunFact]>,
    /// How many logins each host's node refused in the last minutes.
    pub refusals: BTreeMap<HostName, Refusals>,
    /// While an alarm lasts: each load balancer's count of aborted connections when it began.
    pub aborted_before_alarm: BTreeMap<HostName, u64>,
    /// The slowest recent answer of the sources for which all members work.
    pub(crate) slowest: BTreeMap<SourceKind, (Duration, Moment)>,
    /// The latest time at which no member is known to have had an alarm.
    pub(crate) alarm_free_at: Option<Moment>,
    /// When a host last answered after all had been silent.
    pub(crate) reconnected_at: Option<Moment>,
    /// What the configuration files mean for clients.
    pub(crate) file_facts: FileFacts,
    /// How each load balancer's counters rose in the last minutes.
    pub counter_history: BTreeMap<HostName, CounterHistory>,
    /// The definitions that a plan restores, or why they cannot be read.
    pub saved_definitions: Option<Result<SavedDefinitions, String>>,
    /// What a member said for a plan that migrates queues, or why none did.
    pub declarations: Option<Result<Declarations, String>>,
    /// The migrations that a plan undoes or finishes, or why their journals cannot be used.
    pub migrations: BTreeMap<RunId, Result<PastMigration, String>>,
    /// The absolute path of the file that a plan creates, or why it cannot.
    pub new_file: Option<Result<String, String>>,
    /// Where the console may propose to save messages; `None` if they cannot be fetched from here.
    pub copy_folder: Option<CopyFolder>,
    /// The export that a plan imports, or what is wrong with it.
    pub message_file: Option<Result<ExportSummary, String>>,
    /// The body or the password that a plan sends, or why its file cannot be read.
    pub input_file: Option<Result<Withheld<Vec<u8>>, String>>,
    /// The cluster to which a plan sends messages, as read for their virtual host; or why it gets none.
    pub target: Option<Result<Box<Model>, String>>,
    /// The names of the other clusters in the configuration, for a form to offer.
    pub other_clusters: Vec<String>,
    /// What the configuration forbids beyond its inventory.
    pub restrictions: Restrictions,
    /// The canary's user and virtual host, if it is configured to send messages.
    pub canary_login: Option<(Shown, VhostName)>,
    /// How the commands in advice name this cluster.
    pub aim: Aim,
    /// Who is behind each listed connection.
    pub directory: std::sync::Arc<Directory>,
}

impl Deref for Model {
    type Target = Readings;

    fn deref(&self) -> &Readings {
        &self.readings
    }
}

impl DerefMut for Model {
    fn deref_mut(&mut self) -> &mut Readings {
        &mut self.readings
    }
}

/// A program that accepts connections but does not answer for this long is hanging.
pub const HUNG: Duration = Duration::from_secs(10);

/// How old a reading of this kind may be and still count as current.
pub fn freshness_limit(kind: SourceKind) -> Duration {
    kind.spec().fresh
}

impl Model {
    /// A model that knows only what was declared.
    pub fn new(inventory: Inventory) -> Self {
        Self {
            inventory,
            ..Self::default()
        }
    }

    /// Takes the lists of queues, clients and other resources from an earlier copy.
    pub fn take_lists(&mut self, earlier: &Self) {
        self.queues = earlier.queues.clone();
        self.queues_are_well = earlier.queues_are_well;
        self.queues_uncounted = earlier.queues_uncounted;
        self.counts_apart = earlier.counts_apart;
        self.depths = earlier.depths.clone();
        self.statistics = earlier.statistics.clone();
        self.connections = earlier.connections.clone();
        self.channels = earlier.channels.clone();
        self.directory = std::sync::Arc::clone(&earlier.directory);
        self.resources = earlier.resources.clone();
    }

    /// Applies one observation.
    pub fn apply(&mut self, mut observation: Observation) {
        let SourceId { kind, host, about } = observation.source.clone();
        let (at, is_answer) = (observation.at, observation.outcome.is_ok());
        self.note_delay(&observation);
        self.note_reconnection(&observation);
        // A failed lookup of a single subject says nothing about the cluster, nor does a rare query.
        if about.is_none() && kind.spec().demand != Demand::Watchers {
            self.sources
                .entry(observation.source.key())
                .or_insert_with(|| SourceStatus::new(observation.source.clone(), at))
                .note(&observation);
        }
        if let Ok(Payload::Connections(page)) = &mut observation.outcome {
            self.trace(page, at);
            let direct = page
                .rows
                .iter()
                .filter(|row| row.route == Some(Route::Direct));
            self.direct_connections = direct.count();
        }
        if let Ok(Payload::Channels(page)) = &mut observation.outcome {
            for row in &mut page.rows {
                let known = row.ends.zip(row.node.as_ref());
                row.route = known.and_then(|(ends, node)| self.route_between(ends, node));
            }
        }
        if let Ok(Payload::Resources(page)) = &mut observation.outcome
            && about == Some(Subject::Resources(Resource::Consumers))
        {
            self.name_consumers(page);
        }
        if let Ok(Payload::Resources(page)) = &mut observation.outcome
            && about == Some(Subject::Resources(Resource::Exchanges))
        {
            resource::own_exchanges_first(page);
        }
        if let Ok(Payload::Usage(report)) = &mut observation.outcome {
            self.rank_usage(report);
        }
        if kind == SourceKind::Flow && is_answer && self.changes.splits.includes(at.wall) {
            return;
        }
        (kind.spec().keep)(&mut self.readings, observation);
        if kind == SourceKind::Management {
            self.note_shared_address();
            self.note_disagreements(at);
            self.note_presence(at);
            self.note_trends(at);
        } else if is_answer {
            self.note_changes(kind, &host, at);
        }
        self.note_split(kind, at);
    }

    /// Records the parts of an answer that the next one will not repeat.
    fn note_changes(&mut self, kind: SourceKind, host: &HostName, at: Moment) {
        if kind == SourceKind::Vip {
            self.note_holders(at);
            self.note_vacancies(at);
        } else if kind == SourceKind::Services {
            self.note_restarts(host, at);
        } else if kind == SourceKind::Alarms {
            self.note_alarm_check(at);
        } else if kind == SourceKind::Totals {
            self.note_listeners();
        } else if kind == SourceKind::Haproxy {
            self.note_aborted(host, at);
        } else if kind == SourceKind::Logins {
            self.note_refusals(host, at);
        } else if kind == SourceKind::Flow {
            self.note_undrained(at);
        } else if kind == SourceKind::HaproxyCounters {
            self.note_counters(host, at);
        } else if matches!(kind, SourceKind::ConfigFiles | SourceKind::Settings) {
            self.note_files(host);
        } else if matches!(
            kind,
            SourceKind::Connections | SourceKind::Subscriptions | SourceKind::Sessions
        ) {
            self.note_clients(at);
        }
    }

    /// Remembers that the only declared address leads to several members. With several addresses such
    /// an answer is a failure of its source.
    fn note_shared_address(&mut self) {
        let Some((host, node)) = self.inventory.only_node() else {
            return;
        };
        let report = self.brokers.get(&host.name).and_then(Reading::last);
        if report.is_some_and(|report| report.is_by_mate_of(node)) {
            self.inventory.api.is_shared = true;
        }
    }

    fn note_restarts(&mut self, host: &HostName, at: Moment) {
        let report = self.readings.services.get(host).and_then(Reading::last);
        if let Some(life) = report.and_then(|report| report.broker.as_ref()) {
            let known = self.restarts.entry(host.clone());
            let known = known.or_insert_with(|| Restarts::from(life.restarts));
            known.note(life.restarts, at);
        }
    }

    /// Remembers when a member began to run, because load balancers notice it later, and since when it
    /// has had no statistics.
    fn note_presence(&mut self, now: Moment) {
        // Nodes that wait for a silent peer answer without statistics, though they have some.
        let is_listed = self
            .views(now)
            .any(|(_, it)| it.scope == ViewScope::Cluster);
        for name in self.members() {
            let view = self.node(&name, now);
            let (state, has_statistics) = (view.state, view.stats.is_some());
            if state == NodeState::Running && is_listed && !has_statistics {
                self.without_statistics.entry(name.clone()).or_insert(now);
            } else {
                self.without_statistics.remove(&name);
            }
            if state == NodeState::Unknown {
                continue;
            }
            let runs = state == NodeState::Running;
            let known = self.presence.entry(name).or_insert((runs, None));
            if known.0 != runs {
                *known = (runs, Some(now));
            }
        }
    }

    /// How long ago a member that runs was first seen running again, if it was seen stopped before.
    pub fn is_back_for(&self, name: &NodeName, now: Moment) -> Option<Duration> {
        let (runs, changed) = self.presence.get(name)?;
        runs.then_some(now.since((*changed)?))
    }

    /// Whether a member has gone away with its clients; a mute management API alone does not show
    /// that. Until the others give up on it, they list its queues and clients as they last were.
    pub fn is_absent(&self, name: &NodeName, now: Moment) -> bool {
        self.presence.get(name).is_some_and(|(runs, _)| !runs) && {
            let view = self.node(name, now);
            view.state.is_away() && (view.state != NodeState::Hung || view.known.is_denied())
        }
    }

    /// Remembers since when the nodes disagree about a member, each saying the same as now, so that a
    /// change which one node sees before another is not mistaken for a partition.
    fn note_disagreements(&mut self, now: Moment) {
        let mut disagreements = BTreeMap::new();
        for name in self.members() {
            let says: Vec<(HostName, bool)> = self
                .views_on(&name, now)
                .filter_map(|(host, report)| Some((host.clone(), report.node(&name)?.running?)))
                .collect();
            if says.iter().all(|(_, running)| *running) || !says.iter().any(|(_, running)| *running)
            {
                continue;
            }
            let known = self.disagreements.remove(&name);
            let same = known.filter(|known| known.is_still(&says));
            let disagreement = same.unwrap_or_else(|| Disagreement::new(now, says));
            disagreements.insert(name, disagreement);
        }
        self.disagreements = disagreements;
    }

    /// The reading of `host` in `map`, if it is current.
    pub fn current<'a, T>(
        map: &'a ByHost<T>,
        host: &HostName,
        kind: SourceKind,
        now: Moment,
    ) -> Option<&'a T> {
        map.get(host)?.current(now, freshness_limit(kind))
    }

    /// Like `current`, but fails with the reason if there is no current reading.
    pub fn report<'a, T>(
        map: &'a ByHost<T>,
        host: &HostName,
        kind: SourceKind,
        now: Moment,
    ) -> Result<&'a T, String> {
        let reading = map.get(host).ok_or(NOT_ASKED)?;
        let current = reading.current(now, freshness_limit(kind));
        current.ok_or_else(|| reading.absence(now))
    }

    /// The status of this source for `host`; `None` before its first attempt.
    pub fn source(&self, kind: SourceKind, host: &HostName) -> Option<&SourceStatus> {
        self.sources.get(&SourceId::new(kind, host.clone()).key())
    }

    /// Whether the configuration lets runbooks run commands on this host.
    pub fn takes_commands(&self, host: &HostEntry) -> bool {
        host.access != Access::None && !self.restrictions.probed.contains(&host.name)
    }

    /// Whether a login on this host may work. A host without systemd answers too.
    pub fn answers_ssh(&self, host: &HostName) -> bool {
        let status = self.source(SourceKind::Services, host);
        let failure = status.and_then(|it| it.failure.as_ref());
        failure.is_none_or(|it| !it.kind.suggests_host_dead() && it.kind != FailureKind::Refused)
    }

    /// Whether this source was polled at all; before that, a missing answer is not a fault.
    pub fn was_asked(&self, kind: SourceKind, host: &HostName) -> bool {
        self.source(kind, host).is_some()
    }

    /// A node's own view, if current.
    pub fn broker(&self, host: &HostName, now: Moment) -> Option<&BrokerReport> {
        Self::current(&self.brokers, host, SourceKind::Management, now)
    }

    /// All current views with the host each comes from, in the inventory's order.
    pub fn views(&self, now: Moment) -> impl Iterator<Item = (&HostName, &BrokerReport)> {
        self.inventory
            .nodes()
            .filter_map(move |(host, _)| Some((&host.name, self.broker(&host.name, now)?)))
    }

    /// What a node reports about policies and queues, if current.
    pub fn policy_view(&self, host: &HostName, now: Moment) -> Option<&PolicyView> {
        Self::current(&self.policy_views, host, SourceKind::PolicyView, now)
    }

    /// What the node of `host` left on its disk, if it was read recently.
    pub fn files_of(&self, host: &HostName, now: Moment) -> Option<&NodeFiles> {
        Self::current(&self.files, host, SourceKind::NodeFiles, now)
    }

    /// A load balancer's statistics, if current.
    pub fn balancer(&self, host: &HostName, now: Moment) -> Option<&BalancerReport> {
        Self::current(&self.balancers, host, SourceKind::Haproxy, now)
    }

    /// A host's services, if current.
    pub fn service(&self, host: &HostName, now: Moment) -> Option<&ServiceReport> {
        Self::current(&self.services, host, SourceKind::Services, now)
    }

    /// The addresses of a host's machine, if current.
    pub fn address(&self, host: &HostName, now: Moment) -> Option<&AddressReport> {
        let speaker = self.inventory.speaker(host);
        Self::current(&self.addresses, speaker, SourceKind::Vip, now)
    }

    /// The cluster's name as the first node that answers knows it, current or last known.
    pub fn cluster_name(&self) -> Option<&Shown> {
        self.inventory
            .nodes()
            .find_map(|(host, _)| self.brokers.get(&host.name)?.last()?.cluster_name.as_ref())
    }
}

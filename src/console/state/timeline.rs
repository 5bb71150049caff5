//! Owns the timeline of this session: what changed since the console was started, with the cause where
//! one is known, and the metrics of the last few minutes. Updated after every batch of observations.

mod cause;
mod depth;
mod findings;
mod groups;
mod late;
mod passing;
mod retention;
mod run_note;
#[cfg(test)]
mod tests;

pub(crate) use depth::DeepestQueues;
pub use run_note::RunNote;

use jiff::Timestamp;
use rmqtop_diagnosis::Finding;
use rmqtop_diagnosis::FindingChange;
use rmqtop_diagnosis::OpenFindings;
use rmqtop_diagnosis::of_change;
use rmqtop_model::Change;
use rmqtop_model::ChangeKind;
use rmqtop_model::VipState;
use rmqtop_model::changes::change::holder_names as names;
use rmqtop_model::text::format::short_age;
use rmqtop_model::{
    HostName, IntoTree, MetricsHistory, Model, Moment, NodeName, NodeState, RunId, Subject,
    VipVerdict,
};
use rmqtop_runbooks::RunOutcome;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;
use std::time::Duration;

/// The longest action that leaves room for its outcome on a narrow screen, in bytes.
pub(crate) const SHORT_ACTION: usize = 40;

/// The observed changes.
#[derive(Debug, Clone, Default)]
pub struct Changes {
    open: OpenFindings,
    /// The open findings that have no entry, because their family has one.
    folded: BTreeSet<(String, Subject)>,
    /// Boxed, so that the spare room of the ring costs little.
    entries: VecDeque<Box<TimelineEntry>>,
    /// When the latest move of a VIP happened that is no longer kept.
    pub(crate) dropped_move: Option<Timestamp>,
    /// The end of the last pause.
    resumed: Option<Moment>,
    /// The total number of entries ever added.
    count: u64,
    states: BTreeMap<NodeName, Moment>,
    /// The nodes and addresses whose state was ever known.
    known: BTreeSet<Subject>,
    /// Findings left out of the timeline because it already lists the state they describe.
    announced: BTreeSet<(String, Subject)>,
    /// How many sources have ever answered.
    answered: usize,
    /// The number of the latest move whose cause is settled.
    explained: Option<u64>,

    /// The metrics of the last few minutes.
    pub history: MetricsHistory,
    /// The deepest queues, and those that grow fastest.
    pub depth: DeepestQueues,
}

/// A change in the timeline.
#[derive(Debug, Clone, PartialEq)]
pub struct TimelineEntry {
    /// The sequence number within this session.
    pub number: u64,
    /// When it was seen.
    pub at: Moment,
    /// What changed.
    pub what: Event,
    /// The subject of the change.
    pub about: Subject,
    /// The cause, if known.
    pub cause: Option<String>,
    /// Whether it was first seen after a pause, and so may have happened long before `at`.
    pub follows_pause: bool,
    /// How long before `at` it may have happened, if its list is read rarely.
    unseen_for: Option<Duration>,
    /// For how long no host held the VIP that moved.
    vacant_for: Option<Duration>,
    /// The run that began or ended.
    run: Option<RunNote>,
}

/// The kind of a timeline entry: a cluster change, or one of our runs.
#[derive(Debug, Clone, PartialEq)]
pub enum Event {
    /// An entry of the log of changes.
    Cluster(Box<ChangeKind>),
    Finding(Box<FindingChange>),
    /// A run on this cluster.
    Run {
        /// The run's id.
        run: RunId,
        /// The run's action.
        action: String,
        /// The run's outcome; `None` if this entry marks its start.
        outcome: Option<RunOutcome>,
    },
    Group(groups::ChangeGroup),
    /// An incident from before the console was started.
    Incident(std::sync::Arc<rmqtop_diagnosis::Incident>),
}

/// Whether a batch contains anything that an operator should see at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum News {
    /// Only metrics and ages changed, which can wait for the next second's frame.
    None,
    /// A state, a verdict, a source or a first value changed.
    Some,
}

/// A move of a virtual address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VipMove<'a> {
    /// When it was seen.
    pub at: Moment,
    /// The address that moved.
    pub address: IpAddr,
    /// The previous holders; empty if there were none.
    pub from: &'a [HostName],
    /// The new holders; empty if there are none.
    pub to: &'a [HostName],
    /// The cause, if known.
    pub cause: Option<&'a str>,
    /// What to append if `at` may be far too late; otherwise empty.
    pub caveat: &'static str,
}

impl VipMove<'_> {
    /// Describes the move.
    pub fn words(&self) -> String {
        let (from, to) = (names(self.from), names(self.to));
        format!(
            "VIP {} moved from {from} to {to}{}",
            self.address, self.caveat
        )
    }
}

impl TimelineEntry {
    /// The VIP move that this entry records, if any.
    pub fn vip_move(&self) -> Option<VipMove<'_>> {
        let Event::Cluster(change) = &self.what else {
            return None;
        };
        let ChangeKind::Vip {
            address,
            to,
            left: Some(from),
            ..
        } = &**change
        else {
            return None;
        };
        Some(VipMove {
            at: self.at,
            address: *address,
            from,
            to: &to.holders,
            cause: self.cause.as_deref(),
            caveat: self.caveat(),
        })
    }

    /// ` in 0.6 s`, for a move during which no host held the VIP; otherwise empty.
    pub(crate) fn duration(&self) -> String {
        let known = self.vacant_for.filter(|_| !self.follows_pause);
        known.map_or_else(String::new, |it| format!(" in {:.1} s", it.as_secs_f64()))
    }

    fn caveat(&self) -> &'static str {
        if self.follows_pause {
            " (seen after a pause)"
        } else {
            ""
        }
    }

    /// Describes the entry.
    pub fn words(&self) -> String {
        let dated = |words: String| match self.unseen_for.filter(|_| !self.follows_pause) {
            Some(gap) => format!("{words} (up to {} earlier)", short_age(gap)),
            None => words + self.caveat(),
        };
        match (&self.what, self.vip_move()) {
            (_, Some(seen)) => seen.words() + &self.duration(),
            (Event::Cluster(change), None) => dated(change.to_string()),
            (Event::Finding(change), None) => dated(change.to_string()),
            (Event::Incident(incident), None) => incident.summary(),
            (Event::Group(group), None) => dated(group.to_string()),
            (
                Event::Run {
                    action, outcome, ..
                },
                None,
            ) => {
                let what = outcome
                    .as_ref()
                    .map_or(" begins".to_owned(), |it| format!(": {it}"));
                // Long arguments come last, or they would push the outcome off the screen.
                let parts = self.run.as_ref().and_then(RunNote::name_and_arguments);
                match parts.filter(|_| action.len() > SHORT_ACTION) {
                    Some((runbook, arguments)) => format!("{runbook}{what} ({arguments})"),
                    None => format!("{action}{what}"),
                }
            }
        }
    }
}

impl Changes {
    /// Adds what the model has logged, and how the findings have changed. `run` is the run in progress on this cluster.
    pub fn look(
        &mut self,
        model: &Model,
        logged: &[Change],
        findings: &[Finding],
        run: Option<&RunNote>,
        now: Moment,
    ) -> News {
        self.depth.look(model, now);
        self.history.take_sample(model, self.depth.unavailable, now);
        let mut of_findings = self.open.look(model, findings, now);
        of_findings.retain(|change| !self.is_folded(change));
        let answered = model
            .sources
            .values()
            .filter(|status| status.answered_at.is_some())
            .count();
        let is_first = std::mem::replace(&mut self.answered, answered) != answered;
        let listed = logged.iter().filter(|change| is_listed(&change.kind));
        let (grouped, single): (Vec<&Change>, Vec<&Change>) =
            listed.partition(|change| groups::topic(&change.kind).is_some());
        // Clients come and go all day, which must not keep the console from resting.
        let news = if single.is_empty() && of_findings.is_empty() && !is_first {
            News::None
        } else {
            News::Some
        };
        let mut states = Vec::new();
        for change in single {
            states.extend(self.add_change(change, model, findings, run, now));
        }
        self.add_findings(&of_findings, &states, findings, run, now);
        let cause = run.map(|run| format!("seen during the run {}", run.words));
        self.add_grouped(&grouped, model, cause.as_ref(), now);
        self.explain_move(model, run, now);
        self.explain_faults(model, findings, now);
        news
    }

    /// Returns its subject, if it is the new state of a member, a VIP or a server.
    fn add_change(
        &mut self,
        change: &Change,
        model: &Model,
        findings: &[Finding],
        run: Option<&RunNote>,
        now: Moment,
    ) -> Option<Subject> {
        let mut kind = change.kind.clone();
        let half = self.join_moves(&mut kind, model, now);
        if self.learns(&kind) || kind.is_first_sighting() {
            return None;
        }
        let subject = kind.subject(model);
        // The first answers only refine a state that began before the console.
        if let ChangeKind::Node { node, from, .. } = &kind
            && (self.states.contains_key(node) || *from == Some(NodeState::Running))
        {
            self.states.insert(node.clone(), now);
        }
        let is_state = matches!(
            kind,
            ChangeKind::Node { .. } | ChangeKind::Vip { .. } | ChangeKind::Server { .. }
        );
        if !(self.forget_passing(&subject, &kind, now) || self.settle_move(&kind, now)) {
            let mut cause =
                of_change::cause(model, &kind, findings, now).map(|cause| cause.to_string());
            if is_state && cause.is_none() {
                cause = cause::expected_of(model, &kind, findings, run);
            }
            let cause = cause.or_else(|| self.beside_run(change, run, now));
            self.add(Event::Cluster(Box::new(kind)), subject.clone(), cause, now);
            self.date_last(change.unseen_for);
            if let Some((entry, half)) = self.entries.back_mut().zip(half) {
                entry.complete(&half);
            }
        }
        is_state.then_some(subject)
    }

    /// Whether a state is known for the first time, which is not a change in the cluster.
    fn learns(&mut self, change: &ChangeKind) -> bool {
        let (about, was_unknown, is_unknown) =
            if let ChangeKind::Node { node, from, to, .. } = change {
                let was_unknown = *from == Some(NodeState::Unknown);
                (
                    Subject::Node(node.clone()),
                    was_unknown,
                    *to == NodeState::Unknown,
                )
            } else if let ChangeKind::Vip {
                address,
                from,
                to,
                left: None,
            } = change
            {
                let is_unknown = |state: &VipState| state.verdict == VipVerdict::Unknown;
                let was_unknown = from.as_ref().is_some_and(is_unknown);
                (Subject::Vip(*address), was_unknown, is_unknown(to))
            } else {
                return false;
            };
        if is_unknown {
            return was_unknown;
        }
        self.known.insert(about) && was_unknown
    }

    /// Adds an entry. If there are too many, the oldest is dropped.
    pub fn add(&mut self, what: Event, about: Subject, cause: Option<String>, now: Moment) {
        self.push(what, about, cause, None, now);
    }

    /// Adds the start or the end of a run.
    pub fn add_run(&mut self, id: &RunId, run: RunNote, outcome: Option<RunOutcome>, now: Moment) {
        let what = Event::Run {
            run: id.clone(),
            action: run.words.clone(),
            outcome,
        };
        self.push(what, Subject::Run(id.clone()), None, Some(run), now);
    }

    fn push(
        &mut self,
        what: Event,
        about: Subject,
        cause: Option<String>,
        run: Option<RunNote>,
        now: Moment,
    ) {
        self.entries.push_back(Box::new(TimelineEntry {
            number: self.count,
            at: now,
            what,
            about,
            cause,
            follows_pause: false,
            unseen_for: None,
            vacant_for: None,
            run,
        }));
        self.count += 1;
        self.drop_oldest(now);
    }

    /// The timeline as it was at `at`, with `depth` as the deepest queues at that time.
    #[must_use]
    pub fn until(&self, at: Moment, depth: DeepestQueues) -> Self {
        let entries = self.entries.iter().filter(|entry| entry.at <= at);
        let states = self.states.iter().filter(|(_, since)| **since <= at);
        Self {
            resumed: self.resumed,
            explained: self.explained,
            open: OpenFindings::default(),
            folded: BTreeSet::new(),
            entries: entries.cloned().collect(),
            dropped_move: self.dropped_move,
            count: self.count,
            states: states
                .map(|(node, since)| (node.clone(), *since))
                .into_map(),
            known: self.known.clone(),
            announced: self.announced.clone(),
            answered: self.answered,
            history: self.history.until(at),
            depth,
        }
    }

    /// The timeline entries, the latest first.
    pub fn entries(&self) -> impl Iterator<Item = &TimelineEntry> {
        self.entries.iter().rev().map(Box::as_ref)
    }

    /// When `node` entered its state, if that was observed.
    pub fn state_since(&self, node: &NodeName) -> Option<Moment> {
        self.states.get(node).copied()
    }

    /// The observed moves of virtual addresses, the latest first.
    pub fn moves(&self) -> impl Iterator<Item = VipMove<'_>> {
        self.entries().filter_map(TimelineEntry::vip_move)
    }

    /// The last observed move of `address`.
    pub fn last_move(&self, address: IpAddr) -> Option<VipMove<'_>> {
        self.moves().find(|seen| seen.address == address)
    }
}

/// `Vip` says all that `VipMoved` does, and the details of a queue tell how many consumers each application has.
fn is_listed(change: &ChangeKind) -> bool {
    let is_only_count =
        matches!(change, ChangeKind::Consumers { from, to, .. } if from.has_same_clients(to));
    !is_only_count
        && !matches!(
            change,
            ChangeKind::VipMoved { .. }
                | ChangeKind::NodeStarted {
                    is_restart: false,
                    ..
                }
        )
}

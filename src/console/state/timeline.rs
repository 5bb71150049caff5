//! Owns the timeline of this session: what changed since the console was started, with the cause where
//! one is known, and the metrics of the last few minutes. Updated after every batch of observations.

mod cause;
mod depth;
mod late;
mod passing;
mod retention;
mod run_note;
#[cfg(test)]
mod tests;
mod topology;

pub(crate) use depth::DeepestQueues;
pub(crate) use run_note::RunNote;

use jiff::Timestamp;
use rmqtop_diagnosis::Trait;
use rmqtop_diagnosis::timeline::names;
use rmqtop_diagnosis::{Change, Differences, Finding, VipState};
use rmqtop_model::text::format::short_age;
use rmqtop_model::{
    HostName, IntoTree, MetricsHistory, Model, Moment, NodeName, NodeState, RunId, SourceKind,
    Subject, VipVerdict,
};
use rmqtop_runbooks::RunOutcome;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;
use std::time::Duration;
use topology::TopologyChange;

/// The longest action that leaves room for its outcome on a narrow screen, in bytes.
pub(crate) const SHORT_ACTION: usize = 40;

/// The observed changes.
#[derive(Debug, Clone, Default)]
pub struct Changes {
    last: Differences,
    /// The open findings that have no entry, because their family has one.
    folded: BTreeSet<(String, Subject)>,
    /// Boxed, so that the spare room of the ring costs little.
    entries: VecDeque<Box<TimelineEntry>>,
    /// When the latest move of a VIP happened that is no longer kept.
    pub(crate) dropped_move: Option<Timestamp>,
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
    /// The lists that have not been read since the last pause, and when they were read before it.
    unread: Vec<(SourceKind, Option<Moment>)>,
    /// When the rare lists were last read.
    listed: [Option<Moment>; 3],
    /// The queues and the catalog as they were last compared.
    topology: rmqtop_model::Topology,
    /// The ready messages and the leader of each queue that delivers nothing, by its fingerprint.
    backlogs: std::collections::HashMap<u64, (u64, Option<NodeName>)>,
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
    /// The cluster.
    Cluster(Box<Change>),
    /// A run on this cluster.
    Run {
        /// The run's id.
        run: RunId,
        /// The run's action.
        action: String,
        /// The run's outcome; `None` if this entry marks its start.
        outcome: Option<RunOutcome>,
    },
    /// A queue, an exchange, a binding, a user or a permission.
    Topology(TopologyChange),
    /// An incident from before the console was started.
    Incident(std::sync::Arc<rmqtop_history::Incident>),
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
        let Change::Vip {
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
            (Event::Cluster(change), None) => dated(change.words()),
            (Event::Incident(incident), None) => incident.summary(),
            (Event::Topology(change), None) => dated(change.words()),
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
    /// Compares the model with its previous state. `run` is the run in progress on this cluster.
    pub fn look(
        &mut self,
        model: &Model,
        findings: &[Finding],
        run: Option<&RunNote>,
        now: Moment,
    ) -> News {
        self.depth.look(model, now);
        self.history.take_sample(model, self.depth.unavailable, now);
        let mut found = self.last.look(model, findings, now);
        found.retain(|change| !self.is_folded(change));
        let halves = found
            .iter_mut()
            .filter_map(|it| self.join_moves(it, model, now));
        let halves: Vec<TimelineEntry> = halves.collect();
        let answered = model.sources.values();
        let answered = answered.filter(|status| status.answered_at.is_some());
        let answered = answered.count();
        let is_first = std::mem::replace(&mut self.answered, answered) != answered;
        let news = if found.is_empty() && !is_first {
            News::None
        } else {
            News::Some
        };
        let cluster = model.subject();
        let found = found.into_iter().filter(|change| !self.learns(change));
        let found = found.filter(is_seen_to_change);
        let found: Vec<(Subject, Change)> = found
            .map(|change| (change.subject(&cluster), change))
            .collect();
        for (subject, change) in &found {
            // The first answers only refine a state that began before the console.
            if let Change::Node { node, from, .. } = change
                && (self.states.contains_key(node) || *from == Some(NodeState::Running))
            {
                self.states.insert(node.clone(), now);
            }
            let passed = self.forget_passing(subject, change, now) || self.settle_move(change, now);
            if !(self.is_announced(&found, subject, change) || passed || goes_on(change, &found)) {
                let unseen_for = self.unseen_for(change, model, now);
                let cause = self.dropped_by_move(change, now);
                let cause = cause.or_else(|| cause::of(subject, change, findings, run));
                let cause = cause.or_else(|| self.beside_run(change, run, unseen_for, now));
                let what = Event::Cluster(Box::new(change.clone()));
                self.add(what, subject.clone(), cause, now);
                if let Some(entry) = self.entries.back_mut() {
                    entry.unseen_for = unseen_for;
                    entry.complete(&halves);
                }
            }
        }
        self.look_at_topology(model, run, now);
        self.note_lists(model);
        self.follow_late_lists(model, now);
        self.explain_move(model, run, now);
        self.explain_faults(findings, now);
        news
    }

    /// Whether to leave a finding out because `found` has a new state for its subject; the finding then
    /// appears as the cause of that state. A finding's end is listed whenever its start was.
    fn is_announced(
        &mut self,
        found: &[(Subject, Change)],
        subject: &Subject,
        change: &Change,
    ) -> bool {
        let Some(finding) = change.finding() else {
            return false;
        };
        let key = (finding.id.clone(), finding.subject.clone());
        if matches!(change, Change::FindingClosed { now: None, .. }) {
            return self.announced.remove(&key);
        }
        let has_state = found.iter().any(|(other, it)| {
            matches!(
                it,
                Change::Node { .. } | Change::Vip { .. } | Change::Server { .. }
            ) && other.is_about(subject)
        });
        if matches!(change, Change::FindingClosed { .. }) {
            return has_state || self.announced.contains(&key);
        }
        // A finding that changes severity closes and reopens at once; count that as one change.
        let is_old = found.iter().any(|(_, it)| {
            matches!(it, Change::FindingClosed { finding: old, .. }
                if old.id == finding.id && old.subject == finding.subject)
        });
        if is_old && !self.announced.contains(&key) {
            return true;
        }
        if has_state {
            self.announced.insert(key);
        } else {
            self.announced.remove(&key);
        }
        has_state
    }

    /// Whether a state is known for the first time, which is not a change in the cluster.
    fn learns(&mut self, change: &Change) -> bool {
        let (about, was_unknown, is_unknown) = if let Change::Node { node, from, to } = change {
            let was_unknown = *from == Some(NodeState::Unknown);
            (
                Subject::Node(node.clone()),
                was_unknown,
                *to == NodeState::Unknown,
            )
        } else if let Change::Vip {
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
        let run = match &what {
            Event::Run { action, .. } => Some(RunNote::from_command_line(action)),
            Event::Cluster(_) | Event::Topology(_) | Event::Incident(_) => None,
        };
        self.push(what, about, cause, run, now);
    }

    /// Adds the start or the end of a run.
    pub(crate) fn add_run(
        &mut self,
        id: &RunId,
        run: RunNote,
        outcome: Option<RunOutcome>,
        now: Moment,
    ) {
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
            explained: self.explained,
            last: Differences::default(),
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
            unread: Vec::new(),
            listed: self.listed,
            topology: self.topology.clone(),
            backlogs: std::collections::HashMap::new(),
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

/// Whether a partition ends only because another rule now reports it, as when its sides meet again.
fn goes_on(change: &Change, found: &[(Subject, Change)]) -> bool {
    let Change::FindingClosed {
        finding: old,
        now: None,
        ..
    } = change
    else {
        return false;
    };
    let takes_over = |(subject, other): &(Subject, Change)| {
        *subject == old.subject
            && matches!(other, Change::FindingOpened { finding } if finding.rule.has(Trait::Partition))
    };
    old.rule.has(Trait::Partition) && found.iter().any(takes_over)
}

/// Leaves out first sightings, which are no changes, and `VipMoved`, because `Vip` says the same.
fn is_seen_to_change(change: &Change) -> bool {
    !matches!(
        change,
        Change::VipMoved { .. }
            | Change::Vip { from: None, .. }
            | Change::Node { from: None, .. }
            | Change::Server { from: None, .. }
    )
}

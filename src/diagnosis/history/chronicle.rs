//! Reconstructs the incidents of a span of time from what hosts and brokers have kept. Log lines become `Record`s, those are
//! recognised as `LogEvent`s, events that belong together form an `Episode`, and an episode that no other one explains is an
//! `Incident`. Used by `history`, `report` and the console's timeline.

#[cfg(test)]
mod tests;

use crate::history::causes;
use crate::history::coverage::Coverage;
use crate::history::episodes::changes;
use crate::history::episodes::front::{self, VipTracker};
use crate::history::episodes::traffic;
use crate::history::episodes::{
    Ledger, boots, bursts, hosts, members, outages, queues, services, unroutable,
};
use crate::history::evidence::HistoryEvidence;
use jiff::Timestamp;
use rmqtop_model::IncidentKind;
use rmqtop_model::LogEvent;
use rmqtop_model::LogSource;
use rmqtop_model::Window;
use rmqtop_model::changes::span::seconds;
use rmqtop_model::text::format::age;
use rmqtop_model::{Change, Inventory, Ordered, Shown};
use rmqtop_model::{HostLogs, Record};
use std::sync::Arc;

/// Older episodes are left out.
const MOST_EPISODES: usize = 4000;

/// What happened within a span of time.
#[derive(Debug, Clone, PartialEq)]
pub struct Chronicle {
    pub window: Window,
    /// The oldest first.
    pub incidents: Vec<Incident>,
    pub coverage: Coverage,
    /// What the incidents have changed; the oldest first.
    pub changes: Arc<[Change]>,
}

/// Something that happened, with what followed from it.
#[derive(Debug, Clone, PartialEq)]
pub struct Incident {
    pub kind: IncidentKind,
    pub host: Option<Shown>,
    pub start: Timestamp,
    /// `None` if no end is logged.
    pub end: Option<Timestamp>,
    pub title: String,
    pub cause: Option<String>,
    pub remedy: Option<String>,
    /// How bad it was; only the order counts.
    pub gravity: u8,
    /// The consequence that is worse than its cause, such as the loss of all service.
    pub(crate) worst_effect: Option<String>,
    /// The changes that came just before it, the latest first. They need not be its cause.
    pub just_before: Vec<(Timestamp, String)>,
    /// What it is about, and each episode that it explains with what that is about.
    pub names: Vec<Shown>,
    pub effects: Vec<(IncidentKind, Vec<Shown>)>,
    /// What clients felt.
    pub clients: Vec<String>,
    pub consequences: Vec<String>,
    pub evidence: Vec<Record>,
}

impl Incident {
    /// Its title and its length. Errors mean little without their text.
    pub fn summary(&self) -> String {
        let length = self
            .end
            .filter(|end| *end > self.start)
            .map_or_default(|_| format!(" ({})", self.length()));
        let words = self
            .cause
            .as_ref()
            .filter(|_| self.kind.is_symptom())
            .map_or_default(|words| format!(": {words}"));
        let effect = self
            .worst_effect
            .as_ref()
            .map_or_default(|effect| format!("; {effect}"));
        format!("{}{length}{words}{effect}", self.title)
    }

    /// Its title, with what made it worse.
    pub fn headline(&self) -> String {
        self.worst_effect.as_ref().map_or_else(
            || self.title.clone(),
            |effect| format!("{}, and {effect}", self.title),
        )
    }

    /// Whether it was ordinary work that no client felt.
    pub fn is_routine(&self) -> bool {
        matches!(
            self.kind,
            IncidentKind::Run | IncidentKind::Change | IncidentKind::Reload
        ) && self.clients.is_empty()
    }

    /// Empty for a mere moment.
    pub fn length(&self) -> String {
        self.end
            .map_or_else(|| "no end".to_owned(), |end| length(self.start, end))
    }
}

pub(crate) fn length(start: Timestamp, end: Timestamp) -> String {
    match end.duration_since(start).unsigned_abs() {
        span if span.is_zero() => String::new(),
        span if span.as_secs() == 0 => "<1s".to_owned(),
        span => age(span),
    }
}

/// What the passes share.
pub(crate) struct Context<'a> {
    pub(crate) inventory: &'a Inventory,
    pub(crate) evidence: &'a HistoryEvidence,
    /// Of all hosts, the oldest first.
    pub(crate) events: Vec<(&'a Record, LogEvent<'a>)>,
}

impl<'a> Context<'a> {
    pub(crate) fn new(inventory: &'a Inventory, evidence: &'a HistoryEvidence) -> Self {
        let records = evidence.hosts.iter().flat_map(|logs| &logs.records);
        let mut events: Vec<_> = records
            .filter_map(|record| Some((record, LogEvent::recognise(record)?)))
            .collect();
        events.retain(|(record, event)| !matches!(event, LogEvent::Master(name) | LogEvent::NotMaster(name) if evidence.foreign_instances.contains(&(record.host.clone(), Shown::new(name)))));
        events.order_by_key(|(record, _)| record.at);
        Self {
            inventory,
            evidence,
            events,
        }
    }

    pub(crate) fn host_of(&self, node: &str) -> Shown {
        let host = self.inventory.host_name_of(node);
        // A pod has the first label of its node's name.
        let label = Shown::new(host.raw().split('.').next().unwrap_or_default());
        let is_pod = self.logs_of(&label).is_some()
            || (self.inventory.hosts.is_empty() && label.raw().contains(char::is_alphabetic));
        if is_pod && self.logs_of(&host).is_none() {
            label
        } else {
            host
        }
    }

    pub(crate) fn logs_of(&self, host: &Shown) -> Option<&HostLogs> {
        self.evidence.hosts.iter().find(|logs| logs.host == *host)
    }

    /// Whether this log of the host was read, and is older than `at`.
    pub(crate) fn covers(&self, host: &Shown, source: LogSource, at: Timestamp) -> bool {
        self.logs_of(host)
            .and_then(|logs| logs.reach.get(&source))
            .is_some_and(|first| *first < at)
    }

    /// The events from `before` seconds before `at` until `after` seconds after it.
    pub(crate) fn around(
        &self,
        at: Timestamp,
        before: i64,
        after: i64,
    ) -> &[(&'a Record, LogEvent<'a>)] {
        let first = self
            .events
            .partition_point(|(record, _)| seconds(record.at, at) > before);
        let end = self
            .events
            .partition_point(|(record, _)| seconds(at, record.at) <= after);
        self.events.get(first..end).unwrap_or_default()
    }
}

impl Chronicle {
    pub fn reconstruct(inventory: &Inventory, window: Window, evidence: &HistoryEvidence) -> Self {
        let context = Context::new(inventory, evidence);
        let mut ledger = Ledger::default();
        let mut vips = VipTracker::default();
        for (record, event) in &context.events {
            hosts::follow(&context, &mut ledger, record, *event);
            services::follow(&context, &mut ledger, record, *event);
            members::follow(&context, &mut ledger, record, *event);
            front::follow(&context, &mut ledger, record, *event);
            vips.follow(&context, &mut ledger, record, *event);
            changes::follow(&context, &mut ledger, record, *event);
        }
        let mut episodes = ledger.into_episodes();
        episodes.order_by_key(|episode| episode.start);
        boots::merge_attempts(&mut episodes);
        boots::explain(&context, &mut episodes);
        episodes.extend(bursts::find(&context));
        episodes.extend(traffic::episodes(&context));
        episodes.extend(queues::episodes(&context));
        episodes.extend(unroutable::episodes(&context));
        episodes.extend(traffic::unlogged_starts(&context));
        episodes.extend(evidence.runs.iter().map(changes::of_run));
        episodes.order_by_key(|episode| episode.start);
        changes::group(&mut episodes);
        let mut coverage = Coverage::from_evidence(evidence);
        if let excess @ 1.. = episodes.len().saturating_sub(MOST_EPISODES) {
            episodes.drain(..excess);
            coverage.missing.push(format!(
                "the oldest {excess} events are left out; ask for a shorter time"
            ));
        }
        outages::infer(&context, &mut episodes);
        let (mut incidents, mut changes) = causes::incidents(&episodes);
        incidents.retain(|incident| {
            incident.start <= window.until && incident.end.is_none_or(|end| end >= window.since)
        });
        changes.retain(|change| change.latest() >= window.since || change.is_open());
        Self {
            window,
            incidents,
            coverage,
            changes: changes.into(),
        }
    }
}

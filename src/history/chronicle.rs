//! Reconstructs the incidents of a span of time from what hosts and brokers have kept. Log lines become `Record`s, those are
//! recognised as `Event`s, events that belong together form an `Episode`, and an episode that no other one explains is an
//! `Incident`. Used by `history`, `report` and the console's timeline.

#[cfg(test)]
mod tests;

use crate::causes;
use crate::episodes::changes::{self, PastRun};
use crate::episodes::front::{self, VipTracker};
use crate::episodes::traffic::{self, PastTraffic};
use crate::episodes::{
    IncidentKind, Ledger, boots, bursts, hosts, members, outages, queues, services, unroutable,
};
use crate::evidence::coverage::{Coverage, LogSource};
use crate::evidence::event::Event;
use crate::evidence::record::{HostLogs, Record};
use crate::path_events::{self, PathEvent};
use crate::window::Window;
use jiff::Timestamp;
use rmqtop_model::text::format::age;
use rmqtop_model::{Inventory, NodeName, Ordered, Shown};

/// Older episodes are left out.
const MOST_EPISODES: usize = 4000;

/// All that was read.
#[derive(Debug, Default)]
pub struct HistoryEvidence {
    pub hosts: Vec<HostLogs>,
    pub traffic: PastTraffic,
    pub runs: Vec<PastRun>,
    /// The VRRP instances of other services, each with its host.
    pub foreign_instances: Vec<(Shown, Shown)>,
    /// What could not be read, and why.
    pub missing: Vec<String>,
}

/// What happened within a span of time.
#[derive(Debug, Clone, PartialEq)]
pub struct Chronicle {
    pub window: Window,
    /// The oldest first.
    pub incidents: Vec<Incident>,
    pub coverage: Coverage,
    /// The oldest first.
    pub path_events: Vec<PathEvent>,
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

/// Whole seconds; negative if `to` is earlier.
pub(crate) fn seconds(from: Timestamp, to: Timestamp) -> i64 {
    to.duration_since(from).as_secs()
}

/// What the passes share.
pub(crate) struct Context<'a> {
    pub(crate) inventory: &'a Inventory,
    pub(crate) evidence: &'a HistoryEvidence,
    /// Of all hosts, the oldest first.
    pub(crate) events: Vec<(&'a Record, Event<'a>)>,
}

impl<'a> Context<'a> {
    pub(crate) fn new(inventory: &'a Inventory, evidence: &'a HistoryEvidence) -> Self {
        let records = evidence.hosts.iter().flat_map(|logs| &logs.records);
        let mut events: Vec<_> = records
            .filter_map(|record| Some((record, Event::recognise(record)?)))
            .collect();
        events.retain(|(record, event)| !matches!(event, Event::Master(name) | Event::NotMaster(name) if evidence.foreign_instances.contains(&(record.host.clone(), Shown::new(name)))));
        events.order_by_key(|(record, _)| record.at);
        Self {
            inventory,
            evidence,
            events,
        }
    }

    pub(crate) fn host_of(&self, node: &str) -> Shown {
        let host = host_of(self.inventory, node);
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
    ) -> &[(&'a Record, Event<'a>)] {
        let first = self
            .events
            .partition_point(|(record, _)| seconds(record.at, at) > before);
        let end = self
            .events
            .partition_point(|(record, _)| seconds(at, record.at) <= after);
        self.events.get(first..end).unwrap_or_default()
    }
}

/// The name of a member's host, or else the part after its `@`.
pub fn host_of(inventory: &Inventory, node: &str) -> Shown {
    let declared = NodeName::parse(node)
        .ok()
        .and_then(|node| inventory.host_of(&node));
    Shown::new(declared.map_or_else(
        || node.rsplit('@').next().unwrap_or(node),
        |host| host.name.as_str(),
    ))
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
        episodes.extend(evidence.runs.iter().map(PastRun::episode));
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
        let mut incidents = causes::incidents(&episodes);
        incidents.retain(|incident| {
            incident.start <= window.until && incident.end.is_none_or(|end| end >= window.since)
        });
        Self {
            window,
            incidents,
            coverage,
            path_events: path_events::collect(&episodes, window.since),
        }
    }
}

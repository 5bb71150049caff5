//! Owns the entries of the timeline that may have happened long before they were seen: those after a
//! pause, and those from lists that are read rarely.

use super::{Changes, Event, TimelineEntry, retention};
use rmqtop_diagnosis::{Change, Severity};
use rmqtop_history::Incident;
use rmqtop_model::{Model, Moment, SourceKind, Subject};
use std::time::Duration;

/// The lists that are read rarely.
const LISTS: [SourceKind; 3] = [
    SourceKind::Queues,
    SourceKind::Policies,
    SourceKind::OperatorPolicies,
];

/// A shorter time between two lists is not worth a mention.
pub(super) const LONG: Duration = Duration::from_secs(30);

/// When a source for the whole cluster last answered.
fn answered_at(model: &Model, kind: SourceKind) -> Option<Moment> {
    if kind == SourceKind::OperatorPolicies {
        // The model keeps no status for this rare query.
        return model.operator_policies.seen_at();
    }
    model.sources.get(&(kind, None))?.answered_at
}

/// Whether a list of this kind shows the change.
fn stems_from(change: &Change, kind: SourceKind) -> bool {
    let ages = change
        .finding()
        .into_iter()
        .flat_map(|it| &it.evidence_ages);
    ages.map(|age| age.source).any(|source| source == kind)
        || matches!(
            (change, kind),
            (Change::Leaders { .. }, SourceKind::Queues)
                | (
                    Change::Policy { .. },
                    SourceKind::Policies | SourceKind::OperatorPolicies
                )
        )
}

impl Changes {
    /// Notes that the changes seen at `now` were the first after a pause that ended at `resumed`.
    pub(crate) fn follow_pause(&mut self, model: &Model, resumed: Moment, now: Moment) {
        self.seen_at(now)
            .for_each(|entry| entry.follows_pause = true);
        // It is not known since when these members are in their state.
        self.states.retain(|_, since| *since != now);
        let lists = LISTS
            .into_iter()
            .map(|kind| (kind, answered_at(model, kind)));
        self.unread = lists
            .filter(|(_, at)| at.is_some_and(|at| at < resumed))
            .collect();
    }

    /// A slow list brings its changes from the pause later than the other sources.
    pub(super) fn follow_late_lists(&mut self, model: &Model, now: Moment) {
        let has_come = |(kind, before): &mut (SourceKind, _)| answered_at(model, *kind) != *before;
        let come: Vec<SourceKind> = self
            .unread
            .extract_if(.., has_come)
            .map(|it| it.0)
            .collect();
        for entry in self.seen_at(now) {
            if let Event::Cluster(change) = &entry.what {
                entry.follows_pause |= come.iter().any(|kind| stems_from(change, *kind));
            }
        }
    }

    fn seen_at(&mut self, now: Moment) -> impl Iterator<Item = &mut TimelineEntry> {
        let latest = self.entries.iter_mut().rev().map(Box::as_mut);
        latest.take_while(move |entry| entry.at == now)
    }

    /// For how long the list that shows `change` was not read, if that is long.
    pub(super) fn unseen_for(
        &self,
        change: &Change,
        model: &Model,
        now: Moment,
    ) -> Option<Duration> {
        let lists = LISTS.into_iter().zip(self.listed);
        let new = lists
            .filter(|(kind, at)| stems_from(change, *kind) && answered_at(model, *kind) != *at);
        let gap = new.filter_map(|(_, at)| Some(now.since(at?))).max();
        gap.filter(|gap| *gap >= LONG && change.finding().is_none())
    }

    pub(super) fn note_lists(&mut self, model: &Model) {
        self.listed = LISTS.map(|kind| answered_at(model, kind));
    }
}

impl Changes {
    /// Puts the incidents from before the console's start before its own entries.
    pub(crate) fn prepend(&mut self, incidents: &[Incident], cluster: &Subject) {
        for incident in incidents.iter().rev().take(retention::KEPT / 2) {
            let at = Moment::new(Duration::ZERO, incident.start);
            self.add(
                Event::Incident(incident.clone().into()),
                cluster.clone(),
                incident.cause.clone(),
                at,
            );
            self.entries.rotate_right(1);
        }
    }
}

impl TimelineEntry {
    /// Whether charts mark it: an earlier incident, a member that failed, a move of the VIP, or a critical finding.
    pub(crate) fn is_incident(&self) -> bool {
        match &self.what {
            Event::Incident(incident) => !incident.is_routine(),
            Event::Cluster(change) => {
                self.vip_move().is_some()
                    || matches!(&**change, Change::Node { to, .. } if to.is_away())
                    || matches!(&**change, Change::FindingOpened { finding } if finding.severity == Severity::Critical)
            }
            Event::Run { .. } | Event::Topology(_) => false,
        }
    }
}

//! The entries of the timeline that may have happened long before they were seen: those after a pause, those from lists
//! that are read rarely, and the incidents from before the console was started.

use super::{Changes, Event, TimelineEntry, retention};
use rmqtop_diagnosis::FindingChange;
use rmqtop_diagnosis::Incident;
use rmqtop_diagnosis::Severity;
use rmqtop_model::ChangeKind;
use rmqtop_model::{Moment, Subject};
use std::time::Duration;

/// A shorter time between two lists is not worth a mention.
const LONG: Duration = Duration::from_secs(30);

impl Changes {
    /// Notes that the changes seen at `now` were the first after a pause.
    pub(crate) fn follow_pause(&mut self, now: Moment) {
        self.seen_at(now)
            .for_each(|entry| entry.follows_pause = true);
        self.resumed = Some(now);
        // It is not known since when these members are in their state.
        self.states.retain(|_, since| *since != now);
    }

    /// Notes how much earlier the change of the last entry may have happened.
    pub(super) fn date_last(&mut self, unseen_for: Duration) {
        let Some(entry) = self.entries.back_mut() else {
            return;
        };
        // A long list is not awaited after a pause.
        entry.follows_pause |= Some(entry.at.earlier(unseen_for)) < self.resumed;
        if unseen_for >= LONG {
            entry.unseen_for = Some(unseen_for);
        }
    }

    fn seen_at(&mut self, now: Moment) -> impl Iterator<Item = &mut TimelineEntry> {
        let latest = self.entries.iter_mut().rev().map(Box::as_mut);
        latest.take_while(move |entry| entry.at == now)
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
                    || matches!(&**change, ChangeKind::Node { to, .. } if to.is_away())
            }
            Event::Finding(change) => {
                matches!(&**change, FindingChange::Opened { finding } if finding.severity == Severity::Critical)
            }
            Event::Run { .. } | Event::Group(_) => false,
        }
    }
}

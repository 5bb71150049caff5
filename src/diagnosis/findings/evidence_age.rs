//! How old the readings behind a finding are. Only an answer dates it; a failed attempt shows nothing.

use rmqtop_model::text::format;
use rmqtop_model::{ByHost, Model, Moment, Reading, SourceKind};
use serde::Serialize;
use std::fmt;
use std::time::Duration;

/// The age of the oldest current answer of one kind of source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Age {
    pub source: SourceKind,
    pub age_ms: u64,
}

impl fmt::Display for Age {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let source = self.source.to_string().replace('_', " ");
        write!(
            f,
            "{source} {} ago",
            format::age(Duration::from_millis(self.age_ms))
        )
    }
}

/// When each source of this kind gave its answer, if that is current.
#[expect(clippy::wildcard_enum_match_arm, reason = "the others have a status")]
fn answer_times(model: &Model, kind: SourceKind, now: Moment) -> Vec<Moment> {
    fn of_hosts<T>(readings: &ByHost<T>) -> Vec<Moment> {
        readings.values().filter_map(Reading::seen_at).collect()
    }
    let mut times = match kind {
        // It takes many requests, and the totals come first.
        SourceKind::Flow => Vec::from_iter(model.flow.last().and(model.flow.asked_at())),
        SourceKind::Links => Vec::from_iter(model.links.seen_at()),
        SourceKind::Admission => of_hosts(&model.admissions),
        SourceKind::Listeners => of_hosts(&model.ports),
        SourceKind::Logins => of_hosts(&model.logins),
        SourceKind::VirtualHosts => of_hosts(&model.vhosts_down),
        _ => {
            let own = model
                .sources
                .values()
                .filter(|status| status.source.kind == kind && model.is_answering(status, now));
            return own.filter_map(|status| status.answered_at).collect();
        }
    };
    times.retain(|at| now.since(*at) <= model.spec_of(kind).fresh);
    times
}

pub(super) fn of_sources(model: &Model, kinds: &[SourceKind], now: Moment) -> Vec<Age> {
    let mut ages = Vec::new();
    for &source in kinds {
        if let Some(oldest) = answer_times(model, source, now).into_iter().min() {
            ages.push(Age {
                source,
                age_ms: u64::try_from(now.since(oldest).as_millis()).unwrap_or(u64::MAX),
            });
        }
    }
    ages
}

/// The latest answer of any of these kinds.
pub(super) fn latest_answer(model: &Model, kinds: &[SourceKind], now: Moment) -> Option<Moment> {
    kinds
        .iter()
        .flat_map(|kind| answer_times(model, *kind, now))
        .max()
}

//! HAProxy's counters of trouble, and how they rose. It keeps no samples, so a rate needs two answers.

use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// How long an increase is remembered.
pub const SPAN: Duration = Duration::from_secs(300);
const MINUTE: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, Copy)]
#[serde(rename_all = "snake_case")]
pub enum Counted {
    Downs,
    FailedChecks,
    ConnectErrors,
    Retries,
    Denied,
    DroppedLogs,
}

/// One counter: what it counts, in which proxy, and for which server.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct HaproxyCounter {
    pub counted: Counted,
    pub proxy: Shown,
    pub server: Shown,
}

/// The counters that are not zero.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Counters(pub Vec<(HaproxyCounter, u64)>);

#[derive(Debug, Clone)]
pub struct CounterHistory {
    last: (Moment, Counters),
    /// Each increase, with the two answers between which it happened.
    increases: Vec<(Moment, Moment, HaproxyCounter, u64)>,
}

impl Counters {
    pub fn of(&self, counter: &HaproxyCounter) -> u64 {
        self.0
            .iter()
            .find(|(it, _)| it == counter)
            .map_or(0, |(_, value)| *value)
    }

    /// Whether a second answer could show a rate that matters.
    pub fn may_rise_fast(&self) -> bool {
        self.0.iter().any(|(it, value)| match it.counted {
            Counted::Downs | Counted::FailedChecks => false,
            Counted::ConnectErrors | Counted::Retries | Counted::Denied => *value >= 100,
            Counted::DroppedLogs => true,
        })
    }
}

impl CounterHistory {
    pub fn increase(&self, counter: &HaproxyCounter, span: Duration, now: Moment) -> u64 {
        let recent = self
            .increases
            .iter()
            .filter(|(from, _, it, _)| it == counter && now.since(*from) <= span);
        recent.map(|(.., by)| by).sum()
    }

    /// The counters that rose between the last two answers, each with its rate per second.
    pub fn rates(&self, now: Moment) -> impl Iterator<Item = (&HaproxyCounter, f64)> {
        let latest = self
            .increases
            .iter()
            .filter(move |(_, to, ..)| *to == self.last.0 && now.since(*to) <= MINUTE);
        latest.map(|(from, to, counter, by)| {
            (counter, *by as f64 / to.since(*from).as_secs_f64().max(1.0))
        })
    }
}

impl Model {
    pub(crate) fn note_counters(&mut self, host: &HostName, at: Moment) {
        let Some(seen) = self.counters.get(host).and_then(|it| it.last()).cloned() else {
            return;
        };
        let history = self
            .counter_history
            .entry(host.clone())
            .or_insert_with(|| CounterHistory {
                last: (at, seen.clone()),
                increases: Vec::new(),
            });
        let (from, before) = std::mem::replace(&mut history.last, (at, seen.clone()));
        history
            .increases
            .retain(|(_, to, ..)| at.since(*to) <= SPAN);
        for (counter, value) in seen.0 {
            let by = value.saturating_sub(before.of(&counter));
            history
                .increases
                .extend((by > 0).then_some((from, at, counter, by)));
        }
    }
}

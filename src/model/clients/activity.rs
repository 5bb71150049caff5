//! Who publishes where, and how far each reader of a stream is. Three sources report it in one form: the members'
//! own counters over SSH, the API of the stream plugin, and the API where rates are detailed.

use crate::collections::{IntoTree, Ordered};
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{QueueName, VhostName};
use crate::readings::observation::{FailureKind, Observation};
use crate::readings::reading::Reading;
use crate::readings::source::{Payload, SourceKind};
use crate::text::Shown;
use crate::text::words::and;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Everything that is asked for a list of publishers or readers.
pub const SOURCES: &[SourceKind] = &[
    SourceKind::Publishers,
    SourceKind::DetailedRates,
    SourceKind::StreamClients,
    SourceKind::Subscriptions,
];
/// Below this rate, a sample of two seconds says less than the difference between two answers.
const SLOW: f64 = 2.0;
/// A reader that keeps up may lag by one batch of messages.
pub const BEHIND: u64 = 200;

/// The answer of one source.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ClientActivity {
    pub publications: Vec<Publication>,
    pub readers: Vec<StreamReader>,
    /// Whether it has the publishers that use channels.
    pub counts_channels: bool,
    /// Whether there were too many to report.
    pub is_cut: bool,
}

/// The messages of one connection to one place.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Publication {
    /// `None` for channels that have closed.
    pub connection: Option<Shown>,
    pub user: Option<Shown>,
    pub vhost: VhostName,
    /// The stream protocol has none.
    pub exchange: Option<Shown>,
    pub target: Target,
    /// Since it connected.
    pub messages: u64,
    pub rate: Option<f64>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Target {
    /// All that it sent to the exchange.
    Exchange,
    Queue(QueueName),
    /// The figures are those for the exchange, which sends some client's messages to this queue.
    Towards(QueueName),
    /// They were unroutable.
    Nowhere,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamReader {
    pub connection: Option<Shown>,
    pub user: Option<Shown>,
    pub vhost: VhostName,
    pub stream: QueueName,
    /// The name of its subscription.
    pub name: Option<Shown>,
    pub offset: Option<u64>,
    pub lag: Option<u64>,
}

impl Publication {
    fn key(&self) -> (Option<&Shown>, &VhostName, Option<&Shown>, &Target) {
        (
            self.connection.as_ref(),
            &self.vhost,
            self.exchange.as_ref(),
            &self.target,
        )
    }

    pub const fn queue(&self) -> Option<&QueueName> {
        match &self.target {
            Target::Queue(name) | Target::Towards(name) => Some(name),
            Target::Exchange | Target::Nowhere => None,
        }
    }

    pub fn add(&mut self, other: &Self) {
        self.messages = self.messages.saturating_add(other.messages);
        self.rate = self
            .rate
            .into_iter()
            .chain(other.rate)
            .reduce(|sum, rate| sum + rate);
    }

    /// Sorts the busiest first.
    pub fn rank(&self) -> Reverse<(u64, u64)> {
        Reverse((self.rate.unwrap_or_default().abs().to_bits(), self.messages))
    }
}

impl ClientActivity {
    /// Stores an answer, with one row for all channels of a connection, and with the rates that the previous one allows.
    pub(crate) fn keep(
        reading: &mut Reading<Self>,
        mut seen: Observation,
        typed: fn(Payload) -> Option<Self>,
    ) {
        if let Ok(
            Payload::Publishers(new) | Payload::StreamClients(new) | Payload::DetailedRates(new),
        ) = &mut seen.outcome
        {
            new.publications
                .order_by(|one, other| one.key().cmp(&other.key()));
            new.publications.dedup_by(|next, kept| {
                let is_same = next.key() == kept.key();
                if is_same {
                    kept.add(next);
                }
                is_same
            });
            let previous = reading.known(seen.source.kind, seen.at).ok();
            if let Some((previous, age)) = previous.zip(reading.age(seen.at)) {
                new.measure_since(previous, age.as_secs_f64().max(1.0));
            }
        }
        seen.keep(reading, typed);
    }

    fn measure_since(&mut self, previous: &Self, seconds: f64) {
        let before: BTreeMap<_, u64> = previous
            .publications
            .iter()
            .map(|row| (row.key(), row.messages))
            .into_map();
        for row in &mut self.publications {
            let more = before
                .get(&row.key())
                .and_then(|before| row.messages.checked_sub(*before));
            let average = more
                .filter(|_| row.connection.is_some())
                .map(|more| more as f64 / seconds);
            row.rate = average
                .filter(|average| row.rate.is_none_or(|rate| rate.max(*average) < SLOW))
                .or(row.rate);
        }
    }
}

/// The rows of `exact`, and those of `rest` with another key.
fn merged<'a, T, K: Ord>(
    exact: impl Iterator<Item = &'a T>,
    rest: impl Iterator<Item = &'a T>,
    key: impl Fn(&'a T) -> K,
) -> Vec<&'a T> {
    let mut rows: Vec<&T> = exact.collect();
    let known: BTreeSet<K> = rows.iter().map(|row| key(row)).into_set();
    rows.extend(rest.filter(|row| !known.contains(&key(row))));
    rows
}

impl Model {
    fn activity_by_ssh(&self, now: Moment) -> impl Iterator<Item = &ClientActivity> {
        self.publishers
            .values()
            .filter_map(move |reading| reading.known(SourceKind::Publishers, now).ok())
    }

    fn activity_by_api(&self, now: Moment) -> impl Iterator<Item = &ClientActivity> {
        let streams = self.stream_clients.known(SourceKind::StreamClients, now);
        streams
            .into_iter()
            .chain(self.detailed_rates.known(SourceKind::DetailedRates, now))
    }

    /// Whether channels have published that closed before they could be named.
    pub fn has_closed_publishers(&self) -> bool {
        let answers = self.publishers.values().filter_map(Reading::last);
        answers
            .flat_map(|answer| &answer.publications)
            .any(|row| row.connection.is_none())
    }

    /// The age of the oldest count over SSH that is still used.
    pub fn activity_age(&self, now: Moment) -> Option<std::time::Duration> {
        let used = self
            .publishers
            .values()
            .filter(|reading| reading.known(SourceKind::Publishers, now).is_ok());
        used.filter_map(|reading| reading.age(now)).max()
    }

    /// The known publishers, the busiest first.
    pub fn publications(&self, now: Moment) -> Vec<&Publication> {
        let counted = self
            .activity_by_ssh(now)
            .flat_map(|activity| &activity.publications);
        let listed = self
            .activity_by_api(now)
            .flat_map(|activity| &activity.publications);
        let mut rows = merged(counted, listed, |row| &row.connection);
        rows.order_by_key(|row| row.rank());
        rows
    }

    /// The known readers of streams, the one that is furthest behind first.
    pub fn readers(&self, now: Moment) -> Vec<&StreamReader> {
        let listed = self
            .activity_by_api(now)
            .flat_map(|activity| &activity.readers);
        let counted = self
            .activity_by_ssh(now)
            .flat_map(|activity| &activity.readers);
        let mut rows = merged(listed, counted, |row| &row.connection);
        rows.order_by_key(|row| Reverse(row.lag));
        rows
    }

    /// The reader of this stream that is furthest behind.
    pub fn slowest_reader(
        &self,
        vhost: &VhostName,
        stream: &QueueName,
        now: Moment,
    ) -> Option<&StreamReader> {
        self.readers(now)
            .into_iter()
            .find(|reader| reader.stream == *stream && reader.vhost == *vhost)
    }

    /// Why the publishers with channels are not all known.
    pub fn publisher_gap(&self, now: Moment) -> Option<Gap> {
        let all = || self.activity_by_ssh(now).chain(self.activity_by_api(now));
        if all().any(|activity| activity.is_cut) {
            Some(Gap::TooMany)
        } else if self
            .activity_by_api(now)
            .any(|activity| activity.counts_channels)
        {
            None
        } else if self
            .activity_by_ssh(now)
            .any(|activity| !activity.counts_channels)
        {
            Some(Gap::NotCounted)
        } else {
            self.unread_members(Gap::PublishersNeedSsh, now)
        }
    }

    /// Why the readers of streams are not all known.
    pub fn reader_gap(&self, now: Moment) -> Option<Gap> {
        let has_plugin = self
            .stream_clients
            .known(SourceKind::StreamClients, now)
            .is_ok();
        self.unread_members(
            if has_plugin {
                Gap::AmqpReadersNeedSsh
            } else {
                Gap::ReadersNeedSsh
            },
            now,
        )
    }

    fn unread_members(&self, without_ssh: Gap, now: Moment) -> Option<Gap> {
        let hosts = self.inventory.nodes().map(|(host, _)| &host.name);
        let unread: Vec<_> = hosts
            .filter(|host| {
                Self::current(&self.publishers, host, SourceKind::Publishers, now).is_none()
            })
            .collect();
        let failure = unread
            .iter()
            .find_map(|host| self.publishers.get(*host)?.failure());
        match failure {
            _ if unread.is_empty() => None,
            None => Some(Gap::Pending),
            Some(failure) if failure.kind == FailureKind::NotConfigured => Some(without_ssh),
            Some(failure) => Some(Gap::Unread {
                hosts: and(unread),
                reason: failure.to_string(),
            }),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Gap {
    #[error("not counted yet")]
    Pending,
    #[error("there are too many publishers to read them all")]
    TooMany,
    #[error("the brokers count no messages (`management.rates_mode = none`)")]
    NotCounted,
    #[error(
        "who publishes where is known only with SSH, or with the costly `management.rates_mode = detailed`"
    )]
    PublishersNeedSsh,
    #[error("offsets are known only with SSH, or with the plugin rabbitmq_stream_management")]
    ReadersNeedSsh,
    #[error("the offsets of AMQP readers are known only with SSH")]
    AmqpReadersNeedSsh,
    #[error("the clients of {hosts} are missing: {reason}")]
    Unread { hosts: String, reason: String },
}

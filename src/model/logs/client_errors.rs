//! What the brokers keep holding against clients, from their logs: errors grouped by reason, object and
//! user. Used by the findings about applications and about queues that do not drain.

mod current;
mod description;
pub(super) mod fault;
mod given_log;
mod tally;
mod words;

pub use fault::{ClientFault, ErrorObject, ErrorReason, between};
pub use given_log::{FailedBoot, GivenLog, NotALog};
pub(crate) use tally::ErrorTally;
pub use words::Redeclaration;

use crate::changes::span::{Span, SpanState};
use crate::cluster::alarm::AlarmResource;
use crate::collections::{IntoTree, Ordered};
use crate::hosts::admission::denial::Denial;
use crate::logs::catalogue::LogText;
use crate::moment::Moment;
use crate::name::{HostName, QueueName, VhostName};
use crate::text::Shown;
use jiff::Timestamp;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tally::ErrorGroup;

/// Errors that are further apart do not belong together, in seconds.
const LONGEST_PAUSE: u64 = 300;
/// 4.3 does not log the value.
const USUAL_CONSUMER_TIMEOUT: u64 = 1800;
/// A longer pause, in seconds, lies between two bursts.
const BETWEEN_BURSTS: u64 = 15;
/// Many clients that fail together once stay within this time, and below `FLOOD`.
const BURST: u64 = 3;
const HOUR: u64 = 3600;
/// One entry can explain why traffic has stopped, for as long as the samples show that.
const SAMPLED: u64 = 660;
const FLOOD: u64 = 1000;
/// rmqtop's own handshakes fail less often than this.
const EAGER: u64 = 10;

/// The errors with one reason, object and user.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct ClientError {
    pub reason: ErrorReason,
    pub vhost: Option<VhostName>,
    /// The queue that the log names.
    pub queue: Option<QueueName>,
    pub user: Option<Shown>,
    /// The name that the last client gave to its connection.
    pub application: Option<Shown>,
    pub count: u64,
    pub first: Timestamp,
    /// The first since the series was last quiet.
    pub resumed: Timestamp,
    pub last: Timestamp,
    pub interval: Duration,
    pub state: SpanState,
    /// Whether work is refused or repeated. The others may be habits of healthy clients.
    pub is_harmful: bool,
    /// In how many ten-second spans of its last minute there was one.
    pub recent_spans: usize,
    /// Whether the errors have ended because the consumer has not come back.
    pub has_given_up: bool,
    pub latest: ClientFault,
    /// The first few names of all these connections.
    pub applications: BTreeSet<Shown>,
    /// Whether the log no longer has the names of some.
    pub has_unnamed: bool,
    /// How long the last connections lasted, if that was the same for each.
    pub lifetime: Option<Duration>,
    /// Empty for a log that the operator gave.
    pub hosts: Vec<HostName>,
}

/// No broker's log was read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LogGap {
    #[error("no log of a broker can be read")]
    NoAccess,
}

/// A log, with how long ago it was read.
#[derive(Debug)]
pub struct ReadLog<'m> {
    pub(crate) host: Option<&'m HostName>,
    pub(crate) tally: &'m ErrorTally,
    pub delay: Duration,
}

impl ReadLog<'_> {
    pub fn denials(&self) -> &[Denial] {
        &self.tally.denials
    }
}

impl ClientFault {
    /// How many seconds must pass before a client can fail like this again.
    fn timeout(&self) -> Option<u64> {
        let heartbeat = self.number_after("timeout: ");
        let consumer = self
            .number_after("value used: ")
            .map(|millis| millis / 1000);
        let is_slow = matches!(
            self.reason,
            ErrorReason::MissedHeartbeats | ErrorReason::ConsumerTimeout
        );
        heartbeat.or(consumer).filter(|_| is_slow)
    }

    /// Whether it raises the alarm of this resource.
    pub fn sets_alarm_of(&self, resource: &AlarmResource) -> bool {
        self.sets_alarm() && self.mentions(&[&format!("{resource} resource")])
    }

    /// Whether an MQTT client missed its keepalive.
    pub(crate) fn is_mqtt_keepalive(&self) -> bool {
        self.reason == ErrorReason::MissedHeartbeats && self.mentions(&["keepalive timeout"])
    }

    /// Whether a connection that its client has left behind ends like this.
    fn may_end_orphan(&self) -> bool {
        self.reason == ErrorReason::MissedHeartbeats || self.says(LogText::DuplicateClientId)
    }

    /// Whether it closes the channel of a consumer at work, which few clients open again.
    fn ends_consumer(&self) -> bool {
        matches!(
            self.reason,
            ErrorReason::ConsumerTimeout | ErrorReason::UnknownDeliveryTag
        )
    }

    /// For how many seconds it may matter.
    fn kept_for(&self) -> u64 {
        self.longest_pause()
            .max(if self.ends_consumer() { HOUR } else { SAMPLED })
    }

    fn longest_pause(&self) -> u64 {
        let slow = if self.reason == ErrorReason::ConsumerTimeout {
            self.timeout()
                .unwrap_or(USUAL_CONSUMER_TIMEOUT)
                .saturating_mul(2)
        } else {
            self.timeout().unwrap_or_default().saturating_mul(10)
        };
        slow.saturating_add(LONGEST_PAUSE)
    }
}

impl ErrorGroup {
    /// Drops the errors before the last long pause. An old count may stand for several minutes.
    fn keep_last_run(&mut self) {
        let longest = self.latest.longest_pause();
        // Of old entries with ever new names, a host keeps one in ten minutes, without a count.
        let is_thinned = self.latest.reason == ErrorReason::Remark;
        let mut pairs = self.counts.keys().zip(self.counts.iter().skip(1));
        let pause = pairs.find(|(later, (age, count))| {
            *age - *later
                > longest.saturating_mul(if is_thinned && **later > 120 {
                    4
                } else if self.latest.reason == ErrorReason::QueueCrashed {
                    // Crashes come in bursts.
                    1
                } else {
                    (**count).min(4)
                })
        });
        if let Some(end) = pause.map(|(later, _)| *later) {
            self.counts.retain(|age, _| *age <= end);
        }
    }

    fn count(&self) -> u64 {
        self.counts
            .values()
            .fold(0, |sum, count| sum.saturating_add(*count))
    }

    /// The longest of the last pauses, in seconds. One stray error after a series does not set a new pace.
    fn pause(&self) -> u64 {
        let pairs = self.counts.keys().zip(self.counts.keys().skip(1));
        let pauses: Vec<u64> = pairs.take(4).map(|(later, age)| age - later).collect();
        let longest = |pauses: &[u64]| pauses.iter().copied().max().unwrap_or_default();
        match pauses.as_slice() {
            [last, before @ ..] if before.len() == 3 && *last > 5 * longest(before) => {
                longest(before)
            }
            all => longest(all),
        }
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "only these depend on their pace"
    )]
    fn is_harmful(&self) -> bool {
        match self.latest.reason {
            ErrorReason::TlsOnPlainPort | ErrorReason::TlsAlert => self.pause() <= EAGER,
            ErrorReason::NotAmqp => self.latest.has_proxy_header(),
            ErrorReason::MissedHeartbeats => !self.ends_old_connections(),
            reason => !matches!(
                reason,
                ErrorReason::Probe
                    | ErrorReason::ExclusiveConsumer
                    | ErrorReason::QueueDown
                    | ErrorReason::Dropped
                    | ErrorReason::Closed
                    | ErrorReason::Remark
            ),
        }
    }

    /// Whether even the youngest connection was opened before the first error. The broker notices a dead connection only two timeouts
    /// later, so one past fault ends many, one after the other. Only a new connection shows that a fault goes on.
    fn ends_old_connections(&self) -> bool {
        let first = self.counts.keys().next_back();
        self.lifetimes
            .iter()
            .min()
            .zip(first)
            .is_some_and(|(lifetime, first)| self.last() + lifetime > first + BURST)
    }

    fn interval(&self) -> Duration {
        Duration::from_secs(self.pause().min(self.latest.longest_pause() / 2))
    }

    /// The age of the first error since the series was last quiet. Old counts stand for a minute or more.
    fn resumed(&self) -> Option<&u64> {
        let ages = self.counts.keys();
        let is_break = |(later, earlier): &(&u64, &u64)| {
            let coarse = if **earlier > 120 {
                (**later / 2).max(60)
            } else {
                0
            };
            *earlier - *later > self.pause().max(BETWEEN_BURSTS) * 3 + coarse
        };
        let pause = ages.clone().zip(ages.clone().skip(1)).find(is_break);
        pause.map(|(later, _)| later).or(ages.last())
    }

    fn state(&self, silence: u64) -> SpanState {
        SpanState::after(Duration::from_secs(silence), self.interval())
    }

    /// Whether the errors have come again and again.
    fn repeats(&self) -> bool {
        let fault = &self.latest;
        let is_one_client =
            fault.reason == ErrorReason::ConsumerTimeout || self.applications.len() == 1;
        let is_handshake = matches!(
            fault.reason,
            ErrorReason::TlsOnPlainPort | ErrorReason::TlsAlert
        );
        let least = match fault.timeout() {
            Some(_) if is_one_client => 2,
            None if fault.reason == ErrorReason::ConsumerTimeout && self.pause() >= 60 => 2,
            _ if self.is_harmful() && !is_handshake => 3,
            _ => 5,
        };
        let span = self
            .counts
            .keys()
            .next_back()
            .map_or(0, |first| first - self.last());
        // An application that is killed twice leaves entries in a few seconds each time, on several members.
        let gaps = self
            .counts
            .keys()
            .zip(self.counts.keys().skip(1))
            .map(|(later, age)| age - later);
        let is_twice = !self.is_harmful()
            && gaps
                .max()
                .is_some_and(|longest| longest > BETWEEN_BURSTS && span - longest <= 2 * BURST);
        let is_repeated = self.counts.len() >= least
            && !is_twice
            && span >= fault.timeout().unwrap_or_default().max(BURST);
        is_repeated || (self.count() >= FLOOD && fault.timeout().is_none())
    }

    fn into_error(self, hosts: Vec<HostName>, silence: u64, now: Moment) -> ClientError {
        let time = |age: Option<&u64>| {
            now.earlier(Duration::from_secs(age.copied().unwrap_or_default()))
                .wall
        };
        let lifetime = self.lifetimes.first_chunk::<3>().and_then(|last| {
            let (least, most) = (*last.iter().min()?, *last.iter().max()?);
            (least >= 5 && most - least <= 1).then(|| Duration::from_secs(most))
        });
        let client = self.latest.client.clone();
        ClientError {
            reason: self.latest.reason,
            vhost: client.vhost,
            queue: match &self.latest.object {
                Some(ErrorObject::Queue(name)) => Some(QueueName::new(name.raw())),
                Some(ErrorObject::Exchange(_)) | None => None,
            },
            user: client.user,
            application: client.application,
            count: self.count(),
            first: time(self.counts.keys().next_back()),
            resumed: time(self.resumed()),
            last: time(self.counts.keys().next()),
            interval: self.interval(),
            state: self.state(silence),
            has_unnamed: self.has_unnamed,
            is_harmful: self.is_harmful(),
            has_given_up: false,
            recent_spans: self
                .counts
                .keys()
                .map(|age| (age - self.last()) / 10)
                .filter(|span| *span <= 6)
                .into_set()
                .len(),
            latest: self.latest,
            applications: self.applications,
            lifetime,
            hosts,
        }
    }
}

/// Sums the groups over the logs; each has the hosts, and its silence when they were read.
fn merge(groups: Vec<(ErrorGroup, Vec<HostName>, u64)>) -> Vec<(ErrorGroup, Vec<HostName>, u64)> {
    let (mut all, mut seen) = (BTreeMap::new(), BTreeMap::new());
    for (group, hosts, silence) in groups {
        let (known, least) = seen
            .entry(group.key())
            .or_insert((BTreeSet::new(), silence));
        known.extend(hosts);
        *least = silence.min(*least);
        group.add_to(&mut all);
    }
    let pairs = all.into_values().zip(seen.into_values());
    let merged = pairs.map(|(mut group, (hosts, silence))| {
        group.keep_last_run();
        (group, Vec::from_iter(hosts), silence)
    });
    merged.collect()
}

/// The groups of all these logs, with their ages now.
fn groups_of(logs: &[ReadLog<'_>]) -> Vec<(ErrorGroup, Vec<HostName>, u64)> {
    // The logs age in step, or the pauses between their entries would change from one moment to the next.
    let newest = logs.iter().map(|log| log.delay).min().unwrap_or_default();
    let groups = logs.iter().flat_map(|log| {
        let delay = newest.as_secs() + log.delay.saturating_sub(newest).as_secs();
        log.tally.groups.iter().map(move |group| {
            let later = group
                .counts
                .iter()
                .map(|(age, count)| (age + delay, *count));
            let aged = ErrorGroup {
                counts: later.into_map(),
                ..group.clone()
            };
            (aged, Vec::from_iter(log.host.cloned()), group.last())
        })
    });
    merge(groups.collect())
}

/// The errors that repeat in these logs, the oldest first.
pub fn repeating(logs: &[ReadLog<'_>], now: Moment) -> Vec<ClientError> {
    series(logs, SpanState::Ongoing, now)
}

/// The series of errors in this state, the oldest first.
fn series(logs: &[ReadLog<'_>], state: SpanState, now: Moment) -> Vec<ClientError> {
    let repeats = |(group, _, silence): &(ErrorGroup, Vec<HostName>, u64)| {
        group.repeats() && group.state(*silence) == state
    };
    let (mut found, mut rest): (Vec<_>, Vec<_>) = groups_of(logs).into_iter().partition(repeats);
    // A client may fail in the same way with a new name each time.
    rest.retain_mut(|(group, _, silence)| {
        let is_of_names = group.latest.object.take().is_some() && group.is_harmful();
        let is_by_chance = matches!(
            group.latest.reason,
            ErrorReason::QueueCrashed | ErrorReason::AccessRefused
        );
        is_of_names && !is_by_chance && group.count() <= 2 && *silence <= LONGEST_PAUSE
    });
    // A few clients miss a temporary queue by chance.
    let is_habit = |(group, ..): &(ErrorGroup, _, _)| {
        group.latest.reason != ErrorReason::NotFound || group.count() >= 10
    };
    found.extend(merge(rest).into_iter().filter(repeats).filter(is_habit));
    let errors = found
        .into_iter()
        .map(|(group, hosts, silence)| group.into_error(hosts, silence, now));
    let mut errors: Vec<ClientError> = errors.collect();
    errors.order_by_key(|error| error.first);
    errors
}

impl ClientError {
    pub const fn span(&self) -> Span {
        Span {
            began: Some(self.resumed),
            last_seen: self.last,
            interval: Some(self.interval),
            state: self.state,
        }
    }

    /// Whether the broker logs this remark beside each of those errors.
    pub fn accompanies(&self, errors: &Self) -> bool {
        let is_close = |one: Timestamp, other: Timestamp| {
            one.duration_since(other).as_secs().unsigned_abs() <= BURST
        };
        self.reason == ErrorReason::Remark
            && errors.reason == ErrorReason::Other
            && is_close(self.first, errors.first)
            && is_close(self.last, errors.last)
    }
}

//! The values that the facts about symptoms hold, and the wording that is too long for a row.

use crate::facts::Origin;
use rmqtop_model::changes::span;
use rmqtop_model::logs::reader::entries::cut;
use rmqtop_model::text::format::{age, byte_rate, rate};
use rmqtop_model::text::words::{and, count, some};
use rmqtop_model::{
    ApplicationName, ClientError, HostName, IntoTree, MessageExit, PortProbe, QueueName, Shown,
    Span, Stop, StoppedActivity, VhostName,
};
use std::fmt;
use std::net::IpAddr;
use std::time::Duration;

pub(crate) fn seconds(count: u64) -> String {
    age(Duration::from_secs(count))
}

/// `orders`, or `orders (vhost shop)`.
pub(crate) fn queue_label(vhost: &VhostName, name: &QueueName) -> String {
    if vhost.0.raw() == "/" {
        name.to_string()
    } else {
        format!("{name} (vhost {vhost})")
    }
}

/// Where the messages end up.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fate {
    Dropped,
    /// The dead-letter exchange routes them to no queue.
    Unrouted,
    /// They lead back into this queue, and the broker drops what has expired there before.
    Cycle,
    Caught(Vec<QueueName>),
    /// They wait in these queues, and come back.
    Retried(Vec<QueueName>),
    /// The routes of the dead-letter exchange are not known.
    DeadLettered,
}

impl Fate {
    pub(super) const fn verb(&self) -> &'static str {
        match self {
            Self::Retried(_) => "retries",
            Self::Caught(_) | Self::DeadLettered => "dead-letters",
            Self::Dropped | Self::Unrouted | Self::Cycle => "loses",
        }
    }

    pub(super) fn destination(&self, exchange: &Shown) -> String {
        match self {
            Self::Dropped => "it has no dead-letter exchange, so they are gone".to_owned(),
            Self::Unrouted => format!(
                "its dead-letter exchange {exchange} routes them to no queue, so they are gone"
            ),
            Self::Cycle => {
                "its dead letters lead back into it, so the broker drops them as a cycle".to_owned()
            }
            Self::Caught(queues) => format!("they are dead-lettered to {}", some(queues)),
            Self::Retried(queues) => {
                format!("they wait in {}, and come back; none is lost", some(queues))
            }
            Self::DeadLettered => format!(
                "they go to the dead-letter exchange {exchange}, whose routes are not known"
            ),
        }
    }
}

pub(crate) fn exit(exit: MessageExit) -> String {
    match exit {
        MessageExit::DeliveryLimit(limit) => {
            format!("its consumers fail on them until the delivery limit of {limit} is reached")
        }
        MessageExit::Rejected => "its consumers reject them".to_owned(),
        MessageExit::Overflow => "it is full, and pushes out the oldest".to_owned(),
        MessageExit::Refused => "it is full, and refuses them".to_owned(),
        MessageExit::Ttl(ttl) if ttl.as_secs() == 0 => {
            format!("they expire after {} ms", ttl.as_millis())
        }
        MessageExit::Ttl(ttl) => format!("they expire after {}", age(ttl)),
        MessageExit::Unknown => "they leave without being delivered".to_owned(),
    }
}

pub(super) fn stop(stop: &Stop, seconds_ago: u64) -> String {
    let place = match (&stop.vhost, &stop.queue) {
        (Some(vhost), Some(name)) => queue_label(vhost, name),
        (Some(vhost), None) => format!("the vhost {vhost}"),
        (None, _) => "the cluster".to_owned(),
    };
    // The samples show only the steps that were silent throughout.
    let ago = format!("over {}", seconds(seconds_ago));
    let before = stop.silence.rate;
    let stopped = if stop.silence.is_total {
        "stopped"
    } else {
        "nearly stopped"
    };
    match stop.activity {
        StoppedActivity::Publishing => format!(
            "publishing to {place} {stopped} {ago} ago; it was {}",
            rate(before)
        ),
        StoppedActivity::Consuming => format!(
            "consuming from {place} {stopped} {ago} ago; it was {}",
            rate(before)
        ),
        StoppedActivity::Arriving => format!(
            "messages {stopped} arriving in {place} {ago} ago; they came at {}",
            rate(before)
        ),
        StoppedActivity::Sending => format!(
            "the clients of {place} {stopped} sending {ago} ago; it was {}",
            byte_rate(before)
        ),
        StoppedActivity::Receiving => format!(
            "the clients of {place} {stopped} receiving {ago} ago; it was {}",
            byte_rate(before)
        ),
    }
}

pub(super) fn at_onset(error: &ClientError) -> String {
    let about = error
        .user
        .as_ref()
        .map_or_default(|_| format!(" for {}", error.who()));
    format!(
        "logged at about that time{about}: {}",
        cut(error.latest.words.as_str(), 200)
    )
}

pub(super) fn logged_on(hosts: &[HostName]) -> String {
    if hosts.is_empty() {
        "in the given log".to_owned()
    } else {
        format!("on {}", and(hosts))
    }
}

pub(super) fn until_end(ago: Duration, times: u64) -> String {
    format!(
        "until its end, {} ago, the given log has {times} times",
        age(ago)
    )
}

pub(super) fn port(probe: &PortProbe) -> String {
    format!(
        "port {} of {} ({})",
        probe.port, probe.address, probe.protocol
    )
}

pub(super) fn piled_up(messages: u64, lasted: u64) -> String {
    format!(
        "{} have piled up in {}",
        count(messages, "message"),
        seconds(lasted)
    )
}

/// Who consumes a queue whose deliveries the broker does not count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LaggingConsumer {
    Known {
        clients: String,
    },
    Mqtt {
        id: Shown,
    },
    /// With the application and the user of each AMQP 1.0 connection in its virtual host.
    Unknown {
        candidates: Vec<(ApplicationName, Shown)>,
    },
}

impl fmt::Display for LaggingConsumer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Known { clients } => write!(f, "the consumer {clients}"),
            Self::Mqtt { id } => write!(f, "the MQTT client {id}"),
            Self::Unknown { candidates } if candidates.is_empty() => f.write_str("its consumer"),
            Self::Unknown { candidates } => {
                let names = candidates
                    .iter()
                    .map(|(application, user)| format!("{application} of user {user}"))
                    .into_set();
                write!(
                    f,
                    "its consumer (the AMQP 1.0 clients there: {})",
                    some(names)
                )
            }
        }
    }
}

/// What connections that broke together have in common.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SharedWay {
    Balancer(HostName),
    Address(IpAddr),
}

pub(super) fn shared(way: Option<&SharedWay>) -> String {
    way.map_or_default(|way| match way {
        SharedWay::Balancer(host) => format!("; they all connect through HAProxy on {host}"),
        SharedWay::Address(peer) => format!("; they all connect from {peer}"),
    })
}

/// `6 times in 2m 30s`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Recurrence {
    times: usize,
    lasted: Duration,
}

impl Recurrence {
    pub(crate) fn new(times: usize, span: &Span) -> Self {
        let lasted = span::between(span.began.unwrap_or(span.last_seen), span.last_seen);
        Self { times, lasted }
    }
}

impl fmt::Display for Recurrence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lasted = seconds(self.lasted.as_secs());
        write!(f, "{} times in {lasted}", self.times)
    }
}

/// A number of findings, with the origin of their titles.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Tally {
    pub number: usize,
    pub origin: Origin,
}

//! The refusals in the brokers' logs, and which of them still go on.

use crate::changes::span::{Span, SpanState};
use crate::collections::Ordered;
use crate::definitions::limits::LimitOwner;
use crate::logs::client_errors::{ReadLog, between};
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{HostName, VhostName};
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

/// A person who mistypes stays below this.
const REPEATED: u64 = 5;

/// Why a broker refused a client.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DenialReason {
    /// The user is unknown, or the password wrong.
    Password(Shown),
    /// The user may only connect from the broker's own host.
    Loopback(Shown),
    /// The user has no permissions in the virtual host.
    Vhost(Shown, VhostName),
    NoVhost(VhostName),
    /// The user's permissions in the virtual host do not cover a queue, an exchange or a topic.
    Resource(Shown, VhostName),
    Connections(LimitOwner, u64),
    NodeConnections(u64),
    /// The limit of a user, or else of the node.
    Channels(Option<Shown>, u64),
    /// Clients find the broker's certificate expired, or one in its chain.
    ServerCertificate,
    ClientCertificate,
}

/// The refusals with one reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Denial {
    pub reason: DenialReason,
    pub count: u64,
    /// The ages of the first and the last one when the log was read.
    pub first: Duration,
    pub last: Duration,
    /// The address of the last client, or of its load balancer.
    pub peer: Option<Shown>,
    /// The last one, in the broker's words.
    pub line: Shown,
    /// Whether the last one was a canary's, by the name of its connection.
    #[serde(default)]
    pub is_canary: bool,
}

/// The latest login of a user to a virtual host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LatestLogin {
    pub(crate) user: Shown,
    pub(crate) vhost: VhostName,
    pub(crate) age: Duration,
}

/// The quoted name after `opening`. The broker does not escape a quote inside it.
fn name_after<'l>(line: &'l str, opening: &str) -> Option<&'l str> {
    let (_, rest) = line.split_once(opening)?;
    let mut ends = rest
        .match_indices('\'')
        .filter_map(|(at, _)| rest.split_at_checked(at));
    let is_end = |after: &str| {
        after
            .chars()
            .nth(1)
            .is_none_or(|next| !next.is_alphanumeric())
    };
    ends.find(|(_, after)| is_end(after)).map(|(name, _)| name)
}

impl DenialReason {
    /// The refusal in the explanation of an entry, with the words to quote.
    pub fn find(why: &str) -> Option<(Self, &str)> {
        const SIGNS: [&str; 4] = [
            "login refused",
            "refused for user",
            "node connection limit",
            "has reached the maximum",
        ];
        const ALERTS: [&str; 2] = [
            "CLIENT ALERT: Fatal - Certificate Expired",
            "SERVER ALERT: Fatal - Certificate Expired",
        ];
        let alert = ALERTS.into_iter().find(|alert| {
            why.starts_with("TLS ") && !why.starts_with("TLS client") && why.contains(alert)
        });
        // Other exceptions hold these words only in a name.
        let code = why
            .strip_prefix("operation ")
            .and_then(|rest| between(rest, " exception ", ":"));
        let is_refusal = code.is_none_or(|code| matches!(code, "access_refused" | "not_allowed"))
            && (why.starts_with("vhost ") || SIGNS.iter().any(|sign| why.contains(sign)));
        let line = alert.or(is_refusal.then_some(why))?;
        Some((Self::of(line)?, line))
    }

    /// The wording is that of `rabbit_reader` and `rabbit_access_control`, from 3.8 to 4.3.
    fn of(line: &str) -> Option<Self> {
        let user = name_after(line, "user '").map(Shown::new);
        let vhost = name_after(line, "vhost '").map(VhostName::new);
        let limit = || {
            line.rsplit(|c: char| !c.is_ascii_digit())
                .find_map(|it| it.parse().ok())
        };
        let has = |words: &str| line.contains(words);
        let is_login = has("login refused") && !line.starts_with("operation ");
        // Anybody can choose the name in a failed login, so nothing else is read from that line.
        Some(if is_login && has("only connect via localhost") {
            Self::Loopback(user?)
        } else if is_login {
            Self::Password(user?)
        } else if let Some(name) = line.strip_prefix("vhost ") {
            Self::NoVhost(VhostName::new(name.strip_suffix(" not found")?))
        } else if has("node connection limit (") {
            // MQTT and STOMP write their own limits without brackets. Those shut out no other client.
            Self::NodeConnections(limit()?)
        } else if has("user connection limit") {
            Self::Connections(LimitOwner::User(user?), limit()?)
        } else if has("connection limit (") {
            Self::Connections(LimitOwner::Vhost(vhost?), limit()?)
        } else if has("number of channels opened") {
            Self::Channels(user, limit()?)
        } else if line.starts_with("CLIENT ALERT") {
            Self::ServerCertificate
        } else if line.starts_with("SERVER ALERT") {
            Self::ClientCertificate
        } else if has("' in vhost '") {
            Self::Resource(user?, vhost?)
        } else if has("access to vhost '") && line.ends_with('\'') {
            Self::Vhost(user?, vhost?)
        } else {
            return None;
        })
    }

    pub const fn vhost(&self) -> Option<&VhostName> {
        if let Self::Vhost(_, vhost)
        | Self::NoVhost(vhost)
        | Self::Resource(_, vhost)
        | Self::Connections(LimitOwner::Vhost(vhost), _) = self
        {
            Some(vhost)
        } else {
            None
        }
    }

    pub const fn user(&self) -> Option<&Shown> {
        let (Self::Password(user)
        | Self::Loopback(user)
        | Self::Vhost(user, _)
        | Self::Resource(user, _)
        | Self::Connections(LimitOwner::User(user), _)) = self
        else {
            return None;
        };
        Some(user)
    }

    /// Whether this login shows that the reason is gone.
    fn is_ended_by(&self, grant: &LatestLogin) -> bool {
        match self {
            Self::Password(user) => *user == grant.user,
            Self::Vhost(user, vhost) => *user == grant.user && *vhost == grant.vhost,
            Self::NoVhost(vhost) => *vhost == grant.vhost,
            Self::Loopback(_)
            | Self::Resource(..)
            | Self::Connections(..)
            | Self::NodeConnections(_)
            | Self::Channels(..)
            | Self::ServerCertificate
            | Self::ClientCertificate => false,
        }
    }
}

impl Denial {
    pub(crate) fn add(&mut self, other: &Self) {
        let (count, first) = (self.count + other.count, self.first.max(other.first));
        if other.last <= self.last {
            self.clone_from(other);
        }
        (self.count, self.first) = (count, first);
    }

    fn interval(&self) -> Duration {
        let gaps = u32::try_from(self.count.saturating_sub(1)).unwrap_or(u32::MAX);
        // Only their mean is known, and clients that back off pause longer each time.
        self.first.saturating_sub(self.last) / gaps.max(1) * 2
    }

    /// Whether they are many, and the next one is not overdue.
    pub fn goes_on(&self) -> bool {
        self.count >= REPEATED && SpanState::after(self.last, self.interval()) == SpanState::Ongoing
    }
}

impl Ongoing<'_> {
    pub fn span(&self, now: Moment) -> Span {
        let lasted = self.denial.first.saturating_sub(self.denial.last);
        Span {
            began: Some(now.earlier(self.age + lasted).wall),
            interval: Some(self.denial.interval()),
            ..Span::seen(now.earlier(self.age).wall)
        }
    }
}

/// Refusals that go on, summed over the members.
#[derive(Debug)]
pub struct Ongoing<'m> {
    pub denial: Denial,
    /// Empty for a log that the operator gave.
    pub hosts: Vec<&'m HostName>,
    /// The age of the last one now.
    pub age: Duration,
}

impl Model {
    /// The refusals that go on, the most frequent first.
    pub fn ongoing_denials(&self, now: Moment) -> Vec<Ongoing<'_>> {
        Self::denials_in(self.broker_logs(now))
    }

    pub fn denials_in(logs: Vec<ReadLog<'_>>) -> Vec<Ongoing<'_>> {
        let mut all: BTreeMap<&DenialReason, Ongoing<'_>> = BTreeMap::new();
        let mut grants = Vec::new();
        for ReadLog { host, tally, delay } in logs {
            grants.extend(tally.grants.iter().map(|it| (it, it.age + delay)));
            for denial in &tally.denials {
                let age = denial.last + delay;
                let known = all.entry(&denial.reason);
                let known = known.and_modify(|it| it.denial.add(denial));
                let known = known.or_insert_with(|| Ongoing {
                    denial: denial.clone(),
                    hosts: Vec::new(),
                    age,
                });
                known.age = known.age.min(age);
                known.hosts.extend(host);
            }
        }
        let is_over = |it: &Ongoing<'_>| {
            let mut later = grants.iter().filter(|(_, age)| *age < it.age);
            !it.denial.goes_on() || later.any(|(grant, _)| it.denial.reason.is_ended_by(grant))
        };
        let mut all: Vec<_> = all.into_values().filter(|it| !is_over(it)).collect();
        all.order_by_key(|it| Reverse(it.denial.count));
        all
    }
}

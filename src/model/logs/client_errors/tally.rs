//! Counts what a broker's log holds against clients: refusals by their reason, and all other errors by reason,
//! object and user. Used for the entries that a host selects, and for those of `check --broker-log`.

use super::fault::{LoggedClient, split};
use super::{ClientFault, ErrorObject, ErrorReason};
use crate::collections::{IntoTree, Ordered};
use crate::hosts::admission::denial::{Denial, DenialReason, LatestLogin};
use crate::logs::reader::entries::{Entry, cut};
use crate::moment::Moment;
use crate::name::{QueueName, VhostName};
use crate::text::Shown;
use crate::text::aim::Aim;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Refusals and logins count for this long.
const RECENT: Duration = Duration::from_secs(300);
/// Once its server is out, a member that is full refuses nobody.
const DAY: Duration = Duration::from_hours(24);
/// Entries from further in the future are from before the clock was corrected.
const SKEW: SignedDuration = SignedDuration::from_secs(60);
/// How many groups, refusals and logins are kept of each log.
const MOST: usize = 200;
const MOST_NAMES: usize = 6;
const SHORTAGES: [&str; 3] = [
    "emfile",
    "descriptor limit alarm set",
    "out of file descriptors",
];

/// What one log says.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorTally {
    pub denials: Vec<Denial>,
    pub(crate) grants: Vec<LatestLogin>,
    /// The last line about a lack of descriptors.
    pub shortage: Option<Shown>,
    pub(super) groups: Vec<ErrorGroup>,
}

/// The errors with one key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ErrorGroup {
    pub(super) latest: ClientFault,
    /// How many errors there were, by their age in seconds.
    pub(super) counts: BTreeMap<u64, u64>,
    /// The names of the connections. Many hold a host or a counter, so they are no part of the key.
    pub(super) applications: BTreeSet<Shown>,
    /// Whether a connection had no name, or its login has left the log.
    #[serde(default)]
    pub(super) has_unnamed: bool,
    /// How many seconds the last connections had lasted.
    pub(super) lifetimes: Vec<u64>,
}

pub(super) type ErrorKey = (
    ErrorReason,
    Option<VhostName>,
    Option<ErrorObject>,
    Option<Shown>,
    Option<Shown>,
    String,
);

impl ErrorGroup {
    pub(super) fn key(&self) -> ErrorKey {
        let ClientFault {
            reason,
            client,
            operation,
            object,
            wording,
            ..
        } = self.latest.clone();
        (
            reason,
            client.vhost,
            object,
            client.user,
            operation,
            wording,
        )
    }

    pub(super) fn last(&self) -> u64 {
        self.counts.keys().next().copied().unwrap_or_default()
    }

    /// Adds `other` to the group with its key.
    pub(super) fn add_to(self, all: &mut BTreeMap<ErrorKey, Self>) {
        let Some(known) = all.get_mut(&self.key()) else {
            all.insert(self.key(), self);
            return;
        };
        if self.last() <= known.last() {
            known.latest = self.latest;
        }
        for (age, count) in self.counts {
            let sum = known.counts.entry(age).or_default();
            *sum = sum.saturating_add(count);
        }
        let room = MOST_NAMES.saturating_sub(known.applications.len());
        known
            .applications
            .extend(self.applications.into_iter().take(room));
        known.has_unnamed |= self.has_unnamed;
        known.lifetimes.extend(self.lifetimes);
        known
            .lifetimes
            .drain(..known.lifetimes.len().saturating_sub(3));
    }
}

/// The state while a log is counted.
#[derive(Default)]
struct LogCounter {
    /// The last login of each connection, with its age.
    logins: BTreeMap<Shown, (LoggedClient, Duration)>,
    /// The queue whose consumer timed out, by the process of the channel.
    timed_out: BTreeMap<String, ErrorObject>,
    grants: BTreeMap<(Shown, VhostName), Duration>,
    denials: BTreeMap<DenialReason, Denial>,
    groups: BTreeMap<ErrorKey, ErrorGroup>,
    shortage: Option<Shown>,
}

impl ErrorTally {
    /// Counts the entries, with their ages at `now`.
    pub(crate) fn of(entries: &[Entry], now: Timestamp) -> Self {
        let mut counter = LogCounter::default();
        for entry in entries {
            let age = entry.at.map(|at| now.duration_since(at));
            if let Some(age) = age.filter(|age| *age > -SKEW) {
                counter.count(entry, Duration::try_from(age).unwrap_or_default());
            }
        }
        let mut groups: Vec<ErrorGroup> = counter.groups.into_values().collect();
        groups.retain(|group| group.last() <= group.latest.kept_for());
        groups.order_by_key(|group| (Reverse(group.counts.len().min(5)), group.last()));
        groups.truncate(MOST);
        let mut denials: Vec<Denial> = counter.denials.into_values().collect();
        denials.order_by_key(|denial| Reverse(denial.count));
        denials.truncate(MOST);
        let grants = counter.grants.into_iter().take(MOST);
        Self {
            denials,
            grants: grants
                .map(|((user, vhost), age)| LatestLogin { user, vhost, age })
                .collect(),
            shortage: counter.shortage,
            groups,
        }
    }
}

impl LogCounter {
    fn count(&mut self, entry: &Entry, age: Duration) {
        let Some(first) = entry.lines.first() else {
            return;
        };
        if first.starts_with("Consumer ") && first.contains("has timed out") {
            let queue = ErrorObject::find(first).map(|(queue, ..)| (entry.process.clone(), queue));
            return self.timed_out.extend(queue);
        }
        let is_login = first.starts_with("connection ") || first.starts_with("Connection ");
        if is_login && let Some(client) = LoggedClient::parse_login(first) {
            return self.count_login(client, age);
        }
        let mut fault = ClientFault::parse(entry);
        let mut client = fault.as_ref().map_or_default(|fault| fault.client.clone());
        let login = client
            .connection
            .as_ref()
            .and_then(|name| self.logins.get(name));
        // A client that never logged in may have the port of an earlier one.
        let is_unopened = |fault: &ClientFault| {
            matches!(
                fault.reason,
                ErrorReason::Dropped
                    | ErrorReason::NotAmqp
                    | ErrorReason::TlsOnPlainPort
                    | ErrorReason::Negotiation
            ) && fault.client.user.is_none()
                && !fault.words.raw().starts_with("{inet_error")
                || first.contains("state: starting")
        };
        let login = login.filter(|_| !fault.as_ref().is_some_and(is_unopened));
        let lifetime = login.map(|(_, began)| began.saturating_sub(age).as_secs());
        if let Some((login, _)) = login {
            client.complete(login);
        }
        if client.is_canary() {
            self.count_denial(entry, &client, age);
        }
        if client.is_rmqtop() {
            return;
        }
        let mut lines = entry
            .lines
            .iter()
            .filter(|_| fault.as_ref().is_none_or(|fault| fault.object.is_none()));
        if let Some(line) = lines.find(|line| SHORTAGES.iter().any(|words| line.contains(words))) {
            self.shortage = Some(Shown::new(&cut(line.trim(), 160)));
        }
        let is_denial = self.count_denial(entry, &client, age);
        fault.take_if(|fault| is_denial && fault.reason != ErrorReason::AccessRefused);
        if let Some(fault) = fault {
            self.count_fault(ClientFault { client, ..fault }, entry, age, lifetime);
        }
    }

    fn count_login(&mut self, client: LoggedClient, age: Duration) {
        let key = client.user.clone().zip(client.vhost.clone());
        if let Some(key) = key.filter(|_| age < RECENT && !client.is_rmqtop()) {
            let known = self.grants.entry(key).or_insert(age);
            *known = age.min(*known);
        }
        if let Some(name) = client.connection.clone() {
            self.logins.insert(name, (client, age));
        }
    }

    /// Returns whether the entry is a refusal.
    fn count_denial(&mut self, entry: &Entry, client: &LoggedClient, age: Duration) -> bool {
        let why = match split(entry) {
            Some((alert, _)) if alert.starts_with("TLS ") => alert.to_owned(),
            Some((_, why)) => why,
            None => return false,
        };
        let Some((reason, line)) = DenialReason::find(&why) else {
            return false;
        };
        let is_of_node = matches!(reason, DenialReason::NodeConnections(_));
        // At a limit, a canary would be counted among the clients.
        let is_counted = !client.is_canary() || matches!(reason, DenialReason::Resource(..));
        if is_counted && age <= if is_of_node { DAY } else { RECENT } {
            let denial = Denial {
                reason: reason.clone(),
                count: entry.count,
                first: age,
                last: age,
                peer: client.peer().map(Shown::new),
                line: Shown::new(&cut(line, 900)),
                is_canary: client.is_canary(),
            };
            let known = self.denials.entry(reason);
            known
                .and_modify(|known| known.add(&denial))
                .or_insert(denial);
        }
        true
    }

    fn count_fault(
        &mut self,
        mut fault: ClientFault,
        entry: &Entry,
        age: Duration,
        lifetime: Option<u64>,
    ) {
        // Health checks open a TCP connection and drop it.
        let is_check = fault.reason == ErrorReason::Dropped && fault.client.user.is_none();
        let name = fault
            .object
            .as_ref()
            .map_or("", |object| object.name().raw());
        if is_check || name.starts_with("rmqtop.") {
            return;
        }
        // Whoever asked may have gone before its answer is ready.
        let is_reply = name.starts_with("amq.gen-") || name.contains("reply");
        let is_publish = fault
            .operation
            .as_ref()
            .is_some_and(|it| it.raw() == "basic.publish");
        if is_reply && is_publish && fault.reason == ErrorReason::NotFound {
            fault.reason = ErrorReason::Probe;
        }
        if fault.reason == ErrorReason::ConsumerTimeout {
            fault.object = self.timed_out.remove(&entry.process);
        }
        let group = ErrorGroup {
            counts: [(age.as_secs(), entry.count)].into_map(),
            applications: fault.client.application.iter().cloned().into_set(),
            has_unnamed: fault.client.application.is_none(),
            lifetimes: Vec::from_iter(lifetime),
            latest: fault,
        };
        group.add_to(&mut self.groups);
    }
}

impl ClientFault {
    /// The queue that it names.
    pub fn queue(&self) -> Option<(VhostName, QueueName)> {
        let ErrorObject::Queue(name) = self.object.as_ref()? else {
            return None;
        };
        let name = QueueName::new(name.raw());
        Some((self.client.vhost.clone()?, name))
    }

    /// What to change, if a rule knows this error.
    pub fn remedy(&self) -> Option<String> {
        let is_known = !matches!(
            self.reason,
            ErrorReason::Remark
                | ErrorReason::Other
                | ErrorReason::Closed
                | ErrorReason::Dropped
                | ErrorReason::AccessRefused
                | ErrorReason::QueueDown
                | ErrorReason::QueueHung
        );
        let group = ErrorGroup {
            latest: self.clone(),
            counts: [(0, 1)].into_map(),
            applications: BTreeSet::new(),
            has_unnamed: false,
            lifetimes: Vec::new(),
        };
        is_known.then(|| {
            group
                .into_error(Vec::new(), 0, Moment::ORIGIN)
                .remedy(&Aim::default())
        })
    }
}

//! Connections grouped into applications, with their machines, traffic, queues and errors. Used by the Applications
//! pane and the Overview.

use super::activity::{BEHIND, StreamReader};
use super::connections::{ChannelRow, ConnectionRow};
use super::identity::{ApplicationName, ClientOrigin, Login};
use crate::collections::{IntoTree, Ordered};
use crate::logs::client_errors::ClientError;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{QueueName, VhostName};
use crate::queues::family;
use crate::queues::row::{QueueFigures, QueuePage, QueueRow};
use crate::subject::Subject;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// A leak opens a connection in each of this many spans.
const SPANS: u64 = 6;
/// The lengths of those spans in seconds, from a fast leak to a slow one.
const SPAN_LENGTHS: [u64; 6] = [5, 15, 60, 300, 1800, 10_800];

/// What makes a row of the list of applications.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Grouping {
    #[default]
    Families,
    /// The exact name, as the broker has it. Scripts rely on these rows.
    Names,
}

impl Grouping {
    fn name(self, client: &ApplicationName) -> ApplicationName {
        match self {
            Self::Families => client.clone(),
            Self::Names => client.text().clone().into(),
        }
    }
}

/// Who consumes which queue.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Subscriptions {
    /// By the names of their connections.
    pub clients: BTreeMap<Shown, Login>,
    /// The queues with a consumer whose deliveries the broker does not count.
    #[serde(default)]
    pub uncounted: BTreeSet<(VhostName, QueueName)>,
    pub consumers: Vec<Subscription>,
}

/// One consumer.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Subscription {
    pub vhost: VhostName,
    pub queue: QueueName,
    pub connection: Shown,
    pub user: Option<Shown>,
}

/// The clients of one family. A figure is `None` while its list is not known.
#[derive(Debug, Clone)]
pub struct Application {
    pub name: ApplicationName,
    pub users: BTreeSet<Shown>,
    pub vhosts: BTreeSet<VhostName>,
    pub libraries: BTreeSet<Shown>,
    pub connections: Vec<Shown>,
    pub blocked: usize,
    /// The names of its clients.
    pub names: BTreeSet<Shown>,
    pub families: BTreeSet<Shown>,
    /// Each with the number of its connections.
    pub machines: BTreeMap<ClientOrigin, usize>,
    /// Its protocols for which the broker keeps no rates.
    pub uncounted: BTreeSet<Shown>,
    /// Bytes per second from it and to it.
    pub received: Option<f64>,
    pub sent: Option<f64>,
    /// The connections that it gains a minute, if it keeps opening more.
    pub growth: Option<f64>,
    /// The lag of its slowest reader of a stream, if that is behind.
    pub lag: Option<u64>,
    /// The names in `queues` for a column, with one for each family.
    pub queue_families: Option<String>,
    /// The ages of its connections, in seconds.
    ages: Vec<(Option<ClientOrigin>, u64)>,
    pub traffic: Option<ApplicationTraffic>,
    /// By the list of connections.
    open_channels: u64,
    /// Each with the number of its consumers there.
    pub queues: Option<BTreeMap<(VhostName, QueueName), usize>>,
    /// What the brokers' logs keep holding against it.
    pub errors: Option<Vec<ClientError>>,
}

/// The sums over an application's channels.
#[derive(Debug, Clone, Copy, Default)]
pub struct ApplicationTraffic {
    pub channels: u64,
    pub published: f64,
    pub delivered: f64,
    pub acknowledged: f64,
    pub unacknowledged: u64,
}

impl From<ApplicationName> for Subject {
    fn from(name: ApplicationName) -> Self {
        Self::Application(name)
    }
}

impl ClientError {
    /// The applications that had this error; none for a client that never logged in.
    pub fn clients(&self) -> BTreeSet<ApplicationName> {
        let given = self.applications.iter().chain(&self.application);
        let mut names: BTreeSet<_> = given
            .map(|name| ApplicationName::new(Some(name), self.user.as_ref(), ""))
            .into_set();
        if names.is_empty() && self.user.is_some() {
            let connection = self
                .latest
                .client
                .connection
                .as_ref()
                .map_or("", Shown::raw);
            names.insert(ApplicationName::new(None, self.user.as_ref(), connection));
        }
        names
    }
}

impl ApplicationTraffic {
    /// The broker leaves out the rates of a channel that has moved no message.
    fn add(&mut self, channel: &ChannelRow) {
        self.channels += 1;
        self.published += channel.published.unwrap_or_default();
        self.delivered += channel.delivered.unwrap_or_default();
        self.acknowledged += channel.acknowledged.unwrap_or_default();
        self.unacknowledged += channel.unacknowledged.unwrap_or_default();
    }
}

/// Connections that were opened one after the other, and are all still open, show a leak in a single list. Returns the length
/// of the spans that show it, and the connections a minute.
fn opening_pace(ages: &[u64]) -> Option<(u64, f64)> {
    // The broker lists a connection a few seconds late.
    let newest = *ages.iter().min()?;
    let opened_in = |span: u64, length: u64| {
        ages.iter()
            .filter(|age| (*age - newest) / length == span)
            .count()
    };
    let length = SPAN_LENGTHS.into_iter().find(|length| {
        newest <= length + 15 && (0..SPANS).all(|span| opened_in(span, *length) > 0)
    })?;
    // The oldest span may hold the application's start.
    let opened: usize = (0..SPANS - 1).map(|span| opened_in(span, length)).sum();
    Some((length, opened as f64 * 60.0 / (length * (SPANS - 1)) as f64))
}

/// The connections a minute of a young, slow leak: the last three came at equal intervals, and the next is not overdue.
fn regular_pace(mut ages: Vec<u64>) -> Option<f64> {
    ages.sort_unstable();
    let [newest, second, third] = *ages.first_chunk()?;
    let gap = second - newest;
    (gap >= 5 && gap.abs_diff(third - second) <= gap / 4 && newest <= gap + 15)
        .then(|| 60.0 / gap as f64)
}

impl Application {
    fn new(name: ApplicationName, model: &Model, has_logs: bool) -> Self {
        Self {
            name,
            users: BTreeSet::new(),
            vhosts: BTreeSet::new(),
            libraries: BTreeSet::new(),
            connections: Vec::new(),
            blocked: 0,
            names: BTreeSet::new(),
            families: BTreeSet::new(),
            machines: BTreeMap::new(),
            uncounted: BTreeSet::new(),
            received: None,
            sent: None,
            growth: None,
            lag: None,
            queue_families: None,
            ages: Vec::new(),
            traffic: model.channels.last().map(|_| ApplicationTraffic::default()),
            open_channels: 0,
            queues: model.subscriptions.last().map(|_| BTreeMap::new()),
            errors: has_logs.then(Vec::new),
        }
    }

    fn add(&mut self, row: &ConnectionRow, model: &Model) {
        let identity = model.identity_of(row);
        self.users.extend(row.user.clone());
        self.vhosts.extend(row.vhost.clone());
        self.libraries.extend(row.library.clone());
        self.connections.push(row.name.clone());
        self.open_channels += row.channels.unwrap_or(0);
        self.blocked += usize::from(row.is_blocked());
        self.names.insert(identity.name.clone());
        self.families.insert(identity.application.pattern().clone());
        self.uncounted.extend(row.login().uncounted);
        if let Some(origin) = identity.origin {
            *self.machines.entry(origin).or_default() += 1;
        }
        for (sum, rate) in [
            (&mut self.received, row.received),
            (&mut self.sent, row.sent),
        ] {
            *sum = rate.map(|rate| rate + sum.unwrap_or_default()).or(*sum);
        }
        let listed_at = model
            .connections
            .seen_at()
            .map(|at| at.wall.as_millisecond().unsigned_abs());
        self.ages.extend(
            listed_at
                .zip(row.connected_at)
                .map(|(now, then)| (identity.origin, now.saturating_sub(then) / 1000)),
        );
    }

    /// Clients that merely reconnect look like a leak, until their number has been watched for a while.
    fn measure_growth(&self, model: &Model, now: Moment) -> Option<f64> {
        let ages: Vec<u64> = self.ages.iter().map(|(_, age)| *age).collect();
        let first = model.directory.first_seen.get(&self.name);
        let Some((length, per_minute)) = opening_pace(&ages) else {
            let has_grown = first.is_some_and(|(_, count)| self.connections.len() > *count);
            return regular_pace(ages).filter(|_| has_grown);
        };
        let is_level = first.is_some_and(|(at, count)| {
            now.since(*at).as_secs() > length * 2 + 15 && self.connections.len() <= *count
        });
        (!is_level).then_some(per_minute)
    }

    fn measure_lag(&self, readers: &[&StreamReader]) -> Option<u64> {
        let behind = readers.iter().filter(|reader| reader.lag >= Some(BEHIND));
        behind
            .filter(|reader| {
                reader
                    .connection
                    .as_ref()
                    .is_some_and(|name| self.connections.contains(name))
            })
            .filter_map(|reader| reader.lag)
            .max()
    }

    /// One machine's part of `growth`.
    pub fn growth_at(&self, machine: ClientOrigin) -> Option<f64> {
        self.growth?;
        let own = self
            .ages
            .iter()
            .filter(|(origin, _)| *origin == Some(machine));
        opening_pace(&own.map(|(_, age)| *age).collect::<Vec<_>>())
            .map(|(_, per_minute)| per_minute)
    }

    fn name_queues(&self) -> Option<String> {
        let queues = self.queues.as_ref()?.keys();
        let names: BTreeSet<_> = queues.map(|(_, queue)| (None, queue.0.raw())).into_set();
        Some(family::summary(&Vec::from_iter(names)).join(", "))
    }

    /// A figure of its channels. With a protocol that has none, zero only means that nothing was counted.
    pub fn figure<T: Default + PartialEq>(&self, of: fn(ApplicationTraffic) -> T) -> Option<T> {
        // Its channels may be newer than their list, or too brief to be in it.
        self.traffic
            .filter(|sum| {
                sum.channels > 0 || (self.open_channels == 0 && self.throughput() < 100.0)
            })
            .map(of)
            .filter(|sum| self.uncounted.is_empty() || *sum != T::default())
    }

    /// Bytes per second in both directions, which the broker counts for every protocol.
    pub fn throughput(&self) -> f64 {
        self.received.unwrap_or_default() + self.sent.unwrap_or_default()
    }

    pub fn subject(&self) -> Subject {
        self.name.clone().into()
    }

    /// Whether the broker refuses or repeats its work.
    pub fn is_failing(&self) -> bool {
        self.errors.iter().flatten().any(|error| error.is_harmful)
    }
}

impl Model {
    /// The applications that consume a queue, each with its number of consumers; `None` if that is not known.
    pub fn consumers_of(
        &self,
        vhost: &VhostName,
        queue: &QueueName,
    ) -> Option<BTreeMap<ApplicationName, usize>> {
        self.consumers_where(|consumer| consumer.queue == *queue && consumer.vhost == *vhost)
    }

    /// The same for several queues together.
    pub fn consumers_of_all(
        &self,
        queues: &[QueueRow],
    ) -> Option<BTreeMap<ApplicationName, usize>> {
        let keys: BTreeSet<_> = queues.iter().map(|row| (&row.name, &row.vhost)).into_set();
        self.consumers_where(|consumer| keys.contains(&(&consumer.queue, &consumer.vhost)))
    }

    fn consumers_where(
        &self,
        is_meant: impl Fn(&Subscription) -> bool,
    ) -> Option<BTreeMap<ApplicationName, usize>> {
        let all = self.subscriptions.last()?.consumers.iter();
        let mut found = BTreeMap::new();
        for consumer in all.filter(|consumer| is_meant(consumer)) {
            let name = self.application_at(consumer.connection.raw(), consumer.user.as_ref());
            *found.entry(name).or_default() += 1;
        }
        Some(found)
    }

    /// Every application that is connected, or that the brokers keep turning away.
    pub fn applications(&self, grouping: Grouping, now: Moment) -> Vec<Application> {
        let errors = self.all_client_errors(now).ok();
        let blank = |name| Application::new(name, self, errors.is_some());
        let mut all: BTreeMap<ApplicationName, Application> = BTreeMap::new();
        let mut owners: HashMap<&str, ApplicationName> = HashMap::new();
        let (connections, subscriptions) = (self.connections.last(), self.subscriptions.last());
        for row in connections.into_iter().flat_map(|page| &page.rows) {
            let name = match grouping {
                Grouping::Families => self.identity_of(row).application.clone(),
                Grouping::Names => ApplicationName::of(row).text().clone().into(),
            };
            owners.insert(row.name.raw(), name.clone());
            let application = all.entry(name.clone()).or_insert_with(|| blank(name));
            application.add(row, self);
        }
        for channel in self.channels.last().into_iter().flat_map(|page| &page.rows) {
            let owner = owners
                .get(channel.connection())
                .and_then(|name| all.get_mut(name));
            if let Some(traffic) = owner.and_then(|it| it.traffic.as_mut()) {
                traffic.add(channel);
            }
        }
        for consumer in subscriptions.into_iter().flat_map(|it| &it.consumers) {
            let owner = owners
                .get(consumer.connection.raw())
                .and_then(|name| all.get_mut(name));
            if let Some(queues) = owner.and_then(|it| it.queues.as_mut()) {
                *queues
                    .entry((consumer.vhost.clone(), consumer.queue.clone()))
                    .or_default() += 1;
            }
        }
        for error in errors.iter().flatten() {
            // A short job that drops its connection is no application in trouble.
            for client in error.clients() {
                let name = grouping.name(&client);
                if error.is_harmful || all.contains_key(&name) {
                    let application = all.entry(name.clone()).or_insert_with(|| blank(name));
                    application.users.extend(error.user.clone());
                    application.families.insert(client.pattern().clone());
                    application
                        .errors
                        .get_or_insert_default()
                        .push(error.clone());
                }
            }
        }
        self.ranked(all.into_values().collect(), now)
    }

    /// Completes the applications, and puts those in trouble first.
    fn ranked(&self, mut all: Vec<Application>, now: Moment) -> Vec<Application> {
        let readers = self.readers(now);
        for application in &mut all {
            application.growth = application.measure_growth(self, now);
            application.queue_families = application.name_queues();
            application.lag = application.measure_lag(&readers);
        }
        all.order_by_key(|row| {
            (
                !row.is_failing() && row.blocked == 0,
                row.growth.is_none(),
                row.lag.is_none(),
            )
        });
        all
    }
}

impl Subscriptions {
    /// Makes a rate of zero unknown where consumers take messages that the broker does not count.
    pub(crate) fn correct(&self, page: &mut QueuePage) {
        for row in page
            .rows
            .iter_mut()
            .filter(|row| row.figures().delivered == Some(0.0))
        {
            if self
                .uncounted
                .contains(&(row.vhost.clone(), row.name.clone()))
            {
                row.count(QueueFigures {
                    delivered: None,
                    ..row.figures()
                });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_slow_leak_shows_with_its_third_connection() {
        assert_eq!(super::regular_pace(vec![900, 44, 4, 24]), Some(3.0));
        assert_eq!(super::regular_pace(vec![900, 144, 104, 124]), None);
        assert_eq!(super::regular_pace(vec![900, 4, 24]), None);
    }
}

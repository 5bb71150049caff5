//! Finds the applications that come and go, and the changes among each queue's consumers. The list of queues counts
//! those every few seconds; their names are read less often.

use super::topology::{is_ours, is_temporary};
use super::{Compared, Look};
use crate::changes::change::{ChangeKind, ConsumerGroup, QueueConsumers};
use crate::{ApplicationName, Model, QueueName, QueueRow, Shown, Subscriptions, VhostName};
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

/// Connections come and go, so only a change of at least this many is logged.
const MANY_CONNECTIONS: u64 = 100;

/// An application as it names itself, and its user. Unlike its label, this does not depend on other lists.
type Client = (ApplicationName, Option<Shown>);

#[derive(Debug, Clone, Default)]
pub(in crate::changes) struct LastClients {
    connections: Option<u64>,
    queue_list: Compared,
    subscriptions: Compared,
    /// The number of consumers in the last list of queues, by fingerprint.
    counts: HashMap<u64, u64>,
    /// As last logged, for the queues that have any.
    consumers: HashMap<u64, QueueConsumers>,
    /// Each with its connections.
    applications: Option<BTreeMap<Client, usize>>,
    /// Those that the last list lacked, each with the time since the list before. One that has only reconnected is missing
    /// for a few seconds, so it has left only if the next list lacks it too.
    missing: BTreeMap<Client, Duration>,
    /// The name under which each was first seen.
    labels: BTreeMap<Client, ApplicationName>,
    pub(in crate::changes) wants_new_list: bool,
}

impl LastClients {
    pub(super) fn compare(&mut self, look: &mut Look<'_>) {
        let model = look.model;
        if let Some(to) = model.connection_count(look.now) {
            let from = *self.connections.get_or_insert(to);
            if from.abs_diff(to) >= MANY_CONNECTIONS {
                self.connections = Some(to);
                look.note(ChangeKind::Connections { from, to });
            }
        }
        let is_behind = self.queue_list.is_behind(&model.queues)
            || self.subscriptions.is_behind(&model.subscriptions);
        if !is_behind || model.counts_apart || look.is_split() {
            return;
        }
        let Some(page) = model.queues.last() else {
            return;
        };
        let lasting: Vec<&QueueRow> = page
            .rows
            .iter()
            .filter(|row| !is_temporary(row) && !is_ours(&row.name))
            .collect();
        if let Some((_, gap)) = self.queue_list.advance(&model.queues, look.now) {
            self.compare_counts(look, &lasting, gap);
        }
        if let Some((listed, gap)) = self.subscriptions.advance(&model.subscriptions, look.now) {
            self.compare_consumers(look, &lasting, listed, gap);
            self.wants_new_list = false;
            self.compare_applications(look, listed, gap);
        }
    }

    /// Logs the loss of a queue's last consumer at once. Its first one waits for its name, where names are read.
    fn compare_counts(&mut self, look: &mut Look<'_>, rows: &[&QueueRow], gap: Duration) {
        let names = &look.model.subscriptions;
        let has_names = names.last().is_some() && names.failure().is_none();
        let old_counts = std::mem::take(&mut self.counts);
        let mut old_consumers = std::mem::take(&mut self.consumers);
        for row in rows {
            let key = row.fingerprint();
            let before = old_counts.get(&key).copied();
            let Some(count) = row.figures().consumers.or(before) else {
                continue;
            };
            self.counts.insert(key, count);
            self.wants_new_list |= count > 0 && before.is_some_and(|before| before != count);
            let unnamed = QueueConsumers {
                count,
                clients: Vec::new(),
            };
            let known = old_consumers.remove(&key);
            let current = match (before, known) {
                (None, None) => unnamed,
                (Some(1..), Some(from)) if count == 0 => {
                    look.note_within(gap, change(row, from, unnamed));
                    continue;
                }
                (Some(0), None) if count > 0 && !has_names => {
                    look.note_within(gap, change(row, QueueConsumers::default(), unnamed.clone()));
                    unnamed
                }
                (_, known) => known.unwrap_or_default(),
            };
            if current.count > 0 {
                self.consumers.insert(key, current);
            }
        }
    }

    fn compare_consumers(
        &mut self,
        look: &mut Look<'_>,
        rows: &[&QueueRow],
        listed: &Subscriptions,
        gap: Duration,
    ) {
        let mut by_queue: BTreeMap<(&VhostName, &QueueName), BTreeMap<Client, u64>> =
            BTreeMap::new();
        for consumer in &listed.consumers {
            if let Some(client) = self.client(look.model, listed, &consumer.connection) {
                *by_queue
                    .entry((&consumer.vhost, &consumer.queue))
                    .or_default()
                    .entry(client)
                    .or_default() += 1;
            }
        }
        for row in rows {
            let mut to = QueueConsumers::default();
            for (client, count) in by_queue
                .remove(&(&row.vhost, &row.name))
                .unwrap_or_default()
            {
                to.count += count;
                to.clients.push(ConsumerGroup {
                    application: self.label(&client),
                    user: client.1,
                    count,
                });
            }
            // The broker does not say whose consumers of some protocols are.
            if to.count == 0 {
                to.count = row.figures().consumers.unwrap_or(0);
            }
            let from = self
                .consumers
                .remove(&row.fingerprint())
                .unwrap_or_default();
            if to.count > 0 {
                // A count that is about to drop must not cost the names.
                let kept = if to.clients.is_empty() && from.count > 0 {
                    &from
                } else {
                    &to
                };
                self.consumers.insert(row.fingerprint(), kept.clone());
            }
            let is_only_named = from.count > 0
                && (from.clients.is_empty() || (to.count > 0 && to.clients.is_empty()));
            if from != to && !is_only_named && self.applications.is_some() {
                look.note_within(gap, change(row, from, to));
            }
        }
    }

    fn compare_applications(&mut self, look: &mut Look<'_>, listed: &Subscriptions, gap: Duration) {
        let mut new: BTreeMap<Client, usize> = BTreeMap::new();
        for connection in listed.clients.keys() {
            if let Some(client) = self.client(look.model, listed, connection) {
                *new.entry(client).or_default() += 1;
            }
        }
        let was_missing = std::mem::take(&mut self.missing);
        if let Some(old) = self.applications.take() {
            for (client, &to) in &new {
                if !old.contains_key(client) {
                    look.note_within(gap, self.application_change(client, 0, to));
                }
            }
            for (client, from) in old {
                if new.contains_key(&client) {
                    continue;
                }
                if let Some(earlier) = was_missing.get(&client) {
                    look.note_within(gap + *earlier, self.application_change(&client, from, 0));
                } else {
                    self.missing.insert(client.clone(), gap);
                    self.wants_new_list = true;
                    new.insert(client, from);
                }
            }
        }
        self.labels.retain(|client, _| new.contains_key(client));
        self.applications = Some(new);
    }

    fn application_change(&self, client: &Client, from: usize, to: usize) -> ChangeKind {
        ChangeKind::Application {
            name: self.label(client),
            user: client.1.clone(),
            from,
            to,
        }
    }

    /// `None` for rmqtop itself, and for a connection that is not listed.
    fn client(
        &mut self,
        model: &Model,
        listed: &Subscriptions,
        connection: &Shown,
    ) -> Option<Client> {
        let login = listed.clients.get(connection)?;
        if login
            .name
            .as_ref()
            .is_some_and(|name| name.raw().starts_with("rmqtop"))
        {
            return None;
        }
        let client = (
            ApplicationName::new(login.name.as_ref(), login.user.as_ref(), ""),
            login.user.clone(),
        );
        self.labels
            .entry(client.clone())
            .or_insert_with(|| model.application_at(connection.raw(), login.user.as_ref()));
        Some(client)
    }

    fn label(&self, client: &Client) -> ApplicationName {
        self.labels.get(client).unwrap_or(&client.0).clone()
    }
}

fn change(row: &QueueRow, from: QueueConsumers, to: QueueConsumers) -> ChangeKind {
    ChangeKind::Consumers {
        vhost: row.vhost.clone(),
        queue: row.name.clone(),
        from,
        to,
    }
}

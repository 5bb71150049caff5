//! Finds the queues, exchanges, bindings, users and permissions that were added, changed or removed.

use super::queues::LastQueues;
use super::{Compared, Look};
use crate::changes::change::{ChangeKind, ObjectKind, ObjectPlace, placed};
use crate::definitions::vhost::DETOUR;
use crate::queues::family;
use crate::text::format::age;
use crate::{Bound, Catalog, QueueName, QueueRow, Routing, Shown, Subject, VhostName};
use std::collections::BTreeMap;
use std::time::Duration;

/// Each object by its kind and name, with its type, tags or patterns.
type Objects = BTreeMap<(ObjectKind, String), (String, ObjectPlace)>;

#[derive(Debug, Clone, Default)]
pub(super) struct LastTopology {
    queue_list: Compared,
    /// It changes with the names of the queues, but not with their figures.
    queue_checksum: u64,
    queues: Option<Objects>,
    catalog_list: Compared,
    catalog: Option<Objects>,
}

impl LastTopology {
    pub(super) fn compare(&mut self, look: &mut Look<'_>, within: &LastQueues) {
        let model = look.model;
        let is_behind =
            self.queue_list.is_behind(&model.queues) || self.catalog_list.is_behind(&model.catalog);
        if !is_behind || model.counts_apart || !look.has_all_members() {
            return;
        }
        if let Ok(page) = model.own_queues(look.now)
            && let Some((_, gap)) = self.queue_list.advance(&model.queues, look.now)
        {
            let checksum = page
                .rows
                .iter()
                .map(QueueRow::fingerprint)
                .fold(0, u64::wrapping_add);
            if std::mem::replace(&mut self.queue_checksum, checksum) != checksum
                || self.queues.is_none()
            {
                let new = queues(&page.rows);
                let mut old = self.queues.take();
                for (key, (value, place)) in old.iter_mut().flatten() {
                    if !new.contains_key(key) {
                        *value = expiry(place, within).unwrap_or_default();
                    }
                }
                note_differences(look, old.as_ref(), &new, gap);
                self.queues = Some(new);
            }
        }
        if let Some(queues) = &self.queues
            && let Some((catalog, gap)) = self.catalog_list.advance(&model.catalog, look.now)
        {
            let new = catalogued(catalog, queues);
            for ((kind, _), (value, place)) in self.catalog.iter_mut().flatten() {
                if *kind == ObjectKind::Binding
                    && let (Some(vhost), Some(queue)) = (&place.vhost, &place.queue)
                    && !is_lasting(queues, vhost, queue)
                {
                    "its queue was deleted".clone_into(value);
                }
            }
            note_differences(look, self.catalog.as_ref(), &new, gap);
            self.catalog = Some(new);
        }
    }
}

fn note_differences(look: &mut Look<'_>, old: Option<&Objects>, new: &Objects, gap: Duration) {
    let Some(old) = old else { return };
    let gone = old.iter().filter(|(key, _)| !new.contains_key(key));
    for (key, (_, place)) in new.iter().chain(gone) {
        let [from, to] = [old, new].map(|objects| objects.get(key).map(|(value, _)| value));
        if from != to {
            let (kind, name) = key.clone();
            look.note_within(
                gap,
                ChangeKind::Object {
                    kind,
                    name,
                    from: from.cloned(),
                    to: to.cloned(),
                    place: Box::new(place.clone()),
                },
            );
        }
    }
}

/// The setting that let the broker delete this queue.
fn expiry(place: &ObjectPlace, within: &LastQueues) -> Option<String> {
    let last = within.last_policy(place.vhost.as_ref()?, place.queue.as_ref()?)?;
    let definition: serde_json::Value = serde_json::from_str(last.definition.raw()).ok()?;
    let unused = Duration::from_millis(definition.get("expires")?.as_u64()?);
    let policy = last.policy.as_ref().or(last.operator_policy.as_ref())?;
    Some(format!(
        "with the policy {policy}, it expires after {} without use",
        age(unused)
    ))
}

pub(super) fn is_temporary(queue: &QueueRow) -> bool {
    let name = queue.name.0.raw();
    // Libraries such as Celery's make a transient queue with an id in its name for each reply.
    let is_generated = queue.durable == Some(false) && family::pattern(name) != name;
    queue.exclusive == Some(true) || name.starts_with("amq.gen-") || is_generated
}

pub(super) fn is_ours(queue: &QueueName) -> bool {
    queue.0.raw().starts_with("rmqtop.")
}

fn queues(rows: &[QueueRow]) -> Objects {
    let mut objects = Objects::new();
    for row in rows.iter().filter(|row| !is_ours(&row.name)) {
        let place = ObjectPlace {
            subject: Some(Subject::queue(&row.vhost, &row.name)),
            vhost: Some(row.vhost.clone()),
            name: Some(row.name.0.clone()),
            queue: Some(row.name.clone()),
            user: None,
            is_temporary: is_temporary(row),
        };
        objects.insert(
            (ObjectKind::Queue, placed(&row.name, &row.vhost)),
            (String::new(), place),
        );
    }
    objects
}

/// Whether the bindings of this queue are worth recording.
fn is_lasting(queues: &Objects, vhost: &VhostName, name: &QueueName) -> bool {
    queues
        .get(&(ObjectKind::Queue, placed(name, vhost)))
        .is_some_and(|(_, place)| !place.is_temporary)
}

fn catalogued(catalog: &Catalog, queues: &Objects) -> Objects {
    let mut objects = Objects::new();
    for (vhost, routing) in &catalog.vhosts {
        let place = ObjectPlace {
            vhost: Some(vhost.clone()),
            ..ObjectPlace::default()
        };
        objects.insert(
            (ObjectKind::Vhost, vhost.to_string()),
            (String::new(), place),
        );
        add_routes(&mut objects, vhost, routing, queues);
    }
    for (user, tags) in catalog.users.iter().flatten() {
        let tags = if tags.is_empty() {
            "no tags".to_owned()
        } else {
            tags.to_string()
        };
        let place = ObjectPlace {
            user: Some(user.clone()),
            ..ObjectPlace::default()
        };
        objects.insert((ObjectKind::User, user.to_string()), (tags, place));
    }
    for grant in catalog.grants.iter().flatten() {
        let name = format!("{} in vhost {}", grant.user, grant.vhost);
        let patterns = format!(
            "configure '{}', write '{}', read '{}'",
            grant.configure, grant.write, grant.read
        );
        let place = ObjectPlace {
            vhost: Some(grant.vhost.clone()),
            user: Some(grant.user.clone()),
            ..ObjectPlace::default()
        };
        objects.insert((ObjectKind::Permission, name), (patterns, place));
    }
    objects
}

fn add_routes(objects: &mut Objects, vhost: &VhostName, routing: &Routing, queues: &Objects) {
    let place = |exchange: &str, name: &Shown| ObjectPlace {
        subject: Some(Subject::exchange(vhost, exchange)),
        vhost: Some(vhost.clone()),
        name: Some(name.clone()),
        ..ObjectPlace::default()
    };
    for exchange in &routing.exchanges {
        if exchange.name.is_empty()
            || exchange.name.starts_with("amq.")
            || exchange.name.starts_with(DETOUR)
        {
            continue;
        }
        let name = Shown::new(&exchange.name);
        let policy = exchange
            .policy
            .as_ref()
            .map_or_default(|policy| format!(", policy {policy}"));
        let value = format!("{}{policy}", Shown::new(&exchange.kind));
        objects.insert(
            (ObjectKind::Exchange, placed(&name, vhost)),
            (value, place(&exchange.name, &name)),
        );
    }
    for binding in routing
        .bindings
        .iter()
        .filter(|binding| !binding.source.starts_with(DETOUR))
    {
        let (target, queue) = match &binding.to {
            Bound::Queue(name) if !is_lasting(queues, vhost, name) => continue,
            Bound::Queue(name) => (name.0.raw(), Some(name.clone())),
            Bound::Exchange(name) => (name.as_str(), None),
        };
        let name = match binding.condition().as_str() {
            "" => Shown::new(&format!("{} → {target}", binding.source)),
            condition => Shown::new(&format!("{} → {target} ({condition})", binding.source)),
        };
        let place = ObjectPlace {
            queue,
            ..place(&binding.source, &name)
        };
        objects.insert(
            (ObjectKind::Binding, placed(&name, vhost)),
            (String::new(), place),
        );
    }
}

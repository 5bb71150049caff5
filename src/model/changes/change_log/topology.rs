//! Compares each list of queues, exchanges, bindings, users and permissions with the one before it. Used by the log of
//! changes and by the Timeline.

use crate::cluster::node::NodeState;
use crate::collections::IntoTree;
use crate::definitions::catalog::Catalog;
use crate::definitions::vhost::{Bound, DETOUR};
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{QueueName, VhostName};
use crate::queues::row::QueueRow;
use crate::subject::Subject;
use crate::text::Shown;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum ObjectKind {
    Vhost,
    User,
    Permission,
    Exchange,
    Queue,
    Binding,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Verb {
    Added,
    Changed,
    Removed,
    Emptied,
}

/// What is compared about one thing.
#[derive(Debug, Clone, PartialEq)]
pub struct Item {
    /// Its type, tags or patterns.
    pub value: String,
    pub about: Option<Subject>,
    /// It ends with its client's connection.
    pub is_temporary: bool,
    /// Its virtual host and its name there, if it can have a family.
    pub place: Option<(VhostName, Shown)>,
    /// The queue that it is, or leads to.
    pub queue: Option<QueueName>,
    /// The user that it is, or belongs to.
    pub user: Option<Shown>,
}

/// Things by kind and name.
type Items = BTreeMap<(ObjectKind, String), Item>;

/// The things of one kind to which the same has happened.
#[derive(Debug)]
pub struct Difference {
    pub kind: ObjectKind,
    pub verb: Verb,
    pub items: Vec<(String, Item)>,
    /// The time between the two lists.
    pub gap: Duration,
}

/// The queues and the catalog, as they were last compared.
#[derive(Debug, Clone, Default)]
pub struct Topology {
    queues: Compared,
    catalog: Compared,
}

#[derive(Debug, Clone, Default)]
struct Compared {
    /// It changes with the list's items, but not with their figures.
    version: u64,
    seen_at: Option<Moment>,
    items: Option<Arc<Items>>,
}

impl Compared {
    fn renew(&mut self, version: u64, at: Moment, read: impl FnOnce() -> Items) -> Vec<Difference> {
        let gap = self.seen_at.replace(at).map(|before| at.since(before));
        if std::mem::replace(&mut self.version, version) == version && self.items.is_some() {
            return Vec::new();
        }
        let new = Arc::new(read());
        let Some(old) = self.items.replace(Arc::clone(&new)) else {
            return Vec::new();
        };
        let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let gone = old.iter().filter(|(key, _)| !new.contains_key(key));
        for (key, item) in new.iter().chain(gone) {
            let verb = match (old.get(key), new.get(key)) {
                (None, _) => Verb::Added,
                (_, None) => Verb::Removed,
                (Some(before), _) if before.value != item.value => Verb::Changed,
                _ => continue,
            };
            let same = found.entry((key.0, verb)).or_default();
            same.push((key.1.clone(), item.clone()));
        }
        let differences = found.into_iter().map(|((kind, verb), items)| Difference {
            kind,
            verb,
            items,
            gap: gap.unwrap_or_default(),
        });
        differences.collect()
    }
}

impl Topology {
    /// What differs in the new lists. `None` without one, and while a member is away: the broker then leaves out what
    /// lives there.
    pub fn compare(&mut self, model: &Model, now: Moment) -> Option<Vec<Difference>> {
        let (listed_at, catalogued_at) = (model.queues.seen_at(), model.catalog.seen_at());
        let all_run = || {
            let mut nodes = model.nodes(now).into_iter();
            nodes.all(|node| node.state == NodeState::Running || node.member == Some(false))
        };
        if (self.queues.seen_at, self.catalog.seen_at) == (listed_at, catalogued_at)
            || model.counts_apart
            || !all_run()
            || !model.partitioned(now).is_empty()
        {
            return None;
        }
        let mut found = Vec::new();
        if let (Ok(page), Some(at)) = (model.own_queues(now), listed_at) {
            let version = page.rows.iter().map(QueueRow::fingerprint);
            let version = version.fold(0, u64::wrapping_add);
            found = self.queues.renew(version, at, || queues(&page.rows));
        }
        if let (Some(catalog), Some(at), Some(queues)) =
            (model.catalog.last(), catalogued_at, &self.queues.items)
        {
            let version = model.catalog.generation();
            found.extend(
                self.catalog
                    .renew(version, at, || catalogued(catalog, queues)),
            );
        }
        Some(found)
    }
}

pub fn placed(name: impl std::fmt::Display, vhost: &VhostName) -> String {
    match vhost.0.raw() {
        "/" => name.to_string(),
        _ => format!("{name} in vhost {vhost}"),
    }
}

pub const fn lasting(value: String, about: Option<Subject>) -> Item {
    Item {
        value,
        about,
        is_temporary: false,
        place: None,
        queue: None,
        user: None,
    }
}

pub(super) fn is_temporary(queue: &QueueRow) -> bool {
    queue.exclusive == Some(true) || queue.name.0.raw().starts_with("amq.gen-")
}

fn queues(rows: &[QueueRow]) -> Items {
    let item = |row: &QueueRow| {
        let about = Some(Subject::queue(&row.vhost, &row.name));
        let item = Item {
            is_temporary: is_temporary(row),
            place: Some((row.vhost.clone(), row.name.0.clone())),
            queue: Some(row.name.clone()),
            ..lasting(String::new(), about)
        };
        ((ObjectKind::Queue, placed(&row.name, &row.vhost)), item)
    };
    let rows = rows
        .iter()
        .filter(|row| !row.name.0.raw().starts_with("rmqtop."));
    rows.map(item).into_map()
}

/// The bindings of temporary queues are left out.
/// Whether the bindings of this queue are worth recording.
fn is_lasting(queues: &Items, vhost: &VhostName, name: &QueueName) -> bool {
    match queues.get(&(ObjectKind::Queue, placed(name, vhost))) {
        Some(queue) => !queue.is_temporary,
        None => !["amq.gen-", "rmqtop."]
            .iter()
            .any(|prefix| name.0.raw().starts_with(prefix)),
    }
}

fn catalogued(catalog: &Catalog, queues: &Items) -> Items {
    let mut items = Items::new();
    for (vhost, routing) in &catalog.vhosts {
        items.insert(
            (ObjectKind::Vhost, vhost.to_string()),
            lasting(String::new(), None),
        );
        let mut add = |kind, name: Shown, value, about, queue| {
            items.insert(
                (kind, placed(&name, vhost)),
                Item {
                    place: Some((vhost.clone(), name)),
                    queue,
                    ..lasting(value, about)
                },
            )
        };
        for exchange in routing
            .exchanges
            .iter()
            .filter(|it| !it.name.is_empty() && !it.name.starts_with("amq."))
            .filter(|exchange| !exchange.name.starts_with(DETOUR))
        {
            let (name, kind) = (Shown::new(&exchange.name), Shown::new(&exchange.kind));
            add(
                ObjectKind::Exchange,
                name,
                kind.to_string(),
                Some(Subject::exchange(vhost, &exchange.name)),
                None,
            );
        }
        for binding in &routing.bindings {
            let (to, queue) = match &binding.to {
                _ if binding.source.starts_with(DETOUR) => continue,
                Bound::Queue(name) if !is_lasting(queues, vhost, name) => continue,
                Bound::Queue(name) => (name.0.raw(), Some(name.clone())),
                Bound::Exchange(name) => (name.as_str(), None),
            };
            let condition = Some(binding.condition()).filter(|it| !it.is_empty());
            let condition = condition.map_or_default(|it| format!(" ({it})"));
            let name = Shown::new(&format!("{} → {to}{condition}", binding.source));
            add(
                ObjectKind::Binding,
                name,
                String::new(),
                Some(Subject::exchange(vhost, &binding.source)),
                queue,
            );
        }
    }
    items.extend(access(catalog));
    items
}

fn access(catalog: &Catalog) -> Items {
    let mut items = Items::new();
    let mut add = |kind, name, value, user: &Shown| {
        let user = Some(user.clone());
        items.insert(
            (kind, name),
            Item {
                user,
                ..lasting(value, None)
            },
        )
    };
    for (user, tags) in catalog.users.iter().flatten() {
        add(
            ObjectKind::User,
            user.to_string(),
            if tags.is_empty() {
                "no tags".to_owned()
            } else {
                tags.to_string()
            },
            user,
        );
    }
    for grant in catalog.grants.iter().flatten() {
        let patterns = format!(
            "configure '{}', write '{}', read '{}'",
            grant.configure, grant.write, grant.read
        );
        add(
            ObjectKind::Permission,
            format!("{} in vhost {}", grant.user, grant.vhost),
            patterns,
            &grant.user,
        );
    }
    items
}

//! The timeline's entries about queues, exchanges, bindings, users and permissions. Things that exist only
//! briefly share one entry, and so do many that change at once.

mod folding;

use super::run_note::RunNote;
use super::{Changes, Event};
use crate::model::Model;
use crate::model::broker::QueueRow;
use crate::model::catalog::Catalog;
use crate::model::collections::IntoTree;
use crate::model::moment::Moment;
use crate::model::name::{QueueName, VhostName};
use crate::model::node::NodeState;
use crate::model::subject::Subject;
use crate::model::text::Shown;
use crate::model::vhost::Bound;
use crate::model::words::{count, some};
use std::collections::BTreeMap;
use std::sync::Arc;

/// More changes of one kind at once share an entry.
const MANY: usize = 5;
/// Fewer messages may be taken without showing in a rate.
const BACKLOG: u64 = 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
#[strum(serialize_all = "lowercase")]
enum Kind {
    Vhost,
    User,
    Permission,
    Exchange,
    Queue,
    Binding,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
#[strum(serialize_all = "lowercase")]
enum Verb {
    Added,
    Changed,
    Removed,
    Emptied,
}

/// What is compared about one thing.
#[derive(Debug, Clone, PartialEq)]
struct Item {
    /// Its type, tags or patterns.
    value: String,
    about: Option<Subject>,
    /// It ends with its client's connection.
    is_temporary: bool,
    /// Its virtual host and its name there, if it can have a family.
    place: Option<(VhostName, Shown)>,
}

/// Things by kind and name.
type Items = BTreeMap<(Kind, String), Item>;

/// A change of topology or access.
#[derive(Debug, Clone, PartialEq)]
pub struct TopologyChange(Form);

#[derive(Debug, Clone, PartialEq)]
enum Form {
    One {
        kind: Kind,
        verb: Verb,
        name: String,
        value: String,
        family: Option<String>,
    },
    Many {
        kind: Kind,
        verb: Verb,
        names: Vec<String>,
        /// The family of them all.
        family: Option<String>,
    },
    /// The number of short-lived things since a time, and the last one.
    ShortLived {
        number: usize,
        last: String,
        since: Moment,
    },
}

/// One list as it was last compared.
#[derive(Debug, Clone, Default)]
pub(super) struct Compared {
    generation: u64,
    seen_at: Option<Moment>,
    items: Option<Arc<Items>>,
}

impl TopologyChange {
    /// The things that share this entry.
    pub(crate) fn members(&self) -> &[String] {
        match &self.0 {
            Form::Many { names, .. } => names,
            Form::One { .. } | Form::ShortLived { .. } => &[],
        }
    }

    pub(super) fn words(&self) -> String {
        match &self.0 {
            Form::One {
                kind,
                verb,
                name,
                value,
                ..
            } if value.is_empty() || *verb == Verb::Removed => format!("{kind} {verb}: {name}"),
            Form::One {
                kind,
                verb,
                name,
                value,
                ..
            } => format!("{kind} {verb}: {name} ({value})"),
            Form::Many {
                kind,
                verb,
                names,
                family,
            } => format!(
                "{} {verb}: {}",
                count(names.len(), &kind.to_string()),
                family.clone().unwrap_or_else(|| some(names))
            ),
            Form::ShortLived {
                number: 1, last, ..
            } => format!("short-lived: {last}"),
            Form::ShortLived { number, last, .. } => {
                format!("{number} short-lived objects, the last: {last}")
            }
        }
    }
}

fn placed(name: impl std::fmt::Display, vhost: &VhostName) -> String {
    match vhost.0.raw() {
        "/" => name.to_string(),
        _ => format!("{name} in vhost {vhost}"),
    }
}

const fn lasting(value: String, about: Option<Subject>) -> Item {
    Item {
        value,
        about,
        is_temporary: false,
        place: None,
    }
}

fn is_temporary(queue: &QueueRow) -> bool {
    queue.exclusive == Some(true) || queue.name.0.raw().starts_with("amq.gen-")
}

fn queues(rows: &[QueueRow]) -> Items {
    let item = |row: &QueueRow| {
        let about = Some(Subject::queue(&row.vhost, &row.name));
        let item = Item {
            is_temporary: is_temporary(row),
            place: Some((row.vhost.clone(), row.name.0.clone())),
            ..lasting(String::new(), about)
        };
        ((Kind::Queue, placed(&row.name, &row.vhost)), item)
    };
    let rows = rows
        .iter()
        .filter(|row| !row.name.0.raw().starts_with("rmqtop."));
    rows.map(item).into_map()
}

/// The bindings of temporary queues are left out.
fn catalogued(catalog: &Catalog, queues: &Items) -> Items {
    let mut items = Items::new();
    for (vhost, routing) in &catalog.vhosts {
        items.insert(
            (Kind::Vhost, vhost.to_string()),
            lasting(String::new(), None),
        );
        let mut add = |kind, name: Shown, value, about| {
            items.insert(
                (kind, placed(&name, vhost)),
                Item {
                    place: Some((vhost.clone(), name)),
                    ..lasting(value, about)
                },
            )
        };
        for exchange in routing
            .exchanges
            .iter()
            .filter(|it| !it.name.is_empty() && !it.name.starts_with("amq."))
        {
            let (name, kind) = (Shown::new(&exchange.name), Shown::new(&exchange.kind));
            add(
                Kind::Exchange,
                name,
                kind.to_string(),
                Some(Subject::exchange(vhost, &exchange.name)),
            );
        }
        let is_lasting = |name: &QueueName| {
            let queue = queues.get(&(Kind::Queue, placed(name, vhost)));
            queue.map_or_else(
                || {
                    !["amq.gen-", "rmqtop."]
                        .iter()
                        .any(|it| name.0.raw().starts_with(it))
                },
                |it| !it.is_temporary,
            )
        };
        for binding in &routing.bindings {
            let to = match &binding.to {
                Bound::Queue(name) if !is_lasting(name) => continue,
                Bound::Queue(name) => name.0.raw(),
                Bound::Exchange(name) => name,
            };
            let condition = Some(binding.condition()).filter(|it| !it.is_empty());
            let condition = condition.map(|it| format!(" ({it})")).unwrap_or_default();
            let name = Shown::new(&format!("{} → {to}{condition}", binding.source));
            add(
                Kind::Binding,
                name,
                String::new(),
                Some(Subject::exchange(vhost, &binding.source)),
            );
        }
    }
    items.extend(access(catalog));
    items
}

/// The differences, by kind and verb.
fn differences<'a>(
    old: &'a Items,
    new: &'a Items,
) -> BTreeMap<(Kind, Verb), Vec<(&'a String, &'a Item)>> {
    let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let gone = old.iter().filter(|(key, _)| !new.contains_key(key));
    for (key, item) in new.iter().chain(gone) {
        let verb = match (old.get(key), new.get(key)) {
            (None, _) => Verb::Added,
            (_, None) => Verb::Removed,
            (Some(before), _) if before.value != item.value => Verb::Changed,
            _ => continue,
        };
        found.entry((key.0, verb)).or_default().push((&key.1, item));
    }
    found
}

/// An entry for each change, or one for all.
fn forms(kind: Kind, verb: Verb, changed: Vec<(&String, &Item)>) -> Vec<(Form, Option<Subject>)> {
    if changed.len() > MANY {
        let names = changed.into_iter().map(|(name, _)| name.clone()).collect();
        return vec![(
            Form::Many {
                kind,
                verb,
                names,
                family: None,
            },
            None,
        )];
    }
    let one = |(name, item): (&String, &Item)| {
        let (name, value) = (name.clone(), item.value.clone());
        (
            Form::One {
                kind,
                verb,
                name,
                value,
                family: item.family(),
            },
            item.about.clone(),
        )
    };
    changed.into_iter().map(one).collect()
}

impl Changes {
    /// Adds what has changed in the lists. While a member is away, the broker leaves out what lives there.
    pub(super) fn look_at_topology(&mut self, model: &Model, run: Option<&RunNote>, now: Moment) {
        let [listed, catalog] = &self.topology;
        let is_new = [
            listed.seen_at != model.queues.seen_at(),
            catalog.seen_at != model.catalog.seen_at(),
        ];
        let all_run = || {
            model
                .nodes(now)
                .iter()
                .all(|it| it.state == NodeState::Running || it.member == Some(false))
        };
        if is_new == [false; 2]
            || model.counts_apart
            || !all_run()
            || !model.partitioned(now).is_empty()
        {
            return;
        }
        let cause = run.map(|run| format!("seen during the run {}", run.words));
        if let Ok(page) = model.own_queues(now) {
            let items =
                (listed.generation != model.queues.generation()).then(|| queues(&page.rows));
            if items.is_some() {
                self.note_emptied(&page.rows, cause.as_ref(), now);
            }
            self.compare(
                0,
                (model.queues.generation(), model.queues.seen_at()),
                items,
                cause.as_ref(),
                now,
            );
        }
        if let (
            Some(catalog),
            [
                Compared {
                    items: Some(queues),
                    ..
                },
                known,
            ],
        ) = (model.catalog.last(), &self.topology)
        {
            let items = (known.generation != model.catalog.generation())
                .then(|| catalogued(catalog, queues));
            self.compare(
                1,
                (model.catalog.generation(), model.catalog.seen_at()),
                items,
                cause.as_ref(),
                now,
            );
        }
    }

    /// Adds the queues whose backlog has gone although nothing was delivered, as after a purge.
    fn note_emptied(&mut self, rows: &[QueueRow], cause: Option<&String>, now: Moment) {
        // A consumer may use a protocol whose deliveries are not counted.
        let is_idle = |row: &&QueueRow| {
            row.figures().delivered <= Some(0.0) && row.figures().consumers <= Some(0)
        };
        let backlog = |row: &QueueRow| {
            Some((
                row.fingerprint(),
                (
                    row.figures().ready.filter(|it| *it >= BACKLOG)?,
                    row.leader.clone(),
                ),
            ))
        };
        let before = std::mem::replace(
            &mut self.backlogs,
            rows.iter().filter(is_idle).filter_map(backlog).collect(),
        );
        let empty = rows
            .iter()
            .filter(is_idle)
            .filter(|row| !before.is_empty() && row.figures().ready == Some(0));
        // A new leader reports 0 at first.
        let emptied = empty.filter_map(|row| {
            Some((
                row,
                before
                    .get(&row.fingerprint())
                    .filter(|(_, leader)| *leader == row.leader)?
                    .0,
            ))
        });
        let changed: Vec<(String, Item)> = emptied
            .map(|(row, held)| {
                (
                    placed(&row.name, &row.vhost),
                    lasting(
                        format!("it held {}", count(held, "message")),
                        Some(Subject::queue(&row.vhost, &row.name)),
                    ),
                )
            })
            .collect();
        for (form, about) in forms(
            Kind::Queue,
            Verb::Emptied,
            changed.iter().map(|(name, item)| (name, item)).collect(),
        ) {
            self.add(
                Event::Topology(TopologyChange(form)),
                about.unwrap_or(Subject::Clients),
                cause.cloned(),
                now,
            );
        }
    }

    /// `items` is `None` if the list is unchanged.
    fn compare(
        &mut self,
        list: usize,
        (generation, seen_at): (u64, Option<Moment>),
        items: Option<Items>,
        cause: Option<&String>,
        now: Moment,
    ) {
        let Some(known) = self.topology.get_mut(list) else {
            return;
        };
        known.generation = generation;
        let gap = std::mem::replace(&mut known.seen_at, seen_at).map(|before| now.since(before));
        let Some(new) = items.map(Arc::new) else {
            return;
        };
        let Some(old) = known.items.replace(Arc::clone(&new)) else {
            return;
        };
        for ((kind, verb), mut changed) in differences(&old, &new) {
            changed.retain(|(name, item)| !self.folds(kind, verb, name, item, now));
            self.fold_families(kind, verb, &mut changed, cause, now);
            for (form, about) in forms(kind, verb, changed) {
                self.add(
                    Event::Topology(TopologyChange(form)),
                    about.unwrap_or(Subject::Clients),
                    cause.cloned(),
                    now,
                );
                if let Some(entry) = self.entries.back_mut() {
                    entry.unseen_for = gap.filter(|gap| *gap >= super::late::LONG);
                }
            }
        }
    }
}

fn access(catalog: &Catalog) -> Items {
    let mut items = Items::new();
    let mut add = |kind, name, value, about| items.insert((kind, name), lasting(value, about));
    for (user, tags) in catalog.users.iter().flatten() {
        add(
            Kind::User,
            user.to_string(),
            if tags.is_empty() {
                "no tags".to_owned()
            } else {
                tags.to_string()
            },
            None,
        );
    }
    for grant in catalog.grants.iter().flatten() {
        let patterns = format!(
            "configure '{}', write '{}', read '{}'",
            grant.configure, grant.write, grant.read
        );
        add(
            Kind::Permission,
            format!("{} in vhost {}", grant.user, grant.vhost),
            patterns,
            None,
        );
    }
    items
}

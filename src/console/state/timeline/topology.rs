//! The timeline's entries about queues, exchanges, bindings, users and permissions. Things that exist only
//! briefly share one entry, and so do many that change at once.

mod folding;

use super::{Changes, Event, RunNote, late};
use rmqtop_model::changes::change_log::topology::{lasting, placed};
use rmqtop_model::text::words::{count, some};
use rmqtop_model::{Difference, Item, Model, Moment, ObjectKind, QueueRow, Subject, Verb};

/// More changes of one kind at once share an entry.
const MANY: usize = 5;
/// Fewer messages may be taken without showing in a rate.
const BACKLOG: u64 = 10;

/// A change of topology or access.
#[derive(Debug, Clone, PartialEq)]
pub struct TopologyChange(EntryForm);

#[derive(Debug, Clone, PartialEq)]
enum EntryForm {
    One {
        kind: ObjectKind,
        verb: Verb,
        name: String,
        value: String,
        family: Option<String>,
    },
    Many {
        kind: ObjectKind,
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

impl TopologyChange {
    /// The things that share this entry.
    pub(crate) fn members(&self) -> &[String] {
        match &self.0 {
            EntryForm::Many { names, .. } => names,
            EntryForm::One { .. } | EntryForm::ShortLived { .. } => &[],
        }
    }

    pub(super) fn words(&self) -> String {
        match &self.0 {
            EntryForm::One {
                kind,
                verb,
                name,
                value,
                ..
            } if value.is_empty() || *verb == Verb::Removed => format!("{kind} {verb}: {name}"),
            EntryForm::One {
                kind,
                verb,
                name,
                value,
                ..
            } => format!("{kind} {verb}: {name} ({value})"),
            EntryForm::Many {
                kind,
                verb,
                names,
                family,
            } => format!(
                "{} {verb}: {}",
                count(names.len(), &kind.to_string()),
                family.clone().unwrap_or_else(|| some(names))
            ),
            EntryForm::ShortLived {
                number: 1, last, ..
            } => format!("short-lived: {last}"),
            EntryForm::ShortLived { number, last, .. } => {
                format!("{number} short-lived objects, the last: {last}")
            }
        }
    }
}

/// An entry for each change, or one for all.
fn forms(
    kind: ObjectKind,
    verb: Verb,
    changed: Vec<(&String, &Item)>,
) -> Vec<(EntryForm, Option<Subject>)> {
    if changed.len() > MANY {
        let names = changed.into_iter().map(|(name, _)| name.clone()).collect();
        return vec![(
            EntryForm::Many {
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
            EntryForm::One {
                kind,
                verb,
                name,
                value,
                family: folding::family_of(item),
            },
            item.about.clone(),
        )
    };
    changed.into_iter().map(one).collect()
}

impl Changes {
    /// Adds what has changed in the lists.
    pub(super) fn look_at_topology(&mut self, model: &Model, run: Option<&RunNote>, now: Moment) {
        let Some(differences) = self.topology.compare(model, now) else {
            return;
        };
        let cause = run.map(|run| format!("seen during the run {}", run.words));
        if let Ok(page) = model.own_queues(now) {
            self.note_emptied(&page.rows, cause.as_ref(), now);
        }
        for difference in differences {
            self.add_difference(&difference, cause.as_ref(), now);
        }
    }

    fn add_difference(&mut self, difference: &Difference, cause: Option<&String>, now: Moment) {
        let Difference {
            kind, verb, gap, ..
        } = *difference;
        let mut changed: Vec<_> = difference
            .items
            .iter()
            .map(|(name, item)| (name, item))
            .collect();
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
                entry.unseen_for = (gap >= late::LONG).then_some(gap);
            }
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
            ObjectKind::Queue,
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
}

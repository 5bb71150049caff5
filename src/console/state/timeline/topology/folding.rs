//! Keeps the timeline short: short-lived things share an entry, and so do the members of a family.

use super::{EntryForm, TopologyChange};
use crate::state::timeline::{Changes, Event};
use rmqtop_diagnosis::Change;
use rmqtop_model::changes::change_log::topology::placed;
use rmqtop_model::queues::family;
use rmqtop_model::{Item, Moment, ObjectKind, Shown, Subject, Verb};
use std::collections::BTreeMap;
use std::time::Duration;

/// What is removed within this time of its creation was short-lived.
const BRIEF: Duration = Duration::from_secs(120);
/// The short-lived things of this long share an entry.
const FOLDED: Duration = Duration::from_mins(15);
/// An entry with this many names takes no more.
const FULL: usize = 5000;

pub(super) fn family_of(item: &Item) -> Option<String> {
    let (vhost, name) = item.place.as_ref()?;
    let pattern = family::pattern(name.raw());
    (pattern != name.raw()).then(|| placed(Shown::new(&pattern), vhost))
}

impl EntryForm {
    /// Its names, if it tells this change of this family.
    fn names_of(&self, change: (ObjectKind, Verb, Option<&String>)) -> Option<&[String]> {
        let (own, names) = match self {
            Self::One {
                kind,
                verb,
                name,
                family,
                ..
            } => ((*kind, *verb, family.as_ref()), std::slice::from_ref(name)),
            Self::Many {
                kind,
                verb,
                names,
                family,
            } => ((*kind, *verb, family.as_ref()), names.as_slice()),
            Self::ShortLived { .. } => return None,
        };
        (own == change && names.len() < FULL).then_some(names)
    }
}

impl Changes {
    /// Whether `change` opens or closes the finding of one queue of a family.
    pub(crate) fn is_folded(&mut self, change: &Change) -> bool {
        if let Change::FindingClosed { finding, .. } = change {
            return self
                .folded
                .remove(&(finding.id.clone(), finding.subject.clone()));
        }
        let Change::FindingOpened { finding } = change else {
            return false;
        };
        let is_folded = finding.is_in_family;
        self.folded
            .extend(is_folded.then(|| (finding.id.clone(), finding.subject.clone())));
        is_folded
    }

    /// Takes the families out of `changed`. Each gets one entry, which replaces its recent ones.
    pub(super) fn fold_families(
        &mut self,
        kind: ObjectKind,
        verb: Verb,
        changed: &mut Vec<(&String, &Item)>,
        cause: Option<&String>,
        now: Moment,
    ) {
        let mut families: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (name, item) in changed.drain(..) {
            families
                .entry(family_of(item))
                .or_default()
                .push((name, item));
        }
        for (family, members) in families {
            let change = (kind, verb, family.as_ref());
            let recent = self
                .entries
                .iter()
                .rev()
                .take_while(|entry| now.since(entry.at) < BRIEF);
            let earlier = recent.filter_map(|entry| {
                let Event::Topology(TopologyChange(form)) = &entry.what else {
                    return None;
                };
                form.names_of(change)
            });
            let mut names: Vec<String> = members.iter().map(|(name, _)| (*name).clone()).collect();
            names.extend(earlier.flatten().cloned());
            if family.is_none() || names.len() < family::SMALLEST {
                changed.extend(members);
                continue;
            }
            while self
                .take_back(BRIEF, now, |form| form.names_of(change).is_some())
                .is_some()
            {}
            let form = EntryForm::Many {
                kind,
                verb,
                names,
                family,
            };
            self.add(
                Event::Topology(TopologyChange(form)),
                Subject::Clients,
                cause.cloned(),
                now,
            );
        }
    }

    /// Takes the newest entry of the last `span` that `is_it` out of the timeline.
    fn take_back(
        &mut self,
        span: Duration,
        now: Moment,
        is_it: impl Fn(&EntryForm) -> bool,
    ) -> Option<EntryForm> {
        let mut recent = self
            .entries
            .iter()
            .rev()
            .take_while(|entry| now.since(entry.at) < span);
        let back = recent
            .position(|entry| matches!(&entry.what, Event::Topology(change) if is_it(&change.0)))?;
        let Event::Topology(change) = self.entries.remove(self.entries.len() - 1 - back)?.what
        else {
            return None;
        };
        Some(change.0)
    }

    /// Whether this change needs no entry of its own. Counts the thing as short-lived once it has gone.
    pub(super) fn folds(
        &mut self,
        kind: ObjectKind,
        verb: Verb,
        name: &str,
        item: &Item,
        now: Moment,
    ) -> bool {
        if verb != Verb::Removed || kind < ObjectKind::Exchange {
            return item.is_temporary;
        }
        let is_its_start = |form: &EntryForm| matches!(form, EntryForm::One { kind: own, verb: Verb::Added, name: known, .. } if *own == kind && known == name);
        if !item.is_temporary && self.take_back(BRIEF, now, is_its_start).is_none() {
            return false;
        }
        let is_open = |form: &EntryForm| matches!(form, EntryForm::ShortLived { since, .. } if now.since(*since) < FOLDED);
        let (number, since) = match self.take_back(FOLDED, now, is_open) {
            Some(EntryForm::ShortLived { number, since, .. }) => (number + 1, since),
            _ => (1, now),
        };
        let form = EntryForm::ShortLived {
            number,
            last: format!("{kind} {name}"),
            since,
        };
        self.add(
            Event::Topology(TopologyChange(form)),
            Subject::Clients,
            None,
            now,
        );
        true
    }
}

//! Keeps the timeline short: many changes of one kind share an entry, and so do the members of a family, and things that
//! exist only briefly.

use super::{Changes, Event};
use rmqtop_model::changes::change::placed;
use rmqtop_model::queues::family;
use rmqtop_model::text::words::{count, some};
use rmqtop_model::{Change, ChangeKind, Model, Moment, ObjectKind, Shown, Subject, Verb};
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// More changes of one kind at once share an entry.
const MANY: usize = 5;
/// What is removed within this time of its creation was short-lived.
const BRIEF: Duration = Duration::from_secs(120);
/// The short-lived things of this long share an entry.
const FOLDED: Duration = Duration::from_mins(15);
/// An entry with this many names takes no more.
const FULL: usize = 5000;

/// What the changes that may share an entry have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    Objects(ObjectKind, Verb),
    Emptied,
    Consumers,
    Applications,
}

/// Several changes in one entry.
#[derive(Debug, Clone, PartialEq)]
pub enum ChangeGroup {
    Many {
        topic: Topic,
        /// The name of each object, or else the sentence of each change.
        members: Vec<String>,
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

impl ChangeGroup {
    pub(crate) fn members(&self) -> &[String] {
        match self {
            Self::Many { members, .. } => members,
            Self::ShortLived { .. } => &[],
        }
    }
}

impl fmt::Display for ChangeGroup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Many {
                topic,
                members,
                family,
            } => match topic {
                Topic::Objects(kind, verb) => write!(
                    f,
                    "{} {verb}: {}",
                    count(members.len(), &kind.to_string()),
                    family.clone().unwrap_or_else(|| some(members))
                ),
                Topic::Emptied => write!(f, "{} emptied", count(members.len(), "queue")),
                Topic::Consumers => write!(
                    f,
                    "the consumers of {} changed",
                    count(members.len(), "queue")
                ),
                Topic::Applications => write!(
                    f,
                    "{} appeared or left",
                    count(members.len(), "application")
                ),
            },
            Self::ShortLived {
                number: 1, last, ..
            } => write!(f, "short-lived: {last}"),
            Self::ShortLived { number, last, .. } => {
                write!(f, "{number} short-lived objects, the last: {last}")
            }
        }
    }
}

/// `None` for a change that always has an entry of its own.
#[expect(clippy::wildcard_enum_match_arm, reason = "the others are few")]
pub(super) fn topic(change: &ChangeKind) -> Option<Topic> {
    match change {
        ChangeKind::Emptied { .. } => Some(Topic::Emptied),
        ChangeKind::Consumers { .. } => Some(Topic::Consumers),
        ChangeKind::Application { .. } => Some(Topic::Applications),
        _ => change
            .object_change()
            .map(|(kind, verb)| Topic::Objects(kind, verb)),
    }
}

fn member_name(change: &ChangeKind) -> String {
    if let ChangeKind::Object { name, .. } = change {
        name.clone()
    } else {
        change.to_string()
    }
}

fn family_of(change: &ChangeKind) -> Option<String> {
    let ChangeKind::Object { place, .. } = change else {
        return None;
    };
    let (vhost, name) = place.vhost.as_ref().zip(place.name.as_ref())?;
    let pattern = family::pattern(name.raw());
    (pattern != name.raw()).then(|| placed(Shown::new(&pattern), vhost))
}

/// The names in an entry, if it is about this topic and this family.
fn family_members(entry: &Event, wanted: Topic, name: &str) -> Option<Vec<String>> {
    match entry {
        Event::Cluster(change)
            if topic(change) == Some(wanted) && family_of(change).as_deref() == Some(name) =>
        {
            Some(vec![member_name(change)])
        }
        Event::Group(ChangeGroup::Many {
            topic,
            members,
            family,
        }) if *topic == wanted && family.as_deref() == Some(name) && members.len() < FULL => {
            Some(members.clone())
        }
        Event::Cluster(_)
        | Event::Group(_)
        | Event::Finding(_)
        | Event::Run { .. }
        | Event::Incident(_) => None,
    }
}

impl Changes {
    /// Adds the changes that have a topic.
    pub(super) fn add_grouped(
        &mut self,
        changes: &[&Change],
        model: &Model,
        cause: Option<&String>,
        now: Moment,
    ) {
        let mut by_topic: BTreeMap<Topic, Vec<&Change>> = BTreeMap::new();
        for change in changes {
            if let Some(topic) = topic(&change.kind)
                && !self.is_short_lived(&change.kind, now)
            {
                by_topic.entry(topic).or_default().push(change);
            }
        }
        for (topic, changes) in by_topic {
            let loose = self.add_families(topic, changes, cause, now);
            if loose.len() > MANY {
                let members = loose
                    .iter()
                    .map(|change| member_name(&change.kind))
                    .collect();
                self.add(
                    Event::Group(ChangeGroup::Many {
                        topic,
                        members,
                        family: None,
                    }),
                    Subject::Clients,
                    cause.cloned(),
                    now,
                );
                self.date_last(
                    loose
                        .iter()
                        .map(|change| change.unseen_for)
                        .max()
                        .unwrap_or_default(),
                );
                continue;
            }
            for change in loose {
                self.add(
                    Event::Cluster(Box::new(change.kind.clone())),
                    change.kind.subject(model),
                    cause.cloned(),
                    now,
                );
                self.date_last(change.unseen_for);
            }
        }
    }

    /// Gives each family one entry, which replaces its recent ones. Returns the other changes.
    fn add_families<'c>(
        &mut self,
        topic: Topic,
        changes: Vec<&'c Change>,
        cause: Option<&String>,
        now: Moment,
    ) -> Vec<&'c Change> {
        let mut families: BTreeMap<Option<String>, Vec<&Change>> = BTreeMap::new();
        for change in changes {
            families
                .entry(family_of(&change.kind))
                .or_default()
                .push(change);
        }
        let mut loose = families.remove(&None).unwrap_or_default();
        for (family, changes) in families {
            let name = family.as_deref().unwrap_or_default();
            let mut members: Vec<String> = changes
                .iter()
                .map(|change| member_name(&change.kind))
                .collect();
            let recent = self
                .entries()
                .take_while(|entry| now.since(entry.at) < BRIEF);
            members.extend(
                recent
                    .filter_map(|entry| family_members(&entry.what, topic, name))
                    .flatten(),
            );
            if members.len() < family::SMALLEST {
                loose.extend(changes);
                continue;
            }
            while self
                .take_back(BRIEF, now, |entry| {
                    family_members(entry, topic, name).is_some()
                })
                .is_some()
            {}
            self.add(
                Event::Group(ChangeGroup::Many {
                    topic,
                    members,
                    family,
                }),
                Subject::Clients,
                cause.cloned(),
                now,
            );
        }
        loose
    }

    /// Takes the newest entry of the last `span` that `is_it` out of the timeline.
    fn take_back(
        &mut self,
        span: Duration,
        now: Moment,
        is_it: impl Fn(&Event) -> bool,
    ) -> Option<Event> {
        let back = self
            .entries()
            .take_while(|entry| now.since(entry.at) < span)
            .position(|entry| is_it(&entry.what))?;
        Some(self.entries.remove(self.entries.len() - 1 - back)?.what)
    }

    /// Whether this change needs no entry of its own. Counts its object as short-lived once that has gone.
    fn is_short_lived(&mut self, change: &ChangeKind, now: Moment) -> bool {
        let ChangeKind::Object {
            kind,
            name,
            to,
            place,
            ..
        } = change
        else {
            return false;
        };
        if to.is_some() || *kind < ObjectKind::Exchange {
            return place.is_temporary;
        }
        let is_its_start = |entry: &Event| {
            let Event::Cluster(start) = entry else {
                return false;
            };
            start.object_change() == Some((*kind, Verb::Added)) && member_name(start) == *name
        };
        if !place.is_temporary && self.take_back(BRIEF, now, is_its_start).is_none() {
            return false;
        }
        let is_open = |entry: &Event| {
            let Event::Group(ChangeGroup::ShortLived { since, .. }) = entry else {
                return false;
            };
            now.since(*since) < FOLDED
        };
        let (number, since) = match self.take_back(FOLDED, now, is_open) {
            Some(Event::Group(ChangeGroup::ShortLived { number, since, .. })) => {
                (number + 1, since)
            }
            _ => (1, now),
        };
        self.add(
            Event::Group(ChangeGroup::ShortLived {
                number,
                last: format!("{kind} {name}"),
                since,
            }),
            Subject::Clients,
            None,
            now,
        );
        true
    }
}

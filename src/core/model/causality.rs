//! The rule by which findings, the Timeline and `history` link a cause to an effect: the cause began no later, and both
//! touch the same thing. Each of them adds only which kinds of its events can lead to which.

use super::name::{NodeName, QueueName, VhostName};
use super::text::Shown;
use jiff::Timestamp;
use std::mem::discriminant;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Thing {
    /// The way that any client may take.
    Path,
    Vhost(VhostName),
    Member(NodeName),
    Queue(VhostName, QueueName),
    User(Shown),
    /// A name from a log, which does not say of what.
    Name(Shown),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Link {
    /// They share only a path or a virtual host, which many others use too.
    Likely,
    Direct,
}

/// When something began, and what it touches.
#[derive(Debug, Clone)]
pub struct Footprint {
    /// In seconds of the Unix epoch.
    earliest: i64,
    /// For a cause, the last time at which an effect can begin.
    latest: i64,
    things: Vec<Thing>,
}

impl Footprint {
    /// At a time that is not known.
    pub const UNDATED: Self = Self {
        earliest: i64::MIN,
        latest: i64::MAX,
        things: Vec::new(),
    };

    /// From `before` seconds before this time to `after` seconds after it.
    pub fn around(at: Timestamp, before: u64, after: u64) -> Self {
        Self {
            earliest: at.as_second().saturating_sub_unsigned(before),
            latest: at.as_second().saturating_add_unsigned(after),
            things: Vec::new(),
        }
    }

    #[must_use]
    pub fn touching(mut self, things: impl IntoIterator<Item = Thing>) -> Self {
        self.things.extend(things);
        self
    }

    pub(crate) const fn may_precede(&self, effect: &Self) -> bool {
        self.earliest <= effect.latest && effect.earliest <= self.latest
    }

    /// `None` if it cannot have caused `effect`.
    pub fn link_to(&self, effect: &Self) -> Option<Link> {
        if !self.may_precede(effect) {
            return None;
        }
        let shared = || {
            self.things
                .iter()
                .filter(|thing| effect.things.contains(thing))
        };
        if shared().any(|thing| !matches!(thing, Thing::Path | Thing::Vhost(_))) {
            return Some(Link::Direct);
        }
        let is_elsewhere = |own: &Thing| {
            let is_alike = |other: &Thing| discriminant(other) == discriminant(own);
            matches!(own, Thing::Vhost(_) | Thing::Queue(..) | Thing::User(_))
                && effect.things.iter().any(is_alike)
                && !shared().any(is_alike)
        };
        (shared().next().is_some() && !self.things.iter().any(is_elsewhere)).then_some(Link::Likely)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[rstest::rstest]
    #[case::same_user(90, &[Thing::User("shop".into())], Some(Link::Direct))]
    #[case::later(120, &[Thing::User("shop".into())], None)]
    #[case::long_before(10, &[Thing::User("shop".into())], None)]
    #[case::on_the_path(90, &[Thing::Path], Some(Link::Likely))]
    #[case::another_user(90, &[Thing::Path, Thing::User("mail".into())], None)]
    #[case::only_at_the_same_time(100, &[], None)]
    fn a_cause_comes_first_and_touches_the_same_thing(
        #[case] second: i64,
        #[case] things: &[Thing],
        #[case] link: Option<Link>,
    ) {
        let at = |second| Footprint::around(Timestamp::from_second(second).unwrap(), 0, 15);
        let effect = at(100).touching([Thing::Path, Thing::User("shop".into())]);
        assert_eq!(at(second).touching(things.to_vec()).link_to(&effect), link);
    }
}

//! The rule by which findings, the Timeline and `history` link a cause to an effect: the cause began no later, and both
//! touch the same thing. Each of them adds only which kinds of its events can lead to which.

use crate::clients::identity::ApplicationName;
use crate::name::{HostName, NodeName, QueueName, VhostName};
use crate::text::Shown;
use jiff::Timestamp;
use std::mem::discriminant;
use std::net::IpAddr;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Thing {
    /// The way that any client may take.
    Path,
    /// A cause that touches this stops every client; an effect that does has hit them all.
    AllClients,
    /// The contact between the members.
    Peers,
    Vip(IpAddr),
    Host(HostName),
    Member(NodeName),
    Vhost(VhostName),
    Queue(VhostName, QueueName),
    User(Shown),
    Application(ApplicationName),
    /// A name from a log, which does not say of what.
    Name(Shown),
}

impl Thing {
    /// Whether so many applications may use it that two faults can share it by chance.
    const fn is_common(&self) -> bool {
        matches!(self, Self::Path | Self::Vhost(_) | Self::User(_))
    }
}

/// How two faults are related, the weakest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CausalLink {
    /// They began together, and share only what many others use too. That is no cause, and hides nothing.
    Coincides,
    /// Both are dated, the cause began no later, and it touches what the effect is about.
    Follows,
    /// They are two present states of one thing.
    PartOf,
}

/// When something began, and what it touches.
#[derive(Debug, Clone)]
pub struct Footprint {
    /// The earliest start and, for a cause, the last time at which an effect can begin; in seconds of the Unix epoch.
    time: Option<(i64, i64)>,
    things: Vec<Thing>,
}

impl Footprint {
    /// A present state, whose start is not known.
    pub const UNDATED: Self = Self {
        time: None,
        things: Vec::new(),
    };

    /// From `before` seconds before this time to `after` seconds after it.
    pub fn around(at: Timestamp, before: u64, after: u64) -> Self {
        let second = at.as_second();
        Self {
            time: Some((
                second.saturating_sub_unsigned(before),
                second.saturating_add_unsigned(after),
            )),
            things: Vec::new(),
        }
    }

    #[must_use]
    pub fn touching(mut self, things: impl IntoIterator<Item = Thing>) -> Self {
        self.things.extend(things);
        self
    }

    pub fn may_precede(&self, effect: &Self) -> bool {
        self.time
            .zip(effect.time)
            .is_none_or(|((first, last), (from, to))| first <= to && from <= last)
    }

    /// `None` if they have nothing to do with each other.
    pub fn link_to(&self, effect: &Self) -> Option<CausalLink> {
        if !self.may_precede(effect) {
            return None;
        }
        let are_dated = self.time.is_some() && effect.time.is_some();
        let shared = || {
            self.things
                .iter()
                .filter(|thing| effect.things.contains(thing))
        };
        if shared().any(|thing| !thing.is_common()) {
            return Some(if are_dated {
                CausalLink::Follows
            } else {
                CausalLink::PartOf
            });
        }
        if !are_dated {
            return None;
        }
        if self.things.contains(&Thing::AllClients) && effect.things.contains(&Thing::Path) {
            return Some(CausalLink::Follows);
        }
        let is_elsewhere = |own: &Thing| {
            let is_alike = |other: &Thing| discriminant(other) == discriminant(own);
            matches!(
                own,
                Thing::Vhost(_) | Thing::Queue(..) | Thing::User(_) | Thing::Application(_)
            ) && effect.things.iter().any(is_alike)
                && !shared().any(is_alike)
        };
        (shared().next().is_some() && !self.things.iter().any(is_elsewhere))
            .then_some(CausalLink::Coincides)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn queue() -> Thing {
        Thing::Queue(VhostName::new("/"), QueueName::new("mail"))
    }

    #[rstest::rstest]
    #[case::same_queue(Some(90), queue(), Some(CausalLink::Follows))]
    #[case::later(Some(120), queue(), None)]
    #[case::long_before(Some(10), queue(), None)]
    #[case::a_state_of_that_queue(None, queue(), Some(CausalLink::PartOf))]
    #[case::every_client(Some(90), Thing::AllClients, Some(CausalLink::Follows))]
    #[case::every_client_since_who_knows_when(None, Thing::AllClients, None)]
    #[case::same_user(Some(90), Thing::User("shop".into()), Some(CausalLink::Coincides))]
    #[case::on_the_path(Some(90), Thing::Path, Some(CausalLink::Coincides))]
    #[case::undated_on_the_path(None, Thing::Path, None)]
    #[case::another_user(Some(90), Thing::User("mail".into()), None)]
    #[case::only_at_the_same_time(Some(100), Thing::Peers, None)]
    fn a_cause_comes_first_and_touches_the_same_thing(
        #[case] second: Option<i64>,
        #[case] thing: Thing,
        #[case] link: Option<CausalLink>,
    ) {
        let at = |second| Footprint::around(Timestamp::from_second(second).unwrap(), 0, 15);
        let effect = at(100).touching([Thing::Path, Thing::User("shop".into()), queue()]);
        let cause = second.map_or(Footprint::UNDATED, at).touching([thing]);
        assert_eq!(cause.link_to(&effect), link);
    }
}

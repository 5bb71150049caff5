//! Decides whether one occurrence explains another. Time alone never does: a row of `mechanisms` must lead from the one
//! to the other. Findings, logged errors, the Timeline's changes and the episodes of `history` are all linked here.

use super::mechanisms::{Harm, MECHANISMS, Relation, Timing};
use jiff::Timestamp;
use rmqtop_model::{ApplicationName, HostName, NodeName, QueueName, Shown, VhostName};
use std::mem::discriminant;
use std::net::IpAddr;

/// No effect begins more seconds than this after its cause has ended.
const LONGEST_LAG: i64 = 600;
/// Two ends are one if at most this many seconds lie between them.
const TOGETHER: u64 = 40;

/// What an occurrence touches.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Thing {
    /// A cause that touches this stops every client; an effect that does has hit them all.
    AllClients,
    /// The contact between the members.
    Peers,
    /// The TLS handshakes of clients.
    Handshakes,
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
    fn is_common(&self) -> bool {
        matches!(self, Self::Vhost(_) | Self::User(_))
            || matches!(self, Self::Name(name) if name.raw() == "/")
    }
}

/// The time within which something began, in seconds of the Unix epoch.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Onset {
    earliest: i64,
    latest: i64,
}

impl Onset {
    /// From `before` seconds before this time to `after` seconds after it.
    pub(crate) fn around(at: Timestamp, before: u64, after: u64) -> Self {
        Self {
            earliest: at.as_second().saturating_sub_unsigned(before),
            latest: at.as_second().saturating_add_unsigned(after),
        }
    }

    pub(crate) fn exact(at: Timestamp) -> Self {
        Self::around(at, 0, 0)
    }

    /// Whether it can lie between `lead` seconds before `first` and `lag` seconds after `last`.
    fn is_within(self, first: i64, lead: i64, last: i64, lag: i64) -> bool {
        first.saturating_sub(lead) <= self.latest && self.earliest <= last.saturating_add(lag)
    }
}

/// A finding, an episode, a logged error or a change, as far as the linker needs to know it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Occurrence {
    pub(crate) harms: Vec<Harm>,
    /// `None` for a present state that nothing dates.
    pub(crate) onset: Option<Onset>,
    /// `None` while it lasts.
    pub(crate) end: Option<Timestamp>,
    pub(crate) things: Vec<Thing>,
    /// The host that a log says it of.
    pub(crate) host: Option<Shown>,
    /// The host that saw it, or that lost the VIP.
    pub(crate) peer: Option<Shown>,
}

impl Occurrence {
    pub(crate) fn explains(&self, effect: &Self) -> bool {
        // Most pairs of a day are far apart.
        if let (Some(end), Some(onset)) = (self.end, effect.onset)
            && onset.earliest > end.as_second() + LONGEST_LAG
        {
            return false;
        }
        MECHANISMS.iter().any(|row| {
            effect.has_any(row.effects)
                && self.has_any(row.causes)
                && row.timing.iter().all(|timing| self.fits(*timing, effect))
                && self.is_related(row.relation, effect)
        })
    }

    /// Whether they began together, and nothing puts them in different places. That is no cause.
    pub(crate) fn coincides_with(&self, other: &Self) -> bool {
        let is_elsewhere = |own: &Thing| {
            let is_alike = |thing: &Thing| discriminant(thing) == discriminant(own);
            matches!(
                own,
                Thing::Vhost(_) | Thing::Queue(..) | Thing::User(_) | Thing::Application(_)
            ) && other.things.iter().any(is_alike)
                && !self.shared_with(other).any(is_alike)
        };
        self.are_dated(other)
            && self.fits(Timing::AtStart(0, 0), other)
            && !self.things.iter().any(is_elsewhere)
    }

    pub(crate) fn has_any(&self, harms: &[Harm]) -> bool {
        self.harms.iter().any(|harm| harms.contains(harm))
    }

    const fn are_dated(&self, other: &Self) -> bool {
        self.onset.is_some() && other.onset.is_some()
    }

    fn shared_with<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a Thing> {
        self.things
            .iter()
            .filter(|thing| other.things.contains(thing))
    }

    /// What is not dated cannot come too late, so only the relation decides.
    fn fits(&self, timing: Timing, effect: &Self) -> bool {
        let (Some(start), Some(onset)) = (self.onset, effect.onset) else {
            return true;
        };
        let end = self.end.map(Timestamp::as_second);
        let effects_end = effect.end.map(Timestamp::as_second);
        let end_together = || {
            end.zip(effects_end)
                .is_some_and(|(own, other)| own.abs_diff(other) <= TOGETHER)
        };
        match timing {
            Timing::During(lead, lag) => {
                onset.is_within(start.earliest, lead, end.unwrap_or(i64::MAX), lag)
            }
            Timing::AtStart(lead, lag) => onset.is_within(start.earliest, lead, start.latest, lag),
            Timing::AtEnd(lead, lag) => end.is_some_and(|end| onset.is_within(end, lead, end, lag)),
            Timing::AtEdge(lead, lag) => {
                self.fits(Timing::AtStart(lead, lag), effect)
                    || self.fits(Timing::AtEnd(lead, lag), effect)
            }
            Timing::EndsTogether => end_together(),
            Timing::LastsAsLong => end.is_none() || end_together(),
            Timing::EndsFirst => {
                end.is_some_and(|own| effects_end.is_none_or(|other| own <= other))
            }
        }
    }

    fn is_related(&self, relation: Relation, effect: &Self) -> bool {
        let is_same_host = self.host.is_some() && self.host == effect.host;
        let is_peer = self.host.is_some() && self.host == effect.peer;
        let is_between = is_same_host || (is_peer && self.harms.contains(&Harm::CutOff));
        match relation {
            Relation::Cluster => self.are_dated(effect) || self.is_related(Relation::Thing, effect),
            Relation::Thing => self.shared_with(effect).any(|thing| !thing.is_common()),
            Relation::Target => self.shared_with(effect).next().is_some(),
            Relation::Queue => self
                .shared_with(effect)
                .any(|thing| matches!(thing, Thing::Queue(..))),
            Relation::Place => effect
                .things
                .iter()
                .all(|thing| self.things.contains(thing)),
            Relation::Host => is_same_host,
            Relation::Contact => is_between || effect.host.is_none(),
            Relation::Balancer => self.peer == effect.peer,
            Relation::FormerHolder => is_peer || effect.peer.is_none(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rstest::rstest;

    fn queue() -> Thing {
        Thing::Queue(VhostName::new("/"), QueueName::new("mail"))
    }

    fn user(name: &str) -> Thing {
        Thing::User(name.into())
    }

    fn occurrence(harms: &[Harm], second: Option<i64>, things: Vec<Thing>) -> Occurrence {
        let at = second.map(|second| Timestamp::from_second(second).unwrap());
        Occurrence {
            harms: harms.to_vec(),
            onset: at.map(|at| Onset::around(at, 0, 15)),
            things,
            ..Occurrence::default()
        }
    }

    #[rstest]
    #[case::same_queue(Harm::Errors, Some(90), queue(), true, true)]
    #[case::later(Harm::Errors, Some(120), queue(), false, false)]
    #[case::long_before(Harm::Errors, Some(10), queue(), false, false)]
    #[case::no_mechanism(Harm::Elections, Some(90), queue(), false, true)]
    #[case::a_state_of_that_queue(Harm::QueueFault, None, queue(), true, false)]
    #[case::every_client(Harm::NoService, Some(90), Thing::AllClients, true, true)]
    #[case::every_client_since_who_knows_when(
        Harm::NoService,
        None,
        Thing::AllClients,
        false,
        false
    )]
    #[case::same_user(Harm::Errors, Some(90), user("shop"), false, true)]
    #[case::another_user(Harm::Errors, Some(90), user("mail"), false, false)]
    #[case::another_member(Harm::MemberAway, Some(100), Thing::Peers, false, true)]
    fn a_cause_comes_first_and_touches_the_same_thing(
        #[case] harm: Harm,
        #[case] second: Option<i64>,
        #[case] thing: Thing,
        #[case] explains: bool,
        #[case] coincides: bool,
    ) {
        let stop = occurrence(
            &[Harm::Stall, Harm::NoOutput],
            Some(100),
            vec![user("shop"), queue()],
        );
        let cause = occurrence(&[harm], second, vec![thing]);
        assert_eq!(cause.explains(&stop), explains);
        assert_eq!(cause.coincides_with(&stop), coincides);
    }
}

//! The parts of the facts about members, and the sentences that are too long for a row.

use super::MemberFact;
use crate::facts::resources::noun;
use rmqtop_model::text::words::{and, count};
use rmqtop_model::{FailureKind, LoadReport, NodeName, Response, Shown};
use std::fmt;
use std::time::Duration;

/// The form of a word that agrees with a list.
pub(super) const fn agreeing<T>(list: &[T], one: &'static str, many: &'static str) -> &'static str {
    if list.len() == 1 { one } else { many }
}

pub(super) fn because(why: Option<&MemberFact>) -> String {
    why.map_or_default(|why| format!(": {why}"))
}

pub(super) fn times(restarts: u32) -> String {
    match restarts {
        0 => String::new(),
        1 => ", once so far".to_owned(),
        many => format!(", {many} times so far"),
    }
}

/// The verbs are for none, for one and for several of the members.
pub(super) fn no_majority(away: usize, all: usize, [none, one, many]: [&str; 3]) -> String {
    match away {
        count if count == all => format!("none of the {all} members {none}"),
        1 => format!("1 of {all} members {one}: no majority"),
        count => format!("{count} of {all} members {many}: no majority"),
    }
}

/// How a management API responds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Door {
    pub(crate) host: Shown,
    pub(crate) response: Response,
    pub(crate) failure: Option<FailureKind>,
}

impl fmt::Display for Door {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let host = &self.host;
        let does = match (self.response, self.failure) {
            (Response::Refused, _) => {
                return write!(f, "nothing listens on the management port of {host}");
            }
            (Response::Mute, _) => "accepts connections but does not answer",
            (Response::Silent, _) => {
                return write!(f, "the management port of {host} does not answer");
            }
            (_, Some(FailureKind::Tls)) => {
                return write!(f, "TLS to the management API of {host} fails");
            }
            (_, Some(FailureKind::Unauthorized)) => "refuses the user or the password",
            (_, Some(FailureKind::Forbidden)) => "denies this user access",
            (Response::Speaks, _) => "gives no usable answer",
            (Response::OtherUsers, _) => "refuses a login that other members accept",
            (_, Some(FailureKind::Secret)) => "needs a password",
            (Response::Unknown, Some(_)) => "cannot be queried",
            (Response::Unknown | Response::Open, _) => "has not been queried recently",
        };
        write!(f, "the management API of {host} {does}")
    }
}

/// Whom the members wait for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Awaited {
    Silent(Vec<NodeName>),
    Barred(NodeName),
    Unknown,
}

impl fmt::Display for Awaited {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Silent(nodes) => f.write_str(&and(nodes)),
            Self::Barred(node) => write!(f, "{node}, whose port for clustering they cannot reach"),
            Self::Unknown => f.write_str("one of them"),
        }
    }
}

/// How a partition divides the members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Sides {
    /// The members of each side see only each other.
    Clear(Vec<Vec<NodeName>>),
    /// Only the links between these pairs are cut.
    CutLinks(Vec<(NodeName, NodeName)>),
}

impl fmt::Display for Sides {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Clear(sides) => match sides.as_slice() {
                [one, other] => write!(f, "{} on one side, {} on the other", and(one), and(other)),
                many => f.write_str(&many.iter().map(and).collect::<Vec<_>>().join(" | ")),
            },
            Self::CutLinks(pairs) => {
                let pairs = pairs.iter().map(|(a, b)| format!("{a} and {b}"));
                write!(f, "{} do not see each other", and(pairs))
            }
        }
    }
}

/// What a slow member was asked for. Of two that are equally late, the last one is named.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
pub enum Query {
    #[strum(to_string = "the list of members")]
    Members,
    #[strum(to_string = "the list of queues")]
    Queues,
    #[strum(to_string = "the totals")]
    Totals,
}

/// What shows that a slow member works.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SignOfLife {
    LateAnswer(Query),
    Host,
    Peers,
}

/// How a slow member copes.
#[derive(Debug, Clone, PartialEq)]
pub struct Strain {
    pub(crate) sign: SignOfLife,
    pub(crate) took: Duration,
    pub(crate) run_queue: Option<u64>,
    pub(crate) load: Option<LoadReport>,
}

impl fmt::Display for Strain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.took.as_secs();
        match self.sign {
            SignOfLife::LateAnswer(query) => write!(f, "{query} took {seconds} s"),
            SignOfLife::Host => write!(
                f,
                "its API gave no answer in {seconds} s, but its host shows that it works"
            ),
            SignOfLife::Peers => write!(
                f,
                "its API gave no answer in {seconds} s, but it answers its peers"
            ),
        }?;
        if let Some(length) = self.run_queue {
            write!(f, "; run queue {length}")?;
        }
        let Some(load) = &self.load else {
            return Ok(());
        };
        if let Some((average, processors)) = load.average {
            write!(f, "; load {average:.1} on {}", count(processors, "CPU"))?;
        }
        for (what, share) in load.waits.iter().filter(|(_, share)| *share >= 10) {
            write!(f, "; waits for {} {share} % of the time", noun(*what))?;
        }
        if let Some(percent) = load.quota {
            write!(f, "; limited to {percent} % of a CPU")?;
        }
        Ok(())
    }
}

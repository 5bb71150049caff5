//! What a plan does to the cluster, its clients and their messages. Planners make effects, the plan holds them, and
//! `summary` ranks them. A journal keeps the weight and the sentence of each.

use crate::action::Harm;
use crate::plan::harm::Safety;
use rmqtop_forecast::{Address, Fate, Ranking, Risk, Share};
use rmqtop_model::queues::family;
use rmqtop_model::text::words::{and, count, some};
use rmqtop_model::{Bound, QueueName, Shown, Tally, VhostName};
use serde::{Deserialize, Serialize, Serializer};
use std::fmt::{self, Display};

/// How much an effect matters, the gravest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Weight {
    Loss,
    PossibleLoss,
    /// Only its sentence is known, which may name a loss.
    Unranked,

    /// Clients are cut off, or have to wait.
    Interruption,
    Change,
    /// Worth knowing, but costs no message. Shown on request.
    Background,
}

/// What an effect is about, where a prompt or a summary depends on that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// What a setting of a queue does to its messages.
    Messages,
    /// Messages are removed only once a file has them.
    Saved,
    /// It happens only if rmqtop is killed.
    AfterKill,
    /// Messages are kept, but some of their fields may not be.
    Fields,
    /// Its objects are what the operator chose, so the whole plan names every one.
    Roster,
    /// The data of a node outside the cluster is not missed. Only the leading effect says so.
    Safe(Safety),
    /// Some clients are not served meanwhile.
    Outage,
    /// Stored messages may be lost, and no reading can tell.
    NotRuledOut,
    /// Queues without a backlog end with their clients, who have to declare them again.
    TemporaryQueues,
    Other,
}

/// What an effect touches. After a wait, the operator is asked again about one that the confirmed plan lacks.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Stake {
    /// The messages that this setting, such as `max-length`, or else a disruption costs.
    Setting(Option<&'static str>),
    /// The messages that wait in a queue.
    Backlog(QueueName),
    /// The durable queues that go with a member.
    Erasure,
    Risk(Risk),
    /// Some messages of a binding may reach no queue.
    PartOfRoute(Address),
    /// None of them reaches a queue.
    Route(Address),
    DeadLetters(QueueName),
    Shovel(Shown),
    /// A queue that makes the broker refuse publishers.
    Refusal(QueueName),
    /// An exchange that is deleted.
    Exchange(String),
    /// A queue or an exchange that starts or stops getting messages.
    Receiver(Bound),
}

#[derive(Debug, Clone)]
pub struct Effect {
    pub weight: Weight,
    pub(crate) kind: Kind,
    /// The queues that follow its words.
    pub(crate) objects: Vec<String>,
    /// The same queues with one name for each family, if they have any.
    families: Option<Vec<String>>,
    /// The same queues, if they are listed by what they hold.
    pub(crate) ranking: Option<Box<Ranking>>,
    /// How many messages it concerns, if they were counted.
    pub(crate) count: Option<u64>,
    /// Whether it is the sentence with which the plan opens.
    pub(crate) leads: bool,
    pub(crate) stakes: Vec<Stake>,
    /// Like `count`, also if only some queues were counted; `None` if it is not about a number of messages.
    pub(crate) tally: Option<Tally>,
    /// Whether it comes and goes with clients.
    pub(crate) is_transient: bool,
    /// What becomes of the messages that it counts, if a setting of their queue decides that.
    pub(crate) fate: Option<Fate>,
    words: String,
}

/// How many objects of a roster a summary names.
const ROSTER: usize = 12;
/// Up to this many queues keep their own names.
const APART: usize = 5;
/// How many members of families the whole plan names.
const OPENED: usize = 200;

impl Effect {
    pub fn new(weight: Weight, words: impl Into<String>) -> Self {
        Self {
            weight,
            kind: Kind::Other,
            objects: Vec::new(),
            ranking: None,
            families: None,
            count: None,
            leads: false,
            stakes: Vec::new(),
            tally: None,
            is_transient: false,
            fate: None,
            words: words.into(),
        }
    }

    pub(crate) fn loss(words: impl Into<String>) -> Self {
        Self::new(Weight::Loss, words)
    }

    pub(crate) fn possible_loss(words: impl Into<String>) -> Self {
        Self::new(Weight::PossibleLoss, words)
    }

    pub(crate) fn interruption(words: impl Into<String>) -> Self {
        Self::new(Weight::Interruption, words)
    }

    pub fn change(words: impl Into<String>) -> Self {
        Self::new(Weight::Change, words)
    }

    pub(crate) fn background(words: impl Into<String>) -> Self {
        Self::new(Weight::Background, words)
    }

    pub(crate) fn of_kind(self, kind: Kind) -> Self {
        Self { kind, ..self }
    }

    pub(crate) fn safe(self, safety: Safety) -> Self {
        self.of_kind(Kind::Safe(safety))
    }

    pub(crate) fn leading(self) -> Self {
        let leads = true;
        Self { leads, ..self }
    }

    pub(crate) fn counting(self, count: Option<u64>) -> Self {
        self.tallying([count].into_iter().collect())
    }

    pub(crate) fn tallying(self, tally: Tally) -> Self {
        Self {
            count: tally.whole(),
            tally: Some(tally),
            ..self
        }
    }

    pub(crate) fn risking(mut self, stakes: impl IntoIterator<Item = Stake>) -> Self {
        self.stakes.extend(stakes);
        self
    }

    pub(crate) fn with_fate(self, fate: Fate) -> Self {
        Self {
            fate: Some(fate),
            ..self
        }
    }

    pub(crate) fn transient(self) -> Self {
        Self {
            is_transient: true,
            ..self
        }
    }

    /// Whether it is a loss that only its weight tells from others.
    pub(crate) fn is_plain_loss(&self) -> bool {
        self.is_loss() && !self.is_transient && self.stakes.is_empty()
    }

    pub(crate) fn naming(self, queues: impl IntoIterator<Item = impl Display>) -> Self {
        let objects = queues.into_iter().map(|name| name.to_string()).collect();
        Self { objects, ..self }
    }

    /// Lets the summary show its objects, which are these queues, by family.
    pub(crate) fn by_family<'q>(
        self,
        queues: impl IntoIterator<Item = (Option<&'q VhostName>, &'q str)>,
    ) -> Self {
        let queues: Vec<_> = queues.into_iter().collect();
        let families = (queues.len() > APART)
            .then(|| family::summary(&queues))
            .filter(|names| names.len() < queues.len());
        Self { families, ..self }
    }

    /// Names queues of one virtual host.
    pub(crate) fn naming_queues<'q>(
        self,
        names: impl IntoIterator<Item = &'q QueueName> + Copy,
    ) -> Self {
        self.naming(names)
            .by_family(names.into_iter().map(|name| (None, name.0.raw())))
    }

    pub(crate) fn ranking(self, queues: &Ranking) -> Self {
        Self {
            ranking: Some(Box::new(queues.clone())),
            ..self.naming(queues.names())
        }
    }

    /// The same effect, of one among several members.
    pub(crate) fn on(self, member: impl Display) -> Self {
        let words = format!("{member}: {}", self.words);
        Self { words, ..self }
    }

    /// Whether data is gone afterwards, or may be.
    pub fn is_loss(&self) -> bool {
        self.weight <= Weight::PossibleLoss
    }

    /// Whether messages that wait in the broker are gone afterwards, or nothing rules that out.
    pub(crate) fn loses_stored_messages(&self) -> bool {
        self.kind == Kind::NotRuledOut || (Harm::from(self) == Harm::Loss && self.count != Some(0))
    }

    /// Its sentence in a summary.
    pub(crate) fn brief(&self) -> String {
        if let Some(families) = &self.families {
            return format!("{}: {}", self.words, some(families));
        }
        match self.objects.split_at_checked(ROSTER) {
            Some((named, rest @ [_, ..])) if self.kind == Kind::Roster => {
                format!(
                    "{}: {}, and {} more",
                    self.words,
                    named.join(", "),
                    rest.len()
                )
            }
            Some(_) | None => self.to_string(),
        }
    }

    /// Its sentence where rows are scarce: it counts its queues instead of naming them, except for the fullest
    /// that are lost.
    pub(crate) fn terse(&self) -> Option<String> {
        let lost = self.ranking.as_deref().filter(|_| self.is_loss());
        if let Some(fullest) = lost.and_then(Ranking::terse) {
            return Some(format!("{}: {fullest}", self.words));
        }
        let queues = self.objects.len();
        let number = count(queues, "queue");
        let fewest = if self.weight == Weight::PossibleLoss {
            1
        } else {
            2
        };
        (queues >= fewest && self.kind != Kind::Roster).then(|| {
            if format!(" {}", self.words).contains(&format!(" {number}")) {
                self.words.clone()
            } else {
                format!("{}: {number}", self.words)
            }
        })
    }
}

impl Display for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(ranking) = &self.ranking {
            return write!(f, "{}: {ranking}", self.words);
        }
        match (self.objects.as_slice(), self.kind == Kind::Roster) {
            ([], _) => f.write_str(&self.words),
            (all, true) => write!(f, "{}: {}", self.words, and(all)),
            (all, false) if self.families.is_some() => {
                let (named, rest) = all.split_at(all.len().min(OPENED));
                let more = (!rest.is_empty()).then(|| format!("{} more", rest.len()));
                write!(f, "{}: {}", self.words, and(named.iter().chain(&more)))
            }
            (all, false) => write!(f, "{}: {}", self.words, some(all)),
        }
    }
}

/// Effects are equal if a journal cannot tell them apart, so a plan equals the one that is read back.
impl PartialEq for Effect {
    fn eq(&self, other: &Self) -> bool {
        self.weight == other.weight && self.to_string() == other.to_string()
    }
}

impl Serialize for Effect {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl From<&Share> for Effect {
    fn from(share: &Share) -> Self {
        let weight = match share.fate {
            Fate::Dropped => Weight::Loss,
            Fate::Unknown | Fate::Kept => Weight::PossibleLoss,
            Fate::Altered | Fate::Duplicated | Fate::DeadLettered | Fate::Rejected => {
                Weight::Change
            }
        };
        Self::new(weight, share.to_string())
            .of_kind(Kind::Messages)
            .with_fate(share.fate)
            .counting(share.count)
            .risking(stakes_of(share))
    }
}

/// Only a certain loss counts by its queue: the others also apply to every temporary queue that appears.
pub(crate) fn stakes_of(share: &Share) -> impl Iterator<Item = Stake> {
    let backlog = (share.fate == Fate::Dropped).then(|| Stake::Backlog(share.queue.clone()));
    backlog.into_iter().chain([Stake::Setting(share.key)])
}

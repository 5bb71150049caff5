//! Ranks the queues that a plan or a what-if affects: the fullest durable ones by name, and the empty or temporary
//! ones as a count.

use crate::outage::side_effects::qualified;
use rmqtop_model::{Ordered, QueueName, QueueRow, Tally};
use std::cmp::Reverse;
use std::fmt;

/// Up to this many queues are all named, whatever they hold.
const FEW: usize = 3;
/// How many queues a longer list names.
const NAMED: usize = 5;

/// What a queue holds; what matters most comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Content {
    Messages(Reverse<u64>),
    /// A durable queue without figures, as on a member that is down.
    Uncounted,
    Empty,
    Temporary,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ranking {
    queues: Vec<(Content, QueueName)>,
    pub messages: Tally,
}

/// Whether the queue ends with its connection or its member's app.
pub fn is_temporary(row: &QueueRow) -> bool {
    row.durable == Some(false) || row.exclusive == Some(true)
}

fn content(row: &QueueRow) -> Content {
    match row.figures().messages {
        _ if is_temporary(row) => Content::Temporary,
        Some(0) => Content::Empty,
        Some(held) => Content::Messages(Reverse(held)),
        None => Content::Uncounted,
    }
}

/// The rows in the order of a ranking, for a sentence that names only the first.
pub fn fullest_first(rows: &[QueueRow]) -> Vec<&QueueRow> {
    let mut rows: Vec<&QueueRow> = rows.iter().collect();
    if rows.len() > NAMED {
        rows.order_by_cached_key(|row| content(row));
    }
    rows
}

impl Ranking {
    /// `None` if there is no queue.
    pub fn new<'r>(rows: impl IntoIterator<Item = &'r QueueRow>) -> Option<Self> {
        let mut queues = Vec::new();
        let mut messages = Tally::default();
        for row in rows {
            let held = row.figures().messages;
            let content = content(row);
            messages += held;
            queues.push((content, qualified(&(row.vhost.clone(), row.name.clone()))));
        }
        queues.order();
        (!queues.is_empty()).then_some(Self { queues, messages })
    }

    pub fn names(&self) -> impl ExactSizeIterator<Item = &QueueName> {
        self.queues.iter().map(|(_, name)| name)
    }

    /// The list where rows are scarce; `None` if all queues are empty or temporary.
    pub fn terse(&self) -> Option<String> {
        let (gravest, _) = self.queues.first()?;
        (*gravest < Content::Empty).then(|| self.list(FEW))
    }

    fn list(&self, most: usize) -> String {
        let total = self.queues.len();
        let weighty = self
            .queues
            .partition_point(|(content, _)| *content < Content::Empty);
        let (named, rest) = self.queues.split_at(if total <= FEW {
            total
        } else {
            weighty.min(most)
        });
        let name = |(content, name): &(Content, QueueName)| match content {
            Content::Messages(Reverse(held)) if total > 1 => format!("{name} ({held})"),
            Content::Messages(_) | Content::Uncounted | Content::Empty | Content::Temporary => {
                name.to_string()
            }
        };
        let label = |(content, _): &(Content, QueueName)| match content {
            Content::Messages(_) => "more with messages",
            Content::Uncounted => "uncounted",
            Content::Empty => "empty",
            Content::Temporary => "temporary",
        };
        let groups = rest.chunk_by(|one, next| label(one) == label(next));
        let counts =
            groups.filter_map(|group| Some(format!("{} {}", group.len(), label(group.first()?))));
        let parts: Vec<String> = named.iter().map(name).chain(counts).collect();
        parts.join(", ") + if named.is_empty() { " queues" } else { "" }
    }
}

/// `orders (900), mail in vhost shop (40), …, 12 more with messages, 80 empty, 400 temporary`.
impl fmt::Display for Ranking {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.list(NAMED))
    }
}

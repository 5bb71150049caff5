//! Which queues are worth sampling. Most queues of a large site lie still, and the samples of all are the costliest
//! thing that a poll can ask for. Successive lists of queues show which ones move; the samples of the others are kept here.

use super::traffic::{FINE, QueueKey};
use rmqtop_commands::broker::api;
use rmqtop_model::{QueueFlow, QueuePage, QueueRow, SampleSeries};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

/// As far back as the samples reach.
const WATCHED_FOR: Duration = Duration::from_secs(600);
/// All queues that have had traffic are sampled this often, in case the lists have hidden something.
const AUDIT: Duration = Duration::from_mins(15);
/// An older list tells too little.
const LIST_AGE: Duration = Duration::from_secs(90);
/// Deliveries a second below which no detector judges an empty queue.
const TRICKLE: f64 = 0.075;
/// 4.3 refuses a longer pattern of names.
const LONGEST_PATTERN: usize = 1000;

#[derive(Debug, Default)]
pub(crate) struct Watchlist {
    queues: BTreeMap<QueueKey, Listed>,
    listed_at: Option<Instant>,
    /// Whether two lists have been compared.
    is_ready: bool,
    audited_at: Option<Instant>,
    /// The queues with messages whose samples were level.
    parked: BTreeMap<QueueKey, QueueFlow>,
}

#[derive(Debug)]
struct Listed {
    row: QueueRow,
    moved_at: Option<Instant>,
}

/// Which queues a list with samples must cover.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) enum Selection {
    #[default]
    All,
    None,
    /// The parameters that select them, and perhaps a few more.
    Named(String),
}

/// What one poll asks for, and what it takes over from the last.
#[derive(Debug, Default)]
pub(super) struct Round {
    pub(super) moving: Selection,
    pub(super) filled: Selection,
    pub(super) parked: Vec<QueueFlow>,
    /// Whether it leaves out queues that have had traffic, because the lists show none now.
    trusts_lists: bool,
}

fn has_moved(before: &QueueRow, after: &QueueRow, span: Duration) -> bool {
    let [old, new] = [before, after].map(QueueRow::figures);
    let delivered = new
        .deliveries
        .unwrap_or(0)
        .abs_diff(old.deliveries.unwrap_or(0));
    let is_unchanged = (old.messages, old.ready, old.consumers, delivered)
        == (new.messages, new.ready, new.consumers, 0)
        && (&before.effective, &before.leader) == (&after.effective, &after.leader);
    delivered as f64 >= (TRICKLE * span.as_secs_f64()).max(2.0)
        || (new.published > Some(0.0) && delivered == 0)
        || (new.messages > Some(0) && !is_unchanged)
}

/// The broker has no counters for a queue until a message comes or goes.
fn has_counters(row: &QueueRow) -> bool {
    let figures = row.figures();
    figures.published.is_some() || figures.deliveries.is_some()
}

fn is_within(at: Option<Instant>, span: Duration) -> bool {
    at.is_some_and(|at| at.elapsed() < span)
}

fn is_parked(queue: &QueueFlow) -> bool {
    let is_level = |series: &SampleSeries| series.0.iter().min() == series.0.iter().max();
    let samples = &queue.minutes;
    queue.figures.consumers == Some(0)
        && queue.figures.messages == queue.figures.ready
        && [&samples.ready, &samples.published, &samples.delivered]
            .into_iter()
            .all(is_level)
}

impl Watchlist {
    pub(crate) fn note_list(&mut self, page: &QueuePage) {
        if page.is_long() || page.rows.len() as u64 <= FINE {
            *self = Self::default();
            return;
        }
        let now = Instant::now();
        let span = self.listed_at.replace(now).map(|at| now - at);
        self.is_ready = span.is_some();
        let mut earlier = std::mem::take(&mut self.queues);
        for row in &page.rows {
            let key = (row.vhost.clone(), row.name.clone());
            let moved_at = match earlier.remove(&key).zip(span) {
                Some((before, span)) if has_moved(&before.row, row, span) => Some(now),
                Some((before, _)) => before.moved_at.filter(|at| now - *at < WATCHED_FOR),
                None => (row.figures().published > Some(0.0)).then_some(now),
            };
            self.queues.insert(
                key,
                Listed {
                    row: row.clone(),
                    moved_at,
                },
            );
        }
    }

    /// `suspects` stay watched, although they may lie still now.
    pub(super) fn note_samples(
        &mut self,
        round: &Round,
        queues: &[QueueFlow],
        suspects: impl Iterator<Item = QueueKey>,
    ) {
        if !round.trusts_lists {
            self.audited_at = Some(Instant::now());
        }
        self.parked.clear();
        let still = queues.iter().filter(|queue| is_parked(queue));
        self.parked.extend(still.map(|queue| {
            (
                queue.key(),
                QueueFlow {
                    close_look: None,
                    ..queue.clone()
                },
            )
        }));
        for key in suspects {
            self.queues
                .entry(key)
                .and_modify(|listed| listed.moved_at = Some(Instant::now()));
        }
    }

    /// Every queue that can have anything in its samples, if a list no older than `list_age` shows which those are.
    pub(super) fn audit(&self, list_age: Duration) -> Round {
        if !is_within(self.listed_at, list_age) {
            return Round::default();
        }
        Round {
            moving: self.select(&|_, listed| has_counters(&listed.row)),
            filled: self.select(&|_, listed| listed.row.figures().messages != Some(0)),
            ..Round::default()
        }
    }

    pub(super) fn next_round(&self) -> Round {
        if !self.is_ready
            || !is_within(self.listed_at, LIST_AGE)
            || !is_within(self.audited_at, AUDIT)
        {
            return self.audit(LIST_AGE);
        }
        let kept = |key: &QueueKey, listed: &Listed| {
            self.parked.get(key).filter(|queue| {
                listed.moved_at.is_none() && queue.figures.messages == listed.row.figures().messages
            })
        };
        Round {
            trusts_lists: true,
            moving: self.select(&|_, listed| listed.moved_at.is_some()),
            filled: self.select(&|key, listed| {
                listed.row.figures().messages != Some(0) && kept(key, listed).is_none()
            }),
            parked: self
                .queues
                .iter()
                .filter_map(|(key, listed)| kept(key, listed).cloned())
                .collect(),
        }
    }

    fn select(&self, is_wanted: &dyn Fn(&QueueKey, &Listed) -> bool) -> Selection {
        let mut names: BTreeMap<Vec<u8>, (bool, u64)> = BTreeMap::new();
        for (key, listed) in &self.queues {
            let (wanted, queues) = names
                .entry(key.1.0.raw().bytes().rev().collect())
                .or_default();
            *wanted |= is_wanted(key, listed);
            *queues += 1;
        }
        let matched: u64 = names
            .values()
            .filter(|(wanted, _)| *wanted)
            .map(|(_, queues)| queues)
            .sum();
        let pattern = endings(&names);
        if matched == 0 {
            Selection::None
        } else if matched >= FINE || pattern.len() > LONGEST_PATTERN {
            Selection::All
        } else {
            Selection::Named(format!(
                "&page=1&page_size={FINE}&use_regex=true&name={}",
                api::encoded(&pattern)
            ))
        }
    }
}

/// A pattern of the shortest endings that only the wanted names have. The names are reversed.
fn endings(names: &BTreeMap<Vec<u8>, (bool, u64)>) -> String {
    let others: Vec<&Vec<u8>> = names
        .iter()
        .filter(|(_, (wanted, _))| !wanted)
        .map(|(name, _)| name)
        .collect();
    let mut endings = BTreeSet::new();
    for (name, _) in names.iter().filter(|(_, (wanted, _))| *wanted) {
        let place = others.partition_point(|other| *other < name);
        let neighbours = others.iter().skip(place.saturating_sub(1)).take(2);
        let shared = neighbours
            .map(|other| {
                other
                    .iter()
                    .zip(name)
                    .take_while(|(one, other)| one == other)
                    .count()
            })
            .max()
            .unwrap_or(0);
        // The broker matches bytes, and a dot needs no escape.
        let plain = |byte: &u8| {
            if byte.is_ascii_alphanumeric() {
                char::from(*byte)
            } else {
                '.'
            }
        };
        let start = (shared >= name.len()).then_some('^');
        endings.insert(
            start
                .into_iter()
                .chain(name.iter().take(shared + 1).rev().map(plain))
                .collect::<String>(),
        );
    }
    format!("({})$", Vec::from_iter(endings).join("|"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rmqtop_commands::broker::api;
    use rmqtop_model::{QueueFacts, QueueFigures, QueueName};

    fn list(orders_delivered: u64, mail_waiting: u64) -> QueuePage {
        let row = |name: &str, deliveries, messages| {
            let mut row = QueueRow::new(QueueName::new(name), QueueFacts::default());
            row.count(QueueFigures {
                deliveries: Some(deliveries),
                messages: Some(messages),
                ..QueueFigures::default()
            });
            row
        };
        let mut rows: Vec<_> = (0..600)
            .map(|number| row(&format!("idle.{number}"), 7, 0))
            .collect();
        rows.extend([
            row("orders", orders_delivered, 0),
            row("old.orders", 0, 0),
            row("mail", 0, mail_waiting),
        ]);
        QueuePage {
            total: Some(603),
            rows,
            ..QueuePage::default()
        }
    }

    fn named(pattern: &str) -> Selection {
        Selection::Named(format!(
            "&page=1&page_size=500&use_regex=true&name={}",
            api::encoded(pattern)
        ))
    }

    #[tokio::test(start_paused = true)]
    async fn only_queues_that_have_moved_are_sampled() {
        let mut watchlist = Watchlist::default();
        watchlist.note_list(&list(0, 0));
        watchlist.note_samples(&Round::default(), &[], std::iter::empty());
        assert_eq!(watchlist.next_round().moving, Selection::All);
        for _minute in 0..2 {
            tokio::time::advance(Duration::from_secs(60)).await;
            watchlist.note_list(&list(90, 4));
            let round = watchlist.next_round();
            assert_eq!(
                (round.moving, round.filled),
                (named("(^orders|l)$"), named("(l)$"))
            );
        }
        tokio::time::advance(LIST_AGE).await;
        assert_eq!(watchlist.next_round().moving, Selection::All);
    }

    #[tokio::test(start_paused = true)]
    async fn a_single_list_rules_out_the_queues_that_never_had_a_message() {
        let mut page = list(0, 4);
        for row in page
            .rows
            .iter_mut()
            .filter(|row| row.name.0.raw() != "orders")
        {
            row.count(QueueFigures {
                deliveries: None,
                ..row.figures()
            });
        }
        let mut watchlist = Watchlist::default();
        watchlist.note_list(&page);
        let round = watchlist.next_round();
        assert_eq!(
            (round.moving, round.filled),
            (named("(^orders)$"), named("(l)$"))
        );
        tokio::time::advance(LIST_AGE).await;
        assert_eq!(watchlist.audit(LIST_AGE).filled, Selection::All);
    }
}

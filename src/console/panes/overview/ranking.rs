//! The queues of the Overview, ranked by what is happening: trouble, then growth, then backlogs, then traffic. A family shares a line,
//! and so do the parked queues.

use crate::state::App;
use crate::state::flags::Flag;
use rmqtop_diagnosis::Severity;
use rmqtop_model::clients::activity::BEHIND;
use rmqtop_model::queues::row::fingerprint;
use rmqtop_model::queues::{depths, family, is_well};
use rmqtop_model::{
    Membership, Moment, Ordered, QueueFacts, QueueFigures, QueueGroup, QueueName, QueueRow, Subject,
};
use std::cmp::Reverse;
use std::collections::HashMap;

/// How many lines the Overview has at most.
const LINES: usize = 30;
/// Fewer new messages are no growth.
const LEAST_GROWTH: u64 = 10;
/// So many ready messages are a backlog. A busy queue needs more, or it would jump around.
const LEAST_BACKLOG: u64 = 10;
const LEAST_BUSY_BACKLOG: u64 = 100;
/// How many of the queues that nobody reads get a line of their own. The others would push out the traffic.
const FULLEST_PARKED: usize = 5;
/// What remains of a rate after each list. A slow queue has a rate of zero in most lists, and must not jump around.
const FADING: f64 = 0.95;
const FAINT: f64 = 0.02;

/// What is happening to a queue, the least telling first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum State {
    Empty,
    Parked,
    Waiting,
    Moving,
    Backlog,
    /// For a stream: a reader is behind.
    Growing,
    Unwell,
    Flagged(Severity),
}

#[derive(Debug, Clone, Copy)]
struct Candidate<'a> {
    row: &'a QueueRow,
    flag: Option<Flag>,
    state: State,
    /// Orders the queues of one state.
    weight: f64,
    /// Messages per second, lately.
    rate: f64,
}

/// A queue, or several with their figures added up.
#[derive(Debug, Clone)]
pub struct Line {
    pub row: QueueRow,
    pub(crate) subject: Subject,
    /// The most telling first.
    pub(crate) members: Vec<QueueRow>,
    state: State,
    weight: f64,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Ranking {
    lines: Vec<Line>,
    /// The recent rates of the queues that have one, by fingerprint.
    rates: HashMap<u64, f64>,
    has_streams: bool,
    /// The generations of all that was ranked.
    basis: Option<[u64; 4]>,
}

impl Ranking {
    pub(crate) fn forget(&mut self) {
        self.basis = None;
    }
}

fn sum<T: std::ops::Add<Output = T>>(
    members: &[QueueRow],
    figure: fn(QueueFigures) -> Option<T>,
) -> Option<T> {
    members
        .iter()
        .filter_map(|row| figure(row.figures()))
        .reduce(|sum, part| sum + part)
}

impl Line {
    fn single(queue: &Candidate<'_>) -> Self {
        let mut row = queue.row.clone();
        // The broker keeps no rates for the clients of a stream, but its growth shows what they publish.
        if row.is_stream() && row.figures().published.is_none() && queue.rate > FAINT {
            row.count(QueueFigures {
                published: Some(queue.rate),
                ..row.figures()
            });
        }
        Self {
            row,
            subject: Subject::queue(&queue.row.vhost, &queue.row.name),
            members: vec![queue.row.clone()],
            state: queue.state,
            weight: queue.weight,
        }
    }

    fn shared(membership: Membership, first: &Candidate<'_>, queues: &[&Candidate<'_>]) -> Self {
        let members: Vec<QueueRow> = queues.iter().map(|queue| queue.row.clone()).collect();
        let figures = QueueFigures {
            messages: sum(&members, |own| own.messages),
            ready: sum(&members, |own| own.ready),
            unacknowledged: sum(&members, |own| own.unacknowledged),
            consumers: sum(&members, |own| own.consumers),
            published: sum(&members, |own| own.published),
            delivered: sum(&members, |own| own.delivered),
            ..QueueFigures::default()
        };
        let row = match &membership {
            Membership::Family(_, pattern) => {
                QueueRow::new(QueueName(pattern.clone()), QueueFacts::clone(first.row))
            }
            Membership::Parked => QueueRow::new(QueueName::default(), QueueFacts::default()),
        };
        let alike = queues.iter().filter(|queue| queue.state == first.state);
        Self {
            row: row.counted(figures),
            subject: Subject::QueueGroup(QueueGroup(membership)),
            members,
            state: first.state,
            weight: alike.map(|queue| queue.weight).sum(),
        }
    }

    pub(crate) fn is_parked(&self) -> bool {
        self.subject == Subject::QueueGroup(QueueGroup(Membership::Parked))
    }

    /// Without its virtual host.
    pub fn name(&self) -> String {
        match self.members.len() {
            1 => self.row.name.to_string(),
            number if self.is_parked() => format!("{number} parked queues"),
            number => format!("{} x{number}", self.row.name),
        }
    }

    pub(crate) fn has_trouble(&self) -> bool {
        self.state >= State::Unwell
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.state == State::Empty
    }
}

fn rank(state: State, weight: f64) -> Reverse<(State, u64)> {
    Reverse((state, weight.abs().to_bits()))
}

/// `queues` are sorted. One in trouble shares its line only with those that have the same trouble.
fn fold(queues: Vec<Candidate<'_>>) -> Vec<Line> {
    let (parked, mut others): (Vec<_>, Vec<_>) = queues
        .into_iter()
        .partition(|queue| queue.state == State::Parked);
    let mut lines = Vec::new();
    match parked.first().filter(|_| parked.len() >= family::SMALLEST) {
        Some(first) => lines.push(Line::shared(
            Membership::Parked,
            first,
            &parked.iter().collect::<Vec<_>>(),
        )),
        None => others.extend(parked),
    }
    let groups = family::group(&others, |queue| {
        let trouble = (
            queue.state.max(State::Backlog),
            queue.flag.map(|flag| flag.rule),
        );
        (
            (&queue.row.vhost, queue.row.is_stream(), trouble),
            queue.row.name.0.raw(),
        )
    });
    lines.extend(groups.into_iter().map(|group| match group.pattern {
        Some(pattern) => Line::shared(
            Membership::Family(group.first.row.vhost.clone(), pattern),
            group.first,
            &group.members,
        ),
        None => Line::single(group.first),
    }));
    lines.order_by_key(|line| rank(line.state, line.weight));
    lines
        .into_iter()
        .enumerate()
        .filter(|(place, line)| *place < LINES || line.is_parked())
        .map(|(_, line)| line)
        .collect()
}

impl App {
    /// The lines of the Overview, in their order.
    pub fn leading_queues(&self) -> impl Iterator<Item = &Line> {
        self.ranking.lines.iter()
    }

    pub(crate) const fn has_streams(&self) -> bool {
        self.ranking.has_streams
    }

    /// Whether the total of ready messages includes the history of streams.
    pub(crate) fn hides_streams_in_total(&self) -> bool {
        self.has_streams() && !self.model.separates_streams()
    }

    /// Messages per second by which queues have lately grown: by the brokers' samples, or else by our own lists.
    fn growth(&self, at: Moment) -> HashMap<u64, f64> {
        let depth = &self.changes.depth;
        let seconds = depth.measured_over.unwrap_or_default().as_secs_f64();
        let watched = depth
            .growing
            .iter()
            .filter(|queue| queue.figure * seconds >= LEAST_GROWTH as f64);
        let watched = watched.map(|queue| (&queue.vhost, &queue.name, queue.figure));
        let sampled = self.model.sampled_queues(at).iter().filter_map(|queue| {
            let [before, middle, now] = *queue.minutes.ready.0.last_chunk()?;
            (before < middle && middle < now && now - before >= LEAST_GROWTH)
                .then(|| (&queue.vhost, &queue.name, (middle - before) as f64 / 60.0))
        });
        sampled
            .chain(watched)
            .map(|(vhost, name, rate)| (fingerprint(vhost.0.raw(), name.0.raw()), rate))
            .collect()
    }

    /// The fingerprints of the streams that have a reader far behind.
    fn streams_behind(&self, at: Moment) -> Vec<u64> {
        let readers = self.model.readers(at).into_iter();
        readers
            .filter(|reader| reader.lag >= Some(BEHIND))
            .map(|reader| fingerprint(reader.vhost.0.raw(), reader.stream.0.raw()))
            .collect()
    }

    /// Judges every queue, and notes its rate in `rates`.
    fn candidates(&self, rates: &mut HashMap<u64, f64>, at: Moment) -> Vec<Candidate<'_>> {
        let flags = self.flags.of_queues();
        let growth = self.growth(at);
        let behind = self.streams_behind(at);
        let rows = self
            .model
            .queues
            .last()
            .into_iter()
            .flat_map(|page| &page.rows);
        rows.filter(|row| self.scope.as_ref().is_none_or(|scope| row.vhost == *scope))
            .map(|row| {
                let key = row.fingerprint();
                let figures = row.figures();
                let flag = flags.get(&key).copied();
                let grows = growth.get(&key).copied();
                // A stream keeps what was read, so its growth is its traffic.
                let held = figures
                    .messages
                    .or(figures.ready)
                    .filter(|_| !row.is_stream())
                    .unwrap_or(0);
                let ready = figures.ready.unwrap_or(held).min(held);
                let earlier = self
                    .ranking
                    .rates
                    .get(&key)
                    .map(|rate| rate * FADING)
                    .filter(|_| !self.model.counts_apart);
                let rate = [figures.published, figures.delivered, earlier, grows]
                    .into_iter()
                    .flatten()
                    .fold(0.0, f64::max);
                if rate > FAINT {
                    rates.insert(key, rate);
                }
                let (state, weight) = match (flag, grows) {
                    (Some(flag), _) => (State::Flagged(flag.severity), held as f64),
                    _ if !is_well(row) => (State::Unwell, held as f64),
                    _ if behind.contains(&key) => (State::Growing, rate),
                    (_, Some(growth)) if held > 0 => (State::Growing, growth),
                    _ if rate > FAINT && ready >= LEAST_BUSY_BACKLOG => {
                        (State::Backlog, ready as f64)
                    }
                    _ if rate > FAINT => (State::Moving, rate),
                    _ if held == 0 => (State::Empty, 0.0),
                    _ if figures.consumers == Some(0) => (State::Parked, held as f64),
                    _ if ready >= LEAST_BACKLOG => (State::Backlog, ready as f64),
                    _ => (State::Waiting, held as f64),
                };
                Candidate {
                    row,
                    flag,
                    state,
                    weight,
                    rate,
                }
            })
            .collect()
    }

    /// Ranks the queues again if anything about them has changed.
    pub(crate) fn rank_queues(&mut self, at: Moment) {
        let model = &self.model;
        let basis = Some([
            self.flag_generation(),
            model.queues.generation(),
            model.flow.generation(),
            model.stream_clients.generation(),
        ]);
        if self.ranking.basis == basis {
            return;
        }
        let mut rates = HashMap::new();
        let mut queues = self.candidates(&mut rates, at);
        queues.order_by_key(|queue| rank(queue.state, queue.weight));
        for queue in queues
            .iter_mut()
            .filter(|queue| queue.state == State::Parked)
            .take(FULLEST_PARKED)
        {
            if queue.weight >= LEAST_BACKLOG as f64 {
                queue.state = State::Backlog;
            }
        }
        queues.order_by_key(|queue| rank(queue.state, queue.weight));
        // Finding the families of very many queues would hold up the screen.
        let lines = if model.counts_apart || queues.len() as u64 > depths::FEW {
            queues.iter().take(LINES).map(Line::single).collect()
        } else {
            fold(queues)
        };
        self.ranking = Ranking {
            lines,
            rates,
            has_streams: model.has_streams(),
            basis,
        };
    }
}

//! An episode is one state of one thing, from the entry that begins it to the entry that ends it. The ledger pairs those entries.

pub(crate) mod boots;
pub(crate) mod bursts;
pub(crate) mod changes;
pub(crate) mod front;
pub(crate) mod hosts;
pub(crate) mod members;
pub(crate) mod outages;
pub(crate) mod queues;
pub(crate) mod services;
pub(crate) mod traffic;
pub(crate) mod unroutable;

use crate::causes::linker::Thing;
use jiff::Timestamp;
use rmqtop_model::Record;
use rmqtop_model::changes::span::seconds;
use rmqtop_model::{ErrorReason, IncidentKind, Program, Shown, StoppedActivity};

/// How many entries an episode keeps; the last one is always among them.
const QUOTED: usize = 12;

#[derive(Debug, Clone)]
pub(crate) struct Episode {
    pub(crate) kind: IncidentKind,
    pub(crate) host: Option<Shown>,
    /// The other host: the one that saw it, or that lost the VIP.
    pub(crate) peer: Option<Shown>,
    pub(crate) program: Option<Program>,
    /// What else it is about: a server, a link, users, virtual hosts, or the words of a run's commands.
    pub(crate) names: Vec<Shown>,
    /// The queue that it names.
    pub(crate) things: Vec<Thing>,
    pub(crate) start: Timestamp,
    pub(crate) end: Option<Timestamp>,
    pub(crate) title: String,
    pub(crate) cause: Option<String>,
    /// What it means for clients.
    pub(crate) effect: Option<String>,
    /// How many errors, queues or failed starts it has.
    pub(crate) count: u64,
    /// When the first of its connections had been opened.
    pub(crate) connected: Option<Timestamp>,
    /// That of its errors.
    pub(crate) reason: Option<ErrorReason>,
    /// What has stopped, in a gap.
    pub(crate) activity: Option<StoppedActivity>,
    pub(crate) remedy: Option<String>,
    pub(crate) evidence: Vec<Record>,
}

impl Episode {
    pub(crate) const fn new(kind: IncidentKind, start: Timestamp, title: String) -> Self {
        Self {
            kind,
            host: None,
            peer: None,
            program: None,
            names: Vec::new(),
            things: Vec::new(),
            start,
            end: None,
            title,
            cause: None,
            effect: None,
            count: 0,
            reason: None,
            activity: None,
            remedy: None,
            connected: None,
            evidence: Vec::new(),
        }
    }

    /// One that begins with this entry, on its host.
    pub(crate) fn from_record(kind: IncidentKind, record: &Record, title: String) -> Self {
        Self {
            host: Some(record.host.clone()),
            evidence: vec![record.clone()],
            ..Self::new(kind, record.at, title)
        }
    }

    pub(crate) fn named(mut self, name: &str) -> Self {
        self.names.push(name.into());
        self
    }

    pub(crate) fn with_effect(mut self, effect: &str) -> Self {
        self.effect = Some(effect.to_owned());
        self
    }

    pub(crate) fn is_on(&self, host: &Shown) -> bool {
        self.host.as_ref() == Some(host)
    }

    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.names.iter().any(|own| own.as_str() == name)
    }

    /// Whether `at` is within it, or up to `lead` seconds before or `lag` seconds after it.
    pub(crate) fn spans(&self, at: Timestamp, lead: i64, lag: i64) -> bool {
        seconds(at, self.start) <= lead && self.end.is_none_or(|end| seconds(end, at) <= lag)
    }

    pub(crate) fn quote(&mut self, record: &Record) {
        self.evidence.truncate(QUOTED - 1);
        self.evidence.push(record.clone());
    }

    pub(crate) fn extend_to(&mut self, end: Option<Timestamp>) {
        self.end = self.end.zip(end).map(|(own, other)| own.max(other));
    }

    fn is_like(&self, other: &Self) -> bool {
        (self.kind, &self.host, &self.peer, self.program, &self.names)
            == (
                other.kind,
                &other.host,
                &other.peer,
                other.program,
                &other.names,
            )
    }
}

#[derive(Debug, Default)]
pub(crate) struct Ledger {
    pub(crate) open: Vec<Episode>,
    pub(crate) closed: Vec<Episode>,
}

impl Ledger {
    /// If such an episode is open already, it only gets the evidence.
    pub(crate) fn begin(&mut self, episode: Episode) {
        match self.open.iter_mut().find(|open| open.is_like(&episode)) {
            Some(open) => episode
                .evidence
                .iter()
                .for_each(|record| open.quote(record)),
            None => self.open.push(episode),
        }
    }

    /// Returns whether any was open.
    pub(crate) fn end(&mut self, record: &Record, is_ended: impl Fn(&Episode) -> bool) -> bool {
        let before = self.closed.len();
        for mut episode in self.open.extract_if(.., |episode| is_ended(episode)) {
            episode.end = Some(record.at);
            episode.quote(record);
            self.closed.push(episode);
        }
        self.closed.len() > before
    }

    /// Adds an episode without a length.
    pub(crate) fn note(&mut self, episode: Episode) {
        self.closed.push(Episode {
            end: Some(episode.start),
            ..episode
        });
    }

    /// Like `note`, but it continues one of the same kind that was at most `pause` seconds before.
    pub(crate) fn tally(&mut self, episode: Episode, pause: i64) {
        let mut recent = self.closed.iter_mut().rev().take(100);
        match recent.find(|known| known.is_like(&episode) && known.spans(episode.start, 0, pause)) {
            Some(known) => {
                known.end = Some(episode.start);
                known.count += 1;
            }
            None => self.note(Episode {
                count: 1,
                ..episode
            }),
        }
    }

    /// The episode in which this program does not run, if there is one now.
    pub(crate) fn outage(&mut self, host: &Shown, program: Program) -> Option<&mut Episode> {
        self.open
            .iter_mut()
            .find(|open| open.kind.is_outage() && open.is_on(host) && open.program == Some(program))
    }

    pub(crate) fn into_episodes(mut self) -> Vec<Episode> {
        self.closed.append(&mut self.open);
        self.closed
    }
}

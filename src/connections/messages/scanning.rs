//! What a move does differently when it searches its queue, or when its messages go to a file, to the screen or
//! nowhere: which it takes, how far it may look, and where it puts them.

use super::Ended;
use super::candidate::candidate;
use super::file::ExportWriter;
use super::file::record::Record;
use super::looking::{head, shown_message};
use super::source::Held;
use crate::amqp::short_strings::StandIns;
use rmqtop_commands::messages::scan::TTL_SHARE;
use rmqtop_commands::{MessageScan, Outlet};
use rmqtop_model::messages::SHOWN;
use rmqtop_model::{Message, MessageFilter, Unjudged};
use std::time::Duration;
use tokio::time::Instant;

/// A scan in progress.
pub(super) struct Scan<'a> {
    pub(super) call: &'a MessageScan,
    stand_ins: &'a StandIns,
    filter: Option<MessageFilter>,
    pub(super) unjudged: Unjudged,
    file: Option<ExportWriter>,
    /// The messages for the screen.
    pub(super) found: Vec<Message>,
    /// How many were ready when it began, and how many of them it has taken.
    pub(super) ready: u64,
    pub(super) seen: u64,
    /// How many had no delivery left, and were replaced by copies.
    pub(super) replaced: usize,
    begun: Instant,
    /// The shortest TTL of a message that it holds.
    shortest_ttl: Option<Duration>,
}

fn refused(error: impl Into<Box<dyn std::error::Error>>) -> Ended {
    Ended::Refused(error.into().to_string())
}

impl<'a> Scan<'a> {
    /// `ready` is the queue's own count, if it gave one.
    pub(crate) fn open(
        call: &'a MessageScan,
        stand_ins: &'a StandIns,
        ready: Option<u64>,
    ) -> Result<Self, Ended> {
        let filter = call.message_filter().map_err(refused)?;
        let file = match &call.outlet {
            Outlet::File(to) => Some(ExportWriter::appending(to).map_err(refused)?),
            Outlet::Copy(to) => Some(ExportWriter::whole(to).map_err(refused)?),
            Outlet::Broker | Outlet::Nowhere | Outlet::Screen => None,
        };
        Ok(Self {
            call,
            stand_ins,
            filter,
            unjudged: Unjudged::default(),
            file,
            found: Vec::new(),
            ready: ready.unwrap_or(call.taken.had),
            seen: 0,
            replaced: 0,
            begun: Instant::now(),
            shortest_ttl: None,
        })
    }

    /// Whether it takes messages that it may not choose.
    pub(super) fn is_search(&self) -> bool {
        self.filter.is_some() || !self.call.taken.only.is_empty()
    }

    /// How many more it may take, if it holds them. Later ones may be its own copies.
    pub(crate) fn reach(&self) -> Option<u64> {
        let holds = self.call.holds?;
        Some(holds.messages.min(self.ready).saturating_sub(self.seen))
    }

    pub(super) fn note_held(&mut self, held: &[Held]) {
        let ttls = held
            .iter()
            .filter_map(|held| held.properties.expiration().as_ref()?.as_str().parse().ok());
        self.shortest_ttl = ttls
            .map(Duration::from_millis)
            .chain(self.shortest_ttl)
            .min();
    }

    /// Why it must put its messages back now, with `backlog` held or ready.
    pub(super) fn must_stop(&self, backlog: u64) -> Option<&'static str> {
        let (holds, elapsed) = (self.call.holds?, self.begun.elapsed());
        // Any look holds messages for a second.
        let patience = self
            .shortest_ttl
            .map(|ttl| (ttl / TTL_SHARE).max(Duration::from_secs(1)));
        if elapsed > holds.time {
            Some("the consumer timeout allows no longer scan")
        } else if holds.guards_ttls && patience.is_some_and(|patience| elapsed > patience) {
            Some(
                "messages have a TTL of their own, and could expire while the scan keeps them from the consumers; --accept-loss allows that",
            )
        } else if holds
            .length_limit
            .is_some_and(|limit| backlog > limit.max(self.ready))
        {
            Some(
                "publishers are filling the queue beyond its length limit while the scan holds its messages; pause them, or raise the limit",
            )
        } else {
            None
        }
    }

    pub(super) fn matches(&mut self, held: &Held) -> bool {
        self.filter.as_ref().is_none_or(|filter| {
            let verdict = filter.judge(&candidate(held, &head(held), self.stand_ins));
            self.unjudged.chooses(verdict)
        })
    }

    /// Writes or shows messages. Those that leave their queue may be acknowledged afterwards.
    pub(super) fn deliver(&mut self, chosen: &[Held]) -> Result<(), String> {
        match (&self.call.outlet, &mut self.file) {
            (Outlet::File(to) | Outlet::Copy(to), Some(file)) => {
                let origin = (&self.call.taken.vhost, Some(&self.call.taken.from), to);
                let records = chosen
                    .iter()
                    .map(|it| Record::of(origin, it, self.stand_ins));
                file.write(records).map_err(|it| it.to_string())
            }
            (Outlet::Screen, _) => {
                for held in chosen {
                    // Only the last of a look is kept whole.
                    if let Some(last) = self.found.last_mut().filter(|it| it.bytes > SHOWN as u64) {
                        last.cut();
                    }
                    self.found
                        .push(shown_message(held, self.found.len() as u64 + 1, None));
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    pub(super) fn complete(&mut self) -> Result<(), Ended> {
        self.file
            .iter_mut()
            .try_for_each(ExportWriter::complete)
            .map_err(refused)
    }

    /// A copy that is not complete has saved nothing.
    pub(super) fn summary(&self, chosen: u64) -> String {
        let chosen = if self.file.as_ref().is_some_and(ExportWriter::is_partial) {
            0
        } else {
            chosen
        };
        self.call.summary(
            chosen,
            (self.seen, self.ready.max(self.seen)),
            &self.unjudged,
        )
    }
}

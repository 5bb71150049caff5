//! The keys of the Messages pane that go back to the broker, and how much of its queue a look has covered. Each of them
//! is a new `queue-look`, with its checks and its prompt.

use super::fetched_messages::MESSAGES;
use crate::keys::text_field::Field;
use crate::state::App;
use crate::state::effect::Effect;
use crate::state::msg::Ticket;
use crate::state::notice::Tone;
use rmqtop_model::{Looked, Moment, QueueName, QueueRow, RunId, Start, Subject, VhostName};
use rmqtop_runbooks::conditions::rights;
use rmqtop_runbooks::{Action, Consent, Runbook, StepOutcome, planner};

/// How many messages a look reads, one after the other.
const LIMITS: [u64; 4] = [10, 50, 250, 1000];
/// How many matches a search shows at first.
const MATCHES: u64 = 50;

/// What the last look asked for. It outlasts its messages, so that one key can look again.
#[derive(Debug, Clone)]
pub(crate) struct Look {
    pub(super) run: RunId,
    vhost: VhostName,
    pub(crate) queue: QueueName,
    limit: u64,
    from: Start,
    /// The filter of a search.
    pub(crate) search: Option<String>,
    /// The messages that were ready, according to the statistics.
    ready: Option<u64>,
}

/// Where the filter that is being typed goes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum FilterTarget {
    #[default]
    Rows,
    Broker,
}

/// How many of the ready messages a look has not read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unread {
    Nothing,
    About(u64),
    Unknown,
}

impl Look {
    pub(crate) fn subject(&self) -> Subject {
        Subject::queue(&self.vhost, &self.queue)
    }

    /// The earlier count, if the look has found the end of the queue before that many.
    pub(crate) fn higher_count(&self, looked: &Looked) -> Option<u64> {
        let is_whole = self.search.is_none() && self.unread(looked) == Unread::Nothing;
        self.ready
            .filter(|ready| is_whole && *ready > looked.messages.len() as u64)
    }

    /// A look that got fewer than it asked for has seen the end of the queue.
    pub(crate) fn unread(&self, looked: &Looked) -> Unread {
        let read = looked.messages.len() as u64;
        match self.ready.filter(|ready| *ready > read) {
            // A stream may have been read from its middle.
            Some(ready)
                if self.search.is_none() && (read == self.limit || self.from != Start::Last) =>
            {
                Unread::About(ready - read)
            }
            _ if read < self.limit => Unread::Nothing,
            Some(_) | None => Unread::Unknown,
        }
    }
}

impl App {
    /// Notes what the run that has fetched these messages asked for.
    pub(super) fn note_look(&mut self, looked: &Looked) {
        let run = self.runs.own().or_else(|| self.runs.latest());
        self.look = run.and_then(|run| {
            let action = &run.record.plan.action;
            let Action::QueueLook { limit, from, .. } = action else {
                return None;
            };
            let row = self
                .model
                .queue_row(&Subject::queue(&looked.vhost, &looked.queue));
            Some(Look {
                run: run.id().clone(),
                vhost: looked.vhost.clone(),
                queue: looked.queue.clone(),
                limit: *limit,
                from: *from,
                search: action.filter().map(str::to_owned),
                ready: row.and_then(|row| row.figures().ready),
            })
        });
    }

    /// The look whose messages are, or were, in the pane on screen.
    pub(crate) fn browsed(&self) -> Option<&Look> {
        self.look
            .as_ref()
            .filter(|_| !self.is_tapping && self.pane().name() == MESSAGES)
    }

    pub(crate) fn unread(&self) -> Unread {
        let known = self.look.as_ref().zip(self.looked.as_ref());
        known.map_or(Unread::Unknown, |(look, looked)| look.unread(looked))
    }

    pub(crate) fn is_browsing_stream(&self) -> bool {
        let row = self
            .look
            .as_ref()
            .and_then(|look| self.model.queue_row(&look.subject()));
        row.is_some_and(QueueRow::is_stream)
    }

    /// What a search says about itself: how far it got, and what it could not judge.
    pub(crate) fn search_extent(&self) -> Option<String> {
        let look = self.look.as_ref().filter(|look| look.search.is_some())?;
        let StepOutcome::Done { proof } =
            self.runs.get(&look.run)?.record.steps.first()?.outcome()?
        else {
            return None;
        };
        Some(proof.join("; "))
    }

    /// How many messages the next look would read; `None` if it would only read the same again.
    pub(crate) fn next_limit(&self) -> Option<u64> {
        let look = self
            .look
            .as_ref()
            .filter(|_| self.looked.is_some() && self.unread() != Unread::Nothing)?;
        LIMITS.into_iter().find(|limit| *limit > look.limit)
    }

    pub(crate) fn read_more(&mut self, now: Moment) -> Vec<Effect> {
        let Some(look) = self.look.clone() else {
            return Vec::new();
        };
        match self.next_limit() {
            Some(limit) => self.plan_look(&look, limit, look.search.as_deref(), now),
            None if look.search.is_some() => self.plan_look(&look, LIMITS[0], None, now),
            None => self.plan_look(&look, look.limit, None, now),
        }
    }

    /// Searches the whole queue with the filter of the pane, or first asks for one.
    pub(crate) fn search_queue(&mut self, now: Moment) -> Vec<Effect> {
        let filter = self.list_state().choice.filter.clone();
        match self.look.clone() {
            Some(look) if !filter.is_empty() => {
                return self.plan_look(&look, MATCHES, Some(&filter), now);
            }
            Some(_) => {
                self.filter = Some(Field::default());
                self.filter_target = FilterTarget::Broker;
            }
            None => {}
        }
        Vec::new()
    }

    fn plan_look(
        &mut self,
        look: &Look,
        limit: u64,
        filter: Option<&str>,
        now: Moment,
    ) -> Vec<Effect> {
        let (limit, from) = (limit.to_string(), look.from.to_string());
        let answers = [
            ("queue", look.queue.0.raw()),
            ("vhost", look.vhost.0.raw()),
            ("limit", &limit),
            ("from", &from),
        ];
        let Some(action) = Runbook::QueueLook.with(
            answers
                .into_iter()
                .chain(filter.map(|filter| ("match", filter))),
        ) else {
            self.say(
                Tone::Refused,
                "the broker cannot be searched with this filter",
                now,
            );
            return Vec::new();
        };
        let obstacle = self
            .forbids_any()
            .or_else(|| rights::denied(&action, &self.model));
        if let Some(reason) = obstacle.or_else(|| planner::forbids(&action, &self.model, now)) {
            self.say(Tone::Refused, reason, now);
            return Vec::new();
        }
        let effects = self.ask_for_plan(action, Consent::Withheld, now);
        self.quick_look = Some(Ticket(self.tickets));
        effects
    }
}

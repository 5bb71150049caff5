//! Owns the messages that a run has shown. They stay until the next fetch, or until a run changes
//! their queue, and are never saved.

use crate::dialogs::Modal;
use crate::state::App;
use rmqtop_model::{Looked, Message, Moment, RunId, Shown, Subject, Tapped};
use rmqtop_runbooks::{Action, RunRecord, Runbook, StepOutcome, StepState};
use std::sync::Arc;

/// The name of the pane that shows them.
pub(crate) const MESSAGES: &str = "messages";

impl App {
    /// Shows newly fetched messages in place of the run that fetched them.
    pub(crate) fn show_messages(&mut self, looked: Arc<Looked>) {
        let was_browsed = self
            .browsed()
            .map(|look| (look.subject(), look.search.clone()));
        self.note_look(&looked);
        (self.looked, self.is_tapping) = (Some(looked), false);
        self.judged += 1;
        let is_longer = was_browsed.is_some()
            && was_browsed
                == self
                    .browsed()
                    .map(|look| (look.subject(), look.search.clone()));
        match self.lists.get_mut(MESSAGES) {
            // The filter and the cursor stay, but a number may now stand for another message.
            Some(state) if is_longer => state.marked.clear(),
            Some(state) => state.start_over(),
            None => {}
        }
        // A filter that is being typed was meant for what closes here.
        self.filter = None;
        self.modals
            .retain(|modal| !matches!(modal, Modal::Run(..) | Modal::Detail(..)));
        if self
            .modals
            .iter()
            .all(|modal| matches!(modal, Modal::Procedure(_)))
        {
            self.visit(MESSAGES);
        }
    }

    /// Adds what a tap has seen, the newest first. Its first news is empty, and opens the list.
    pub(crate) fn show_tapped(&mut self, tapped: &Tapped, now: Moment) {
        let (vhost, queue) = (tapped.vhost.clone(), tapped.source.clone());
        if tapped.messages.is_empty() {
            self.show_messages(Arc::new(Looked {
                vhost,
                queue,
                at: now.wall,
                messages: Vec::new(),
                replaced: 0,
            }));
            self.is_tapping = true;
        } else if let Some(looked) = self
            .looked
            .as_mut()
            .filter(|_| self.is_tapping && self.frozen.is_none())
        {
            let looked = Arc::make_mut(looked);
            // What is being read or edited must not fall off the end.
            let room = if self.modals.is_empty() {
                Tapped::KEPT
            } else {
                (2 * Tapped::KEPT).saturating_sub(looked.messages.len())
            };
            looked
                .messages
                .splice(..0, tapped.messages.iter().rev().take(room).cloned());
            looked.messages.truncate(if self.modals.is_empty() {
                Tapped::KEPT
            } else {
                usize::MAX
            });
            self.judged += 1;
        }
    }

    /// Whether the messages are those of a tap, and whether that still runs.
    pub(crate) fn tap_runs(&self) -> Option<bool> {
        self.is_tapping.then(|| self.runs.has_tap())
    }

    pub(crate) fn message(&self, subject: &Subject) -> Option<&Message> {
        self.looked
            .as_ref()?
            .messages
            .iter()
            .find(|it| Subject::Message(it.number) == *subject)
    }

    /// What a look with a filter has found and what it could not judge, and the way back to a plan that waits.
    pub(crate) fn search_result(&self, record: &RunRecord) -> Option<String> {
        let is_search =
            matches!(record.plan.action, Action::QueueLook { .. }) && record.plan.has_filter();
        let step = record.steps.first().filter(|_| is_search)?;
        let StepState::Over {
            result: StepOutcome::Done { proof },
        } = &step.state
        else {
            return None;
        };
        let back = self
            .aside
            .as_ref()
            .map(|_| self.with_keys("<plan> goes back"));
        let parts: Vec<String> = back.into_iter().chain(proof.iter().cloned()).collect();
        Some(parts.join("; "))
    }

    /// Forgets the messages once the run `id` has changed their queue.
    pub(crate) fn forget_taken_messages(&mut self, id: &RunId) {
        let changed = self.changed_queues(id);
        let is_stale = |looked: &mut Arc<Looked>| {
            !self.is_tapping && changed.contains(&Subject::queue(&looked.vhost, &looked.queue))
        };
        if self.looked.take_if(is_stale).is_some() {
            self.judged += 1;
            self.lists.entry(MESSAGES).or_default().start_over();
        }
    }

    /// The thing that an action on `subject` applies to. For a message or a finding about a queue,
    /// that is the queue.
    pub(crate) fn home_of(&self, subject: &Subject) -> Subject {
        match (subject, &self.looked) {
            // A tapped message is in no queue.
            (Subject::Message(_), Some(looked)) if self.is_tapping => {
                let exchange = self.message(subject).map(|it| it.exchange.raw());
                Subject::exchange(&looked.vhost, exchange.unwrap_or_default())
            }
            (Subject::Message(_), Some(looked)) => Subject::queue(&looked.vhost, &looked.queue),
            (Subject::Finding { about, .. } | Subject::Change { about, .. }, _)
                if matches!(**about, Subject::Queue { .. } | Subject::Policy { .. }) =>
            {
                Subject::clone(about)
            }
            _ => subject.clone(),
        }
    }

    /// The runbook for the fetched messages, if `subject` is one of them.
    pub(crate) fn runbook_for_message(&self, subject: &Subject) -> Option<&'static str> {
        let looked = self.looked.as_ref();
        let looked = looked.filter(|_| matches!(subject, Subject::Message(_)))?;
        let has_dead = looked.messages.iter().any(Message::is_dead_letter);
        Some(if self.is_tapping {
            Runbook::Publish.into()
        } else if has_dead {
            Runbook::QueueReplay.into()
        } else {
            Runbook::QueueMove.into()
        })
    }

    /// The body of a message, to be copied.
    pub(crate) fn body_of(&self, number: u64) -> String {
        let mut messages = self.looked.iter().flat_map(|looked| &looked.messages);
        let message = messages.find(|message| message.number == number);
        let lines = message.map_or(&[][..], |message| message.body.lines());
        let lines: Vec<&str> = lines.iter().map(Shown::as_str).collect();
        lines.join("\n")
    }
}

//! Owns the actions on an interrupted run: resume it, or close it for good. Both need a
//! confirmation before anything happens.

pub(crate) mod view;

use super::confirm::Confirm;
use super::menu::Picked;
use super::{Modal, is_deliberate};
use crate::keys::availability::Availability;
use crate::keys::command::Command;
use crate::state::App;
use crate::state::effect::Effect;
use crate::state::msg::KeyPress;
use crokey::key;
use rmqtop_model::{Moment, RunId};
use rmqtop_runbooks::advice::undo;
use rmqtop_runbooks::{Consent, RunRecord};

/// An option for an interrupted run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::EnumIter)]
pub(crate) enum InterruptedChoice {
    /// Resume the run.
    Resume,
    /// Close the run for good.
    Abandon,
    /// Undo the run, or bring back what it has left out of service.
    Undo,
}

impl InterruptedChoice {
    /// Its name on the command line.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Resume => "resume",
            Self::Abandon => "abandon",
            Self::Undo => "undo",
        }
    }

    /// A short description.
    pub(crate) fn words(self) -> &'static str {
        match self {
            Self::Resume => "check the cluster again, and show the remaining steps",
            Self::Abandon => "give it up; the cluster stays as it is",
            Self::Undo => "plan how to undo it",
        }
    }
}

/// The menu for an interrupted run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunMenu {
    /// Which run.
    pub run: RunId,
    /// The index of the selected option.
    pub selected: usize,
}

impl RunMenu {
    pub(super) fn new(run: RunId) -> Self {
        Self { run, selected: 0 }
    }

    pub(super) fn key(
        &mut self,
        press: KeyPress,
        command: Option<Command>,
        choices: &[InterruptedChoice],
    ) -> Picked<InterruptedChoice> {
        let last = choices.len().saturating_sub(1);
        match command {
            Some(Command::Back) => return Picked::Closed,
            Some(Command::Up) => self.selected = self.selected.saturating_sub(1),
            Some(Command::Down) => self.selected = (self.selected + 1).min(last),
            Some(Command::Open) if press.chord == key!(enter) && is_deliberate(press) => {
                let picked = choices.get(self.selected).copied();
                return picked.map_or(Picked::Nothing, Picked::One);
            }
            _ if press.chord == key!(q) => return Picked::Closed,
            _ => {}
        }
        Picked::Nothing
    }
}

impl App {
    /// What the menu of a run lists, and whether that is possible now.
    pub(crate) fn run_choices(&self, id: &RunId) -> (&'static [InterruptedChoice], Availability) {
        let run = self
            .runs
            .get(id)
            .filter(|run| run.has_way_back() && run.record.plan.cluster == self.setup.cluster);
        match run {
            Some(run) if run.is_left() => (
                &[
                    InterruptedChoice::Resume,
                    InterruptedChoice::Abandon,
                    InterruptedChoice::Undo,
                ],
                self.can_be_resumed(id),
            ),
            Some(_) => (
                &[InterruptedChoice::Undo],
                self.forbids_any()
                    .map_or(Availability::Enabled, Availability::Disabled),
            ),
            None => (
                &[InterruptedChoice::Resume, InterruptedChoice::Abandon],
                self.can_be_resumed(id),
            ),
        }
    }

    /// Performs the picked action on a run, if that is possible.
    pub(super) fn taken(
        &mut self,
        top: Modal,
        picked: &Picked<InterruptedChoice>,
        now: Moment,
    ) -> Vec<Effect> {
        let (Picked::One(choice), Modal::Interrupted(menu)) = (picked, &top) else {
            return match picked {
                Picked::Closed => Vec::new(),
                Picked::Nothing | Picked::One(_) => self.stays(top),
            };
        };
        let record = self.runs.get(&menu.run).map(|run| run.record.clone());
        let (Some(record), Availability::Enabled) = (record, self.run_choices(&menu.run).1) else {
            return self.stays(top);
        };
        match choice {
            InterruptedChoice::Resume => self.review(record, now),
            InterruptedChoice::Undo => undo::request(&record.run).map_or_else(Vec::new, |action| {
                self.ask_for_plan(action, Consent::Withheld, now)
            }),
            InterruptedChoice::Abandon => {
                let confirm = Box::new(Confirm::abandoning(record, now));
                self.modals.push(Modal::Confirm(confirm));
                Vec::new()
            }
        }
    }

    pub(crate) fn review(&mut self, record: RunRecord, now: Moment) -> Vec<Effect> {
        let ticket = self.begin_survey(record.plan.action, now);
        let run = record.run;
        self.last_request = Some(Effect::Review { ticket, run });
        Vec::from_iter(self.last_request.clone())
    }
}

//! The dialogs of a procedure, and their keys: the form for its parameters, its outline, and its checklist.

pub(crate) mod view;

use super::confirm::ARMS_AFTER;
use super::{Modal, Scroll, edits, is_deliberate, moving};
use crate::keys::availability::Availability;
use crate::keys::command::Command;
use crate::keys::text_field::Field;
use crate::state::App;
use crate::state::effect::Effect;
use crate::state::msg::KeyPress;
use crate::state::notice::Tone;
use crokey::key;
use rmqtop_model::{Moment, Procedure, RunId, Shown, Values};
use rmqtop_runbooks::{FailureChoice, Order, Outline, ProcedureRequest, Reply};

#[derive(Debug, Clone)]
pub struct ProcedureDialog {
    pub(crate) stage: Stage,
    pub(crate) scroll: Scroll,
    /// Whether it waits for an outline, or for the start.
    pub(crate) is_waiting: bool,
    pub(crate) error: Option<String>,
    /// When its prompt appeared.
    pub(crate) since: Moment,
}

#[derive(Debug, Clone)]
pub(crate) enum Stage {
    Form(ParameterForm),
    Outline(Box<Outline>),
    Checklist(Checklist),
}

#[derive(Debug, Clone)]
pub(crate) struct ParameterForm {
    pub(crate) name: String,
    /// `None` if its file has a mistake.
    pub(crate) procedure: Option<Procedure>,
    pub(crate) fields: Vec<Field>,
    pub(crate) selected: usize,
}

#[derive(Debug, Clone)]
pub(crate) struct Checklist {
    pub(crate) run: RunId,
    pub(crate) shows_all_output: bool,
    pub(crate) asks_to_abandon: bool,
}

/// A procedure in the palette or the action menu.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProcedureEntry {
    pub(crate) name: String,
    pub(crate) title: Shown,
}

impl ProcedureEntry {
    pub(super) fn all(app: &App) -> Vec<Self> {
        let entries = app.procedures.listed.iter().map(|listed| Self {
            name: listed.name.clone(),
            title: Shown::new(
                listed
                    .procedure
                    .as_ref()
                    .map_or("its file has a mistake", |procedure| &procedure.title),
            ),
        });
        entries.collect()
    }

    pub(crate) fn label(&self) -> String {
        format!("procedure {}", Shown::new(&self.name))
    }

    /// How well it matches a text in lower case; the lowest is best.
    pub(super) fn rank(&self, wanted: &str) -> Option<u8> {
        let label = self.label().to_lowercase();
        if label.starts_with(wanted) || self.name.to_lowercase().starts_with(wanted) {
            Some(0)
        } else if label.contains(wanted) {
            Some(1)
        } else {
            self.title
                .raw()
                .to_lowercase()
                .contains(wanted)
                .then_some(2)
        }
    }
}

impl ProcedureDialog {
    pub(crate) fn new(stage: Stage, now: Moment) -> Self {
        Self {
            stage,
            scroll: Scroll::default(),
            is_waiting: false,
            error: None,
            since: now,
        }
    }

    pub(super) fn paste(&mut self, text: &str) {
        if let Stage::Form(form) = &mut self.stage
            && let Some(field) = form.fields.get_mut(form.selected)
        {
            field.paste(text);
        }
    }

    /// Asks for the outline, if the values of the form are in order.
    fn submit(&mut self) -> Option<Order> {
        let Stage::Form(form) = &self.stage else {
            return None;
        };
        let procedure = form.procedure.as_ref()?;
        let names = procedure.parameters.iter().map(|known| known.name.clone());
        let typed = form
            .fields
            .iter()
            .map(|field| field.text().trim().to_owned());
        let mut values = Values::new();
        values.extend(names.zip(typed));
        self.error = procedure
            .check(&values)
            .err()
            .map(|error| error.to_string());
        self.is_waiting = self.error.is_none();
        let name = form.name.clone();
        self.is_waiting.then_some(Order::Outline { name, values })
    }

    fn form_key(&mut self, press: KeyPress, command: Option<Command>) -> Option<Order> {
        let Stage::Form(form) = &mut self.stage else {
            return None;
        };
        let last = form.fields.len().saturating_sub(1);
        let is_enter = press.chord == key!(enter);
        if is_enter && form.selected == last {
            return self.submit();
        } else if is_enter || press.chord == key!(tab) || command == Some(Command::Down) {
            form.selected = (form.selected + 1) % (last + 1);
        } else if command == Some(Command::Up) {
            form.selected = form.selected.saturating_sub(1);
        } else if edits(form.fields.get_mut(form.selected)?.key(press)) {
            self.error = None;
        }
        None
    }
}

impl App {
    /// Opens the form of a procedure in the cluster's folder.
    pub(crate) fn open_procedure(&mut self, name: &str, now: Moment) -> Vec<Effect> {
        if self.procedures.active.is_some() {
            self.say(
                Tone::Refused,
                self.with_keys("a procedure is under way; <run> shows it"),
                now,
            );
            return Vec::new();
        }
        let Some(listed) = self
            .procedures
            .listed
            .iter()
            .find(|listed| listed.name == name)
        else {
            return Vec::new();
        };
        let procedure = listed.procedure.as_ref().ok().cloned();
        let count = procedure
            .as_ref()
            .map_or(0, |procedure| procedure.parameters.len());
        let form = ParameterForm {
            name: name.to_owned(),
            procedure,
            fields: vec![Field::default(); count],
            selected: 0,
        };
        let mut dialog = ProcedureDialog::new(Stage::Form(form), now);
        dialog.error = listed.procedure.as_ref().err().cloned();
        let order = if count == 0 { dialog.submit() } else { None };
        self.modals.push(Modal::Procedure(Box::new(dialog)));
        order.into_iter().map(Effect::Procedure).collect()
    }

    pub(super) fn procedure_key(
        &mut self,
        mut dialog: Box<ProcedureDialog>,
        press: KeyPress,
        now: Moment,
    ) -> Vec<Effect> {
        let command = moving(&self.keymap, press);
        if command == Some(Command::Back) {
            return Vec::new();
        }
        let is_form = matches!(dialog.stage, Stage::Form(_));
        let answer = press
            .typed
            .filter(|_| is_deliberate(press) && now.since(dialog.since) >= ARMS_AFTER);
        let order = if dialog.is_waiting {
            None
        } else if is_form {
            dialog.form_key(press, command)
        } else if let Some(motion) = command.and_then(Command::motion) {
            dialog
                .scroll
                .turn(motion, self.fit.page.unwrap_or(1).max(1));
            None
        } else if let Stage::Outline(outline) = &dialog.stage {
            let is_read = dialog.scroll.0 >= self.fit.scroll_limit;
            let starts =
                answer == Some('y') && is_read && outline.refusal.is_none() && self.may_change();
            starts.then(|| self.procedures.start(outline.clone()))
        } else if let Stage::Checklist(list) = &mut dialog.stage {
            list.shows_all_output ^= press.chord == key!(enter);
            answer.and_then(|letter| self.checklist_key(list, letter))
        } else {
            None
        };
        dialog.is_waiting |= matches!(order, Some(Order::Start(_) | Order::Review(_)));
        self.modals.push(Modal::Procedure(dialog));
        order.into_iter().map(Effect::Procedure).collect()
    }

    fn checklist_key(&mut self, list: &mut Checklist, letter: char) -> Option<Order> {
        if let Some(active) = self.procedures.active_mut(&list.run) {
            let reply = match (active.request.as_ref()?, letter) {
                (ProcedureRequest::Question(_), 'y') => Reply::Yes,
                (ProcedureRequest::Question(_), 'n') => Reply::No,
                (ProcedureRequest::Decision(_), _) => Reply::Chosen(FailureChoice::of_key(letter)?),
                _ => return None,
            };
            return Some(active.reply(reply));
        }
        if self.can_be_resumed(&list.run) != Availability::Enabled {
            return None;
        }
        match (std::mem::take(&mut list.asks_to_abandon), letter) {
            (true, 'y') => Some(Order::Abandon(list.run.clone())),
            (false, 'r') => Some(Order::Review(list.run.clone())),
            (was_asked, _) => {
                list.asks_to_abandon = !was_asked && letter == 'x';
                None
            }
        }
    }
}

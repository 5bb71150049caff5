//! Owns a form: the questions of a runbook, with the answers so far. The runbook's row defines the
//! questions.

mod key_rows;
pub(crate) mod policy;
mod question;
pub(crate) mod view;

pub(crate) use key_rows::KeyRow;
pub(crate) use key_rows::KeyRows;
pub(crate) use question::{FormField, Input};

use super::{Modal, is_deliberate};
use crate::keys::command::Command;
use crate::state::App;
use crate::state::effect::Effect;
use crate::state::msg::KeyPress;
use crate::state::notice::Tone;
use crokey::key;
use rmqtop_forecast::Exposure;
use rmqtop_model::{Model, Moment, NodeName, VhostName};
use rmqtop_runbooks::{
    Action, Answers, Asked, Asking, Attestation, Fault, Hint, Runbook, RunbookSpec, Typing, planner,
};

/// The questions of a runbook.
#[derive(Debug, Clone)]
pub struct Form {
    /// The runbook.
    pub spec: &'static RunbookSpec,
    /// The node acted on; `None` if a field asks for it, or if the action is on the cluster.
    pub node: Option<NodeName>,
    /// The questions, in order.
    pub fields: Vec<FormField>,
    /// Why one of the questions cannot be answered.
    pub unanswerable: Option<String>,
    /// Why the last attempt to continue was rejected.
    pub objection: Option<Fault>,
    /// What a run with these answers would change.
    pub outlook: Vec<Hint>,
    /// The mirroring and dead-lettering that a policy would take from queues.
    pub(crate) exposure: Exposure,
    /// The last key changed no answer of a policy, so its costly preview is still valid.
    is_previewed: bool,
    /// The initial answers. An earlier form with different initial answers had a different subject.
    first: Answers,
    /// The answers restored from a form that was closed, if they differ from the initial ones.
    draft: Option<Answers>,
    at: usize,
}

/// The result of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Filled {
    /// The form stays open.
    Open,
    /// The operator went back.
    Closed,
    /// The operator wants to see the plan.
    Submitted,
}

impl Form {
    /// The questions of `spec`, each with its default answer.
    pub fn asking(spec: &'static RunbookSpec, asking: &Asking<'_>) -> Self {
        let mut form = Self {
            spec,
            node: asking.node.filter(|_| spec.is_on_node()).cloned(),
            fields: Vec::new(),
            unanswerable: None,
            objection: None,
            outlook: Vec::new(),
            exposure: Exposure::default(),
            is_previewed: false,
            first: Answers::default(),
            draft: None,
            at: 0,
        };
        for arg in spec.args {
            match FormField::asking(arg, arg.question(asking)) {
                Ok(field) => form.fields.extend(field),
                Err(reason) => form.unanswerable = Some(reason),
            }
        }
        if spec == Runbook::PolicySet.spec() {
            form.split_definition();
        }
        form.first = form.answers();
        form
    }

    /// Whether any question has more than one answer.
    pub(super) fn has_choice(&self) -> bool {
        self.fields
            .iter()
            .any(|field| !matches!(&field.input, Input::Pick { choices, .. } if choices.len() == 1))
    }

    pub(crate) fn preset(&mut self, answers: &[(&str, String)]) {
        for field in &mut self.fields {
            if let Some((_, answer)) = answers.iter().find(|(key, _)| *key == field.arg.key) {
                field.preset(answer);
            }
        }
        self.first = self.answers();
    }

    pub(crate) fn has_body(&self) -> bool {
        self.spec == Runbook::Publish.spec()
    }

    pub(super) fn opens_editor(&self, press: KeyPress) -> bool {
        self.has_body() && press.chord == key!(ctrl - o)
    }

    /// The body that was typed into the form.
    pub(super) fn body(&self) -> Option<String> {
        let field = self.fields.iter().find(|field| field.arg.key == "body")?;
        let Input::Text(typed) = &field.input else {
            return None;
        };
        (!typed.text().is_empty()).then(|| typed.text().to_owned())
    }

    /// Whether it only shows a route.
    pub(crate) fn is_route(&self) -> bool {
        self.spec == planner::route_spec()
    }

    /// The virtual host whose routes its outlook needs.
    pub(crate) fn routes_of(&self) -> Option<VhostName> {
        let action = self
            .action()
            .ok()
            .filter(|it| matches!(it, Action::Publish(_)))?;
        action.vhost().cloned()
    }

    /// All answers so far; `action` reports missing ones.
    fn answers(&self) -> Answers {
        let mut answers = Answers::default();
        for field in &self.fields {
            let _missing = field.answer(&mut answers);
        }
        answers
    }

    /// Whether the operator accepts the loss of messages.
    pub(super) fn attestation(&self) -> Attestation {
        Attestation::of(&self.answers())
    }

    /// Copies the answers from `earlier`.
    pub fn recall(&mut self, earlier: &Self) {
        for field in &mut self.fields {
            if let Some(was) = earlier
                .fields
                .iter()
                .find(|was| was.arg.key == field.arg.key)
            {
                field.recall(was);
            }
        }
    }

    /// Whether it was opened with the answers of a form that was closed.
    pub fn is_draft(&self) -> bool {
        self.draft.is_some()
    }

    /// Whether closing it discards a draft: nothing new was typed.
    pub fn discards(&self) -> bool {
        self.draft == Some(self.answers())
    }

    /// The action that results from the answers.
    ///
    /// # Errors
    ///
    /// The first answer that is missing or invalid.
    pub fn action(&self) -> Result<Action, Fault> {
        if let Some(reason) = &self.unanswerable {
            return Err(Fault::whole(reason.clone()));
        }
        let mut answers = Answers::default();
        if let Some(node) = &self.node {
            answers.add_node(node);
        }
        for field in &self.fields {
            field.answer(&mut answers)?;
        }
        // A field that was left blank was not given.
        for arg in self.spec.args {
            answers.add_default(arg);
        }
        self.spec.action(&answers)
    }

    /// Updates the hints, the completions and the outlook for the current answers.
    pub(crate) fn look(&mut self, model: &Model, now: Moment) {
        if std::mem::take(&mut self.is_previewed) {
            return;
        }
        self.restrict_keys(model, now);
        let answers = self.answers();
        let typing = Typing {
            answers: &answers,
            model,
            now,
        };
        self.fields.iter_mut().for_each(|field| field.look(typing));
        let action = self.action().ok().filter(|_| self.fault().is_none());
        self.exposure = policy::exposure(action.as_ref(), model, now);
        self.outlook = action.map_or_else(Vec::new, |action| {
            let action = &action;
            (self.spec.foretells)(Asked { action, model, now })
        });
    }

    /// The position of the cursor: the field, and the row in it.
    pub fn at(&self) -> (usize, usize) {
        let mut row = self.at;
        for (number, field) in self.fields.iter().enumerate() {
            if row < field.rows() {
                return (number, row);
            }
            row -= field.rows();
        }
        (0, 0)
    }

    fn rows(&self) -> usize {
        self.fields.iter().map(FormField::rows).sum()
    }

    /// The first row of field `number`.
    fn first_row(&self, number: usize) -> usize {
        self.fields.iter().take(number).map(FormField::rows).sum()
    }

    /// What is wrong with the text in `field`, or why it was rejected.
    pub fn fault_of(&self, field: &FormField) -> Option<String> {
        let said = self.objection.as_ref();
        let said = said.filter(|fault| fault.key == Some(field.arg.key));
        field
            .fault()
            .or_else(|| said.map(|fault| fault.words.clone()))
    }

    /// The first fault in the typed answers.
    pub fn fault(&self) -> Option<Fault> {
        self.fields
            .iter()
            .find_map(|field| Some(Fault::new(field.arg.key, &field.fault()?)))
    }

    /// Moves the cursor to the field with this key.
    pub(crate) fn go_to(&mut self, key: &str) {
        if let Some(number) = self.fields.iter().position(|field| field.arg.key == key) {
            self.at = self.first_row(number);
        }
    }

    /// Shows why the form cannot be submitted, next to the field concerned.
    pub(super) fn object(&mut self, fault: Fault) {
        if let Some(key) = fault.key {
            self.go_to(key);
            self.go_to_faulty_key();
        }
        self.objection = Some(fault);
    }

    pub(super) fn paste(&mut self, text: &str) {
        if self.policy_paste(text) {
            return;
        }
        let (number, _) = self.at();
        if let Some(Input::Text(field)) = self.fields.get_mut(number).map(|it| &mut it.input) {
            field.paste(text);
            self.objection = None;
        }
    }

    pub(super) fn key(&mut self, press: KeyPress, moving: Option<Command>) -> Filled {
        let before = self.key_rows().map(|_| self.answers());
        let filled = if self.policy_key(press, moving) {
            Filled::Open
        } else {
            self.common_key(press, moving)
        };
        self.is_previewed = before.is_some_and(|before| before == self.answers());
        filled
    }

    fn common_key(&mut self, press: KeyPress, moving: Option<Command>) -> Filled {
        let (number, row) = self.at();
        let last = self.rows().saturating_sub(1);
        match (moving, press.chord) {
            (Some(Command::Back), _) => return Filled::Closed,
            (Some(Command::Open), key!(enter)) if is_deliberate(press) => {
                return Filled::Submitted;
            }
            (Some(Command::Up), _) => self.at = self.at.saturating_sub(1),
            (Some(Command::Down), _) => self.at = (self.at + 1).min(last),
            (_, key!(tab)) if self.fields.get_mut(number).is_some_and(FormField::complete) => {
                self.objection = None;
            }
            (_, key!(tab)) => {
                let next = self.first_row(number + 1);
                self.at = if next > last { 0 } else { next };
            }
            // crokey writes shift-tab and this as the same key.
            (_, key!(backtab)) => {
                let before = number.checked_sub(1);
                let before = before.unwrap_or(self.fields.len().saturating_sub(1));
                self.at = self.first_row(before);
            }
            _ => {
                if let Some(field) = self.fields.get_mut(number) {
                    field.key(press, row);
                    self.objection = None;
                }
            }
        }
        Filled::Open
    }
}

impl App {
    /// Opens the form of `spec` with its earlier answers; or requests the plan at once if there are
    /// no questions.
    pub(crate) fn begin(
        &mut self,
        spec: &'static RunbookSpec,
        node: Option<&NodeName>,
        now: Moment,
    ) -> Vec<Effect> {
        let mut form = Form::asking(spec, &self.asking(node, now));
        form.preset(&self.presets(spec, now));
        let earlier = self.drafts.get(spec.name);
        let is_same = |earlier: &&Form| {
            earlier.node == form.node && earlier.first.without_copy() == form.first.without_copy()
        };
        if let Some(earlier) = earlier.filter(is_same) {
            form.recall(earlier);
            form.draft = Some(form.answers()).filter(|it| *it != form.first);
        }
        form.look(&self.model, self.shown_at(now));
        if !form.has_choice() {
            return self.submit(form, now);
        }
        self.modals.push(Modal::Form(Box::new(form)));
        Vec::new()
    }

    /// Like `begin`, with the cursor on `field`. Without one, it plans with the answers that the selected row gives.
    pub(crate) fn begin_at(
        &mut self,
        spec: &'static RunbookSpec,
        field: Option<&str>,
        now: Moment,
    ) -> Vec<Effect> {
        let under = self.modals.len();
        if field.is_none() {
            // An earlier draft may be about another row.
            self.drafts.remove(spec.name);
        }
        let effects = self.begin(spec, None, now);
        let is_open = self.modals.len() > under;
        match (
            self.modals
                .pop_if(|top| is_open && matches!(top, Modal::Form(_))),
            field,
        ) {
            (Some(Modal::Form(mut form)), Some(field)) => {
                form.go_to(field);
                self.modals.push(Modal::Form(form));
                effects
            }
            (Some(Modal::Form(form)), None) => self.submit(*form, now),
            _ => effects,
        }
    }

    /// Makes the file that the operator's editor has written the body of the open form.
    pub(crate) fn body_edited(&mut self, edited: Result<String, String>, now: Moment) {
        self.resumed = Some(now);
        match (edited, self.modals.last_mut()) {
            (Ok(path), Some(Modal::Form(form))) => {
                for field in &mut form.fields {
                    match field.arg.key {
                        "body" => field.preset(""),
                        "body-file" => field.preset(&path),
                        _ => {}
                    }
                }
                form.objection = None;
                self.look_again(now);
            }
            (Ok(_), _) => {}
            (Err(reason), _) => self.say(Tone::Refused, reason, now),
        }
    }

    /// Goes on from the form of a route to that of a message.
    pub(crate) fn publish_along(&mut self, route: &Form, now: Moment) -> Vec<Effect> {
        self.modals.push(Modal::Form(Box::new(route.clone())));
        let under = self.modals.len();
        let effects = self.begin_if_possible(Runbook::Publish.spec(), now);
        if let Some(Modal::Form(form)) = self.modals.get_mut(under) {
            form.recall(route);
            form.go_to("body");
        }
        effects
    }
}

//! The policy editor: the form of `policy-set`, whose definition has a row for each key. It adds the keys and pastes
//! that only this form has, and finds the safeguards that queues would lose.

pub(crate) mod view;

use super::key_rows::unquoted;
use super::{Form, Input, KeyRows};
use crate::keys::command::Command;
use crate::keys::text_field::Field;
use crate::state::msg::KeyPress;
use crate::state::policies::KEEP;
use crokey::key;
use rmqtop_forecast::policies::in_force::previewed;
use rmqtop_forecast::{Exposure, Safeguards};
use rmqtop_model::PolicyLayer;
use rmqtop_model::{ApplyTo, Definition, IntoTree, Keys, Model, Moment, PolicyRule, Shown};
use rmqtop_runbooks::{Action, Asking, Choice, Fault, Runbook};
use serde_json::Value;

const DEFINITION: &str = "definition";
/// The rows of a page on a small screen.
const PAGE: usize = 8;

impl Form {
    /// The editor of the policy in `asking`, or of a new one with these answers. It continues an `earlier` edit of the
    /// same policy.
    pub(crate) fn policy_editor(
        asking: &Asking<'_>,
        presets: &[(&str, String)],
        earlier: Option<&Self>,
    ) -> Self {
        let mut form = Self::asking(Runbook::PolicySet.spec(), asking);
        form.preset(presets);
        if let Some(earlier) = earlier.filter(|earlier| earlier.first == form.first) {
            form.recall(earlier);
            form.draft = Some(form.answers()).filter(|answers| *answers != form.first);
        }
        if form.policy_name().is_some() {
            form.go_to_line(0);
        }
        form.look(asking.model, asking.now);
        form
    }

    /// Turns the JSON of a policy's definition into rows.
    pub(super) fn split_definition(&mut self) {
        for field in &mut self.fields {
            if let (DEFINITION, Input::Text(json)) = (field.arg.key, &field.input) {
                field.input = Input::Keys(KeyRows::new(json.text()));
            }
        }
    }

    fn input(&self, key: &str) -> Option<&Input> {
        self.fields
            .iter()
            .find(|field| field.arg.key == key)
            .map(|field| &field.input)
    }

    /// `None` unless this form is the policy editor.
    pub(crate) fn key_rows(&self) -> Option<&KeyRows> {
        let Input::Keys(keys) = self.input(DEFINITION)? else {
            return None;
        };
        Some(keys)
    }

    /// The name in the policy editor, once it has one.
    pub(crate) fn policy_name(&self) -> Option<&str> {
        let Input::Text(name) = self.key_rows().and(self.input("name"))? else {
            return None;
        };
        Some(name.text()).filter(|name| !name.is_empty())
    }

    fn key_rows_mut(&mut self) -> Option<&mut KeyRows> {
        self.fields
            .iter_mut()
            .find_map(|field| match &mut field.input {
                Input::Keys(keys) => Some(keys),
                Input::Text(_) | Input::Pick { .. } | Input::Marks { .. } => None,
            })
    }

    /// The line of the definition that has the cursor.
    pub(crate) fn key_line(&self) -> Option<usize> {
        let (number, line) = self.at();
        matches!(self.fields.get(number)?.input, Input::Keys(_)).then_some(line)
    }

    fn go_to_line(&mut self, line: usize) {
        self.go_to(DEFINITION);
        self.at += line;
    }

    /// Takes the keys of `rule`, if this is its editor.
    pub(crate) fn define(&mut self, rule: &PolicyRule) {
        let is_own = matches!(self.action(), Ok(Action::PolicySet { rule: own, operator: None }) if own.is(&rule.vhost, &rule.name));
        if let Some(keys) = self.key_rows_mut().filter(|_| is_own) {
            keys.replace(rule.definition.keys());
            self.go_to_line(0);
        }
    }

    /// Moves the cursor from the search line to the key that was rejected.
    pub(super) fn go_to_faulty_key(&mut self) {
        if let (Some(_), Some((line, _))) =
            (self.key_line(), self.key_rows().and_then(KeyRows::fault))
        {
            self.go_to_line(line);
        }
    }

    /// Lists the keys that fit the release and the kind of objects. The cursor stays on its key.
    pub(super) fn restrict_keys(&mut self, model: &Model, now: Moment) {
        let Some(Input::Pick { choices, at }) = self.input("apply-to") else {
            return;
        };
        let apply_to = choices
            .get(*at)
            .and_then(|kind| ApplyTo::parse(&kind.value).ok());
        let layer = self
            .input("operator")
            .map_or(PolicyLayer::Ordinary, |_| PolicyLayer::Operator);
        let line = self.key_line();
        let Some(keys) = self.key_rows_mut() else {
            return;
        };
        let focused = line
            .and_then(|line| keys.row_at(line))
            .map(|row| row.name.clone());
        keys.restrict(
            layer,
            apply_to.unwrap_or_default(),
            model.capability(now).version,
        );
        if let Some(line) = focused.map(|name| keys.line_of(&name)) {
            self.go_to_line(line);
        }
        self.at = self.at.min(self.rows().saturating_sub(1));
    }

    /// Handles a key that means something else in the policy editor; `false` leaves it to the form.
    pub(super) fn policy_key(&mut self, press: KeyPress, moving: Option<Command>) -> bool {
        let line = self.key_line();
        let rows = self.rows();
        let Some(keys) = self.key_rows_mut() else {
            return false;
        };
        match (moving, press.chord, line) {
            (Some(Command::Back), _, Some(_)) if keys.is_searching() => {
                keys.search = Field::default();
                self.go_to_line(0);
            }
            (_, key!(enter), _) | (_, key!(tab), Some(_)) if keys.is_searching() => {
                match keys.accept_search(line.unwrap_or(0)) {
                    Ok(line) => self.go_to_line(line),
                    Err(fault) => {
                        self.go_to_line(0);
                        self.objection = Some(Fault::new(DEFINITION, &fault.to_string()));
                        return true;
                    }
                }
            }
            (Some(Command::Back | Command::Open | Command::Up | Command::Down), ..) => {
                return false;
            }
            (_, chord, _) if chord == KEEP => {
                if let Some(kept) = self.exposure.kept.clone() {
                    self.define(&kept.rule);
                }
            }
            (_, key!(ctrl - f), _) => self.go_to_line(0),
            (Some(Command::PageUp), ..) => self.at = self.at.saturating_sub(PAGE),
            (Some(Command::PageDown), ..) => self.at = (self.at + PAGE).min(rows - 1),
            (_, key!(tab), _) => self.at = (self.at + 1) % rows,
            (_, key!(backtab), _) => self.at = (self.at + rows - 1) % rows,
            (_, _, Some(line)) => {
                let line = keys.key(press, line);
                self.go_to_line(line);
            }
            (_, _, None) => return false,
        }
        self.objection = None;
        true
    }

    /// Takes a pasted definition, or a whole policy as the management API exports it, wherever the cursor is; `false`
    /// leaves the text to the form.
    pub(super) fn policy_paste(&mut self, text: &str) -> bool {
        let line = self.key_line();
        let Some(keys) = self.key_rows_mut() else {
            return false;
        };
        let line = match (
            Definition::parse(unquoted(text)).map(|json| json.keys()),
            line,
        ) {
            (Ok(object), _) => {
                if let Some(Value::Object(definition)) = object.get(DEFINITION) {
                    keys.replace(definition.clone().into_iter().into_map());
                    self.fill_in(&object);
                } else {
                    keys.replace(object);
                }
                0
            }
            (Err(_), Some(line)) => keys.paste(text, line),
            (Err(_), None) => return false,
        };
        self.go_to_line(line);
        self.objection = None;
        true
    }

    /// Copies the parts of an exported policy. Pasted text never answers whether messages may be lost.
    fn fill_in(&mut self, policy: &Keys) {
        for field in self
            .fields
            .iter_mut()
            .take_while(|field| field.arg.key != DEFINITION)
        {
            let Some(value) = policy.get(field.arg.key) else {
                continue;
            };
            let answer = value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned);
            // A kind that this release lacks must be refused, not replaced by a wider one.
            if let Input::Pick { choices, .. } = &mut field.input
                && choices.iter().all(|choice| choice.value != answer)
            {
                choices.push(
                    Choice::new(&answer, Shown::new(&answer).as_str()).noted("not in this release"),
                );
            }
            field.preset(&answer);
        }
    }
}

/// What the policy of a complete form takes from the queues that are previewed.
pub(super) fn exposure(action: Option<&Action>, model: &Model, now: Moment) -> Exposure {
    let Some(Action::PolicySet {
        rule,
        operator: None,
    }) = action
    else {
        return Exposure::default();
    };
    Safeguards::new(model, &rule.vhost, previewed(model).0, now).after_setting(rule)
}

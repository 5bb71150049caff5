//! Owns one question of a form with its answer: a text, one of several choices, or any number of
//! them.

use super::KeyRows;
use crate::keys::text_field::{Edit, Field};
use crate::state::msg::KeyPress;
use crokey::key;
use rmqtop_model::IntoTree;
use rmqtop_model::messages::pairs;
use rmqtop_runbooks::{Answers, Arg, Choice, Completion, Fault, Hint, Marked, Prompt, Typing};
use std::collections::BTreeSet;

/// A question with its answer.
#[derive(Debug, Clone)]
pub struct FormField {
    /// The argument that the question asks for.
    pub arg: &'static Arg,
    /// The answer.
    pub input: Input,
    /// Hints on the answer.
    pub hints: Vec<Hint>,
    /// Completions of the text before the cursor; `tab` takes the first.
    pub completions: Vec<Completion>,
    /// Whether the operator has pressed a key in it.
    is_edited: bool,
}

/// An answer.
#[derive(Debug, Clone)]
pub enum Input {
    /// A line of text.
    Text(Field),
    /// A single choice.
    Pick {
        /// The choices.
        choices: Vec<Choice>,
        /// The index of the selected choice.
        at: usize,
    },
    /// A multiple choice.
    Marks {
        /// The choices.
        choices: Vec<Choice>,
        /// The indexes of the marked choices.
        marked: BTreeSet<usize>,
        /// The choices that are marked initially.
        first: Marked,
    },
    /// The definition of a policy.
    Keys(KeyRows),
}

impl FormField {
    /// The question for `arg`; `None` where it need not be asked.
    ///
    /// # Errors
    ///
    /// Why it cannot be answered.
    pub(super) fn asking(arg: &'static Arg, question: Prompt) -> Result<Option<Self>, String> {
        let input = match question {
            Prompt::Settled => return Ok(None),
            Prompt::Unanswerable(reason) => return Err(reason),
            Prompt::Text(text) => Input::Text(Field::new(&text)),
            Prompt::Pick(choices, at) => Input::Pick { choices, at },
            Prompt::Marks(choices, first) => Input::Marks {
                marked: match first {
                    _ if choices.iter().any(|it| it.is_marked) => {
                        let marked = choices.iter().enumerate().filter(|(_, it)| it.is_marked);
                        marked.map(|(at, _)| at).into_set()
                    }
                    Marked::None => BTreeSet::new(),
                    Marked::All | Marked::Each => (0..choices.len()).into_set(),
                },
                choices,
                first,
            },
        };
        Ok(Some(Self {
            arg,
            input,
            hints: Vec::new(),
            completions: Vec::new(),
            is_edited: false,
        }))
    }

    pub(super) fn preset(&mut self, answer: &str) {
        match &mut self.input {
            Input::Text(field) => *field = Field::new(answer),
            Input::Pick { choices, at } => {
                *at = choices
                    .iter()
                    .position(|it| it.value == answer)
                    .unwrap_or(*at);
            }
            Input::Keys(keys) => *keys = KeyRows::new(answer),
            Input::Marks { .. } => {}
        }
    }

    /// Adds this field's answer to `answers`.
    pub(super) fn answer(&self, answers: &mut Answers) -> Result<(), Fault> {
        let key = self.arg.key;
        match &self.input {
            Input::Text(field) if self.arg.takes_pairs() => {
                for pair in pairs::split(field.text()) {
                    answers.add(key, &pair);
                }
            }
            Input::Text(field) => answers.add(key, field.text()),
            Input::Keys(keys) => answers.add(key, keys.definition().as_str()),
            Input::Marks {
                choices,
                marked,
                first: Marked::All,
            } if marked.len() == choices.len() => {}
            Input::Marks {
                marked,
                first: Marked::All | Marked::Each,
                ..
            } if marked.is_empty() => {
                return Err(Fault::new(key, "mark at least one (space)"));
            }
            Input::Pick { .. } | Input::Marks { .. } => {
                for choice in self.chosen() {
                    answers.add(key, &choice.value);
                    if let Some((key, value)) = &choice.also {
                        answers.add(key, value);
                    }
                }
            }
        }
        Ok(())
    }

    /// Updates the hints and completions, given all answers.
    pub(super) fn look(&mut self, typing: Typing<'_>) {
        self.hints = (self.arg.hints)(typing);
        self.completions = match &self.input {
            Input::Text(field) => (self.arg.completes)(field.before(), typing),
            Input::Pick { .. } | Input::Marks { .. } | Input::Keys(_) => Vec::new(),
        };
    }

    /// Takes the first completion; returns whether there was one.
    pub(super) fn complete(&mut self) -> bool {
        let first = self.completions.first();
        match (first, &mut self.input) {
            (Some(first), Input::Text(field)) => {
                field.replace_before(&first.text);
                true
            }
            _ => false,
        }
    }

    /// Copies the answer from `earlier`, as far as it is still valid.
    pub(super) fn recall(&mut self, earlier: &Self) {
        match (&mut self.input, &earlier.input) {
            (Input::Text(field), Input::Text(typed)) => *field = typed.clone(),
            (Input::Keys(keys), Input::Keys(typed)) => keys.clone_from(typed),
            (Input::Pick { choices, at }, Input::Pick { .. }) => {
                *at = earlier.chosen().find_map(place(choices)).unwrap_or(*at);
            }
            (
                Input::Marks {
                    choices, marked, ..
                },
                Input::Marks { .. },
            ) => *marked = earlier.chosen().filter_map(place(choices)).into_set(),
            _ => {}
        }
    }

    /// The selected or marked choices.
    fn chosen(&self) -> impl Iterator<Item = &Choice> {
        let (choices, places) = match &self.input {
            Input::Text(_) | Input::Keys(_) => (&[][..], Vec::new()),
            Input::Pick { choices, at } => (choices.as_slice(), vec![*at]),
            Input::Marks {
                choices, marked, ..
            } => (choices.as_slice(), marked.iter().copied().collect()),
        };
        places.into_iter().filter_map(|at| choices.get(at))
    }

    /// What is wrong with the typed text; an empty line is only checked on submit.
    pub(super) fn fault(&self) -> Option<String> {
        match &self.input {
            Input::Text(field) if self.arg.takes_pairs() && !field.text().trim().is_empty() => {
                pairs::split(field.text())
                    .iter()
                    .find_map(|it| self.arg.check(it).err())
            }
            Input::Text(field) if !field.text().is_empty() => self.arg.check(field.text()).err(),
            Input::Keys(keys) => keys.fault().map(|(_, fault)| fault),
            Input::Text(_) | Input::Pick { .. } | Input::Marks { .. } => None,
        }
    }

    /// The number of rows on the screen, each a possible position for the cursor.
    pub fn rows(&self) -> usize {
        match &self.input {
            Input::Text(_) | Input::Pick { .. } => 1,
            Input::Keys(keys) => 1 + keys.listed().count(),
            Input::Marks { choices, .. } => choices.len().max(1),
        }
    }

    pub(super) fn key(&mut self, press: KeyPress, row: usize) {
        let was_edited = std::mem::replace(&mut self.is_edited, true);
        match &mut self.input {
            Input::Text(field) => {
                // A number replaces a default of 0, and a name the virtual host that was offered.
                let is_replaced = match (field.text(), press.typed) {
                    ("0", Some(typed)) => typed.is_ascii_digit() && field.before() == "0",
                    (_, Some(_)) => self.arg.key == "vhost" && !was_edited,
                    _ => false,
                };
                if is_replaced {
                    field.replace_before("");
                }
                let _edit: Edit = field.key(press);
            }
            Input::Pick { choices, at } => {
                let last = choices.len().saturating_sub(1);
                match press.chord {
                    key!(left) => *at = at.checked_sub(1).unwrap_or(last),
                    chord if [key!(right), key!(space)].contains(&chord) => {
                        *at = if *at == last { 0 } else { *at + 1 };
                    }
                    _ => {}
                }
            }
            Input::Marks {
                choices, marked, ..
            } => {
                if press.chord == key!(space) && row < choices.len() && !marked.remove(&row) {
                    marked.insert(row);
                }
            }
            // Its keys also move the cursor, so `Form::policy_key` handles them.
            Input::Keys(_) => {}
        }
    }
}

/// The current position of an earlier choice, if it still exists.
fn place(choices: &[Choice]) -> impl Fn(&Choice) -> Option<usize> {
    let is = |choice: &Choice, was: &Choice| choice.value == was.value && choice.also == was.also;
    move |was| choices.iter().position(|choice| is(choice, was))
}

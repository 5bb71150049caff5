//! Reads the runbooks that a piece of advice names, as an operator would paste them. The released `Refusal` has room
//! only for that text, and a key that follows it cannot differ from what is on screen. A suggestion only opens a plan
//! or a form.

use super::fence::FENCED;
use super::loss::ACCEPT_LOSS;
use super::prelude::*;
use crate::action::Runbook;
use std::fmt;
use strum::IntoEnumIterator;

/// A runbook, with the answers that are known.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Suggestion {
    pub runbook: Runbook,
    pub answers: Vec<(&'static str, String)>,
    /// Whether nothing is left to choose.
    pub(crate) is_complete: bool,
}

#[derive(Debug, Default)]
struct Word {
    text: String,
    is_quoted: bool,
}

impl Suggestion {
    /// Every runbook in `advice`, in order.
    pub fn all_in(advice: &str, model: &Model) -> Vec<Self> {
        let mut found: Vec<Self> = Vec::new();
        for clause in clauses(&advice.replace(&model.aim.0, "")) {
            let mut rest = clause.as_slice();
            let mut opens = true;
            while let [word, following @ ..] = rest {
                let runbook = Runbook::iter()
                    .find(|runbook| !word.is_quoted && runbook.spec().name == word.text);
                let read = runbook.and_then(|runbook| {
                    let command = Self::command(runbook, following, model).filter(|_| opens);
                    rest = if command.is_some() { &[] } else { rest };
                    command.or_else(|| Self::mention(runbook, following.first(), model))
                });
                found.extend(read.filter(|new| !found.contains(new)));
                opens = ["run", "plan", "or", "then"].contains(&word.text.as_str());
                rest = rest.get(1..).unwrap_or_default();
            }
        }
        found
    }

    /// `None` unless all the words are arguments of the runbook.
    fn command(runbook: Runbook, words: &[Word], model: &Model) -> Option<Self> {
        let args = runbook.spec().args;
        let mut positional = args.iter().filter(|arg| arg.is_positional());
        let mut suggestion = Self {
            runbook,
            answers: Vec::new(),
            is_complete: !args.iter().any(Arg::is_password),
        };
        let mut repeated: Option<&Arg> = None;
        let mut words = words.iter();
        while let Some(word) = words.next() {
            let (arg, value) = if let Some(option) = word.text.strip_prefix("--") {
                let (key, value) = option.split_once('=').unzip();
                let arg = args.iter().find(|arg| arg.key == key.unwrap_or(option))?;
                let flag = matches!(arg.takes, Takes::Flag { .. }).then_some(arg.key);
                (arg, flag.or(value).or_else(|| Some(&words.next()?.text))?)
            } else {
                (repeated.or_else(|| positional.next())?, word.text.as_str())
            };
            repeated = Some(arg)
                .filter(|arg| matches!(arg.place, Place::Words | Place::Several | Place::Options));
            // Only the operator fills in a placeholder, or attests something.
            if [arg.value, NODE.value, "N"].contains(&value)
                || [FENCED.key, ACCEPT_LOSS.key].contains(&arg.key)
            {
                suggestion.is_complete = false;
            } else {
                suggestion
                    .answers
                    .push((arg.key, answer(arg, value, model)?));
            }
        }
        let is_given = |arg: &Arg| suggestion.answers.iter().any(|(key, _)| *key == arg.key);
        let lacks = args.iter().any(|arg| arg.is_needed() && !is_given(arg));
        // A name like `bind` or `service` is also an English word.
        if lacks && suggestion.is_complete && !runbook.spec().name.contains('-') {
            return None;
        }
        suggestion.is_complete &= !lacks;
        Some(suggestion)
    }

    /// A runbook in the middle of a sentence, perhaps with its node.
    fn mention(runbook: Runbook, next: Option<&Word>, model: &Model) -> Option<Self> {
        let spec = runbook.spec();
        let node = next
            .filter(|_| spec.is_on_node())
            .and_then(|word| answer(&NODE, &word.text, model));
        (node.is_some() || spec.name.contains('-')).then(|| Self {
            runbook,
            is_complete: node.is_some(),
            answers: Vec::from_iter(node.map(|node| (NODE.key, node))),
        })
    }

    /// `None` if a form must ask for more.
    pub fn action(&self) -> Option<Action> {
        let answers = self
            .answers
            .iter()
            .map(|(key, answer)| (*key, answer.as_str()));
        self.runbook.with(answers).filter(|_| self.is_complete)
    }
}

impl fmt::Display for Suggestion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.action() {
            Some(action) => f.write_str(&action.brief()),
            None => f.write_str(self.runbook.spec().name),
        }
    }
}

/// `None` if the argument does not take this value.
fn answer(arg: &Arg, value: &str, model: &Model) -> Option<String> {
    let is_valid = match arg.takes {
        Takes::Node => model.members().iter().any(|node| node.as_str() == value),
        Takes::OneOf(choices) => choices.iter().any(|(choice, _)| *choice == value),
        Takes::Text(_) | Takes::Pattern | Takes::Number(..) | Takes::Flag { .. } => {
            arg.check(value).is_ok()
        }
    };
    is_valid.then(|| value.to_owned())
}

/// Splits at punctuation, and then into words as `escape::shell` quotes them.
fn clauses(text: &str) -> Vec<Vec<Word>> {
    let mut clauses = Vec::new();
    let mut clause = Vec::new();
    let mut word = Word::default();
    let mut letters = text.chars().chain([')']).peekable();
    while let Some(letter) = letters.next() {
        let ends_clause =
            "`()".contains(letter) || (",;:".contains(letter) && letters.peek() == Some(&' '));
        if letter == '\'' && (word.is_quoted || word.text.is_empty() || word.text.ends_with('=')) {
            word.is_quoted = true;
            word.text
                .extend(letters.by_ref().take_while(|letter| *letter != '\''));
        } else if letter == '\\' && word.is_quoted {
            word.text.extend(letters.next());
        } else if letter != ' ' && !ends_clause {
            word.text.push(letter);
        } else if word.is_quoted || !word.text.is_empty() {
            clause.push(std::mem::take(&mut word));
        }
        if ends_clause {
            clauses.push(std::mem::take(&mut clause));
        }
    }
    clauses
}

//! A team's procedure as its file describes it: parameters, and a list of steps above the runbooks.

use crate::text::escape;
use crate::text::words::nearest;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// The value of each parameter.
pub type Values = BTreeMap<String, String>;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Procedure {
    pub title: String,
    pub parameters: Vec<Parameter>,
    pub steps: Vec<ProcedureStep>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parameter {
    pub name: String,
    pub help: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcedureStep {
    /// In the file, from 1.
    pub line: usize,
    pub title: Option<String>,
    #[serde(flatten)]
    pub task: Task,
    /// For a command, or a reading command of rmqtop.
    pub timeout: Duration,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Task {
    /// A question for the operator.
    Ask(String),
    /// A script for `sh`, on the operator's machine.
    Command(String),
    /// The arguments of rmqtop.
    Rmqtop(Vec<String>),
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ParameterError {
    #[error("give a value for {name} ({help})")]
    Missing { name: String, help: String },
    #[error("the procedure has no parameter `{name}`{}", suggestion(.nearest.as_deref()))]
    Unknown {
        name: String,
        nearest: Option<String>,
    },
    #[error("the value of {0} may not begin with a dash, or have control characters")]
    LooksLikeOption(String),
    #[error("a command uses {0}, so its value may have only letters, digits and . _ @ : / -")]
    NotPlain(String),
}

/// The end of a sentence about a mistyped name.
pub fn suggestion(nearest: Option<&str>) -> String {
    nearest.map_or_else(String::new, |name| format!("; did you mean `{name}`?"))
}

/// The environment variable in which a command finds a parameter.
pub fn variable(parameter: &str) -> String {
    format!("ARG_{}", parameter.to_ascii_uppercase())
}

/// The variables of that kind that a script names.
pub fn variables_in(script: &str) -> impl Iterator<Item = &str> {
    let names = script.split('$').skip(1).filter_map(|rest| {
        let rest = rest.strip_prefix('{').unwrap_or(rest);
        rest.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_')
            .next()
    });
    names.filter(|name| name.starts_with("ARG_"))
}

/// The parameter that an argument of rmqtop stands for, if it is one like `{queue}`.
pub fn placeholder(word: &str) -> Option<&str> {
    let name = word.strip_prefix('{')?.strip_suffix('}')?;
    let is_name = |letter: char| letter.is_ascii_alphanumeric() || "_-".contains(letter);
    (!name.is_empty() && name.chars().all(is_name)).then_some(name)
}

/// A question or a title, with the values in place.
pub fn filled(text: &str, values: &Values) -> String {
    let parts = text.split_inclusive('}').map(|part| {
        let (before, word) = part.split_at(part.rfind('{').unwrap_or(0));
        let value = placeholder(word).and_then(|name| values.get(name));
        value.map_or_else(|| part.to_owned(), |value| before.to_owned() + value)
    });
    parts.collect()
}

impl Procedure {
    /// # Errors
    ///
    /// If a value is missing or unknown, or a program could take it for more than text.
    pub fn check(&self, values: &Values) -> Result<(), ParameterError> {
        let names = || self.parameters.iter().map(|known| known.name.as_str());
        if let Some(name) = values.keys().find(|name| names().all(|own| own != *name)) {
            return Err(ParameterError::Unknown {
                name: name.escape_debug().to_string(),
                nearest: nearest(name, names()).map(str::to_owned),
            });
        }
        for Parameter { name, help } in self.parameters.iter().cloned() {
            let Some(value) = values.get(&name).filter(|value| !value.is_empty()) else {
                return Err(ParameterError::Missing { name, help });
            };
            if value.starts_with('-') || value.chars().any(char::is_control) {
                return Err(ParameterError::LooksLikeOption(name));
            }
            // `ssh` joins its arguments into a shell line again, so quotes do not protect a value.
            let is_plain =
                |letter: char| letter.is_ascii_alphanumeric() || "._@:/-".contains(letter);
            if self.commands_use(&name) && !value.chars().all(is_plain) {
                return Err(ParameterError::NotPlain(name));
            }
        }
        Ok(())
    }

    fn commands_use(&self, parameter: &str) -> bool {
        let wanted = variable(parameter);
        self.steps.iter().any(|step| {
            matches!(&step.task, Task::Command(script) if variables_in(script).any(|name| name == wanted))
        })
    }
}

impl Task {
    /// With the values in place. A script stays as it is.
    #[must_use]
    pub fn bound(&self, values: &Values) -> Self {
        let value = |word: &str| Some(values.get(placeholder(word)?)?.clone());
        match self {
            Self::Command(_) => self.clone(),
            Self::Rmqtop(words) => Self::Rmqtop(
                words
                    .iter()
                    .map(|word| value(word).unwrap_or_else(|| word.clone()))
                    .collect(),
            ),
            Self::Ask(question) => Self::Ask(filled(question, values)),
        }
    }

    /// Its key in the file.
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::Ask(_) => "ask",
            Self::Command(_) => "command",
            Self::Rmqtop(_) => "rmqtop",
        }
    }

    pub fn text(&self) -> String {
        match self {
            Self::Ask(text) | Self::Command(text) => text.trim().to_owned(),
            Self::Rmqtop(words) => {
                let words: Vec<String> = words.iter().map(|word| escape::shell(word)).collect();
                words.join(" ")
            }
        }
    }
}

//! Owns the arguments of runbooks. One description yields a command-line option, a form question and
//! part of the usage line; the command line and the form build the same action.

mod asking;
mod blank;
pub mod consent;
pub(crate) mod fence;
pub(crate) mod fields;
pub(crate) mod hint;
pub(crate) mod password;

pub use asking::Asking;
pub(crate) use asking::one_at_a_time;

use hint::{Completion, Hint, Typing};
use rmqtop_model::text::words::capitalised;
use rmqtop_model::{NodeName, PolicyPattern, Shown};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt;

/// One argument of a runbook. Most take their other fields from `OPTION`.
#[derive(Debug)]
pub struct Arg {
    /// Its name, which the option, the question, the answer and the action's field share.
    pub key: &'static str,
    /// Its position on the command line.
    pub place: Place,
    /// The kind of value it takes.
    pub takes: Takes,
    /// The placeholder for its value in a usage line.
    pub value: &'static str,
    /// Its help text.
    pub help: &'static str,
    /// Its label in a form, of at most 14 characters; empty: its name.
    pub label: &'static str,
    /// The answer if none is given.
    pub default: Option<&'static str>,
    /// How a form asks for it; with `None`, `takes` decides.
    pub ask: Option<fn(&Asking<'_>) -> Prompt>,
    /// Hints about its answer while it is typed.
    pub hints: fn(Typing<'_>) -> Vec<Hint>,
    /// Completions of the text before the cursor.
    pub completes: fn(&str, Typing<'_>) -> Vec<Completion>,
}

/// An option that names a member, and may be left out.
pub(crate) const OPTION: Arg = Arg {
    key: "",
    place: Place::Option,
    takes: Takes::Node,
    value: "MEMBER",
    help: "",
    label: "",
    default: None,
    ask: None,
    hints: |_| Vec::new(),
    completes: |_, _| Vec::new(),
};

/// The node acted on.
pub(crate) const NODE: Arg = Arg {
    key: "node",
    place: Place::Word,
    value: "NODE",
    help: "the node to act on: rabbit@host, or its host name",
    ..OPTION
};

/// Where the command line takes an argument.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// A positional argument: `NODE`.
    Word,
    /// A positional argument, any number of times: `[NODE …]`.
    Words,
    /// A positional argument, at least once: `QUEUE …`.
    Several,
    /// A required option: `--on SURVIVOR`.
    Needed,
    /// An option: `[--to MEMBER]`.
    Option,
    /// An option with several values: `[--only NODE …]`.
    Options,
}

/// The kind of value that an argument takes.
#[derive(Debug, Clone, Copy)]
pub enum Takes {
    /// The name of a node, or of its host.
    Node,
    /// Text that this function validates.
    Text(fn(&str) -> Result<(), String>),
    /// A regular expression over names.
    Pattern,
    /// An integer between these two bounds.
    Number(i64, i64),
    /// One of these words, each with its help text.
    OneOf(&'static [(&'static str, &'static str)]),
    /// No value: the option is given or not. A description of each case.
    Flag {
        /// The field of the action that gets the option's name as its value if the option is given.
        field: &'static str,
        /// The description when the flag is absent.
        off: &'static str,
        /// The description when the flag is given.
        on: &'static str,
    },
}

impl Arg {
    /// Whether it names the node that the runbook acts on.
    pub fn is_target(&self) -> bool {
        self.place == Place::Word && matches!(self.takes, Takes::Node)
    }

    /// Its label in a form.
    pub fn label(&self) -> &'static str {
        if self.label.is_empty() {
            self.key
        } else {
            self.label
        }
    }

    /// Its help text as a sentence. A word that the operator types keeps its case.
    pub fn about(&self) -> String {
        let end = |c: char| !c.is_alphanumeric();
        let words: &[_] = match self.takes {
            Takes::OneOf(words) => words,
            Takes::Node
            | Takes::Text(_)
            | Takes::Pattern
            | Takes::Number(..)
            | Takes::Flag { .. } => &[],
        };
        let words = words.iter().map(|(word, _)| *word).chain(self.default);
        let mut typed = words.chain(self.value.split(end));
        let first = self.help.split(end).next();
        if typed.any(|word| Some(word) == first) {
            self.help.to_owned()
        } else {
            capitalised(self.help)
        }
    }

    /// Whether the command line requires this argument.
    pub(crate) fn is_needed(&self) -> bool {
        matches!(self.place, Place::Word | Place::Several | Place::Needed)
    }

    pub(crate) fn is_positional(&self) -> bool {
        matches!(self.place, Place::Word | Place::Words | Place::Several)
    }

    /// What its field holds in an action with these fields.
    fn values(&self, fields: &Value) -> Vec<String> {
        let words = |value: &Value| {
            value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned)
        };
        match fields.get(self.field()) {
            None | Some(Value::Null) => Vec::new(),
            Some(Value::Array(values)) => values.iter().map(words).collect(),
            Some(value) => vec![words(value)],
        }
    }

    /// The answers that produce an action with these fields; none for the default.
    pub(crate) fn answers(&self, fields: &Value) -> Vec<String> {
        let mut answers = self.values(fields);
        if let Takes::Flag { .. } = self.takes {
            answers.retain(|answer| answer == self.key);
        }
        answers.retain(|answer| Some(answer.as_str()) != self.default);
        answers
    }

    /// The action field that this argument sets.
    fn field(&self) -> String {
        let Takes::Flag { field, .. } = self.takes else {
            return self.key.replace('-', "_");
        };
        field.to_owned()
    }

    /// The action field with its value from the answer; `None` if it has no value.
    ///
    /// # Errors
    ///
    /// If a required answer is missing.
    pub(crate) fn value(&self, given: &Answers) -> Result<Option<(String, Value)>, Fault> {
        let answers = given.all(self.key);
        let value = match (self.place, answers) {
            (Place::Words | Place::Several | Place::Options, _) => answers.into(),
            (_, [first, ..]) if matches!(self.takes, Takes::Number(..)) => {
                number(first).map_or(Value::Null, Value::from)
            }
            (_, [first, ..]) => first.as_str().into(),
            (_, []) if self.is_needed() || self.default.is_some() => {
                let missing = || format!("name the {}", self.value);
                let words = self.takes.check("").err().unwrap_or_else(missing);
                return Err(Fault::new(self.key, &words));
            }
            (_, []) => return Ok(None),
        };
        Ok(Some((self.field(), value)))
    }

    /// How a form asks for it.
    pub fn question(&self, asking: &Asking<'_>) -> Prompt {
        if let Some(ask) = self.ask {
            return ask(asking);
        }
        match self.takes {
            Takes::Node if self.is_target() && asking.node.is_some() => Prompt::Settled,
            Takes::Node if self.is_target() && !asking.marked.is_empty() => {
                Prompt::Unanswerable(one_at_a_time("node", asking.marked.len()))
            }
            Takes::Node if matches!(self.place, Place::Words | Place::Options) => {
                Prompt::Marks(asking.nodes(), Marked::None)
            }
            Takes::Node if self.place == Place::Option => {
                let any = Choice::new("", "any member").noted("whichever runs");
                Prompt::pick(std::iter::once(any).chain(asking.others()).collect())
            }
            Takes::Node => Prompt::pick(asking.others()),
            Takes::Text(_)
                if let (("vhost", Some(_)), Some(scope)) =
                    ((self.key, self.default), asking.scope) =>
            {
                Prompt::Text(scope.0.raw().to_owned())
            }
            Takes::Text(_) | Takes::Pattern | Takes::Number(..) => {
                Prompt::Text(self.default.unwrap_or_default().to_owned())
            }
            Takes::OneOf(words) => {
                let choices = words.iter().map(|(word, _)| Choice::new(word, word));
                Prompt::pick(choices.collect())
            }
            Takes::Flag { off, on, .. } => {
                Prompt::pick(vec![Choice::new("", off), Choice::new(self.key, on)])
            }
        }
    }
}

impl Takes {
    /// Validates `text`.
    ///
    /// # Errors
    ///
    /// Says why the text is not accepted.
    pub fn check(self, text: &str) -> Result<(), String> {
        match self {
            Self::Text(check) => check(text),
            Self::Pattern => pattern(text).map(drop),
            Self::Number(least, most) => match number(text)? {
                number if (least..=most).contains(&number) => Ok(()),
                _ if most == i64::MAX => Err(format!("it cannot be less than {least}")),
                _ => Err(format!("give a number from {least} to {most}")),
            },
            Self::Node | Self::OneOf(_) | Self::Flag { .. } => Ok(()),
        }
    }
}

/// The parse error as text, if there is one.
pub(crate) fn fault<T, E: ToString>(read: Result<T, E>) -> Result<(), String> {
    read.map(drop).map_err(|error| error.to_string())
}

/// Rejects invalid patterns, but allows those that only a broker can evaluate.
pub(crate) fn pattern(text: &str) -> Result<Shown, String> {
    match PolicyPattern::new(text) {
        PolicyPattern::Invalid(fault) => Err(fault.to_string()),
        PolicyPattern::Known(_) | PolicyPattern::Pcre(_) | PolicyPattern::Beyond(_) => {
            Ok(Shown::new(text))
        }
    }
}

pub(crate) fn number(text: &str) -> Result<i64, String> {
    let number = text.trim().parse();
    number.map_err(|_error| format!("`{}` is not a whole number", text.escape_debug()))
}

/// Formats it for a usage line.
impl fmt::Display for Arg {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { key, value, .. } = self;
        match (self.place, self.takes) {
            (_, Takes::Flag { .. }) => write!(f, "[--{key}]"),
            (Place::Word, Takes::OneOf(words)) => {
                let words: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
                f.write_str(&words.join("|"))
            }
            (Place::Word, _) => f.write_str(value),
            (Place::Words, _) => write!(f, "[{value} …]"),
            (Place::Several, _) => write!(f, "{value} …"),
            (Place::Needed, _) => write!(f, "--{key} {value}"),
            (Place::Option, _) => write!(f, "[--{key} {value}]"),
            (Place::Options, _) => write!(f, "[--{key} {value} …]"),
        }
    }
}

/// A question of a form, with its default answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Prompt {
    /// The form can skip this question.
    Settled,
    /// The question cannot be answered, for this reason.
    Unanswerable(String),
    /// A line of text, with this initial value.
    Text(String),
    /// A single choice, with the index of the preselected one.
    Pick(Vec<Choice>, usize),
    /// A multiple choice.
    Marks(Vec<Choice>, Marked),
}

impl Prompt {
    /// One of these; the first is preselected.
    pub(crate) fn pick(choices: Vec<Choice>) -> Self {
        Self::Pick(choices, 0)
    }

    /// Preselects the choice with this value, if there is one.
    pub(crate) fn beginning_at(mut self, value: &str) -> Self {
        if let Self::Pick(choices, at) = &mut self {
            let place = choices.iter().position(|choice| choice.value == value);
            *at = place.unwrap_or(*at);
        }
        self
    }
}

/// The initial marks in a multiple-choice list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Marked {
    /// Nothing; marking nothing is a valid answer.
    None,
    /// Everything, answered by naming none; at least one must stay marked.
    All,
    /// Everything, answered by naming each; at least one must stay marked.
    Each,
}

/// Something that can be chosen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Choice {
    /// The answer if it is chosen.
    pub value: String,
    /// Another argument that this choice also sets, with its value.
    pub also: Option<(&'static str, String)>,
    /// The text to show.
    pub words: String,
    /// A note about this choice.
    pub note: String,
    /// Whether it was marked before the form was opened.
    pub is_marked: bool,
}

impl Choice {
    /// Creates a choice.
    pub fn new(value: &str, words: &str) -> Self {
        Self {
            value: value.to_owned(),
            also: None,
            words: words.to_owned(),
            note: String::new(),
            is_marked: false,
        }
    }

    /// Adds a note.
    #[must_use]
    pub fn noted(mut self, note: &str) -> Self {
        note.clone_into(&mut self.note);
        self
    }

    /// Makes this choice also set another argument.
    #[must_use]
    pub(crate) fn with(mut self, key: &'static str, value: &str) -> Self {
        self.also = Some((key, value.to_owned()));
        self
    }
}

/// An invalid answer, with the reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// Which argument; `None`: the answers as a whole.
    pub key: Option<&'static str>,
    /// The reason, as text.
    pub words: String,
}

impl Fault {
    /// A fault in one argument.
    pub fn new(key: &'static str, words: &str) -> Self {
        Self {
            key: Some(key),
            words: words.to_owned(),
        }
    }

    /// A fault in the answers as a whole.
    pub fn whole(words: String) -> Self {
        Self { key: None, words }
    }
}

/// The answers to the arguments of a runbook.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Answers(BTreeMap<&'static str, Vec<String>>);

impl Answers {
    /// Adds an answer. An empty text counts as no answer.
    pub fn add(&mut self, key: &'static str, value: &str) {
        if !value.is_empty() {
            self.0.entry(key).or_default().push(value.to_owned());
        }
    }

    /// Adds the default of `arg`, unless that has an answer.
    pub fn add_default(&mut self, arg: &Arg) {
        if self.all(arg.key).is_empty() {
            self.add(arg.key, arg.default.unwrap_or_default());
        }
    }

    /// Adds the node acted on.
    pub fn add_node(&mut self, node: &NodeName) {
        self.add(NODE.key, node.as_str());
    }

    pub(crate) fn without(&self, key: &str) -> Self {
        let mut rest = self.clone();
        rest.0.remove(key);
        rest
    }

    /// The raw answers for `key`.
    pub(crate) fn all(&self, key: &str) -> &[String] {
        self.0.get(key).map_or(&[], Vec::as_slice)
    }

    /// The raw answer; empty if it was not given.
    pub(crate) fn text(&self, key: &str) -> &str {
        self.all(key).first().map_or("", String::as_str)
    }

    /// The answer as a name, not checked again: typed text was checked before, and brokers allow
    /// anything.
    pub(crate) fn shown(&self, key: &str) -> Shown {
        Shown::new(self.text(key))
    }

    /// The raw answer, if it was given.
    pub(crate) fn optional(&self, key: &str) -> Option<String> {
        self.all(key).first().cloned()
    }

    /// The value of a flag in an action: its own name, if it was given.
    pub(crate) fn flag(&self, key: &str) -> Option<Shown> {
        self.has(key).then(|| Shown::new(key))
    }

    pub(crate) fn has(&self, key: &str) -> bool {
        !self.all(key).is_empty()
    }

    /// The answer, parsed with `parse`.
    pub(crate) fn read<T, E: fmt::Display>(
        &self,
        key: &'static str,
        parse: impl Fn(&str) -> Result<T, E>,
    ) -> Result<T, Fault> {
        parse(self.text(key)).map_err(|error| Fault::new(key, &error.to_string()))
    }
}

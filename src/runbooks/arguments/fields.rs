//! The answers of a runbook whose action is `Name(Arguments)`: how its planner reads them, how other code makes such an
//! action, and which answers stay out of every journal.

use super::{Answers, Arg};
use crate::action::{Action, Runbook};
use crate::advice::refusal::Refusal;
use crate::conditions::checks::Checks;
use rmqtop_model::messages::pairs;
use rmqtop_model::{Keys, PairError, VhostName};
use serde_json::{Map, Value};

impl Arg {
    /// Whether its answer may be a secret: a password, or a part of a message.
    pub(crate) fn is_withheld(&self) -> bool {
        ["body", "header", "property"].contains(&self.key) || self.is_password()
    }

    /// Only a form asks for it, because a command line can be read by others.
    pub fn is_password(&self) -> bool {
        self.key == "password"
    }

    pub fn takes_pairs(&self) -> bool {
        ["K=V", "QUEUE[=KEY]"].contains(&self.value)
    }
}

/// The fields of an action, also those that are withheld.
#[expect(missing_debug_implementations, reason = "it may hold a secret")]
pub struct Fields(Map<String, Value>);

impl Fields {
    pub fn of(action: &Action) -> Self {
        let mut fields: Map<String, Value> =
            serde_json::from_value(action.fields()).unwrap_or_default();
        fields.extend(
            action
                .arguments()
                .into_iter()
                .flat_map(|it| it.withheld.0.clone()),
        );
        Self(fields)
    }

    pub fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key)?.as_str()
    }

    /// Empty if it was not given.
    pub(crate) fn text(&self, key: &str) -> &str {
        self.get(key).unwrap_or_default()
    }

    pub(crate) fn all(&self, key: &str) -> impl Iterator<Item = &str> {
        let list = self.0.get(key).and_then(Value::as_array);
        list.into_iter().flatten().filter_map(Value::as_str)
    }

    pub(crate) fn pairs(&self, key: &str) -> Result<Keys, PairError> {
        pairs::parse(self.all(key))
    }

    pub(crate) fn vhost(&self) -> VhostName {
        VhostName::new(self.text("vhost"))
    }
}

impl Runbook {
    /// The action with these answers, and with the defaults of the other arguments.
    pub fn with<'a>(
        self,
        answers: impl IntoIterator<Item = (&'static str, &'a str)>,
    ) -> Option<Action> {
        let mut given = Answers::default();
        for (key, answer) in answers {
            given.add(key, answer);
        }
        for arg in self.spec().args {
            given.add_default(arg);
        }
        self.spec().action(&given).ok()
    }
}

impl Action {
    /// Its arguments as the planner's own struct.
    pub(crate) fn read<T: serde::de::DeserializeOwned>(&self) -> Result<T, Refusal> {
        serde_json::from_value(Fields::of(self).0.into())
            .map_err(|error| Checks::new(self).refused(error.to_string()))
    }

    /// The file on this machine that has its body or its password.
    pub fn input_file(&self) -> Option<String> {
        let fields = Fields::of(self);
        fields
            .get("body_file")
            .or(fields.get("password_file"))
            .map(str::to_owned)
    }

    /// Whether its input file holds a password.
    pub fn reads_password(&self) -> bool {
        Fields::of(self).get("password_file").is_some()
    }

    /// The answers with which a form makes this action.
    pub fn answers(&self) -> Vec<(&'static str, String)> {
        let fields = self.fields();
        let each = self
            .spec()
            .args
            .iter()
            .map(|arg| (arg.key, arg.values(&fields).join(" ")));
        each.filter(|(_, answer)| !answer.is_empty()).collect()
    }
}

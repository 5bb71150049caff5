//! The options that runbooks have gained since their variants of `Action` were released. Planners match on
//! `Action::base`, and read the rest from `Action::options`.

use super::{Action, BaseAction, Runbook};
use rmqtop_model::{MessageDigest, RunId};
use serde::de::Error as _;
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};
use std::ops::Not;

/// An action with later options.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Extended {
    base: Box<Action>,
    options: Box<Options>,
}

/// `#[serde(flatten)]` cannot do this for a type that contains itself.
impl Serialize for Extended {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let base = serde_json::to_value(&self.base).map_err(S::Error::custom)?;
        let options = serde_json::to_value(&self.options).map_err(S::Error::custom)?;
        serializer.collect_map(
            [&base, &options]
                .into_iter()
                .filter_map(Value::as_object)
                .flatten(),
        )
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Options {
    #[serde(rename = "match", skip_serializing_if = "Option::is_none")]
    pub filter: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pattern: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub save: Option<String>,
    #[serde(
        skip_serializing_if = "Not::not",
        serialize_with = "create",
        deserialize_with = "flag"
    )]
    pub(crate) create: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) limit: Option<u64>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) only: Vec<MessageDigest>,
    #[serde(
        skip_serializing_if = "Not::not",
        serialize_with = "ready_only",
        deserialize_with = "flag"
    )]
    pub(crate) ready_only: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undo: Option<RunId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) vhost: Option<String>,
    /// Set if a message may get the name of its queue as its routing key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rekey: Option<String>,
}

static NONE: Options = Options {
    filter: None,
    pattern: None,
    save: None,
    create: false,
    limit: None,
    only: Vec::new(),
    ready_only: false,
    undo: None,
    vhost: None,
    rekey: None,
};

impl Runbook {
    /// The JSON fields of its later options.
    #[expect(clippy::wildcard_enum_match_arm, reason = "most runbooks have none")]
    fn option_fields(self) -> &'static [&'static str] {
        match self {
            Self::QueueLook => &["match"],
            Self::QueueMove | Self::QueueReplay => &["match", "pattern", "save", "create", "rekey"],
            Self::QueueImport => &["rekey"],
            Self::QueuePurge => &["match", "pattern", "save", "create", "limit", "only"],
            Self::QueueDelete => &["match", "pattern", "save", "create", "limit"],
            Self::QuorumMigrate => &["ready_only", "undo"],
            Self::DefinitionsRestore => &["vhost", "undo"],
            _ => &[],
        }
    }
}

impl Action {
    /// The action without its later options; never `Extended`.
    pub fn base(&self) -> &Self {
        if let Self::Extended(extended) = self {
            &extended.base
        } else {
            self
        }
    }

    pub fn options(&self) -> &Options {
        if let Self::Extended(extended) = self {
            &extended.options
        } else {
            &NONE
        }
    }

    /// The same action with these options.
    pub(crate) fn with(self, options: Options) -> Self {
        let base = if let Self::Extended(extended) = self {
            extended.base
        } else {
            Box::new(self)
        };
        if options == NONE {
            return *base;
        }
        Self::Extended(Extended {
            base,
            options: Box::new(options),
        })
    }
}

impl<'de> Deserialize<'de> for Action {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let fields = Value::deserialize(deserializer)?;
        let base = BaseAction::deserialize(&fields).map_err(D::Error::custom)?;
        let names = Runbook::from(&base).option_fields().iter();
        let given: Map<String, Value> = names
            .filter_map(|name| Some(((*name).to_owned(), fields.get(name)?.clone())))
            .collect();
        Ok(base.with(Options::deserialize(Value::Object(given)).map_err(D::Error::custom)?))
    }
}

/// In JSON, a flag that is set has its own name as its value.
fn flag<'de, D: Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
    match Option::<String>::deserialize(deserializer)? {
        Some(word) if word.trim().is_empty() => Err(D::Error::custom("a flag is empty")),
        word => Ok(word.is_some()),
    }
}

fn create<T, S: Serializer>(_is_set: T, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str("create")
}

fn ready_only<T, S: Serializer>(_is_set: T, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str("ready-only")
}

#[cfg(test)]
mod tests {
    use crate::action::Action;
    use rstest::rstest;
    use serde_json::{Value, json};

    #[rstest]
    #[case(json!({ "runbook": "queue-purge", "queues": ["a"] }), "queue-purge a")]
    #[case(json!({ "runbook": "queue-purge", "queues": ["a"], "match": "x", "limit": 2, "save": "f" }),
        "queue-purge a --match=x --limit=2 --save=f")]
    #[case(json!({ "runbook": "queue-delete", "queues": [], "pattern": "a", "only": ["if-empty"] }),
        "queue-delete --pattern=a --if-empty")]
    #[case(json!({ "runbook": "queue-move", "queues": ["a"], "to": "b", "limit": 2, "create": "create" }),
        "queue-move a --to=b --limit=2 --create")]
    #[case(json!({ "runbook": "queue-look", "queue": "a", "match": "x", "limit": 10, "from": "last" }),
        "queue-look a --match=x")]
    #[case(json!({ "runbook": "quorum-migrate", "queues": [], "pause": null, "ready": null }), "quorum-migrate")]
    #[case(json!({ "runbook": "quorum-migrate", "queues": [], "pause": null, "ready": "clients-ready",
        "ready_only": "ready-only", "undo": "r-1" }), "quorum-migrate --clients-ready --ready-only --undo=r-1")]
    #[case(json!({ "runbook": "definitions-restore", "from": "a.json" }), "definitions-restore a.json --vhost=/")]
    fn options_are_fields_in_json_and_options_in_a_command(
        #[case] mut fields: Value,
        #[case] command: &str,
    ) {
        fields["vhost"] = "/".into();
        let action: Action = serde_json::from_value(fields.clone()).unwrap();
        assert_eq!(action.to_string(), command);
        let text = serde_json::to_string(&action).unwrap();
        assert_eq!(serde_json::from_str::<Action>(&text).unwrap(), action);
        assert_eq!(serde_json::to_value(action).unwrap(), fields);
    }
}

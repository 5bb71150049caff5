//! Owns policies: their parts, each validated once, and the kinds of queues they apply to.
//! `pattern` decides what a policy matches, `effect` what it changes. Pure.

pub mod keys;
pub mod pattern;
mod support;

pub use support::Support;

use crate::cluster::broker::{Policy, Version};
use crate::cluster::releases::Feature;
use crate::collections::IntoTree;
use crate::messages::pairs;
use crate::name::VhostName;
use crate::queues::row::QueueType;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt;

/// Keys of mirrored classic queues; removed in RabbitMQ 4.0 (release notes of 4.0).
pub const MIRRORING: [&str; 6] = [
    "ha-mode",
    "ha-params",
    "ha-sync-mode",
    "ha-sync-batch-size",
    "ha-promote-on-shutdown",
    "ha-promote-on-failure",
];

/// Why a part of a policy cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PolicyFault {
    /// Not a usable name.
    #[error("`{0}` cannot name {1}: use 1 to 255 visible characters, but not `.` or `..`")]
    Name(Shown, &'static str),
    /// Not JSON.
    #[error("the definition is not JSON: {0}")]
    Json(String),
    /// Valid JSON, but not an object.
    #[error("the definition must be a JSON object such as {{\"max-length\":1000}}; it is {0}")]
    NoObject(&'static str),
    /// An object without any key.
    #[error("the definition has no keys, and the broker refuses such a policy")]
    Empty,
    /// No release accepts this value.
    #[error("`{0}` is not a kind of object; a policy applies to one of {1}")]
    ApplyTo(Shown, String),
}

/// Whether a path of the management API can contain this name: clients interpret `.` and `..` as
/// steps in the path, however they are encoded.
pub fn can_be_addressed(raw: &str) -> bool {
    !matches!(raw, "" | "." | "..")
}

/// Validates a name entered by an operator; `kind` says what it names.
///
/// # Errors
///
/// If it is empty, too long, has invisible characters, or cannot be used in a path.
pub fn given_name(text: &str, kind: &'static str) -> Result<Shown, PolicyFault> {
    let shown = Shown::new(text);
    let ok = can_be_addressed(text) && text.len() <= 255 && shown.as_str() == text;
    if ok {
        Ok(shown)
    } else {
        Err(PolicyFault::Name(shown, kind))
    }
}

/// A policy's name; unique in its virtual host.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct PolicyName(pub Shown);

impl PolicyName {
    /// Validates a name entered by an operator.
    ///
    /// # Errors
    ///
    /// Fails like `given_name`.
    pub fn parse(text: &str) -> Result<Self, PolicyFault> {
        given_name(text, "a policy").map(Self)
    }

    /// The name, byte for byte.
    pub fn raw(&self) -> &str {
        self.0.raw()
    }
}

impl fmt::Display for PolicyName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The kinds of objects to which a policy applies.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumIter,
    strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum ApplyTo {
    /// Exchanges and queues of every type; the default of `rabbitmqctl`.
    #[default]
    All,
    /// Exchanges.
    Exchanges,
    /// Queues of every type, and streams.
    Queues,
    /// Classic queues (from 3.12).
    ClassicQueues,
    /// Quorum queues (from 3.12).
    QuorumQueues,
    /// Streams (from 3.12).
    Streams,
}

impl ApplyTo {
    /// Parses a value entered by an operator.
    ///
    /// # Errors
    ///
    /// If no release knows it; the error lists all values.
    pub fn parse(text: &str) -> Result<Self, PolicyFault> {
        text.parse().map_err(|_unknown: strum::ParseError| {
            let known: Vec<String> = <Self as strum::IntoEnumIterator>::iter()
                .map(|kind| kind.to_string())
                .collect();
            PolicyFault::ApplyTo(Shown::new(text), known.join(", "))
        })
    }

    /// Whether this release supports it (rabbitmq-server release notes of 3.12).
    pub fn exists_in(self, version: &Version) -> bool {
        match self {
            Self::All | Self::Exchanges | Self::Queues => true,
            Self::ClassicQueues | Self::QuorumQueues | Self::Streams => {
                version.has(Feature::TypedPolicies)
            }
        }
    }

    /// Whether it covers queues of this type; a row without a type is a classic queue.
    pub fn takes(self, queue_type: Option<&QueueType>) -> bool {
        match self {
            Self::All | Self::Queues => true,
            Self::Exchanges => false,
            Self::ClassicQueues => matches!(queue_type, Some(QueueType::Classic) | None),
            Self::QuorumQueues => queue_type == Some(&QueueType::Quorum),
            Self::Streams => queue_type == Some(&QueueType::Stream),
        }
    }
}

/// What a policy sets: a JSON object in a normalised form, so that equal ones compare as equal.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "BTreeMap<String, Value>", into = "BTreeMap<String, Value>")]
pub struct Definition(Box<str>);

impl Definition {
    /// Reads a JSON object. Keys are sorted and spaces dropped.
    ///
    /// # Errors
    ///
    /// If it is not JSON, with the line and column; or not an object.
    pub fn parse(text: &str) -> Result<Self, PolicyFault> {
        let value: Value =
            serde_json::from_str(text).map_err(|error| PolicyFault::Json(error.to_string()))?;
        match value {
            Value::Object(keys) => {
                let sorted: BTreeMap<String, Value> = keys.into_iter().into_map();
                Ok(Self::of(&sorted))
            }
            Value::Null => Err(PolicyFault::NoObject("null")),
            Value::Bool(_) => Err(PolicyFault::NoObject("true or false")),
            Value::Number(_) => Err(PolicyFault::NoObject("a number")),
            Value::String(_) => Err(PolicyFault::NoObject("a string")),
            Value::Array(_) => Err(PolicyFault::NoObject("a list")),
        }
    }

    /// Reads a JSON object, or pairs such as `max-length=100 overflow=reject-publish`.
    pub fn typed(text: &str) -> Result<Self, PolicyFault> {
        Self::parse(text).or_else(|fault| {
            let words = pairs::split(text);
            // A comma between two pairs would become part of a value.
            let keys = pairs::parse(words.iter().map(String::as_str)).ok();
            let keys = keys.filter(|_| !text.contains(',')).ok_or(fault)?;
            Ok(Self::of(&keys.into_iter().into_map()))
        })
    }

    /// Parses a definition entered by an operator, which must not be empty.
    ///
    /// # Errors
    ///
    /// Fails like `parse`, and also if it has no key.
    pub fn given(text: &str) -> Result<Self, PolicyFault> {
        let definition = Self::typed(text)?;
        if definition.keys().is_empty() {
            return Err(PolicyFault::Empty);
        }
        Ok(definition)
    }

    /// The definition with these keys.
    pub fn of(keys: &BTreeMap<String, Value>) -> Self {
        // Text keys and parsed values can always be serialised.
        Self(serde_json::to_string(keys).unwrap_or_default().into())
    }

    /// Its keys with their values.
    pub fn keys(&self) -> BTreeMap<String, Value> {
        serde_json::from_str(&self.0).unwrap_or_default()
    }

    /// The definition as compact JSON.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Its keys for mirrored classic queues.
    pub fn mirroring(&self) -> Vec<String> {
        let keys = self.keys().into_keys();
        keys.filter(|key| MIRRORING.contains(&key.as_str()))
            .collect()
    }

    /// Whether queues of this type support all of its keys: a policy with any other key does not
    /// apply to them. A row without a type is a classic queue.
    pub fn suits(&self, queue_type: Option<&QueueType>, support: Support) -> bool {
        let kind = queue_type.unwrap_or(&QueueType::Classic);
        self.keys().keys().all(|key| support.allows(kind, key))
    }
}

impl fmt::Display for Definition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Shown::new(&self.0).fmt(f)
    }
}

impl From<BTreeMap<String, Value>> for Definition {
    fn from(keys: BTreeMap<String, Value>) -> Self {
        Self::of(&keys)
    }
}

impl From<Definition> for BTreeMap<String, Value> {
    fn from(definition: Definition) -> Self {
        definition.keys()
    }
}

/// A whole policy.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct PolicyRule {
    /// Virtual host.
    pub vhost: VhostName,
    /// Name.
    pub name: PolicyName,
    /// Regular expression over object names, in the broker's dialect (PCRE).
    pub pattern: Shown,
    /// The kinds of objects to which it applies.
    pub apply_to: ApplyTo,
    /// Of the matching policies only the one with the highest priority is in force.
    pub priority: i64,
    /// The keys that it sets.
    pub definition: Definition,
}

impl PolicyRule {
    /// Whether it sets anything on exchanges.
    pub fn is_for_exchanges(&self) -> bool {
        let is_theirs =
            |key: &String| key == "alternate-exchange" || key.starts_with("federation-upstream");
        self.apply_to == ApplyTo::Exchanges
            || (self.apply_to == ApplyTo::All && self.definition.keys().keys().any(is_theirs))
    }

    /// The policy as reported by a broker; `None` if it has a value that no known release has.
    pub fn of(policy: &Policy) -> Option<Self> {
        let apply_to = match &policy.apply_to {
            Some(text) => ApplyTo::parse(text.raw()).ok()?,
            None => ApplyTo::All,
        };
        Some(Self {
            vhost: policy.vhost.clone(),
            name: PolicyName(policy.name.clone()),
            pattern: policy.pattern.clone(),
            apply_to,
            priority: policy.priority.unwrap_or(0),
            definition: Definition::parse(policy.definition.raw()).ok()?,
        })
    }

    /// Whether it has this name and virtual host.
    pub fn is(&self, vhost: &VhostName, name: &PolicyName) -> bool {
        self.vhost == *vhost && self.name == *name
    }
}

/// The name of the virtual host that every broker starts with.
pub const DEFAULT_VHOST: &str = "/";

/// The old and the new form of each policy that was set, changed or cleared.
pub fn differences<'a>(
    old: &'a [Policy],
    new: &'a [Policy],
) -> Vec<(Option<&'a Policy>, Option<&'a Policy>)> {
    let mut pairs: BTreeMap<_, (Option<&Policy>, Option<&Policy>)> = BTreeMap::new();
    for policy in old {
        pairs.entry((&policy.vhost, &policy.name)).or_default().0 = Some(policy);
    }
    for policy in new {
        pairs.entry((&policy.vhost, &policy.name)).or_default().1 = Some(policy);
    }
    pairs
        .into_values()
        .filter(|(old, new)| old != new)
        .collect()
}

/// A queue has one policy of each layer in force. An operator policy caps what the other one and its arguments set.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PolicyLayer {
    #[default]
    Ordinary,
    Operator,
}

impl PolicyLayer {
    pub fn is_ordinary(&self) -> bool {
        *self == Self::Ordinary
    }

    /// The word for its policies.
    pub fn noun(self) -> &'static str {
        match self {
            Self::Ordinary => "policy",
            Self::Operator => "operator policy",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ApplyTo, Definition, PolicyFault, PolicyName, Support};
    use crate::cluster::broker::Version;
    use crate::queues::row::QueueType;

    #[test]
    fn definitions_are_equal_regardless_of_key_order_and_spacing() {
        let one = Definition::parse(r#"{"ha-params":2, "ha-mode":"exactly"}"#).unwrap();
        let two = Definition::parse(r#"{"ha-mode":"exactly","ha-params":2}"#).unwrap();
        assert_eq!(one, two);
        assert_eq!(one.as_str(), r#"{"ha-mode":"exactly","ha-params":2}"#);
        assert_eq!(one.mirroring(), ["ha-mode", "ha-params"]);
        let plain = Definition::parse(r#"{"max-length":10}"#).unwrap();
        assert!(plain.mirroring().is_empty());
    }

    /// The expected values are from a 4.3.6 cluster, where these policies matched three queues.
    #[test]
    fn one_unsupported_key_keeps_a_policy_off_a_queue() {
        let suited = |text: &str| {
            let definition = Definition::given(text).unwrap();
            let types = [QueueType::Classic, QueueType::Quorum, QueueType::Stream];
            types.map(|kind| definition.suits(Some(&kind), Support::Current))
        };
        assert_eq!(suited(r#"{"queue-version":2}"#), [true, true, true]);
        assert_eq!(suited(r#"{"delivery-limit":5}"#), [false, true, false]);
        assert_eq!(suited(r#"{"max-length":5}"#), [true, true, false]);
        assert_eq!(suited(r#"{"queue-mode":"lazy"}"#), [true, false, false]);
        let mixed = r#"{"max-length-bytes":50000,"consumer-timeout":900000}"#;
        assert_eq!(suited(mixed), [true, true, true]);
    }

    #[test]
    fn a_syntax_error_in_a_definition_is_reported_with_its_position() {
        let fault = Definition::given(r#"{"ha-mode" "all"}"#).unwrap_err();
        assert_eq!(
            fault.to_string(),
            "the definition is not JSON: expected `:` at line 1 column 12"
        );
        assert_eq!(
            Definition::given("[1]").unwrap_err(),
            PolicyFault::NoObject("a list")
        );
        assert_eq!(Definition::given("{}").unwrap_err(), PolicyFault::Empty);
        assert!(Definition::given("dead-letter-exchange=dlx,max-length=5").is_err());
        assert_eq!(
            Definition::given("overflow=reject-publish max-length=100"),
            Definition::given(r#"{"max-length":100,"overflow":"reject-publish"}"#)
        );
    }

    #[test]
    fn policy_names_unusable_in_a_url_path_are_refused() {
        for bad in ["", ".", "..", "a\u{1b}b", "a\nb"] {
            assert!(PolicyName::parse(bad).is_err(), "{bad:?}");
        }
        for good in ["ha-all", "a/b", "-x", "ä b", "..."] {
            assert!(PolicyName::parse(good).is_ok(), "{good:?}");
        }
    }

    #[test]
    fn apply_to_a_queue_type_needs_3_12() {
        let quorum = ApplyTo::parse("quorum_queues").unwrap();
        assert!(!quorum.exists_in(&Version::parse("3.11.28")));
        assert!(quorum.exists_in(&Version::parse("3.12.0")));
        assert!(quorum.takes(Some(&QueueType::Quorum)) && !quorum.takes(None));
        assert!(ApplyTo::ClassicQueues.takes(None));
        assert!(!ApplyTo::Exchanges.takes(Some(&QueueType::Classic)));
        let fault = ApplyTo::parse("queue").unwrap_err().to_string();
        assert!(
            fault.contains("all, exchanges, queues, classic_queues"),
            "{fault}"
        );
    }
}

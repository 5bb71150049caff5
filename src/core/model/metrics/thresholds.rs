//! The thresholds that apply to queues or exchanges by their names.

use crate::model::name::{QueueName, VhostName};
use crate::model::policy::pattern::{Pattern, PatternFault};
use crate::model::text::Shown;
use serde::{Deserialize, Deserializer};

/// A regular expression, as in a policy.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct NamePattern {
    pub(crate) text: String,
    compiled: Pattern,
}

/// Thresholds for some queues. Of several entries, the first that sets a key decides it.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct QueueThresholds {
    pub(crate) pattern: NamePattern,
    #[serde(default, deserialize_with = "named_vhost")]
    vhost: Option<VhostName>,
    pub(crate) messages: Option<u64>,
    pub(crate) ready: Option<u64>,
    pub(crate) unacknowledged: Option<u64>,
    pub(crate) min_consumers: Option<u64>,
    pub(crate) max_consumers: Option<u64>,
    pub(crate) oldest_s: Option<u64>,
    #[serde(default)]
    pub(crate) critical: bool,
}

/// The least traffic that some exchanges must get.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExchangeThresholds {
    pub(crate) pattern: NamePattern,
    #[serde(default, deserialize_with = "named_vhost")]
    vhost: Option<VhostName>,
    pub(crate) min_per_minute: u64,
}

/// With an empty name the thresholds would apply to nothing.
fn named_vhost<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<VhostName>, D::Error> {
    let vhost = VhostName::deserialize(deserializer)?;
    if vhost.0.is_empty() {
        let words = "vhost is empty; name one, or leave it out for all";
        return Err(serde::de::Error::custom(words));
    }
    Ok(Some(vhost))
}

impl TryFrom<String> for NamePattern {
    type Error = PatternFault;

    fn try_from(text: String) -> Result<Self, PatternFault> {
        let compiled = Pattern::new(&text);
        if let Pattern::Invalid(fault) = compiled {
            return Err(fault);
        }
        Ok(Self { text, compiled })
    }
}

impl PartialEq for NamePattern {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for NamePattern {}

impl NamePattern {
    fn matches(&self, name: &Shown) -> bool {
        self.compiled.matches(name.raw()) != Some(false)
    }
}

impl QueueThresholds {
    pub(crate) fn applies_to(&self, vhost: &VhostName, name: &QueueName) -> bool {
        self.vhost.as_ref().is_none_or(|it| it == vhost) && self.pattern.matches(&name.0)
    }
}

impl ExchangeThresholds {
    pub(crate) fn applies_to(&self, vhost: &VhostName, name: &Shown) -> bool {
        self.vhost.as_ref().is_none_or(|it| it == vhost) && self.pattern.matches(name)
    }
}

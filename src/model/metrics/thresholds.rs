//! The thresholds that apply to queues or exchanges by their names.

use crate::definitions::policy::pattern::{PatternFault, PolicyPattern};
use crate::name::{QueueName, VhostName};
use crate::text::Shown;
use serde::{Deserialize, Deserializer};

/// A regular expression, as in a policy.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub struct NamePattern {
    pub text: String,
    compiled: PolicyPattern,
}

/// Thresholds for some queues. Of several entries, the first that sets a key decides it.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct QueueThresholds {
    pub pattern: NamePattern,
    #[serde(default, deserialize_with = "named_vhost")]
    vhost: Option<VhostName>,
    pub messages: Option<u64>,
    pub ready: Option<u64>,
    pub unacknowledged: Option<u64>,
    pub min_consumers: Option<u64>,
    pub max_consumers: Option<u64>,
    pub oldest_s: Option<u64>,
    #[serde(default)]
    pub critical: bool,
}

/// The least traffic that some exchanges must get.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExchangeThresholds {
    pub(crate) pattern: NamePattern,
    #[serde(default, deserialize_with = "named_vhost")]
    vhost: Option<VhostName>,
    pub min_per_minute: u64,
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
        let compiled = PolicyPattern::new(&text);
        if let PolicyPattern::Invalid(fault) = compiled {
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
    pub fn applies_to(&self, vhost: &VhostName, name: &QueueName) -> bool {
        self.vhost.as_ref().is_none_or(|it| it == vhost) && self.pattern.matches(&name.0)
    }
}

impl ExchangeThresholds {
    pub fn applies_to(&self, vhost: &VhostName, name: &Shown) -> bool {
        self.vhost.as_ref().is_none_or(|it| it == vhost) && self.pattern.matches(name)
    }
}

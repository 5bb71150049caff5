//! Owns what a policy can set: every key, the releases that have it, what it is for, and which values
//! it takes. The keys are those that brokers of 3.10, 4.0 and 4.3 have registered
//! (`rabbit_registry`, `policy_validator`); plugins add more.

use super::{ApplyTo, Definition};
use crate::cluster::broker::Version;
use crate::queues::row::QueueType;
use serde_json::Value;

/// A key of a definition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PolicyKey {
    /// Its name.
    pub name: &'static str,
    /// The queue types that support the key.
    pub of: &'static [PolicyTarget],
    /// The values that the key accepts.
    pub takes: Takes,
    /// The first release that has it.
    since: (u16, u16),
    /// The first release that no longer has it.
    until: Option<(u16, u16)>,
}

/// A kind of object that a policy can be for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum PolicyTarget {
    /// Exchanges.
    Exchanges,
    /// Classic queues.
    Classic,
    /// Quorum queues.
    Quorum,
    /// Streams.
    Streams,
}

/// The values of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Takes {
    /// A whole number.
    Number,
    /// Any text.
    Text,
    /// One of these.
    OneOf(&'static [&'static str]),
    /// Any value: its form depends on another key.
    Any,
}

const ALL: &[PolicyTarget] = &[
    PolicyTarget::Classic,
    PolicyTarget::Quorum,
    PolicyTarget::Streams,
];
const BOTH: &[PolicyTarget] = &[PolicyTarget::Classic, PolicyTarget::Quorum];
const CLASSIC: &[PolicyTarget] = &[PolicyTarget::Classic];
const QUORUM: &[PolicyTarget] = &[PolicyTarget::Quorum];
const STREAMS: &[PolicyTarget] = &[PolicyTarget::Streams];
const FIRST: (u16, u16) = (0, 0);

const fn key(name: &'static str, of: &'static [PolicyTarget], takes: Takes) -> PolicyKey {
    PolicyKey {
        name,
        of,
        takes,
        since: FIRST,
        until: None,
    }
}

impl PolicyKey {
    const fn since(mut self, major: u16, minor: u16) -> Self {
        self.since = (major, minor);
        self
    }

    const fn until(mut self, major: u16, minor: u16) -> Self {
        self.until = Some((major, minor));
        self
    }

    /// Whether this release has it; all have it if the release is not known.
    pub fn exists_in(&self, version: Option<&Version>) -> bool {
        let series = version.map(Version::series);
        series.is_none_or(|series| {
            series >= self.since && self.until.is_none_or(|until| series < until)
        })
    }

    /// Whether an operator policy may have the key, in any release.
    pub fn is_for_operators(&self) -> bool {
        let prefixes = [
            "max-length",
            "max-in-memory",
            "delayed-retry",
            "ha-mode",
            "ha-params",
            "ha-sync-mode",
        ];
        let names = [
            "expires",
            "message-ttl",
            "overflow",
            "delivery-limit",
            "queue-version",
            "target-group-size",
        ];
        names.contains(&self.name) || prefixes.iter().any(|prefix| self.name.starts_with(prefix))
    }

    /// Whether the key has any effect on the objects that a policy applies to.
    pub fn is_for(&self, apply_to: ApplyTo) -> bool {
        self.of.iter().any(|kind| {
            let queue = match kind {
                PolicyTarget::Exchanges => {
                    return matches!(apply_to, ApplyTo::All | ApplyTo::Exchanges);
                }
                PolicyTarget::Classic => QueueType::Classic,
                PolicyTarget::Quorum => QueueType::Quorum,
                PolicyTarget::Streams => QueueType::Stream,
            };
            apply_to.takes(Some(&queue))
        })
    }

    /// Why this value is invalid; `None` if no reason is known here.
    fn refuses(&self, value: &Value) -> Option<String> {
        let name = self.name;
        match self.takes {
            Takes::Number if !value.is_i64() => Some(format!("{name} takes a whole number")),
            Takes::Text if !value.is_string() => Some(format!("{name} takes a string")),
            Takes::OneOf(words) if !value.as_str().is_some_and(|it| words.contains(&it)) => {
                Some(format!("{name} takes one of {}", words.join(", ")))
            }
            Takes::Number | Takes::Text | Takes::OneOf(_) | Takes::Any => None,
        }
    }
}

/// Every key, by name.
pub static KEYS: &[PolicyKey] = &[
    key(
        "alternate-exchange",
        &[PolicyTarget::Exchanges],
        Takes::Text,
    ),
    key("consumer-disconnected-timeout", QUORUM, Takes::Number).since(4, 3),
    key("consumer-timeout", BOTH, Takes::Number).since(3, 12),
    key("dead-letter-exchange", BOTH, Takes::Text),
    key("dead-letter-routing-key", BOTH, Takes::Text),
    key(
        "dead-letter-strategy",
        QUORUM,
        Takes::OneOf(&["at-most-once", "at-least-once"]),
    )
    .since(3, 10),
    key("delayed-retry-max", QUORUM, Takes::Number).since(4, 3),
    key("delayed-retry-min", QUORUM, Takes::Number).since(4, 3),
    key("delayed-retry-type", QUORUM, Takes::Text).since(4, 3),
    key("delivery-limit", QUORUM, Takes::Number),
    key("expires", BOTH, Takes::Number),
    key(
        "ha-mode",
        CLASSIC,
        Takes::OneOf(&["exactly", "all", "nodes"]),
    )
    .until(4, 0),
    key("ha-params", CLASSIC, Takes::Any).until(4, 0),
    key(
        "ha-promote-on-failure",
        CLASSIC,
        Takes::OneOf(&["always", "when-synced"]),
    )
    .until(4, 0),
    key(
        "ha-promote-on-shutdown",
        CLASSIC,
        Takes::OneOf(&["always", "when-synced"]),
    )
    .until(4, 0),
    key("ha-sync-batch-size", CLASSIC, Takes::Number).until(4, 0),
    key(
        "ha-sync-mode",
        CLASSIC,
        Takes::OneOf(&["manual", "automatic"]),
    )
    .until(4, 0),
    key("initial-cluster-size", STREAMS, Takes::Number).since(3, 9),
    key("max-age", STREAMS, Takes::Text).since(3, 9),
    key("max-in-memory-bytes", QUORUM, Takes::Number),
    key("max-in-memory-length", QUORUM, Takes::Number),
    key("max-length", BOTH, Takes::Number),
    key("max-length-bytes", ALL, Takes::Number),
    key("member-placement-tag", QUORUM, Takes::Text).since(4, 4),
    key("message-ttl", BOTH, Takes::Number),
    key(
        "overflow",
        BOTH,
        Takes::OneOf(&["drop-head", "reject-publish", "reject-publish-dlx"]),
    ),
    key("queue-leader-locator", ALL, Takes::Text).since(3, 9),
    key("queue-master-locator", CLASSIC, Takes::Text).until(4, 3),
    key("queue-mode", CLASSIC, Takes::OneOf(&["default", "lazy"])),
    key("queue-version", CLASSIC, Takes::Number).since(3, 10),
    key("stream-filter-size-bytes", STREAMS, Takes::Number).since(3, 13),
    key("stream-max-segment-size-bytes", STREAMS, Takes::Number).since(3, 9),
    key("target-group-size", QUORUM, Takes::Number).since(3, 13),
];

/// The names of the keys that this release has for what a policy applies to.
pub fn names(apply_to: ApplyTo, version: Option<&Version>) -> Vec<&'static str> {
    let fits = |key: &&PolicyKey| key.exists_in(version) && key.is_for(apply_to);
    KEYS.iter().filter(fits).map(|key| key.name).collect()
}

/// A typical definition for this `apply_to` that every release accepts.
pub fn example(apply_to: ApplyTo) -> &'static str {
    match apply_to {
        ApplyTo::All | ApplyTo::Queues | ApplyTo::ClassicQueues => {
            r#"{"max-length":100000,"overflow":"reject-publish"}"#
        }
        ApplyTo::QuorumQueues => r#"{"delivery-limit":20}"#,
        ApplyTo::Streams => r#"{"max-age":"7D"}"#,
        ApplyTo::Exchanges => r#"{"alternate-exchange":"unrouted"}"#,
    }
}

/// Possible mistakes in the keys of a definition, in sentences.
pub fn doubts(
    definition: &Definition,
    apply_to: ApplyTo,
    version: Option<&Version>,
) -> Vec<String> {
    let release = version.map_or_else(|| "RabbitMQ".to_owned(), |it| format!("RabbitMQ {it}"));
    let keys = definition.keys().into_iter();
    let doubt = |(name, value): (String, Value)| {
        let Some(key) = KEYS.iter().find(|key| key.name == name) else {
            return Some(match nearest(&name, version) {
                Some(near) => format!("{release} has no {name}. Is it {near}?"),
                None => format!("{release} has no {name}, unless a plugin adds it"),
            });
        };
        if !key.exists_in(version) {
            return Some(format!("{release} has no {name}"));
        }
        if !key.is_for(apply_to) {
            let plural = |kind: &PolicyTarget| match kind {
                PolicyTarget::Classic | PolicyTarget::Quorum => format!("{kind} queues"),
                PolicyTarget::Exchanges | PolicyTarget::Streams => kind.to_string(),
            };
            let of: Vec<String> = key.of.iter().map(plural).collect();
            return Some(format!("{name} is only for {}", of.join(" and ")));
        }
        let is_unused = name == "consumer-timeout"
            && version.is_some_and(|version| version.series() >= (4, 3))
            && apply_to.takes(Some(&QueueType::Classic));
        key.refuses(&value)
            .or_else(|| is_unused.then(|| format!("classic queues ignore {name} on {release}")))
    };
    keys.filter_map(doubt).collect()
}

/// The key that was probably meant.
fn nearest(name: &str, version: Option<&Version>) -> Option<&'static str> {
    let known = KEYS.iter().filter(|key| key.exists_in(version));
    let near = known.map(|key| (strsim::damerau_levenshtein(name, key.name), key.name));
    let near = near.filter(|(changes, _)| *changes <= 2).min();
    near.map(|(_, name)| name)
}

/// The unfinished part at the end of a definition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Open<'a> {
    /// A key, as typed so far.
    Key(&'a str),
    /// The text of this key's value, as typed so far.
    Value(&'a str, &'a str),
}

/// Parses from the start: only the context distinguishes a key from a value.
fn open(text: &str) -> Option<Open<'_>> {
    let (mut depth, mut is_value) = (0_usize, false);
    let (mut begun, mut key): (Option<usize>, &str) = (None, "");
    let mut escaped = false;
    for (at, c) in text.char_indices() {
        match (begun, c) {
            (Some(_), _) if escaped => escaped = false,
            (Some(_), '\\') => escaped = true,
            (Some(from), '"') => {
                begun = None;
                if depth == 1 && !is_value {
                    key = text.get(from..at)?;
                }
            }
            (None, '"') => begun = Some(at + 1),
            (None, '{' | '[') => depth += 1,
            (None, '}' | ']') => depth = depth.saturating_sub(1),
            (None, ':') if depth == 1 => is_value = true,
            (None, ',') if depth == 1 => is_value = false,
            _ => {}
        }
    }
    let typed = text.get(begun?..)?;
    (depth == 1).then_some(if is_value {
        Open::Value(key, typed)
    } else {
        Open::Key(typed)
    })
}

/// The completions of an unfinished definition: each with the whole text, and the completed word.
pub fn completions(
    text: &str,
    apply_to: ApplyTo,
    version: Option<&Version>,
) -> Vec<(String, &'static str)> {
    let with = |typed: &str, word: &'static str, end: &str| {
        let kept = text.len().saturating_sub(typed.len());
        (format!("{}{word}{end}", text.split_at(kept).0), word)
    };
    match open(text) {
        None => Vec::new(),
        Some(Open::Value(key, typed)) => {
            let known = KEYS.iter().find(|known| known.name == key);
            let words = match known.map(|key| key.takes) {
                Some(Takes::OneOf(words)) => words,
                _ => &[],
            };
            let fits = words.iter().filter(|word| word.starts_with(typed));
            fits.map(|word| with(typed, word, "\"")).collect()
        }
        Some(Open::Key(typed)) => {
            let fits = KEYS.iter().filter(|key| {
                key.name.starts_with(typed) && key.exists_in(version) && key.is_for(apply_to)
            });
            let end = |key: &PolicyKey| match key.takes {
                Takes::Text | Takes::OneOf(_) => "\":\"",
                Takes::Number | Takes::Any => "\":",
            };
            fits.map(|key| with(typed, key.name, end(key))).collect()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{completions, doubts};
    use crate::cluster::broker::Version;
    use crate::definitions::policy::{ApplyTo, Definition};

    fn offered(text: &str, apply_to: ApplyTo, version: &str) -> Vec<String> {
        let version = Version::parse(version);
        let all = completions(text, apply_to, Some(&version)).into_iter();
        all.map(|(text, _)| text).collect()
    }

    #[test]
    fn a_key_and_its_value_are_completed() {
        let lengths = [r#"{"max-length":"#, r#"{"max-length-bytes":"#];
        assert_eq!(offered(r#"{"max-l"#, ApplyTo::Queues, "4.3.6"), lengths);
        let second = r#"{"max-length":5,"overflow":"rej"#;
        let words = [
            r#"{"max-length":5,"overflow":"reject-publish""#,
            r#"{"max-length":5,"overflow":"reject-publish-dlx""#,
        ];
        assert_eq!(offered(second, ApplyTo::All, "4.3.6"), words);
        for done in ["", "{", r#"{"max-length":5}"#, r#"{"a":{"max"#] {
            assert!(offered(done, ApplyTo::All, "4.3.6").is_empty(), "{done}");
        }
    }

    #[test]
    fn only_keys_that_the_release_and_queue_type_support_are_offered() {
        assert_eq!(offered(r#"{"ha-m"#, ApplyTo::Queues, "3.10.8").len(), 1);
        assert!(offered(r#"{"ha-m"#, ApplyTo::Queues, "4.0.5").is_empty());
        assert!(offered(r#"{"ha-m"#, ApplyTo::QuorumQueues, "3.13.1").is_empty());
        assert_eq!(offered(r#"{"alt"#, ApplyTo::Exchanges, "4.0.5").len(), 1);
    }

    #[test]
    fn classic_queues_of_4_3_ignore_the_consumer_timeout() {
        let definition = Definition::parse(r#"{"consumer-timeout":60000}"#).unwrap();
        let count =
            |apply_to, version| doubts(&definition, apply_to, Some(&Version::parse(version))).len();
        assert_eq!(count(ApplyTo::Queues, "4.3.5"), 1);
        assert_eq!(count(ApplyTo::Queues, "4.2.5"), 0);
        assert_eq!(count(ApplyTo::QuorumQueues, "4.3.5"), 0);
    }

    #[test]
    fn questionable_policy_keys_are_reported() {
        let doubts_of = |text: &str, apply_to| {
            let definition = Definition::parse(text).unwrap();
            doubts(&definition, apply_to, Some(&Version::parse("4.0.5"))).join("; ")
        };
        let all = ApplyTo::All;
        assert_eq!(
            doubts_of(r#"{"max-length":5,"overflow":"drop-head"}"#, all),
            ""
        );
        assert!(doubts_of(r#"{"max-lenght":5}"#, all).ends_with("Is it max-length?"));
        assert!(doubts_of(r#"{"shards-per-node":5}"#, all).ends_with("unless a plugin adds it"));
        assert_eq!(
            doubts_of(r#"{"max-length":"5"}"#, all),
            "max-length takes a whole number"
        );
        assert_eq!(
            doubts_of(r#"{"delivery-limit":5}"#, ApplyTo::ClassicQueues),
            "delivery-limit is only for quorum queues"
        );
        let gone = doubts_of(r#"{"ha-mode":"all"}"#, all);
        assert_eq!(gone, "RabbitMQ 4.0.5 has no ha-mode");
    }
}

//! Owns the values that the broker accepts in each field of an entry. No message quotes a value,
//! because it may be a secret.

use super::policy::pattern::PolicyPattern;
use crate::text::Shown;
use FieldRule::{Between, Boolean, Number, OneOf, Table, Text, Uris};
use serde_json::Value;

/// Why the broker would not import an entry.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ImportRejection {
    #[error("{0} must be {1}")]
    Value(Shown, FieldRule),
    #[error("it needs {0}")]
    Missing(&'static str),
    #[error("it cannot have both {0} and {1}")]
    Both(&'static str, &'static str),
    #[error("the {0} {1} does not exist, and is not restored")]
    Absent(&'static str, Shown),
    #[error("this cluster has no {0} {1}")]
    Unknown(&'static str, Shown),
    #[error("it needs the plugin {0}")]
    Plugin(&'static str),
    #[error("a {0} queue cannot have {1}")]
    QueueType(Shown, Shown),
    #[error("this cluster denies the deprecated feature {0}")]
    Deprecated(&'static str),
    #[error("its vhost would have {0} queues, and max-queues is {1}")]
    QueueLimit(usize, usize),
    #[error("the key {0} has more than two #")]
    Wildcards(Shown),
}

/// What a field must hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FieldRule {
    Between(i64, i64),
    Number,
    Text,
    Boolean,
    OneOf(&'static [&'static str]),
    Regex,
    Age,
    Base64,
    Names,
    Uris,
    List,
    Table,
    Arguments,
}

pub(super) const INTEGER: FieldRule = Between(i64::MIN, i64::MAX);
const COUNT: FieldRule = Between(0, i64::MAX);
pub(super) const POSITIVE: FieldRule = Between(1, i64::MAX);
const ACK_MODE: FieldRule = OneOf(&["on-confirm", "on-publish", "no-ack"]);

impl std::fmt::Display for FieldRule {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Between(i64::MIN, _) => "a whole number",
            Between(least, i64::MAX) => return write!(f, "a whole number, {least} or more"),
            Between(least, most) if least == most => return write!(f, "{least}"),
            Between(least, most) => return write!(f, "a whole number from {least} to {most}"),
            OneOf(words) => return write!(f, "one of {}", words.join(", ")),
            Number => "a number",
            Text => "a string",
            Boolean => "true or false",
            Self::Regex => "a regular expression",
            Self::Age => "a number with Y, M, D, h, m or s",
            Self::Base64 => "Base64",
            Self::Names => "a string or a list of strings",
            Uris => "an AMQP URI or a list of them",
            Self::List => "a list",
            Table => "an object",
            Self::Arguments => "an object without null",
        })
    }
}

impl FieldRule {
    fn allows(self, value: &Value) -> bool {
        let text = value.as_str();
        match self {
            Between(least, most) => value
                .as_i64()
                .is_some_and(|it| (least..=most).contains(&it)),
            Number => value.is_number(),
            Text => value.is_string(),
            Boolean => value.is_boolean(),
            OneOf(words) => text.is_some_and(|it| words.contains(&it)),
            Self::Regex => {
                text.is_some_and(|it| !matches!(PolicyPattern::new(it), PolicyPattern::Invalid(_)))
            }
            Self::Age => {
                let number = text.and_then(|it| it.strip_suffix(['Y', 'M', 'D', 'h', 'm', 's']));
                number.is_some_and(|it| {
                    !it.starts_with('+') && it.parse::<u64>().is_ok_and(|it| it > 0)
                })
            }
            Self::Base64 => text.map(str::trim).is_some_and(|it| {
                let mut digits = it.trim_end_matches('=').chars();
                it.len().is_multiple_of(4)
                    && digits.all(|c| c.is_ascii_alphanumeric() || "+/".contains(c))
            }),
            Self::Names => one_or_several(value).iter().all(Value::is_string),
            Uris => one_or_several(value).iter().all(|uri| {
                let parts = uri.as_str().and_then(|it| it.split_once("://"));
                parts.is_some_and(|(scheme, _)| {
                    matches!(scheme.to_lowercase().as_str(), "amqp" | "amqps")
                })
            }),
            Self::List => value.is_array(),
            // Older releases export an empty table as a list.
            Table => value.is_object() || value.as_array().is_some_and(Vec::is_empty),
            Self::Arguments => value.is_object() && !has_null(value),
        }
    }

    pub(super) fn required(self, row: &Value, field: &str) -> Result<(), ImportRejection> {
        ensure(self.allows(&row[field]), || {
            ImportRejection::Value(field.into(), self)
        })
    }

    pub(super) fn optional(self, row: &Value, field: &str) -> Result<(), ImportRejection> {
        row.get(field).map_or(Ok(()), |_| self.required(row, field))
    }

    /// The rule of a policy key, and of the queue argument of that name (`rabbit_policies:validate_policy0`,
    /// `rabbit_amqqueue:declare_args`).
    pub(super) fn of_setting(key: &str) -> Option<Self> {
        Some(match key {
            "message-ttl"
            | "max-length"
            | "max-length-bytes"
            | "max-in-memory-length"
            | "max-in-memory-bytes"
            | "consumer-timeout"
            | "consumer-disconnected-timeout"
            | "stream-initial-offset"
            | "initial-cluster-size" => COUNT,
            "expires" | "quorum-initial-group-size" | "ha-sync-batch-size" => POSITIVE,
            "alternate-exchange"
            | "dead-letter-exchange"
            | "dead-letter-routing-key"
            | "member-placement-tag"
            | "federation-upstream"
            | "federation-upstream-set" => Text,
            "federation-upstream-pattern" => Self::Regex,
            "dead-letter-strategy" => OneOf(&["at-most-once", "at-least-once"]),
            "overflow" => OneOf(&["drop-head", "reject-publish", "reject-publish-dlx"]),
            "queue-leader-locator" => {
                OneOf(&["client-local", "balanced", "random", "least-leaders"])
            }
            "queue-mode" => OneOf(&["default", "lazy"]),
            "queue-version" => Between(1, 2),
            "max-priority" => Between(0, 255),
            "max-age" => Self::Age,
            "single-active-consumer" => Boolean,
            "stream-max-segment-size-bytes" => Between(0, 3_000_000_000),
            "stream-filter-size-bytes" => Between(16, 255),
            _ => return None,
        })
    }
}

pub(super) fn ensure(
    holds: bool,
    rejection: impl FnOnce() -> ImportRejection,
) -> Result<(), ImportRejection> {
    if holds { Ok(()) } else { Err(rejection()) }
}

pub(super) fn one_or_several(value: &Value) -> &[Value] {
    value
        .as_array()
        .map_or(std::slice::from_ref(value), Vec::as_slice)
}

pub(super) fn keys(table: &Value) -> impl Iterator<Item = &str> {
    table
        .as_object()
        .into_iter()
        .flatten()
        .map(|(key, _)| key.as_str())
}

fn has_null(value: &Value) -> bool {
    value.is_null()
        || value.as_array().is_some_and(|it| it.iter().any(has_null))
        || value
            .as_object()
            .is_some_and(|it| it.values().any(has_null))
}

pub(super) fn not_both(
    row: &Value,
    one: &'static str,
    other: &'static str,
) -> Result<(), ImportRejection> {
    ensure(row.get(one).and(row.get(other)).is_none(), || {
        ImportRejection::Both(one, other)
    })
}

fn limits(table: &Value, known: [&str; 2]) -> Result<(), ImportRejection> {
    keys(table).try_for_each(|key| {
        ensure(known.contains(&key), || {
            ImportRejection::Unknown("limit", key.into())
        })?;
        INTEGER.required(table, key)
    })
}

/// After `rabbit_auth_backend_internal:put_user`.
pub(super) fn user(row: &Value) -> Result<(), ImportRejection> {
    FieldRule::Names.required(row, "tags")?;
    not_both(row, "password", "password_hash")?;
    Text.optional(row, "password")?;
    FieldRule::Base64.optional(row, "password_hash")?;
    Table.optional(row, "limits")?;
    limits(&row["limits"], ["max-connections", "max-channels"])
}

/// The value of a parameter, as far as all releases agree.
pub(super) fn parameter(row: &Value) -> Result<(), ImportRejection> {
    let value = row
        .get("value")
        .ok_or(ImportRejection::Missing("a value"))?;
    match row["component"].as_str() {
        Some("vhost-limits") => {
            Table.required(row, "value")?;
            limits(value, ["max-connections", "max-queues"])
        }
        Some("shovel") => shovel(value),
        Some("federation-upstream") => Uris.required(value, "uri").and(link(value)),
        Some("federation-upstream-set") => {
            FieldRule::List.required(row, "value")?;
            one_or_several(value)
                .iter()
                .try_for_each(|it| Text.required(it, "upstream").and(link(it)))
        }
        _ => Ok(()),
    }
}

/// After `rabbit_shovel_parameters:validate`.
fn shovel(value: &Value) -> Result<(), ImportRejection> {
    for end in ["src", "dest"] {
        Uris.required(value, &format!("{end}-uri"))?;
        if value[format!("{end}-protocol")] == "amqp10" {
            Text.required(value, &format!("{end}-address"))?;
        }
    }
    let has_source =
        keys(value).any(|it| matches!(it, "src-queue" | "src-exchange" | "src-address"));
    ensure(has_source, || {
        ImportRejection::Missing("src-queue or src-exchange")
    })?;
    not_both(value, "src-queue", "src-exchange")?;
    not_both(value, "dest-queue", "dest-exchange")?;
    let is_counted = value["src-delete-after"].is_number() || value["delete-after"].is_number();
    ensure(!is_counted || value["ack-mode"] != "no-ack", || {
        ImportRejection::Both("no-ack", "a number in delete-after")
    })?;
    link(value)
}

/// The optional settings of shovels and federation upstreams.
fn link(value: &Value) -> Result<(), ImportRejection> {
    keys(value).try_for_each(|key| {
        let rule = match key.trim_start_matches("src-").trim_start_matches("dest-") {
            "ack-mode" => ACK_MODE,
            "protocol" => OneOf(&["amqp091", "amqp10", "local"]),
            "delete-after" if value[key].is_number() => COUNT,
            "delete-after" => OneOf(&["never", "queue-length"]),
            "resource-cleanup-mode" => OneOf(&["default", "never"]),
            "channel-use-mode" => OneOf(&["multiple", "single"]),
            "queue-type" => OneOf(&["classic", "quorum"]),
            "prefetch-count" | "reconnect-delay" | "max-hops" | "expires" | "message-ttl" => Number,
            "queue" | "exchange" | "exchange-key" | "consumer-tag" | "consumer-name"
            | "ha-policy" | "address" | "upstream" => Text,
            "trust-user-id"
            | "bind-nowait"
            | "add-forward-headers"
            | "add-timestamp-header"
            | "predeclared" => Boolean,
            "queue-args"
            | "consumer-args"
            | "publish-properties"
            | "properties"
            | "application-properties"
            | "message-annotations" => Table,
            "uri" => Uris,
            "delete-after-duration" => POSITIVE,
            "internal" | "internal_owner" => return Ok(()),
            _ => return Err(ImportRejection::Unknown("setting", key.into())),
        };
        rule.required(value, key)
    })
}

//! Owns whether one cluster would import an entry: that depends on its release, its plugins and what it
//! has already. An import stops at the first bad entry and keeps those before, so a plan must know.

use super::policy::ApplyTo;
use super::policy::keys::{KEYS, Takes};
use super::rules::{FieldRule, INTEGER, POSITIVE, ensure, keys, not_both};
use super::{DefinedObject, Definitions, DefinitionsPart, ImportRejection};
use crate::cluster::broker::Version;
use crate::cluster::releases::Feature;
use serde_json::Value;
use std::collections::BTreeSet;

/// Ten years (`rabbit_misc:check_expiry`).
const LONGEST_MS: i64 = 315_360_000_000;
/// Later releases split it into applications whose names begin so.
const FEDERATION: &str = "rabbitmq_federation";
/// How the names begin of the plugins that come with RabbitMQ, and whose settings are all known here.
const BUNDLED: &str = "amqp auth aws consistent_hash event exchange_federation federation jms management mqtt \
    peer_discovery prelaunch prometheus queue_federation random recent_history shovel stomp stream top \
    tracing trust web";

/// What plugins and settings add to a release or take from it; `None` where the broker does not say.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ImportExtensions {
    pub applications: Option<BTreeSet<String>>,
    pub exchange_types: Option<BTreeSet<String>>,
    pub denied_features: BTreeSet<String>,
}

/// A cluster, and the export that is restored to it.
#[expect(missing_debug_implementations, reason = "it may hold a secret")]
#[derive(Clone, Copy)]
pub struct Admission<'a> {
    pub live: &'a Definitions,
    pub saved: &'a Definitions,
    pub version: Option<&'a Version>,
}

/// Whether a broker of this release would take one declaration; `None` for the type of exchanges if it does not say.
pub fn check_declaration(
    part: DefinitionsPart,
    row: &Value,
    version: Option<&Version>,
    exchange_types: Option<BTreeSet<String>>,
) -> Result<(), ImportRejection> {
    let mut live = Definitions::default();
    live.extensions.exchange_types = exchange_types;
    let (admission, object) = (
        Admission {
            live: &live,
            saved: &live,
            version,
        },
        DefinedObject::of(part, Vec::new(), row),
    );
    FieldRule::Arguments.required(row, "arguments")?;
    if part == DefinitionsPart::Queues {
        admission.queue(&object)
    } else {
        admission.exchange(&object)
    }
}

/// Whether the broker reads this argument of a queue.
pub fn is_queue_argument(name: &str, version: Option<&Version>) -> bool {
    let none = Definitions::default();
    let admission = Admission {
        live: &none,
        saved: &none,
        version,
    };
    name.strip_prefix("x-")
        .is_some_and(|key| key == "queue-type" || admission.types_taking(key).is_some())
}

impl<'a> Admission<'a> {
    pub fn has(self, feature: Feature) -> bool {
        self.version.is_none_or(|it| it.has(feature))
    }

    pub fn denies(self, feature: &str) -> bool {
        self.live.extensions.denied_features.contains(feature)
    }

    fn find(self, part: DefinitionsPart, key: &[&str]) -> Option<&'a DefinedObject> {
        self.live
            .named(part, key)
            .or_else(|| self.saved.named(part, key))
    }

    pub fn check(self, object: &DefinedObject) -> Result<(), ImportRejection> {
        let exists = |part, field| {
            let name = object.text(field);
            ensure(self.find(part, &[name]).is_some(), || {
                ImportRejection::Absent(field, name.into())
            })
        };
        let (part, row) = (object.id.part, &object.fields);
        if part != DefinitionsPart::Vhosts && object.id.vhost().is_some() {
            exists(DefinitionsPart::Vhosts, "vhost")?;
        }
        match &object.rejection {
            Some(ImportRejection::Unknown(..)) if !self.has(Feature::Tested) => {}
            Some(rejection) => return Err(rejection.clone()),
            None => {}
        }
        if matches!(part, DefinitionsPart::Queues | DefinitionsPart::Exchanges) {
            FieldRule::Arguments.required(row, "arguments")?;
            FieldRule::Boolean.required(row, "durable")?;
            FieldRule::Boolean.required(row, "auto_delete")?;
        }
        match part {
            DefinitionsPart::Users | DefinitionsPart::GlobalParameters => Ok(()),
            DefinitionsPart::Vhosts => {
                FieldRule::Table.optional(row, "metadata")?;
                let default = row
                    .pointer("/metadata/default_queue_type")
                    .and_then(Value::as_str);
                default.map_or(Ok(()), |it| self.queue_type(it))
            }
            DefinitionsPart::Permissions | DefinitionsPart::TopicPermissions => {
                exists(DefinitionsPart::Users, "user")?;
                let (_, patterns) = part.fields();
                patterns
                    .iter()
                    .try_for_each(|it| FieldRule::Regex.required(row, it))
            }
            DefinitionsPart::Parameters => self.parameter(object.text("component"), &row["value"]),
            DefinitionsPart::Policies => self.policy(row),
            DefinitionsPart::Queues => self.queue(object),
            DefinitionsPart::Exchanges => self.exchange(object),
            DefinitionsPart::Bindings => self.binding(object),
        }
    }

    fn plugin(self, name: &'static str) -> Result<(), ImportRejection> {
        let running = self.live.extensions.applications.as_ref();
        ensure(
            running.is_none_or(|all| all.iter().any(|it| it.starts_with(name))),
            || ImportRejection::Plugin(name),
        )
    }

    /// Rejects a name that is not known here, unless a plugin or a later release may have added it.
    fn unknown(self, kind: &'static str, name: &str) -> Result<(), ImportRejection> {
        let running = self.live.extensions.applications.as_ref();
        let has_others = running.is_none_or(|all| {
            let mut plugins = all.iter().filter_map(|it| it.strip_prefix("rabbitmq_"));
            plugins.any(|it| !BUNDLED.split(' ').any(|known| it.starts_with(known)))
        });
        ensure(has_others || !self.has(Feature::Tested), || {
            ImportRejection::Unknown(kind, name.into())
        })
    }

    fn master_locator(self) -> Result<(), ImportRejection> {
        const FEATURE: &str = "queue_master_locator";
        ensure(!self.denies(FEATURE), || {
            ImportRejection::Deprecated(FEATURE)
        })
    }

    fn queue_type(self, name: &str) -> Result<(), ImportRejection> {
        match name
            .trim_start_matches("rabbit_")
            .trim_end_matches("_queue")
        {
            "classic" | "quorum" => Ok(()),
            "stream" if self.has(Feature::Streams) => Ok(()),
            _ => Err(ImportRejection::Unknown("queue type", name.into())),
        }
    }

    /// The queue types that take an argument (`capabilities` of each); `None` if the broker ignores it.
    fn types_taking(self, key: &str) -> Option<&'static [&'static str]> {
        let is_revised = self.has(Feature::RevisedArguments);
        Some(match key {
            "queue-leader-locator" if !self.has(Feature::ClassicLeaderLocator) => {
                &["quorum", "stream"]
            }
            "max-length-bytes" | "queue-leader-locator" => &["classic", "quorum", "stream"],
            "expires"
            | "message-ttl"
            | "dead-letter-exchange"
            | "dead-letter-routing-key"
            | "max-length"
            | "overflow"
            | "single-active-consumer" => &["classic", "quorum"],
            "max-priority" | "queue-mode" | "queue-version" | "queue-master-locator" => {
                &["classic"]
            }
            "dead-letter-strategy"
            | "max-in-memory-length"
            | "max-in-memory-bytes"
            | "delivery-limit"
            | "quorum-initial-group-size" => &["quorum"],
            "max-age" | "stream-max-segment-size-bytes" | "initial-cluster-size" => &["stream"],
            "consumer-timeout"
            | "consumer-disconnected-timeout"
            | "delayed-retry-type"
            | "delayed-retry-min"
            | "delayed-retry-max"
                if is_revised =>
            {
                &["quorum"]
            }
            "stream-filter-size-bytes" if is_revised => &["stream"],
            "member-placement-tag" if self.has(Feature::PlacementArguments) => &["quorum"],
            "stream-initial-offset" if self.has(Feature::PlacementArguments) => &["stream"],
            _ => return None,
        })
    }

    /// After `rabbit_amqqueue:check_declare_arguments`, and `declare` of each type.
    fn queue(self, queue: &DefinedObject) -> Result<(), ImportRejection> {
        let (row, kind) = (&queue.fields, queue.queue_type());
        let arguments = &row["arguments"];
        let unfit = |what: &str| ImportRejection::QueueType(kind.into(), what.into());
        FieldRule::Text.optional(arguments, "x-queue-type")?;
        self.queue_type(kind)?;
        if kind != "classic" {
            ensure(row["durable"] == true, || unfit("durable: false"))?;
            ensure(row["auto_delete"] == false, || unfit("auto_delete: true"))?;
        }
        for (name, key) in keys(arguments).filter_map(|it| Some((it, it.strip_prefix("x-")?))) {
            let Some(types) = self.types_taking(key) else {
                continue;
            };
            ensure(
                types.contains(&kind) || !self.has(Feature::TypedArguments),
                || unfit(name),
            )?;
            let rule = match key {
                "expires" => Some(FieldRule::Between(1, LONGEST_MS)),
                "message-ttl" => Some(FieldRule::Between(0, LONGEST_MS)),
                "initial-cluster-size" => Some(POSITIVE),
                "queue-version" if self.has(Feature::RevisedArguments) => {
                    Some(FieldRule::Between(2, 2))
                }
                "queue-mode" if self.has(Feature::RevisedArguments) => None,
                "queue-leader-locator"
                    if self.has(Feature::ClassicLeaderLocator)
                        && arguments[name] == "min-masters" =>
                {
                    None
                }
                "queue-master-locator" => self.master_locator().map(|()| None)?,
                "dead-letter-routing-key" if arguments.get("x-dead-letter-exchange").is_none() => {
                    return Err(ImportRejection::Missing(
                        "x-dead-letter-exchange for its routing key",
                    ));
                }
                _ => FieldRule::of_setting(key),
            };
            rule.map_or(Ok(()), |it| it.required(arguments, name))?;
        }
        Ok(())
    }

    fn exchange(self, exchange: &DefinedObject) -> Result<(), ImportRejection> {
        let (row, kind) = (&exchange.fields, exchange.text("type"));
        FieldRule::Text.required(row, "type")?;
        FieldRule::Boolean.optional(row, "internal")?;
        let types = self.live.extensions.exchange_types.as_ref();
        ensure(types.is_none_or(|it| it.contains(kind)), || {
            ImportRejection::Unknown("exchange type", kind.into())
        })?;
        if kind == "x-delayed-message" {
            FieldRule::Text.required(&row["arguments"], "x-delayed-type")?;
        }
        Ok(())
    }

    /// After `validate_binding` of each exchange type.
    fn binding(self, binding: &DefinedObject) -> Result<(), ImportRejection> {
        let (row, source) = (&binding.fields, binding.text("source"));
        FieldRule::OneOf(&["queue", "exchange"]).required(row, "destination_type")?;
        FieldRule::Arguments.required(row, "arguments")?;
        let exchange = self.find(DefinitionsPart::Exchanges, &[binding.text("vhost"), source]);
        match (source, exchange.map(|it| it.text("type"))) {
            ("amq.headers" | "amq.match", _) | (_, Some("headers")) => {
                FieldRule::OneOf(&["all", "any", "all-with-x", "any-with-x"])
                    .optional(&row["arguments"], "x-match")
            }
            ("amq.topic", _) | (_, Some("topic")) if self.has(Feature::FewTopicWildcards) => {
                check_topic_key(binding.text("routing_key"))
            }
            (_, Some("x-consistent-hash")) => {
                let weight = binding.text("routing_key").parse::<u64>();
                ensure(weight.is_ok_and(|it| it > 0), || {
                    ImportRejection::Value("routing_key".into(), POSITIVE)
                })
            }
            _ => Ok(()),
        }
    }

    fn parameter(self, component: &str, value: &Value) -> Result<(), ImportRejection> {
        match component {
            "vhost-limits" => Ok(()),
            "shovel" => self.plugin("rabbitmq_shovel"),
            "federation-upstream" | "federation-upstream-set" => self.plugin(FEDERATION),
            "operator_policy" => {
                self.policy(value)?;
                let other = keys(&value["definition"]).find(|key| !self.is_for_operators(key));
                other.map_or(Ok(()), |key| self.unknown("operator policy key", key))
            }
            _ => self.unknown("component", component),
        }
    }

    fn is_for_operators(self, key: &str) -> bool {
        match key {
            "expires"
            | "message-ttl"
            | "max-length"
            | "max-length-bytes"
            | "max-in-memory-length"
            | "max-in-memory-bytes"
            | "delivery-limit" => true,
            "overflow"
            | "queue-version"
            | "queue-master-locator"
            | "target-group-size"
            | "ha-mode"
            | "ha-params"
            | "ha-sync-mode" => self.has(Feature::WiderOperatorPolicies),
            "member-placement-tag" => self.has(Feature::PlacementArguments),
            _ => key.starts_with("delayed-retry-"),
        }
    }

    /// After `rabbit_policy:policy_validation`.
    fn policy(self, row: &Value) -> Result<(), ImportRejection> {
        FieldRule::Regex.required(row, "pattern")?;
        INTEGER.required(row, "priority")?;
        FieldRule::Text.optional(row, "apply-to")?;
        let apply_to = row["apply-to"].as_str().unwrap_or("all");
        let exists = ApplyTo::parse(apply_to)
            .is_ok_and(|it| self.version.is_none_or(|version| it.exists_in(version)));
        ensure(exists, || {
            ImportRejection::Unknown("apply-to", apply_to.into())
        })?;
        let definition = &row["definition"];
        ensure(keys(definition).next().is_some(), || {
            ImportRejection::Missing("a definition")
        })?;
        keys(definition).try_for_each(|key| self.policy_key(definition, key))?;
        not_both(definition, "federation-upstream", "federation-upstream-set")?;
        match definition["ha-mode"].as_str() {
            Some("exactly") => POSITIVE.required(definition, "ha-params"),
            Some("nodes") => FieldRule::List.required(definition, "ha-params"),
            Some(_) => not_both(definition, "ha-mode", "ha-params"),
            None => ensure(!keys(definition).any(|it| it.starts_with("ha-")), || {
                ImportRejection::Missing("ha-mode")
            }),
        }
    }

    fn policy_key(self, definition: &Value, name: &str) -> Result<(), ImportRejection> {
        let key = KEYS.iter().find(|it| it.name == name);
        match name {
            "federation-upstream" | "federation-upstream-set" | "federation-upstream-pattern" => {
                self.plugin(FEDERATION)?;
            }
            "queue-master-locator" => self.master_locator()?,
            _ if key.is_some_and(|it| it.exists_in(self.version)) => {}
            _ => return self.unknown("policy key", name),
        }
        let rule = FieldRule::of_setting(name).or_else(|| match key?.takes {
            Takes::Number => Some(INTEGER),
            Takes::Text => Some(FieldRule::Text),
            Takes::OneOf(words) => Some(FieldRule::OneOf(words)),
            Takes::Any => None,
        });
        rule.map_or(Ok(()), |it| it.required(definition, name))
    }
}

/// # Errors
///
/// If releases with `Feature::FewTopicWildcards` refuse a topic binding with this key.
pub fn check_topic_key(key: &str) -> Result<(), ImportRejection> {
    let wildcards = key.split('.').filter(|word| *word == "#").count();
    ensure(wildcards <= 2, || ImportRejection::Wildcards(key.into()))
}

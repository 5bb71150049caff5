//! Owns where each setting of a queue comes from: the arguments of its declaration, its policy, or its
//! operator policy; and which one wins if several set the same key.

use super::report::QueueReport;
use super::row::QueueType;
use crate::collections::Ordered;
use crate::definitions::policy::Definition;
use crate::model::Model;
use crate::name::VhostName;
use crate::text::Shown;
use serde_json::Value;
use std::collections::BTreeMap;

/// Keys with their values.
pub type Keys = BTreeMap<String, Value>;

/// Settings where the queue argument wins over any policy.
const ARGUMENT_FIRST: [&str; 6] = [
    "dead-letter-exchange",
    "dead-letter-routing-key",
    "dead-letter-strategy",
    "overflow",
    "queue-mode",
    "queue-version",
];

/// Where a setting comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SettingOrigin {
    /// The declaration of the queue.
    Argument,
    /// The policy of this name.
    Policy(Shown),
    /// The operator policy of this name.
    OperatorPolicy(Shown),
    /// The policy or the operator policy; their definitions are not known.
    Policies,
}

/// A setting of a queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueueSetting {
    /// Its key as policies write it.
    pub key: Shown,
    /// Its value, as JSON.
    pub value: Shown,
    /// Where it comes from.
    pub origin: SettingOrigin,
    /// Whether this value is in effect; `None` if another origin sets the same key and the winner is
    /// unknown.
    pub counts: Option<bool>,
}

impl Model {
    /// Every setting of a queue, by its key.
    pub fn settings(
        &self,
        vhost: &VhostName,
        kind: Option<&QueueType>,
        report: &QueueReport,
    ) -> Vec<QueueSetting> {
        let policies = self.policies.last().into_iter().flatten();
        let mut policies = policies.filter(|policy| policy.vhost == *vhost);
        let own = policies.find(|policy| Some(&policy.name) == report.facts.policy.as_ref());
        let own = own.and_then(|policy| Definition::parse(policy.definition.raw()).ok());
        let own = own.map(|definition| definition.keys());
        let set = report.effective.iter().map(|(key, value)| {
            let origin = match (&report.facts.policy, &report.facts.operator_policy) {
                (Some(policy), None) => SettingOrigin::Policy(policy.clone()),
                (None, Some(operators)) => SettingOrigin::OperatorPolicy(operators.clone()),
                (Some(policy), Some(operators)) => match &own {
                    Some(own) if own.get(key) == Some(value) => {
                        SettingOrigin::Policy(policy.clone())
                    }
                    Some(_) => SettingOrigin::OperatorPolicy(operators.clone()),
                    None => SettingOrigin::Policies,
                },
                (None, None) => SettingOrigin::Policies,
            };
            let declared = report.arguments.get(&format!("x-{key}"));
            let counts = declared.map_or(Some(true), |declared| {
                is_argument_first(kind, key, declared, value).map(|first| !first)
            });
            setting(key, value, origin, counts)
        });
        let declared = report.arguments.iter().map(|(name, value)| {
            let key = name.strip_prefix("x-").unwrap_or(name);
            let policies = report.effective.get(key);
            let counts = policies.map_or(Some(true), |by_policy| {
                is_argument_first(kind, key, value, by_policy)
            });
            setting(key, value, SettingOrigin::Argument, counts)
        });
        let mut settings: Vec<QueueSetting> = set.chain(declared).collect();
        settings.order_by(|one, other| one.key.cmp(&other.key));
        settings
    }
}

fn setting(key: &str, value: &Value, origin: SettingOrigin, counts: Option<bool>) -> QueueSetting {
    let value = match value.as_str() {
        Some(text) => Shown::new(text),
        None => Shown::new(&value.to_string()),
    };
    let key = Shown::new(key);
    QueueSetting {
        key,
        value,
        origin,
        counts,
    }
}

/// Whether an argument wins over a policy that sets the same key; `None` if unknown. For limits the
/// lower one wins, and a negative one sets no limit; for other settings the argument does. The policy
/// wins for the overflow and the retries of quorum queues, and for the retention of streams
/// (`args_policy_lookup` in each queue type).
pub fn is_argument_first(
    kind: Option<&QueueType>,
    key: &str,
    argument: &Value,
    policy: &Value,
) -> Option<bool> {
    let is_policy_first = match key {
        "overflow" | "delayed-retry-type" => kind == Some(&QueueType::Quorum),
        "max-length-bytes" | "max-age" => kind == Some(&QueueType::Stream),
        _ => false,
    };
    match (argument.as_i64(), policy.as_i64()) {
        _ if is_policy_first => Some(false),
        (Some(argument), Some(policy)) => Some(policy < 0 || (0..=policy).contains(&argument)),
        _ => ARGUMENT_FIRST.contains(&key).then_some(true),
    }
}

#[cfg(test)]
mod tests {
    use super::{Keys, SettingOrigin};
    use crate::cluster::broker::Policy;
    use crate::inventory::Inventory;
    use crate::model::Model;
    use crate::moment::Moment;
    use crate::name::VhostName;
    use crate::queues::report::QueueReport;
    use crate::queues::row::{QueueFacts, QueueType};
    use crate::text::Shown;

    fn keys(json: &str) -> Keys {
        serde_json::from_str(json).unwrap()
    }

    /// Each as `key value origin`, with `!` if it is not in effect and `?` if that is not known.
    fn described(model: &Model, kind: &QueueType, report: &QueueReport) -> Vec<String> {
        let settings = model.settings(&VhostName::new("/"), Some(kind), report);
        let lines = settings.iter().map(|it| {
            let origin = match &it.origin {
                SettingOrigin::Argument => "argument",
                SettingOrigin::Policy(name) | SettingOrigin::OperatorPolicy(name) => name.as_str(),
                SettingOrigin::Policies => "policies",
            };
            let sign = match it.counts {
                Some(true) => "",
                Some(false) => "!",
                None => "?",
            };
            format!("{} {} {origin}{sign}", it.key, it.value)
        });
        lines.collect()
    }

    fn limited() -> QueueReport {
        QueueReport {
            arguments: keys(
                r#"{"x-max-length":100,"x-overflow":"drop-head","x-queue-type":"quorum"}"#,
            ),
            effective: keys(r#"{"max-length":40,"overflow":"reject-publish","delivery-limit":5}"#),
            facts: QueueFacts {
                policy: Some(Shown::new("orders")),
                operator_policy: Some(Shown::new("limits")),
                ..QueueFacts::default()
            },
            ..QueueReport::default()
        }
    }

    #[test]
    fn each_setting_names_its_origin_and_which_value_wins() {
        let mut model = Model::new(Inventory::default());
        let definition = r#"{"max-length":50,"overflow":"reject-publish","delivery-limit":5}"#;
        let policy = Policy {
            vhost: VhostName::new("/"),
            name: Shown::new("orders"),
            pattern: Shown::new("^"),
            apply_to: None,
            priority: None,
            definition: Shown::new(definition),
        };
        model.policies.succeed(vec![policy], Moment::ORIGIN);
        assert_eq!(
            described(&model, &QueueType::Quorum, &limited()),
            [
                "delivery-limit 5 orders",
                "max-length 40 limits",
                "max-length 100 argument!",
                "overflow reject-publish orders",
                "overflow drop-head argument!",
                "queue-type quorum argument",
            ]
        );
        let classic = described(&model, &QueueType::Classic, &limited());
        assert!(classic.contains(&"overflow drop-head argument".to_owned()));
    }

    #[test]
    fn unknown_policy_settings_are_not_guessed() {
        let model = Model::new(Inventory::default());
        let mut report = limited();
        report.arguments = keys(r#"{"x-plugin-mode":"a"}"#);
        report.effective = keys(r#"{"plugin-mode":"b"}"#);
        let lines = described(&model, &QueueType::Stream, &report);
        assert_eq!(
            lines,
            ["plugin-mode b policies?", "plugin-mode a argument?"]
        );
    }
}

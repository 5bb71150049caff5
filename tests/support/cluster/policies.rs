//! What the simulated cluster reports about policies and the user. Patterns are `^` followed by
//! plain letters, so that no regex engine is needed or shared with the code under test.

use super::{Cluster, Queue};
use rmqtop_model::{
    ApiEntry, ApiUser, ApplyTo, Definition, Payload, Policy, PolicyName, PolicyRule, PolicyView,
    Shown, SourceKind, Support, VhostName,
};

/// The address of its management API.
pub fn api() -> ApiEntry {
    ApiEntry {
        scheme: "http".to_owned(),
        port: 15672,
        user: "ops".to_owned(),
        ..ApiEntry::default()
    }
}

/// A policy of the default virtual host, for queues.
pub fn rule(name: &str, pattern: &str, priority: i64, definition: &str) -> PolicyRule {
    PolicyRule {
        vhost: VhostName::new("/"),
        name: PolicyName(Shown::new(name)),
        pattern: Shown::new(pattern),
        apply_to: ApplyTo::Queues,
        priority,
        definition: Definition::parse(definition).unwrap(),
    }
}

impl Cluster {
    pub fn with_policy(mut self, rule: PolicyRule) -> Self {
        self.policies.push(rule);
        self
    }

    /// The matching policy with the highest priority; the newest wins a tie.
    fn on(&self, queue: &Queue) -> Option<&PolicyRule> {
        let prefix = |rule: &PolicyRule| rule.pattern.raw().trim_start_matches('^').to_owned();
        self.policies
            .iter()
            .filter(|rule| queue.name.starts_with(&prefix(rule)))
            .filter(|rule| rule.definition.suits(Some(&queue.kind), Support::Current))
            .max_by_key(|rule| rule.priority)
    }

    pub fn policy_on(&self, queue: &Queue) -> Option<Shown> {
        Some(self.on(queue)?.name.0.clone())
    }

    pub fn effective_on(&self, queue: &Queue) -> Shown {
        let set = self.on(queue).map(|rule| rule.definition.as_str());
        Shown::new(set.unwrap_or("{}"))
    }

    pub fn policy_rows(&self) -> Vec<Policy> {
        let row = |rule: &PolicyRule| Policy {
            vhost: rule.vhost.clone(),
            name: rule.name.0.clone(),
            pattern: rule.pattern.clone(),
            apply_to: Some(Shown::new(&rule.apply_to.to_string())),
            priority: Some(rule.priority),
            definition: Shown::new(rule.definition.as_str()),
        };
        self.policies.iter().map(row).collect()
    }

    pub fn policy_view(&self, index: usize) -> PolicyView {
        let mut seen = self.clone();
        if self.behind == Some(index) {
            seen.policies.clear();
        }
        PolicyView {
            policies: seen.policy_rows(),
            queues: seen.queue_page(),
        }
    }

    /// The answer that any node gives for the cluster.
    pub fn policy_word(&self, kind: SourceKind) -> Option<Payload> {
        if kind == SourceKind::Policies {
            Some(Payload::Policies(self.policy_rows()))
        } else {
            (kind == SourceKind::User).then(|| Payload::User(self.user()))
        }
    }

    fn user(&self) -> ApiUser {
        ApiUser {
            name: Shown::new("ops"),
            tags: self.tags.iter().map(|tag| Shown::new(tag)).collect(),
        }
    }
}

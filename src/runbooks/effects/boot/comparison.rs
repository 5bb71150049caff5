//! The questions of a run's last step about what a start may have changed: the alarms and the policies.

use crate::conditions::judge::cluster::{no_alarms, no_partition};
use crate::prelude::*;
use rmqtop_commands::ApiCall;
use rmqtop_model::definitions::digest;
use rmqtop_model::{Alarm, Policy, PolicyRule};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The policies before a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyCensus {
    /// The digest of each, by its label.
    policies: BTreeMap<String, String>,
    /// Whether those include the operator policies.
    has_operator_policies: bool,
    /// The labels of those that the plan says will change.
    imported: BTreeSet<String>,
}

/// Whether a policy is an ordinary one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layer {
    Ordinary,
    Operator,
}

impl Layer {
    pub(crate) fn label(self, vhost: &VhostName, name: &Shown) -> String {
        match self {
            Self::Ordinary => format!("the policy {name} of vhost {vhost}"),
            Self::Operator => format!("the operator policy {name} of vhost {vhost}"),
        }
    }

    fn digests(self, policies: &[Policy]) -> BTreeMap<String, String> {
        let entry = |policy: &Policy| (self.label(&policy.vhost, &policy.name), digest_of(policy));
        policies.iter().map(entry).into_map()
    }
}

/// Releases differ in the order of the keys, and 4.0 has no mirrors.
fn digest_of(policy: &Policy) -> String {
    let mut keys = PolicyRule::of(policy).map_or_default(|rule| rule.definition.keys());
    keys.retain(|key, _| !key.starts_with("ha-"));
    let form = serde_json::json!([policy.pattern, policy.apply_to, policy.priority, keys]);
    digest(&form.to_string()).chars().take(8).collect()
}

/// Adds the questions to the last step. `imported` has the labels of the policies that a start will change.
pub(super) fn complete(draft: &mut Draft, imported: BTreeSet<String>, model: &Model, now: Moment) {
    let plan = &mut draft.plan;
    if !plan.steps.last().is_some_and(Step::is_verification) {
        return;
    }
    let mut questions = Vec::new();
    if no_alarms(model, now).decided().is_some() {
        questions.push(Question::alarms_kept(model.alarms(now)));
    } else {
        plan.effects.push(Effect::background(
            "the alarms are not known, so they are not compared afterwards",
        ));
    }
    if model.policies.last().is_none() {
        plan.effects.push(Effect::background(
            "the policies are not known, so they are not compared afterwards",
        ));
    }
    let sets_policy = |step: &Step| {
        matches!(
            step.change,
            Some(Change::Api {
                call: ApiCall::SetPolicy { .. } | ApiCall::ClearPolicy { .. },
                ..
            })
        )
    };
    // The sides of a partition have different policies.
    if let Some(policies) = model.policies.last()
        && no_partition(model, now).decided() != Some(false)
        && !plan.steps.iter().any(sets_policy)
    {
        let mut policies = Layer::Ordinary.digests(policies);
        let operator_policies = model.operator_policies.last();
        if let Some(operator_policies) = operator_policies {
            policies.extend(Layer::Operator.digests(operator_policies));
        }
        questions.push(Question::policies_kept(PolicyCensus {
            policies,
            has_operator_policies: operator_policies.is_some(),
            imported,
        }));
    }
    if let Some(last) = plan.steps.last_mut() {
        last.after.extend(questions);
    }
}

/// Whether there is no alarm but those of `before`. One that the plan has foreseen blocks publishers all the same.
pub(crate) fn alarms_kept(before: &[Alarm], model: &Model, now: Moment) -> Judgement {
    let mut alarms = model.alarms(now);
    alarms.retain(|alarm| !before.contains(alarm));
    if !alarms.is_empty() {
        let lines = alarms.iter().map(|Alarm { node, resource }| {
            format!("{node} has a new {resource} alarm, which blocks every publisher")
        });
        // A member that recovers its queues needs more memory for a moment.
        return no(lines.collect::<Vec<_>>()).passing();
    }
    let answer = no_alarms(model, now);
    if answer.decided().is_some() {
        yes("no new alarm")
    } else {
        answer
    }
}

impl PolicyCensus {
    pub(crate) fn needs(&self) -> &'static [SourceKind] {
        if self.has_operator_policies {
            &[SourceKind::Policies, SourceKind::OperatorPolicies]
        } else {
            &[SourceKind::Policies]
        }
    }

    pub(crate) fn judge(&self, model: &Model, now: Moment) -> Judgement {
        let mut present = match model.policies.known(SourceKind::Policies, now) {
            Ok(policies) => Layer::Ordinary.digests(policies),
            Err(why) => return unknown(why),
        };
        if self.has_operator_policies {
            let operator_policies = &model.operator_policies;
            match operator_policies.known(SourceKind::OperatorPolicies, now) {
                Ok(policies) => present.extend(Layer::Operator.digests(policies)),
                Err(why) => return unknown(why),
            }
        }
        let mut changed = self.policies.keys().chain(present.keys()).into_set();
        changed.retain(|label| {
            self.policies.get(*label) != present.get(*label) && !self.imported.contains(*label)
        });
        if changed.is_empty() {
            yes("no policy has changed that the plan does not name")
        } else {
            no(format!(
                "{} changed, which the plan did not name; if that is intended, abandon the run",
                some(changed)
            ))
        }
    }
}

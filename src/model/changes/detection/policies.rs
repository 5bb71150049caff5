//! Finds the changes of policies, operator policies and connection limits.

use super::{Compared, Look};
use crate::changes::change::{ChangeKind, LimitName, PolicyKind};
use crate::definitions::policy;
use crate::{LimitOwner, Policy, Resource, Subject};
use std::collections::BTreeMap;

#[derive(Debug, Clone, Default)]
pub(super) struct LastPolicies {
    /// The policies, and the operator policies.
    lists: [(Compared, Option<Vec<Policy>>); 2],
    limits: (Compared, Option<BTreeMap<Subject, u64>>),
}

impl LastPolicies {
    pub(super) fn compare(&mut self, look: &mut Look<'_>) {
        let model = look.model;
        let readings = [
            (&model.policies, PolicyKind::Policy),
            (&model.operator_policies, PolicyKind::OperatorPolicy),
        ];
        for ((reading, kind), (compared, last)) in readings.into_iter().zip(&mut self.lists) {
            let Some((new, gap)) = compared.advance(reading, look.now) else {
                continue;
            };
            let Some(old) = last.replace(new.clone()) else {
                continue;
            };
            for (old, new) in policy::differences(&old, new) {
                let Some(policy) = new.or(old) else { continue };
                let change = ChangeKind::Policy {
                    kind,
                    vhost: policy.vhost.clone(),
                    name: policy.name.clone(),
                    from: old.map(|policy| policy.definition.clone()),
                    to: new.map(|policy| policy.definition.clone()),
                    policy: Box::new(policy.clone()),
                };
                look.note_within(gap, change);
            }
        }
        self.compare_limits(look);
    }

    fn compare_limits(&mut self, look: &mut Look<'_>) {
        let (compared, last) = &mut self.limits;
        let Some((report, gap)) = compared.advance(&look.model.limits, look.now) else {
            return;
        };
        let mut new = BTreeMap::new();
        for (owner, limit) in &report.connections {
            let subject = match owner {
                LimitOwner::Vhost(vhost) => Subject::Vhost(vhost.clone()),
                LimitOwner::User(user) => Subject::Resource {
                    kind: Resource::Users,
                    name: user.clone(),
                },
            };
            new.extend(limit.map(|limit| (subject, limit)));
        }
        let Some(old) = last.replace(new.clone()) else {
            return;
        };
        for subject in new
            .keys()
            .chain(old.keys().filter(|subject| !new.contains_key(subject)))
        {
            let (from, to) = (old.get(subject).copied(), new.get(subject).copied());
            if from != to {
                look.note_within(
                    gap,
                    ChangeKind::Limit {
                        subject: subject.clone(),
                        name: LimitName::Connections,
                        from,
                        to,
                    },
                );
            }
        }
    }
}

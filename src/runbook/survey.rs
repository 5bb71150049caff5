//! Owns what the model of messages needs beyond the usual survey for a plan. A whole virtual host is
//! costly to read, so that is asked only if what is already known leaves a question open.

use super::judge::fate::of_policy;
use super::prelude::*;
use crate::model::fate::policy::PolicyOutcome;
use crate::runbook::mirror_policy::majority_rule;

/// The virtual host whose queues and routes a plan of `action` must know, if it is not known yet.
pub(crate) fn missing_vhost(action: &Action, model: &Model, now: Moment) -> Option<Subject> {
    let vhost = if let Action::QueueReplay { vhost, .. } = action {
        Some(vhost)
    } else if let Action::QueueMove { vhost, to, .. } = action {
        let topology = model.topology(vhost, [to], now);
        topology
            .queue(to)?
            .settings
            .dead_letter
            .as_ref()
            .map(|_| vhost)
    } else {
        let (vhost, outcome) = policy_outcome(action, model, now)?;
        outcome.is_err().then_some(vhost)
    };
    vhost.cloned().map(Subject::Vhost)
}

/// Whether the plan of `action` would change if statistics did not yet show the latest messages.
pub(crate) fn rests_on_statistics(action: &Action, model: &Model, now: Moment) -> bool {
    let outcome = policy_outcome(action, model, now).and_then(|(_, outcome)| outcome.ok()?);
    outcome.is_some_and(|it| it.rests_on_statistics)
}

type Foreseen = Result<Option<PolicyOutcome>, String>;

fn policy_outcome<'a>(
    action: &'a Action,
    model: &Model,
    now: Moment,
) -> Option<(&'a VhostName, Foreseen)> {
    if let Action::PolicySet { rule } = action {
        Some((
            &rule.vhost,
            of_policy(model, (&rule.vhost, &rule.name), Some(rule), now),
        ))
    } else if let Action::PolicyClear { vhost, name } = action {
        Some((vhost, of_policy(model, (vhost, name), None, now)))
    } else if let Action::MirrorMajority { vhost, pattern } = action {
        let rule = majority_rule(vhost, pattern, model.members().len());
        Some((
            vhost,
            of_policy(model, (vhost, &rule.name), Some(&rule), now),
        ))
    } else {
        None
    }
}

/// The virtual hosts that a plan for the whole cluster reads.
pub(crate) fn all_vhosts(action: &Action, model: &Model) -> Vec<Subject> {
    let reads = matches!(
        action,
        Action::QuorumAdvice { vhost: None, .. }
            | Action::UpgradeAdvice { .. }
            | Action::Upgrade { .. }
    );
    reads
        .then(|| model.vhosts_with_queues())
        .flatten()
        .into_iter()
        .flatten()
        .cloned()
        .map(Subject::Vhost)
        .collect()
}

//! `quorum-advice`: which classic queues can become quorum queues.

use super::migration_effects;
use crate::catalog::policy::VHOST;
use crate::prelude::*;
use rmqtop_forecast::migration::readiness;
use rmqtop_forecast::routing::topology;
use rmqtop_forecast::{QueueAdvice, Readiness};
use rmqtop_model::Resource;

pub(crate) static ADVICE: RunbookSpec = RunbookSpec {
    name: "quorum-advice",
    group: Group::Upgrades,
    words: "find queues fit for quorum; changes nothing",
    details: "Each classic queue is ready, needs a client change, or stays classic.",
    args: &[Arg {
        default: None,
        help: "only this virtual host",
        ..VHOST
    }],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    is_advice: true,
    requires: Requirements {
        asks: &[
            Ask::Queues,
            Ask::Of(SourceKind::OperatorPolicies),
            Ask::Of(SourceKind::Channels),
            Ask::Of(SourceKind::NodeRelease),
        ],
        looks_into,
        follow_ups: |asked| [whole_vhosts(asked), vec![Fact::Declarations(None)]].concat(),
        ..API_ONLY
    },
    ..USUAL
};

pub(super) fn looks_into(action: &Action) -> Vec<Subject> {
    let own = action.vhost().cloned().map(Subject::Vhost);
    [Subject::Resources(Resource::Vhosts)]
        .into_iter()
        .chain(own)
        .collect()
}

const UNSEEN: &str = "not visible to rmqtop: what clients will declare, whether they delete queues with if-empty or \
    if-unused, which quorum queues refuse, and the TTLs and priorities of individual messages";

pub(crate) fn plan(target: Target<'_>, only: Option<&VhostName>) -> Result<Draft, Refusal> {
    let Target { model, now, .. } = target;
    let mut checks = Checks::new(target.action);
    checks.make(&CAPABILITY, target);
    checks.advise(&ONE_RELEASE, target);
    // Others do not see all consumers.
    checks.advise(&MAY_MONITOR, target);
    let vhosts = only
        .map(|it| [it].into_set())
        .or_else(|| readiness::vhosts_with_queues(model));
    let (mut queues, mut gaps): (Vec<QueueAdvice>, _) = (Vec::new(), Vec::new());
    for vhost in vhosts.ok_or_else(|| checks.refused("the queues are not known"))? {
        match readiness::candidates(
            model,
            vhost,
            &topology::of_vhost(model, vhost, [], now),
            now,
        ) {
            Ok(found) => queues.extend(found.into_iter().map(|it| it.advice)),
            Err(gap) => gaps.push(gap),
        }
    }
    if let Some(gap) = gaps.first().filter(|_| queues.is_empty()) {
        return Err(checks.refused(gap));
    }
    queues.order();
    let ready = queues
        .iter()
        .filter(|it| it.verdict == Readiness::Ready)
        .count();
    let mut lines = vec![format!(
        "ready for quorum-migrate: {ready} of {}",
        count(queues.len(), "classic queue")
    )];
    lines.extend(gaps);
    lines.extend(queues.iter().map(ToString::to_string));
    lines.extend(migration_effects::priorities(target).filter(|_| !queues.is_empty()));
    lines.push(UNSEEN.to_owned());
    let action = Action::QuorumAdvice {
        vhost: only.cloned(),
        queues,
    };
    let lines = lines.into_iter().map(Effect::change).collect();
    Ok(checks.plan(target, lines, Vec::new())?.completing(action))
}

//! Owns how new queues are replicated, if the configuration wants it: by a policy with mirrors until 3.13, or as
//! quorum queues.

use super::broker::Broker;
use crate::catalog::cluster::bootstrap;
use crate::prelude::*;
use crate::steps::mirror_policy::majority_rule;
use rmqtop_commands::{ApiAddress, ApiCall};
use rmqtop_model::definitions::policy::DEFAULT_VHOST;
use rmqtop_model::{Feature, QueueDefault};

/// The step, or why this release has none.
pub(super) fn step(
    asked: Asked<'_>,
    first: &Broker<'_>,
    members: usize,
) -> Result<Option<Step>, String> {
    let inventory = &asked.model.inventory;
    let (vhost, release) = (VhostName::new(DEFAULT_VHOST), first.release);
    let has_queues = first.status.holdings.is_none_or(|held| held.queues > 0);
    match inventory.blueprint.queue_default {
        None => Ok(None),
        Some(_) if has_queues => Err(format!(
            "`queue_default` is not applied: {} has queues already, and clients that declare them again could \
             be refused",
            first.node
        )),
        Some(QueueDefault::Mirrored) if !release.has(Feature::Mirroring) => Err(format!(
            "RabbitMQ {release} has no mirrors; set `queue_default = \"quorum\"` instead"
        )),
        Some(QueueDefault::Mirrored) if members < 2 => Err(
            "new queues get no mirrors: a cluster of one member has nowhere to put them".to_owned(),
        ),
        Some(QueueDefault::Mirrored) => {
            let rule = majority_rule(&vhost, &Shown::new("^"), members);
            let title = format!("set the policy {} of vhost {vhost}", rule.name);
            let call = ApiCall::SetPolicy { rule: rule.clone() };
            let at = ApiAddress::of(&inventory.api, first.host);
            let step = first.step("queues", title, bootstrap::SHORT);
            let step = step.sends(Change::Api { call, at });
            Ok(Some(step.proved_by([Question::policy_is(rule)])))
        }
        // `update_vhost_metadata` came later than the setting itself.
        Some(QueueDefault::Quorum) if !release.has(Feature::DefaultQueueType) => Err(
            "the default queue type can be changed from RabbitMQ 3.12 on; until then clients must \
             ask for quorum queues (x-queue-type)"
                .to_owned(),
        ),
        Some(QueueDefault::Quorum) => {
            let title = format!("make quorum the default queue type of vhost {vhost}");
            let step = first.step("queues", title, bootstrap::SHORT);
            let step = step.ctl(first.node, CtlVerb::QuorumByDefault);
            Ok(Some(step.proved_by([Question::QuorumByDefault])))
        }
    }
}

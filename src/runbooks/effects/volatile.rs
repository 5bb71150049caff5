//! Words the messages that do not outlast a disconnect or a restart: those in temporary queues, and transient ones. Used
//! by `side_effects`.

use super::effect::{Kind, Stake};
use crate::plan::difference::TRAFFIC;
use crate::prelude::*;
use rmqtop_forecast::Held;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// One effect for each way in which messages are held.
pub(super) fn effects(held: &BTreeMap<Held, Vec<(u64, QueueName)>>) -> Vec<Effect> {
    held.iter()
        .map(|(how, queues)| effect(*how, queues))
        .collect()
}

fn effect(how: Held, queues: &[(u64, QueueName)]) -> Effect {
    let mut queues = queues.to_vec();
    queues.order_by_key(|(messages, _)| Reverse(*messages));
    let total: u64 = queues.iter().map(|(messages, _)| messages).sum();
    let messages = count(total, "message");
    let backlogs = queues.iter().map(|(_, name)| Stake::Backlog(name.clone()));
    let effect = match how {
        Held::Backlog => Effect::loss(format!("{messages} will be deleted with temporary queues"))
            .risking(backlogs),
        Held::PossibleBacklog => {
            Effect::possible_loss(format!("{messages} may be deleted with temporary queues"))
                .of_kind(Kind::NotRuledOut)
                .risking(backlogs)
        }
        // The line about temporary queues covers a few.
        Held::Passing if total <= TRAFFIC => Effect::background(format!(
            "{messages} in passing can go with temporary queues"
        ))
        .transient(),
        Held::Passing => Effect::possible_loss(format!(
            "{messages} in passing can go with temporary queues"
        ))
        .transient(),
        Held::Transient => Effect::possible_loss(format!(
            "{} will be lost",
            count(total, "transient message")
        ))
        .transient(),
        Held::Unsampled => Effect::possible_loss(format!(
            "{messages} will be lost if transient, which is not known"
        ))
        .transient(),
    };
    let names = queues
        .iter()
        .map(|(messages, name)| format!("{name} ({messages})"));
    effect.counting(Some(total)).naming(names)
}

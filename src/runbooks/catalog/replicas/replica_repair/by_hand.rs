//! The manual steps that `replica-repair` advises when it refuses.

use crate::conditions::judge::replicas;
use crate::prelude::*;

/// The folder of a member's replicas, for a sentence.
pub(super) fn place(target: Target<'_>) -> String {
    let folder = replicas::folder(target.model, target.node, target.now);
    let dir = folder.ok().and_then(|it| it.dir.as_ref());
    let dir = dir.filter(|_| target.host.services.containers.broker.is_none());
    dir.map_or_else(
        || format!("quorum/{} in its data directory", target.node),
        ToString::to_string,
    )
}

/// The manual removal of a member from its queues. `rabbitmq-queues shrink` of 4.3 refuses one that is down.
pub(super) fn shrink_by_hand(target: Target<'_>) -> String {
    let (node, on) = (target.node, target.through_host());
    format!(
        "on {on}, run `rabbitmqctl eval 'rabbit_quorum_queue:shrink_all(list_to_atom(\"{node}\")).'`"
    )
}

/// The manual way to start a member that has the only replica of some queues.
pub(super) fn salvage(target: Target<'_>) -> Advice {
    let (node, host, dir) = (target.node, &target.host.name, place(target));
    if target.is_running() {
        return advice!(
            "nothing can replace that replica: on {host}, copy {dir} and restore the queue's \
             folder in it from a backup while the member is stopped. Only if there is none, \
             delete the queue and declare it again ({}, {})",
            Runbook::QueueDelete.named(),
            Runbook::QueueDeclare.named()
        );
    }
    let stop = target.host.services.ordering(&target.service(), "stop");
    let shrink = target.via.map_or_else(String::new, |_| {
        format!(
            "; {}, which keeps the only replicas",
            shrink_by_hand(target)
        )
    });
    let grow = target.via.map_or_else(Advice::default, |_| {
        advice!(
            " and {}",
            Runbook::QuorumGrow.on(node).run(&target.model.aim)
        )
    });
    advice!(
        "on {host}, run {stop} and copy {dir} to a safe place{shrink}. On {host}, move only \
         the damaged files out of that folder: the *.wal, unless the log names another. Then \
         {}{}. The messages that only the WAL has are missing afterwards, and stay in the \
         copy",
        Runbook::StartNode.on(node).run(&target.model.aim),
        grow
    )
}

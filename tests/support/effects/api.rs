//! The management API: policies and mirrors.

use crate::cluster::Cluster;
use rmqtop_commands::{ApiCall, Destination, MessageCall};
use rmqtop_model::QueueName;

/// A request to any member.
pub(super) fn take_effect(cluster: &mut Cluster, call: &ApiCall) {
    match call {
        ApiCall::SetPolicy { rule } => {
            cluster.policies.retain(|known| known.name != rule.name);
            cluster.policies.push(rule.clone());
        }
        ApiCall::ClearPolicy { name, .. } => cluster.policies.retain(|known| known.name != *name),
        ApiCall::PurgeQueue { queue, .. } => {
            let mut queues = cluster.queues.iter_mut();
            let named = queues.find(|known| known.name == queue.0.raw());
            named.unwrap().messages = 0;
        }
        ApiCall::DeleteQueue { queue, .. } => {
            cluster.queues.retain(|known| known.name != queue.0.raw());
        }
        ApiCall::CloseConnection { .. }
        | ApiCall::CloseUser { .. }
        | ApiCall::Import { .. }
        | ApiCall::Request(_) => {}
        ApiCall::SyncQueue { queue, .. } => {
            let name = queue.0.raw();
            cluster.lagging.retain(|lagging| lagging != name);
        }
    }
}

/// Moves messages from one queue to another.
pub(super) fn pass_on(cluster: &mut Cluster, call: &MessageCall) {
    let MessageCall::Move(call) = call else {
        return;
    };
    for queue in &mut cluster.queues {
        if queue.name == call.from.0.raw() {
            queue.messages -= call.count;
        } else if call.to == Destination::Queue(QueueName::new(&queue.name)) {
            queue.messages += call.count;
        }
    }
}

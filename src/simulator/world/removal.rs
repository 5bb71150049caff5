//! Owns purging and deleting queues, with the same responses as real brokers.

use super::{Kind, Queue, World};
use rmqtop_model::DeleteCondition;

/// The HTTP status of a refusal, and the broker's reason.
pub type Refused = (u16, String);

impl World {
    /// Removes the ready messages of a queue.
    ///
    /// # Errors
    ///
    /// If there is no such queue.
    pub fn purge_queue(&mut self, name: &str) -> Result<(), Refused> {
        let mut queues = self.queues.iter_mut();
        let queue = queues.find(|queue| queue.name.0.raw() == name);
        let queue = queue.ok_or_else(absent)?;
        queue.messages = queue.unacknowledged;
        Ok(())
    }

    /// Deletes a queue if every condition in `only` holds.
    ///
    /// # Errors
    ///
    /// If there is no such queue or a condition fails; quorum queues reject all conditions.
    pub fn delete_queue(&mut self, name: &str, only: &[DeleteCondition]) -> Result<(), Refused> {
        let mut queues = self.queues.iter();
        let at = queues.position(|queue| queue.name.0.raw() == name);
        let found = at.and_then(|at| Some((at, self.queues.get(at)?)));
        let (at, queue) = found.ok_or_else(absent)?;
        if let Some(condition) = only.iter().find(|it| !is_so(queue, **it)) {
            let words = match queue.kind {
                Kind::Quorum => format!(
                    "cannot delete queue '{name}' in vhost '/'. queue.delete operations with \
                     {condition} flag set are not supported by quorum queues"
                ),
                Kind::Classic if *condition == DeleteCondition::IfEmpty => {
                    format!("queue '{name}' in vhost '/' not empty")
                }
                Kind::Classic => format!("queue '{name}' in vhost '/' in use"),
            };
            return Err((400, words));
        }
        self.queues.remove(at);
        self.schedule_placement();
        Ok(())
    }
}

fn absent() -> Refused {
    (404, "Not Found".to_owned())
}

fn is_so(queue: &Queue, condition: DeleteCondition) -> bool {
    let holds = match condition {
        DeleteCondition::IfEmpty => queue.messages == 0,
        DeleteCondition::IfUnused => queue.consumers == 0,
    };
    queue.kind == Kind::Classic && holds
}

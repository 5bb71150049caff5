//! Owns the contents of peeked messages, since the simulated queues only count theirs. A given
//! message in a queue always has the same contents.

use super::{DEAD, Kind, MemberSet, Progress, Queue, Reply, World};
use rmqtop_commands::messages::replayed;
use rmqtop_commands::{Destination, MessageCall, MessageImport, MessageLook, MessageMove, Outlet};
use rmqtop_model::{Body, Death, Message, MessageDigest, QueueName, Shown, Unjudged};
use serde_json::json;

impl World {
    /// Carries out an AMQP operation.
    pub(super) fn handle(&mut self, call: &MessageCall) -> Progress {
        match call {
            MessageCall::Move(call) => self.move_messages(call),
            // The figures that the step has just checked do not lag here.
            MessageCall::Migrate(call) => self.migrate(call),
            MessageCall::Delete(call) => {
                Progress::Ended(match self.delete_queue(call.queue.0.raw(), &[]) {
                    Ok(()) => Reply::done(),
                    Err((_, reason)) => Reply::fails(1, reason),
                })
            }
            MessageCall::Look(_) | MessageCall::Tap(_) => Progress::Ended(Reply::done()),
            // It has been narrowed to the messages that it chooses.
            MessageCall::Scan(call) => {
                let MessageMove {
                    from, count, had, ..
                } = &call.taken;
                if call.outlet == Outlet::Broker {
                    return self.move_messages(&call.taken);
                }
                let queue = self.queues.iter_mut().find(|it| it.name == *from);
                if let Some(queue) = queue.filter(|_| call.outlet.removes()) {
                    queue.messages = queue.messages.saturating_sub(*count);
                }
                // Its own messages are all plain JSON.
                let summary = call.summary(*count, (*had, *had), &Unjudged::default());
                Progress::Ended(Reply::says(summary))
            }
            MessageCall::Import(MessageImport { taken, .. }) => {
                let queue = self.queues.iter_mut().find(|it| it.name == taken.from);
                Progress::Ended(queue.map_or_else(
                    || Reply::fails(1, "NOT_FOUND - no queue"),
                    |queue| {
                        queue.messages += taken.count;
                        Reply::says(taken.progress(taken.count))
                    },
                ))
            }
            MessageCall::Declare(call) => {
                self.declare_queue(
                    call.queue.0.raw(),
                    &json!({ "x-queue-type": call.queue_type }),
                );
                Progress::Ended(Reply::done())
            }
            MessageCall::Publish(call) => {
                for queue in self
                    .queues
                    .iter_mut()
                    .filter(|it| call.queues.contains(&it.name))
                {
                    queue.messages += 1;
                }
                Progress::Ended(Reply::says(
                    "the broker confirmed the message, and did not return it",
                ))
            }
        }
    }

    pub(crate) fn declare_queue(&mut self, name: &str, arguments: &serde_json::Value) {
        let is_classic = arguments
            .get("x-queue-type")
            .is_none_or(|it| it == "classic");
        let kind = if is_classic {
            Kind::Classic
        } else {
            Kind::Quorum
        };
        let mut queue = Queue::new(name, kind, 0, MemberSet::only(0));
        queue.consumers = 0;
        self.arguments.insert(queue.name.clone(), arguments.clone());
        self.queues.push(queue);
        self.set_queue_kinds(kind, |it| it.0.raw() == name);
    }

    /// The message with this number among those that are published to a queue.
    pub(crate) fn live_letter(&self, queue: &QueueName, number: u64) -> Option<Message> {
        let message = letter(self.queues.iter().find(|it| it.name == *queue)?, number)?;
        Some(Message {
            exchange: Shown::new("events"),
            redelivered: false,
            deaths: Vec::new(),
            ..message
        })
    }

    /// Moves ready messages to another queue.
    fn move_messages(&mut self, call: &MessageMove) -> Progress {
        let own;
        let to = match &call.to {
            Destination::Queue(to) => to,
            Destination::Elsewhere(_) => {
                return Progress::Ended(Reply::fails(1, "the demo has only one virtual host"));
            }
            Destination::Exchange | Destination::OwnQueue => {
                let Some(name) = died_in(call.from.0.raw()) else {
                    let words = format!(
                        "{} stay in {}; reason for the first: it was never dead-lettered",
                        call.count, call.from
                    );
                    return Progress::Ended(Reply::fails(1, words));
                };
                own = QueueName::new(&name);
                &own
            }
        };
        let place = |name: &QueueName| self.queues.iter().position(|queue| queue.name == *name);
        let (Some(from), Some(to)) = (place(&call.from), place(to)) else {
            return Progress::Ended(Reply::fails(1, "NOT_FOUND - no queue"));
        };
        let mut moved = 0;
        if let Some(queue) = self.queues.get_mut(from) {
            moved = call.count.min(queue.messages - queue.unacknowledged);
            queue.messages -= moved;
            queue.is_poisoned &= moved == 0;
        }
        if let Some(queue) = self.queues.get_mut(to) {
            queue.messages += moved;
        }
        let end = call.is_replay().then(|| replayed(moved, 0));
        Progress::Ended(Reply::says(call.progress(moved) + &end.unwrap_or_default()))
    }

    /// The next messages of a queue.
    pub fn letters(&self, call: &MessageLook) -> Vec<Message> {
        let mut queues = self.queues.iter();
        let queue = queues.find(|queue| queue.name == call.queue);
        let ready = queue.map_or(0, |queue| queue.messages - queue.unacknowledged);
        let letter = |number| letter(queue?, number);
        (1..=call.count.min(ready)).filter_map(letter).collect()
    }
}

/// The source queue of the dead-letter queue `name`.
fn died_in(name: &str) -> Option<String> {
    name.contains(DEAD).then(|| name.replacen(DEAD, "", 1))
}

/// One message of a queue.
fn letter(queue: &Queue, number: u64) -> Option<Message> {
    let name = queue.name.0.raw();
    let dead = died_in(name);
    let own = dead.as_deref().unwrap_or(name);
    let id = 4_000 + number * 7;
    let body = json!({ "id": id, "customer": 100 + number % 13, "total": 12 + number % 90 });
    let body = serde_json::to_vec(&body).ok()?;
    let death = Death {
        queue: Shown::new(own),
        reason: Shown::new(if number.is_multiple_of(4) {
            "expired"
        } else {
            "rejected"
        }),
        count: 1,
        exchange: Shown::new("amq.topic"),
        keys: vec![Shown::new(own)],
        at: None,
    };
    let (exchange, deaths) = match &dead {
        None => ("amq.topic", Vec::new()),
        Some(_) => ("", vec![death]),
    };
    Some(Message {
        number,
        digest: MessageDigest::of(name, &body),
        exchange: Shown::new(exchange),
        key: queue.name.0.clone(),
        redelivered: queue.kind == Kind::Quorum && number == 1,
        properties: vec![(Shown::new("content-type"), Shown::new("application/json"))],
        deaths,
        bytes: body.len() as u64,
        body: Body::of(&body, body.len()),
        ..Message::default()
    })
}

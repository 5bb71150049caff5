//! The parts of questions' statements that depend on how many things they name. Used by the table of questions.

use rmqtop_model::text::words::{and, count, some};
use rmqtop_model::{NodeName, QueueName, Shown};

pub(super) fn closed(names: &[Shown]) -> String {
    match names {
        [one] => format!("{one} is closed"),
        several => format!(
            "none of the {} is still open",
            count(several.len(), "connection")
        ),
    }
}

pub(super) fn except(queues: &[QueueName]) -> String {
    if queues.is_empty() {
        String::new()
    } else {
        format!(", except {}", some(queues))
    }
}

pub(super) fn still_running(members: &[NodeName]) -> String {
    if members.is_empty() {
        "no other member was running".to_owned()
    } else {
        format!("still running: {}", and(members))
    }
}

//! Owns the JSON of a step's questions. Its fields are a contract: a question about what HAProxy does
//! with a server lists its load balancer in `on`, like a question about all servers of a member.

use crate::conditions::question::Question;
use rmqtop_model::HostName;
use serde::{Serialize, Serializer};

#[derive(Serialize)]
struct QuestionJson<'a> {
    #[serde(flatten)]
    question: &'a Question,
    /// Repeats `row.on`, and is ignored on reading.
    #[serde(skip_serializing_if = "Option::is_none")]
    on: Option<[&'a HostName; 1]>,
}

/// Writes the questions as a list.
pub(super) fn questions<S: Serializer>(all: &[Question], to: S) -> Result<S::Ok, S::Error> {
    to.collect_seq(all.iter().map(|question| QuestionJson {
        question,
        on: balancer(question).map(|host| [host]),
    }))
}

/// The load balancer of a question about a single server.
#[expect(clippy::wildcard_enum_match_arm, reason = "only these have a `row`")]
fn balancer(question: &Question) -> Option<&HostName> {
    match question {
        Question::ServerUsed { row, .. }
        | Question::ServerSpared { row, .. }
        | Question::ServerDown { row, .. }
        | Question::ServerSet { row, .. }
        | Question::ServerIdle { row } => Some(&row.on),
        _ => None,
    }
}

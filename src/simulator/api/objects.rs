//! The simulated API's answer to a request that nothing else models: it keeps what was sent, and shows it at the same
//! path. That is enough for the proof of a new runbook; the rest of the simulation does not see these objects.

use super::{Answer, Request};
use crate::world::World;
use serde_json::{Value, json};

/// `None` unless a request has made or deleted the object at this path.
pub(super) fn read(world: &World, path: &str) -> Option<Answer> {
    let object = world.objects.get(path)?;
    Some(if object.is_null() {
        Answer::fault(404, "Object Not Found", "Not Found")
    } else {
        Answer::of(object)
    })
}

/// PUT makes an object, POST adds one to a list, and DELETE leaves null in its place.
pub(super) fn write(world: &mut World, request: Request<'_>) -> Answer {
    let body: Value = serde_json::from_str(request.body).unwrap_or_default();
    let object = world.objects.entry(request.path.to_owned()).or_default();
    match (request.method, object) {
        ("POST", Value::Array(list)) => list.push(body),
        ("POST", object) => *object = json!([body]),
        (_, object) => *object = body,
    }
    Answer::empty(204)
}

//! Owns the differences between an event and its text in the journals of earlier releases. An old text
//! is migrated as it is read; the file never changes, so its checksums and its copies stay valid.

use rmqtop_runbooks::{RunEvent, RunEventKind};
use serde_json::{Value, json};

/// The fields of a step that hold questions.
const CONDITIONS: [&str; 3] = ["before", "already", "after"];

/// Parses an event as any release wrote it.
pub(super) fn read(text: &str) -> serde_json::Result<RunEvent> {
    serde_json::from_str(text).or_else(|error| {
        let mut event: Value = serde_json::from_str(text)?;
        match steps(&mut event).and_then(|steps| name_spared_servers(steps)) {
            Some(()) => serde_json::from_value(event),
            None => Err(error),
        }
    })
}

/// The text of an event. It leaves out `change.haproxy.socket`: another machine may read the copies on the
/// hosts with a release that takes it for a second `via`, and would call the journal damaged.
pub(super) fn write(event: &RunEvent) -> serde_json::Result<String> {
    if !matches!(
        event.what,
        RunEventKind::Announced { .. } | RunEventKind::Amended(_)
    ) {
        return serde_json::to_string(event);
    }
    let mut event = serde_json::to_value(event)?;
    for step in steps(&mut event).into_iter().flatten() {
        if let Some(Value::Object(set)) = step.pointer_mut("/change/haproxy") {
            set.remove("socket");
        }
    }
    serde_json::to_string(&event)
}

/// The steps of the plan that an event announces.
fn steps(event: &mut Value) -> Option<&mut Vec<Value>> {
    event.pointer_mut("/what/plan/steps")?.as_array_mut()
}

/// Replaces each `balancers-spare` with a `server-spared` for each of its load balancers.
///
/// `balancers-spare` was only asked of a load balancer that had exactly one server for the member, and
/// the plan's command that drains the member there names that server. `None` if the plan has no such
/// command: the server is never guessed.
fn name_spared_servers(steps: &mut [Value]) -> Option<()> {
    let drains: Vec<Value> = steps.iter().filter_map(spared_by).collect();
    for step in steps {
        for field in CONDITIONS {
            let questions = step.get_mut(field)?.as_array_mut()?;
            for question in std::mem::take(questions) {
                if !is_balancers_spare(&question) {
                    questions.push(question);
                    continue;
                }
                for on in question.get("on")?.as_array()? {
                    let is_meant = |spared: &&Value| {
                        spared.get("node") == question.get("node")
                            && spared.pointer("/row/on") == Some(on)
                    };
                    questions.push(drains.iter().find(is_meant)?.clone());
                }
            }
        }
    }
    Some(())
}

/// The `server-spared` that proves a step which drains a server, and was proved by `balancers-spare`.
fn spared_by(step: &Value) -> Option<Value> {
    let set = step.pointer("/change/haproxy")?;
    let after = step.get("after")?.as_array()?;
    let proof = after.iter().find(|question| is_balancers_spare(question))?;
    let row = json!({
        "on": step.get("host")?,
        "backend": set.get("backend")?,
        "server": set.get("server")?,
    });
    Some(json!({ "probe": "server-spared", "node": proof.get("node")?, "row": row }))
}

fn is_balancers_spare(question: &Value) -> bool {
    question.get("probe").and_then(Value::as_str) == Some("balancers-spare")
}

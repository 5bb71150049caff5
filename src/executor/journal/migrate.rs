//! Reads the events of earlier releases. An old text is migrated as it is read; the file never changes, so its
//! checksums and its copies stay valid. A field that was only added or renamed has a serde default or alias instead.

use rmqtop_runbooks::RunEvent;
use serde_json::{Value, json};

/// The fields of a step that hold questions.
const CONDITIONS: [&str; 3] = ["before", "already", "after"];

/// Parses an event as any release wrote it.
pub(super) fn read(text: &str) -> serde_json::Result<RunEvent> {
    serde_json::from_str(text).or_else(|error| {
        let mut event: Value = serde_json::from_str(text)?;
        let Some(steps) = steps(&mut event) else {
            return Err(error);
        };
        drop_second_calls(steps);
        match name_spared_servers(steps) {
            Some(()) => serde_json::from_value(event),
            None => Err(error),
        }
    })
}

/// The steps of the plan that an event announces.
fn steps(event: &mut Value) -> Option<&mut Vec<Value>> {
    event.pointer_mut("/what/plan/steps")?.as_array_mut()
}

/// Some steps had the same call in an older form beside their request.
fn drop_second_calls(steps: &mut [Value]) {
    for step in steps {
        if let Some(Value::Object(call)) = step.pointer_mut("/change/api/call")
            && call.contains_key("request")
        {
            call.retain(|name, _| name == "request");
        }
    }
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

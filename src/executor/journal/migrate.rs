//! Brings the events of earlier releases into today's format. A text is migrated as it is read; the file never changes, so
//! its checksums and its copies stay valid. A field that was only added has a serde default instead.

use rmqtop_commands::{ApiCall, Request};
use rmqtop_model::{LimitOwner, NodeName, Shown, VhostName};
use serde::Deserialize;
use serde_json::{Value, json};

/// The fields of a step that hold questions.
const CONDITIONS: [&str; 3] = ["before", "already", "after"];

/// The runbooks that once took a single queue.
const OF_SEVERAL_QUEUES: [&str; 4] = ["queue-delete", "queue-move", "queue-purge", "queue-replay"];

/// What cannot be migrated stays as it is, and then fails to parse.
pub(super) fn to_current(mut event: Value) -> Value {
    for pointer in ["/what/plan/action", "/what/plan/undo"] {
        if let Some(action) = event.pointer_mut(pointer) {
            list_queues(action);
        }
    }
    if let Some(Value::Array(steps)) = event.pointer_mut("/what/plan/steps") {
        for step in steps.iter_mut() {
            rename_socket(step);
            if let Some(call) = step.pointer_mut("/change/api/call") {
                turn_into_request(call);
            }
        }
        let mut named = steps.clone();
        if name_spared_servers(&mut named).is_some() {
            *steps = named;
        }
    }
    event
}

fn list_queues(action: &mut Value) {
    let Value::Object(fields) = action else {
        return;
    };
    let runbook = fields.get("runbook").and_then(Value::as_str);
    if runbook.is_some_and(|name| OF_SEVERAL_QUEUES.contains(&name))
        && let Some(queue) = fields.remove("queue")
    {
        fields.insert("queues".to_owned(), json!([queue]));
    }
}

/// HAProxy once took commands only on its socket.
fn rename_socket(step: &mut Value) {
    for pointer in ["/change/haproxy", "/change/shut_sessions"] {
        if let Some(Value::Object(command)) = step.pointer_mut(pointer)
            && let Some(socket) = command.remove("socket")
        {
            command.insert("via".to_owned(), socket);
        }
    }
}

/// The calls that are plain requests today.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum FormerCall {
    StartVhost {
        vhost: VhostName,
        node: NodeName,
    },
    RestartShovel {
        vhost: VhostName,
        name: Shown,
    },
    RestartLink {
        vhost: VhostName,
        id: Shown,
        node: NodeName,
    },
    LimitConnections {
        owner: LimitOwner,
        limit: Option<u64>,
    },
    EnableFlag {
        flag: Shown,
    },
}

fn turn_into_request(call: &mut Value) {
    // Some steps had their former call beside the request.
    if let Some(request) = call.get("request") {
        *call = json!({ "request": request });
        return;
    }
    let request = match FormerCall::deserialize(&*call) {
        Ok(FormerCall::StartVhost { vhost, node }) => Request::start_vhost(&vhost, &node),
        Ok(FormerCall::RestartShovel { vhost, name }) => Request::restart_shovel(&vhost, &name),
        Ok(FormerCall::RestartLink { vhost, id, node }) => {
            Request::restart_link(&vhost, &id, &node)
        }
        Ok(FormerCall::LimitConnections { owner, limit }) => {
            Request::limit_connections(&owner, limit)
        }
        Ok(FormerCall::EnableFlag { flag }) => Request::enable_flag(&flag),
        Err(_) => return,
    };
    *call = json!(ApiCall::Request(request));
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

//! `vhost-start`: starts a virtual host on the members where it has stopped.

use crate::catalog::policy::{VHOST, changing};
use crate::prelude::*;
use crate::steps::request::{Expected, Proof, RequestStep};
use rmqtop_commands::Request;
use rmqtop_commands::broker::api::path;
use rmqtop_model::{LimitOwner, Resource};
use serde_json::json;

pub(crate) static START: RunbookSpec = RunbookSpec {
    name: "vhost-start",
    known_as: &["restart_vhost"],
    group: Group::Definitions,
    words: "start a virtual host where it has stopped",
    args: &[
        Arg {
            place: Place::Word,
            default: None,
            ask: Some(|asking| {
                let mut stopped = asking
                    .model
                    .vhosts_down
                    .values()
                    .filter_map(|it| it.last()?.first());
                Prompt::Text(stopped.next().map_or("/", |it| it.0.raw()).to_owned())
            }),
            ..VHOST
        },
        Arg {
            key: "on",
            value: "NODE",
            help: "only on this member",
            ..OPTION
        },
    ],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::VirtualHosts),
            Ask::Of(SourceKind::Limits),
        ],
        looks_into: |_| vec![Subject::Resources(Resource::Vhosts)],
        tags: &[ADMINISTRATOR],
        ..API_ONLY
    },
    ..USUAL
};

/// It recovers its queues from disk first.
const DEADLINE: Duration = Duration::from_secs(300);

fn step(target: Target<'_>, vhost: &VhostName, node: &NodeName) -> Step {
    let object = path(["vhosts", vhost.0.raw()]);
    RequestStep {
        id: format!("start {node}"),
        title: format!("start the vhost {vhost} on {node}"),
        deadline: DEADLINE,
        request: Request::start_vhost(vhost, node),
        proof: Proof {
            goal: format!("{vhost} runs on {node}"),
            path: object,
            expected: Expected::Present(
                [(format!("/cluster_state/{node}"), json!("running"))].into_map(),
            ),
        },
    }
    .at(target)
}

pub(crate) fn plan(
    target: Target<'_>,
    vhost: &VhostName,
    on: Option<&NodeName>,
) -> Result<Draft, Refusal> {
    let Target { model, now, .. } = target;
    let mut checks = changing(target, [vhost.0.raw()])?;
    model
        .connection_limit(&LimitOwner::Vhost(vhost.clone()), now)
        .map_err(|why| checks.refused(why))?;
    let mut nodes = model.nodes(now);
    nodes.retain(|it| it.state == NodeState::Running && on.is_none_or(|on| *on == it.name));
    if let Some(on) = on.filter(|_| nodes.is_empty()) {
        return checks.refuse(
            format!("{on} is not a running member"),
            aiming(model, "start it: its virtual hosts start with it"),
        );
    }
    let is_stopped = |it: &NodeView<'_>| {
        Question::vhost_runs(vhost, &it.name)
            .evaluate(model, now)
            .verdict
            == Verdict::Failed
    };
    if nodes.iter().any(is_stopped) {
        nodes.retain(is_stopped);
    }
    let steps = nodes.iter().map(|node| step(target, vhost, &node.name));
    let effect = Effect::change(format!(
        "where {vhost} is stopped, its queues are recovered from disk and its clients can connect again"
    )).leading();
    checks.plan(target, vec![effect], steps.collect())
}

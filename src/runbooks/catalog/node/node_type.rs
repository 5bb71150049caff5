//! `node-type`: a disc member becomes a RAM member, or the other way round. The broker resets the member and joins it
//! again, so anything that only it had is lost. Mnesia only, until 4.2.

use super::{leave, replication};
use crate::effects::blast;
use crate::prelude::*;
use crate::spec::lacks_ram;
use crate::steps::rotation;

pub(crate) static NODE_TYPE: RunbookSpec = RunbookSpec {
    name: "node-type",
    known_as: &["change_cluster_node_type"],
    group: Group::Membership,
    words: "make a member a disc or a RAM member",
    details: "It is reset and joins again; data held only there is lost. RAM members exist on \
        Mnesia, until 4.2.",
    args: &[
        NODE,
        Arg {
            key: "kind",
            place: Place::Word,
            takes: Takes::OneOf(&[("disc", "Metadata on disc"), ("ram", "Metadata in memory")]),
            value: "KIND",
            label: "becomes",
            help: "it is reset and joins again; data held only there is lost",
            ask: Some(ask_for_type),
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    begins: &[NodeState::Running, NodeState::AppStopped],
    forbids: lacks_ram,
    takes_down: Down::Current,
    takes_out: true,
    requires: Requirements {
        asks: &[Ask::Queues, Ask::ClosedApi, Ask::Mirrors],
        optional_tag: Some((ADMINISTRATOR, "to synchronise mirrors")),
        ..on_hosts(&[Tool::Ctl, Tool::Queues])
    },
    ..USUAL
};

/// Preselects the type that the node does not have.
fn ask_for_type(asking: &Asking<'_>) -> Prompt {
    let node = asking.node.map(|node| asking.model.node(node, asking.now));
    let kinds = [NodeType::Disc, NodeType::Ram].map(|kind| kind.to_string());
    let choices = kinds.iter().map(|kind| Choice::new(kind, kind)).collect();
    match node.and_then(|node| node.node_type) {
        Some(NodeType::Disc) => Prompt::pick(choices).beginning_at("ram"),
        Some(NodeType::Ram) | None => Prompt::pick(choices),
    }
}

const DEADLINE: Duration = Duration::from_secs(120);

pub(crate) fn plan(target: Target<'_>, kind: NodeType) -> Result<Draft, Refusal> {
    let node = target.node;
    let mut checks = Checks::new(target.action);
    if let Some(reason) = target.model.capability(target.now).lacks_ram() {
        let instead = "nothing needs to be done: every member is a disc member";
        return checks.refuse(reason, instead);
    }
    let has_that_type = target.model.node(node, target.now).node_type == Some(kind);
    let shrink = shrink(target);
    if has_that_type {
        checks.of_nothing(target, "it already has that type");
    } else {
        checks.of_removal(target);
        let replicas = if shrink.is_empty() {
            &UNREPLICATED
        } else {
            &REPLICAS
        };
        checks.make(replicas, target);
        checks.of_balancers(target);
    }
    checks.require(target, Target::is_up, "and its Erlang VM must be running")?;
    let proof = Question::type_is(node, kind);
    let title = format!("make {node} a {kind} member");
    let change = target
        .step("change-type", title, DEADLINE)
        .ctl(node, CtlVerb::ChangeClusterNodeType { kind })
        .only_if([
            target.seen(NodeState::AppStopped),
            target.others_unchanged(),
        ])
        .proved_by([proof.clone()]);
    let start = target.start_app().and_until([proof]);
    let steps = vec![change, start];
    if has_that_type {
        return checks.plan(target, Vec::new(), rotation::started(target, steps));
    }
    let mut steps = [
        shrink,
        rotation::restarted(target, target.stop_app(), steps),
    ]
    .concat();
    let fate = format!("{node} is reset, and joins again as a {kind} member");
    let mut effects = blast::of_removal(target, fate);
    effects.extend(blast::on_the_servers(target, "it serves again"));
    replication::restore(target, &mut steps, &mut effects);
    let plan = checks.plan(target, effects, steps)?;
    Ok(plan.copying(target.kept()))
}

/// Takes the member's replicas away before the reset, if it runs and each has another copy.
fn shrink(target: Target<'_>) -> Vec<Step> {
    let mut queues = replication::raft_queues(target.model.queue_rows(target.now).0);
    if !target.is_running()
        || queues.any(|row| row.members.iter().all(|member| member == target.node))
    {
        return Vec::new();
    }
    leave::shrink(target)
}

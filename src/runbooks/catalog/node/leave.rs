//! `leave` and `forget`: a member leaves by itself, or another member removes it.

use super::replication;
use crate::arguments::consent::{self, Consent};
use crate::catalog::replicas::quorum::{may_have_streams, shrink_off, shrink_streams};
use crate::conditions::judge::queues::is_classic;
use crate::conditions::judge::replicas::strengthen;
use crate::conditions::judge::survival;
use crate::effects::blast;
use crate::prelude::*;
use crate::spec::{is_forgotten, is_no_member};
use crate::steps::rotation::{Servers, file};
use rmqtop_commands::Forgotten;
use rmqtop_forecast::outage::impact;
use rmqtop_model::{Feature, MetadataStore};

pub(crate) static LEAVE: RunbookSpec = RunbookSpec {
    name: "leave",
    known_as: &["reset"],
    group: Group::Membership,
    words: "turn a member into a blank standalone node",
    details: "HAProxy, if it accepts commands, sends it no clients until it has joined again.",
    begins: &[NodeState::Running, NodeState::AppStopped],
    forbids: is_no_member,
    takes_down: Down::Current,
    takes_out: true,
    args: &[NODE, ACCEPT_SIDE_EFFECTS],
    requires: Requirements {
        asks: &[
            Ask::Queues,
            Ask::ClosedApi,
            Ask::Of(SourceKind::ConfigFiles),
            Ask::TakenOut,
        ],
        // For the way back after an interruption.
        optional_tag: Some((ADMINISTRATOR, "to synchronise mirrors")),
        ..on_hosts(&[Tool::Ctl, Tool::Queues])
    },
    ..USUAL
};

pub(crate) static FORGET: RunbookSpec = RunbookSpec {
    name: "forget",
    known_as: &["forget_cluster_node"],
    group: Group::Membership,
    words: "remove a member, through another member",
    details: "A reachable member is stopped first; an unreachable one must be confirmed down. \
        HAProxy, if it accepts commands, sends it no clients until it has joined again.",
    args: &[
        NODE,
        Arg {
            key: "via",
            label: "through",
            help: "the member to run the command on; by default any running one",
            ask: Some(|_| Prompt::Settled),
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    forbids: is_forgotten,
    takes_down: Down::Current,
    takes_out: true,
    requires: Requirements {
        asks: &[
            Ask::Queues,
            Ask::ClosedApi,
            Ask::Of(SourceKind::ConfigFiles),
            Ask::TakenOut,
        ],
        // For the way back after an interruption.
        optional_tag: Some((ADMINISTRATOR, "to synchronise mirrors")),
        ..on_hosts(&[Tool::Ctl, Tool::Queues])
    },
    ..USUAL
};

/// A reset deletes the files of every queue, one by one.
const RESET_DEADLINE: Duration = Duration::from_secs(300);
const FORGET_DEADLINE: Duration = Duration::from_secs(180);

pub(crate) fn leave(target: Target<'_>) -> Result<Draft, Refusal> {
    let node = target.node;
    let mut checks = Checks::new(target.action);
    checks.refuse_blank(target)?;
    check_leave(target, &mut checks)?;
    let title = format!("reset {node}: it leaves the cluster, and its data is deleted");
    let reset = target
        .step("reset", title, RESET_DEADLINE)
        .ctl(node, CtlVerb::Reset)
        .only_if([
            target.seen(NodeState::AppStopped),
            target.others_unchanged(),
        ])
        .proved_by([target.not_member()]);
    let alone = Question::alone(node);
    let mut steps = Vec::new();
    if target.is_listed() {
        steps.extend(shrink(target));
        if target.is_running() {
            steps.push(target.stop_app());
        }
    }
    steps.push(reset);
    if target.is_listed() {
        steps.extend(forget_queues(target));
        steps.extend(shrink_again(target));
    }
    steps.push(target.start_app().proved_by([alone]));
    let fate = format!("{node} leaves, and becomes a blank cluster of its own");
    plan_departure(target, checks, fate, steps)
}

/// Mnesia deletes the classic queues of a member that resets itself; Khepri does not.
pub(crate) fn forget_queues(target: Target<'_>) -> Option<Step> {
    let Target {
        model, node, now, ..
    } = target;
    let is_needed = model.capability(now).store == Some(MetadataStore::Khepri)
        && model.queue_rows(now).0.iter().any(is_classic);
    if !is_needed {
        return None;
    }
    let former = Forgotten { gone: node.clone() };
    let title = format!(
        "delete the queues that {node} left behind, so that clients can declare them again"
    );
    let step = Step::new(
        "forget-queues",
        title,
        target.through_host(),
        FORGET_DEADLINE,
    )
    .ctl(target.through(), CtlVerb::ForgetQueues(former.clone()))
    .only_if([target.not_member()])
    .proved_by([Question::queues_forgotten(former)]);
    Some(step)
}

/// The plan for a member that leaves permanently; its servers are taken out of the load balancers
/// first.
fn plan_departure(
    target: Target<'_>,
    mut checks: Checks<'_>,
    fate: String,
    steps: Vec<Step>,
) -> Result<Draft, Refusal> {
    let servers = Servers::of(target);
    let (files, risks) = file::out(target.into(), std::slice::from_ref(target.node));
    let mut before = vec![target.others_unchanged()];
    let mut effects = Vec::new();
    if target.is_listed() {
        effects = [
            blast::of_removal(target, fate),
            servers.words(target.node),
            risks,
        ]
        .concat();
        if target.is_running() && !target.is_blank() {
            before = target.may_go();
        }
    }
    let steps = [servers.take_out(target, &before), steps, files].concat();
    let plan = checks.plan(target, effects, steps)?;
    let closing = replication::left_behind(target);
    Ok(plan.closing(closing).copying(target.kept()))
}

fn check_leave(target: Target<'_>, checks: &mut Checks<'_>) -> Result<(), Refusal> {
    let node = target.node;
    let via = target.through();
    if target.is_listed() {
        checks.of_removal(target);
        checks.make(&REPLICAS, target);
        keep_streams(target, checks)?;
    } else if target.is_forgotten() {
        return checks.refuse(
            format!(
                "{via} has forgotten {node}, but {node} does not know that: reset would not find \
                its cluster"
            ),
            advice!(
                "{}, or {} to make it a blank standalone node",
                Runbook::Rejoin.on(node),
                Runbook::Wipe.on(node)
            ),
        );
    } else {
        checks.of_nothing(target, "it is not a member any more");
    }
    if !target.is_up() {
        return checks.refuse(
            target.state_reason("and only a node whose Erlang VM is up can leave"),
            advice!(
                "{}, or, if it is gone for good, {}",
                Runbook::StartNode.on(node),
                Runbook::Forget.on(node)
            ),
        );
    }
    // Replicas are removed before a member is reset, because afterwards they would stay for good;
    // and later releases refuse to remove those of a member whose app is not running
    // (`node_not_running`, seen on 4.3.6).
    let version = target.model.capability(target.now).version;
    let refuses = version.is_none_or(|version| version.has(Feature::ShrinkNeedsRunning));
    let has_replicas = || {
        !impact::removal_impact(target.model, node, target.now)
            .quorum
            .is_empty()
    };
    if refuses && target.is_listed() && !target.is_running() && has_replicas() {
        return checks.refuse(
            format!(
                "{node} has replicas of quorum queues, which cannot be removed while its app is \
                stopped"
            ),
            advice!(
                "{}, which removes them; or {}, then leave",
                Runbook::Forget.on(node),
                Runbook::StartApp.on(node)
            ),
        );
    }
    Ok(())
}

/// Refuses if the member has the only replica of a stream.
pub(crate) fn keep_streams(target: Target<'_>, checks: &mut Checks<'_>) -> Result<(), Refusal> {
    let Target {
        model, node, now, ..
    } = target;
    let mut impact = impact::removal_impact(model, node, now);
    impact
        .streams
        .retain(|stream| impact.deleted.contains(stream));
    if impact.streams.is_empty() {
        return Ok(());
    }
    let instead = if target.is_running() {
        strengthen(model, node, now)
    } else {
        advice!(
            "give them another one: {}",
            Runbook::QuorumGrow.on(target.through())
        )
    };
    let streams = some(&impact.streams);
    checks.refuse(
        format!("wiping {node} would destroy the only replica of these streams: {streams}"),
        instead,
    )
}

pub(crate) fn forget(target: Target<'_>, consent: Consent) -> Result<Draft, Refusal> {
    let mut checks = Checks::new(target.action);
    let steps = if target.is_blank() {
        // It takes no part in any quorum, but the others only forget a node that is down.
        let stopped = Target {
            state: NodeState::Down,
            ..target
        };
        checks.of_removal(stopped);
        checks.make(&REPLICAS, stopped);
        [vec![target.stop_node_outside()], removal_steps(stopped)].concat()
    } else if target.is_listed() {
        checks.of_removal(target);
        checks.make_all([&DEATH, &REPLICAS], target);
        removal_steps(target)
    } else {
        checks.of_nothing(target, "it is not a member any more");
        // Whoever forgot it may have left its replicas listed.
        [vec![forget_step(target)], shrink(target)].concat()
    };
    // The checks of its stop refuse that for a running member.
    if target.is_listed() && (target.is_blank() || !target.is_running()) {
        weigh_streams(target, &mut checks, consent);
    }
    let fate = format!(
        "{} will no longer be a member, but will not know it: its app cannot start until you rejoin or \
        reset it",
        target.node
    );
    plan_departure(target, checks, fate, steps)
}

/// Refuses, unless the loss is accepted, if a stream has its only replica on the member that is forgotten.
pub(super) fn weigh_streams(target: Target<'_>, checks: &mut Checks<'_>, consent: Consent) {
    let node = target.node;
    let via = target.through();
    let rows = target.model.queue_rows(target.now).0.iter();
    let doomed = rows.filter(|row| {
        row.queue_type == Some(QueueType::Stream) && row.members == std::slice::from_ref(node)
    });
    if let Some(names) = survival::named(doomed) {
        let answer = no(format!(
            "{node} has the only replica of these streams: {names}"
        ));
        let instead = advice!(
            "if {node} still has its data, start it, and give them another one: {}",
            Runbook::QuorumGrow.on(via)
        );
        consent::weigh(checks, &STREAMS_KEPT, answer.instead(instead), consent);
    }
}

fn forget_step(target: Target<'_>) -> Step {
    let node = target.node;
    let via = target.through();
    // A running member is stopped by the previous step.
    let away = if target.is_up() {
        NodeState::AppStopped
    } else {
        target.state
    };
    let title = format!("remove {node} from the cluster, through {via}");
    let gone = node.clone();
    let version = target.model.capability(target.now).version;
    let deletes_streams = version.is_some_and(|version| version.has(Feature::ForgetDeletesStreams));
    let verb = if deletes_streams && may_have_streams(target) {
        CtlVerb::ForgetSparingStreams(Forgotten { gone })
    } else {
        CtlVerb::ForgetClusterNode { gone }
    };
    Step::new("forget", title, target.through_host(), FORGET_DEADLINE)
        .ctl(via, verb)
        .only_if([target.seen(away), target.others_unchanged()])
        .proved_by([target.not_member()])
}

/// The steps that remove a member from the outside. A stopped one is forgotten before its replicas
/// are removed: 4.3 refuses to shrink it (`node_not_running`, seen on 4.3.6), and removes them
/// together with the member.
pub(crate) fn removal_steps(target: Target<'_>) -> Vec<Step> {
    let shrink = shrink(target);
    let forget = forget_step(target);
    if target.is_running() {
        let stop = target.stop_app();
        [shrink, vec![stop, forget], shrink_again(target)].concat()
    } else {
        std::iter::once(forget).chain(shrink).collect()
    }
}

/// Shrink quorum queues first: until 4.2.5 a forgotten member's replicas stay in their clusters for
/// a while, and a reset member's stay forever. Before 3.13 those of streams always stay.
pub(crate) fn shrink(target: Target<'_>) -> Vec<Step> {
    let impact = impact::removal_impact(target.model, target.node, target.now);
    let mut steps = Vec::new();
    if !impact.quorum.is_empty() {
        steps.push(shrink_off(target, target.node));
    }
    // The API lists a stream's new replicas late. The step asks the broker, and is skipped if there are none.
    if target.model.has_streams() {
        steps.push(shrink_streams(target));
    }
    steps
}

/// Queues that are declared during the run get a replica on the member until it has gone, so `shrink` is repeated after
/// that. These steps send nothing if there are none.
fn shrink_again(target: Target<'_>) -> Vec<Step> {
    let Target {
        model, node, now, ..
    } = target;
    let mut steps = Vec::new();
    if model.all_queues(now).is_ok() {
        // `rabbitmq-queues shrink` refuses a node that is no member (exit 69, seen on 4.3.6).
        let lost = vec![node.clone()];
        steps.push(shrink_off(target, node).ctl(target.through(), CtlVerb::DropReplicas { lost }));
    }
    if model.has_streams() {
        steps.push(shrink_streams(target));
    }
    for step in &mut steps {
        step.id.push_str("-again");
        step.title.insert_str(0, "for queues declared meanwhile, ");
    }
    steps
}

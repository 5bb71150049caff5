//! Owns `quorum-grow`, `quorum-shrink` and `rebalance`: the placement of the replicas and leaders
//! of replicated queues.

use crate::conditions::judge::queues::is_mirrored;
use crate::prelude::*;
use rmqtop_commands::{Growth, QueuesVerb};
use rmqtop_forecast::outage::impact;
use rmqtop_model::Feature;

pub(crate) static GROW: RunbookSpec = RunbookSpec {
    name: "quorum-grow",
    known_as: &["rabbitmq-queues grow"],
    group: Group::Replicas,
    words: "add quorum queue and stream replicas to a member",
    details: "Every quorum queue and stream gets a replica there. It also restores the member's place in the stream coordinator.",
    harm: |_| Harm::None,
    begins: &[NodeState::Running],
    requires: Requirements {
        asks: &[Ask::Queues, Ask::Of(SourceKind::Streams)],
        ..on_hosts(&[Tool::Ctl, Tool::Queues])
    },
    ..USUAL
};

pub(crate) static SHRINK: RunbookSpec = RunbookSpec {
    name: "quorum-shrink",
    known_as: &["rabbitmq-queues shrink"],
    group: Group::Replicas,
    words: "remove all quorum queue replicas from a member",
    harm: |_| Harm::Disruption,
    requires: Requirements {
        asks: &[Ask::Queues],
        ..on_hosts(&[Tool::Ctl, Tool::Queues])
    },
    ..USUAL
};

pub(crate) static REBALANCE: RunbookSpec = RunbookSpec {
    name: "rebalance",
    known_as: &["rabbitmq-queues rebalance"],
    words: "spread the leaders of replicated queues",
    details: "Where queues are mirrored, it moves only the leaders of quorum queues.",
    args: &[ACCEPT_SIDE_EFFECTS],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: Requirements {
        asks: &[Ask::Queues],
        ..on_hosts(&[Tool::Queues])
    },
    ..USUAL
};

/// Copying the data of a queue to a new replica takes time.
const GROW_DEADLINE: Duration = Duration::from_secs(600);
const SHRINK_DEADLINE: Duration = Duration::from_secs(300);
const REBALANCE_DEADLINE: Duration = Duration::from_secs(300);

pub(crate) fn grow(target: Target<'_>) -> Result<Draft, Refusal> {
    let node = target.node;
    let mut checks = placing(target);
    checks.require(
        target,
        Target::is_running,
        "and only a running member can get replicas",
    )?;
    if target.is_outside() {
        return checks.refuse(
            format!("{node} is not a member of the cluster"),
            advice!("join it first: {}", Runbook::Join.on(node)),
        );
    }
    let mut blast = vec![Effect::change(format!(
        "the leaders copy their queues to {node} while they serve; an even number of replicas is \
         no safer than one replica fewer"
    )).leading()];
    let title = format!("give every quorum queue a replica on {node}");
    let step = Step::new("grow", title, target.through_host(), GROW_DEADLINE)
        .queues(target.through(), QueuesVerb::Grow { onto: node.clone() })
        .only_if([target.seen(NodeState::Running)])
        .proved_by([Question::all_replicas(node)]);
    let report = target.model.streams_of(target.through(), target.now);
    let has_streams = match report {
        Ok(report) => !report.streams.is_empty() || !report.coordinating.is_empty(),
        Err(_unknown) => may_have_streams(target),
    };
    let streams = has_streams.then(|| grow_streams(target, Growth::All, &mut blast));
    checks.plan(
        target,
        blast,
        std::iter::once(step).chain(streams).collect(),
    )
}

/// Whether the cluster has a stream, or may have one among the queues that are not listed.
pub(crate) fn may_have_streams(Target { model, now, .. }: Target<'_>) -> bool {
    let version = model.capability(now).version;
    model.has_streams()
        || model.all_queues(now).is_err() && version.is_some_and(|it| it.has(Feature::Streams))
}

pub(crate) fn grow_streams(target: Target<'_>, which: Growth, blast: &mut Vec<Effect>) -> Step {
    let (node, by) = (target.node, target.through());
    let version = target.model.capability(target.now).version;
    if version.is_some_and(|it| !it.has(Feature::ForcedQuorum)) {
        blast.push(
            Effect::background("if removed members keep the stream coordinator from a majority, it is forced to go on without them"),
        );
    }
    let title = format!("add {node} to the stream coordinator, and give it stream replicas");
    Step::new("grow-streams", title, target.through_host(), GROW_DEADLINE)
        .ctl(
            by,
            CtlVerb::GrowStreams {
                onto: node.clone(),
                which,
            },
        )
        .only_if([Question::peers_see(node, NodeState::Running)])
        .proved_by(streams_proof(target, Some(which)))
}

/// Without `grown`, that the streams have left the member.
fn streams_proof(target: Target<'_>, grown: Option<Growth>) -> Vec<Question> {
    let (node, by) = (target.node, target.through());
    let mut proof = vec![match grown {
        Some(which) => Question::streams_grown(node, which, by),
        None => Question::streams_shrunk(node, by),
    }];
    let version = target.model.capability(target.now).version;
    if version.is_none_or(|version| version.has(Feature::PromptStreamReplicas)) {
        proof.push(Question::streams_listed(node, grown));
    }
    proof
}

pub(crate) fn grow_even(target: Target<'_>) -> Step {
    let node = target.node;
    let title = format!("give {node} the replicas that quorum queues are missing");
    Step::new("grow", title, target.through_host(), GROW_DEADLINE)
        .queues(
            target.through(),
            QueuesVerb::GrowEven { onto: node.clone() },
        )
        .only_if([Question::peers_see(node, NodeState::Running)])
        .proved_by([Question::replicas_restored(node)])
}

pub(crate) fn shrink_streams(target: Target<'_>) -> Step {
    let (node, by) = (target.node, target.through());
    let title = format!("remove the replicas of streams from {node}");
    Step::new(
        "shrink-streams",
        title,
        target.through_host(),
        SHRINK_DEADLINE,
    )
    .ctl(by, CtlVerb::ShrinkStreams { off: node.clone() })
    .only_if([target.others_unchanged()])
    .proved_by(streams_proof(target, None))
}

pub(crate) fn shrink(target: Target<'_>) -> Result<Draft, Refusal> {
    let node = target.node;
    let mut checks = placing(target);
    checks.make(&REPLICAS, target);
    let count = impact::removal_impact(target.model, node, target.now)
        .quorum
        .len();
    let loses = Effect::change(format!(
        "quorum queues that lose their replica on {node}: {count}"
    ))
    .leading();
    let blast = Vec::from_iter((count > 0).then_some(loses));
    checks.plan(target, blast, vec![shrink_off(target, node)])
}

/// Removes the replicas from `off`, which need not be declared, through the target or its `via`.
pub(crate) fn shrink_off(target: Target<'_>, off: &NodeName) -> Step {
    let title = format!("remove all quorum queue replicas from {off}");
    Step::new("shrink", title, target.through_host(), SHRINK_DEADLINE)
        .queues(target.through(), QueuesVerb::Shrink { off: off.clone() })
        .only_if([target.others_unchanged()])
        .proved_by([Question::no_replicas(off)])
}

/// The target is the member that runs the command.
pub(crate) fn rebalance(target: Target<'_>) -> Result<Draft, Refusal> {
    let blast = vec![Effect::interruption(
        "queues whose leader moves do not answer during the election",
    )];
    placing(target).plan(target, blast, vec![rebalance_step(target)])
}

/// Runs on the target. To move the leader of a mirrored queue, the broker drops its mirrors, and the new
/// ones are empty; so those leaders stay.
pub(crate) fn rebalance_step(target: Target<'_>) -> Step {
    let Target { model, now, .. } = target;
    let has_mirrors = model
        .all_queues(now)
        .map_or(true, |page| page.rows.iter().any(is_mirrored));
    let (queues, verb, proof) =
        if has_mirrors && model.capability(now).has_mirroring() != Some(false) {
            (
                "quorum",
                QueuesVerb::RebalanceQuorum,
                Question::QuorumLeadersSpread,
            )
        } else {
            ("replicated", QueuesVerb::Rebalance, Question::LeadersSpread)
        };
    let title = format!("spread the leaders of {queues} queues over the members");
    target
        .step("rebalance", title, REBALANCE_DEADLINE)
        .queues(target.node, verb)
        .only_if([target.seen(NodeState::Running)])
        .proved_by([proof])
}

fn placing(target: Target<'_>) -> Checks<'_> {
    let mut checks = Checks::of_change(target);
    checks.make_all([&COMPANY, &NOTHING_ELSE], target);
    checks
}

//! Owns `quorum-grow`, `quorum-shrink` and `rebalance`: the placement of the replicas and leaders
//! of replicated queues.

use crate::invocation::QueuesVerb;
use crate::runbook::prelude::*;

pub(in crate::runbook) static GROW: RunbookSpec = RunbookSpec {
    name: "quorum-grow",
    known_as: &["rabbitmq-queues grow"],
    group: Group::Replicas,
    words: "give every quorum queue a replica on a member",
    tier: |_| Tier::Change,
    begins: &[NodeState::Running],
    ..USUAL
};

pub(in crate::runbook) static SHRINK: RunbookSpec = RunbookSpec {
    name: "quorum-shrink",
    known_as: &["rabbitmq-queues shrink"],
    group: Group::Replicas,
    words: "remove all quorum queue replicas from a member",
    tier: |_| Tier::Disrupt,
    asks: &[Ask::Queues],
    ..USUAL
};

pub(in crate::runbook) static REBALANCE: RunbookSpec = RunbookSpec {
    name: "rebalance",
    known_as: &["rabbitmq-queues rebalance"],
    words: "spread the leaders of replicated queues",
    args: &[],
    tier: |_| Tier::Change,
    forbids: no_member_runs,
    ..USUAL
};

/// Copying the data of a queue to a new replica takes time.
const GROW_DEADLINE: Duration = Duration::from_secs(600);
const SHRINK_DEADLINE: Duration = Duration::from_secs(300);
const REBALANCE_DEADLINE: Duration = Duration::from_secs(300);

pub(in crate::runbook) fn grow(target: Target<'_>) -> Result<Plan, Refusal> {
    let node = target.node;
    let mut checks = placing(target);
    checks.require(
        target,
        Target::is_running,
        "and only a running member can get replicas",
    )?;
    let blast = vec![format!(
        "the leaders copy their queues to {node} while they serve; an even number of replicas is \
         no safer than one replica fewer"
    )];
    let title = format!("give every quorum queue a replica on {node}");
    let step = Step::new("grow", title, target.through_host(), GROW_DEADLINE)
        .queues(target.through(), QueuesVerb::Grow { onto: node.clone() })
        .only_if([target.seen(NodeState::Running)])
        .proved_by([Question::all_replicas(node)]);
    checks.plan(target, blast, vec![step])
}

pub(in crate::runbook) fn shrink(target: Target<'_>) -> Result<Plan, Refusal> {
    let node = target.node;
    let mut checks = placing(target);
    checks.make(&REPLICAS, target);
    let count = target.model.removal_impact(node, target.now).quorum.len();
    let loses = format!("quorum queues that lose their replica on {node}: {count}");
    let blast = Vec::from_iter((count > 0).then_some(loses));
    checks.plan(target, blast, vec![shrink_off(target, node)])
}

/// Removes the replicas from `off`, which need not be declared, through the target or its `via`.
pub(in crate::runbook) fn shrink_off(target: Target<'_>, off: &NodeName) -> Step {
    let title = format!("remove all quorum queue replicas from {off}");
    Step::new("shrink", title, target.through_host(), SHRINK_DEADLINE)
        .queues(target.through(), QueuesVerb::Shrink { off: off.clone() })
        .only_if([target.others_unchanged()])
        .proved_by([Question::no_replicas(off)])
}

/// The target is the member that runs the command.
pub(in crate::runbook) fn rebalance(target: Target<'_>) -> Result<Plan, Refusal> {
    let blast = vec!["queues whose leader moves do not answer during the election".to_owned()];
    placing(target).plan(target, blast, vec![rebalance_step(target)])
}

/// Runs on the target.
pub(in crate::runbook) fn rebalance_step(target: Target<'_>) -> Step {
    let title = "spread the leaders of replicated queues over the members".to_owned();
    target
        .step("rebalance", title, REBALANCE_DEADLINE)
        .queues(target.node, QueuesVerb::Rebalance)
        .only_if([target.seen(NodeState::Running)])
        .proved_by([Question::LeadersSpread])
}

fn placing(target: Target<'_>) -> Checks<'_> {
    let mut checks = Checks::of_change(target);
    checks.make_all([&COMPANY, &NOTHING_ELSE], target);
    checks
}

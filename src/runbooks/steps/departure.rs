//! Completes a plan that resets or removes a node, so that the node ends up in no Raft group. The broker leaves it its
//! vote in the stream coordinator, and a blank node that wins an election there evicts the members. A resumed run gets
//! the same step, and those for the queues that were declared in the meantime.

use crate::catalog::{forget_queues, shrink};
use crate::conditions::contained;
use crate::conditions::judge::streams::Voter;
use crate::prelude::*;
use rmqtop_commands::{Forgotten, QueuesVerb};
use rmqtop_model::StreamReport;
use std::mem::discriminant;

const DEADLINE: Duration = Duration::from_secs(180);

/// The index of the first step that discards the data of the plan's node, or its place in the cluster.
pub(crate) fn place(plan: &Plan) -> Option<usize> {
    let node = plan.action.node()?;
    if plan.action.spec().group != Group::Membership {
        return None;
    }
    plan.steps.iter().position(|step| {
        step.erases() == Some(node) || matches!(step.change, Some(Change::SetAside { .. }))
    })
}

/// The plan's node, with the member that its steps go through.
pub(crate) fn target<'a>(plan: &'a Plan, model: &'a Model, now: Moment) -> Option<Target<'a>> {
    let action = &plan.action;
    let asked = Asked { action, model, now };
    let node = action.node()?;
    // A host that the plan uses already is locked, and keeps a copy of the journal.
    let hosts = plan.steps.iter().filter(|step| step.change.is_some());
    let used = hosts.filter_map(|step| model.inventory.host(&step.host)?.node.as_ref());
    used.map(Some)
        .chain([None])
        .find_map(|via| asked.through(node, via).ok())
}

/// Adds the removal of the node's votes, unless the plan has it. No step before `floor` changes its place.
pub fn remove_votes(plan: &mut Plan, floor: usize, model: &Model, now: Moment) {
    let (Some(place), Some(target)) = (place(plan), target(plan, model, now)) else {
        return;
    };
    let step = vote_removal(target, plan.steps.get(place));
    let is_planned = plan.steps.iter().any(Step::removes_votes);
    // A plan that finds nothing to do leaves a member its vote.
    let is_idle = |step: &Step| step.is_already_so(model, now);
    let stays = target.is_listed() && plan.steps.iter().take(place + 1).all(is_idle);
    let is_back = plan.steps.iter().take(floor).any(Step::joins);
    // A node that only joins is welcome to any vote that it has kept.
    let only_joins = matches!(
        plan.steps.get(place).and_then(|step| step.change.as_ref()),
        Some(Change::Ctl {
            verb: CtlVerb::JoinCluster { .. },
            ..
        })
    );
    if !is_planned && !stays && !is_back && !only_joins {
        insert(plan, place.max(floor), step, model);
    }
}

/// Adds the steps for the replicas and queues that the node has got since the run began.
pub(crate) fn catch_up(plan: &mut Plan, floor: usize, model: &Model, now: Moment) {
    let Some(target) = target(plan, model, now).filter(|target| target.is_listed()) else {
        return;
    };
    let resets = |step: &Step| {
        matches!(
            &step.change,
            Some(Change::Ctl {
                verb: CtlVerb::Reset,
                ..
            })
        )
    };
    let leftovers = forget_queues(target).filter(|_| plan.steps.iter().any(resets));
    let is_running = target.is_running();
    let early = shrink(target).into_iter().map(|step| (step, is_running));
    let steps: Vec<(Step, bool)> = early.chain(leftovers.map(|step| (step, false))).collect();
    for (step, is_early) in steps {
        let departure = place(plan).filter(|departure| is_early && *departure >= floor);
        let due = plan.steps.iter().take(departure.unwrap_or(usize::MAX));
        if due.skip(floor).any(|other| is_alike(other, &step))
            || step.is_already_so(model, now) && is_early
        {
            continue;
        }
        let is_stop = |step: &Step| {
            matches!(
                &step.change,
                Some(Change::Ctl {
                    verb: CtlVerb::StopApp,
                    ..
                })
            )
        };
        // Later releases remove the replicas of a member only while it runs, or once it is gone.
        let stop = plan.steps.iter().position(is_stop);
        let Some(place) = stop
            .filter(|stop| is_early && *stop >= floor)
            .or(place(plan).map(|place| place + 1))
        else {
            return;
        };
        insert(plan, place.max(floor), step, model);
    }
}

/// Refuses to reset a member that may have the only working copy of the stream coordinator.
pub fn check_coordinator(
    plan: &Plan,
    report: Result<&StreamReport, String>,
) -> Result<(), Refusal> {
    let is_reset = plan
        .steps
        .iter()
        .any(|step| step.removes_votes() && !step.goes_on);
    let Some(node) = plan.action.node().filter(|_| is_reset) else {
        return Ok(());
    };
    let report = report.map_err(|why| {
        let answer = unknown(format!("the stream coordinator could not be asked: {why}"));
        Checks::refusal(&plan.action, &COORDINATOR_KEPT, answer)
    })?;
    let orphans = report.orphans();
    let answer = if !orphans.is_empty() {
        no(format!(
            "the stream coordinator has no record of {}",
            some(orphans)
        ))
    } else if report.listed.as_deref() == Some(std::slice::from_ref(node)) {
        let other = report.members.iter().find(|member| *member != node);
        let answer = no(format!(
            "{node} has the only copy of the stream coordinator"
        ));
        Judgement {
            instead: other
                .map(|other| advice!("give it another one: {}", Runbook::QuorumGrow.on(other))),
            ..answer
        }
    } else {
        return Ok(());
    };
    Err(Checks::refusal(&plan.action, &COORDINATOR_KEPT, answer))
}

fn vote_removal(target: Target<'_>, departure: Option<&Step>) -> Step {
    let (node, by) = (target.node, target.through());
    let title = format!("remove the vote of {node} from the stream coordinator");
    let step = Step {
        already: vec![Question::votes_nowhere(Voter::any(by))],
        ..Step::new("remove-votes", title, target.through_host(), DEADLINE)
            .ctl(by, CtlVerb::RemoveVotes(Forgotten { gone: node.clone() }))
            .done_when([Question::votes_nowhere(Voter::new(node, by))])
    };
    // Only a member that is reset starts again with its vote. Any other plan may be the repair of that group.
    let is_reset = departure.is_some_and(|step| {
        matches!(
            &step.change,
            Some(Change::Ctl {
                verb: CtlVerb::Reset | CtlVerb::ChangeClusterNodeType { .. },
                ..
            })
        )
    });
    if is_reset { step } else { step.going_on() }
}

/// Whether both have the same goal, or send the same kind of command.
fn is_alike(one: &Step, other: &Step) -> bool {
    if one.after == other.after {
        return true;
    }
    match (&one.change, &other.change) {
        (Some(Change::Ctl { verb: one, .. }), Some(Change::Ctl { verb: other, .. })) => {
            discriminant(one) == discriminant(other)
        }
        (Some(Change::Queues { verb: one, .. }), Some(Change::Queues { verb: other, .. })) => {
            one == other
        }
        _ => false,
    }
}

fn insert(plan: &mut Plan, place: usize, mut step: Step, model: &Model) {
    while plan.steps.iter().any(|other| other.id == step.id) {
        step.id.push_str("-again");
    }
    for undone in plan
        .steps
        .iter_mut()
        .filter_map(|step| step.takes_back.as_mut())
    {
        *undone += usize::from(*undone >= place);
    }
    let place = place.min(plan.steps.len());
    plan.steps.splice(
        place..place,
        contained::as_sent(vec![step], &model.inventory),
    );
}

impl Step {
    /// Whether it would send nothing now.
    pub(crate) fn is_already_so(&self, model: &Model, now: Moment) -> bool {
        let mut proof = self.already.iter();
        !self.already.is_empty() && proof.all(|question| question.evaluate(model, now).holds())
    }

    pub fn removes_votes(&self) -> bool {
        matches!(
            &self.change,
            Some(Change::Ctl {
                verb: CtlVerb::RemoveVotes(_),
                ..
            })
        )
    }

    /// Whether it takes all replicas of quorum queues, or of streams, off a member.
    pub fn removes_replicas(&self) -> bool {
        matches!(
            &self.change,
            Some(
                Change::Queues {
                    verb: QueuesVerb::Shrink { .. },
                    ..
                } | Change::Ctl {
                    verb: CtlVerb::ShrinkStreams { .. },
                    ..
                }
            )
        )
    }

    /// Whether it makes a node a member again.
    pub(crate) fn joins(&self) -> bool {
        matches!(
            &self.change,
            Some(Change::Ctl {
                verb: CtlVerb::JoinCluster { .. } | CtlVerb::ChangeClusterNodeType { .. },
                ..
            })
        )
    }
}

//! Owns the last resort of `recover-lost-node`: on Khepri, if no majority of members will ever be
//! available again, one survivor continues alone with its own data, and every other member is given
//! up. Seen on 4.0.5 and 4.3.6: the command ends the wait for a leader at boot, and also works on a
//! running member; users, virtual hosts, policies and queues are those of the survivor.

use super::standing::Roster;
use super::{balancers_use, id};
use crate::model::broker::Version;
use crate::model::releases::Feature;
use crate::runbook::prelude::*;
use crate::runbook::rotation;

/// The time limit from the command until the member serves clients, including its boot.
const DEADLINE: Duration = Duration::from_secs(300);

pub(super) fn plan(
    standing: &Roster<'_>,
    first: Target<'_>,
    mut checks: Checks<'_>,
) -> Result<Plan, Refusal> {
    let survivor = standing.running().next();
    let survivor = survivor.unwrap_or_else(|| latest(standing, first));
    let node = survivor.node;
    let has_it = |version: &Version| version.has(Feature::Khepri);
    if !standing.version.as_ref().is_some_and(has_it) {
        return checks.refuse(
            "no majority of members can be started, and the release is not known to have \
            `force_standalone_khepri_boot` (3.13 on)",
            "bring hosts back until a majority answers",
        );
    }
    let is_other = |target: &&Target<'_>| target.node != node;
    let mut present = standing.present.iter().filter(is_other);
    // Another member that is running or starting would continue as a member of the old cluster.
    if let Some(other) = present.find(|target| target.state != NodeState::Down) {
        let (other, state) = (other.node, other.state.words());
        return checks.refuse(
            format!(
                "{node} would continue alone, but {other} is {state}: it must not start as a \
                member of the old cluster"
            ),
            format!("stop it first: stop-node {other}"),
        );
    }
    let down = standing.present.iter().filter(is_other);
    let down: Vec<_> = down.map(|target| target.node.clone()).collect();
    let others = [down.clone(), Vec::from_iter(standing.lost_names())].concat();
    let (count, size) = (standing.present.len(), standing.size());
    let evidence = vec![
        format!("{count} of {size} members can be started: no majority"),
        format!(
            "if {} can be brought back to form a majority, do that and use start-cluster: nothing \
             is lost then",
            and(&others)
        ),
    ];
    checks.found(&NO_MAJORITY, warning(evidence));
    let runs = survivor.state == NodeState::Running;
    let mut steps = Vec::new();
    if !runs {
        steps = survivor.unlimited(survivor.start_runtime());
    }
    steps.push(force(survivor, &others, down));
    steps.extend(balancers_use(survivor.host(), &[survivor]));
    let mut blast = blast(node, &others);
    rotation::give_up(survivor.into(), &others, &mut steps, &mut blast);
    let plan = checks.plan(survivor, blast, steps)?;
    Ok(plan.copying(Vec::from_iter(runs.then(|| node.clone()))))
}

/// The survivor whose service ended last, by its host's clock; the first one if that is unknown.
fn latest<'a>(standing: &Roster<'a>, first: Target<'a>) -> Target<'a> {
    let ended = |target: &Target<'a>| standing.files(*target).and_then(|files| files.ended);
    let present = standing.present.iter().copied();
    let dated = present.filter(|target| ended(target).is_some());
    dated.min_by_key(ended).unwrap_or(first)
}

fn force(survivor: Target<'_>, others: &[NodeName], down: Vec<NodeName>) -> Step {
    let node = survivor.node;
    let mut alone = vec![Question::self_reports(node)];
    let gone = |other| Question::not_member(other, node);
    alone.extend(others.iter().map(gone));
    // A member that came back since planning would be cut off needlessly.
    let mut before = vec![
        Question::runtime_up(node),
        Question::none_runs(others.to_vec()),
    ];
    before.extend((!down.is_empty()).then(|| Question::stopped(down)));
    let title = format!("let {node} continue alone; every other member is dropped");
    let step = survivor.step(&id("force-standalone", node), title, DEADLINE);
    let (node, limit) = (node.clone(), step.limit());
    step.sends(Change::ForceStandalone { node, limit })
        .only_if(before)
        .proved_by(alone)
}

fn blast(survivor: &NodeName, others: &[NodeName]) -> Vec<String> {
    vec![
        format!(
            "{} are dropped from the cluster, and data held only there is lost",
            and(others)
        ),
        format!(
            "{survivor} continues with its own data: changes that the others made without it are \
             lost"
        ),
        "quorum queues and streams with most of their replicas on the others stay without a \
        majority: they can only be deleted and declared again"
            .to_owned(),
        "before you start any other node again, move its data aside: wipe NODE, then \
         join NODE"
            .to_owned(),
    ]
}

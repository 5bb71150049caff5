//! Owns the last resort of `recover-lost-node`: on Khepri, if no majority of members will ever be
//! available again, the survivors become the only members. Seen on 4.0.5 and 4.3.6: this ends the wait
//! for a leader at boot, and also works on a running member.

use super::rescue::Rescue;
use super::standing::Roster;
use super::{id, run_together};
use crate::prelude::*;
use rmqtop_model::{Feature, Version};

/// The time limit from the command until the member serves clients, including its boot.
const DEADLINE: Duration = Duration::from_secs(300);

/// `by` is a survivor that runs, if any does.
pub(super) fn plan(
    mut standing: Roster<'_>,
    by: Target<'_>,
    rescue: &Rescue,
    mut checks: Checks<'_>,
) -> Result<Draft, Refusal> {
    let lost = Vec::from_iter(standing.lost_names());
    let (count, size, names) = (standing.present.len(), standing.size(), and(&lost));
    let evidence = vec![
        format!("{count} of {size} members can be started: no majority"),
        format!(
            "if {names} can be brought back to form a majority, do that and use start-cluster: \
             nothing is lost then"
        ),
    ];
    checks.found(&NO_MAJORITY, warning(evidence));
    // A stopped app has no store that could be forced, and its start would not return.
    let mut steps = standing.halt(|state| state == NodeState::AppStopped);
    steps.extend(rescue.copies(&standing, &mut checks));
    let stopped = standing.present.iter().filter(|it| !it.is_running());
    steps.extend(stopped.flat_map(|it| it.unlimited(it.start_runtime())));
    let survivors: Vec<NodeName> = standing.present.iter().map(|it| it.node.clone()).collect();
    steps.push(force(by, &survivors, &lost, standing.version.as_ref()));
    if count > 1 {
        steps.push(run_together(by.host(), "members", &survivors));
    }
    steps.push(rescue.replicas(by, &lost));
    let mut blast = vec![
        Effect::loss(format!(
            "{names} are dropped from the cluster, and data held only there is lost"
        ))
        .leading(),
        Effect::loss(format!(
            "the cluster continues with the metadata of {}: changes that only the others knew are lost",
            and(&survivors)
        )),
    ];
    blast.extend(lost.iter().map(|node| {
        Effect::change(format!(
            "if the host of {node} comes back, keep its service stopped until {}, which sets its \
             data aside: two old members would form a second cluster",
            standing.model.aim.run(format!("rejoin {node}"))
        ))
    }));
    let plan = rescue.complete(&standing, by, &lost, (blast, steps), checks)?;
    Ok(plan.copying(Vec::from_iter(by.is_running().then(|| by.node.clone()))))
}

fn force(
    by: Target<'_>,
    survivors: &[NodeName],
    lost: &[NodeName],
    version: Option<&Version>,
) -> Step {
    let node = by.node;
    let mut alone = vec![Question::self_reports(node)];
    alone.extend(lost.iter().map(|other| Question::not_member(other, node)));
    let may_have_group = version.is_none_or(|version| version.has(Feature::SoleConnections));
    if may_have_group {
        alone.push(Question::sole_connections_served(node));
    }
    // A member that came back since planning would be cut off needlessly.
    let mut before: Vec<_> = survivors.iter().map(Question::runtime_up).collect();
    before.push(Question::none_runs(lost.to_vec()));
    let title = format!(
        "let {} continue alone; every other member is dropped",
        and(survivors)
    );
    let step = by.step(&id("force-standalone", node), title, DEADLINE);
    let step = if survivors.len() == 1 && !may_have_group {
        let (node, limit) = (node.clone(), step.limit());
        step.sends(Change::ForceStandalone { node, limit })
    } else {
        let (survivors, lost) = (survivors.to_vec(), lost.to_vec());
        step.ctl(node, CtlVerb::RegroupStore { survivors, lost })
    };
    step.only_if(before).proved_by(alone)
}

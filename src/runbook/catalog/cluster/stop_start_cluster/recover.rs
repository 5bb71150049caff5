//! Owns `forget-offline` and `recover-lost-node`: the cluster does not start, because the member
//! that stopped last is lost. On Mnesia the survivor with the newest data forgets it while nothing
//! runs; on Khepri a majority of survivors starts without it.

use super::order::StartOrder;
use super::standing::{self, Roster};
use super::{OFFLINE, id, run_together, standalone, start};
use crate::model::shutdown::Patience;
use crate::runbook::catalog::queue::replicas;
use crate::runbook::prelude::*;
use crate::runbook::rotation;

/// The tool first looks for the missing members: about half a minute for each.
const FORGET_DEADLINE: Duration = Duration::from_secs(300);
const ONLINE_DEADLINE: Duration = Duration::from_secs(180);
const GONE_DEADLINE: Duration = Duration::from_secs(60);

/// Plans the removal of one lost member from the data of one survivor.
pub(in crate::runbook) fn forget_offline(
    asked: Asked<'_>,
    lost: &NodeName,
    on: &NodeName,
) -> Result<Plan, Refusal> {
    let mut checks = Checks::new(asked.action);
    let standing = standing::of(asked, &mut checks)?;
    let mut present = standing.present.iter().copied();
    let survivor = present.find(|target| target.node == on);
    if lost == on {
        let reason = format!("{on} cannot forget itself");
        return checks.refuse(reason, "name another member after --on");
    }
    let Some(survivor) = survivor else {
        let reason = format!("{on} is not a member that can be started");
        return checks.refuse(reason, "name a member whose host answers after --on");
    };
    // The survivor may be running, and no longer list the lost member.
    let is_done = asked.model.lists(on, lost, asked.now) == Some(false);
    if !is_done {
        mnesia_only(&standing, &mut checks)?;
        all_down(&standing, &mut checks)?;
        is_the_newest(&standing, lost, survivor, &mut checks)?;
    }
    let lost = std::slice::from_ref(lost);
    let mut blast = if is_done {
        Vec::new()
    } else {
        blast(&standing, lost, survivor)
    };
    let mut steps = without(survivor, lost);
    if !is_done {
        rotation::give_up(asked, lost, &mut steps, &mut blast);
    }
    checks.plan(survivor, blast, steps)
}

/// The lost members are forgotten in the data of the survivor, which starts first and alone,
/// because the others learn from it who is a member. Before the next one starts, the running
/// survivor must no longer list the lost ones: its data alone does not show that.
fn without(survivor: Target<'_>, lost: &[NodeName]) -> Vec<Step> {
    let (host, alone) = (survivor.host(), std::slice::from_ref(survivor.node));
    let forget = |one| forget_step(survivor, one, lost);
    let mut steps: Vec<_> = lost.iter().map(forget).collect();
    steps.extend(survivor.start_any());
    steps.push(run_together(host, "survivor", alone));
    steps.extend(lost.iter().map(|one| {
        let title = format!("check that {one} is not a member any more");
        let gone = Question::not_member(one, survivor.node);
        let step = survivor.step(&id("gone", one), title, GONE_DEADLINE);
        step.proved_by([gone])
    }));
    steps
}

/// Refuses if the tool would do nothing: `not_supported`, and nothing is removed (3.13 on).
fn mnesia_only(standing: &Roster<'_>, checks: &mut Checks<'_>) -> Result<(), Refusal> {
    if standing.store != Some(MetadataStore::Khepri) {
        return Ok(());
    }
    let version = standing.version.as_ref();
    let version = version.map_or_else(|| "?".to_owned(), ToString::to_string);
    checks.refuse(
        format!(
            "this is RabbitMQ {version} · khepri, where forget_cluster_node --offline is not supported and removes nothing"
        ),
        "start a majority of members (start-cluster), then forget NODE; recover-lost-node does both",
    )
}

fn all_down(standing: &Roster<'_>, checks: &mut Checks<'_>) -> Result<(), Refusal> {
    let mut up = standing.present.clone();
    up.retain(|target| target.state != NodeState::Down);
    let Some(one) = up.first() else {
        checks.found(&ALL_DOWN, yes("none, according to their hosts"));
        return Ok(());
    };
    let words = |target: &Target<'_>| format!("{} is {}", target.node, target.state.words());
    let words = up.iter().map(words).collect::<Vec<_>>().join(", ");
    let instead = if standing.runs() {
        "forget NODE does it through a running member".to_owned()
    } else {
        format!("stop it first: stop-node {}", one.node)
    };
    let reason = format!("a member can only be forgotten offline while none is up: {words}");
    checks.refuse(reason, instead)
}

/// The survivor must be a disc member, and have the newest data of all that are left.
fn is_the_newest(
    standing: &Roster<'_>,
    lost: &NodeName,
    on: Target<'_>,
    checks: &mut Checks<'_>,
) -> Result<(), Refusal> {
    let node = on.node;
    if standing.is_ram(node) == Some(true) {
        return checks.refuse(
            format!("{node} is a RAM member, and has nothing on its disk"),
            "name the disc member that stopped last after --on",
        );
    }
    forced(standing, on, checks)?;
    let known = standing.files(on).map(|files| &files.members);
    if let Some(known) = known.filter(|known| !known.is_empty() && !known.contains(lost)) {
        let reason = format!("{node} has no record of the member {lost} on its disk");
        return checks.refuse(reason, format!("it knows {}", and(known)));
    }
    let mut newest = match standing.order(checks) {
        StartOrder::Unknown(_) => return Ok(()),
        StartOrder::Known(_) if !standing.lost_names().contains(lost) => {
            let reason = format!("{lost} is not lost: its host answers");
            return checks.refuse(reason, "start-cluster starts it with the others");
        }
        StartOrder::Known(waves) => waves.into_iter().next().unwrap_or_default(),
        StartOrder::Blocked { newest, .. } => newest,
    };
    newest.retain(|node| standing.is_ram(node) != Some(true));
    match newest.first() {
        Some(first) if !newest.contains(node) => checks.refuse(
            format!(
                "{node} stopped before {}, whose data is newer",
                and(&newest)
            ),
            format!("forget-offline {lost} --on {first}"),
        ),
        Some(_) | None => Ok(()),
    }
}

/// A survivor that is already set to start alone has either forgotten a member or received
/// `force_boot`. Nothing would show whether a repeated command took effect.
fn forced(standing: &Roster<'_>, on: Target<'_>, checks: &mut Checks<'_>) -> Result<(), Refusal> {
    let files = standing.files(on);
    if files.is_none_or(|files| files.patience != Patience::Forced) {
        return Ok(());
    }
    let node = on.node;
    checks.refuse(
        format!(
            "{node} is already marked to boot without the others (force_boot, or an interrupted forget-offline)"
        ),
        "resume that run (rmqtop runs), or start-cluster; then forget NODE",
    )
}

/// If a member that was given up as lost has come back since the plan was made, nothing is lost.
fn forget_step(on: Target<'_>, lost: &NodeName, given_up: &[NodeName]) -> Step {
    let node = on.node;
    let title = format!("remove {lost} from the cluster, on the disk of {node}");
    let verb = CtlVerb::ForgetOffline { gone: lost.clone() };
    let forgotten = Question::forgotten(lost, node);
    let step = on
        .step(&id("forget-offline", lost), title, FORGET_DEADLINE)
        .ctl(node, verb)
        .only_if([
            Question::stopped(vec![node.clone()]),
            Question::none_runs(given_up.to_vec()),
        ])
        .done_when([forgotten]);
    let already = vec![Question::not_member(lost, node)];
    Step { already, ..step }
}

fn blast(standing: &Roster<'_>, lost: &[NodeName], survivor: Target<'_>) -> Vec<String> {
    let mut sentences = Vec::new();
    for node in lost {
        sentences.push(format!(
            "{node} will no longer be a member: if its host comes back, keep its service stopped until \
            you rejoin or wipe it"
        ));
        let deleted = format!("classic queues with their only copy on {node} are deleted");
        let recorded = standing.recorded();
        sentences.push(
            match recorded.and_then(|record| record.planned.only_on(node)) {
                Some([]) => format!(
                    "according to the journal, no queue had its only copy on \
                    {node}"
                ),
                Some(queues) => {
                    let names: Vec<_> = queues.iter().map(ToString::to_string).collect();
                    format!("{deleted}: {}", names.join(", "))
                }
                None => format!("{deleted}; they cannot be listed while the cluster is down"),
            },
        );
    }
    sentences.push(format!(
        "the cluster continues with the data of {0}: anything that reached only {1} after {0} stopped is lost",
        survivor.node,
        and(lost)
    ));
    sentences
}

/// Plans the recovery of a cluster whose members wait for a lost one.
pub(in crate::runbook) fn recover_lost(asked: Asked<'_>) -> Result<Plan, Refusal> {
    let mut checks = Checks::new(asked.action);
    let standing = standing::of(asked, &mut checks)?;
    let Some(first) = standing.present.first().copied() else {
        let reason = "no member is left that could be started";
        return checks.refuse(reason, "bring a host back first");
    };
    let on_khepri = standing.store == Some(MetadataStore::Khepri);
    if standing.runs() && (!on_khepri || standing.has_majority()) {
        return with_some_running(&standing, first, checks);
    }
    match standing.store {
        None => {
            checks.verdict()?;
            Err(checks.refused("the metadata store is not known"))
        }
        Some(MetadataStore::Khepri) => by_majority(&standing, first, checks),
        Some(MetadataStore::Mnesia) => by_newest(&standing, checks),
    }
}

/// Some members run: either it is already done, or `forget` is the right runbook.
fn with_some_running(
    standing: &Roster<'_>,
    first: Target<'_>,
    mut checks: Checks<'_>,
) -> Result<Plan, Refusal> {
    if let Some((lost, _)) = standing.lost.first() {
        let running = and(standing.running().map(|target| target.node));
        let reason = format!("members run ({running}), so {lost} can be removed in the usual way");
        return checks.refuse(reason, format!("forget {lost}"));
    }
    let steps = start::steps(standing, &standing.present, None);
    checks.plan(first, Vec::new(), steps)
}

fn by_newest(standing: &Roster<'_>, mut checks: Checks<'_>) -> Result<Plan, Refusal> {
    let (lost, newest) = match standing.order(&mut checks) {
        StartOrder::Unknown(why) => {
            checks.verdict()?;
            return Err(checks.refused(why));
        }
        StartOrder::Known(_) => {
            let reason = "the others are not waiting for a missing member";
            return checks.refuse(reason, "start-cluster");
        }
        StartOrder::Blocked { lost, newest } => (lost, newest),
    };
    let mut present = standing.present.iter().copied();
    let survivor = present
        .find(|target| standing.is_ram(target.node) != Some(true) && newest.contains(target.node));
    let Some(survivor) = survivor else {
        let newest = and(&newest);
        return checks.refuse(
            format!("{newest} is a RAM member, and has nothing on its disk"),
            "forget-offline NODE --on the disc member that stopped last",
        );
    };
    if let Some(reason) = OFFLINE.forbids(survivor.host) {
        return checks.refuse(reason, OFFLINE.instead);
    }
    all_down(standing, &mut checks)?;
    forced(standing, survivor, &mut checks)?;
    let (names, node) = (and(&lost), survivor.node);
    checks.found(&LOST_FOR_GOOD, warning(format!(
        "if {names} can be brought back, do that and run start-cluster: nothing is lost then; if it \
        will return later, use `force_boot` on {node} instead"
    )));
    let mut steps = after_the_newest(standing, survivor, &lost);
    let mut blast = blast(standing, &lost, survivor);
    rotation::give_up(survivor.into(), &lost, &mut steps, &mut blast);
    checks.plan(survivor, blast, steps)
}

/// The survivor starts without the lost ones, then the others.
fn after_the_newest(standing: &Roster<'_>, survivor: Target<'_>, lost: &[NodeName]) -> Vec<Step> {
    let mut steps = without(survivor, lost);
    let others = standing.present.iter().copied();
    let others = others.filter(|target| target.node != survivor.node);
    let order: Vec<_> = std::iter::once(survivor).chain(others).collect();
    let rest = start::steps(standing, &order, None);
    let begun: Vec<_> = steps.iter().map(|step| step.id.clone()).collect();
    steps.extend(rest.into_iter().filter(|step| !begun.contains(&step.id)));
    let at = steps.iter().position(|step| step.id == "queues");
    let at = at.unwrap_or(steps.len());
    // Quorum queues cannot be shrunk offline.
    let after = lost.iter().map(|lost| shrink(survivor, lost));
    steps.splice(at..at, after);
    steps
}

/// On Khepri a majority of survivors can start by itself, and then forgets the lost members.
fn by_majority(
    standing: &Roster<'_>,
    first: Target<'_>,
    mut checks: Checks<'_>,
) -> Result<Plan, Refusal> {
    if standing.lost.is_empty() {
        return checks.refuse("no member is lost", "start-cluster");
    }
    if !standing.has_majority() {
        return standalone::plan(standing, first, checks);
    }
    let (present, size) = (standing.present.len(), standing.size());
    let line = format!("{present} of {size} members can be started: a majority");
    checks.found(&SURVIVORS, yes(line));
    let mut steps = start::steps(standing, &standing.present, None);
    let balancers = steps.iter().position(|step| step.id == "load-balancers");
    let tail = balancers.map_or_else(Vec::new, |at| steps.split_off(at));
    let lost: Vec<_> = standing.lost.iter().map(|(node, _)| node.clone()).collect();
    steps.extend(lost.iter().flat_map(|lost| forget_online(first, lost)));
    steps.extend(tail);
    let mut sentences = blast(standing, &lost, first);
    sentences.pop();
    rotation::give_up(first.into(), &lost, &mut steps, &mut sentences);
    checks.plan(first, sentences, steps)
}

/// The replicas are removed afterwards: for a missing member `shrink` fails with
/// `node_not_running`, and from 4.2.6 on forgetting it removes them (both seen on 4.3.6); before
/// that `shrink` is needed.
fn forget_online(by: Target<'_>, lost: &NodeName) -> [Step; 2] {
    let (node, nodes) = (by.node, vec![lost.clone()]);
    let title = format!("remove {lost} from the cluster, through {node}");
    let verb = CtlVerb::ForgetClusterNode { gone: lost.clone() };
    let gone = Question::not_member(lost, node);
    let forget = by
        .step(&id("forget", lost), title, ONLINE_DEADLINE)
        .ctl(node, verb)
        .only_if([Question::self_reports(node), Question::none_runs(nodes)])
        .proved_by([gone]);
    [forget, shrink(by, lost)]
}

/// Removes the replicas of quorum queues on the lost member, if it has any.
fn shrink(by: Target<'_>, lost: &NodeName) -> Step {
    let id = id("shrink", lost);
    let step = replicas::shrink_off(by, lost).only_if([Question::self_reports(by.node)]);
    Step { id, ..step }
}

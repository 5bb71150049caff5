//! Owns `forget-offline` and `recover-lost-node`: members are lost for good. On Mnesia the survivor with the
//! newest data forgets them while nothing runs; a cluster that runs, or has a majority on Khepri, forgets them
//! through a member. `rescue` adds what concerns the queues.

use super::order::StartOrder;
use super::rescue::Rescue;
use super::standing::{self, Roster, no_survivor};
use super::start::{self};
use super::{OFFLINE, give_up, id, run_together, standalone};
use crate::arguments::consent::Consent;
use crate::arguments::fence::Fence;
use crate::catalog::cluster::stop_start_cluster;
use crate::prelude::*;
use crate::steps::rotation;
use rmqtop_commands::Forgotten;
use rmqtop_model::Patience;

/// The tool first looks for the missing members: about half a minute for each.
const FORGET_DEADLINE: Duration = Duration::from_secs(300);
const ONLINE_DEADLINE: Duration = Duration::from_secs(180);
const GONE_DEADLINE: Duration = Duration::from_secs(60);

/// Plans the removal of one lost member from the data of one survivor.
pub(crate) fn forget_offline(
    asked: Asked<'_>,
    lost: &NodeName,
    on: &NodeName,
) -> Result<Draft, Refusal> {
    let mut checks = Checks::new(asked.action);
    let mut standing = standing::of(asked, &mut checks)?;
    let (was_up, mut steps) = (standing.present.clone(), standing.halt(|_| true));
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
        all_down(standing.model, &was_up, lost, &mut checks)?;
        is_the_newest(&standing, lost, survivor, &mut checks)?;
    }
    let lost = std::slice::from_ref(lost);
    let mut blast = if is_done {
        Vec::new()
    } else {
        blast(&standing, lost, survivor)
    };
    if is_done {
        steps.clear();
    }
    steps.extend(without(&standing, survivor, lost));
    if !is_done {
        rotation::give_up(asked, lost, &mut steps, &mut blast);
    }
    checks.plan(survivor, blast, steps)
}

/// The lost members are forgotten in the data of the survivor, which starts first and alone,
/// because the others learn from it who is a member. Before the next one starts, the running
/// survivor must no longer list the lost ones: its data alone does not show that.
fn without(standing: &Roster<'_>, survivor: Target<'_>, lost: &[NodeName]) -> Vec<Step> {
    let (host, alone) = (survivor.host(), std::slice::from_ref(survivor.node));
    let forget = |one| forget_step(standing, survivor, one, lost);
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
        advice!(
            "{} starts the survivors, and forgets the lost members",
            Runbook::RecoverLostNode.command().run(&standing.model.aim)
        ),
    )
}

/// A member that only waits is stopped by the plan.
fn all_down(
    model: &Model,
    members: &[Target<'_>],
    lost: &NodeName,
    checks: &mut Checks<'_>,
) -> Result<(), Refusal> {
    let up = || members.iter().filter(|it| it.state != NodeState::Down);
    let words = up().map(|it| format!("{} is {}", it.node, it.state.words()));
    let words = words.collect::<Vec<_>>().join(", ");
    if up().any(|it| it.is_running()) {
        return checks.refuse(
            format!("a member can only be forgotten offline while none is up: {words}"),
            advice!(
                "{} does it through a running member",
                Runbook::Forget.on(lost).run(&model.aim)
            ),
        );
    }
    let line = if words.is_empty() {
        "none, according to their hosts".to_owned()
    } else {
        format!("none, once the plan has stopped those that serve nobody: {words}")
    };
    checks.found(&ALL_DOWN, yes(line));
    Ok(())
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
            return checks.refuse(
                reason,
                advice!(
                    "{} starts it with the others",
                    Runbook::StartCluster.named()
                ),
            );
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
            Advice::from(Runbook::ForgetOffline.on(lost).option("on", first)),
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
        advice!(
            "resume that run (rmqtop runs), or {}; then {}",
            Runbook::StartCluster.command(),
            Runbook::Forget.command().placeholder("NODE")
        ),
    )
}

/// If a member that was given up as lost has come back since the plan was made, nothing is lost.
fn forget_step(
    standing: &Roster<'_>,
    on: Target<'_>,
    lost: &NodeName,
    given_up: &[NodeName],
) -> Step {
    let node = on.node;
    let title = format!("remove {lost} from the cluster, on the disk of {node}");
    let gone = lost.clone();
    let verb = if standing.may_delete_streams() {
        CtlVerb::ForgetOfflineSparingStreams(Forgotten { gone })
    } else {
        CtlVerb::ForgetOffline { gone }
    };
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

fn blast(standing: &Roster<'_>, lost: &[NodeName], survivor: Target<'_>) -> Vec<Effect> {
    let mut sentences = Vec::new();
    for node in lost {
        sentences.push(Effect::change(format!(
            "{node} will no longer be a member: if its host comes back, keep its service \
             stopped until {}, which sets its data aside",
            standing.model.aim.run(format!("rejoin {node}"))
        )));
        let deleted = format!("classic queues with their only copy on {node} are deleted");
        let recorded = standing.recorded();
        sentences.push(
            match recorded.and_then(|record| record.planned.only_on(node)) {
                Some([]) => Effect::change(format!(
                    "according to the journal, no queue had its only copy on \
                    {node}"
                )),
                Some(queues) => {
                    let names: Vec<_> = queues.iter().map(ToString::to_string).collect();
                    Effect::loss(format!("{deleted}: {}", names.join(", ")))
                }
                None if standing.runs() => Effect::loss(deleted),
                None => Effect::loss(format!(
                    "{deleted}; they cannot be listed while the cluster is down"
                )),
            },
        );
    }
    sentences.push(Effect::loss(format!(
        "the cluster continues with the data of {0}: anything that reached only {1} after {0} stopped is lost",
        survivor.node,
        and(lost)
    )));
    sentences
}

/// Plans how the survivors continue without the lost members.
pub(crate) fn recover_lost(
    asked: Asked<'_>,
    fence: Fence,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let mut checks = Checks::new(asked.action);
    let standing = standing::of(asked, &mut checks)?;
    let Some(first) = standing.present.first().copied() else {
        return checks.refuse("no member is left that could be started", no_survivor());
    };
    let rescue = Rescue::of(&standing, fence, consent);
    let by = standing.running().next().unwrap_or(first);
    match standing.store {
        None => {
            checks.verdict()?;
            Err(checks.refused("the metadata store is not known"))
        }
        Some(MetadataStore::Khepri) if !standing.has_majority() => {
            standalone::plan(standing, by, &rescue, checks)
        }
        Some(MetadataStore::Mnesia) if !standing.runs() => by_newest(standing, &rescue, checks),
        Some(MetadataStore::Khepri | MetadataStore::Mnesia) => {
            online(&standing, by, &rescue, checks)
        }
    }
}

fn by_newest(
    mut standing: Roster<'_>,
    rescue: &Rescue,
    mut checks: Checks<'_>,
) -> Result<Draft, Refusal> {
    let all = Vec::from_iter(standing.lost_names());
    let gives_up_all = rescue.is_fenced() || !standing.has_majority();
    let (lost, newest) = match standing.order(&mut checks) {
        StartOrder::Unknown(why) => {
            checks.verdict()?;
            return Err(checks.refused(why));
        }
        StartOrder::Known(waves) if gives_up_all && !all.is_empty() => {
            (all, waves.into_iter().next().unwrap_or_default())
        }
        StartOrder::Known(_) => {
            let reason = "the others are not waiting for a missing member";
            return checks.refuse(
                reason,
                Runbook::StartCluster.command().run(&standing.model.aim),
            );
        }
        StartOrder::Blocked { lost, newest } => (if gives_up_all { all } else { lost }, newest),
    };
    let (was_up, mut steps) = (standing.present.clone(), standing.halt(|_| true));
    let mut present = standing.present.iter().copied();
    let survivor = present
        .find(|target| standing.is_ram(target.node) != Some(true) && newest.contains(target.node));
    let Some((survivor, one)) = survivor.zip(lost.first()) else {
        let newest = and(&newest);
        return checks.refuse(
            format!("{newest} is a RAM member, and has nothing on its disk"),
            advice!(
                "{} NODE --on the disc member that stopped last",
                Runbook::ForgetOffline.named()
            ),
        );
    };
    if let Some(reason) = OFFLINE.forbids(survivor.host) {
        return checks.refuse(reason, (OFFLINE.instead)());
    }
    all_down(standing.model, &was_up, one, &mut checks)?;
    forced(&standing, survivor, &mut checks)?;
    let (names, node) = (and(&lost), survivor.node);
    checks.found(&LOST_FOR_GOOD, warning(format!(
        "if {names} can be brought back, do that and run start-cluster: nothing is lost then; if it \
        will return later, use `force_boot` on {node} instead"
    )));
    steps.extend(rescue.copies(&standing, &mut checks));
    steps.extend(after_the_newest(&standing, survivor, &lost));
    // Quorum queues cannot be shrunk offline.
    steps.push(rescue.replicas(survivor, &lost));
    let blast = blast(&standing, &lost, survivor);
    rescue.complete(&standing, survivor, &lost, (blast, steps), checks)
}

/// The survivor starts without the lost ones, then the others.
fn after_the_newest(standing: &Roster<'_>, survivor: Target<'_>, lost: &[NodeName]) -> Vec<Step> {
    let mut steps = without(standing, survivor, lost);
    let others = standing.present.iter().copied();
    let others = others.filter(|target| target.node != survivor.node);
    let order: Vec<_> = std::iter::once(survivor).chain(others).collect();
    let rest = start::steps(standing, &order);
    let begun: Vec<_> = steps.iter().map(|step| step.id.clone()).collect();
    steps.extend(rest.into_iter().filter(|step| !begun.contains(&step.id)));
    steps
}

/// Some members run, or a majority on Khepri can start by itself. The replicas go first: forgetting a member
/// waits for every queue that has no majority.
fn online(
    standing: &Roster<'_>,
    by: Target<'_>,
    rescue: &Rescue,
    mut checks: Checks<'_>,
) -> Result<Draft, Refusal> {
    let lost = Vec::from_iter(standing.lost_names());
    let running = and(standing.running().map(|target| target.node));
    match lost.first() {
        None if !standing.runs() => {
            return checks.refuse(
                "no member is lost",
                Runbook::StartCluster.command().run(&standing.model.aim),
            );
        }
        Some(one) if standing.runs() && !rescue.is_fenced() => {
            let (names, usual) = (and(&lost), Runbook::Forget.on(one).run(&standing.model.aim));
            return if standing.has_majority() {
                checks.refuse(
                    format!("members run ({running}), so {one} can be removed in the usual way"),
                    advice!(
                        "{}; if queues have lost their majority, {}",
                        usual,
                        give_up(standing.model)
                    ),
                )
            } else {
                checks.refuse(
                    format!("members run ({running}) without a majority, and {names} may be running behind a cut network"),
                    stop_start_cluster::wait_or_give_up(standing.model, &names),
                )
            };
        }
        None | Some(_) => {}
    }
    if standing.has_majority() {
        let (present, size) = (standing.present.len(), standing.size());
        let line = format!("{present} of {size} members can be started: a majority");
        checks.found(&SURVIVORS, yes(line));
    }
    let mut steps = rescue.copies(standing, &mut checks);
    if !standing.present.iter().all(|it| it.is_running()) {
        steps.extend(start::steps(standing, &standing.present));
    }
    steps.push(rescue.replicas(by, &lost));
    steps.extend(
        lost.iter()
            .map(|one| forget_online(standing, by, one, rescue)),
    );
    let mut sentences = blast(standing, &lost, by);
    sentences.pop();
    rescue.complete(standing, by, &lost, (sentences, steps), checks)
}

/// The tool also tries to shrink every quorum queue. In one without a majority that leaves a change which never
/// commits, so on a release that cannot force such a queue the tool is avoided.
fn forget_online(standing: &Roster<'_>, by: Target<'_>, lost: &NodeName, rescue: &Rescue) -> Step {
    let (node, nodes, gone) = (by.node, vec![lost.clone()], lost.clone());
    let title = format!("remove {lost} from the cluster, through {node}");
    let verb = if rescue.is_too_old() {
        CtlVerb::ForgetSparingQueues { gone }
    } else if standing.may_delete_streams() {
        CtlVerb::ForgetSparingStreams(Forgotten { gone })
    } else {
        CtlVerb::ForgetClusterNode { gone }
    };
    by.step(&id("forget", lost), title, ONLINE_DEADLINE)
        .ctl(node, verb)
        .only_if([Question::self_reports(node), Question::none_runs(nodes)])
        .proved_by([Question::not_member(lost, node)])
}

//! `replica-repair`: replaces a member's replicas of quorum queues from the other members.
//!
//! Raft trusts a member to remember its log and its votes. So a replica leaves its queue before its files go,
//! and joins as a new one. A member that runs does that queue by queue. One that does not boot loses all its
//! replicas, because they share a WAL.

mod by_hand;
mod steps;

use crate::advice::{names, repairs};
use crate::catalog::messages::queue_names::QUEUES;
use crate::catalog::policy::VHOST;
use crate::conditions::judge::replicas;
use crate::prelude::*;
use by_hand::{place, salvage, shrink_by_hand};
use rmqtop_model::queues::replicas::ALIVE;
use rmqtop_model::{
    DataPath, FolderState, Repair as Cure, ReplicaChoice, ReplicaGroup, ReplicaReport,
    ReplicaState, Reserve, Stamp,
};

pub(crate) static REPAIR: RunbookSpec = RunbookSpec {
    name: "replica-repair",
    known_as: &["rabbitmq-queues delete_member"],
    group: Group::Replicas,
    words: "replace damaged quorum replicas from the others",
    details: "A member that cannot boot gets all its replicas replaced, and is started. Its classic \
        queues stay, and the old files are set aside.",
    args: &[
        NODE,
        Arg {
            place: Place::Words,
            help: "by default, every queue whose replica there is damaged",
            ask: Some(|asking| match (asking.queues.as_slice(), QUEUES.ask) {
                ([_, ..], Some(marked)) => marked(asking),
                _ => Prompt::Text(String::new()),
            }),
            ..QUEUES
        },
        Arg {
            default: None,
            help: "only this virtual host; for named queues, / by default",
            ask: Some(|asking| {
                if asking.queues.is_empty() {
                    Prompt::Text(String::new())
                } else {
                    Prompt::Settled
                }
            }),
            ..VHOST
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::Disruption,
    begins: &[
        NodeState::Running,
        NodeState::AppStopped,
        NodeState::Down,
        NodeState::Starting,
        NodeState::Restarting,
    ],
    takes_down: Down::Current,
    requires: Requirements {
        asks: &[
            Ask::Queues,
            Ask::Drained,
            Ask::Maintenance,
            Ask::Of(SourceKind::Replicas),
            Ask::Of(SourceKind::ReplicaFolder),
            Ask::Of(SourceKind::StartFailure),
        ],
        ..on_hosts(&[Tool::Ctl, Tool::Service])
    },
    ..USUAL
};

/// The names go into one argument of a command, which Linux limits to 128 KiB. Each byte takes up to five.
const MOST_NAME_BYTES: usize = 16_000;

/// A repair that is being planned.
struct Repair<'a> {
    target: Target<'a>,
    report: &'a ReplicaReport,
    choice: ReplicaChoice,
    stamp: Stamp,
}

pub(crate) fn plan(
    asked: Asked<'_>,
    node: &NodeName,
    queues: &[QueueName],
    vhost: Option<&VhostName>,
) -> Result<Draft, Refusal> {
    let Asked { model, now, .. } = asked;
    let mut checks = Checks::new(asked.action);
    let alone = asked.at(node)?;
    if model.members().len() == 1 {
        let reason = format!("{node} is the only member, so no other has its queues");
        return checks.refuse(reason, salvage(alone));
    }
    let target = asked.through(node, None)?;
    checks.make_all([&FRESH, &CAPABILITY, &PARTITION], target);
    let choice = choose(&mut checks, target, queues, vhost)?;
    let report = match model.replicas_by(target.through(), now) {
        Ok(report) => report,
        Err(gap) => {
            let on = target.through_host();
            let answer = unknown(format!("the replicas could not be queried: {gap}"));
            let instead = format!("try again once `rabbitmqctl status` answers on {on}");
            return Err(Checks::refusal(
                asked.action,
                &MAJORITY_ELSEWHERE,
                answer.instead(instead),
            ));
        }
    };
    let repair = Repair {
        target,
        report,
        choice,
        stamp: Stamp::new(now.wall),
    };
    repair.refuse_strangers(&mut checks)?;
    checks.found(&MAJORITY_ELSEWHERE, repair.majority());
    if target.is_running() {
        let mut steps = vec![repair.remove(), repair.restore()];
        steps.extend(repair.verify());
        return checks.plan(target, repair.blast(), steps);
    }
    let (answer, dir) = repair.folder();
    checks.found(&REPLICAS_MOVABLE, answer);
    checks.found(&REPLICAS_TO_BLAME, blame(target));
    checks.plan(target, repair.blast(), repair.reboot(dir))
}

/// The replicas that are meant, if the member's state allows their repair.
fn choose(
    checks: &mut Checks<'_>,
    target: Target<'_>,
    queues: &[QueueName],
    vhost: Option<&VhostName>,
) -> Result<ReplicaChoice, Refusal> {
    let node = target.node;
    let answers = |it: Target<'_>| it.is_seen() && it.state != NodeState::Hung;
    checks.require(target, answers, "so its files cannot be replaced")?;
    checks.refuse_blank(target)?;
    if target.is_outside() {
        let reason = format!("{node} is not a member of the cluster");
        return checks.refuse(reason, Runbook::Rejoin.on(node).run(&target.model.aim));
    }
    if !target.is_running() {
        if queues.is_empty() && vhost.is_none() {
            return Ok(ReplicaChoice::All);
        }
        return checks.refuse(
            format!(
                "{node} does not run, and its replicas share one WAL: all are replaced, or none"
            ),
            advice!(
                "name no queue and no virtual host: {}",
                Runbook::ReplicaRepair.on(node).run(&target.model.aim)
            ),
        );
    }
    if target.draining() {
        let reason = format!("{node} is in maintenance mode, which stops its replicas");
        return checks.refuse(reason, Runbook::Revive.on(node).run(&target.model.aim));
    }
    if queues.iter().map(|it| it.0.raw().len() + 4).sum::<usize>() > MOST_NAME_BYTES {
        return checks.refuse(
            format!("{} queues are too many to name in one run", queues.len()),
            advice!(
                "name fewer, or none for all damaged ones: {}",
                Runbook::ReplicaRepair.on(node).run(&target.model.aim)
            ),
        );
    }
    Ok(if queues.is_empty() {
        ReplicaChoice::Damaged(vhost.cloned())
    } else {
        let vhost = vhost.cloned().unwrap_or_else(|| VhostName::new("/"));
        ReplicaChoice::Named(vhost, queues.to_vec())
    })
}

/// Whether new replicas will let the member boot.
fn blame(target: Target<'_>) -> Judgement {
    let startup = target
        .model
        .start_of(target.host, Program::Broker, target.now);
    let node = target.node;
    match startup.diagnosis() {
        Some(it) if it.repair == Cure::ReplaceReplicas => yes(it.sentence),
        Some(it) => no(format!(
            "{}; instead: {}",
            it.sentence,
            repairs::of_start(startup, &it).words()
        )),
        None => no(format!(
            "no failed boot is known: {} may be enough",
            target.model.aim.run(format!("start-node {node}"))
        )),
    }
}

impl<'a> Repair<'a> {
    fn groups(&self) -> impl Iterator<Item = &ReplicaGroup> {
        let chosen = self.report.chosen(self.target.node, &self.choice);
        chosen.map(|(_, group)| group)
    }

    /// Refuses a named queue that has no replica on the member.
    fn refuse_strangers(&self, checks: &mut Checks<'_>) -> Result<(), Refusal> {
        let ReplicaChoice::Named(vhost, queues) = &self.choice else {
            return Ok(());
        };
        let Target { model, node, .. } = self.target;
        let chosen = self.report.chosen(node, &self.choice);
        let found: BTreeSet<&QueueName> = chosen.map(|((_, name), _)| name).into_set();
        let Some(queue) = queues.iter().find(|it| !found.contains(it)) else {
            return Ok(());
        };
        let mut all = self.report.groups.iter().flat_map(|it| &it.queues);
        if all.any(|(home, name)| home == vhost && name == queue) {
            let reason = format!("{queue} has no replica on {node}");
            return checks.refuse(
                reason,
                advice!("add one: {}", Runbook::QuorumGrow.on(node).run(&model.aim)),
            );
        }
        let mut rows = model.queue_rows(self.target.now).0.iter();
        let instead = if rows.any(|it| it.vhost == *vhost && it.name == *queue) {
            "name only quorum queues".to_owned()
        } else {
            names::queue_advice(model, vhost, queue)
        };
        let reason = format!("vhost {vhost} has no quorum queue {queue}");
        checks.refuse(reason, instead)
    }

    /// The check of the other replicas. Damaged ones that cannot be replaced do not hold up the rest.
    fn majority(&self) -> Judgement {
        let node = self.target.node;
        let answer = replicas::spare(self.report, node, &self.choice);
        let with = |reserve| self.groups().find(|it| it.reserve(node) == reserve);
        let instead = if answer.holds() {
            return answer;
        } else if let Some(group) = with(Reserve::Minority) {
            self.for_minority(group)
        } else if with(Reserve::Nothing).is_some() {
            salvage(self.target)
        } else {
            waiting(
                self.target.model,
                advice!(
                    "wait until they have a leader and have caught up, then {}",
                    Suggestion::from(self.target.action).run(&self.target.model.aim)
                ),
            )
        };
        if matches!(self.choice, ReplicaChoice::Damaged(_)) && with(Reserve::Majority).is_some() {
            return warning(format!("{}: those stay as they are", answer.words()));
        }
        answer.instead(instead)
    }

    /// What gives these queues a majority without the target.
    fn for_minority(&self, group: &ReplicaGroup) -> Advice {
        let Target {
            model, node, now, ..
        } = self.target;
        let rescue = match group.others(node, ALIVE).next() {
            Some(survivor) => repairs::of_lost_majority(model, survivor, node, now),
            None => "keep every member's files, and restore a data directory from a backup".into(),
        };
        let mut others = group.replicas.keys().filter(|it| *it != node);
        if let Some(away) = others.find(|it| !model.hosts_replicas(it, now)) {
            let first = match Asked::from(self.target).at(away) {
                Ok(it) if it.is_running() && it.draining() => {
                    Runbook::Revive.on(away).run(&model.aim)
                }
                Ok(it) if !it.is_running() => it.first(),
                Ok(_) | Err(_) => advice!("see {}", model.aim.quoted(Rmqtop::Check)),
            };
            return advice!(
                "bring {away} back ({}). If it cannot return: {}",
                first,
                rescue
            );
        }
        if group.replicas.get(node) != Some(&ReplicaState::Current) {
            return rescue;
        }
        let mut others = group.replicas.keys();
        match others.find(|it| group.is_damaged_on(it)) {
            Some(other) => advice!(
                "repair {other} first: {}",
                Runbook::ReplicaRepair.on(other).run(&model.aim)
            ),
            None => replicas::strengthen(model, node, now),
        }
    }

    /// The check of the member's folder, and the folder if it has to move.
    fn folder(&self) -> (Judgement, Option<&'a DataPath>) {
        let Target {
            model, node, now, ..
        } = self.target;
        let (host, dir) = (&self.target.host.name, place(self.target));
        let stop = self
            .target
            .host
            .services
            .ordering(&self.target.service(), "stop");
        let by_hand = advice!(
            "on {host}, run {stop}; {}; on {host}, move the contents of {dir} aside, and the \
             *.wal of its wal_data_dir if it has one; then {} and {}",
            shrink_by_hand(self.target),
            Runbook::StartNode.on(node).run(&model.aim),
            Runbook::QuorumGrow.on(node).run(&model.aim)
        );
        let refused = |answer: Judgement| (answer.instead(by_hand.clone()), None);
        if let Some(container) = &self.target.host.services.containers.broker {
            return refused(no(format!(
                "the replicas are in a volume of the container {container}"
            )));
        }
        let folder = match replicas::folder(model, node, now) {
            Ok(folder) => folder,
            Err(gap) => return refused(unknown(gap)),
        };
        match (folder.state, &folder.dir) {
            (FolderState::NoData, _) => {
                let answer = no(format!("{host} has no data directory of {node}"));
                let instead = advice!(
                    "mount its volume; if the data is lost: {}",
                    Runbook::Rejoin.on(node).run(&model.aim)
                );
                (answer.instead(instead), None)
            }
            (FolderState::Fixed, _) | (_, None) => refused(no(format!(
                "{dir} is not a plain directory with the WAL in it"
            ))),
            (FolderState::Empty, _) => (moot(format!("there is nothing in {dir}")), None),
            (FolderState::Filled, Some(path)) => (yes(format!("they are in {dir}")), Some(path)),
        }
    }

    fn blast(&self) -> Vec<Effect> {
        let node = self.target.node;
        let chosen = self.report.chosen(node, &self.choice);
        let chosen = chosen.filter(|(_, it)| it.reserve(node) == Reserve::Majority);
        let queues: Vec<_> = chosen.map(|(id, _)| id).collect();
        let Some(names) = replicas::names(queues.iter().copied()) else {
            return Vec::new();
        };
        let (number, stamp) = (count(queues.len(), "replica"), self.stamp.as_str());
        let whole = (self.choice == ReplicaChoice::All).then(|| {
            Effect::change(format!(
                "all replicas on {node} share one WAL, so the intact ones are replaced too"
            ))
        });
        let lines = [
            Effect::change(format!(
                "{number} on {node} will be copied again from the other members: {names}"
            ))
            .leading(),
            Effect::change("until that is done, one more failure can stop these queues"),
            Effect::change(format!(
                "the old files stay, and use disk space, until you remove them: the folder that ends \
                 with .bak-{stamp} beside {}",
                place(self.target)
            )),
        ];
        lines.into_iter().chain(whole).collect()
    }
}

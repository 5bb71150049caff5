//! Owns what `recover-lost-node` does about queues that have lost their majority: it copies the survivors' data
//! and forces them, or leaves them untouched and says how they can still be saved.

use super::standing::Roster;
use super::{balancers_use, give_up, id, surviving_queues_well};
use crate::arguments::consent::{self, Consent};
use crate::arguments::fence::Fence;
use crate::conditions::judge::{disk, survival};
use crate::effects::effect::Weight;
use crate::prelude::*;
use crate::steps::rotation;
use rmqtop_model::text::format::bytes;
use rmqtop_model::text::words::capitalised;
use rmqtop_model::{Feature, Stamp, Stranded};

const COPY_DEADLINE: Duration = Duration::from_mins(30);
/// Includes the copying of forced queues to their new replicas.
const REPLICAS_DEADLINE: Duration = Duration::from_mins(15);

/// What can and may be done for the queues.
#[derive(Debug)]
pub(super) struct Rescue {
    fence: Fence,
    consent: Consent,
    /// The release, if it cannot force a queue.
    too_old: Option<String>,
    /// The queues that the survivors cannot serve; `None` unless all of them are listed with their replicas.
    listed: Option<StrandedQueues>,
}

/// Lists of names, worded for a sentence; `None` for an empty one.
#[derive(Debug)]
struct StrandedQueues {
    /// The queues that have a surviving replica, but no majority.
    minority: Option<String>,
    /// The queues of which no survivor has a copy.
    no_copy: Option<String>,
    /// The streams among `no_copy`.
    lost_streams: Option<String>,
}

impl Rescue {
    pub(super) fn of(roster: &Roster<'_>, fence: Fence, consent: Consent) -> Self {
        let version = roster.version.as_ref();
        let too_old = version.filter(|it| it.is_release() && !it.has(Feature::ForcedQuorum));
        Self {
            fence,
            consent,
            too_old: too_old.map(ToString::to_string),
            listed: listed(roster),
        }
    }

    pub(super) fn is_fenced(&self) -> bool {
        self.fence == Fence::Attested
    }

    pub(super) fn is_too_old(&self) -> bool {
        self.too_old.is_some()
    }

    /// Whether some queue is without a majority, or may be.
    fn is_needed(&self) -> bool {
        self.listed.as_ref().is_none_or(|it| it.minority.is_some())
    }

    fn forces(&self) -> bool {
        self.is_fenced() && !self.is_too_old() && self.is_needed()
    }

    /// Copies the data of each survivor, if queues will be forced. With consent, one that has no room is skipped.
    pub(super) fn copies(&self, roster: &Roster<'_>, checks: &mut Checks<'_>) -> Vec<Step> {
        if !self.forces() {
            return Vec::new();
        }
        let (answers, steps): (Vec<_>, Vec<_>) = roster.present.iter().map(|it| copy(*it)).unzip();
        let answer = Judgement::gravest(answers);
        if matches!(answer.verdict, Verdict::Failed | Verdict::CannotTell) {
            consent::weigh(checks, &COPY_FITS, answer, self.consent);
        } else {
            checks.found(&COPY_FITS, answer);
        }
        steps.into_iter().flatten().collect()
    }

    /// Takes the lost nodes out of the queues. The broker picks them when the step runs: they cannot be listed
    /// while the cluster is down.
    pub(super) fn replicas(&self, via: Target<'_>, lost: &[NodeName]) -> Step {
        let (node, lost) = (via.node, lost.to_vec());
        let mut before = vec![Question::self_reports(node)];
        before.extend((!lost.is_empty()).then(|| Question::none_runs(lost.clone())));
        let dropped = Question::replicas_dropped(lost.clone());
        let step = if self.forces() {
            let title = "force each queue without a majority onto its most advanced replica, and grow it again";
            let restored = Question::quorums_restored(lost.clone());
            via.step("force-queues", title.to_owned(), REPLICAS_DEADLINE)
                .ctl(node, CtlVerb::ForceReplicas { lost })
                .done_when([restored, dropped])
        } else {
            let title = "remove the lost replicas from the quorum queues that have a majority";
            via.step("drop-replicas", title.to_owned(), REPLICAS_DEADLINE)
                .ctl(node, CtlVerb::DropReplicas { lost })
                .proved_by([dropped])
        };
        step.only_if(before)
    }

    /// Ends a recovery: waits for queues and load balancers, takes the lost servers out, and says what becomes of
    /// the queues.
    pub(super) fn complete(
        &self,
        roster: &Roster<'_>,
        via: Target<'_>,
        lost: &[NodeName],
        (mut effects, mut steps): (Vec<Effect>, Vec<Step>),
        mut checks: Checks<'_>,
    ) -> Result<Draft, Refusal> {
        steps.push(surviving_queues_well(via.host(), lost));
        steps.extend(balancers_use(via.host(), &roster.present));
        let fate = self.check_minority_queues(roster.model, &mut checks);
        if let Some(names) = self.listed.as_ref().and_then(|it| it.lost_streams.as_ref()) {
            let answer = no(format!(
                "no survivor has a replica of these streams: {names}"
            ));
            let answer = answer.instead(aiming(
                roster.model,
                advice!(
                    "bring one of their hosts back, and run {}",
                    Runbook::StartCluster.command()
                ),
            ));
            consent::weigh(&mut checks, &STREAMS_KEPT, answer, self.consent);
        }
        let weight = if self.is_fenced() && self.too_old.is_none() {
            Weight::PossibleLoss
        } else {
            Weight::Interruption
        };
        effects.extend(fate.iter().map(|words| Effect::new(weight, words)));
        let no_copy = self.listed.as_ref().and_then(|it| it.no_copy.as_ref());
        effects.extend(
            no_copy.map(|names| Effect::loss(format!("no survivor has a copy of {names}"))),
        );
        rotation::give_up(via.into(), lost, &mut steps, &mut effects);
        let mut closing = Vec::from_iter(fate.map(|it| capitalised(&it) + "."));
        closing.extend(lost.iter().map(|node| {
            format!(
                "If its host returns: {}. If not, remove it from your configuration.",
                roster.model.aim.run(format!("rejoin {node}"))
            )
        }));
        Ok(checks.plan(via, effects, steps)?.closing(closing))
    }

    /// Adds the warnings about forcing, and says what becomes of the queues without a majority; `None` if there are none.
    fn check_minority_queues(&self, model: &Model, checks: &mut Checks<'_>) -> Option<String> {
        if self.is_fenced() {
            let words = "you confirm that the lost hosts stay off: one that still runs would serve the same queues, with different messages";
            checks.found(&HOSTS_FENCED, warning(words));
        }
        let which = match &self.listed {
            Some(listed) => format!(
                "the queues without a majority ({})",
                listed.minority.as_ref()?
            ),
            None => "quorum queues and streams without a surviving majority".to_owned(),
        };
        Some(if let Some(version) = &self.too_old {
            let words = format!(
                "RabbitMQ {version} cannot force a quorum queue without a majority; 3.12 and later can"
            );
            checks.found(&CAN_FORCE, warning(words));
            format!(
                "{which} stay unavailable, and keep their data: RabbitMQ {version} cannot force them. A quorum \
                 queue continues when a host, even an empty one, joins under a lost name (rejoin), one at a time"
            )
        } else if self.is_fenced() {
            format!(
                "{which} continue from their surviving replicas: the newest messages may be missing, even \
                 confirmed ones, and acknowledged ones may be delivered again"
            )
        } else {
            format!(
                "{which} stay unavailable, and keep their data: once the lost hosts are sure to stay off, \
                 {} saves them, now or later",
                give_up(model).words()
            )
        })
    }
}

fn listed(roster: &Roster<'_>) -> Option<StrandedQueues> {
    let (model, now) = (roster.model, roster.now);
    let page = model.all_queues(now).ok()?;
    let is_raft =
        |row: &&QueueRow| matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream));
    if !roster.runs()
        || page
            .rows
            .iter()
            .filter(is_raft)
            .any(|row| row.members.is_empty())
    {
        return None;
    }
    let survivors = model
        .survivors(now)?
        .without(&Vec::from_iter(roster.lost_names()));
    let named = |kind| {
        survival::named(
            page.rows
                .iter()
                .filter(|row| survivors.leave(row) == Some(kind)),
        )
    };
    let streams = page
        .rows
        .iter()
        .filter(|row| row.queue_type == Some(QueueType::Stream));
    // Those of members that were forgotten earlier are not this run's loss.
    let lost = roster.lost_names();
    let streams = streams.filter(|row| row.members.iter().any(|it| lost.contains(it)));
    Some(StrandedQueues {
        lost_streams: survival::named(
            streams.filter(|row| survivors.leave(row) == Some(Stranded::NoCopy)),
        ),
        minority: named(Stranded::Minority),
        no_copy: named(Stranded::NoCopy),
    })
}

/// Whether the data of a survivor can be copied, and the step if so.
fn copy(target: Target<'_>) -> (Judgement, Option<Step>) {
    let Target {
        model, node, now, ..
    } = target;
    if target.host.services.containers.broker.is_some() {
        let words =
            format!("{node} runs in a container: copy its volume yourself before you confirm");
        return (warning(words), None);
    }
    let host = &target.host.name;
    let space = disk::own_word(model, node, &model.data_spaces, SourceKind::DataSpace, now);
    let (data, space) = match disk::data(model, node, now).and_then(|data| Ok((data, space?))) {
        Ok(known) => known,
        Err(why) => {
            return (
                unknown(why).instead(format!("let root read the broker's data on {host}")),
                None,
            );
        }
    };
    let dir = data.dir.clone();
    if !data.holds.iter().any(|it| it.raw() == node.as_str()) {
        let answer = no(format!("{dir} holds no data of {node}"));
        return (
            answer.instead(format!("copy its data on {host} by hand")),
            None,
        );
    }
    if let Some(objection) = disk::other_data_uncopied(node, space) {
        return (objection, None);
    }
    let (used, free) = (bytes(space.needed()), bytes(space.free));
    let words = format!("the data of {node} takes {used}, and {free} are free");
    let limit = model
        .node(node, now)
        .stats
        .and_then(|it| it.disk_free_limit);
    if space.free.saturating_sub(limit.unwrap_or(0)) <= space.needed() {
        let instead = format!(
            "free space beside {dir} on {host}, above the disk alarm's limit, and run this again"
        );
        return (no(words).instead(instead), None);
    }
    let (service, stamp) = (target.service(), Stamp::new(now.wall));
    let path = dir.aside(&stamp);
    let title = disk::copy_title(node, &dir, &space.other_folders(), &stamp);
    let step = target
        .step(&id("copy-data", node), title, COPY_DEADLINE)
        .sends(Change::CopyData {
            service,
            dir,
            stamp,
        })
        .proved_by([Question::beside_data(node, path)]);
    (yes(words), Some(step))
}

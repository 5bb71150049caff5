//! The last step of a run that changes members or the clients' path. It greets the ports that clients use, and reads
//! whether each durable queue and stream is as usable as before. It never publishes, subscribes or declares.

pub mod capacity;
pub mod expectations;
pub(crate) mod links;
pub mod regressions;
pub mod standby;

use crate::effects::effect::Kind;
use crate::prelude::*;
use rmqtop_forecast::outage::side_effects::qualified;
use rmqtop_model::{Census, PortTest, QueueId, Reach, StreamReport, Without};
use serde::{Deserialize, Serialize};

/// How many queues a comparison lists.
const LISTED_QUEUES: usize = 200;
/// How long a queue may take to elect a leader, and the statistics to show that.
const RECOVERY: Duration = Duration::from_secs(45);
/// The ids and titles of the step.
const PATH_ONLY: (&str, &str) = ("verify-path", "verify the clients' path");
const PATH_AND_QUEUES: (&str, &str) = (
    "compare-queues",
    "verify the clients' path and the durable queues",
);

/// The streams that must work after a run, and the member that says whether they do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamCensus {
    pub(crate) by: NodeName,
    census: Census,
}

impl StreamCensus {
    /// Without a report from before the run, one from afterwards proves nothing about the run.
    pub(crate) fn needs(&self) -> &'static [SourceKind] {
        if self.census.gap.is_some() {
            &[]
        } else {
            &[SourceKind::Streams]
        }
    }
}

/// The member to ask about streams before and after a plan; `None` if the plan cannot affect them.
pub fn stream_witness<'m>(
    draft: &Draft,
    model: &'m Model,
    now: Moment,
) -> Option<(&'m HostEntry, &'m NodeName)> {
    let Draft { plan, forecast, .. } = draft;
    if !forecast.changes_members || !model.has_streams() {
        return None;
    }
    let witnesses = model.inventory.nodes().filter(|(host, node)| {
        let view = model.node(node, now);
        view.state == NodeState::Running
            && view.member != Some(false)
            && model.takes_commands(host)
            && !forecast.left_out.contains(*node)
    });
    witnesses.min_by_key(|(_, node)| plan.action.node() == Some(*node))
}

/// Appends the step. `census` has the queues that must work afterwards, if the plan can affect any. The
/// plan was drafted at `now`, and the streams were read at `read_at`.
pub fn complete(
    draft: &mut Draft,
    census: Option<Census>,
    model: &Model,
    (now, read_at): (Moment, Moment),
) {
    let mut questions = Vec::new();
    if let Some(census) = census {
        let witness = stream_witness(draft, model, now);
        // The start of a stopped cluster counts its queues.
        if draft.plan.stop.is_none() {
            let has_streams = draft.forecast.changes_members && model.has_streams();
            let mut gaps = Vec::from_iter(census.gap.as_deref());
            if has_streams && witness.is_none() && !census.is_empty() {
                gaps.push("no member can be asked about streams");
            }
            for gap in gaps {
                let words = format!("not all queues are verified afterwards: {gap}");
                draft.plan.effects.push(Effect::background(words));
            }
        }
        let streams = witness.and_then(|(_, by)| {
            streams_question(draft, &census, by, model.streams_of(by, read_at))
        });
        questions.push(Question::queues_kept(census));
        questions.extend(streams);
        questions.extend(links::question(draft, model));
    }
    let compares = !questions.is_empty();
    questions.extend(draft.forecast.ends_open.then_some(Question::PathOpen));
    let (id, title) = match (compares, draft.forecast.ends_open) {
        (true, true) => PATH_AND_QUEUES,
        (true, false) => (PATH_AND_QUEUES.0, "verify the durable queues"),
        (false, true) => PATH_ONLY,
        (false, false) => return,
    };
    let steps = &mut draft.plan.steps;
    let has_change = compares || steps.iter().any(|step| step.change.is_some());
    if let Some(host) = steps
        .last()
        .map(|step| step.host.clone())
        .filter(|_| has_change)
    {
        steps.push(Step::new(id, title, host, RECOVERY).done_when(questions));
    }
}

/// The question about the streams of `census` that work now. Names their outage instead if the coordinator, through
/// which every client finds a stream, is left without a majority.
fn streams_question(
    draft: &mut Draft,
    census: &Census,
    by: &NodeName,
    report: Result<&StreamReport, String>,
) -> Option<Question> {
    let kept = |census| {
        Question::streams_kept(StreamCensus {
            by: by.clone(),
            census,
        })
    };
    let report = match report {
        Ok(report) => report,
        Err(why) => {
            let words = format!("the streams' writers are not verified afterwards: {why}");
            draft.plan.effects.push(Effect::background(words));
            return Some(kept(Census::unknown(why)));
        }
    };
    let mut gone = draft.forecast.left_out.clone();
    gone.extend(draft.plan.action.node().cloned());
    let loses_votes = draft.plan.steps.iter().any(|step| step.erases().is_some());
    if !loses_votes
        && report.has_majority_without(&BTreeSet::new())
        && !report.has_majority_without(&gone)
    {
        let words =
            "the stream coordinator loses its majority: no client can open a stream meanwhile";
        draft
            .plan
            .effects
            .push(Effect::interruption(words).of_kind(Kind::Outage));
        if !report.has_majority_without(&draft.forecast.left_out) {
            return None;
        }
    }
    let working = report.working_streams();
    let streams = census.filtered(|id| working.contains(id));
    (!streams.is_empty()).then(|| kept(streams))
}

/// Whether clients should be able to connect, as the Overview says it. Asked only where no port can be greeted.
pub(crate) fn path_open(model: &Model, now: Moment) -> Judgement {
    let doors = model.reach(&Without::default(), now).into_iter();
    Judgement::gravest(doors.map(|door| match door {
        Reach::Open(ref how) => yes(format!("the clients' path was not tried; {how}")),
        // HAProxy's checks and VRRP need a few seconds.
        Reach::Shut(_) => no(door.to_string()).passing(),
        Reach::Unknown(why) => unknown(why),
    }))
}

fn named(queues: &[QueueId], noun: &str, state: &str) -> Option<String> {
    let names = and(queues.iter().take(LISTED_QUEUES).map(qualified));
    let number = count(queues.len(), noun);
    (!queues.is_empty()).then(|| format!("{number} {state}, which the plan did not name: {names}"))
}

/// Whether every queue of the census still works.
pub(crate) fn queues_kept(
    census: &Census,
    model: &Model,
    now: Moment,
) -> Result<Judgement, String> {
    if census.is_empty() {
        return census.gap.clone().map_or_else(
            || Ok(moot("there is no running durable queue to compare")),
            Err,
        );
    }
    let (page, gap) = model.listed_queues(now)?;
    let casualties = census.compare(&page.rows);
    let gone = if gap.is_some() {
        "gone or hidden"
    } else {
        "gone"
    };
    let lines: Vec<String> = named(&casualties.gone, "durable queue", gone)
        .into_iter()
        .chain(named(&casualties.down, "durable queue", "down"))
        .collect();
    if !lines.is_empty() {
        return Ok(Judgement {
            may_pass: casualties.gone.is_empty(),
            ..no(lines)
        });
    }
    let rest = census
        .gap
        .as_ref()
        .map(|gap| format!("; the others are not verified: {gap}"));
    Ok(yes(format!(
        "{} compared, none gone or down{}",
        count(census.len(), "durable queue"),
        rest.unwrap_or_default()
    )))
}

/// Whether the coordinator has a leader, and knows a live writer of every stream of the census.
pub(crate) fn streams_kept(
    StreamCensus { by, census }: &StreamCensus,
    model: &Model,
    now: Moment,
) -> Result<Judgement, String> {
    if let Some(gap) = &census.gap {
        return Err(gap.clone());
    }
    Ok(judge_streams(census, model.streams_of(by, now)?))
}

fn judge_streams(census: &Census, report: &StreamReport) -> Judgement {
    if report.listed.is_none() {
        return no("the stream coordinator has no leader, so no client can open a stream")
            .passing();
    }
    let working = report.working_streams();
    let broken: Vec<QueueId> = census.ids().filter(|id| !working.contains(id)).collect();
    match named(&broken, "stream", "without a writer") {
        Some(words) => no(words).passing(),
        None => yes(format!("{} with a writer", count(census.len(), "stream"))),
    }
}

impl Question {
    /// Whether the plan has seen what this question of a verification compares with.
    pub fn has_baseline(&self) -> bool {
        !self.needs().is_empty() || matches!(self, Self::PortsAnswer { .. })
    }

    /// What a verification says if this question of it stays open.
    pub fn unverified(&self, why: &str) -> String {
        let subject = if matches!(self, Self::PathOpen | Self::PortsAnswer { .. }) {
            "the clients' path is"
        } else if matches!(self, Self::StreamsKept { .. }) {
            "the streams are"
        } else if matches!(self, Self::AlarmsKept { .. }) {
            "the alarms are"
        } else if matches!(self, Self::PoliciesKept { .. }) {
            "the policies are"
        } else {
            "the queues are"
        };
        format!("{subject} not verified: {why}")
    }
}

impl Step {
    /// Whether it is the verification at the end of a run, or of a member's turn.
    pub fn is_verification(&self) -> bool {
        self.after.iter().any(|question| {
            matches!(
                question,
                Question::QueuesKept { .. } | Question::PathOpen | Question::PortsAnswer { .. }
            )
        })
    }

    /// The ports that it greets.
    pub fn port_tests(&self) -> Option<&[PortTest]> {
        self.after.iter().find_map(|question| {
            let Question::PortsAnswer { ports } = question else {
                return None;
            };
            Some(ports.as_slice())
        })
    }

    fn port_tests_mut(&mut self) -> Option<&mut Vec<PortTest>> {
        self.after.iter_mut().find_map(|question| {
            let Question::PortsAnswer { ports } = question else {
                return None;
            };
            Some(ports)
        })
    }

    /// Takes over how `earlier` verifies the clients' path. The steps since then may have broken that.
    pub(crate) fn keep_path_of(&mut self, earlier: &Self) {
        let is_of_path = |question: &Question| {
            matches!(question, Question::PathOpen | Question::PortsAnswer { .. })
        };
        if earlier.port_tests().is_some() {
            self.after.retain(|question| !is_of_path(question));
            let kept = earlier.after.iter().filter(|question| is_of_path(question));
            self.after.extend(kept.cloned());
        }
    }

    /// The queues that it compares.
    pub(crate) fn census_mut(&mut self) -> Option<&mut Census> {
        let Some(Question::QueuesKept { census }) = self.after.first_mut() else {
            return None;
        };
        Some(census)
    }
}

//! The short form of a plan: what happens, what is lost, warnings, interruptions and steps, in that order.
//! The console and the terminal lay it out through `widgets::summary`.

use super::plan::refusal_head;
use crate::action::{Harm, Runbook};
use crate::advice::refusal::Refusal;
use crate::conditions::checks::{
    HOSTS_LOCKED, LOSS_ACCEPTED, LOSSES, NO_DISRUPTION_LOSS, NO_SIDE_LOSS, QUEUE_ROOM,
};
use crate::conditions::judge::rule;
use crate::conditions::question::Question;
use crate::effects::effect::{Effect, Kind, Weight};
use crate::plan::draft::{Draft, Stage};
use crate::plan::{Plan, Preflight, Step, Verdict};
use crate::steps::rotation;
use rmqtop_commands::{Change, MessageCall};
use rmqtop_model::DocumentFormat;
use rmqtop_model::text::words::count;
use rmqtop_model::{NodeName, Ordered, Tally};

/// How many lines of a warning's evidence are shown.
const EVIDENCE: usize = 3;

/// The parts of a summary, in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    Loss,
    /// Clients are not served.
    Outage,
    PossibleLoss,
    /// An effect without a kind, which may be a loss.
    Unranked,
    Warning,
    Interruption,
    Change,
    Background,
}

impl From<&Effect> for Topic {
    fn from(effect: &Effect) -> Self {
        match effect.weight {
            Weight::Loss => Self::Loss,
            Weight::PossibleLoss => Self::PossibleLoss,
            Weight::Unranked => Self::Unranked,
            Weight::Interruption if effect.kind == Kind::Outage => Self::Outage,
            Weight::Interruption => Self::Interruption,
            Weight::Change => Self::Change,
            Weight::Background => Self::Background,
        }
    }
}

/// One sentence of a summary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SummaryLine {
    pub topic: Topic,
    pub brief: String,
    /// A shorter sentence, where rows are scarce.
    pub terse: Option<String>,
    pub full: String,
    /// How many messages it concerns.
    count: Option<u64>,
}

impl SummaryLine {
    fn new(topic: Topic, words: String) -> Self {
        Self {
            topic,
            brief: words.clone(),
            terse: None,
            full: words,
            count: None,
        }
    }
}

impl From<&Effect> for SummaryLine {
    fn from(effect: &Effect) -> Self {
        Self {
            topic: effect.into(),
            brief: effect.brief(),
            terse: effect.terse(),
            full: effect.to_string(),
            count: effect.count,
        }
    }
}

#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Summary {
    pub headline: SummaryLine,
    /// In the order of their topics.
    pub entries: Vec<SummaryLine>,
    /// The first and last number of some steps, and their title.
    pub steps: Vec<(usize, usize, String)>,
    /// The sentence that says why the plan does no more harm.
    pub assurance: Option<&'static str>,
    /// Whether what it removes is saved in a file.
    pub saves: bool,
    /// Whether it is known to lose nothing.
    pub is_lossless: bool,
    /// Whether it is a look that does no more than any look does, and no check has a doubt.
    pub is_harmless_look: bool,
}

impl Summary {
    /// Shows every effect in full, and promises nothing: the plan is advice, or the cluster has moved on since it was made.
    pub fn from_plan(plan: &Plan) -> Self {
        let mut entries = Vec::new();
        for effect in &plan.effects {
            let topic = if plan.is_advice() {
                Topic::Unranked
            } else {
                Topic::from(effect)
            };
            entries.push(SummaryLine::new(topic, effect.to_string()));
        }
        entries.extend(warnings(plan, &[]));
        Self {
            headline: purpose(plan),
            entries,
            steps: steps(plan, None),
            assurance: None,
            saves: false,
            is_lossless: false,
            is_harmless_look: false,
        }
    }

    /// The effects of `draft` are ranked already.
    pub(crate) fn from_draft(draft: &Draft, assurance: Option<&'static str>) -> Self {
        let plan = &draft.plan;
        let effects = &plan.effects;
        if plan.is_advice() {
            return Self::from_plan(plan);
        }
        let (headline, rest) = match effects.split_first() {
            Some((first, rest)) if first.leads => (first.into(), rest),
            Some(_) | None => (purpose(plan), effects.as_slice()),
        };
        let mut entries: Vec<SummaryLine> = rest
            .iter()
            .map(SummaryLine::from)
            .chain(warnings(plan, effects))
            .collect();
        entries.order_by_key(|entry| entry.topic);
        let is_doubted = plan.is_doubted();
        let is_look = |step: &Step| matches!(step.message_call(), Some(MessageCall::Look(_)));
        Self {
            headline,
            entries,
            steps: steps(plan, draft.stage.as_ref()),
            assurance,
            saves: effects.iter().any(|effect| effect.kind == Kind::Saved),
            is_lossless: plan.harm() != Harm::Loss
                && !is_doubted
                && !effects.iter().any(Effect::is_loss),
            is_harmless_look: plan.steps.iter().any(is_look)
                && !is_doubted
                && rest
                    .iter()
                    .all(|effect| effect.weight == Weight::Background),
        }
    }
}

/// Counts what must not go unread among these entries: `1 loss (138 messages), 2 risks, 1 warning`.
pub fn toll<'e>(entries: impl Iterator<Item = &'e SummaryLine>) -> Option<String> {
    let entries: Vec<&SummaryLine> = entries.collect();
    let of = |topic: Topic| entries.iter().filter(move |entry| entry.topic == topic);
    let messages: Tally = of(Topic::Loss).map(|entry| entry.count).collect();
    let messages =
        if of(Topic::Loss).any(|entry| entry.count.is_some()) && messages.whole() != Some(0) {
            format!(" ({})", messages.of("message"))
        } else {
            String::new()
        };
    let losses = match of(Topic::Loss).count() {
        0 => None,
        1 => Some(format!("1 loss{messages}")),
        several => Some(format!("{several} losses{messages}")),
    };
    let others = [
        (Topic::Outage, "outage"),
        (Topic::PossibleLoss, "risk"),
        (Topic::Unranked, "effect"),
        (Topic::Warning, "warning"),
    ];
    let others = others.into_iter().filter_map(|(topic, noun)| {
        let number = of(topic).count();
        (number > 0).then(|| count(number, noun))
    });
    let parts: Vec<String> = losses.into_iter().chain(others).collect();
    (!parts.is_empty()).then(|| parts.join(", "))
}

/// The headline of a plan that has none of its own.
fn purpose(plan: &Plan) -> SummaryLine {
    let step = plan.steps.first().filter(|_| is_service(plan));
    SummaryLine::new(
        Topic::Change,
        step.map_or(plan.action.spec().words, |step| &step.title)
            .to_owned(),
    )
}

fn is_service(plan: &Plan) -> bool {
    Runbook::from(&plan.action) == Runbook::Service
}

/// What the checks that did not pass have found. The losses that were accepted are among the effects.
fn warnings(plan: &Plan, effects: &[Effect]) -> impl Iterator<Item = SummaryLine> {
    let has_loss = effects
        .iter()
        .any(|effect| effect.is_loss() && effect.kind == Kind::Messages)
        || effects.iter().any(Effect::loses_stored_messages);
    let names_queues = effects.iter().any(|effect| effect.ranking.is_some());
    let is_accepted = has_loss && plan.accepts_loss();
    let is_said = move |check: &Preflight| {
        let of_losses = [NO_SIDE_LOSS.id, NO_DISRUPTION_LOSS.id, QUEUE_ROOM.id];
        check.id == LOSS_ACCEPTED.id
            || (!effects.is_empty() && check.evidence == [rule::BLOCKS])
            || (names_queues && check.id == LOSSES.id && check.verdict == Verdict::Warning)
            || (is_accepted && of_losses.contains(&check.id.as_str()))
    };
    let loud = plan.preflight.iter();
    let loud = loud.filter(move |check| check.is_warning() && !is_said(check));
    loud.map(|check| {
        let most = if plan.is_advice() {
            usize::MAX
        } else {
            EVIDENCE
        };
        let mut lines: Vec<String> = check.evidence.iter().take(most).cloned().collect();
        let more = check.evidence.len() - lines.len();
        lines.extend((more > 0).then(|| format!("and {more} more")));
        if lines.is_empty() {
            lines.push(format!("not confirmed: {}", check.title));
        }
        // Without SSH it stands on every plan.
        let topic = if check.id == HOSTS_LOCKED.id {
            Topic::Background
        } else {
            Topic::Warning
        };
        SummaryLine::new(topic, lines.join("; "))
    })
}

/// The steps of a stage share a line, and so does a command that goes to each server of a member.
fn steps(plan: &Plan, stage: Option<&Stage>) -> Vec<(usize, usize, String)> {
    let stage_of = |number: usize| stage.filter(|stage| stage.steps.contains(&(number - 1)));
    let order = |step: &Step| {
        let Some(Change::Haproxy(set)) = step.change.as_ref().filter(|_| step.takes_back.is_none())
        else {
            return None;
        };
        let member = step
            .after
            .iter()
            .chain(&step.before)
            .flat_map(Question::subjects)
            .next();
        Some(rotation::describe(
            set,
            member.map_or(set.server.as_str(), NodeName::as_str),
        ))
    };
    let numbered: Vec<(usize, &Step)> = (1..).zip(&plan.steps).collect();
    let groups = numbered.chunk_by(|(number, one), (_, next)| {
        match (stage_of(*number), stage_of(number + 1)) {
            (None, None) => order(one).is_some() && order(one) == order(next),
            (own, following) => own.is_some() && following.is_some(),
        }
    });
    let line = |group: &[(usize, &Step)]| {
        let (first, step) = *group.first()?;
        let title = match (stage_of(first), order(step).filter(|_| group.len() > 1)) {
            (Some(stage), _) => stage.title.clone(),
            (None, Some(order)) if group.iter().all(|(_, other)| other.host == step.host) => {
                format!("tell HAProxy on {} to {order}", step.host)
            }
            (None, Some(order)) => format!("tell each HAProxy to {order}"),
            (None, None) => step.title.clone(),
        };
        Some((first, first + group.len() - 1, title))
    };
    groups.filter_map(line).collect()
}

/// A refusal, without the checks that passed.
pub fn refusal(refusal: &Refusal) -> String {
    let mut document = refusal_head(refusal, DocumentFormat::Text);
    if let Some(advice) = &refusal.instead {
        document.labelled("Instead", advice.words());
    }
    for check in refusal.preflight.iter().filter(|check| !check.is_quiet()) {
        let evidence = check.evidence.iter().map(String::as_str);
        let evidence: Vec<&str> = evidence.filter(|line| *line != refusal.reason).collect();
        let words = if evidence.is_empty() {
            format!("it requires that {}", check.title)
        } else {
            evidence.join("; ")
        };
        document.paragraph(format!("{} {}: {words}", check.verdict.word(), check.id));
    }
    let checks = refusal.preflight.iter();
    let passed = checks
        .filter(|check| check.verdict == Verdict::Passed)
        .count();
    if passed > 0 {
        document.paragraph(format!(
            "{} passed; --verbose shows everything",
            count(passed, "check")
        ));
    }
    document.into_text()
}

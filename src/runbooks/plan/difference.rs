//! Compares a confirmed plan with one that was made after the wait, and decides which of the two runs. Used by
//! `record::offer` and `planning::recheck`. Only types are compared; a sentence is only shown.

mod intent;

use super::draft::Proposal;
use super::{Plan, Preflight, Step};
use crate::action::Action;
use crate::conditions::checks::LOSSES;
use crate::conditions::question::Question;
use crate::effects::effect::{Effect, Stake, Weight};
use intent::{Intent, is_pinned};
use rmqtop_forecast::Fate;
use rmqtop_model::Tally;
use std::collections::HashMap;
use std::fmt;

/// A loss is much larger once it has more than doubled, and has grown by more than this many messages.
pub(crate) const TRAFFIC: u64 = 20;
/// The same for the queues that go with their clients.
const TRANSIENT_TRAFFIC: u64 = 1000;

/// A reason to ask the operator again.
#[derive(Debug, Clone, PartialEq)]
pub enum Difference {
    Effect(Effect),
    LargerLoss {
        was: u64,
        is: Option<u64>,
    },
    Warning(Preflight),
    /// A line of `fingerprint` about a member, the metadata store or a VIP.
    Cluster(String),
    NewStep {
        title: String,
    },
    DroppedStep {
        title: String,
    },
    Order,
    /// A queue was shown as empty or unused.
    Premise(Box<Question>),
    /// What the plan overwrites, and so its way back.
    Overwritten,
    /// The plan needs more names to be confirmed.
    Harm,
    /// Somebody else has continued the run.
    Journal,
    /// The indexes of the step with which a run continues.
    FirstStep {
        was: usize,
        is: usize,
    },
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Effect(effect) => f.write_str(&effect.brief()),
            Self::LargerLoss { was, is: Some(is) } => {
                write!(
                    f,
                    "the number of messages at stake has grown from {was} to {is}"
                )
            }
            Self::LargerLoss { was, is: None } => {
                write!(
                    f,
                    "the number of messages at stake was {was}, and is no longer known"
                )
            }
            Self::Warning(check) => f.write_str(check.statement().0),
            Self::Cluster(line) => f.write_str(line),
            Self::NewStep { title } => write!(f, "a new or altered step: {title}"),
            Self::DroppedStep { title } => write!(f, "no longer planned: {title}"),
            Self::Order => f.write_str("the steps have another order"),
            Self::Premise(question) => write!(f, "no longer so: {question}"),
            Self::Overwritten => f.write_str("somebody has changed what this plan overwrites"),
            Self::Harm => f.write_str("the checks now find more at stake"),
            Self::Journal => f.write_str("somebody else has resumed this run"),
            Self::FirstStep { was, is } => {
                write!(f, "the run continues with step {}, not {}", is + 1, was + 1)
            }
        }
    }
}

/// What an operator who has confirmed one plan does not know about the `fresh` one, the gravest first.
pub fn between(confirmed: &Proposal, fresh: &Proposal) -> Vec<Difference> {
    let mut found = of_effects(&confirmed.plan.effects, &fresh.plan.effects);
    found.extend(of_warnings(&confirmed.plan, fresh));
    found.extend(of_steps(&confirmed.plan, &fresh.plan));
    if found.is_empty()
        && !fresh.plan.effects.iter().any(is_traffic)
        && fresh.plan.harm() > confirmed.plan.harm()
    {
        found.push(Difference::Harm);
    }
    found
}

/// The plan to run if the two do not differ. That is the fresh one, whose proofs start from the present, unless the
/// confirmed one has shown the name of a backup or a number of messages to take.
pub(crate) fn reconcile(mut confirmed: Plan, fresh: Plan) -> Plan {
    if !is_pinned(&confirmed) {
        return fresh;
    }
    // A queue that was deleted during the wait is no casualty of the run.
    for current in fresh.steps.into_iter().filter(Step::is_verification) {
        let mut steps = confirmed.steps.iter_mut();
        if let Some(stale) = steps.find(|step| step.id == current.id) {
            *stale = current;
        }
    }
    confirmed
}

/// Whether a plan mentions this only because a few messages happen to be passing through a queue.
fn is_traffic(effect: &Effect) -> bool {
    matches!(effect.fate, Some(Fate::Kept | Fate::Altered))
        && effect
            .count
            .is_some_and(|count| (1..=TRAFFIC).contains(&count))
}

fn of_effects(confirmed: &[Effect], fresh: &[Effect]) -> Vec<Difference> {
    let fresh = &fresh
        .iter()
        .filter(|effect| !is_traffic(effect))
        .cloned()
        .collect::<Vec<_>>();
    let mut accepted: HashMap<&Stake, Weight> = HashMap::new();
    for effect in confirmed {
        for stake in &effect.stakes {
            let weight = accepted.entry(stake).or_insert(effect.weight);
            *weight = effect.weight.min(*weight);
        }
    }
    let is_new = |effect: &&Effect| {
        if effect.is_plain_loss() {
            return plain_losses(fresh, effect.weight) > plain_losses(confirmed, effect.weight)
                && !confirmed.contains(effect);
        }
        let mut stakes = effect.stakes.iter();
        stakes.any(|stake| {
            accepted
                .get(stake)
                .is_none_or(|weight| effect.weight < *weight)
        })
    };
    let new: Vec<Difference> = fresh
        .iter()
        .filter(is_new)
        .cloned()
        .map(Difference::Effect)
        .collect();
    let (was, is) = (Toll::of(confirmed), Toll::of(fresh));
    let lasting = was
        .lasting
        .into_iter()
        .zip(is.lasting)
        .filter_map(|(was, is)| {
            let was = was?;
            // A first loss that is among the new effects needs no second line.
            let is_larger = match was {
                0 => is != Some(0) && new.is_empty(),
                _ => is.is_none_or(|is| outgrows(was, is, TRAFFIC)),
            };
            is_larger.then_some(Difference::LargerLoss { was, is })
        });
    let mut larger: Vec<Difference> = lasting.collect();
    larger.truncate(1);
    if outgrows(was.transient, is.transient, TRANSIENT_TRAFFIC) {
        larger.push(Difference::LargerLoss {
            was: was.transient,
            is: Some(is.transient),
        });
    }
    [new, larger].concat()
}

/// How many losses without a stake are at least this grave.
fn plain_losses(effects: &[Effect], weight: Weight) -> usize {
    effects
        .iter()
        .filter(|effect| effect.is_plain_loss() && effect.weight <= weight)
        .count()
}

/// Whether a loss of `is` messages is news to an operator who has confirmed one of `was`.
pub(crate) fn is_much_larger(was: u64, is: u64) -> bool {
    outgrows(was, is, if was == 0 { 0 } else { TRAFFIC })
}

fn outgrows(was: u64, is: u64, traffic: u64) -> bool {
    is.saturating_sub(was) > was.max(traffic)
}

/// The messages that a plan puts at stake.
struct Toll {
    /// The certain losses, and those together with the possible ones; `None` if none of them was counted.
    lasting: [Option<u64>; 2],
    transient: u64,
}

impl Toll {
    fn of(effects: &[Effect]) -> Self {
        let lasting = |weight: Weight| {
            let losses = effects
                .iter()
                .filter(|effect| effect.weight <= weight && !effect.is_transient);
            let tally: Tally = losses
                .filter_map(|effect| effect.tally)
                .map(Tally::at_least)
                .collect();
            tally.at_least()
        };
        let transient = effects.iter().filter(|effect| effect.is_transient);
        Self {
            lasting: [Weight::Loss, Weight::PossibleLoss].map(lasting),
            transient: transient
                .filter_map(|effect| effect.tally?.at_least())
                .sum(),
        }
    }
}

/// A check that a slow host does not answer a second time has found nothing new.
fn of_warnings(confirmed: &Plan, fresh: &Proposal) -> Vec<Difference> {
    let was_shown = |check: &Preflight| {
        confirmed
            .preflight
            .iter()
            .any(|shown| shown.id == check.id && shown.is_warning())
    };
    // `LOSSES` also warns of temporary queues; the effects tell those apart.
    let new = fresh
        .plan
        .preflight
        .iter()
        .filter(|check| !fresh.undecided.contains(&check.id.as_str()))
        .filter(|check| check.is_warning() && check.id != LOSSES.id && !was_shown(check));
    new.cloned().map(Difference::Warning).collect()
}

fn intents(plan: &Plan) -> Vec<(Intent, &Step)> {
    plan.steps
        .iter()
        .filter_map(|step| Some((Intent::of(step)?, step)))
        .collect()
}

fn of_steps(confirmed: &Plan, fresh: &Plan) -> Vec<Difference> {
    let (was, is) = (intents(confirmed), intents(fresh));
    let mut found = Vec::new();
    let mut altered = Vec::new();
    for (intent, step) in &is {
        if let Some((_, shown)) = was.iter().find(|(shown, _)| shown == intent) {
            found.extend(lost_premises(shown, step));
        } else {
            altered.push(&step.id);
            found.push(Difference::NewStep {
                title: step.title.clone(),
            });
        }
    }
    for (intent, step) in &was {
        let is_planned = is.iter().any(|(planned, _)| planned == intent);
        if !is_planned && !intent.may_lapse() && !altered.contains(&&step.id) {
            found.push(Difference::DroppedStep {
                title: step.title.clone(),
            });
        }
    }
    found.dedup();
    let commands = |all: Vec<(Intent, &Step)>| -> Vec<Intent> {
        let intents = all.into_iter().map(|(intent, _)| intent);
        intents
            .filter(|intent| matches!(intent, Intent::Command { .. }))
            .collect()
    };
    if found.is_empty() && commands(was) != commands(is) {
        found.push(Difference::Order);
    }
    // The way back of a pinned plan has its numbers and names, and its own steps guard what it overwrites.
    // That of a deletion has the bindings of temporary queues; the effects name the others.
    let restores = |plan: &Plan| matches!(plan.undo.as_deref(), Some(Action::RunUndo(_)));
    if confirmed.undo != fresh.undo && !is_pinned(confirmed) && !restores(confirmed) {
        found.push(Difference::Overwritten);
    }
    found
}

fn lost_premises(confirmed: &Step, fresh: &Step) -> Vec<Difference> {
    let lost = confirmed.before.iter().filter(|question| {
        matches!(
            question,
            Question::QueueEmpty { .. } | Question::QueueUnused { .. }
        ) && !fresh.before.contains(question)
    });
    lost.cloned()
        .map(Box::new)
        .map(Difference::Premise)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::{Difference, of_effects};
    use crate::effects::effect::{Effect, Stake};
    use rmqtop_forecast::{Fate, Share};
    use rmqtop_model::QueueName;
    use rstest::rstest;

    #[rstest]
    #[case::traffic(&[Some(5)], &[Some(25)], false)]
    #[case::doubled(&[Some(500)], &[Some(1000)], false)]
    #[case::much_larger(&[Some(500)], &[Some(1001)], true)]
    #[case::smaller(&[Some(500)], &[Some(0)], false)]
    #[case::no_longer_empty(&[Some(0)], &[Some(1)], true)]
    #[case::no_longer_known(&[Some(500)], &[None], true)]
    #[case::known_at_last(&[None], &[Some(500)], false)]
    #[case::a_queue_is_not_counted_yet(&[Some(500)], &[Some(510), None], false)]
    #[case::larger_beside_such_a_queue(&[Some(5), None], &[Some(500), None], true)]
    fn a_loss_differs_by_its_size(
        #[case] was: &[Option<u64>],
        #[case] is: &[Option<u64>],
        #[case] differs: bool,
    ) {
        let loss = |counts: &[Option<u64>]| {
            [Effect::loss(format!("{counts:?}")).tallying(counts.iter().copied().collect())]
        };
        assert_eq!(
            of_effects(&loss(was), &loss(is)).len(),
            usize::from(differs)
        );
    }

    #[test]
    fn a_loss_differs_by_its_stake_and_not_by_its_words() {
        let loss = |words, queue| {
            Effect::possible_loss(words).risking([Stake::DeadLetters(QueueName::new(queue))])
        };
        let confirmed = [loss("lost", "orders")];
        assert_eq!(of_effects(&confirmed, &[loss("gone", "orders")]), []);
        assert_eq!(
            of_effects(&confirmed, &[loss("lost", "mail")]),
            [Difference::Effect(loss("lost", "mail"))]
        );
    }

    #[rstest]
    #[case::in_flight(Fate::Kept, 1, false)]
    #[case::a_backlog(Fate::Kept, 500, true)]
    #[case::dropped(Fate::Dropped, 1, true)]
    fn messages_that_only_pass_through_are_no_difference(
        #[case] fate: Fate,
        #[case] count: u64,
        #[case] differs: bool,
    ) {
        let share = Share {
            queue: QueueName::new("orders"),
            fate,
            count: Some(count),
            key: Some("message-ttl"),
            cause: String::new(),
        };
        assert_eq!(
            of_effects(&[], &[Effect::from(&share)]).len(),
            usize::from(differs)
        );
    }

    #[test]
    fn a_risk_that_became_certain_differs_but_not_the_reverse() {
        let (risk, loss) = ([Effect::possible_loss("lost")], [Effect::loss("lost")]);
        assert_eq!(of_effects(&risk, &loss).len(), 1);
        assert_eq!(of_effects(&loss, &risk), []);
    }

    #[test]
    fn temporary_queues_differ_only_by_a_backlog() {
        let temporary = |count| [Effect::loss("lost").counting(Some(count)).transient()];
        assert_eq!(of_effects(&[], &temporary(300)), []);
        assert_eq!(of_effects(&[], &temporary(3000)).len(), 1);
    }
}

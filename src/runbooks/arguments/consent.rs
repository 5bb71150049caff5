//! Owns the rule that no plan loses messages as a side effect unless the operator has said so: the
//! option `--accept-loss`, the check that refuses without it, and the sentences that name a loss.
//! What is lost comes from `forecast::loss`.

use super::Answers;
use crate::effects::effect::{Kind, Stake, Weight, stakes_of};
use crate::prelude::*;
use rmqtop_forecast::{Fate, Outcome, Share};
use rmqtop_model::Tally;

/// Whether a plan may lose messages as a side effect. It belongs to one plan and its numbers, not to
/// the action, so neither an undo nor a plan that is reopened inherits it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Consent {
    #[default]
    Withheld,
    Given,
}

impl Consent {
    /// The answer to `ACCEPT_LOSS`.
    pub(crate) fn of(given: &Answers) -> Self {
        if given.has(ACCEPT_LOSS.key) {
            Self::Given
        } else {
            Self::Withheld
        }
    }
}

impl Plan {
    /// The consent with which it was made.
    pub fn consent(&self) -> Consent {
        if self.accepts_loss() {
            Consent::Given
        } else {
            Consent::Withheld
        }
    }
}

/// The option of every runbook that can lose messages as a side effect.
pub(crate) const ACCEPT_LOSS: Arg = Arg {
    key: "accept-loss",
    takes: Takes::Flag {
        field: "consent",
        off: "refuse if any would be lost",
        on: "accept the loss that the plan names",
    },
    label: "message loss",
    help: "go ahead though messages will be dropped, or may be; confirmed like a purge",
    ..OPTION
};

/// The same option for runbooks that disrupt. They rarely need it, so the console offers it on their
/// refusal instead of in a form.
pub(crate) const ACCEPT_SIDE_EFFECTS: Arg = Arg {
    ask: Some(|_| Prompt::Settled),
    ..ACCEPT_LOSS
};

/// How many queues that fare alike are described one by one.
pub(crate) const FEW: usize = 2;
/// How many shares get a sentence of their own.
const NAMED: usize = 8;

/// Records `answer` for `check`. With consent an objection only warns, and the plan is confirmed like one that
/// destroys data; without it, the refusal offers that option after the safe `instead`.
pub(crate) fn weigh(
    checks: &mut Checks<'_>,
    check: &Check,
    mut answer: Judgement,
    consent: Consent,
) {
    let objects = matches!(answer.verdict, Verdict::Failed | Verdict::CannotTell);
    match consent {
        Consent::Withheld => {
            let offer = |safe: Advice| advice!("{}; or accept the loss with --accept-loss", safe);
            answer.instead = answer.instead.map(offer);
            checks.found(check, answer);
        }
        Consent::Given => {
            checks.found(&check.advising(), answer);
            let words = if objects {
                "the messages that the plan names may be lost for good"
            } else {
                "no loss is expected"
            };
            checks.found(&LOSS_ACCEPTED, warning(words));
        }
    }
}

/// Refuses a complete draft that loses stored messages which its command does not name, unless the operator has accepted
/// that. No planner can forget this rule.
pub fn require_consent(draft: &mut Draft, consent: Consent) -> Result<(), Refusal> {
    let plan = &mut draft.plan;
    // A runbook without the option only restores service, or loses just what it names.
    let can_accept = plan
        .action
        .spec()
        .args
        .iter()
        .any(|arg| arg.key == ACCEPT_LOSS.key);
    let is_side_loss = |effect: &&Effect| !effect.leads && effect.loses_stored_messages();
    let losses: Vec<&Effect> = plan.effects.iter().filter(is_side_loss).collect();
    if losses.is_empty() || !can_accept || gives_up_data(&plan.action) || plan.accepts_loss() {
        return Ok(());
    }
    let answer = no(losses
        .iter()
        .map(|effect| effect.brief())
        .collect::<Vec<_>>());
    let erases = losses
        .iter()
        .any(|effect| effect.stakes.contains(&Stake::Erasure));
    let (check, answer) = if erases {
        let instead = advice!(
            "while their member runs, stop their publishers, and empty those queues, for example with {}",
            Runbook::QueueMove.named()
        );
        (&LOSSES, answer.instead(instead))
    } else {
        // A busy queue may be empty a moment later.
        (
            &NO_SIDE_LOSS,
            answer
                .instead("let their consumers take those messages first")
                .passing(),
        )
    };
    plan.preflight.retain(|made| made.id != check.id);
    let mut checks = Checks::new(&plan.action);
    weigh(&mut checks, check, answer, consent);
    if let Err(mut refusal) = checks.verdict() {
        refusal.preflight.splice(..0, plan.preflight.clone());
        return Err(refusal);
    }
    let made = checks.take();
    plan.preflight.extend(made);
    Ok(())
}

/// Whether losing data is what the command asks for.
fn gives_up_data(action: &Action) -> bool {
    matches!(
        Runbook::from(action),
        Runbook::QueuePurge
            | Runbook::QueueDelete
            | Runbook::VhostDelete
            | Runbook::Wipe
            | Runbook::ForgetOffline
            | Runbook::RecoverLostNode
            | Runbook::RecoverPartition
    )
}

/// No if there are `objections`, with `instead` as the safe alternative; otherwise yes, because `holds`.
pub(crate) fn answer<'s>(
    objections: impl IntoIterator<Item = &'s Share>,
    holds: String,
    instead: impl Into<Advice>,
) -> Judgement {
    let objections: Vec<&Share> = objections.into_iter().collect();
    if objections.is_empty() {
        return yes(holds);
    }
    // The broker counts a new queue, and the bytes of new messages, within seconds.
    let may_pass = objections.iter().all(|it| it.fate == Fate::Unknown);
    let refusal = no(of_shares(objections)
        .iter()
        .map(ToString::to_string)
        .collect::<Vec<_>>())
    .instead(instead);
    Judgement {
        may_pass,
        ..refusal
    }
}

/// What the plan says about an outcome. Many queues that fare alike for the same reason share one effect.
pub(crate) fn effects(outcome: &Outcome) -> Vec<Effect> {
    let is_alike = |one: &Share, other: &Share| {
        one.key.is_some() && (one.fate, one.key) == (other.fate, other.key)
    };
    let (mut rest, mut single, mut effects) = (Vec::from_iter(&outcome.0), Vec::new(), Vec::new());
    while let Some(first) = rest.first().copied() {
        let alike: Vec<&Share> = rest
            .extract_if(.., |it| std::ptr::eq(*it, first) || is_alike(first, it))
            .collect();
        match queues(alike.iter().copied()).len() {
            ..=FEW => single.extend(alike),
            several => effects.push(of_many(first, &alike, several)),
        }
    }
    let (lost, others) = single.into_iter().partition(|it| it.fate.is_loss());
    [effects, of_shares(lost), of_shares(others)].concat()
}

/// One effect for the shares of `several` queues that are like the first.
fn of_many(first: &Share, alike: &[&Share], several: usize) -> Effect {
    let messages: Tally = alike.iter().map(|it| it.count).collect();
    let mut largest_first = alike.to_vec();
    largest_first.order_by_key(|share| std::cmp::Reverse(share.count));
    let mut seen = BTreeSet::new();
    largest_first.retain(|share| seen.insert(&share.queue));
    let mut names: Vec<QueueName> = largest_first
        .iter()
        .map(|share| share.queue.clone())
        .collect();
    let words = if let Some(verb) = first.fate.verb() {
        let (messages, key) = (messages.of("message"), first.key.unwrap_or_default());
        format!("{messages} {verb} {several} queues ({key})")
    } else {
        names.retain(|name| *name != first.queue);
        format!("{first}; likewise")
    };
    let effect = Effect::new(Effect::from(first).weight, words).of_kind(Kind::Messages);
    effect
        .tallying(messages)
        .with_fate(first.fate)
        .naming(names)
        .risking(alike.iter().copied().flat_map(stakes_of))
}

/// The loss that cannot be counted because of `gap`.
pub(crate) fn uncounted(gap: &str) -> Effect {
    let words = format!("an unknown number of messages may be dropped: {gap}");
    Effect::possible_loss(words).of_kind(Kind::Messages)
}

/// The queues in which messages may be lost or pushed out.
pub(crate) fn queues<'s>(shares: impl IntoIterator<Item = &'s Share>) -> Vec<QueueName> {
    let names: BTreeSet<&QueueName> = shares.into_iter().map(|it| &it.queue).into_set();
    names.into_iter().cloned().collect()
}

/// An effect for each of the largest shares, and one that adds up the rest.
fn of_shares(mut shares: Vec<&Share>) -> Vec<Effect> {
    if shares.len() > NAMED {
        shares.order_by_key(|it| std::cmp::Reverse(it.count.unwrap_or(u64::MAX)));
    }
    let rest = shares.split_off(shares.len().min(NAMED));
    let mut lines: Vec<Effect> = shares.into_iter().map(Effect::from).collect();
    lines.dedup();
    for (fate, weight, verb) in [
        (Fate::Dropped, Weight::Loss, "will"),
        (Fate::Unknown, Weight::PossibleLoss, "may"),
    ] {
        let lost: Vec<&Share> = rest.iter().copied().filter(|it| it.fate == fate).collect();
        let messages: Tally = lost.iter().map(|it| it.count).collect();
        let words = format!(
            "{} {verb} be dropped from other queues",
            messages.of("message")
        );
        let effect = Effect::new(weight, words)
            .of_kind(Kind::Messages)
            .tallying(messages)
            .risking(lost.iter().copied().flat_map(stakes_of));
        lines.extend((!lost.is_empty()).then(|| effect.naming(queues(lost))));
    }
    let others = || rest.iter().copied().filter(|it| !it.fate.is_loss());
    if let Some(weight) = others().map(|it| Effect::from(it).weight).min() {
        let effect = Effect::new(weight, "messages of other queues are affected too");
        lines.push(
            effect
                .naming(queues(others()))
                .risking(others().flat_map(stakes_of)),
        );
    }
    lines
}

//! Owns the rule that no plan loses messages as a side effect unless the operator has said so: the
//! option `--accept-loss`, the check that refuses without it, and the sentences that name a loss.
//! What is lost comes from `model::fate`.

use super::arg::Answers;
use super::prelude::*;
use crate::model::fate::{Fate, Outcome, Share};
use crate::model::list::Tally;

/// Whether a plan may lose messages as a side effect. It belongs to one plan and its numbers, not to
/// the action, so neither an undo nor a plan that is reopened inherits it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Consent {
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

/// The option of every runbook that can lose messages as a side effect.
pub(super) const ACCEPT_LOSS: Arg = Arg {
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
pub(super) const ACCEPT_SIDE_EFFECTS: Arg = Arg {
    ask: Some(|_| Prompt::Settled),
    ..ACCEPT_LOSS
};

/// How many shares get a sentence of their own.
const NAMED: usize = 8;

/// Records `answer` for `check`. With consent an objection only warns, and the plan gets the tier that
/// destroys data; without it, the refusal offers that option after the safe `instead`.
pub(super) fn weigh(checks: &mut Checks<'_>, check: &Check, mut answer: Answer, consent: Consent) {
    let objects = matches!(answer.verdict, Verdict::Failed | Verdict::CannotTell);
    match consent {
        Consent::Withheld => {
            let offer = |safe| format!("{safe}; or accept the loss with --accept-loss");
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

/// No if there are `objections`, with `instead` as the safe alternative; otherwise yes, because `holds`.
pub(super) fn answer<'s>(
    objections: impl IntoIterator<Item = &'s Share>,
    holds: String,
    instead: impl Into<String>,
) -> Answer {
    let objections: Vec<&Share> = objections.into_iter().collect();
    if objections.is_empty() {
        return yes(holds);
    }
    // The broker counts a new queue, and the bytes of new messages, within seconds.
    let may_pass = objections.iter().all(|it| it.fate == Fate::Unknown);
    let refusal = no(sentences(objections)).instead(instead);
    Answer {
        may_pass,
        ..refusal
    }
}

/// What the plan says about an outcome: first what is lost, then everything else.
pub(super) fn effects(outcome: &Outcome) -> Vec<String> {
    let others = outcome.0.iter().filter(|it| !it.fate.is_loss());
    [
        sentences(outcome.losses().collect()),
        sentences(others.collect()),
    ]
    .concat()
}

/// The queues in which messages may be lost or pushed out.
pub(super) fn queues<'s>(shares: impl IntoIterator<Item = &'s Share>) -> Vec<QueueName> {
    let names: BTreeSet<&QueueName> = shares.into_iter().map(|it| &it.queue).collect();
    names.into_iter().cloned().collect()
}

/// A sentence for each of the largest shares, and one that adds up the rest.
fn sentences(mut shares: Vec<&Share>) -> Vec<String> {
    if shares.len() > NAMED {
        shares.sort_by_key(|it| std::cmp::Reverse(it.count.unwrap_or(u64::MAX)));
    }
    let rest = shares.split_off(shares.len().min(NAMED));
    let mut lines: Vec<String> = shares.iter().map(ToString::to_string).collect();
    lines.dedup();
    let (lost, others): (Vec<&Share>, _) = rest.into_iter().partition(|it| it.fate.is_loss());
    if !lost.is_empty() {
        let messages: Tally = lost.iter().map(|it| it.count).collect();
        let (messages, names) = (messages.of("message"), some(queues(lost)));
        lines.push(format!(
            "{messages} may be dropped from other queues: {names}"
        ));
    }
    if !others.is_empty() {
        lines.push(format!(
            "messages of other queues are affected too: {}",
            some(queues(others))
        ));
    }
    lines
}

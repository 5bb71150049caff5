//! Owns what `queue-move` and `queue-replay` share: which messages leave each queue, one step for
//! each queue, and what can go wrong on the way.

use super::amqp;
use super::arg::{Answers, number};
use super::hint::Hint;
use super::judge::queue::{takes_copies, unblocked};
use super::prelude::*;
use super::queue::{QUEUES, id, of_queues, purgeable};
use super::queue_look::{Deliveries, deliveries};
use crate::action::Selection;
use crate::invocation::messages::{Destination, HELD, MessageCall, MessageMove, WINDOW};
use crate::model::message::Message;
use crate::model::name::MessageDigest;
use crate::model::subject::Subject;

/// A few hundred messages move per second; another run moves any that remain.
const DEADLINE: Duration = Duration::from_secs(3600);

/// The maximum number of messages to move.
pub(super) const LIMIT: Arg = Arg {
    key: "limit",
    takes: Takes::Number(0, i64::MAX),
    value: "N",
    label: "at most",
    help: "how many, from the head of each queue; 0 for all that are ready now",
    default: Some(ALL),
    ask: Some(|asking| match asking.looked {
        Some(_) => Prompt::Settled,
        None => Prompt::Text(ALL.to_owned()),
    }),
    hints: |typing| {
        let all = Hint::Effect("all that are ready now".to_owned());
        Vec::from_iter((typing.answers.text("limit") == ALL).then_some(all))
    },
    ..OPTION
};

/// The limit that takes every ready message.
const ALL: &str = "0";

/// Single messages. Their position says nothing: consumers take from the head, and a look may reorder.
pub(super) const ONLY: Arg = Arg {
    key: "only",
    place: Place::Options,
    takes: Takes::Text(|text| fault(MessageDigest::try_from(text.to_owned()))),
    value: "DIGEST",
    label: "messages",
    help: "only these messages, by the digests that queue-look shows",
    ask: Some(marked_or_looked_at),
    ..OPTION
};

fn marked_or_looked_at(asking: &Asking<'_>) -> Prompt {
    let Some(looked) = asking.looked else {
        return Prompt::Settled;
    };
    // A copy has another address, and so another digest.
    if let Some(copies) = looked.copies() {
        return Prompt::Unanswerable(format!("{copies}; look again"));
    }
    let is_chosen = |it: &&Message| {
        asking.marks.is_empty() || asking.marks.contains(&Subject::Message(it.number))
    };
    let choice = |it: &Message| {
        Choice::new(&it.digest.to_string(), &format!("message {}", it.number))
            .noted(&it.body.start())
    };
    Prompt::Marks(
        looked
            .messages
            .iter()
            .filter(is_chosen)
            .map(choice)
            .collect(),
        Marked::Each,
    )
}

/// The answers for `LIMIT` and `ONLY`.
pub(super) fn selection(given: &Answers) -> Result<Selection, Fault> {
    let limit = given.read(LIMIT.key, number)?.unsigned_abs();
    let fault = |words: &str| Fault::new(ONLY.key, words);
    if given.has(ONLY.key) && (limit > 0 || given.all(QUEUES.key).len() > 1) {
        return Err(fault("--only takes messages of one queue, and no --limit"));
    }
    let only = given
        .all(ONLY.key)
        .iter()
        .cloned()
        .map(MessageDigest::try_from);
    let only = only
        .collect::<Result<_, _>>()
        .map_err(|words| fault(&words))?;
    Ok(Selection { limit, only })
}

/// The messages that leave one queue.
struct Part {
    row: QueueRow,
    count: u64,
    deliveries: Deliveries,
}

/// The messages that leave one or more queues.
pub(super) struct Batch<'a> {
    target: Target<'a>,
    parts: Vec<Part>,
    only: Vec<MessageDigest>,
    /// The chosen queues in which no message is ready.
    empty: Vec<QueueRow>,
}

impl<'a> Batch<'a> {
    /// Takes messages of each queue through `target`.
    ///
    /// # Errors
    ///
    /// If a queue cannot give messages, or none has any.
    pub(super) fn of(
        target: Target<'a>,
        vhost: &VhostName,
        queues: &[QueueName],
        which: &Selection,
    ) -> Result<(Checks<'a>, Self), Refusal> {
        let (mut checks, mut rows) = of_queues(target, vhost, queues)?;
        checks.found(
            &QUEUE_PURGEABLE,
            Answer::gravest(rows.iter().map(purgeable)),
        );
        checks.verdict()?;
        let is_empty = |row: &QueueRow| row.figures().ready == Some(0);
        let has_any = !rows.iter().all(is_empty);
        let empty = rows
            .extract_if(.., |row| has_any && is_empty(row))
            .collect();
        let mut parts = Vec::new();
        for row in rows {
            let mut count = amqp::taken(&row, which.limit, &mut checks)?;
            let deliveries = deliveries(target, &row);
            if !which.only.is_empty() {
                count = which.only.len() as u64;
                if deliveries.puts_last() && row.figures().ready > Some(HELD as u64) {
                    return checks.refuse(format!("a look sends messages to the end of {}, and only its first {HELD} are searched", row.name), "move all of them to a classic queue, and choose there");
                }
                // The search for them is a look at the others.
                if deliveries.at_risk().is_some() {
                    checks.found(
                        &QUEUE_TAKES_COPIES,
                        takes_copies(target.model, &row, HELD as u64),
                    );
                }
            }
            parts.push(Part {
                row,
                count,
                deliveries,
            });
        }
        checks.found(&PUBLISHING, unblocked(target.model, target.now));
        Ok((
            checks,
            Self {
                target,
                parts,
                only: which.only.clone(),
                empty,
            },
        ))
    }

    /// How many messages there are.
    pub(super) fn count(&self) -> u64 {
        self.parts.iter().map(|part| part.count).sum()
    }

    /// The queues, each with its share if there are several.
    pub(super) fn sources(&self) -> String {
        match self.parts.as_slice() {
            [one] => one.row.name.to_string(),
            several => and(several
                .iter()
                .map(|it| format!("{} ({})", it.row.name, it.count))),
        }
    }

    /// One step for each queue; `describe` gives its title and its proof.
    ///
    /// # Errors
    ///
    /// If rmqtop cannot connect to the target.
    pub(super) fn steps(
        &self,
        checks: &mut Checks<'_>,
        verb: &str,
        to: &Destination,
        mut describe: impl FnMut(&MessageMove) -> (String, Question),
    ) -> Result<Vec<Step>, Refusal> {
        let step = |(place, part): (usize, &Part)| {
            let call = MessageMove {
                vhost: part.row.vhost.clone(),
                from: part.row.name.clone(),
                to: to.clone(),
                count: part.count,
                only: self.only.clone(),
                taking: part.deliveries.taking(),
                had: part.row.figures().messages.unwrap_or(0).max(part.count),
            };
            let (title, proof) = describe(&call);
            let (id, call) = (id(verb, self.parts.len(), place), MessageCall::Move(call));
            amqp::step(self.target, checks, &id, title, DEADLINE, call, proof)
        };
        self.parts.iter().enumerate().map(step).collect()
    }

    /// What the operator must know besides where the messages go, in sentences.
    pub(super) fn caveats(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if !self.empty.is_empty() {
            let names = some(self.empty.iter().map(|row| &row.name));
            lines.push(format!("left out, because no message is ready: {names}"));
        }
        let at_once = self.count().min(WINDOW as u64);
        lines.push(format!(
            "ctrl-c stops it cleanly; if it is killed, up to {at_once} may be in both places"
        ));
        if self.only.is_empty() {
            lines.push("it can be resumed; after a kill, that may move more than planned if new messages arrived".to_owned());
        }
        if !self.only.is_empty() {
            lines.push(format!(
                "only the chosen messages go; to find them, those before them (at most {HELD}) are \
                 fetched and put back, as in a look"
            ));
            lines.extend(
                self.parts
                    .iter()
                    .filter_map(|it| it.deliveries.costs(&it.row.name)),
            );
        } else if self
            .parts
            .iter()
            .any(|it| it.row.figures().ready > Some(it.count))
        {
            lines.push(
                "these are the first ones now, perhaps not those that queue-look showed; --only \
                 takes exactly those"
                    .to_owned(),
            );
        }
        if let Some(names) = self.those(|it| it.deliveries.is_limited()) {
            lines.push(format!(
                "if this run is killed, messages in flight return to {names}; that counts as a \
                 delivery, and a message at its delivery limit is dropped or dead-lettered"
            ));
        }
        let is_full = |it: &Part| !takes_copies(self.target.model, &it.row, at_once).holds();
        if let Some(names) = self.those(|it| it.deliveries.at_risk().is_some() && is_full(it)) {
            lines.push(format!(
                "so is one that cannot be moved: there may be no room for its copy in {names}"
            ));
        }
        lines
    }

    fn those(&self, holds: impl Fn(&Part) -> bool) -> Option<String> {
        let parts = self.parts.iter().filter(|part| holds(part));
        let names: Vec<_> = parts.map(|part| &part.row.name).collect();
        (!names.is_empty()).then(|| some(names))
    }
}

impl Question {
    /// What must still hold when the messages of `call` go, with `later` more after them.
    pub(crate) fn before_moving(call: &MessageMove, later: u64) -> Vec<Self> {
        let mut all = vec![Self::Unblocked];
        if let Destination::Queue(to) = &call.to {
            all.push(Self::queue_takes(&call.vhost, to, call.count + later));
        }
        all
    }
}

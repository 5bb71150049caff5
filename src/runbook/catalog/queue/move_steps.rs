//! Owns what `queue-move` and `queue-replay` share: which messages leave each queue, one step for
//! each queue, and what can go wrong on the way.

use super::amqp_access;
use super::purge_delete::{QUEUES, id, of_queues, purgeable};
use crate::action::Selection;
use crate::invocation::messages::{Destination, HELD, MessageCall, MessageMove, window};
use crate::model::fate::topology::{Load, Queue, Topology};
use crate::model::fate::transfer::REPUBLISHING;
use crate::model::message::Message;
use crate::model::name::MessageDigest;
use crate::model::subject::Subject;
use crate::runbook::arg::{Answers, number};
use crate::runbook::hint::Hint;
use crate::runbook::judge::queue::unblocked;
use crate::runbook::loss::{self, Consent};
use crate::runbook::prelude::*;

/// Another run moves any messages that remain.
const DEADLINE: Duration = Duration::from_secs(3600);

/// The maximum number of messages to move.
pub(in crate::runbook) const LIMIT: Arg = Arg {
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
pub(in crate::runbook) const ONLY: Arg = Arg {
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
pub(in crate::runbook) fn selection(given: &Answers) -> Result<Selection, Fault> {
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
struct Part<'a> {
    queue: &'a Queue,
    count: u64,
}

/// The messages that leave one or more queues.
pub(in crate::runbook) struct Batch<'a> {
    target: Target<'a>,
    parts: Vec<Part<'a>>,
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
    pub(in crate::runbook) fn of(
        target: Target<'a>,
        topology: &'a Topology,
        (vhost, queues): (&VhostName, &[QueueName]),
        which: &Selection,
        consent: Consent,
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
            let mut count = amqp_access::taken(&row, which.limit, &mut checks)?;
            let queue = amqp_access::source(topology, target, (vhost, &row.name), &mut checks)?;
            if !which.only.is_empty() {
                count = which.only.len() as u64;
                if queue.requeues_last() && row.figures().ready > Some(HELD as u64) {
                    return checks.refuse(format!("a look sends messages to the end of {}, and only its first {HELD} are searched", row.name), "move all of them to a classic queue, and choose there");
                }
                // The search for them is a look at the others.
                if queue.settings.requeue_limit().is_some() {
                    let answer = amqp_access::takes_copies(&row.name, &queue.requeue(HELD as u64));
                    loss::weigh(&mut checks, &QUEUE_TAKES_COPIES, answer, consent);
                }
            }
            parts.push(Part { queue, count });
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
    pub(in crate::runbook) fn count(&self) -> u64 {
        self.parts.iter().map(|part| part.count).sum()
    }

    /// The messages, taken to be of average size for their queues.
    pub(in crate::runbook) fn load(&self) -> Load {
        let each = self
            .parts
            .iter()
            .map(|it| it.queue.contents().all().part(it.count));
        each.fold(Load::NOTHING, Load::and)
    }

    /// The safe alternative if not all fit: the largest `--limit` for which `fits` holds.
    pub(in crate::runbook) fn fewer(&self, fits: impl Fn(Load) -> bool) -> Option<String> {
        let with = |limit: u64| {
            let each = self
                .parts
                .iter()
                .map(|it| it.queue.contents().all().part(it.count.min(limit)));
            fits(each.fold(Load::NOTHING, Load::and))
        };
        let (mut low, mut high) = (0, self.count());
        while low < high {
            let middle = low + (high - low).div_ceil(2);
            (low, high) = if with(middle) {
                (middle, high)
            } else {
                (low, middle - 1)
            };
        }
        (low > 0 && self.only.is_empty())
            .then(|| format!("take only those that fit, with --limit {low}"))
    }

    /// The queues, each with its share if there are several.
    pub(in crate::runbook) fn sources(&self) -> String {
        match self.parts.as_slice() {
            [one] => one.queue.name().to_string(),
            several => and(several
                .iter()
                .map(|it| format!("{} ({})", it.queue.name(), it.count))),
        }
    }

    /// One step for each queue; `describe` gives its title and its proof. The run watches the queues in
    /// `scope`, except those in which a loss is `accepted`.
    ///
    /// # Errors
    ///
    /// If rmqtop cannot connect to the target.
    pub(in crate::runbook) fn steps(
        &self,
        checks: &mut Checks<'_>,
        verb: &str,
        to: &Destination,
        (scope, accepted): (&Subject, &Vec<QueueName>),
        mut describe: impl FnMut(&MessageMove) -> (String, Question),
    ) -> Result<Vec<Step>, Refusal> {
        let step = |(place, part): (usize, &Part<'_>)| {
            let row = &part.queue.row;
            let call = MessageMove {
                vhost: row.vhost.clone(),
                from: row.name.clone(),
                to: to.clone(),
                count: part.count,
                only: self.only.clone(),
                taking: amqp_access::taking(part.queue),
                had: row.figures().messages.unwrap_or(0).max(part.count),
            };
            let (title, proof) = describe(&call);
            let (id, call) = (id(verb, self.parts.len(), place), MessageCall::Move(call));
            let mut step =
                amqp_access::step(self.target, checks, &id, title, DEADLINE, call, proof)?;
            step.before
                .push(Question::room_known(&row.vhost, &row.name, scope, accepted));
            Ok(step)
        };
        self.parts.iter().enumerate().map(step).collect()
    }

    /// What the operator must know besides where the messages go, in sentences.
    pub(in crate::runbook) fn caveats(&self) -> Vec<String> {
        let mut lines = REPUBLISHING.map(str::to_owned).to_vec();
        if !self.empty.is_empty() {
            let names = some(self.empty.iter().map(|row| &row.name));
            lines.push(format!("left out, because no message is ready: {names}"));
        }
        let each = self
            .parts
            .iter()
            .map(|it| it.count.min(window(it.count) as u64));
        let at_once = each.max().unwrap_or(0);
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
            let costs = self.parts.iter().map(|it| it.queue.requeue(HELD as u64));
            lines.extend(costs.flat_map(|outcome| loss::effects(&outcome)));
        } else if self
            .parts
            .iter()
            .any(|it| it.queue.row.figures().ready > Some(it.count))
        {
            lines.push(
                "these are the first ones now, perhaps not those that queue-look showed; --only \
                 takes exactly those"
                    .to_owned(),
            );
        }
        if let Some(names) = self.those(|it| it.queue.settings.delivery_limit.is_some()) {
            lines.push(format!(
                "if this run is killed, messages in flight return to {names}; that counts as a \
                 delivery, and a message at its delivery limit is dropped or dead-lettered"
            ));
        }
        if let Some(names) = self.those(|it| it.queue.requeue(at_once).losses().next().is_some()) {
            lines.push(format!(
                "so is one that cannot be moved: there may be no room for its copy in {names}"
            ));
        }
        lines
    }

    fn those(&self, holds: impl Fn(&Part<'_>) -> bool) -> Option<String> {
        let parts = self.parts.iter().filter(|part| holds(part));
        let names: Vec<_> = parts.map(|part| part.queue.name()).collect();
        (!names.is_empty()).then(|| some(names))
    }
}

impl Step {
    /// What must hold when the messages of `call` go, with `later` more after them; and the question
    /// whose answer the move watches while it runs. Plans of earlier releases lack that one.
    pub(crate) fn before_moving(
        &self,
        call: &MessageMove,
        later: u64,
    ) -> (Vec<Question>, Question) {
        let is_watch = |it: &Question| matches!(it, Question::RoomKnown { .. });
        let (watch, mut all): (Vec<_>, Vec<_>) = self.before.iter().cloned().partition(is_watch);
        let watch = watch.into_iter().next().unwrap_or_else(|| {
            let scope = Subject::Vhost(call.vhost.clone());
            Question::room_known(&call.vhost, &call.from, scope, Vec::new())
        });
        all.push(Question::Unblocked);
        if let Destination::Queue(to) = &call.to
            && !watch.accepted_losses().contains(to)
        {
            all.push(Question::queue_takes(&call.vhost, to, call.count + later));
        }
        (all, watch)
    }
}

impl Question {
    /// The queues whose room a move does not watch.
    pub(crate) fn accepted_losses(&self) -> &[QueueName] {
        if let Self::RoomKnown { accepted, .. } = self {
            accepted
        } else {
            &[]
        }
    }
}

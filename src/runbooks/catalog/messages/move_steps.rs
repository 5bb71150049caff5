//! Owns what the runbooks that take messages share: which leave each queue, one step for each queue, and what
//! can go wrong on the way.

mod effects;

use super::purge_delete::{id, of_queues, purgeable};
use super::{amqp_access, scan_limits};
use crate::action::Selection;
use crate::arguments::consent::{self, Consent};
use crate::conditions::judge::queue::unblocked;
use crate::prelude::*;
use rmqtop_commands::messages::HELD;
use rmqtop_commands::{Destination, Holding, MessageCall, MessageMove, MessageScan, Outlet};
use rmqtop_forecast::{Load, Queue, Topology};
use rmqtop_model::{FilterError, MessageDigest, MessageFilter, QueueKind, Subject};
use std::rc::Rc;

/// Another run moves any messages that remain.
const DEADLINE: Duration = Duration::from_secs(3600);

/// Which messages are wanted, and where they go.
pub(crate) struct MoveRequest<'r> {
    pub(crate) vhost: &'r VhostName,
    pub(crate) queues: &'r [QueueName],
    pub(crate) which: &'r Selection,
    pub(crate) filter: Option<&'r str>,
    pub(crate) outlet: Outlet,
}

/// The messages that leave one queue.
#[derive(Clone, Copy)]
struct Part<'a> {
    queue: &'a Queue,
    count: u64,
    /// Set if a scan holds messages until its end.
    holds: Option<Holding>,
}

/// The messages that leave one or more queues.
pub(crate) struct Batch<'a> {
    target: Target<'a>,
    parts: Vec<Part<'a>>,
    only: Vec<MessageDigest>,
    filter: Option<(String, Rc<MessageFilter>)>,
    outlet: Outlet,
    /// The chosen queues in which no message is ready.
    empty: Vec<QueueRow>,
}

impl<'a> Batch<'a> {
    /// Takes messages of each queue through `target`.
    ///
    /// # Errors
    ///
    /// If a queue cannot give messages, or none has any.
    pub(crate) fn of(
        target: Target<'a>,
        topology: &'a Topology,
        MoveRequest {
            vhost,
            queues,
            which,
            filter,
            outlet,
        }: MoveRequest<'_>,
        consent: Consent,
    ) -> Result<(Checks<'a>, Self), Refusal> {
        let (mut checks, mut rows) = of_queues(target, vhost, queues)?;
        let is_stream = |row: &&QueueRow| row.queue_type == Some(QueueType::Stream);
        if let Some(row) = rows.iter().find(is_stream).filter(|_| !outlet.removes()) {
            let reason = format!(
                "{} is a stream, which can be neither searched nor exported",
                row.name
            );
            return checks.refuse(
                reason,
                advice!("read it with {} --from", Runbook::QueueLook.named()),
            );
        }
        checks.found(
            &QUEUE_PURGEABLE,
            Judgement::gravest(rows.iter().map(purgeable)),
        );
        checks.verdict()?;
        let is_empty = |row: &QueueRow| row.figures().ready == Some(0);
        let has_any = !rows.iter().all(is_empty);
        // A count of zero may be stale, so a run that saves all messages looks into such a queue too.
        let saves_all =
            target.action.takes_all() && filter.is_none() && matches!(outlet, Outlet::File(_));
        let is_skipped = |row: &QueueRow| !saves_all || row.figures().consumers != Some(0);
        let empty = rows
            .extract_if(.., |row| has_any && is_empty(row) && is_skipped(row))
            .collect();
        let filter = filter
            .map(|it| {
                Ok((
                    it.to_owned(),
                    Rc::new(MessageFilter::parse(it, target.now.wall)?),
                ))
            })
            .transpose();
        let mut batch = Self {
            target,
            parts: Vec::new(),
            only: which.only.clone(),
            filter: filter.map_err(|why: FilterError| checks.refused(why.to_string()))?,
            outlet,
            empty,
        };
        for row in rows {
            let count = if has_any && is_empty(&row) {
                0
            } else {
                amqp_access::taken(target.model, &row, which.limit, &mut checks)?
            };
            let queue = amqp_access::source(topology, target, (vhost, &row.name), &mut checks)?;
            let part = batch.part(&mut checks, (queue, count), consent)?;
            batch.parts.push(part);
        }
        // Without a publisher it works during an alarm, which it may end.
        let copies = |it: &Part<'_>| batch.puts_back() && it.queue.may_need_copies();
        let publishes_here =
            batch.outlet == Outlet::Broker && target.action.target_cluster(target.model).is_none();
        if publishes_here || batch.parts.iter().any(copies) {
            checks.found(&PUBLISHING, unblocked(target.model, target.now));
        }
        Ok((checks, batch))
    }

    fn is_search(&self) -> bool {
        self.filter.is_some() || !self.only.is_empty()
    }

    fn puts_back(&self) -> bool {
        self.is_search() || !self.outlet.removes()
    }

    /// How many messages of a part are fetched at most, if the broker can hold them.
    fn wanted(&self, queue: &Queue, count: u64) -> u64 {
        let ready = queue.row.figures().ready.filter(|_| self.is_search());
        ready.unwrap_or(count)
    }

    /// Checks that the messages which are put back survive that.
    fn part(
        &self,
        checks: &mut Checks<'_>,
        (queue, count): (&'a Queue, u64),
        consent: Consent,
    ) -> Result<Part<'a>, Refusal> {
        let count = if self.only.is_empty() {
            count
        } else {
            self.only.len() as u64
        };
        let (name, wanted) = (queue.name(), self.wanted(queue, count));
        // A plain move finds single messages in a short queue.
        let is_short =
            self.outlet == Outlet::Broker && self.filter.is_none() && wanted <= HELD as u64;
        let holds = (self.puts_back() && !is_short)
            .then(|| scan_limits::holding(self.target, queue, consent));
        if holds.is_some_and(|it| it.messages == 0) {
            return checks.refuse(
                format!("{name} writes each message that is put back to disk again, and a member has no room for that"),
                advice!(
                    "free disk space first, or take all messages out: {}",
                    Runbook::QueueExport.command().flag("remove")
                ),
            );
        }
        if let Some(holds) = holds.filter(|it| !self.is_search() && it.messages < count) {
            return checks.refuse(
                format!(
                    "the broker lacks the room to hold the {count} messages of {name} until the end"
                ),
                format!(
                    "add --remove, or save only the first with --limit {}",
                    holds.messages
                ),
            );
        }
        let mut answers = Vec::new();
        if self.puts_back() && queue.may_need_copies() {
            answers.push(amqp_access::takes_copies(name, &queue.requeue(wanted)));
        }
        if holds.is_some() && queue.settings.delivery_limit.is_some() {
            answers.push(scan_limits::survives_kills(queue));
        }
        let survives = holds.map(|holds| scan_limits::survives_holding(queue, holds, wanted));
        answers.extend(survives.filter(|answer| !answer.holds() || consent == Consent::Given));
        if !answers.is_empty() {
            consent::weigh(
                checks,
                &QUEUE_TAKES_COPIES,
                Judgement::gravest(answers),
                consent,
            );
        }
        Ok(Part {
            queue,
            count,
            holds,
        })
    }

    /// The messages, for the start of a sentence.
    pub(crate) fn messages(&self) -> String {
        let messages = count(self.count(), "ready message");
        match &self.filter {
            Some((_, filter)) => format!(
                "up to {messages} {}",
                filter.describe(self.target.model.zone.as_ref())
            ),
            None if self.target.action.takes_all()
                && matches!(self.outlet, Outlet::File(_) | Outlet::Copy(_)) =>
            {
                format!("all ready messages ({} as last counted)", self.count())
            }
            None => messages,
        }
    }

    pub(crate) fn queues(&self) -> Vec<&QueueName> {
        let parts = self.parts.iter().filter(|it| it.count > 0);
        parts.map(|it| it.queue.name()).collect()
    }

    /// A batch for each queue that gives messages.
    pub(crate) fn by_queue(&self) -> impl Iterator<Item = (&'a Queue, Self)> {
        self.parts.iter().map(|part| {
            let alone = Self {
                target: self.target,
                parts: vec![*part],
                only: self.only.clone(),
                filter: self.filter.clone(),
                outlet: self.outlet.clone(),
                empty: Vec::new(),
            };
            (part.queue, alone)
        })
    }

    /// How many messages there are.
    pub(crate) fn count(&self) -> u64 {
        self.parts.iter().map(|part| part.count).sum()
    }

    /// The messages, taken to be of average size for their queues. Nobody knows how many will match a filter,
    /// so one stands for them, and the run watches the room for each.
    pub(crate) fn load(&self) -> Load {
        let most = self.filter.as_ref().map_or(u64::MAX, |_| 1);
        let each = self
            .parts
            .iter()
            .map(|it| it.queue.contents().all().part(it.count.min(most)));
        each.fold(Load::NOTHING, Load::and)
    }

    /// The safe alternative if not all fit: the largest `--limit` for which `fits` holds.
    pub(crate) fn fewer(&self, fits: impl Fn(Load) -> bool) -> Option<String> {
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
        (low > 0 && !self.is_search())
            .then(|| format!("take only those that fit, with --limit {low}"))
    }

    /// The queues, each with its share if there are several.
    pub(crate) fn sources(&self) -> String {
        match self.parts.as_slice() {
            [one] => one.queue.name().to_string(),
            several => and(several
                .iter()
                .map(|it| format!("{} ({})", it.queue.name(), it.count))),
        }
    }

    /// One step for each queue; `describe` gives its title and its proof. The run watches the queues in
    /// `scope`, by default the source, except those in which a loss is `accepted`.
    ///
    /// # Errors
    ///
    /// If rmqtop cannot connect to the target.
    pub(crate) fn steps(
        &self,
        checks: &mut Checks<'_>,
        verb: &str,
        to: &Destination,
        (scope, accepted): (Option<&Subject>, &Vec<QueueName>),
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
                keeps_keys: self.outlet == Outlet::Broker && !self.target.action.rekeys(),
            };
            let (title, proof) = describe(&call);
            let (id, call) = (id(verb, self.parts.len(), place), self.call(part, call));
            let mut step =
                amqp_access::step(self.target, checks, &id, title, DEADLINE, call, proof)?;
            let scope = scope
                .cloned()
                .unwrap_or_else(|| Subject::queue(&row.vhost, &row.name));
            step.before.push(match to.elsewhere() {
                Some(distant) => {
                    Question::room_known(&distant.vhost, &distant.queue, scope, accepted)
                        .on(to.cluster())
                }
                None => Question::room_known(&row.vhost, &row.name, scope, accepted),
            });
            Ok(step)
        };
        self.parts.iter().enumerate().map(step).collect()
    }

    /// The steps for messages that go to no queue.
    pub(crate) fn own_steps(
        &self,
        checks: &mut Checks<'_>,
        verb: &str,
    ) -> Result<Vec<Step>, Refusal> {
        self.steps(
            checks,
            verb,
            &Destination::OwnQueue,
            (None, &Vec::new()),
            |call| {
                let messages = count(call.count, "message");
                let most = self.filter.as_ref().map_or("", |_| "up to ");
                (
                    format!("{verb} {most}{messages} of {}", call.from),
                    Question::queue_served(&call.vhost, &call.from),
                )
            },
        )
    }

    fn call(&self, Part { queue, holds, .. }: &Part<'_>, mut taken: MessageMove) -> MessageCall {
        if self.outlet == Outlet::Broker && holds.is_none() {
            return MessageCall::Move(taken);
        }
        // Even the test of the permission to publish a copy would be blocked.
        if !self.puts_back() && !unblocked(self.target.model, self.target.now).holds() {
            taken.taking.delivery_limit = None;
            taken.taking.failure_limit = None;
        }
        let mut outlet = self.outlet.clone();
        if let Outlet::File(file) | Outlet::Copy(file) = &mut outlet {
            let is_quorum = queue.settings.kind == QueueKind::Quorum;
            if is_quorum { "quorum" } else { "classic" }.clone_into(&mut file.queue_type);
        }
        let filter = self.filter.as_ref().map(|(typed, _)| typed.clone());
        MessageCall::Scan(MessageScan {
            taken,
            outlet,
            filtered_at: filter.is_some().then_some(self.target.now.wall),
            filter,
            holds: *holds,
            may_subscribe: queue.auto_delete == Some(false),
        })
    }
}

impl Step {
    /// What must hold when the messages of `call` go, with `later` more after them; and the question
    /// whose answer the move watches while it runs. Plans of earlier releases lack that one.
    pub fn before_moving(&self, call: &MessageMove, later: u64) -> (Vec<Question>, Question) {
        let is_watch = |it: &Question| matches!(it.plain(), Question::RoomKnown { .. });
        let (watch, mut all): (Vec<_>, Vec<_>) = self.before.iter().cloned().partition(is_watch);
        let watch = watch.into_iter().next().unwrap_or_else(|| {
            let scope = Subject::Vhost(call.vhost.clone());
            Question::room_known(&call.vhost, &call.from, scope, Vec::new())
        });
        let scan = match self.message_call() {
            Some(MessageCall::Scan(scan)) => Some(scan),
            _ => None,
        };
        all.extend(
            scan.is_none_or(|it| it.outlet == Outlet::Broker)
                .then(|| Question::Unblocked.on(call.to.cluster())),
        );
        if let Some(to) = call.to.queue()
            && !watch.accepted_losses().contains(to)
            && scan.is_none_or(|it| it.filter.is_none())
        {
            let vhost = call
                .to
                .elsewhere()
                .map_or(&call.vhost, |distant| &distant.vhost);
            all.push(Question::queue_takes(vhost, to, call.count + later).on(call.to.cluster()));
        }
        (all, watch)
    }
}

impl Question {
    /// The queues whose room a move does not watch.
    pub fn accepted_losses(&self) -> &[QueueName] {
        if let Self::RoomKnown { accepted, .. } = self.plain() {
            accepted
        } else {
            &[]
        }
    }
}

//! What a queue does when its consumers disconnect or its node stops (`rabbit_amqqueue_process`,
//! `rabbit_fifo`, `rabbit_amqqueue:on_node_down`).

use super::clients::Cut;
use super::{Analysis, Condition, Precaution, Risk, SideEffects, qualified};
use crate::loss::arrival::{Excess, Flow, Forecast, excess, span};
use crate::loss::{Fate, Share};
use crate::outage::disruption::Disruption;
use crate::outage::impact::{is_only_copy, loses_quorum};
use crate::routing::routes::Key;
use crate::routing::topology::{Load, Queue, Topology};
use rmqtop_model::queues::exposure::USUAL_DELIVERY_LIMIT;
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::queues::migration::is_auxiliary;
use rmqtop_model::queues::retention::LONG_ENOUGH;
use rmqtop_model::{Feature, IntoTree, Overflow, QueueId, QueueKind};
use std::collections::BTreeSet;
use std::time::Duration;

/// A consumer that stays away for this long has a fault of its own.
const DISTANT: Duration = Duration::from_mins(15);

/// One queue under the plan.
struct Affected<'a> {
    id: QueueId,
    queue: &'a Queue,
    cut: Cut,
    /// Whether its process ends, and starts again here or on a mirror.
    restarts: bool,
    /// Its persistent messages.
    load: Load,
}

impl Queue {
    fn is_lasting(&self) -> bool {
        self.row.durable != Some(false) && self.row.exclusive != Some(true)
    }

    fn expires_soon(&self) -> bool {
        self.settings.expires.is_some_and(|it| it < LONG_ENOUGH)
    }

    /// Whether losing its consumers, or a restart, can cost it messages.
    fn is_fragile(&self) -> bool {
        let settings = &self.settings;
        self.is_lasting()
            && settings.kind != QueueKind::Stream
            && (self.auto_delete == Some(true)
                || self.expires_soon()
                || settings.is_bounded()
                || settings.delivery_limit == Some(0))
    }

    /// An unknown size is a risk, and must not hide a known excess in number.
    fn known_excess(&self, load: Load) -> Option<Excess> {
        let bytes = load.bytes.or(Some(0));
        excess(&self.settings, Load { bytes, ..load })
    }

    /// No policy lifts the limit of an argument or of an operator policy.
    fn remedy_for_excess(&self, topology: &Topology) -> Precaution {
        let without_policy = self.under(None, topology.series);
        without_policy
            .known_excess(self.contents().all())
            .map_or(Precaution::RaiseLimit, |_| Precaution::Consume)
    }

    pub(super) fn id(&self) -> QueueId {
        (self.row.vhost.clone(), self.name().clone())
    }
}

impl Analysis<'_> {
    /// Judges every queue but those that go with a link.
    pub(super) fn judge_queues(&self, of_links: &BTreeSet<QueueId>, effects: &mut SideEffects) {
        for (vhost, topology) in &self.topologies {
            let may_go = |it: &&Queue| {
                it.auto_delete == Some(true)
                    || it.settings.expires.is_some()
                    || of_links.contains(&it.id())
            };
            effects.temporary_queues += topology
                .all_queues()
                .filter(|it| it.is_lasting())
                .filter(may_go)
                .count() as u64;
            // A queue that is down takes no dead letters.
            let mut serving = topology.clone();
            serving.queues.retain(|_, it| !self.goes_down(it));
            let has_outage = serving.queues.len() < topology.queues.len();
            let mut forecast = Forecast::new(&serving);
            let mut ending = BTreeSet::new();
            for queue in topology
                .all_queues()
                .filter(|it| !of_links.contains(&it.id()))
            {
                if self.is_erased(queue) && (queue.is_lasting() || !self.is_on_stopped(queue)) {
                    continue;
                }
                let it = self.affected(queue);
                if queue.is_fragile() && self.extent.disruptions.iter().any(Disruption::interrupts)
                {
                    effects.needs_counts = true;
                    effects.rests_on_statistics |=
                        it.load.messages != Some(0) || queue.settings.kind == QueueKind::Quorum;
                }
                let is_deleted = self.delete(&it, effects);
                if is_deleted || self.risks(&it).any(|risk| risk == Risk::Temporary) {
                    ending.insert(queue.name());
                }
                if is_deleted {
                    continue;
                }
                if !self.promote(&it, effects) {
                    self.trim(&it, (&serving, &mut forecast), effects);
                }
                for risk in self
                    .risks(&it)
                    .chain(dead_letters(queue).filter(|_| has_outage))
                {
                    let name = qualified(&it.id);
                    effects.risk(risk, &name);
                    effects.queues.insert(name.to_string(), it.id.clone());
                }
                self.count_volatile(&it, effects);
                if self.must_remain(&it) {
                    effects.census.add(it.id);
                }
            }
            self.judge_routes((vhost, topology), &ending, effects);
        }
    }

    fn count_volatile(&self, it: &Affected<'_>, effects: &mut SideEffects) {
        if self.ends_with_node(it.queue) {
            self.count_temporary(it.queue, Cut::All, effects);
        } else if self.risks(it).any(|risk| risk == Risk::Temporary) {
            self.count_temporary(it.queue, it.cut, effects);
        } else if self.loses_memory(it.queue) {
            self.count_transient(it.queue, effects);
        }
    }

    fn affected<'q>(&self, queue: &'q Queue) -> Affected<'q> {
        let id = queue.id();
        let all = queue.contents().all();
        let transient = self.exposure.queues.get(&id).map_or(0, |it| it.transient);
        Affected {
            cut: self.cut(queue),
            restarts: self.restarts(queue),
            load: all
                .messages
                .map_or(all, |it| all.part(it.saturating_sub(transient))),
            id,
            queue,
        }
    }

    pub(super) fn restarts(&self, queue: &Queue) -> bool {
        let is_moved = queue.row.members.len() > 1
            && self.extent.disruptions.contains(&Disruption::MoveLeaders);
        queue.settings.kind == QueueKind::Classic && (self.is_on_stopped(queue) || is_moved)
    }

    fn is_on_stopped(&self, queue: &Queue) -> bool {
        queue
            .row
            .leader
            .as_ref()
            .is_some_and(|it| self.extent.stopped.contains(it))
    }

    /// Whether no other member serves it while its own is stopped.
    pub(super) fn goes_down(&self, queue: &Queue) -> bool {
        let row = &queue.row;
        let is_mirrored = self.awaits_mirrors && row.members.len() > 1;
        self.is_on_stopped(queue)
            && !is_mirrored
            && is_only_copy(row, &row.leader.iter().cloned().into_set())
    }

    /// Whether it is a classic queue of which no copy keeps running.
    fn loses_memory(&self, queue: &Queue) -> bool {
        let mut copies = queue.row.members.iter();
        let all_stop =
            self.is_on_stopped(queue) && copies.all(|node| self.extent.left_out.contains(node));
        queue.settings.kind == QueueKind::Classic && (all_stop || self.goes_down(queue))
    }

    fn ends_with_node(&self, queue: &Queue) -> bool {
        !queue.is_lasting() && (self.goes_down(queue) || self.loses_memory(queue))
    }

    fn is_erased(&self, queue: &Queue) -> bool {
        let row = &queue.row;
        row.leader.is_some()
            && row
                .leader
                .iter()
                .chain(&row.online)
                .all(|it| self.extent.has(Disruption::Erase, Some(it)))
    }

    /// Whether it holds only messages that busy consumers are about to acknowledge.
    pub(super) fn is_flowing(&self, queue: &Queue) -> bool {
        let rate = self
            .exposure
            .queues
            .get(&queue.id())
            .and_then(|it| it.report.acknowledged);
        queue.row.figures().ready == Some(0) && rate > Some(0.0)
    }

    /// A restart cancels the consumers on other members too.
    fn is_deserted(&self, it: &Affected<'_>) -> bool {
        let is_consumed = self
            .exposure
            .consumers
            .as_ref()
            .is_some_and(|all| all.contains_key(&it.id));
        it.cut >= Cut::PerhapsAll || (is_consumed && self.goes_down(it.queue))
    }

    /// Records the loss if the queue deletes itself while messages wait in it.
    fn delete(&self, it: &Affected<'_>, effects: &mut SideEffects) -> bool {
        let queue = it.queue;
        let is_guess = it.cut == Cut::PerhapsAll;
        if !queue.is_lasting()
            || it.load.messages <= Some(0)
            || self.is_flowing(queue)
            || (is_guess && self.is_repair())
        {
            return false;
        }
        let (fate, cause) = match (queue.auto_delete, it.cut) {
            (Some(true), Cut::All) => (
                Fate::Dropped,
                "it is auto-delete, and its last consumer is disconnected".to_owned(),
            ),
            (Some(true), Cut::PerhapsAll) => (
                Fate::Unknown,
                "it is auto-delete, and its consumers are not known".to_owned(),
            ),
            _ if queue.expires_soon() && self.is_deserted(it) => {
                let time = span(queue.settings.expires.unwrap_or_default());
                (
                    Fate::Unknown,
                    format!("it is deleted if its consumers stay away for {time} (expires)"),
                )
            }
            _ => return false,
        };
        effects.lose(queue, fate, cause, Precaution::Consume);
        true
    }

    /// Records the loss if a mirror that lacks its messages becomes the leader.
    fn promote(&self, it: &Affected<'_>, effects: &mut SideEffects) -> bool {
        let queue = it.queue;
        let is_promoted = if self.extent.has(Disruption::Kill, queue.row.leader.as_ref()) {
            queue.settings.promotes_on_failure
        } else {
            queue.settings.promotes_on_shutdown
        };
        if !is_promoted || queue.row.members.len() < 2 || !self.goes_down(queue) {
            return false;
        }
        effects.needs_counts = true;
        if !queue.is_lasting() || it.load.messages <= Some(0) || self.is_repair() {
            effects.risk(Risk::Promotion, &qualified(&it.id));
            return false;
        }
        let cause = "a mirror that is not synchronised takes over (ha-promote-on-shutdown)";
        effects.lose(
            queue,
            Fate::Dropped,
            cause.to_owned(),
            Precaution::Synchronise,
        );
        true
    }

    /// Records what a limit takes when the queue starts, or when unacknowledged messages return.
    fn trim<'q>(
        &self,
        it: &Affected<'q>,
        (serving, forecast): (&Topology, &mut Forecast<'q>),
        effects: &mut SideEffects,
    ) {
        let (queue, settings) = (it.queue, &it.queue.settings);
        let all = queue.contents().all();
        let returned = queue
            .row
            .figures()
            .unacknowledged
            .filter(|held| *held > 0 && it.cut > Cut::Nobody);
        if !queue.is_fragile() || it.load.messages <= Some(0) {
            return;
        }
        let mut remedy = queue.remedy_for_excess(serving);
        if let Some(held) =
            returned.filter(|_| settings.delivery_limit == Some(0) && !self.is_flowing(queue))
        {
            let cause = "they are unacknowledged, and at their delivery-limit".to_owned();
            let spent = Excess {
                load: all.part(held),
                key: "delivery-limit",
                cause,
                is_certain: it.cut == Cut::All,
            };
            forecast.overflow(queue, spent, Flow::new(all, Key::Any));
            remedy = Precaution::Acknowledge;
        } else if it.restarts
            && let Some(mut excess) =
                queue.known_excess(if self.goes_down(queue) { it.load } else { all })
        {
            // Whatever its overflow mode, a queue starts in `drop-head`, and before its peers take dead letters.
            excess.cause += "; a classic queue drops its excess when it restarts";
            excess.is_certain &= settings.dead_letter.is_none();
            forecast.record(queue, Fate::Dropped, excess);
        } else if returned.is_some()
            && settings.overflow == Overflow::DropHead
            && let Some(mut excess) = queue.known_excess(all)
        {
            excess.cause += " when its unacknowledged messages return";
            excess.is_certain &= it.cut == Cut::All;
            forecast.overflow(queue, excess, Flow::new(all, Key::Any));
        }
        for share in forecast.outcome.0.drain(..) {
            if settings.dead_letter.is_some() && !serving.is_whole() {
                effects.needs_routes.insert(it.id.0.clone());
            }
            let name = qualified(&(it.id.0.clone(), share.queue.clone()));
            if self.is_repair() && share.fate == Fate::Unknown {
                effects.risk(risk_of(&share), &name);
                continue;
            }
            if share.fate.is_loss() {
                effects.advise(remedy, queue);
            }
            effects.outcome.0.push(Share {
                queue: name,
                ..share
            });
        }
    }

    fn risks(&self, it: &Affected<'_>) -> impl Iterator<Item = Risk> {
        let (queue, settings) = (it.queue, &it.queue.settings);
        let is_temporary = queue.row.exclusive == Some(true) || queue.auto_delete == Some(true);
        let goes = self.ends_with_node(queue) || (is_temporary && it.cut >= Cut::PerhapsAll);
        let is_down = !goes && self.goes_down(queue);
        let is_deserted = !goes && self.is_deserted(it) && settings.kind != QueueKind::Stream;
        let expires_within = |time| settings.expires.is_some_and(|expires| expires < time);
        let drops = settings.dead_letter.is_none();
        let overflows = settings.is_bounded() && settings.overflow == Overflow::DropHead;
        let starts = it.restarts
            || (!overflows
                && is_unavailable(&queue.row)
                && self
                    .extent
                    .has(Disruption::Start, queue.row.leader.as_ref()));
        let is_uncounted =
            it.load.messages.is_none() || (settings.max_bytes.is_some() && it.load.bytes.is_none());
        let mut consumers = self
            .exposure
            .consumers
            .iter()
            .filter_map(|all| all.get(&it.id))
            .flatten();
        let is_unacknowledged =
            consumers.any(|it| !it.acknowledges && self.extent.closes(&it.client));
        [
            (Risk::Temporary, goes),
            (Risk::Cancelled, self.cancels_consumers(queue)),
            (Risk::Expiry, is_deserted && expires_within(DISTANT)),
            (
                Risk::DistantExpiry,
                is_deserted && settings.expires >= Some(DISTANT),
            ),
            (
                Risk::Unconsumed,
                is_deserted && drops && settings.ttl.is_some(),
            ),
            (Risk::Overflow, is_deserted && drops && overflows),
            (
                Risk::Limit,
                starts
                    && is_uncounted
                    && settings.kind == QueueKind::Classic
                    && settings.is_bounded(),
            ),
            (
                self.delivery_risk(it),
                it.cut > Cut::Nobody && drops && settings.delivery_limit.is_some(),
            ),
            // A stream keeps what was delivered.
            (
                Risk::AutoAck,
                !goes && is_unacknowledged && settings.kind != QueueKind::Stream,
            ),
            (Risk::Unroutable, is_down && self.unroutes()),
            (Risk::Unconfirmed, is_down && !self.unroutes()),
        ]
        .into_iter()
        .filter_map(|(risk, applies)| applies.then_some(risk))
    }

    fn delivery_risk(&self, affected: &Affected<'_>) -> Risk {
        let is_high = affected.queue.settings.delivery_limit >= Some(USUAL_DELIVERY_LIMIT);
        if is_high && self.exposure.rarely_redelivering.contains(&affected.id) {
            Risk::DistantDeliveryLimit
        } else {
            Risk::DeliveryLimit
        }
    }

    /// Whether the other members take the queues of a stopped one out of routing.
    pub(super) fn unroutes(&self) -> bool {
        self.series
            .is_none_or(|it| Feature::UnroutesDownQueues.is_in(it))
    }

    /// Whether neither the plan nor the queue's own settings would explain its absence afterwards.
    fn must_remain(&self, it: &Affected<'_>) -> bool {
        let (queue, out) = (it.queue, &self.extent.left_out);
        let row = &queue.row;
        let is_paused = |it: &Disruption| matches!(it, Disruption::Pause(_));
        let disruptions = self.extent.disruptions;
        let is_pause = !disruptions.is_empty() && disruptions.iter().all(is_paused);
        let may_go = queue.settings.expires.is_some()
            || is_auxiliary(queue.name())
            || (queue.auto_delete == Some(true)
                && (is_pause
                    || it.cut > Cut::Nobody
                    || it.restarts
                    || row.figures().ready <= Some(0)));
        // A broker that waits for silent members may list a stream without its replicas.
        let may_lose_quorum = matches!(queue.settings.kind, QueueKind::Quorum | QueueKind::Stream)
            && (row.members.is_empty() || row.online.is_empty())
            && out.len() * 2 >= self.model.members().len();
        let stays_down = loses_quorum(row, out)
            || may_lose_quorum
            || (row.leader.as_ref().is_some_and(|it| out.contains(it)) && is_only_copy(row, out));
        // What the losing side of a partition declared goes with it.
        let stays_down =
            stays_down || (self.condition == Condition::Partitioned && self.is_on_stopped(queue));
        let is_in_scope = !is_pause || disruptions.contains(&Disruption::Pause(row.vhost.clone()));
        is_in_scope && queue.is_lasting() && !is_unavailable(row) && !may_go && !stays_down
    }
}

/// A dead letter is sent once, whether or not its target runs.
fn dead_letters(queue: &Queue) -> Option<Risk> {
    let is_sent_once = !queue.settings.dead_letter.as_ref()?.is_at_least_once;
    (is_sent_once && queue.settings.ttl.is_some()).then_some(Risk::DeadLetters)
}

/// The risk that stands for an uncertain loss.
fn risk_of(share: &Share) -> Risk {
    if share.is_overflow() {
        Risk::Overflow
    } else {
        Risk::Unconsumed
    }
}

impl SideEffects {
    fn advise(&mut self, remedy: Precaution, queue: &Queue) {
        self.remedies.insert(remedy);
        let is_movable = |ready: &u64| {
            *ready > 0 && [Precaution::Consume, Precaution::RaiseLimit].contains(&remedy)
        };
        let ready = queue.row.figures().ready.filter(is_movable);
        let offered = ready.map(|ready| (ready, queue.id()));
        self.movable = self.movable.take().max(offered);
    }

    /// Everything in `queue` meets this fate.
    pub(super) fn lose(&mut self, queue: &Queue, fate: Fate, cause: String, remedy: Precaution) {
        self.outcome.note(
            &qualified(&queue.id()),
            fate,
            queue.row.figures().messages,
            cause,
        );
        self.advise(remedy, queue);
    }
}

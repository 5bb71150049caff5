//! Owns the outcome of a change of policies: each queue's settings before and after, and what the
//! difference does to the messages that it holds.

use super::in_force::Policies;
use crate::loss::arrival::{Excess, Flow, Forecast, excess, span};
use crate::loss::{Fate, Outcome, Share};
use crate::routing::routes::Key;
use crate::routing::topology::{Queue, Topology};
use rmqtop_model::queues::retention::RISKY_KEYS;
use rmqtop_model::queues::settings::is_argument_first;
use rmqtop_model::text::format;
use rmqtop_model::{IntoTree, Overflow, PolicyName, PolicyRule, QueueKind, QueueName, Settings};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// One policy is set or removed.
#[derive(Debug, Clone, Copy)]
pub struct PolicyChange<'a> {
    pub before: &'a Policies,
    pub name: &'a PolicyName,
    /// Its new form; `None` if it is removed.
    pub rule: Option<&'a PolicyRule>,
}

/// What a change of policies does to messages.
#[derive(Debug, Clone, Default)]
pub struct PolicyOutcome {
    /// What the limits that the operator wrote do to the queues that get them.
    pub intended: Outcome,
    /// Everything else.
    pub side_effects: Outcome,
    /// Whether a limit is lowered on a queue whose figures are some seconds old.
    pub rests_on_statistics: bool,
    /// For each key of the policy, the queues whose own argument stays in force instead.
    pub overridden: BTreeMap<String, Vec<QueueName>>,
    /// The queues that begin to refuse messages when they are full, or are full sooner.
    pub refusing: BTreeSet<QueueName>,
}

impl PolicyOutcome {
    /// Sorts what happens when a queue changes from `was` to `is`. `own` is the changed policy, if it is in force there.
    fn add(
        &mut self,
        shares: impl Iterator<Item = Share>,
        own: Option<&PolicyRule>,
        was: &Queue,
        is: &Queue,
    ) {
        let written = written(own, is);
        let is_first_ttl =
            written.contains("message-ttl") && gains_only_ttl(&was.settings, &is.settings);
        for share in shares {
            let is_written = share.key.is_some_and(|key| written.contains(key));
            let is_own = share.queue == *is.name();
            if is_own && is_written {
                self.intended
                    .0
                    .push(spare_waiting(share, &was.settings, &is.settings));
            } else if !is_own && is_first_ttl && share.fate.is_loss() {
                self.side_effects.0.push(postpone(share, is.name()));
            } else {
                self.side_effects.0.push(share);
            }
        }
    }
}

impl PolicyChange<'_> {
    /// Whether any policy involved has a key that can cost messages.
    pub fn is_risky(self) -> bool {
        let mut rules = self.before.ready.iter().map(|it| &it.rule).chain(self.rule);
        let is_risky = |rule: &PolicyRule| {
            let keys = rule.definition.keys();
            RISKY_KEYS.iter().any(|key| keys.contains_key(*key))
        };
        !self.before.unread.is_empty() || rules.any(is_risky)
    }

    /// The outcome for the queues of `topology`.
    pub fn outcome(self, topology: &Topology) -> PolicyOutcome {
        self.compare(topology, |was, rule| vec![was.under(rule, topology.series)])
    }

    /// The outcome if this changes the operator policies, and the ordinary ones are `policies` by then.
    pub fn operator_outcome(self, topology: &Topology, policies: &Policies) -> PolicyOutcome {
        self.compare(topology, |was, rule| {
            let mut is = was.clone();
            is.imposed = rule.map_or_default(|it| it.definition.keys());
            let candidates = policies.candidates(&was.row).into_iter();
            candidates.map(|it| is.under(it, topology.series)).collect()
        })
    }

    /// `under` gives what a queue may become under a rule.
    fn compare(
        self,
        topology: &Topology,
        under: impl Fn(&Queue, Option<&PolicyRule>) -> Vec<Queue>,
    ) -> PolicyOutcome {
        let policies = match self.rule {
            Some(rule) => self.before.with(rule),
            None => self.before.without(self.name),
        };
        let mut after = topology.clone();
        let mut changed = Vec::new();
        let mut result = PolicyOutcome::default();
        for (name, was) in &topology.queues {
            let candidates = policies.candidates(&was.row);
            if candidates == self.before.candidates(&was.row) {
                continue;
            }
            // If the broker chooses among several policies, the worst one counts.
            let each = candidates
                .into_iter()
                .flat_map(|rule| under(was, rule).into_iter().map(move |is| (rule, is)));
            let Some((rule, is)) = each.max_by_key(|(_, is)| harm(topology, was, is)) else {
                continue;
            };
            let own = rule.filter(|it| it.name == *self.name);
            for key in own.into_iter().flat_map(|rule| overridden(rule, was)) {
                result.overridden.entry(key).or_default().push(name.clone());
            }
            if is.settings != was.settings {
                changed.push((was, own));
                after.queues.insert(name.clone(), is);
            }
        }
        let mut forecast = Forecast::new(&after);
        for (was, own) in changed {
            let Some(is) = after.queue(was.name()) else {
                continue;
            };
            result.rests_on_statistics |= rests_on_statistics(&was.settings, &is.settings);
            if refuses_more(&was.settings, &is.settings) {
                result.refusing.insert(is.name().clone());
            }
            apply(&mut forecast, was, is);
            result.add(forecast.outcome.0.drain(..), own, was, is);
        }
        result
    }
}

/// The keys of `rule` that give way to a different argument of `queue`.
fn overridden(rule: &PolicyRule, queue: &Queue) -> impl Iterator<Item = String> {
    let keys = rule.definition.keys().into_iter();
    keys.filter_map(|(key, value)| {
        let argument = queue.arguments.get(&format!("x-{key}"))?;
        let is_first = is_argument_first(queue.row.queue_type.as_ref(), &key, argument, &value)?;
        (is_first && *argument != value).then_some(key)
    })
}

/// The limits of `queue` that come from the definition of `rule`, and not from a lower argument or
/// operator policy.
fn written(rule: Option<&PolicyRule>, queue: &Queue) -> BTreeSet<&'static str> {
    let Some(rule) = rule else {
        return BTreeSet::new();
    };
    let (kind, is) = (queue.row.queue_type.as_ref(), &queue.settings);
    let own = Settings::of(kind, &[].into(), &rule.definition.keys(), None);
    let same = [
        ("max-length", own.max_length == is.max_length),
        ("max-length-bytes", own.max_bytes == is.max_bytes),
        ("message-ttl", own.ttl == is.ttl),
        ("max-age", own.ttl == is.ttl),
        ("expires", own.expires == is.expires),
        ("overflow", rule.definition.keys().contains_key("overflow")),
    ];
    same.into_iter()
        .filter_map(|(key, is_same)| is_same.then_some(key))
        .into_set()
}

/// How many messages one queue loses, taken by itself.
fn harm(topology: &Topology, was: &Queue, is: &Queue) -> (u64, usize) {
    let mut forecast = Forecast::new(topology);
    apply(&mut forecast, was, is);
    let counts = forecast
        .outcome
        .losses()
        .map(|it| it.count.unwrap_or(u64::MAX));
    (
        counts.fold(0, u64::saturating_add),
        forecast.outcome.0.len(),
    )
}

fn is_lower<T: Ord>(was: Option<T>, is: Option<T>) -> bool {
    is.is_some_and(|is| was.is_none_or(|was| is < was))
}

/// Only a classic queue counts its messages when it is asked, and none counts its bytes then.
fn rests_on_statistics(was: &Settings, is: &Settings) -> bool {
    let is_held = |it: &Settings| {
        it.dead_letter
            .as_ref()
            .is_some_and(|it| it.is_at_least_once)
    };
    !only_raises_limits(was, is)
        && (is.max_bytes.is_some()
            || (is.kind != QueueKind::Classic && (is.discards() || is_held(was))))
}

/// Such a change drops nothing, however many messages there are.
fn only_raises_limits(was: &Settings, is: &Settings) -> bool {
    let raised = Settings {
        max_length: is.max_length,
        max_bytes: is.max_bytes,
        ..was.clone()
    };
    raised == *is
        && !is_lower(was.max_length, is.max_length)
        && !is_lower(was.max_bytes, is.max_bytes)
}

/// Adds what happens to the messages that exceed the new limits of a queue.
fn cut_to_limits<'a>(forecast: &mut Forecast<'a>, old: &Settings, is: &'a Queue) {
    let (new, all) = (&is.settings, is.contents().all());
    let is_lowered =
        is_lower(old.max_length, new.max_length) || is_lower(old.max_bytes, new.max_bytes);
    let Some(mut excess) = excess(new, all) else {
        return;
    };
    let drops = |it: &Settings| it.overflow == Overflow::DropHead;
    // A classic queue applies its limits before its overflow mode, which is `drop-head` when it starts
    // (`rabbit_amqqueue_process:process_args_policy`).
    let is_cut_first = is_lowered && new.kind == QueueKind::Classic && !drops(new);
    if is_cut_first && !drops(old) {
        let cause = format!(
            "{} keeps what exceeds its new limit, but drops it when its node restarts",
            is.name()
        );
        let count = excess.load.messages;
        forecast.outcome.note(is.name(), Fate::Kept, count, cause);
    } else if is_cut_first || (drops(new) && (is_lowered || !drops(old))) {
        if is_cut_first {
            excess.cause += " (a classic queue applies a new limit before a new overflow mode)";
        }
        forecast.overflow(is, excess, Flow::new(all, Key::Any));
    }
}

/// A queue that begins to drop what exceeds its limit. Its messages count only if it is full already.
fn later_overflow(old: &Settings, is: &Queue) -> Option<Share> {
    let (new, all) = (&is.settings, is.contents().all());
    let drops = |it: &Settings| {
        it.is_bounded()
            && it.kind != QueueKind::Stream
            && it.overflow == Overflow::DropHead
            && it.dead_letter.is_none()
    };
    let is_lowered =
        is_lower(old.max_length, new.max_length) || is_lower(old.max_bytes, new.max_bytes);
    let is_full = excess(new, all.and(all.part(1))).is_some();
    let inflow =
        is.row.figures().published.filter(|rate| {
            *rate > 0.0 && is_full && drops(new) && old.overflow != Overflow::DropHead
        });
    if let Some(rate) = inflow {
        return Some(Share {
            queue: is.name().clone(),
            fate: Fate::Unknown,
            count: all.messages,
            key: Some("overflow"),
            cause: format!(
                "it is full and gets {}, and then drops its oldest messages instead of refusing new ones",
                format::rate(rate)
            ),
        });
    }
    let when = if is_full {
        "each new message, as it is full"
    } else {
        "new ones whenever it is full"
    };
    (drops(new) && (is_lowered || !drops(old))).then(|| Share {
        queue: is.name().clone(),
        fate: Fate::Kept,
        count: if is_full { all.messages } else { Some(0) },
        key: Some("max-length"),
        cause: format!(
            "from then on, {} drops its oldest messages for {when}",
            is.name()
        ),
    })
}

/// A queue that begins to expire, while it is empty or has a consumer.
fn later_deletion(is: &Queue) -> Share {
    let (name, time) = (is.name(), span(is.settings.expires.unwrap_or_default()));
    let cause = if is.has_consumers() {
        format!(
            "{name} is deleted with its messages and bindings if its consumers stay away for {time} (expires)"
        )
    } else {
        format!(
            "{name} has no consumer, and will be deleted with its bindings once unused for {time} (expires); \
             publishing is not use, so it stores no later message"
        )
    };
    Share {
        queue: name.clone(),
        fate: Fate::Kept,
        count: Some(0),
        key: Some("expires"),
        cause,
    }
}

/// The ways in which an empty queue begins to drop the messages that it gets later.
fn later_drops(old: &Settings, is: &Queue) -> Vec<Share> {
    let (name, new) = (is.name(), &is.settings);
    if new.kind == QueueKind::Stream || new.dead_letter.is_some() {
        return Vec::new();
    }
    let ttl = new.ttl.filter(|_| is_lower(old.ttl, new.ttl));
    let limit = new
        .delivery_limit
        .filter(|_| is_lower(old.delivery_limit, new.delivery_limit));
    let ways = [
        ttl.map(|ttl| ("message-ttl", format!("waits for {}", span(ttl)))),
        limit.map(|limit| ("delivery-limit", format!("exceeds delivery-limit {limit}"))),
    ];
    let share = |(key, words)| Share {
        queue: name.clone(),
        fate: Fate::Kept,
        count: Some(0),
        key: Some(key),
        cause: format!("from then on, a message of {name} that {words} is dropped"),
    };
    ways.into_iter().flatten().map(share).collect()
}

/// A message gets its TTL when it arrives, so a first TTL spares those that wait (seen on 4.3.6).
fn spare_waiting(share: Share, was: &Settings, is: &Settings) -> Share {
    let Some(ttl) = is.ttl.filter(|_| {
        share.key == Some("message-ttl") && was.ttl.is_none() && share.count != Some(0)
    }) else {
        return share;
    };
    Share {
        fate: is
            .dead_letter
            .as_ref()
            .map_or(Fate::Kept, |_| Fate::Altered),
        cause: format!(
            "new messages of {} expire after {}; those that wait now do not",
            share.queue,
            span(ttl)
        ),
        ..share
    }
}

fn refuses_more(old: &Settings, new: &Settings) -> bool {
    let is_lowered =
        is_lower(old.max_length, new.max_length) || is_lower(old.max_bytes, new.max_bytes);
    new.is_bounded()
        && new.overflow != Overflow::DropHead
        && (is_lowered || old.overflow == Overflow::DropHead)
}

/// Whether a first TTL is all that makes a queue give up messages.
fn gains_only_ttl(was: &Settings, is: &Settings) -> bool {
    let limits = |it: &Settings| (it.max_length, it.max_bytes, it.overflow, it.expires);
    was.ttl.is_none() && is.ttl.is_some() && limits(was) == limits(is)
}

/// A first TTL sends only later messages of `origin` to the queue of this share.
fn postpone(share: Share, origin: &QueueName) -> Share {
    let cause = format!(
        "from then on, {} may drop what expires in {origin}",
        share.queue
    );
    Share {
        fate: Fate::Kept,
        count: Some(0),
        cause,
        ..share
    }
}

/// Adds what happens to the contents of a queue when it changes from `was` to `is`.
fn apply<'a>(forecast: &mut Forecast<'a>, was: &Queue, is: &'a Queue) {
    let (old, new, all) = (&was.settings, &is.settings, is.contents().all());
    let before = forecast.outcome.0.len();
    if all.messages != Some(0) {
        cut_to_limits(forecast, old, is);
    }
    if forecast.outcome.0.len() == before {
        forecast.outcome.0.extend(later_overflow(old, is));
    }
    if is_lower(old.expires, new.expires) {
        if all.messages == Some(0) || is.has_consumers() {
            forecast.outcome.0.push(later_deletion(is));
        } else {
            forecast.abandon(is, all);
        }
    }
    if all.messages == Some(0) {
        forecast.outcome.0.extend(later_drops(old, is));
        return;
    }
    let flow = Flow::new(all, Key::Any);
    let is_rerouted = old.dead_letter.is_some() && old.dead_letter != new.dead_letter;
    if new.ttl.is_some() && (is_lower::<Duration>(old.ttl, new.ttl) || is_rerouted) {
        forecast.expire(is, &flow);
    }
    let holds = |it: &Settings| {
        it.dead_letter
            .as_ref()
            .is_some_and(|it| it.is_at_least_once)
    };
    let withheld = is.contents().withheld();
    if holds(old) && !holds(new) && withheld != Some(0) {
        let excess = Excess {
            load: withheld.map_or(all, |count| all.part(count)),
            key: "dead-letter-strategy",
            cause:
                "it deletes the dead letters that it holds when at-least-once dead lettering ends"
                    .to_owned(),
            is_certain: withheld.is_some(),
        };
        forecast.record(is, Fate::Dropped, excess);
    }
    forecast.outcome.0.extend(later_rejections(old, is));
}

/// A queue that begins to drop the messages which its consumers do not accept.
fn later_rejections(old: &Settings, is: &Queue) -> Option<Share> {
    let new = &is.settings;
    let later = if old.dead_letter.is_some() && new.dead_letter.is_none() {
        Some((
            "dead-letter-exchange",
            "is rejected or expires is dropped, not dead-lettered".to_owned(),
        ))
    } else {
        let limit = new
            .delivery_limit
            .filter(|_| is_lower(old.delivery_limit, new.delivery_limit));
        limit.map(|it| {
            (
                "delivery-limit",
                format!("exceeds delivery-limit {it} is dropped or dead-lettered"),
            )
        })
    };
    later.map(|(key, words)| Share {
        queue: is.name().clone(),
        fate: Fate::Kept,
        count: is.contents().all().messages,
        key: Some(key),
        cause: format!("from then on, a message of {} that {words}", is.name()),
    })
}

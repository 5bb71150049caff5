//! How much of a queue the broker can hold for a scan, and what that does to the messages that are put back.

use crate::arguments::consent::{self, Consent};
use crate::prelude::*;
use rmqtop_commands::Holding;
use rmqtop_commands::messages::HELD;
use rmqtop_commands::messages::scan::TTL_SHARE;
use rmqtop_forecast::{Fate, Queue, Share};
use rmqtop_model::text::format::{age, bytes};
use rmqtop_model::{Overflow, QueueKind, SettingsReport};

/// What a channel and a queue keep for an unacknowledged message beside its body, generously.
const BOOKKEEPING: u64 = 1000;
/// The memory that is assumed to be free if no member says.
const ASSUMED_FREE: u64 = 512_000_000;
/// The default of `consumer_timeout`.
const USUAL_TIMEOUT: Duration = Duration::from_mins(30);

/// A classic queue may keep the body in memory too.
fn cost(queue: &Queue) -> u64 {
    let body = queue.contents().all().part(1).bytes.unwrap_or(0);
    BOOKKEEPING
        + if queue.settings.kind == QueueKind::Classic {
            body
        } else {
            0
        }
}

/// The bytes that each replica writes for a message that is put back: it is appended to the log again, with its body.
fn rewritten(queue: &Queue) -> Option<u64> {
    let body = queue.contents().all().part(1).bytes.unwrap_or(0);
    queue.requeues_last().then_some(BOOKKEEPING + body)
}

/// The shortest `consumer_timeout` in the members' files; `None` if they set none, or cannot be read.
fn node_timeout(model: &Model) -> Option<Duration> {
    let of_host = |report: &SettingsReport| {
        let lines = report.files.iter().flat_map(|(_, lines)| lines);
        let mut settings = lines.filter_map(|line| line.split_once('='));
        let (_, value) = settings.rfind(|(key, _)| key.trim() == "consumer_timeout")?;
        value
            .split_whitespace()
            .next()?
            .parse()
            .ok()
            .map(Duration::from_millis)
    };
    model
        .settings
        .values()
        .filter_map(|reading| of_host(reading.last()?))
        .min()
}

/// How many messages the queue may have, if an excess could be dropped. A classic queue that rejects publishes drops
/// it at its next start; with `drop-head`, only consumers would have saved the oldest.
fn length_limit(queue: &Queue) -> Option<u64> {
    let settings = &queue.settings;
    let is_at_risk = match settings.overflow {
        Overflow::DropHead => queue.has_consumers(),
        Overflow::Reject | Overflow::RejectAndDeadLetter => settings.kind == QueueKind::Classic,
    };
    let by_bytes = settings
        .max_bytes
        .zip(queue.contents().all().part(1).bytes)
        .and_then(|(limit, each)| limit.checked_div(each));
    settings
        .max_length
        .into_iter()
        .chain(by_bytes)
        .min()
        .filter(|_| is_at_risk)
}

/// Half of the memory and of the disk that the fullest member has before its alarm, for two thirds of the consumer
/// timeout.
pub(super) fn holding(
    Target { model, now, .. }: Target<'_>,
    queue: &Queue,
    consent: Consent,
) -> Holding {
    let members = model.nodes(now);
    let stats = || members.iter().filter_map(|member| member.stats);
    let memory =
        stats().filter_map(|stats| Some(stats.memory_limit?.saturating_sub(stats.memory_used?)));
    let disk =
        stats().filter_map(|stats| Some(stats.disk_free?.saturating_sub(stats.disk_free_limit?)));
    // Rounded, so that the plan does not change with every reading.
    let fitting = |free: u64, each: u64| (free / 2 / each).checked_ilog2().map_or(0, |it| 1 << it);
    let in_memory = fitting(memory.min().unwrap_or(ASSUMED_FREE), cost(queue)).max(HELD as u64);
    let on_disk = disk
        .min()
        .zip(rewritten(queue))
        .map(|(free, each)| fitting(free, each));
    // 3.8.15 and 3.8.16 allow half as long.
    let usual = if model.series(now) == Some((3, 8)) {
        USUAL_TIMEOUT / 2
    } else {
        USUAL_TIMEOUT
    };
    let timeout = queue
        .settings
        .consumer_timeout
        .or_else(|| node_timeout(model));
    let is_guarded = consent == Consent::Withheld;
    Holding {
        messages: on_disk.map_or(in_memory, |on_disk| on_disk.min(in_memory)),
        time: timeout.unwrap_or(usual) * 2 / 3,
        guards_ttls: is_guarded && queue.has_consumers(),
        length_limit: length_limit(queue).filter(|_| is_guarded),
    }
}

/// What holding up to `wanted` messages can cost: their TTL runs on, and publishers fill the room that they leave.
pub(super) fn losses(queue: &Queue, holds: Holding, wanted: u64) -> Vec<Share> {
    let (name, figures, held) = (
        queue.name(),
        queue.row.figures(),
        wanted.min(holds.messages),
    );
    let share = |key: &'static str, cause: String| Share {
        queue: name.clone(),
        fate: Fate::Unknown,
        count: Some(held),
        key: Some(key),
        cause,
    };
    let ttl = queue
        .settings
        .ttl
        .filter(|ttl| queue.has_consumers() && *ttl / TTL_SHARE < holds.time);
    let expired = ttl.map(|ttl| {
        share(
            "message-ttl",
            format!(
                "their TTL of {} runs on while the scan keeps them from its consumers",
                age(ttl)
            ),
        )
    });
    // With room to spare, the scan stops itself in time.
    let is_full =
        |limit: &u64| figures.ready >= Some(limit - limit / 10) && figures.published > Some(0.0);
    let excess = length_limit(queue).filter(is_full).map(|limit| {
        let when = if queue.settings.overflow == Overflow::DropHead { "when they return" } else { "when its node restarts" };
        share("max-length", format!("publishers refill it beyond its limit of {limit} while the scan holds them, and it drops the excess {when}"))
    });
    expired.into_iter().chain(excess).collect()
}

/// Whether the messages survive being held.
pub(super) fn survives_holding(queue: &Queue, holds: Holding, wanted: u64) -> Judgement {
    let (name, losses) = (queue.name(), losses(queue, holds, wanted));
    let instead = advice!(
        "take only a few, with {}, or take all out: {}",
        Runbook::QueueLook.named(),
        Runbook::QueueExport.command().flag("remove")
    );
    Judgement {
        may_pass: false,
        ..consent::answer(
            &losses,
            format!("no limit of {name} drops what is held"),
            instead,
        )
    }
}

/// A message is replaced by a copy before its last delivery ends, but a kill may come first.
pub(super) fn survives_kills(queue: &Queue) -> Judgement {
    let (name, settings) = (queue.name(), &queue.settings);
    match settings.delivery_limit {
        Some(limit @ ..=1) if settings.dead_letter.is_none() => no(format!(
            "{name} has the delivery limit {limit}, so messages may be dropped if the scan is killed"
        ))
        .instead(advice!(
            "raise its delivery-limit first, or take all its messages: {}",
            Runbook::QueueExport.command().flag("remove")
        )),
        _ => yes(format!("the messages of {name} have deliveries left")),
    }
}

/// What a scan of up to `wanted` messages does.
pub(super) fn effects(model: &Model, queue: &Queue, holds: Holding, wanted: u64) -> Vec<Effect> {
    let is_timeout_known =
        queue.settings.consumer_timeout.is_some() || node_timeout(model).is_some();
    let (name, held) = (queue.name(), wanted.min(holds.messages));
    let order = match (queue.requeues_last(), queue.settings.kind) {
        (true, _) => "",
        (false, QueueKind::Quorum) => " in their order, ahead of all others",
        (false, QueueKind::Classic | QueueKind::Stream) => " in their order",
    };
    let mut lines = vec![Effect::interruption(format!(
        "up to {} of {name} will be held until the end, and those that stay are put back{order}, marked as \
         redelivered; no consumer gets them meanwhile",
        count(held, "message")
    ))];
    let disk = rewritten(queue).map(|each| {
        format!(
            ", and {} of each replica's disk",
            bytes(held.saturating_mul(each))
        )
    });
    let timeout = if is_timeout_known {
        "the consumer timeout"
    } else {
        "the default consumer timeout"
    };
    lines.push(Effect::background(format!(
        "that takes up to {} of the broker's memory{}; after {} the scan stops, to stay within {timeout}",
        bytes(held.saturating_mul(cost(queue))),
        disk.unwrap_or_default(),
        age(holds.time)
    )));
    lines.extend((held < wanted).then(|| {
        Effect::change(format!(
            "the broker lacks the room for more: only the first {held} of {wanted} are looked at"
        ))
    }));
    let mut outcome = queue.requeue(held);
    outcome.0.extend(losses(queue, holds, wanted));
    lines.extend(consent::effects(&outcome));
    lines
}

//! Dates an alarm, so that it is not blamed for traffic that had stopped before it.

use rmqtop_model::metrics::flow::STEP;
use rmqtop_model::{Alarm, Model, Moment, SampleSeries};

/// How far back the log is searched, in seconds.
const SEARCHED: u64 = 600;
/// Buffers take messages for this many seconds after it has begun.
const BUFFERED: u64 = 20;

/// For how many seconds at most an alarm has lasted: by the log, the member's samples, and the last steady publishing.
/// None of these goes back beyond a time at which the cluster was seen without an alarm.
pub(super) fn alarm_age(model: &Model, alarm: &Alarm, now: Moment) -> Option<u64> {
    let node = &alarm.node;
    let host = model.inventory.host_of(node);
    let flow = model.current_flow(now)?;
    let entries = model.errors_beginning(&(0..=SEARCHED), now).into_iter();
    let logged = entries
        .filter(|entry| entry.latest.sets_alarm_of(&alarm.resource))
        .filter(|entry| {
            entry.hosts.is_empty() || host.is_none_or(|host| entry.hosts.contains(&host.name))
        })
        .map(|entry| {
            now.wall
                .duration_since(entry.first)
                .as_secs()
                .unsigned_abs()
        });
    let since = |samples: Option<&SampleSeries>, is_sound: &dyn Fn(u64) -> bool| {
        let back = samples?
            .0
            .iter()
            .rev()
            .position(|sample| is_sound(*sample))?;
        Some((back as u64 + 1) * 60 + model.statistics_delay())
    };
    // The limit itself may have changed, so only samples on both sides of it count.
    let sampled = model.node(node, now).stats.and_then(|stats| {
        let memory = stats
            .memory_limit
            .filter(|limit| stats.memory_used > Some(*limit));
        let disk = stats
            .disk_free_limit
            .filter(|limit| stats.disk_free < Some(*limit));
        let memory =
            memory.and_then(|limit| since(flow.memory_used.get(node), &|used| used < limit));
        memory.max(disk.and_then(|limit| since(flow.disks.get(node), &|free| free > limit)))
    });
    let published = flow
        .totals
        .published
        .silence(STEP.as_secs())
        .map(|silence| silence.seconds + BUFFERED);
    let by_samples = sampled.into_iter().chain(published).min();
    let seconds = logged.max().or(by_samples
        .zip(model.flow.age(now))
        .map(|(seconds, age)| seconds + age.as_secs()))?;
    let watched = model.longest_alarm_age(now);
    Some(watched.map_or(seconds, |age| seconds.min(age.as_secs())))
}

//! The samples of queues: of all if they are few, else only of those that are worth the broker's time.

use super::traffic::QueueKey;
use super::watchlist::{Round, Selection};
use super::{Member, series};
use crate::management::wire::{count_at, text_at};
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::{
    FlowReport, Keys, NodeName, Ordered, QueueFigures, QueueFlow, QueueName, QueueType,
    SampleSeries, Samples, Shown, SourceFailure, Thresholds, VhostName,
};
use serde::Deserialize;
use serde_json::Value;
use std::sync::atomic::{AtomicUsize, Ordering};

const QUEUES: &str = "lengths_age=600&lengths_incr=60&msg_rates_age=600&msg_rates_incr=60\
    &columns=vhost,name,type,node,members,slave_nodes,arguments,policy,effective_policy_definition,consumers,\
    messages,messages_ready,messages_unacknowledged,messages_dlx,message_bytes,message_bytes_ready,\
    message_bytes_ram,memory,segments,head_message_timestamp,messages_details.samples,messages_ready_details.samples,\
    messages_unacknowledged_details.samples,message_stats.deliver_get_details.samples,\
    message_stats.ack_details.samples,message_stats.redeliver_details.samples,message_stats.deliver_get,\
    message_stats.ack,message_stats.get,message_stats.get_no_ack,message_stats.deliver_no_ack,\
    operator_policy,messages_persistent,message_stats.publish_details.samples";
/// The size of a stream's segment files, unless it sets another.
const SEGMENT: u64 = 500_000_000;
/// The largest page that a broker gives.
const PAGE: usize = 500;
/// How many queues are expected to have messages.
const FULLEST: usize = 250;
/// A quorum queue has at most this many dead letters on their way.
const IN_FLIGHT: u64 = 32;
/// How many queues with dead letters are looked at closely.
const SUSPECTS: usize = 10;
/// With more streams, their past is not worth a request for each.
const MOST_STREAMS: usize = 8;

fn counted(row: &Value, counter: &str) -> u64 {
    count_at(row, &format!("/message_stats/{counter}")).unwrap_or(0)
}

/// The deliveries that needed no acknowledgement.
fn unacknowledgeable(row: &Value) -> u64 {
    counted(row, "deliver_no_ack") + counted(row, "get_no_ack")
}

/// What a queue has beyond its ready and unacknowledged messages; empty if that is never anything.
fn withheld(
    all: &SampleSeries,
    ready: &SampleSeries,
    unacknowledged: &SampleSeries,
) -> SampleSeries {
    let mut samples = Vec::new();
    for ((all, ready), unacknowledged) in all.0.iter().zip(&ready.0).zip(&unacknowledged.0) {
        samples.push(all.saturating_sub(ready + unacknowledged));
    }
    if samples.iter().all(|sample| *sample == 0) {
        return SampleSeries::default();
    }
    SampleSeries(samples)
}

pub(crate) fn samples(row: &Value) -> Samples {
    let counter = |name: &str| series(row, &format!("/message_stats/{name}"));
    let automatic = counter("deliver_no_ack").plus(counter("get_no_ack"));
    let is_automatic =
        automatic.0.is_empty() && unacknowledgeable(row) * 2 > counted(row, "deliver_get");
    let ready = series(row, "/messages_ready");
    let unacknowledged = series(row, "/messages_unacknowledged");
    Samples {
        withheld: withheld(&series(row, "/messages"), &ready, &unacknowledged),
        ready,
        unacknowledged,
        published: counter("publish"),
        delivered: counter("deliver_get"),
        redelivered: counter("redeliver"),
        fetched: counter("get"),
        dropped: counter("drop_unroutable"),
        finished: counter(if is_automatic { "deliver_get" } else { "ack" }).plus(automatic),
    }
}

fn nodes(row: &Value) -> Vec<NodeName> {
    let copies = ["members", "slave_nodes"].into_iter();
    let copies = copies
        .filter_map(|field| row.get(field)?.as_array())
        .flatten();
    let names = row.get("node").into_iter().chain(copies);
    names
        .filter_map(|name| NodeName::parse(name.as_str()?).ok())
        .collect()
}

pub(crate) fn queue(row: &Value) -> Option<QueueFlow> {
    let number = |pointer: &str| count_at(row, pointer);
    let keys = |field: &str| {
        row.get(field)
            .and_then(|it| Keys::deserialize(it).ok())
            .unwrap_or_default()
    };
    let segment = number("/arguments/x-stream-max-segment-size-bytes")
        .or_else(|| number("/effective_policy_definition/stream-max-segment-size-bytes"))
        .unwrap_or(SEGMENT);
    Some(QueueFlow {
        vhost: VhostName(text_at(row, "/vhost")?),
        name: QueueName(text_at(row, "/name")?),
        queue_type: row
            .get("type")
            .and_then(|it| QueueType::deserialize(it).ok()),
        arguments: keys("arguments"),
        policies: keys("effective_policy_definition"),
        policy: text_at(row, "/policy").filter(|name| !name.is_empty()),
        operator_policy: text_at(row, "/operator_policy").filter(|name| !name.is_empty()),
        figures: QueueFigures {
            messages: number("/messages"),
            ready: number("/messages_ready"),
            unacknowledged: number("/messages_unacknowledged"),
            consumers: number("/consumers"),
            bytes: number("/message_bytes"),
            ..QueueFigures::default()
        },
        minutes: samples(row),
        close_look: None,
        was_consumed: counted(row, "ack") + unacknowledgeable(row) > 0,
        is_polled: (counted(row, "get") + counted(row, "get_no_ack")) * 2
            > counted(row, "deliver_get"),
        memory: number("/memory").unwrap_or(0) + number("/message_bytes_ram").unwrap_or(0),
        segment_bytes: number("/segments")
            .map(|files| files.saturating_sub(1).saturating_mul(segment)),
        nodes: nodes(row),
        is_persistent: number("/messages_persistent") > Some(0),
        ready_bytes: number("/message_bytes_ready"),
        stuck_letters: number("/messages_dlx").unwrap_or(0),
        head_timestamp: row.get("head_message_timestamp").and_then(Value::as_i64),
    })
}

/// A queue whose leader is away has no figures, and may well be filled.
fn filled(row: &Value) -> Option<QueueFlow> {
    (count_at(row, "/messages") != Some(0)).then(|| queue(row))?
}

/// The queues with messages, out of `count`. The broker samples all of them even for one page, but most are empty,
/// and a page is far less to send. `expected` remembers how many were not empty.
pub(super) async fn all(
    member: Member<'_>,
    count: Option<u64>,
    expected: &AtomicUsize,
    round: &Round,
) -> Result<Vec<QueueFlow>, SourceFailure> {
    if round.filled != Selection::All {
        let mut sampled = member
            .selected_rows(&format!("queues?{QUEUES}"), &round.filled, queue)
            .await?;
        let is_missing = |kept: &&QueueFlow| {
            sampled
                .iter()
                .all(|new| (&new.name, &new.vhost) != (&kept.name, &kept.vhost))
        };
        let parked: Vec<QueueFlow> = round.parked.iter().filter(is_missing).cloned().collect();
        sampled.retain(|queue| queue.figures.messages != Some(0));
        sampled.extend(parked);
        return Ok(sampled);
    }
    if count > Some(PAGE as u64) && expected.load(Ordering::Relaxed) < FULLEST {
        let path =
            format!("queues?{QUEUES}&sort=messages&sort_reverse=true&page=1&page_size={FULLEST}");
        let fullest = member.rows(&path, |row| Some(filled(row))).await?;
        if fullest.last().is_none_or(Option::is_none) {
            return Ok(fullest.into_iter().flatten().collect());
        }
    }
    let all = member.rows(&format!("queues?{QUEUES}"), filled).await?;
    expected.store(all.len(), Ordering::Relaxed);
    Ok(all)
}

/// The queues that thresholds name; and the deepest, if the totals grow or hold dead letters, or during an alarm.
pub(super) async fn of_many(
    member: Member<'_>,
    overview: &Value,
    thresholds: &Thresholds,
    has_alarm: bool,
    report: &mut FlowReport,
) -> Result<(), SourceFailure> {
    let deepest =
        format!("queues?{QUEUES}&sort=messages&sort_reverse=true&page=1&page_size={PAGE}");
    let total = |figure: &str| count_at(overview, &format!("/queue_totals/{figure}")).unwrap_or(0);
    let withholds =
        total("messages") > total("messages_ready") + total("messages_unacknowledged") + IN_FLIGHT;
    let by_minute = SampleSeries(report.totals.ready.0.iter().copied().step_by(6).collect());
    if has_alarm || withholds || by_minute.growth().is_some() {
        report.queues = member.rows(&deepest, filled).await?;
    }
    for pattern in thresholds.queues.iter().map(|it| &it.pattern.text) {
        let named = member
            .rows(
                &format!("{deepest}&use_regex=true&name={}", encoded(pattern)),
                queue,
            )
            .await?;
        let words = format!("the thresholds for `{pattern}` cover only its {PAGE} deepest queues");
        report
            .omitted
            .extend((named.len() >= PAGE).then(|| Shown::new(&words)));
        report.queues.extend(named);
    }
    report.queues.order_by_key(QueueFlow::subject);
    report.queues.dedup_by_key(|it| it.subject());
    report.omitted.push(
        "with this many queues, a full or growing one is found only if a \
                 threshold names it, or the total grows; stopped traffic is found by virtual host"
            .into(),
    );
    Ok(())
}

/// A healthy queue holds dead letters too, for a moment. Keeps the count only where it does not fall.
pub(super) async fn confirm_stuck_letters(member: Member<'_>, queues: &mut [QueueFlow]) {
    let mut suspects: Vec<&mut QueueFlow> = queues
        .iter_mut()
        .filter(|it| it.stuck_letters > 0)
        .collect();
    suspects.order_by_key(|it| std::cmp::Reverse(it.stuck_letters));
    for (place, queue) in suspects.into_iter().enumerate() {
        let is_backed_up = queue.stuck_letters > IN_FLIGHT;
        let seconds = if is_backed_up { 10 } else { 60 };
        let path = format!(
            "queues/{}/{}?lengths_age={seconds}&lengths_incr=5",
            encoded(queue.vhost.0.raw()),
            encoded(queue.name.0.raw())
        );
        let row = if place < SUSPECTS {
            member.object(&path).await.ok()
        } else {
            None
        };
        let is_stuck = row.map_or(is_backed_up, |row| {
            let letters = samples(&row).withheld.0;
            letters.is_sorted() && letters.first() > Some(&0)
        });
        if !is_stuck {
            queue.stuck_letters = 0;
        }
    }
}

/// Adds those of the `wanted` queues that are empty, or were not among the deepest.
pub(super) async fn add_missing(
    member: Member<'_>,
    wanted: &[QueueKey],
    queues: &mut Vec<QueueFlow>,
) {
    let missing = wanted
        .iter()
        .filter(|key| queues.iter().all(|known| known.key() != **key));
    let paths: Vec<String> = missing
        .map(|(vhost, name)| {
            format!(
                "queues/{}/{}?{QUEUES}",
                encoded(vhost.0.raw()),
                encoded(name.0.raw())
            )
        })
        .collect();
    let rows = futures_util::future::join_all(paths.iter().map(|path| member.object(path))).await;
    queues.extend(rows.iter().flatten().filter_map(queue));
}

pub(super) fn streams(queues: &[QueueFlow]) -> Vec<QueueKey> {
    let streams = queues
        .iter()
        .filter(|queue| queue.queue_type == Some(QueueType::Stream));
    streams.map(QueueFlow::key).collect()
}

/// The ready messages in the hour of the `earlier` overview, less what the `streams` kept.
pub(super) async fn without_streams(
    member: Member<'_>,
    earlier: &Value,
    streams: &[QueueKey],
) -> Option<SampleSeries> {
    let totals = earlier.get("queue_totals")?;
    if !(1..=MOST_STREAMS).contains(&streams.len()) {
        return None;
    }
    let mut waiting = series(totals, "/messages_ready");
    let newest = count_at(totals, "/messages_ready_details/samples/0/timestamp");
    let mut paths = Vec::new();
    for (vhost, name) in streams {
        paths.push(format!(
            "queues/{}/{}?lengths_age=3600&lengths_incr=60&columns=messages_ready_details.samples",
            encoded(vhost.0.raw()),
            encoded(name.0.raw())
        ));
    }
    for row in futures_util::future::join_all(paths.iter().map(|path| member.object(path))).await {
        let row = row.ok()?;
        let samples = row.pointer("/messages_ready_details/samples")?.as_array()?;
        waiting = subtract_stream(&waiting, newest, samples);
    }
    Some(waiting)
}

/// A queue's samples can reach a minute beyond the `newest` of the totals. They can be zero from before a restart,
/// so nothing is known of that time (both seen on 3.10.8).
fn subtract_stream(totals: &SampleSeries, newest: Option<u64>, samples: &[Value]) -> SampleSeries {
    let kept = samples
        .iter()
        .skip_while(|sample| count_at(sample, "/timestamp") != newest)
        .map_while(|sample| count_at(sample, "/sample").filter(|kept| *kept > 0));
    let pairs = totals.0.iter().rev().zip(kept);
    let mut waiting: Vec<u64> = pairs
        .map(|(total, kept)| total.saturating_sub(kept))
        .collect();
    waiting.reverse();
    SampleSeries(waiting)
}

#[cfg(test)]
mod tests {
    use super::subtract_stream;
    use rmqtop_model::SampleSeries;
    use serde_json::json;

    #[test]
    fn what_is_neither_ready_nor_unacknowledged_is_withheld() {
        let details = |newer: u64, older: u64| json!({ "samples": [{ "sample": newer }, { "sample": older }] });
        let row = json!({
            "messages_details": details(35, 7),
            "messages_ready_details": details(4, 6),
            "messages_unacknowledged_details": details(1, 1),
        });
        assert_eq!(super::samples(&row).withheld.0, [0, 30]);
    }

    #[test]
    fn a_stream_is_subtracted_minute_by_minute_as_far_as_it_is_known() {
        let samples = [(4, 900), (3, 800), (2, 700), (1, 0)]
            .map(|(minute, kept)| json!({ "timestamp": minute, "sample": kept }));
        let waiting = subtract_stream(&SampleSeries(vec![610, 720, 830]), Some(3), &samples);
        assert_eq!(waiting.0, [20, 30]);
    }
}

//! A past for the simulated cluster's totals: gentle waves that end at today's figures. Also that of a
//! queue with a poison message.

use crate::world::{Queue, World};
use serde_json::{Value, json};

pub(super) fn added(world: &World, mut overview: Value, query: &str) -> Value {
    let number = |key: &str| {
        query
            .split('&')
            .find_map(|it| it.strip_prefix(key)?.parse::<u64>().ok())
            .unwrap_or(1)
            .max(1)
    };
    let step = number("lengths_incr=");
    let ages = || (0..=number("lengths_age=") / step).map(|back| back * step);
    // In percent of the current figure, from 85 to 115.
    let wave = |seconds: u64| 85 + ((seconds / 6 + 15) % 60).abs_diff(30);
    let streams = world.queues().iter().filter(|queue| queue.is_stream);
    let in_streams: u64 = streams.map(|stream| stream.messages).sum();
    for figure in [
        "/queue_totals/messages_ready",
        "/queue_totals/messages_unacknowledged",
        "/message_stats/publish",
        "/message_stats/deliver_get",
        "/message_stats/ack",
    ] {
        let whole = |pointer: &str| {
            overview
                .pointer(pointer)
                .and_then(|it| format!("{:.0}", it.as_f64()?).parse::<u64>().ok())
                .unwrap_or(0)
        };
        let (mut value, per_second) = (whole(figure), whole(&format!("{figure}_details/rate")));
        if !figure.starts_with("/queue") {
            value += per_second * number("lengths_age=") * 2;
        }
        let kept = if figure.ends_with("ready") {
            in_streams
        } else {
            0
        };
        let samples = ages().map(|seconds| {
            value = value.saturating_sub(per_second * step * wave(seconds) / 100);
            let length = kept + value.saturating_sub(kept) * wave(seconds) / 100;
            json!({ "sample": if figure.starts_with("/queue") { length } else { value } })
        });
        if let Some(Value::Object(details)) = overview.pointer_mut(&format!("{figure}_details")) {
            details.insert("samples".to_owned(), samples.collect());
        }
    }
    overview
}

/// Lengths in percent of today's, a minute apart, the oldest first: a burst, a backlog that was worked off, batches, a
/// steady queue, a late start, a lull and a swell.
const PASTS: [[u64; 8]; 7] = [
    [90, 90, 80, 90, 600, 380, 240, 130],
    [700, 660, 600, 520, 420, 340, 240, 150],
    [320, 20, 40, 320, 20, 40, 320, 20],
    [100, 104, 98, 102, 110, 96, 104, 98],
    [10, 10, 10, 10, 10, 30, 140, 120],
    [110, 120, 110, 70, 25, 10, 30, 70],
    [40, 40, 60, 120, 200, 260, 220, 160],
];

/// Ten minutes that end at a queue's present length.
pub(super) fn of_depth(queue: &Queue) -> Value {
    let ready = queue.messages - queue.unacknowledged;
    let choice = queue
        .name
        .0
        .raw()
        .bytes()
        .fold(0, |sum, byte| (sum * 31 + usize::from(byte)) % 101);
    let past = PASTS.get(choice % PASTS.len()).into_iter().flatten();
    let percents = [100; 3].iter().chain(past.rev());
    let samples = percents.map(|percent| json!({ "sample": ready * percent / 100 }));
    json!({ "samples": samples.collect::<Value>() })
}

/// An hour in which a stream's retention kept its length.
pub(super) fn of_stream(stream: &Queue) -> Value {
    json!({ "samples": vec![json!({ "sample": stream.messages }); 61] })
}

/// Gives a queue's rates a past, as counters that are 30 s apart.
pub(super) fn add_counters(counters: &mut Value, samples: u64) {
    for (key, phase) in [("publish_details", 0), ("deliver_get_details", 2)] {
        let Some(Value::Object(details)) = counters.get_mut(key) else {
            continue;
        };
        let rate = details
            .get("rate")
            .and_then(Value::as_f64)
            .unwrap_or_default();
        let per_step: u64 = format!("{:.0}", rate * 30.0).parse().unwrap_or_default();
        let mut total = per_step * samples * 2;
        let past = (0..samples).map(|back| {
            total -= per_step * (85 + ((back + phase) % 10).abs_diff(5) * 6) / 100;
            json!({ "sample": total })
        });
        details.insert("samples".to_owned(), past.collect());
    }
}

/// The statistics of a queue whose consumer has requeued one message for the last eight samples.
pub(super) fn of_loop(queue: &Queue) -> [(String, Value); 3] {
    const SAMPLES: u64 = 12;
    const LOOPING: u64 = 8;
    let details = |rate: f64, sample: &dyn Fn(u64) -> u64| {
        let samples = (0..SAMPLES).map(|back| json!({ "sample": sample(back) }));
        json!({ "rate": rate, "samples": samples.collect::<Value>() })
    };
    let acknowledged = |back: u64| 200 * (SAMPLES - back.max(LOOPING));
    let redelivered = |back: u64| 190 * LOOPING.saturating_sub(back);
    let ready = |back: u64| {
        queue.messages.saturating_sub(1) * (LOOPING + 1).saturating_sub(back) / (LOOPING + 1)
    };
    let counters = json!({
        "ack": acknowledged(0),
        "ack_details": details(0.0, &acknowledged),
        "redeliver_details": details(19.0, &redelivered),
        "deliver_get_details": details(19.0, &|back| acknowledged(back) + redelivered(back)),
        "publish_details": { "rate": 19.5 },
    });
    [
        ("message_stats", counters),
        ("messages_ready_details", details(19.5, &ready)),
        ("messages_unacknowledged_details", details(0.0, &|_| 1)),
    ]
    .map(|(key, value)| (key.to_owned(), value))
}

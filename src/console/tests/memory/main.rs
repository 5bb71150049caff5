//! Plays recorded faults to a wall screen again and again, and counts the bytes that it keeps. This file is a test
//! program of its own, because counting slows every allocation down.

#![cfg(test)]

use rmqtop_console::Msg;
use rmqtop_executor::Entry;
use rmqtop_model::Observation;
use rmqtop_testkit::recording::{self, Access};
use rstest::rstest;
use std::time::Duration;

const FRAME: Duration = Duration::from_secs(5);

/// The observations of a recording without end: each round begins where the last one ended.
fn rounds(name: &str, access: Access) -> impl Iterator<Item = Observation> {
    let round: Vec<Observation> = recording::entries(name, access)
        .filter_map(|entry| match entry {
            Entry::Observed(observation) => Some(observation),
            Entry::History(_) => None,
        })
        .collect();
    let length = round.last().unwrap().at.since(round.first().unwrap().at);
    (0..).flat_map(move |number| {
        let mut observations = round.clone();
        for observation in &mut observations {
            observation.at = observation.at.later(length * number);
        }
        observations
    })
}

/// The bytes that a wall screen holds at the end of each minute.
fn bytes_by_minute(name: &str, access: Access, minutes: u64) -> Vec<i64> {
    let config = recording::config(access);
    let rotate = Some(Duration::from_secs(10));
    let mut app = recording::console(config.choose(None).unwrap(), rotate);
    let mut observations = rounds(name, access).peekable();
    let mut now = observations.peek().unwrap().at;
    let mut bytes = 0;
    let samples = (1..=minutes).map(|minute| {
        while now.elapsed < Duration::from_mins(minute) {
            now = now.later(FRAME);
            let batch: Vec<Observation> =
                std::iter::from_fn(|| observations.next_if(|next| next.at <= now)).collect();
            // The console gets a copy, so that all it frees was counted.
            let counted = allocation_counter::measure(|| {
                app.update(Msg::Gathered(batch.clone()), now);
            });
            bytes += counted.bytes_current;
        }
        bytes
    });
    samples.collect()
}

#[rstest]
#[case("restarts", Access::Ssh)]
#[case("power_cut", Access::Url)]
fn memory_is_flat_once_the_half_hour_to_look_back_on_is_full(
    #[case] name: &str,
    #[case] access: Access,
) {
    let bytes = bytes_by_minute(name, access, 60);
    let (full, peak) = (bytes[30], *bytes.iter().max().unwrap());
    assert!(peak < 8_000_000, "{bytes:?}");
    assert!(peak - full < 800_000, "{bytes:?}");
}

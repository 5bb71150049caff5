//! What was really done during a recording, and what its clients saw.

use crate::faults::{self, Fault};
use rmqtop_testkit::recording;
use serde::Deserialize;
use std::collections::BTreeMap;

/// Times are in seconds of the Unix epoch.
#[derive(Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
enum Line {
    Broke { fault: String, on: String, at: i64 },
    Repaired { fault: String, on: String, at: i64 },
    Lost { on: String, messages: u64 },
    Cut { at: i64 },
}

#[derive(Debug)]
pub(crate) struct Outage {
    pub(crate) fault: &'static Fault,
    /// A queue, a virtual host or a host.
    pub(crate) target: String,
    pub(crate) broke: i64,
    pub(crate) repaired: i64,
}

#[derive(Debug, Default)]
pub(crate) struct Truth {
    pub(crate) outages: Vec<Outage>,
    /// The confirmed messages of each queue that never arrived.
    pub(crate) lost: BTreeMap<String, u64>,
    /// When connections broke, each time after a pause.
    pub(crate) cuts: Vec<i64>,
}

impl Truth {
    pub(crate) fn of(name: &str) -> Self {
        let text = std::fs::read_to_string(recording::folder(name).join("truth.jsonl")).unwrap();
        let mut truth = Self::default();
        for line in text.lines() {
            match serde_json::from_str(line).unwrap() {
                Line::Broke { fault, on, at } => truth.outages.push(Outage {
                    fault: faults::named(&fault),
                    target: on,
                    broke: at,
                    repaired: i64::MAX / 2,
                }),
                Line::Repaired { fault, on, at } => {
                    let mut outages = truth.outages.iter_mut();
                    let open = outages.rfind(|open| open.fault.name == fault && open.target == on);
                    open.unwrap().repaired = at;
                }
                Line::Lost { on, messages } => drop(truth.lost.insert(on, messages)),
                Line::Cut { at } => truth.cuts.push(at),
            }
        }
        truth.cuts.dedup_by(|later, first| *later - *first < 15);
        truth
    }
}

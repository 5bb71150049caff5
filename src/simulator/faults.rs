//! Lists the readings that the simulated cluster answers, and makes a chosen one fail. `http` and `door` ask it before
//! each answer; the sweep in `tests/demo/failed_readings.rs` controls it.

use rmqtop_commands::Read;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// How a reading fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Failure {
    /// Status 503, or a command that exits with an error.
    Error,
    /// A request gets no answer; a command times out at once.
    Timeout,
    /// Only the first half of the answer arrives.
    Cut,
    /// A list arrives, but none of its rows can be decoded.
    BadRows,
}

/// A reading that fails.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// Its name, as `Faults::take_readings` gives it. A `*` at the end stands for any text.
    pub reading: String,
    pub failure: Failure,
    /// The only host on which it fails; `None` for all.
    pub host: Option<usize>,
}

/// What is known about a reading that was answered.
#[derive(Debug, Clone, Default)]
pub struct Answered {
    pub hosts: BTreeSet<usize>,
    /// Whether it was a list with rows.
    pub has_rows: bool,
}

/// The faults of one simulation. It does nothing until `set` is called.
#[derive(Debug, Default)]
pub struct Faults(Mutex<FaultState>);

#[derive(Debug, Default)]
struct FaultState {
    is_active: bool,
    fault: Option<Fault>,
    readings: BTreeMap<String, Answered>,
    requests: u64,
    has_struck: bool,
}

impl Faults {
    fn state(&self) -> MutexGuard<'_, FaultState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Replaces the fault, and lists the readings from now on.
    pub fn set(&self, fault: Option<Fault>) {
        let mut state = self.state();
        state.is_active = true;
        state.fault = fault;
    }

    /// The readings since the last call, by name.
    pub fn take_readings(&self) -> BTreeMap<String, Answered> {
        std::mem::take(&mut self.state().readings)
    }

    /// How many readings were requested in all.
    pub fn requests(&self) -> u64 {
        self.state().requests
    }

    /// Whether a reading has failed since `forget_strikes`.
    pub fn has_struck(&self) -> bool {
        self.state().has_struck
    }

    pub fn forget_strikes(&self) {
        self.state().has_struck = false;
    }

    pub(crate) fn is_active(&self) -> bool {
        self.state().is_active
    }

    /// Notes that `host` was asked for `reading`, whose true answer is `text`, and says how it fails.
    pub(crate) fn meet(&self, reading: &str, host: usize, text: &str) -> Option<Failure> {
        let mut state = self.state();
        if !state.is_active {
            return None;
        }
        state.requests += 1;
        let answered = state.readings.entry(reading.to_owned()).or_default();
        answered.hosts.insert(host);
        answered.has_rows |= text.starts_with("[{");
        let fault = state.fault.as_ref()?;
        let prefix = fault.reading.strip_suffix('*');
        let is_meant = prefix.map_or(fault.reading == reading, |prefix| {
            reading.starts_with(prefix)
        });
        if !is_meant || fault.host.is_some_and(|only| only != host) {
            return None;
        }
        let failure = fault.failure;
        state.has_struck = true;
        Some(failure)
    }
}

/// The name of a reading over SSH: its kind, without the arguments.
pub(crate) fn command_name(read: &Read) -> String {
    let described = if let Read::Script(call) = read {
        format!("{:?}", call.of)
    } else {
        format!("{read:?}")
    };
    let kind = described.split([' ', '(']).next().unwrap_or_default();
    format!("ssh {kind}")
}

pub(crate) fn first_half(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(text.len() / 2));
    text
}

/// A list, or a page of one, with a null for each of its rows. Any other text stays as it is.
pub(crate) fn with_bad_rows(text: String) -> String {
    let Ok(mut answer) = serde_json::from_str::<Value>(&text) else {
        return text;
    };
    let place = if answer.is_array() { "" } else { "/items" };
    if let Some(Value::Array(rows)) = answer.pointer_mut(place) {
        rows.fill(Value::Null);
    }
    answer.to_string()
}

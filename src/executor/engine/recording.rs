//! Appends all that diagnosis is given to the file that `RMQTOP_TEST_RECORD` names, one JSON value on each line. The
//! recordings in `tests/fixtures/outages` are made this way.

use rmqtop_model::Gathered;
use rmqtop_model::Observation;
use serde::{Deserialize, Serialize};
use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use tokio::sync::mpsc;

const VARIABLE: &str = "RMQTOP_TEST_RECORD";

/// Written from references, and read as values.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Entry<O = Observation, H = Gathered> {
    Observed(O),
    History(H),
}

pub(super) fn append(entry: &Entry<&Observation, &Gathered>) {
    let Some(path) = std::env::var_os(VARIABLE) else {
        return;
    };
    let write = || -> std::io::Result<()> {
        let mut line = serde_json::to_vec(entry)?;
        line.push(b'\n');
        let mut options = OpenOptions::new();
        // One write, because several processes append to the file.
        options.append(true).create(true).mode(0o600);
        options.open(path)?.write_all(&line)
    };
    if let Err(error) = write() {
        tracing::warn!("failed to record: {error}");
    }
}

/// A sender that records each observation on its way to `out`.
pub fn tee(out: mpsc::Sender<Observation>) -> mpsc::Sender<Observation> {
    if std::env::var_os(VARIABLE).is_none() {
        return out;
    }
    let (sender, mut receiver) = mpsc::channel(out.max_capacity());
    tokio::spawn(async move {
        while let Some(observation) = receiver.recv().await {
            append(&Entry::Observed(&observation));
            if out.send(observation).await.is_err() {
                break;
            }
        }
    });
    sender
}

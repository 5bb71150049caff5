//! Owns the canary's part of the JSON: the latest AMQP handshake on one client path.

use super::millis;
use rmqtop_model::{CanaryPath, Greeting, Model, Moment, NodeName, RoundTrip, Shown};
use serde::Serialize;
use std::time::Duration;

/// One handshake. Times are in fractional milliseconds, because a LAN takes less than one.
#[derive(Debug, Serialize)]
pub(super) struct CanaryPart {
    result: Ended,
    age_ms: u64,
    connect_ms: Option<f64>,
    /// Time until a channel was open, including the connect.
    open_ms: Option<f64>,
    /// The cluster and release that the broker announced.
    cluster_name: Option<Shown>,
    version: Option<Shown>,
    error: Option<Shown>,
    /// With `round_trip`: the time until a message was back, and the member that served it; or why it
    /// did not come back.
    round_trip_ms: Option<f64>,
    node: Option<NodeName>,
    round_trip_error: Option<String>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "snake_case")]
enum Ended {
    /// The handshake succeeded.
    Served,
    /// The canary itself is misconfigured.
    Unfit,
    /// No broker completed the handshake.
    Failed,
}

impl CanaryPart {
    pub(super) fn of(model: &Model, way: &CanaryPath, now: Moment) -> Option<Self> {
        let (greeting, at) = model.last_greeting(way)?;
        let (result, report) = match greeting {
            Greeting::Served(report) => (Ended::Served, Some(report)),
            Greeting::Unfit(_) => (Ended::Unfit, None),
            Greeting::Failed(_) => (Ended::Failed, None),
        };
        let trip = report.and_then(|report| report.round_trip.as_ref());
        let (took, node) = match trip {
            Some(RoundTrip::Done { took, by }) => (Some(*took), by.clone()),
            Some(_) | None => (None, None),
        };
        Some(Self {
            round_trip_ms: took.map(fraction),
            node,
            round_trip_error: trip.and_then(RoundTrip::failure),
            result,
            age_ms: millis(now.since(at)),
            connect_ms: report.and_then(|report| report.connect).map(fraction),
            open_ms: report.map(|report| fraction(report.took)),
            cluster_name: report.and_then(|report| report.cluster_name.clone()),
            version: report.and_then(|report| report.version.clone()),
            error: greeting.failure().map(|failure| failure.message.clone()),
        })
    }
}

/// Milliseconds with two decimals.
fn fraction(span: Duration) -> f64 {
    (span.as_secs_f64() * 100_000.0).round() / 100.0
}

//! Owns S9: clients can connect, but the canary's message does not come back.

use super::ways;
use crate::findings::{Explanation, Finding, Root, Severity, is_blind};
use crate::model::Model;
use crate::model::canary::{Greeting, RoundTrip};
use crate::model::inventory::CANARY_PERMISSIONS;
use crate::model::moment::Moment;
use crate::model::subject::Subject;
use crate::model::text::Shown;
use crate::model::words::and;
use std::collections::BTreeMap;

pub(super) const STUCK: Explanation = Explanation {
    id: "S9",
    title: "clients can connect, but a message does not get through",
    means: "Clients connect, but cannot declare queues or publish. It is critical if every path is \
            affected.",
    needs: "The canary with `round_trip = true`, and a session that is not read-only.",
    next: "The evidence names the step that fails. Declaring needs a majority on Khepri; \
            publishing needs a cluster without alarms, and no policy that rejects the message.",
    origin: "RabbitMQ documentation, Consumer Acknowledgements and Publisher Confirms.",
};

/// The current round trips, each with its path in words.
fn all(model: &Model, now: Moment) -> Vec<(String, &RoundTrip)> {
    let trips = ways(model).filter_map(|(way, words)| {
        let Greeting::Served(report) = model.greeting(&way, now)? else {
            return None;
        };
        Some((words, report.round_trip.as_ref()?))
    });
    trips.collect()
}

/// S9.
pub(super) fn stuck(model: &Model, now: Moment) -> Option<Finding> {
    let trips = all(model, now);
    let mut places: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    let mut root = Root::majority(model);
    for (place, trip) in &trips {
        match trip {
            RoundTrip::Done { .. } | RoundTrip::Denied(_) => continue,
            RoundTrip::Blocked(_) => match model.alarms(now).first() {
                Some(alarm) => root = Root::new("D10", Subject::Node(alarm.node.clone())),
                None if is_blind(model, now) => {}
                // The alarm has ended since.
                None => continue,
            },
            RoundTrip::Failed(_) => {}
        }
        places.entry(trip.failure()?).or_default().push(place);
    }
    let failed: Vec<&str> = places.values().flatten().copied().collect();
    let (severity, through) = match failed.len() {
        0 => return None,
        // One slow answer may be a busy moment.
        several if several > 1 && several == trips.len() => {
            (Severity::Critical, "on any path".to_owned())
        }
        _ => (Severity::Warning, format!("at {}", and(failed))),
    };
    let title = format!("clients can connect, but no message gets through {through}");
    let lines = places
        .iter()
        .map(|(why, places)| format!("{}: {why}", and(places)));
    Some(
        Finding::new("S9", severity, model.subject(), title)
            .evidence(lines)
            .follows(root),
    )
}

/// S6: the canary logs in, but may not use its queue.
pub(super) fn denied(model: &Model, now: Moment) -> Option<Finding> {
    let trips = all(model, now);
    let (_, trip) = trips
        .iter()
        .find(|(_, it)| matches!(it, RoundTrip::Denied(_)))?;
    let title = "the canary's user may not send its message";
    let patterns = CANARY_PERMISSIONS.join("' '");
    let cause = format!(
        "it lacks a permission; next: `rabbitmqctl set_permissions -p VHOST USER '{patterns}'`"
    );
    let finding = Finding::new("S6", Severity::Warning, model.subject(), title);
    Some(finding.evidence(trip.failure()).causes([cause]))
}

/// Whether this line of a broker's log is about a canary's message, which S6 reports. A refused publish
/// names no queue, but the canary was told the same words.
pub(in crate::findings) fn is_own_refusal(model: &Model, line: &Shown, now: Moment) -> bool {
    let line = line.as_str();
    let is_told = |trip: &RoundTrip| match trip {
        RoundTrip::Denied(words) => {
            let reason = words.as_str().strip_prefix("ACCESS_REFUSED - ");
            reason.is_some_and(|it| line.ends_with(it))
        }
        RoundTrip::Done { .. } | RoundTrip::Blocked(_) | RoundTrip::Failed(_) => false,
    };
    line.contains("queue 'rmqtop.canary.") || all(model, now).iter().any(|(_, it)| is_told(it))
}

//! Owns the canary section of the details: whether a client could connect, how long that took, and which
//! broker answered.

use super::Page;
use crate::theme::Role;
use rmqtop_model::text::format;
use rmqtop_model::{CanaryPath, CanaryReport, Greeting, RoundTrip};

impl Page<'_> {
    /// Writes the latest handshake on each of these paths; nothing if the canary is off.
    pub(super) fn canary(&mut self, ways: &[(&str, CanaryPath)]) {
        let model = &self.scene.app.model;
        let tried: Vec<_> = ways
            .iter()
            .filter_map(|(label, way)| {
                let (greeting, at) = model.last_greeting(way)?;
                let age = format::age(self.scene.at.since(at));
                let is_current = model.greeting(way, self.scene.at).is_some();
                let (role, words) = match greeting {
                    Greeting::Served(report) => {
                        let trip = report.round_trip.as_ref();
                        let fails = trip.and_then(RoundTrip::failure).is_some();
                        (if fails { Role::Warn } else { Role::Ok }, served(report))
                    }
                    Greeting::Unfit(failure) | Greeting::Failed(failure) => {
                        (Role::Warn, failure.to_string())
                    }
                };
                let role = if is_current { role } else { Role::Unknown };
                Some(((*label).to_owned(), role, format!("{words}, {age} ago")))
            })
            .collect();
        if tried.is_empty() {
            return;
        }
        self.heading("As a client (canary)");
        for (label, role, words) in tried {
            self.say(role, &format!("{label}: {words}"));
        }
    }
}

/// `connected in 0.4 ms, channel open after 12 ms, by RabbitMQ 4.3.6 of mq`.
fn served(report: &CanaryReport) -> String {
    let mut by = String::new();
    if let Some(version) = &report.version {
        by = format!(", by RabbitMQ {version}");
    }
    if let Some(cluster) = &report.cluster_name {
        by = format!("{by} of {cluster}");
    }
    let connected = report.connect.map_or_else(String::new, |connect| {
        format!("connected in {}, ", format::millis(connect))
    });
    let took = format::millis(report.took);
    let trip = match &report.round_trip {
        None => String::new(),
        Some(RoundTrip::Done { took, by }) => {
            let by = by
                .as_ref()
                .map_or_else(String::new, |node| format!(" through {node}"));
            format!("; a message was back after {}{by}", format::millis(*took))
        }
        Some(trip) => format!("; {}", trip.failure().unwrap_or_default()),
    };
    format!("{connected}channel open after {took}{by}{trip}")
}

//! How far back each source of the history reaches, and what could not be read.

use crate::history::evidence::HistoryEvidence;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use rmqtop_model::LogSource;
use rmqtop_model::Shown;
use rmqtop_model::Window;
use rmqtop_model::text::format::age;
use rmqtop_model::text::words::and;
use serde::Serialize;
use std::collections::BTreeMap;

#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Reach {
    source: LogSource,
    host: Option<Shown>,
    since: Timestamp,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Coverage {
    pub sources: Vec<Reach>,
    /// What was not read.
    pub missing: Vec<String>,
    /// The hosts whose times were corrected.
    pub clocks: Vec<String>,
    /// Where the logs end, if all were given.
    pub logs_until: Option<Timestamp>,
}

impl Coverage {
    pub(crate) fn from_evidence(evidence: &HistoryEvidence) -> Self {
        let mut coverage = Self {
            missing: evidence.missing.clone(),
            logs_until: evidence
                .hosts
                .iter()
                .map(|logs| logs.ends_at)
                .reduce(|one, other| one.and(other).and(one.max(other)))
                .flatten(),
            ..Self::default()
        };
        for logs in &evidence.hosts {
            let host = &logs.host;
            coverage
                .sources
                .extend(logs.reach.iter().map(|(source, since)| Reach {
                    source: *source,
                    host: Some(host.clone()),
                    since: *since,
                }));
            coverage
                .missing
                .extend(logs.missing.iter().map(|gap| format!("{host}: {gap}")));
            if logs.skew.as_secs().abs() >= 2 {
                let side = if logs.skew.is_positive() {
                    "ahead"
                } else {
                    "behind"
                };
                coverage.clocks.push(format!(
                    "the clock of {host} is {} {side}; its times are corrected",
                    age(logs.skew.unsigned_abs())
                ));
            }
        }
        coverage
            .sources
            .extend(evidence.traffic.reach().map(|since| Reach {
                source: LogSource::Samples,
                host: None,
                since,
            }));
        coverage
            .sources
            .extend(evidence.traffic.queues_since.map(|since| Reach {
                source: LogSource::QueueSamples,
                host: None,
                since,
            }));
        coverage
            .missing
            .extend(evidence.traffic.missing.iter().cloned());
        coverage
    }

    /// The time of which any source was read.
    pub fn span(&self) -> Option<Window> {
        let has_samples = self.sources.iter().any(|reach| reach.host.is_none());
        Some(Window {
            since: self.sources.iter().map(|reach| reach.since).min()?,
            until: self
                .logs_until
                .filter(|_| !has_samples)
                .unwrap_or(Timestamp::MAX),
        })
    }

    /// The oldest entry of the log to which keepalived writes on `host`.
    pub fn system_log_since(&self, host: &str) -> Option<Timestamp> {
        let logs = self.sources.iter().filter(|reach| {
            matches!(reach.source, LogSource::Journal | LogSource::Syslog)
                && reach.host.as_ref().is_some_and(|own| own.raw() == host)
        });
        logs.map(|reach| reach.since).min()
    }

    /// Each source, with its beginning where that is later than `since`.
    pub fn describe(&self, since: Timestamp, zone: &TimeZone) -> String {
        let mut by_source: BTreeMap<LogSource, Vec<&Reach>> = BTreeMap::new();
        // The journal has the same entries as these.
        let is_covered = |reach: &Reach| {
            matches!(reach.source, LogSource::Syslog | LogSource::HaproxyLog)
                && self.sources.iter().any(|other| {
                    other.source == LogSource::Journal
                        && other.host == reach.host
                        && other.since <= reach.since.max(since)
                })
        };
        for reach in self.sources.iter().filter(|reach| !is_covered(reach)) {
            by_source.entry(reach.source).or_default().push(reach);
        }
        let parts = by_source.into_iter().map(|(source, all)| {
            let late: Vec<_> = all.iter().filter(|reach| reach.since > since).collect();
            let plural = if all.len() > 1 { "s" } else { "" };
            let hosts = if late.len() < all.len() {
                format!(
                    " on {}",
                    and(late.iter().filter_map(|reach| reach.host.as_ref()))
                )
            } else {
                String::new()
            };
            match late.iter().map(|reach| reach.since).max() {
                Some(first) => format!(
                    "{source}{plural} (only from {}{hosts})",
                    zone.to_datetime(first).strftime("%b %-d %H:%M")
                ),
                None => format!("{source}{plural}"),
            }
        });
        if self.sources.is_empty() {
            "none".to_owned()
        } else {
            parts.collect::<Vec<_>>().join(", ")
        }
    }
}

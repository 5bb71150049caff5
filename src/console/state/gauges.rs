//! The last hour of each member's memory, disk and clients, and of each HAProxy server's sessions. The brokers'
//! samples fill the time that the console did not see. Used by the charts below the lists.

use super::past;
use jiff::Timestamp;
use rmqtop_model::changes::span;
use rmqtop_model::{Model, Moment, NodeName, ServerRow, ServerStatus, Subject};
use std::collections::BTreeMap;
use std::time::Duration;

const KEPT_SECONDS: i64 = 3600;
/// Of samples older than this many seconds, each slot keeps only its lowest and its highest.
const DETAILED_SECONDS: i64 = 900;
const SLOT_SECONDS: i64 = 30;
const INTERVAL: Duration = Duration::from_secs(4);
/// The brokers take their samples at each full minute.
const BROKER_STEP: i64 = 60;

/// A figure that is recorded.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Gauge {
    Memory(NodeName),
    DiskFree(NodeName),
    Clients(NodeName),
    /// Of one server on one load balancer.
    Sessions(Subject),
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Gauges {
    /// By Unix time; `None` where the figure was not known.
    samples: BTreeMap<Gauge, BTreeMap<i64, Option<u64>>>,
    /// The failed checks of each server, the latest last. HAProxy itself keeps only the latest check.
    failed_checks: BTreeMap<Subject, Vec<FailedChecks>>,
    checks_seen_at: Option<Timestamp>,
    pub(crate) started: Option<Timestamp>,
    recorded_at: Option<Moment>,
    merged_at: Option<Moment>,
}

/// A time in which the check of a server kept failing for one reason.
#[derive(Debug, Clone)]
struct FailedChecks {
    first: Timestamp,
    last: Timestamp,
    server: ServerRow,
}

impl Gauges {
    /// Each sample before `at` with its age in seconds, the oldest first, and then the `present` value.
    pub(crate) fn points(
        &self,
        gauge: &Gauge,
        present: Option<u64>,
        at: Moment,
    ) -> Vec<(f64, Option<f64>)> {
        let end = at.wall.as_second();
        let samples = self.samples.get(gauge).into_iter();
        samples
            .flat_map(|samples| samples.range(..end))
            .chain([(&end, &present)])
            .map(|(second, value)| ((end - second) as f64, value.map(|value| value as f64)))
            .collect()
    }

    /// When the check of this server had last failed at `at`, and the server as it was then.
    pub(crate) fn failed_check(
        &self,
        server: &Subject,
        at: Moment,
    ) -> Option<(Timestamp, &ServerRow)> {
        let mut all = self.failed_checks.get(server)?.iter();
        let failed = all.rfind(|failed| failed.first <= at.wall)?;
        Some((failed.last.min(at.wall), &failed.server))
    }

    pub(super) fn record(
        &mut self,
        model: &Model,
        clients: impl Fn(&NodeName) -> Option<u64>,
        now: Moment,
    ) {
        self.started.get_or_insert(now.wall);
        self.merge_broker_samples(model);
        self.note_failed_checks(model, now);
        if self.recorded_at.is_some_and(|at| now.since(at) < INTERVAL) {
            return;
        }
        self.recorded_at = Some(now);
        for node in model.nodes(now) {
            let name = || node.name.clone();
            self.add(
                Gauge::Memory(name()),
                node.stats.and_then(|stats| stats.memory_used),
                now,
            );
            self.add(
                Gauge::DiskFree(name()),
                node.stats.and_then(|stats| stats.disk_free),
                now,
            );
            self.add(Gauge::Clients(name()), clients(&node.name), now);
        }
        for (host, _) in model.inventory.balancers() {
            let is_current = model.balancer(&host.name, now).is_some();
            for known in model.known_servers(&host.name) {
                let gauge = Gauge::Sessions(known.subject(Some(known.on)));
                self.add(gauge, known.server.sessions.filter(|_| is_current), now);
            }
        }
        self.samples.retain(|_, samples| {
            *samples = samples.split_off(&(now.wall.as_second() - KEPT_SECONDS));
            thin_out(samples, now.wall.as_second() - DETAILED_SECONDS);
            !samples.is_empty()
        });
    }

    fn add(&mut self, gauge: Gauge, value: Option<u64>, now: Moment) {
        // The wait for the first answer is no gap.
        if value.is_some() || self.samples.contains_key(&gauge) {
            self.samples
                .entry(gauge)
                .or_default()
                .insert(now.wall.as_second(), value);
        }
    }

    fn note_failed_checks(&mut self, model: &Model, now: Moment) {
        let seen_before = self.checks_seen_at.replace(now.wall);
        let is_failing = |server: &ServerRow| {
            matches!(
                server.status,
                ServerStatus::Up(Some(_)) | ServerStatus::Down(None)
            )
        };
        for (host, _) in model.inventory.balancers() {
            let backends = model
                .balancer(&host.name, now)
                .into_iter()
                .flat_map(|report| &report.backends);
            for backend in backends {
                for server in backend.servers.iter().filter(|server| is_failing(server)) {
                    let subject = Subject::Server {
                        balancer: Some(host.name.clone()),
                        backend: Some(backend.name.clone()),
                        name: server.name.clone(),
                    };
                    let all = self.failed_checks.entry(subject).or_default();
                    let goes_on = all.pop_if(|failed| {
                        Some(failed.last) == seen_before
                            && failed.server.check_status == server.check_status
                    });
                    // The look back needs its half hour, and the last failure before it.
                    let old = all.partition_point(|failed| {
                        span::between(failed.last, now.wall) > past::SPAN
                    });
                    all.drain(..old.saturating_sub(1));
                    all.push(FailedChecks {
                        first: goes_on.map_or(now.wall, |failed| failed.first),
                        last: now.wall,
                        server: server.clone(),
                    });
                }
            }
        }
    }

    fn merge_broker_samples(&mut self, model: &Model) {
        let Some((flow, read_at)) = model.flow.last().zip(model.flow.seen_at()) else {
            return;
        };
        if self.merged_at.replace(read_at) == Some(read_at) {
            return;
        }
        let newest = read_at.wall.as_second() / BROKER_STEP * BROKER_STEP;
        let memory = flow
            .memory_used
            .iter()
            .map(|(node, series)| (Gauge::Memory(node.clone()), series));
        let disks = flow
            .disks
            .iter()
            .map(|(node, series)| (Gauge::DiskFree(node.clone()), series));
        for (gauge, series) in memory.chain(disks) {
            let samples = self.samples.entry(gauge).or_default();
            // A broker reports zeros for the time before its start.
            for (value, back) in series
                .0
                .iter()
                .rev()
                .zip(0..)
                .filter(|(value, _)| **value > 0)
            {
                let second = newest - back * BROKER_STEP;
                if samples
                    .range(second - BROKER_STEP / 2..=second)
                    .next()
                    .is_none()
                {
                    samples.insert(second, Some(*value));
                }
            }
        }
    }
}

/// Leaves the extremes of the last whole slot before the second `end`. A gap counts as the lowest.
fn thin_out(samples: &mut BTreeMap<i64, Option<u64>>, end: i64) {
    let end = end - end.rem_euclid(SLOT_SECONDS);
    let slot = end - SLOT_SECONDS..end;
    let taken: Vec<(i64, Option<u64>)> = samples.extract_if(slot, |_, _| true).collect();
    samples.extend(taken.iter().copied().min_by_key(|(_, value)| *value));
    samples.extend(taken.iter().copied().max_by_key(|(_, value)| *value));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_slot_keeps_its_peak_and_its_dip_or_gap() {
        for dip in [Some(1), None] {
            let mut samples: BTreeMap<i64, Option<u64>> =
                (0..20).map(|step| (step * 5, Some(5))).collect();
            samples.extend([(35, Some(9)), (50, dip)]);
            thin_out(&mut samples, 70);
            let slot: Vec<_> = samples.range(30..60).collect();
            assert_eq!(slot, [(&35, &Some(9)), (&50, &dip)]);
            assert_eq!(samples.len(), 16);
        }
    }
}

//! Finds the changes between a new reading and the one before it.

use super::topology::{self, Topology, Verb};
use super::{Change, ChangeKind, ChangeLog, PolicyKind, Switch};
use crate::cluster::broker::Policy;
use crate::cluster::node::NodeState;
use crate::definitions::policy;
use crate::haproxy::state::Front;
use crate::haproxy::stats::{BalancerReport, ServerStatus};
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{HostName, NodeName};
use crate::queues::row::QueueRow;
use crate::readings::source::SourceKind;
use crate::text::Shown;
use crate::vip::vrrp::Daemon;
use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

/// The answers of one round of polls arrive within this time.
const ONE_ROUND: Duration = Duration::from_millis(1500);
/// Of more changes at once, only so many are kept.
const AT_ONCE: usize = 50;
/// Its uptime may begin this long after it was seen running.
const BOOT: Duration = Duration::from_secs(60);
/// A member that started longer ago than this is no news.
const YOUNG: Duration = Duration::from_mins(15);
/// The members' statistics come apart this long before a reading shows it, and are whole again after three times as long.
const SPLIT: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, Default)]
pub(super) struct LastStates {
    switches: BTreeMap<Switch, (bool, Moment)>,
    uptimes: BTreeMap<NodeName, u64>,
    /// How long each HAProxy had run at least, and the states of its servers.
    haproxies: BTreeMap<HostName, (u64, Vec<ServerStatus>)>,
    /// The last sole holder of each address, and whether it has been without it since.
    holders: BTreeMap<IpAddr, (HostName, bool)>,
    keepalived_logs: BTreeMap<HostName, Vec<Shown>>,
    has_queues_down: Option<bool>,
    /// The policies and the operator policies.
    policies: [Option<(Arc<[Policy]>, Moment)>; 2],
    /// Whether each queue had consumers, by its fingerprint.
    consumers: Option<(Arc<HashMap<u64, bool>>, Moment)>,
    topology: Topology,
}

impl Model {
    /// Call it after an answer of this source was stored.
    pub(crate) fn log_changes(&mut self, kind: SourceKind, host: &HostName, at: Moment) {
        let mut log = std::mem::take(&mut self.changes);
        log.first_reading.get_or_insert(at.wall);
        if kind == SourceKind::Management {
            log.compare_members(self, at);
            log.compare_contacts(self, at);
        } else if kind == SourceKind::Haproxy {
            log.compare_haproxy(self, host, at);
        } else if kind == SourceKind::Keepalived {
            log.compare_keepalived(self, host, at);
        } else if kind == SourceKind::Vip {
            log.compare_holders(self, at);
        } else if matches!(kind, SourceKind::Policies | SourceKind::OperatorPolicies) {
            log.compare_policies(self);
        } else if matches!(kind, SourceKind::Queues | SourceKind::Catalog) {
            log.compare_lists(self, at);
        }
        self.changes = log;
    }
}

impl ChangeLog {
    fn note(&mut self, kind: ChangeKind, at: Moment, unseen_for: Duration) {
        self.add(Change {
            at: at.wall,
            unseen_for,
            kind,
        });
    }

    /// `is_on` is `None` while it is not known.
    fn set(&mut self, switch: Switch, is_on: Option<bool>, at: Moment) {
        let Some(is_on) = is_on else { return };
        let before = self.last.switches.insert(switch.clone(), (is_on, at));
        if let Some((_, seen_at)) = before.filter(|(was_on, _)| *was_on != is_on)
            && !(is_on && self.retract_absence(&switch, at))
        {
            self.note(turned(switch, is_on), at, at.since(seen_at));
        }
    }

    /// No broker stops and starts within a moment: its sources have merely answered one after the other.
    fn retract_absence(&mut self, switch: &Switch, at: Moment) -> bool {
        let since = at.earlier(ONE_ROUND).wall;
        let absence = self.entries.iter().rposition(|change| {
            change.at >= since
                && matches!(&change.kind, ChangeKind::Off(own @ Switch::Member(_)) if own == switch)
        });
        absence
            .and_then(|place| self.entries.remove(place))
            .is_some()
    }

    fn compare_members(&mut self, model: &Model, at: Moment) {
        for node in model.nodes(at) {
            let member = Switch::Member(node.name.clone());
            let runs =
                (node.state != NodeState::Unknown).then_some(node.state == NodeState::Running);
            self.set(member.clone(), runs, at);
            let draining = node.draining.filter(|_| runs == Some(true));
            self.set(Switch::Maintenance(node.name.clone()), draining, at);
            let Some(uptime) = node.stats.and_then(|stats| stats.uptime_ms) else {
                continue;
            };
            // Only the uptime shows a start before the first reading, or between two.
            let before = self.last.uptimes.insert(node.name.clone(), uptime);
            let is_new = before.is_none_or(|before| uptime + 60_000 < before);
            let uptime = Duration::from_millis(uptime);
            let started = at.earlier(uptime);
            let is_known = self
                .of_member(&node.name)
                .is_some_and(|last| last.at >= started.earlier(BOOT).wall);
            if is_new && !is_known && uptime < YOUNG {
                if before.is_some() {
                    self.note(ChangeKind::Off(member.clone()), started, Duration::ZERO);
                }
                self.note(ChangeKind::On(member), started, Duration::ZERO);
            }
        }
    }

    fn note_split(&mut self, at: Moment) {
        let from = at.earlier(SPLIT).wall;
        let ongoing = self.split.as_ref().filter(|split| *split.end() >= from);
        self.split = Some(ongoing.map_or(from, |split| *split.start())..=at.later(SPLIT * 3).wall);
    }

    /// A member has lost contact if it alone misses a peer, and that peer has not just started or stopped.
    fn compare_contacts(&mut self, model: &Model, at: Moment) {
        let denials = model.denials(at);
        if !denials.is_empty() {
            self.note_split(at);
        }
        for node in model.members() {
            let is_alone = |missed: &NodeName| {
                denials
                    .iter()
                    .all(|(by, other)| other != missed || *by == node)
            };
            let is_steady = |missed: &NodeName| {
                self.of_member(missed)
                    .is_none_or(|last| last.at < at.earlier(BOOT).wall)
            };
            let mut own = denials.iter().filter(|(by, _)| *by == node);
            let is_cut_off = own.any(|(_, missed)| is_alone(missed) && is_steady(missed));
            if is_cut_off || denials.is_empty() {
                self.set(Switch::Contact(node), Some(!is_cut_off), at);
            }
        }
    }

    fn compare_haproxy(&mut self, model: &Model, host: &HostName, at: Moment) {
        let program = Switch::Program(host.clone(), Front::Haproxy);
        self.set(program, model.haproxy_runs(host, at), at);
        let Some(report) = model.balancer(host, at).filter(|_| {
            model
                .balancers
                .get(host)
                .is_some_and(|reading| reading.failure().is_none())
        }) else {
            self.last.haproxies.remove(host);
            return;
        };
        let entry = model.inventory.host(host);
        let backends = entry.map(|entry| model.broker_backends(entry, report));
        for server in backends
            .iter()
            .flatten()
            .flat_map(|backend| &backend.servers)
        {
            let switch = Switch::Server(host.clone(), server.name.clone());
            self.set(switch, Some(!server.status.is_set_aside()), at);
        }
        let Some((age, states)) = process_age(report) else {
            return;
        };
        // A new process begins the time of every server anew, even of one that has kept its state.
        let before = self
            .last
            .haproxies
            .insert(host.clone(), (age, states.clone()));
        if before.is_some_and(|(older, same)| age < older && has_kept_one(&same, &states)) {
            let started = at.earlier(Duration::from_secs(age));
            self.note(
                ChangeKind::HaproxyReloaded(host.clone()),
                started,
                Duration::ZERO,
            );
        }
    }

    fn compare_keepalived(&mut self, model: &Model, host: &HostName, at: Moment) {
        let Some(report) = model.keepalived(host, at) else {
            return;
        };
        let before = self
            .last
            .keepalived_logs
            .insert(host.clone(), report.log.clone());
        let added = before.map_or(&[][..], |before| added_lines(&before, &report.log));
        if added.iter().any(|line| line.raw().ends_with(" on reload")) {
            self.note(
                ChangeKind::KeepalivedReloaded(host.clone()),
                at,
                Duration::ZERO,
            );
        }
        let has_stopped = matches!(report.daemon, Daemon::Inactive | Daemon::Failed);
        let runs = (has_stopped || !report.daemon.is_down()).then_some(!has_stopped);
        self.set(Switch::Program(host.clone(), Front::Keepalived), runs, at);
        for address in model.inventory.vips.iter().filter(|_| !has_stopped) {
            let Some(instance) = model.instance(host, *address, at) else {
                continue;
            };
            let logged = report.logged(instance);
            for check in &instance.checks {
                self.set(
                    Switch::Check(host.clone(), check.name.clone()),
                    logged.passes(check),
                    at,
                );
            }
        }
    }

    /// During a handover no host holds the address, or two do.
    fn compare_holders(&mut self, model: &Model, at: Moment) {
        for (address, (holders, _)) in &model.holders {
            if let Some((holder, has_lost)) = self.last.holders.get_mut(address) {
                let is_known = model.address(holder, at).is_some();
                *has_lost |= is_known && holders.is_empty();
            }
            let [holder] = holders.as_slice() else {
                continue;
            };
            let kind = match self.last.holders.insert(*address, (holder.clone(), false)) {
                Some((before, _)) if before != *holder => {
                    ChangeKind::VipMoved(*address, holders.clone())
                }
                Some((_, true)) => ChangeKind::VipDropped(*address, holder.clone()),
                Some((_, false)) | None => continue,
            };
            self.note(kind, at, Duration::ZERO);
        }
    }

    fn compare_policies(&mut self, model: &Model) {
        let mut found = Vec::new();
        let readings = [
            (&model.policies, PolicyKind::Regular),
            (&model.operator_policies, PolicyKind::Operator),
        ];
        for ((reading, kind), last) in readings.into_iter().zip(&mut self.last.policies) {
            let Some((new, at)) = reading.last().zip(reading.seen_at()) else {
                continue;
            };
            let Some((old, before)) = last.replace((new.as_slice().into(), at)) else {
                continue;
            };
            for (old, new) in policy::differences(&old, new) {
                let (verb, policy) = match (old, new) {
                    (None, Some(new)) => (Verb::Added, new),
                    (Some(_), Some(new)) => (Verb::Changed, new),
                    (Some(old), None) => (Verb::Removed, old),
                    (None, None) => continue,
                };
                found.push((
                    ChangeKind::Policy(verb, policy.clone(), kind),
                    at,
                    at.since(before),
                ));
            }
        }
        for (kind, at, gap) in found.into_iter().take(AT_ONCE) {
            self.note(kind, at, gap);
        }
    }

    fn compare_lists(&mut self, model: &Model, at: Moment) {
        let Some(differences) = self.last.topology.compare(model, at) else {
            return;
        };
        for difference in differences {
            let lasting = difference
                .items
                .into_iter()
                .filter(|(_, item)| !item.is_temporary);
            for (name, item) in lasting.take(AT_ONCE) {
                let kind = ChangeKind::Topology(difference.kind, difference.verb, name, item);
                self.note(kind, at, difference.gap);
            }
        }
        if let Some((page, at)) = model.queues.last().zip(model.queues.seen_at()) {
            self.compare_consumers(model, &page.rows, at);
            // The list of queues is the first to miss a member.
            let is_down = |row: &QueueRow| {
                row.state
                    .as_ref()
                    .is_some_and(|state| state.raw() == "down")
            };
            let are_down = page.rows.iter().any(is_down);
            if are_down && self.last.has_queues_down == Some(false) && model.counted_for(at) > 0 {
                self.note_split(at);
            }
            self.last.has_queues_down = Some(are_down);
        }
    }

    fn compare_consumers(&mut self, model: &Model, rows: &[QueueRow], at: Moment) {
        let states = || {
            let lasting = rows.iter().filter(|row| !topology::is_temporary(row));
            lasting.filter_map(|row| Some((row, row.figures().consumers? > 0)))
        };
        let new = states().map(|(row, has_some)| (row.fingerprint(), has_some));
        let Some((old, before)) = self.last.consumers.replace((Arc::new(new.collect()), at)) else {
            return;
        };
        let changed =
            states().filter(|(row, has_some)| old.get(&row.fingerprint()) == Some(&!has_some));
        for (row, has_some) in changed.take(AT_ONCE) {
            let mut names = model.named_consumers(row);
            names.truncate(if has_some { 0 } else { 3 });
            let switch = Switch::Consumers(row.vhost.clone(), row.name.clone(), names);
            self.note(turned(switch, has_some), at, at.since(before));
        }
    }
}

/// The lines that the end of a log has gained.
fn added_lines<'a>(before: &[Shown], now: &'a [Shown]) -> &'a [Shown] {
    let mut ends = (0..before.len()).filter_map(|dropped| before.get(dropped..));
    ends.find_map(|end| now.strip_prefix(end)).unwrap_or(now)
}

const fn turned(switch: Switch, is_on: bool) -> ChangeKind {
    if is_on {
        ChangeKind::On(switch)
    } else {
        ChangeKind::Off(switch)
    }
}

/// For how many seconds this HAProxy has run at least, and the states of its servers.
fn process_age(report: &BalancerReport) -> Option<(u64, Vec<ServerStatus>)> {
    let servers = || report.backends.iter().flat_map(|backend| &backend.servers);
    let age = servers().filter_map(|server| server.last_change_s).max()?;
    Some((age, servers().map(|server| server.status.clone()).collect()))
}

/// Whether any server is as usable as it was.
fn has_kept_one(old: &[ServerStatus], new: &[ServerStatus]) -> bool {
    let state = |status: &ServerStatus| (status.is_down(), status.is_set_aside());
    old.iter()
        .zip(new)
        .any(|(old, new)| state(old) == state(new))
}

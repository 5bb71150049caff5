//! The episodes of HAProxy's servers and of the VIP.

use super::{Episode, Ledger};
use crate::history::chronicle::Context;
use rmqtop_model::IncidentKind;
use rmqtop_model::IntoTree;
use rmqtop_model::LogEvent;
use rmqtop_model::LogSource;
use rmqtop_model::Record;
use rmqtop_model::changes::span::seconds;
use rmqtop_model::logs::client_errors::between;
use rmqtop_model::{HostLogs, Writer};
use rmqtop_model::{Program, Shown};
use std::collections::BTreeMap;
use std::net::IpAddr;

/// A standby takes over within this many seconds.
pub(super) const HANDOVER: i64 = 5;

/// Where a server of HAProxy leads.
enum Target {
    Member(Shown),
    /// To another service.
    Foreign,
    Unknown,
}

fn target(context: &Context<'_>, balancer: &Shown, server: &str) -> Target {
    let address = context
        .logs_of(balancer)
        .and_then(|logs| logs.servers.get(server));
    let ip = address.and_then(|address| address.parse::<IpAddr>().ok());
    let short = |name: &str| name.split('.').next().map(str::to_owned);
    let found = context
        .inventory
        .nodes()
        .map(|(host, _)| host)
        .find(|host| match (ip, address) {
            (Some(ip), _) if ip.is_loopback() => host.name.as_str() == balancer.raw(),
            (Some(ip), _) => {
                host.addresses.contains(&ip)
                    || address == Some(&host.address)
                    || context
                        .logs_of(&host.name.as_str().into())
                        .is_some_and(|logs| logs.addresses.contains(&ip))
            }
            (None, Some(name)) => short(name) == short(host.name.as_str()) || *name == host.address,
            (None, None) => server.ends_with(host.name.as_str()),
        });
    match (found, ip) {
        (Some(host), _) => Target::Member(host.name.as_str().into()),
        (None, Some(_)) => Target::Foreign,
        (None, None) => Target::Unknown,
    }
}

fn server_episode(
    context: &Context<'_>,
    record: &Record,
    server: &str,
    reason: Option<&str>,
) -> Option<Episode> {
    let host = match target(context, &record.host, server) {
        Target::Member(host) => Some(host),
        Target::Unknown => None,
        Target::Foreign => return None,
    };
    let name = host.as_ref().map_or(server, Shown::as_str);
    let (kind, title, cause) = match reason {
        Some(reason) => (
            IncidentKind::ServerDown,
            format!("HAProxy took {name} out of rotation"),
            format!("its check of {server} failed: {reason}"),
        ),
        None => (
            IncidentKind::ServerDisabled,
            format!("{name} was disabled in HAProxy on {}", record.host),
            format!("somebody set {server} to maintenance or drain"),
        ),
    };
    let episode = Episode::from_record(kind, record, title)
        .named(server)
        .with_effect("new connections did not go there");
    Some(Episode {
        host,
        peer: Some(record.host.clone()),
        cause: Some(cause),
        ..episode
    })
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "other passes follow the other events"
)]
pub(crate) fn follow(
    context: &Context<'_>,
    ledger: &mut Ledger,
    record: &Record,
    event: LogEvent<'_>,
) {
    let host = &record.host;
    let is_of_balancer = |open: &Episode| {
        (IncidentKind::ServerDisabled..=IncidentKind::NoServer).contains(&open.kind)
            && open.peer.as_ref() == Some(host)
    };
    let proxy_of = |server: &str| server.split('/').next().unwrap_or_default().to_owned();
    match event {
        LogEvent::ServerDown(server, _) | LogEvent::ServerDisabled(server) => {
            let reason = if let LogEvent::ServerDown(_, reason) = event {
                Some(reason)
            } else {
                None
            };
            if let Some(episode) = server_episode(context, record, server, reason) {
                ledger.begin(episode);
            }
        }
        LogEvent::ServerUp(server) => {
            ledger.end(record, |open| {
                is_of_balancer(open) && (open.has_name(server) || open.has_name(&proxy_of(server)))
            });
        }
        LogEvent::NoServer(proxy)
            if ledger.open.iter().any(|open| {
                is_of_balancer(open)
                    && open
                        .names
                        .iter()
                        .any(|server| proxy_of(server.as_str()) == proxy)
            }) =>
        {
            let title = format!("HAProxy on {host} had no server left in {proxy}");
            ledger.begin(Episode {
                peer: Some(host.clone()),
                ..Episode::from_record(IncidentKind::NoServer, record, title).named(proxy)
            });
        }
        // A new process begins with all servers up.
        LogEvent::Reloaded(Program::Haproxy) | LogEvent::Starting(Program::Haproxy) => {
            ledger.end(record, |open| {
                is_of_balancer(open) && seconds(open.start, record.at) > 0
            });
        }
        LogEvent::CheckFailed(script) => ledger.begin(
            Episode::from_record(
                IncidentKind::CheckFailed,
                record,
                format!("keepalived's check {script} failed on {host}"),
            )
            .named(script),
        ),
        LogEvent::IdleTimeout(server, length) => time_out(context, ledger, record, server, length),
        LogEvent::CheckPassed(script) => {
            ledger.end(record, |open| {
                open.kind == IncidentKind::CheckFailed && open.is_on(host) && open.has_name(script)
            });
        }
        _ => {}
    }
}

/// Follows which hosts are the master of each VRRP instance.
#[derive(Debug, Default)]
pub(crate) struct VipTracker {
    instances: BTreeMap<String, Mastership>,
    has_several: Option<bool>,
}

#[derive(Debug, Default)]
struct Mastership {
    masters: Vec<Shown>,
    /// The master before those.
    former: Option<Shown>,
    /// Whether every keepalived has only just started, and none has been the master yet.
    is_new: bool,
}

/// Whether a host gives up this instance, if it has it.
fn resigns(event: LogEvent<'_>, instance: &str) -> bool {
    matches!(
        event,
        LogEvent::Stopping(Program::Keepalived, _)
            | LogEvent::Exited(Program::Keepalived, _)
            | LogEvent::Boot(_)
    ) || matches!(event, LogEvent::NotMaster(name) if instance.is_empty() || name == instance)
}

impl VipTracker {
    pub(crate) fn follow(
        &mut self,
        context: &Context<'_>,
        ledger: &mut Ledger,
        record: &Record,
        event: LogEvent<'_>,
    ) {
        if let LogEvent::Master(name) = event {
            // The hosts may have different names for their only instance.
            let has_several = *self
                .has_several
                .get_or_insert_with(|| has_several_instances(context));
            let name = if has_several {
                name.to_owned()
            } else {
                String::new()
            };
            self.instances
                .entry(name.clone())
                .or_insert_with(|| Mastership::before(context, record, &name))
                .take_over(context, ledger, record, &name);
        }
        for (name, instance) in self.instances.iter_mut().filter(|(name, instance)| {
            resigns(event, name) && instance.masters.contains(&record.host)
        }) {
            instance.masters.retain(|master| *master != record.host);
            instance.former = Some(record.host.clone());
            ledger.end(record, |open| {
                open.kind == IncidentKind::VipSplit && open.has_name(name)
            });
            if instance.masters.is_empty() && knows_all(context, record) {
                ledger.begin(
                    Episode::from_record(
                        IncidentKind::VipVacant,
                        record,
                        format!("no host held {}", vip(name)),
                    )
                    .named(name),
                );
            }
        }
    }
}

/// keepalived also logs the instances of other services.
fn has_several_instances(context: &Context<'_>) -> bool {
    let names_several = |logs: &HostLogs| {
        let states = logs.records.iter().filter(|record| {
            record.writer == Writer::Keepalived && record.text.raw().contains("Entering ")
        });
        states
            .filter_map(|record| between(record.text.raw(), "(", ")"))
            .into_set()
            .len()
            > 1
    };
    context.inventory.vips.len() > 1 || context.evidence.hosts.iter().any(names_several)
}

fn vip(instance: &str) -> String {
    if instance.is_empty() {
        "the VIP".to_owned()
    } else {
        format!("the VIP of {instance}")
    }
}

/// Whether the log of every keepalived was read.
fn knows_all(context: &Context<'_>, record: &Record) -> bool {
    context.inventory.vrrp_hosts().all(|host| {
        [LogSource::Journal, LogSource::Syslog]
            .into_iter()
            .any(|source| context.covers(&host.name.as_str().into(), source, record.at))
    })
}

/// Whether no keepalived ran a minute before this takeover: the next news of each is its start.
fn is_cold_start(context: &Context<'_>, takeover: &Record) -> bool {
    let start = LogEvent::Ready(Program::Keepalived);
    context.inventory.vrrp_hosts().all(|host| {
        let mut later = context.around(takeover.at, 60, i64::MAX).iter();
        let first = later.find(|(record, event)| {
            record.host.raw() == host.name.as_str()
                && (*event == start || matches!(event, LogEvent::Master(_)) || resigns(*event, ""))
        });
        first.is_some_and(|(_, event)| *event == start)
    })
}

impl Mastership {
    /// The state before the first takeover: in a pair, the other host had the VIP, and still has unless it has resigned.
    fn before(context: &Context<'_>, takeover: &Record, name: &str) -> Self {
        let mut others = context
            .inventory
            .vrrp_hosts()
            .map(|host| Shown::new(host.name.as_str()))
            .filter(|host| *host != takeover.host);
        let other = others.next().filter(|_| others.next().is_none());
        let has_booted = context
            .around(takeover.at, 60, 0)
            .iter()
            .any(|(record, event)| record.host == takeover.host && *event == LogEvent::Boot(None));
        if has_booted || own_resignation(context, takeover).is_some() {
            return Self {
                masters: Vec::new(),
                former: Some(takeover.host.clone()),
                is_new: false,
            };
        }
        if is_cold_start(context, takeover) {
            return Self {
                is_new: true,
                ..Self::default()
            };
        }
        let mut last = context
            .around(takeover.at, 60, 0)
            .iter()
            .filter(|(record, _)| Some(&record.host) == other.as_ref());
        let has_resigned = last.any(|(_, event)| {
            resigns(*event, name) || *event == LogEvent::Ready(Program::Keepalived)
        });
        Self {
            masters: other.iter().filter(|_| !has_resigned).cloned().collect(),
            former: other,
            is_new: false,
        }
    }

    fn take_over(
        &mut self,
        context: &Context<'_>,
        ledger: &mut Ledger,
        record: &Record,
        name: &str,
    ) {
        let host = &record.host;
        ledger.end(record, |open| {
            open.kind == IncidentKind::VipVacant && open.has_name(name)
        });
        self.masters.retain(|master| master != host);
        let rival = self.masters.last().cloned();
        // A rival that is never heard of until it boots was dead.
        let next = context
            .around(record.at, 0, i64::MAX)
            .iter()
            .find(|(later, event)| Some(&later.host) == rival.as_ref() && resigns(*event, name));
        let gives_way = next.is_some_and(|(later, event)| {
            seconds(record.at, later.at) <= HANDOVER
                || matches!(event, LogEvent::Boot(last) if last.is_none_or(|last| last <= record.at))
        });
        if let Some(rival) = rival
            .clone()
            .filter(|_| !gives_way && knows_all(context, record))
        {
            let cause = split_cause(context, record, &rival);
            let episode = Episode::from_record(
                IncidentKind::VipSplit,
                record,
                format!("{rival} and {host} both held {}", vip(name)),
            )
            .named(name);
            ledger.begin(Episode {
                peer: Some(rival),
                cause: Some(cause),
                ..episode
            });
        } else {
            let former = rival.or(self.former.take());
            self.masters.clear();
            if std::mem::take(&mut self.is_new) {
                let title = format!("{host} took {}", vip(name));
                ledger.note(Episode::from_record(IncidentKind::VipMove, record, title));
            } else if former.as_ref() != Some(host) {
                let episode = Episode::from_record(
                    IncidentKind::VipMove,
                    record,
                    format!("{} moved to {host}", vip(name)),
                );
                ledger.note(Episode {
                    peer: former,
                    ..episode.with_effect("those on the VIP had to reconnect")
                });
            } else if let Some(dropped) = own_resignation(context, record) {
                let episode = Episode::from_record(
                    IncidentKind::VipMove,
                    dropped,
                    format!("{host} gave up {} and took it again", vip(name)),
                );
                ledger.closed.push(Episode {
                    peer: former,
                    end: Some(record.at),
                    ..episode
                });
            }
        }
        self.masters.push(host.clone());
    }
}

fn time_out(
    context: &Context<'_>,
    ledger: &mut Ledger,
    record: &Record,
    server: &str,
    length: u64,
) {
    if !matches!(target(context, &record.host, server), Target::Foreign) {
        let episode = Episode::from_record(
            IncidentKind::IdleTimeout,
            record,
            format!("HAProxy on {} closed idle connections", record.host),
        );
        let cause = format!(
            "they were silent for longer than its timeout; the first had lasted {length} s"
        );
        ledger.tally(
            Episode {
                connected: record
                    .at
                    .checked_sub(std::time::Duration::from_secs(length))
                    .ok(),
                cause: Some(cause),
                ..episode
            },
            30,
        );
    }
}

/// The entry with which a new master had given up the VIP a moment before, while no other host had it.
fn own_resignation<'a>(context: &Context<'a>, takeover: &Record) -> Option<&'a Record> {
    let mut all = context
        .around(takeover.at, HANDOVER, HANDOVER)
        .iter()
        .filter(|(_, event)| matches!(event, LogEvent::NotMaster(_)))
        .map(|(record, _)| *record);
    all.clone()
        .next()
        .filter(|first| first.at <= takeover.at && all.all(|record| record.host == takeover.host))
}

fn split_cause(context: &Context<'_>, takeover: &Record, rival: &Shown) -> String {
    let rejected = context
        .around(takeover.at, 60, 5)
        .iter()
        .find(|(_, event)| *event == LogEvent::AdvertRejected);
    rejected.map_or_else(
        || format!("{} did not get the VRRP adverts of {rival}", takeover.host),
        |(entry, _)| format!("keepalived on {}: {}", entry.host, entry.text),
    )
}

//! Owns the reasons for a VIP's location, derived from each host's keepalived, instance, interface
//! and checks. If none applies, it suggests what to check next.

use crate::causes::cause::{Cause, WithStep};
use crate::facts::VipFact;
use rmqtop_model::text::words::and;
use rmqtop_model::{
    CheckScript, Daemon, FailureKind, HostEntry, HostName, IntoTree, Model, Moment, Ordered,
    Outlook, Preempts, Reading, Shown, UnitState, VipView, VrrpInstance,
};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

/// One command that stops both services, or a shutdown, leaves less time between them.
const TOGETHER: Duration = Duration::from_millis(500);

/// How long a check script may try to start HAProxy before it gives up.
const SCRIPT: Duration = Duration::from_secs(10);

fn log_of<'h>(hosts: impl IntoIterator<Item = &'h HostEntry>) -> Cause {
    let mut logs: BTreeMap<String, Vec<&HostName>> = BTreeMap::new();
    for host in hosts {
        let container = host.services.containers.keepalived.as_ref();
        let log = container.map_or_else(
            || "`journalctl -t Keepalived_vrrp`".to_owned(),
            |name| host.services.log_of(name),
        );
        logs.entry(log).or_default().push(&host.name);
    }
    let logs = logs.iter();
    Cause::not_known(and(
        logs.map(|(log, names)| format!("{log} on {}", and(names)))
    ))
}

/// Why no host holds the address.
pub(super) fn of_none(model: &Model, address: IpAddr, now: Moment) -> Vec<Cause> {
    let hosts: Vec<&HostEntry> = model.inventory.vrrp_hosts().collect();
    let nowhere = |host: &&HostEntry| model.has_no_instance(&host.name, address, now);
    if !hosts.is_empty() && hosts.iter().all(nowhere) {
        return vec![VipFact::NoInstance { address }.into()];
    }
    if !hosts.is_empty() && hosts.iter().all(|host| has_no_file(model, host, now)) {
        return vec![
            VipFact::NoKeepalivedFile {
                hosts: hosts.iter().map(|host| host.name.clone()).collect(),
            }
            .into(),
        ];
    }
    let chains = hosts.iter().filter_map(|host| chain(model, host, now));
    let mut causes: Vec<Cause> = chains.collect();
    if hosts.iter().all(|host| has_stopped(model, host, now)) {
        causes.push(
            VipFact::KeepalivedStopped {
                hosts: hosts.iter().map(|host| host.name.clone()).collect(),
            }
            .into(),
        );
        return causes;
    }
    let mut open = Vec::new();
    for host in hosts {
        match why_not(model, host, address, now) {
            Some(why) => causes.push(why.into()),
            None => open.push(host),
        }
    }
    if !open.is_empty() {
        causes.push(log_of(open));
    }
    causes
}

fn has_stopped(model: &Model, host: &HostEntry, now: Moment) -> bool {
    let report = model.keepalived(&host.name, now);
    report.is_some_and(|report| matches!(report.daemon, Daemon::Inactive | Daemon::Failed))
}

/// Tells how keepalived followed HAProxy down, if it stopped about when its check would notice.
/// Nothing records who stopped it.
pub(crate) fn chain(model: &Model, host: &HostEntry, now: Moment) -> Option<Cause> {
    let name = &host.name;
    let (services, report) = (model.service(name, now)?, model.keepalived(name, now)?);
    let has_ended = matches!(
        services.haproxy,
        Some(UnitState::Inactive | UnitState::Failed)
    );
    // Only systemd's own times are exact enough.
    let names = &host.services;
    let is_service = !names.is_container(&names.keepalived) && !names.is_container(&names.haproxy);
    let only_reports = model.check_script(name) == Some(CheckScript::OnlyReports);
    if !(has_ended && is_service && has_stopped(model, host, now)) || only_reports {
        return None;
    }
    let gap = report.changed?.checked_sub(services.haproxy_changed?)?;
    let instances = report.config.as_ref().ok()?.instances.iter();
    let checks = instances.flat_map(|instance| &instance.checks);
    let slowest = checks.map(|check| check.notices).max()?;
    (TOGETHER..=slowest + SCRIPT).contains(&gap).then(|| {
        VipFact::KeepalivedFollowedHaproxy {
            host: name.clone(),
            after: gap,
        }
        .into()
    })
}

/// Whether keepalived on a host is stopped and has no configuration file to start with.
pub(super) fn has_no_file(model: &Model, host: &HostEntry, now: Moment) -> bool {
    let report = model.keepalived(&host.name, now);
    let failure = report.and_then(|report| report.config.as_ref().err());
    has_stopped(model, host, now) && failure.is_some_and(|it| it.kind == FailureKind::Absent)
}

/// The host on which to start keepalived; `None` if that would not help.
pub(super) fn to_start<'m>(model: &'m Model, vip: &VipView, now: Moment) -> Option<&'m HostEntry> {
    let others = model.inventory.vrrp_hosts();
    let others = others.filter(|host| !vip.holders.contains(&host.name));
    let (stopped, rest): (Vec<_>, Vec<_>) = others.partition(|host| has_stopped(model, host, now));
    let is_answer = !vip.holders.is_empty() || rest.is_empty();
    // A host without HAProxy would take the VIP but serve no clients.
    let serves = |host: &&HostEntry| model.haproxy_runs(&host.name, now) != Some(true);
    stopped.into_iter().min_by_key(serves).filter(|_| is_answer)
}

/// What to check if no declared host holds the address, yet it serves clients.
pub(super) fn of_stranger(address: IpAddr) -> Vec<Cause> {
    vec![Cause::not_known(format!(
        "which host answers for it (`ip neigh show {address}` on a host of its network)"
    ))]
}

/// Whether the host's keepalived was read after the address last came or went. Addresses are seen at once, so an
/// older report describes the time before.
fn is_read_since_move(model: &Model, host: &HostName, address: IpAddr) -> bool {
    model.vrrp.get(host).and_then(Reading::asked_at) >= model.holders_changed(address)
}

/// The state that keepalived last logged, unless that was read before the address last came or went.
fn state_since_move<'a>(
    model: &'a Model,
    host: &HostName,
    address: IpAddr,
    now: Moment,
) -> Option<&'a str> {
    let state = model.logged(host, address, now)?.state;
    is_read_since_move(model, host, address).then_some(state?)
}

/// Why this host does not hold the address.
fn why_not(model: &Model, host: &HostEntry, address: IpAddr, now: Moment) -> Option<VipFact> {
    let name = &host.name;
    let (outlook, obstacle) = model.outlook(host, address, now);
    match outlook {
        Outlook::Unable => return Some(VipFact::CannotTakeOver { obstacle }),
        Outlook::Unknown => return None,
        Outlook::Ready => {}
    }
    let instance = model.instance(name, address, now)?;
    (state_since_move(model, name, address, now) == Some("MASTER")).then(|| {
        VipFact::MasterWithoutAddress {
            host: name.clone(),
            instance: instance.name.clone(),
            interface: instance
                .interface
                .clone()
                .unwrap_or_else(|| "its interface".into()),
        }
    })
}

/// The holders that have the address without their keepalived's doing.
fn of_holders(model: &Model, vip: &VipView, now: Moment) -> Vec<Cause> {
    let address = vip.address;
    let mut causes: Vec<Cause> = Vec::new();
    for host in &vip.holders {
        let is_current = is_read_since_move(model, host, address);
        if let Some(report) = model.keepalived(host, now)
            && matches!(report.daemon, Daemon::Inactive | Daemon::Failed)
            && is_current
        {
            causes.push(
                VipFact::AddressWithoutKeepalived {
                    host: host.clone(),
                    daemon: report.daemon.clone(),
                }
                .into(),
            );
        } else if model
            .inventory
            .vrrp_hosts()
            .all(|declared| declared.name != *host)
        {
            causes.push(
                VipFact::UndeclaredHolder { host: host.clone() }
                    .then(format!("`ip addr del` it on {host}")),
            );
        } else if model.keepalived_is_frozen(host, now) {
            causes.push(VipFact::KeepalivedFrozen { host: host.clone() }.into());
        } else if is_current && model.has_no_instance(host, address, now) {
            causes.push(VipFact::AddressWithoutInstance { host: host.clone() }.into());
        } else if let Some(state @ ("BACKUP" | "FAULT")) =
            state_since_move(model, host, address, now)
        {
            causes.push(
                VipFact::AddressOnStandby {
                    host: host.clone(),
                    state: state.into(),
                }
                .then(format!("`ip addr del` it on {host}")),
            );
        }
    }
    causes
}

/// Why several hosts hold the address.
pub(super) fn of_split(model: &Model, vip: &VipView, now: Moment) -> Vec<Cause> {
    let address = vip.address;
    let mut causes = of_holders(model, vip, now);
    let instances: Vec<&VrrpInstance> = vip
        .holders
        .iter()
        .filter_map(|host| model.instance(host, address, now))
        .collect();
    let ids: BTreeSet<u8> = instances.iter().filter_map(|i| i.router_id).into_set();
    if ids.len() > 1 {
        causes.push(
            VipFact::RouterIdsDiffer {
                ids: Vec::from_iter(ids),
            }
            .into(),
        );
    }
    let unicast = instances.iter().filter(|i| i.peers.is_some()).count();
    if unicast > 0 && unicast < instances.len() {
        causes.push(VipFact::UnicastAndMulticast.into());
    }
    for host in &vip.holders {
        causes.extend(missed_peer(model, vip, host, now).map(Cause::from));
    }
    if causes.is_empty() {
        return vec![unheard(model, vip, now)];
    }
    causes
}

/// Why the holder that should give way does not hear the other, according to the captures.
fn unheard(model: &Model, vip: &VipView, now: Moment) -> Cause {
    let address = vip.address;
    let mut ranked: Vec<&HostName> = vip.holders.iter().collect();
    let configured = |host| model.instance(host, address, now)?.priority;
    ranked.order_by_key(|host| (model.advertised(host, address, now), configured(host)));
    let rejection = ranked
        .first()
        .and_then(|low| Some((low, model.logged(low, address, now)?.rejection()?)));
    if let Some((low, line)) = rejection {
        return VipFact::AdvertsRejected {
            host: (*low).clone(),
            line: Shown::new(line),
        }
        .then(
            "make that setting the same in keepalived.conf on every host, and reload keepalived",
        );
    }
    let pair = ranked.first().zip(ranked.last());
    let heard =
        pair.and_then(|(low, high)| Some((low, high, model.hears(low, high, address, now)?)));
    match heard {
        Some((low, high, true)) => Cause::unexplained(VipFact::AdvertsUnheard {
            from: (*high).clone(),
            to: (*low).clone(),
        }),
        Some((low, high, false)) => VipFact::AdvertsLost {
            from: (*high).clone(),
            to: (*low).clone(),
        }
        .into(),
        None => {
            let holders = and(&vip.holders);
            Cause::not_known(format!(
                "check whether VRRP arrives (`tcpdump -ni any ip proto 112` on {holders}): a firewall \
                drops it, or keepalived hangs on one of them; and compare their authentication"
            ))
        }
    }
}

/// A unicast peer list that is missing another holder.
fn missed_peer(model: &Model, vip: &VipView, host: &HostName, now: Moment) -> Option<VipFact> {
    let peers = model.instance(host, vip.address, now)?.peers.as_ref()?;
    let runs_vrrp = |other: &&HostName| model.instance(other, vip.address, now).is_some();
    let mut others = vip
        .holders
        .iter()
        .filter(|other| *other != host)
        .filter(runs_vrrp);
    let missed = others.find(|other| {
        model.address(other, now).is_some_and(|report| {
            let mut own = report.addresses.iter();
            !own.any(|held| held.address != vip.address && peers.contains(&held.address))
        })
    })?;
    Some(VipFact::PeerNotNamed {
        host: host.clone(),
        peer: missed.clone(),
    })
}

/// Why the holder has no standby.
pub(super) fn of_no_standby(model: &Model, vip: &VipView, now: Moment) -> Vec<Cause> {
    let others = model.inventory.vrrp_hosts();
    let mut causes = Vec::new();
    for host in others.filter(|host| !vip.holders.contains(&host.name)) {
        if let (Outlook::Unable, obstacle) = model.outlook(host, vip.address, now) {
            causes.push(
                chain(model, host, now)
                    .unwrap_or_else(|| VipFact::CannotTakeOver { obstacle }.into()),
            );
        }
    }
    if causes.is_empty() {
        return vec![VipFact::NoOtherKeepalived.into()];
    }
    causes
}

/// Why the wrong host holds the address. The reason for the verdict itself is in the evidence.
pub(super) fn of_wrong_holder(model: &Model, vip: &VipView, now: Moment) -> Vec<Cause> {
    let Some(holder) = vip.holders.first() else {
        return Vec::new();
    };
    if model.keepalived_is_frozen(holder, now) {
        return vec![
            VipFact::KeepalivedFrozen {
                host: holder.clone(),
            }
            .into(),
        ];
    }
    let report = model.keepalived(holder, now);
    if let Some(report) = report.filter(|report| report.daemon.is_down()) {
        return vec![
            VipFact::AddressWithoutKeepalived {
                host: holder.clone(),
                daemon: report.daemon.clone(),
            }
            .into(),
        ];
    }
    if model.has_no_instance(holder, vip.address, now) {
        return vec![
            VipFact::AddressWithoutInstance {
                host: holder.clone(),
            }
            .into(),
        ];
    }
    let mut causes = Vec::new();
    if let Some(own) = model.instance(holder, vip.address, now) {
        if model.haproxy_runs(holder, now) == Some(false) {
            causes.extend(stays(model, vip, own, now));
        }
        let follows = |host| model.instance(host, vip.address, now);
        let patient = vip.standbys.iter().filter(|host| {
            follows(host).is_some_and(|instance| instance.preempts() == Preempts::Never)
        });
        causes.extend(patient.map(|host| VipFact::NoPreempt { host: host.clone() }));
    }
    if causes.is_empty() {
        return vec![log_of(model.inventory.vrrp_hosts())];
    }
    causes.into_iter().map(Cause::from).collect()
}

/// Why the holder keeps the address although HAProxy is down there.
fn stays(model: &Model, vip: &VipView, own: &VrrpInstance, now: Moment) -> Option<VipFact> {
    let holder = vip.holders.first()?;
    if own.checks.is_empty() {
        return Some(VipFact::NoHaproxyCheck {
            host: holder.clone(),
            instance: own.name.clone(),
        });
    }
    let (low, _) = own.priorities()?;
    let may_fault = own.checks.iter().any(|check| check.weight == 0) || own.group.is_some();
    let theirs = vip
        .standbys
        .iter()
        .filter_map(|host| model.instance(host, vip.address, now)?.priorities());
    let best = theirs.map(|(_, high)| high).max()?;
    (!may_fault && low >= best).then(|| VipFact::WeightsTooSmall {
        host: holder.clone(),
        lowest: low,
        rival: best,
        checks: own.checks.clone(),
    })
}

/// The cause to report for a VIP that accepts no clients and has no known holder.
pub(super) fn of_shut(model: &Model) -> Cause {
    let hosts = and(model.inventory.vrrp_hosts().map(|host| &host.name));
    let mut services = model.inventory.vrrp_hosts().map(|host| &host.services);
    let status = if services.any(|it| it.containers.keepalived.is_some()) {
        "`docker ps -a` or `podman ps -a`"
    } else {
        "`systemctl status keepalived haproxy`"
    };
    let next = format!("`ip address` and {status} on {hosts}; start what is stopped");
    Cause::not_known(next)
}

/// What to check if the holder or its standbys are not known.
pub(super) fn of_unknown(model: &Model, vip: &VipView, now: Moment) -> Vec<VipFact> {
    let mut causes = Vec::new();
    for host in model.inventory.vrrp_hosts() {
        let report = model.keepalived(&host.name, now);
        if report.is_some_and(|report| report.daemon == Daemon::NotFound) {
            let (on, service) = (&host.name, &host.services.keepalived);
            causes.push(if host.services.is_container(service) {
                VipFact::KeepalivedContainerMissing {
                    host: on.clone(),
                    name: service.clone(),
                }
            } else {
                VipFact::KeepalivedMissing { host: on.clone() }
            });
        }
    }
    let unasked: Vec<&HostName> = vip
        .unknown
        .iter()
        .filter(|host| {
            let reading = model.addresses.get(*host);
            let failure = reading.and_then(|reading| reading.failure());
            failure.is_some_and(|failure| failure.kind.is_of_the_way())
        })
        .collect();
    if causes.is_empty() && !unasked.is_empty() {
        causes.push(VipFact::HostsUnasked {
            hosts: unasked.into_iter().cloned().collect(),
        });
    }
    causes
}

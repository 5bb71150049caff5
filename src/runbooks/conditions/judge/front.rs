//! Owns the checks of HAProxy and keepalived: whether they run, would start, and can stop briefly
//! without harm.

use crate::prelude::*;
use rmqtop_model::{ConfigVerdict, Daemon, Outlook, VipView};
use std::net::IpAddr;

/// The sources needed to tell whether the program runs.
pub(crate) fn needs(program: Front) -> &'static [SourceKind] {
    match program {
        // HAProxy may listen on the VIP only.
        Front::Haproxy => &[SourceKind::Services, SourceKind::Haproxy, SourceKind::Vip],
        Front::Keepalived => &[SourceKind::Keepalived],
    }
}

pub(crate) fn runs(model: &Model, host: &HostName, program: Front, now: Moment) -> Judgement {
    let silent = || unknown(format!("whether {program} runs on {host} is not known"));
    match program {
        Front::Haproxy => match model.haproxy_is_started(host, now) {
            Some(true) => yes(format!("HAProxy runs on {host}")),
            Some(false) => no(format!("HAProxy is not running on {host}")),
            None => silent(),
        },
        Front::Keepalived => {
            let Some(report) = model.keepalived(host, now) else {
                return silent();
            };
            let words = report.daemon.on(host);
            match &report.daemon {
                Daemon::Active | Daemon::ByHand => yes(words),
                Daemon::Inactive | Daemon::Failed => no(words),
                Daemon::Frozen
                | Daemon::Starting
                | Daemon::Stopping
                | Daemon::NotFound
                | Daemon::Other(_) => unknown(words),
            }
        }
    }
}

/// Whether the program's own check accepts its files.
pub(crate) fn accepts(model: &Model, host: &HostName, program: Front, now: Moment) -> Judgement {
    let report = Model::report(&model.config_checks, host, SourceKind::ConfigCheck, now);
    let why = match report.map(|report| report.of(program)) {
        Ok(ConfigVerdict::Fits) => {
            return yes(format!("{program} on {host} accepts its configuration"));
        }
        Ok(ConfigVerdict::Refused(said)) => {
            return no(format!(
                "{program} on {host} refuses its configuration: {said}"
            ))
            .instead(format!(
                "correct the configuration of {program} on {host} first"
            ));
        }
        Ok(ConfigVerdict::Unchecked) => {
            return warning(format!(
                "whether {program} on {host} accepts its configuration is not known: this release cannot check it"
            ));
        }
        Ok(ConfigVerdict::Unknown(why)) => why.clone(),
        Err(why) => why,
    };
    unknown(format!(
        "whether {program} on {host} accepts its configuration is not known: {why}"
    ))
}

/// Whether a VIP is on this host and on no other.
pub(crate) fn holds(model: &Model, host: &HostName, address: IpAddr, now: Moment) -> Judgement {
    let vip = model.vip(address, now);
    let own = model.inventory.speaker(host);
    match vip.holders.as_slice() {
        [one] if one == own && vip.unknown.is_empty() => yes(format!("{host} holds {address}")),
        [] if !vip.unknown.is_empty() => unknown(format!(
            "the holder of {address} is unknown: {} did not answer",
            and(&vip.unknown)
        )),
        [one] if one == own => unknown(format!(
            "{host} holds {address}; whether {} holds it too is not known",
            and(&vip.unknown)
        )),
        [] => no(format!("no host holds {address}")),
        holders => no(format!("{} holds {address}", and(holders))),
    }
}

/// Whether another host has the VIP. Only hosts that answer are asked.
pub(crate) fn taken(model: &Model, from: &HostName, address: IpAddr, now: Moment) -> Judgement {
    let vip = model.vip(address, now);
    let own = model.inventory.speaker(from);
    let others: Vec<&HostName> = vip.holders.iter().filter(|host| *host != own).collect();
    match others.as_slice() {
        [] if vip.holders.is_empty() => no(format!("no host holds {address}")),
        [] => no(format!("{from} still holds {address}")),
        [_] if vip.holders.len() == 1 => yes(format!("{} holds {address}", and(others))),
        _ => no(format!("{} hold {address}", and(&vip.holders))),
    }
}

/// Whether a VIP is on this host alone, or on any single one, as far as the hosts say.
pub(crate) fn with(
    model: &Model,
    host: Option<&HostName>,
    address: IpAddr,
    now: Moment,
) -> Judgement {
    let vip = model.vip(address, now);
    let wanted = host.map(|host| model.inventory.speaker(host));
    match vip.holders.as_slice() {
        [one] if wanted.is_none_or(|host| host == one) => yes(format!("{one} holds {address}")),
        [] => no(format!("no host holds {address}")),
        [one] => no(format!("{one} holds {address}")),
        several => no(format!("{} hold {address}", and(several))),
    }
}

/// Whether keepalived and its checks let a host hold a VIP.
pub(crate) fn ready(model: &Model, host: &HostName, address: IpAddr, now: Moment) -> Judgement {
    let Some(entry) = model.inventory.host(host) else {
        return unknown(format!("{host} is not in your configuration"));
    };
    match model.outlook(entry, address, now) {
        (Outlook::Ready, _) => yes(format!("{host} can hold {address}")),
        (Outlook::Unable, why) => no(why),
        (Outlook::Unknown, why) => unknown(why),
    }
}

/// Whether clients are served while `program` is down on `host`.
pub(crate) fn can_stop(model: &Model, host: &HostEntry, program: Front, now: Moment) -> Judgement {
    let vips = model.vips(now);
    match program {
        Front::Haproxy => {
            let held = vips
                .iter()
                .find(|vip| vip.is_held_on(&host.name, &model.inventory));
            let others = other_balancers(model, host, now);
            match held.filter(|_| others.holds()) {
                Some(vip) => still_there(&host.name, vip),
                None => others,
            }
        }
        Front::Keepalived if vips.is_empty() => moot("no VIP is declared"),
        Front::Keepalived => {
            Judgement::gravest(vips.iter().map(|vip| keeps(model, vip, host, now)))
        }
    }
}

/// Whether keepalived moves the VIP away from a host without HAProxy depends on its check script.
fn still_there(host: &HostName, vip: &VipView) -> Judgement {
    let address = vip.address;
    no(format!(
        "{host} holds {address}: clients are refused there until keepalived moves it, if it does"
    ))
    .instead(advice!(
        "move the VIP first: {}",
        Runbook::VipMove.command()
    ))
}

fn serves(model: &Model, host: &HostName, now: Moment) -> bool {
    model.haproxy_runs(host, now) == Some(true)
}

fn other_balancers(model: &Model, host: &HostEntry, now: Moment) -> Judgement {
    let others = model.inventory.balancers().map(|(other, _)| &other.name);
    let others: Vec<&HostName> = others.filter(|other| **other != host.name).collect();
    let (up, rest): (Vec<&HostName>, Vec<&HostName>) = others
        .into_iter()
        .partition(|other| serves(model, other, now));
    if !up.is_empty() {
        return yes(format!("HAProxy runs on {}", and(up)));
    }
    let why = if rest.is_empty() {
        "there is no other load balancer".to_owned()
    } else {
        format!("HAProxy on {} is not known to run", and(rest))
    };
    no(why).instead(aiming(model, "bring another load balancer up first"))
}

/// Whether a VIP leads clients to a running HAProxy once keepalived on `host` has stopped.
fn keeps(model: &Model, vip: &VipView, host: &HostEntry, now: Moment) -> Judgement {
    let address = vip.address;
    let own = model.inventory.speaker(&host.name);
    let others = vip.holders.iter().filter(|holder| *holder != own);
    let others: Vec<&HostName> = others.collect();
    if !others.is_empty() {
        return yes(format!("{} holds {address}", and(others)));
    }
    if vip.holders.is_empty() {
        return no(format!("no other host is known to hold {address}"))
            .instead("find out first who holds the VIP");
    }
    let has_balancer = |name: &&HostName| {
        let entry = model.inventory.host(name);
        entry.is_some_and(|entry| entry.balancer.is_none()) || serves(model, name, now)
    };
    let ready: Vec<&HostName> = vip.standbys.iter().filter(has_balancer).collect();
    if ready.is_empty() {
        return no(format!(
            "no other host is known to be ready to take over {address} and serve clients"
        ))
        .instead(aiming(model, "bring a standby up first, with its HAProxy"));
    }
    yes(format!("{} can take {address} over", and(ready)))
}

/// Whether clients are served at `host` once keepalived brings the VIP there.
pub(crate) fn awaits(model: &Model, host: &HostEntry, now: Moment) -> Judgement {
    let name = &host.name;
    if host.balancer.is_none() {
        return moot(format!("your configuration names no HAProxy on {name}"));
    }
    match model.haproxy_runs(name, now) {
        Some(true) => yes(format!("HAProxy runs on {name}")),
        Some(false) => no(format!(
            "HAProxy is not running on {name}: clients would be refused once the VIP is there"
        ))
        .instead(advice!(
            "start it first: {}",
            Runbook::Service
                .command()
                .word(name)
                .word("haproxy")
                .word("start")
        )),
        None => warning(format!("whether HAProxy runs on {name} is not known")),
    }
}

//! Owns the lints that compare keepalived's files with the running hosts: their adverts and their
//! firewalls.

use super::Defect;
use super::rules::{NO_VRRP, ODD_PRIORITY};
use rmqtop_model::{FirewallTraffic, HostName, Model, Moment, Opening, Shown, VipView};

pub(super) fn lint(model: &Model, now: Moment) -> Vec<Defect> {
    let vips = model.vips(now);
    let mut defects = Vec::new();
    for host in model.inventory.vrrp_hosts().map(|host| &host.name) {
        let say = |rule, words| Defect::without_file(rule, host.as_str(), words);
        let odd = vips
            .iter()
            .filter_map(|vip| model.odd_priority(host, vip.address, now));
        defects.extend(odd.map(|words| say(&ODD_PRIORITY, words)));
        let deaf = vips.iter().find_map(|vip| deaf(model, host, vip, now));
        defects.extend(deaf.map(|words| say(&NO_VRRP, words)));
    }
    defects
}

/// A standby proves that it hears adverts, so only a holder is suspected.
fn deaf(model: &Model, host: &HostName, vip: &VipView, now: Moment) -> Option<String> {
    let report = model.firewalls.get(host)?.last()?;
    let program = report.program?;
    let interface = model.instance(host, vip.address, now)?.interface.as_ref();
    let wanted = Opening {
        traffic: FirewallTraffic::Vrrp,
        from: None,
    };
    let zones = report.zones_of(interface.map(Shown::raw));
    let is_shut = zones.is_empty() || zones.iter().any(|zone| zone.lacks(&wanted));
    (vip.holders.contains(host) && is_shut && !report.may_admit_vrrp).then(|| {
        format!("{program} blocks by default, and no rule lets VRRP in: it would not hear another holder")
    })
}

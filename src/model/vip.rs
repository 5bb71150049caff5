//! Owns the verdict on a virtual address: who holds it, who should, and whether anyone could take
//! over. Both no holder and several holders are possible; a host that cannot be asked is never
//! assumed not to hold it.

mod adverts;
pub mod capture;
mod claim;
mod log;
pub(crate) mod moves;
mod outlook;
pub(crate) mod takeover;
pub(crate) mod vrrp;

pub use log::Logged;
pub use outlook::Outlook;

use crate::inventory::Inventory;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
use crate::readings::reading::NOT_ASKED;
use crate::readings::source::SourceKind;
use claim::Claim;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;
use vrrp::{Daemon, VrrpReport};

/// The verdict on a VIP.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum VipVerdict {
    /// One holder, the right one, and another host could take over.
    Ok,
    /// No host holds it.
    None,
    /// Two or more hosts hold it.
    Split,
    /// A host holds it that should not.
    WrongHolder,
    /// One holder, but no standby.
    NoStandby,
    /// The state is unknown.
    Unknown,
}

/// A VIP with everything known about it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VipView {
    /// The address.
    pub address: IpAddr,
    /// The verdict.
    pub verdict: VipVerdict,
    /// Hosts that hold it now.
    pub holders: Vec<HostName>,
    /// The host with the highest keepalived priority, if the priorities are known.
    pub expected: Option<HostName>,
    /// Hosts that could take over now.
    pub standbys: Vec<HostName>,
    /// Hosts whose addresses are currently unknown.
    pub unknown: Vec<HostName>,
    /// Hosts that list the address but cannot use it, and why.
    pub unusable: Vec<(HostName, String)>,
    /// The reasons for the verdict, one per line.
    pub evidence: Vec<String>,
}

impl VipView {
    /// Whether the machine of `host` holds it, whichever of its hosts is declared first.
    pub fn is_held_on(&self, host: &HostName, inventory: &Inventory) -> bool {
        self.holders.contains(inventory.speaker(host))
    }
}

impl Model {
    /// When the holders of `address` last changed, if that was seen.
    pub fn holders_changed(&self, address: IpAddr) -> Option<Moment> {
        self.holders.get(&address)?.1
    }

    /// Remembers when a VIP reached its holders, so that a handover is not mistaken for a fault.
    pub(crate) fn note_holders(&mut self, now: Moment) {
        // Learning about a host for the first time does not change what it holds.
        let all_asked = self
            .inventory
            .vrrp_hosts()
            .all(|host| self.was_asked(SourceKind::Vip, &host.name));
        if !all_asked {
            return;
        }
        for address in self.inventory.vips.clone() {
            let VipView {
                holders, unknown, ..
            } = self.vip(address, now);
            // Nor does an answer that has merely aged.
            let has_aged = |host: &HostName| {
                unknown.contains(host)
                    && self
                        .addresses
                        .get(host)
                        .is_some_and(|it| it.failure().is_none())
            };
            if self
                .holders
                .get(&address)
                .is_some_and(|(known, _)| known.iter().filter(|host| !has_aged(host)).eq(&holders))
            {
                continue;
            }
            match self.holders.get_mut(&address) {
                Some((known, changed)) if *known != holders => {
                    *known = holders;
                    *changed = Some(now);
                }
                Some(_) => {}
                None => {
                    self.holders.insert(address, (holders, None));
                }
            }
        }
    }

    /// Every declared VIP with its verdict.
    pub fn vips(&self, now: Moment) -> Vec<VipView> {
        self.inventory
            .vips
            .iter()
            .map(|address| self.vip(*address, now))
            .collect()
    }

    /// Whether the machine of `host` holds one of the VIPs.
    pub fn holds_a_vip(&self, host: &HostName, now: Moment) -> bool {
        let vips = self.vips(now);
        vips.iter().any(|vip| vip.is_held_on(host, &self.inventory))
    }

    /// One VIP with its verdict.
    pub fn vip(&self, address: IpAddr, now: Moment) -> VipView {
        let mut view = VipView {
            address,
            verdict: VipVerdict::Unknown,
            holders: Vec::new(),
            expected: self.expected_holder(address, now),
            standbys: Vec::new(),
            unknown: Vec::new(),
            unusable: Vec::new(),
            evidence: Vec::new(),
        };
        for host in self.inventory.machines() {
            match self.address(&host.name, now) {
                Some(report) if report.usable(address).is_some() => {
                    view.holders.push(host.name.clone());
                }
                Some(report) => {
                    let listed = report.holding(address).and_then(|held| {
                        let why = format!("{} on {}", held.flaw()?.words(), held.interface);
                        Some((host.name.clone(), why))
                    });
                    view.unusable.extend(listed);
                }
                None if self.inventory.vrrp_hosts().any(|h| h.name == host.name) => {
                    view.unknown.push(host.name.clone());
                }
                None => {}
            }
        }
        view.verdict = self.judge_vip(&mut view, now);
        view
    }

    fn judge_vip(&self, view: &mut VipView, now: Moment) -> VipVerdict {
        for host in &view.unknown {
            let reading = self.addresses.get(host);
            let why = reading.map_or_else(|| NOT_ASKED.to_owned(), |it| it.absence(now));
            view.evidence
                .push(format!("the addresses of {host} are unknown: {why}"));
        }
        for host in self.inventory.vrrp_hosts() {
            view.evidence.extend(self.config_gap(&host.name, now));
        }
        for (host, why) in &view.unusable {
            let line = format!("{host} lists the address but cannot use it: it is {why}");
            view.evidence.push(line);
        }
        let holder = match view.holders.as_slice() {
            [] if view.unknown.is_empty() && self.inventory.vrrp_hosts().next().is_some() => {
                view.evidence.push("no host holds the address".to_owned());
                for host in self.inventory.vrrp_hosts() {
                    let (_, why) = self.outlook(host, view.address, now);
                    view.evidence.push(why);
                }
                return VipVerdict::None;
            }
            [] => return VipVerdict::Unknown,
            [one] => one.clone(),
            several => {
                let names: Vec<&str> = several.iter().map(HostName::as_str).collect();
                view.evidence
                    .push(format!("{} hold it at the same time", names.join(" and ")));
                return VipVerdict::Split;
            }
        };
        view.evidence.push(format!("{holder} holds it"));
        self.judge_held(view, &holder, now)
    }

    /// The verdict with a single holder: who could take over, and who should hold it.
    fn judge_held(&self, view: &mut VipView, holder: &HostName, now: Moment) -> VipVerdict {
        let mut doubtful = Vec::new();
        for host in self.inventory.vrrp_hosts() {
            if host.name == *holder {
                continue;
            }
            let (outlook, why) = self.outlook(host, view.address, now);
            view.evidence.push(why);
            match outlook {
                Outlook::Ready => view.standbys.push(host.name.clone()),
                Outlook::Unable => {}
                Outlook::Unknown => doubtful.push(&host.name),
            }
        }
        // One standby is enough; but a host that may also hold the address does not count.
        let may_hold = |host: &&HostName| view.unknown.contains(host);
        if doubtful.iter().any(may_hold) || (view.standbys.is_empty() && !doubtful.is_empty()) {
            return VipVerdict::Unknown;
        }
        if view.standbys.is_empty() {
            let preferred = view.expected.iter().filter(|host| *host != holder);
            let lines = preferred.map(|host| format!("by priority it belongs on {host}"));
            view.evidence.extend(lines);
            return VipVerdict::NoStandby;
        }
        match self.claim(view, holder, now) {
            Some(Claim::Wrong(why)) => {
                view.evidence.push(why);
                VipVerdict::WrongHolder
            }
            Some(Claim::Preferred(why)) => {
                view.evidence.push(why);
                VipVerdict::Ok
            }
            None => VipVerdict::Ok,
        }
    }

    /// What a host reports about keepalived, if current.
    pub fn keepalived(&self, host: &HostName, now: Moment) -> Option<&VrrpReport> {
        let seen = self.vrrp.get(host)?.seen_at()?;
        Self::current(&self.vrrp, host, SourceKind::Keepalived, now)
            .filter(|_| !self.has_switched_keepalived(host, seen, now))
    }

    /// Whether a signal has stopped keepalived's process on a host.
    pub fn keepalived_is_frozen(&self, host: &HostName, now: Moment) -> bool {
        let report = self.keepalived(host, now);
        report.is_some_and(|report| report.daemon == Daemon::Frozen)
    }

    /// Whether the addresses of a host are being watched.
    pub fn watches_addresses(&self, host: &HostName, now: Moment) -> bool {
        Self::current(&self.addresses, host, SourceKind::Vip, now).is_some()
    }
}

//! Owns who should hold a virtual address: this depends on HAProxy, on the priorities that
//! keepalived's checks give, and on whether a better host takes the address back at all.

use super::VipView;
use super::vrrp::{Preempts, VrrpInstance};
use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
use std::net::IpAddr;

/// Whether another host has a better claim than the holder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Claim {
    /// Another host should hold the VIP, for this reason.
    Wrong(String),
    /// Another host is preferred, but does not take it, or it is unknown whether it does.
    Preferred(String),
}

/// A host with its instance, and the range of its possible priorities.
struct Contender<'m> {
    host: &'m HostName,
    instance: &'m VrrpInstance,
    low: i32,
    high: i32,
}

impl Model {
    /// Whether another host than `holder` should hold the address, given those that could.
    pub(super) fn claim(&self, view: &VipView, holder: &HostName, now: Moment) -> Option<Claim> {
        if let Some(report) = self.keepalived(holder, now)
            && report.daemon.is_down()
        {
            let word = report.daemon.word();
            return Some(Claim::Wrong(format!(
                "{holder} holds it although keepalived is {word} there"
            )));
        }
        if self.has_no_instance(holder, view.address, now) {
            let address = view.address;
            return Some(Claim::Wrong(format!(
                "{holder} holds it although no VRRP instance there has {address}"
            )));
        }
        let hangs = |host: &HostName| self.balancer_hangs(host, now);
        let serves = |host: &&HostName| self.haproxy_runs(host, now) == Some(true) && !hangs(host);
        let fails = match self.haproxy_runs(holder, now) {
            Some(false) => Some("is down"),
            // Its process exists, and keepalived's check of it passes.
            Some(true) | None => hangs(holder).then_some("hangs"),
        };
        if let Some((fails, better)) = fails.zip(view.standbys.iter().find(serves)) {
            let why = format!("HAProxy {fails} on {holder} and is up on {better}");
            return Some(Claim::Wrong(why));
        }
        let own = self.standing(holder, view.address, now)?;
        let claims = view.standbys.iter().filter_map(|host| {
            let other = self.standing(host, view.address, now)?;
            self.rank(&own, &other, now)
        });
        claims.min_by_key(|claim| matches!(claim, Claim::Preferred(_)))
    }

    /// The result of comparing two priorities, each of which may only be known as a range.
    fn rank(&self, own: &Contender<'_>, other: &Contender<'_>, now: Moment) -> Option<Claim> {
        let better = other.host;
        if other.high <= own.high {
            return None;
        }
        let belongs = format!("by priority it belongs on {better}");
        let kept = |why: &str| Some(Claim::Preferred(format!("{belongs}{why}")));
        // If a check fails there, it loses priority and is not better.
        if self.haproxy_runs(better, now) == Some(false) {
            return kept(", where HAProxy is down");
        }
        match other.instance.preempts() {
            Preempts::Never => kept(", which does not take it back (nopreempt)"),
            _ if other.low <= own.high => kept(" if its checks pass"),
            Preempts::After(delay) => kept(&format!(
                ", which takes it back after its preempt_delay of {} s",
                delay.as_secs()
            )),
            Preempts::AtOnce => Some(Claim::Wrong(format!(
                "{better} has priority {}, above {} of {}, and preempts",
                range(other),
                range(own),
                own.host
            ))),
        }
    }

    fn standing<'m>(
        &'m self,
        host: &'m HostName,
        address: IpAddr,
        now: Moment,
    ) -> Option<Contender<'m>> {
        let (low, high) = self.current_priorities(host, address, now)?;
        Some(Contender {
            host,
            instance: self.instance(host, address, now)?,
            low,
            high,
        })
    }

    /// The lowest and the highest priority that a host may have now, by what its checks last said.
    pub fn current_priorities(
        &self,
        host: &HostName,
        address: IpAddr,
        now: Moment,
    ) -> Option<(i32, i32)> {
        let logged = self.logged(host, address, now)?;
        let instance = self.instance(host, address, now)?;
        instance.priorities_given(|check| logged.passes(check))
    }

    /// The host that the configured priorities prefer, if all possible holders are known.
    pub(super) fn expected_holder(&self, address: IpAddr, now: Moment) -> Option<HostName> {
        let mut hosts: Vec<(i32, &HostName)> = Vec::new();
        for host in self.inventory.vrrp_hosts() {
            if self.has_no_instance(&host.name, address, now) {
                continue;
            }
            let (_, priority) = self.instance(&host.name, address, now)?.priorities()?;
            hosts.push((priority, &host.name));
        }
        let best = hosts.iter().map(|(priority, _)| *priority).max()?;
        let mut top = hosts.iter().filter(|(priority, _)| *priority == best);
        match (top.next(), top.next()) {
            (Some((_, host)), None) => Some((*host).clone()),
            _ => None,
        }
    }
}

fn range(standing: &Contender<'_>) -> String {
    let Contender { low, high, .. } = standing;
    if low == high {
        low.to_string()
    } else {
        format!("{low} to {high}")
    }
}

//! Why a host has given a VIP up, by the present state of its keepalived. Used by the Timeline, right after the move.

use crate::facts::{Fact, VipFact};
use rmqtop_model::{Daemon, HostName, Model, Moment};
use std::net::IpAddr;

/// A VIP that has left the host `from`.
#[derive(Debug, Clone, Copy)]
pub struct VipDeparture<'a> {
    pub address: IpAddr,
    pub from: &'a HostName,
}

impl VipDeparture<'_> {
    pub fn cause(self, model: &Model, now: Moment) -> Option<Fact> {
        let host = self.from.clone();
        let report = model.keepalived(self.from, now)?;
        if matches!(report.daemon, Daemon::Inactive | Daemon::Failed) {
            return Some(VipFact::HolderStopped { host }.into());
        }
        if let Some(fault) = self.haproxy_fault(model, now) {
            return Some(fault);
        }
        let instance = model.instance(self.from, self.address, now)?;
        if let Some(logged) = report.logged(instance).fault(instance) {
            return Some(VipFact::HolderInFault { host, logged }.into());
        }
        self.failed_check(model, now)
            .or_else(|| self.higher_priority(model, now))
    }

    /// The check that failed on the old holder, and so lowered its priority.
    pub fn failed_check(self, model: &Model, now: Moment) -> Option<Fact> {
        let logged = model.logged(self.from, self.address, now)?;
        let mut checks = model.instance(self.from, self.address, now)?.checks.iter();
        let failed = checks.find(|check| logged.passes(check) == Some(false))?;
        Some(
            VipFact::HolderFailedCheck {
                host: self.from.clone(),
                check: failed.name.clone(),
            }
            .into(),
        )
    }

    /// The fault of the old holder's HAProxy, if a check of its keepalived can have reacted to it.
    fn haproxy_fault(self, model: &Model, now: Moment) -> Option<Fact> {
        let logged = model.logged(self.from, self.address, now)?;
        let mut checks = model.instance(self.from, self.address, now)?.checks.iter();
        let may_have_failed = checks.any(|check| logged.passes(check) != Some(true));
        let has_haproxy = model.inventory.host(self.from)?.balancer.is_some();
        if !may_have_failed || !has_haproxy || model.haproxy_runs(self.from, now) != Some(false) {
            return None;
        }
        let unit = model
            .service(self.from, now)
            .and_then(|services| services.haproxy.clone());
        Some(
            VipFact::HolderLostHaproxy {
                host: self.from.clone(),
                unit,
            }
            .into(),
        )
    }

    fn higher_priority(self, model: &Model, now: Moment) -> Option<Fact> {
        let (holders, _) = model.holders.get(&self.address)?;
        let host = holders.first()?;
        let (_, other) = model.current_priorities(self.from, self.address, now)?;
        let (own, _) = model.current_priorities(host, self.address, now)?;
        (own > other).then(|| {
            VipFact::HigherPriority {
                host: host.clone(),
                own,
                other,
            }
            .into()
        })
    }
}

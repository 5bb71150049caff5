//! Owns what the captured adverts say about a VIP: the priority that a host really has, and whether
//! its adverts reach another host.

use super::capture::Advert;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
use crate::readings::source::SourceKind;
use std::net::IpAddr;

impl Model {
    /// The advert of `sender` for the VIP, in the capture on the host `on`.
    fn advert(
        &self,
        sender: &HostName,
        on: &HostName,
        vip: IpAddr,
        now: Moment,
    ) -> Option<&Advert> {
        let router_id = self.instance(sender, vip, now)?.router_id?;
        let own = &self.address(sender, now)?.addresses;
        let captured = Self::current(&self.adverts, on, SourceKind::Adverts, now)?;
        captured.iter().find(|advert| {
            advert.router_id == router_id && own.iter().any(|it| it.address == advert.from)
        })
    }

    /// The priority in the adverts of `host`; `None` if it sends none, or keepalived has changed since
    /// the capture.
    pub fn advertised(&self, host: &HostName, vip: IpAddr, now: Moment) -> Option<u8> {
        let captured = self.adverts.get(host)?.seen_at()?;
        let changed = self.vrrp.get(host)?.changed_at();
        let priority = self.advert(host, host, vip, now)?.priority;
        (priority > 0 && changed.is_none_or(|changed| changed <= captured)).then_some(priority)
    }

    /// Whether the adverts of `sender` arrive at `host`; `None` unless both captures work.
    pub fn hears(
        &self,
        host: &HostName,
        sender: &HostName,
        vip: IpAddr,
        now: Moment,
    ) -> Option<bool> {
        self.advert(host, host, vip, now)?;
        self.advert(sender, sender, vip, now)?;
        Some(self.advert(sender, host, vip, now).is_some())
    }

    /// Describes an advertised priority that no result of the checks in the file of `host` can give.
    pub fn odd_priority(&self, host: &HostName, vip: IpAddr, now: Moment) -> Option<String> {
        let advertised = self.advertised(host, vip, now)?;
        let instance = self.instance(host, vip, now)?;
        let (low, high) = instance.priorities()?;
        // A tracked file multiplies its weight, and a sync group may add weights of its own.
        let is_plain = instance.group.is_none()
            && instance
                .checks
                .iter()
                .all(|it| it.weight == 0 || !it.notices.is_zero())
            && self.config_gap(host, now).is_none();
        let allowed = if low == high {
            low.to_string()
        } else {
            format!("{low} to {high}")
        };
        (is_plain && !(low..=high).contains(&advertised.into())).then(|| {
            format!("{host} advertises priority {advertised} for {vip}, but its keepalived.conf gives {allowed}")
        })
    }
}

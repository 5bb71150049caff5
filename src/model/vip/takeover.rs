//! Predicts what happens to a virtual address if something fails on its holder: whether another host
//! takes it, and how long that takes at most, by the rules of VRRP (RFC 5798, 6.1 and 6.4) as keepalived
//! follows them.

use super::vrrp::{Preempts, VrrpInstance};
use super::{VipVerdict, VipView};
use crate::haproxy::file_facts::CheckScript;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::net::IpAddr;
use std::time::Duration;

/// What fails on the holder of the VIP.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::EnumString)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Failing {
    /// keepalived is stopped, and announces that to the others.
    Keepalived,
    /// HAProxy is stopped.
    Haproxy,
    /// HAProxy hangs: its process exists, but does nothing.
    Hang,
    /// The host neither sends nor receives anything.
    Host,
}

/// What happens to the address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Takeover {
    /// Another host takes it.
    By(HostName, Duration),
    /// The VIP stays on a host that serves no clients, for this reason.
    Never(String),
    /// The outcome is unknown, for this reason.
    Unknown(String),
}

impl fmt::Display for Takeover {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::By(host, within) => {
                write!(f, "{host} takes it within {:.1} s", within.as_secs_f64())
            }
            Self::Never(why) => write!(f, "it stays: {why}"),
            Self::Unknown(why) => f.write_str(why),
        }
    }
}

/// What keepalived calls the skew: of two hosts that miss the adverts, the one with the higher
/// priority comes first.
fn skew(instance: &VrrpInstance, priority: i32) -> Duration {
    instance.skew * u32::try_from(256 - priority).unwrap_or(0) / 256
}

impl Model {
    /// What a failure of HAProxy on the holder of `vip` would do, as a sentence; `None` if there is
    /// nothing to foretell.
    pub fn without_haproxy(&self, vip: &VipView, now: Moment) -> Option<String> {
        // With two holders, neither would take the VIP over from the other.
        let [holder] = vip.holders.as_slice() else {
            return None;
        };
        let is_down = |host| self.haproxy_runs(host, now) == Some(false);
        if self.inventory.host(holder)?.balancer.is_none() || is_down(holder) {
            return None;
        }
        let takeover = self.takeover(holder, vip.address, Failing::Haproxy, now);
        let but = match &takeover {
            Takeover::By(next, _) if is_down(next) => {
                ", but would serve no client: its own HAProxy does not run"
            }
            Takeover::By(..) | Takeover::Never(_) | Takeover::Unknown(_) => "",
        };
        Some(format!("if HAProxy failed on {holder}: {takeover}{but}"))
    }

    /// What happens to `address` if this fails on `holder`, which has it.
    pub fn takeover(
        &self,
        holder: &HostName,
        address: IpAddr,
        failing: Failing,
        now: Moment,
    ) -> Takeover {
        let by_priority = self.takeover_by_priority(holder, address, failing, now);
        let notices = self
            .instance(holder, address, now)
            .and_then(|own| own.checks.iter().map(|it| it.notices).max());
        let (Takeover::Never(why), Failing::Haproxy, Some(notices)) =
            (&by_priority, failing, notices)
        else {
            return by_priority;
        };
        match (
            self.check_script(holder),
            self.takeover_by_priority(holder, address, Failing::Keepalived, now),
        ) {
            (Some(CheckScript::StopsKeepalived), Takeover::By(next, skew)) => {
                Takeover::By(next, notices + skew)
            }
            (Some(CheckScript::NotUnderstood), Takeover::By(..)) => Takeover::Unknown(format!(
                "{why}, but rmqtop does not understand the check script, which may move the VIP itself"
            )),
            _ => by_priority,
        }
    }

    /// The takeover if check scripts do nothing but report.
    fn takeover_by_priority(
        &self,
        holder: &HostName,
        address: IpAddr,
        failing: Failing,
        now: Moment,
    ) -> Takeover {
        let Some(own) = self.instance(holder, address, now) else {
            let why = format!("how keepalived is configured on {holder} is not known");
            return Takeover::Unknown(why);
        };
        let view = self.vip(address, now);
        if let Some(other) = view.holders.iter().find(|other| *other != holder) {
            return Takeover::By(other.clone(), Duration::ZERO);
        }
        let standbys = view.standbys.iter().filter_map(|host| {
            let (_, priority) = self.current_priorities(host, address, now)?;
            Some((priority, host, self.instance(host, address, now)?))
        });
        let Some((priority, next, instance)) = standbys.max_by_key(|(priority, ..)| *priority)
        else {
            let no_host = "no other host is known to be ready to take it".to_owned();
            let is_certain = view.standbys.is_empty() && view.verdict == VipVerdict::NoStandby;
            return if is_certain {
                Takeover::Never(no_host)
            } else {
                Takeover::Unknown(no_host)
            };
        };
        let skew = skew(instance, priority);
        let missed = instance.advert * 3 + skew;
        let by = |after| Takeover::By(next.clone(), after);
        match failing {
            Failing::Keepalived => by(skew),
            Failing::Host => by(missed),
            Failing::Haproxy | Failing::Hang => {
                let notices = own.checks.iter().map(|check| check.notices).max();
                // A check that waits for an answer may take as long as its interval
                // (keepalived.conf(5)).
                let waits = if failing == Failing::Hang { 2 } else { 1 };
                let Some(notices) = notices.map(|time| time * waits) else {
                    return Takeover::Never(format!(
                        "keepalived on {holder} does not check HAProxy"
                    ));
                };
                // A group ignores the weights of its members (keepalived.conf(5)).
                if own.group.is_some() || own.checks.iter().any(|check| check.weight == 0) {
                    return by(notices + skew);
                }
                let left = own.priorities_given(|_| Some(false));
                let Some((_, left)) = left else {
                    let why = format!("the priority of {holder} is not known");
                    return Takeover::Unknown(why);
                };
                if left >= priority {
                    return Takeover::Never(format!(
                        "{holder} keeps priority {left} without HAProxy, and {next} has {priority}"
                    ));
                }
                match instance.preempts() {
                    Preempts::Never => Takeover::Never(format!(
                        "{next} does not take it from a host that lost priority (nopreempt)"
                    )),
                    Preempts::After(delay) => by(notices + missed + delay),
                    Preempts::AtOnce => by(notices + missed),
                }
            }
        }
    }
}

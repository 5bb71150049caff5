//! Owns the packet filter of a host: which program manages it, and what it is known to let in.

use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

/// The program that manages a host's firewall.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Hash,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Firewall {
    /// The default on Red Hat and SUSE.
    Firewalld,
    /// The default on Ubuntu.
    Ufw,
    /// A plain ruleset.
    Nftables,
    /// Rules that some script sets. rmqtop cannot tell where they are saved, so it changes none.
    Iptables,
}

/// What an opening lets in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FirewallTraffic {
    /// TCP ports, from the first to the last.
    Tcp(u16, u16),
    /// IP protocol 112.
    Vrrp,
}

/// A rule that lets traffic in. Written `4369@192.168.0.12`, `35672-35682@any` or `vrrp@10.0.0.1`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Opening {
    /// What it lets in.
    pub traffic: FirewallTraffic,
    /// From where; `None` for everywhere.
    pub from: Option<IpAddr>,
}

impl Opening {
    /// Whether this rule lets in everything that `other` would.
    pub fn covers(&self, other: &Self) -> bool {
        let has_traffic = match (self.traffic, other.traffic) {
            (FirewallTraffic::Tcp(first, last), FirewallTraffic::Tcp(from, to)) => {
                first <= from && to <= last
            }
            (own, other) => own == other,
        };
        has_traffic && self.from.is_none_or(|own| other.from == Some(own))
    }
}

impl fmt::Display for FirewallTraffic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(first, last) if first == last => write!(f, "{first}"),
            Self::Tcp(first, last) => write!(f, "{first}-{last}"),
            Self::Vrrp => f.write_str("vrrp"),
        }
    }
}

impl FirewallTraffic {
    /// Parses a port, a range with `-` or `:`, or `vrrp`.
    pub fn parse(text: &str) -> Option<Self> {
        if text == "vrrp" {
            return Some(Self::Vrrp);
        }
        let (first, last) = text.split_once(['-', ':']).unwrap_or((text, text));
        Some(Self::Tcp(first.parse().ok()?, last.parse().ok()?))
    }
}

impl fmt::Display for Opening {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.from {
            Some(from) => write!(f, "{}@{from}", self.traffic),
            None => write!(f, "{}@any", self.traffic),
        }
    }
}

impl FromStr for Opening {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let read = || {
            let (traffic, from) = text.split_once('@')?;
            let from = if from == "any" {
                None
            } else {
                Some(from.parse().ok()?)
            };
            let traffic = FirewallTraffic::parse(traffic)?;
            Some(Self { traffic, from })
        };
        read().ok_or_else(|| format!("`{}` is not a firewall opening", text.escape_debug()))
    }
}

impl TryFrom<String> for Opening {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Opening> for String {
    fn from(opening: Opening) -> Self {
        opening.to_string()
    }
}

/// A set of rules: a zone of firewalld, an input chain of nftables, or all of ufw.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Zone {
    /// The zone, or `FAMILY TABLE CHAIN`; `ufw` for ufw. Only letters, digits, blanks and `_ - .`.
    pub name: String,
    /// The interfaces that firewalld binds to it.
    pub interfaces: Vec<String>,
    /// Whether it applies to every interface that no other zone has.
    pub is_default: bool,
    /// Whether a rule of this chain blocks everything, so that later rules are never reached.
    pub has_final_block: bool,
    /// What it lets in, now and after a reboot. Of nftables only the rules of rmqtop are known.
    pub open: BTreeSet<Opening>,
}

impl Zone {
    /// Whether it still needs a rule for this. A chain of one IP version sees nothing of the other.
    pub fn lacks(&self, wanted: &Opening) -> bool {
        let family = self.name.split_once(' ').map(|(family, _)| family);
        let is_foreign = matches!(
            (family, wanted.from),
            (Some("ip"), Some(IpAddr::V6(_))) | (Some("ip6"), Some(IpAddr::V4(_)))
        );
        !is_foreign && !self.open.iter().any(|rule| rule.covers(wanted))
    }
}

/// A host's report about its firewall.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirewallReport {
    /// `None` if nothing blocks incoming traffic by default.
    pub program: Option<Firewall>,
    /// Its zones.
    pub zones: Vec<Zone>,
    /// The file from which nftables loads its rules at boot, if its service is enabled.
    pub saved_in: Option<String>,
    /// Whether any rule of the kernel names VRRP, or admits all traffic of an address or interface.
    #[serde(default)]
    pub may_admit_vrrp: bool,
}

impl FirewallReport {
    /// The zones that traffic on this interface must pass.
    pub fn zones_of(&self, interface: Option<&str>) -> Vec<&Zone> {
        let has_it = |zone: &&Zone| {
            zone.interfaces
                .iter()
                .any(|it| Some(it.as_str()) == interface)
        };
        match self.zones.iter().find(has_it) {
            Some(zone) => vec![zone],
            None => self.zones.iter().filter(|zone| zone.is_default).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Opening, Zone};
    use rstest::rstest;

    #[rstest]
    #[case("public", "5672@any", "5672@10.0.0.1", false)]
    #[case("public", "5672@10.0.0.1", "5672@any", true)]
    #[case("public", "5672@10.0.0.1", "5672@10.0.0.2", true)]
    #[case("public", "1024-65535@any", "35672-35682@fd00::1", false)]
    #[case("public", "35672@any", "35672-35682@any", true)]
    #[case("public", "112@any", "vrrp@any", true)]
    #[case("ip6 filter input", "22@any", "vrrp@10.0.0.1", false)]
    #[case("inet filter input", "22@any", "vrrp@10.0.0.1", true)]
    fn a_zone_lacks_what_none_of_its_rules_covers(
        #[case] name: &str,
        #[case] rule: Opening,
        #[case] wanted: Opening,
        #[case] lacks: bool,
    ) {
        let zone = Zone {
            name: name.to_owned(),
            open: [rule].into(),
            ..Zone::default()
        };
        assert_eq!(zone.lacks(&wanted), lacks);
        assert_eq!(wanted.to_string().parse(), Ok(wanted));
    }
}

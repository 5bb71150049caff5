//! Owns the commands that open ports in a host's firewall, now and after a reboot. They only add rules,
//! and never reload a firewall: that would drop rules that others added at runtime.

use crate::shell::argv::{Argv, script};
use rmqtop_model::{DataPath, FirewallTraffic, Opening, Stamp};
use rmqtop_scripts::change::{OPEN_FIREWALLD, OPEN_NFTABLES, OPEN_UFW};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// Where rules are added.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RuleSet {
    /// A zone of firewalld.
    Firewalld(String),
    /// The rules of ufw.
    Ufw,
    /// An input chain of nftables.
    Nftables {
        /// `FAMILY TABLE CHAIN`.
        chain: String,
        /// Whether the rules go to its top. At its end they leave earlier bans in force.
        goes_first: bool,
        /// The file that is loaded at boot, and what distinguishes its backup.
        saved: Option<(DataPath, Stamp)>,
    },
}

impl RuleSet {
    /// The command that adds these openings.
    pub(crate) fn argv(&self, openings: &[Opening]) -> Argv {
        let mut argv = match self {
            Self::Firewalld(zone) => script(OPEN_FIREWALLD, [&format!("--zone={zone}")]),
            Self::Ufw => script(OPEN_UFW, []),
            Self::Nftables { saved: None, .. } => script(OPEN_NFTABLES, ["", ""]),
            Self::Nftables {
                saved: Some((path, stamp)),
                ..
            } => script(OPEN_NFTABLES, [path.as_str(), &path.aside(stamp)]),
        };
        argv.args.extend(openings.iter().map(|opening| match self {
            Self::Firewalld(_) => for_firewalld(opening),
            Self::Ufw => for_ufw(opening),
            Self::Nftables {
                chain, goes_first, ..
            } => {
                let verb = if *goes_first { "insert" } else { "add" };
                format!("{verb} rule {chain} {}", for_nftables(opening))
            }
        }));
        argv
    }
}

fn for_firewalld(opening: &Opening) -> String {
    let Some(from) = opening.from else {
        return match opening.traffic {
            ports @ FirewallTraffic::Tcp(..) => format!("--add-port={ports}/tcp"),
            FirewallTraffic::Vrrp => "--add-protocol=vrrp".to_owned(),
        };
    };
    let what = match opening.traffic {
        ports @ FirewallTraffic::Tcp(..) => format!("port port={ports} protocol=tcp"),
        FirewallTraffic::Vrrp => "protocol value=vrrp".to_owned(),
    };
    let family = if from.is_ipv4() { "ipv4" } else { "ipv6" };
    format!("--add-rich-rule=rule family={family} source address={from} {what} accept")
}

fn for_ufw(opening: &Opening) -> String {
    let from = opening
        .from
        .map_or_else(|| "any".to_owned(), |it| it.to_string());
    match opening.traffic {
        ports @ FirewallTraffic::Tcp(..) => {
            let ports = ports.to_string().replace('-', ":");
            format!("proto tcp from {from} to any port {ports}")
        }
        FirewallTraffic::Vrrp => format!("proto vrrp from {from}"),
    }
}

/// The comment is how the source recognises the rule.
fn for_nftables(opening: &Opening) -> String {
    let from = match opening.from {
        Some(IpAddr::V4(from)) => format!("ip saddr {from} "),
        Some(IpAddr::V6(from)) => format!("ip6 saddr {from} "),
        None => String::new(),
    };
    let what = match opening.traffic {
        ports @ FirewallTraffic::Tcp(..) => format!("tcp dport {ports}"),
        FirewallTraffic::Vrrp => "meta l4proto 112".to_owned(),
    };
    format!("{from}{what} accept comment \"rmqtop {opening}\"")
}

//! Owns the commands that open ports in a host's firewall, now and after a reboot. They only add rules,
//! and never reload a firewall: that would drop rules that others added at runtime.

use super::{Argv, script};
use crate::model::firewall::{Opening, Traffic};
use crate::model::name::{DataPath, Stamp};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// firewall-cmd takes many ports, or many rich rules, in one call, but not both.
const FIREWALLD: &str = concat!(
    r#"set -e; zone=$1; shift; add() { kind=$1; shift; for rule; do shift; "#,
    r#"case $rule in "--add-$kind="*) set -- "$@" "$rule" ;; esac; done; [ $# != 0 ] || return 0; "#,
    r#"firewall-cmd --permanent "$zone" "$@" > /dev/null; firewall-cmd "$zone" "$@" > /dev/null; }; "#,
    r#"for each in port protocol rich-rule; do add "$each" "$@"; done"#,
);

/// ufw knows the protocol `vrrp` since 0.36.2; an older one must let in everything from that host.
const UFW: &str = concat!(
    r#"set -ef; PATH=$PATH:/usr/sbin; for rule; do case $rule in "proto vrrp from "*[.:]*) "#,
    r#"case $(ufw --dry-run allow $rule 2>&1) in *"Unsupported protocol"*) rule=${rule#proto vrrp} ;; esac ;; "#,
    r#"esac; ufw allow $rule comment rmqtop > /dev/null; done"#,
);

/// `$1` is the file that is loaded at boot, if any, and `$2` the name of its backup. A file that names a
/// chain which it does not define would leave the host without any firewall after a reboot; so it is
/// checked against an empty ruleset first.
const NFTABLES: &str = concat!(
    r#"set -e; PATH=$PATH:/usr/sbin; file=$1; kept=$2; shift 2; if [ -n "$file" ]; then "#,
    r#"new=$file.rmqtop~; cp -aL -- "$file" "$new"; echo >> "$new"; "#,
    r#"for rule; do grep -qxF "$rule" "$new" || printf '%s\n' "$rule" >> "$new"; done; "#,
    r#"if ! { echo 'flush ruleset'; cat -- "$new"; } | nft -c -f -; then rm -f -- "$new"; "#,
    r#"echo "$file does not define this chain: save the ruleset there first" >&2; exit 70; fi; "#,
    r#"cp -aLn -- "$file" "$kept" || :; sync -- "$new"; mv -f -- "$new" "$(readlink -f -- "$file")"; fi; "#,
    r#"printf '%s\n' "$@" | nft -f -"#,
);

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
    pub(super) fn argv(&self, openings: &[Opening]) -> Argv {
        let mut argv = match self {
            Self::Firewalld(zone) => script(FIREWALLD, [&format!("--zone={zone}")]),
            Self::Ufw => script(UFW, []),
            Self::Nftables { saved: None, .. } => script(NFTABLES, ["", ""]),
            Self::Nftables {
                saved: Some((path, stamp)),
                ..
            } => script(NFTABLES, [path.as_str(), &path.aside(stamp)]),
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
            ports @ Traffic::Tcp(..) => format!("--add-port={ports}/tcp"),
            Traffic::Vrrp => "--add-protocol=vrrp".to_owned(),
        };
    };
    let what = match opening.traffic {
        ports @ Traffic::Tcp(..) => format!("port port={ports} protocol=tcp"),
        Traffic::Vrrp => "protocol value=vrrp".to_owned(),
    };
    let family = if from.is_ipv4() { "ipv4" } else { "ipv6" };
    format!("--add-rich-rule=rule family={family} source address={from} {what} accept")
}

fn for_ufw(opening: &Opening) -> String {
    let from = opening
        .from
        .map_or_else(|| "any".to_owned(), |it| it.to_string());
    match opening.traffic {
        ports @ Traffic::Tcp(..) => {
            let ports = ports.to_string().replace('-', ":");
            format!("proto tcp from {from} to any port {ports}")
        }
        Traffic::Vrrp => format!("proto vrrp from {from}"),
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
        ports @ Traffic::Tcp(..) => format!("tcp dport {ports}"),
        Traffic::Vrrp => "meta l4proto 112".to_owned(),
    };
    format!("{from}{what} accept comment \"rmqtop {opening}\"")
}

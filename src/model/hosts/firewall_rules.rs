//! Owns the parser of a host's firewall rules.

use super::firewall::{Firewall, FirewallReport, FirewallTraffic, Opening, Zone};
use crate::collections::IntoTree;
use crate::readings::source::Payload;
use crate::readings::spec::Script;
use rmqtop_scripts::read::FIREWALL;
use std::collections::BTreeSet;

pub(crate) const SCRIPT: Script = Script {
    text: FIREWALL,
    read: |text| read(text).map(Payload::Firewall),
};

/// `None` if the output has no end.
fn read(text: &str) -> Option<FirewallReport> {
    let mut report = FirewallReport::default();
    let (mut default, mut running) = ("", None);
    let everywhere = |name: &str| Zone {
        name: name.to_owned(),
        is_default: true,
        ..Zone::default()
    };
    for line in text.lines() {
        if let Some(line) = line.strip_prefix('|') {
            of_firewalld(&mut report.zones, line, default);
            continue;
        }
        match line.split_once(' ').unwrap_or((line, "")) {
            ("firewall", program) => {
                report.program = Some(program.parse().ok()?);
                report
                    .zones
                    .extend((report.program == Some(Firewall::Ufw)).then(|| everywhere("ufw")));
            }
            ("default", zone) => default = zone,
            ("permanent", _) => running = Some(std::mem::take(&mut report.zones)),
            ("ufw", rule) => report.zones.last_mut()?.open.extend(of_ufw(rule)),
            ("vrrp", _) => report.may_admit_vrrp = true,
            ("final", _) => report.zones.last_mut()?.has_final_block = true,
            ("chain", name) => report.zones.push(everywhere(name)),
            ("open", rule) => report
                .zones
                .last_mut()?
                .open
                .extend(rule.parse::<Opening>().ok()),
            ("saved", path) => report.saved_in = Some(path.to_owned()).filter(|it| is_plain(it)),
            ("end", _) => {
                if let Some(running) = running {
                    report.zones = lasting(running, &report.zones);
                }
                // The names become arguments of commands.
                report.zones.retain(|zone| is_plain(&zone.name));
                return Some(report);
            }
            _ => return None,
        }
    }
    None
}

fn is_plain(text: &str) -> bool {
    text.chars()
        .all(|c| c.is_ascii_alphanumeric() || " _-./".contains(c))
}

/// The running zones, with only the rules that the permanent configuration has too.
fn lasting(mut running: Vec<Zone>, permanent: &[Zone]) -> Vec<Zone> {
    for zone in &mut running {
        let saved = permanent.iter().find(|it| it.name == zone.name);
        zone.open
            .retain(|rule| saved.is_some_and(|it| it.open.contains(rule)));
    }
    running
}

/// Adds a line of `firewall-cmd --list-all-zones`.
fn of_firewalld(zones: &mut Vec<Zone>, line: &str, default: &str) {
    let mut words = line.split_whitespace();
    let Some(first) = words.next() else {
        return;
    };
    if !line.starts_with(char::is_whitespace) {
        let (name, is_default) = (first.to_owned(), first == default);
        return zones.push(Zone {
            name,
            is_default,
            ..Zone::default()
        });
    }
    let Some(zone) = zones.last_mut() else {
        return;
    };
    let anybody = |traffic| Opening {
        traffic,
        from: None,
    };
    match first {
        "interfaces:" => zone.interfaces.extend(words.map(str::to_owned)),
        "target:" if words.next() == Some("ACCEPT") => {
            zone.open
                .extend([FirewallTraffic::Tcp(0, u16::MAX), FirewallTraffic::Vrrp].map(anybody));
        }
        "ports:" => {
            let ports = words.filter_map(|it| FirewallTraffic::parse(it.strip_suffix("/tcp")?));
            zone.open.extend(ports.map(anybody));
        }
        "protocols:" if words.any(|it| it == "vrrp" || it == "112") => {
            zone.open.insert(anybody(FirewallTraffic::Vrrp));
        }
        "rule" => zone.open.extend(of_rich_rule(line)),
        _ => {}
    }
}

/// A rich rule in the form that rmqtop writes.
fn of_rich_rule(line: &str) -> Option<Opening> {
    let pieces: Vec<&str> = line.split('"').map(str::trim).collect();
    let (from, traffic) = match pieces.as_slice() {
        [
            "rule family=",
            _,
            "source address=",
            from,
            "port port=",
            ports,
            "protocol=",
            "tcp",
            "accept",
        ] => (from, FirewallTraffic::parse(ports)?),
        [
            "rule family=",
            _,
            "source address=",
            from,
            "protocol value=",
            "vrrp" | "112",
            "accept",
        ] => (from, FirewallTraffic::Vrrp),
        _ => return None,
    };
    Some(Opening {
        traffic,
        from: Some(from.parse().ok()?),
    })
}

/// A line of `ufw show added`, without its first word.
fn of_ufw(line: &str) -> BTreeSet<Opening> {
    let words: Vec<&str> = line.split_whitespace().skip(1).collect();
    let (from, traffic) = match words.as_slice() {
        [ports] => (
            "any",
            Vec::from_iter(FirewallTraffic::parse(ports.trim_end_matches("/tcp"))),
        ),
        ["from", from] => (
            *from,
            vec![FirewallTraffic::Tcp(0, u16::MAX), FirewallTraffic::Vrrp],
        ),
        ["from", from, "proto", "vrrp"] => (*from, vec![FirewallTraffic::Vrrp]),
        ["from", from, "to", "any", "port", ports, "proto", "tcp"] => {
            (*from, Vec::from_iter(FirewallTraffic::parse(ports)))
        }
        _ => return BTreeSet::new(),
    };
    let openings = traffic
        .into_iter()
        .filter_map(|it| format!("{it}@{from}").parse().ok());
    openings.into_set()
}

#[cfg(test)]
mod tests {
    use super::read;
    use crate::hosts::firewall::{Firewall, FirewallReport};

    fn open(report: &FirewallReport, interface: &str) -> Vec<String> {
        let zones = report.zones_of(Some(interface)).into_iter();
        zones
            .flat_map(|zone| &zone.open)
            .map(ToString::to_string)
            .collect()
    }

    #[test]
    fn a_rule_of_firewalld_counts_only_if_it_is_permanent_too() {
        let zones = |ports: &str| {
            format!(
                "|internal (active)\n|  interfaces: eth1\n|  ports: {ports}\n|  protocols: vrrp\n|\n\
             |public (default)\n|  target: default\n|  ports: 53/udp\n|  rich rules: \n\
             |\trule family=\"ipv4\" source address=\"10.0.0.2\" port port=\"4369\" protocol=\"tcp\" accept\n\
             |\trule family=\"ipv4\" source address=\"10.0.0.3\" port port=\"4369\" protocol=\"tcp\" reject\n"
            )
        };
        let (running, saved) = (zones("5672/tcp 15672/tcp"), zones("5672/tcp"));
        let text = format!("firewall firewalld\ndefault public\n{running}permanent\n{saved}end\n");
        let report = read(&text).unwrap();
        assert_eq!(open(&report, "eth1"), ["5672@any", "vrrp@any"]);
        assert_eq!(open(&report, "eth0"), ["4369@10.0.0.2"]);
    }

    /// As ufw 0.36.2 prints them.
    #[test]
    fn rules_of_ufw_are_read_and_unknown_ones_are_skipped() {
        let text = "firewall ufw\nufw allow 22/tcp\nufw allow OpenSSH\nufw allow 53/udp\n\
            ufw allow from 1.2.3.4 proto vrrp\nufw allow from 10.0.0.0/8\n\
            ufw allow from 1.2.3.4 to any port 35672:35682 proto tcp\nend\n";
        let expected = ["22@any", "35672-35682@1.2.3.4", "vrrp@1.2.3.4"];
        assert_eq!(open(&read(text).unwrap(), "eth0"), expected);
    }

    #[test]
    fn every_blocking_chain_of_nftables_must_be_passed() {
        let text = "firewall nftables\nchain inet filter input\nopen 5672@any\n\
            firewall nftables\nchain ip other in\nsaved /etc/nftables.conf\nend\n";
        let report = read(text).unwrap();
        assert_eq!(report.program, Some(Firewall::Nftables));
        assert_eq!(report.zones_of(None).len(), 2);
        assert_eq!(report.saved_in.as_deref(), Some("/etc/nftables.conf"));
        assert_eq!(read("end\n"), Some(FirewallReport::default()));
        assert_eq!(read("firewall ufw\n"), None);
    }
}

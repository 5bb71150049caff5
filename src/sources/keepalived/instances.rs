//! Owns the interpretation of keepalived's statements: VRRP instances, their addresses and what
//! they track.

use rmqtop_model::{Check, KeepalivedConfig, Shown, Statement, VrrpConfig, VrrpInstance};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

/// keepalived's own default (`VRRP_PRIO_DFL`).
const PRIORITY: u8 = 100;
/// keepalived's default interval for both adverts and scripts.
const SECOND: Duration = Duration::from_secs(1);

/// The instances of a configuration, and the parts that could not be parsed.
pub(super) fn of(config: &KeepalivedConfig) -> VrrpConfig {
    let (mut known, mut groups) = (BTreeMap::new(), BTreeMap::new());
    let mut instances: Vec<VrrpInstance> = Vec::new();
    // Process in order: anything that an instance tracks must be defined before it
    // (`vrrp_track.c`).
    for statement in &config.body {
        let name = statement.value().unwrap_or_default();
        match statement.keyword() {
            "vrrp_script" | "vrrp_track_process" | "vrrp_track_file" | "track_file" => {
                known.insert(name.to_owned(), defined(name, statement));
            }
            "vrrp_sync_group" => {
                let named = statement.inner().iter().filter(|s| s.keyword() == "group");
                for member in named.flat_map(Statement::inner).flat_map(|s| &s.words) {
                    groups.insert(member.clone(), Shown::new(name));
                }
            }
            "vrrp_instance" => instances.push(instance(statement, &known)),
            _ => {}
        }
    }
    let globals = config.body.iter().filter(|s| s.keyword() == "global_defs");
    let mut globals = globals.flat_map(Statement::inner);
    let is_v3 = globals.any(|s| s.keyword() == "vrrp_version" && s.value() == Some("3"));
    for instance in &mut instances {
        // Version 2 has no IPv6 (RFC 5798).
        if is_v3 || instance.addresses.first().is_some_and(IpAddr::is_ipv6) {
            instance.skew = instance.advert;
        }
        instance.group = groups.get(instance.name.raw()).cloned();
    }
    let gaps = config.faults.iter().map(|fault| {
        let place = format!("{}:{}", fault.at.file, fault.at.line);
        Shown::new(&format!("{place}: {}", fault.what))
    });
    VrrpConfig {
        instances,
        gaps: gaps.collect(),
    }
}

/// Parses a check definition. By default a script runs every second and fails on its first error
/// (keepalived.conf(5)). Processes and files are watched continuously.
fn defined(name: &str, block: &Statement) -> Check {
    let last = |key: &str| {
        let found = block.inner().iter().rfind(|s| s.keyword() == key);
        found.and_then(Statement::value)
    };
    let interval = last("interval").and_then(seconds).unwrap_or(SECOND);
    let failures = last("fall").and_then(|word| word.parse().ok());
    let is_run = block.keyword() == "vrrp_script";
    let between = if is_run { interval } else { Duration::ZERO };
    Check {
        name: Shown::new(name),
        weight: last("weight").and_then(weight).unwrap_or(0),
        notices: between.saturating_mul(failures.unwrap_or(1)),
    }
}

/// Weights have the same limit as priorities.
fn weight(word: &str) -> Option<i32> {
    let weight: i32 = word.parse().ok()?;
    Some(weight.clamp(-253, 253))
}

fn instance(statement: &Statement, known: &BTreeMap<String, Check>) -> VrrpInstance {
    let mut instance = VrrpInstance {
        name: Shown::new(statement.value().unwrap_or_default()),
        priority: Some(PRIORITY),
        advert: SECOND,
        skew: SECOND,
        ..VrrpInstance::default()
    };
    for setting in statement.inner() {
        let value = setting.value();
        match setting.keyword() {
            "state" => instance.initial_state = value.map(Shown::new),
            "interface" => instance.interface = value.map(Shown::new),
            "priority" => instance.priority = value.and_then(|word| word.parse().ok()),
            "virtual_router_id" => instance.router_id = value.and_then(|word| word.parse().ok()),
            "advert_int" => instance.advert = value.and_then(seconds).unwrap_or(SECOND),
            "nopreempt" => instance.nopreempt = true,
            "preempt" => instance.nopreempt = false,
            "preempt_delay" => instance.preempt_delay = value.and_then(seconds).unwrap_or_default(),
            "dont_track_primary" => instance.ignores_link = true,
            "virtual_ipaddress" | "virtual_ipaddress_excluded" => {
                instance.addresses.extend(addresses(setting));
            }
            "unicast_peer" => {
                let peers = instance.peers.get_or_insert_default();
                peers.extend(addresses(setting));
            }
            "track_script" | "track_process" | "track_file" => {
                let tracked = setting.inner().iter();
                instance
                    .checks
                    .extend(tracked.filter_map(|s| check(s, known)));
            }
            "track_interface" => {
                let weighed = |s: &&Statement| s.words.iter().any(|word| word == "weight");
                let tracked = setting.inner().iter().filter(weighed);
                instance
                    .checks
                    .extend(tracked.filter_map(|s| check(s, known)));
            }
            _ => {}
        }
    }
    instance
}

/// `300`, `4.12`: keepalived accepts 0 to 1000.
fn seconds(word: &str) -> Option<Duration> {
    let seconds: f64 = word.parse().ok()?;
    let is_taken = (0.0..=1000.0).contains(&seconds);
    is_taken.then(|| Duration::from_secs_f64(seconds))
}

/// The addresses in a block: the first word of each line, or all words if the line contains only
/// addresses.
fn addresses(block: &Statement) -> impl Iterator<Item = IpAddr> {
    block.inner().iter().flat_map(|line| {
        let words = line.words.iter().map(|word| {
            let bare = word.split_once('/').map_or(word.as_str(), |(ip, _)| ip);
            bare.parse().ok()
        });
        words.map_while(|address: Option<IpAddr>| address)
    })
}

/// `name`, `name weight 10`: a weight given here overrides the one in the definition. A check that
/// is not defined yet is not tracked at all.
fn check(line: &Statement, known: &BTreeMap<String, Check>) -> Option<Check> {
    let name = line.keyword();
    let own = line.words.iter().position(|word| word == "weight");
    let own = own.and_then(|at| weight(line.words.get(at + 1)?));
    let defined = known.get(name);
    Some(Check {
        name: Shown::new(name),
        weight: own.or_else(|| Some(defined?.weight))?,
        notices: defined.map_or(Duration::ZERO, |it| it.notices),
    })
}

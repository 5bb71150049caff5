//! Owns the firewall openings that new hosts need. Erlang and VRRP are opened only for the cluster's own
//! hosts: whoever reaches the distribution port and guesses the cookie can run any command.

use super::SHORT;
use crate::invocation::firewall::RuleSet;
use crate::model::firewall::{Firewall, FirewallReport, Opening, Traffic};
use crate::model::inventory::Keepalived;
use crate::model::name::{DataPath, Stamp};
use crate::runbook::lb_deploy;
use crate::runbook::prelude::*;
use std::collections::BTreeMap;

/// epmd, the distribution port, and the ports of the command line tools (RabbitMQ's networking guide).
const ERLANG: [Traffic; 3] = [
    Traffic::Tcp(4369, 4369),
    Traffic::Tcp(25672, 25672),
    Traffic::Tcp(35672, 35682),
];

/// The steps that open the firewalls, and the answer of the check that shows what they open.
pub(super) fn plan(asked: Asked<'_>) -> (Vec<Step>, Answer) {
    let (mut steps, mut answers) = (Vec::new(), Vec::new());
    for host in &asked.model.inventory.hosts {
        let (on, wanted) = (&host.name, wanted(asked, host));
        let report = match report(asked.model, on, asked.now) {
            _ if wanted.is_empty() => continue,
            Ok(report) => report,
            Err(why) => {
                answers.push(warning(why));
                continue;
            }
        };
        let Some(program) = report.program else {
            answers.push(yes(format!("{on} has no firewall")));
            continue;
        };
        if program == Firewall::Iptables {
            let words = describe(&wanted);
            answers.push(warning(format!(
                "rmqtop does not edit the iptables rules of {on}: open {words}"
            )));
        }
        let addresses = asked.model.address(on, asked.now);
        let own = host.addresses.iter().find_map(|it| addresses?.usable(*it));
        for zone in report.zones_of(own.map(|it| it.interface.raw())) {
            let lacks: Vec<Opening> = wanted.iter().copied().filter(|it| zone.lacks(it)).collect();
            if lacks.is_empty() {
                answers.push(yes(format!("{program} on {on} is already open")));
                continue;
            }
            let rules = rule_set(asked, report, &zone.name);
            let is_saved = !matches!(rules, RuleSet::Nftables { saved: None, .. });
            let until = if is_saved {
                ""
            } else {
                "; nftables.service is not enabled, so a reboot undoes it"
            };
            answers.push(warning(format!(
                "{program} on {on} will let in {}{until}",
                describe(&lacks)
            )));
            let proof = Question::firewall_open(on, &zone.name, &lacks);
            let id = format!("firewall {on} {}", zone.name);
            let step = Step::new(id, format!("open {program} on {on}"), on.clone(), SHORT);
            let openings = lacks;
            steps.push(
                step.sends(Change::Firewall { rules, openings })
                    .proved_by([proof]),
            );
        }
    }
    (steps, Answer::gravest(answers))
}

fn rule_set(asked: Asked<'_>, report: &FirewallReport, zone: &str) -> RuleSet {
    let file = report
        .saved_in
        .as_deref()
        .and_then(|it| DataPath::parse(it).ok());
    match report.program {
        Some(Firewall::Firewalld) => RuleSet::Firewalld(zone.to_owned()),
        Some(Firewall::Ufw) => RuleSet::Ufw,
        Some(Firewall::Nftables | Firewall::Iptables) | None => RuleSet::Nftables {
            chain: zone.to_owned(),
            saved: file.map(|path| (path, Stamp::new(asked.now.wall))),
        },
    }
}

/// What a host must let in. Between programs that already work nothing is opened: their operator may
/// have restricted the firewall on purpose.
fn wanted(asked: Asked<'_>, host: &HostEntry) -> BTreeSet<Opening> {
    let (model, now, inventory) = (asked.model, asked.now, &asked.model.inventory);
    let new_broker = |it: &HostEntry| it.node.is_some() && model.broker(&it.name, now).is_none();
    let new_balancer =
        |it: &HostEntry| it.balancer.is_some() && model.balancer(&it.name, now).is_none();
    let speaks = |it: &HostEntry| it.keepalived == Keepalived::Expected;
    let new_speaker = |it: &HostEntry| {
        model
            .keepalived(&it.name, now)
            .is_none_or(|report| report.daemon.is_down())
            || new_balancer(it)
    };
    let port = |port: u16| Traffic::Tcp(port, port);
    let amqp = inventory.blueprint.broker_port.unwrap_or(5672);
    let of_broker = [amqp, host.port.unwrap_or(inventory.api.port)].map(port);
    let mut all = BTreeSet::new();
    let mut open = |traffic: &[Traffic], from: Option<&HostEntry>| {
        let from = from.and_then(|it| it.addresses.iter().find(|it| !it.is_loopback()).copied());
        all.extend(traffic.iter().map(|traffic| Opening {
            traffic: *traffic,
            from,
        }));
    };
    if new_broker(host) {
        open(&of_broker, None);
    }
    if new_balancer(host) {
        let page = lb_deploy::page(host).map(|page| page.port);
        let ports = inventory.amqp_port.into_iter().chain(page).map(port);
        open(&ports.collect::<Vec<_>>(), None);
    }
    for peer in inventory
        .hosts
        .iter()
        .filter(|it| it.machine != host.machine)
    {
        let are_brokers = host.node.is_some() && peer.node.is_some();
        if are_brokers && (new_broker(host) || new_broker(peer)) {
            open(&ERLANG, Some(peer));
        }
        if host.node.is_some() && !new_broker(host) && (new_balancer(peer) || new_broker(peer)) {
            open(&of_broker, Some(peer));
        }
        if speaks(host) && speaks(peer) && (new_speaker(host) || new_speaker(peer)) {
            open(&[Traffic::Vrrp], Some(peer));
        }
    }
    all
}

/// The openings, grouped by who may use them.
fn describe<'a>(openings: impl IntoIterator<Item = &'a Opening>) -> String {
    let mut sources: BTreeMap<Traffic, Vec<String>> = BTreeMap::new();
    for Opening { traffic, from } in openings {
        let from = from.map_or_else(|| "anywhere".to_owned(), |it| it.to_string());
        sources.entry(*traffic).or_default().push(from);
    }
    let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (traffic, from) in sources {
        groups.entry(and(from)).or_default().push(match traffic {
            Traffic::Tcp(..) => format!("TCP {traffic}"),
            Traffic::Vrrp => "IP protocol 112 (VRRP)".to_owned(),
        });
    }
    let groups = groups
        .iter()
        .map(|(from, what)| format!("{} from {from}", and(what)));
    groups.collect::<Vec<_>>().join("; ")
}

fn report<'m>(model: &'m Model, on: &HostName, now: Moment) -> Result<&'m FirewallReport, String> {
    let report = Model::report(&model.firewalls, on, SourceKind::Firewall, now);
    report.map_err(|why| format!("the firewall of {on} is not known: {why}"))
}

/// Whether a zone has a rule for each of these openings.
pub(in crate::runbook) fn is_open(
    model: &Model,
    on: &HostName,
    zone: &str,
    openings: &[Opening],
    now: Moment,
) -> Result<Answer, String> {
    let zones = &report(model, on, now)?.zones;
    let Some(zone) = zones.iter().find(|it| it.name == zone) else {
        return Ok(no(format!("the firewall of {on} no longer has {zone}")));
    };
    let lacks: Vec<&Opening> = openings.iter().filter(|it| zone.lacks(it)).collect();
    Ok(if lacks.is_empty() {
        yes(format!("{on} lets in {}", describe(openings)))
    } else {
        no(format!("{on} has no rule for {}", describe(lacks)))
    })
}

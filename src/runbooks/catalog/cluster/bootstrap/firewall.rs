//! Owns the firewall openings that new hosts need. Erlang and VRRP are opened only for the cluster's own
//! hosts: whoever reaches the distribution port and guesses the cookie can run any command.

use super::SHORT;
use super::broker::Broker;
use crate::catalog::haproxy::lb_deploy;
use crate::conditions::judge::network::{describe, report};
use crate::prelude::*;
use crate::steps::deploy;
use crate::steps::rotation::{file, server};
use rmqtop_commands::RuleSet;
use rmqtop_model::{
    DataPath, Firewall, FirewallReport, FirewallTraffic, Keepalived, Opening, Placed, Stamp, Zone,
};
use std::net::IpAddr;

/// epmd, and the ports of the command line tools (RabbitMQ's networking guide).
const ERLANG: [FirewallTraffic; 2] = [
    FirewallTraffic::Tcp(4369, 4369),
    FirewallTraffic::Tcp(35672, 35682),
];

/// The steps that open the firewalls, and the answer of the check that shows what they open.
pub(super) fn plan(asked: Asked<'_>, brokers: &[Broker<'_>]) -> (Vec<Step>, Judgement) {
    let (mut steps, mut answers) = (Vec::new(), Vec::new());
    let hosts = &asked.model.inventory.hosts;
    for host in hosts {
        // Two nodes on one machine have one firewall.
        let sharing = hosts.iter().filter(|it| it.machine == host.machine);
        if sharing
            .clone()
            .next()
            .is_some_and(|it| it.name != host.name)
        {
            continue;
        }
        let each: Result<Vec<_>, _> = sharing.map(|it| wanted(asked, brokers, it)).collect();
        let wanted = each.map(|each| each.into_iter().flatten().into_set());
        let on = &host.name;
        let found = report(asked.model, on, asked.now).map(|it| (it, it.program));
        match (found, wanted) {
            (_, Ok(wanted)) if wanted.is_empty() => {}
            (Err(why), _) => answers.push(warning(why)),
            (Ok((_, None)), _) => answers.push(yes(format!("rmqtop found no firewall on {on}"))),
            (_, Err(peer)) => answers.push(
                no(format!(
                    "the firewall of {on} must let {peer} in, whose IP address is not known"
                ))
                .instead(format!("give {peer} an IP address as its `address`")),
            ),
            (Ok((_, Some(Firewall::Iptables))), Ok(wanted)) => {
                let words = describe(&wanted);
                answers.push(warning(format!(
                    "rmqtop does not edit the iptables rules of {on}: open {words}"
                )));
            }
            (Ok((report, Some(program))), Ok(wanted)) => {
                let addresses = asked.model.address(on, asked.now);
                let own = address(asked, host).and_then(|it| addresses?.usable(it));
                for zone in report.zones_of(own.map(|it| it.interface.raw())) {
                    let lacks = wanted.iter().copied().filter(|it| zone.lacks(it)).collect();
                    let (step, answer) =
                        open(on, program, rule_set(asked, report, zone), zone, lacks);
                    steps.extend(step);
                    answers.push(answer);
                }
            }
        }
    }
    (steps, Judgement::gravest(answers))
}

/// The step that adds these openings to one zone, and what the plan says about it.
fn open(
    on: &HostName,
    program: Firewall,
    rules: RuleSet,
    zone: &Zone,
    openings: Vec<Opening>,
) -> (Option<Step>, Judgement) {
    if openings.is_empty() {
        return (None, yes(format!("{program} on {on} is already open")));
    }
    let mut lines = vec![format!(
        "{program} on {on} will let in {}",
        describe(&openings)
    )];
    match &rules {
        RuleSet::Ufw
            if openings
                .iter()
                .any(|it| it.traffic == FirewallTraffic::Vrrp) =>
        {
            lines.push(
                "ufw before 0.36.2 cannot name VRRP, and lets in everything from that host instead"
                    .to_owned(),
            );
        }
        RuleSet::Nftables {
            saved, goes_first, ..
        } => {
            let first = format!(
                "{} ends with a rule that blocks, so the new rules come before all others",
                zone.name
            );
            lines.extend(goes_first.then_some(first));
            let lost = format!("nftables.service is not enabled on {on}, so a reboot undoes it");
            lines.extend(saved.is_none().then_some(lost));
        }
        RuleSet::Ufw | RuleSet::Firewalld(_) => {}
    }
    let proof = Question::firewall_open(on, &zone.name, &openings);
    let (id, title) = (
        format!("firewall {on} {}", zone.name),
        format!("open {program} on {on}"),
    );
    let step = Step::new(id, title, on.clone(), SHORT).sends(Change::Firewall { rules, openings });
    (Some(step.proved_by([proof])), warning(lines))
}

fn rule_set(asked: Asked<'_>, report: &FirewallReport, zone: &Zone) -> RuleSet {
    let file = report
        .saved_in
        .as_deref()
        .and_then(|it| DataPath::parse(it).ok());
    match report.program {
        Some(Firewall::Firewalld) => RuleSet::Firewalld(zone.name.clone()),
        Some(Firewall::Ufw) => RuleSet::Ufw,
        Some(Firewall::Nftables | Firewall::Iptables) | None => RuleSet::Nftables {
            chain: zone.name.clone(),
            goes_first: zone.has_final_block,
            saved: file.map(|path| (path, Stamp::new(asked.now.wall))),
        },
    }
}

/// What a host must let in. Between programs that are in use nothing is opened: their operator may have
/// restricted the firewall on purpose.
///
/// # Errors
///
/// Names a peer whose address is not known; its ports are never opened for everybody instead.
fn wanted(
    asked: Asked<'_>,
    brokers: &[Broker<'_>],
    host: &HostEntry,
) -> Result<BTreeSet<Opening>, HostName> {
    let inventory = &asked.model.inventory;
    let new_broker = |it: &HostEntry| {
        let is_blank = brokers
            .iter()
            .any(|broker| broker.host.name == it.name && broker.is_blank());
        is_blank && asked.model.broker(&it.name, asked.now).is_none()
    };
    let new_balancer = |it: &HostEntry| {
        // A package starts HAProxy without a proxy, or with examples for HTTP.
        let report = asked.model.balancer(&it.name, asked.now);
        let balances_tcp = report.is_some_and(|lb| lb.backends.iter().any(|pool| !pool.is_http()));
        let has_none = |broker: &Broker<'_>| {
            let is_unsure =
                balances_tcp && asked.model.placed(broker.node, it, asked.now) == Placed::Unknown;
            !is_unsure
                && file::amqp_names(asked, it, broker.node).is_ok_and(|names| names.is_empty())
        };
        it.balancer.is_some() && brokers.iter().all(has_none)
    };
    let speaks = |it: &HostEntry| it.keepalived == Keepalived::Expected;
    let new_speaker =
        |it: &HostEntry| !deploy::runs(asked, it, Front::Keepalived) || new_balancer(it);
    let port = |port: u16| FirewallTraffic::Tcp(port, port);
    let api = host.port.unwrap_or(inventory.api.port);
    let of_broker = host.node.iter().flat_map(|it| [amqp_port(asked, it), api]);
    let of_broker = of_broker.map(port);
    let mut public = Vec::new();
    if new_broker(host) {
        public.extend(of_broker.clone());
    }
    if new_balancer(host) {
        let page = lb_deploy::page(host).map(|page| page.port);
        public.extend(inventory.amqp_port.into_iter().chain(page).map(port));
    }
    let anybody = |traffic| Opening {
        traffic,
        from: None,
    };
    let mut all: BTreeSet<Opening> = public.into_iter().map(anybody).into_set();
    for peer in inventory
        .hosts
        .iter()
        .filter(|it| it.machine != host.machine)
    {
        let mut own = Vec::new();
        if host.node.is_some() && peer.node.is_some() && (new_broker(host) || new_broker(peer)) {
            own.extend(ERLANG);
            own.extend(host.node.iter().map(|it| port(erlang_port(asked, it))));
        }
        if host.node.is_some() && !new_broker(host) && (new_balancer(peer) || new_broker(peer)) {
            own.extend(of_broker.clone());
        }
        if speaks(host) && speaks(peer) && (new_speaker(host) || new_speaker(peer)) {
            own.push(FirewallTraffic::Vrrp);
        }
        for traffic in own {
            let from = Some(address(asked, peer).ok_or_else(|| peer.name.clone())?);
            all.insert(Opening { traffic, from });
        }
    }
    Ok(all)
}

/// Where the load balancers reach a node.
pub(super) fn amqp_port(asked: Asked<'_>, node: &NodeName) -> u16 {
    let given = asked.model.inventory.blueprint.broker_port;
    given
        .or_else(|| server::amqp_port(asked, node))
        .unwrap_or(5672)
}

/// Where the other members reach a node.
fn erlang_port(asked: Asked<'_>, node: &NodeName) -> u16 {
    let mut listeners = asked.model.listeners.get(node).into_iter().flatten();
    let listed = listeners.find(|it| it.protocol.raw() == "clustering");
    let set = || server::settings(asked, node)?.erlang_port;
    listed.map(|it| it.port).or_else(set).unwrap_or(25672)
}

/// The address of a host: the configured one, else what the others resolve its name to, else its only
/// IPv4 address.
fn address(asked: Asked<'_>, host: &HostEntry) -> Option<IpAddr> {
    let model = asked.model;
    let name = host
        .node
        .as_ref()
        .map_or(host.address.as_str(), NodeName::host_part);
    let found = model
        .names
        .values()
        .filter_map(|it| it.last())
        .flat_map(|it| &it.found);
    let found = found
        .filter(|(found, _)| found.raw() == name)
        .map(|(_, address)| *address);
    let known = host
        .addresses
        .iter()
        .copied()
        .chain(found)
        .find(|it| !it.is_loopback());
    known.or_else(|| {
        let listed = model.address(&host.name, asked.now)?.addresses.iter();
        let own = listed.filter(|it| it.flaw().is_none()).map(|it| it.address);
        let mut own = own.filter(|it| it.is_ipv4() && !model.inventory.vips.contains(it));
        own.next().filter(|_| own.next().is_none())
    })
}

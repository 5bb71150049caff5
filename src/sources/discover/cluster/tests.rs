//! Checks how hosts are combined into a cluster, given their answers.

use super::{Away, join};
use crate::discover::host::{BrokerFacts, HostFacts};
use crate::discover::surroundings::Surroundings;
use crate::discover::target::Destination;
use crate::discover::{Discovered, DiscoveryTarget, balancer};
use rmqtop_model::{NodeName, VrrpConfig, VrrpInstance};
use std::collections::BTreeMap;

fn node(text: &str) -> NodeName {
    NodeName::parse(text).unwrap()
}

fn destination(text: &str) -> Destination {
    match DiscoveryTarget::parse(text).unwrap() {
        DiscoveryTarget::Ssh(destination) => destination,
        DiscoveryTarget::Api(_) => unreachable!("{text} is no URL"),
    }
}

/// An empty host whose address ends in `number`.
fn host(number: u8) -> HostFacts {
    HostFacts {
        destination: destination(&format!("root@10.0.0.{number}")),
        who: Surroundings {
            is_root: true,
            name: format!("mq{number}"),
            ..Surroundings::default()
        },
        balancer: None,
        vrrp: None,
        brokers: Vec::new(),
        gaps: Vec::new(),
    }
}

fn broker(own: &str) -> BrokerFacts {
    let addresses = (1..=3).map(|it| (format!("mq{it}"), format!("10.0.0.{it}").parse().unwrap()));
    BrokerFacts {
        node: node(own),
        pid: 1,
        name: "our_cluster".to_owned(),
        version: "4.3.6".to_owned(),
        members: (1..=3).map(|it| node(&format!("rabbit@mq{it}"))).collect(),
        api: Some((false, 15672)),
        plain_api: Some(15672),
        amqp: vec![5672],
        prefix: String::new(),
        is_khepri: true,
        vhosts: vec!["/".to_owned()],
        users: None,
        addresses: addresses.collect(),
    }
}

fn member(number: u8) -> HostFacts {
    HostFacts {
        brokers: vec![broker(&format!("rabbit@mq{number}"))],
        ..host(number)
    }
}

/// A host that runs HAProxy with this configuration.
fn in_front(number: u8, text: &str) -> HostFacts {
    let mut front = host(number);
    let unit = ("haproxy".to_owned(), true);
    front.who.units.insert("haproxy".to_owned(), unit);
    front.balancer = Some(balancer::read(text));
    front
}

const PROXY: &str = "global\n stats socket /run/h.sock\n\
                     listen ui\n bind :15672\n server a 10.0.0.1:15672\n server b 10.0.0.2:15672\n server c 10.0.0.3:15672\n\
                     listen web\n bind :80\n server a 10.0.0.9:80\n\
                     listen mq\n bind :5671\n server a 10.0.0.1:5672\n server b mq2:5672\n server c mq3.example.org:5672\n";

fn joined(hosts: &[HostFacts], away: &Away) -> Discovered {
    join(hosts, &broker("rabbit@mq1"), away, Vec::new())
}

#[test]
fn dedicated_load_balancer_host_joins_the_cluster() {
    let instance = VrrpInstance {
        addresses: vec!["10.0.0.200".parse().unwrap()],
        ..VrrpInstance::default()
    };
    let mut front = in_front(8, PROXY);
    front.vrrp = Some(VrrpConfig {
        instances: vec![instance],
        ..VrrpConfig::default()
    });
    let found = joined(&[member(1), member(2), member(3), front], &Away::new());
    assert_eq!(found.gaps, Vec::<String>::new());
    let names: Vec<&str> = found.hosts.iter().map(|it| it.name.as_str()).collect();
    assert_eq!(names, ["mq1", "mq2", "mq3", "mq8"]);
    let last = &found.hosts[3];
    let balancer = last.balancer.as_ref().unwrap();
    assert_eq!(
        balancer.backend.as_deref(),
        Some("mq"),
        "the one that leads to the members"
    );
    assert_eq!(
        (last.node.as_ref(), last.keepalived, last.address.as_str()),
        (None, true, "10.0.0.8")
    );
    assert_eq!((found.amqp_port, found.vips.len()), (Some(5671), 1));
}

#[test]
fn backend_is_unset_when_several_proxies_carry_amqp() {
    let text = format!("{PROXY}listen tls\n bind :5670 ssl\n server a 10.0.0.1:5672\n");
    let found = joined(
        &[member(1), member(2), member(3), in_front(8, &text)],
        &Away::new(),
    );
    assert_eq!(found.hosts[3].balancer.as_ref().unwrap().backend, None);
}

#[test]
fn ignores_a_stats_page_bound_to_the_vip() {
    let text = format!("{PROXY}listen stats\n bind 10.0.0.200:8100\n mode http\n stats uri /s\n");
    let page = |vip: &str| {
        let instance = VrrpInstance {
            addresses: vec![vip.parse().unwrap()],
            ..VrrpInstance::default()
        };
        let mut front = in_front(8, &text);
        front.vrrp = Some(VrrpConfig {
            instances: vec![instance],
            ..VrrpConfig::default()
        });
        let found = joined(&[member(1), member(2), member(3), front], &Away::new());
        found.hosts[3].balancer.clone().unwrap().stats
    };
    assert_eq!(
        page("10.0.0.200"),
        None,
        "the socket belongs to the host itself"
    );
    assert_eq!(
        page("10.0.0.201").as_deref(),
        Some("http://10.0.0.200:8100/s")
    );
}

#[test]
fn an_unreachable_member_is_still_in_the_entry() {
    let why = ("root@10.0.0.3".to_owned(), "timed out".to_owned());
    let away: Away = BTreeMap::from([(node("rabbit@mq3"), why.clone())]);
    let found = joined(&[member(1), member(2)], &away);
    let last = &found.hosts[2];
    assert_eq!((last.address.as_str(), &last.ssh), ("10.0.0.3", &None));
    assert_eq!(last.unreached, Some(why));
    assert_eq!(
        found.gaps.len(),
        2,
        "no load balancer, no VIP: {:?}",
        found.gaps
    );
}

#[test]
fn records_differing_ports_and_logins_that_need_sudo() {
    let mut odd = member(2);
    odd.brokers[0].api = Some((false, 15673));
    (odd.who.is_root, odd.who.may_sudo) = (false, true);
    let found = joined(&[member(1), odd, member(3)], &Away::new());
    let ports: Vec<Option<u16>> = found.hosts.iter().map(|it| it.port).collect();
    assert_eq!(
        (found.port, ports),
        (Some(15672), vec![None, Some(15673), None])
    );
    let sudo: Vec<bool> = found.hosts.iter().map(|it| it.sudo).collect();
    assert_eq!(sudo, [false, true, false]);
}

#[test]
fn hosts_of_other_clusters_are_left_out_with_a_reason() {
    let mut other = host(7);
    other.brokers.push(BrokerFacts {
        name: "theirs".to_owned(),
        ..broker("rabbit@mq7")
    });
    let plain = in_front(9, "listen web\n bind :80\n server a 10.0.0.99:80\n");
    let found = joined(
        &[member(1), member(2), member(3), other, plain],
        &Away::new(),
    );
    assert_eq!(found.hosts.len(), 3);
    let has_gap = |words: &str| found.gaps.iter().any(|gap| gap.contains(words));
    for words in [
        "rabbit@mq7 belongs to another cluster, theirs",
        "mq9: none of its HAProxy proxies has the members as servers",
        "mq9: left out, because it has neither a broker of this cluster nor a load balancer",
    ] {
        assert!(has_gap(words), "{words} in {:?}", found.gaps);
    }
}

#[test]
fn second_broker_on_a_machine_is_reported_as_a_gap() {
    let mut two = broker("rabbit@mq1");
    two.members.push(node("second@mq1"));
    let hosts = [member(1), member(2), member(3)];
    let found = join(&hosts, &two, &Away::new(), Vec::new());
    assert_eq!(found.hosts.len(), 3);
    assert!(found.gaps[0].starts_with("second@mq1 is another broker on the machine mq1"));
}

#[test]
fn second_broker_with_its_own_unit_and_port_gets_an_entry() {
    let mut two = broker("rabbit@mq1");
    two.members.push(node("second@mq1"));
    let mut both = in_front(1, PROXY);
    let second = BrokerFacts {
        pid: 2,
        api: Some((false, 15673)),
        ..broker("second@mq1")
    };
    both.brokers = vec![two.clone(), second];
    both.who.brokers = [(1, "rabbitmq-server"), (2, "mq2")]
        .map(|(pid, unit)| (pid, Some(unit.to_owned())))
        .into();
    let found = join(
        &[both, member(2), member(3)],
        &two,
        &Away::new(),
        Vec::new(),
    );
    let last = &found.hosts[3];
    assert_eq!((last.name.as_str(), last.port), ("mq1-second", Some(15673)));
    assert_eq!(last.services, [("broker", "mq2".to_owned())]);
    assert!(last.balancer.is_none() && found.hosts[0].balancer.is_some());
    assert_eq!(last.address, found.hosts[0].address);
}

#[test]
fn a_node_is_on_the_host_where_it_answers_whatever_that_is_called() {
    let mut renamed = member(1);
    (renamed.who.name, renamed.who.inside) = ("vm7".to_owned(), Some("mq1".to_owned()));
    let mut stopped = host(2);
    stopped.who.name = "vm8".to_owned();
    stopped.who.aliases.insert("mq2".to_owned());
    let mut asked = broker("rabbit@mq1");
    let inner = "172.17.0.2".parse().unwrap();
    asked.addresses.insert("mq1".to_owned(), inner);
    let hosts = [renamed, stopped, member(3)];
    let found = join(&hosts, &asked, &Away::new(), Vec::new());
    let seen = found.hosts.iter();
    let seen: Vec<_> = seen
        .map(|it| format!("{} {}", it.name, it.address))
        .collect();
    assert_eq!(seen, ["vm7 10.0.0.1", "vm8 10.0.0.2", "mq3 10.0.0.3"]);
    assert!(found.hosts.iter().all(|it| it.ssh.is_some()));
}

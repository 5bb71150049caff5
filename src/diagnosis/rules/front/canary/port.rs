//! D19 without a canary: the VIP is in place and its HAProxy serves, but its port accepts no connection from here.

use crate::causes::cause::Cause;
use crate::facts::VipFact;
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::rules::Rule;
use crate::rules::symptoms::ports;
use rmqtop_model::haproxy::server_mapping;
use rmqtop_model::text::words::and;
use rmqtop_model::{Model, Moment, Reach, SourceKind, Subject, VipVerdict, VipView, Without};
use std::time::Duration;

/// Neighbours learn of a new holder, and the port is tried again, within this time.
const SETTLING: Duration = Duration::from_secs(15);

pub(super) fn closed(model: &Model, vip: &VipView, now: Moment) -> Option<Finding> {
    let (address, holder) = (vip.address, vip.holders.first()?);
    let is_placed = matches!(vip.verdict, VipVerdict::Ok | VipVerdict::NoStandby);
    if model.vip_is_open(now)? || !is_placed || model.drops_vip(holder, address, now).is_some() {
        return None;
    }
    // The last attempt may have gone to another holder.
    let changed_at = model.holders.get(&address).and_then(|(_, at)| *at);
    if changed_at.is_some_and(|at| now.since(at) < SETTLING) {
        return None;
    }
    let canary = model.inventory.canary_of(address);
    let has_canary =
        canary.is_some_and(|target| model.source(SourceKind::Canary, &target).is_some());
    let doors = model.reach(&Without::default(), now);
    if has_canary || !doors.iter().all(|door| matches!(door, Reach::Open(_))) {
        return None;
    }
    let port = model.inventory.amqp_port?;
    let backends =
        model.broker_backends(model.inventory.host(holder)?, model.balancer(holder, now)?);
    let servers = backends.into_iter().flat_map(|backend| &backend.servers);
    let broker_port = servers.clone().find_map(server_mapping::port_of);
    let sessions: u64 = servers.filter_map(|server| server.sessions).sum();
    let flow = model.current_flow(now);
    let had_clients = flow.is_some_and(|flow| flow.totals.published.increase(usize::MAX - 1) > 0);
    // This machine may be meant to stay out, unless it has got in before.
    let silence = ports::cut_off_at_balancers(model, broker_port, now);
    let severity = match (sessions, had_clients) {
        _ if silence.is_some() => Severity::Critical,
        (0, true) => Severity::Critical,
        (0, false) => Severity::Warning,
        _ if model.changes.was_vip_open() => Severity::Warning,
        _ => Severity::Info,
    };
    let hosts = and(model.inventory.vrrp_hosts().map(|host| &host.name));
    let cause = Cause::unexplained(VipFact::HaproxyUp);
    let title = VipFact::VipPortClosed { address, port };
    let finding = Finding::new(Rule::D19, severity, Subject::Vip(address), title)
        .evidence([VipFact::HolderSessions {
            holder: holder.clone(),
            sessions,
        }])
        .causes([cause.then(format!(
            "look for port {port} in the firewall on {hosts} (`nft list ruleset`, `iptables -S`), \
             and compare the `bind` lines of haproxy.cfg with `ss -ltn`"
        ))]);
    Some(match silence {
        Some(seconds) => finding.began(now.earlier(Duration::from_secs(seconds))),
        None => finding,
    })
}

//! Outages that every component reports as healthy: H7 (HAProxy and the brokers disagree about the PROXY
//! protocol), V4 (the holder of a VIP drops its packets) and D25 (the handshake fails on every path).

use super::canary;
use crate::facts::{HaproxyFact, VipFact};
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::remedies::next;
use crate::rules::{Rule, define_check};
use rmqtop_model::text::words::and;
use rmqtop_model::{
    Front, HostName, IntoTree, Model, Moment, Reach, SourceKind, Subject, VipView, Without,
};
use rmqtop_runbooks::advice;
use std::collections::BTreeSet;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Haproxy, SourceKind::Canary],
    H7 [] {
        title: "HAProxy and the brokers disagree about the PROXY protocol",
        impact: "The brokers close every connection that comes through these servers",
        more: "Health checks still pass.",
        needs: "SSH to the load balancers and the brokers.",
        next: "Use both `send-proxy` in haproxy.cfg and `proxy_protocol = true` in rabbitmq.conf, or \
            neither. `rmqtop lint` shows the lines.",
        origin: "RabbitMQ documentation, Networking: proxy protocol.",
    }
    D25 [Path] {
        title: "no client can connect, on any path",
        impact: "Existing connections may keep working, but new ones fail",
        needs: "The canary (`[clusters.NAME.canary]`).",
        next: "The brokers' logs say why they close these connections. Compare their listeners, TLS and \
            `proxy_protocol` with what clients send.",
        origin: "The canary compares the paths.",
    }
    V4 [] {
        title: "the VIP holder drops packets sent to the VIP",
        impact: "The VIP is in place and HAProxy listens, but connections to the VIP time out",
        needs: "SSH to the hosts with keepalived.",
        next: "Remove `vrrp_strict` or `no_accept` from keepalived.conf on every host, and restart \
            keepalived: a reload leaves its firewall rule behind.",
        origin: "keepalived.conf(5): accept, vrrp_strict; RFC 5798, 6.1: Accept_Mode.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let vips = model.vips(now);
    mismatch(model, now)
        .into_iter()
        .chain(vips.iter().filter_map(|vip| dropped(model, vip, now)))
        .chain(everywhere(model, now))
        .collect()
}

/// V4.
fn dropped(model: &Model, vip: &VipView, now: Moment) -> Option<Finding> {
    let (address, holder) = (vip.address, vip.holders.first()?);
    let keyword = model.drops_vip(holder, address, now)?;
    let title = VipFact::PacketsDropped {
        holder: holder.clone(),
        address,
    };
    let cause = VipFact::DropsVipPackets { keyword };
    let step = advice!(
        "remove `{keyword}` from keepalived.conf on {}; then {}, and the same on each standby",
        and(model.inventory.vrrp_hosts().map(|it| &it.name)),
        next::order(
            model,
            model.inventory.host(holder)?,
            Front::Keepalived,
            "restart"
        )
    );
    let finding = Finding::new(Rule::V4, Severity::Critical, Subject::Vip(address), title)
        .evidence([VipFact::NoTraffic {
            host: holder.clone(),
        }]);
    Some(finding.causes([cause]).step(step))
}

fn mismatch(model: &Model, now: Moment) -> Option<Finding> {
    let all = model.header_mismatches(now);
    let &(.., mismatch) = all.first()?;
    let hosts: BTreeSet<&HostName> = all.iter().map(|(on, ..)| *on).into_set();
    let is_reserve = hosts
        .iter()
        .all(|host| model.carries_clients(host, now) == Some(false));
    let (severity, title) = if is_reserve {
        let hosts = hosts.into_iter().cloned().collect();
        let title = HaproxyFact::HeaderStopsFailover { hosts, mismatch };
        (Severity::Warning, title)
    } else if model
        .reach(&Without::default(), now)
        .iter()
        .all(|it| matches!(it, Reach::Shut(_)))
    {
        (Severity::Critical, HaproxyFact::HeaderStopsAll { mismatch })
    } else {
        (
            Severity::Critical,
            HaproxyFact::HeaderStopsSome { mismatch },
        )
    };
    let servers = all
        .iter()
        .map(|&(on, server, _)| (server.name.clone(), on.clone()))
        .collect();
    let finding = Finding::new(Rule::H7, severity, model.subject(), title)
        .evidence([HaproxyFact::MismatchedServers { servers }]);
    Some(finding.causes([HaproxyFact::ProxyHeaderMismatch { mismatch }]))
}

fn everywhere(model: &Model, now: Moment) -> Option<Finding> {
    let title = VipFact::AllPathsFail;
    let finding = Finding::new(Rule::D25, Severity::Critical, Subject::Clients, title)
        .evidence(canary::outage(model, now)?);
    let root = match model.members().as_slice() {
        [only] => Root::member(only),
        _ => Root::majority(model),
    };
    Some(finding.follows(root))
}

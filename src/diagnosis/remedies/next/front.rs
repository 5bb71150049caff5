//! Owns the manual steps for load balancers and VIPs, where their checks know no runbook.

use super::{borrowed, is_of_member, on_cluster};
use crate::causes::cause::{Evidence, NextStep};
use crate::findings::finding::Finding;
use crate::remedies::remedy::Remedy;
use crate::rules::Rule;
use rmqtop_model::text::words::and;
use rmqtop_model::{
    BalancerState, Daemon, Entrance, Front, HeaderMismatch, HostEntry, IntoTree, Model, Moment,
    Rmqtop, Subject,
};
use rmqtop_runbooks::{Runbook, advice};
use std::collections::BTreeSet;

/// A backend without servers hides their findings. If it knows no cause, it takes that of the first.
pub(super) fn explain_empty_backends(findings: &mut [Finding]) {
    let causes = findings.iter().map(|finding| {
        let is_open = finding.rule == Rule::D4 && finding.causes.is_empty();
        let server =
            is_open.then(|| servers(finding, findings).find(|it| it.rule == Rule::D1))??;
        server.causes.first().filter(|it| it.why.is_some()).cloned()
    });
    let causes: Vec<_> = causes.collect();
    for (finding, cause) in findings.iter_mut().zip(causes) {
        if let Some(cause) = cause {
            finding
                .evidence
                .retain(|line| !matches!(line, Evidence::NoCause(_)));
            finding.causes.push(cause);
        }
    }
}

/// The consequences of an empty backend.
fn servers<'f>(
    backend: &Finding,
    all: &'f [Finding],
) -> impl Iterator<Item = &'f Finding> + use<'f> {
    let root = Some(backend.as_root());
    all.iter().filter(move |it| it.consequence_of == root)
}

/// The step for a finding about a load balancer, a server or a VIP; `None` for others.
pub(super) fn step(
    model: &Model,
    finding: &Finding,
    all: &[Finding],
    now: Moment,
) -> Option<NextStep> {
    let host = model.host_behind(&finding.subject);
    let host = host.and_then(|name| model.inventory.host(name));
    Some(match (finding.rule, host) {
        (Rule::D6, _) => borrowed(model, all, |rule| rule == Rule::H1)
            .or_else(|| no_holder(model, &finding.subject, now))?,
        (Rule::D18, _) => several_holders(model, &finding.subject, now)?,
        (Rule::V3, _) => NextStep::Manual(advice!(
            "on {}, `ip address` shows who holds it; start keepalived and HAProxy where they are \
             stopped",
            and(model.inventory.vrrp_hosts().map(|it| &it.name))
        )),
        (Rule::H7, _) => proxy_header(model, now)?,
        (Rule::D1, _) => NextStep::Manual(advice!(
            "let the load balancers reach {}: open its port in the firewall, or correct its \
             `server` line in haproxy.cfg and reload HAProxy; then {}",
            finding.subject.name(),
            model.aim.quoted(Rmqtop::Check)
        )),
        (Rule::D19, _) => format!(
            "on the holder of the VIP, compare the `bind` lines of haproxy.cfg with `ss \
             -ltn`, and open the client port in its firewall; then {}",
            model.aim.quoted(Rmqtop::Check)
        )
        .into(),
        (Rule::D4, Some(host)) => no_server(model, host, finding, all),
        (Rule::H1, Some(host)) => balancer_down(model, host, now),
        (Rule::H3, Some(host)) => balancer_shut(model, host, now),
        (Rule::D20, Some(host)) => NextStep::Manual(advice!(
            "on {}, correct `bind` or `maxconn` in haproxy.cfg, or open the client port in the \
             firewall; then {}",
            host.name,
            order(model, host, Front::Haproxy, "reload")
        )),
        _ => return None,
    })
}

/// The command that gives a program an order: rmqtop's, or the host's own.
pub(crate) fn order(model: &Model, host: &HostEntry, program: Front, verb: &str) -> NextStep {
    if model.takes_commands(host) {
        return NextStep::Run(service_runbook(host, program, verb), model.aim.clone());
    }
    NextStep::Manual(by_hand(host, program, verb).into())
}

/// The runbook that gives a program an order.
pub(crate) fn service_runbook(host: &HostEntry, program: Front, verb: &str) -> Remedy {
    let words = [host.name.as_str(), program.into(), verb];
    let remedy = Remedy::from(Runbook::Service.command().words(words));
    remedy.or_by_hand(by_hand(host, program, verb))
}

fn by_hand(host: &HostEntry, program: Front, verb: &str) -> String {
    let name = &host.name;
    let service = host.services.of(program);
    // Container engines have no `reload`.
    let is_lacking = verb == "reload" && host.services.is_container(service);
    let verb = if is_lacking { "restart" } else { verb };
    format!("{} on {name}", host.services.ordering(service, verb))
}

fn no_holder(model: &Model, vip: &Subject, now: Moment) -> Option<NextStep> {
    let Subject::Vip(address) = *vip else {
        return None;
    };
    let hosts = || model.inventory.vrrp_hosts();
    let names = and(hosts().map(|it| &it.name));
    if hosts().all(|host| model.has_no_instance(&host.name, address, now)) {
        let edit = format!("add it to `virtual_ipaddress` in keepalived.conf on {names}");
        return Some(NextStep::Manual(
            match on_cluster(model, Runbook::VipDeploy) {
                deploy @ NextStep::Run(..) => advice!("{}, or {edit}", deploy),
                NextStep::Manual(_) | NextStep::Wait(_) => {
                    advice!("{edit}, and restart keepalived")
                }
            },
        ));
    }
    let has_lost_it = |host: &&HostEntry| {
        let logged = model.logged(&host.name, address, now);
        let report = model.keepalived(&host.name, now);
        logged.is_some_and(|it| it.state == Some("MASTER"))
            && report.is_some_and(|it| !it.daemon.is_down())
    };
    if let Some(host) = hosts().find(has_lost_it) {
        return Some(order(model, host, Front::Keepalived, "restart"));
    }
    let is_stopped = |host: &&HostEntry| {
        let report = model.keepalived(&host.name, now);
        report.is_some_and(|it| it.daemon == Daemon::Inactive)
    };
    if let Some(host) = hosts().find(is_stopped) {
        return Some(order(model, host, Front::Keepalived, "start"));
    }
    Some(NextStep::Manual(advice!(
        "on {names}, fix what keepalived.conf tracks: run its check script by hand, and make sure \
         that its interface is up; keepalived then takes the VIP by itself"
    )))
}

fn several_holders(model: &Model, vip: &Subject, now: Moment) -> Option<NextStep> {
    let vips = model.vips(now);
    let vip = vips.iter().find(|it| Subject::Vip(it.address) == *vip)?;
    let address = vip.address;
    let is_stray = |host: &&_| {
        let report = model.keepalived(host, now);
        report.is_some_and(|it| it.daemon.is_down()) || model.has_no_instance(host, address, now)
    };
    Some(match vip.holders.iter().find(is_stray) {
        Some(host) => NextStep::Manual(advice!(
            "remove {address} on {host} with `ip addr del`; then {}",
            model.aim.quoted(Rmqtop::Check)
        )),
        None => NextStep::Manual(advice!(
            "on {}, allow IP protocol 112 in the firewalls, and make the instances agree in \
             keepalived.conf ({} compares them); one host then gives the VIP up",
            and(&vip.holders),
            model.aim.quoted(Rmqtop::Lint)
        )),
    })
}

fn proxy_header(model: &Model, now: Moment) -> Option<NextStep> {
    let all = model.header_mismatches(now);
    let (first, _, mismatch) = all.first()?;
    let hosts: BTreeSet<_> = all.iter().map(|(on, ..)| *on).into_set();
    let edit = match mismatch {
        HeaderMismatch::Missing => "add `send-proxy` to",
        HeaderMismatch::Unexpected => "remove `send-proxy` from",
    };
    let reload = order(
        model,
        model.inventory.host(first)?,
        Front::Haproxy,
        "reload",
    );
    let others = if hosts.len() > 1 {
        ", and the same for each other host"
    } else {
        ""
    };
    Some(NextStep::Manual(advice!(
        "{edit} the `server` lines of haproxy.cfg on {}; then {}{others}",
        and(hosts),
        reload
    )))
}

fn no_server(model: &Model, host: &HostEntry, finding: &Finding, all: &[Finding]) -> NextStep {
    let mut lines = servers(finding, all).flat_map(|it| &it.evidence);
    let undo = lines.find_map(|line| match line {
        Evidence::Undo(step) => Some(step.clone()),
        Evidence::Fact(_) | Evidence::NoCause(_) => None,
    });
    let of_check = || servers(finding, all).find_map(Finding::next_step).cloned();
    undo.or_else(of_check)
        .or_else(|| borrowed(model, all, is_of_member))
        .unwrap_or_else(|| {
            NextStep::Manual(advice!(
                "let {} reach the brokers: open their AMQP port in the firewalls, or correct the \
                 `server` lines of haproxy.cfg; then {}",
                host.name,
                order(model, host, Front::Haproxy, "reload")
            ))
        })
}

fn balancer_down(model: &Model, host: &HostEntry, now: Moment) -> NextStep {
    let name = &host.name;
    if model.balancer_state(host, now) == BalancerState::Unreachable {
        return NextStep::Manual(advice!(
            "power {name} on, or restore its network; then {}",
            model.aim.quoted(Rmqtop::Check)
        ));
    }
    NextStep::Manual(advice!(
        "{} on {name} shows its state; unless it is accepting clients by then, {}",
        host.services.status_of(&host.services.haproxy),
        order(model, host, Front::Haproxy, "restart")
    ))
}

fn balancer_shut(model: &Model, host: &HostEntry, now: Moment) -> NextStep {
    let reload = order(model, host, Front::Haproxy, "reload");
    let report = model.balancer(&host.name, now);
    let mut frontends = report.into_iter().flat_map(|it| &it.frontends);
    if frontends.any(|it| it.entrance() == Entrance::Closed) {
        return reload;
    }
    NextStep::Manual(advice!(
        "if an application leaks connections ({} shows it), stop it; otherwise see that \
         `maxconn` in haproxy.cfg on {} is high enough, then {}",
        model.aim.quoted(Rmqtop::Connections),
        host.name,
        reload
    ))
}

//! Owns the faults of a load balancer itself: H1 (it is down), H2 (it has no backend for the
//! brokers), H3 (it is closed or full), D4 (it has no usable server).

mod cause;
pub(crate) mod door;

use super::{server, vip};
use crate::causes::cause::{Cause, Evidence, NextStep, WithStep};
use crate::facts::haproxy::Rejection;
use crate::facts::{Fact, HaproxyFact, MemberFact};
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::remedies::next::service_runbook;
use crate::remedies::remedy::Remedy;
use crate::rules::broker::member::frozen;
use crate::rules::{Rule, define_check};
use rmqtop_model::{
    Access, Backend, BalancerReport, BalancerState, FailureKind, Front, HostEntry, HostName, Left,
    Model, Moment, Shown, SourceKind, Subject, UnitState, VipView,
};
use rmqtop_runbooks::{Runbook, advice};

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Haproxy, SourceKind::Services],
    D4 [ShowsReach] {
        title: "a load balancer has no server left",
        impact: "This load balancer turns clients away: it has no server to send them to",
        more: "If it holds the VIP, nobody can connect.",
        needs: "The statistics of HAProxy, over HTTP or its runtime socket.",
        next: "If the brokers run, connect from the host of the load balancer to their AMQP ports: a \
            firewall, a wrong address or a broken check keeps HAProxy from reaching them.",
        origin: "HAProxy management guide, 9.1: status, act and bck of a backend.",
    }
    H1 [ShowsReach, General] {
        title: "a load balancer is down",
        impact: "Clients of this load balancer lost their connections",
        more: "If it does not hold the VIP, only the standby is lost.",
        needs: "The statistics of HAProxy or, if they do not answer, SSH to its host.",
        next: "Start it: the finding gives the command, and says what to repair first.",
        check: "If it hangs: whether `top` shows haproxy stopped (T) or busy. If keepalived stopped with it: whether \
            keepalived's check script stops keepalived; then start HAProxy first.",
        origin: "HAProxy management guide, 9: statistics; systemctl(1).",
    }
    H2 [ShowsReach] {
        title: "a load balancer has no backend for the brokers",
        impact: "rmqtop does not know which servers of this load balancer are brokers, so it reports no \
            faults for them",
        needs: "The statistics of HAProxy.",
        next: "Name the backend in your configuration (`backend`), or make its servers match the addresses \
            of the nodes.",
        origin: "HAProxy management guide, 9.1: pxname.",
    }
    H3 [ShowsReach] {
        title: "a load balancer's frontend is stopped, full, in HTTP mode, or leads to the wrong port",
        impact: "Clients cannot connect through it, or wait until others leave",
        needs: "The statistics of HAProxy.",
        next: "Enable the frontend, correct its mode or port, or raise the maxconn. Leaked connections count too: look for \
            applications that open too many.",
        origin: "HAProxy management guide, 9.1: status, scur and slim; 9.3: show info.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (host, _) in model.inventory.balancers() {
        let Some(report) = model.balancer(&host.name, now) else {
            findings.extend(gone(model, host, now));
            continue;
        };
        let backends = model.broker_backends(host, report);
        if backends.is_empty() {
            findings.extend(no_backend(host, report));
        }
        for backend in backends {
            findings.extend(empty(model, host, report, backend, now));
            findings.extend(door::shut(model, host, report, backend, now));
        }
    }
    findings
}

/// Whether H1 already explains why the statistics of `host` cannot be read.
pub(crate) fn tells(model: &Model, host: &HostName, now: Moment) -> bool {
    let entry = model.inventory.host(host);
    let entry = entry.filter(|host| host.balancer.is_some());
    entry.is_some_and(|host| gone(model, host, now).is_some())
}

/// How a load balancer is out: it is down or hangs, nothing listens on its port, or its host does not answer.
fn outage(
    model: &Model,
    entry: &HostEntry,
    unit: Option<&UnitState>,
    now: Moment,
) -> Option<HaproxyFact> {
    let host = entry.name.clone();
    let failure = model.page_failure(&host, now);
    let is_refused = failure.is_some_and(|failure| failure.kind == FailureKind::Refused);
    let is_vip_open = failure.is_some_and(|failure| failure.vips_open == Some(true));
    let is_up = unit.is_some_and(UnitState::is_up);
    let has_ended = matches!(
        unit,
        Some(UnitState::Inactive | UnitState::Failed | UnitState::Deactivating)
    );
    Some(match model.balancer_state(entry, now) {
        // If the host has a member, the member's finding reports it.
        BalancerState::Unreachable if entry.node.is_some() => return None,
        BalancerState::Unreachable => HaproxyFact::BalancerHostSilent { host },
        BalancerState::Down if unit == Some(&UnitState::Activating) => {
            HaproxyFact::HaproxyStarting { host }
        }
        BalancerState::Down if is_up => HaproxyFact::HaproxyRefuses { host },
        BalancerState::Down if has_ended => HaproxyFact::HaproxyStopped { host },
        BalancerState::Down => HaproxyFact::HaproxyDown { host },
        // It may listen only on the VIP; S1 reports that its page refuses connections.
        BalancerState::Unknown if is_vip_open && model.holds_a_vip(&host, now) => return None,
        BalancerState::Unknown if is_refused && !is_up => HaproxyFact::StatsRefused { host },
        BalancerState::Unknown if model.balancer_hangs(&host, now) => {
            HaproxyFact::HaproxyHung { host }
        }
        BalancerState::Up | BalancerState::Unknown => return None,
    })
}

/// H1.
fn gone(model: &Model, host: &HostEntry, now: Moment) -> Option<Finding> {
    let name = &host.name;
    let unit = model
        .service(name, now)
        .and_then(|services| services.haproxy.as_ref());
    let fact = Box::new(Fact::from(outage(model, host, unit, now)?));
    let failure = model.page_failure(name, now);
    let vips_open = failure.and_then(|failure| failure.vips_open);
    let holds = model.holds_a_vip(name, now);
    let others = model.inventory.balancers();
    let none_else = !others
        .filter(|(other, _)| other.name != *name)
        .any(|(other, _)| model.balancer_state(other, now) == BalancerState::Up);
    // If it is unknown which load balancer the clients use, it may be this one.
    let has_vip = !model.inventory.vips.is_empty();
    let may_carry =
        has_vip && vips_open != Some(true) && model.carries_clients(name, now) != Some(false);
    let severity = if holds || none_else || may_carry {
        Severity::Critical
    } else {
        Severity::Warning
    };
    let title: Fact = match (holds, none_else) {
        (true, _) => HaproxyFact::DownWithVip { fact }.into(),
        (false, true) => HaproxyFact::DownWithoutRelief { fact }.into(),
        (false, false) if vips_open == Some(false) => HaproxyFact::DownWithVipShut { fact }.into(),
        (false, false) => *fact,
    };
    let state = unit.cloned().map(|unit| {
        let keeper = host.services.keeper_of(&host.services.haproxy);
        HaproxyFact::HaproxyUnit { keeper, unit }
    });
    let failure = failure.cloned();
    let finding = Finding::new(Rule::H1, severity, Subject::Balancer(name.clone()), title)
        .evidence(state)
        .evidence(failure.map(|failure| HaproxyFact::StatsFailure { failure }));
    Some(explained(model, host, finding, unit, now).causes(vip::chain(model, host, now)))
}

/// Adds the cause to H1, or what to check next.
fn explained(
    model: &Model,
    host: &HostEntry,
    finding: Finding,
    unit: Option<&UnitState>,
    now: Moment,
) -> Finding {
    if let Some(root) = frozen::root(model, host, now) {
        return finding.follows(root);
    }
    let (name, service) = (&host.name, &host.services.haproxy);
    let startup = model.start_of(host, Front::Haproxy.program(), now);
    match unit {
        Some(UnitState::Failed) => {
            let log = host.services.log_of(service);
            let finding = finding
                .causes([MemberFact::ServiceFailed { exit: None }])
                .step(format!("{log} on {name} says why"));
            finding.offers_start(model, host, Front::Haproxy, now)
        }
        Some(UnitState::Inactive) => {
            // Container engines do not distinguish a crash from a stop.
            let finding = if host.services.is_container(service) {
                let log = host.services.log_of(service);
                finding
                    .causes([MemberFact::ContainerExited.then(format!("{log} on {name} says why"))])
            } else {
                finding.causes([MemberFact::Stopped { noun: "service" }])
            };
            finding.offers_start(model, host, Front::Haproxy, now)
        }
        // With a long `RestartSec`, systemd never gives up.
        Some(UnitState::Activating) if startup.diagnosis().is_some() => {
            finding.offers_start(model, host, Front::Haproxy, now)
        }
        _ if model.balancer_hangs(name, now) => {
            let finding = finding.causes([Cause::unexplained(HaproxyFact::HaproxyMute)]);
            if unit.is_some_and(UnitState::is_missing) {
                return finding.step(format!("restart it by hand on {name}"));
            }
            if host.access == Access::None {
                let restart = host.services.ordering(service, "restart");
                // Only its runtime socket still answers then.
                return finding
                    .evidence([HaproxyFact::HungOrFull])
                    .step(format!("{restart} on {name}"));
            }
            finding.answered_by(service_runbook(host, Front::Haproxy, "restart"))
        }
        Some(unit) if unit.is_up() => {
            finding.evidence([Evidence::NoCause(NextStep::Manual(advice!(
                "check whether HAProxy on {name} is stopping, or listens \
             elsewhere"
            )))])
        }
        _ => finding,
    }
}

/// H2: no backend for the brokers; critical if the existing backends have no server left. A page
/// without any backend may be configured that way (`stats scope`).
fn no_backend(host: &HostEntry, report: &BalancerReport) -> Option<Finding> {
    let name = &host.name;
    let declared = host
        .balancer
        .as_ref()
        .and_then(|entry| entry.backend.as_deref());
    // The backend may be on a line that could not be parsed.
    if report.may_lack_servers(declared.unwrap_or_default()) {
        return None;
    }
    let others = report.backends.iter().filter(|backend| !backend.is_http());
    let left: Vec<Left> = others.clone().map(|each| report.left(each)).collect();
    let severity = if left.is_empty() || left.contains(&Left::Some) {
        Severity::Warning
    } else {
        Severity::Critical
    };
    let title = HaproxyFact::BackendMissing {
        host: name.clone(),
        declared: declared.map(str::to_owned),
    };
    let known = if report.backends.is_empty() {
        HaproxyFact::NoBackends
    } else {
        let all = report.backends.iter();
        let names = all.map(|backend| backend.name.clone()).collect();
        HaproxyFact::Backends { names }
    };
    let finding =
        Finding::new(Rule::H2, severity, Subject::Balancer(name.clone()), title).evidence([known]);
    let names: Vec<Shown> = others.map(|backend| backend.name.clone()).collect();
    if report.backends.is_empty() && host.access != Access::None {
        return Some(finding.answered_by(Remedy::for_subject(Runbook::LbDeploy)));
    }
    Some(match (declared, names.as_slice()) {
        (Some(_), [_, ..]) => finding.causes([HaproxyFact::UnknownBackend {
            backends: names.clone(),
        }]),
        (Some(_), []) => finding.evidence([Evidence::NoCause(NextStep::Manual(advice!(
            "check whether haproxy.cfg on {name} has it, enabled, and \
             whether the statistics page hides it (`stats scope`)"
        )))]),
        (None, _) => finding,
    })
}

/// The subject of D4: the backend if the brokers have several, otherwise the load balancer.
fn subject_of(
    model: &Model,
    host: &HostEntry,
    report: &BalancerReport,
    backend: &Backend,
) -> Subject {
    let balancer = host.name.clone();
    if model.broker_backends(host, report).len() > 1 {
        let name = backend.name.clone();
        Subject::Proxy { balancer, name }
    } else {
        Subject::Balancer(balancer)
    }
}

/// The D4 finding for this backend of `on`, if it has no server left.
pub(crate) fn emptied(
    model: &Model,
    on: &HostName,
    backend: &Backend,
    now: Moment,
) -> Option<Root> {
    let host = model.inventory.host(on)?;
    let report = model.balancer(on, now)?;
    (report.left(backend) == Left::None)
        .then(|| Root::new(Rule::D4, subject_of(model, host, report, backend)))
}

/// The finding that reports HAProxy on `host` as down, out of servers, or not accepting clients.
pub(crate) fn fault(model: &Model, host: &HostEntry, now: Moment) -> Option<Root> {
    let Some(report) = model.balancer(&host.name, now) else {
        return tells(model, &host.name, now).then(|| Root::balancer(&host.name));
    };
    let backends = model.broker_backends(host, report);
    let emptied = backends
        .iter()
        .find_map(|backend| emptied(model, &host.name, backend, now));
    emptied.or_else(|| {
        let mut shut = backends
            .iter()
            .flat_map(|backend| door::shut(model, host, report, backend, now));
        shut.next().map(|shut| shut.as_root())
    })
}

/// Offers to move the VIP to a standby whose HAProxy has servers in the same backend. The VIP does
/// not move by itself: it stays with a running HAProxy, even one without servers.
fn relieved(
    model: &Model,
    host: &HostEntry,
    backend: &Backend,
    finding: Finding,
    now: Moment,
) -> Finding {
    let vips = model.vips(now);
    let held = vips
        .iter()
        .filter(|vip| vip.is_held_on(&host.name, &model.inventory));
    let has_one = matches!(finding.subject, Subject::Balancer(_));
    let serves = |other: &&HostName| {
        let found = model.inventory.host(other).zip(model.balancer(other, now));
        found.is_some_and(|(entry, report)| {
            // Its only backend for the brokers may have another name.
            let all = model.broker_backends(entry, report);
            let only = all.first().copied().filter(|_| has_one && all.len() == 1);
            let same = report.backend(backend.name.raw()).or(only);
            same.is_some_and(|same| report.left(same) == Left::Some)
        })
    };
    let other = held.flat_map(|vip| &vip.standbys).find(serves);
    let is_open = finding.severity == Severity::Critical && host.access != Access::None;
    match other.filter(|_| is_open) {
        Some(other) => finding
            .evidence([HaproxyFact::StandbyHasServers {
                host: other.clone(),
            }])
            .answered_by(Runbook::VipMove.command().option("to", other)),
        None => Finding {
            runbook: server::way_in(model, &host.name, backend, now),
            ..finding
        },
    }
}

/// Whether every VIP is known to be elsewhere. Sessions prove nothing here, because a load balancer
/// without servers has none.
fn is_reserve(model: &Model, on: &HostName, now: Moment) -> bool {
    let vips = model.vips(now);
    let is_elsewhere =
        |vip: &VipView| !vip.holders.is_empty() && !vip.is_held_on(on, &model.inventory);
    !vips.is_empty() && vips.iter().all(is_elsewhere)
}

/// HAProxy's own verdict on its backend, unless that has a server left.
fn verdict(
    model: &Model,
    host: HostName,
    report: &BalancerReport,
    backend: &Backend,
    now: Moment,
) -> Option<(Severity, HaproxyFact)> {
    let left = report.left(backend);
    let has_none = backend.servers.is_empty() && !report.may_lack_servers(backend.name.raw());
    let (gravity, rejection) = if is_reserve(model, &host, now) {
        (Severity::Warning, Rejection::AfterFailover)
    } else {
        (Severity::Critical, Rejection::Now)
    };
    let backend = backend.name.clone();
    Some(match left {
        Left::Some => return None,
        Left::None if has_none => (
            gravity,
            HaproxyFact::BackendEmpty {
                host,
                backend,
                rejection,
            },
        ),
        Left::None => (
            gravity,
            HaproxyFact::NoServerLeft {
                host,
                backend,
                rejection,
            },
        ),
        Left::Unknown => (
            Severity::Unknown,
            HaproxyFact::ServersLeftUnknown { host, backend },
        ),
    })
}

/// D4.
fn empty(
    model: &Model,
    host: &HostEntry,
    report: &BalancerReport,
    backend: &Backend,
    now: Moment,
) -> Option<Finding> {
    let on = &host.name;
    let (severity, title) = verdict(model, on.clone(), report, backend, now)?;
    let has_figures = !backend.status.is_empty()
        || backend
            .active
            .or(backend.backup)
            .or(backend.weight)
            .is_some();
    let figures = has_figures.then(|| HaproxyFact::BackendFigures {
        status: backend.status.clone(),
        active: backend.active,
        backup: backend.backup,
        weight: backend.weight,
    });
    let lines = backend
        .servers
        .iter()
        .map(|server| HaproxyFact::ServerState {
            server: Box::new(server.clone()),
        });
    let guess = model
        .is_guessed(on, backend)
        .then(|| HaproxyFact::BackendGuessed {
            backend: backend.name.clone(),
        });
    let subject = subject_of(model, host, report, backend);
    let away = backend.servers.iter().all(|server| {
        let behind = model.member_behind(on, server);
        behind.is_some_and(|(node, _)| model.node(node, now).state.is_away())
    });
    let finding = Finding::new(Rule::D4, severity, subject, title);
    let finding = if away && !backend.servers.is_empty() {
        finding.follows(Root::majority(model))
    } else {
        finding
    };
    let finding = finding.evidence(lines).evidence(figures).evidence(guess);
    let finding = relieved(model, host, backend, finding, now);
    let causes = cause::of_none_left(model, host, backend, now);
    Some(if causes.is_empty() && severity != Severity::Unknown {
        finding.evidence([Evidence::NoCause(NextStep::Manual(advice!(
            "connect from {on} to the addresses of its servers"
        )))])
    } else {
        finding.causes(causes)
    })
}

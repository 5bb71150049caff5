//! Owns H3: a load balancer runs, but lets no new client through. A frontend is closed, it expects HTTP, or
//! one of the three kinds of `maxconn` is reached.

use super::{cause, is_reserve};
use crate::facts::HaproxyFact;
use crate::facts::haproxy::Maxconn;
use crate::findings::Severity;
use crate::findings::finding::{Finding, Root};
use crate::remedies::next;
use crate::rules::front::balancer;
use crate::rules::{Rule, holder};
use rmqtop_model::haproxy::server_mapping::port_of;
use rmqtop_model::{
    Backend, BalancerReport, Entrance, Front, Frontend, HostEntry, HostName, Model, Moment, Route,
    Subject,
};
use rmqtop_runbooks::advice;

/// H3 for the way to one backend.
pub(super) fn shut(
    model: &Model,
    host: &HostEntry,
    report: &BalancerReport,
    backend: &Backend,
    now: Moment,
) -> Vec<Finding> {
    // The VIP stays with a running HAProxy, even if that accepts no clients.
    let gravity = if is_reserve(model, &host.name, now) {
        Severity::Warning
    } else {
        Severity::Critical
    };
    let mut found = frontends(host, report, backend, gravity);
    if found.iter().all(|finding| finding.severity < gravity) {
        let subject = Subject::Proxy {
            balancer: host.name.clone(),
            name: backend.name.clone(),
        };
        if model.expects_http(host, backend) {
            let (on, name) = (&host.name, &backend.name);
            let title = HaproxyFact::HttpExpected {
                host: on.clone(),
                backend: name.clone(),
            };
            let reload = next::order(model, host, Front::Haproxy, "reload");
            found.retain(|finding| finding.subject != subject);
            found.push(
                Finding::new(Rule::H3, gravity, subject, title)
                    .causes([HaproxyFact::HttpMode])
                    .step(advice!(
                        "put `mode tcp` into {name}, and into its frontend if it has one, on \
                         {on}; then {}",
                        reload
                    )),
            );
        } else if let Some(finding) = wrong_port(model, host, backend, gravity, now) {
            found.retain(|finding| finding.subject != subject);
            found.push(finding);
        } else if let Some((title, limit)) = full(host, report, backend) {
            let cause = HaproxyFact::MaxconnReached { limit };
            found.retain(|finding| finding.subject != subject);
            found.push(Finding::new(Rule::H3, gravity, subject, title).causes([cause]));
        }
    }
    let limit = session_limit(report, backend);
    let holder =
        limit.and_then(|_| holder::among(model, now, |row| row.route != Some(Route::Direct)));
    if let Some(((holder, limit), finding)) = holder.zip(limit).zip(found.first_mut()) {
        finding.evidence.push(holder.fact().into());
        finding.causes.extend(holder.capping(model, limit));
    }
    found
}

/// The clients' port leads to a listener of another protocol, which passes HAProxy's checks.
fn wrong_port(
    model: &Model,
    host: &HostEntry,
    backend: &Backend,
    gravity: Severity,
    now: Moment,
) -> Option<Finding> {
    let entrance = model.inventory.amqp_port?;
    let binds = model.probed_ports(&host.name, now)?.binds.iter();
    let behind = binds
        .filter(|bind| bind.port == entrance)
        .map(|bind| Some(bind.server_port));
    // The file may not be what runs, so the statistics must agree.
    let port = behind.clone().next()??;
    if behind
        .chain(backend.servers.iter().map(port_of))
        .any(|other| other != Some(port))
    {
        return None;
    }
    let (node, _) = model.member_behind(&host.name, backend.servers.first()?)?;
    let amqp = model
        .amqp_ports(node)
        .filter(|amqp| !amqp.contains(&port))?;
    let listener = model
        .listeners
        .get(node)?
        .iter()
        .find(|listener| listener.port == port)?;
    let (on, name) = (&host.name, &backend.name);
    let title = HaproxyFact::WrongBackendPort {
        host: on.clone(),
        port,
    };
    let subject = Subject::Proxy {
        balancer: on.clone(),
        name: name.clone(),
    };
    let cause = HaproxyFact::OtherProtocol {
        entrance,
        port,
        protocol: listener.protocol.clone(),
    };
    let right = amqp.last()?;
    let step = advice!(
        "give the servers of {name} on {on} the port {right}; then {}",
        next::order(model, host, Front::Haproxy, "reload")
    );
    Some(
        Finding::new(Rule::H3, gravity, subject, title)
            .causes([cause])
            .step(step),
    )
}

/// The `maxconn` that is reached on the way to a backend.
fn session_limit(report: &BalancerReport, backend: &Backend) -> Option<u64> {
    let full = report
        .entrances(backend.name.raw())
        .into_iter()
        .find(|frontend| frontend.entrance() == Entrance::Full);
    report
        .full_at
        .or_else(|| full?.session_limit)
        .or(backend.sessions.filter(|_| backend.is_full()))
}

/// The H3 of a load balancer at which connections are refused or not accepted.
pub(crate) fn closed(model: &Model, now: Moment) -> Option<Root> {
    model.inventory.balancers().find_map(|(host, _)| {
        balancer::fault(model, host, now).filter(|root| root.rule == Rule::H3)
    })
}

/// The title and the limit, if the whole process or all servers have reached theirs.
fn full(
    host: &HostEntry,
    report: &BalancerReport,
    backend: &Backend,
) -> Option<(HaproxyFact, Maxconn)> {
    let is_full = backend.is_full();
    let host = host.name.clone();
    let backend = backend.name.clone();
    if let Some(limit) = report.full_at {
        let title = HaproxyFact::HaproxyFull {
            host,
            backend,
            limit,
        };
        return Some((title, Maxconn::Global));
    }
    is_full.then_some((HaproxyFact::ServersFull { host, backend }, Maxconn::Servers))
}

/// The title and the cause, unless the frontend is open.
fn obstacle(
    host: HostName,
    report: &BalancerReport,
    row: &Frontend,
) -> Option<(HaproxyFact, Option<HaproxyFact>)> {
    let frontend = row.name.clone();
    let status = row.status.clone();
    Some(match row.entrance() {
        Entrance::Open => return None,
        Entrance::Closed => (
            HaproxyFact::FrontendClosed {
                host,
                frontend,
                status,
            },
            Some(cause::of_closed(report, row)),
        ),
        Entrance::Full if row.session_limit == Some(0) => (
            HaproxyFact::FrontendWithoutRoom { host, frontend },
            Some(HaproxyFact::MaxconnZero),
        ),
        Entrance::Full => (
            HaproxyFact::FrontendFull {
                host,
                frontend,
                sessions: row.sessions,
                limit: row.session_limit,
            },
            Some(HaproxyFact::MaxconnReached {
                limit: Maxconn::Frontend,
            }),
        ),
        Entrance::Unknown => (
            HaproxyFact::FrontendUnknown {
                host,
                frontend,
                status,
            },
            None,
        ),
    })
}

/// Some or all frontends accept no clients.
fn frontends(
    host: &HostEntry,
    report: &BalancerReport,
    backend: &Backend,
    gravity: Severity,
) -> Vec<Finding> {
    let entrances = report.entrances(backend.name.raw());
    let any_open = entrances
        .iter()
        .any(|each| each.entrance() == Entrance::Open);
    let finding = |frontend: &&Frontend| {
        let (title, cause) = obstacle(host.name.clone(), report, frontend)?;
        let severity = match (frontend.entrance(), any_open) {
            (Entrance::Unknown, _) => Severity::Unknown,
            (_, true) => Severity::Warning,
            (_, false) => gravity,
        };
        let subject = Subject::Proxy {
            balancer: host.name.clone(),
            name: frontend.name.clone(),
        };
        Some(Finding::new(Rule::H3, severity, subject, title).causes(cause))
    };
    entrances.iter().filter_map(finding).collect()
}

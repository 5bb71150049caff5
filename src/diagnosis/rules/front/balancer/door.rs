//! Owns H3: a load balancer runs, but lets no new client through. A frontend is closed, it expects HTTP, or
//! one of the three kinds of `maxconn` is reached.

use super::{cause, is_reserve};
use crate::causes::fact::Fact;
use crate::findings::Severity;
use crate::findings::finding::{Finding, Root};
use crate::remedies::next;
use crate::rules::front::balancer;
use crate::rules::{Rule, holder};
use rmqtop_model::haproxy::server_mapping::port_of;
use rmqtop_model::{
    Backend, BalancerReport, Entrance, Front, Frontend, HostEntry, Model, Moment, Route, Subject,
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
            let title =
                format!("HAProxy on {on} expects HTTP at {name}: no AMQP client gets through");
            let reload = next::order(model, host, Front::Haproxy, "reload");
            found.retain(|finding| finding.subject != subject);
            found.push(
                Finding::new(Rule::H3, gravity, subject, title)
                    .causes([Fact::HttpMode])
                    .step(advice!(
                        "put `mode tcp` into {name}, and into its frontend if it has one, on \
                         {on}; then {}",
                        reload
                    )),
            );
        } else if let Some(finding) = wrong_port(model, host, backend, gravity, now) {
            found.retain(|finding| finding.subject != subject);
            found.push(finding);
        } else if let Some((title, cause)) = full(host, report, backend) {
            found.retain(|finding| finding.subject != subject);
            found.push(Finding::new(Rule::H3, gravity, subject, title).causes([cause]));
        }
    }
    let limit = session_limit(report, backend);
    let holder =
        limit.and_then(|_| holder::among(model, now, |row| row.route != Some(Route::Direct)));
    if let Some(((holder, limit), finding)) = holder.zip(limit).zip(found.first_mut()) {
        finding.evidence.push(holder.to_string().into());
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
    let title = format!("HAProxy on {on} sends AMQP clients to port {port}: none gets through");
    let subject = Subject::Proxy {
        balancer: on.clone(),
        name: name.clone(),
    };
    let cause = Fact::OtherProtocol {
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

/// The title and the cause, if the whole process or all servers are at their limit.
fn full(host: &HostEntry, report: &BalancerReport, backend: &Backend) -> Option<(String, Fact)> {
    let (on, name) = (&host.name, &backend.name);
    if let Some(limit) = report.full_at {
        return Some((
            format!(
                "HAProxy on {on} is full: {limit} connections in total; new clients of {name} wait"
            ),
            Fact::MaxconnReached {
                limit: "the `maxconn` of its `global` section",
            },
        ));
    }
    backend.is_full().then(|| {
        (
            format!("every server of {name} is full on {on}: new clients wait"),
            Fact::MaxconnReached {
                limit: "the `maxconn` of its `server` lines",
            },
        )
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
        let (name, on) = (&frontend.name, &host.name);
        let count = |n: Option<u64>| n.map_or_else(|| "?".to_owned(), |n| n.to_string());
        let sessions = format!(
            "{} of {} sessions",
            count(frontend.sessions),
            count(frontend.session_limit)
        );
        let (title, cause) = match frontend.entrance() {
            Entrance::Open => return None,
            Entrance::Closed => (
                format!(
                    "HAProxy on {on} accepts no clients at {name}: it is {}",
                    frontend.status
                ),
                Some(cause::of_closed(report, frontend)),
            ),
            Entrance::Full if frontend.session_limit == Some(0) => (
                format!("HAProxy on {on} accepts no clients at {name}: its `maxconn` is 0"),
                Some(Fact::MaxconnZero),
            ),
            Entrance::Full => (
                format!("HAProxy on {on} is full at {name}: {sessions}; new clients wait"),
                Some(Fact::MaxconnReached {
                    limit: "its `maxconn`",
                }),
            ),
            Entrance::Unknown => (
                format!(
                    "whether HAProxy on {on} accepts clients at {name} is not known: it says {}",
                    frontend.status
                ),
                None,
            ),
        };
        let severity = match (frontend.entrance(), any_open) {
            (Entrance::Unknown, _) => Severity::Unknown,
            (_, true) => Severity::Warning,
            (_, false) => gravity,
        };
        let subject = Subject::Proxy {
            balancer: on.clone(),
            name: name.clone(),
        };
        Some(Finding::new(Rule::H3, severity, subject, title).causes(cause))
    };
    entrances.iter().filter_map(finding).collect()
}

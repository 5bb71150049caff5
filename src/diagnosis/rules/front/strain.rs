//! Trouble at a load balancer that still serves: H4 (a server flaps), H5 (it is nearly full) and H6 (its
//! error counters rise).

use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::broker::restart::recent_start;
use crate::rules::{Rule, define_check};
use rmqtop_model::changes::span;
use rmqtop_model::haproxy::counters::SPAN;
use rmqtop_model::text::format::{age, rate};
use rmqtop_model::text::words::count;
use rmqtop_model::{
    Backend, BalancerReport, Counted, HaproxyCounter, HostName, Model, Moment, Ordered, ServerRow,
    ServerStatus, SourceKind, Subject,
};
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Haproxy],
    H4 [ByMemberRun, Late, Note] {
        title: "a server was DOWN in the last five minutes, or keeps failing checks",
        impact: "While it is DOWN, new clients go elsewhere; `on-marked-down shutdown-sessions` also cuts \
            off its clients",
        needs: "The statistics of HAProxy. It is a warning only if rmqtop has watched it happen three \
            times.",
        next: "HAProxy's log has each failed check. Look for packet loss, an overloaded member, or a check \
            timeout that is too short.",
        origin: "Awesome Prometheus Alerts: HAProxy.",
    }
    H5 [] {
        title: "a load balancer is nearly full",
        impact: "At its limit, new clients wait",
        needs: "The statistics of HAProxy.",
        next: "Find the clients that hold so many connections, or raise `maxconn`.",
        origin: "Awesome Prometheus Alerts: HAProxy.",
    }
    H6 [Late] {
        title: "a load balancer reports many errors",
        impact: "Some clients are refused or delayed, or their log lines are lost",
        needs: "The statistics of HAProxy; for dropped logs, its socket.",
        next: "HAProxy's log shows the affected connections. For dropped logs, check that its syslog \
            server is running.",
        origin: "Awesome Prometheus Alerts: HAProxy.",
    }
};

/// This many failures within minutes are no single event.
const OFTEN: u64 = 3;

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut found = Vec::new();
    for (host, _) in model.inventory.balancers() {
        let on = &host.name;
        let Some(report) = model.balancer(on, now) else {
            continue;
        };
        let backends = model.broker_backends(host, report);
        for backend in &backends {
            found.extend(
                backend
                    .servers
                    .iter()
                    .filter(|server| !is_echo(model, on, backend, server, now))
                    .filter_map(|it| flapping(model, on, backend, it, now)),
            );
            found.extend(crowded(on, report, backend));
        }
        found.extend(errors(model, on, report, &backends, now));
    }
    // Both load balancers see the same server flap.
    found.order_by_key(|it| (it.as_root(), std::cmp::Reverse(it.severity)));
    found.dedup_by(|later, first| {
        let is_same = later.as_root() == first.as_root();
        if is_same {
            first.evidence.append(&mut later.evidence);
        }
        is_same
    });
    found
}

/// Whether runs account for the server's last change, and for its recent ones.
fn is_echo(
    model: &Model,
    on: &HostName,
    backend: &Backend,
    server: &ServerRow,
    now: Moment,
) -> bool {
    let (returns, is_last_change) = model.planned_returns(on, server, SPAN, now);
    let increase = |counted: Counted, span: Duration| {
        let counter = HaproxyCounter {
            counted,
            proxy: backend.name.clone(),
            server: server.name.clone(),
        };
        model
            .counter_history
            .get(on)
            .map_or(0, |history| history.increase(&counter, span, now))
    };
    let minute = Duration::from_secs(60);
    let fails_since = server.last_change_s > Some(minute.as_secs())
        && increase(Counted::FailedChecks, minute) >= OFTEN;
    is_last_change && !fails_since && increase(Counted::Downs, SPAN) < returns + OFTEN
}

fn flapping(
    model: &Model,
    on: &HostName,
    backend: &Backend,
    server: &ServerRow,
    now: Moment,
) -> Option<Finding> {
    let totals = Model::current(&model.counters, on, SourceKind::HaproxyCounters, now)
        .filter(|it| !it.0.is_empty())?;
    let (history, name) = (model.counter_history.get(on)?, &server.name);
    let counter = |counted: Counted| HaproxyCounter {
        counted,
        proxy: backend.name.clone(),
        server: name.clone(),
    };
    let (total, downs) = (
        totals.of(&counter(Counted::Downs)),
        history.increase(&counter(Counted::Downs), SPAN, now),
    );
    let failed = history.increase(
        &counter(Counted::FailedChecks),
        Duration::from_secs(60),
        now,
    );
    let changed = Duration::from_secs(server.last_change_s?);
    let is_up = matches!(server.status, ServerStatus::Up(_));

    let (severity, title) = if downs >= OFTEN {
        (
            Severity::Warning,
            format!("{name} is flapping: it went DOWN {downs} times in five minutes"),
        )
    } else if is_up && downs == 0 && failed >= OFTEN {
        (
            Severity::Warning,
            format!("{name} is UP, but failed {failed} health checks in a minute"),
        )
    } else if is_up && changed < SPAN && total >= OFTEN {
        (
            Severity::Info,
            format!("{name} may be flapping: it went DOWN {total} times"),
        )
    } else if is_up && changed < SPAN && total > 0 && !was_away(model, on, server, now) {
        (
            Severity::Info,
            format!("{name} was out of rotation in the last five minutes"),
        )
    } else {
        return None;
    };
    let subject = Subject::Server {
        balancer: None,
        backend: None,
        name: name.clone(),
    };
    let evidence = format!(
        "{on}: {} for {}; DOWN {} since HAProxy started",
        server.state(),
        age(changed),
        count(total, "time")
    );
    Some(Finding::new(Rule::H4, severity, subject, title).evidence([evidence]))
}

/// H3 reports a load balancer that is full.
fn crowded(on: &HostName, report: &BalancerReport, backend: &Backend) -> Option<Finding> {
    let frontends = report.entrances(backend.name.raw());
    if report.full_at.is_some()
        || backend.is_full()
        || frontends
            .iter()
            .any(|it| it.session_limit > Some(0) && it.sessions >= it.session_limit)
    {
        return None;
    }
    let frontends = frontends
        .iter()
        .map(|it| (&it.name, it.sessions.zip(it.session_limit)));
    let servers = backend
        .servers
        .iter()
        .map(|it| (&it.name, it.sessions.zip(it.session_limit)));
    let near = frontends.chain(servers).find_map(|(name, figures)| {
        let (used, limit) = figures.filter(|(used, limit)| *limit > 0 && used * 5 > limit * 4)?;
        Some(format!(
            "HAProxy on {on} has {used} of at most {limit} connections at {name}"
        ))
    });
    let queued: u64 = backend
        .servers
        .iter()
        .filter_map(|it| it.queued)
        .chain(backend.queued)
        .sum();
    let waiting = (queued > 0).then(|| {
        format!(
            "HAProxy on {on} keeps {} waiting for a server of {}",
            count(queued, "client"),
            backend.name
        )
    });
    Some(Finding::new(
        Rule::H5,
        Severity::Warning,
        Subject::Proxy {
            balancer: on.clone(),
            name: backend.name.clone(),
        },
        waiting.or(near)?,
    ))
}

fn errors(
    model: &Model,
    on: &HostName,
    report: &BalancerReport,
    backends: &[&Backend],
    now: Moment,
) -> Option<Finding> {
    // A server that is going or has gone DOWN explains its errors.
    let is_whole = |it: &Backend| {
        it.servers.iter().all(|it| {
            matches!(it.status, ServerStatus::Up(None) | ServerStatus::NoCheck)
                || it.last_change_s > Some(60)
        })
    };
    let mut lines =
        model
            .counter_history
            .get(on)?
            .rates(now)
            .filter_map(|(counter, per_second)| {
                let HaproxyCounter { proxy, server, .. } = counter;
                let is_backend = backends.iter().any(|it| it.name == *proxy && is_whole(it));
                let is_frontend = backends
                    .iter()
                    .flat_map(|it| report.entrances(it.name.raw()))
                    .any(|it| it.name == *proxy);
                let target = if server.raw() == "BACKEND" {
                    proxy
                } else {
                    server
                };
                let (applies, most, what) = match counter.counted {
                    Counted::ConnectErrors => {
                        (is_backend, 10.0, format!("fails to connect to {target}"))
                    }
                    Counted::Retries => {
                        (is_backend, 10.0, format!("retries connections to {target}"))
                    }
                    Counted::Denied => (is_frontend, 10.0, format!("denies clients at {proxy}")),
                    Counted::DroppedLogs => (true, 0.0, "drops log lines".to_owned()),
                    Counted::Downs | Counted::FailedChecks => return None,
                };
                (applies && per_second > most)
                    .then(|| format!("HAProxy on {on} {what}: {}", rate(per_second)))
            });
    Some(
        Finding::new(
            Rule::H6,
            Severity::Warning,
            Subject::Balancer(on.clone()),
            lines.next()?,
        )
        .evidence(lines),
    )
}

/// The restart or maintenance of its member is no fault of a server.
fn was_away(model: &Model, on: &HostName, server: &ServerRow, now: Moment) -> bool {
    let Some((node, _)) = model.member_behind(on, server) else {
        return false;
    };
    let has_changed = model
        .changes
        .of_member(node)
        .is_some_and(|change| span::between(change.at, now.wall) < SPAN);
    has_changed || recent_start(&model.node(node, now)).is_some()
}

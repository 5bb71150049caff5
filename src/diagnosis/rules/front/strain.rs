//! Trouble at a load balancer that still serves: H4 (a server flaps), H5 (it is nearly full) and H6 (its
//! error counters rise).

use crate::facts::HaproxyFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::broker::restart::recent_start;
use crate::rules::{Rule, define_check};
use rmqtop_model::changes::span;
use rmqtop_model::haproxy::counters::SPAN;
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
    let total = totals.of(&counter(Counted::Downs));
    let downs = history.increase(&counter(Counted::Downs), SPAN, now);
    let failed = history.increase(
        &counter(Counted::FailedChecks),
        Duration::from_secs(60),
        now,
    );
    let changed = Duration::from_secs(server.last_change_s?);
    let is_up = matches!(server.status, ServerStatus::Up(_));

    let (severity, title) = if downs >= OFTEN {
        let server = name.clone();
        (
            Severity::Warning,
            HaproxyFact::ServerFlapping { server, downs },
        )
    } else if is_up && downs == 0 && failed >= OFTEN {
        let server = name.clone();
        (
            Severity::Warning,
            HaproxyFact::ServerFailsChecks { server, failed },
        )
    } else if is_up && changed < SPAN && total >= OFTEN {
        let server = name.clone();
        (
            Severity::Info,
            HaproxyFact::ServerOftenDown { server, total },
        )
    } else if is_up && changed < SPAN && total > 0 && !was_away(model, on, server, now) {
        let server = name.clone();
        (Severity::Info, HaproxyFact::ServerLatelyDown { server })
    } else {
        return None;
    };
    let subject = Subject::Server {
        balancer: None,
        backend: None,
        name: name.clone(),
    };
    let evidence = HaproxyFact::ServerHistory {
        host: on.clone(),
        server: Box::new(server.clone()),
        lasted: changed,
        downs: total,
    };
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
        Some(HaproxyFact::NearlyFull {
            host: on.clone(),
            place: name.clone(),
            used,
            limit,
        })
    });
    let queued: u64 = backend
        .servers
        .iter()
        .filter_map(|it| it.queued)
        .chain(backend.queued)
        .sum();
    let waiting = (queued > 0).then(|| HaproxyFact::ClientsQueued {
        host: on.clone(),
        backend: backend.name.clone(),
        queued,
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
    let rates = model.counter_history.get(on)?.rates(now);
    let mut lines = rates.filter_map(|(counter, per_second)| {
        let proxy = &counter.proxy;
        let mut entrances = backends
            .iter()
            .flat_map(|backend| report.entrances(backend.name.raw()));
        let is_backend = backends
            .iter()
            .any(|backend| backend.name == *proxy && is_whole(backend));
        let is_frontend = entrances.any(|frontend| frontend.name == *proxy);
        let is_many = match counter.counted {
            Counted::ConnectErrors | Counted::Retries => is_backend && per_second > 10.0,
            Counted::Denied => is_frontend && per_second > 10.0,
            Counted::DroppedLogs => per_second > 0.0,
            Counted::Downs | Counted::FailedChecks => false,
        };
        if is_many {
            error_rate(on.clone(), counter, per_second)
        } else {
            None
        }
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

fn error_rate(host: HostName, counter: &HaproxyCounter, per_second: f64) -> Option<HaproxyFact> {
    let target = if counter.server.raw() == "BACKEND" {
        counter.proxy.clone()
    } else {
        counter.server.clone()
    };
    Some(match counter.counted {
        Counted::ConnectErrors => HaproxyFact::ConnectErrors {
            host,
            target,
            per_second,
        },
        Counted::Retries => HaproxyFact::ConnectRetries {
            host,
            target,
            per_second,
        },
        Counted::Denied => HaproxyFact::ClientsDenied {
            host,
            frontend: counter.proxy.clone(),
            per_second,
        },
        Counted::DroppedLogs => HaproxyFact::LogsDropped { host, per_second },
        Counted::Downs | Counted::FailedChecks => return None,
    })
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

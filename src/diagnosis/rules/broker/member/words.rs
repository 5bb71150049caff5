//! Owns the text about a member that is down or in an unknown state: the title, the severity, the
//! causes supported by evidence, and what to check next.

use super::remedy::{answer, diagnosis, is_first_restart, is_forgotten};
use super::{frozen, waits};
use crate::causes::cause::{Cause, NextStep, Why};
use crate::causes::fact::Fact;
use crate::findings::Severity;
use crate::findings::finding::{Finding, Root};
use crate::remedies::remedy::Remedy;
use crate::rules::Rule;
use crate::rules::broker::admission;
use rmqtop_model::LogText;

use rmqtop_model::text::words::and;
use rmqtop_model::{
    Access, BrokerService, FailureKind, MemberEvidence, Model, Moment, NodeState, NodeView, Repair,
    Response, ServiceName, ServiceNames, SilentHosts, SourceFailure, StateRule, TlsFault,
    UnitState,
};
use std::time::Duration;

/// A start that takes longer than this is unusual.
const USUAL_START: Duration = Duration::from_secs(120);

/// N1.
pub(super) fn stopped(model: &Model, node: &NodeView<'_>, now: Moment) -> Finding {
    if let Some(host) = node
        .host
        .filter(|host| frozen::root(model, host, now).is_some())
    {
        return frozen::finding(node, &host.name);
    }
    if let Some(finding) = frozen::unexamined(node) {
        return finding;
    }
    let diagnosed = diagnosis(model, node, now);
    let diagnosis = diagnosed.as_ref().map(|(_, it)| it);
    let why = diagnosis.map(|it| match it.repair {
        Repair::Wait => waits::words(model, node, it, now),
        Repair::Manual(_)
        | Repair::Rejoin
        | Repair::AlignCookie
        | Repair::ReplaceReplicas
        | Repair::Start => it.sentence.clone(),
    });
    let why = why.or_else(|| waits::silently(model, node, now));
    let (severity, title) = sentence(node, why.as_deref());
    let is_new = |line: &&String| !has_left(node) || *line != MemberEvidence::UNLISTED;
    let mut finding = Finding::new(Rule::N1, severity, node.subject(), title)
        .case(node.state.words())
        .evidence(node.evidence.iter().filter(is_new).cloned())
        .causes(causes(node));
    let fault = node.known.door_fault.as_ref();
    finding.blames_certificate = fault.is_some_and(SourceFailure::is_of_lapse);
    let left = model
        .changes
        .of_member(&node.name)
        .filter(|change| change.kind.is_departure());
    finding.span.began = left
        .map(|change| change.at)
        .or_else(|| checks_failed_at(model, node, now));
    let finding = match &diagnosed {
        Some((startup, diagnosis)) => finding.diagnosed(*startup, diagnosis),
        None => finding,
    };
    let is_login = fault.is_some_and(|failure| failure.kind.is_of_login());
    // A wrong password affects every member, so it is one fault, not a fault of each member.
    let finding = if is_login && matches!(node.rule, StateRule::Serves | StateRule::Undecided) {
        finding.follows(Root::new(Rule::S1, model.subject()))
    } else {
        finding
    };
    match answer(node, diagnosis) {
        Some(runbook) => answered(model, node, now, finding, runbook),
        None => finding,
    }
}

/// When the load balancers took it for dead.
fn checks_failed_at(model: &Model, node: &NodeView<'_>, now: Moment) -> Option<jiff::Timestamp> {
    let servers = admission::servers(model, &node.name, now);
    let down = servers.iter().filter(|known| known.server.status.is_down());
    let seconds = down.filter_map(|known| known.server.last_change_s).max()?;
    Some(now.earlier(Duration::from_secs(seconds)).wall)
}

/// Names the runbook if it can run, or says why it cannot.
pub(super) fn answered(
    model: &Model,
    node: &NodeView<'_>,
    now: Moment,
    finding: Finding,
    runbook: Remedy,
) -> Finding {
    let reached = node.host.filter(|host| host.access != Access::None);
    let fails = node
        .host
        .and_then(|host| model.services.get(&host.name))
        .is_some_and(|reading| reading.failure().is_some());
    match reached {
        Some(host) if !fails || model.service(&host.name, now).is_some() => {
            finding.answered_by(runbook)
        }
        Some(host) => {
            let why = format!("{runbook} needs SSH to {}, which fails", host.name);
            finding.evidence([why])
        }
        None => finding.evidence([format!("{runbook} needs SSH to its host")]),
    }
}

/// `why` is the fault in the log of its latest start.
fn sentence(node: &NodeView<'_>, why: Option<&str>) -> (Severity, String) {
    let name = &node.name;
    let host = node
        .host
        .map_or_else(|| name.short().to_owned(), |host| host.name.to_string());
    let seen = &node.known;
    let critical = |title| (Severity::Critical, title);
    match node.state {
        NodeState::Running => (Severity::Info, format!("{name} runs")),
        NodeState::AppStopped => critical(format!("the app on {host} is stopped")),
        NodeState::Down if node.member == Some(false) && seen.served_by.is_empty() => (
            Severity::Warning,
            format!("{name} is not a member of the cluster, and is down"),
        ),
        NodeState::Down => critical(format!("RabbitMQ is down on {host}, the host is up")),
        NodeState::Unreachable if seen.up.is_empty() => {
            critical(format!("the host {host} does not answer"))
        }
        NodeState::Unreachable => critical(format!(
            "the host {host} does not answer from here; {} still {} {name} running",
            and(&seen.up),
            if seen.up.len() == 1 { "sees" } else { "see" }
        )),
        NodeState::NotRunning => {
            let says = if seen.down.len() == 1 { "says" } else { "say" };
            critical(format!(
                "{name} is not running ({} {says} so)",
                and(&seen.down)
            ))
        }
        NodeState::Starting => starting(node, why),
        NodeState::Restarting => {
            let times = seen.service.as_ref().map_or(0, |service| service.restarts);
            let times = match times {
                0 => String::new(),
                1 => ", once so far".to_owned(),
                many => format!(", {many} times so far"),
            };
            let why = match why {
                _ if is_forgotten(node) => ": no other member lists it".to_owned(),
                Some(why) => format!(": {why}"),
                None if is_first_restart(node) => {
                    return critical(format!("RabbitMQ on {host} exited and is restarting"));
                }
                None => String::new(),
            };
            critical(format!(
                "RabbitMQ on {host} crashes and is restarted{times}{why}"
            ))
        }
        NodeState::Hung => critical(format!(
            "{name} hangs: it accepts connections but does not answer"
        )),
        NodeState::Unknown => unknown(node, &host),
    }
}

fn starting(node: &NodeView<'_>, why: Option<&str>) -> (Severity, String) {
    let service = node.known.service.as_ref();
    let since = service.and_then(|service| service.since);
    let long = since.is_some_and(|since| since > USUAL_START);
    let for_how_long = since.map_or_else(String::new, |since| {
        format!(", for {} s so far", since.as_secs())
    });
    let still = service
        .and_then(|service| service.life.as_ref()?.start_limit)
        .zip(since)
        .and_then(|(limit, since)| limit.checked_sub(since))
        .map_or_else(String::new, |left| {
            format!("; systemd gives up in {} s", left.as_secs())
        });
    let waits = match why {
        _ if is_forgotten(node) => ": no other member lists it".to_owned(),
        Some(why) => format!(": {why}"),
        None => String::new(),
    };
    let severity = if long {
        Severity::Critical
    } else {
        Severity::Warning
    };
    let title = format!("{} is starting{for_how_long}{waits}{still}", node.name);
    (severity, title)
}

fn unknown(node: &NodeView<'_>, host: &str) -> (Severity, String) {
    let name = &node.name;
    let door = door(node, host);
    if node.rule == StateRule::Serves {
        let title =
            format!("{host} accepts connections, but {door}: the state of {name} is not known");
        (Severity::Warning, title)
    } else if node.rule == StateRule::Shunned {
        let title = format!("no load balancer reaches {name}, and {door}");
        (Severity::Critical, title)
    } else if node.rule == StateRule::NothingAnswers {
        let title = format!("no host answers from here, including {host}");
        (Severity::Unknown, title)
    } else if node.rule == StateRule::Disputed {
        let (up, down) = (&node.known.up, &node.known.down);
        let title = format!(
            "{} {} {name} running, {} {} not",
            and(up),
            if up.len() == 1 { "sees" } else { "see" },
            and(down),
            if down.len() == 1 { "does" } else { "do" }
        );
        (Severity::Unknown, title)
    } else {
        let title = format!("whether {name} runs is not known: {door}");
        (Severity::Unknown, title)
    }
}

/// The state of its management API, as the end of a sentence.
fn door(node: &NodeView<'_>, host: &str) -> String {
    let kind = node.known.door_fault.as_ref().map(|failure| failure.kind);
    match (node.known.door, kind) {
        (Response::Refused, _) => format!("nothing listens on the management port of {host}"),
        (Response::Mute, _) => {
            format!("the management API of {host} accepts connections but does not answer")
        }
        (Response::Silent, _) => format!("the management port of {host} does not answer"),
        (_, Some(FailureKind::Tls)) => format!("TLS to the management API of {host} fails"),
        (_, Some(FailureKind::Unauthorized)) => {
            format!("the management API of {host} refuses the user or the password")
        }
        (_, Some(FailureKind::Forbidden)) => {
            format!("the management API of {host} denies this user access")
        }
        (Response::Speaks, _) => format!("the management API of {host} gives no usable answer"),
        (Response::OtherUsers, _) => {
            format!("the management API of {host} refuses a login that other members accept")
        }
        (_, Some(FailureKind::Secret)) => {
            format!("the management API of {host} needs a password")
        }
        (Response::Unknown, Some(_)) => format!("the management API of {host} cannot be queried"),
        (Response::Unknown | Response::Open, _) => {
            format!("the management API of {host} has not been queried recently")
        }
    }
}

/// The causes supported by evidence, most certain first. If there are none, says so and suggests
/// what to check next.
fn causes(node: &NodeView<'_>) -> Vec<Cause> {
    let host = node.host.map_or("its host", |host| host.name.as_str());
    match node.state {
        NodeState::AppStopped | NodeState::Down if has_left(node) => {
            vec![Fact::Unlisted.into()]
        }
        NodeState::AppStopped => {
            vec![Cause::not_known(format!(
                "the end of the log of {} on {host}",
                node.name
            ))]
        }
        NodeState::Down => vec![down(node, host)],
        NodeState::Unreachable => vec![unreachable(node)],
        NodeState::NotRunning => vec![unseen(node, host)],
        NodeState::Starting | NodeState::Restarting if is_forgotten(node) => {
            vec![
                Fact::WaitsForFormerCluster.into(),
                NextStep::from(LogText::Forgotten.remedy()).into(),
            ]
        }
        NodeState::Running | NodeState::Starting | NodeState::Hung => Vec::new(),
        NodeState::Restarting => {
            let life = node.known.service.as_ref().and_then(|it| it.life.as_ref());
            let exit = life.and_then(|life| life.exit.as_ref());
            let why = exit.map_or(Why::NotKnown(None), |exit| {
                Why::Fact(Fact::Exited {
                    noun: "process",
                    exit: exit.clone(),
                })
            });
            let log = asks(node, ServiceNames::log_of);
            vec![Cause::from(why).then(format!("{log} on {host}"))]
        }
        NodeState::Unknown => of_unknown(node, host),
    }
}

/// Whether it is stopped, and no member any more.
fn has_left(node: &NodeView<'_>) -> bool {
    matches!(node.state, NodeState::AppStopped | NodeState::Down) && node.member == Some(false)
}

/// The command that queries the node's service.
fn asks(node: &NodeView<'_>, command: fn(&ServiceNames, &ServiceName) -> String) -> String {
    let usual = ServiceNames::default();
    let services = node.host.map_or(&usual, |host| &host.services);
    command(services, &services.broker)
}

/// The word for what runs the node: "service" or "container".
fn noun(node: &NodeView<'_>) -> &'static str {
    let service = node.known.service.as_ref();
    service.map_or("service", BrokerService::noun)
}

fn down(node: &NodeView<'_>, host: &str) -> Cause {
    let log = || format!("{} on {host}", asks(node, ServiceNames::log_of));
    let service = node.known.service.as_ref();
    let life = service.and_then(|service| service.life.as_ref());
    let result = life.map_or("", |life| life.result.raw());
    let exit = life.and_then(|life| life.exit.as_ref());
    // Container engines have no failed state; they report only how a container exited.
    if let Some(exit) = exit.filter(|_| result != "success" && noun(node) == "container") {
        return Fact::Exited {
            noun: "container",
            exit: exit.clone(),
        }
        .then(log());
    }
    match service.and_then(|service| service.unit.as_ref()) {
        Some(UnitState::Inactive) if matches!(result, "" | "success") => {
            Fact::Stopped { noun: noun(node) }.into()
        }
        Some(UnitState::Failed) if result == "start-limit-hit" => Fact::StartLimitHit.then(log()),
        Some(UnitState::Failed) => Fact::ServiceFailed {
            exit: exit.cloned(),
        }
        .into(),
        Some(UnitState::Deactivating) => Fact::Stopping { noun: noun(node) }.into(),
        Some(unit) if unit.is_missing() => Cause::not_known(format!(
            "read its log on {host}, and start it as before: it has no service"
        )),
        Some(_) | None => {
            Cause::not_known(format!("{} on {host}", asks(node, ServiceNames::status_of)))
        }
    }
}

fn unreachable(node: &NodeView<'_>) -> Cause {
    Cause::unexplained(if node.known.down.is_empty() {
        "no other member has lost it so far"
    } else {
        "the other members have lost it too"
    })
}

fn unseen(node: &NodeView<'_>, host: &str) -> Cause {
    let why = match &node.known.no_service {
        _ if node.known.host.is_none() => {
            let why = Why::NotKnown(Some("its host is not in your configuration".to_owned()));
            return Cause::from(why).then("read its log, or ask whoever runs it");
        }
        Some(failure) if failure.kind == FailureKind::NotConfigured => {
            format!("no SSH is configured for {host}")
        }
        Some(failure) => format!("SSH: {failure}"),
        None => "what its host reports does not explain it".to_owned(),
    };
    let status = asks(node, ServiceNames::status_of);
    Cause::from(Why::NotKnown(Some(why))).then(format!("{status} on {host}"))
}

fn of_unknown(node: &NodeView<'_>, host: &str) -> Vec<Cause> {
    let fault = node.known.door_fault.as_ref();

    let cause = match (node.known.door, fault.map(|failure| failure.kind)) {
        _ if node.known.silence == SilentHosts::Everything => {
            Cause::not_known("check this machine's network, and then the hosts")
        }
        (Response::Refused, _)
            if node.known.by_host(BrokerService::takes_clients)
                || !node.known.served_by.is_empty() =>
        {
            Cause::not_known(format!(
                "see whether `rabbitmq-diagnostics listeners` on {host} shows the configured management `port`"
            ))
        }
        (Response::Refused, _) => {
            let usual = ServiceNames::default();
            let services = node.host.map_or(&usual, |host| &host.services);
            Cause::not_known(format!("{} on {host}", services.tool("rabbitmqctl status")))
        }
        (_, Some(FailureKind::Tls)) => Fact::TlsFails {
            fault: TlsFault::of(fault.map_or("", |failure| failure.message.as_str())),
        }
        .into(),
        (_, Some(kind @ (FailureKind::Forbidden | FailureKind::Unauthorized))) => {
            Fact::SourceFails { kind, is_api: true }.into()
        }
        _ => return Vec::new(),
    };
    vec![cause]
}

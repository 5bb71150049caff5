//! Owns the finding about a member that is down or in an unknown state: the title, the severity, the
//! causes supported by evidence, and what to check next.

use super::remedy::{answer, diagnosis, is_first_restart, is_forgotten};
use super::{frozen, waits};
use crate::causes::cause::{Cause, NextStep, Why, WithStep};
use crate::facts::members::{Door, state_reasons};
use crate::facts::{MemberFact, SourceFact};
use crate::findings::Severity;
use crate::findings::finding::{Finding, Root};
use crate::remedies::remedy::Remedy;
use crate::rules::Rule;
use crate::rules::broker::admission;
use rmqtop_model::{
    Access, BrokerService, Diagnosis, FailureKind, LogText, MemberEvidence, Model, Moment,
    NodeState, NodeView, Repair, Response, ServiceName, ServiceNames, Shown, SilentHosts,
    SourceFailure, StateRule, TlsFault, UnitState,
};
use rmqtop_runbooks::advice::repairs;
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
    let (severity, title) = title(node, start_fault(model, node, diagnosis, now));
    let unlisted = MemberFact::StateReason {
        description: MemberEvidence::UNLISTED.to_owned(),
    };
    let is_new = |reason: &MemberFact| !has_left(node) || *reason != unlisted;
    let mut finding = Finding::new(Rule::N1, severity, node.subject(), title)
        .case(node.state.words())
        .evidence(state_reasons(node).filter(is_new))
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
        // Its runbook only stops it, which is half of the repair.
        Some((startup, diagnosis))
            if diagnosis.repair == Repair::AlignCookie && node.state != NodeState::Down =>
        {
            finding
                .diagnosed(*startup, diagnosis)
                .step(repairs::of_start(*startup, diagnosis))
        }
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

/// What keeps its latest start from ending.
fn start_fault(
    model: &Model,
    node: &NodeView<'_>,
    diagnosis: Option<&Diagnosis>,
    now: Moment,
) -> Option<MemberFact> {
    if is_forgotten(node) {
        return Some(MemberFact::ListedByNobody);
    }
    let Some(diagnosis) = diagnosis else {
        return waits::silently(model, node, now);
    };
    Some(match diagnosis.repair {
        Repair::Wait => waits::reason(model, node, diagnosis, now),
        Repair::Manual(_)
        | Repair::Rejoin
        | Repair::AlignCookie
        | Repair::ReplaceReplicas
        | Repair::Start => MemberFact::StartFailure {
            reason: diagnosis.sentence.clone(),
        },
    })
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
        Some(host) => finding.evidence([MemberFact::RunbookSshFails {
            runbook: Box::new(runbook),
            host: host.name.clone(),
        }]),
        None => finding.evidence([MemberFact::RunbookLacksSsh {
            runbook: Box::new(runbook),
        }]),
    }
}

/// `why` is the fault of its latest start.
fn title(view: &NodeView<'_>, why: Option<MemberFact>) -> (Severity, MemberFact) {
    let node = view.name.clone();
    let host = Shown::new(
        view.host
            .map_or(view.name.short(), |host| host.name.as_str()),
    );
    let seen = &view.known;
    let title = match view.state {
        NodeState::Running => return (Severity::Info, MemberFact::MemberRuns { node }),
        NodeState::AppStopped => MemberFact::AppStopped { host },
        NodeState::Down if view.member == Some(false) && seen.served_by.is_empty() => {
            return (Severity::Warning, MemberFact::FormerMemberDown { node });
        }
        NodeState::Down => MemberFact::BrokerDown { host },
        NodeState::Unreachable if seen.up.is_empty() => MemberFact::HostSilent { host },
        NodeState::Unreachable => MemberFact::HostSilentFromHere {
            host,
            node,
            up: seen.up.clone(),
        },
        NodeState::NotRunning => MemberFact::NotRunning {
            node,
            down: seen.down.clone(),
        },
        NodeState::Starting => return starting(view, why),
        NodeState::Restarting if why.is_none() && is_first_restart(view) => {
            MemberFact::FirstRestart { host }
        }
        NodeState::Restarting => MemberFact::CrashLoop {
            host,
            restarts: seen.service.as_ref().map_or(0, |service| service.restarts),
            why: why.map(Box::new),
        },
        NodeState::Hung => MemberFact::Hung { node },
        NodeState::Unknown => return unknown(view, host),
    };
    (Severity::Critical, title)
}

fn starting(node: &NodeView<'_>, why: Option<MemberFact>) -> (Severity, MemberFact) {
    let service = node.known.service.as_ref();
    let since = service.and_then(|service| service.since);
    let left = service
        .and_then(|service| service.life.as_ref()?.start_limit)
        .zip(since)
        .and_then(|(limit, since)| limit.checked_sub(since));
    let severity = if since.is_some_and(|since| since > USUAL_START) {
        Severity::Critical
    } else {
        Severity::Warning
    };
    let title = MemberFact::Starting {
        node: node.name.clone(),
        since,
        why: why.map(Box::new),
        left,
    };
    (severity, title)
}

fn unknown(view: &NodeView<'_>, host: Shown) -> (Severity, MemberFact) {
    let node = view.name.clone();
    let door = Door {
        host,
        response: view.known.door,
        failure: view.known.door_fault.as_ref().map(|failure| failure.kind),
    };
    if view.rule == StateRule::Serves {
        (Severity::Warning, MemberFact::ServesUnread { node, door })
    } else if view.rule == StateRule::Shunned {
        (Severity::Critical, MemberFact::Shunned { node, door })
    } else if view.rule == StateRule::NothingAnswers {
        let title = MemberFact::AllHostsSilent { host: door.host };
        (Severity::Unknown, title)
    } else if view.rule == StateRule::Disputed {
        let title = MemberFact::StateDisputed {
            node,
            up: view.known.up.clone(),
            down: view.known.down.clone(),
        };
        (Severity::Unknown, title)
    } else {
        (Severity::Unknown, MemberFact::StateUnknown { node, door })
    }
}

/// The causes supported by evidence, most certain first. If there are none, says so and suggests
/// what to check next.
fn causes(node: &NodeView<'_>) -> Vec<Cause> {
    let host = node.host.map_or("its host", |host| host.name.as_str());
    match node.state {
        NodeState::AppStopped | NodeState::Down if has_left(node) => {
            vec![MemberFact::Unlisted.into()]
        }
        NodeState::AppStopped => {
            vec![Cause::not_known(format!(
                "the end of the log of {} on {host}",
                node.name
            ))]
        }
        NodeState::Down => vec![down(node, host)],
        NodeState::Unreachable => vec![unreachable(node)],
        NodeState::NotRunning => vec![unseen(node)],
        NodeState::Starting | NodeState::Restarting if is_forgotten(node) => {
            vec![
                MemberFact::WaitsForFormerCluster.into(),
                NextStep::from(LogText::Forgotten.remedy()).into(),
            ]
        }
        NodeState::Running | NodeState::Starting | NodeState::Hung => Vec::new(),
        NodeState::Restarting => {
            let life = node.known.service.as_ref().and_then(|it| it.life.as_ref());
            let exit = life.and_then(|life| life.exit.as_ref());
            let why = exit.map_or(Why::NotKnown(None), |exit| {
                let exited = MemberFact::Exited {
                    noun: "process",
                    exit: exit.clone(),
                };
                Why::Fact(exited.into())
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
        return MemberFact::Exited {
            noun: "container",
            exit: exit.clone(),
        }
        .then(log());
    }
    match service.and_then(|service| service.unit.as_ref()) {
        Some(UnitState::Inactive) if matches!(result, "" | "success") => {
            MemberFact::Stopped { noun: noun(node) }.into()
        }
        Some(UnitState::Failed) if result == "start-limit-hit" => {
            MemberFact::StartLimitHit.then(log())
        }
        Some(UnitState::Failed) => MemberFact::ServiceFailed {
            exit: exit.cloned(),
        }
        .into(),
        Some(UnitState::Deactivating) => MemberFact::Stopping { noun: noun(node) }.into(),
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
        MemberFact::NotLostByPeers
    } else {
        MemberFact::LostByPeers
    })
}

fn unseen(node: &NodeView<'_>) -> Cause {
    let Some(host) = &node.known.host else {
        return Cause::unexplained(MemberFact::HostUndeclared)
            .then("read its log, or ask whoever runs it");
    };
    let seen = match &node.known.no_service {
        Some(failure) if failure.kind == FailureKind::NotConfigured => {
            MemberFact::SshNotConfigured { host: host.clone() }
        }
        Some(failure) => MemberFact::SshFails {
            failure: failure.clone(),
        },
        None => MemberFact::HostExplainsNothing,
    };
    let status = asks(node, ServiceNames::status_of);
    Cause::unexplained(seen).then(format!("{status} on {host}"))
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
        (_, Some(FailureKind::Tls)) => SourceFact::TlsFails {
            fault: TlsFault::of(fault.map_or("", |failure| failure.message.as_str())),
        }
        .into(),
        (_, Some(kind @ (FailureKind::Forbidden | FailureKind::Unauthorized))) => {
            SourceFact::SourceFails { kind, is_api: true }.into()
        }
        _ => return Vec::new(),
    };
    vec![cause]
}

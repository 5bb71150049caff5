//! Owns S1: a source does not answer. The finding names the failing system. A failure caused by a
//! member's state is listed under that member's finding; one that is expected from the
//! configuration is not reported.

use crate::facts::SourceFact;
use crate::facts::sources::{Endpoint, failure_meaning};
use crate::findings::finding::{Finding, Root};
use crate::findings::{self, Check, Severity, accepted};
use crate::rules::broker::member::frozen;
use crate::rules::broker::{renamed, slow};
use crate::rules::front::{balancer, canary, server};
use crate::rules::{Rule, define_check};
use rmqtop_model::{
    Access, Demand, FailureKind, HostName, Liveness, Model, Moment, NodeState, Reading,
    SourceFailure, SourceId, SourceKind, Subject, System, TlsFault,
};
use std::collections::BTreeMap;
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[
        SourceKind::Management,
        SourceKind::Haproxy,
        SourceKind::Services,
    ],
    S1 [ByPartition, ByMemberRun] {
        title: "a data source cannot be read",
        impact: "Faults that only this source shows go unreported",
        more: "This source's data is missing or shown with its age, and rmqtop draws no conclusions from \
            it.",
        needs: "Nothing: the failed request is the evidence.",
        next: "Correct what the evidence names: a stopped program, a password, a permission, a port or a \
            host key.",
        check: "If nothing listens on the management port of a running member: whether the plugin rabbitmq_management is \
            on, and its port. If SSH is refused: whether sshd runs, and its port. If it is slow: the host's load.",
        origin: "A rule of rmqtop: missing data never counts as healthy.",
    }
};

/// A source whose pane is open is tried again within this time, whatever its failure.
const STILL_POLLED: Duration = Duration::from_secs(70);

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut by_cause: BTreeMap<SharedCause<'_>, Vec<(SourceKind, &SourceFailure)>> =
        BTreeMap::new();
    for status in model.sources.values() {
        let source = &status.source;
        let (Some(failure), Some(system)) = (&status.failure, source.kind.spec().silence) else {
            continue;
        };
        // An old failure of a source that is no longer polled says nothing about its current state.
        let row = source.kind.spec();
        let is_over = |limit| now.since(status.attempted_at) > limit;
        let is_outdated = match row.demand {
            Demand::Always => false,
            Demand::Looking => {
                let is_cut = matches!(
                    failure.kind,
                    FailureKind::Unreachable | FailureKind::Refused
                );
                let services = model.services.get(&source.host);
                let is_back = services.and_then(Reading::seen_at) > Some(status.attempted_at);
                is_over(row.fresh.max(STILL_POLLED))
                    || (system == System::Host && is_cut && is_back)
            }
            Demand::Watchers | Demand::Plans | Demand::Runbooks => is_over(row.fresh),
        };
        if is_outdated {
            continue;
        }
        let root = match reason(model, source, system, failure.kind, now) {
            Reason::Known => continue,
            Reason::Finding(root) => Some(root),
            Reason::Nothing => None,
        };
        // A wrong password or a missing tag is a single fault, however many nodes and sources
        // report it.
        let shared = system == System::Api && failure.kind.is_of_login() && root.is_none();
        // So is an upgrade of rmqtop, which outdates the probes of all hosts at once.
        let is_probe = failure.kind.is_of_probe();
        let cause = SharedCause {
            system: if is_probe { System::Host } else { system },
            host: (!shared && !is_probe).then_some(&source.host),
            kind: if is_probe {
                FailureKind::Probe
            } else {
                failure.kind
            },
            root,
        };
        let met = (source.kind, failure);
        by_cause.entry(cause).or_default().push(met);
    }
    let is_blind = findings::is_blind(model, now);
    let found = by_cause.into_iter().map(|(cause, met)| {
        let found = finding(model, &cause, &met);
        let severity = if is_blind && found.severity == Severity::Warning {
            Severity::Unknown
        } else {
            found.severity
        };
        Finding { severity, ..found }
    });
    found.collect()
}

/// The finding for the failed readings that no rule reports. A console tries them again, but a single look has only
/// this one answer, and must not call the cluster healthy without it.
pub fn unanswered(model: &Model, now: Moment) -> Option<Finding> {
    let mut met: Vec<(SourceKind, &SourceFailure)> = Vec::new();
    for (source, failure) in all_failures(model) {
        if is_unanswered(model, &source, failure.kind, now) {
            met.push((source.kind, failure));
        }
    }
    if met.is_empty() || !model.expected.is_empty() {
        return None;
    }
    let title = SourceFact::SourcesUnread {
        sources: kinds(&met),
        host: None,
    };
    let mut finding =
        Finding::new(Rule::S1, Severity::Unknown, model.subject(), title).evidence(messages(&met));
    accepted::mark(model, std::slice::from_mut(&mut finding), now);
    Some(finding)
}

/// The sources that fail. Those that a console polls only rarely have no status, so their readings are asked.
fn all_failures(model: &Model) -> Vec<(SourceId, &SourceFailure)> {
    let statuses = model.sources.values();
    let mut all: Vec<_> = statuses
        .filter_map(|status| Some((status.source.clone(), status.failure.as_ref()?)))
        .collect();
    for host in &model.inventory.hosts {
        let name = &host.name;
        let rare = [
            (
                SourceKind::VirtualHosts,
                model.vhosts_down.get(name).and_then(Reading::failure),
            ),
            (
                SourceKind::Logins,
                model.logins.get(name).and_then(Reading::failure),
            ),
            (
                SourceKind::HaproxyCounters,
                model.counters.get(name).and_then(Reading::failure),
            ),
            (
                SourceKind::Admission,
                model.admissions.get(name).and_then(Reading::failure),
            ),
            (
                SourceKind::Listeners,
                model.ports.get(name).and_then(Reading::failure),
            ),
            (SourceKind::User, model.user.failure()),
            (SourceKind::Links, model.links.failure()),
            (SourceKind::Flow, model.flow.failure()),
        ];
        for (kind, failure) in rare {
            all.extend(failure.map(|failure| (SourceId::new(kind, name.clone()), failure)));
        }
    }
    all
}

/// Whether a source that this operator can usually read has failed, and no finding says so or explains it.
fn is_unanswered(model: &Model, source: &SourceId, kind: FailureKind, now: Moment) -> bool {
    let is_of_node = matches!(
        source.kind,
        SourceKind::VirtualHosts | SourceKind::Logins | SourceKind::Listeners
    );
    let system = if is_of_node || source.kind.is_of_cluster() {
        System::Api
    } else if source.kind == SourceKind::HaproxyCounters {
        System::Haproxy
    } else {
        System::Host
    };
    // A tool that needs root fails in this way for any other login, and so does a list that needs statistics.
    let may_be_barrier = kind == FailureKind::Server
        && (system == System::Host || (source.kind.is_listing() && model.keeps_no_statistics(now)));
    let is_reported = model.sources.values().any(|other| {
        other.failure.is_some()
            && other.source.host == source.host
            && other.source.kind.spec().silence == Some(system)
    });
    let row = source.kind.spec();
    (row.silence.is_none() || row.demand == Demand::Watchers)
        && !(kind.is_barrier() || may_be_barrier || is_reported)
        && matches!(reason(model, source, system, kind, now), Reason::Nothing)
}

/// A cause shared by several sources; without a host, it concerns the whole cluster.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct SharedCause<'a> {
    system: System,
    host: Option<&'a HostName>,
    kind: FailureKind,
    /// The finding that explains it.
    root: Option<Root>,
}

fn finding(
    model: &Model,
    cause: &SharedCause<'_>,
    met: &[(SourceKind, &SourceFailure)],
) -> Finding {
    let host = cause.host.map(|host| Subject::Host(host.clone()));
    let subject = host.unwrap_or_else(|| model.subject());
    let mut finding = Finding::new(Rule::S1, severity(cause.kind), subject, title(cause, met));
    finding.failure = Some(cause.kind);
    finding.blames_certificate = met.iter().any(|(_, failure)| failure.is_of_lapse());
    finding
        .case(cause.kind)
        .evidence(messages(met))
        // A consequence needs no cause of its own: its root finding is the cause.
        .causes(why(model, cause, met).filter(|_| cause.root.is_none()))
        .follows(cause.root.clone())
}

/// Names the system and, if known, how it fails.
fn title(cause: &SharedCause<'_>, met: &[(SourceKind, &SourceFailure)]) -> SourceFact {
    let sources = kinds(met);
    let kind = cause.kind;
    let host = cause.host.cloned();
    let is_of_ssh = matches!(
        kind,
        FailureKind::Refused | FailureKind::Login | FailureKind::HostKey
    );
    let endpoint = match (cause.system, cause.host) {
        (System::Host, None) => return probe_title(met),
        (System::Host, Some(host)) if is_of_ssh => {
            return SourceFact::SshFails { host: host.clone() };
        }
        (System::Host | System::Node, _) => return SourceFact::SourcesUnread { sources, host },
        // The API answers, but requests that involve all members are slow or fail.
        (System::Api, _) if !kind.is_of_login() && !sources.contains(&SourceKind::Management) => {
            return SourceFact::ClusterSourcesUnread { sources, host };
        }
        (System::Api, _) => Endpoint::Api,
        (System::Haproxy, _) => Endpoint::Statistics,
        (System::Amqp, _) => Endpoint::Front,
        (System::Broker, _) => Endpoint::Broker,
    };
    SourceFact::EndpointFails {
        endpoint,
        host,
        kind,
    }
}

fn probe_title(met: &[(SourceKind, &SourceFailure)]) -> SourceFact {
    let is_outdated = met
        .iter()
        .all(|(_, failure)| failure.kind == FailureKind::OutdatedProbe);
    if is_outdated {
        SourceFact::ProbeOutdated
    } else {
        SourceFact::ProbeFails
    }
}

fn kinds(met: &[(SourceKind, &SourceFailure)]) -> Vec<SourceKind> {
    met.iter().map(|(kind, _)| *kind).collect()
}

/// Each message once, in alphabetical order.
fn messages(met: &[(SourceKind, &SourceFailure)]) -> Vec<SourceFact> {
    let mut by_message = BTreeMap::new();
    for (_, failure) in met {
        let message = failure.message.clone();
        by_message.insert(message.to_string(), SourceFact::FailedRequest { message });
    }
    by_message.into_values().collect()
}

/// What explains the failure of a source.
enum Reason {
    /// The configuration intends it, or another finding already reports it.
    Known,
    /// This finding.
    Finding(Root),
    /// Nothing.
    Nothing,
}

fn reason(
    model: &Model,
    source: &SourceId,
    system: System,
    kind: FailureKind,
    now: Moment,
) -> Reason {
    if kind.is_of_probe() {
        return Reason::Nothing;
    }
    let host = &source.host;
    let entry = model.inventory.host(host);
    // The releases that hide their feature flags from a monitoring user have only one metadata store.
    let is_barred = kind == FailureKind::NotConfigured
        && (source.kind == SourceKind::MetadataStore
            || entry.is_some_and(|entry| entry.access == Access::None));
    let is_reported = system == System::Haproxy && balancer::tells(model, host, now);
    if is_barred || is_reported || canary::tells(model, source, now) {
        return Reason::Known;
    }
    let node = entry.and_then(|entry| entry.node.as_ref());
    // An address in front of several members does not belong to any one of them.
    let node = node.filter(|node| model.inventory.host_of(node).is_some());
    if let Some(node) = node {
        let view = model.node(node, now);
        // `rabbitmqctl` is run only while a node is suspect, and its own API has since confirmed
        // that it is running.
        if source.kind == SourceKind::NodeStatus && view.known.own_runs {
            return Reason::Known;
        }
        if matches!(system, System::Api | System::Broker)
            && (model.is_blank_member(node, now) || renamed::impostor(model, &view, now).is_some())
        {
            return Reason::Finding(Root::member(node));
        }
        let silent = model.liveness(host, now) == Liveness::Silent;
        let is_api = system == System::Api && !(kind.is_of_login() && view.member != Some(false));
        let is_its_own = is_api || matches!(system, System::Node | System::Broker);
        let away = view.state != NodeState::Running || view.draining == Some(true);
        let stranger = view.member == Some(false);
        if (silent && view.state != NodeState::Running) || (is_its_own && (away || stranger)) {
            return Reason::Finding(Root::member(node));
        }
        if is_api && let Some(root) = server::shut(model, &view, now) {
            return Reason::Finding(root);
        }
    }
    let frozen = entry.and_then(|entry| frozen::root(model, entry, now));
    if let Some(root) = frozen.filter(|_| kind.is_silence()) {
        return Reason::Finding(root);
    }
    let is_silent = model.liveness(host, now) == Liveness::Silent;
    if is_silent && balancer::tells(model, host, now) {
        return Reason::Finding(Root::balancer(host));
    }
    let is_late = system == System::Api && kind.is_silence();
    let root = is_late.then(|| delay_root(model, now)).flatten();
    root.map_or(Reason::Nothing, Reason::Finding)
}

/// A member that has just stopped answering delays all responses until its peers notice, and so does a slow one.
fn delay_root(model: &Model, now: Moment) -> Option<Root> {
    let holds_up = |state| matches!(state, NodeState::Unreachable | NodeState::Hung);
    let holder = model
        .nodes(now)
        .into_iter()
        .find(|node| holds_up(node.state));
    holder
        .map(|node| Root::member(&node.name))
        .or_else(|| slow::root(model, now))
}

fn severity(kind: FailureKind) -> Severity {
    if kind == FailureKind::HostKey {
        Severity::Critical
    } else {
        Severity::Warning
    }
}

/// What the failure itself says, if that is more than the title does.
fn why(
    model: &Model,
    cause: &SharedCause<'_>,
    met: &[(SourceKind, &SourceFailure)],
) -> Option<SourceFact> {
    let (_, failure) = met.first()?;
    let kind = cause.kind;
    let is_api = cause.system == System::Api;
    if kind == FailureKind::Tls {
        return Some(SourceFact::TlsFails {
            fault: TlsFault::of(failure.message.as_str()),
        });
    }
    if kind.is_of_probe() {
        return Some(SourceFact::ProbeDoesNotFit {
            aim: model.aim.clone(),
        });
    }
    failure_meaning(kind, is_api).map(|_| SourceFact::SourceFails { kind, is_api })
}

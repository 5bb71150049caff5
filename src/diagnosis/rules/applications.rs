//! A1 to A9: what the brokers' logs keep holding against a client, and queues that keep crashing.

mod severity;

use super::symptoms::{log_hints, repeats};
use super::{Rule, define_check, holder};
use crate::causes::linker::Thing;
use crate::facts::ClientFact;
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::remedies::client_remedy;
use rmqtop_model::clients::connections::FEW;
use rmqtop_model::logs::client_errors::between;
use rmqtop_model::queues::{Listed, family, is_unavailable};
use rmqtop_model::text::format::age;
use rmqtop_model::text::words::and;
use rmqtop_model::{
    ClientError, Ends, ErrorObject, ErrorReason, FamilyGroup, HostName, Model, Moment, NodeName,
    Ordered, Resource, SourceKind, Subject,
};
use rmqtop_runbooks::{Advice, advice};
use severity::{severity, waiting};
use std::collections::BTreeMap;
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Admission],
    A1 [Late, Note] {
        title: "the broker keeps rejecting what an application declares or asks for",
        impact: "The application loses its channel each time, and cannot do that work",
        needs: "The brokers' logs: over SSH, or with `check --broker-log`.",
        next: "Change the application as the finding says, or roll it back.",
        origin: "RabbitMQ documentation, Queues: declaration and property equivalence.",
    }
    A2 [Late, Note] {
        title: "an application keeps using a queue or exchange that is missing, down or locked",
        impact: "The application loses its channel each time",
        more: "Passive declarations and standby consumers cause this error on purpose, so they are only info.",
        needs: "The brokers' logs: over SSH, or with `check --broker-log`.",
        next: "Make the application declare what it uses when it connects, or correct the name.",
        origin: "RabbitMQ documentation, Channels: error handling.",
    }
    A3 [Late, Note] {
        title: "an application keeps being cut off because it stays silent",
        impact: "What it has not acknowledged is delivered again, so a long job may never finish",
        needs: "The brokers' logs: over SSH, or with `check --broker-log`.",
        next: "Make it send heartbeats during long jobs, or raise its heartbeat timeout.",
        origin: "RabbitMQ documentation, Heartbeats.",
    }
    A4 [Late, Note] {
        title: "a consumer keeps acknowledging too late, or wrongly",
        impact: "All messages of its channel are delivered again each time",
        needs: "The brokers' logs: over SSH, or with `check --broker-log`.",
        next: "Make it acknowledge each message once, in time, on the channel that delivered it.",
        origin: "RabbitMQ documentation, Consumers: delivery acknowledgement timeout.",
    }
    A5 [Late, Note] {
        title: "the broker keeps rejecting an application's messages",
        impact: "These messages reach no queue, nor do those behind them on the same channel",
        needs: "The brokers' logs: over SSH, or with `check --broker-log`.",
        next: "Correct or split the message, or raise `max_message_size`.",
        origin: "RabbitMQ documentation, Configurable Limits: message size.",
    }
    A6 [Late, Note] {
        title: "a client keeps failing before it has logged in",
        impact: "That client cannot connect",
        needs: "The brokers' logs: over SSH, or with `check --broker-log`.",
        next: "Correct the client's port, TLS or connection settings.",
        origin: "RabbitMQ documentation, Troubleshooting Network Connectivity.",
    }
    A7 [Late, Note, General] {
        title: "a client's connections keep ending without being closed by it",
        impact: "What it has not acknowledged is delivered again",
        more: "Short jobs do this without harm.",
        needs: "The brokers' logs: over SSH, or with `check --broker-log`.",
        next: "If it should stay connected, look for crashes, and for a proxy's idle timeout.",
        origin: "RabbitMQ documentation, Logging: connection lifecycle events.",
    }
    A8 [Late, Note] {
        title: "a client keeps failing with another error",
        impact: "That work fails each time, and it usually loses its channel or connection",
        needs: "The brokers' logs: over SSH, or with `check --broker-log`.",
        next: "Correct the client; the finding quotes the broker.",
        origin: "AMQP 0-9-1: channel and connection exceptions.",
    }
    A9 [Late] {
        title: "a queue keeps crashing",
        impact: "Each crash drops its consumers and its transient messages",
        needs: "The brokers' logs: over SSH, or with `check --broker-log`.",
        next: "Read the crash report in `rmqtop logs`. If the host is not at fault, try restart-app. As a last resort, queue-redeclare replaces the queue.",
        plans: [RestartApp, QueueRedeclare],
        origin: "RabbitMQ's log: Restarting crashed queue.",
    }
};

/// How many findings a rule has at most, and how many further errors one lists.
const LISTED: usize = 10;
/// The log's times are whole seconds, and a client is busy for a moment after its login.
const CLOSE: Duration = Duration::from_secs(2);

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut errors = model.all_client_errors(now).unwrap_or_default();
    errors.extend(model.quiet_client_errors(now));
    errors.retain(|error| !is_over(model, error));
    let graded = by_severity(model, &errors, now);
    let mut found: Vec<Finding> = Vec::new();
    let families = family::group(&graded, |(severity, error)| {
        let object = error
            .latest
            .object
            .as_ref()
            .map(|object| object.name().raw());
        // Errors without an object have no family, so each gets a scope of its own.
        let apart = object.is_none().then_some(&error.latest.words);
        (
            (
                *severity,
                error.state,
                error.reason,
                &error.user,
                &error.vhost,
                apart,
            ),
            object.unwrap_or_default(),
        )
    });
    let mut timeouts: BTreeMap<_, usize> = BTreeMap::new();
    for family in families {
        let (severity, error) = *family.first;
        let own = root(error);
        // Other checks have those.
        if matches!(own.rule, Rule::S14 | Rule::F3) {
            continue;
        }
        // One timeout cuts off the applications of many users.
        let timeout = idle_timeout(model, error);
        if let Some(known) = timeout
            .as_ref()
            .and_then(|timeout| found.get_mut(*timeouts.get(timeout)?))
        {
            add_victim(known, error);
            continue;
        }
        let is_full = found.iter().filter(|known| known.rule == own.rule).count() >= LISTED;
        let mut same = found.iter_mut().filter(|known| known.rule == own.rule);
        match same.rfind(|known| is_full || known.subject == own.subject) {
            None => {
                let own = with_remarks(finding(model, error, severity, now), error, &errors);
                let own = holder::of_queues(own, model, error, now);
                timeouts.extend(timeout.map(|timeout| (timeout, found.len())));
                found.push(with_family(own, &family));
            }
            Some(known) if known.evidence.len() < LISTED => {
                add_error(known, model, error, severity);
            }
            Some(_) => {}
        }
    }

    found
}

/// Whether the list of queues shows that what the last of these errors says is no longer so.
pub(super) fn is_over(model: &Model, error: &ClientError) -> bool {
    let queue = root(error).subject;
    match model.queue_since(&queue, error.last) {
        Some(Listed::Row(row)) => {
            error.misses_object()
                || (error.reason == ErrorReason::QueueDown && !is_unavailable(row))
        }
        Some(Listed::Deleted) => error.reason == ErrorReason::QueueDown,
        None => false,
    }
}

fn by_severity<'a>(
    model: &Model,
    errors: &'a [ClientError],
    now: Moment,
) -> Vec<(Severity, &'a ClientError)> {
    let mut graded: Vec<_> = errors
        .iter()
        .map(|error| (severity(model, error, now), error))
        .collect();
    graded.order_by_key(|(severity, error)| (std::cmp::Reverse(*severity), error.state));
    graded
}

fn add_error(known: &mut Finding, model: &Model, error: &ClientError, severity: Severity) {
    let remedy = client_remedy::advice(error, &model.aim);
    let is_new = severity > Severity::Info
        && known
            .next_step()
            .is_some_and(|step| step.words() != remedy.words());
    let line = ClientFact::FurtherError {
        error: Box::new(error.clone()),
        remedy: is_new.then_some(remedy),
    };
    known.evidence.push(line.into());
    known
        .also_about
        .extend(error.clients().into_iter().map(Subject::from));
}

/// The id of the finding that reports an error with these words.
pub fn id_for_error(words: &str) -> Option<&'static str> {
    ErrorReason::of_quote(words).map(|reason| rule_for(reason).id())
}

fn rule_for(reason: ErrorReason) -> Rule {
    match reason {
        ErrorReason::AccessRefused => Rule::S14,
        ErrorReason::InequivalentArgument
        | ErrorReason::InvalidDeclaration
        | ErrorReason::UnknownExchangeType
        | ErrorReason::Deprecated
        | ErrorReason::Unsupported
        | ErrorReason::LimitReached => Rule::A1,
        ErrorReason::NotFound
        | ErrorReason::Probe
        | ErrorReason::ResourceLocked
        | ErrorReason::ExclusiveConsumer
        | ErrorReason::QueueDown
        | ErrorReason::QueueHung => Rule::A2,
        ErrorReason::MissedHeartbeats | ErrorReason::SendTimeout => Rule::A3,
        ErrorReason::ConsumerTimeout | ErrorReason::UnknownDeliveryTag => Rule::A4,
        ErrorReason::MessageTooLarge | ErrorReason::InvalidMessage => Rule::A5,
        ErrorReason::Negotiation
        | ErrorReason::TlsOnPlainPort
        | ErrorReason::TlsAlert
        | ErrorReason::NotAmqp => Rule::A6,
        ErrorReason::Dropped | ErrorReason::Closed | ErrorReason::CredentialExpired => Rule::A7,
        ErrorReason::ProtocolViolation | ErrorReason::Other => Rule::A8,
        ErrorReason::Remark => Rule::F3,
        ErrorReason::QueueCrashed => Rule::A9,
    }
}

/// The finding that reports these errors.
pub(super) fn root(error: &ClientError) -> Root {
    let rule = rule_for(error.reason);
    if rule == Rule::S14 {
        return Root::new(rule, Subject::Clients);
    }
    let subject = match (
        &error.vhost,
        &error.queue,
        &error.latest.object,
        &error.user,
    ) {
        (Some(vhost), Some(queue), ..) => Subject::queue(vhost, queue),
        (Some(vhost), _, Some(ErrorObject::Exchange(name)), _) => {
            Subject::exchange(vhost, name.raw())
        }
        (.., Some(user)) => Subject::Resource {
            kind: Resource::Users,
            name: user.clone(),
        },
        _ => Subject::Clients,
    };
    Root::new(rule, subject)
}

/// Whether the list of connections could name an application, or show that it has no channel left.
pub(crate) fn needs_connections(model: &Model, now: Moment) -> bool {
    let errors = model.client_errors(now).unwrap_or_default();
    let is_unnamed = |error: &ClientError| error.application.is_none() && error.user.is_some();
    (errors.iter().any(is_unnamed) || !model.past_consumer_errors(now).is_empty())
        && model.connection_count(now).is_some_and(|open| open <= FEW)
}

/// Whether the load balancers' files could explain why connections end.
pub(crate) fn needs_timeouts(model: &Model, now: Moment) -> bool {
    let errors = model.all_client_errors(now).unwrap_or_default();
    errors
        .iter()
        .any(|error| error.reason == ErrorReason::Dropped && error.lifetime.is_some())
}

/// The idle timeout after which each of these connections ended, and the load balancers that have it.
fn idle_timeout<'m>(
    model: &'m Model,
    error: &ClientError,
) -> Option<(Duration, Vec<&'m HostName>)> {
    let lifetime = error
        .lifetime
        .filter(|_| error.reason == ErrorReason::Dropped)?;
    let fitting: Vec<_> = model
        .idle_limits()
        .filter(|(_, limit)| limit.abs_diff(lifetime) <= CLOSE)
        .collect();
    Some((
        fitting.first()?.1,
        fitting.iter().map(|(host, _)| *host).collect(),
    ))
}

fn finding(model: &Model, error: &ClientError, severity: Severity, now: Moment) -> Finding {
    let Root { rule, subject } = root(error);
    let since = |time| Duration::try_from(now.wall.duration_since(time)).unwrap_or_default();
    let often = ClientFact::ErrorTimes {
        times: error.count,
        first: since(error.first),
        last: since(error.last),
        hosts: error.hosts.clone(),
    };
    let latest = ClientFact::LatestError {
        operation: error.latest.operation.clone(),
        words: error.latest.words.clone(),
    };
    let names = (error.applications.len() > 1).then(|| ClientFact::ConnectionNames {
        names: error.applications.clone(),
    });
    let lifetime = error.lifetime.filter(|_| rule == Rule::A7);
    let waiting = waiting(model, error, now).filter(|_| severity == Severity::Critical);
    let (title, step) = title_and_step(model, error);
    Finding::new(rule, severity, subject, title)
        .evidence([often, latest])
        .evidence(names)
        .evidence(origin(model, error))
        .evidence(lifetime.map(|lifetime| ClientFact::SameLifetime { lifetime }))
        .evidence(waiting.map(|(ready, _)| ClientFact::WaitingMessages { ready }))
        .step(step)
        .also_about(error.clients())
        .follows(explained_by(model, error))
        .touching((error.reason == ErrorReason::TlsAlert).then_some(Thing::Handshakes))
        .spanning(error)
}

fn title_and_step(model: &Model, error: &ClientError) -> (ClientFact, Advice) {
    let error = Box::new(error.clone());
    let Some((limit, hosts)) = idle_timeout(model, &error) else {
        let step = client_remedy::advice(&error, &model.aim);
        return (ClientFact::ErrorSeries { error }, step);
    };
    let title = ClientFact::IdleTimeout { error, limit };
    let hosts = and(hosts);
    let limit = age(limit);
    let step = advice!(
        "set `timeout client 3h` and `timeout server 3h` (or `timeout tunnel`) in haproxy.cfg on \
         {hosts}, and reload HAProxy; or give the application a heartbeat below {limit}"
    );
    (title, step)
}

/// Adds what the broker logs beside an error that no rule knows. That may show that the client is not at fault.
fn with_remarks(mut finding: Finding, error: &ClientError, all: &[ClientError]) -> Finding {
    let remarks = || {
        all.iter()
            .filter(|remark| repeats::is_same_fault(remark, error))
    };
    let mut entries = std::iter::once(error)
        .chain(remarks())
        .filter(|_| error.reason == ErrorReason::Other);
    if let Some(cause) = entries.find_map(|entry| log_hints::for_entry(entry.latest.words.raw())) {
        finding.causes = vec![cause];
    }
    finding.evidence(remarks().map(|remark| ClientFact::LoggedWith {
        words: remark.latest.words.clone(),
    }))
}

/// The finding about the cluster that would explain these errors.
fn explained_by(model: &Model, error: &ClientError) -> Option<Root> {
    if error.reason == ErrorReason::TlsAlert {
        return Some(Root::new(Rule::S7, model.subject()));
    }
    if error.latest.has_proxy_header() {
        return Some(Root::new(Rule::H7, model.subject()));
    }
    if !matches!(
        error.reason,
        ErrorReason::QueueDown | ErrorReason::QueueHung
    ) {
        return None;
    }
    let home = between(error.latest.words.raw(), "home node '", "'");
    Some(match home.and_then(|name| NodeName::parse(name).ok()) {
        Some(node) => Root::member(&node),
        None => Root::new(Rule::Q1, root(error).subject),
    })
}

/// Adds the clients of `error` to the finding about the timeout that cuts them off.
fn add_victim(finding: &mut Finding, error: &ClientError) {
    if finding.evidence.len() < LISTED {
        let error = Box::new(error.clone());
        finding
            .evidence
            .push(ClientFact::FurtherVictim { error }.into());
    }
    finding
        .also_about
        .extend(error.clients().into_iter().map(Subject::from));
}

/// Where a client without a name connects from. Behind a load balancer its address proves nothing.
fn origin(model: &Model, error: &ClientError) -> Option<ClientFact> {
    let ends = error
        .latest
        .client
        .connection
        .as_ref()
        .and_then(|name| Ends::from_name(name.raw()));
    let own = ends.and_then(|ends| model.behind_balancer(ends, None));
    if let Some(own) = own {
        return Some(ClientFact::LastAddress { address: own.ip() });
    }
    let client = Some(&error.latest.client).filter(|client| client.application.is_none())?;
    let (from, to) = client.connection.as_ref()?.raw().split_once(" -> ")?;
    let route = || {
        let ends = Ends {
            client: from.parse().ok()?,
            broker: to.parse().ok()?,
        };
        let mut nodes = error
            .hosts
            .iter()
            .filter_map(|host| model.inventory.host(host)?.node.as_ref());
        let routes: Vec<_> = nodes
            .by_ref()
            .filter_map(|node| model.route_between(ends, node))
            .collect();
        routes.into_iter().min()
    };
    Some(ClientFact::UnnamedClient {
        peer: client.peer()?.to_owned(),
        route: route(),
    })
}

/// Lets the finding about one queue or exchange stand for its whole family.
fn with_family(
    mut finding: Finding,
    family: &FamilyGroup<'_, (Severity, &ClientError)>,
) -> Finding {
    let Some(pattern) = &family.pattern else {
        return finding;
    };
    let others = || family.members.iter().skip(1).map(|(_, error)| *error);
    let title = ClientFact::ErrorFamily {
        fact: Box::new(finding.title),
        others: others().count(),
        pattern: pattern.clone(),
    };
    finding.title = title.into();
    let objects = others().filter_map(|error| error.latest.object.as_ref());
    let names = objects.map(ErrorObject::name).cloned().collect();
    finding
        .evidence([ClientFact::OtherObjects { names }])
        .also_about(others().map(|error| root(error).subject))
        .also_about(others().flat_map(ClientError::clients))
}

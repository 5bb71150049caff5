//! Owns what the brokers' logs say about clients that they keep refusing: S10 (logins), S11 (limits),
//! S14 (permissions) and S16 (expired certificates that no file shows).

use super::grant;
use crate::causes::cause::NextStep;
use crate::causes::linker::Thing;
use crate::facts::{ClientFact, ResourceFact};
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::remedies::next::{on_cluster, on_member};
use crate::remedies::remedy::Remedy;
use crate::rules::broker::admission;
use crate::rules::front::canary::trip::is_canary_refusal;
use crate::rules::{Rule, define_check, holder};
use rmqtop_commands::shell::argv::quoted;
use rmqtop_model::inventory::amqp_route::PROOF_QUEUE;
use rmqtop_model::{
    Denial, DenialReason, HostEntry, LimitOwner, Model, Moment, NodeName, Ongoing, Rmqtop, Shown,
    SourceKind, Subject, VhostName,
};
use rmqtop_runbooks::{Runbook, advice};
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Admission],
    S14 [] {
        title: "a client keeps being refused for lack of a permission",
        impact: "That client cannot work, and keeps trying",
        more: "Other clients are not affected.",
        needs: "The brokers' logs: over SSH, or with `check --broker-log`.",
        next: "If the user should have access, grant it with permission-set.",
        plans: [PermissionSet],
        origin: "RabbitMQ documentation, Access Control: troubleshooting authorisation.",
    }
    S16 [] {
        title: "TLS handshakes keep failing because of an expired certificate",
        impact: "These clients cannot connect",
        more: "Either their own certificate or one of the broker's intermediate certificates has expired.",
        needs: "The brokers' logs: over SSH, or with `check --broker-log`.",
        next: "Renew the certificate that the finding names. If it is a broker's, then run certificate-reload.",
        plans: [CertificateReload],
        origin: "RFC 8446, 6.2: certificate_expired.",
    }
};

/// How many reasons a finding lists.
const LISTED: usize = 5;
/// In old releases each acceptor lets one more client in.
const ACCEPTORS: u64 = 10;

/// The refusals of applications whose reason is still there.
pub(crate) fn current(model: &Model, now: Moment) -> Vec<Ongoing<'_>> {
    let mut denials = model.ongoing_denials(now);
    denials.retain(|it| !is_canary_refusal(model, &it.denial));
    denials.retain(|it| {
        !it.denial
            .line
            .as_str()
            .contains(&format!("queue '{PROOF_QUEUE}"))
    });
    denials.retain(|it| !is_lifted(model, &it.denial, now));
    denials.retain(|it| {
        let is_renewed = |host: &&_| model.has_renewed_since(host, it.denial.last, now);
        let is_over = !it.hosts.is_empty() && it.hosts.iter().all(is_renewed);
        it.denial.reason != DenialReason::ServerCertificate || !is_over
    });
    denials
}

/// The rule that reports such refusals; a member's limit is judged by its connections instead.
pub(crate) const fn rule(reason: &DenialReason) -> Option<Rule> {
    Some(match reason {
        DenialReason::Password(_) | DenialReason::Loopback(_) => Rule::S10,
        DenialReason::Vhost(..) | DenialReason::NoVhost(_) | DenialReason::Resource(..) => {
            Rule::S14
        }
        DenialReason::Connections(..) | DenialReason::Channels(..) => Rule::S11,
        DenialReason::ServerCertificate | DenialReason::ClientCertificate => Rule::S16,
        DenialReason::NodeConnections(_) => return None,
    })
}

pub(crate) fn explain(model: &Model, ongoing: &Ongoing<'_>, now: Moment) -> Option<Finding> {
    let Ongoing { denial, hosts, .. } = ongoing;
    let host = hosts.first().and_then(|name| model.inventory.host(name));
    let host = host.or_else(|| model.inventory.nodes().next().map(|(host, _)| host))?;
    let mut finding = finding(model, host, denial, now)?
        .in_vhosts(denial.reason.vhost())
        .touching(denial.reason.user().cloned().map(Thing::User));
    // A limit is a state, and says more than the refusals at it.
    if finding.rule != Rule::S11 {
        let repeated = ResourceFact::RepeatedRefusal {
            fact: Box::new(finding.title),
            times: denial.count,
        };
        finding.title = repeated.into();
    }
    finding.span = ongoing.span(now);
    Some(finding)
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut found: Vec<Finding> = Vec::new();
    for ongoing in current(model, now) {
        let Some(new) = explain(model, &ongoing, now) else {
            continue;
        };
        let line = evidence(&ongoing);
        // One finding for each rule: the gravest or most frequent reason gets the title and the remedy.
        match found.iter_mut().find(|it| it.rule == new.rule) {
            None => found.push(new.evidence([line])),
            Some(known) if new.severity > known.severity => {
                *known = new.evidence([line]).evidence(known.evidence.clone());
            }
            Some(known) if known.evidence.len() < LISTED => known.evidence.push(line.into()),
            Some(_) => {}
        }
    }
    let nodes = model.inventory.nodes();
    found.extend(nodes.filter_map(|(host, node)| of_full_node(model, host, node, now)));
    found
}

/// Whether the limit that refused a client has been raised or removed since.
fn is_lifted(model: &Model, denial: &Denial, now: Moment) -> bool {
    let DenialReason::Connections(owner, then) = &denial.reason else {
        return false;
    };
    let limit = model.connection_limit(owner, now);
    limit.is_ok_and(|limit| limit.is_none_or(|limit| limit > *then))
}

/// Whether the present limits decide on a refusal.
pub(crate) fn needs_limits(model: &Model, now: Moment) -> bool {
    let mut denials = model.ongoing_denials(now).into_iter();
    denials.any(|it| {
        matches!(
            it.denial.reason,
            DenialReason::Connections(..) | DenialReason::Channels(..)
        )
    })
}

pub(crate) fn evidence(Ongoing { denial, hosts, .. }: &Ongoing<'_>) -> ResourceFact {
    ResourceFact::LoggedRefusals {
        times: denial.count,
        within: denial.first,
        hosts: hosts.iter().copied().cloned().collect(),
        peer: denial.peer.clone(),
        line: denial.line.clone(),
    }
}

fn finding(model: &Model, host: &HostEntry, denial: &Denial, now: Moment) -> Option<Finding> {
    let step =
        |remedy: Remedy, by_hand: &str| on_cluster(model, remedy.or_by_hand(ctl(host, by_hand)));
    let set_user = |user: &str| {
        Remedy::answering(
            Runbook::UserSet,
            [("user", user), ("password-file", "FILE")],
        )
    };
    Some(match &denial.reason {
        DenialReason::Password(user) => {
            let change = step(
                set_user(user.raw()),
                &format!("change_password {}", word(user)),
            );
            let next = advice!(
                "correct the client's login, or set the password with {}",
                change
            );
            login(model, user, ClientFact::InvalidCredentials, next)
        }
        DenialReason::Loopback(user) => {
            let next = advice!(
                "give the client its own user: {}",
                step(set_user("NAME"), "add_user NAME")
            );
            login(model, user, ClientFact::LoopbackUser, next)
        }
        DenialReason::Vhost(user, vhost) => shut_out(host, user, vhost),
        DenialReason::Resource(user, vhost) => {
            too_narrow(model, host, (user, vhost), &denial.line, now)
        }
        DenialReason::NoVhost(vhost) => {
            let title = ResourceFact::MissingVhost {
                vhost: vhost.clone(),
            };
            let add = step(
                Remedy::answering(Runbook::VhostCreate, [("name", vhost.0.raw())]),
                &format!("add_vhost {}", word(&vhost.0)),
            );
            let next = advice!(
                "correct the client's address; if it was deleted, restore it from an export with \
                 {}, or {}",
                Runbook::DefinitionsRestore.named(),
                add
            );
            critical(Rule::S14, title, next)
        }
        DenialReason::Connections(owner, limit) => {
            let finding = connections(model, owner, *limit, now);
            holder::of_limit(finding, model, owner, *limit, now)
        }
        DenialReason::Channels(user, limit) => {
            let finding = channels(model, host, user.as_ref(), *limit);
            holder::of_channels(finding, model, user.as_ref(), now)
        }
        DenialReason::ServerCertificate | DenialReason::ClientCertificate => {
            handshakes(model, host, &denial.reason)
        }
        DenialReason::NodeConnections(_) => return None,
    })
}

fn ctl(host: &HostEntry, words: &str) -> String {
    let command = host.services.tool(&format!("rabbitmqctl {words}"));
    format!("{command} on {}", host.name)
}

fn word(name: &Shown) -> String {
    quoted(name.as_str())
}

fn grant(host: &HostEntry, user: &Shown, vhost: &VhostName) -> String {
    let (vhost, user) = (word(&vhost.0), word(user));
    ctl(
        host,
        &format!("set_permissions -p {vhost} {user} '.*' '.*' '.*'"),
    )
}

fn critical(rule: Rule, title: ResourceFact, next: impl Into<NextStep>) -> Finding {
    Finding::new(rule, Severity::Critical, Subject::Clients, title).step(next)
}

/// S14 for a user.
fn forbidden(user: &Shown, title: ResourceFact) -> Finding {
    Finding::new(Rule::S14, Severity::Critical, Subject::Clients, title).case(user)
}

/// S11 for the channels of a user, or else of a node.
fn channels(model: &Model, host: &HostEntry, user: Option<&Shown>, limit: u64) -> Finding {
    let higher = limit.saturating_mul(2).max(1);
    let (title, raise) = match user {
        Some(user) => {
            let limits = format!(r#"'{{"max-channels":{higher}}}'"#);
            let command = format!("set_user_limits {} {limits}", word(user));
            let user = user.clone();
            (
                ResourceFact::UserChannelLimit { user, limit },
                ctl(host, &command),
            )
        }
        None => (
            ResourceFact::NodeChannelLimit {
                host: host.name.clone(),
                limit,
            },
            format!("`channel_max_per_node = {higher}` in its rabbitmq.conf, and a restart"),
        ),
    };
    let next = format!(
        "restart the client that leaks channels ({}), or raise the limit: {raise}",
        model.aim.quoted(Rmqtop::Connections)
    );
    critical(Rule::S11, title, next)
}

/// S10. Somebody who guesses passwords harms no client, and must not raise the highest alert.
fn login(model: &Model, user: &Shown, cause: ClientFact, next: impl Into<NextStep>) -> Finding {
    let title = ResourceFact::RefusedLogin { user: user.clone() };
    Finding::new(Rule::S10, Severity::Warning, model.subject(), title)
        .case(user)
        .causes([cause])
        .step(next)
        .follows(Root::new(Rule::S6, model.subject()))
}

fn widening(host: &HostEntry, user: &Shown, vhost: &VhostName, line: &Shown) -> String {
    if line.as_str().contains("access to topic '") {
        return "widen its topic permissions with `rabbitmqctl set_topic_permissions`".to_owned();
    }
    let list = ctl(host, &format!("list_user_permissions {}", word(user)));
    let grant = grant(host, user, vhost);
    format!("widen the patterns that {list} shows; {grant} allows all")
}

/// S11 for a user or a virtual host.
fn connections(model: &Model, owner: &LimitOwner, limit: u64, now: Moment) -> Finding {
    let (key, name) = match owner {
        LimitOwner::Vhost(vhost) => ("vhost", &vhost.0),
        LimitOwner::User(user) => ("user", user),
    };
    let set_to = |limit: &str| {
        Runbook::ConnectionLimit
            .command()
            .word(limit)
            .assignment(key, name)
    };
    let title = ResourceFact::ConnectionLimit {
        owner: owner.clone(),
        limit,
    };
    if limit == 0 {
        let next = NextStep::Manual(advice!(
            "unless a run (`rmqtop runs`) or an operator is blocking them on purpose, {}",
            on_cluster(model, set_to("none"))
        ));
        return Finding::new(Rule::S11, Severity::Warning, Subject::Clients, title).causes([next]);
    }
    Finding::new(Rule::S11, Severity::Critical, Subject::Clients, title)
        .evidence([ResourceFact::HoldersListed {
            aim: model.aim.clone(),
        }])
        .answered_by(set_to(
            &holder::raised_limit(model, owner, limit, now).to_string(),
        ))
}

/// S16.
fn handshakes(model: &Model, host: &HostEntry, reason: &DenialReason) -> Finding {
    let (title, next) = if *reason == DenialReason::ClientCertificate {
        let next = NextStep::from(
            "renew the certificate of the client that cannot connect, and restart it",
        );
        (ResourceFact::ClientCertificateExpired, next)
    } else {
        let next = NextStep::Manual(advice!(
            "renew the intermediate certificates in `ssl_options.certfile` and `cacertfile` on \
             {}, and compare the clients' clocks; then {}",
            host.name,
            on_cluster(model, Runbook::CertificateReload)
        ));
        (ResourceFact::BrokerCertificateRejected, next)
    };
    Finding::new(Rule::S16, Severity::Warning, Subject::Clients, title)
        .causes([next])
        .follows(Root::new(Rule::S7, model.subject()))
}

/// The `connection_max` of a member that has reached it, and the last refusal. Old releases log none, and
/// refusals stop when the server is taken out, so the number of connections decides.
pub(super) fn full_node<'m>(
    model: &'m Model,
    node: &NodeName,
    now: Moment,
) -> Option<(u64, Option<&'m Shown>)> {
    let report = model.admission(&model.inventory.host_of(node)?.name, now)?;
    let logged = report
        .log
        .iter()
        .flat_map(|log| &log.denials)
        .filter_map(|denial| {
            let DenialReason::NodeConnections(limit) = denial.reason else {
                return None;
            };
            let uptime = model.node(node, now).stats.and_then(|it| it.uptime_ms);
            let is_of_this_run = uptime.is_none_or(|it| Duration::from_millis(it) > denial.last);
            is_of_this_run.then_some((limit, denial))
        });
    let logged = logged.min_by_key(|(_, denial)| denial.last);
    let limit = logged.map(|(limit, _)| limit).or(report.most_connections)?;
    let is_full = match model.connections_of(node, now) {
        // A limit that is in no file may have been lifted as quickly as it was set.
        Some(open)
            if open > limit
                && report.most_connections != Some(limit)
                && logged.is_some_and(|(_, denial)| denial.last > Duration::from_secs(30)) =>
        {
            false
        }
        // Many more show that somebody has raised it.
        Some(open) => (limit..=limit.saturating_add(ACCEPTORS)).contains(&open),
        None => logged.is_some_and(|(_, denial)| denial.goes_on()),
    };
    is_full.then_some((limit, logged.map(|(_, denial)| &denial.line)))
}

/// S11 for a member.
fn of_full_node(model: &Model, host: &HostEntry, node: &NodeName, now: Moment) -> Option<Finding> {
    let (limit, line) = full_node(model, node, now)?;
    let title = ResourceFact::NodeFull {
        node: node.clone(),
        limit,
    };
    let holder = holder::on_node(model, node, now);
    let finding = Finding::new(
        Rule::S11,
        Severity::Critical,
        Subject::Node(node.clone()),
        title,
    )
    .evidence(line.map(|line| ResourceFact::LoggedShortage { line: line.clone() }))
    .evidence(holder.as_ref().map(holder::Holder::fact));
    let next = NextStep::Manual(advice!(
        "restart the client that leaks connections, or set `connection_max = {}` in \
         rabbitmq.conf on {} (in place of any `max_connections`), then {}",
        limit.saturating_mul(2).max(1000),
        host.name,
        on_member(model, Runbook::RestartNode, node)
    ));
    Some(admission::remedied(model, node, now, finding, |it| {
        it.causes(holder.and_then(|holder| holder.capping(model, limit)))
            .causes([next])
    }))
}

/// S14 for a user without permissions in a virtual host.
fn shut_out(host: &HostEntry, user: &Shown, vhost: &VhostName) -> Finding {
    // The log cannot tell yet what it uses.
    let own = [("user", user.raw()), ("vhost", vhost.0.raw())];
    let remedy = Remedy::answering(
        Runbook::PermissionSet,
        own.into_iter()
            .chain(["configure", "write", "read"].map(|kind| (kind, ".*"))),
    );
    let by_hand = format!(
        "if it should have access, {}, or narrower patterns",
        grant(host, user, vhost)
    );
    let title = ResourceFact::NoPermissions {
        user: user.clone(),
        vhost: vhost.clone(),
    };
    forbidden(user, title).answered_by(remedy.or_by_hand(by_hand))
}

/// S14 for a user whose patterns do not cover an object.
fn too_narrow(
    model: &Model,
    host: &HostEntry,
    (user, vhost): (&Shown, &VhostName),
    line: &Shown,
    now: Moment,
) -> Finding {
    let title = ResourceFact::NarrowPermissions {
        user: user.clone(),
        vhost: vhost.clone(),
    };
    let finding = forbidden(user, title);
    match grant::narrowest(model, (user, vhost), line, now) {
        Some(remedy) => finding
            .answered_by(remedy)
            .evidence(grant::narrower(model, line, now)),
        None => finding.step(format!(
            "if it should have access, {}",
            widening(host, user, vhost, line)
        )),
    }
}

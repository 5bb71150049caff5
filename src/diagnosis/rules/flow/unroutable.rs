//! Q11: messages are published, but no queue takes them.

use super::clients::{labels, whereabouts};
use crate::causes::cause::{Cause, WithStep};
use crate::causes::linker::Thing;
use crate::facts::{Fact, RouteFact};
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_forecast::routing::route_trace;
use rmqtop_model::definitions::catalog::exchange_name;
use rmqtop_model::metrics::flow::{self, UNROUTABLE_SPAN};
use rmqtop_model::{
    ConsumingClient, ExchangeFlow, FlowReport, Model, Moment, Policy, PolicyPattern, Resource,
    Rmqtop, SourceKind, Subject, Target, Unrouted, VhostName,
};
use rmqtop_runbooks::{Advice, Runbook, advice};
use std::collections::BTreeMap;
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Flow],
    Q11 [Late, Note] {
        title: "published messages reach no queue",
        impact: "The broker confirms these messages and drops them, unless the publisher set `mandatory`",
        needs: "The management API with statistics. Before 3.12 also the feature flag \
            drop_unroutable_metric.",
        next: "`rmqtop list publishers --faults` shows who sends them, and \
            `rmqtop route EXCHANGE KEY` shows why a key misses. Add the binding (bind), correct the routing key, or \
            give the exchange an alternate exchange, whose queue also shows the keys. If it is intended, accept the finding.",
        check: "The Timeline, for a binding that was removed, or a queue that expired or was deleted and took its \
            bindings along. At the default exchange, replies to clients that have gone are normal.",
        origin: "Alert rules of the RabbitMQ cluster operator: UnroutableMessages.",
    }
};

/// Replies to callers that have gone are unroutable too; up to one in this many messages is normal.
const LATE_REPLIES: u64 = 100;
const NAMED_EXCHANGES: usize = 5;
/// An exchange, which tells a habit from a fault, may show a loss this much later than its virtual host.
const EXCHANGES_LAG: Duration = Duration::from_secs(30);

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let Some(flow) = model.current_flow(now) else {
        return Vec::new();
    };
    let (dropped, returned) = flow.totals.unroutable();
    let all = dropped + returned;
    if all == 0 {
        return Vec::new();
    }
    let mut found: Vec<Finding> = flow
        .exchanges
        .iter()
        .filter_map(|exchange| of_exchange(model, flow, exchange, all, now))
        .collect();
    // An exchange that copies other messages to several queues hides those that it loses.
    let is_explained = |vhost: &VhostName| {
        flow.exchanges.iter().any(|exchange| {
            exchange.vhost == *vhost
                && (exchange.lost() > 0 || habit(exchange).is_some())
                && exchange.incoming.increase_within(UNROUTABLE_SPAN) > 0
        })
    };
    let hidden: Vec<_> = flow
        .unrouted
        .iter()
        .filter(|(vhost, _)| !is_explained(vhost))
        .collect();
    if !hidden.is_empty() || (found.is_empty() && flow.unrouted.is_empty()) {
        found.push(of_unknown_exchange(model, flow, &hidden, all, now));
    }
    for finding in &mut found {
        let vhost = finding.touches.iter().find_map(|thing| {
            let Thing::Vhost(vhost) = thing else {
                return None;
            };
            Some(vhost)
        });
        let vhost = vhost.or(hidden.first().map(|(vhost, _)| *vhost));
        let own = vhost.and_then(|vhost| flow.unrouted.get(vhost));
        if let Some(quiet) = flow.totals.routed_for(own) {
            finding.title = RouteFact::RoutedAgain {
                fact: Box::new(finding.title.clone()),
                quiet: quiet.length,
            }
            .into();
            if quiet.ends_steady_loss {
                finding.severity = Severity::Info;
                finding.drop_steps();
            }
        }
    }
    found
}

/// The losses in the `hidden` virtual hosts, or without any `all` of the cluster.
fn of_unknown_exchange(
    model: &Model,
    flow: &FlowReport,
    hidden: &[(&VhostName, &Unrouted)],
    all: u64,
    now: Moment,
) -> Finding {
    let within = |span| {
        hidden
            .iter()
            .map(|(_, own)| own.messages.increase_within(span))
            .sum::<u64>()
    };
    let lost = if hidden.is_empty() {
        all
    } else {
        within(UNROUTABLE_SPAN)
    };
    let severity = if within(EXCHANGES_LAG) == lost || (lost <= 2 && !hidden.is_empty()) {
        Severity::Info
    } else {
        Severity::Warning
    };
    let vhosts: Vec<_> = hidden.iter().map(|(vhost, _)| *vhost).collect();
    let title = RouteFact::Unroutable {
        messages: lost,
        vhosts: vhosts.iter().copied().cloned().collect(),
    };
    let senders = publishers(model, &flow.unrouted_by, None, &vhosts, now);
    let command = Rmqtop::List("publishers --faults");
    let is_restricted = model
        .user
        .last()
        .is_some_and(|user| !user.has_any(&["administrator"]));
    let is_unseen = |vhost: &VhostName| {
        flow.exchanges
            .iter()
            .all(|exchange| exchange.vhost != *vhost)
    };
    let unseen = hidden
        .iter()
        .find(|(vhost, _)| is_restricted && is_unseen(vhost));
    let rights = unseen.map(|&(vhost, _)| RouteFact::HiddenExchanges {
        vhost: vhost.clone(),
    });
    finding(flow, senders, severity, model.subject(), title)
        .evidence(rights)
        .step(format!(
            "{} shows their exchange; add the binding there, or correct the publisher's routing \
             key",
            model.aim.quoted(command)
        ))
}

/// Why the clients of this exchange publish whether or not anybody listens.
fn habit(exchange: &ExchangeFlow) -> Option<RouteFact> {
    let name = exchange.name.raw();
    if exchange.is_celery_broadcast() {
        Some(RouteFact::CeleryBroadcast)
    } else if !exchange.publishers.is_empty()
        && exchange.publishers.iter().all(|client| client.is_mqtt)
        && !name.is_empty()
    {
        Some(RouteFact::MqttPublishers)
    } else {
        None
    }
}

/// How many of an exchange's messages reached nobody. Its two counters are sampled apart and differ by a few, so its virtual
/// host must have counted such messages too.
fn lost_at(flow: &FlowReport, exchange: &ExchangeFlow, all: u64) -> u64 {
    // This type counts the messages that it keeps for later as unroutable.
    if exchange.kind == "x-delayed-message" {
        return 0;
    }
    let Some(own) = flow.unrouted.get(&exchange.vhost) else {
        return if flow.unrouted.is_empty() {
            exchange.lost().min(all)
        } else {
            0
        };
    };
    let counted = own.messages.increase_within(UNROUTABLE_SPAN);
    let noise = exchange.incoming.rises().into_iter().max().unwrap_or(0) + 2;
    let has_other_source = flow.exchanges.iter().any(|other| {
        other.vhost == exchange.vhost
            && other.name != exchange.name
            && (other.lost() > exchange.lost() || habit(other).is_some())
    });
    if has_other_source && exchange.routed > 0 && exchange.lost() <= noise {
        0
    } else {
        exchange.lost().min(counted)
    }
}

/// `all` is the number of unroutable messages in the cluster.
fn of_exchange(
    model: &Model,
    flow: &FlowReport,
    exchange: &ExchangeFlow,
    all: u64,
    now: Moment,
) -> Option<Finding> {
    let lost = Some(lost_at(flow, exchange, all)).filter(|lost| *lost > 0)?;

    let name = route_trace::exchange_label(exchange.name.raw());
    let (severity, cause) = judge(flow, exchange, lost);
    let rises = flow
        .unrouted
        .get(&exchange.vhost)
        .map_or_default(|own| own.messages.rises());
    let steps = rises
        .chunks(3)
        .take_while(|some| some.iter().any(|rise| *rise > 0))
        .count()
        * 3;
    let step = step(model, exchange, severity);
    let title = RouteFact::UnroutableAt {
        messages: lost,
        exchange: name.clone(),
        vhost: exchange.vhost.clone(),
    };
    let keys = bound_keys(exchange);
    Some(
        finding(
            flow,
            publishers(model, &exchange.publishers, Some(exchange), &[], now),
            severity,
            Subject::Resource {
                kind: Resource::Exchanges,
                name,
            },
            title,
        )
        .evidence(keys)
        .also_about([Subject::exchange(&exchange.vhost, exchange.name.raw())])
        .causes(lost_route(model, exchange, now).filter(|_| severity > Severity::Info))
        .causes([cause.then(step)])
        .began(
            model
                .flow
                .seen_at()?
                .earlier(flow::STEP * u32::try_from(steps).ok()?),
        )
        .in_vhosts([&exchange.vhost]),
    )
}

fn finding(
    flow: &FlowReport,
    publishers: Vec<Fact>,
    severity: Severity,
    subject: Subject,
    title: RouteFact,
) -> Finding {
    let (dropped, returned) = flow.totals.unroutable();
    Finding::new(Rule::Q11, severity, subject, title)
        .evidence([RouteFact::UnroutedTotals { dropped, returned }])
        .evidence(publishers)
}

fn step(model: &Model, exchange: &ExchangeFlow, severity: Severity) -> Advice {
    let bind = Runbook::Bind
        .command()
        .word(&exchange.name)
        .left_open("--to QUEUE --key KEY");
    match severity {
        Severity::Info => "nothing, unless somebody misses them".into(),
        _ if exchange.kind == "headers" => advice!(
            "compare the publisher's headers, and their types, with the bindings: {} with \
             `--header NAME=VALUE` shows why one misses",
            model.aim.quoted(Rmqtop::Route)
        ),
        _ if exchange.name.is_empty() => {
            advice!(
                "declare that queue ({}), or correct the publisher's routing key",
                Runbook::QueueDeclare.named()
            )
        }
        Severity::Warning | Severity::Critical | Severity::Unknown => advice!(
            "correct the publisher's routing key, or add the binding: {}",
            bind.in_vhost(exchange.vhost.0.as_str()).run(&model.aim)
        ),
    }
}

/// Who sends the unroutable messages: by the members' own counters if those were read, which know the exchange too.
fn publishers(
    model: &Model,
    suspects: &[ConsumingClient],
    exchange: Option<&ExchangeFlow>,
    vhosts: &[&VhostName],
    now: Moment,
) -> Vec<Fact> {
    let mut counted: BTreeMap<_, Vec<ConsumingClient>> = BTreeMap::new();
    for row in model.publications(now) {
        if let (Target::Nowhere, Some(name), Some(connection)) =
            (&row.target, &row.exchange, &row.connection)
            && exchange.is_none_or(|exchange| exchange.name == *name && exchange.vhost == row.vhost)
            && (vhosts.is_empty() || vhosts.contains(&&row.vhost))
        {
            let known = suspects
                .iter()
                .find(|client| client.connection == *connection)
                .cloned();
            let client = known.unwrap_or_else(|| ConsumingClient {
                connection: connection.clone(),
                user: row.user.clone(),
                ..ConsumingClient::default()
            });
            counted.entry((&row.vhost, name)).or_default().push(client);
        }
    }
    let mut facts = Vec::new();
    if counted.is_empty() && !suspects.is_empty() {
        let clients = labels(model, suspects);
        let senders = if exchange.is_some() {
            RouteFact::SendersInVhost { clients }
        } else {
            RouteFact::SendersInCluster { clients }
        };
        facts.push(senders.into());
        facts.extend(whereabouts(model, suspects));
    }
    for ((vhost, name), clients) in counted.into_iter().take(NAMED_EXCHANGES) {
        let senders = RouteFact::SendersAt {
            exchange: exchange_name(name.raw()),
            vhost: vhost.clone(),
            clients: labels(model, &clients),
        };
        facts.push(senders.into());
        facts.extend(whereabouts(model, &clients));
    }
    facts
}

/// Whether the API leaves open which of several clients loses its messages at which exchange.
pub fn needs_publishers(model: &Model, now: Moment) -> bool {
    let exchanges = model
        .current_flow(now)
        .into_iter()
        .flat_map(|flow| &flow.exchanges);
    exchanges
        .filter(|exchange| exchange.lost() > 0 && exchange.publishers.len() > 1)
        .count()
        > 1
}

fn bound_keys(exchange: &ExchangeFlow) -> Option<RouteFact> {
    let keys = exchange.keys.as_ref()?;
    if keys.is_empty() {
        return Some(RouteFact::Unbound);
    }
    (exchange.kind != "headers").then(|| RouteFact::BoundKeys { keys: keys.clone() })
}

/// The routes that nobody binds by hand: an alternate exchange from a policy, and a federation link.
fn lost_route(model: &Model, exchange: &ExchangeFlow, now: Moment) -> Option<Cause> {
    let fits = |policy: &&Policy| {
        policy.vhost == exchange.vhost
            && policy
                .apply_to
                .as_ref()
                .is_none_or(|kind| matches!(kind.raw(), "all" | "exchanges"))
            && PolicyPattern::new(policy.pattern.raw()).matches(exchange.name.raw()) == Some(true)
    };
    let has_alternate = |policy: &&Policy| policy.definition.raw().contains("alternate-exchange");
    let mut policies = model.policies.last().into_iter().flatten().filter(fits);
    let winner = policies
        .clone()
        .max_by_key(|policy| policy.priority)
        .filter(|policy| !has_alternate(policy));
    if let Some((winner, hidden)) = winner.zip(policies.find(has_alternate)) {
        return Some(
            RouteFact::PolicyOutranked {
                winner: winner.name.clone(),
                loser: hidden.name.clone(),
            }
            .then(advice!(
                "add `alternate-exchange` to {}, or narrow its pattern ({})",
                winner.name,
                Runbook::PolicySet.named()
            )),
        );
    }
    let prefix = format!("federation: {} -> ", exchange.name.raw());
    let is_upstream = model
        .queue_rows(now)
        .0
        .iter()
        .any(|row| row.vhost == exchange.vhost && row.name.0.raw().starts_with(&prefix));
    (is_upstream && exchange.keys.as_ref()?.is_empty()).then(|| {
        Cause::unexplained(RouteFact::UnboundUpstream).then(advice!(
            "if the downstream exchange has bindings, restart the link on that cluster ({})",
            Runbook::LinkRestart.named()
        ))
    })
}

fn is_rare(exchange: &ExchangeFlow, lost: u64) -> bool {
    lost * LATE_REPLIES <= exchange.incoming.increase_within(UNROUTABLE_SPAN)
        || (lost <= 5 && exchange.routed > lost)
}

fn judge(flow: &FlowReport, exchange: &ExchangeFlow, lost: u64) -> (Severity, RouteFact) {
    match habit(exchange) {
        Some(habit) => (Severity::Info, habit),
        None if exchange.name.is_empty()
            && flow
                .unrouted
                .get(&exchange.vhost)
                .is_some_and(|own| own.has_direct_replies) =>
        {
            (Severity::Info, RouteFact::DirectReplies)
        }
        None if exchange.kind == "headers" => (Severity::Warning, RouteFact::NoHeadersMatch),
        None if exchange.name.is_empty() => (
            if is_rare(exchange, lost) {
                Severity::Info
            } else {
                Severity::Warning
            },
            RouteFact::NoSuchQueue,
        ),
        None if exchange.keys.as_ref().is_some_and(Vec::is_empty) => {
            (Severity::Warning, RouteFact::NoBinding)
        }
        None => (Severity::Warning, RouteFact::NoKeyMatches),
    }
}

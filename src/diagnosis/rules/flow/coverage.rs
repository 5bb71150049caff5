//! S12: what rmqtop cannot say about the flow of messages; and what a calm summary leaves out.

use crate::facts::RouteFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::broker::slow;
use crate::rules::symptoms::queue_label;
use crate::rules::{Rule, define_check};
use rmqtop_model::model::freshness_limit;
use rmqtop_model::text::format;
use rmqtop_model::text::words::count;
use rmqtop_model::{Model, Moment, NodeName, SourceKind};

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Flow, SourceKind::Links],
    S12 [Late, Note] {
        title: "message flow is not fully checked",
        impact: "Unroutable messages, full or growing queues, or dead links may go unreported",
        needs: "Nothing: the evidence says what is missing.",
        next: "Wait for the next answer if the last one is old, or enable what the evidence says is off. With more \
            than 2000 queues, name the important ones in `thresholds.queues`.",
        origin: "A rule of rmqtop: missing data never counts as healthy.",
    }
    S18 [Late, Note] {
        title: "the brokers refresh their statistics rarely",
        impact: "The depths of classic queues, and the figures of members and clients, may be that old",
        more: "Charts show steps, and findings that rest on these figures come that much later. Message rates are current.",
        needs: "The management API with statistics, and the tag monitoring.",
        next: "Nothing, if `collect_statistics_interval` was raised on purpose.",
        origin: "RabbitMQ documentation, Management Plugin: statistics interval.",
    }
};

/// What "nothing is wrong" does not cover, to be appended to it; empty if all was seen.
pub fn unseen(model: &Model, now: Moment) -> &'static str {
    let mut hosts = model.inventory.hosts.iter();
    let sees_balancers = hosts.any(|host| host.balancer.is_some());
    match (sees_balancers, !model.broker_logs(now).is_empty()) {
        (true, true) => "",
        (true, false) => " (not seen: the brokers' logs)",
        (false, true) => " (not seen: load balancers)",
        (false, false) => " (not seen: load balancers, the brokers' logs)",
    }
}

/// The queue that has grown fastest for a minute, though not yet for long enough to be a finding. It replaces "nothing is
/// wrong".
pub fn growing_backlog(model: &Model, now: Moment) -> Option<String> {
    let growing = model
        .sampled_queues(now)
        .iter()
        .filter(|queue| !model.has_drained(&queue.subject(), queue.figures.messages.unwrap_or(0)))
        .filter_map(|queue| Some((queue, queue.recent_growth()?)));
    let (queue, growth) = growing.max_by(|one, other| one.1.total_cmp(&other.1))?;
    Some(format!(
        "{} is growing by {}, and holds {}",
        queue_label(&queue.vhost, &queue.name),
        format::rate(growth),
        count(queue.figures.messages?, "message")
    ))
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let delay = model.statistics_delay();
    let title = RouteFact::RareStatistics { seconds: delay };
    let mut found = unchecked(model, now);
    found.extend(
        (delay > 0).then(|| Finding::new(Rule::S18, Severity::Info, model.subject(), title)),
    );
    found
}

fn unchecked(model: &Model, now: Moment) -> Vec<Finding> {
    let mut gaps = Vec::new();
    if let Some(flow) = model.flow.last() {
        let omitted = flow.omitted.iter().cloned();
        gaps.extend(omitted.map(|omission| RouteFact::FlowOmitted { omission }));
    }
    if let Some(links) = model.links.last() {
        let omitted = links.omitted.iter().cloned();
        gaps.extend(omitted.map(|omission| RouteFact::LinksOmitted { omission }));
    }
    let flags = model
        .metadata_store
        .last()
        .map_or(&[][..], |it| &it.disabled);
    let uncounted = flags.iter().find(|it| it.raw() == "drop_unroutable_metric");
    gaps.extend(uncounted.map(|flag| RouteFact::UncountedDrops { flag: flag.clone() }));
    let failure = unexplained_failure(model, now);
    let thresholds = &model.inventory.thresholds;
    let needs_statistics = !thresholds.exchanges.is_empty()
        || thresholds.queues.iter().any(|it| {
            it.min_consumers
                .or(it.max_consumers)
                .or(it.oldest_s)
                .is_some()
        });
    let is_unknown = failure.is_some() || (needs_statistics && model.keeps_no_statistics(now));
    gaps.extend(failure);
    if gaps.is_empty() {
        return Vec::new();
    }
    let severity = if is_unknown {
        Severity::Unknown
    } else {
        Severity::Info
    };
    vec![
        Finding::new(
            Rule::S12,
            severity,
            model.subject(),
            RouteFact::FlowUnchecked,
        )
        .evidence(gaps)
        .follows(is_unknown.then(|| slow::root(model, now)).flatten()),
    ]
}

/// A failure or a stale answer while every member runs. These queries are rare, so a failure that a
/// member's absence caused outlasts that absence.
fn unexplained_failure(model: &Model, now: Moment) -> Option<RouteFact> {
    let fact = match model.flow.failure().or_else(|| model.links.failure()) {
        Some(failure) if failure.kind.is_of_login() => return None,
        Some(failure) if model.flow.failure().is_some() => RouteFact::FlowFailure {
            message: failure.message.clone(),
        },
        Some(failure) => RouteFact::LinksFailure {
            message: failure.message.clone(),
        },
        None => {
            let limit = freshness_limit(SourceKind::Flow);
            let old = model.flow.age(now).filter(|old| *old > limit)?;
            RouteFact::StaleFlow { old }
        }
    };
    let is_settled = |node: &NodeName| {
        model
            .is_back_for(node, now)
            .is_none_or(|it| it > freshness_limit(SourceKind::Flow))
    };
    let others_answer = model.views(now).count() == model.inventory.nodes().count();
    (others_answer && model.members().iter().all(is_settled)).then_some(fact)
}

/// The traffic of the last half minute, to be appended to "nothing is wrong".
pub fn traffic(model: &Model, now: Moment) -> String {
    let Some(totals) = model.current_flow(now).map(|flow| &flow.totals) else {
        return "; traffic not known".to_owned();
    };
    match [&totals.published, &totals.delivered].map(|counter| counter.increase(3)) {
        [0, 0] => "; the brokers counted no message in 30s".to_owned(),
        counts => {
            let [published, delivered] = counts.map(|count| format::rate(count as f64 / 30.0));
            format!("; {published} published, {delivered} delivered")
        }
    }
}

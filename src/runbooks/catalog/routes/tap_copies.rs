//! Chooses the bindings that a tap copies. It takes only those that lead straight to a working queue: a copy of any
//! other could make a message routable, which would then be neither returned nor sent to the alternate exchange.

use super::VhostSite;
use crate::prelude::*;
use rmqtop_commands::messages::live::{TAP, TAP_BYTES, TAP_MESSAGES};
use rmqtop_commands::{Copies, Feed};
use rmqtop_forecast::Policies;
use rmqtop_forecast::routing::route_change::{topic_matches, topics_overlap};
use rmqtop_forecast::routing::route_trace::exchange_label;
use rmqtop_forecast::routing::topology;
use rmqtop_model::definitions::digest;
use rmqtop_model::definitions::vhost::is_built_in_type;
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::text::format::bytes;
use rmqtop_model::{BindingRow, Bound, ExchangeRow, Keys, Settings, Support, Upstream};
use serde_json::Value;

const MOST_BINDINGS: usize = 500;

/// Why no binding of this exchange may be copied.
fn obstacle(exchange: &ExchangeRow) -> Option<String> {
    let name = Shown::new(&exchange.name);
    if !is_built_in_type(&exchange.kind) {
        return Some(format!(
            "{name} is of the type {}, where another binding could take messages from the others",
            Shown::new(&exchange.kind)
        ));
    }
    exchange
        .is_auto_delete
        .then(|| format!("{name} is auto-delete, and another binding would keep it alive"))
}

/// The management API shows other values without their types.
fn is_exact(value: &Value) -> bool {
    value.is_boolean()
        || value.is_i64()
        || value
            .as_str()
            .is_some_and(|it| it != "undefined" && !it.starts_with("Not UTF-8"))
}

/// The exchanges that `start` leads to by these edges, and itself.
fn closure(start: &str, edges: &[(String, String)]) -> BTreeSet<String> {
    let (mut found, mut ahead) = (BTreeSet::new(), vec![start]);
    while let Some(name) = ahead.pop() {
        if found.insert(name.to_owned()) {
            ahead.extend(
                edges
                    .iter()
                    .filter(|(from, _)| from == name)
                    .map(|(_, to)| to.as_str()),
            );
        }
    }
    found
}

/// Which exchange passes messages to which, by a binding or as its alternate.
fn edges(site: &VhostSite<'_>) -> Vec<(String, String)> {
    let Target { model, now, .. } = site.target;
    let bound = site.report.bindings.iter().filter_map(|it| match &it.to {
        Bound::Exchange(to) => Some((it.source.clone(), to.clone())),
        Bound::Queue(_) => None,
    });
    let alternates = site.report.exchanges.iter().filter_map(|it| {
        Some((
            it.name.clone(),
            topology::alternate_of(model, &site.vhost, it, now)?,
        ))
    });
    bound.chain(alternates).collect()
}

/// The exchanges behind `exchange`, and those before it.
fn neighbours(site: &VhostSite<'_>, exchange: &str) -> [BTreeSet<String>; 2] {
    let edges = edges(site);
    let reversed: Vec<(String, String)> = edges
        .iter()
        .map(|(from, to)| (to.clone(), from.clone()))
        .collect();
    [closure(exchange, &edges), closure(exchange, &reversed)]
}

/// The routes from `origins` to the tapped exchange, if others lead around it to the copies.
fn upstream(
    site: &VhostSite<'_>,
    tapped: &str,
    origins: &BTreeSet<String>,
    copies: &[BindingRow],
) -> Option<Box<Upstream>> {
    let Target { model, now, .. } = site.target;
    let mut around = edges(site);
    around.retain(|(_, to)| to != tapped);
    let before = site
        .report
        .exchanges
        .iter()
        .filter(|exchange| exchange.name != tapped && origins.contains(&exchange.name));
    let reached: BTreeSet<String> = before
        .clone()
        .flat_map(|exchange| closure(&exchange.name, &around))
        .into_set();
    if !copies.iter().any(|copy| reached.contains(&copy.source)) {
        return None;
    }
    let alternates = before.clone().filter_map(|exchange| {
        let alternate = topology::alternate_of(model, &site.vhost, exchange, now)?;
        Some((exchange.name.clone(), alternate))
    });
    let mut upstream = Upstream {
        goal: tapped.to_owned(),
        exchanges: before.cloned().collect(),
        alternates: alternates.into_map(),
        bindings: Vec::new(),
    };
    let matters = |binding: &&BindingRow| match &binding.to {
        Bound::Exchange(next) => upstream.depends_on(&binding.source, Some(next)),
        Bound::Queue(_) => upstream.depends_on(&binding.source, None),
    };
    upstream.bindings = site
        .report
        .bindings
        .iter()
        .filter(matters)
        .cloned()
        .collect();
    Some(Box::new(upstream))
}

fn upstream_note(upstream: &Upstream) -> Effect {
    let names = upstream
        .exchanges
        .iter()
        .map(|exchange| Shown::new(&exchange.name));
    Effect::change(format!(
        "messages from {} are shown only if their keys and headers can lead to {}; keys in BCC cannot be seen",
        some(names),
        Shown::new(&upstream.goal)
    ))
}

/// The bindings to copy, and why others are left out.
fn choose(
    site: &VhostSite<'_>,
    is_wanted: impl Fn(&BindingRow) -> bool,
    key: Option<&str>,
) -> (Vec<BindingRow>, BTreeSet<String>) {
    let (mut copies, mut gaps, mut seen) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    for binding in site.report.bindings.iter().filter(|it| is_wanted(it)) {
        let (Some(exchange), Bound::Queue(name)) =
            (site.report.exchange(&binding.source), &binding.to)
        else {
            continue;
        };
        let has_key = key.is_none_or(|key| match exchange.kind.as_str() {
            "direct" => topic_matches(key, &binding.key),
            "topic" => topics_overlap(key, &binding.key),
            _ => true,
        });
        if !has_key || name.0.raw().starts_with(TAP) {
            continue;
        }
        let is_down = site
            .topology
            .queue(name)
            .is_none_or(|it| is_unavailable(&it.row));
        let is_inexact = exchange.kind == "headers" && !binding.arguments.values().all(is_exact);
        let gap = obstacle(exchange).or_else(|| is_down.then(|| format!("{name} is down")));
        match gap.or_else(|| {
            is_inexact
                .then(|| format!("a binding of {name} has a value that cannot be copied exactly"))
        }) {
            Some(gap) => drop(gaps.insert(gap)),
            None if seen.insert((
                &binding.source,
                &binding.key,
                serde_json::json!(binding.arguments).to_string(),
            )) =>
            {
                copies.push(binding.clone());
            }
            None => {}
        }
    }
    (copies, gaps)
}

/// The settings that policies give the tap's queue, unless they would let it affect others.
fn settings(site: &mut VhostSite<'_>, name: &QueueName) -> Result<Settings, Refusal> {
    let Target { model, now, .. } = site.target;
    let all = model
        .policies
        .known(SourceKind::Policies, now)
        .map_err(|why| {
            site.checks
                .refused(format!("a policy could make a tap harmful, and {why}"))
        })?;
    let policies = Policies::of(all, &site.vhost, Support::of(model, now));
    let queue = topology::new_queue(
        model,
        (&site.vhost, name),
        QueueType::Classic,
        Keys::new(),
        now,
    );

    let harmful = policies
        .candidates(&queue.row)
        .into_iter()
        .flatten()
        .find_map(|it| Some((it.name.clone(), harm(&it.definition.keys())?)));
    if let Some((policy, harm)) =
        harmful.or_else(|| Some((policies.unread.first()?.clone(), "behave in unknown ways")))
    {
        let priority = policies
            .ready
            .iter()
            .map(|it| it.rule.priority.saturating_add(1))
            .max()
            .unwrap_or(0)
            .to_string();
        let answers = [
            ("name", "rmqtop-tap"),
            ("pattern", r"^rmqtop\.tap\."),
            ("definition", r#"{"overflow":"drop-head"}"#),
            ("apply-to", "queues"),
            ("priority", &priority),
            ("vhost", site.vhost.0.raw()),
        ];
        let shield = Runbook::PolicySet.with(answers).map(|action| {
            advice!(
                "give taps a policy of their own: {}",
                Suggestion::from(&action).bare(&model.aim)
            )
        });
        return site.checks.refuse(
            format!("the policy {policy} would make the tap's queue {harm}"),
            shield.unwrap_or_default(),
        );
    }
    Ok(queue.settings)
}

/// Refuses a tap with no binding to copy, or with too many.
fn check_count(
    site: &mut VhostSite<'_>,
    source: &Bound,
    bindings: &[BindingRow],
    gaps: &BTreeSet<String>,
) -> Result<(), Refusal> {
    let name = source.name();
    if bindings.is_empty() {
        let why = gaps.first().cloned().unwrap_or_else(|| match source {
            Bound::Queue(_) => format!("{name} has no such binding, and what is sent to it by its name cannot be tapped"),
            Bound::Exchange(_) => format!("no binding leads such messages from {name} to a queue, and one for the tap would keep them from being returned"),
        });
        return site.checks.refuse(
            why,
            advice!(
                "{} shows what waits in a queue; to catch other messages, declare and bind one",
                Runbook::QueueLook.named()
            ),
        );
    } else if bindings.len() > MOST_BINDINGS {
        return site.checks.refuse(
            format!(
                "it would copy {} bindings, more than {MOST_BINDINGS}",
                bindings.len()
            ),
            "narrow it with --key, or tap one queue",
        );
    }
    Ok(())
}

pub(super) fn feed(
    site: &mut VhostSite<'_>,
    source: &Bound,
    key: Option<&str>,
) -> Result<(Feed, Vec<Effect>), Refusal> {
    let name = source.name();
    let ((bindings, gaps), origins, unseen) = match source {
        Bound::Queue(_) => (
            choose(site, |it| it.to == *source, key),
            BTreeSet::new(),
            format!("what is sent to {name} by its name, or waits there already"),
        ),
        Bound::Exchange(exchange) => {
            if let Some(reason) = obstacle(site.exchange(exchange)?) {
                return site.checks.refuse(
                    reason,
                    advice!(
                        "tap an exchange before it, or look into a queue with {}",
                        Runbook::QueueLook.named()
                    ),
                );
            }
            let [behind, before] = neighbours(site, exchange);
            (
                choose(site, |it| behind.contains(&it.source), key),
                before,
                "messages that reach no queue".to_owned(),
            )
        }
    };
    check_count(site, source, &bindings, &gaps)?;
    let queue = QueueName::new(&format!(
        "{TAP}{:.12}",
        digest(&format!("{} {name}", site.target.now.wall))
    ));
    let settings = settings(site, &queue)?;
    let room = (
        settings.max_length.unwrap_or(u64::MAX).min(TAP_MESSAGES),
        settings.max_bytes.unwrap_or(u64::MAX).min(TAP_BYTES),
    );
    let mut effects = effects(&unseen, &gaps, bindings.len());
    effects.extend(alternate_risk(site, &bindings));
    let upstream = upstream(site, name.raw(), &origins, &bindings);
    effects.extend(upstream.as_deref().map(upstream_note));
    Ok((
        Feed::Copies(Copies {
            queue,
            bindings,
            origins,
            upstream,
            room,
            ttl: settings.ttl,
        }),
        effects,
    ))
}

/// A copy outlives its original until the tap notices, and an exchange uses its alternate only if no binding matches.
fn alternate_risk(site: &VhostSite<'_>, copies: &[BindingRow]) -> Option<Effect> {
    let Target { model, now, .. } = site.target;
    let names: BTreeSet<&str> = copies.iter().map(|copy| copy.source.as_str()).into_set();
    let (sources, alternates): (Vec<Shown>, BTreeSet<Shown>) = names
        .into_iter()
        .filter_map(|name| {
            let alternate =
                topology::alternate_of(model, &site.vhost, site.report.exchange(name)?, now)?;
            site.report.exchange(&alternate)?;
            Some((Shown::new(name), exchange_label(&alternate)))
        })
        .unzip();
    (!sources.is_empty()).then(|| Effect::possible_loss(format!(
        "if a queue of {} is unbound or deleted meanwhile, its messages miss the alternate exchange {} for about a \
         second, and are lost", some(sources), some(alternates))))
}

/// What these keys of a policy would make the tap's queue do to others.
fn harm(keys: &Keys) -> Option<&'static str> {
    let rejects = keys.get("overflow").is_some_and(|it| it != "drop-head");
    let is_federated = keys.keys().any(|it| it.starts_with("federation-upstream"));
    let harms = [
        (
            keys.contains_key("dead-letter-exchange"),
            "dead-letter its copies",
        ),
        (rejects, "reject messages"),
        (is_federated, "federated"),
    ];
    harms
        .into_iter()
        .find_map(|(holds, words)| holds.then_some(words))
}

fn effects(unseen: &str, gaps: &BTreeSet<String>, bindings: usize) -> Vec<Effect> {
    let mut effects = vec![Effect::change(format!("it cannot see {unseen}"))];
    effects.extend(
        gaps.iter()
            .map(|gap| Effect::change(format!("it misses some messages: {gap}"))),
    );
    effects.extend([
        Effect::change(format!("it copies {} to a queue of its own, for which publishers' confirms also wait", count(bindings, "binding"))),
        Effect::change("it ends about a second after a binding changes; until then, what a removed one took is not returned"),
        Effect::background(format!("that queue keeps at most {TAP_MESSAGES} messages and {}, and goes with the tap's connection", bytes(TAP_BYTES))),
    ]);
    effects
}

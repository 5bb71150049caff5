//! Owns what a change of policies does to messages, in a plan: the check that refuses side effects,
//! the sentences that count what goes, and the question that repeats the check before the change.

use crate::arguments::consent::{self, Consent};
use crate::catalog::routes::rerouting::RouteOutlook;
use crate::conditions::judge::fate::of_policy;
use crate::effects::disruption::upstream_of;
use crate::prelude::*;
use rmqtop_forecast::outage::impact::fullest_first;
use rmqtop_forecast::routing::route_change::traffic_subjects;
use rmqtop_forecast::routing::topology;
use rmqtop_forecast::{Alteration, PolicyOutcome};
use rmqtop_model::{PolicyName, PolicyRule};
use std::collections::BTreeMap;

const FOR_GOOD: &str = "undoing the policy does not bring these messages back";
const INSTEAD: &str = "drain those queues first, or keep them under a policy that spares them";

/// Checks the change of the policy `name` to `rule`, or its removal. Returns what the plan says about
/// messages, and what must still hold before the change.
pub(super) fn check(
    checks: &mut Checks<'_>,
    target: Target<'_>,
    (vhost, name): (&VhostName, &PolicyName),
    rule: Option<&PolicyRule>,
    consent: Consent,
) -> (Vec<Effect>, Option<Question>) {
    let layer = target.action.policy_layer();
    let mut outcome = match of_policy(target.model, (layer, vhost, name), rule, target.now) {
        Ok(Some(outcome)) => outcome,
        Ok(None) => {
            let answer = moot("no policy of this vhost limits or dead-letters messages");
            consent::weigh(checks, &NO_SIDE_LOSS, answer, consent);
            return (Vec::new(), None);
        }
        Err(gap) => {
            let effect = consent::uncounted(&gap);
            let answer = unknown(effect.to_string())
                .instead(waiting(target.model, "try again when the broker answers"));
            consent::weigh(checks, &NO_SIDE_LOSS, answer, consent);
            return (vec![effect], None);
        }
    };
    let ranked = fullest_first(target.model.queue_rows(target.now).0)
        .into_iter()
        .filter(|row| row.vhost == *vhost);
    let places: BTreeMap<&QueueName, usize> = ranked.map(|row| &row.name).zip(0..).into_map();
    for shares in [&mut outcome.intended.0, &mut outcome.side_effects.0] {
        if shares.len() > consent::FEW {
            shares.order_by_key(|share| places.get(&share.queue).unwrap_or(&usize::MAX));
        }
    }
    let (intended, side_effects) = (&outcome.intended, &outcome.side_effects);
    // A limit that has nothing to drop yet only puts later messages at risk.
    let dropped = intended.losses().filter(|share| share.count != Some(0));
    let holds = "no message is dropped, as last counted".to_owned();
    let answer = consent::answer(dropped.chain(side_effects.losses()), holds, INSTEAD);
    // An operator policy has no key that routes.
    let routes = if layer.is_ordinary() {
        RouteOutlook::new(target, vhost, Alteration::Policy(name, rule)).unwrap_or_default()
    } else {
        RouteOutlook::default()
    };
    consent::weigh(
        checks,
        &NO_SIDE_LOSS,
        Judgement::gravest([answer].into_iter().chain(routes.objections)),
        consent,
    );
    let mut effects = [
        consent::effects(intended),
        consent::effects(side_effects),
        routes.effects,
        overridden(&outcome),
        refused_shovels(target, vhost, &outcome.refusing),
    ]
    .concat();
    let named = consent::queues(intended.losses().chain(side_effects.losses()));
    if !named.is_empty() {
        effects.push(Effect::background(FOR_GOOD));
    }
    let still = Question::policy_loses_only(vhost, name, rule.cloned(), named, layer);
    (effects, Some(still))
}

/// A shovel puts back what its destination refuses, and so uses up the deliveries of a quorum queue within seconds.
fn refused_shovels(
    Target { model, now, .. }: Target<'_>,
    vhost: &VhostName,
    refusing: &BTreeSet<QueueName>,
) -> Vec<Effect> {
    const DROPS: &str = "if it reads a quorum queue, that drops them at its delivery limit";
    let mut effects = Vec::new();
    if refusing.is_empty() {
        return effects;
    }
    if let Some(failure) = model.links.failure() {
        let words = format!(
            "the shovels are not known ({failure}); one puts refused messages back, and {DROPS}"
        );
        effects.push(Effect::possible_loss(words));
    }
    let topology = topology::of_vhost(model, vhost, refusing, now);
    for link in model.all_links() {
        if link.destination_vhost.as_ref().or(link.vhost.as_ref()) != Some(vhost) {
            continue;
        }
        let receivers = topology.receivers_of(link);
        let is_fed = |queue: &&QueueName| receivers.as_ref().is_none_or(|all| all.contains(queue));
        let fed: Vec<&QueueName> = refusing.iter().filter(is_fed).collect();
        if !fed.is_empty() {
            effects.push(Effect::possible_loss(format!(
                "the shovel {} puts back the messages that {} refuses when full; {DROPS}",
                link.name,
                some(fed)
            )));
        }
    }
    effects.dedup();
    effects
}

fn overridden(outcome: &PolicyOutcome) -> Vec<Effect> {
    let words = |(key, queues): (&String, &Vec<QueueName>)| {
        format!(
            "{key} has no effect where the argument x-{key} wins: {}",
            some(queues)
        )
    };
    outcome
        .overridden
        .iter()
        .map(words)
        .map(Effect::change)
        .collect()
}

/// What is read only if the change of the policy `name` may cost messages: the whole virtual host.
pub(crate) fn facts(
    Asked { action, model, now }: Asked<'_>,
    (vhost, name): (&VhostName, &PolicyName),
    rule: Option<&PolicyRule>,
) -> Vec<Fact> {
    let outcome = of_policy(model, (action.policy_layer(), vhost, name), rule, now);
    let own = model
        .policies
        .last()
        .into_iter()
        .flatten()
        .filter(|it| it.vhost == *vhost);
    // Without the links, the exchanges show what is federated.
    let may_stop_links = model.links.last().is_none()
        && own
            .filter_map(PolicyRule::of)
            .any(|it| upstream_of(&it).is_some());
    let whole =
        (outcome.is_err() || may_stop_links).then(|| Fact::Details(Subject::Vhost(vhost.clone())));
    let traffic = if matches!(outcome, Ok(None)) {
        Vec::new()
    } else {
        traffic_subjects(model, vhost)
    };
    let is_close = outcome.is_ok_and(|it| it.is_some_and(|it| it.rests_on_statistics));
    whole
        .into_iter()
        .chain(traffic.into_iter().map(Fact::Details))
        .chain(is_close.then_some(Fact::NewStatistics))
        .collect()
}

pub(super) fn follow_ups(asked: Asked<'_>) -> Vec<Fact> {
    if let Action::PolicySet { rule, .. } = asked.action {
        facts(asked, (&rule.vhost, &rule.name), Some(rule))
    } else if let Action::PolicyClear { vhost, name, .. } = asked.action {
        facts(asked, (vhost, name), None)
    } else {
        Vec::new()
    }
}

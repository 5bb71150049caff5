//! The steps that create queues, exchanges and bindings so that no confirmed message falls between two of them. Used by
//! `exchange-declare`, `run-undo` and `definitions-restore`.
//!
//! A new exchange confirms and drops whatever comes before its bindings. So a bridge is built first: an internal exchange
//! with those bindings, which a policy makes the new one's alternate exchange. A queue that a message reaches by both
//! routes gets it once.

use super::binding::bind_step;
use super::rerouting::RouteOutlook;
use super::{DEADLINE, exchange, queue_declare};
use crate::catalog::policy::asks;
use crate::prelude::*;
use rmqtop_commands::ApiCall;
use rmqtop_commands::broker::api::POLICYMAKERS;
use rmqtop_forecast::routing::topology;
use rmqtop_forecast::{Alteration, Edit};
use rmqtop_model::definitions::vhost::is_built_in_type;
use rmqtop_model::{
    ApplyTo, BindingRow, Bound, Definition, ExchangeRow, Keys, PolicyName, PolicyRule,
};
use serde_json::json;

/// Why a runbook that creates an exchange may need the tag policymaker.
pub(super) const BRIDGING: &str = "to lose no message between an exchange and its bindings";
const ALTERNATE: &str = "alternate-exchange";
/// It follows the name, because permissions mostly go by how names begin.
const BRIDGE: &str = ".rmqtop-bridge";

#[derive(Debug, thiserror::Error)]
enum NoBridge {
    #[error("closing that gap needs the tag policymaker")]
    Rights,
    #[error("its argument alternate-exchange keeps rmqtop from closing that gap")]
    OwnAlternate,
    #[error("rmqtop cannot close that gap for the type of a plugin")]
    Plugin,
    #[error("its name is too long for the temporary exchange that would close that gap")]
    Name,
}

pub(crate) struct Creation {
    pub(crate) steps: Vec<Step>,
    /// What becomes of the messages that come between them.
    pub(crate) gaps: RouteOutlook,
}

impl Creation {
    /// The caller has the steps for whatever `edits` remove.
    pub(crate) fn new(target: Target<'_>, vhost: &VhostName, edits: &[Edit]) -> Self {
        let mut creation = Self {
            steps: Vec::new(),
            gaps: RouteOutlook::default(),
        };
        let mut exchanges = Vec::new();
        let mut bindings = Vec::new();
        for edit in edits {
            match edit {
                Edit::DeclareQueue(queue) => creation
                    .steps
                    .push(queue_declare::declaration_step(target, queue)),
                Edit::DeclareExchange(exchange) => exchanges.push(exchange),
                Edit::Bind(binding) => bindings.push(binding),
                Edit::Unbind(_) | Edit::DeleteExchange(_) | Edit::DeleteQueue(_) => {}
            }
        }
        // An exchange comes after those that it feeds, unless they form a cycle.
        while !exchanges.is_empty() {
            let is_last = |exchange: &&ExchangeRow| {
                bindings.iter().all(|binding| {
                    binding.source != exchange.name || !leads_to(binding, &exchanges)
                })
            };
            let place = exchanges.iter().position(is_last).unwrap_or(0);
            let pending = exchanges.clone();
            let exchange = exchanges.remove(place);
            let own: Vec<&BindingRow> = bindings
                .extract_if(.., |binding| {
                    binding.source == exchange.name && !leads_to(binding, &pending)
                })
                .collect();
            creation.add_exchange(target, vhost, exchange, &own);
        }
        creation.steps.extend(
            bindings
                .into_iter()
                .map(|binding| bind_step(target, "bind", vhost, binding)),
        );
        creation
    }

    fn add_exchange(
        &mut self,
        target: Target<'_>,
        vhost: &VhostName,
        exchange: &ExchangeRow,
        bindings: &[&BindingRow],
    ) {
        let mut steps = vec![exchange::declare_step(target, "declare", vhost, exchange)];
        steps.extend(
            bindings
                .iter()
                .map(|binding| bind_step(target, "bind", vhost, binding)),
        );
        let exists = target
            .model
            .vhost_report(vhost)
            .is_some_and(|report| report.exchange(&exchange.name).is_some());
        if !exists && !exchange.is_internal && !bindings.is_empty() {
            let name = Shown::new(&exchange.name);
            match Bridge::new(target, vhost, exchange) {
                Ok(bridge) => {
                    steps = bridge.around(target, steps, bindings);
                    let words = format!(
                        "until {name} has its bindings, a temporary exchange and policy route its messages"
                    );
                    self.gaps.effects.push(Effect::change(words));
                }
                Err(obstacle) => {
                    let words = format!(
                        "messages that come to {name} before its bindings are confirmed, but may reach no queue; {obstacle}"
                    );
                    let unbound = [Edit::DeclareExchange(exchange.clone())];
                    let gap = RouteOutlook::new(target, vhost, Alteration::Edits(&unbound))
                        .unwrap_or_default();
                    self.gaps
                        .objections
                        .extend(gap.objections.into_iter().map(|answer| {
                            answer.instead(format!("stop the sender first, since {obstacle}"))
                        }));
                    self.gaps.effects.push(Effect::possible_loss(words));
                }
            }
        }
        self.steps.extend(steps);
    }
}

fn leads_to(binding: &BindingRow, exchanges: &[&ExchangeRow]) -> bool {
    matches!(&binding.to, Bound::Exchange(next) if exchanges.iter().any(|exchange| exchange.name == *next))
}

/// Gives the second step with an id the suffix `-2`, and so on.
pub(crate) fn numbered(mut steps: Vec<Step>) -> Vec<Step> {
    let mut seen = std::collections::BTreeMap::new();
    for step in &mut steps {
        let number = seen.entry(step.id.clone()).or_insert(0_usize);
        *number += 1;
        if *number > 1 {
            step.id = format!("{}-{number}", step.id);
        }
    }
    steps
}

struct Bridge {
    exchange: ExchangeRow,
    policy: PolicyRule,
}

impl Bridge {
    fn new(
        Target { model, now, .. }: Target<'_>,
        vhost: &VhostName,
        new: &ExchangeRow,
    ) -> Result<Self, NoBridge> {
        let name = format!("{}{BRIDGE}", new.name);
        let may_set = model
            .user
            .last()
            .is_some_and(|user| user.has_any(POLICYMAKERS));
        if new.arguments.contains_key(ALTERNATE) {
            return Err(NoBridge::OwnAlternate);
        } else if !is_built_in_type(&new.kind) {
            return Err(NoBridge::Plugin);
        } else if name.len() > 255 {
            return Err(NoBridge::Name);
        }
        let policies = model
            .policies
            .last()
            .filter(|_| may_set)
            .ok_or(NoBridge::Rights)?;
        let rivals = policies
            .iter()
            .filter(|policy| policy.vhost == *vhost)
            .filter_map(PolicyRule::of);
        let later = ExchangeRow {
            policy: topology::policy_for_exchange(model, vhost, &new.name, now),
            ..new.clone()
        };
        let alternate = topology::alternate_of(model, vhost, &later, now)
            .filter(|alternate| *alternate != name);
        Ok(Self {
            policy: PolicyRule {
                vhost: vhost.clone(),
                name: PolicyName(Shown::new(&name)),
                // It covers the bridge too, which another policy might federate.
                pattern: Shown::new(&format!(
                    "^({}|{})$",
                    pcre2::escape(&new.name),
                    pcre2::escape(&name)
                )),
                apply_to: ApplyTo::Exchanges,
                priority: rivals
                    .map(|rule| rule.priority)
                    .max()
                    .unwrap_or(0)
                    .saturating_add(1),
                definition: Definition::parse(&json!({ ALTERNATE: name }).to_string())
                    .map_err(|_error| NoBridge::Name)?,
            },
            exchange: ExchangeRow {
                name,
                kind: new.kind.clone(),
                arguments: Keys::from_iter(
                    alternate.map(|alternate| (ALTERNATE.to_owned(), alternate.into())),
                ),
                is_internal: true,
                ..ExchangeRow::default()
            },
        })
    }

    /// `own` declare the new exchange, and then add `bindings`.
    fn around(
        &self,
        target: Target<'_>,
        mut own: Vec<Step>,
        bindings: &[&BindingRow],
    ) -> Vec<Step> {
        let PolicyRule { vhost, name, .. } = &self.policy;
        let set = ApiCall::SetPolicy {
            rule: self.policy.clone(),
        };
        let clear = ApiCall::ClearPolicy {
            vhost: vhost.clone(),
            name: name.clone(),
        };
        let mut steps = vec![
            asks(
                target,
                "bridge-policy",
                format!("set the temporary policy {name}"),
                DEADLINE,
                set,
            )
            .proved_by([Question::policy_is(&self.policy)]),
            exchange::declare_step(target, "bridge", vhost, &self.exchange),
        ];
        let copies = bindings.iter().map(|binding| BindingRow {
            source: self.exchange.name.clone(),
            ..(*binding).clone()
        });
        let bind = |binding: BindingRow| bind_step(target, "bridge-bind", vhost, &binding);
        steps.extend(copies.map(bind));
        own.splice(1..1, self.ramps(bindings).into_iter().map(bind));
        steps.extend(own);
        steps.push(
            asks(
                target,
                "bridge-clear",
                format!("remove the temporary policy {name}"),
                DEADLINE,
                clear,
            )
            .proved_by([Question::no_policy(vhost, name)]),
        );
        steps.push(exchange::delete_step(
            target,
            "bridge-delete",
            vhost,
            &self.exchange.name,
        ));
        steps
    }

    /// Once one binding takes a message, the alternate exchange no longer gets it for the others. These bindings keep
    /// such messages on the bridge.
    fn ramps(&self, bindings: &[&BindingRow]) -> Vec<BindingRow> {
        let [first, _, ..] = bindings else {
            return Vec::new();
        };
        let mut seen = BTreeSet::new();
        let keys: BTreeSet<&str> = match self.exchange.kind.as_str() {
            "direct" => bindings
                .iter()
                .map(|binding| binding.key.as_str())
                .filter(|key| !seen.insert(*key))
                .into_set(),
            "topic" => ["#"].into_set(),
            _ => [""].into_set(),
        };
        let ramp = |key: &str| BindingRow {
            source: first.source.clone(),
            to: Bound::Exchange(self.exchange.name.clone()),
            key: key.to_owned(),
            arguments: Keys::new(),
        };
        keys.into_iter().map(ramp).collect()
    }
}

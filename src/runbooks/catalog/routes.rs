//! The runbooks for exchanges, bindings and new queues, and for the messages that pass them.

pub(crate) mod binding;
pub(crate) mod creation;
pub(crate) mod exchange;
mod inbound_bindings;
pub(crate) mod publish;
pub(crate) mod queue_declare;
pub(crate) mod rerouting;
pub(crate) mod run_undo;
pub(crate) mod tap;
mod tap_copies;
mod topic_permissions;

use super::policy::changing;
use crate::advice::names::queue_advice;
use crate::arguments::consent::Consent;
use crate::arguments::hint::{Completion, Hint, Typing};
use crate::prelude::*;
use creation::{Creation, numbered};
use rerouting::RouteOutlook;
use rmqtop_forecast::routing::route_trace::{exchange_called, no_exchange};
use rmqtop_forecast::routing::topology;
use rmqtop_forecast::{Alteration, Edit, Queue, Topology};
use rmqtop_model::definitions::check_topic_key;
use rmqtop_model::definitions::policy::given_name;
use rmqtop_model::messages::pairs;
use rmqtop_model::text::words;
use rmqtop_model::{ExchangeRow, Feature, Keys, VhostReport};

pub(super) const DEADLINE: Duration = Duration::from_secs(60);
const COMPLETIONS: usize = 6;
const NAMING: [&str; 3] = [
    "alternate-exchange",
    "x-dead-letter-exchange",
    "x-dead-letter-routing-key",
];

pub(crate) const EXCHANGE: Arg = Arg {
    key: "exchange",
    place: Place::Word,
    takes: Takes::Text(|text| fault(given_name(text, "an exchange"))),
    value: "EXCHANGE",
    help: "its name",
    completes: complete_exchange,
    ..OPTION
};

pub(crate) const KEY: Arg = Arg {
    key: "key",
    takes: Takes::Text(|text| match text.len() {
        1..=255 => Ok(()),
        _ => Err("a key has 1 to 255 bytes".to_owned()),
    }),
    value: "KEY",
    ..OPTION
};

pub(super) const ARGUMENTS: Arg = Arg {
    key: "argument",
    place: Place::Options,
    takes: Takes::Text(|text| fault(pairs::parse([text]))),
    value: "K=V",
    label: "arguments",
    ..OPTION
};

pub(super) fn completions<'n>(
    typed: &str,
    names: impl IntoIterator<Item = &'n str>,
) -> Vec<Completion> {
    let fitting: BTreeSet<&str> = names
        .into_iter()
        .filter(|it| it.starts_with(typed))
        .into_set();
    let is_open = !typed.is_empty() && !fitting.contains(typed);
    let offered = fitting.into_iter().filter(|_| is_open).take(COMPLETIONS);
    offered
        .map(|name| Completion {
            text: name.to_owned(),
            word: Shown::new(name).to_string(),
        })
        .collect()
}

fn exchanges(typing: Typing<'_>) -> impl Iterator<Item = &str> {
    let vhost = VhostName::new(typing.answers.text("vhost"));
    let routing = typing
        .model
        .catalog
        .last()
        .and_then(|it| it.vhosts.get(&vhost));
    routing
        .into_iter()
        .flat_map(|it| &it.exchanges)
        .map(|it| it.name.as_str())
}

pub(crate) fn complete_exchange(typed: &str, typing: Typing<'_>) -> Vec<Completion> {
    completions(typed, exchanges(typing))
}

pub(crate) fn complete_queue(typed: &str, typing: Typing<'_>) -> Vec<Completion> {
    let rows = typing
        .model
        .queues
        .last()
        .into_iter()
        .flat_map(|it| &it.rows);
    let own = rows.filter(|it| it.vhost.0.raw() == typing.answers.text("vhost"));
    completions(typed, own.map(|it| it.name.0.raw()))
}

pub(crate) fn complete_vhost(typed: &str, typing: Typing<'_>) -> Vec<Completion> {
    completions(
        typed,
        typing.model.vhost_names().iter().map(|vhost| vhost.0.raw()),
    )
}

/// Names the exchanges while none is chosen.
fn known_exchanges(typing: Typing<'_>) -> Vec<Hint> {
    let own = exchanges(typing).filter(|it| !it.is_empty() && !it.starts_with("amq."));
    let own: Vec<Shown> = own.map(Shown::new).collect();
    Vec::from_iter(
        (!own.is_empty() && !typing.answers.has("exchange")).then(|| Hint::Fact(some(own))),
    )
}

/// Any login, and the whole virtual host of the action.
const WITH_ROUTES: Requirements = Requirements {
    asks: &[Ask::Of(SourceKind::OperatorPolicies)],
    looks_into: |action| Vec::from_iter(action.vhost().cloned().map(Subject::Vhost)),
    ..API_ONLY
};

/// What each of these planners starts from.
pub(super) struct VhostSite<'a> {
    pub(super) target: Target<'a>,
    pub(super) checks: Checks<'a>,
    pub(super) vhost: VhostName,
    pub(super) report: &'a VhostReport,
    pub(super) topology: Topology,
}

impl<'a> VhostSite<'a> {
    /// `names` go into the path of a request.
    pub(super) fn of(target: Target<'a>, names: &[&str]) -> Result<Self, Refusal> {
        let model = target.model;
        let vhost = target.action.vhost().cloned().unwrap_or_default();
        let mut checks = changing(target, names.iter().copied().chain([vhost.0.raw()]))?;
        checks.verdict()?;
        let topology = topology::of_vhost(model, &vhost, [], target.now);
        let report = model.vhost_report(&vhost).filter(|_| topology.is_whole());
        let report = report.ok_or_else(|| checks.refused(model.vhost_gap(&vhost)))?;
        Ok(Self {
            target,
            checks,
            vhost,
            report,
            topology,
        })
    }

    fn exchange(&mut self, name: &str) -> Result<&'a ExchangeRow, Refusal> {
        let report = self.report;
        report.exchange(name).map_or_else(
            || {
                let error = no_exchange(
                    &self.vhost,
                    name,
                    report.exchanges.iter().map(|it| it.name.as_str()),
                );
                self.checks.refuse(
                    error.to_string(),
                    advice!(
                        "{} shows them, and {} adds one",
                        self.target.model.aim.quoted(Rmqtop::List("exchanges")),
                        Runbook::ExchangeDeclare.named()
                    ),
                )
            },
            Ok,
        )
    }

    pub(super) fn require_queue(&mut self, name: &QueueName) -> Result<Queue, Refusal> {
        let advice = || match words::nearest(
            name.0.raw(),
            self.topology.all_queues().map(|it| it.name().0.raw()),
        ) {
            Some(meant) => format!("did you mean {}?", Shown::new(meant)),
            None => queue_advice(self.target.model, &self.vhost, name),
        };
        if let Some(queue) = self.topology.queue(name) {
            return Ok(queue.clone());
        }
        let advice = advice();
        self.checks
            .refuse(format!("vhost {} has no queue {name}", self.vhost), advice)
    }

    /// The arguments of a declaration or a binding. Names and keys are text, even if they look like numbers.
    pub(super) fn arguments(&mut self, typed: &[String]) -> Result<Keys, Refusal> {
        let typed = pairs::parse(typed.iter().map(String::as_str));
        let mut all = typed.map_err(|error| self.checks.refused(format!("--argument: {error}")))?;
        for (name, value) in all
            .iter_mut()
            .filter(|(name, _)| NAMING.contains(&name.as_str()))
        {
            let text = value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned);
            *value = if name.ends_with("exchange") {
                exchange_called(&text)
            } else {
                &text
            }
            .into();
        }
        Ok(all)
    }

    /// The plan for these edits with their forecast. `removals` are the steps of those that remove something.
    pub(super) fn edit(
        mut self,
        edits: &[Edit],
        effects: Vec<Effect>,
        removals: Vec<Step>,
        consent: Consent,
    ) -> Result<Draft, Refusal> {
        self.refuse_wildcards(edits)?;
        let creation = Creation::new(self.target, &self.vhost, edits);
        let mut outlook = self.outlook(Alteration::Edits(edits));
        outlook.add(creation.gaps);
        let steps = numbered([removals, creation.steps].concat());
        outlook.plan(self.target, &mut self.checks, effects, steps, consent)
    }

    /// The broker would refuse such a binding only after the earlier steps.
    fn refuse_wildcards(&mut self, edits: &[Edit]) -> Result<(), Refusal> {
        let version = self.target.model.capability(self.target.now).version;
        if !version.is_some_and(|version| version.has(Feature::FewTopicWildcards)) {
            return Ok(());
        }
        let mut exchanges: Vec<&ExchangeRow> = self.report.exchanges.iter().collect();
        for edit in edits {
            if let Edit::DeclareExchange(exchange) = edit {
                exchanges.push(exchange);
            } else if let Edit::Bind(binding) = edit
                && let Err(rejection) = check_topic_key(&binding.key)
                && exchanges
                    .iter()
                    .any(|exchange| exchange.name == binding.source && exchange.kind == "topic")
            {
                return self.checks.refuse(
                    rejection.to_string(),
                    "use several bindings, or * for single words",
                );
            }
        }
        Ok(())
    }

    pub(super) fn outlook(&self, alteration: Alteration<'_>) -> RouteOutlook {
        RouteOutlook::new(self.target, &self.vhost, alteration).unwrap_or_default()
    }

    pub(super) fn plan(mut self, effects: Vec<Effect>, steps: Vec<Step>) -> Result<Draft, Refusal> {
        self.checks.plan(self.target, effects, steps)
    }
}

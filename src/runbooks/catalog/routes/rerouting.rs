//! What a plan says about the forecast of its change, and whether that needs `--accept-loss`. Every runbook that changes
//! routes, queues, policies or permissions uses it.

use super::topic_permissions;
use crate::advice::undo;
use crate::arguments::consent::{self, Consent};
use crate::effects::effect::{Kind, Stake, Weight};
use crate::prelude::*;
use rmqtop_forecast::routing::route_change::{self, edit, traffic_subjects};
use rmqtop_forecast::routing::route_trace::{exchange_label, hidden_bindings};
use rmqtop_forecast::routing::topology;
use rmqtop_forecast::{
    Alteration, Backlog, Consequences, Diversion, Edit, End, Selector, Sender, Topology,
};
use rmqtop_model::Bound;
use rmqtop_model::text::format::rate;

/// How many diversions get a sentence of their own.
const NAMED: usize = 5;

/// The forecast of a change, in words.
#[derive(Default)]
pub(crate) struct RouteOutlook {
    pub(crate) effects: Vec<Effect>,
    /// Why the change needs `--accept-loss`.
    pub(crate) objections: Vec<Judgement>,
    pub(crate) rests_on_statistics: bool,
}

/// What a forecast reads besides the virtual host of the action.
pub(crate) fn traffic(asked: Asked<'_>) -> Vec<Fact> {
    let Asked { action, model, .. } = asked;
    let subjects = action
        .vhost()
        .into_iter()
        .flat_map(|vhost| traffic_subjects(model, vhost));
    subjects
        .map(Fact::Details)
        .chain(topic_permissions::facts(asked))
        .collect()
}

impl RouteOutlook {
    /// `None` if the virtual host was not read whole.
    pub(crate) fn new(
        target: Target<'_>,
        vhost: &VhostName,
        alteration: Alteration<'_>,
    ) -> Option<Self> {
        let found = route_change::forecast(target.model, vhost, alteration, target.now)?;
        let topology = topology::of_vhost(target.model, vhost, [], target.now);
        let mut outlook = Self {
            rests_on_statistics: found.rests_on_statistics,
            ..Self::default()
        };
        let mut ranked: Vec<&Diversion> = found.diversions.iter().collect();
        ranked.order_by_key(|diversion| {
            (
                diversion.backlog == Backlog::None,
                diversion.rate.is_none(),
                diversion.sender == Sender::Publishers,
            )
        });
        for diversion in ranked {
            let Some(effect) = describe(diversion, &found, &topology) else {
                continue;
            };
            if is_side_loss(diversion) && outlook.objections.len() < NAMED {
                outlook
                    .objections
                    .push(no(effect.to_string()).instead(remedy(diversion)));
            }
            outlook.effects.push(effect);
        }
        outlook.effects = condensed(outlook.effects);
        outlook.effects.extend(consent::effects(&found.outcome));
        outlook.effects.extend(found.vanishing.iter().map(|name| {
            Effect::interruption(format!(
                "{} is auto-delete, and goes with its last binding",
                Shown::new(name)
            ))
        }));
        if found.outcome.losses().next().is_some() {
            let instead = advice!(
                "let its consumers empty that queue first, or move its messages with {}",
                Runbook::QueueMove.named()
            );
            outlook.objections.push(consent::answer(
                found.outcome.losses(),
                String::new(),
                instead,
            ));
        }
        outlook.add_unknowns(&found);
        if !found.diversions.is_empty() {
            outlook.add_failed_reading(target.model, vhost);
        }
        Some(outlook)
    }

    /// Whether a diversion drops waiting messages depends on who sends them, so that must have been read.
    fn add_failed_reading(&mut self, model: &Model, vhost: &VhostName) {
        for subject in traffic_subjects(model, vhost) {
            let of_list = model.objects.of(&subject).and_then(|list| list.failure());
            let of_queue = model.queue.of(&subject).and_then(|queue| queue.failure());
            if let Some(failure) = of_list.or(of_queue)
                && !failure.kind.is_barrier()
            {
                let gap = format!("failed to read the traffic of the virtual host: {failure}");
                let effect = consent::uncounted(&gap);
                self.objections.push(
                    no(effect.to_string()).instead("try again when the management API answers"),
                );
                self.effects.push(effect);
                return;
            }
        }
    }

    fn add_unknowns(&mut self, found: &Consequences) {
        let mut diversions = found.diversions.iter();
        if !found.hidden.is_empty()
            && diversions
                .clone()
                .any(|diversion| diversion.is.end == End::Closed)
        {
            let words = format!(
                "bindings that cannot be saved may be deleted too: {}",
                hidden_bindings(&found.hidden)
            );
            self.objections
                .push(unknown(words.as_str()).instead("start that member first"));
            self.effects.push(Effect::possible_loss(words));
        }
        if found.hides_shovels
            && diversions.any(|diversion| diversion.loses() && diversion.was.holds_sender_up())
        {
            self.effects.push(Effect::possible_loss("a shovel that waits to deliver would lose its backlog; this user cannot list shovels"));
        }
    }

    pub(crate) fn add(&mut self, other: Self) {
        self.effects.extend(other.effects);
        self.objections.extend(other.objections);
        self.rests_on_statistics |= other.rests_on_statistics;
    }

    /// The plan with these effects after the planner's own, unless a loss forbids it.
    pub(crate) fn plan(
        mut self,
        target: Target<'_>,
        checks: &mut Checks<'_>,
        mut effects: Vec<Effect>,
        steps: Vec<Step>,
        consent: Consent,
    ) -> Result<Draft, Refusal> {
        if self.objections.is_empty() {
            self.objections
                .push(yes("no waiting message is dropped, as last counted"));
        }
        consent::weigh(
            checks,
            &NO_SIDE_LOSS,
            Judgement::gravest(self.objections),
            consent,
        );
        effects.extend(self.effects);
        let mut draft = checks.plan(target, effects, steps)?;
        draft.rests_on_statistics = self.rests_on_statistics;
        Ok(draft)
    }
}

/// Completes a plan that deletes queues with its forecast and its way back.
pub(crate) fn deletion(
    target: Target<'_>,
    checks: &mut Checks<'_>,
    vhost: &VhostName,
    queues: &[QueueName],
    effects: Vec<Effect>,
    steps: Vec<Step>,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let edits: Vec<Edit> = queues.iter().cloned().map(Edit::DeleteQueue).collect();
    // A queue that keeps the others from being listed must still be deletable.
    let outlook = RouteOutlook::new(target, vhost, Alteration::Edits(&edits)).unwrap_or_else(|| RouteOutlook {
        effects: vec![Effect::change("bindings are deleted too: messages that they would have routed are dropped or returned")],
        objections: vec![warning(target.model.vhost_gap(vhost))],
        rests_on_statistics: false,
    });
    let draft = outlook
        .plan(target, checks, effects, steps, consent)?
        .restorable(target.node);
    Ok(match target.model.vhost_report(vhost) {
        Some(report) => topic_permissions::complete(
            target,
            draft.undone_with(undo::from_edits(vhost, edit::reversal(report, &edits))),
        ),
        None => draft,
    })
}

/// A federation link deletes its queue upstream when its exchange goes, and so does a shovel that reads an exchange.
fn is_side_loss(diversion: &Diversion) -> bool {
    let stops_link = matches!(diversion.sender, Sender::FederationLink | Sender::Shovel(_))
        && diversion.is.end == End::Closed;
    diversion.backlog != Backlog::None
        && (diversion.loses() || stops_link || diversion.sender == Sender::Delay)
}

fn remedy(diversion: &Diversion) -> &'static str {
    if diversion.sender == Sender::Delay {
        "stop its publishers, and wait until its messages are due"
    } else if diversion.was.end == End::Closed {
        "declare the exchange with bindings for all their keys (--bind QUEUE=KEY), or stop the sender first"
    } else if matches!(diversion.sender, Sender::Shovel(_)) && diversion.is.end == End::Closed {
        "give the shovel another destination first"
    } else {
        "give them another route first"
    }
}

fn describe(diversion: &Diversion, found: &Consequences, topology: &Topology) -> Option<Effect> {
    let Diversion { address, is, .. } = diversion;
    let exchange = exchange_label(&address.exchange);
    let (waiting, counted) = match diversion.backlog {
        Backlog::None => (String::new(), Some(0)),
        Backlog::Counted(number) => (
            format!(" ({} waiting)", count(number, "message")),
            Some(number),
        ),
        Backlog::Uncounted => (" (how many are waiting is not known)".to_owned(), None),
    };
    let effect = match &diversion.sender {
        Sender::Queue(queue) if is.end == End::Refused => Effect::interruption(format!(
            "dead letters of {queue} lose their route, and stay in it until they have one"
        )),
        Sender::Queue(queue) => {
            let inflow = diversion
                .rate
                .map_or_default(|live| format!("; it gets {}", rate(live)));
            let effect = Effect::possible_loss(if diversion.was.queues.is_empty() {
                format!(
                    "dead letters of {queue} reach no queue through {exchange}, and are dropped{inflow}"
                )
            } else {
                format!(
                    "dead letters of {queue} lose their route through {exchange}, and may be dropped{waiting}{inflow}"
                )
            });
            if topology.is_lasting(queue) {
                effect.risking([Stake::DeadLetters(queue.clone())])
            } else {
                effect.transient()
            }
        }
        Sender::Shovel(name) => Effect::possible_loss(of_shovel(diversion, name, &waiting))
            .risking([Stake::Shovel(name.clone())]),
        Sender::Delay => Effect::possible_loss(format!("messages in the delayed exchange {exchange} may reach no queue when they are due{waiting}")).risking([Stake::Route(address.clone())]),
Sender::Publishers | Sender::FederationLink => of_publishers(diversion, found, topology)?,
    };
    Some(if is_side_loss(diversion) {
        effect.of_kind(Kind::Messages).counting(counted)
    } else {
        effect
    })
}

fn of_shovel(diversion: &Diversion, name: &Shown, waiting: &str) -> String {
    let address = &diversion.address;
    if diversion.is.end == End::Closed {
        return format!(
            "the shovel {name} then fails, and deletes its own queue: what its source exchange gets is confirmed and dropped"
        );
    }
    let verb = if diversion.is.end == End::Partly {
        "may then"
    } else {
        "then"
    };
    format!(
        "the shovel {name} empties its source, and its {address} {verb} reach no queue and are dropped{waiting}"
    )
}

fn of_publishers(
    diversion: &Diversion,
    found: &Consequences,
    topology: &Topology,
) -> Option<Effect> {
    let Diversion {
        address, was, is, ..
    } = diversion;
    let exchange = exchange_label(&address.exchange);
    let live = diversion
        .rate
        .map_or_default(|live| format!("; {exchange} gets {} now", rate(live)));
    let refusing: Vec<&QueueName> = is.refusing.difference(&was.refusing).collect();
    let left: Vec<&QueueName> = was.beyond(is).collect();
    let stakes = |queues: &[&QueueName]| {
        receivers(
            topology,
            queues.iter().map(|queue| Bound::Queue((*queue).clone())),
        )
    };
    if is.end == End::Closed {
        let effect = closed(diversion, found, &live);
        return Some(
            effect
                .risking(stakes(&left))
                .risking([Stake::Exchange(address.exchange.clone())]),
        );
    }
    if diversion.loses() {
        return unrouted(diversion, found, &live);
    }
    if !refusing.is_empty() {
        let words = format!(
            "{address} are then refused (nacked), because {} is full or down{live}",
            some(&refusing)
        );
        return Some(
            Effect::possible_loss(words).risking(refusing.into_iter().cloned().map(Stake::Refusal)),
        );
    }
    let words = match (left.is_empty(), is.beyond(was).next().is_some()) {
        (true, true) if !address.exchange.is_empty() => {
            return Some(
                Effect::background(format!("{address} then reach")).naming_queues(&is.queues),
            );
        }
        (true, _) => return None,
        (false, true) => format!("{address} no longer go to {}, but reach", some(&left)),
        (false, false) => format!("{address} still reach"),
    };
    Some(
        Effect::change(words)
            .naming_queues(&is.queues)
            .risking(stakes(&left)),
    )
}

fn closed(diversion: &Diversion, found: &Consequences, live: &str) -> Effect {
    let address = &diversion.address;
    let exchange = exchange_label(&address.exchange);
    let is_used = diversion.rate.is_some()
        || found.diversions.iter().any(|other| {
            other.address.exchange == address.exchange && !other.was.queues.is_empty()
        });
    let link = if diversion.sender == Sender::FederationLink {
        ", and its federation links drop their backlog"
    } else {
        ""
    };
    let words = format!(
        "messages to {exchange} then reach no queue: a client that publishes one loses its channel{link}{live}"
    );
    Effect::new(
        if is_used {
            Weight::PossibleLoss
        } else {
            Weight::Interruption
        },
        words,
    )
}

fn unrouted(diversion: &Diversion, found: &Consequences, live: &str) -> Option<Effect> {
    let Diversion {
        address, was, is, ..
    } = diversion;
    let waits = diversion.backlog != Backlog::None;
    if address.exchange.is_empty() && diversion.rate.is_none() {
        return None;
    }
    let part = Stake::PartOfRoute(address.clone());
    let retries = if waits {
        "; a sender that is refused now waits to send more"
    } else {
        ""
    };
    if is.end == End::Partly {
        let words =
            format!("some {address} may then reach no queue{live}{retries}; the others reach");
        return Some(
            Effect::possible_loss(words)
                .naming_queues(&is.queues)
                .risking([part]),
        );
    }
    if was.end == End::Closed && !waits {
        let words = if address.selector == Selector::Unbound {
            format!("{address} reach no queue")
        } else {
            format!(
                "{address} reach no queue until one is bound, though the broker confirms them; --bind leaves no such gap"
            )
        };
        return Some(if found.has_no_retries {
            Effect::change(words)
        } else {
            Effect::possible_loss(words).risking([part])
        });
    }
    let words = format!(
        "{address} then reach no queue: the broker drops them, or returns mandatory ones{live}{retries}"
    );
    Some(Effect::possible_loss(words).risking([part, Stake::Route(address.clone())]))
}

/// The gravest few, each once, and a count of the other losses.
fn condensed(mut all: Vec<Effect>) -> Vec<Effect> {
    all.order_by_key(|effect| effect.weight);
    let mut named: Vec<Effect> = Vec::new();
    let mut others = BTreeSet::new();
    let mut stakes = Vec::new();
    for effect in all {
        let words = effect.brief();
        if let Some(same) = named.iter_mut().find(|known| known.brief() == words) {
            same.stakes.extend(effect.stakes);
        } else if named.len() < NAMED {
            named.push(effect);
        } else if effect.is_loss() {
            others.insert(words);
            stakes.extend(effect.stakes);
        }
    }
    let rest = format!(
        "the messages of {} may reach no queue either",
        count(others.len(), "more route")
    );
    named.extend((!others.is_empty()).then(|| Effect::possible_loss(rest).risking(stakes)));
    named
}

/// The stakes of a change to what these get. Subscribers with temporary queues come and go.
pub(super) fn receivers(topology: &Topology, all: impl Iterator<Item = Bound>) -> Vec<Stake> {
    let lasting = all.filter(|receiver| match receiver {
        Bound::Queue(queue) => topology.is_lasting(queue),
        Bound::Exchange(_) => true,
    });
    lasting.map(Stake::Receiver).collect()
}

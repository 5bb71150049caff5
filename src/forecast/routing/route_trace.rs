//! Follows one message through a virtual host: each exchange and binding on its way, the queues that get it, and
//! where it goes from there. `route` prints that, and it is the plan of `publish`.

mod queue_state;

use super::near_miss;
use super::routes::{Chance, Exchange, Key, Routes, matches};
use super::topology::{self, Topology};
use crate::loss::arrival::span;
use rmqtop_model::definitions::vhost::is_tap;
use rmqtop_model::text::words::{count, nearest, some};
use rmqtop_model::{Bound, Model, Moment, QueueKind, QueueName, Shown, VhostName};
use serde::Serialize;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// The name under which permissions and the management API know the default exchange.
pub const DEFAULT_EXCHANGE: &str = "amq.default";
pub(crate) const NOWHERE: &str = "the broker drops it, or returns it if it is mandatory";

/// What the route of a message depends on.
#[derive(Debug, Clone, Default)]
pub struct Envelope {
    pub exchange: String,
    pub key: String,
    pub headers: Map<String, Value>,
}

/// An exchange, and how a message leaves it.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Hop {
    exchange: String,
    #[serde(rename = "type")]
    kind: String,
    /// `None` if no binding matches: the next hop is the alternate exchange.
    binding: Option<String>,
}

#[derive(Debug, Serialize)]
pub(crate) struct Path {
    hops: Vec<Hop>,
    /// `None` at a dead end.
    queue: Option<QueueName>,
}

/// A queue that gets the message.
#[derive(Debug, Serialize)]
pub struct Arrival {
    pub queue: QueueName,
    pub(crate) certain: bool,
    pub consumers: Option<u64>,
    pub applications: Vec<String>,
    pub warning: Option<String>,
    dead_letters: Option<String>,
}

/// A binding that does not match.
#[derive(Debug, Serialize)]
pub(crate) struct Miss {
    exchange: String,
    binding: String,
    to: Shown,
    why: String,
}

#[derive(Debug, Default, Serialize)]
pub struct Trace {
    pub queues: Vec<Arrival>,
    paths: Vec<Path>,
    misses: Vec<Miss>,
    /// What hides part of the answer.
    pub(crate) doubts: Vec<String>,
    /// Why the broker would not take the message.
    #[serde(skip_serializing_if = "Option::is_none")]
    refusal: Option<String>,
}

#[derive(Debug, thiserror::Error)]
pub enum TraceError {
    #[error("{0}")]
    Unknown(String),
    #[error("vhost {0} has no exchange {1}{2}")]
    NoExchange(VhostName, Shown, String),
}

/// The broker's own name for an exchange that an operator names.
pub fn exchange_called(typed: &str) -> &str {
    if [DEFAULT_EXCHANGE, "(default)"].contains(&typed) {
        ""
    } else {
        typed
    }
}

pub fn exchange_label(name: &str) -> Shown {
    Shown::new(if name.is_empty() {
        DEFAULT_EXCHANGE
    } else {
        name
    })
}

impl Envelope {
    /// `CC` and `BCC` add routing keys.
    pub(crate) fn keys(&self) -> Vec<Key<'_>> {
        let lists = ["CC", "BCC"]
            .into_iter()
            .filter_map(|name| self.headers.get(name)?.as_array());
        let more = lists.flatten().filter_map(Value::as_str);
        std::iter::once(self.key.as_str())
            .chain(more)
            .map(Key::Exact)
            .collect()
    }
}

impl Trace {
    /// Whether the route has an exchange of this type.
    pub fn passes(&self, kind: &str) -> bool {
        self.paths
            .iter()
            .flat_map(|path| &path.hops)
            .any(|hop| hop.kind == kind)
    }

    fn internal(exchange: &str) -> Self {
        let refusal = format!(
            "{} is internal, and the broker closes the channel of a client that publishes to it",
            exchange_label(exchange)
        );
        Self {
            refusal: Some(refusal),
            ..Self::default()
        }
    }

    fn follow<'a>(&mut self, routes: &'a Routes, envelope: &'a Envelope) {
        let (keys, mut seen) = (envelope.keys(), BTreeMap::new());
        let mut ahead = vec![(envelope.exchange.as_str(), Vec::new(), Chance::Always)];
        while let Some((name, hops, arrives)) = ahead.pop() {
            let Some(exchange) = routes.exchanges.get(name) else {
                let missing = Hop::new(name, "missing", None);
                self.paths.push(Path {
                    hops: [hops, vec![missing]].concat(),
                    queue: None,
                });
                continue;
            };
            if seen.get(name).is_some_and(|earlier| *earlier >= arrives) {
                continue;
            }
            seen.insert(name, arrives);
            let left_by = |binding: Option<String>| {
                let hop = Hop::new(name, &exchange.kind, binding);
                [hops.clone(), vec![hop]].concat()
            };
            let mut best = Chance::Never;
            for binding in &exchange.bindings {
                let chance = matches(&exchange.kind, binding, &keys, Some(&envelope.headers));
                best = best.max(chance);
                let hops = || {
                    left_by(Some(if exchange.kind == "fanout" {
                        String::new()
                    } else {
                        binding.condition()
                    }))
                };
                match &binding.to {
                    _ if chance == Chance::Never => continue,
                    to if is_tap(to.name().raw()) => continue,
                    Bound::Exchange(next) => ahead.push((next, hops(), chance.min(arrives))),
                    Bound::Queue(queue) => self.paths.push(Path {
                        hops: hops(),
                        queue: Some(queue.clone()),
                    }),
                }
                let doubt = (chance == Chance::Maybe).then(|| doubt(name, &exchange.kind));
                self.doubts
                    .extend(doubt.filter(|it| !self.doubts.contains(it)));
            }
            if best == Chance::Never {
                self.misses.extend(misses(name, exchange, envelope));
            }
            match (best, exchange.alternate.as_deref()) {
                (Chance::Never, None) => self.paths.push(Path {
                    hops: left_by(None),
                    queue: None,
                }),
                (Chance::Never, Some(next)) => ahead.push((next, left_by(None), arrives)),
                (Chance::Maybe, Some(next)) => ahead.push((next, left_by(None), Chance::Maybe)),
                (Chance::Maybe | Chance::Always, _) => {}
            }
        }
    }

    /// The default exchange leads to the queue that a key names.
    fn follow_names(&mut self, topology: &Topology, envelope: &Envelope) {
        let hop = |binding| {
            vec![Hop {
                exchange: String::new(),
                kind: "direct".to_owned(),
                binding,
            }]
        };
        for queue in self.queues.iter().map(|it| it.queue.clone()) {
            self.paths.push(Path {
                hops: hop(Some(queue.0.raw().to_owned())),
                queue: Some(queue),
            });
        }
        if envelope.key.starts_with("amq.rabbitmq.reply-to.") {
            self.doubts
                .push("a direct reply goes to a client's channel, which no list shows".to_owned());
        } else if self.paths.is_empty() {
            self.paths.push(Path {
                hops: hop(None),
                queue: None,
            });
            let near = nearest(&envelope.key, topology.queues.keys().map(|it| it.0.raw()));
            self.misses.extend(near.map(|name| Miss {
                exchange: String::new(),
                binding: name.to_owned(),
                to: Shown::new(name),
                why: "the key must be the name of a queue".to_owned(),
            }));
        }
    }

    /// Whether a queue gets it; `None` if that is not known.
    pub fn is_delivered(&self) -> Option<bool> {
        let is_certain = self.queues.iter().any(|it| it.certain);
        (is_certain || self.doubts.is_empty()).then_some(is_certain)
    }

    pub fn headline(&self) -> String {
        if let Some(refusal) = &self.refusal {
            return format!("it is refused: {refusal}");
        }
        let those = |certain: bool| {
            let queues: Vec<_> = self
                .queues
                .iter()
                .filter(|it| it.certain == certain)
                .map(|it| &it.queue)
                .collect();
            (!queues.is_empty()).then(|| some(queues))
        };
        match (those(true), those(false)) {
            (Some(sure), None) => format!("it reaches {sure}"),
            (Some(sure), Some(open)) => format!("it reaches {sure}, and perhaps {open}"),
            (None, Some(open)) => format!("it may reach {open}"),
            (None, None) if self.doubts.is_empty() => format!("it reaches no queue: {NOWHERE}"),
            (None, None) => "where it goes is not known".to_owned(),
        }
    }

    /// A line for each path, each with the lines that belong below it.
    pub fn lines(&self) -> Vec<(Shown, Vec<Shown>)> {
        let (mut lines, mut described) = (Vec::new(), Vec::new());
        for path in &self.paths {
            let last = path.hops.len().saturating_sub(1);
            let hops = path
                .hops
                .iter()
                .enumerate()
                .map(|(place, hop)| hop.words(place < last));
            let arrival = self
                .queues
                .iter()
                .find(|it| Some(&it.queue) == path.queue.as_ref());
            let is_new = !described.contains(&&path.queue);
            let end = arrival.map(|it| {
                if is_new {
                    it.words()
                } else {
                    format!("{}, which gets only one copy", it.queue.0.raw())
                }
            });
            let notes = arrival
                .filter(|_| is_new)
                .into_iter()
                .flat_map(|it| it.warning.iter().chain(&it.dead_letters));
            described.push(&path.queue);
            let line = hops.chain(end).collect::<Vec<_>>().join(" → ");
            lines.push((Shown::new(&line), notes.map(|it| Shown::new(it)).collect()));
        }
        lines.extend(self.doubts.iter().map(|it| (Shown::new(it), Vec::new())));
        if !self.misses.is_empty() {
            lines.push((
                Shown::new("the nearest bindings that miss it:"),
                self.misses().collect(),
            ));
        }
        lines
    }

    pub fn misses(&self) -> impl Iterator<Item = Shown> {
        self.misses.iter().map(
            |Miss {
                 exchange,
                 binding,
                 to,
                 why,
             }| {
                Shown::new(&format!(
                    "{} ({binding}) → {}: {why}",
                    exchange_label(exchange).raw(),
                    to.raw()
                ))
            },
        )
    }
}

fn doubt(exchange: &str, kind: &str) -> String {
    if kind == "headers" {
        format!("the broker does not show the types in the bindings of {exchange} exactly enough")
    } else {
        format!("{exchange} is of the type {kind}: its plugin chooses among the bindings")
    }
}

impl Hop {
    fn new(exchange: &str, kind: &str, binding: Option<String>) -> Self {
        let (exchange, kind) = (exchange.to_owned(), kind.to_owned());
        Self {
            exchange,
            kind,
            binding,
        }
    }

    fn words(&self, goes_on: bool) -> String {
        let how = match self.binding.as_deref() {
            None if self.kind == "missing" => "does not exist".to_owned(),
            None if goes_on => format!("{}: no match, so its alternate exchange", self.kind),
            None => format!("{}: no binding matches", self.kind),
            Some("") => self.kind.clone(),
            Some(binding) => format!("{}: {binding}", self.kind),
        };
        format!("{} ({how})", exchange_label(&self.exchange).raw())
    }
}

impl Arrival {
    fn words(&self) -> String {
        let consumers = match self.consumers {
            None => "consumers not known".to_owned(),
            Some(0) => "no consumer".to_owned(),
            Some(number) if self.applications.is_empty() => count(number, "consumer"),
            Some(number) => format!(
                "{}: {}",
                count(number, "consumer"),
                some(&self.applications)
            ),
        };
        format!("{}, {consumers}", self.queue.0.raw())
    }
}

pub fn trace(
    model: &Model,
    vhost: &VhostName,
    envelope: &Envelope,
    now: Moment,
) -> Result<Trace, TraceError> {
    let topology = topology::of_vhost(model, vhost, [], now);
    let routes = topology
        .routes
        .as_ref()
        .ok_or_else(|| TraceError::Unknown(model.vhost_gap(vhost)))?;
    if !routes.has_exchange(&envelope.exchange) {
        return Err(no_exchange(
            vhost,
            &envelope.exchange,
            routes.exchanges.keys().map(String::as_str),
        ));
    }
    if routes
        .exchanges
        .get(&envelope.exchange)
        .is_some_and(|exchange| exchange.is_internal)
    {
        return Ok(Trace::internal(&envelope.exchange));
    }
    let keys = envelope.keys();
    let reach = routes.route(&envelope.exchange, &keys, Some(&envelope.headers));
    let arrivals = reach.into_iter().filter_map(|(name, chance)| {
        let queue = topology.queue(&name).filter(|_| !is_tap(name.0.raw()))?;
        let after = queue
            .settings
            .ttl
            .map_or_default(|it| format!(" (after {})", span(it)));
        let fate = topology.dead_letters(routes, queue, (&keys, &envelope.headers), &[]);
        let applications = model.consumers_of(vhost, &name).unwrap_or_default();
        Some(Arrival {
            certain: chance == Chance::Always,
            consumers: queue.row.figures().consumers,
            applications: applications.keys().map(ToString::to_string).collect(),
            warning: queue.warning(),
            dead_letters: (queue.settings.kind != QueueKind::Stream)
                .then(|| format!("if it is rejected or expires{after}, it {fate}")),
            queue: name,
        })
    });
    let mut trace = Trace {
        queues: arrivals.collect(),
        ..Trace::default()
    };
    if envelope.exchange.is_empty() {
        trace.follow_names(&topology, envelope);
    } else {
        trace.follow(routes, envelope);
        let down = topology.hidden_queues();
        trace
            .doubts
            .extend((!down.is_empty()).then(|| hidden_bindings(&down)));
    }
    doubt_unread_policies(model, vhost, &mut trace);
    Ok(trace)
}

fn doubt_unread_policies(model: &Model, vhost: &VhostName, trace: &mut Trace) {
    let ends = trace
        .paths
        .iter()
        .filter(|it| it.queue.is_none())
        .filter_map(|it| it.hops.last());
    let row = |name: &str| model.vhost_report(vhost)?.exchange(name);
    let hidden = ends.filter_map(|it| Some((&it.exchange, row(&it.exchange)?.policy.as_ref()?)));
    let hidden = hidden.filter(|_| model.policies.last().is_none());
    trace.doubts.extend(hidden.map(|(name, policy)| {
        format!("the policy {policy} cannot be read, and may give {name} an alternate exchange")
    }));
}

pub fn no_exchange<'a>(
    vhost: &VhostName,
    name: &str,
    known: impl IntoIterator<Item = &'a str>,
) -> TraceError {
    let meant = nearest(name, known).map(|it| format!("; did you mean {}?", Shown::new(it)));
    TraceError::NoExchange(vhost.clone(), Shown::new(name), meant.unwrap_or_default())
}

fn misses(name: &str, exchange: &Exchange, envelope: &Envelope) -> Vec<Miss> {
    let misses = near_miss::nearest(exchange, &envelope.key, &envelope.headers).into_iter();
    misses
        .map(|(it, why)| Miss {
            exchange: name.to_owned(),
            binding: it.condition(),
            to: it.to.name(),
            why,
        })
        .collect()
}

pub fn hidden_bindings(queues: &[QueueName]) -> String {
    format!(
        "the member of {} is down, and this release neither lists nor uses their bindings meanwhile",
        some(queues)
    )
}

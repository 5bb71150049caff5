//! The kinds of messages that a change can send elsewhere. Keys are endless, so the forecast follows one kind for each
//! binding that differs, from every exchange that leads to it.

use crate::routing::route_trace::exchange_label;
use crate::routing::routes::{Exchange, Key, Routes, overlap};
use crate::routing::topology::{Queue, Topology};
use rmqtop_model::definitions::vhost::is_tap;
use rmqtop_model::messages::pairs;
use rmqtop_model::{BindingRow, Bound, IntoTree, Shown};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::fmt;

/// Some routing keys.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Selector {
    Any,
    Key(String),
    Pattern(String),
    /// Those that no binding names.
    Unbound,
}

impl From<Key<'_>> for Selector {
    fn from(key: Key<'_>) -> Self {
        match key {
            Key::Any => Self::Any,
            Key::Exact(key) => Self::Key(key.to_owned()),
            Key::Like(pattern) => Self::Pattern(pattern.to_owned()),
            Key::Unbound => Self::Unbound,
        }
    }
}

impl Selector {
    pub(super) fn key(&self) -> Key<'_> {
        match self {
            Self::Any => Key::Any,
            Self::Key(key) => Key::Exact(key),
            Self::Pattern(pattern) => Key::Like(pattern),
            Self::Unbound => Key::Unbound,
        }
    }
}

/// Some of the messages to an exchange.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Address {
    pub exchange: String,
    pub selector: Selector,
    /// The least headers that they have; `None` for any.
    pub(super) headers: Option<Map<String, Value>>,
}

impl Address {
    pub(super) fn new(exchange: &str, key: Key<'_>) -> Self {
        Self {
            exchange: exchange.to_owned(),
            selector: key.into(),
            headers: (key == Key::Unbound).then(Map::new),
        }
    }

    /// The messages that a binding takes from an exchange of this type.
    fn from_binding(kind: &str, binding: &BindingRow) -> Vec<Self> {
        let key = match kind {
            "topic" if binding.key.contains(['*', '#']) => Key::Like(&binding.key),
            "topic" | "direct" => Key::Exact(&binding.key),
            _ => Key::Any,
        };
        let address = Self::new(&binding.source, key);
        if kind != "headers" {
            return vec![address];
        }
        let with = |headers| Self {
            headers: Some(headers),
            ..address.clone()
        };
        let wanted = binding
            .matched_headers()
            .map(|(name, value)| (name.clone(), value.clone()));
        if binding.match_mode().starts_with("any") {
            wanted
                .map(|header| with(Map::from_iter([header])))
                .collect()
        } else {
            vec![with(wanted.collect())]
        }
    }

    /// The part of these messages that a sender with such keys may send.
    pub(super) fn within(&self, own: Key<'_>) -> Self {
        let is_narrower = match (own, self.selector.key()) {
            (Key::Any, _) => true,
            (Key::Like(pattern), key @ (Key::Exact(_) | Key::Like(_))) => overlap(pattern, key),
            _ => false,
        };
        let selector = if is_narrower {
            self.selector.clone()
        } else {
            own.into()
        };
        Self {
            selector,
            ..self.clone()
        }
    }
}

/// `messages to shop with order.*`.
impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "messages to {}", exchange_label(&self.exchange))?;
        match &self.selector {
            Selector::Any => {}
            Selector::Key(key) if key.is_empty() => f.write_str(" with an empty key")?,
            Selector::Key(key) | Selector::Pattern(key) => write!(f, " with {}", Shown::new(key))?,
            Selector::Unbound => f.write_str(" that no binding takes")?,
        }
        let headers = pairs::written(self.headers.iter().flatten());
        if headers.is_empty() {
            return Ok(());
        }
        write!(f, " with {}", Shown::new(&headers.join(" ")))
    }
}

/// The messages that may fare differently, by their exchange.
pub(super) fn affected(before: &Topology, after: &Topology) -> BTreeMap<String, Vec<Address>> {
    let mut found: BTreeMap<String, Vec<Address>> = BTreeMap::new();
    let mut seen = HashSet::new();
    for (one, other) in [(before, after), (after, before)] {
        let Some((routes, others)) = one.routes.as_ref().zip(other.routes.as_ref()) else {
            continue;
        };
        let differs = |queue: &&Queue| {
            other
                .queue(queue.name())
                .is_none_or(|same| same.refuses() != queue.refuses())
        };
        let queues: BTreeSet<Bound> = one
            .all_queues()
            .filter(differs)
            .map(|queue| Bound::Queue(queue.name().clone()))
            .into_set();
        let by_name = queues
            .iter()
            .map(|queue| Address::new("", Key::Exact(queue.name().raw())));
        let by_binding = routes.exchanges.iter().flat_map(|(name, exchange)| {
            differences(name, exchange, others.exchanges.get(name), &queues)
        });
        for address in by_binding
            .chain(by_name)
            .flat_map(|address| with_upstream(routes, address))
        {
            if seen.insert(address.clone()) {
                found
                    .entry(address.exchange.clone())
                    .or_default()
                    .push(address);
            }
        }
    }
    found
}

/// What `exchange` routes otherwise than `other`, or to one of `queues`.
fn differences(
    name: &str,
    exchange: &Exchange,
    other: Option<&Exchange>,
    queues: &BTreeSet<Bound>,
) -> Vec<Address> {
    let shared: HashSet<&BindingRow> = other.iter().flat_map(|other| &other.bindings).collect();
    let rest = if exchange.kind == "fanout" || exchange.bindings.is_empty() {
        Key::Any
    } else {
        Key::Unbound
    };
    let unbound = other
        .is_none_or(|other| other.alternate != exchange.alternate)
        .then(|| Address::new(name, rest));
    exchange
        .bindings
        .iter()
        .filter(|binding| !shared.contains(binding) || queues.contains(&binding.to))
        .filter(|binding| !is_tap(binding.to.name().raw()))
        .flat_map(|binding| Address::from_binding(&exchange.kind, binding))
        .chain(unbound)
        .collect()
}

fn with_upstream(routes: &Routes, address: Address) -> Vec<Address> {
    let start = if address.selector == Selector::Unbound {
        Key::Any
    } else {
        address.selector.key()
    };
    let mut all = Vec::new();
    for (name, key) in routes.upstream(Bound::Exchange(address.exchange.clone()), start) {
        let Some(exchange) = routes.exchanges.get(name) else {
            continue;
        };
        let reads_keys = exchange.kind != "fanout" && !exchange.bindings.is_empty();
        let is_unbound = key == Key::Any
            && (address.selector == Selector::Unbound
                || reads_keys && exchange.alternate.is_some());
        let upstream = Address::new(name, if is_unbound { Key::Unbound } else { key });
        all.push(Address {
            headers: address.headers.clone().or(upstream.headers),
            ..upstream
        });
        if exchange.kind == "headers" {
            let onward = exchange
                .bindings
                .iter()
                .filter(|binding| matches!(binding.to, Bound::Exchange(_)));
            all.extend(
                onward
                    .flat_map(|binding| Address::from_binding("headers", binding))
                    .map(|taken| taken.within(key)),
            );
        }
    }
    all.insert(0, address);
    all
}

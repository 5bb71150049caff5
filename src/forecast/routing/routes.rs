//! Owns the routing of a virtual host: which queues a message reaches from an exchange, for certain
//! or possibly (`rabbit_exchange:route`). What a plugin's exchange does is never taken as certain.

use super::detour::Edge;
use super::key_tree::KeyTree;
use rmqtop_model::{BindingRow, Bound, ExchangeRow, IntoTree, Keys, QueueName};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};

/// What is known about the routing key of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key<'a> {
    Exact(&'a str),
    /// Any key that this pattern of a topic exchange matches.
    Like(&'a str),
    Any,
    /// A key that no binding names.
    Unbound,
}

/// Whether a message takes a route.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Chance {
    Never,
    Maybe,
    Always,
}

impl From<bool> for Chance {
    fn from(is_certain: bool) -> Self {
        if is_certain {
            Self::Always
        } else {
            Self::Never
        }
    }
}

/// The queues that a message may reach.
pub(crate) type Reach = BTreeMap<QueueName, Chance>;

#[derive(Debug, Clone, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Exchange {
    pub(crate) kind: String,
    pub(super) is_built_in: bool,
    pub(super) is_internal: bool,
    pub(super) is_federated: bool,
    pub(super) alternate: Option<String>,
    pub(crate) bindings: Vec<BindingRow>,
    /// Follows from `bindings`.
    keys: KeyTree,
}

impl Exchange {
    /// Its bindings, less most of those that cannot match any of `keys`.
    pub(super) fn bindings_for(&self, keys: &[Key<'_>]) -> Vec<&BindingRow> {
        if !matches!(self.kind.as_str(), "direct" | "topic") {
            return self.bindings.iter().collect();
        }
        let positions = self.keys.candidates(keys).into_iter();
        positions
            .filter_map(|position| self.bindings.get(position))
            .collect()
    }
}

/// The exchanges of a virtual host with their bindings. The default exchange is implied.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Routes {
    pub(crate) exchanges: BTreeMap<String, Exchange>,
    /// The exchanges and binding keys that lead to each destination; no key for an alternate exchange.
    inbound: BTreeMap<Bound, Vec<(String, Option<String>)>>,
}

impl Routes {
    /// `policy` gives the keys of the policy that is in force on an exchange.
    pub(crate) fn new(
        exchanges: &[ExchangeRow],
        bindings: &[BindingRow],
        policy: impl Fn(&ExchangeRow) -> Keys,
    ) -> Self {
        let mut routes = Self::default();
        for row in exchanges.iter().filter(|row| !row.name.is_empty()) {
            let text = |keys: &Keys, key: &str| Some(keys.get(key)?.as_str()?.to_owned());
            let policy = policy(row);
            let alternate = alternate(row, &policy);
            if let Some(alternate) = &alternate {
                let inbound = routes.inbound.entry(Bound::Exchange(alternate.clone()));
                inbound.or_default().push((row.name.clone(), None));
            }
            let delayed = text(&row.arguments, "x-delayed-type");
            let kind = delayed.filter(|_| row.kind == "x-delayed-message");
            let exchange = Exchange {
                kind: kind.unwrap_or_else(|| row.kind.clone()),
                is_built_in: matches!(row.kind.as_str(), "direct" | "fanout" | "headers" | "topic"),
                is_internal: row.is_internal,
                is_federated: policy
                    .keys()
                    .any(|key| key.starts_with("federation-upstream")),
                alternate,
                bindings: Vec::new(),
                keys: KeyTree::default(),
            };
            routes.exchanges.insert(row.name.clone(), exchange);
        }
        for binding in bindings {
            if let Some(exchange) = routes.exchanges.get_mut(&binding.source) {
                exchange.bindings.push(binding.clone());
                let inbound = routes.inbound.entry(binding.to.clone()).or_default();
                inbound.push((binding.source.clone(), Some(binding.key.clone())));
            }
        }
        routes.index_keys();
        routes
    }

    fn index_keys(&mut self) {
        for exchange in self.exchanges.values_mut() {
            exchange.keys = KeyTree::new(&exchange.bindings);
        }
    }

    pub(crate) fn has_exchange(&self, name: &str) -> bool {
        name.is_empty() || self.exchanges.contains_key(name)
    }

    pub(super) fn is_built_in(&self, name: &str) -> bool {
        self.exchanges.get(name).is_some_and(|it| it.is_built_in)
    }

    pub(super) fn hashing_source(&self, queue: &QueueName) -> Option<&str> {
        let inbound = self.inbound.get(&Bound::Queue(queue.clone()))?;
        let hashes = |name: &&str| {
            self.exchanges
                .get(*name)
                .is_some_and(|it| it.kind.ends_with("-hash"))
        };
        inbound.iter().map(|(name, _)| name.as_str()).find(hashes)
    }

    /// Keeps only the bindings of queues that are among `edges`, and adds the others with unknown
    /// arguments. Afterwards only `route` is right.
    pub(super) fn rebind(
        &mut self,
        edges: BTreeSet<Edge>,
        renamed: &BTreeMap<QueueName, QueueName>,
    ) {
        let mut known = BTreeSet::new();
        for exchange in self.exchanges.values_mut() {
            exchange.bindings.retain_mut(|it| {
                let Bound::Queue(queue) = &mut it.to else {
                    return true;
                };
                if let Some(own) = renamed.get(queue) {
                    queue.clone_from(own);
                }
                let edge = (it.source.clone(), queue.clone(), it.key.clone());
                let is_there = edges.contains(&edge);
                known.insert(edge);
                is_there
            });
        }
        for (source, queue, key) in edges.into_iter().filter(|it| !known.contains(it)) {
            if let Some(exchange) = self.exchanges.get_mut(&source) {
                exchange.bindings.push(BindingRow {
                    source,
                    to: Bound::Queue(queue),
                    key,
                    arguments: Keys::from([("x-match".to_owned(), UNKNOWN_MODE.into())]),
                });
            }
        }
        self.index_keys();
    }

    /// Whether any binding depends on the headers of a message.
    pub(crate) fn reads_headers(&self) -> bool {
        let mut exchanges = self.exchanges.values();
        exchanges.any(|it| it.kind == "headers" && !it.bindings.is_empty())
    }

    /// Where a message goes; `headers` is `None` if they are not known. For the default exchange the
    /// result may name queues that do not exist.
    pub(crate) fn route(
        &self,
        exchange: &str,
        keys: &[Key<'_>],
        headers: Option<&Map<String, Value>>,
    ) -> Reach {
        let mut reach = Reach::new();
        if exchange.is_empty() {
            for key in keys {
                if let Key::Exact(name) = key {
                    reach.insert(QueueName::new(name), Chance::Always);
                }
            }
            return reach;
        }
        let mut seen: BTreeMap<&str, Chance> = BTreeMap::new();
        let mut ahead = vec![(exchange, Chance::Always)];
        while let Some((name, arrives)) = ahead.pop() {
            let is_new = arrives > seen.get(name).copied().unwrap_or(Chance::Never);
            let Some(exchange) = self.exchanges.get(name).filter(|_| is_new) else {
                continue;
            };
            seen.insert(name, arrives);
            let mut best = Chance::Never;
            for binding in exchange.bindings_for(keys) {
                let matches = matches(&exchange.kind, binding, keys, headers);
                best = best.max(matches);
                let chance = matches.min(arrives);
                match &binding.to {
                    _ if chance == Chance::Never => {}
                    Bound::Exchange(next) => ahead.push((next, chance)),
                    Bound::Queue(queue) => {
                        let known = reach.entry(queue.clone()).or_insert(chance);
                        *known = chance.max(*known);
                    }
                }
            }
            let unrouted = match best {
                Chance::Never => Chance::Always,
                Chance::Maybe => Chance::Maybe,
                Chance::Always => Chance::Never,
            };
            ahead.extend(
                exchange
                    .alternate
                    .as_deref()
                    .map(|it| (it, unrouted.min(arrives))),
            );
        }
        reach
    }

    /// The exchanges to which a message of `queue` may have been published, each with the keys that
    /// lead from there to the queue. The default exchange is left out.
    pub(crate) fn addresses_of(&self, queue: &QueueName) -> BTreeSet<(&str, Key<'_>)> {
        self.upstream(Bound::Queue(queue.clone()), Key::Any)
    }

    /// The same for the messages that arrive at a queue or an exchange with `key`.
    pub(super) fn upstream<'a>(&'a self, to: Bound, key: Key<'a>) -> BTreeSet<(&'a str, Key<'a>)> {
        let mut found = BTreeSet::new();
        let mut ahead = vec![(to, key)];
        while let Some((to, further)) = ahead.pop() {
            for (source, key) in self.inbound.get(&to).into_iter().flatten() {
                let kind = self.exchanges.get(source).map(|it| it.kind.as_str());
                let key = match (further, kind, key) {
                    (Key::Any, Some("topic"), Some(key)) if key.contains(['*', '#']) => {
                        Key::Like(key)
                    }
                    (Key::Any | Key::Like(_), Some("direct"), Some(key))
                    | (Key::Any, Some("topic"), Some(key)) => Key::Exact(key),
                    _ => further,
                };
                if found.insert((source.as_str(), key)) {
                    ahead.push((Bound::Exchange(source.clone()), key));
                }
            }
        }
        found
    }

    /// Only the routes that can end in one of `queues`; searching them is cheap in a large virtual
    /// host. An alternate exchange then seems to get more than it does.
    pub(crate) fn towards(&self, queues: &BTreeSet<QueueName>) -> Self {
        let upstream = queues.iter().flat_map(|queue| self.addresses_of(queue));
        let upstream: BTreeSet<&str> = upstream.map(|(exchange, _)| exchange).into_set();
        let is_kept = |binding: &&BindingRow| match &binding.to {
            Bound::Queue(queue) => queues.contains(queue),
            Bound::Exchange(exchange) => upstream.contains(exchange.as_str()),
        };
        let exchanges = upstream.iter().filter_map(|name| {
            let whole = self.exchanges.get(*name)?;
            let bindings: Vec<BindingRow> =
                whole.bindings.iter().filter(is_kept).cloned().collect();
            let part = Exchange {
                kind: whole.kind.clone(),
                alternate: whole.alternate.clone(),
                keys: KeyTree::new(&bindings),
                bindings,
                ..*whole
            };
            Some(((*name).to_owned(), part))
        });
        Self {
            exchanges: exchanges.into_map(),
            inbound: BTreeMap::new(),
        }
    }
}

/// An argument beats the policy.
pub(super) fn alternate(exchange: &ExchangeRow, policy: &Keys) -> Option<String> {
    let mut layers = [&exchange.arguments, policy].into_iter();
    layers.find_map(|keys| Some(keys.get("alternate-exchange")?.as_str()?.to_owned()))
}

pub(super) fn matches(
    kind: &str,
    binding: &BindingRow,
    keys: &[Key<'_>],
    headers: Option<&Map<String, Value>>,
) -> Chance {
    let bound = binding.key.as_str();
    let maybe = |is_possible: bool| Chance::from(is_possible).min(Chance::Maybe);
    let by_key = |key: &Key<'_>| match (kind, *key) {
        ("direct", Key::Exact(key)) => (key == bound).into(),
        ("direct", Key::Like(pattern)) => maybe(overlap(pattern, Key::Exact(bound))),
        ("topic", _) if bound == "#" => Chance::Always,
        ("direct" | "topic", Key::Unbound) => Chance::Never,
        ("topic", Key::Exact(_)) => overlap(bound, *key).into(),
        ("topic", Key::Like(pattern)) if covers(bound, pattern) => Chance::Always,
        ("topic", Key::Like(_)) => maybe(overlap(bound, *key)),
        _ => Chance::Maybe,
    };
    match kind {
        "fanout" => Chance::Always,
        "headers" => headers.map_or(Chance::Maybe, |it| has_headers(&binding.arguments, it)),
        _ => keys.iter().map(by_key).max().unwrap_or(Chance::Never),
    }
}

/// The `x-match` of a binding whose arguments were not read.
const UNKNOWN_MODE: &str = "unknown";

/// Whether JSON tells such a value from every other, as the broker does.
fn is_exact(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(_) => true,
        Value::Number(number) => !number.is_f64(),
        Value::String(text) => !text.starts_with("Not UTF-8"),
        Value::Array(_) | Value::Object(_) => false,
    }
}

/// The rule of a headers exchange. The management API writes a value that only asks for presence
/// as null or as `undefined`.
pub(super) fn has_headers(wanted: &Keys, headers: &Map<String, Value>) -> Chance {
    let mode = wanted
        .get("x-match")
        .and_then(Value::as_str)
        .unwrap_or("all");
    let counts =
        |name: &str| name != "x-match" && (mode.ends_with("-with-x") || !name.starts_with("x-"));
    let results = wanted
        .iter()
        .filter(|(name, _)| counts(name))
        .map(|(name, value)| match headers.get(name) {
            None => Chance::Never,
            Some(has) if value.is_null() || value == "undefined" || has == value => Chance::Always,
            Some(has) if is_exact(has) && is_exact(value) => Chance::Never,
            Some(_) => Chance::Maybe,
        });
    if mode == UNKNOWN_MODE {
        Chance::Maybe
    } else if mode.starts_with("any") {
        results.max().unwrap_or(Chance::Never)
    } else {
        results.min().unwrap_or(Chance::Always)
    }
}

/// Whether a topic pattern matches every key that `other` does. Only a `#` can stand for a `#`.
fn covers(pattern: &str, other: &str) -> bool {
    let lacks_stars = pattern.split('.').all(|word| word != "*");
    let is_finite = other.split('.').all(|word| word != "#");
    pattern == other || ((lacks_stars || is_finite) && overlap(pattern, Key::Exact(other)))
}

/// The words of a routing key or a pattern. An empty key has none.
pub(super) fn words(key: &str) -> Vec<&str> {
    if key.is_empty() {
        Vec::new()
    } else {
        key.split('.').collect()
    }
}

/// Whether a topic pattern and `other` have a routing key in common.
pub(super) fn overlap(pattern: &str, other: Key<'_>) -> bool {
    let (other, has_wildcards) = match other {
        Key::Exact(key) => (key, false),
        Key::Like(pattern) => (pattern, true),
        Key::Any => return true,
        Key::Unbound => return false,
    };
    let one = words(pattern);
    let other = words(other);
    // Each pair says how many words of both sides are used up.
    let (mut seen, mut ahead) = (BTreeSet::new(), vec![(0, 0)]);
    while let Some((left, right)) = ahead.pop() {
        if !seen.insert((left, right)) {
            continue;
        }
        let (own, theirs) = (one.get(left).copied(), other.get(right).copied());
        let wild = theirs.filter(|_| has_wildcards);
        if own.is_none() && theirs.is_none() {
            return true;
        } else if own == Some("#") || wild == Some("#") {
            ahead.extend(own.map(|_| (left + 1, right)));
            ahead.extend(theirs.map(|_| (left, right + 1)));
        } else if own.is_some() && theirs.is_some() {
            let fits = own == theirs || own == Some("*") || wild == Some("*");
            ahead.extend(fits.then_some((left + 1, right + 1)));
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::{Key, has_headers, overlap};
    use rstest::rstest;

    #[rstest]
    #[case("a.*", Key::Exact("a.b"), true)]
    #[case("a.*", Key::Exact("a"), false)]
    #[case("a.*", Key::Exact("a.b.c"), false)]
    #[case("a.#", Key::Exact("a"), true)]
    #[case("#.c", Key::Exact("a.b.c"), true)]
    #[case("#.b", Key::Exact("a.b.c"), false)]
    #[case("*", Key::Exact(""), false)]
    #[case("", Key::Exact(""), true)]
    #[case("a.b", Key::Exact("a.*"), false)]
    #[case("a.b", Key::Like("a.*"), true)]
    #[case("eu.#", Key::Like("#.paid"), true)]
    #[case("eu.#", Key::Like("us.#"), false)]
    #[case("*.*", Key::Like("*.*.*"), false)]
    fn topic_patterns_overlap(#[case] pattern: &str, #[case] key: Key<'_>, #[case] does: bool) {
        assert_eq!(overlap(pattern, key), does);
    }

    #[rstest]
    #[case(r#"{"a":1,"b":"2"}"#, true)]
    #[case(r#"{"a":1,"b":2}"#, false)]
    #[case(r#"{"x-match":"any","a":1,"b":2}"#, true)]
    #[case(r#"{"x-match":"any"}"#, false)]
    #[case(r#"{"x-own":1}"#, true)]
    #[case(r#"{"x-match":"all-with-x","x-own":1}"#, false)]
    #[case(r#"{"a":null}"#, true)]
    fn headers_match_by_value_and_type(#[case] wanted: &str, #[case] does: bool) {
        let headers = serde_json::from_str(r#"{"a":1,"b":"2"}"#).unwrap();
        assert_eq!(
            has_headers(&serde_json::from_str(wanted).unwrap(), &headers),
            does.into()
        );
    }
}

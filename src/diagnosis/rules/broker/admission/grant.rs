//! The narrowest addition to a user's permissions that ends the refusals in the brokers' logs.

use crate::facts::ResourceFact;
use crate::remedies::remedy::Remedy;
use rmqtop_forecast::routing::route_trace::exchange_label;
use rmqtop_model::logs::client_errors::between;
use rmqtop_model::queues::family;
use rmqtop_model::{ClientError, ErrorReason, Model, Moment, Shown, VhostName};
use rmqtop_runbooks::Runbook;
use std::collections::{BTreeMap, BTreeSet};

/// The random end of a name that the broker has made up.
const GENERATED_LENGTH: usize = 22;

const KINDS: [&str; 3] = ["configure", "write", "read"];

/// Newer releases name the permission; in older ones the operation decides.
fn lacking(words: &str, operation: &str, is_queue: bool) -> &'static [&'static str] {
    if let Some(kind) = KINDS
        .iter()
        .find(|it| words.contains(&format!("{it} access to ")))
    {
        return std::slice::from_ref(kind);
    }
    match (operation, is_queue) {
        ("basic.publish" | "queue.declare", false) | ("queue.bind" | "queue.unbind", true) => {
            &["write"]
        }
        ("basic.consume" | "basic.get" | "queue.purge" | "queue.bind" | "queue.unbind", _) => {
            &["read"]
        }
        ("queue.declare" | "queue.delete" | "exchange.declare" | "exchange.delete", _) => {
            &["configure"]
        }
        ("exchange.bind" | "exchange.unbind", _) => &["write", "read"],
        _ => &[],
    }
}

/// The broker makes up a new name for each queue that it names itself. From 4.4 a client can choose its beginning.
fn pattern(name: &str) -> String {
    let escape = |text: &str| regex::escape(text).replace(r"\-", "-");
    let label = exchange_label(name);
    let name = label.raw();
    if name.starts_with("amq.gen-") {
        return r"^amq\.gen-".to_owned();
    }
    if let Some(prefix) = family::pattern(name).strip_suffix('*')
        && prefix.ends_with('-')
        && name.strip_prefix(prefix).map(str::len) == Some(GENERATED_LENGTH)
    {
        return format!("^{}", escape(prefix));
    }
    format!("^{}$", escape(name))
}

/// The permissions that a refusal asks for, each with its pattern.
fn wanted(words: &str, operation: &str) -> Vec<(&'static str, String)> {
    let (queue, exchange) = (
        between(words, "to queue '", "' in vhost"),
        between(words, "access to exchange '", "' in vhost"),
    );
    let name = queue
        .or(exchange)
        .filter(|_| !words.contains("access to topic '"));
    let kinds = lacking(words, operation, queue.is_some()).iter();
    kinds
        .filter_map(|kind| Some((*kind, pattern(name?))))
        .collect()
}

/// `last` is the latest refusal. `None` if the logs do not say what was refused.
pub(super) fn narrowest(
    model: &Model,
    (user, vhost): (&Shown, &VhostName),
    last: &Shown,
    now: Moment,
) -> Option<Remedy> {
    let errors = model.client_errors(now).unwrap_or_default();
    let is_own = |it: &&ClientError| {
        it.reason == ErrorReason::AccessRefused
            && it.user.as_ref() == Some(user)
            && it.vhost.as_ref() == Some(vhost)
    };
    let faults = errors.iter().filter(is_own).map(|it| &it.latest);
    let all =
        faults.flat_map(|it| wanted(it.words.raw(), it.operation.as_ref().map_or("", Shown::raw)));
    let mut patterns: BTreeMap<&'static str, BTreeSet<String>> = BTreeMap::new();
    let operation = between(last.raw(), "operation ", " caused").unwrap_or_default();
    for (kind, pattern) in all.chain(wanted(last.raw(), operation)) {
        // A dead-letter or alternate exchange needs `read` on the declared object, and old logs do not say which is missing.
        let is_granted = kind == "configure"
            && !last.raw().contains("configure access")
            && may_configure(model, (user, vhost), last);
        patterns
            .entry(if is_granted { "read" } else { kind })
            .or_default()
            .insert(pattern);
    }
    let joined: Vec<(&'static str, String)> = patterns
        .into_iter()
        .map(|(kind, all)| (kind, Vec::from_iter(all).join("|")))
        .collect();
    let own = [
        ("user", user.raw()),
        ("vhost", vhost.0.raw()),
        ("add", "add"),
    ];
    let answers = own.into_iter().chain(
        joined
            .iter()
            .map(|(kind, pattern)| (*kind, pattern.as_str())),
    );
    (!joined.is_empty()).then(|| Remedy::answering(Runbook::PermissionSet, answers))
}

/// Whether the user's permissions already cover the declaration of the refused object.
fn may_configure(model: &Model, (user, vhost): (&Shown, &VhostName), refusal: &Shown) -> bool {
    let name = between(refusal.raw(), "queue '", "' in vhost")
        .or_else(|| between(refusal.raw(), "exchange '", "' in vhost"));
    let mut grants = model
        .catalog
        .last()
        .into_iter()
        .flat_map(|catalog| catalog.grants.iter().flatten());
    let own = grants
        .find(|grant| grant.user == *user && grant.vhost == *vhost && !grant.configure.is_empty());
    own.zip(name).is_some_and(|(grant, name)| {
        pcre2::bytes::Regex::new(grant.configure.raw())
            .is_ok_and(|pattern| pattern.is_match(name.as_bytes()).unwrap_or(false))
    })
}

/// From 4.3 on a passive declaration needs any permission, and its refusal names `configure`.
pub(super) fn narrower(model: &Model, refusal: &Shown, now: Moment) -> Option<ResourceFact> {
    (model.series(now) >= Some((4, 3))
        && refusal.raw().contains(".declare caused")
        && refusal.raw().contains("configure access"))
    .then_some(ResourceFact::ConfigureRefused)
}

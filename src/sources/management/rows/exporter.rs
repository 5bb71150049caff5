//! Owns the parsing of which nodes run, and where the Prometheus plugin of each listens.

use super::port;
use crate::http::Answer;
use crate::management::wire;
use rmqtop_model::NodeName;
use serde::Deserialize;
use serde::de::{Deserializer, Error as _, IgnoredAny, MapAccess, Visitor};
use std::fmt;

wire!(Node {
    name,
    running,
    contexts
});
wire!(Context {
    description,
    port,
    ssl,
    ssl_opts
});

/// The Prometheus plugin of one node.
#[derive(Debug)]
pub(crate) struct Exporter {
    pub node: NodeName,
    pub scheme: &'static str,
    pub port: u16,
}

/// The exporters of all running nodes; `None` unless each has one, since a node exports only its
/// own queues.
pub(crate) fn exporters(answer: &Answer) -> Option<Vec<Exporter>> {
    let nodes: Vec<Node<'_>> = serde_json::from_str(&answer.body).ok()?;
    let running = nodes
        .iter()
        .filter(|node| wire::flag(node.running) != Some(false));
    running.map(exporter).collect()
}

/// The members that do not run.
pub(crate) fn stopped(answer: &Answer) -> Vec<NodeName> {
    let nodes: Vec<Node<'_>> = serde_json::from_str(&answer.body).unwrap_or_default();
    nodes
        .iter()
        .filter(|node| wire::flag(node.running) == Some(false))
        .filter_map(|node| wire::node(node.name))
        .collect()
}

fn exporter(node: &Node<'_>) -> Option<Exporter> {
    let contexts: Vec<Context<'_>> = wire::exactly(node.contexts)?;
    let is_it = |it: &&Context<'_>| wire::exactly(it.description) == Some("RabbitMQ Prometheus");
    let context = contexts.iter().find(is_it)?;
    let has_tls = wire::flag(context.ssl).unwrap_or(context.ssl_opts.is_some());
    Some(Exporter {
        node: wire::node(node.name)?,
        scheme: if has_tls { "https" } else { "http" },
        port: port(context.port)?,
    })
}

//! What defines a shovel or a federation upstream: its runtime parameter, without passwords.

use super::link_uri::LinkUri;
use super::links::LinkKind;
use crate::name::{QueueName, VhostName};
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::fmt;

/// Names a shovel or an upstream.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LinkName {
    pub kind: LinkKind,
    pub vhost: VhostName,
    pub name: Shown,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkDefinition {
    pub id: LinkName,
    /// By their keys. The broker picks one of several.
    pub uris: BTreeMap<String, Vec<LinkUri>>,
    /// Every other key, also those that rmqtop does not know.
    pub settings: Map<String, Value>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LinkSide {
    Source,
    Destination,
}

/// The keys of a parameter that hold URIs.
pub const URI_KEYS: [&str; 3] = ["src-uri", "dest-uri", "uri"];

impl LinkKind {
    /// The component of its runtime parameter.
    pub fn component(self) -> &'static str {
        match self {
            Self::Shovel => "shovel",
            Self::Federation => "federation-upstream",
        }
    }

    /// The plugin that reports its state, and enables the one that runs it.
    pub fn plugin(self) -> &'static str {
        match self {
            Self::Shovel => "rabbitmq_shovel_management",
            Self::Federation => "rabbitmq_federation_management",
        }
    }
}

impl LinkSide {
    /// The key of a shovel's setting for this side.
    pub fn key(self, setting: &str) -> String {
        match self {
            Self::Source => format!("src-{setting}"),
            Self::Destination => format!("dest-{setting}"),
        }
    }
}

/// The texts in a value, which is one or a list of them.
pub fn texts(value: &Value) -> Vec<&str> {
    match value.as_array() {
        Some(several) => several.iter().filter_map(Value::as_str).collect(),
        None => Vec::from_iter(value.as_str()),
    }
}

impl LinkDefinition {
    pub fn blank(id: LinkName) -> Self {
        Self {
            id,
            uris: BTreeMap::new(),
            settings: Map::new(),
        }
    }

    /// From the `value` of its parameter.
    pub fn from_value(id: LinkName, value: &Value) -> Self {
        let mut definition = Self::blank(id);
        for (key, value) in value.as_object().into_iter().flatten() {
            if URI_KEYS.contains(&key.as_str()) {
                let uris = texts(value).into_iter().map(LinkUri::without_secrets);
                definition.uris.insert(key.clone(), uris.collect());
            } else {
                definition.settings.insert(key.clone(), value.clone());
            }
        }
        definition
    }

    /// The `value` of its parameter, without passwords.
    pub fn value(&self) -> Map<String, Value> {
        let mut value = self.settings.clone();
        for (key, uris) in &self.uris {
            let uris = match uris.as_slice() {
                [only] => Value::from(only.to_string()),
                several => several.iter().map(ToString::to_string).collect(),
            };
            value.insert(key.clone(), uris);
        }
        value
    }

    pub fn text(&self, key: &str) -> Option<&str> {
        self.settings.get(key)?.as_str()
    }

    /// An upstream has only a source.
    pub fn uri_key(&self, side: LinkSide) -> String {
        match (self.id.kind, side) {
            (LinkKind::Federation, LinkSide::Source) => "uri".to_owned(),
            _ => side.key("uri"),
        }
    }

    pub fn addresses(&self, side: LinkSide) -> &[LinkUri] {
        self.uris
            .get(&self.uri_key(side))
            .map_or(&[], Vec::as_slice)
    }

    pub fn queue(&self, side: LinkSide) -> Option<QueueName> {
        self.text(&side.key("queue")).map(QueueName::new)
    }

    pub fn exchange(&self, side: LinkSide) -> Option<&str> {
        self.text(&side.key("exchange"))
    }

    /// The broker's default is `on-confirm`.
    pub fn ack_mode(&self) -> &str {
        self.text("ack-mode").unwrap_or("on-confirm")
    }

    /// One end in a few words: `orders`, `orders in archive`, `exchange shop (order.*) on mq2/eu`.
    pub fn end(&self, side: LinkSide) -> Shown {
        let mut words = Vec::new();
        if let Some(queue) = self
            .text(&side.key("queue"))
            .or_else(|| self.text(&side.key("address")))
        {
            words.push(queue.to_owned());
        } else if let Some(exchange) = self.exchange(side) {
            words.push(format!("exchange {exchange}"));
            words.extend(
                self.text(&side.key("exchange-key"))
                    .map(|key| format!("({key})")),
            );
        }
        let uri = self.addresses(side).first();
        let vhost = uri
            .and_then(LinkUri::vhost)
            .unwrap_or_else(|| self.id.vhost.clone());
        let vhost = vhost.0.raw();
        match uri.and_then(LinkUri::host) {
            Some(host) if words.is_empty() => {
                words.push(format!("{host}/{}", vhost.trim_start_matches('/')));
            }
            Some(host) => words.push(format!("on {host}/{}", vhost.trim_start_matches('/'))),
            None if words.is_empty() => words.push(format!("vhost {vhost}")),
            None if vhost != self.id.vhost.0.raw() => words.push(format!("in {vhost}")),
            None => {}
        }
        Shown::new(words.join(" ").trim_end_matches('/'))
    }
}

impl fmt::Display for LinkName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let noun = match self.kind {
            LinkKind::Shovel => "shovel",
            LinkKind::Federation => "upstream",
        };
        write!(f, "{noun} {} of vhost {}", self.name, self.vhost)
    }
}

//! Shovels and federation links: the connections that the brokers themselves keep to other brokers.

use super::link_definition::{LinkDefinition, LinkName};
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{NodeName, VhostName};
use crate::readings::source::SourceKind;
use crate::text::Shown;
use serde::{Deserialize, Serialize};

#[derive(
    Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, Copy, strum::Display,
)]
#[serde(rename_all = "snake_case")]
pub enum LinkKind {
    #[strum(to_string = "shovel")]
    Shovel,
    #[strum(to_string = "federation link")]
    Federation,
}

/// Every shovel and federation link.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct LinkReport {
    pub links: Vec<BrokerLink>,
    /// What is defined, but has no state that the API would report.
    pub omitted: Vec<Shown>,
    /// `None` if this user may not read them.
    #[serde(default)]
    pub definitions: Option<Vec<LinkDefinition>>,
    /// The kinds whose state the API does not report.
    #[serde(default)]
    pub unlisted: Vec<LinkKind>,
    /// Messages per second, for the links of which the broker counts them.
    #[serde(default)]
    pub rates: Vec<(LinkName, f64)>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokerLink {
    pub kind: LinkKind,
    /// `None` for a shovel from a configuration file.
    pub vhost: Option<VhostName>,
    /// The shovel, or the upstream.
    pub name: Shown,
    /// The federated exchange or queue.
    pub serves: Option<Shown>,
    pub id: Option<Shown>,
    pub node: Option<NodeName>,
    pub state: Shown,
    /// The broker's own reason.
    pub reason: Option<Shown>,
    /// When its state last changed, as the broker writes it.
    pub since: Option<Shown>,
    /// The exchange that it reads through a queue of its own, if that queue goes when the link stops.
    #[serde(default)]
    pub buffered_exchange: Option<Shown>,
    /// Whether it is the definition of an upstream whose links leave their queues behind.
    #[serde(skip)]
    pub keeps_queue: bool,
    /// The queue to which a shovel publishes.
    #[serde(default)]
    pub destination: Option<Shown>,
    /// Or else the exchange, with the routing key if the shovel sets one.
    #[serde(default)]
    pub destination_exchange: Option<(Shown, Option<Shown>)>,
    /// Their virtual host, on whichever cluster.
    #[serde(default)]
    pub destination_vhost: Option<VhostName>,
}

impl BrokerLink {
    /// The link that a federated exchange has if its upstream can be reached.
    pub fn presumed(vhost: &VhostName, upstream: Shown, exchange: Shown) -> Self {
        Self {
            kind: LinkKind::Federation,
            vhost: Some(vhost.clone()),
            name: upstream,
            serves: Some(exchange.clone()),
            id: None,
            node: None,
            state: "running".into(),
            reason: None,
            since: None,
            buffered_exchange: Some(exchange),
            keeps_queue: false,
            destination: None,
            destination_exchange: None,
            destination_vhost: None,
        }
    }

    /// `None` for a shovel from a configuration file.
    pub fn link_name(&self) -> Option<LinkName> {
        Some(LinkName {
            kind: self.kind,
            vhost: self.vhost.clone()?,
            name: self.name.clone(),
        })
    }

    pub fn runs(&self) -> bool {
        matches!(self.state.raw(), "running" | "flow")
    }

    /// Whether it consumes from its source, even if it cannot deliver.
    pub fn is_connected(&self) -> bool {
        self.runs() || self.state.raw() == "blocked"
    }

    /// `shovel orders`, `federation link east of events`.
    pub fn title(&self) -> String {
        let of = self.serves.as_ref().map(|it| format!(" of {it}"));
        format!("{} {}{}", self.kind, self.name, of.unwrap_or_default())
    }

    /// Its state, with the reason.
    pub fn condition(&self) -> String {
        self.reason.as_ref().map_or_else(
            || self.state.to_string(),
            |reason| format!("{}: {reason}", self.state),
        )
    }
}

impl LinkReport {
    /// The shovel itself, or every link of the upstream.
    pub fn states_of(&self, id: &LinkName) -> Vec<&BrokerLink> {
        let is_own = |link: &&BrokerLink| {
            link.kind == id.kind && link.name == id.name && link.vhost.as_ref() == Some(&id.vhost)
        };
        self.links.iter().filter(is_own).collect()
    }
}

impl Model {
    /// The current definition of a shovel or an upstream, if there is one.
    pub fn link_definition(
        &self,
        id: &LinkName,
        now: Moment,
    ) -> Result<Option<&LinkDefinition>, String> {
        let all = self
            .links
            .known(SourceKind::Links, now)?
            .definitions
            .as_ref();
        let all =
            all.ok_or("the definitions of links need the tag policymaker or administrator")?;
        Ok(all.iter().find(|definition| definition.id == *id))
    }

    /// The links as they were last listed.
    pub fn all_links(&self) -> impl Iterator<Item = &BrokerLink> {
        self.links.last().into_iter().flat_map(|it| &it.links)
    }

    /// The shovel of this name, or the links of this upstream.
    pub fn links_named(
        &self,
        vhost: &VhostName,
        name: &Shown,
        now: Moment,
    ) -> Result<Vec<&BrokerLink>, String> {
        let all = self.links.known(SourceKind::Links, now)?.links.iter();
        Ok(all
            .filter(|it| it.name == *name && it.vhost.as_ref() == Some(vhost))
            .collect())
    }
}

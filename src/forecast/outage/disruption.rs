//! The ways in which a step disturbs a cluster, and which members, clients and links a sequence of
//! them reaches. `side_effects` works out what that does to messages.

use rmqtop_model::{
    BrokerLink, ExposedClient, Exposure, Feature, HostName, IntoTree, KnownSeries, LinkKind, Model,
    NodeName, QueueId, Route, Shown, VhostName,
};
use std::collections::BTreeSet;

/// What one step disturbs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Disruption {
    /// Connections close.
    Disconnect(ClosedClients),
    /// The clients of a virtual host are kept out for a long time; `pause` has the consequences.
    Pause(VhostName),
    /// A member enters maintenance mode.
    Drain(NodeName),
    /// A member stops, with its connections, links and queues.
    Stop(NodeName),
    /// Like `Stop`, without warning to its peers.
    Kill(NodeName),
    /// A member's data is discarded. That is the purpose of its plan, and no side effect.
    Erase(NodeName),
    /// A member's queues start from their files.
    Start(NodeName),
    /// Mirrored queues restart on one of their mirrors.
    MoveLeaders,
    /// Streams elect a leader again, because they are rebalanced, or gain or lose a replica.
    RestartStreams(BTreeSet<QueueId>),
    /// A shovel or a federation link stops.
    StopLink(Box<BrokerLink>),
}

/// The connections that close, or among which some do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClosedClients {
    Named(Shown),
    OfUser(Shown),
    OfUserIn(Shown, VhostName),
    OfNode(NodeName),
    /// Those through a load balancer, to one member or to any.
    Through(HostName, Option<NodeName>),
    /// Those that use a VIP of this host.
    AtVip(HostName),
}

impl ClosedClients {
    /// What is not known of a client does not rule it out.
    fn include(&self, client: &ExposedClient, model: &Model) -> bool {
        let is_on = |node: &NodeName| client.node.as_ref().is_none_or(|it| it == node);
        let passes = |host: &HostName| {
            let known = client.ends.zip(client.node.as_ref());
            let route = known.and_then(|(ends, node)| model.route_between(ends, node));
            !client.is_internal() && route.is_none_or(|it| it == Route::Through(host.clone()))
        };
        match self {
            Self::Named(name) => client.name.as_ref().is_none_or(|it| it == name),
            Self::OfUser(user) => client.user.as_ref().is_none_or(|it| it == user),
            Self::OfUserIn(user, vhost) => {
                client.user.as_ref().is_none_or(|own| own == user)
                    && client.vhost.as_ref().is_none_or(|own| own == vhost)
            }
            Self::OfNode(node) => is_on(node),
            Self::Through(host, node) => passes(host) && node.as_ref().is_none_or(is_on),
            Self::AtVip(host) => {
                let vips = &model.inventory.vips;
                client.ends.is_some_and(|it| vips.contains(&it.broker.ip()))
                    || (model.inventory.balancers().next().is_some() && passes(host))
            }
        }
    }
}

impl Disruption {
    /// Whether it takes anything away.
    pub fn interrupts(&self) -> bool {
        !matches!(self, Self::Start(_) | Self::RestartStreams(_))
    }

    /// The member that it stops.
    pub(crate) fn stopped(&self) -> Option<&NodeName> {
        let (Self::Stop(node) | Self::Kill(node)) = self else {
            return None;
        };
        Some(node)
    }

    fn closes(&self, client: &ExposedClient, model: &Model) -> bool {
        let is_on = |node: &NodeName| client.node.as_ref().is_none_or(|it| it == node);
        match self {
            Self::Disconnect(clients) => clients.include(client, model),
            Self::Drain(node) => is_on(node) && !client.is_internal(),
            Self::Stop(node) | Self::Kill(node) => is_on(node),
            Self::Pause(_)
            | Self::Erase(_)
            | Self::Start(_)
            | Self::MoveLeaders
            | Self::RestartStreams(_)
            | Self::StopLink(_) => false,
        }
    }

    /// A federation link that is killed, or only loses a connection, has no time to clean up.
    fn stops(&self, link: &BrokerLink, series: KnownSeries) -> bool {
        let is_on = |node: &NodeName| link.node.as_ref() == Some(node);
        match (self, link.kind) {
            (Self::StopLink(it), _) => **it == *link,
            (Self::Stop(node), _) | (Self::Kill(node), LinkKind::Shovel) => is_on(node),
            (Self::Drain(node), LinkKind::Federation) => {
                is_on(node) && series.is_none_or(|it| Feature::DrainStopsFederation.is_in(it))
            }
            _ => false,
        }
    }
}

/// Everything that the steps of one plan reach.
#[derive(Debug)]
pub(super) struct Extent<'a> {
    pub(super) disruptions: &'a [Disruption],
    model: &'a Model,
    /// The members that stop at some point.
    pub(super) stopped: BTreeSet<&'a NodeName>,
    /// The members that do not serve at the end.
    pub(super) left_out: BTreeSet<NodeName>,
    pub(super) links: Vec<&'a BrokerLink>,
    /// A shovel that stops, or loses one connection, closes all of them.
    shovel_connections: BTreeSet<&'a Shown>,
    /// If only chosen connections close: the virtual hosts that they are in.
    pub(crate) vhosts: Option<BTreeSet<&'a VhostName>>,
}

impl<'a> Extent<'a> {
    pub(crate) fn of(
        disruptions: &'a [Disruption],
        model: &'a Model,
        exposure: &'a Exposure,
        series: KnownSeries,
    ) -> Self {
        let connections = || exposure.shovel_connections.iter();
        let mut shovels: BTreeSet<&Shown> = connections()
            .filter(|(_, client)| disruptions.iter().any(|it| it.closes(client, model)))
            .map(|(shovel, _)| shovel)
            .into_set();
        let presumed = disruptions.iter().filter_map(|it| {
            let Disruption::StopLink(link) = it else {
                return None;
            };
            model.links.last().is_none().then_some(&**link)
        });
        let links: Vec<&BrokerLink> = model
            .all_links()
            .chain(presumed)
            .filter(|link| {
                disruptions.iter().any(|it| it.stops(link, series))
                    || (link.kind == LinkKind::Shovel && shovels.contains(&link.name))
            })
            .collect();
        shovels.extend(
            links
                .iter()
                .filter(|it| it.kind == LinkKind::Shovel)
                .map(|it| &it.name),
        );
        let mut left_out = BTreeSet::new();
        for disruption in disruptions {
            if let Disruption::Start(node) = disruption {
                left_out.remove(node);
            } else if let Disruption::Drain(node) | Disruption::Erase(node) = disruption {
                left_out.insert(node.clone());
            }
            left_out.extend(disruption.stopped().cloned());
        }
        Self {
            disruptions,
            model,
            stopped: disruptions
                .iter()
                .filter_map(Disruption::stopped)
                .into_set(),
            left_out,
            links,
            vhosts: vhosts_of(disruptions, model, exposure).filter(|_| shovels.is_empty()),
            shovel_connections: connections()
                .filter(|(shovel, _)| shovels.contains(shovel))
                .filter_map(|(_, client)| client.name.as_ref())
                .into_set(),
        }
    }

    pub(super) fn closes(&self, client: &ExposedClient) -> bool {
        self.disruptions
            .iter()
            .any(|it| it.closes(client, self.model))
            || client
                .name
                .as_ref()
                .is_some_and(|it| self.shovel_connections.contains(it))
    }

    /// Whether a stream with this leader holds an election.
    pub(super) fn restarts_stream(&self, stream: &QueueId, leader: Option<&NodeName>) -> bool {
        leader.is_some_and(|leader| self.stopped.contains(leader))
            || self.disruptions.iter().any(|disruption| {
                matches!(disruption, Disruption::RestartStreams(streams) if streams.contains(stream))
            })
    }

    /// Whether a step does this to the member.
    pub(super) fn has(&self, kind: fn(NodeName) -> Disruption, node: Option<&NodeName>) -> bool {
        node.is_some_and(|it| self.disruptions.contains(&kind(it.clone())))
    }
}

/// `None` if a step reaches further than some listed connections.
fn vhosts_of<'a>(
    disruptions: &[Disruption],
    model: &Model,
    exposure: &'a Exposure,
) -> Option<BTreeSet<&'a VhostName>> {
    let mut vhosts = BTreeSet::new();
    for disruption in disruptions {
        let Disruption::Disconnect(
            chosen @ (ClosedClients::Named(_)
            | ClosedClients::OfUser(_)
            | ClosedClients::OfUserIn(..)),
        ) = disruption
        else {
            return None;
        };
        let mut closed = exposure
            .connections
            .iter()
            .filter(|(_, client)| chosen.include(client, model))
            .peekable();
        let is_unlisted =
            exposure.connections.is_empty() || matches!(chosen, ClosedClients::Named(_));
        if closed.peek().is_none() && is_unlisted {
            return None;
        }
        vhosts.extend(closed.map(|(vhost, _)| vhost));
    }
    Some(vhosts)
}

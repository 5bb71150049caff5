//! Owns all sources of a cluster. They are built from the configuration without any I/O, then
//! either queried once on demand or polled and streamed until stopped.

mod login;
mod pending;
mod reasons;
mod secrets;
mod surges;
mod survey;
mod suspicion;
#[cfg(test)]
mod tests;
mod watch;

pub use watch::Watch;

use crate::canary::Handshake;
use crate::client_ports::{self, Listeners};
use crate::haproxy::{ClientAddress, Haproxy, HaproxyCounters, ServerGreetings, StatsAdmin};
use crate::hosts::clients::{PublishersOfNode, SessionsOfBalancer};
use crate::hosts::cluster_status::{
    ContentsOfNode, ReleaseOfNode, ReplicasOfNode, StatusOfNode, StreamsOfNode,
};
use crate::hosts::data::DataOnHost;
use crate::hosts::definitions::DefinitionsOf;
use crate::hosts::names::NamesOnHost;
use crate::hosts::script::{Capture, Scripted};
use crate::hosts::services::Services;
use crate::hosts::sudo::Sudo;
use crate::keepalived::Keepalived;
use crate::keepalived::vip::Addresses;
use crate::management::ClientProperties;
use crate::management::samples::SampleReader;
use crate::management::{
    AllOf, Api, ClusterView, ExposureReader, Flow, InsideNode, Logins, NodeView, OneNode, OneQueue,
    PolicyCheck, QueueExport, QuorumCheck, SomeQueues, ThingView, Usage, VirtualHostCheck,
    WholeVhost,
};
use crate::source::{HostAccess, Source};
use futures_util::future::join_all;
use login::WithLogin;
use pending::Pending;
use rmqtop_commands::{Peer, Salt};
use rmqtop_connections::OverNetwork;
use rmqtop_connections::{Cluster, Observe, Way};
use rmqtop_model::IntoTree;
use rmqtop_model::Resource;
use rmqtop_model::{
    Access, Aim, FailureKind, HostEntry, HostName, Inventory, NodeName, Observation, QueuePage,
    Script, SourceFailure, SourceId, SourceKind, Subject,
};
use secrecy::SecretString;
use secrets::Secrets;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use strum::IntoEnumIterator;
use survey::ask;

/// All sources of a cluster.
#[derive(Debug)]
pub struct Fleet {
    inventory: Inventory,
    /// Grouped by host.
    sources: Vec<Arc<dyn Source>>,
    api: Arc<Api>,
    links: Vec<Arc<dyn Observe>>,
    /// Only fetched right before a run, and not stored here.
    definitions: Vec<DefinitionsOf>,
    secrets: Secrets,
    pending: Pending,
    /// How advice names the cluster. It is here because callers build an `Engine` from its fields.
    pub aim: Aim,
    /// How old the brokers' figures of a queue may be.
    pub statistics_lag: Duration,
}

/// By default a queue reports its figures every five seconds.
const STATISTICS_LAG: Duration = Duration::from_millis(5500);

/// A host as its sources see it.
struct Site<'a> {
    cluster: &'a Cluster,
    host: &'a HostEntry,
    reach: HostAccess,
    /// How its ports are reached.
    way: Way,
    api: &'a Arc<Api>,
    /// One salt for all hosts, so that the digests of their secrets can be compared.
    salt: &'a Salt,
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "what a script answers needs no arm, and a test asks for every kind"
)]
impl Site<'_> {
    /// The source of this kind for the host; `None` if the kind does not apply to it.
    fn source(&self, kind: SourceKind) -> Option<Arc<dyn Source>> {
        let (host, reach) = (self.host, self.reach.clone());
        let is_asked = kind.spec().scope.covers(&self.cluster.inventory, host);
        Some(match kind {
            _ if !is_asked => return None,
            SourceKind::Haproxy => Arc::new(self.haproxy()?),
            SourceKind::HaproxyCounters => Arc::new(HaproxyCounters(self.haproxy()?)),
            SourceKind::ServerGreetings => Arc::new(ServerGreetings {
                haproxy: self.haproxy()?,
                network: OverNetwork::new(
                    self.cluster,
                    reach
                        .link
                        .map(|link| (host.name.clone(), link))
                        .into_iter()
                        .into_map(),
                ),
                host: host.clone(),
                inventory: self.cluster.inventory.clone(),
            }),
            SourceKind::StatsAdmin => Arc::new(StatsAdmin::of(self.haproxy()?)?),
            SourceKind::Sessions => Arc::new(SessionsOfBalancer {
                reach,
                socket: host.balancer.as_ref()?.socket.clone(),
            }),
            SourceKind::Names => {
                let needs_nodes = host.node.is_some() || host.balancer.is_some();
                let others = Some(Peer::all(&self.cluster.inventory, host))
                    .filter(|it| needs_nodes && !it.is_empty())?;
                Arc::new(NamesOnHost { reach, others })
            }
            SourceKind::Adverts => Arc::new(Capture(reach, self.cluster.may_probe?)),
            SourceKind::Sudo if !self.cluster.sudo.contains(&host.name) => return None,
            SourceKind::Sudo => Arc::new(Sudo(reach)),
            SourceKind::Vip => Arc::new(Addresses::new(reach)),
            SourceKind::Keepalived => {
                Arc::new(Keepalived::new(reach, host.services.keepalived.clone()))
            }
            SourceKind::Services => Arc::new(Services {
                reach,
                names: host.services.clone(),
                node: host.node.clone(),
            }),
            _ => match kind.spec().script {
                Some(script) if kind == SourceKind::Listeners => WithLogin::wrap(
                    Listeners {
                        script: self.scripted(kind, script),
                        api: Arc::clone(self.api),
                        host: host.clone(),
                        inventory: self.cluster.inventory.clone(),
                        way: self.way.clone(),
                        authorities: client_ports::authorities(self.cluster),
                    },
                    self.api,
                ),
                Some(script) => Arc::new(self.scripted(kind, script)),
                None => return self.source_of_node(kind, host.node.clone()?),
            },
        })
    }

    fn scripted(&self, kind: SourceKind, script: Script) -> Scripted {
        Scripted {
            kind,
            script,
            reach: self.reach.clone(),
            node: self.host.node.clone(),
            services: self.host.services.clone(),
            salt: self.salt.clone(),
            place: Mutex::default(),
            log: Mutex::default(),
        }
    }

    /// Like `source`, for queries about the host's node.
    fn source_of_node(&self, kind: SourceKind, node: NodeName) -> Option<Arc<dyn Source>> {
        let reach = self.reach.clone();
        let service = self.host.services.broker.clone();
        let nodes = self.cluster.inventory.nodes().map(|(_, other)| other);
        let others: Vec<NodeName> = nodes.filter(|other| **other != node).cloned().collect();
        let one = || OneNode {
            api: Arc::clone(self.api),
            host: self.host.name.clone(),
            node: node.clone(),
        };
        Some(match kind {
            SourceKind::Management => {
                let view = NodeView::of(one()).with_load(self.source(SourceKind::Load));
                WithLogin::wrap(view, self.api)
            }
            SourceKind::Logins => WithLogin::wrap(Logins(one()), self.api),
            SourceKind::QuorumCritical => WithLogin::wrap(QuorumCheck(one()), self.api),
            SourceKind::VirtualHosts => WithLogin::wrap(VirtualHostCheck(one()), self.api),
            SourceKind::PolicyView => WithLogin::wrap(PolicyCheck(one(), None), self.api),
            SourceKind::NodeStatus => Arc::new(StatusOfNode {
                reach,
                node,
                others,
            }),
            SourceKind::Contents => Arc::new(ContentsOfNode { reach, node }),
            SourceKind::Publishers => Arc::new(PublishersOfNode { reach, node }),
            SourceKind::Streams => Arc::new(StreamsOfNode { reach, node }),
            SourceKind::Replicas => Arc::new(ReplicasOfNode { reach, node }),
            SourceKind::NodeRelease => Arc::new(ReleaseOfNode { reach, node }),
            SourceKind::Data => Arc::new(DataOnHost { reach, service }),
            _ => return None,
        })
    }

    fn haproxy(&self) -> Option<Haproxy> {
        let (host, inventory) = (self.host, &self.cluster.inventory);
        let pages = &self.cluster.pages;
        let page = pages.get(&host.name).cloned().unwrap_or_default();
        let clients = inventory.amqp_port.map(|port| ClientAddress {
            address: host.address.clone(),
            vips: inventory.vips.clone(),
            port,
        });
        let entry = host.balancer.clone()?;
        let way = self.way.clone();
        Some(Haproxy::new(self.reach.clone(), way, entry, page, clients))
    }
}

fn cluster_source(
    kind: SourceKind,
    api: &Arc<Api>,
    inventory: &Inventory,
    members: &[DefinitionsOf],
) -> Arc<dyn Source> {
    let own = Arc::clone(api);
    if kind == SourceKind::Flow {
        WithLogin::wrap(Flow::new(own, inventory.thresholds.clone()), api)
    } else if kind == SourceKind::Usage {
        let has_shell = |member: &&DefinitionsOf| {
            inventory
                .host(&member.reach.host)
                .is_some_and(|host| host.access != Access::None)
        };
        let hosts = members
            .iter()
            .filter(has_shell)
            .map(|member| (member.reach.clone(), member.node.clone()));
        WithLogin::wrap(Usage::new(own, hosts.collect()), api)
    } else {
        WithLogin::wrap(ClusterView::new(own, kind), api)
    }
}

impl Fleet {
    /// Allows retrying all APIs and pages that rejected the login.
    pub fn forgive(&self) {
        self.api.forgive();
        self.sources.iter().for_each(|source| source.forgive());
    }

    /// Builds the sources of `cluster`. Hosts without an entry in `links` cannot be queried over
    /// SSH, and their sources report that.
    pub fn new(cluster: &Cluster, links: &BTreeMap<HostName, Arc<dyn Observe>>) -> Self {
        let inventory = &cluster.inventory;
        let api = Arc::new(Api::new(cluster, links));
        let salt = if cluster.probes.is_empty() {
            Salt::new()
        } else {
            Salt::short()
        };
        let mut sources = Vec::new();
        let mut definitions = Vec::new();
        for host in &inventory.hosts {
            let reach = HostAccess {
                host: host.name.clone(),
                link: links.get(&host.name).cloned(),
            };
            definitions.extend(host.node.clone().map(|node| DefinitionsOf {
                reach: reach.clone(),
                node,
            }));
            let site = Site {
                cluster,
                host,
                reach,
                way: Way::to(&host.name, cluster, links),
                api: &api,
                salt: &salt,
            };
            sources.extend(SourceKind::iter().filter_map(|kind| site.source(kind)));
        }
        if inventory.nodes().next().is_some() {
            let kinds = SourceKind::iter().filter(|kind| kind.is_of_cluster());
            sources.extend(kinds.map(|kind| cluster_source(kind, &api, inventory, &definitions)));
        }
        let canaries = Handshake::all(cluster, links, &api).into_iter();
        sources.extend(canaries.map(|canary| Arc::new(canary) as Arc<dyn Source>));
        Self {
            inventory: inventory.clone(),
            sources,
            api,
            links: links.values().cloned().collect(),
            definitions,
            secrets: Secrets::new(cluster, salt),
            pending: Pending::default(),
            statistics_lag: STATISTICS_LAG,
            aim: Aim::default(),
        }
    }

    /// All sources.
    pub fn ids(&self) -> Vec<SourceId> {
        self.sources.iter().map(|source| source.id()).collect()
    }

    /// The kinds of sources that surveys are waiting for.
    pub fn pending(&self) -> Vec<SourceKind> {
        self.pending.kinds()
    }

    /// The management API that its sources share.
    pub fn api(&self) -> &Api {
        &self.api
    }

    /// Whether this source queries the given host, or the host of the given node.
    pub fn is_of(&self, source: &SourceId, one: &Subject) -> bool {
        if let Subject::Node(node) = one {
            let host = self.inventory.host_of(node);
            return host.is_some_and(|host| host.name == source.host);
        }
        *one == Subject::Host(source.host.clone())
    }

    /// Queries each source specific to `thing` once.
    pub async fn look_into(&self, thing: &Subject) -> Vec<Observation> {
        let sources = self.about(thing);
        join_all(
            sources
                .iter()
                .map(|source| self.awaiting(source.id().kind, ask(source))),
        )
        .await
    }

    /// The sources specific to `thing`.
    pub(super) fn about(&self, thing: &Subject) -> Vec<Arc<dyn Source>> {
        let api = Arc::clone(&self.api);
        if let Subject::Queue { vhost, name } = thing {
            let (vhost, name) = (vhost.clone(), name.clone());
            vec![WithLogin::wrap(
                ThingView::new(api, OneQueue { vhost, name }),
                &self.api,
            )]
        } else if let Subject::Vhost(vhost) = thing {
            vec![WithLogin::wrap(
                ThingView::new(api, WholeVhost(vhost.clone())),
                &self.api,
            )]
        } else if let Subject::Queues(some) = thing {
            vec![WithLogin::wrap(
                ThingView::new(api, SomeQueues(some.clone())),
                &self.api,
            )]
        } else if let Subject::Node(node) = thing {
            vec![WithLogin::wrap(
                ThingView::new(api, InsideNode(node.clone())),
                &self.api,
            )]
        } else if let Subject::Connection(name) = thing {
            vec![WithLogin::wrap(
                ThingView::new(api, ClientProperties(name.clone())),
                &self.api,
            )]
        } else if let Subject::Resources(kind) = thing {
            // Rights are shown beside those who have them.
            let kinds = if *kind == Resource::Access {
                vec![*kind, Resource::Users, Resource::Vhosts]
            } else {
                vec![*kind]
            };
            let view = |kind: Resource| ThingView::new(Arc::clone(&api), AllOf(kind.spec()));
            kinds
                .into_iter()
                .map(|kind| WithLogin::wrap(view(kind), &self.api))
                .collect()
        } else if let Subject::Object(query) = thing {
            vec![WithLogin::wrap(
                ThingView::new(api, query.clone()),
                &self.api,
            )]
        } else {
            Vec::new()
        }
    }

    /// Finds a member to ask for its samples.
    pub async fn samples(&self) -> Result<SampleReader, SourceFailure> {
        SampleReader::open(Arc::clone(&self.api)).await
    }

    /// Finds a member to ask about the side effects of a plan.
    pub async fn exposure(&self) -> Result<ExposureReader, SourceFailure> {
        ExposureReader::open(Arc::clone(&self.api)).await
    }

    /// All queues for reading a page at a time, if there are very many.
    ///
    /// # Errors
    ///
    /// Fails if no node lists them.
    pub async fn export_queues(&self) -> Result<Option<QueueExport>, SourceFailure> {
        ClusterView::new(Arc::clone(&self.api), SourceKind::Queues)
            .export()
            .await
    }

    /// Very many queues with only their names and messages, from the Prometheus plugin alone; `None` if
    /// they must be listed.
    pub async fn sweep_queues(&self) -> Option<QueuePage> {
        ClusterView::new(Arc::clone(&self.api), SourceKind::Queues)
            .sweep()
            .await
    }

    /// All definitions of `node`, as JSON with password hashes.
    ///
    /// # Errors
    ///
    /// If the node cannot be queried, or its answer is incomplete.
    pub async fn definitions(&self, node: &NodeName) -> Result<SecretString, SourceFailure> {
        self.definitions_of(node)?.fetch(&self.api).await
    }

    /// Like `definitions`, from the management API, and as far as its user may read them.
    pub async fn readable_definitions(
        &self,
        node: &NodeName,
    ) -> Result<SecretString, SourceFailure> {
        self.definitions_of(node)?.read(&self.api).await
    }

    fn definitions_of(&self, node: &NodeName) -> Result<&DefinitionsOf, SourceFailure> {
        let found = self.definitions.iter().find(|each| each.node == *node);
        found.ok_or_else(|| {
            let text = format!("your configuration has no host for {node}");
            SourceFailure::new(FailureKind::NotConfigured, text)
        })
    }
}

//! Owns what a finding, a selection or an action can be about. A subject names the thing itself, not
//! a row, so a selection follows it when rows move.

use crate::clients::identity::ApplicationName;
use crate::cluster::node::NodeView;
use crate::definitions::api_object::ObjectQuery;
use crate::definitions::policy::PolicyName;
use crate::definitions::resource::Resource;
use crate::model::Model;
use crate::name::{HostName, NodeName, QueueName, RunId, VhostName};
use crate::text::Shown;
use serde::{Deserialize, Serialize, Serializer};
use std::fmt;
use std::net::IpAddr;

/// Something that can be wrong, selected, opened or acted on.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    /// The whole cluster, by its name in the configuration.
    Cluster(String),
    /// All clients together.
    Clients,
    /// A virtual address.
    Vip(IpAddr),
    /// The HAProxy on a host.
    Balancer(HostName),
    /// A frontend or backend of the HAProxy on a host.
    Proxy {
        /// The load balancer.
        balancer: HostName,
        /// Its name in haproxy.cfg.
        name: Shown,
    },
    /// A server, as one load balancer or all of them see it.
    Server {
        /// The load balancer; `None` for all of them.
        balancer: Option<HostName>,
        /// Its backend in haproxy.cfg; `None` if its own name is enough.
        backend: Option<Shown>,
        /// Its name in haproxy.cfg.
        name: Shown,
    },
    /// A member, or a node that should be one.
    Node(NodeName),
    /// A host of the inventory.
    Host(HostName),
    /// A run, from its journal.
    Run(RunId),
    /// A policy.
    Policy {
        /// Its vhost.
        vhost: VhostName,
        /// Its name.
        name: PolicyName,
    },
    /// A queue.
    Queue {
        /// Its vhost.
        vhost: VhostName,
        /// Its name.
        name: QueueName,
    },
    /// A virtual host, with all its queues and routes.
    Vhost(VhostName),
    /// Some queues out of very many: those on screen.
    Queues(Vec<(VhostName, QueueName)>),
    /// All resources of one kind.
    Resources(Resource),
    /// A single resource.
    Resource {
        /// Its kind.
        kind: Resource,
        /// The key that identifies it.
        name: Shown,
    },
    /// A connection of a client, by its name.
    Connection(Shown),
    /// A channel, by its name.
    Channel(Shown),
    /// A change in the timeline.
    Change {
        /// Its number in this session.
        number: u64,
        /// What it is about.
        about: Box<Subject>,
    },
    /// A message that `queue-look` showed, by its number.
    Message(u64),
    /// A log entry.
    LogEntry {
        /// Its number in this session.
        number: u64,
        /// Where it was logged.
        host: HostName,
        /// Its first line.
        text: Shown,
    },
    /// A finding.
    Finding {
        /// Its rule.
        id: String,
        /// What it is about.
        about: Box<Subject>,
        /// Its position among several of this rule and subject, from 0.
        nth: usize,
    },
    /// An object of the management API that a run reads back.
    Object(ObjectQuery),
    /// The clients of one user whose names differ only by generated parts, or that give none.
    Application(ApplicationName),
    /// Queues that share a line of the Overview. No action applies to them together.
    QueueGroup(crate::queues::family::QueueGroup),
}

impl Subject {
    /// The queue `name` of `vhost`.
    pub fn queue(vhost: &VhostName, name: &QueueName) -> Self {
        Self::Queue {
            vhost: vhost.clone(),
            name: name.clone(),
        }
    }

    /// Its plain name, as one would paste it into a command.
    pub fn name(&self) -> String {
        match self {
            Self::Cluster(name) => name.clone(),
            Self::Clients => "clients".to_owned(),
            Self::Vip(address) => address.to_string(),
            Self::Balancer(host) | Self::Host(host) => host.to_string(),
            Self::Proxy { balancer, name } => format!("{balancer}/{name}"),
            Self::Server { backend, name, .. } => match backend {
                Some(backend) => format!("{backend}/{name}"),
                None => name.to_string(),
            },
            Self::Node(node) => node.to_string(),
            Self::Run(run) => run.to_string(),
            Self::Policy { name, .. } => name.to_string(),
            Self::Queue { name, .. } => name.0.raw().to_owned(),
            Self::Connection(name) | Self::Channel(name) | Self::Resource { name, .. } => {
                name.to_string()
            }
            Self::Vhost(vhost) => vhost.0.raw().to_owned(),
            Self::Queues(some) => format!("{} queues", some.len()),
            Self::Resources(kind) => kind.spec().name.to_owned(),
            Self::QueueGroup(group) => group.to_string(),
            Self::Object(query) => query.path.clone(),
            Self::Application(name) => name.to_string(),
            Self::Message(number) => number.to_string(),
            Self::LogEntry { text, .. } => text.to_string(),
            Self::Finding { about, .. } | Self::Change { about, .. } => about.name(),
        }
    }

    /// The server that this subject is or refers to.
    pub fn server(&self) -> Option<&Self> {
        if let Self::Finding { about, .. } | Self::Change { about, .. } = self {
            return about.server();
        }
        matches!(self, Self::Server { .. }).then_some(self)
    }

    /// Whether both are the same thing. A server without a load balancer or a backend matches any.
    pub fn is_about(&self, other: &Self) -> bool {
        fn fits<T: PartialEq>(one: Option<&T>, other: Option<&T>) -> bool {
            one.zip(other).is_none_or(|(one, other)| one == other)
        }
        let (
            Self::Server {
                balancer,
                backend,
                name,
            },
            Self::Server {
                balancer: other_balancer,
                backend: other_backend,
                name: other_name,
            },
        ) = (self, other)
        else {
            return self == other;
        };
        name == other_name
            && fits(backend.as_ref(), other_backend.as_ref())
            && fits(balancer.as_ref(), other_balancer.as_ref())
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cluster(name) => write!(f, "cluster {name}"),
            Self::Vip(address) => write!(f, "VIP {address}"),
            Self::Balancer(host) => write!(f, "HAProxy on {host}"),
            Self::Proxy { balancer, name } => write!(f, "{name} of HAProxy on {balancer}"),
            Self::Server { balancer, name, .. } => {
                write!(f, "server {name}")?;
                match balancer {
                    Some(host) => write!(f, " on {host}"),
                    None => Ok(()),
                }
            }
            Self::Run(run) => write!(f, "run {run}"),
            Self::Policy { vhost, name } => write!(f, "policy {name} of vhost {vhost}"),
            Self::Queue { vhost, name } => write!(f, "queue {name} of vhost {vhost}"),
            Self::Vhost(vhost) => write!(f, "vhost {vhost}"),
            Self::Connection(name) => write!(f, "connection {name}"),
            Self::Channel(name) => write!(f, "channel {name}"),
            Self::Finding { id, about, .. } => write!(f, "{id} on {about}"),
            Self::Change { about, .. } => write!(f, "change of {about}"),
            Self::Application(name) => write!(f, "application {name}"),
            Self::Message(number) => write!(f, "message {number}"),
            Self::LogEntry { host, .. } => write!(f, "log of {host}"),
            Self::Clients
            | Self::Node(_)
            | Self::Host(_)
            | Self::Queues(_)
            | Self::Resources(_)
            | Self::Object(_)
            | Self::QueueGroup(_)
            | Self::Resource { .. } => f.write_str(&self.name()),
        }
    }
}

impl Model {
    /// The whole cluster.
    pub fn subject(&self) -> Subject {
        Subject::Cluster(self.inventory.cluster.clone())
    }

    /// The host that a subject is on.
    pub fn host_behind(&self, subject: &Subject) -> Option<&HostName> {
        let host = if let Subject::Host(host)
        | Subject::Balancer(host)
        | Subject::LogEntry { host, .. }
        | Subject::Proxy { balancer: host, .. } = subject
        {
            self.inventory.host(host)
        } else if let Subject::Finding { about, .. } | Subject::Change { about, .. } = subject {
            return self.host_behind(about);
        } else if let Subject::Node(node) = subject {
            self.inventory.host_of(node)
        } else {
            None
        };
        host.map(|host| &host.name)
    }

    /// The node to which a subject refers: itself, the one on a host, or the one behind a server.
    pub fn node_of(&self, subject: &Subject) -> Option<NodeName> {
        if let Subject::Node(node) = subject {
            Some(node.clone())
        } else if let Subject::Host(host) | Subject::LogEntry { host, .. } = subject {
            self.inventory.host(host)?.node.clone()
        } else if let Subject::Finding { about, .. } | Subject::Change { about, .. } = subject {
            self.node_of(about)
        } else {
            let hosts = self.inventory.balancers().map(|(host, _)| &host.name);
            hosts.into_iter().find_map(|host| {
                let known = self.known_server(host, subject)?;
                Some(self.member_behind(host, known.server)?.0.clone())
            })
        }
    }
}

impl NodeView<'_> {
    /// The subject that identifies it.
    pub fn subject(&self) -> Subject {
        Subject::Node(self.name.clone())
    }
}

/// In the output for scripts a subject is its plain name.
pub fn by_name<S: Serializer>(subject: &Subject, out: S) -> Result<S::Ok, S::Error> {
    out.serialize_str(&subject.name())
}

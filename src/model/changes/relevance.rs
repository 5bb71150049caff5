//! What each change is about. The details of a thing, and the findings about it, list the changes that concern it.

use super::change::{ChangeKind, PolicyKind, QueueConsumers};
use crate::{Front, HostName, Model, PolicyName, Resource, Shown, Subject, VhostName};

impl ChangeKind {
    /// The thing that has changed.
    pub fn subject(&self, model: &Model) -> Subject {
        match self {
            Self::VipMoved { address, .. }
            | Self::Vip { address, .. }
            | Self::VipRegained { address, .. } => Subject::Vip(*address),
            Self::Node { node, .. }
            | Self::NodeStarted { node, .. }
            | Self::Maintenance { node, .. }
            | Self::Contact { node, .. }
            | Self::Leaders { to: node, .. } => Subject::Node(node.clone()),
            Self::Server {
                balancer,
                backend,
                server,
                ..
            } => Subject::Server {
                balancer: Some(balancer.clone()),
                backend: Some(backend.clone()),
                name: server.clone(),
            },
            Self::Program { host, .. }
            | Self::Reloaded { host, .. }
            | Self::Check { host, .. }
            | Self::File { host, .. } => Subject::Host(host.clone()),
            Self::Source { source, .. } => Subject::Host(source.host.clone()),
            Self::Policy {
                kind: PolicyKind::Policy,
                vhost,
                name,
                ..
            } => Subject::Policy {
                vhost: vhost.clone(),
                name: PolicyName(name.clone()),
            },
            Self::Policy { .. } | Self::Connections { .. } | Self::Logged(_) => model.subject(),
            Self::QueuePolicy { vhost, queues, .. } => match queues.as_slice() {
                [only] => Subject::queue(vhost, only),
                _ => Subject::Clients,
            },
            Self::Consumers { vhost, queue, .. } | Self::Emptied { vhost, queue, .. } => {
                Subject::queue(vhost, queue)
            }
            Self::Application { name, .. } => Subject::Application(name.clone()),
            Self::Limit { subject, .. } => subject.clone(),
            Self::Object { place, .. } => place.subject.clone().unwrap_or(Subject::Clients),
        }
    }

    /// Whether it has changed this thing, or what this thing is made of.
    pub fn concerns(&self, thing: &Subject, model: &Model) -> bool {
        if let Self::Logged(logged) = self {
            return logged.concerns(thing, model);
        }
        if *thing != Subject::Clients && self.subject(model).is_about(thing) {
            return true;
        }
        match (self, thing) {
            (Self::QueuePolicy { vhost, queues, .. }, Subject::Queue { vhost: own, name }) => {
                vhost == own && queues.contains(name)
            }
            (Self::Object { place, .. }, Subject::Queue { vhost, name }) => {
                place.vhost.as_ref() == Some(vhost) && place.queue.as_ref() == Some(name)
            }
            (Self::Consumers { from, to, .. }, Subject::Application(name)) => {
                let share = |all: &QueueConsumers| {
                    all.clients
                        .iter()
                        .find(|group| group.application == *name)
                        .map(|group| group.count)
                };
                share(from) != share(to)
            }
            (
                _,
                Subject::Resource {
                    kind: Resource::Users,
                    name,
                },
            ) => self.user() == Some(name),
            (Self::Leaders { from, .. }, Subject::Node(node)) => from == node,
            (
                Self::File {
                    host,
                    program: None,
                    ..
                },
                Subject::Node(node),
            ) => model
                .inventory
                .host_of(node)
                .is_some_and(|own| own.name == *host),
            (
                Self::Limit {
                    subject: Subject::Proxy { balancer, .. },
                    ..
                },
                Subject::Balancer(host) | Subject::Host(host),
            ) => balancer == host,
            (_, Subject::Balancer(host) | Subject::Proxy { balancer: host, .. }) => {
                self.host_of(Front::Haproxy) == Some(host)
            }
            (_, Subject::Server { balancer, .. }) => self
                .host_of(Front::Haproxy)
                .is_some_and(|host| balancer.as_ref().is_none_or(|own| own == host)),
            (_, Subject::Vip(_)) => self.host_of(Front::Keepalived).is_some(),
            _ => false,
        }
    }

    /// The host, if it has changed this program there.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the others are about no program"
    )]
    pub fn host_of(&self, wanted: Front) -> Option<&HostName> {
        match self {
            Self::Program { host, program, .. }
            | Self::Reloaded { host, program }
            | Self::File {
                host,
                program: Some(program),
                ..
            } if *program == wanted => Some(host),
            Self::Check { host, .. } if wanted == Front::Keepalived => Some(host),
            _ => None,
        }
    }

    /// The user whose account or rights it has changed.
    fn user(&self) -> Option<&Shown> {
        let Self::Object { place, .. } = self else {
            return None;
        };
        place.user.as_ref()
    }

    /// The virtual host whose routes, rules or rights it has changed.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the others change no settings of a virtual host"
    )]
    pub fn vhost(&self) -> Option<&VhostName> {
        match self {
            Self::Policy { vhost, .. }
            | Self::QueuePolicy { vhost, .. }
            | Self::Limit {
                subject: Subject::Vhost(vhost),
                ..
            } => Some(vhost),
            Self::Object { place, .. } => place.vhost.as_ref(),
            _ => None,
        }
    }
}

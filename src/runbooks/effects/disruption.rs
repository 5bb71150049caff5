//! What each kind of change disrupts. No match here has a wildcard arm, so a new kind of change does not
//! compile until it says that.

mod links;

pub(crate) use links::upstream_of;

use crate::prelude::*;
use rmqtop_commands::{
    ApiCall, Disrupts, DrillFault, DrillVerb, Forgotten, MessageCall, QueuesVerb, ReleaseVerb,
    ServerState, SetServer, UpgradeVerb,
};
use rmqtop_forecast::Disruption::{Disconnect, Drain, Erase, Kill, Pause, Start, Stop, StopLink};
use rmqtop_forecast::{ClosedClients, Disruption, Disturbance};
use rmqtop_model::{
    ConfigKind, Defined, DefinitionsPart, Feature, HaproxyName, LinkKind, PolicyName, QueueId,
    ServiceName,
};

const NOTHING: Vec<Disruption> = Vec::new();

/// What the steps of `plan` disrupt if none of them fails.
pub fn of_plan(plan: &Plan, model: &Model, now: Moment) -> Disturbance {
    let steps = plan.steps.iter().filter(|it| it.takes_back.is_none());
    of_steps(plan, steps, model, now)
}

/// What the steps from `first` on disrupt on the host of that step.
pub fn of_turn(plan: &Plan, first: usize, model: &Model, now: Moment) -> Disturbance {
    let host = plan.steps.get(first).map(|step| &step.host);
    let steps = plan.steps.iter().skip(first);
    let steps = steps.filter(|it| it.takes_back.is_none() && Some(&it.host) == host);
    of_steps(plan, steps, model, now)
}

fn of_steps<'p>(
    plan: &Plan,
    steps: impl Iterator<Item = &'p Step>,
    model: &Model,
    now: Moment,
) -> Disturbance {
    let sent = steps.filter_map(|it| Some((model.inventory.host(&it.host)?, it.change.as_ref()?)));
    let mut proofs = plan.steps.iter().flat_map(|it| &it.after);
    Disturbance {
        disruptions: sent
            .flat_map(|(host, change)| ChangedHost { host, model, now }.change(change))
            .chain(of_deleted_vhost(plan, model))
            .collect(),
        awaits_mirrors: proofs.any(|it| matches!(it, Question::MirrorsReady { .. })),
    }
}

/// The links that belong to a virtual host stop with it, and so do those that deliver to it.
fn of_deleted_vhost(plan: &Plan, model: &Model) -> Vec<Disruption> {
    let Some(vhost) = plan.deleted_vhost() else {
        return NOTHING;
    };
    let links = model.all_links().filter(|link| {
        link.vhost
            .iter()
            .chain(&link.destination_vhost)
            .any(|own| own == vhost)
    });
    links.map(|link| StopLink(Box::new(link.clone()))).collect()
}

impl Plan {
    pub fn deleted_vhost(&self) -> Option<&VhostName> {
        self.action
            .vhost()
            .filter(|_| matches!(self.action, Action::VhostDelete { .. }))
    }
}

/// The host on which a change is made.
#[derive(Clone, Copy)]
struct ChangedHost<'a> {
    host: &'a HostEntry,
    model: &'a Model,
    now: Moment,
}

impl ChangedHost<'_> {
    fn change(self, change: &Change) -> Vec<Disruption> {
        match change {
            Change::Ctl { node, verb, .. } => self.ctl(node, verb),
            Change::Upgrade { verb, .. } => match verb {
                UpgradeVerb::Drain => self.interrupt(Drain),
                UpgradeVerb::Revive => NOTHING,
            },
            Change::Queues { verb, .. } => self.queues(verb),
            Change::Service { name, verb } => self.service(name, *verb),
            Change::Reboot => [
                self.interrupt(Stop),
                self.haproxy_stops(),
                self.member(Start),
            ]
            .concat(),
            Change::Api { call, .. } => self.api(call),
            Change::Messages { call, .. } => of_messages(call),
            Change::Haproxy(set) => self.server(set),
            Change::ShutSessions(shut) => self.sessions(&shut.backend, &shut.server),
            Change::Drill {
                verb: DrillVerb::Begin { fault, .. },
            } => self.drill(fault),
            Change::SetAside { dir, .. }
                if self.host.node.iter().any(|it| dir.holds_replicas_of(it)) =>
            {
                NOTHING
            }
            Change::SetAside { .. } => self.member(Erase),
            Change::ForceStandalone { node, .. } => self
                .model
                .members()
                .into_iter()
                .filter(|it| it != node)
                .map(Erase)
                .collect(),
            Change::Release(it) => match it.verb {
                ReleaseVerb::Boot => self.member(Start),
                ReleaseVerb::CopyData | ReleaseVerb::Install(_) => NOTHING,
            },
            Change::Drill {
                verb: DrillVerb::End,
            }
            | Change::CopyData { .. }
            | Change::Install { .. }
            | Change::Firewall { .. }
            | Change::File { .. }
            | Change::Cookie { .. }
            | Change::EnableApi { .. }
            | Change::MakeUser { .. } => NOTHING,
        }
    }

    fn drill(self, fault: &DrillFault) -> Vec<Disruption> {
        match fault {
            DrillFault::Stops(name) | DrillFault::Hangs(name) => {
                self.service(name, ServiceVerb::Restart)
            }
            DrillFault::CutOff => [
                self.interrupt(|it| Disconnect(ClosedClients::OfNode(it))),
                self.haproxy_stops(),
            ]
            .concat(),
        }
    }

    fn queues(self, verb: &QueuesVerb) -> Vec<Disruption> {
        match verb {
            QueuesVerb::Grow { .. }
            | QueuesVerb::GrowEven { .. }
            | QueuesVerb::Shrink { .. }
            | QueuesVerb::RebalanceQuorum => NOTHING,
            QueuesVerb::Rebalance => {
                let capability = self.model.capability(self.now);
                let has_mirrors = capability.has_mirroring() != Some(false);
                let moves_streams = capability
                    .version
                    .is_none_or(|version| version.has(Feature::StreamRebalance));
                let mut moved =
                    self.restart_streams(|replicas| moves_streams && replicas.len() > 1);
                moved.extend(has_mirrors.then_some(Disruption::MoveLeaders));
                moved
            }
        }
    }

    fn server(self, set: &SetServer) -> Vec<Disruption> {
        match set.state {
            ServerState::Maint if self.haproxy_has("shutdown-sessions") != Some(false) => {
                self.sessions(&set.backend, &set.server)
            }
            ServerState::Maint
            | ServerState::Ready
            | ServerState::Drain
            | ServerState::Weight(_) => NOTHING,
        }
    }

    fn ctl(self, node: &NodeName, verb: &CtlVerb) -> Vec<Disruption> {
        match verb {
            CtlVerb::StopApp => self.interrupt(Stop),
            CtlVerb::StartApp => self.member(Start),
            CtlVerb::Reset
            | CtlVerb::JoinCluster { .. }
            | CtlVerb::ChangeClusterNodeType { .. } => self.member(Erase),
            CtlVerb::RegroupStore { lost, .. } => lost.iter().cloned().map(Erase).collect(),
            CtlVerb::ForgetClusterNode { gone }
            | CtlVerb::ForgetOffline { gone }
            | CtlVerb::ForgetSparingQueues { gone }
            | CtlVerb::ForgetSparingStreams(Forgotten { gone })
            | CtlVerb::ForgetOfflineSparingStreams(Forgotten { gone }) => {
                [self.shrink_streams(gone), vec![Erase(gone.clone())]].concat()
            }
            CtlVerb::ShrinkStreams { off } => self.shrink_streams(off),
            CtlVerb::GrowStreams { onto, which } => {
                self.restart_streams(|replicas| which.lacks(replicas, onto))
            }
            CtlVerb::CloseConnections { .. } => {
                vec![Disconnect(ClosedClients::OfNode(node.clone()))]
            }
            CtlVerb::QuietVhost { vhost, closes, .. } => {
                Vec::from_iter(closes.then(|| Pause(vhost.clone())))
            }
            CtlVerb::SetClusterName { .. }
            | CtlVerb::CountMessages(_)
            | CtlVerb::QuorumByDefault
            | CtlVerb::ClearPemCache
            | CtlVerb::AwaitCleanup
            | CtlVerb::SetMemoryWatermark { .. }
            | CtlVerb::SetDiskFreeLimit { .. }
            | CtlVerb::DropReplicas { .. }
            | CtlVerb::ForceReplicas { .. }
            | CtlVerb::RemoveReplicas { .. }
            | CtlVerb::RestoreReplicas { .. }
            | CtlVerb::ForgetQueues(_)
            | CtlVerb::RemoveVotes(_) => NOTHING,
        }
    }

    /// The only replica of a stream stays.
    fn shrink_streams(self, off: &NodeName) -> Vec<Disruption> {
        self.restart_streams(|replicas| replicas.len() > 1 && replicas.contains(off))
    }

    /// The streams that a step makes elect a leader, chosen by their present replicas.
    fn restart_streams(self, is_changed: impl Fn(&[NodeName]) -> bool) -> Vec<Disruption> {
        let (rows, _) = self.model.queue_rows(self.now);
        let streams: BTreeSet<QueueId> = rows
            .iter()
            .filter(|row| row.is_stream() && is_changed(&row.members))
            .map(|row| (row.vhost.clone(), row.name.clone()))
            .into_set();
        Vec::from_iter((!streams.is_empty()).then_some(Disruption::RestartStreams(streams)))
    }

    /// What policies and imports disrupt depends on the cluster's definitions, so their requests cannot say it.
    fn api(self, call: &ApiCall) -> Vec<Disruption> {
        if let ApiCall::SetPolicy { rule } = call {
            self.policy(&rule.vhost, &rule.name, Some(rule))
        } else if let ApiCall::ClearPolicy { vhost, name } = call {
            self.policy(vhost, name, None)
        } else if let ApiCall::Import { only, .. } = call {
            only.iter().flat_map(|it| self.import(it)).collect()
        } else {
            let stated = call.request().disrupts.into_iter();
            stated.flat_map(|what| self.request(what)).collect()
        }
    }

    fn request(self, what: Disrupts) -> Vec<Disruption> {
        match what {
            Disrupts::Connection(name) => vec![Disconnect(ClosedClients::Named(name))],
            Disrupts::ConnectionsOf(user) => vec![Disconnect(ClosedClients::OfUser(user))],
            Disrupts::Permissions { user, vhost } => self.permissions(user, vhost),
            Disrupts::QueuesOn(node) => vec![Start(node)],
            Disrupts::Shovel { vhost, name } => self.links(&vhost, |link| {
                link.kind == LinkKind::Shovel && link.name == name
            }),
            Disrupts::Link { vhost, id } => {
                self.links(&vhost, |link| link.id.as_ref() == Some(&id))
            }
        }
    }

    fn permissions(self, user: Shown, vhost: VhostName) -> Vec<Disruption> {
        if self.model.permissions_close_clients() {
            vec![Disconnect(ClosedClients::OfUserIn(user, vhost))]
        } else {
            NOTHING
        }
    }

    fn service(self, name: &ServiceName, verb: ServiceVerb) -> Vec<Disruption> {
        let services = &self.host.services;
        let (stops, kills, starts) = if *name == services.broker {
            (
                self.interrupt(Stop),
                self.interrupt(Kill),
                self.member(Start),
            )
        } else if *name == services.haproxy {
            (
                self.haproxy_stops(),
                self.haproxy_stops(),
                self.vip_returns(),
            )
        } else if *name == services.keepalived {
            (self.vip_leaves(), self.vip_leaves(), self.vip_returns())
        } else {
            return NOTHING;
        };
        match verb {
            ServiceVerb::Stop => stops,
            ServiceVerb::Kill => kills,
            ServiceVerb::Start | ServiceVerb::StartAnew | ServiceVerb::StartNoBlock => starts,
            ServiceVerb::Restart => [stops, starts].concat(),
            ServiceVerb::RestartByForce => [kills, starts].concat(),
            // A new priority can move the VIP either way.
            ServiceVerb::Reload if *name == services.keepalived => [stops, starts].concat(),
            ServiceVerb::Reload | ServiceVerb::ReloadProcess if self.may_stop_hard() => {
                vec![Disconnect(ClosedClients::Through(
                    self.host.name.clone(),
                    None,
                ))]
            }
            ServiceVerb::Reload
            | ServiceVerb::ReloadProcess
            | ServiceVerb::ResetFailed
            | ServiceVerb::Enable => NOTHING,
        }
    }

    /// Nothing in the cluster depends on a node that is not a member.
    fn member(self, kind: fn(NodeName) -> Disruption) -> Vec<Disruption> {
        let node = self.host.node.iter();
        node.filter(|it| self.model.is_member(it, self.now) != Some(false))
            .cloned()
            .map(kind)
            .collect()
    }

    /// Like `member`, unless it has stopped already.
    fn interrupt(self, kind: fn(NodeName) -> Disruption) -> Vec<Disruption> {
        let state = self
            .host
            .node
            .as_ref()
            .map(|it| self.model.node(it, self.now).state);
        if matches!(state, Some(NodeState::Down | NodeState::AppStopped)) {
            NOTHING
        } else {
            self.member(kind)
        }
    }

    /// keepalived tracks HAProxy, so the VIP leaves with it.
    fn haproxy_stops(self) -> Vec<Disruption> {
        let sessions = self
            .host
            .balancer
            .iter()
            .map(|_| Disconnect(ClosedClients::Through(self.host.name.clone(), None)));
        sessions.chain(self.vip_leaves()).collect()
    }

    /// A host whose addresses are not known may hold a VIP that no other host is seen to hold.
    fn vip_leaves(self) -> Vec<Disruption> {
        let name = &self.host.name;
        let inventory = &self.model.inventory;
        let may_hold = self.model.vips(self.now).iter().any(|vip| {
            vip.is_held_on(name, inventory)
                || (vip.holders.is_empty() && vip.unknown.contains(inventory.speaker(name)))
        });
        Vec::from_iter(may_hold.then(|| Disconnect(ClosedClients::AtVip(name.clone()))))
    }

    fn vip_returns(self) -> Vec<Disruption> {
        let vips = self.model.vips(self.now).into_iter();
        vips.filter(|it| it.expected.as_ref() == Some(&self.host.name))
            .flat_map(|it| it.holders)
            .filter(|it| *it != self.host.name)
            .map(|it| Disconnect(ClosedClients::AtVip(it)))
            .collect()
    }

    fn sessions(self, backend: &HaproxyName, server: &HaproxyName) -> Vec<Disruption> {
        let on = &self.host.name;
        let member = member_behind(self.model, on, backend, server);
        vec![Disconnect(ClosedClients::Through(on.clone(), member))]
    }

    /// Whether a reload of HAProxy ends its sessions, or the reading that would tell has failed.
    fn may_stop_hard(self) -> bool {
        let files = self.model.config_files.get(&self.host.name);
        let failure = files.and_then(|files| files.failure());
        self.haproxy_has("hard-stop-after") == Some(true)
            || failure.is_some_and(|failure| !failure.kind.is_barrier())
    }

    fn haproxy_has(self, keyword: &str) -> Option<bool> {
        haproxy_has(self.model, &self.host.name, keyword)
    }

    /// A link starts anew when its definition or its policy is replaced. New permissions count like changed ones.
    fn import(self, object: &Defined) -> Vec<Disruption> {
        if let (DefinitionsPart::Policies, [vhost, name]) = (object.part, object.key.as_slice()) {
            return self.policy(&VhostName::new(vhost), &PolicyName(Shown::new(name)), None);
        }
        if let (
            DefinitionsPart::Permissions | DefinitionsPart::TopicPermissions,
            [vhost, user, ..],
        ) = (object.part, object.key.as_slice())
        {
            return self.permissions(Shown::new(user), VhostName::new(vhost));
        }
        let (DefinitionsPart::Parameters, [vhost, component, name]) =
            (object.part, object.key.as_slice())
        else {
            return NOTHING;
        };
        self.links(&VhostName::new(vhost), |link| match link.kind {
            LinkKind::Shovel => component == "shovel" && link.name.raw() == name,
            LinkKind::Federation => {
                component == "federation-upstream-set"
                    || (component == "federation-upstream" && link.name.raw() == name)
            }
        })
    }
}

/// The member to which this server of the HAProxy on `host` leads.
pub(crate) fn member_behind(
    model: &Model,
    host: &HostName,
    backend: &HaproxyName,
    server: &HaproxyName,
) -> Option<NodeName> {
    let (_, member) = model.all_servers(host).into_iter().find(|(known, _)| {
        known.backend.name.raw() == backend.as_str() && known.server.name.raw() == server.as_str()
    })?;
    member.cloned()
}

/// Whether the host's haproxy.cfg has this keyword; `None` if it was not read.
pub(crate) fn haproxy_has(model: &Model, host: &HostName, keyword: &str) -> Option<bool> {
    let files = model.config_files.get(host)?.last()?;
    let content = files.get(&ConfigKind::Haproxy)?.content.as_ref()?;
    let mut lines = content
        .lines
        .iter()
        .filter_map(|line| line.split('#').next());
    content
        .is_read
        .then(|| lines.any(|line| line.contains(keyword)))
}

fn of_messages(call: &MessageCall) -> Vec<Disruption> {
    match call {
        MessageCall::Migrate(it) => Vec::from_iter(it.pause.map(|_| Pause(it.vhost.clone()))),
        MessageCall::Move(_)
        | MessageCall::Look(_)
        | MessageCall::Delete(_)
        | MessageCall::Scan(_)
        | MessageCall::Import(_)
        | MessageCall::Publish(_)
        | MessageCall::Tap(_)
        | MessageCall::Declare(_) => NOTHING,
    }
}

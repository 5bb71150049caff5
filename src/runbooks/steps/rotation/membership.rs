//! Takes out the servers of a node that leaves its cluster, and puts back the same ones when it joins again.

use super::{BalancerCommand, Seen, called, file, grace, is_for_amqp, ready, seen, steer};
use crate::conditions::question::BalancerServer;
use crate::prelude::*;
use crate::steps::for_member;
use rmqtop_commands::{ServerState, SetServer};
use rmqtop_model::{KnownServer, ServerRow, ServerStatus, ServerUsage};

/// The state of the node's servers on the load balancers.
#[derive(Debug, Default)]
pub(crate) struct Servers {
    /// The servers that may send the node clients, now or once it is up, and that accept commands.
    pub(crate) used: Vec<BalancerCommand>,
    /// The load balancers that accept commands and where an earlier run took it out permanently.
    out: Vec<BalancerCommand>,
    /// The load balancers where it stays out even after the node joins, each with the reason.
    pub(crate) kept: Vec<Effect>,
    /// The risks from the load balancers that this run cannot command.
    risks: Vec<String>,
}

impl Servers {
    /// The state according to the statistics.
    pub(crate) fn of(target: Target<'_>) -> Self {
        let node = target.node;
        let mut all = Self::default();
        for (_, seen) in seen(target) {
            match seen {
                Seen::Nothing(why) => all.risks.push(format!(
                    "{why}: it may send clients to {node} as soon as the node is up"
                )),
                Seen::Missing => {}
                Seen::Server(known, command) => all.sort_in(target, known, command),
            }
        }
        all.kept
            .extend(file::back(target).1.into_iter().map(Effect::change));
        all
    }

    fn sort_in(
        &mut self,
        target: Target<'_>,
        known: KnownServer<'_>,
        command: Result<SetServer, String>,
    ) {
        let KnownServer { on, server, .. } = known;
        let node = target.node;
        let name = called(target.model, known);
        let Some(state) = wanted(server) else {
            return;
        };
        let why = match command {
            Ok(set) if state != ServerState::Ready => {
                return self.used.push((on.clone(), SetServer { state, ..set }));
            }
            Ok(set) => {
                let name = (on.clone(), set.backend.clone(), set.server.clone());
                let is_ours = target.model.taken_out.contains(&name) && !target.is_listed();
                if is_ours || file::has_left(target.into(), on, name.1.as_str(), name.2.as_str()) {
                    return self.out.push((on.clone(), set));
                }
                "no run in the local journal took it out".to_owned()
            }
            Err(why) => why,
        };
        if matches!(server.status, ServerStatus::MaintVia(_)) {
            // It comes back with the server that it tracks.
            return;
        }
        if state == ServerState::Ready {
            self.kept.push(Effect::change(format!(
                "HAProxy on {on} keeps {name} of {node} in MAINT ({why}): it gets no clients until \
                 somebody enables it"
            )));
        } else {
            self.risks.push(format!(
                "HAProxy on {on} accepts no commands ({why}): it may send clients to {node} until \
                 its server is taken out by hand"
            ));
            self.risks.dedup();
        }
    }

    /// What happens to clients if the node is not a member afterwards.
    pub(crate) fn words(&self, node: &NodeName) -> Vec<Effect> {
        let mut names: Vec<_> = self.used.iter().map(|(on, _)| on).collect();
        names.dedup();
        let proxies: BTreeSet<_> = self.used.iter().map(|(_, set)| &set.backend).into_set();
        let servers = if proxies.len() > 1 {
            format!("its servers in {} stay", and(proxies))
        } else {
            "its server stays".to_owned()
        };
        let used = (!names.is_empty()).then(|| {
            format!(
                "HAProxy on {} no longer sends clients to {node}: {servers} in MAINT until it \
                has joined again",
                and(names)
            )
        });
        let risks = self.risks.iter().map(Effect::interruption);
        used.map(Effect::change).into_iter().chain(risks).collect()
    }

    /// The steps that take it out, each only if `may_go` holds.
    pub(crate) fn take_out(&self, target: Target<'_>, may_go: &[Question]) -> Vec<Step> {
        let step = |order| steer("lb-out-", target.node, order, &self.used).only_if(may_go);
        let steps = self.used.iter().map(step);
        steps.chain(grace(target, &self.used)).collect()
    }

    /// The steps that put it back once it runs as a member: on the load balancers in `also`, where
    /// this run took it out, and, if it is not a member now, on those where an earlier run did. If
    /// anybody else took it out, they had a reason.
    pub(crate) fn put_back(&self, target: Target<'_>, also: &[BalancerCommand]) -> Vec<Step> {
        let (node, all) = (target.node, self.out.iter().chain(also).map(ready));
        let all: Vec<_> = all.collect();
        let runs = [Question::peers_see(node, NodeState::Running)];
        let step = |order: &BalancerCommand| {
            let step = steer("lb-back-", node, order, &all).only_if(&runs[..]);
            if is_for_amqp(target.model, order) {
                return step;
            }
            // The node may lack that plugin. Its server then stays DOWN, which must not keep the join from ending.
            let (on, set) = order;
            step.proved_by([Question::server_set(BalancerServer::of(on, set), set.state)])
        };
        let files = file::back(target).0.into_iter();
        let files = files.map(|step| step.only_if(&runs[..]));
        all.iter().map(step).chain(files).collect()
    }
}

/// Adds the steps that keep clients from members that were given up as lost, in case they come back
/// blank. They come last, so that no load balancer delays the recovery.
pub(crate) fn give_up(
    asked: Asked<'_>,
    lost: &[NodeName],
    steps: &mut Vec<Step>,
    blast: &mut Vec<Effect>,
) {
    for target in lost.iter().filter_map(|node| asked.at(node).ok()) {
        let servers = Servers::of(target);
        steps.extend(for_member(target.node, servers.take_out(target, &[])));
        blast.extend(servers.words(target.node));
    }
    let (files, risks) = file::out(asked, lost);
    steps.extend(files);
    blast.extend(risks);
}

/// The state that a server should get. A server that gets no clients although its checks succeed,
/// because of its weight or because a person set it so, is left as it is: otherwise it would never
/// be seen in use again.
fn wanted(server: &ServerRow) -> Option<ServerState> {
    if server.weight == Some(0) {
        return None;
    }
    match server.own_usage() {
        // Apart from the other servers, a backup is as usable as any.
        ServerUsage::Usable | ServerUsage::Reserve | ServerUsage::Down => Some(ServerState::Maint),
        ServerUsage::Aside
            if matches!(
                server.status,
                ServerStatus::Maint | ServerStatus::MaintVia(_)
            ) =>
        {
            Some(ServerState::Ready)
        }
        ServerUsage::Aside | ServerUsage::Unknown => None,
    }
}

//! Owns the effect of `rabbitmqctl` on the simulated cluster: the app, membership and names. It
//! refuses what a real broker would refuse, and commands in the wrong order do the same damage.

use super::{
    Awaited, By, Data, Life, MEMORY_LIMIT, MemberSet, PeerView, Progress, Release, Reply, World,
};
use rmqtop_commands::{CtlVerb, Forgotten};
use rmqtop_model::{ClusterName, NodeName, NodeType};

/// The exit status of `rabbitmqctl` for a failed check.
const REFUSED: i32 = 70;

const NOT_STOPPED: &str = "Error:\nthis command requires the 'rabbit' app to be stopped on the \
                           target node. Stop it with 'rabbitmqctl stop_app'.\n";

impl World {
    /// Runs `rabbitmqctl` against the node on host `at`.
    pub(super) fn ctl(&mut self, at: usize, verb: &CtlVerb) -> Progress {
        let life = self.host(at).map_or(Life::Off, |host| host.broker.life);
        let has_runtime = self.host(at).is_some_and(|host| host.broker.has_runtime());
        match verb {
            CtlVerb::ForgetOffline { gone }
            | CtlVerb::ForgetOfflineSparingStreams(Forgotten { gone }) => {
                self.forget_offline(at, gone)
            }
            _ if !has_runtime => self.ends_with(self.no_node(at)),
            CtlVerb::StopApp => {
                self.stop(at, By::Tool);
                Progress::Waits(Awaited::Stop(at, By::Tool))
            }
            CtlVerb::StartApp => {
                self.start_app(at);
                Progress::Waits(Awaited::Start(at, By::Tool))
            }
            // From 4.1 on a running node can join too: its app is stopped and started in between.
            CtlVerb::JoinCluster { to, kind }
                if life == Life::Running && self.release.is_khepri() =>
            {
                self.join_and_start(at, to, *kind)
            }
            CtlVerb::Reset
            | CtlVerb::JoinCluster { .. }
            | CtlVerb::ChangeClusterNodeType { .. }
                if life != Life::AppStopped =>
            {
                self.ends_with(Reply::fails(REFUSED, NOT_STOPPED))
            }
            CtlVerb::CloseConnections { count } => {
                self.close_some(at, *count);
                self.ends_with(Reply::done())
            }
            CtlVerb::SetMemoryWatermark { .. } | CtlVerb::SetDiskFreeLimit { .. } => {
                self.limit(at, verb)
            }
            CtlVerb::QuietVhost { .. }
            | CtlVerb::CountMessages(_)
            | CtlVerb::QuorumByDefault
            | CtlVerb::ClearPemCache
            | CtlVerb::AwaitCleanup
            | CtlVerb::ForgetQueues(_)
            | CtlVerb::ShrinkStreams { .. } => self.ends_with(Reply::done()),
            CtlVerb::GrowStreams { onto, .. } => self.set_vote(onto, MemberSet::remove),
            CtlVerb::RemoveVotes(Forgotten { gone }) => self.set_vote(gone, MemberSet::add),
            CtlVerb::RemoveReplicas { off, which, .. } => self.remove_replicas(at, off, which),
            CtlVerb::RestoreReplicas { onto } => self.restore_replicas(onto),
            CtlVerb::Reset => self.reset(at),
            CtlVerb::JoinCluster { to, kind } => self.join(at, to, *kind),
            CtlVerb::ForgetClusterNode { gone }
            | CtlVerb::ForgetSparingQueues { gone }
            | CtlVerb::ForgetSparingStreams(Forgotten { gone }) => self.forget(at, gone),
            CtlVerb::DropReplicas { lost } | CtlVerb::ForceReplicas { lost } => {
                self.drop_replicas(at, lost, verb)
            }
            CtlVerb::RegroupStore { survivors, .. } => self.regroup(self.member_set(survivors)),
            CtlVerb::ChangeClusterNodeType { kind } => self.retype(at, *kind),
            CtlVerb::SetClusterName { name } if life == Life::Running => self.set_name(name),
            CtlVerb::SetClusterName { .. } => self.ends_with(self.no_node(at)),
        }
    }

    fn set_name(&mut self, name: &ClusterName) -> Progress {
        name.as_str().clone_into(&mut self.name);
        self.ends_with(Reply::done())
    }

    /// Adds `node` to those without a vote in the stream coordinator, or removes it.
    fn set_vote(&mut self, node: &NodeName, change: fn(&mut MemberSet, usize)) -> Progress {
        if let Some(seat) = self.place_of(node) {
            change(&mut self.unseated, seat);
        }
        self.ends_with(Reply::done())
    }

    /// Changes a broker's alarm limit. The default watermark is 60 percent of memory.
    fn limit(&mut self, at: usize, verb: &CtlVerb) -> Progress {
        // The default watermark, in percent.
        let usual = if self.release == Release::R310 {
            40
        } else {
            60
        };
        if let Some(host) = self.hosts.get_mut(at) {
            if let CtlVerb::SetMemoryWatermark { percent } = verb {
                host.broker.memory_limit = MEMORY_LIMIT / usual * u64::from(*percent);
            } else if let CtlVerb::SetDiskFreeLimit { bytes } = verb {
                host.broker.disk_limit = *bytes;
            }
        }
        self.ends_with(Reply::done())
    }

    /// The running members that the stopped member at this index would contact.
    fn mates_that_run(&self, at: usize) -> MemberSet {
        let runs = |other: &usize| {
            *other != at
                && self.works().has(*other)
                && self.are_mates(at, *other)
                && self.reach(at, *other)
        };
        self.places().filter(runs).collect()
    }

    fn blank(&mut self, at: usize) {
        self.kins += 1;
        let kin = self.kins;
        if let Some(host) = self.hosts.get_mut(at) {
            host.broker.data = Data::blank(at, kin);
        }
    }

    /// Removes `gone`, and its copies of queues, from all other members of its cluster.
    fn take_out(&mut self, gone: usize, of: u32) {
        let others = self
            .hosts
            .iter_mut()
            .enumerate()
            .filter(|(at, _)| *at != gone);
        for (_, host) in others.filter(|(_, host)| host.broker.data.kin == of) {
            let data = &mut host.broker.data;
            data.known_members.remove(gone);
            data.ram.remove(gone);
            data.last_running.remove(gone);
        }
        if of == 0 {
            self.forget_copies(gone);
        }
        self.schedule_placement();
    }

    fn reset(&mut self, at: usize) -> Progress {
        let data = self.host(at).map(|host| host.broker.data.clone());
        let Some(data) = data else {
            return Progress::Waits(Awaited::Nothing);
        };
        let is_alone = data.known_members.len() <= 1;
        if !is_alone && self.mates_that_run(at).is_empty() {
            let words = "Error:\n{:no_running_cluster_nodes, \"You cannot leave a cluster if no \
                         online nodes are present.\"}\n";
            return self.ends_with(Reply::fails(REFUSED, words));
        }
        self.take_out(at, data.kin);
        self.blank(at);
        self.ends_with(Reply::done())
    }

    fn join_and_start(&mut self, at: usize, to: &NodeName, kind: NodeType) -> Progress {
        let before = self.host(at).map(|host| host.broker.data.kin);
        let progress = self.join(at, to, kind);
        if self.host(at).map(|host| host.broker.data.kin) == before {
            return progress;
        }
        self.kill(at, Life::AppStopped);
        self.start_app(at);
        Progress::Waits(Awaited::Start(at, By::Tool))
    }

    fn join(&mut self, at: usize, to: &NodeName, kind: NodeType) -> Progress {
        let target = self
            .place_of(to)
            .filter(|to| self.works().has(*to) && self.reach(at, *to));
        let Some(target) = target else {
            let words = format!("Error:\nunable to connect to node '{to}': nodedown\n");
            return self.ends_with(Reply::fails(69, words));
        };
        let known = self.host(target).map(|host| host.broker.data.clone());
        let Some(known) = known else {
            return Progress::Waits(Awaited::Nothing);
        };
        if known.known_members.has(at) && self.are_mates(at, target) {
            let words =
                "Error:\n{:already_member, \"The node is already a member of this cluster\"}\n";
            return self.ends_with(Reply::fails(REFUSED, words));
        }
        if known.known_members.has(at) {
            let words = "Error:\n{:inconsistent_cluster, \"the cluster still counts this node as a \
                         member: forget it there first\"}\n";
            return self.ends_with(Reply::fails(REFUSED, words));
        }
        let mut known_members = known.known_members;
        known_members.add(at);
        for other in known.known_members.iter() {
            if let Some(host) = self.hosts.get_mut(other)
                && host.broker.data.kin == known.kin
            {
                host.broker.data.known_members = known_members;
            }
        }
        if let Some(host) = self.hosts.get_mut(at) {
            host.broker.data = Data {
                kin: known.kin,
                known_members,
                ram: known.ram,
                last_running: known.last_running,
                ..Data::blank(at, known.kin)
            };
        }
        self.type_as(at, kind);
        self.schedule_placement();
        self.ends_with(Reply::done())
    }

    pub(super) fn type_as(&mut self, at: usize, kind: NodeType) {
        let kin = self.host(at).map(|host| host.broker.data.kin);
        for host in &mut self.hosts {
            if Some(host.broker.data.kin) == kin {
                match kind {
                    NodeType::Ram => host.broker.data.ram.add(at),
                    NodeType::Disc => host.broker.data.ram.remove(at),
                }
            }
        }
    }

    fn retype(&mut self, at: usize, kind: NodeType) -> Progress {
        if self.mates_that_run(at).is_empty() {
            let words = "Error:\nNo online cluster nodes are known\n";
            return self.ends_with(Reply::fails(REFUSED, words));
        }
        self.type_as(at, kind);
        self.ends_with(Reply::done())
    }

    fn forget(&mut self, by: usize, gone: &NodeName) -> Progress {
        let works = self.works().has(by);
        let (Some(place), true) = (self.place_of(gone), works) else {
            return self.ends_with(self.no_node(by));
        };
        let refusal = match self.sees(by, place) {
            None => Some("The node selected is not in the cluster.".to_owned()),
            Some(PeerView::Running) => Some(format!(
                "{{:failed_to_remove_node, :\"{gone}\", {{:active, 'Mnesia is running', :\"{gone}\"}}}}"
            )),
            Some(PeerView::Away) => None,
        };
        if let Some(words) = refusal {
            return self.ends_with(Reply::fails(REFUSED, format!("Error:\n{words}\n")));
        }
        let kin = self.host(by).map_or(0, |host| host.broker.data.kin);
        self.take_out(place, kin);
        self.ends_with(Reply::done())
    }

    /// Edits the survivor's data while its Erlang VM is down; not supported on Khepri.
    fn forget_offline(&mut self, at: usize, gone: &NodeName) -> Progress {
        if self.release.is_khepri() {
            return self.ends_with(Reply::fails(69, "Error:\n:not_supported\n"));
        }
        let is_up = self.host(at).is_some_and(|host| host.broker.has_runtime());
        let Some(place) = self.place_of(gone).filter(|_| !is_up) else {
            let words = "Error:\nthis command requires the target node to be stopped\n";
            return self.ends_with(Reply::fails(REFUSED, words));
        };
        if let Some(host) = self.hosts.get_mut(at) {
            let data = &mut host.broker.data;
            data.known_members.remove(place);
            data.last_running.remove(place);
            data.forced = true;
        }
        self.forget_copies(place);
        self.ends_with(Reply::done())
    }

    /// Removes all other members, so that the node continues alone.
    pub(super) fn stand_alone(&mut self, at: usize) -> Progress {
        let has_runtime = self.host(at).is_some_and(|host| host.broker.has_runtime());
        if !has_runtime {
            return self.ends_with(self.no_node(at));
        }
        self.regroup(MemberSet::only(at))
    }
}

//! Owns damaged replicas of quorum queues, their repair, and moving data aside. A member that comes back
//! without its files while its queues still list it has amnesia: those replicas are damaged.

use super::{Awaited, Data, Kind, Progress, Queue, Reply, StartTrouble, World};
use rmqtop_model::{
    DataPath, IntoTree, NodeName, ReplicaChoice, ReplicaGroup, ReplicaReport, ReplicaState, Stamp,
    VhostName,
};

impl World {
    /// Damages the replica on `at` of the quorum queue with this number.
    pub(super) fn damage_replica(&mut self, at: usize, number: usize) {
        let mut quorum = self.queues.iter_mut().filter(|it| it.kind == Kind::Quorum);
        if let Some(queue) = quorum.nth(number) {
            queue.damaged.add(at);
        }
    }

    /// What the replicas tell the member `by`.
    pub(crate) fn replica_report(&self, by: usize) -> ReplicaReport {
        let (seen, current) = (self.seen_by(by), self.current_for(by));
        let (drained, up) = (self.drained(), seen.without(self.drained()));
        let node = |at| self.host(at).map(|host| host.node.clone());
        let mut groups: Vec<ReplicaGroup> = Vec::new();
        for queue in self
            .queues
            .iter()
            .filter(|it| it.kind == Kind::Quorum && !it.is_stream)
        {
            let state = |at| match () {
                () if !seen.has(at) => ReplicaState::Away,
                () if queue.damaged.has(at) || drained.has(at) => ReplicaState::Dead,
                () if !queue.is_served(up) => ReplicaState::Leaderless,
                () if !current.has(at) => ReplicaState::Behind,
                () => ReplicaState::Current,
            };
            let replicas = queue.replicas.iter();
            let new = ReplicaGroup {
                replicas: replicas
                    .filter_map(|at| Some((node(at)?, state(at))))
                    .into_map(),
                owed: queue.owed.iter().filter_map(node).collect(),
                queues: vec![(VhostName::new("/"), queue.name.clone())],
            };
            match groups
                .iter_mut()
                .find(|it| it.replicas == new.replicas && it.owed == new.owed)
            {
                Some(group) => group.queues.extend(new.queues),
                None => groups.push(new),
            }
        }
        let is_owed = |at: &usize| self.queues.iter().any(|it| it.owed.has(*at));
        let unfinished = self.places().filter(is_owed).filter_map(node).collect();
        ReplicaReport { groups, unfinished }
    }

    pub(super) fn remove_replicas(
        &mut self,
        by: usize,
        off: &NodeName,
        which: &ReplicaChoice,
    ) -> Progress {
        let Some(at) = self.place_of(off) else {
            return self.ends_with(self.no_node(by));
        };
        let mut others = self.seen_by(by).without(self.drained());
        others.remove(at);
        let is_meant = |queue: &Queue| match which {
            ReplicaChoice::All => true,
            ReplicaChoice::Damaged(vhost) => {
                let is_here = vhost.as_ref().is_none_or(|it| it.0.raw() == "/");
                is_here && queue.damaged.has(at) && queue.is_served(others)
            }
            ReplicaChoice::Named(_, names) => names.contains(&queue.name),
        };
        let is_chosen = |it: &Queue| it.kind == Kind::Quorum && it.replicas.has(at) && is_meant(it);
        if self
            .queues
            .iter()
            .any(|it| is_chosen(it) && !it.is_served(others))
        {
            return self.ends_with(Reply::fails(70, "Error:\n{:no_majority_elsewhere, []}\n"));
        }
        for queue in self.queues.iter_mut().filter(|it| is_chosen(it)) {
            queue.lose(at);
            queue.owed.add(at);
        }
        self.schedule_placement();
        self.ends_with(Reply::done())
    }

    pub(super) fn restore_replicas(&mut self, onto: &NodeName) -> Progress {
        let Some(at) = self.place_of(onto).filter(|at| self.works().has(*at)) else {
            return self.ends_with(Reply::fails(70, "Error:\n{:error, :node_not_running}\n"));
        };
        for queue in self.queues.iter_mut().filter(|it| it.owed.has(at)) {
            queue.owed.remove(at);
            queue.replicas.add(at);
            queue.synced.add(at);
        }
        self.schedule_placement();
        self.ends_with(Reply::done())
    }

    pub(super) fn set_aside(&mut self, on: usize, dir: &DataPath, stamp: &Stamp) -> Progress {
        self.kins += 1;
        let kin = self.kins;
        let Some(host) = self.hosts.get_mut(on) else {
            return Progress::Waits(Awaited::Nothing);
        };
        if host.broker.has_runtime() {
            let words = "rabbitmq-server or another Erlang VM of the user rabbitmq runs\n";
            return Progress::Ended(Reply::fails(70, words));
        }
        host.aside.push(dir.aside(stamp));
        host.broker.trouble.take_if(|it| *it == StartTrouble::Wal);
        if dir.holds_replicas_of(&host.node) {
            let is_listed = |it: &&mut Queue| it.kind == Kind::Quorum && it.replicas.has(on);
            for queue in self.queues.iter_mut().filter(is_listed) {
                queue.damaged.add(on);
            }
            return Progress::Ended(Reply::done());
        }
        host.broker.data = Data {
            is_there: false,
            ..Data::blank(on, kin)
        };
        self.queues
            .retain_mut(|queue| queue.kind == Kind::Quorum || !queue.lose(on));
        Progress::Ended(Reply::done())
    }
}

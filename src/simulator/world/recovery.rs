//! What a cluster does without lost members: a quorum queue changes its replicas only with a majority, unless it
//! is forced.

use super::{Kind, MemberSet, Progress, Reply, World};
use rmqtop_commands::CtlVerb;
use rmqtop_model::{DataPath, NodeName, Stamp};

impl World {
    pub(super) fn member_set(&self, nodes: &[NodeName]) -> MemberSet {
        nodes
            .iter()
            .filter_map(|node| self.place_of(node))
            .collect()
    }

    /// Removes the copies on a member that is forgotten, and the queues that have no other.
    pub(super) fn forget_copies(&mut self, forgotten: usize) {
        let mut running = self.works();
        running.remove(forgotten);
        self.queues.retain_mut(|queue| {
            let lacks_majority = queue.kind == Kind::Quorum && !queue.replicas.is_majority(running);
            if lacks_majority || !queue.replicas.has(forgotten) {
                return true;
            }
            let was_last_copy = queue.lose(forgotten);
            !was_last_copy
        });
    }

    /// Makes these the only members of the metadata store. The queues are not told.
    pub(super) fn regroup(&mut self, survivors: MemberSet) -> Progress {
        for at in survivors.iter() {
            if let Some(host) = self.hosts.get_mut(at) {
                let data = &mut host.broker.data;
                data.known_members = survivors;
                data.last_running = survivors;
            }
        }
        self.schedule_placement();
        self.ends_with(Reply::done())
    }

    /// Removes the `lost` members from each quorum queue that keeps a majority; if forced, from each that keeps a replica.
    pub(super) fn drop_replicas(
        &mut self,
        at: usize,
        lost: &[NodeName],
        verb: &CtlVerb,
    ) -> Progress {
        let is_forced = matches!(verb, CtlVerb::ForceReplicas { .. });
        let known_members = self.host(at).map(|host| host.broker.data.known_members);
        let survivors = known_members
            .unwrap_or_default()
            .without(self.member_set(lost));
        for queue in self
            .queues
            .iter_mut()
            .filter(|queue| queue.kind == Kind::Quorum)
        {
            let kept = queue.replicas.and(survivors);
            if queue.replicas.is_majority(kept) || (is_forced && !kept.is_empty()) {
                for gone in queue.replicas.without(kept).iter() {
                    queue.lose(gone);
                }
            }
        }
        self.schedule_placement();
        self.ends_with(Reply::done())
    }

    /// Copies a member's data directory. Only the name of the copy is simulated.
    pub(super) fn copy_data(&mut self, on: usize, dir: &DataPath, stamp: &Stamp) -> Progress {
        if let Some(host) = self.hosts.get_mut(on) {
            host.aside.push(dir.aside(stamp));
        }
        self.ends_with(Reply::done())
    }
}

//! What a cluster does without lost members: a quorum queue changes its replicas only with a majority, unless it
//! is forced.

use super::{Kind, Progress, Reply, Seats, World};
use rmqtop_commands::CtlVerb;
use rmqtop_model::{DataPath, NodeName, Stamp};

impl World {
    pub(super) fn seats_of(&self, nodes: &[NodeName]) -> Seats {
        nodes.iter().filter_map(|it| self.place_of(it)).collect()
    }

    /// Removes the copies on a member that is forgotten. A quorum queue that depends on absent members keeps them.
    pub(super) fn forget_copies(&mut self, gone: usize) {
        let mut up = self.works();
        up.remove(gone);
        self.queues.retain_mut(|queue| {
            let is_stuck = queue.kind == Kind::Quorum && !queue.replicas.is_majority(up);
            is_stuck || !queue.replicas.has(gone) || !queue.lose(gone)
        });
    }

    /// Makes these the only members of the metadata store. The queues are not told.
    pub(super) fn regroup(&mut self, survivors: Seats) -> Progress {
        for at in survivors.iter() {
            if let Some(host) = self.hosts.get_mut(at) {
                let data = &mut host.broker.data;
                (data.mates, data.ran) = (survivors, survivors);
            }
        }
        self.stir();
        self.takes(Reply::done())
    }

    pub(super) fn drop_replicas(
        &mut self,
        at: usize,
        lost: &[NodeName],
        verb: &CtlVerb,
    ) -> Progress {
        let forces = matches!(verb, CtlVerb::ForceReplicas { .. });
        let mates = self.host(at).map(|host| host.broker.data.mates);
        let left = mates.unwrap_or_default().without(self.seats_of(lost));
        for queue in self.queues.iter_mut().filter(|it| it.kind == Kind::Quorum) {
            let kept = queue.replicas.and(left);
            if queue.replicas.is_majority(kept) || (forces && !kept.is_empty()) {
                for gone in queue.replicas.without(kept).iter() {
                    queue.lose(gone);
                }
            }
        }
        self.stir();
        self.takes(Reply::done())
    }

    pub(super) fn copy_data(&mut self, on: usize, dir: &DataPath, stamp: &Stamp) -> Progress {
        if let Some(host) = self.hosts.get_mut(on) {
            host.aside.push(dir.aside(stamp));
        }
        self.takes(Reply::done())
    }
}

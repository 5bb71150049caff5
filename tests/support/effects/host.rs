//! A host with everything on it, and its keepalived.

use crate::cluster::{Cluster, Life};
use rmqtop_commands::ServiceVerb;

/// `systemctl` for keepalived on the host of member `on`.
pub(super) fn keepalived(cluster: &mut Cluster, on: usize, verb: ServiceVerb) {
    cluster.unkept.retain(|unkept| *unkept != on);
    if verb == ServiceVerb::Stop {
        cluster.unkept.push(on);
    }
    elect(cluster);
}

/// All its services start again, and its HAProxy loses its runtime settings.
pub(super) fn reboot(cluster: &mut Cluster, on: usize) {
    cluster.boots[on] += 1;
    cluster.lives[on] = Life::Running;
    cluster.draining.retain(|drained| *drained != on);
    cluster.spared.retain(|(balancer, _)| *balancer != on);
    cluster.unkept.retain(|unkept| *unkept != on);
    elect(cluster);
}

/// The first load balancer has the higher priority.
fn elect(cluster: &mut Cluster) {
    let mut able = cluster.balancers.iter();
    cluster.holder = able.find(|at| !cluster.unkept.contains(at)).copied();
}

//! The effect of each change on the test cluster, one file per command. Contains no expected
//! results.

mod api;
mod ctl;
mod disc;
mod haproxy;
mod host;
mod node;
mod queues;

use crate::cluster::{Cluster, node as name_of};
use rmqtop_commands::Change;
use rmqtop_model::{NodeName, ServiceName};

/// Applies `change` as if it had run on the host of member `on`.
pub fn take_effect(cluster: &mut Cluster, on: usize, change: &Change) {
    match change {
        Change::Ctl { node, verb, .. } => ctl::take_effect(cluster, index(node), verb),
        Change::Upgrade { node, verb, .. } => node::maintenance(cluster, index(node), *verb),
        Change::Queues { verb, .. } => queues::take_effect(cluster, verb),
        Change::Api { call, .. } => api::take_effect(cluster, call),
        Change::Messages { call, .. } => api::pass_on(cluster, call),
        Change::Service { name, verb } if *name == ServiceName::keepalived() => {
            host::keepalived(cluster, on, *verb);
        }
        Change::Service { verb, .. } => node::service(cluster, on, *verb),
        Change::Reboot => host::reboot(cluster, on),
        Change::Haproxy(set) => haproxy::take_effect(cluster, on, set),
        Change::ShutSessions(shut) => haproxy::shut(cluster, shut),
        Change::File { .. } => panic!("no test of this cluster edits a file"),
        Change::Drill { .. } => panic!("no test of this cluster is a drill"),
        Change::Cookie { verb } => disc::cookie(cluster, on, verb),
        Change::EnableApi { .. }
        | Change::MakeUser { .. }
        | Change::Install { .. }
        | Change::Firewall { .. } => {
            panic!("no test of this cluster makes a new one")
        }
        Change::ForceStandalone { node, .. } => node::standalone(cluster, index(node)),
        Change::CopyData { .. } => panic!("the simulator and real clusters test forced queues"),
        Change::Release(_) => panic!("no test upgrades this cluster"),
        Change::SetAside { dir, stamp, .. } => disc::set_aside(cluster, on, dir, stamp),
    }
}

/// The member index of a node.
fn index(name: &NodeName) -> usize {
    (0..9).find(|index| name_of(*index) == *name).unwrap()
}

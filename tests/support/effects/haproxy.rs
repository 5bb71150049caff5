//! The runtime socket of HAProxy: the state that an administrator gives a server.

use crate::cluster::{Cluster, Life};
use rmqtop_commands::{ServerState, SetServer, ShutSessions};

/// A command on the runtime socket of the load balancer `on`.
pub(super) fn take_effect(cluster: &mut Cluster, on: usize, set: &SetServer) {
    assert!(!cluster.untold.contains(&on), "a socket nobody configured");
    let name = |at: &usize| format!("mq-node{}", at + 1) == set.server.as_str();
    let at = (0..9).find(name).unwrap();
    let serves = cluster.lives[at] == Life::Running && !cluster.draining.contains(&at);
    assert!(!(set.is_down && serves), "down, although it serves");
    if set.backend.as_str() == "second" {
        assert!(cluster.second.is_some(), "a backend that is not there");
        cluster.second_out.retain(|told| *told != (on, at));
        if set.state != ServerState::Ready {
            cluster.second_out.push((on, at));
        }
        return;
    }
    cluster.spared.retain(|told| *told != (on, at));
    match set.state {
        ServerState::Drain => cluster.spared.push((on, at)),
        // It replaces any state that an administrator had set before.
        ServerState::Ready => {
            cluster.maint.retain(|server| *server != at);
            cluster.out.retain(|told| *told != (on, at));
        }
        ServerState::Maint => cluster.out.push((on, at)),
        ServerState::Weight(_) => panic!("no test of this cluster weighs a server"),
    }
}

/// Every load balancer shows the same sessions.
pub(super) fn shut(cluster: &mut Cluster, shut: &ShutSessions) {
    let name = |at: &usize| format!("mq-node{}", at + 1) == shut.server.as_str();
    let at = (0..9).find(name).unwrap();
    cluster.connections[at] = 0;
}

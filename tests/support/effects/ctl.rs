//! `rabbitmqctl`: the app, membership, names.

use super::index;
use crate::cluster::{Cluster, Life};
use rmqtop_commands::{CtlVerb, QueuesVerb};
use rmqtop_model::{NodeName, NodeType};

/// Applies `verb` to member `at`.
pub(super) fn take_effect(cluster: &mut Cluster, at: usize, verb: &CtlVerb) {
    match verb {
        CtlVerb::StopApp => cluster.lives[at] = Life::AppStopped,
        CtlVerb::StartApp => cluster.lives[at] = Life::Running,
        CtlVerb::Reset => {
            assert_eq!(
                cluster.lives[at],
                Life::AppStopped,
                "reset of a running app"
            );
            cluster.strangers.push(at);
        }
        CtlVerb::JoinCluster { to, kind } => {
            assert!(!cluster.strangers.contains(&index(to)));
            cluster.strangers.retain(|stranger| *stranger != at);
            typed(cluster, at, *kind);
        }
        CtlVerb::DropReplicas { lost } => {
            for off in lost.iter().cloned() {
                super::queues::take_effect(cluster, &QueuesVerb::Shrink { off });
            }
        }
        CtlVerb::ForceReplicas { .. } | CtlVerb::RegroupStore { .. } => {
            panic!("the simulator and real clusters test what is forced")
        }
        CtlVerb::ForgetClusterNode { gone } | CtlVerb::ForgetSparingQueues { gone } => {
            forget(cluster, gone);
        }
        CtlVerb::ForgetSparingStreams(gone) => forget(cluster, gone.node()),
        CtlVerb::ForgetQueues(gone) => cluster
            .queues
            .retain(|queue| queue.members != [index(gone.node())]),
        CtlVerb::ForgetOffline { gone } => forget_offline(cluster, at, gone),
        CtlVerb::ForgetOfflineSparingStreams(gone) => forget_offline(cluster, at, gone.node()),
        CtlVerb::ChangeClusterNodeType { kind } => typed(cluster, at, *kind),
        CtlVerb::SetMemoryWatermark { .. } => cluster.alarms.retain(|alarmed| *alarmed != at),
        CtlVerb::CloseConnections { .. } => panic!("no client of this cluster is in the way"),
        CtlVerb::GrowStreams { .. } | CtlVerb::ShrinkStreams { .. } | CtlVerb::RemoveVotes(_) => {
            panic!("streams are tested on real clusters")
        }
        CtlVerb::RemoveReplicas { .. } | CtlVerb::RestoreReplicas { .. } => {
            panic!("no replica of this cluster is damaged")
        }
        CtlVerb::QuietVhost { .. } | CtlVerb::CountMessages(_) | CtlVerb::QuorumByDefault => {
            panic!("no test of this cluster declares queues")
        }
        CtlVerb::AwaitCleanup => {}
        CtlVerb::ClearPemCache => panic!("no listener of this cluster speaks TLS"),
        CtlVerb::SetDiskFreeLimit { .. } => panic!("no disk of this cluster is full"),
        CtlVerb::SetClusterName { name } => name.as_str().clone_into(&mut cluster.name),
    }
}

fn typed(cluster: &mut Cluster, at: usize, kind: NodeType) {
    cluster.ram.retain(|ram| *ram != at);
    if kind == NodeType::Ram {
        cluster.ram.push(at);
    }
}

fn forget(cluster: &mut Cluster, gone: &NodeName) {
    let gone = index(gone);
    assert_ne!(cluster.lives[gone], Life::Running, "a running member");
    cluster.strangers.push(gone);
}

fn forget_offline(cluster: &mut Cluster, at: usize, gone: &NodeName) {
    let runs = |life: &Life| matches!(life, Life::Running | Life::AppStopped);
    assert!(!cluster.lives.iter().any(runs), "an Erlang VM is up");
    cluster.strangers.push(index(gone));
    cluster.forced.push(at);
}

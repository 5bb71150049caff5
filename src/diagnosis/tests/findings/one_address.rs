//! One address for the whole cluster and no SSH, as in front of a managed broker: any member may
//! answer there.

use crate::{VERSION, ids, is, state};
use rmqtop_diagnosis::Severity;
use rmqtop_model::{
    Access, FailureKind, Inventory, Keepalived, Model, Moment, NodeState, Payload, SourceKind,
};
use rmqtop_testkit::cluster::node;
use rmqtop_testkit::scene::{Scene, view};
use std::time::Duration;

/// Only the first member is declared.
pub(super) fn managed() -> Scene {
    let all = Scene::unseen().model.inventory;
    let mut entry = all.hosts[0].clone();
    (entry.access, entry.keepalived, entry.balancer) = (Access::None, Keepalived::Absent, None);
    let inventory = Inventory {
        hosts: vec![entry],
        vips: Vec::new(),
        ..all
    };
    Scene {
        model: Model::new(inventory),
        now: Moment::ORIGIN,
    }
}

#[test]
fn each_answer_may_come_from_another_member() {
    let mut cluster = managed();
    for by in [0, 2, 1, 0, 0, 2] {
        cluster.passes(Duration::from_secs(2));
        cluster.sees(0, Payload::Management(view(by, VERSION, &[])));
        assert_eq!(ids(&cluster), vec![], "answered by {by}");
        assert_eq!(cluster.model.members().len(), 3);
        assert!((0..3).all(|number| state(&cluster, number) == NodeState::Running));
    }
}

#[test]
fn stopped_member_is_reported_whichever_peer_answers() {
    for stopped in 0..3 {
        let mut cluster = managed();
        let others: Vec<usize> = (0..3).filter(|other| *other != stopped).collect();
        // It makes no difference that the declared member itself never answered.
        for by in [others[1], others[0], others[1]] {
            cluster.passes(Duration::from_secs(2));
            cluster.sees(0, Payload::Management(view(by, VERSION, &[stopped])));
            let name = node(stopped).to_string();
            assert_eq!(ids(&cluster), vec![is("N1", Severity::Critical, &name)]);
            assert_eq!(state(&cluster, stopped), NodeState::NotRunning);
        }
    }
}

/// One member's own counts must not be attributed to the declared member.
#[test]
fn connection_count_is_not_attributed_to_the_wrong_member() {
    let mut cluster = managed();
    cluster.sees(0, Payload::Management(view(1, VERSION, &[])));
    cluster.sees(0, Payload::Management(view(0, VERSION, &[])));
    let known = (0..3).map(|number| cluster.model.connections_of(&node(number), cluster.now));
    assert!(known.flatten().next().is_none());
}

#[test]
fn timeout_of_the_shared_address_leaves_every_member_unknown() {
    let mut cluster = managed();
    cluster.sees(0, Payload::Management(view(1, VERSION, &[])));
    cluster.passes(Duration::from_secs(60));
    cluster.fails(0, SourceKind::Management, FailureKind::Timeout);
    assert!((0..3).all(|number| state(&cluster, number) == NodeState::Unknown));
    assert_eq!(
        ids(&cluster),
        vec![is("S1", Severity::Unknown, "rabbit-node1")],
        "said once"
    );
}

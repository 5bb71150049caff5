//! Whether the replicas on a member have caught up, according to the queue list and the members.

use rmqtop_model::{ClusterName, Moment, Observation, Payload, QueueType, Shown, SourceKind};
use rmqtop_runbooks::Question;
use rmqtop_testkit::cluster::{Cluster, Life, host, node};
use rstest::rstest;

/// The list reflects the leader's last statistics, while the members report the current state. Four
/// of five replicas are one more than a majority, so it is unknown which one lags.
#[rstest]
#[case::three(3, &[], true)]
#[case::four(4, &[], true)]
#[case::five(5, &[], false)]
#[case::another_member_does_not_say_so(3, &[1], false)]
fn members_can_overrule_a_stale_queue_list(
    #[case] members: usize,
    #[case] mute: &[usize],
    #[case] has_caught_up: bool,
) {
    let now = Moment::ORIGIN;
    let all: Vec<usize> = (0..members).collect();
    let mut cluster = Cluster::of(members).with_queue("orders", QueueType::Quorum, &all);
    for index in mute {
        cluster.mute.push((SourceKind::QuorumCritical, *index));
    }
    let mut model = cluster.model(now);
    let probe = Question::ReplicasOnline { node: node(2) };
    assert!(probe.evaluate(&model, now).holds());
    for observation in cluster.look(&[SourceKind::Queues], now) {
        let Ok(Payload::Queues(mut page)) = observation.outcome.clone() else {
            panic!("{observation:?}");
        };
        for row in &mut page.rows {
            row.facts_mut().online.retain(|online| *online != node(2));
        }
        model.apply(Observation {
            outcome: Ok(Payload::Queues(page)),
            ..observation
        });
    }
    let answer = probe.evaluate(&model, now);
    assert_eq!(answer.holds(), has_caught_up, "{answer:?}");
}

/// Both the queue list and the members report a replica that is down.
#[test]
fn a_replica_on_a_down_member_is_not_online() {
    let now = Moment::ORIGIN;
    let cluster = Cluster::of(3)
        .with_queue("orders", QueueType::Quorum, &[0, 1, 2])
        .with_life(2, Life::Down);
    let probe = Question::ReplicasOnline { node: node(2) };
    let answer = probe.evaluate(&cluster.model(now), now);
    assert_eq!(
        answer.words(),
        "the replicas of orders on rabbit@rabbit-node3 are not online"
    );
}

/// The mirrors on a member that just started are created again shortly after its API is up.
#[rstest]
#[case(r#"{"ha-mode":"all"}"#, &[0, 1], false)]
#[case(r#"{"ha-mode":"all"}"#, &[0, 1, 2], true)]
#[case(r#"{"ha-mode":"exactly","ha-params":2}"#, &[0], false)]
#[case(r#"{"ha-mode":"exactly","ha-params":2}"#, &[0, 1], true)]
#[case(r#"{"ha-mode":"exactly","ha-params":9}"#, &[0, 1, 2], true)]
#[case(r#"{"ha-mode":"nodes","ha-params":["rabbit@rabbit-node1","rabbit@away"]}"#, &[0], true)]
#[case(r#"{"max-length":1}"#, &[0], true)]
#[case("{}", &[0], true)]
fn waits_for_as_many_mirrors_as_the_policy_requires(
    #[case] definition: &str,
    #[case] copies: &[usize],
    #[case] are_back: bool,
) {
    let now = Moment::ORIGIN;
    let cluster = Cluster::of(3).with_queue("old", QueueType::Classic, copies);
    let mut model = cluster.model(now);
    for observation in cluster.look(&[SourceKind::Queues], now) {
        let Ok(Payload::Queues(mut page)) = observation.outcome.clone() else {
            panic!("{observation:?}");
        };
        page.rows[0].facts_mut().effective = Some(Shown::new(definition));
        model.apply(Observation {
            outcome: Ok(Payload::Queues(page)),
            ..observation
        });
    }
    let answer = Question::ReplicasOnline { node: node(2) }.evaluate(&model, now);
    assert_eq!(answer.holds(), are_back, "{answer:?}");
}

/// The article's policy matches every queue, but an exclusive queue still has no mirror.
#[rstest]
#[case(Some(true), true)]
#[case(Some(false), false)]
#[case(None, false)]
fn an_exclusive_queue_is_not_waited_for(#[case] exclusive: Option<bool>, #[case] is_so: bool) {
    let now = Moment::ORIGIN;
    let cluster = Cluster::of(3).with_queue("reply", QueueType::Classic, &[0]);
    let mut model = cluster.model(now);
    for observation in cluster.look(&[SourceKind::Queues], now) {
        let Ok(Payload::Queues(mut page)) = observation.outcome.clone() else {
            panic!("{observation:?}");
        };
        page.rows[0].facts_mut().effective = Some(Shown::new(r#"{"ha-mode":"all"}"#));
        page.rows[0].facts_mut().exclusive = exclusive;
        model.apply(Observation {
            outcome: Ok(Payload::Queues(page)),
            ..observation
        });
    }
    let answer = Question::ReplicasOnline { node: node(2) }.evaluate(&model, now);
    assert_eq!(answer.holds(), is_so, "{answer:?}");
}

/// Leaders are spread as far as the replicas allow; on 3.10 the broker leaves streams where they are.
#[rstest]
#[case::an_equal_share("4.3.6", 3, &["q012", "q102"], true)]
#[case::too_many("4.3.6", 3, &["q012", "q012"], false)]
#[case::streams("4.3.6", 3, &["s012", "s012"], false)]
#[case::old_streams("3.10.8", 3, &["s012", "s012"], true)]
#[case::replicas_on_three_of_five("4.3.6", 5, &["q012", "q012", "q102", "q201"], true)]
#[case::one_could_give("4.3.6", 5, &["q012", "q012", "q102"], false)]
fn leaders_are_spread_as_far_as_replicas_allow(
    #[case] version: &str,
    #[case] members: usize,
    #[case] queues: &[&str],
    #[case] are_spread: bool,
) {
    let now = Moment::ORIGIN;
    let mut cluster = Cluster::of(members);
    cluster.version = version.to_owned();
    for (number, queue) in queues.iter().enumerate() {
        let (kind, replicas) = queue.split_at(1);
        let kind = match kind {
            "q" => QueueType::Quorum,
            _ => QueueType::Stream,
        };
        let replicas: Vec<usize> = replicas.bytes().map(|b| usize::from(b - b'0')).collect();
        cluster = cluster.with_queue(&format!("q{number}"), kind, &replicas);
    }
    let answer = Question::LeadersSpread.evaluate(&cluster.model(now), now);
    assert_eq!(answer.holds(), are_spread, "{answer:?}");
}

/// A node that left the cluster may still answer, but only for itself.
#[test]
fn the_cluster_name_comes_from_current_members_only() {
    let now = Moment::ORIGIN;
    let cluster = Cluster::of(3);
    let mut model = cluster.model(now);
    for observation in cluster.look(&[SourceKind::Management], now) {
        let Ok(Payload::Management(mut report)) = observation.outcome.clone() else {
            panic!("{observation:?}");
        };
        let has_left = observation.source.host == host(2);
        report.nodes.retain(|row| (row.name == node(2)) == has_left);
        if has_left {
            report.cluster_name = Some(Shown::new("rabbit@rabbit-node3"));
        }
        model.apply(Observation {
            outcome: Ok(Payload::Management(report)),
            ..observation
        });
    }
    let name = ClusterName::parse("my_rabbitmq_cluster").unwrap();
    let answer = Question::ClusterNamed { name }.evaluate(&model, now);
    assert_eq!(
        answer.words(),
        "according to rabbit-node1 and rabbit-node2, it is called my_rabbitmq_cluster"
    );
}

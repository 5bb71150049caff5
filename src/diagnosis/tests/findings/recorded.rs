//! Checks that observations can be recorded and replayed: a recording feeds the model just as the
//! live sources do.

use rmqtop_diagnosis::FindingReport;
use rmqtop_model::{Model, Moment, Observation, QueueType};
use rmqtop_testkit::cluster::{Cluster, EVERYTHING, Life};

fn findings_of(cluster: &Cluster, seen: Vec<Observation>) -> Vec<FindingReport> {
    let mut model = Model::new(cluster.inventory());
    for observation in seen {
        model.apply(observation);
    }
    rmqtop_testkit::reported(&model, Moment::ORIGIN)
}

#[test]
fn a_recorded_survey_gives_the_same_findings() {
    let cluster = Cluster {
        alarms: vec![1],
        odd_cookies: vec![1],
        ..Cluster::healthy()
            .with_queue("orders", QueueType::Quorum, &[0, 1, 2])
            .with_queue("mail", QueueType::Classic, &[2])
            .with_life(2, Life::HostDead)
    };
    let seen = cluster.look(&EVERYTHING, Moment::ORIGIN);
    let lines: Vec<String> = seen
        .iter()
        .map(|observation| serde_json::to_string(observation).unwrap())
        .collect();
    let read: Vec<Observation> = lines
        .iter()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    for (line, observation) in lines.iter().zip(&read) {
        assert_eq!(*line, serde_json::to_string(observation).unwrap());
    }
    let found = findings_of(&cluster, seen);
    assert!(found.len() > 3, "{found:?}");
    assert_eq!(findings_of(&cluster, read), found);
}

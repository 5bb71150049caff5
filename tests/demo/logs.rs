//! The logs of the embedded cluster, as the real source reads them.

use crate::begin;
use rmqtop_model::{Level, LogRow, Model, Program, SourceKind};
use rmqtop_simulator::{Event, Release, Scenario, World};
use rstest::rstest;
use std::sync::Arc;
use tokio::sync::mpsc;

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_event_is_logged_once_by_every_program_that_saw_it(
    #[values(Release::R310, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let engine = demo.engine();
    let (tell, mut seen) = mpsc::channel(1024);
    let mut watch = engine.fleet.watch(&tell);
    let mut model = Model::new(engine.cluster.inventory.clone());
    watch.look_at(&[SourceKind::Logs]);
    let mut has_stopped = false;
    let is_down = |row: &&Arc<LogRow>| {
        let text = row.entry.text.as_str();
        text == "rabbit on node 'rabbit@rabbit-node3' down" || text.contains("mq-node3 is DOWN")
    };
    // Both other members, and both load balancers.
    while model.logs.rows().iter().filter(is_down).count() < 4 {
        let observation = seen.recv().await.unwrap();
        if observation.source.kind == SourceKind::Logs {
            assert!(observation.outcome.is_ok(), "{observation:?}");
            model.apply(observation);
        }
        if model.logs.pages.len() == 3 && !has_stopped {
            has_stopped = true;
            let stop = |world: &mut World| world.happen(&Event::AppStops(2));
            demo.simulation.stage.with(stop);
        }
    }
    let rows = model.logs.rows();
    let started = rows.iter().filter(|row| {
        row.entry.program == Program::Broker && row.entry.text.as_str().contains("startup complete")
    });
    assert_eq!(started.count(), 3, "nothing is read twice");
    let mut faults = rows.iter().filter(is_down);
    assert!(faults.all(|row| row.entry.level >= Level::Warning));
    assert!(rows.is_sorted_by_key(|row| row.entry.at));
    watch.close().await;
}

//! Records what the sources see of the embedded cluster under client load: 15 minutes of totals,
//! then every source, then every source again after one app has stopped. `tests/screenshots`
//! draws the recording. Set `RMQTOP_RECORD=1` to regenerate it.

use crate::begin;
use rmqtop_executor::Engine;
use rmqtop_model::{
    Demand, Moment, Observation, QueueName, Resource, Scope, SourceKind, Subject, VhostName,
};
use rmqtop_simulator::{Event, Release, Scenario};
use std::path::Path;
use std::time::Duration;
use strum::IntoEnumIterator;

/// The interval between the samples of a chart.
const EVERY: Duration = Duration::from_secs(15);

/// The start time of the recording.
fn begun() -> Moment {
    Moment::new(Duration::ZERO, "2026-11-22T13:47:16Z".parse().unwrap())
}

struct Recording {
    engine: Engine,
    now: Moment,
    lines: Vec<Observation>,
}

impl Recording {
    fn keep(&mut self, seen: Vec<Observation>) {
        let seen = seen.into_iter().map(|observation| Observation {
            at: self.now,
            took: Duration::from_millis(7),
            ..observation
        });
        self.lines.extend(seen);
    }

    async fn everything(&mut self) {
        let is_shown = |kind: &SourceKind| {
            let spec = kind.spec();
            let is_polled = matches!(spec.demand, Demand::Always | Demand::Looking);
            spec.scope != Scope::Thing && (is_polled || *kind == SourceKind::Flow)
        };
        let kinds: Vec<SourceKind> = SourceKind::iter().filter(is_shown).collect();
        let seen = self.engine.fleet.survey(&kinds).await;
        self.keep(seen);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_source_can_be_recorded_and_read_again() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let stage = &demo.simulation.stage;
    stage.with(|world| world.set_clock(begun().wall));
    let mut recording = Recording {
        engine: demo.engine(),
        now: begun(),
        lines: Vec::new(),
    };
    let totals = [
        SourceKind::Totals,
        SourceKind::Queues,
        SourceKind::Management,
    ];
    for sample in 0..60 {
        // Lists are long and only the latest is drawn, so record them in the last sample only.
        let kinds = if sample == 59 {
            &totals[..]
        } else {
            &totals[..1]
        };
        let seen = recording.engine.fleet.survey(kinds).await;
        recording.keep(seen);
        stage.skip(EVERY);
        recording.now = recording.now.later(EVERY);
    }
    demo.simulation.settled().await;
    recording.everything().await;
    let exchanges = Subject::Resources(Resource::Exchanges);
    let seen = recording.engine.fleet.look_into(&exchanges).await;
    recording.keep(seen);
    let node = Subject::Node(stage.with(|world| world.hosts()[2].node.clone()));
    let seen = recording.engine.fleet.look_into(&node).await;
    recording.keep(seen);
    let queue = Subject::queue(&VhostName::new("/"), &QueueName::new("mail"));
    let seen = recording.engine.fleet.look_into(&queue).await;
    recording.keep(seen);
    let healthy = std::mem::take(&mut recording.lines);
    stage.with(|world| world.happen(&Event::AppStops(2)));
    let later = Duration::from_secs(20);
    stage.skip(later);
    recording.now = recording.now.later(later);
    demo.simulation.settled().await;
    recording.everything().await;

    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/recorded");
    for (name, seen) in [("healthy", healthy), ("app-stopped", recording.lines)] {
        let lines = seen
            .iter()
            .map(|line| serde_json::to_string(line).unwrap() + "\n");
        let text: String = lines.collect();
        for line in text.lines() {
            let read: Observation = serde_json::from_str(line).unwrap();
            assert_eq!(serde_json::to_string(&read).unwrap(), line);
        }
        if std::env::var_os("RMQTOP_RECORD").is_some() {
            std::fs::create_dir_all(&folder).unwrap();
            std::fs::write(folder.join(format!("{name}.jsonl")), text).unwrap();
        }
    }
}

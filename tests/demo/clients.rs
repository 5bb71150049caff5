//! Connections and channels of the embedded cluster, as the real sources read them.

use crate::begin;
use rmqtop_cli::{Cli, Command};
use rmqtop_console::panes;
use rmqtop_model::{
    Binding, FailureKind, Mode, Model, Observation, QueueName, Reading, Route, SourceFailure,
    SourceKind, Subject, VhostName, clock,
};
use rmqtop_simulator::{Release, Scenario};
use rstest::rstest;
use tokio::sync::mpsc::{self, Receiver};

/// Applies observations until a source of each of these kinds has reported.
async fn until(model: &mut Model, seen: &mut Receiver<Observation>, kinds: &[SourceKind]) {
    let is_known = |model: &Model| {
        let known = |kind: &SourceKind| model.sources.iter().any(|((seen, _), _)| seen == kind);
        kinds.iter().all(known)
    };
    while !is_known(model) {
        let observation = seen.recv().await.unwrap();
        // On a busy machine the sources that this test does not wait for may be late.
        let is_late = |failure: &SourceFailure| {
            failure.kind == FailureKind::Timeout && !kinds.contains(&observation.source.kind)
        };
        assert!(
            observation.outcome.as_ref().err().is_none_or(is_late),
            "{observation:?}"
        );
        model.apply(observation);
    }
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connections_are_listed_as_soon_as_the_pane_opens(
    #[values(Release::R310, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::MemoryAlarm, release).await;
    let engine = demo.engine();
    let (tell, mut seen) = mpsc::channel(1024);
    let mut watch = engine.fleet.watch(&tell);
    let mut model = Model::new(engine.cluster.inventory.clone());
    let always = [SourceKind::Queues, SourceKind::Totals, SourceKind::Vip];
    until(&mut model, &mut seen, &always).await;
    assert!(model.connections.last().is_none() && model.channels.last().is_none());

    watch.look_at(&[SourceKind::Connections]);
    until(&mut model, &mut seen, &[SourceKind::Connections]).await;
    let page = model.connections.last().unwrap();
    assert_eq!(page.rows.len(), 37);
    assert_eq!(page.gap("connections"), None);
    for row in &page.rows {
        assert!(matches!(row.route, Some(Route::Through(_))), "{row:?}");
        assert!(row.is_held() && row.library.is_some() && row.sent.is_some());
    }
    assert!(model.channels.last().is_none());

    watch.look_at(&[SourceKind::Channels]);
    until(&mut model, &mut seen, &[SourceKind::Channels]).await;
    let channels = &model.channels.last().unwrap().rows;
    assert_eq!(channels.len(), 37);
    let consumers: u64 = channels.iter().filter_map(|row| row.consumers).sum();
    let totals = model.current_totals(clock::now()).unwrap();
    assert_eq!(Some(consumers), totals.objects.consumers);
    watch.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_few_of_thousands_of_clients_bypass_the_load_balancers() {
    let demo = begin(Scenario::Busy, Release::R43).await;
    let engine = demo.engine();
    let (tell, mut seen) = mpsc::channel(1024);
    let mut watch = engine.fleet.watch(&tell);
    let mut model = Model::new(engine.cluster.inventory.clone());
    watch.look_at(&[SourceKind::Connections]);
    until(&mut model, &mut seen, &[SourceKind::Connections]).await;
    assert_eq!(model.connections.last().unwrap().rows.len(), 4000);
    assert_eq!(model.direct_connections, 12);
    watch.close().await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn queue_details_are_fetched_as_soon_as_they_are_opened(
    #[values(Release::R310, Release::R43)] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let engine = demo.engine();
    let (tell, mut seen) = mpsc::channel(1024);
    let mut watch = engine.fleet.watch(&tell);
    let mut model = Model::new(engine.cluster.inventory.clone());
    for name in ["mail", "orders.new"] {
        let thing = Subject::Queue {
            vhost: VhostName::new("/"),
            name: QueueName::new(name),
        };
        watch.look_into(Some(&thing));
        while model.queue.of(&thing).is_none() {
            model.apply(seen.recv().await.unwrap());
        }
        let report = model.queue.of(&thing).and_then(Reading::last).unwrap();
        let key = |binding: &Binding| binding.key.raw() == name;
        assert!(report.bindings.iter().all(key) && report.depths.len() == 20);
        let consumers = report.consumers.as_ref().unwrap();
        assert!(
            consumers
                .iter()
                .all(|it| it.ends.is_some() && it.prefetch == Some(50))
        );
    }
    watch.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_site_has_rates_that_add_up_and_survives_maintenance() {
    let demo = crate::begin_with(None, Scenario::Healthy, Release::R43).await;
    let engine = demo.engine();
    let model = engine
        .survey(|kind| matches!(kind, SourceKind::Queues | SourceKind::Totals))
        .await;
    let rates: Vec<f64> = model
        .queues
        .last()
        .unwrap()
        .rows
        .iter()
        .filter_map(|row| row.figures().published)
        .collect();
    assert!(
        rates
            .iter()
            .any(|rate| *rate > rates[0] * 2.0 || *rate < rates[0] / 2.0)
    );
    // The traffic swings by a tenth each second.
    let ratio = rates.iter().sum::<f64>() / model.totals.last().unwrap().publish_rate.unwrap();
    assert!((0.8..1.25).contains(&ratio), "{ratio}");
    for seen in engine
        .fleet
        .survey(&[
            SourceKind::Sessions,
            SourceKind::Publishers,
            SourceKind::StreamClients,
        ])
        .await
    {
        assert!(seen.outcome.is_ok(), "{seen:?}");
    }
    for line in [
        "restart-app rabbit-node2",
        "leave rabbit-node3",
        "join rabbit-node3",
    ] {
        let words = ["rmqtop", "run"].into_iter().chain(line.split(' '));
        let Some(Command::Run(args)) = <Cli as clap::Parser>::parse_from(words).command else {
            panic!("another command");
        };
        crate::runs::done(
            &demo,
            args.runbook.action(&engine.cluster.inventory).unwrap(),
        )
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_application_that_polls_leads_the_usage() {
    use rmqtop_console::{App, Msg, Setup};
    let demo = begin(Scenario::CpuHog, Release::R43).await;
    let engine = demo.engine();
    let panes = panes::panes();
    let usage = *panes
        .all
        .iter()
        .find(|pane| pane.name() == "usage")
        .unwrap();
    let mut app = App::new(
        Setup::new("demo", Mode::Operate),
        engine.cluster.inventory.clone(),
        panes,
    );
    app.update(
        Msg::Observed(engine.fleet.survey(&[SourceKind::Usage]).await),
        clock::now(),
    );
    let rows = usage.list.open(&app, clock::now());
    let [first, last] = [0, rows.count() - 1].map(|row| format!("{:?}", rows.cells(row)));
    assert!(
        first.contains("mailer") && first.contains("polls an empty queue"),
        "{first}"
    );
    assert!(last.contains("broker"), "{last}");
}

//! Whole-cluster outages: one run ends each, and no quorum queue loses its messages.

use crate::begin;
use crate::runs::{done, execute};
use rmqtop_cli::Demo;
use rmqtop_cli::commands::status::look;
use rmqtop_diagnosis::FindingReport;
use rmqtop_model::clock;
use rmqtop_runbooks::{Action, Plan, RunEventKind, RunOutcome};
use rmqtop_simulator::{Event, Kind, Release, Scenario};
use rmqtop_testkit::planning::Planning;
use rstest::rstest;
use std::time::Duration;

async fn recover_fenced(demo: &Demo) -> Plan {
    let planned = demo.engine().plan_fenced(&Action::RecoverLostNode).await;
    let (plan, events) = execute(demo, planned.unwrap()).await;
    let outcome = RunOutcome::Done;
    assert_eq!(events.last().unwrap().what, RunEventKind::Ended { outcome });
    plan
}

async fn finding(demo: &Demo, id: &str) -> Option<FindingReport> {
    let model = look(&demo.engine()).await;
    let all = rmqtop_testkit::reported(&model, clock::now());
    all.into_iter().find(|it| it.id == id)
}

fn advises(finding: Option<FindingReport>, words: &str) -> bool {
    let causes = finding.unwrap().causes;
    causes
        .iter()
        .any(|it| it.starts_with("next: ") && it.contains(words))
}

/// How many quorum queues there are, and how many of them work.
fn quorum_queues(demo: &Demo) -> (usize, usize) {
    demo.simulation.stage.with(|world| {
        let all = || world.queues().iter().filter(|it| it.kind == Kind::Quorum);
        (
            all().count(),
            all().filter(|it| it.is_served(world.works())).count(),
        )
    })
}

async fn after(release: Release, events: &[Event]) -> Demo {
    let demo = begin(Scenario::Healthy, release).await;
    for event in events {
        demo.simulation.stage.with(|world| world.happen(event));
    }
    demo.simulation.stage.skip(Duration::from_secs(90));
    demo.simulation.settled().await;
    demo
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_run_ends_a_power_cut(
    #[values(Release::R310, Release::R40, Release::R44)] release: Release,
) {
    let demo = begin(Scenario::PowerCut, release).await;
    let (all, served) = quorum_queues(&demo);
    assert!(all > 0 && served == 0);
    assert!(advises(
        finding(&demo, "N5").await,
        "`rmqtop run recover-lost-node --fenced`"
    ));
    recover_fenced(&demo).await;
    assert_eq!(quorum_queues(&demo), (all, all));
    for id in ["N5", "Q17"] {
        assert_eq!(finding(&demo, id).await, None);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn queues_are_forced_only_with_a_fence_and_after_a_copy() {
    let demo = begin(Scenario::PowerCut, Release::R43).await;
    done(&demo, Action::RecoverLostNode).await;
    let (all, served) = quorum_queues(&demo);
    assert_eq!(served, 0);
    assert!(advises(finding(&demo, "Q17").await, "--fenced"));
    let plan = recover_fenced(&demo).await;
    let place = |id: &str| {
        plan.steps
            .iter()
            .position(|it| it.id.starts_with(id))
            .unwrap()
    };
    assert!(place("copy-data") < place("force-queues"));
    assert_eq!(quorum_queues(&demo), (all, all));
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_running_survivor_on_mnesia_keeps_its_queues(
    #[values(Release::R310, Release::R40)] release: Release,
) {
    let demo = after(release, &[Event::HostGone(1), Event::HostGone(2)]).await;
    let (all, _) = quorum_queues(&demo);
    let refusal = demo
        .engine()
        .plan(&Action::RecoverLostNode)
        .await
        .unwrap_err();
    assert!(refusal.advice().unwrap().contains("--fenced"));
    let plan = recover_fenced(&demo).await;
    if release == Release::R310 {
        assert!(plan.blast_radius().concat().contains("cannot force them"));
        assert_eq!(quorum_queues(&demo), (all, 0));
        assert!(advises(finding(&demo, "Q17").await, "rejoin"));
    } else {
        assert_eq!(quorum_queues(&demo), (all, all));
    }
}

/// Nothing has to be given up while the hosts that answer are a majority.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_majority_on_khepri_is_started_without_the_silent_host() {
    let events = [
        Event::BrokerDies(0),
        Event::BrokerDies(1),
        Event::HostGone(2),
    ];
    let demo = after(Release::R43, &events).await;
    let runbook = finding(&demo, "N5").await.unwrap().runbook.unwrap();
    assert_eq!(runbook.to_string(), "start-cluster");
    done(&demo, Action::StartCluster).await;
    let (all, served) = quorum_queues(&demo);
    assert_eq!(served, all);
}

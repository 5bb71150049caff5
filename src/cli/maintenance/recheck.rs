//! A confirmed plan is planned again on the simulated cluster, and only what matters is asked about.

use crate::args::{Cli, Command};
use crate::commands::demo::Demo;
use clap::Parser;
use rmqtop_executor::{Engine, Links, journal};
use rmqtop_model::{Mode, RunId};
use rmqtop_runbooks::{Difference, PlanOffer, RunOutcome, guard};
use rstest::rstest;

const UNBIND: &str = "unbind amq.topic --to mail.dead.1 --key sale";
const OTHER_ROUTE: &str = "amq.topic --to orders.new --key sale";

fn command(line: &str) -> Option<Command> {
    Cli::try_parse_from(line.split(' ')).unwrap().command
}

async fn demo(release: &str) -> Demo {
    let Some(Command::Demo(args)) = command(&format!(
        "rmqtop demo --scenario healthy --release {release}"
    )) else {
        panic!("another command");
    };
    Demo::begin(&args).await.unwrap()
}

async fn offer(engine: &Engine, line: &str) -> PlanOffer {
    let Some(Command::Run(args)) = command(&format!("rmqtop run {line}")) else {
        panic!("another command");
    };
    let action = args.runbook.action(&engine.cluster.inventory).unwrap();
    engine
        .offer(&action, args.runbook.attestation())
        .await
        .unwrap()
}

async fn run(engine: &Engine, line: &str) -> RunId {
    let plan = offer(engine, line).await.proposal.plan;
    let confirmation = guard::by_prompt(&plan);
    let handle = engine.start(plan, &Mode::Operate, &confirmation).unwrap();
    let run = handle.record.run.clone();
    assert_eq!(handle.ended().await.unwrap(), RunOutcome::Done);
    run
}

#[rstest]
#[case::restart("4.3", "rolling-restart")]
#[case::leave("4.3", "leave rabbit@rabbit-node3 --accept-loss")]
#[case::stop("3.10", "stop-cluster")]
#[case::moves("4.3", "queue-move mail.dead.1 --to orders.new")]
#[case::backups("4.3", "logs-setup")]
#[case::drill("4.3", "vip-drill")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn time_and_traffic_are_no_difference(#[case] release: &str, #[case] line: &str) {
    let demo = demo(release).await;
    let engine = demo.engine();
    let confirmed = offer(&engine, line).await;
    // The names of backups count seconds.
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    let fresh = engine.recheck(&confirmed).await.unwrap();
    assert_eq!(fresh.differences, []);
    let changes = |offer: PlanOffer| -> Vec<_> {
        offer
            .proposal
            .plan
            .steps
            .into_iter()
            .map(|step| step.change)
            .collect()
    };
    assert_eq!(changes(fresh), changes(confirmed));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recovery_needs_no_api() {
    let demo = demo("3.10").await;
    let engine = demo.engine();
    run(&engine, "stop-cluster").await;
    let confirmed = offer(&engine, "start-cluster").await;
    assert_eq!(engine.recheck(&confirmed).await.unwrap().differences, []);
}

#[rstest]
#[case::another_queue(
    "queue-purge --pattern ^mail.dead",
    "queue-declare mail.dead.new",
    "purge mail.dead.new"
)]
#[case::overwritten(
    "connection-limit 900 --vhost /",
    "connection-limit 800 --vhost /",
    "overwrites"
)]
#[case::member(
    "exchange-declare till --type topic",
    "stop-app rabbit@rabbit-node3",
    "rabbit@rabbit-node3 was running"
)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_colleagues_change_is_asked_about_once(
    #[case] line: &str,
    #[case] meanwhile: &str,
    #[case] news: &str,
) {
    let demo = demo("4.3").await;
    let engine = demo.engine();
    let confirmed = offer(&engine, line).await;
    run(&engine, meanwhile).await;
    let fresh = engine.recheck(&confirmed).await.unwrap();
    assert!(fresh.news().concat().contains(news), "{:?}", fresh.news());
    assert_eq!(engine.recheck(&fresh).await.unwrap().differences, []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_resumed_request_is_planned_again() {
    let demo = demo("4.3").await;
    let engine = demo.engine();
    let bind = UNBIND.trim_start_matches("un");
    run(&engine, &format!("bind {OTHER_ROUTE}")).await;
    run(&engine, bind).await;
    let id = run(&engine, UNBIND).await;
    // Everything is now as if that run had been killed before its first step.
    run(&engine, bind).await;
    let path = journal::path_of(&engine.state.open().unwrap(), &id);
    let whole = std::fs::read_to_string(&path).unwrap();
    std::fs::write(path, whole.split_inclusive('\n').next().unwrap()).unwrap();
    // The hosts have the whole journal.
    let alone = Engine {
        links: Links::default(),
        ..engine.clone()
    };
    let confirmed = alone.offer_rest(&id).await.unwrap();
    assert_eq!(alone.recheck(&confirmed).await.unwrap().differences, []);
    run(&engine, &format!("unbind {OTHER_ROUTE}")).await;
    let fresh = alone.recheck(&confirmed).await.unwrap();
    assert!(
        matches!(&fresh.differences[..], [Difference::Effect(effect)] if effect.is_loss()),
        "{:?}",
        fresh.news()
    );
}

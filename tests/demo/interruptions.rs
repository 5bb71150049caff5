//! Runs that are stopped half-way, what a colleague then sees, and the ways back.

use crate::routes::typed;
use crate::runs::{confirmation, done, run, until, well_once_mirrors_catch_up};
use crate::{begin, roots};
use futures_util::{StreamExt, stream};
use rmqtop_cli::Demo;
use rmqtop_cli::commands::status::look;
use rmqtop_executor::{Engine, RunHandle, StateDir, StatePlace};
use rmqtop_model::{Mode, Model, RunId, clock};
use rmqtop_runbooks::{RunEventKind, RunOutcome};
use rmqtop_simulator::{Release, Scenario};
use rmqtop_testkit::planning::Planning;
use rstest::rstest;

/// Asks for a stop as `step` begins, and asserts that only starts follow. `None` if that was too late to stop it.
async fn interrupt(demo: &Demo, line: &str, step: usize) -> Option<RunId> {
    let engine = demo.engine();
    let plan = crate::planned(demo, &typed(line)).await.unwrap();
    let confirmation = confirmation(&plan);
    let mut handle = engine.start(plan, &Mode::Operate, &confirmation).unwrap();
    let (mut asked, mut stopped) = (None, None);
    while let Some(event) = handle.next().await {
        if event.what == (RunEventKind::StepStarted { step }) {
            handle.controller.interrupt();
            asked = Some(clock::now().wall);
        } else if let RunEventKind::Sending { command, .. } = &event.what {
            let restores = [" start", " revive", " ready"]
                .iter()
                .any(|verb| command.contains(verb));
            assert!(
                restores || asked.is_none_or(|asked| event.at <= asked),
                "{line}, step {step}: {command}"
            );
        } else if let RunEventKind::Ended { outcome } = event.what {
            assert!(
                !matches!(outcome, RunOutcome::Failed { .. }),
                "{line}, step {step}: {outcome}"
            );
            stopped = (outcome != RunOutcome::Done).then_some(event.run);
        }
    }
    handle.ended().await.unwrap();
    stopped
}

async fn resume(engine: &Engine, id: &RunId) {
    let record = engine.review(id).await.unwrap().record;
    let confirmation = confirmation(&record.plan);
    finish(
        engine
            .resume(record, &Mode::Operate, &confirmation)
            .unwrap(),
    )
    .await;
}

/// The way back needs the rights of the run that it follows.
async fn bring_back(demo: &Demo, line: &str, id: &RunId) {
    let engine = demo.engine();
    let plan = engine
        .plan(&typed(&format!("run-undo {id}")))
        .await
        .unwrap();
    let mut as_begun = plan.clone();
    as_begun.action = typed(line);
    crate::rights::are_listed(demo, &as_begun);
    let confirmation = confirmation(&plan);
    finish(engine.start(plan, &Mode::Operate, &confirmation).unwrap()).await;
}

async fn finish(mut handle: RunHandle) {
    let mut last = None;
    while let Some(event) = handle.next().await {
        last = Some(event.what);
    }
    handle.ended().await.unwrap();
    assert_eq!(
        last,
        Some(RunEventKind::Ended {
            outcome: RunOutcome::Done
        })
    );
}

fn colleague(demo: &Demo, folder: &tempfile::TempDir) -> Engine {
    Engine {
        state: StatePlace::At(StateDir::at(&folder.path().join("state")).unwrap()),
        ..demo.engine()
    }
}

fn causes(model: &Model, id: &str) -> String {
    let all = rmqtop_testkit::reported(model, clock::now()).into_iter();
    all.filter(|finding| finding.id == id)
        .flat_map(|finding| finding.causes)
        .collect::<Vec<_>>()
        .join("\n")
}

#[rstest]
#[case("stop-app rabbit@rabbit-node3", Release::R43)]
#[case("restart-app rabbit@rabbit-node3", Release::R43)]
#[case("stop-node rabbit@rabbit-node3", Release::R43)]
#[case("restart-node rabbit@rabbit-node3", Release::R43)]
#[case("drain rabbit@rabbit-node3", Release::R43)]
#[case("leave rabbit@rabbit-node3", Release::R43)]
#[case("leave rabbit@rabbit-node3", Release::R310)]
#[case("forget rabbit@rabbit-node3", Release::R310)]
#[case("node-type rabbit@rabbit-node3 ram", Release::R310)]
#[case("rolling-restart", Release::R43)]
#[case(
    "upgrade --to 4.1 --install-command true --only rabbit@rabbit-node3",
    Release::R40
)]
#[case("stop-cluster", Release::R43)]
#[case("lb-server mq-node3 maint", Release::R43)]
#[case("service rabbit-node2 haproxy stop", Release::R43)]
#[case("vip-move", Release::R43)]
#[ignore = "it takes minutes: tests/run soak properties"]
#[tokio::test]
async fn a_stop_at_any_step_is_safe_and_its_offer_restores_service(
    #[case] line: &str,
    #[case] release: Release,
) {
    let demo = begin(Scenario::Healthy, release).await;
    let steps = demo.engine().plan(&typed(line)).await.unwrap().steps.len();
    drop(demo);
    let at_step = |step| async move {
        let demo = begin(Scenario::Healthy, release).await;
        let Some(id) = interrupt(&demo, line, step).await else {
            return;
        };
        let offer = causes(&look(&demo.engine()).await, "R1");
        if offer.contains("rmqtop undo") {
            bring_back(&demo, line, &id).await;
        } else if line.starts_with("upgrade")
            || (line.starts_with("node-type") && offer.contains("rmqtop resume"))
        {
            resume(&demo.engine(), &id).await;
        }
        // One upgraded member makes a mixed cluster, restarted mirrors need time, and a busy machine is slow.
        until(&demo, |found| {
            found
                .iter()
                .all(|(id, title)| id == "Q8" || id == "N14" || title.contains("4.1"))
        })
        .await;
        assert_eq!(
            causes(&look(&demo.engine()).await, "S3"),
            "",
            "{line}, step {step}"
        );
    };
    stream::iter(0..steps)
        .for_each_concurrent(4, |step| Box::pin(at_step(step)))
        .await;
}

#[tokio::test]
async fn a_colleague_sees_an_interrupted_run_as_one_finding_and_finishes_it() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let line = "restart-node rabbit@rabbit-node3";
    let plan = demo.engine().plan(&typed(line)).await.unwrap();
    let stop = plan
        .steps
        .iter()
        .position(|step| step.id.starts_with("stop"))
        .unwrap();
    let id = interrupt(&demo, line, stop).await.unwrap();
    let folder = tempfile::tempdir().unwrap();
    let next = colleague(&demo, &folder);
    let model = look(&next).await;
    let found = roots(&model);
    assert!(
        matches!(&found[..], [(rule, title)] if rule == "R1" && title.contains("node3")),
        "{found:#?}"
    );
    assert!(causes(&model, "R1").contains(&format!("rmqtop resume {id}")));
    let other = next
        .plan(&typed("start-node rabbit@rabbit-node3"))
        .await
        .unwrap();
    assert!(
        other
            .blast_radius()
            .iter()
            .any(|effect| effect.contains("stays unfinished"))
    );
    resume(&next, &id).await;
    well_once_mirrors_catch_up(&demo).await;
}

#[rstest]
#[case(
    "stop-app rabbit@rabbit-node3",
    "start-app rabbit@rabbit-node3",
    Some("N1")
)]
#[case(
    "stop-node rabbit@rabbit-node3",
    "start-node rabbit@rabbit-node3",
    Some("N1")
)]
#[case("drain rabbit@rabbit-node3", "revive rabbit@rabbit-node3", Some("N2"))]
#[case("leave rabbit@rabbit-node3", "join rabbit@rabbit-node3", Some("N4"))]
#[case("stop-cluster", "start-cluster", Some("N5"))]
#[case("lb-server mq-node3 drain", "lb-server mq-node3 ready", Some("S3"))]
#[case("lb-server mq-node3 weight=7", "lb-server mq-node3 weight=1", None)]
#[case(
    "node-type rabbit@rabbit-node3 ram",
    "node-type rabbit@rabbit-node3 disc",
    None
)]
#[case("vip-move", "rabbit-node1", None)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_finished_run_is_the_cause_and_has_an_opposite(
    #[case] line: &str,
    #[case] opposite: &str,
    #[case] rule: Option<&str>,
) {
    let demo = begin(Scenario::Healthy, Release::R310).await;
    let (_, events) = run(&demo, &typed(line)).await.unwrap();
    let id = &events[0].run;
    if let Some(rule) = rule {
        let folder = tempfile::tempdir().unwrap();
        let model = look(&colleague(&demo, &folder)).await;
        let (said, found) = (causes(&model, rule), roots(&model));
        assert!(
            said.contains(&format!("(run {id})")) && !said.contains("not known"),
            "{said}"
        );
        assert!(rule != "N5" || found.len() == 1, "{found:#?}");
    }
    let undo = typed(&format!("run-undo {id}"));
    let plan = crate::planned(&demo, &undo).await.unwrap();
    let planned = plan.action.to_string();
    assert!(planned.contains(opposite), "{planned}");
    assert!(!done(&demo, undo).await.is_empty());
    well_once_mirrors_catch_up(&demo).await;
}

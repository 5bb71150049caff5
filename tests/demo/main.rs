//! Runs the real program against the embedded cluster. Sources, findings, plans, guard, executor
//! and journal are production code; only the cluster is simulated.

mod advice;
mod boots;
mod clients;
mod definitions;
mod engine;
mod exports;
mod failed_readings;
mod interruptions;
mod links;
mod logs;
mod messages;
mod plan_transcripts;
mod ports;
mod recording;
mod recovery;
mod refresh;
mod replicas;
mod rights;
mod rotation;
mod routes;
mod runbooks;
mod runs;
mod scenarios;
mod shapes;
mod starts;
mod story;
mod upgrade;
mod via_ssh;

use rmqtop_cli::{Demo, DemoArgs};
use rmqtop_diagnosis::{FindingReport, Severity};
use rmqtop_model::{Model, clock};
use rmqtop_runbooks::{Action, Consent, Plan, Refusal, Verdict};
use rmqtop_simulator::{Release, Scenario};
use rmqtop_testkit::planning::Planning;

/// Starts a scenario with its work queues alone.
pub(crate) async fn begin(scenario: Scenario, release: Release) -> Demo {
    begin_with(Some(scenario.size().queues as u64), scenario, release).await
}

/// Starts a scenario with this many queues, or with its default number if `None`.
pub(crate) async fn begin_with(queues: Option<u64>, scenario: Scenario, release: Release) -> Demo {
    Demo::begin(&DemoArgs {
        scenario,
        release,
        queues,
        seed: 1,
        list: false,
    })
    .await
    .unwrap()
}

/// Each member of the demo has the only copy of some queues. This operator gives them up if their member goes.
pub(crate) async fn planned(demo: &Demo, action: &Action) -> Result<Plan, Refusal> {
    let engine = demo.engine();
    let has_only_copies = |refusal: &Refusal| {
        let mut checks = refusal.preflight.iter();
        checks.any(|check| check.id == "P7" && check.verdict == Verdict::Failed)
    };
    match engine.plan(action).await {
        Err(refusal) if has_only_copies(&refusal) => {
            Ok(engine.propose(action, Consent::Given.into()).await?.plan)
        }
        planned => planned,
    }
}

/// The root-cause findings above info level, each with its subject.
pub(crate) fn roots(model: &Model) -> Vec<(String, String)> {
    let all = rmqtop_testkit::reported(model, clock::now());
    let counts = |finding: &&FindingReport| {
        finding.consequence_of.is_none() && finding.severity != Severity::Info
    };
    let roots = all.iter().filter(counts);
    roots
        .map(|finding| {
            (
                finding.id.clone(),
                format!("{}: {}", finding.subject.name(), finding.title),
            )
        })
        .collect()
}

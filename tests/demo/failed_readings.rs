//! The sweep of failed readings. For each row of `failed_readings/harm.txt` it lists what rmqtop reads, and then fails
//! those readings one at a time. A plan must never ask for less than without the failure, and a run must never lose
//! messages that its plan did not name.
//!
//! `RMQTOP_SWEEP=failures` fails each reading in every way, and `RMQTOP_SWEEP=hosts` also on each single host.
//! `RMQTOP_SWEEP_ONLY=TEXT` chooses the rows that contain the text.

mod commands;
mod runs;
mod table;

use futures_util::FutureExt;
use rmqtop_cli::Demo;
use rmqtop_executor::Engine;
use rmqtop_runbooks::effects::side_effects::is_refused_for_loss;
use rmqtop_runbooks::{
    Attestation, Consent, Harm, PlanOffer, Refusal, Runbook, Topic, Verdict, guard,
};
use rmqtop_simulator::{Answered, Failure, Fault};
use rstest::rstest;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use strum::IntoEnumIterator;
use table::{Row, Subject};

const SHARDS: usize = 8;

/// What stands between a command and its run, in ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Demand {
    /// The names that a prompt and a script need follow from this.
    Confirmation(Harm),
    Refusal,
}

impl Demand {
    fn new(offer: &Result<PlanOffer, Refusal>) -> Self {
        let Ok(offer) = offer else {
            return Self::Refusal;
        };
        let has_new_loss = offer
            .resumption()
            .is_some_and(|rest| !rest.new_losses.is_empty());
        if has_new_loss {
            return Self::Refusal;
        }
        Self::Confirmation(offer.proposal.plan.harm())
    }
}

fn extent() -> String {
    std::env::var("RMQTOP_SWEEP").unwrap_or_default()
}

/// The faults for these readings. By default each fails in one of three ways, which change with `turn`, and a list
/// also gets bad rows.
fn faults_of(row: &Row, readings: BTreeMap<String, Answered>, turn: usize) -> Vec<Fault> {
    let mut faults = Vec::new();
    for (number, (reading, answered)) in readings.into_iter().enumerate() {
        let mut failures = vec![Failure::Error, Failure::Timeout, Failure::Cut];
        let mut hosts = vec![None];
        match extent().as_str() {
            "" if row.is_extra() => break,
            "" => failures = vec![failures[(number + turn) % failures.len()]],
            "hosts" => hosts.extend(answered.hosts.into_iter().map(Some)),
            "failures" => {}
            other => panic!("RMQTOP_SWEEP is `failures` or `hosts`, not {other}"),
        }
        failures.extend(answered.has_rows.then_some(Failure::BadRows));
        for host in hosts {
            faults.extend(failures.iter().map(|failure| Fault {
                reading: reading.clone(),
                failure: *failure,
                host,
            }));
        }
    }
    faults
}

/// An engine that has read nothing yet, and gives its first answer.
fn new_engine(demo: &Demo) -> Engine {
    Engine {
        is_patient: false,
        ..demo.engine().without_statistics_lag()
    }
}

/// Awaits `work`. Once a reading has failed, the clock jumps whenever nothing is being asked, so that rmqtop's own
/// time limits expire at once.
async fn without_waiting<T>(demo: &Demo, work: impl Future<Output = T>) -> T {
    let faults = demo.simulation.stage.faults();
    faults.forget_strikes();
    let jumps = async {
        let mut jump = Duration::from_secs(2);
        loop {
            let requests = faults.requests();
            tokio::time::sleep(Duration::from_millis(25)).await;
            if faults.has_struck() && faults.requests() == requests {
                tokio::time::pause();
                let _yielded = tokio::time::advance(jump).now_or_never();
                tokio::time::resume();
                jump = Duration::from_secs(16).min(jump * 2);
            }
        }
    };
    tokio::select! {
        biased;
        done = Box::pin(work) => done,
        never = jumps => never,
    }
}

async fn offer(demo: &Demo, subject: &Subject, fault: Option<Fault>) -> Result<PlanOffer, Refusal> {
    demo.simulation.stage.faults().set(fault);
    let engine = new_engine(demo);
    let offering = async {
        match subject {
            Subject::Plan(action) => engine.offer(action, Attestation::default()).await,
            Subject::Resume(run) => engine.offer_rest(run).await,
        }
    };
    without_waiting(demo, offering).await
}

/// Why the row shows no harm, or other harm than it says.
fn mismatch(row: &Row, usual: &Result<PlanOffer, Refusal>) -> Option<String> {
    match usual {
        Err(refusal) => {
            let mut checks = refusal.preflight.iter();
            let is_meant = is_refused_for_loss(&refusal.preflight)
                || checks.any(|check| check.id == row.check && check.verdict == Verdict::Failed);
            (!is_meant).then(|| format!("refused for another reason: {}", refusal.reason))
        }
        Ok(_) if row.check != "-" => Some(format!("{} does not refuse it", row.check)),
        Ok(offer) => (guard::needs(&offer.proposal.plan).is_empty()
            && Demand::new(usual) != Demand::Refusal)
            .then(|| "it does no harm".to_owned()),
    }
}

/// The faults under which the plan of `row`, or its resume, asks for less.
async fn sweep_plan(row: &Row, turn: usize) -> Vec<String> {
    let (demo, subject) = row.stage().await;
    let usual = offer(&demo, &subject, None).await;
    if let Some(words) = mismatch(row, &usual) {
        return vec![words];
    }
    let demand = Demand::new(&usual);
    let faults = faults_of(row, demo.simulation.stage.faults().take_readings(), turn);
    println!("{}: {demand:?}, {} faults", row.text, faults.len());
    let mut found = Vec::new();
    for fault in faults {
        let lesser = Demand::new(&offer(&demo, &subject, Some(fault.clone())).await);
        if lesser < demand {
            found.push(format!("{lesser:?} instead of {demand:?} under {fault:?}"));
        }
    }
    found
}

// `without_waiting` needs a runtime with one thread.
#[rstest]
#[tokio::test]
async fn no_failed_reading_lifts_a_check(#[values(0, 1, 2, 3, 4, 5, 6, 7)] shard: usize) {
    let only = std::env::var("RMQTOP_SWEEP_ONLY").unwrap_or_default();
    let mut rows = table::rows();
    rows.retain(|row| row.text.contains(&only));
    let mut found = Vec::new();
    for (turn, row) in rows.iter().enumerate().skip(shard).step_by(SHARDS) {
        let begun = Instant::now();
        let lines = if row.is_run() {
            Box::pin(runs::sweep(row, turn)).await
        } else {
            Box::pin(sweep_plan(row, turn)).await
        };
        println!("{}: took {:.1?}", row.text, begun.elapsed());
        for line in lines {
            println!("FOUND {}: {line}", row.text);
            found.push(format!("{}: {line}", row.text));
        }
    }
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[rstest]
#[case("4.3 node-down | - | start-node rabbit@rabbit-node3")]
#[case("3.10 app-stopped | - | start-app rabbit@rabbit-node3")]
#[case("3.10 app-stopped | - | restart-node rabbit@rabbit-node3")]
#[case("4.3 hung-node | - | stop-node rabbit@rabbit-node3 --kill")]
#[case("4.3 healthy | - | drain rabbit@rabbit-node3; revive rabbit@rabbit-node3")]
#[case("4.3 healthy | - | lb-server mq-node3 drain; lb-server mq-node3 ready")]
#[case("4.3 healthy no-haproxy:2 | - | service rabbit-node2 haproxy restart")]
#[tokio::test]
async fn a_repair_is_planned_though_the_queues_cannot_be_listed(#[case] row: &str) {
    let (demo, subject) = Row::parse(row).stage().await;
    let fault = Fault {
        reading: "GET /api/queues*".to_owned(),
        failure: Failure::Error,
        host: None,
    };
    offer(&demo, &subject, Some(fault)).await.unwrap();
}

/// The simulated hosts have none of the settings that these readings would show.
#[rstest]
#[case::connection_max("healthy | - | stop-app rabbit@rabbit-node3", "Listeners", Some(1))]
#[case::firewall("healthy | - | vip-move --to rabbit-node2", "Listeners", Some(1))]
#[case::changed_file(
    "healthy | - | service rabbit-node2 haproxy reload",
    "ConfigFiles",
    None
)]
#[case::plugins("app-stopped | - | start-app rabbit@rabbit-node3", "Boot", None)]
#[tokio::test]
async fn an_outage_that_cannot_be_ruled_out_needs_a_name(
    #[case] row: &str,
    #[case] source: &str,
    #[case] host: Option<usize>,
) {
    let (demo, subject) = Row::parse(&format!("4.4 {row}")).stage().await;
    let outages = |offer: &PlanOffer| {
        let entries = offer.proposal.summary.entries.iter();
        entries.filter(|entry| entry.topic == Topic::Outage).count()
    };
    let usual = offer(&demo, &subject, None).await.unwrap();
    let fault = Fault {
        reading: format!("ssh {source}"),
        failure: Failure::Error,
        host,
    };
    let doubtful = offer(&demo, &subject, Some(fault)).await.unwrap();
    assert!(outages(&doubtful) > outages(&usual));
    assert_eq!(doubtful.proposal.plan.harm(), Harm::Disruption);
}

#[tokio::test]
async fn a_loss_that_cannot_be_ruled_out_can_be_accepted() {
    let row = Row::parse("4.3 healthy | - | stop-app rabbit@rabbit-node3");
    let (demo, subject) = row.stage().await;
    let fault = Fault {
        reading: "GET /api/consumers*".to_owned(),
        failure: Failure::Error,
        host: None,
    };
    let refusal = offer(&demo, &subject, Some(fault)).await.unwrap_err();
    assert!(is_refused_for_loss(&refusal.preflight), "{refusal:?}");
    let action = crate::routes::typed(row.line());
    let accepted = new_engine(&demo)
        .offer(&action, Consent::Given.into())
        .await;
    assert_eq!(guard::needs(&accepted.unwrap().proposal.plan).len(), 2);
}

#[test]
fn every_runbook_that_can_do_harm_is_swept() {
    let rows = table::rows();
    let mut names: Vec<&str> = Runbook::iter().map(|runbook| runbook.spec().name).collect();
    let harmless = table::harmless();
    names.retain(|name| {
        !harmless.iter().any(|known| known == name) && rows.iter().all(|row| row.runbook() != *name)
    });
    assert_eq!(names, Vec::<&str>::new());
}

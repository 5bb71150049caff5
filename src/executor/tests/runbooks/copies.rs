//! Journal copies on the hosts: they are written before each command, a failed copy does not fail
//! the run, and another machine can resume from them. Every scripted host also checks that a
//! command is in its copy before the command arrives.

use rmqtop_executor::journal::copy::adopt;
use rmqtop_executor::{HostRuns, Journal, JournalCopy, StateDir, journal};
use rmqtop_runbooks::{RunEventKind, RunOutcome};
use rmqtop_testkit::doubles::{Act, Ran, World, restart};
use std::fs;
use std::time::Duration;

async fn a_run() -> Ran {
    restart(World::healthy([Act::works(), Act::works()])).await
}

fn text(ran: &Ran) -> String {
    fs::read_to_string(journal::path_of(&ran.state, &ran.id)).unwrap()
}

/// Parses the answer of a host that holds this copy.
fn told(ran: &Ran, copy: &str) -> Result<JournalCopy, String> {
    let answer = format!("journal {}\n{copy}\nend\n", ran.id);
    let mut copies = HostRuns::read(&answer).unwrap().copies;
    assert_eq!((copies.len(), &copies[0].0), (1, &ran.id));
    copies.remove(0).1
}

#[tokio::test(start_paused = true)]
async fn every_host_learns_how_the_run_ended() {
    let ran = a_run().await;
    assert_eq!(ran.copies.len(), 3);
    for copies in ran.copies.values() {
        assert_eq!(copies.of(&ran.id), Some(text(&ran).as_str()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_hung_host_costs_only_seconds_and_is_reported_once() {
    let usual = a_run().await.record().elapsed;
    let mut world = World::healthy([Act::works(), Act::works()]);
    world.keeps_nothing = Some(2);
    let ran = restart(world).await;
    assert_eq!(ran.outcome, RunOutcome::Done);
    assert_eq!(ran.sent.len(), 2);
    let late = ran.record().elapsed.saturating_sub(usual);
    assert!(late <= Duration::from_secs(12), "{late:?} for two commands");
    let missing = ran.events.iter().filter_map(|event| match &event.what {
        RunEventKind::Uncopied { host, reason } => Some((host.as_str(), reason.as_str())),
        _ => None,
    });
    let missing: Vec<_> = missing.collect();
    assert_eq!(missing, [("rabbit-node3", "no answer within 3 s")]);
}

/// A laptop wakes up after a colleague has resumed its run.
#[tokio::test(start_paused = true)]
async fn a_run_resumed_elsewhere_stops_before_its_next_command() {
    let mut world = World::healthy([Act::works()]);
    world.resumed_after = Some(1);
    let ran = restart(world).await;
    assert_eq!(ran.sent.len(), 1);
    let RunOutcome::Failed { reason } = &ran.outcome else {
        panic!("{:?}", ran.outcome);
    };
    assert!(
        reason.contains("start-app: another machine has resumed this run"),
        "{reason}"
    );
}

/// The host lost power while it wrote the last line.
#[tokio::test(start_paused = true)]
async fn a_copy_that_ends_in_the_middle_of_a_line_can_be_continued() {
    let ran = a_run().await;
    let (whole, events) = (text(&ran), ran.journal());
    let first = whole.find('\n').unwrap() + 1;
    for cut in [first, first + 1, whole.len() - 30, whole.len()] {
        let begin = whole.split_at(cut).0;
        let copy = told(&ran, begin).unwrap();
        let home = tempfile::tempdir().unwrap();
        let other = StateDir::at(home.path()).unwrap();
        adopt(&other, &ran.id, &copy).unwrap();
        let reopened = Journal::reopen(&other, &ran.id).unwrap();
        let known = reopened.events.len();
        assert_eq!(reopened.events, events[..known]);
        assert_eq!(known, begin.matches('\n').count());
    }
}

#[tokio::test(start_paused = true)]
async fn a_copy_that_is_not_this_runs_journal_is_ignored() {
    let ran = a_run().await;
    let whole = text(&ran);
    for (bad, why) in [
        (whole.replace("ops@desk", "eve@desk"), "line 1 is damaged"),
        (String::new(), "contains no plan"),
    ] {
        let refused = told(&ran, &bad).unwrap_err();
        assert!(refused.contains(why), "{refused}");
    }
    assert!(
        HostRuns::read("journal x\n").is_none(),
        "the answer was cut"
    );
}

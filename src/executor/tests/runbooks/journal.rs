//! Whatever happens to a journal file, a reader gets either an unaltered prefix of its events or an
//! error.

use proptest::prelude::*;
use rmqtop_executor::{Audit, Durability, Journal, JournalError, StateDir, Tail, journal};
use rmqtop_model::{QueueName, RunId};
use rmqtop_runbooks::{Effect, Plan, RunEvent, RunEventKind, RunRecord, Weight};
use rmqtop_testkit::doubles::{Act, Ran, World, restart};
use serde_json::json;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

async fn a_run() -> (Ran, PathBuf, Vec<u8>) {
    let ran = restart(World::healthy([Act::works(), Act::works()])).await;
    let path = ran.state.runs().join(format!("{}.jsonl", ran.id));
    let bytes = fs::read(&path).unwrap();
    (ran, path, bytes)
}

#[tokio::test(start_paused = true)]
async fn a_truncated_journal_reads_as_a_prefix() {
    let (ran, path, bytes) = a_run().await;
    let truth = ran.journal();
    for length in 0..=bytes.len() {
        fs::write(&path, &bytes[..length]).unwrap();
        let (events, tail) = journal::read(&ran.state, &ran.id).unwrap();
        assert_eq!(events[..], truth[..events.len()]);
        let lines = String::from_utf8_lossy(&bytes[..length])
            .matches('\n')
            .count();
        // The last line already counts if only its newline is missing.
        assert!(events.len() == lines || events.len() == lines + 1);
        if length == bytes.len() || (length > 0 && bytes[length - 1] == b'\n') {
            assert_eq!((events.len(), tail), (lines, Tail::Whole));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn swapped_missing_duplicate_and_foreign_lines_are_detected() {
    let (ran, path, bytes) = a_run().await;
    let (_other, _, foreign) = a_run().await;
    let text = String::from_utf8(bytes).unwrap();
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let foreign = String::from_utf8(foreign).unwrap();
    let strange: Vec<&str> = foreign.split_inclusive('\n').collect();
    let damaged = |lines: Vec<&str>| {
        fs::write(&path, lines.concat()).unwrap();
        matches!(
            journal::read(&ran.state, &ran.id),
            Err(JournalError::Damaged { .. })
        )
    };
    for at in 0..lines.len() - 1 {
        let mut swapped = lines.clone();
        swapped.swap(at, at + 1);
        assert!(damaged(swapped), "swapped at {at}");
        let mut missing = lines.clone();
        missing.remove(at);
        assert!(damaged(missing), "missing {at}");
        let mut doubled = lines.clone();
        doubled.insert(at, lines[at]);
        assert!(damaged(doubled), "doubled at {at}");
        let mut mixed = lines.clone();
        mixed[at + 1] = strange[at + 1];
        assert!(damaged(mixed), "foreign at {at}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(80))]

    #[test]
    fn flipped_bits_are_detected(places in prop::collection::vec((any::<prop::sample::Index>(), 0..8_u8), 1..4)) {
        let (state, id, path, bytes, truth) = recorded();
        let mut bytes = bytes.clone();
        for (place, bit) in places {
            let at = place.index(bytes.len());
            bytes[at] ^= 1 << bit;
        }
        fs::write(path, &bytes).unwrap();
        if let Ok((events, _)) = journal::read(state, id) {
            prop_assert_eq!(&events[..], &truth[..events.len()]);
        }
    }
}

type Recorded = (StateDir, RunId, PathBuf, Vec<u8>, Vec<RunEvent>);

/// One run for all cases of the property; they run one after the other.
fn recorded() -> &'static Recorded {
    static RUN: std::sync::OnceLock<(Ran, Recorded)> = std::sync::OnceLock::new();
    let made = RUN.get_or_init(|| {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build()
            .unwrap();
        let (ran, path, bytes) = runtime.block_on(a_run());
        let truth = ran.journal();
        let recorded = (ran.state.clone(), ran.id.clone(), path, bytes, truth);
        (ran, recorded)
    });
    &made.1
}

#[tokio::test(start_paused = true)]
async fn a_journal_is_private_and_never_overwritten() {
    let (ran, path, _) = a_run().await;
    let mode = |path: &std::path::Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    assert_eq!(mode(&path), 0o600);
    assert_eq!(mode(path.parent().unwrap()), 0o700);
    assert!(matches!(
        Journal::create(&ran.state, &ran.id),
        Err(JournalError::File { .. })
    ));
}

#[tokio::test(start_paused = true)]
async fn a_journal_is_never_opened_through_a_symlink() {
    let (ran, _, _) = a_run().await;
    let id = RunId::parse("laid").unwrap();
    std::os::unix::fs::symlink("/dev/null", ran.state.runs().join("laid.jsonl")).unwrap();
    assert!(matches!(
        Journal::create(&ran.state, &id),
        Err(JournalError::File { .. })
    ));
}

#[test]
fn a_run_id_cannot_contain_a_path() {
    for bad in ["", "../x", "a/b", "a.b", "a b", "a\n"] {
        assert_eq!(RunId::parse(bad), None, "{bad:?}");
    }
    let id = RunId::new("2026-11-22T14:02:31Z".parse().unwrap());
    assert!(id.0.starts_with("20261122-140231-"), "{id}");
    assert_eq!(RunId::parse(&id.0), Some(id));
}

#[tokio::test(start_paused = true)]
async fn runs_of_one_second_are_listed_by_their_start() {
    let (ran, ..) = a_run().await;
    let home = tempfile::tempdir().unwrap();
    let state = StateDir::at(home.path()).unwrap();
    for (tail, tenth) in [("ffff", 1), ("0000", 2), ("8888", 3)] {
        let mut event = ran.events[0].clone();
        event.run = RunId(format!("20261122-140231-{tail}"));
        event.at = format!("2026-11-22T14:02:31.{tenth}Z").parse().unwrap();
        let mut journal = Journal::create(&state, &event.run).unwrap();
        journal.append(&event, Durability::Synced).unwrap();
    }
    let listed = journal::list(&state).unwrap();
    let tails: Vec<&str> = listed.iter().filter_map(|(id, _)| id.0.get(16..)).collect();
    assert_eq!(tails, ["8888", "0000", "ffff"]);
}

#[test]
fn a_damaged_journal_is_listed_as_such() {
    let home = tempfile::tempdir().unwrap();
    let state = StateDir::at(home.path()).unwrap();
    fs::write(state.runs().join("20260101-000000-0000.jsonl"), "{}\n").unwrap();
    fs::write(state.runs().join("notes.txt"), "not a run").unwrap();
    let listed = journal::list(&state).unwrap();
    assert_eq!(listed.len(), 1);
    assert!(matches!(
        listed[0].1,
        Err(JournalError::Damaged { line: 1, .. })
    ));
    assert!(matches!(
        journal::record(&state, &RunId::parse("none").unwrap()),
        Err(JournalError::NoSuchRun { .. })
    ));
}

/// A run that is stopped after its preparation, but before its first event, does not count as a
/// run.
#[test]
fn a_run_that_never_began_leaves_no_journal() {
    let home = tempfile::tempdir().unwrap();
    let state = StateDir::at(home.path()).unwrap();
    let run = RunId("20261122-140231-7f3a".to_owned());
    drop(Journal::create(&state, &run).unwrap());
    assert_eq!(fs::read_dir(state.runs()).unwrap().count(), 0);
}

/// The first event of a run, as it is printed. That is also what 0.4.0 stored.
async fn announcement() -> serde_json::Value {
    let (ran, ..) = a_run().await;
    serde_json::to_value(&ran.journal()[0]).unwrap()
}

fn plan_of(event: &serde_json::Value) -> Plan {
    let event = journal::parse_event(&event.to_string()).unwrap();
    RunRecord::fold(&[event]).unwrap().plan
}

#[tokio::test(start_paused = true)]
async fn a_plan_is_read_back_with_the_weights_of_its_effects() {
    let mut plan = plan_of(&announcement().await);
    let weights = [Weight::Loss, Weight::Interruption, Weight::Background];
    plan.effects = weights
        .map(|weight| Effect::new(weight, format!("{weight:?}")))
        .into();
    let (ran, ..) = a_run().await;
    let run = RunId("20270101-000000-0000".to_owned());
    let event = RunEvent {
        run: run.clone(),
        what: RunEventKind::Announced {
            plan: Box::new(plan.clone()),
            who: "ops@desk".to_owned(),
            definitions: Vec::new(),
        },
        ..ran.journal().remove(0)
    };
    let mut written = Journal::create(&ran.state, &run).unwrap();
    written.append(&event, Durability::Synced).unwrap();
    let read = journal::record(&ran.state, &run).unwrap().plan;
    assert!(read.effects.iter().map(|effect| effect.weight).eq(weights));
    assert_eq!(read, plan);
    assert_eq!(read.digest(), plan.digest());
}

#[tokio::test(start_paused = true)]
async fn an_old_effect_may_be_a_loss() {
    let mut event = announcement().await;
    event["what"]["plan"]["blast_radius"] = json!(["orders is deleted"]);
    assert_eq!(
        plan_of(&event).effects,
        [Effect::new(Weight::Unranked, "orders is deleted")]
    );
}

#[tokio::test(start_paused = true)]
async fn an_old_action_names_a_single_queue() {
    let mut event = announcement().await;
    event["what"]["plan"]["action"] =
        json!({ "runbook": "queue-move", "vhost": "/", "queue": "a", "to": "b", "limit": 0 });
    assert_eq!(
        plan_of(&event).action.source_queues(),
        [QueueName::new("a")]
    );
}

//! Host locks, and commands that run in units and outlive the process that sent them.

use rmqtop_connections::Output;
use rmqtop_executor::HostLockError;
use rmqtop_model::RunId;
use rmqtop_runbooks::{Action, RunEventKind, RunOutcome};
use rmqtop_testkit::cluster::{Cluster, Life, node};
use rmqtop_testkit::doubles::{Act, Ran, World, act, holder, restart, resume, unheld};
use rstest::rstest;
use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;
use tokio::time::Instant;

fn words(run: &str) -> String {
    serde_json::to_string(&holder(&RunId(run.to_owned()))).unwrap()
}

/// A refused operator sees the text that the holder left, in a form that is safe to show.
#[rstest]
#[case("y", "ops@desk runs restart-app rabbit@rabbit-node3 since ")]
#[case("", "another run holds it")]
#[tokio::test(start_paused = true)]
async fn the_second_operator_sees_who_holds_the_lock(#[case] run: &str, #[case] expected: &str) {
    let held = if run.is_empty() {
        "{\u{1b}[2J".to_owned()
    } else {
        words(run)
    };
    let mut world = World::healthy([]);
    world.holders = [Some(held)].into();
    let refused = unheld(world).await;
    assert!(matches!(refused, HostLockError::Held { .. }));
    let text = refused.to_string();
    assert!(text.starts_with("lock rabbit-node3: "), "{text}");
    assert!(text.contains(expected), "{text}");
    assert!(!text.contains('\u{1b}'), "{text}");
}

/// The connection was lost, and the lock with it: before the next command the lock is taken again,
/// as soon as the host no longer considers us its holder.
#[tokio::test(start_paused = true)]
async fn a_lost_lock_is_taken_again_before_the_next_command() {
    let mut world = World::healthy([Act::works(), Act::works()]);
    world.lose_locks_after = Some(1);
    world.holders = [None, Some(words("x")), Some(words("x"))].into();
    let ran = restart(world).await;
    assert_eq!(ran.outcome, RunOutcome::Done);
    assert_eq!(ran.sent.len(), 2);
}

/// Someone else took it meanwhile: nothing more is sent.
#[tokio::test(start_paused = true)]
async fn a_lock_that_someone_else_took_stops_the_run() {
    let mut world = World::healthy([Act::works()]);
    world.lose_locks_after = Some(1);
    world.holders = [None, Some(words("y"))].into();
    let ran = restart(world).await;
    assert_eq!(ran.sent.len(), 1);
    let RunOutcome::Failed { reason } = &ran.outcome else {
        panic!("{:?}", ran.outcome);
    };
    assert!(
        reason.contains("start-app: nothing was sent: failed to lock rabbit-node3: ops@desk runs"),
        "{reason}"
    );
}

/// The host may keep our own lock for a while after a lost connection, but not for ever.
#[tokio::test(start_paused = true)]
async fn a_host_that_never_releases_its_lock_stops_the_run() {
    let mut world = World::healthy([Act::works()]);
    world.lose_locks_after = Some(1);
    world.holders = std::iter::once(None)
        .chain((0..200).map(|_| Some(words("x"))))
        .collect();
    let ran = restart(world).await;
    assert_eq!(ran.sent.len(), 1);
    assert!(matches!(ran.outcome, RunOutcome::Failed { .. }));
}

/// Two nodes on one machine share its lock: it is taken once and covers both.
#[tokio::test(start_paused = true)]
async fn two_hosts_of_one_machine_share_its_lock() {
    let mut own: serde_json::Value = serde_json::from_str(&words("x")).unwrap();
    own["host"] = "rabbit-node1".into();
    let mut world = World::healthy([Act::works(), Act::works()]);
    world.holders = [Some(own.to_string())].into();
    let ran = restart(world).await;
    assert_eq!(ran.outcome, RunOutcome::Done);
    assert_eq!(ran.sent.len(), 2);
}

/// Leaves the journal as if the process had been killed right after the line of its first command.
fn killed_while_sending(ran: &Ran) {
    let path = ran.state.runs().join(format!("{}.jsonl", ran.id));
    let text = fs::read_to_string(&path).unwrap();
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let sent = lines.iter().position(|line| line.contains("\"sending\""));
    fs::write(&path, lines[..=sent.unwrap()].concat()).unwrap();
}

/// The process was killed while its command ran in a unit: the result is fetched and reported, but
/// the cluster still decides.
#[rstest]
#[case::worked(0, Life::AppStopped, &["start_app"])]
#[case::failed(69, Life::Running, &["stop_app", "start_app"])]
#[tokio::test(start_paused = true)]
async fn the_result_of_a_unit_is_fetched(
    #[case] code: i32,
    #[case] life: Life,
    #[case] expected: &[&str],
) {
    let ran = restart(World::healthy([Act::works(), Act::works()])).await;
    killed_while_sending(&ran);
    let cluster = Cluster::untold().with_life(2, life);
    let mut world = World::new(cluster, vec![Act::works(); expected.len()]);
    let output = Output {
        code: Some(code),
        stdout: "what it printed\n".to_owned(),
        stderr: String::new(),
    };
    world.left = BTreeMap::from([(format!("rmqtop-{}-1-1", ran.id), output)]);
    let resumed = resume(world, &ran.state, &ran.id).await;
    assert_eq!(resumed.outcome, RunOutcome::Done);
    let verbs: Vec<&str> = resumed
        .world
        .sent
        .iter()
        .map(|line| line.rsplit(' ').next().unwrap())
        .collect();
    assert_eq!(verbs, expected);
    let told = |is: &dyn Fn(&RunEventKind) -> bool| resumed.events.iter().any(|e| is(&e.what));
    assert!(told(
        &|what| matches!(what, RunEventKind::Output { step: 0, line } if line.as_str() == "what it printed")
    ));
    let end = format!("exit {code} ");
    assert!(told(
        &|what| matches!(what, RunEventKind::CommandEnded { step: 0, words } if words.starts_with(&end))
    ));
    assert!(resumed.world.left.is_empty());
}

/// The process was killed before its command reached the host. The command may still arrive for a
/// moment, so the run waits a little, but not for the step's full timeout.
#[tokio::test(start_paused = true)]
async fn a_command_that_never_arrived_is_resent_after_a_short_wait() {
    let ran = restart(World::healthy([Act::works(), Act::works()])).await;
    killed_while_sending(&ran);
    let begun = Instant::now();
    let world = World::healthy([Act::works(), Act::works()]);
    let resumed = resume(world, &ran.state, &ran.id).await;
    assert_eq!(resumed.outcome, RunOutcome::Done);
    assert_eq!(resumed.world.sent.len(), 2, "{:?}", resumed.world.sent);
    let took = begun.elapsed();
    assert!(took < Duration::from_secs(30), "{took:?}");
}

/// systemd continues a job whose caller died, but no unit of ours shows it. The run waits for up to
/// the step's full timeout and resends nothing.
#[tokio::test(start_paused = true)]
async fn a_service_that_is_still_starting_is_awaited() {
    let down = Cluster::untold().with_life(2, Life::Down);
    let start = Action::StartNode { node: node(2) };
    let ran = act(World::new(down, [Act::works()]), &start).await;
    killed_while_sending(&ran);
    let mut world = World::new(Cluster::untold().with_life(2, Life::Starting), []);
    world
        .meanwhile
        .insert(40, |cluster| cluster.lives[2] = Life::Running);
    let resumed = resume(world, &ran.state, &ran.id).await;
    assert_eq!(resumed.outcome, RunOutcome::Done);
    assert!(resumed.world.sent.is_empty(), "{:?}", resumed.world.sent);
}

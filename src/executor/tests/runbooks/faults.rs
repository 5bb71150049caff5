//! A fault at every step: a command fails, times out, or is lost before or after it takes effect;
//! the cluster changes; the journal fails. The reported events must match the journal.

use rmqtop_executor::journal;
use rmqtop_model::Aim;
use rmqtop_model::{RunId, SourceKind};
use rmqtop_runbooks::documents::run_report;
use rmqtop_runbooks::{RunEventKind, RunOutcome, RunRecord, StepState};
use rmqtop_testkit::cluster::{Cluster, Life};
use rmqtop_testkit::doubles::{
    Act, Ran, Reply, World, clock, confirmed, execute, plan, restart, restart_with, resume,
};
use rstest::rstest;
use std::time::Duration;

const NOW: Option<Duration> = Some(Duration::ZERO);
const SOON: Option<Duration> = Some(Duration::from_secs(4));
const LATE: Option<Duration> = Some(Duration::from_secs(100));

/// A world in which the command of `step` behaves like `act` and the other command works.
fn world(step: &str, act: Act) -> World {
    match step {
        "stop-app" => World::healthy([act, Act::works()]),
        _ => World::healthy([Act::works(), act]),
    }
}

fn assert_written(ran: &Ran) {
    assert_eq!(ran.journal(), ran.events, "the journal tells another story");
    assert!(ran.record().is_finished());
}

#[tokio::test(start_paused = true)]
async fn all_goes_well() {
    let ran = restart(World::healthy([
        Act::new(SOON, Reply::Exit(0)),
        Act::new(SOON, Reply::Exit(0)),
    ]))
    .await;
    assert_eq!(ran.outcome, RunOutcome::Done);
    assert_written(&ran);
    insta::assert_snapshot!("all_goes_well", ran.story());
    // The id, the date and the measured times differ from run to run.
    let mut record = ran.record();
    record.run = RunId("20261122-140231-7f3a".to_owned());
    record.started = "2026-11-22T14:02:31Z".parse().unwrap();
    insta::assert_snapshot!("report_text", run_report::text(&record, &Aim::default()));
    insta::assert_snapshot!(
        "report_markdown",
        run_report::markdown(&record, &Aim::default())
    );
    let waiting = ran.events.iter().filter_map(|event| match &event.what {
        RunEventKind::Waiting { step, words } => Some(format!("{step}: {words}")),
        _ => None,
    });
    insta::assert_snapshot!(
        "all_goes_well_waiting",
        waiting.collect::<Vec<_>>().join("\n")
    );
}

#[tokio::test(start_paused = true)]
async fn a_run_that_goes_on_without_a_confirmation_is_done_in_part() {
    let world = world("start-app", Act::new(None, Reply::Exit(0)));
    let mut plan = plan(&world.cluster);
    for step in &mut plan.steps {
        step.goes_on = true;
    }
    let ran = execute(world, &plan, confirmed(&plan), |_| false, |_, _| {}).await;
    let RunOutcome::Partial(shortfall) = &ran.outcome else {
        panic!("{:?}", ran.outcome);
    };
    let shortfall = shortfall.to_string();
    assert!(
        shortfall.contains("start-app is not confirmed"),
        "{shortfall}"
    );
    assert_written(&ran);
}

/// The step ends with `mark`; if that is not a success, no later step is run.
#[rstest]
#[case::fails('X', Act::new(None, Reply::Exit(69)))]
#[case::fails_but_works('+', Act::new(NOW, Reply::Exit(70)))]
#[case::succeeds_without_effect('X', Act::new(None, Reply::Exit(0)))]
#[case::gave_up_but_works_later('+', Act::new(LATE, Reply::Exit(75)))]
#[case::not_sent('X', Act::new(None, Reply::NotSent))]
#[case::lost_before('?', Act::new(None, Reply::Lost))]
#[case::lost_after('+', Act::new(SOON, Reply::Lost))]
#[case::times_out('?', Act::new(None, Reply::TimedOut))]
#[case::times_out_but_works('+', Act::new(LATE, Reply::TimedOut))]
#[tokio::test(start_paused = true)]
async fn a_faulty_command_ends_its_step_with_the_right_outcome(
    #[case] mark: char,
    #[case] act: Act,
    #[values("stop-app", "start-app")] step: &str,
) {
    let ran = restart(world(step, act)).await;
    assert_written(&ran);
    let expected = match (mark, step) {
        ('+', _) => "+++".to_owned(),
        (_, "stop-app") => format!("{mark}--"),
        (_, _) => format!("+{mark}-"),
    };
    assert_eq!(ran.marks(), expected, "{}", ran.story());
    assert_eq!(
        ran.sent.len(),
        if mark == '+' || step == "start-app" {
            2
        } else {
            1
        }
    );
}

/// A command may still take effect if it gave up, was killed, or was not seen to finish. That is
/// not a failure, and a resumed run waits for the effect before it sends anything else.
#[rstest]
#[case(Reply::Exit(75), true)]
#[case(Reply::Killed, true)]
#[case(Reply::Lost, true)]
#[case(Reply::TimedOut, true)]
#[case(Reply::Exit(0), false)]
#[case(Reply::Exit(69), false)]
#[tokio::test(start_paused = true)]
async fn a_command_that_may_still_work_has_not_failed(#[case] reply: Reply, #[case] may: bool) {
    let ran = restart(World::healthy([Act::new(None, reply)])).await;
    let is_unknown = matches!(ran.outcome, RunOutcome::Unknown { .. });
    assert_eq!(is_unknown, may, "{}", ran.story());
    if !may {
        return;
    }
    let mut later = World::healthy([Act::works()]);
    later
        .meanwhile
        .insert(3, |cluster| cluster.lives[2] = Life::AppStopped);
    let resumed = resume(later, &ran.state, &ran.id).await;
    assert_eq!(resumed.outcome, RunOutcome::Done);
    assert_eq!(resumed.world.sent.len(), 1, "{:?}", resumed.world.sent);
    assert!(resumed.world.sent[0].ends_with("start_app"));
}

/// After the command nothing can be observed any more: that is neither a failure nor a success.
#[rstest]
#[case("?--", 1)]
#[case("+?-", 2)]
#[tokio::test(start_paused = true)]
async fn an_effect_that_cannot_be_observed_is_unknown(
    #[case] marks: &str,
    #[case] commands: usize,
) {
    let mut world = World::healthy([Act::works(), Act::works()]);
    world.blind_after = Some(commands);
    let ran = restart(world).await;
    assert!(matches!(ran.outcome, RunOutcome::Unknown { .. }));
    assert_written(&ran);
    assert_eq!(ran.marks(), marks, "{}", ran.story());
}

#[tokio::test(start_paused = true)]
async fn an_answer_of_an_unexpected_shape_ends_the_wait() {
    let mut world = World::healthy([Act::works()]);
    (world.blind_after, world.is_malformed) = (Some(1), true);
    let begun = tokio::time::Instant::now();
    let ran = restart(world).await;
    assert_eq!(ran.marks(), "?--");
    assert!(
        ran.story().contains("expected a sequence"),
        "{}",
        ran.story()
    );
    assert!(begun.elapsed() < Duration::from_secs(15));
}

/// An inconclusive check before a command is not final: it is retried for a while.
#[rstest]
#[case::for_a_moment(Some(4), 2)]
#[case::for_good(None, 0)]
#[tokio::test(start_paused = true)]
async fn a_source_that_fails_before_a_command_is_asked_again(
    #[case] until: Option<usize>,
    #[case] sent: usize,
) {
    let mut world = World::healthy([Act::works(), Act::works()]);
    world.meanwhile.insert(1, |cluster| {
        cluster.mute = vec![(SourceKind::QuorumCritical, 2)];
    });
    if let Some(look) = until {
        world.meanwhile.insert(look, |cluster| cluster.mute.clear());
    }
    let ran = restart(world).await;
    assert_eq!(ran.sent.len(), sent, "{}", ran.story());
    assert_eq!(ran.outcome == RunOutcome::Done, until.is_some());
    assert_written(&ran);
    let blind = "did not report whether a quorum depends on it";
    let waits = ran.events.iter().filter(
        |event| matches!(&event.what, RunEventKind::Waiting { words, .. } if words.contains(blind)),
    );
    assert_eq!(waits.count(), 1, "told once");
    let story = ran.story();
    let is_over = story.contains("it is no longer known");
    assert_eq!(is_over, until.is_none(), "{story}");
}

/// Between the plan and the first command.
#[rstest]
#[case::member_lost("rabbit@rabbit-node2", |cluster: &mut Cluster| cluster.lives[1] = Life::Down)]
#[case::target_stopped("rabbit@rabbit-node3", |cluster: &mut Cluster| cluster.lives[2] = Life::AppStopped)]
#[case::vip_moved("VIP 192.168.0.200", |cluster: &mut Cluster| cluster.holder = Some(1))]
#[case::upgraded("3.10.25", |cluster: &mut Cluster| cluster.version = "3.10.25".to_owned())]
#[tokio::test(start_paused = true)]
async fn a_run_is_refused_if_the_cluster_changed_since_planning(
    #[case] subject: &str,
    #[case] moves: fn(&mut Cluster),
) {
    let mut world = World::healthy([]);
    world.meanwhile.insert(1, moves);
    let ran = restart(world).await;
    let RunOutcome::Refused { reason } = &ran.outcome else {
        panic!("{}", ran.story());
    };
    assert!(reason.contains(subject), "{reason}");
    assert_eq!((ran.sent.len(), ran.marks().as_str()), (0, "---"));
    assert_written(&ran);
}

/// A queue was declared after planning, so the member now answers differently.
#[tokio::test(start_paused = true)]
async fn quorum_is_checked_again_right_before_the_stop() {
    use rmqtop_model::QueueType;
    let mut world = World::healthy([]);
    world.meanwhile.insert(1, |cluster| {
        *cluster = cluster
            .clone()
            .with_queue("pair", QueueType::Quorum, &[1, 2]);
    });
    let ran = restart(world).await;
    assert_eq!((ran.sent.len(), ran.marks().as_str()), (0, "---"));
    assert!(ran.story().contains("pair in vhost /"), "{}", ran.story());
}

/// Another member is lost while the target's app is stopped: the app must still be started.
#[tokio::test(start_paused = true)]
async fn a_member_lost_after_the_stop_does_not_keep_the_app_stopped() {
    let mut world = World::healthy([Act::works(), Act::works()]);
    world
        .meanwhile
        .insert(3, |cluster| cluster.lives[1] = Life::HostDead);
    let ran = restart(world).await;
    // Only the load balancer on the lost host cannot be asked any more.
    assert_eq!((ran.sent.len(), ran.marks().as_str()), (2, "++?"));
}

/// Someone else starts the app first.
#[tokio::test(start_paused = true)]
async fn a_step_that_is_already_done_is_skipped() {
    let mut world = World::healthy([Act::works()]);
    world
        .meanwhile
        .insert(3, |cluster| cluster.lives[2] = Life::Running);
    let ran = restart(world).await;
    assert_eq!((ran.sent.len(), ran.marks().as_str()), (1, "+=+"));
}

#[tokio::test(start_paused = true)]
async fn a_stopped_app_is_started_and_not_stopped_again() {
    let cluster = Cluster::untold().with_life(2, Life::AppStopped);
    let ran = restart(World::new(cluster, [Act::works()])).await;
    assert_eq!(ran.outcome, RunOutcome::Done);
    assert_eq!((ran.sent.len(), ran.marks().as_str()), (1, "=++"));
}

#[tokio::test(start_paused = true)]
async fn a_server_that_stays_out_of_service_fails_the_run() {
    let mut world = World::healthy([Act::works(), Act::works()]);
    // HAProxy keeps the server out of use while the app starts.
    world.meanwhile.insert(2, |cluster| cluster.maint = vec![2]);
    let ran = restart(world).await;
    assert_eq!((ran.sent.len(), ran.marks().as_str()), (2, "++X"));
}

/// No audit line, no action. Tests each event whose loss must stop the run.
#[rstest]
#[case::announcing("---", |what: &RunEventKind| matches!(what, RunEventKind::Announced { .. }), 0)]
#[case::sending_stop("---", |what: &RunEventKind| matches!(what, RunEventKind::Sending { step: 0, .. }), 0)]
#[case::stop_ended("+--", |what: &RunEventKind| matches!(what, RunEventKind::StepEnded { step: 0, .. }), 1)]
#[case::sending_start("+--", |what: &RunEventKind| matches!(what, RunEventKind::Sending { step: 1, .. }), 1)]
#[case::start_ended("+++", |what: &RunEventKind| matches!(what, RunEventKind::StepEnded { step: 1, .. }), 2)]
#[tokio::test(start_paused = true)]
async fn a_journal_failure_stops_the_run(
    #[case] marks: &str,
    #[case] fails_at: fn(&RunEventKind) -> bool,
    #[case] sent: usize,
) {
    let world = World::healthy([Act::works(), Act::works()]);
    let ran = restart_with(world, fails_at, |_, _| {}).await;
    assert_eq!(ran.sent.len(), sent, "{}", ran.story());
    assert_ne!(ran.outcome, RunOutcome::Done);
    assert_eq!(ran.marks(), marks, "{}", ran.story());
}

#[tokio::test(start_paused = true)]
async fn a_permit_for_another_plan_is_refused() {
    let world = World::healthy([]);
    let mut other = plan(&world.cluster);
    let permit = confirmed(&other);
    other.steps.remove(0);
    let ran = execute(world, &other, permit, |_| false, |_, _| {}).await;
    assert!(ran.sent.is_empty());
    assert_eq!(
        ran.outcome,
        RunOutcome::Refused {
            reason: "the permit is for another plan".to_owned()
        }
    );
}

/// A reader of the journal sees the run as it was when its process was killed.
#[tokio::test(start_paused = true)]
async fn every_prefix_of_a_journal_is_a_valid_record() {
    let ran = restart(World::healthy([Act::works(), Act::works()])).await;
    let events = ran.journal();
    for count in 1..events.len() {
        let record = RunRecord::fold(&events[..count]).unwrap();
        assert!(!record.is_finished());
        let last = &events[count - 1].what;
        if matches!(last, RunEventKind::Sending { .. }) {
            assert_eq!(record.current().unwrap().state, StepState::Sent);
        }
    }
    let listed = journal::list(&ran.state).unwrap();
    assert_eq!(listed.len(), 1);
    assert_eq!(listed[0].1.as_ref().unwrap(), &ran.record());
}

/// The elapsed times never decrease, and the output of a command is kept in a form that is safe to
/// show.
#[tokio::test(start_paused = true)]
async fn events_are_in_time_order_and_output_is_escaped() {
    let begun = clock();
    let ran = restart(World::healthy([Act::works(), Act::works()])).await;
    let elapsed: Vec<Duration> = ran.events.iter().map(|event| event.elapsed).collect();
    assert!(elapsed.is_sorted());
    assert!(ran.record().started >= begun.wall);
    let all = ran.record();
    assert!(all.elapsed < Duration::from_secs(10), "{:?}", all.elapsed);
    assert_eq!(
        all.steps[0].output[0].as_str(),
        "a word\\x1b[2J of rabbitmqctl"
    );
}

//! A run below the live cluster, and the line that ends it.

use rmqtop_console::{Effect, Msg, Role};
use rmqtop_model::Subject;
use rmqtop_runbooks::{Action, RunEvent, RunEventKind, RunOutcome, StepOutcome, Writer};
use rmqtop_testkit::cluster::node;
use rmqtop_testkit::plans::{kept, run_events};
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::{Stage, cell, shows};
use rstest::rstest;

/// The Queues pane, with this run opened while it was under way.
fn watching(events: &[RunEvent]) -> Stage {
    let mut stage = Stage::on(&Scene::healthy("3.10.8"));
    stage.reads(vec![kept(&events[..1], Writer::Elsewhere)]);
    stage.press("3 shift-r");
    stage.reads(vec![kept(events, Writer::Elsewhere)]);
    stage
}

#[rstest]
fn the_members_stay_live_above_a_run(#[values((60, 20), (80, 24), (200, 50))] size: (u16, u16)) {
    let mut stage = watching(&run_events(6));
    stage.shows(Scene::healthy("3.10.8").app_stopped(2));
    let text = stage.text(size.0, size.1);
    let (above, below) = text.split_once("Running").unwrap();
    shows(
        above,
        &[
            &["ready", "unacked", "out", "in"],
            &["node1", "running"],
            &["node3", "app stopped"],
        ],
    );
    shows(below, &[&["stop the RabbitMQ application"]]);
    let colour = cell(&stage.redraw(), "app stopped").fg;
    assert_eq!(Some(colour), stage.theme.style(Role::Expected).fg);
    assert_eq!(stage.app.selected(stage.now), Some(Subject::Node(node(2))));
    stage.press("esc");
    assert_eq!(stage.app.pane().name(), "queues");
}

#[test]
fn a_long_step_keeps_its_object_and_its_state_on_80_columns() {
    let title = "tell HAProxy on rabbit-node1 to send no new clients to rabbit@rabbit-node3";
    let mut events = run_events(6);
    if let RunEventKind::Announced { plan, .. } = &mut events[0].what {
        title.clone_into(&mut plan.steps[0].title);
    }
    shows(
        &watching(&events).text(80, 24),
        &[&[title], &["waiting for the cluster"]],
    );
}

#[test]
fn the_end_names_a_change_only_if_it_was_made() {
    let change = "restarted the app of rabbit@rabbit-node3";
    shows(
        &watching(&run_events(12)).text(80, 24),
        &[&["done after", change]],
    );

    let mut failed = run_events(12);
    let outcome = RunOutcome::Failed {
        reason: "it did not start".to_owned(),
    };
    failed[11].what = RunEventKind::Ended { outcome };
    assert!(!watching(&failed).text(80, 24).contains(change));

    let mut needless = run_events(12);
    needless.retain(|event| !matches!(event.what, RunEventKind::Sending { .. }));
    for event in &mut needless {
        if let RunEventKind::StepEnded { outcome, .. } = &mut event.what {
            *outcome = StepOutcome::AlreadySo { proof: Vec::new() };
        }
    }
    shows(
        &watching(&needless).text(80, 24),
        &[&["done after", "nothing had to be changed"]],
    );
}

#[test]
fn the_members_are_polled_once_after_each_step() {
    let mut stage = watching(&run_events(1));
    let effects = run_events(11)
        .into_iter()
        .flat_map(|event| stage.ran(event));
    assert_eq!(
        effects
            .filter(|effect| *effect == Effect::PollMembers)
            .count(),
        3
    );
}

#[test]
fn a_key_after_the_run_acts_on_the_member_that_is_shown() {
    let effects = watching(&run_events(12)).press("s");
    let stop = Action::StopApp { node: node(2) };
    assert!(
        effects
            .iter()
            .any(|effect| matches!(effect, Effect::Plan { action, .. } if *action == stop)),
        "{effects:?}"
    );
}

#[test]
fn everything_is_polled_again_once_the_statistics_have_settled() {
    let mut stage = watching(&run_events(1));
    for event in run_events(12) {
        stage.ran(event);
    }
    let mut polls_after = |seconds| {
        stage.now = stage.now.later(std::time::Duration::from_secs(seconds));
        stage.update(Msg::Ticked).contains(&Effect::PollNow)
    };
    assert_eq!([5, 7, 20].map(&mut polls_after), [false, true, false]);
}

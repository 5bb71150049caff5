//! A console that nobody uses draws rarely, unless something is wrong or new.

use rmqtop_console::{Effect, Msg};
use rmqtop_model::{Observation, Pace, Page, Payload, SourceId, SourceKind};
use rmqtop_testkit::cluster::host;
use rmqtop_testkit::scene::{Scene, balancer};
use rmqtop_testkit::stage::{Stage, text};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

fn answer(stage: &Stage, payload: Payload) -> Observation {
    Observation {
        source: SourceId::new(SourceKind::from(&payload), host(0)),
        at: stage.now,
        took: Duration::ZERO,
        outcome: Ok(payload),
    }
}

fn resting() -> Stage {
    let cluster = Scene::healthy("4.3.6");
    let mut stage = Stage::on(&cluster);
    assert!(
        !stage.app.redraws_only_on_polls(),
        "the first answers are news"
    );
    let effects = stage.passes(SECOND * 5).update(Msg::Ticked);
    assert_eq!(effects, [Effect::SetPace(Pace::Resting)]);
    stage
}

#[test]
fn at_rest_a_frame_lasts_until_the_next_poll_and_says_so() {
    let mut stage = resting();
    let same = answer(&stage, Payload::Haproxy(balancer(&[])));
    stage.update(Msg::Gathered(vec![same]));
    let lasts = stage.app.wake_after(stage.now);
    assert!(lasts > SECOND * 5 && lasts < SECOND * 6, "{lasts:?}");
    assert!(text(&stage.redraw()).contains("14:02:36 <6s"));
    stage.press("j");
    assert!(stage.app.wake_after(stage.now) <= SECOND);
    assert!(stage.text(80, 24).contains("14:02:36  0s"));
}

#[test]
fn a_key_ends_the_rest() {
    let mut stage = resting();
    assert_eq!(stage.press("j"), [Effect::SetPace(Pace::Running)]);
}

#[test]
fn news_in_a_routine_answer_ends_the_rest() {
    let mut stage = resting();
    let same = answer(&stage, Payload::Haproxy(balancer(&[])));
    assert_eq!(stage.update(Msg::Gathered(vec![same])), []);
    let down = answer(&stage, Payload::Haproxy(balancer(&[2])));
    let effects = stage.update(Msg::Gathered(vec![down]));
    assert_eq!(effects, [Effect::SetPace(Pace::Running)]);
}

#[test]
fn a_fault_keeps_only_its_own_sources_awake() {
    let mut cluster = Scene::healthy("4.3.6");
    cluster.app_stopped(2);
    let mut stage = Stage::on(&cluster);
    let effects = stage.passes(SECOND * 5).update(Msg::Ticked);
    let [Effect::SetPace(Pace::Resting), Effect::LookAt(kinds)] = effects.as_slice() else {
        panic!("{effects:?}")
    };
    assert!(kinds.contains(&SourceKind::Management), "{kinds:?}");
    assert!(!kinds.contains(&SourceKind::Flow), "{kinds:?}");
    assert!(!stage.app.redraws_only_on_polls(), "the screen stays live");
}

#[test]
fn clients_that_no_load_balancer_counts_are_listed_once() {
    let mut stage = resting();
    let mut unused = balancer(&[]);
    for backend in &mut unused.backends {
        backend.sessions = Some(0);
    }
    let mut both = vec![answer(&stage, Payload::Haproxy(unused)); 2];
    both[1].source.host = host(1);
    let effects = stage.update(Msg::Gathered(both));
    assert_eq!(effects, [Effect::LookAt(vec![SourceKind::Connections])]);
    let listed = answer(&stage, Payload::Connections(Page::default()));
    let effects = stage.update(Msg::Gathered(vec![listed]));
    assert!(effects.contains(&Effect::LookAt(Vec::new())), "{effects:?}");
}

#[test]
fn queues_are_polled_eagerly_for_a_minute_after_a_key() {
    let mut stage = resting();
    assert_eq!(stage.press("3"), [Effect::SetPace(Pace::Eager)]);
    let paces = |effects: Vec<Effect>| -> Vec<Effect> {
        effects
            .into_iter()
            .filter(|effect| matches!(effect, Effect::SetPace(_)))
            .collect()
    };
    assert_eq!(paces(stage.passes(SECOND * 59).update(Msg::Ticked)), []);
    let later = paces(stage.passes(SECOND * 10).update(Msg::Ticked));
    assert_eq!(later, [Effect::SetPace(Pace::Resting)]);
}

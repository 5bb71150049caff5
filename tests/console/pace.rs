//! A console that nobody uses draws rarely, unless something is wrong or new.

use super::cluster::host;
use super::scene::{Scene, Vip, addresses, balancer};
use super::stage::Stage;
use rmqtop::app::effect::Effect;
use rmqtop::app::msg::Msg;
use rmqtop::app::pace::Tick;
use rmqtop::model::broker::MessageTotals;
use rmqtop::model::observation::{Observation, Payload, SourceId, SourceKind};
use rmqtop::model::source::Pace;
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
    assert!(!stage.app.rests(stage.now), "the first answers are news");
    let effects = stage.passes(SECOND * 5).update(Msg::Ticked);
    assert_eq!(effects, [Effect::SetPace(Pace::Resting)]);
    stage
}

#[test]
fn at_rest_only_new_figures_or_an_old_frame_are_drawn() {
    let stage = resting();
    let tick = |payloads: &[Payload], seconds: u32| {
        let waiting = payloads.iter().map(|it| answer(&stage, it.clone()));
        let now = stage.now.later(SECOND * seconds);
        stage.app.tick(&waiting.collect::<Vec<_>>(), stage.now, now)
    };
    let address = Payload::Vip(addresses(0, Vip::Held));
    let servers = Payload::Haproxy(balancer(&[]));
    assert_eq!(tick(&[], 1), Tick::Clock);
    assert_eq!(tick(std::slice::from_ref(&address), 5), Tick::Clock);
    assert_eq!(tick(&[address, servers], 1), Tick::Judge);
    let totals = Payload::Totals(MessageTotals::default());
    assert_eq!(tick(&[totals], 1), Tick::Frame);
    assert_eq!(tick(&[], 6), Tick::Frame);
}

#[test]
fn a_key_ends_the_rest() {
    let mut stage = resting();
    assert_eq!(stage.press("j"), [Effect::SetPace(Pace::Running)]);
    let now = stage.now.later(SECOND);
    assert_eq!(stage.app.tick(&[], stage.now, now), Tick::Frame);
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
fn there_is_no_rest_during_a_fault() {
    let mut cluster = Scene::healthy("4.3.6");
    cluster.app_stopped(2);
    let mut stage = Stage::on(&cluster);
    stage.passes(SECOND * 5).update(Msg::Ticked);
    assert!(!stage.app.rests(stage.now));
}

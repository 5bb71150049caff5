//! Action keys: what each plans on its row, what the bar offers, and the keys that lead on from findings and refusals.

use rmqtop_console::keys::keymap::rebound;
use rmqtop_console::panes::panes;
use rmqtop_console::{App, Effect, KeyRules, Modal};
use rmqtop_model::{Aim, NodeName};
use rmqtop_runbooks::{Advice, Refusal, Runbook, Suggestion, advice};
use rmqtop_testkit::plans::{answered, asked, plan, refusal};
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::Stage;
use rstest::rstest;
use std::time::Duration;

fn healthy() -> Stage {
    Stage::on(&Scene::healthy("3.10.8"))
}

fn planned(effects: &[Effect]) -> Option<String> {
    effects.iter().find_map(|effect| {
        let Effect::Plan { action, .. } = effect else {
            return None;
        };
        Some(action.to_string())
    })
}

fn bar(stage: &mut Stage) -> String {
    stage.text(80, 24).lines().last().unwrap().trim().to_owned()
}

#[rstest]
#[case("2 shift-g s", "stop-app rabbit@rabbit-node3")]
#[case("2 shift-g b", "restart-node rabbit@rabbit-node3")]
#[case("2 shift-g o", "leave rabbit@rabbit-node3")]
#[case("2 shift-g f", "forget rabbit@rabbit-node3")]
#[case("2 shift-g t", "node-type rabbit@rabbit-node3 ram")]
#[case("2 shift-g x", "drain rabbit@rabbit-node3")]
#[case::marked("2 space shift-g s", "stop-app rabbit@rabbit-node1")]
#[case::details("2 space shift-g enter s", "stop-app rabbit@rabbit-node3")]
#[case::host("8 j s", "stop-app rabbit@rabbit-node2")]
#[case("6 j x", "lb-server mq-node2 drain")]
#[case("6 j s", "lb-server mq-node2 maint")]
#[case("6 j e 5 enter", "lb-server mq-node2 weight=5")]
#[case("7 v", "vip-move")]
#[case("7 t enter", "vip-drill")]
#[case::the_rows_action_first("6 a d r a i n enter enter", "lb-server mq-node1 drain")]
#[case::nothing_to_decide("2 a f o r g e t enter", "forget rabbit@rabbit-node1")]
fn a_key_opens_the_plan_for_its_row(#[case] keys: &str, #[case] action: &str) {
    assert_eq!(planned(&healthy().press(keys)).as_deref(), Some(action));
}

#[test]
fn a_key_and_the_bar_follow_the_state_of_the_node() {
    let mut stage = healthy();
    stage.press("2 shift-g");
    assert_eq!(
        bar(&mut stage),
        "s stop  b restart  o leave  f forget  t RAM  x drain  a more  ? help  q quit"
    );
    stage.shows(Scene::healthy("3.10.8").app_stopped(2));
    assert!(bar(&mut stage).starts_with("s start "));
    assert_eq!(
        planned(&stage.press("s esc")).unwrap(),
        "start-app rabbit@rabbit-node3"
    );
    stage.shows(Scene::healthy("3.10.8").service_stopped(2));
    assert_eq!(
        planned(&stage.press("s")).unwrap(),
        "start-node rabbit@rabbit-node3"
    );
}

#[rstest]
#[case("2 t", "RAM")]
#[case("2 i", "already a member")]
#[case("2 space j space s", "one node at a time")]
#[case("9 o", "select a node (2)")]
fn a_key_that_cannot_work_says_why_above_the_bar(#[case] keys: &str, #[case] why: &str) {
    let mut stage = Stage::on(&Scene::healthy("4.3.6"));
    assert_eq!(planned(&stage.press(keys)), None);
    let text = stage.text(80, 24);
    assert!(
        text.contains(why) && bar(&mut stage).ends_with("? help  q quit"),
        "{text}"
    );
}

#[test]
fn a_monitor_offers_no_action_and_says_so_once() {
    let mut stage = Stage::watching(&Scene::healthy("3.10.8"));
    assert!(
        stage
            .press("2 s b i o f t x u")
            .iter()
            .all(Effect::is_harmless)
    );
    assert!(bar(&mut stage).starts_with("↵ details"));
    stage.press("a");
    assert_eq!(
        stage.text(120, 35).matches("session is read-only").count(),
        1
    );
}

#[test]
fn the_menu_of_the_vip_has_the_drill() {
    let mut stage = healthy();
    stage.press("7 a");
    assert!(stage.text(80, 24).contains("vip-drill"));
}

#[test]
fn an_own_binding_wins_over_an_action_key() {
    let rules = [("pause", "s"), ("poll", "u"), ("node-forget", "v")];
    let rules: KeyRules = rules
        .map(|(name, key)| (name.to_owned(), vec![key.to_owned()]))
        .into();
    let mut stage = healthy();
    let mut setup = stage.app.setup.clone();
    setup.commands = Some(rebound(panes().commands(), &[], &rules).unwrap());
    stage.app = App::new(setup, stage.app.model.inventory.clone(), panes());
    stage.shows(&Scene::healthy("3.10.8"));
    assert_eq!(planned(&stage.press("7 v esc")).unwrap(), "vip-move");
    assert_eq!(
        planned(&stage.press("2 v esc")).unwrap(),
        "forget rabbit@rabbit-node1"
    );
    assert!(!bar(&mut stage).contains("stop"));
    stage.press("s");
    assert!(stage.app.frozen.is_some());
}

fn second() -> NodeName {
    NodeName::parse("rabbit@rabbit-node2").unwrap()
}

fn refused_with(advice: Advice) -> Stage {
    let mut stage = healthy();
    let ticket = asked(&stage.press("2 s")).ticket;
    let refused = Refusal {
        instead: Some(advice),
        ..refusal()
    };
    stage.update(answered(ticket, Err(refused)));
    stage
}

#[rstest]
#[case(advice!("move the VIP first: {}", Runbook::VipMove.command()), Some("vip-move"))]
#[case(
    Runbook::Service.command().words(["rabbit-node2", "haproxy", "start"]).into(),
    Some("service rabbit-node2 haproxy start")
)]
#[case(
    advice!(
        "it's hung: {}; then",
        Runbook::StopNode.on(&second()).flag("kill").run(&Aim::default())
    ),
    Some("stop-node rabbit@rabbit-node2 --kill")
)]
#[case(
    advice!("{}, without --kill", Runbook::StopNode.on(&second())),
    Some("stop-node rabbit@rabbit-node2")
)]
#[case(
    advice!("{} to make it blank", Runbook::Wipe.on(&second())),
    Some("wipe rabbit@rabbit-node2")
)]
#[case(
    Runbook::MirrorSync.command().word("a, b'c").assignment("vhost", "x y").into(),
    Some(r"mirror-sync 'a, b'\''c' --vhost='x y'")
)]
#[case::english("leave out --keep, or join the other way round, and bind one".into(), None)]
#[case::a_name(advice!("empty {}", "x; stop-cluster"), None)]
fn a_key_plans_what_a_refusal_advises(#[case] advice: Advice, #[case] action: Option<&str>) {
    let mut stage = refused_with(advice);
    assert_eq!(stage.text(120, 35).contains("! plans"), action.is_some());
    assert_eq!(planned(&stage.types("!")).as_deref(), action);
}

#[rstest]
#[case(Runbook::NodeType.command().placeholder("NODE").word("disc"))]
#[case(Runbook::RecoverLostNode.command().left_open("--fenced"))]
fn only_the_operator_fills_a_placeholder_or_attests(#[case] command: Suggestion) {
    let mut stage = refused_with(command.into());
    assert!(stage.types("!").iter().all(Effect::is_harmless));
    assert!(matches!(stage.app.modals.last(), Some(Modal::Form(_))));
}

#[test]
fn the_text_of_advice_is_shown_and_never_read() {
    let mut stage = healthy();
    let ticket = asked(&stage.press("2 s")).ticket;
    let mut refusal = refusal();
    refusal.instead = Some("move the VIP first: vip-move".into());
    let answer = Err(refusal);
    stage.update(answered(ticket, answer));
    assert!(matches!(stage.app.modals.last(), Some(Modal::Refused(..))));
    assert!(stage.text(120, 35).contains("move the VIP first: vip-move"));
    assert_eq!(planned(&stage.types("!")), None);
}

#[test]
fn a_refusal_has_alternatives_and_can_be_tried_again() {
    let mut stage = refused_with(advice!(
        "{}, or {}",
        Runbook::Rejoin.on(&second()),
        Runbook::Forget.on(&second())
    ));
    assert_eq!(
        planned(&stage.clone().press("r")).unwrap(),
        "stop-app rabbit@rabbit-node1"
    );
    stage.press("tab");
    assert_eq!(
        planned(&stage.types("!")).unwrap(),
        "forget rabbit@rabbit-node2"
    );
}

#[test]
fn one_key_plans_the_remedy_on_the_first_screen() {
    let mut stage = Stage::on(Scene::healthy("3.10.8").app_stopped(2));
    assert_eq!(
        planned(&stage.types("!")).unwrap(),
        "start-app rabbit@rabbit-node3"
    );
}

#[test]
fn the_prompt_shows_when_it_is_ready_and_takes_the_host_name() {
    let mut stage = healthy();
    let ticket = asked(&stage.press("2 shift-g b")).ticket;
    stage.update(answered(ticket, Ok(plan())));
    assert!(!stage.text(80, 24).contains("Type the node"));
    stage.types("rabbit-node3");
    assert!(stage.press("enter").is_empty());
    stage.passes(Duration::from_secs(1));
    assert!(stage.text(80, 24).contains("before the prompt was ready"));
    stage.types("rabbit-node2");
    assert!(stage.press("enter").is_empty());
    let effects = stage.press("backspace 3 enter");
    assert!(
        effects
            .iter()
            .any(|effect| matches!(effect, Effect::Execute { .. }))
    );
}

#[test]
fn the_form_for_a_disk_alarm_asks_for_a_disk_limit() {
    let mut stage = super::hostile_names::full_disk("orders");
    stage.press("!");
    let text = stage.text(120, 40);
    let words: Vec<&str> = text.split_whitespace().collect();
    assert!(words.join(" ").contains("limit disk="), "{text}");
}

//! The action menu (`a`): every runbook can be found by any of its names, has a form for its
//! arguments, and is planned from the values entered.

use rmqtop_console::{Effect, Modal, Msg};
use rmqtop_model::{ClusterName, FailureKind, NodeType, Payload, SourceKind};
use rmqtop_runbooks::{Action, Attestation, RestartManner, Runbook, Verdict};
use rmqtop_testkit::cluster::node;
use rmqtop_testkit::plans::{answered, asked, plan, refusal};
use rmqtop_testkit::scene::{Scene, view};
use rmqtop_testkit::stage::Stage;
use rstest::rstest;
use std::time::Duration;
use strum::IntoEnumIterator;

fn healthy() -> Scene {
    Scene::healthy("3.10.8")
}

fn third_is(becomes: impl Fn(&mut Scene)) -> Stage {
    let mut truth = healthy();
    becomes(&mut truth);
    let mut stage = Stage::on(&truth);
    stage.press("2 shift-g");
    stage
}

fn surveyed(effects: &[Effect]) -> Action {
    match effects {
        [Effect::Plan { action, .. }] => action.clone(),
        other => panic!("no plan was asked for: {other:?}"),
    }
}

/// The `rabbitmqctl` commands that an operator would otherwise type.
const NAMES: [&str; 7] = [
    "stop_app",
    "start_app",
    "reset",
    "join_cluster",
    "change_cluster_node_type",
    "forget_cluster_node",
    "set_cluster_name",
];

#[test]
fn every_runbook_is_on_screen_after_two_keys() {
    for name in NAMES {
        for open in ["a", ":"] {
            let mut stage = Stage::on(&healthy());
            stage.press("2 shift-g");
            stage.types(open);
            stage.types(&name[..1]);
            let text = stage.text(80, 24);
            assert!(text.contains(name), "{open} {name}:\n{text}");
        }
    }
}

#[test]
fn typing_a_full_name_and_enter_opens_the_runbook() {
    let mut stage = third_is(|_| ());
    stage.types("astop_app");
    let action = surveyed(&stage.press("enter"));
    assert_eq!(action, Action::StopApp { node: node(2) });
    let mut stage = third_is(|cluster| {
        cluster.app_stopped(2);
    });
    stage.types(":start_app");
    let action = surveyed(&stage.press("enter"));
    assert_eq!(action, Action::StartApp { node: node(2) });
}

#[test]
fn a_full_name_is_selected_before_names_that_begin_with_it() {
    let stage = third_is(|_| ());
    for name in Runbook::iter().map(|it| it.spec().name) {
        let mut stage = stage.clone();
        stage.types(&format!("a{name}"));
        let Some(Modal::Actions(menu)) = stage.app.modals.last() else {
            panic!("no menu");
        };
        assert_eq!(menu.selected().map(|offer| offer.spec.name), Some(name));
    }
}

#[test]
fn the_join_form_asks_for_the_member_and_the_node_type() {
    let alone = |cluster: &mut Scene| {
        cluster.model.brokers.clear();
    };
    let mut stage = third_is(alone);
    stage.types("ajoin_cluster");
    assert!(stage.press("enter").is_empty(), "a form, not yet a plan");
    let mut usual = stage.clone();
    let expected = Action::Join {
        node: node(2),
        to: None,
        kind: NodeType::Disc,
    };
    // The version is unknown, so RAM is refused but disc is not.
    assert_eq!(surveyed(&usual.press("enter")), expected);
    stage.press("right right");
    let text = stage.text(80, 24);
    assert!(text.contains("--to rabbit@rabbit-node2"), "{text}");
    stage.press("down right");
    let text = stage.text(80, 24);
    assert!(
        text.contains("not now: it is not known whether this cluster"),
        "{text}"
    );
    assert!(stage.press("enter").is_empty());
    stage.press("left");
    let expected = Action::Join {
        node: node(2),
        to: Some(node(1)),
        kind: NodeType::Disc,
    };
    assert_eq!(surveyed(&stage.press("enter")), expected);
}

#[test]
fn form_text_is_validated_while_typing_and_never_lost() {
    let mut stage = Stage::on(&healthy());
    stage.types("aset_cluster_name");
    stage.press("enter");
    stage.press("ctrl-u");
    stage.types("-x");
    let text = stage.text(80, 24);
    assert!(text.contains("the first not `-`"), "{text}");
    assert!(stage.press("enter").is_empty(), "a fault is not planned");
    stage.press("home delete end");
    stage.types(" west");
    stage.press("esc");
    assert!(matches!(stage.app.modals.last(), Some(Modal::Actions(_))));
    stage.press("enter");
    let text = stage.text(80, 24);
    assert!(text.contains("x west"), "{text}");
    assert!(
        text.contains("rmqtop run rename-cluster 'x west'"),
        "{text}"
    );
    let effects = stage.press("enter");
    let ticket = asked(&effects).ticket;
    let name = ClusterName::parse("x west").unwrap();
    assert_eq!(surveyed(&effects), Action::RenameCluster { name });
    stage.update(answered(ticket, Err(refusal())));
    stage.press("esc");
    let text = stage.text(80, 24);
    assert!(text.contains("x west"), "after a refusal too:\n{text}");
    stage.press("esc esc esc");
    assert!(stage.app.modals.is_empty());
}

#[test]
fn empty_field_is_reported_only_on_submit() {
    let mut stage = Stage::on(&healthy());
    stage.types("arename");
    stage.press("enter ctrl-u");
    let before = stage.text(80, 24);
    assert!(!before.contains("cannot name"), "{before}");
    assert!(stage.press("enter").is_empty());
    let after = stage.text(80, 24);
    assert!(after.contains("cannot name a cluster"), "{after}");
}

#[test]
fn rolling_restart_lists_members_only_if_some_are_deselected() {
    let mut stage = Stage::on(&healthy());
    stage.types("arolling");
    stage.press("enter");
    let mut all = stage.clone();
    let expected = Action::RollingRestart {
        only: Vec::new(),
        manner: RestartManner::Service,
    };
    assert_eq!(surveyed(&all.press("enter")), expected);
    stage.press("down space");
    let only = vec![node(0), node(2)];
    assert_eq!(
        surveyed(&stage.press("enter")),
        Action::RollingRestart {
            only,
            manner: RestartManner::Service
        }
    );
}

#[test]
fn a_node_runbook_asks_for_the_node_if_none_is_selected() {
    let mut stage = Stage::on(&healthy());
    stage.press("1 g a");
    let text = stage.text(120, 40);
    assert!(text.contains("Actions on the cluster prod"), "{text}");
    stage.types("drain");
    stage.press("enter");
    let text = stage.text(80, 24);
    assert!(text.contains("‹ rabbit@rabbit-node1 ›"), "{text}");
    stage.press("right");
    assert_eq!(
        surveyed(&stage.press("enter")),
        Action::Drain { node: node(1) }
    );
}

#[test]
fn the_other_node_type_is_offered() {
    let mut stage = third_is(|_| ());
    stage.types("achange");
    stage.press("enter");
    let expected = Action::NodeType {
        node: node(2),
        kind: NodeType::Ram,
    };
    assert_eq!(surveyed(&stage.press("enter")), expected);
    let mut stage = Stage::on(&Scene::healthy("4.3.0"));
    stage.press("2 shift-g");
    stage.types("achange");
    assert!(stage.press("enter").is_empty());
    let text = stage.text(80, 24);
    assert!(
        text.contains("RAM nodes were removed in RabbitMQ 4.3"),
        "{text}"
    );
}

#[test]
fn a_running_cluster_is_not_offered_runbooks_for_a_stopped_one() {
    let mut stage = third_is(|cluster| {
        cluster.service_stopped(2);
    });
    for name in ["forget-offline", "recover-lost-node"] {
        stage.types("a");
        stage.types(name);
        assert!(stage.press("enter").is_empty());
        let text = stage.text(120, 40);
        assert!(text.contains("use forget instead"), "{text}");
        stage.press("esc esc");
    }
}

/// On Khepri the surviving members wait for a majority that will never return.
#[test]
fn recover_lost_node_is_offered_when_most_hosts_are_lost() {
    let mut scene = Scene::healthy("4.3.0");
    for lost in [1, 2] {
        scene.host_silent(lost);
    }
    let mut stage = Stage::on(&scene);
    stage.types("arecover-lost-node");
    assert!(stage.press("enter").is_empty());
    assert_eq!(surveyed(&stage.press("enter")), Action::RecoverLostNode);

    let mut stage = Stage::on(&scene);
    stage.types("arecover-lost-node");
    let effects = stage.press("enter right enter");
    assert!(
        matches!(effects[..], [Effect::Plan { attested, .. }] if attested == Attestation::FENCED),
        "{effects:?}"
    );
}

#[test]
fn starting_a_run_closes_the_menu_and_the_form() {
    let mut stage = third_is(|_| ());
    stage.types("achange_cluster");
    stage.press("enter");
    let ticket = asked(&stage.press("enter")).ticket;
    stage.update(answered(ticket, Ok(plan())));
    stage.passes(Duration::from_secs(1));
    stage.types("rabbit@rabbit-node3");
    let effects = stage.press("enter");
    assert!(matches!(effects.as_slice(), [Effect::Execute { .. }]));
    assert_eq!(stage.app.modals.len(), 1, "{:?}", stage.app.modals);
}

#[test]
fn action_menu_ignores_the_filter_key() {
    let mut stage = third_is(|_| ());
    stage.types("a/stop_/app");
    let Some(Modal::Actions(menu)) = stage.app.modals.last() else {
        panic!("no menu");
    };
    assert_eq!(menu.field.text(), "stop_app");
    let first = menu.selected().map(|offer| offer.spec.name);
    assert_eq!(first, Some("stop-app"));
}

#[test]
fn menu_preselects_the_runbook_that_fixes_the_fault() {
    let begins = |stage: &mut Stage| {
        stage.press("a");
        let Some(Modal::Actions(menu)) = stage.app.modals.last() else {
            panic!("no menu");
        };
        menu.selected().map(|offer| offer.spec.name)
    };
    let mut down = third_is(|cluster| {
        cluster.service_stopped(2);
    });
    assert_eq!(begins(&mut down), Some("start-node"));
    let mut cluster = healthy();
    cluster.app_stopped(2);
    let mut stage = Stage::on(&cluster);
    stage.app.findings[0].runbook = Some(Runbook::StartApp.into());
    stage.press("tab");
    assert_eq!(
        begins(&mut stage),
        Some("start-app"),
        "the finding's answer"
    );
}

/// The menu preselects the runbook for the selected row, or for all marked rows.
#[rstest]
#[case("6", "lb-server")]
#[case("3", "queue-look")]
#[case("3 space down space", "queue-replay")]
fn menu_preselects_the_runbook_for_the_selection(#[case] keys: &str, #[case] runbook: &str) {
    let mut stage = super::queues::pane();
    stage.press(keys);
    stage.types("a");
    let Some(Modal::Actions(menu)) = stage.app.modals.last() else {
        panic!("{}", stage.text(120, 40));
    };
    assert_eq!(menu.selected().unwrap().spec.name, runbook);
}

#[test]
fn the_messages_of_the_selected_queue_are_planned_without_typing() {
    let action = surveyed(&super::queues::pane().press("a enter enter"));
    assert_eq!(action.runbook(), "queue-look");
}

#[rstest]
fn no_form_lacks_an_answer_for_which_it_does_not_ask(
    #[values("1", "2", "3", "3 space down space", "5", "6", "7", "8")] keys: &str,
) {
    let mut forms = 0;
    for runbook in Runbook::iter() {
        let mut stage = super::queues::pane();
        stage.press(keys);
        stage.types(":");
        stage.update(Msg::Paste(runbook.spec().name.to_owned()));
        stage.press("enter");
        let Some(Modal::Form(form)) = stage.app.modals.last() else {
            continue;
        };
        forms += 1;
        if let Some(key) = form.action().err().and_then(|fault| fault.key) {
            let is_asked = form.fields.iter().any(|field| field.arg.key == key);
            assert!(is_asked, "{} needs {key}", form.spec.name);
        }
    }
    assert!(forms > 10, "{forms}");
}

#[test]
fn the_menu_of_a_node_lists_its_own_runbooks_and_finds_the_others() {
    let mut stage = Stage::on(&healthy());
    stage.press("2 a");
    let text = stage.text(200, 50);
    let at = |words| text.find(words).unwrap();
    assert!(at("stop-node") < at("Not possible now") && at("Not possible now") < at(" start-app"));
    assert!(!text.contains("policy-set"), "{text}");
    stage.types("policy");
    assert!(stage.text(200, 50).contains("policy-set"));
}

#[rstest]
#[case::two_are_stopped(FailureKind::Refused, "start-cluster")]
#[case::one_of_them_hangs(FailureKind::Mute, "stop-node")]
fn in_an_outage_the_menu_opens_on_the_remedy(
    #[case] third: FailureKind,
    #[case] remedy: &str,
    #[values("a", "tab a")] keys: &str,
) {
    let mut cluster = Scene::healthy("4.3.6");
    for _ in 0..2 {
        cluster.passes(Duration::from_secs(10)).service_stopped(1);
        if third == FailureKind::Refused {
            cluster.service_stopped(2);
        }
        cluster.sees(0, Payload::Management(view(0, "4.3.6", &[1, 2])));
        cluster.fails(1, SourceKind::Management, FailureKind::Refused);
        cluster.fails(2, SourceKind::Management, third);
    }
    let mut stage = Stage::on(&cluster);
    assert_eq!(stage.app.findings[0].id(), "N5");
    stage.press(keys);
    let Some(Modal::Actions(menu)) = stage.app.modals.last() else {
        panic!("no menu");
    };
    let selected = menu.selected().map(|offer| offer.spec.name);
    assert_eq!(selected, Some(remedy), "{:#?}", stage.app.findings);
}

#[test]
fn a_command_with_arguments_is_pointed_to_its_form() {
    let mut stage = third_is(|_| ());
    stage.types("astop-node --kill rabbit@rabbit-node3");
    let text = stage.text(80, 24);
    assert!(text.contains("type only stop-node; a form"), "{text}");
}

#[test]
fn a_warning_below_the_screen_is_counted_beside_the_prompt() {
    let mut stage = third_is(|_| ());
    let ticket = asked(&stage.press("a enter")).ticket;
    let mut plan = plan();
    plan.effects =
        vec![rmqtop_runbooks::Effect::new(rmqtop_runbooks::Weight::Unranked, "an effect"); 30];
    plan.preflight.truncate(1);
    plan.preflight[0].verdict = Verdict::CannotTell;
    let answer = Ok(plan);
    stage.update(answered(ticket, answer));
    let text = stage.text(80, 24);
    assert!(
        text.contains("not on screen: 17 effects, 1 warning"),
        "{text}"
    );
}

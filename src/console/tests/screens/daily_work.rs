//! The tabs, the scope of one virtual host, commands after `:`, and the panes for links and access.

use crate::queues::page;
use rmqtop_console::{Effect, Msg};
use rmqtop_model::{
    Cell, LinkDefinition, LinkKind, LinkName, LinkReport, Payload, QueueFigures, Resource,
    ResourcePage, ResourceRow, Shown, SourceKind, Subject, VhostName,
};
use rmqtop_runbooks::{Action, Runbook};
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::{Stage, shows};
use serde_json::json;
use std::collections::BTreeSet;

fn command(stage: &mut Stage, line: &str) -> Vec<Effect> {
    stage.types(&format!(":{line}"));
    stage.press("enter")
}

fn planned(effects: &[Effect]) -> Option<Action> {
    effects.iter().find_map(|effect| {
        let Effect::Plan { action, .. } = effect else {
            return None;
        };
        Some(Action::clone(action))
    })
}

/// `mail` is in the virtual host `shop`, the other queues in `/`.
fn two_vhosts() -> Stage {
    let mut page = page();
    page.rows[0].facts_mut().vhost = VhostName::new("shop");
    let mut scene = Scene::healthy("4.3.6");
    scene.sees(0, Payload::Queues(page));
    let mut stage = Stage::on(&scene);
    stage.press("3");
    stage
}

#[test]
fn the_right_arrow_reaches_every_pane() {
    let mut stage = two_vhosts();
    let mut seen = BTreeSet::new();
    while seen.insert(stage.app.pane().name()) {
        stage.press("right");
    }
    let all = rmqtop_console::panes::panes().all;
    assert_eq!(seen, all.iter().map(|pane| pane.name()).collect());
}

#[test]
fn a_scope_confines_lists_and_forms() {
    let mut stage = two_vhosts();
    command(&mut stage, "shop");
    assert_eq!(stage.listed().len(), 1);
    assert!(
        stage
            .text(80, 24)
            .lines()
            .next()
            .unwrap()
            .contains("vhost shop")
    );
    command(&mut stage, "queue-declare");
    stage.types("new");
    let action = planned(&stage.press("enter")).unwrap();
    assert_eq!(action.vhost(), Some(&VhostName::new("shop")));
    stage.press("esc esc");
    command(&mut stage, "all");
    assert_eq!(stage.listed().len(), 4);
}

#[test]
fn a_mark_outside_the_scope_is_not_acted_on() {
    let mut stage = two_vhosts();
    stage.press("space");
    assert_eq!(stage.app.list_state().marked.len(), 1);
    command(&mut stage, "shop");
    assert!(stage.app.list_state().marked.is_empty());
}

#[test]
fn a_printed_command_is_planned_but_never_confirmed() {
    let mut stage = two_vhosts();
    let effects = command(
        &mut stage,
        "rmqtop run queue-purge mail --vhost shop --execute --confirm mail",
    );
    let purge = Runbook::QueuePurge.with([("queues", "mail"), ("vhost", "shop")]);
    assert_eq!(planned(&effects), purge);
    assert!(
        !effects
            .iter()
            .any(|effect| matches!(effect, Effect::Execute { .. }))
    );
}

#[test]
fn a_command_for_another_cluster_is_not_planned_here() {
    for line in [
        "rmqtop run queue-purge mail --cluster staging",
        "rmqtop --cluster staging run queue-purge mail",
    ] {
        assert_eq!(planned(&command(&mut two_vhosts(), line)), None, "{line}");
    }
}

#[test]
fn a_command_with_this_cluster_before_its_verb_is_planned() {
    let effects = command(
        &mut two_vhosts(),
        "rmqtop --cluster prod plan queue-purge mail --vhost shop",
    );
    assert!(planned(&effects).is_some());
}

#[test]
fn the_edit_of_a_shovel_keeps_its_ends_and_shows_no_password() {
    let id = LinkName {
        kind: LinkKind::Shovel,
        vhost: VhostName::new("/"),
        name: Shown::new("relay"),
    };
    let value = json!({ "src-uri": "amqp://", "src-queue": "paid", "dest-uri": "amqp://app:hunter22@far/shop", "dest-queue": "inbox" });
    let report = LinkReport {
        definitions: Some(vec![LinkDefinition::from_value(id, &value)]),
        ..LinkReport::default()
    };
    let mut scene = Scene::healthy("4.3.6");
    let mut queues = page();
    queues.rows[1].count(QueueFigures {
        messages: Some(12_000),
        ..QueueFigures::default()
    });
    scene
        .sees(0, Payload::Queues(queues))
        .sees(0, Payload::Links(report));
    let mut stage = Stage::on(&scene);
    command(&mut stage, "links");
    shows(
        &stage.text(120, 40),
        &[&["relay", "paid", "inbox on far/shop", "12.0k"]],
    );
    stage.press("e");
    assert!(!stage.text(120, 40).contains("hunter22"));
    let action = planned(&stage.press("enter")).unwrap();
    assert_eq!(action.spec(), Runbook::ShovelSet.spec());
    assert!(format!("{action:?}").contains("inbox"));
}

fn resource(scene: &mut Scene, kind: Resource, rows: &[&[&str]]) {
    let cell = |word: &&str| {
        if word.is_empty() {
            Cell::Unknown
        } else {
            Cell::Word(Shown::new(word))
        }
    };
    let rows = rows
        .iter()
        .map(|row| ResourceRow(row.iter().map(cell).collect()))
        .collect();
    let page = ResourcePage {
        rows,
        ..ResourcePage::default()
    };
    scene.sees_of(
        &Subject::Resources(kind),
        SourceKind::Resources,
        Ok(Payload::Resources(page)),
    );
}

#[test]
fn a_users_own_rights_are_listed_and_removed_by_a_key() {
    let mut scene = Scene::healthy("4.3.6");
    resource(
        &mut scene,
        Resource::Users,
        &[&["billing", "", ""], &["mail", "", ""]],
    );
    resource(
        &mut scene,
        Resource::Access,
        &[
            &[
                "billing",
                "shop",
                "topic",
                "amq.topic",
                "",
                "^invoice",
                ".*",
                "",
            ],
            &["mail", "post", "permission", "", ".*", ".*", ".*", ""],
        ],
    );
    let mut stage = Stage::on(&scene);
    command(&mut stage, "users");
    let text = stage.text(120, 40);
    shows(&text, &[&["shop", "amq.topic", "^invoice"]]);
    assert!(!text.contains("post"), "{text}");
    let clear = Runbook::PermissionClear.with([
        ("user", "billing"),
        ("vhost", "shop"),
        ("topic", "amq.topic"),
    ]);
    assert!(clear.is_some());
    assert_eq!(planned(&stage.press("tab x")), clear);
}

#[test]
fn an_operator_policy_is_offered_only_its_own_keys() {
    let mut stage = two_vhosts();
    stage.press("5 o");
    let text = stage.text(120, 60);
    assert!(
        text.contains("max-length") && !text.contains("dead-letter-exchange"),
        "{text}"
    );
}

#[test]
fn the_editor_gets_the_typed_body_and_its_file_replaces_it() {
    let mut stage = two_vhosts();
    command(&mut stage, "publish");
    stage.press("down down");
    stage.types("hello");
    assert_eq!(
        stage.press("ctrl-o"),
        [Effect::EditBody(Some("hello".to_owned()))]
    );
    stage.update(Msg::BodyEdited(Ok("/tmp/body".to_owned())));
    let text = stage.text(120, 40);
    assert!(
        text.contains("/tmp/body") && !text.contains("hello"),
        "{text}"
    );
}

#[rstest::rstest]
#[case(LinkKind::Shovel, "terminated")]
#[case(LinkKind::Federation, "error")]
fn a_link_that_fails_is_a_fault_and_keeps_its_identity(
    #[case] kind: LinkKind,
    #[case] failed: &str,
) {
    let report = |state: &str| {
        let link = serde_json::from_value(
            json!({ "kind": kind, "vhost": "/", "name": "relay", "state": state }),
        )
        .unwrap();
        Payload::Links(LinkReport {
            links: vec![link],
            ..LinkReport::default()
        })
    };
    let mut scene = Scene::healthy("4.3.6");
    let mut stage = Stage::on(scene.sees(0, report("running")));
    command(&mut stage, "links");
    let before = stage.listed();
    stage.press("ctrl-z");
    assert_eq!(stage.listed(), []);
    stage.shows(scene.sees(0, report(failed)));
    assert_eq!(before.len(), 1);
    assert_eq!(stage.listed(), before);
}

#[test]
fn a_binding_is_removed_by_one_key() {
    let mut scene = Scene::healthy("4.3.6");
    resource(
        &mut scene,
        Resource::Bindings,
        &[&["events", "order.*", "orders", "queue", "shop", ""]],
    );
    let mut stage = Stage::on(&scene);
    command(&mut stage, "bindings");
    let unbind = Runbook::Unbind.with([
        ("exchange", "events"),
        ("to", "orders"),
        ("key", "order.*"),
        ("vhost", "shop"),
    ]);
    assert!(unbind.is_some());
    assert_eq!(planned(&stage.press("x")), unbind);
}

#[test]
fn a_name_replaces_the_default_virtual_host_of_a_form() {
    let mut stage = Stage::on(&Scene::healthy("4.3.6"));
    command(&mut stage, "links");
    stage.press("n");
    for answer in ["relay", "shop", "a", "b"] {
        stage.types(answer);
        stage.press("down");
    }
    let action = planned(&stage.press("enter")).unwrap();
    assert_eq!(action.vhost(), Some(&VhostName::new("shop")));
}

#[test]
fn a_filter_that_hides_the_selected_row_selects_the_first_match() {
    let mut stage = two_vhosts();
    stage.press("end");
    stage.types("/ai");
    assert_eq!(stage.listed().len(), 2);
    assert_eq!(stage.app.list_state().selected(), 0);
}

#[test]
fn a_name_replaces_the_virtual_host_of_the_selected_row() {
    let mut stage = two_vhosts();
    stage.types("/mail");
    stage.press("enter n");
    stage.types("new");
    for _ in 0..9 {
        if !stage.text(120, 40).contains("▌ vhost") {
            stage.press("down");
        }
    }
    stage.types("far");
    let action = planned(&stage.press("enter")).unwrap();
    assert_eq!(action.vhost(), Some(&VhostName::new("far")));
}

#[test]
fn a_queue_is_deleted_by_its_own_key() {
    let mut stage = two_vhosts();
    stage.types("/mail");
    let action = planned(&stage.press("enter ctrl-d")).unwrap();
    assert_eq!(action.spec(), Runbook::QueueDelete.spec());
    assert_eq!(action.vhost(), Some(&VhostName::new("shop")));
}

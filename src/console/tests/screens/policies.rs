//! The policies pane and the details of a policy, at every size.

use insta::assert_snapshot;
use rmqtop_console::{Effect, Modal};

use rmqtop_model::{
    Cell, FailureKind, Payload, QueueType, Resource, ResourcePage, ResourceRow, Shown, SourceKind,
    Subject,
};
use rmqtop_runbooks::Action;
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::cluster::policies::rule;
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::{Stage, shows};

/// The article's cluster with its policies, two of which have the same pattern and priority.
pub(crate) fn article(version: &str) -> Scene {
    let cluster = Cluster::healthy()
        .with_queue("ha-orders", QueueType::Classic, &[0, 1])
        .with_queue("ha-jobs", QueueType::Classic, &[1])
        .with_queue("mail", QueueType::Classic, &[2])
        .with_queue("paid", QueueType::Quorum, &[0, 1, 2])
        .with_policy(rule("ha-all", "^", 0, r#"{"ha-mode":"all"}"#))
        .with_policy(rule(
            "ha-two",
            "^",
            0,
            r#"{"ha-mode":"exactly","ha-params":2,"ha-sync-mode":"automatic"}"#,
        ))
        .with_policy(rule("short", "^mail", 5, r#"{"max-length":1000}"#))
        .with_policy(rule("later", "^not-yet\\.", 1, r#"{"message-ttl":60000}"#));
    let mut scene = Scene::healthy(version);
    scene.sees(0, Payload::Queues(cluster.queue_page()));
    scene.sees(0, Payload::Policies(cluster.policy_rows()));
    scene
}

pub(crate) fn pane(cluster: &Scene) -> Stage {
    let mut stage = Stage::on(cluster);
    stage.press("5");
    stage
}

#[test]
fn policies_are_listed_with_their_effect() {
    assert_snapshot!("policies", pane(&article("3.10.8")).body(200, 50));
    let mut stage = pane(&article("4.0.5"));
    let text = stage.text(120, 40);
    assert!(
        text.contains("no effect in 4.x") || text.contains("same priority"),
        "{text}"
    );
}

#[test]
fn e_opens_the_form_of_the_selected_policy() {
    let cluster = article("3.10.8");
    let (mut by_key, mut by_details) = (pane(&cluster), pane(&cluster));
    by_key.press("j e");
    by_details.press("j enter enter");
    assert!(matches!(by_key.app.modals[..], [Modal::Form(_)]));
    assert_eq!(by_key.body(120, 40), by_details.body(120, 40));
}

#[test]
fn a_policy_opens_with_the_queues_it_matches() {
    let mut stage = pane(&article("3.10.8"));
    stage.press("/");
    stage.types("ha-two");
    stage.press("enter enter");
    assert_snapshot!("policy", stage.body(80, 24));
}

#[test]
fn unknown_policies_are_not_shown_as_an_empty_list() {
    let mut stage = pane(&Scene::healthy("3.10.8"));
    assert!(stage.text(80, 24).contains("asking …"));
    let mut silent = Scene::healthy("3.10.8");
    silent.fails(0, SourceKind::Policies, FailureKind::Timeout);
    assert!(pane(&silent).text(80, 24).contains("not known:"));
    let mut none = Scene::healthy("3.10.8");
    none.sees(0, Payload::Policies(Vec::new()));
    let mut shown = Cluster::healthy();
    none.sees(0, Payload::Queues(shown.queue_page()));
    assert!(
        pane(&none)
            .text(80, 24)
            .contains("no policy: every queue is as it was declared")
    );
    shown = shown.with_queue("orders", QueueType::Classic, &[0]);
    shown.shown = Some(0);
    none.sees(0, Payload::Queues(shown.queue_page()));
    let text = pane(&none).text(80, 24);
    assert!(
        text.contains("no policy is shown; 0 of 1 queues are visible to mon"),
        "{text}"
    );
}

#[test]
fn faults_only_shows_policies_that_need_attention() {
    let mut stage = pane(&article("3.10.8"));
    stage.press("ctrl-z");
    let text = stage.text(80, 24);
    assert!(text.contains("ha-two") && !text.contains("later"), "{text}");
}

fn surveyed(effects: &[Effect]) -> Action {
    match effects {
        [Effect::Plan { action, .. }] => action.clone(),
        other => panic!("no plan was asked for: {other:?}"),
    }
}

/// The form starts with the selected policy, so setting it again edits it.
#[test]
fn the_action_menu_edits_and_clears_a_policy() {
    let mut stage = pane(&article("3.10.8"));
    stage.press("/");
    stage.types("ha-two");
    stage.press("enter a");
    let menu: &[&[&str]] = &[&["▌ policy-set"], &["policy-clear"], &["mirror-sync"]];
    shows(&stage.text(80, 24), menu);
    stage.press("enter");
    let form: &[&[&str]] = &[
        &["╭─ policy-set"],
        &["▌ policy", "ha-two"],
        &["vhost", "/"],
        &["pattern", "^"],
        &["applies to", "‹ queues ›"],
        &["priority", "0"],
        &["ha-mode", "exactly"],
        &["rmqtop run policy-set ha-two --pattern='^'"],
    ];
    shows(&stage.text(120, 40), form);
    // Move to the priority field, which is 0.
    stage.press("down down down down");
    stage.press("backspace");
    stage.types("3");
    let Action::PolicySet {
        rule,
        operator: None,
    } = surveyed(&stage.press("enter"))
    else {
        panic!("another action");
    };
    assert_eq!((rule.name.raw(), rule.priority), ("ha-two", 3));
    assert_eq!(rule.definition.keys().len(), 3);

    let mut stage = pane(&article("3.10.8"));
    stage.press("/");
    stage.types("short");
    stage.press("enter a");
    stage.types("clear_policy");
    stage.press("enter");
    let Action::PolicyClear { name, .. } = surveyed(&stage.press("enter")) else {
        panic!("another action");
    };
    assert_eq!(name.raw(), "short");
}

/// The form for a new policy starts with hints instead of being empty.
#[test]
fn the_policy_form_shows_allowed_keys_and_matching_queues() {
    let mut stage = Stage::on(&article("4.0.5"));
    stage.press("a");
    stage.types("policy-set");
    stage.press("enter");
    let begun: &[&[&str]] = &[
        &["▌ policy"],
        &["or one of these to replace it: ", "ha-all"],
        &["pattern", "^"],
        &["4 queues: ha-orders, ha-jobs, mail, paid"],
        &["priority", "0"],
        &["ha-all has priority 0 as well"],
    ];
    shows(&stage.text(120, 40), begun);
    let text = stage.text(120, 40);
    shows(&text, &[&["keys"], &["consumer-timeout"]]);
    assert!(!text.contains("ha-mode"), "4.0 has no mirrors: {text}");
}

#[test]
fn an_invalid_pattern_is_reported_in_the_form() {
    let mut stage = pane(&article("3.10.8"));
    stage.press("a enter down down");
    stage.types("(");
    let text = stage.text(120, 40);
    assert!(text.contains("at character"), "{text}");
}

#[test]
fn mirror_runbooks_explain_that_4_0_has_no_mirroring() {
    let mut stage = pane(&article("4.0.5"));
    stage.press("a");
    stage.types("mirror");
    let text = stage.text(120, 40);
    assert!(text.contains("removed in RabbitMQ 4.0"), "{text}");
}

/// The form checks its fields against the cluster: names, keys, and which queues gain or lose which
/// keys.
#[test]
fn form_previews_the_effect_of_a_policy_while_typing() {
    let mut scene = article("3.10.8");
    let exchange = |name: &str| {
        let words = [name, "/"].map(|word| Cell::Word(Shown::new(word)));
        ResourceRow(words.to_vec())
    };
    let exchanges = ResourcePage {
        rows: ["(default)", "amq.topic", "mail-out"]
            .map(exchange)
            .to_vec(),
        ..ResourcePage::default()
    };
    let all = Subject::Resources(Resource::Exchanges);
    let answer = Ok(Payload::Resources(exchanges));
    scene.sees_of(&all, SourceKind::Resources, answer);
    let mut stage = pane(&scene);
    stage.press("/");
    stage.types("short");
    stage.press("enter enter");
    shows(&stage.text(120, 40), &[&["enter edits it"]]);
    stage.press("enter");
    let first: &[&[&str]] = &[
        &["policy", "short"],
        &["▌ keys"],
        &["nothing changes for 1 queue"],
    ];
    shows(&stage.text(120, 40), first);
    stage.press("up up up ctrl-u");
    stage.types("^ha");
    let matched: &[&[&str]] = &[
        &["▌ pattern", "^ha"],
        &["2 queues: ha-orders, ha-jobs"],
        &[
            "2 queues under the policy ha-two",
            "come under short",
            "gain max-length=1000",
        ],
        &["1 queue under the policy short", "the same priority"],
    ];
    shows(&stage.text(120, 40), matched);
    // If the policy applies to everything, exchanges are matched too.
    stage.press("down left left");
    stage.press("up ctrl-u");
    stage.types("mail");
    let both: &[&[&str]] = &[&["1 queue: mail"], &["1 exchange: mail-out"]];
    shows(&stage.text(120, 40), both);
    // The same priority as another policy.
    stage.press("ctrl-u");
    stage.types("^");
    stage.press("down down ctrl-u");
    stage.types("0");
    shows(&stage.text(120, 40), &[&["ha-all has priority 0 as well"]]);
}

/// Text typed for one policy does not appear in the form of another.
#[test]
fn a_closed_form_is_only_remembered_for_its_policy() {
    let mut stage = pane(&article("3.10.8"));
    stage.press("/");
    stage.types("short");
    stage.press("enter a enter ctrl-u");
    stage.types("typed");
    stage.press("esc enter");
    shows(&stage.text(120, 40), &[&["▌ policy", "typed"]]);
    stage.press("esc esc / ctrl-u");
    stage.types("later");
    stage.press("enter a enter");
    shows(&stage.text(120, 40), &[&["▌ policy", "later"]]);
}

#[test]
fn a_change_of_an_operator_policy_is_reported_as_such() {
    let mut scene = article("4.0.5");
    let limit = rule("limit", "^", 3, r#"{"max-length":9}"#);
    let mut changes = |rows| {
        scene.sees(0, Payload::OperatorPolicies(rows));
        let logged = scene
            .model
            .changes
            .entries()
            .map(|change| change.kind.to_string());
        logged
            .filter(|it| it.contains("policy"))
            .collect::<Vec<_>>()
    };
    assert!(changes(Cluster::healthy().with_policy(limit).policy_rows()).is_empty());
    assert_eq!(
        changes(Vec::new()),
        ["operator policy limit in vhost / was cleared"]
    );
}

#[test]
fn operator_policies_are_listed_below_the_others() {
    let mut scene = article("4.0.5");
    let limit = rule("limit", "^", 3, r#"{"max-length":9}"#);
    let rows = Cluster::healthy().with_policy(limit).policy_rows();
    scene.sees(0, Payload::OperatorPolicies(rows));
    for (width, height) in [(120, 40), (80, 24)] {
        let text = pane(&scene).text(width, height);
        let rows: &[&[&str]] = &[
            &["Policies 4"],
            &["Operator policies 1"],
            &["limit", " 3 ", "^", r#"{"max-length":9}"#],
        ];
        shows(&text, rows);
    }
}

#[test]
fn a_preview_of_only_some_queues_says_so_and_marks_where_it_is_cut() {
    let mut scene = article("3.10.8");
    let mut page = scene.model.queues.last().unwrap().clone();
    let row = page.rows[2].clone();
    page.rows.resize(20_001, row);
    (page.total, page.exist) = (Some(20_001), Some(20_001));
    scene.sees(0, Payload::Queues(page));
    let mut stage = pane(&scene);
    stage.press("shift-g e");
    let text = stage.text(80, 24);
    let mut below = text
        .lines()
        .skip_while(|it| !it.contains("of the first 20000 queues"));
    assert!(below.any(|line| line.contains('…')), "{text}");
}

#[test]
fn a_number_replaces_a_default_of_zero() {
    let mut stage = pane(&article("3.10.8"));
    stage.types("/ha-all");
    stage.press("enter e");
    let is_at_priority = |stage: &Stage| {
        let Some(Modal::Form(form)) = stage.app.modals.last() else {
            panic!("no form is open");
        };
        form.fields[form.at().0].arg.key == "priority"
    };
    stage.press(&"up ".repeat(6));
    for _field in 0..6 {
        if !is_at_priority(&stage) {
            stage.press("down");
        }
    }
    stage.types("10");
    shows(&stage.text(120, 40), &[&["priority", " 10"]]);
}

#[test]
fn a_long_list_of_gains_does_not_push_the_loss_out_of_the_preview() {
    let names = (0..9).map(|n| format!("a.queue.with.a.very.long.name.{n}"));
    let cluster = names
        .fold(Cluster::healthy(), |cluster, name| {
            cluster.with_queue(&name, QueueType::Classic, &[0])
        })
        .with_queue("mail", QueueType::Classic, &[2])
        .with_policy(rule("short", "^mail", 5, r#"{"max-length":1000}"#));
    let mut scene = Scene::healthy("4.3.6");
    scene.sees(0, Payload::Queues(cluster.queue_page()));
    scene.sees(0, Payload::Policies(cluster.policy_rows()));
    let mut stage = pane(&scene);
    stage.press("e up up up ctrl-u");
    stage.types("^a");
    shows(
        &stage.text(80, 24),
        &[
            &["9 queues without a policy"],
            &["long.name", "…"],
            &["1 queue", "loses max-length"],
        ],
    );
}

#[test]
fn the_preview_names_the_queues_that_an_operator_policy_limits() {
    let mut scene = article("3.10.8");
    let mut page = scene.model.queues.last().unwrap().clone();
    page.rows[2].facts_mut().operator_policy = Some(Shown::new("cap"));
    scene.sees(0, Payload::Queues(page));
    let mut stage = pane(&scene);
    stage.types("/short");
    stage.press("enter e down ctrl-u");
    stage.types("5000");
    shows(
        &stage.text(120, 40),
        &[&["the operator policy cap applies too", "mail"]],
    );
}

#[test]
fn an_edit_that_was_left_returns_as_a_draft_and_can_be_discarded() {
    let mut stage = pane(&article("3.10.8"));
    stage.press("e up");
    stage.types("77");
    assert!(!stage.text(80, 24).contains("draft"));
    stage.press("esc e");
    let draft: &[&[&str]] = &[
        &["policy-set", "your earlier draft"],
        &["priority", "77"],
        &["esc discards"],
    ];
    shows(&stage.text(80, 24), draft);
    stage.press("esc e");
    let text = stage.text(80, 24);
    assert!(!text.contains("draft") && !text.contains("77"), "{text}");
}

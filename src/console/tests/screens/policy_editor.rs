//! The policy editor, and the offer to keep what a change of policies takes from queues.

use insta::assert_snapshot;
use rmqtop_console::{Effect, Msg};
use rmqtop_model::definitions::policy::keys;
use rmqtop_model::{ApplyTo, Moment, Payload, PolicyRule, QueueType, Version};
use rmqtop_runbooks::Action;
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::cluster::policies::rule;
use rmqtop_testkit::planning;
use rmqtop_testkit::plans::answered;
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::{Stage, shows};
use rstest::rstest;

const MIRRORED: &str = r#"{"ha-mode":"all"}"#;
const DEAD_LETTERED: &str = r#"{"dead-letter-exchange":"dlx"}"#;
const CAPPED: &str = r#"{"max-length":9}"#;

fn cluster(policies: &[PolicyRule]) -> Cluster {
    let mut cluster = Cluster::healthy()
        .with_queue("mail", QueueType::Classic, &[0, 1])
        .with_queue("orders", QueueType::Classic, &[1, 2])
        .with_queue("paid", QueueType::Quorum, &[0, 1, 2]);
    for queue in &mut cluster.queues {
        queue.messages = 0;
    }
    cluster.policies = policies.to_vec();
    cluster
}

fn console(version: &str, policies: &[PolicyRule]) -> Stage {
    let cluster = cluster(policies);
    let mut scene = Scene::healthy(version);
    scene.sees(0, Payload::Queues(cluster.queue_page()));
    scene.sees(0, Payload::Policies(cluster.policy_rows()));
    Stage::on(&scene)
}

/// The editor of a policy called `new`, with the cursor on its name.
fn editor(version: &str, policies: &[PolicyRule]) -> Stage {
    let mut stage = console(version, policies);
    stage.types(":policy-set");
    stage.press("enter n e w");
    stage
}

fn paste(stage: &mut Stage, rule: &PolicyRule) {
    stage.update(Msg::Paste(serde_json::to_string_pretty(rule).unwrap()));
}

fn planned(effects: &[Effect]) -> PolicyRule {
    let [
        Effect::Plan {
            action:
                Action::PolicySet {
                    rule,
                    operator: None,
                },
            ..
        },
    ] = effects
    else {
        panic!("no policy was planned: {effects:?}");
    };
    rule.clone()
}

/// Answers the request for a plan, and returns the plan's first sentence.
fn answer(stage: &mut Stage, effects: &[Effect], policies: &[PolicyRule]) -> String {
    let [Effect::Plan { ticket, action, .. }] = effects else {
        panic!("nothing was planned: {effects:?}");
    };
    let plan = planning::plan(
        action,
        &cluster(policies).surveyed(Moment::ORIGIN),
        Moment::ORIGIN,
    )
    .unwrap();
    let first = plan.blast_radius()[0].clone();
    stage.update(answered(*ticket, Ok(plan)));
    first
}

#[rstest]
#[case("right right", MIRRORED)]
#[case("right a l l", MIRRORED)]
#[case(
    "right down 2 down left",
    r#"{"ha-mode":"exactly","ha-params":2,"ha-sync-mode":"automatic"}"#
)]
#[case("left tab a space b", r#"{"ha-mode":"nodes","ha-params":["a","b"]}"#)]
fn mirroring_is_set_without_json(#[case] presses: &str, #[case] definition: &str) {
    let mut stage = editor("3.10.8", &[]);
    shows(
        &stage.text(80, 24),
        &[&["ha-mode", "mirrors classic queues"]],
    );
    stage.press(&"tab ".repeat(6));
    stage.press(presses);
    shows(
        &stage.text(80, 24),
        &[&["2 queues without a policy", "gain ha-mode"]],
    );
    assert_eq!(
        planned(&stage.press("enter")),
        rule("new", "^", 0, definition)
    );
}

#[rstest]
fn the_rows_are_the_keys_of_the_release(#[values("3.8.9", "3.10.8", "4.3.6")] release: &str) {
    let mut stage = editor(release, &[]);
    stage.press("down down down left left pagedown pagedown");
    let mut text = stage.text(200, 50);
    stage.press("pagedown pagedown pagedown");
    text.push_str(&stage.text(200, 50));
    let offered = keys::names(ApplyTo::All, Some(&Version::parse(release)));
    for key in keys::KEYS {
        assert_eq!(
            text.contains(&format!("  {}  ", key.name)),
            offered.contains(&key.name),
            "{}: {text}",
            key.name
        );
    }
}

#[rstest]
#[case("ttl", "90m", "(5400000 ms)", r#"{"message-ttl":5400000}"#)]
#[case("ttl", "60000", "(1m)", r#"{"message-ttl":60000}"#)]
#[case("length-b", "2KiB", "(2048 bytes)", r#"{"max-length-bytes":2048}"#)]
#[case(
    "dead letters go",
    "\"\"",
    "default exchange",
    r#"{"dead-letter-exchange":""}"#
)]
#[case(
    "routing",
    "42",
    "its own routing key",
    r#"{"dead-letter-routing-key":"42"}"#
)]
#[case(
    "expires=1h shards=3",
    "",
    "unless a plugin",
    r#"{"expires":3600000,"shards":3}"#
)]
#[case(r#"{"max-lenght":5}"#, "", "Is it max-length?", r#"{"max-lenght":5}"#)]
fn a_key_is_found_and_typed_in_its_unit(
    #[case] search: &str,
    #[case] value: &str,
    #[case] shown: &str,
    #[case] definition: &str,
) {
    let mut stage = editor("4.3.6", &[]);
    stage.press("ctrl-f");
    stage.types(search);
    stage.press("enter");
    stage.types(value);
    shows(&stage.text(80, 24), &[&[shown]]);
    assert_eq!(
        planned(&stage.press("enter")).definition.as_str(),
        definition
    );
}

#[rstest]
#[case("t t l enter", "5x", "message-ttl takes milliseconds")]
#[case("t t l enter", "0.5ms", "message-ttl takes milliseconds")]
#[case("m a x enter", "-1", "max-length takes a whole number")]
#[case("down right down", "", "ha-params needs the number of copies")]
#[case("down right right down", "2", "ha-params must be empty")]
#[case("down down", "2", "ha-params needs ha-mode")]
#[case("ctrl-u", r#"{"max-l"#, "not JSON")]
#[case("ctrl-u", "", "has no keys")]
fn a_fault_is_shown_only_after_typing(
    #[case] presses: &str,
    #[case] typed: &str,
    #[case] fault: &str,
) {
    let mut stage = editor("3.10.8", &[]);
    stage.press(&format!("ctrl-f {presses}"));
    stage.types(typed);
    assert!(!stage.text(80, 24).contains(fault));
    assert!(stage.press("enter").is_empty());
    shows(&stage.text(80, 24), &[&[fault]]);
}

#[test]
fn a_new_policy_takes_nothing_from_the_selected_one() {
    let mut stage = console("3.10.8", &[rule("cap", "^mail", 3, CAPPED)]);
    stage.press("5 n x ctrl-f down right right");
    assert_eq!(planned(&stage.press("enter")), rule("x", "^", 0, MIRRORED));
}

#[test]
fn unknown_keys_survive_an_edit() {
    let with_length = |length: u32| {
        let others = r#""a":"5","b":{"c":[1.5,null]},"d":"","e":" x\n\u001b","overflow":"newer""#;
        rule(
            "odd",
            "^",
            0,
            &format!(r#"{{"max-length":{length},{others}}}"#),
        )
    };
    let mut stage = console("4.3.6", &[with_length(1)]);
    stage.press("5 e down 0");
    assert_eq!(planned(&stage.press("enter")), with_length(10));
}

#[test]
fn pasted_json_replaces_the_keys_and_plans_nothing() {
    let mut stage = console("3.10.8", &[rule("cap", "^", 0, CAPPED)]);
    stage.press("5 e up");
    assert!(
        stage
            .update(Msg::Paste(format!("'{MIRRORED}'\n")))
            .is_empty()
    );
    assert_eq!(
        planned(&stage.press("enter")),
        rule("cap", "^", 0, MIRRORED)
    );
}

#[test]
fn a_queue_opens_its_policy_or_a_new_one_that_replaces_none() {
    let policies = [rule("paid", "^mail", 3, CAPPED)];
    let opened = |queue: &str| {
        let mut stage = console("4.3.6", &policies);
        stage.types(&format!("3/{queue}"));
        stage.press("enter e");
        stage
    };
    assert_eq!(planned(&opened("mail").press("enter")), policies[0]);
    assert_eq!(
        planned(&opened("orders").press("down 9 enter")),
        rule("orders", "^orders$", 0, CAPPED)
    );
    let mut stage = console("4.3.6", &[rule("mail", "^none", 0, CAPPED)]);
    stage.types("3/mail");
    stage.press("enter e x ctrl-f down 9");
    assert_eq!(
        planned(&stage.press("enter")),
        rule("x", "^mail$", 0, CAPPED)
    );
}

#[test]
fn the_editor_leads_with_lost_mirroring() {
    let mut stage = editor("3.10.8", &[rule("ha-all", "^", 0, MIRRORED)]);
    paste(&mut stage, &rule("cap", "^", 1, CAPPED));
    stage.press("down");
    assert_snapshot!("lost_mirroring", stage.body(80, 24));
}

#[rstest]
#[case(MIRRORED, 1, "1 queue loses mirroring, now set by old: mail")]
#[case(MIRRORED, 0, "1 queue may lose mirroring")]
#[case(DEAD_LETTERED, 1, "1 queue may lose dead-lettering")]
fn a_key_keeps_what_a_second_policy_would_end(
    #[case] old: &str,
    #[case] priority: i64,
    #[case] warning: &str,
) {
    let mut stage = editor("3.10.8", &[rule("old", "^", 0, old)]);
    paste(&mut stage, &rule("cap", "^mail", priority, CAPPED));
    shows(&stage.text(80, 24), &[&[warning], &["ctrl-o keeps"]]);
    stage.press("ctrl-o");
    assert!(!stage.text(80, 24).contains(warning));
    let both = old.replace('}', r#","max-length":9}"#);
    assert_eq!(
        planned(&stage.press("enter")),
        rule("cap", "^mail", priority, &both)
    );
}

#[rstest]
#[case::lower_priority("3.10.8", MIRRORED, "^", -1)]
#[case::quorum_queue("3.10.8", MIRRORED, "^paid", 1)]
#[case::one_copy("3.10.8", r#"{"ha-mode":"exactly","ha-params":1}"#, "^", 1)]
#[case::release_without_mirrors("4.0.5", MIRRORED, "^", 1)]
fn no_warning_where_no_mirror_is_lost(
    #[case] release: &str,
    #[case] old: &str,
    #[case] pattern: &str,
    #[case] priority: i64,
) {
    let mut stage = editor(release, &[rule("old", "^", 0, old)]);
    paste(&mut stage, &rule("cap", pattern, priority, CAPPED));
    let text = stage.text(80, 24);
    assert!(
        text.contains("under cap") && !text.contains("now set by"),
        "{text}"
    );
}

#[rstest]
#[case::narrower_pattern(rule("one", "^none", 0, DEAD_LETTERED))]
#[case::two_exchanges(rule("cap", "^", 1, CAPPED))]
fn keys_that_would_not_help_are_not_offered(#[case] changed: PolicyRule) {
    let other = rule("two", "^orders", 0, r#"{"dead-letter-exchange":"other"}"#);
    let mut stage = editor("4.3.6", &[rule("one", "^mail", 0, DEAD_LETTERED), other]);
    paste(&mut stage, &changed);
    let text = stage.text(80, 24);
    assert!(
        text.contains("lose dead-lettering") && !text.contains("ctrl-o"),
        "{text}"
    );
    assert_eq!(planned(&stage.press("ctrl-o enter")), changed);
}

#[test]
fn the_plan_leads_with_the_loss_and_offers_the_keys() {
    let policies = [rule("ha-all", "^", 0, MIRRORED)];
    let mut stage = editor("3.10.8", &policies);
    paste(&mut stage, &rule("cap", "^mail", 1, CAPPED));
    let effects = stage.press("enter");
    assert_eq!(
        answer(&mut stage, &effects, &policies),
        "1 queue loses mirroring, now set by ha-all: mail"
    );
    shows(&stage.text(80, 24), &[&["ctrl-o keeps ha-mode=all"]]);
    let effects = stage.press("ctrl-o");
    assert!(answer(&mut stage, &effects, &policies).starts_with("the policy cap is set"));
    assert!(!stage.text(80, 24).contains("ctrl-o"));
    assert_eq!(planned(&stage.press("esc enter")), planned(&effects));
}

#[test]
fn clearing_a_policy_offers_to_keep_only_its_mirroring() {
    let policies = [rule("both", "^", 0, r#"{"ha-mode":"all","max-length":9}"#)];
    let mut stage = console("3.10.8", &policies);
    stage.press("5");
    let effects = stage.press("x");
    assert_eq!(
        answer(&mut stage, &effects, &policies),
        "2 queues lose mirroring, now set by both: mail, orders"
    );
    shows(
        &stage.text(80, 24),
        &[&["ctrl-o keeps the policy with only ha-mode=all"]],
    );
    assert_eq!(
        planned(&stage.press("ctrl-o")),
        rule("both", "^", 0, MIRRORED)
    );
}

//! Policies and mirrors: what a plan promises, what it refuses, and a run with a fault at every
//! possible point.

use insta::assert_snapshot;
use rmqtop_model::{
    Aim, ApplyTo, Definition, Inventory, Model, Moment, PolicyName, PolicyRule, QueueName,
    QueueType, Shown, SourceKind, VhostName,
};
use rmqtop_runbooks::documents;
use rmqtop_runbooks::{
    Action, Consent, Plan, Refusal, RunEventKind, RunOutcome, Verdict, Ways, planner,
};
use rmqtop_testkit::cluster::policies::rule;
use rmqtop_testkit::cluster::{Cluster, Life};
use rmqtop_testkit::doubles::{Act, Outlines, Ran, Reply, World, act, clock, confirmed, execute};
use rmqtop_testkit::planning;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The article's first policy.
fn ha_all() -> PolicyRule {
    rule("ha-all", "^", 0, r#"{"ha-mode":"all"}"#)
}

fn set(rule: PolicyRule) -> Action {
    Action::PolicySet {
        rule,
        operator: None,
    }
}

fn clear(name: &str) -> Action {
    Action::PolicyClear {
        vhost: VhostName::new("/"),
        name: PolicyName(Shown::new(name)),
        operator: None,
    }
}

fn majority() -> Action {
    Action::MirrorMajority {
        vhost: VhostName::new("/"),
        pattern: Shown::new("^"),
    }
}

fn sync(queue: &str) -> Action {
    Action::MirrorSync {
        vhost: VhostName::new("/"),
        queue: QueueName::new(queue),
    }
}

/// Three queues of the article's cluster: two classic ones and a quorum queue.
fn with_queues() -> Cluster {
    Cluster::healthy()
        .with_queue("orders", QueueType::Classic, &[0])
        .with_queue("ha-jobs", QueueType::Classic, &[1])
        .with_queue("paid", QueueType::Quorum, &[0, 1, 2])
}

fn release(mut cluster: Cluster, version: &str) -> Cluster {
    cluster.version = version.to_owned();
    cluster.khepri = Some(false);
    cluster
}

fn planned(cluster: &Cluster, action: &Action) -> Result<Plan, Refusal> {
    let now = Moment::ORIGIN;
    planning::plan(action, &cluster.surveyed(now), now)
}

/// The plan of an operator who accepts a loss if that is needed, and whether it was.
pub(crate) fn accepting(action: &Action, model: &Model) -> (Plan, bool) {
    let draft = |consent: Consent| planner::draft(action, consent.into(), model, Moment::ORIGIN);
    match draft(Consent::Withheld) {
        Ok(draft) => (draft.finish().plan, false),
        Err(_) => (draft(Consent::Given).unwrap().finish().plan, true),
    }
}

/// The queue holds 40 messages.
#[rstest::rstest]
#[case(r#"{"max-length":10}"#, Some("30 messages will be dropped"))]
#[case(r#"{"max-length":40}"#, None)]
#[case(r#"{"max-length":40,"overflow":"reject-publish"}"#, None)]
#[case(
    r#"{"max-length":10,"overflow":"reject-publish"}"#,
    Some("before a new overflow mode")
)]
#[case(r#"{"max-length-bytes":5}"#, Some("orders: it holds at most 5 B"))]
#[case(
    r#"{"expires":60000}"#,
    Some("40 messages will be dropped from orders")
)]
#[case(
    r#"{"message-ttl":5000}"#,
    Some("new messages of orders expire after 5s; those that wait now do not")
)]
fn a_plan_says_what_a_limit_destroys(#[case] definition: &str, #[case] loss: Option<&str>) {
    let action = set(rule("limit", "^orders", 0, definition));
    let (plan, was_refused) = accepting(&action, &with_queues().surveyed(Moment::ORIGIN));
    let said = plan.blast_radius().join("\n");
    assert_eq!(was_refused, said.contains(" be dropped from"), "{said}");
    assert!(said.contains(loss.unwrap_or_default()), "{said}");
    assert_eq!(
        said.contains("does not bring these"),
        said.contains(" be dropped from"),
        "{said}"
    );
}

#[test]
fn plans_say_which_queues_gain_and_lose_which_keys() {
    let mut outlines = Outlines::default();
    let mut add = |name: &str, cluster: &Cluster, action: &Action| {
        outlines.plan(name, &planned(cluster, action).unwrap());
    };
    add("a new policy", &with_queues(), &set(ha_all()));
    let ha_two = rule(
        "ha-two",
        "^ha.",
        1,
        r#"{"ha-mode":"exactly","ha-params":5,"ha-sync-mode":"automatic"}"#,
    );
    let under = with_queues().with_policy(ha_all());
    add("above another", &under, &set(ha_two.clone()));
    let equal = PolicyRule {
        priority: 0,
        ..ha_two
    };
    add("as high as another", &under, &set(equal));
    add("cleared", &under, &clear("ha-all"));
    add("cleared, but absent", &under, &clear("ha-al"));
    add("mirror-majority", &with_queues(), &majority());
    assert_snapshot!("plans", outlines.text());
}

#[test]
fn a_script_contains_the_whole_request_but_no_password() {
    let odd = PolicyRule {
        name: PolicyName(Shown::new("it's; $(id)")),
        apply_to: ApplyTo::All,
        ..rule("x", "^a'b`c", 0, r#"{"max-length":1}"#)
    };
    let plan = planned(&with_queues(), &set(odd)).unwrap();
    let ways = Ways {
        ssh: &BTreeMap::new(),
        ssh_config: None,
        sudo: &BTreeSet::new(),
        inventory: &Inventory::default(),
    };
    assert_snapshot!(
        "policy_script",
        documents::script::for_plan(&plan, ways, &Aim::default())
    );
}

#[test]
fn a_key_that_the_release_does_not_support_is_refused() {
    let refused = |version: &str, rule: PolicyRule| {
        planned(&release(with_queues(), version), &set(rule)).unwrap_err()
    };
    let refusal = refused("4.0.5", ha_all());
    assert!(
        refusal
            .reason
            .contains("ha-mode are not recognised policy settings"),
        "{refusal}"
    );
    assert!(refusal.reason.contains("4.0.5"), "{refusal}");
    assert!(refusal.advice().unwrap().contains("quorum queues"));
    let kinds = PolicyRule {
        apply_to: ApplyTo::QuorumQueues,
        ..rule("p", "^", 0, r#"{"max-length":100}"#)
    };
    assert!(
        refused("3.10.8", kinds.clone())
            .reason
            .contains("came with RabbitMQ 3.12")
    );
    assert!(planned(&release(with_queues(), "4.0.5"), &set(kinds)).is_ok());
    let plan = planned(&release(with_queues(), "3.13.7"), &set(ha_all())).unwrap();
    let deprecated = plan.preflight.iter().find(|check| {
        check.verdict == Verdict::Warning
            && check
                .evidence
                .iter()
                .any(|line| line.contains("deprecated"))
    });
    assert!(deprecated.is_some(), "{:?}", plan.preflight);
}

#[test]
fn mirroring_is_refused_on_4_0_and_unreplicated_queues_are_named() {
    let cluster = release(with_queues(), "4.0.5");
    for action in [majority(), sync("orders")] {
        let refusal = planned(&cluster, &action).unwrap_err();
        assert!(
            refusal.reason.contains("removed in RabbitMQ 4.0"),
            "{refusal}"
        );
        assert!(refusal.advice().unwrap().contains("orders"));
    }
}

#[test]
fn a_missing_user_tag_is_named() {
    let mut cluster = with_queues();
    cluster.tags = vec!["monitoring".to_owned()];
    let refusal = planned(&cluster, &set(ha_all())).unwrap_err();
    assert_eq!(
        refusal.reason,
        "the user ops lacks the tag policymaker or administrator: it has the tags monitoring"
    );
    cluster.tags = vec!["policymaker".to_owned()];
    assert!(planned(&cluster, &set(ha_all())).is_ok());
    let mirrored = cluster.with_queue("m", QueueType::Classic, &[0, 1]);
    let refusal = planned(&mirrored, &sync("m")).unwrap_err();
    assert!(
        refusal.reason.contains("lacks the tag administrator"),
        "{refusal}"
    );
}

#[test]
fn an_unknown_answer_is_not_a_passed_check() {
    let mut cluster = with_queues();
    cluster.mute = vec![(SourceKind::User, 0)];
    let refusal = planned(&cluster, &set(ha_all())).unwrap_err();
    assert!(
        refusal.reason.contains("does not report the user's rights"),
        "{refusal}"
    );
    cluster.mute = vec![(SourceKind::Policies, 0)];
    let refusal = planned(&cluster, &set(ha_all())).unwrap_err();
    assert!(refusal.reason.contains("could not be listed"), "{refusal}");
}

#[test]
fn patterns_that_match_too_much_or_cannot_be_checked_are_reported() {
    let evidence = |pattern: &str| {
        let rule = PolicyRule {
            pattern: Shown::new(pattern),
            ..rule("p", "^", 0, r#"{"max-length":100}"#)
        };
        match planned(&with_queues(), &set(rule)) {
            Ok(plan) => {
                let check = plan
                    .preflight
                    .into_iter()
                    .find(|check| check.title.contains("pattern"));
                check.unwrap().evidence.join("; ")
            }
            Err(refusal) => format!("refused: {}", refusal.reason),
        }
    };
    assert_eq!(evidence("^"), "the pattern matches every name");
    assert_eq!(evidence("^orders$"), "it is a regular expression");
    assert_eq!(
        evidence("orders"),
        "the pattern does not start with ^, so it matches anywhere in a name"
    );
    assert!(evidence("^ha.").contains("character 4"));
    assert_eq!(evidence("^(?!amq)"), "it is a regular expression");
    assert!(evidence("^a{,3}").contains("only the broker can evaluate the pattern"));
    assert!(evidence("^(").starts_with("refused: the pattern is not a regular expression"));
}

/// Sets the article's first policy; the command has this effect and reply.
async fn setting(act_: Act) -> Ran {
    act(World::new(with_queues(), [act_]), &set(ha_all())).await
}

#[tokio::test(start_paused = true)]
async fn a_policy_is_set_and_confirmed_by_the_other_members() {
    let ran = setting(Act::new(Some(Duration::ZERO), Reply::Exit(201))).await;
    assert_eq!((ran.sent.len(), ran.marks().as_str()), (1, "+"));
    assert_eq!(ran.cluster.policies, [ha_all()]);
    // A second run sends nothing.
    let again = act(World::new(ran.cluster, []), &set(ha_all())).await;
    assert_eq!(again.outcome, RunOutcome::Done);
    assert!(
        again.sent.is_empty() && again.story().contains("already so"),
        "{}",
        again.story()
    );
}

#[tokio::test(start_paused = true)]
async fn a_policy_is_cleared_and_confirmed_by_the_other_members() {
    let cluster = with_queues().with_policy(ha_all());
    let world = World::new(
        cluster,
        [Act::new(Some(Duration::from_secs(4)), Reply::Exit(204))],
    );
    let ran = act(world, &clear("ha-all")).await;
    assert_eq!((ran.sent.len(), ran.marks().as_str()), (1, "+"));
    assert!(ran.cluster.policies.is_empty());
    let again = act(World::new(ran.cluster, []), &clear("ha-all")).await;
    assert_eq!(again.outcome, RunOutcome::Done);
    assert!(again.sent.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_broker_error_is_quoted_and_ends_the_run() {
    for status in [400, 401, 403, 404, 405] {
        let ran = setting(Act::new(None, Reply::Exit(status))).await;
        let RunOutcome::Failed { reason } = &ran.outcome else {
            panic!("{status}: {:?}", ran.outcome);
        };
        assert!(reason.contains(&status.to_string()), "{reason}");
        assert!(reason.contains("a word\\x1b[2J of the broker"), "{reason}");
    }
}

#[tokio::test(start_paused = true)]
async fn cluster_state_decides_the_outcome_after_a_lost_connection() {
    let late = Some(Duration::from_secs(7));
    for reply in [Reply::Lost, Reply::TimedOut, Reply::Exit(500)] {
        let ran = setting(Act::new(late, reply)).await;
        assert_eq!(ran.outcome, RunOutcome::Done, "{reply:?}: {}", ran.story());
        let ran = setting(Act::new(None, reply)).await;
        // A request without an answer may still take effect.
        let is_right = match reply {
            Reply::Lost | Reply::TimedOut => matches!(ran.outcome, RunOutcome::Unknown { .. }),
            _ => matches!(ran.outcome, RunOutcome::Failed { .. }),
        };
        assert!(is_right, "{reply:?}: {}", ran.story());
    }
    let ran = setting(Act::new(None, Reply::NotSent)).await;
    assert!(ran.story().contains("nothing was sent"), "{}", ran.story());
}

#[tokio::test(start_paused = true)]
async fn a_run_fails_if_a_node_disagrees_and_is_unknown_if_one_is_silent() {
    let works = || Act::new(Some(Duration::ZERO), Reply::Exit(201));
    let mut cluster = with_queues();
    cluster.behind = Some(2);
    let ran = act(World::new(cluster, [works()]), &set(ha_all())).await;
    let RunOutcome::Failed { reason } = &ran.outcome else {
        panic!("{:?}", ran.outcome);
    };
    assert!(
        reason.contains("rabbit-node3 has no policy ha-all"),
        "{reason}"
    );

    let mut world = World::new(with_queues(), [works()]);
    world.blind_after = Some(1);
    let ran = act(world, &set(ha_all())).await;
    assert!(
        matches!(ran.outcome, RunOutcome::Unknown { .. }),
        "{}",
        ran.story()
    );

    let mut world = World::new(with_queues(), [works()]);
    world.meanwhile.insert(2, |cluster| {
        cluster.mute.push((SourceKind::PolicyView, 1));
    });
    let ran = act(world, &set(ha_all())).await;
    let RunOutcome::Unknown { reason } = &ran.outcome else {
        panic!("{:?}", ran.outcome);
    };
    assert!(reason.contains("rabbit-node2 does not list"), "{reason}");
}

#[tokio::test(start_paused = true)]
async fn a_policy_created_since_planning_is_not_overwritten() {
    let mut world = World::new(with_queues(), []);
    world.meanwhile.insert(1, |cluster| {
        cluster
            .policies
            .push(rule("ha-all", "^", 7, r#"{"max-length":1}"#));
    });
    let ran = act(world, &set(ha_all())).await;
    let RunOutcome::Refused { reason } = &ran.outcome else {
        panic!("{:?}", ran.outcome);
    };
    assert!(reason.contains("still has the policy ha-all"), "{reason}");
    assert!(ran.sent.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_run_is_refused_if_a_member_stopped_since_planning() {
    let mut world = World::new(with_queues(), []);
    world
        .meanwhile
        .insert(1, |cluster| cluster.lives[0] = Life::AppStopped);
    let ran = act(world, &set(ha_all())).await;
    assert!(
        matches!(ran.outcome, RunOutcome::Refused { .. }),
        "{}",
        ran.story()
    );
    assert!(ran.sent.is_empty());
}

#[tokio::test(start_paused = true)]
async fn without_a_journal_nothing_is_sent() {
    let cluster = with_queues();
    let now = clock();
    let plan = planning::plan(&set(ha_all()), &cluster.model(now), now).unwrap();
    let permit = confirmed(&plan);
    let full = |what: &RunEventKind| matches!(what, RunEventKind::Sending { .. });
    let ran = execute(World::new(cluster, []), &plan, permit, full, |_, _| {}).await;
    assert!(ran.sent.is_empty() && ran.cluster.policies.is_empty());
    assert!(ran.story().contains("nothing was sent"), "{}", ran.story());
}

#[tokio::test(start_paused = true)]
async fn a_majority_of_the_members_gets_a_copy() {
    for (members, copies) in [(2, 2), (3, 2), (5, 3)] {
        let cluster = Cluster::of(members).with_queue("orders", QueueType::Classic, &[0]);
        let world = World::new(cluster, [Act::new(Some(Duration::ZERO), Reply::Exit(201))]);
        let ran = act(world, &majority()).await;
        assert_eq!(ran.outcome, RunOutcome::Done, "{}", ran.story());
        let definition =
            format!(r#"{{"ha-mode":"exactly","ha-params":{copies},"ha-sync-mode":"manual"}}"#);
        assert_eq!(
            ran.cluster.policies[0].definition,
            Definition::parse(&definition).unwrap()
        );
    }
    let alone = Cluster::of(1).with_queue("orders", QueueType::Classic, &[0]);
    let refusal = planned(&alone, &majority()).unwrap_err();
    assert!(
        refusal.reason.contains("cluster of one member"),
        "{refusal}"
    );
}

#[tokio::test(start_paused = true)]
async fn mirrors_are_synchronised_and_waited_for() {
    let mut cluster = Cluster::healthy().with_queue("orders", QueueType::Classic, &[0, 1]);
    cluster.lagging = vec!["orders".to_owned()];
    let plan = planned(&cluster, &sync("orders")).unwrap();
    assert!(plan.blast_radius()[0].contains("accepts and delivers nothing"));
    let minutes = Duration::from_secs(600);
    let world = World::new(cluster, [Act::new(Some(minutes), Reply::Exit(204))]);
    let ran = act(world, &sync("orders")).await;
    assert_eq!((ran.sent.len(), ran.marks().as_str()), (1, "+"));
    let waited = ran.events.iter().any(|event| {
        matches!(&event.what, RunEventKind::Waiting { words, .. } if words.contains("1 of 2 copies"))
    });
    assert!(waited, "{:?}", ran.events);
    let again = act(World::new(ran.cluster, []), &sync("orders")).await;
    assert!(again.sent.is_empty() && again.story().contains("already so"));
}

#[test]
fn queues_without_mirrors_have_nothing_to_synchronise() {
    let reason = |queue: &str| planned(&with_queues(), &sync(queue)).unwrap_err().reason;
    assert_eq!(reason("orders"), "orders has no mirror");
    assert!(reason("paid").contains("not a classic queue"));
    assert_eq!(reason("nope"), "vhost / has no queue nope");
    let dots = planned(&with_queues(), &sync("..")).unwrap_err();
    assert!(dots.reason.contains("has no URL"), "{dots}");
}

#[rstest::rstest]
#[case(
    r#"{"delivery-limit":5,"ha-mode":"all"}"#,
    "type lacks one of its keys"
)]
#[case(
    r#"{"ha-mode":"nodes","ha-params":["rabbit@rabbit-node1"]}"#,
    "x-cancel-on-ha-failover: ha-jobs"
)]
#[case(r#"{"ha-mode":"all"}"#, "until you run mirror-sync")]
fn a_plan_says_what_mirroring_does_to_existing_queues(#[case] keys: &str, #[case] words: &str) {
    let plan = planned(&with_queues(), &set(rule("ha", "^", 0, keys))).unwrap();
    let effects = plan.blast_radius().join("\n");
    assert!(effects.contains(words), "{effects}");
}

//! A plan knows what a member's start applies again, and its last step compares the alarms and the policies.

use crate::begin;
use crate::runs::{all_well, confirmation, done, node};
use rmqtop_cli::Demo;
use rmqtop_model::{ApplyTo, Definition, Mode, PolicyName, PolicyRule, VhostName};
use rmqtop_runbooks::guard::needs;
use rmqtop_runbooks::{Action, Consent, Plan, RestartManner, RunOutcome, Verdict};
use rmqtop_simulator::{Event, Release, Scenario};
use rmqtop_testkit::planning::Planning;
use serde_json::{Value, json};

const CHECK: &str = "P160";

fn import(demo: &Demo, at: usize, text: &str) {
    let event = Event::Imports(at, text.to_owned());
    demo.simulation.stage.with(|world| world.happen(&event));
}

fn limit(name: &str, priority: u8, most: u32) -> Value {
    json!({ "vhost": "/", "name": name, "pattern": "^mail.dead$", "priority": priority,
        "definition": { "max-length": most } })
}

fn restart() -> Action {
    Action::RestartApp { node: node(2) }
}

fn rolling_restart() -> Action {
    Action::RollingRestart {
        only: Vec::new(),
        manner: RestartManner::Service,
    }
}

fn says(plan: &Plan, words: &str) -> bool {
    plan.blast_radius().iter().any(|line| line.contains(words))
}

async fn refusing_checks(demo: &Demo, action: &Action) -> Vec<String> {
    let mut checks = demo.engine().plan(action).await.unwrap_err().preflight;
    checks.retain(|check| check.verdict == Verdict::Failed);
    checks.into_iter().map(|check| check.id).collect()
}

async fn failure(demo: &Demo, plan: Plan) -> String {
    let engine = demo.engine();
    let run = engine.start(plan.clone(), &Mode::Operate, &confirmation(&plan));
    let outcome = run.unwrap().ended().await.unwrap();
    let RunOutcome::Failed { reason } = outcome else {
        panic!("{outcome:?}");
    };
    reason
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_that_drops_messages_needs_consent_unless_the_member_is_down() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let stop = Action::StopApp { node: node(2) };
    // The higher priority comes too late.
    let file = json!({ "policies": [limit("cap", 50, 1), limit("spare", 60, 1000)] });
    import(&demo, 2, &file.to_string());
    for action in [restart(), stop.clone(), rolling_restart()] {
        assert_eq!(refusing_checks(&demo, &action).await, [CHECK], "{action}");
    }
    let engine = demo.engine();
    let accepted = engine.propose(&restart(), Consent::Given.into()).await;
    let plan = accepted.unwrap().plan;
    assert!(says(&plan, "dropped from mail.dead"), "{plan:?}");
    assert_eq!(needs(&plan).len(), 2);

    let harmless = json!({ "policies": [limit("spare", 60, 1000), limit("cap", 50, 1)] });
    import(&demo, 2, &harmless.to_string());
    done(&demo, stop).await;
    import(&demo, 2, &file.to_string());
    let start = Action::StartApp { node: node(2) };
    let plan = engine.plan(&start).await.unwrap();
    assert!(says(&plan, "dropped from mail.dead"), "{plan:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_is_named_only_if_it_changes_something() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let engine = demo.engine();
    let permission = |read| json!({ "permissions": [{ "vhost": "/", "user": "rmqtop", "configure": ".*", "write": ".*", "read": read }] });
    let user = demo.engine().cluster.inventory.api.user.clone();
    import(
        &demo,
        2,
        &permission(".*").to_string().replace("rmqtop", &user),
    );
    let plan = engine.plan(&restart()).await.unwrap();
    assert!(!says(&plan, "a start"), "{plan:?}");
    assert!(plan.preflight.iter().all(|check| check.id != CHECK));

    let users =
        json!({ "users": [{ "name": user, "password": "hunter22", "tags": "administrator" }] });
    import(&demo, 2, &users.to_string());
    let plan = engine.plan(&restart()).await.unwrap();
    assert!(says(&plan, "cannot log in again"), "{plan:?}");
    assert!(!json!(plan).to_string().contains("hunter22"));

    import(&demo, 2, r#"{ "queues": [{ "name": "no vhost" }] }"#);
    assert_eq!(refusing_checks(&demo, &restart()).await, [CHECK]);
    import(&demo, 2, "{ broken");
    assert_eq!(refusing_checks(&demo, &restart()).await, ["P110"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_changes_after_the_plan_keeps_its_member_running() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let plan = demo.engine().plan(&rolling_restart()).await.unwrap();
    let file = json!({ "policies": [limit("cap", 50, 1)] }).to_string();
    (0..3).for_each(|at| import(&demo, at, &file));
    let reason = failure(&demo, plan).await;
    assert!(reason.contains("have changed since the plan"), "{reason}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_alarm_that_returns_is_foreseen_and_fails_the_run() {
    let demo = begin(Scenario::MemoryAlarm, Release::R43).await;
    crate::runs::until(&demo, |found| found.iter().any(|(id, _)| id == "D10")).await;
    let relief = Action::AlarmRelief {
        node: node(1),
        limit: "memory=80".parse().unwrap(),
    };
    done(&demo, relief).await;
    all_well(&demo).await;
    let restart = Action::RestartApp { node: node(1) };
    let mut plan = demo.engine().plan(&restart).await.unwrap();
    assert!(says(&plan, "expect an alarm"), "{plan:?}");
    plan.steps.last_mut().unwrap().deadline = std::time::Duration::from_secs(2);
    let reason = failure(&demo, plan).await;
    assert!(reason.contains("new memory alarm"), "{reason}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_policy_that_the_plan_did_not_name_fails_the_run() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let plan = demo.engine().plan(&restart()).await.unwrap();
    let rule = PolicyRule {
        vhost: VhostName::new("/"),
        name: PolicyName("surprise".into()),
        pattern: "^nothing$".into(),
        apply_to: ApplyTo::Queues,
        priority: 5,
        definition: Definition::parse(r#"{"max-length":500}"#).unwrap(),
    };
    done(
        &demo,
        Action::PolicySet {
            rule,
            operator: None,
        },
    )
    .await;
    let reason = failure(&demo, plan).await;
    assert!(reason.contains("the policy surprise"), "{reason}");
}

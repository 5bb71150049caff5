//! The runbooks for shovels, upstreams, topic permissions, limits and operator policies.

use crate::begin;
use crate::routes::typed;
use crate::runs::{again, done};
use rmqtop_simulator::{Release, Scenario};
use rmqtop_testkit::planning::Planning;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_change_is_made_once() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    for action in [
        typed("queue-declare archive"),
        typed("shovel-set archive --from mail --to archive"),
        typed("shovel-delete archive"),
        typed("upstream-set warehouse --max-hops 2"),
        typed("upstream-delete warehouse"),
        typed("channel-limit 5000 --user mail"),
        typed("queue-limit 5000 --vhost /"),
        typed("permission-set mail --topic amq.topic --write ^mail --read ^order"),
        typed("permission-clear mail --topic amq.topic"),
        typed(r#"policy-set cap --operator --pattern ^archive --definition {"max-length":900000}"#),
        typed("policy-clear cap --operator"),
    ] {
        done(&demo, action.clone()).await;
        if !action.spec().name.ends_with("-delete") {
            again(&demo, action).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_plan_of_a_link_has_neither_its_old_nor_its_new_password() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), "hunter22\n").unwrap();
    let path = file.path().display();
    for option in ["--max-hops 2".to_owned(), format!("--password-file {path}")] {
        let action = typed(&format!("upstream-set warehouse {option}"));
        let plan = serde_json::to_string(&demo.engine().plan(&action).await.unwrap()).unwrap();
        assert!(plan.contains("link@mq.warehouse.example"), "{plan}");
        assert!(
            !plan.contains("hunter22") && !plan.contains(":secret"),
            "{plan}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_link_to_another_broker_gets_no_login_by_default() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let action = typed("upstream-set eu --from-url amqp://mq.eu.example");
    let refusal = demo.engine().plan(&action).await.unwrap_err();
    assert!(
        format!("{:?}", refusal.instead).contains("--user"),
        "{}",
        refusal.reason
    );
}

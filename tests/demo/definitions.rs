//! The runbooks for virtual hosts, links, limits and saved definitions, and the charts' first samples.

use crate::begin;
use crate::runs::{again, done};
use rmqtop_model::{MetricsHistory, SourceKind, VhostName, clock};
use rmqtop_runbooks::{Action, Step};
use rmqtop_simulator::{Release, Scenario};
use rmqtop_testkit::planning::Planning;
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_link_is_restarted_and_a_limit_is_set_once() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let vhost = VhostName::new("/");
    again(
        &demo,
        Action::VhostStart {
            vhost: vhost.clone(),
            on: None,
        },
    )
    .await;
    done(
        &demo,
        Action::LinkRestart {
            name: "warehouse".into(),
            vhost,
        },
    )
    .await;
    let limit = Action::ConnectionLimit {
        limit: "5".into(),
        owner: serde_json::from_value(json!({ "vhost": "/" })).unwrap(),
    };
    assert_eq!(limit.to_string(), "connection-limit 5 --vhost=/");
    let plan = demo.engine().plan(&limit).await.unwrap();
    let step = json!(plan.steps[0]);
    let request = &step["change"]["api"]["call"]["request"];
    assert_eq!(request["path"], "vhost-limits/%2F/max-connections");
    assert_eq!(request["body"], json!({ "value": 5 }));
    assert_eq!(serde_json::from_value::<Step>(step).unwrap(), plan.steps[0]);
    let lifted = Action::ConnectionLimit {
        limit: "none".into(),
        owner: serde_json::from_value(json!({ "vhost": "/" })).unwrap(),
    };
    for action in [limit, lifted] {
        done(&demo, action.clone()).await;
        again(&demo, action).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn certificates_are_reloaded_on_every_member() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let reload = Action::CertificateReload { nodes: Vec::new() };
    assert_eq!(demo.engine().plan(&reload).await.unwrap().steps.len(), 3);
    done(&demo, reload).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_sets_the_protecting_policy_before_the_limit() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    let policy = |name, priority, most| json!({ "vhost": "/", "name": name, "pattern": "^mail.dead$", "priority": priority, "definition": { "max-length": most } });
    let save = |policies| {
        std::fs::write(
            &file,
            json!({ "vhosts": [], "policies": policies }).to_string(),
        )
        .unwrap();
    };
    let restore = Action::DefinitionsRestore {
        from: file.path().to_str().unwrap().into(),
        vhost: None,
        undo: None,
    };
    save(vec![policy("cap", 50, 1)]);
    let refusal = demo.engine().plan(&restore).await.unwrap_err();
    assert!(
        refusal.reason.contains("dropped from mail.dead"),
        "{refusal}"
    );
    save(vec![policy("cap", 50, 1), policy("spare", 60, 1000)]);
    let plan = demo.engine().plan(&restore).await.unwrap();
    assert!(plan.steps[1].title.contains("spare"));
    done(&demo, restore).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_answers_fill_a_whole_chart() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let model = demo
        .engine()
        .survey(|kind| matches!(kind, SourceKind::Management | SourceKind::Flow))
        .await;
    let (mut history, now) = (MetricsHistory::default(), clock::now());
    history.take_sample(&model, 0, now);
    let oldest = history
        .samples()
        .iter()
        .find(|it| it.publish > Some(0.0))
        .unwrap();
    assert!(now.wall.duration_since(oldest.at.wall).as_mins() >= 15);
}

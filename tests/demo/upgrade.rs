//! The migration to quorum queues, feature flags, and upgrades.

use crate::begin;
use crate::runs::{again, done};
use rmqtop_executor::{Audit, Durability, Journal};
use rmqtop_model::VhostName;
use rmqtop_runbooks::{Action, Harm};
use rmqtop_simulator::{Release, Scenario};
use rmqtop_testkit::planning::Planning;
use serde_json::json;

fn migrate(pause: bool, ready: bool) -> Action {
    Action::QuorumMigrate {
        queues: Vec::new(),
        vhost: VhostName::new("/"),
        pause: pause.then(|| "pause-clients".into()),
        ready: ready.then(|| "clients-ready".into()),
        ready_only: None,
        undo: None,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn queues_are_migrated_once_their_clients_are_ready_and_paused() {
    let demo = begin(Scenario::Migration, Release::R310).await;
    let advice = Action::QuorumAdvice {
        vhost: None,
        queues: Vec::new(),
    };
    let plan = json!(demo.engine().plan(&advice).await.unwrap());
    assert_eq!(
        plan["action"]["queues"][23]["verdict"],
        "needs_client_change"
    );
    for (action, why) in [
        (migrate(true, false), "relaxed_checks_on_redeclaration"),
        (migrate(false, true), "is in use"),
    ] {
        let refusal = demo.engine().plan(&action).await.unwrap_err();
        assert!(refusal.reason.contains(why), "{refusal}");
    }
    done(&demo, migrate(true, true)).await;
    assert_eq!(
        json!(demo.engine().plan(&advice).await.unwrap())["action"]["queues"],
        json!([])
    );
    again(&demo, migrate(true, true)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgrade_takes_one_hop_and_goes_on_in_a_mixed_cluster() {
    let demo = begin(Scenario::Healthy, Release::R40).await;
    let upgrade = |to: &str, only| Action::Upgrade {
        to: to.into(),
        install_command: "true".into(),
        only,
    };
    for (to, why) in [
        ("4.3", "in one hop"),
        ("3.13", "downgraded"),
        ("4.0.1", "downgraded"),
        ("9.9", "no upgrade path"),
    ] {
        let refusal = demo
            .engine()
            .plan(&upgrade(to, Vec::new()))
            .await
            .unwrap_err();
        assert!(refusal.reason.contains(why), "{refusal}");
    }
    done(&demo, upgrade("4.1", vec![crate::runs::node(2)])).await;
    let advice = demo
        .engine()
        .plan(&Action::UpgradeAdvice { to: None })
        .await
        .unwrap();
    assert_eq!(advice.preflight[0].evidence, ["4.0 → 4.1 → 4.2 → 4.4"]);
    assert!(
        demo.engine()
            .plan(&upgrade("4.2", Vec::new()))
            .await
            .is_err()
    );
    assert!(
        demo.engine()
            .plan(&Action::FeatureEnable { flags: Vec::new() })
            .await
            .is_err()
    );
    let rest = demo
        .engine()
        .plan(&upgrade("4.1", Vec::new()))
        .await
        .unwrap();
    assert_eq!(
        rest.steps
            .iter()
            .filter(|it| it.id.starts_with("install"))
            .count(),
        2
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn khepri_is_enabled_only_by_name() {
    let demo = begin(Scenario::Healthy, Release::R40).await;
    let enable = |names: &[&str]| Action::FeatureEnable {
        flags: names.iter().map(|it| (*it).into()).collect(),
    };
    assert!(
        demo.engine()
            .plan(&enable(&[]))
            .await
            .unwrap()
            .steps
            .is_empty()
    );
    assert!(demo.engine().plan(&enable(&["all"])).await.is_err());
    assert_eq!(enable(&["khepri_db"]).harm(), Harm::Loss);
    done(&demo, enable(&["khepri_db"])).await;
    again(&demo, enable(&["khepri_db"])).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_cluster_without_khepri_is_warned_of_it() {
    for (release, is_warned) in [(Release::R40, true), (Release::R43, false)] {
        let demo = begin(Scenario::Healthy, release).await;
        let advice = Action::UpgradeAdvice { to: None };
        let plan = json!(demo.engine().plan(&advice).await.unwrap()).to_string();
        assert_eq!(plan.contains("Leave out khepri_db"), is_warned, "{plan}");
    }
}

fn migration_with(option: &str, value: &str) -> Action {
    let mut fields = json!(migrate(true, false));
    fields[option] = value.into();
    serde_json::from_value(fields).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_migration_is_undone_from_its_journal() {
    let demo = begin(Scenario::Migration, Release::R40).await;
    let (_, events) = crate::runs::run(&demo, &migrate(true, true)).await.unwrap();
    let undo = migration_with("undo", &events[0].run.0);
    let plan = demo.engine().plan(&undo).await.unwrap();
    let effects = plan.blast_radius().join("\n");
    assert!(
        effects.contains("become classic queues") && effects.contains("one copy"),
        "{effects}"
    );
    done(&demo, undo.clone()).await;
    again(&demo, undo).await;
    let plan = demo.engine().plan(&migrate(true, true)).await.unwrap();
    assert!(plan.blast_radius()[0].contains("become quorum queues"));
    let refusal = demo
        .engine()
        .plan(&migration_with("undo", "20200101-000000-0000"))
        .await;
    assert!(refusal.unwrap_err().reason.contains("cannot be undone"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ready_only_lists_the_queues_that_it_leaves_out() {
    let demo = begin(Scenario::Migration, Release::R310).await;
    let plan = demo
        .engine()
        .plan(&migration_with("ready_only", "ready-only"))
        .await
        .unwrap();
    assert!(plan.steps.is_empty());
    assert!(
        plan.blast_radius()[1].starts_with("left out: "),
        "{:?}",
        plan.blast_radius()
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_journal_without_the_originals_is_not_undone() {
    let demo = begin(Scenario::Migration, Release::R40).await;
    let (_, events) = crate::runs::run(&demo, &migrate(true, true)).await.unwrap();
    let mut announced = json!(events[0]);
    announced["run"] = "20200101-000000-0000".into();
    for step in announced["what"]["plan"]["steps"].as_array_mut().unwrap() {
        let queues = step.pointer_mut("/change/messages/call/migrate/queues");
        for queue in queues
            .and_then(|it| it.as_array_mut())
            .into_iter()
            .flatten()
        {
            queue.as_object_mut().unwrap().remove("original");
        }
    }
    let announced = rmqtop_executor::journal::parse_event(&announced.to_string()).unwrap();
    let state = demo.engine().state.open().unwrap();
    let mut journal = Journal::create(&state, &announced.run).unwrap();
    journal.append(&announced, Durability::Synced).unwrap();
    let refusal = demo
        .engine()
        .plan(&migration_with("undo", &announced.run.0))
        .await;
    assert!(refusal.unwrap_err().reason.contains("lacks the original"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgrade_to_4_4_is_finished_from_a_mixed_cluster() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let upgrade = |only| Action::Upgrade {
        to: "4.4".into(),
        install_command: "true".into(),
        only,
    };
    done(&demo, upgrade(vec![crate::runs::node(2)])).await;
    let advice = Action::UpgradeAdvice { to: None };
    let advice = demo.engine().plan(&advice).await.unwrap();
    assert_eq!(advice.preflight[0].evidence, ["4.3 → 4.4"]);
    let sent = done(&demo, upgrade(Vec::new())).await;
    let stops = sent
        .iter()
        .filter(|line| line.contains("systemctl stop rabbitmq-server"));
    assert_eq!(stops.count(), 2, "{sent:#?}");
    again(&demo, upgrade(Vec::new())).await;
}

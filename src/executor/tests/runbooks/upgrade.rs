//! What `upgrade` and `upgrade-advice` find in the members' settings and plugins.

use rmqtop_model::{
    Model, Moment, Observation, Payload, SettingsReport, SourceId, SourceKind, VhostName,
};
use rmqtop_runbooks::{Action, Verdict};
use rmqtop_testkit::cluster::policies::rule;
use rmqtop_testkit::cluster::{Cluster, host, node};
use rmqtop_testkit::planning;
use rstest::rstest;
use serde_json::{Value, json};
use std::time::Duration;

const NOW: Moment = Moment::ORIGIN;
const FILE: &str = "/etc/rabbitmq/conf.d/10.conf";

fn cluster(version: &str) -> Cluster {
    let mut cluster = Cluster::healthy();
    (cluster.version, cluster.khepri) = (version.to_owned(), Some(false));
    cluster
}

/// Every member has these lines, and these `extensions` beside the usual ones.
fn model(version: &str, conf: &str, extensions: &Value) -> Model {
    let mut model = cluster(version).model(NOW);
    let mut all = json!({ "erlang": 25, "plugins": ["rabbitmq_management", "rabbitmq_mqtt"], "terms": [],
        "unverified_links": [], "is_ldap_unverified": false });
    for (name, value) in extensions.as_object().into_iter().flatten() {
        all[name] = value.clone();
    }
    for member in 0..3 {
        let release = json!({ "version": version, "members": [node(member)], "is_relaxed": false,
            "max_message_size": 1_048_576, "permitted": [], "small_frames": [], "extensions": all });
        let settings = SettingsReport {
            files: vec![(FILE.into(), conf.lines().map(str::to_owned).collect())],
            ..SettingsReport::default()
        };
        for payload in [
            Payload::NodeRelease(serde_json::from_value(release).unwrap()),
            Payload::Settings(settings),
        ] {
            model.apply(Observation {
                source: SourceId::new(SourceKind::from(&payload), host(member)),
                at: NOW,
                took: Duration::ZERO,
                outcome: Ok(payload),
            });
        }
    }
    model
}

fn check(action: &Action, model: &Model, id: &str) -> (Verdict, String) {
    let all = planning::plan(action, model, NOW).map_or_else(|it| it.preflight, |it| it.preflight);
    let check = all.iter().find(|it| it.id == id).unwrap();
    (check.verdict, check.evidence.join("\n"))
}

fn upgrade(to: &str) -> Action {
    Action::Upgrade {
        to: to.into(),
        install_command: "true".into(),
        only: vec![node(0)],
    }
}

fn advice(to: &str) -> Action {
    Action::UpgradeAdvice {
        to: to.parse().ok(),
    }
}

#[rstest]
#[case(
    "3.13.7",
    "4.2",
    "\nmqtt.default_user = …",
    "line 2 sets mqtt.default_user"
)]
#[case(
    "3.13.7",
    "4.2",
    "ssl_options.cacerts.1 = …",
    "sets ssl_options.cacerts.1"
)]
#[case(
    "3.13.7",
    "4.0",
    "classic_queue.default_version = 1",
    "a value that 4.0"
)]
#[case("3.12.13", "3.13", "mqtt.subscription_ttl = …", "in seconds")]
#[case("3.12.13", "3.13", "disk_free_limit.absolute = 2GBytes", "a unit")]
#[case("3.11.28", "3.12", "management.enable_uaa = …", "oauth_enabled")]
#[case(
    "4.0.5",
    "4.1",
    "frame_max = 4096 # rmqtop: accept LN1",
    "at least 8192"
)]
#[case("4.0.5", "4.1", "max_message_size = 1048576", "above max_message_size")]
#[case(
    "4.2.5",
    "4.3",
    "cluster_formation.node_type = ram",
    "a value that 4.3"
)]
fn a_setting_that_stops_the_boot_is_refused_once_for_all_hosts(
    #[case] from: &str,
    #[case] to: &str,
    #[case] conf: &str,
    #[case] words: &str,
) {
    let model = model(from, conf, &Value::Null);
    let (verdict, said) = check(&upgrade(to), &model, "P140");
    assert_eq!(verdict, Verdict::Failed, "{said}");
    assert!(said.contains(words) && said.contains(FILE), "{said}");
    assert!(said.contains(&host(2).to_string()), "{said}");
    assert_eq!(said.lines().count(), 1, "{said}");
    assert_eq!(check(&advice(to), &model, "P140"), (Verdict::Warning, said));
}

#[rstest]
#[case("4.1", "ssl_options.cacerts.1 = …", Verdict::Passed)]
#[case(
    "4.2",
    "ssl_options.cacertfile = …\ndefault_user = app\nframe_max = 0",
    Verdict::Passed
)]
#[case("4.2", "frame_max = 4096\nframe_max = 131072", Verdict::Passed)]
#[case(
    "4.2",
    "max_message_size = 9\nmqtt.max_packet_size_authenticated = 9",
    Verdict::Passed
)]
#[case("4.2", "classic_queue.default_version = …", Verdict::CannotTell)]
#[case(
    "4.2",
    "classic_queue.default_version = $(VERSION)",
    Verdict::CannotTell
)]
#[case("4.2", "include …", Verdict::CannotTell)]
fn other_settings_pass_unless_they_cannot_be_seen(
    #[case] to: &str,
    #[case] conf: &str,
    #[case] expected: Verdict,
) {
    let (verdict, said) = check(&upgrade(to), &model("3.13.7", conf, &Value::Null), "P140");
    assert_eq!(verdict, expected, "{said}");
}

#[rstest]
#[case("P140", Verdict::CannotTell)]
#[case("P141", Verdict::Warning)]
#[case("P142", Verdict::Warning)]
#[case("P143", Verdict::CannotTell)]
fn hosts_that_did_not_answer_pass_nothing(#[case] id: &str, #[case] expected: Verdict) {
    let model = cluster("3.12.13").model(NOW);
    assert_eq!(check(&upgrade("3.13"), &model, id).0, expected);
}

#[rstest]
#[case("rabbitmq_mqtt", "rabbit.max_message_size", Verdict::Failed)]
#[case("rabbitmq_stomp", "rabbit.max_message_size", Verdict::Passed)]
#[case(
    "rabbitmq_mqtt",
    "rabbitmq_mqtt.max_packet_size_authenticated",
    Verdict::CannotTell
)]
fn the_size_limits_of_advanced_config_count_if_mqtt_runs(
    #[case] plugin: &str,
    #[case] term: &str,
    #[case] expected: Verdict,
) {
    let extensions = json!({ "plugins": [plugin], "terms": [["advanced.config", term]] });
    let (verdict, said) = check(&upgrade("4.1"), &model("4.0.5", "", &extensions), "P140");
    assert_eq!(verdict, expected, "{said}");
}

#[test]
fn ignored_settings_and_foreign_plugins_are_warned_of() {
    let extensions = json!({ "plugins": ["rabbitmq_shovel", "rabbitmq_delayed_message_exchange"],
        "terms": [["advanced.config", "rabbitmq_mqtt.default_user"], ["advanced.config", "rabbit.heartbeat"]] });
    let model = model("3.13.7", "mirroring_sync_batch_size = …", &extensions);
    let (verdict, said) = check(&upgrade("4.2"), &model, "P141");
    assert_eq!((verdict, said.lines().count()), (Verdict::Warning, 2));
    assert!(said.contains("line 1 sets mirroring_sync"), "{said}");
    assert!(said.contains("sets rabbitmq_mqtt.default_user"), "{said}");
    for to in ["4.2", "3.13.8"] {
        let (verdict, said) = check(&upgrade(to), &model, "P142");
        assert_eq!((verdict, said.lines().count()), (Verdict::Warning, 1));
        assert!(said.contains("delayed_message_exchange"), "{said}");
    }
}

#[rstest]
#[case("3.12.13", "3.13", "", &json!({ "unverified_links": ["shovel a"] }), Verdict::Failed)]
#[case("3.11.28", "3.12", "", &json!({ "unverified_links": ["shovel a"] }), Verdict::Warning)]
#[case("3.12.13", "3.13", "", &json!({ "unverified_links": ["shovel a"], "erlang": 26 }), Verdict::Passed)]
#[case("3.12.13", "3.13", "", &json!({ "is_ldap_unverified": true }), Verdict::Failed)]
#[case("3.12.13", "3.13", "auth_ldap.ssl_options.verify = …", &json!({ "is_ldap_unverified": true }), Verdict::Passed)]
fn tls_clients_have_to_say_whether_they_verify_before_erlang_26(
    #[case] from: &str,
    #[case] to: &str,
    #[case] conf: &str,
    #[case] extensions: &Value,
    #[case] expected: Verdict,
) {
    let (verdict, said) = check(&upgrade(to), &model(from, conf, extensions), "P143");
    assert_eq!(verdict, expected, "{said}");
}

#[rstest]
#[case("3.13.7", "4.0", "x-death")]
#[case("4.1.3", "4.2", "is not durable")]
fn the_advice_names_what_changes_for_clients(
    #[case] from: &str,
    #[case] to: &str,
    #[case] words: &str,
) {
    let (_, said) = check(&advice(to), &cluster(from).model(NOW), "P102");
    assert!(said.contains(words), "{said}");
}

#[test]
fn a_policy_of_several_virtual_hosts_is_named_once() {
    let mut cluster = cluster("3.13.7");
    for vhost in ["a", "b", "c"] {
        let mut policy = rule("ha-all", "^", 0, r#"{"ha-mode":"all"}"#);
        policy.vhost = VhostName::new(vhost);
        cluster.policies.push(policy);
    }
    assert_eq!(
        check(&advice("4.2"), &cluster.model(NOW), "P77").1,
        "4.2 has no ha-mode, which the policy ha-all sets in vhosts a, b, c"
    );
}

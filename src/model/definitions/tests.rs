//! The forms of an export, and what is sent of it.

use super::export::ExportError;
use super::*;
use crate::cluster::broker::Version;

fn parsed(export: &Value, vhost: Option<&str>) -> Result<Definitions, ExportError> {
    Export::parse(&export.to_string())?.definitions(vhost)
}

fn sent(export: &Value, only: &[Defined]) -> Value {
    serde_json::from_str(&excerpt(&export.to_string(), only).unwrap()).unwrap()
}

#[test]
fn secrets_reach_the_excerpt_but_not_the_model() {
    let shovel = json!({ "src-uri": "amqp://a:hunter23@mq/shop%2f1?password=hunter24" });
    let export = json!({ "vhosts": [{ "name": "/" }], "users": [{ "name": "a", "password_hash": "hunter22" }],
        "parameters": [{ "vhost": "/", "component": "shovel", "name": "s", "value": shovel }] });
    let parsed = parsed(&export, None).unwrap();
    assert!(!format!("{parsed:?}").contains("hunter"));
    assert!(
        parsed
            .of(DefinitionsPart::Parameters)
            .all(|it| it.reads_vhost("shop/1"))
    );
    let users: Vec<_> = parsed
        .of(DefinitionsPart::Users)
        .map(|it| it.id.clone())
        .collect();
    let sent = sent(&export, &users).to_string();
    assert!(sent.contains("hunter22") && !sent.contains("hunter23"));
}

#[test]
fn a_list_of_pairs_is_the_same_as_an_object() {
    let export = |definition| {
        json!({ "vhosts": [], "parameters": [{ "vhost": "/", "name": "most",
        "component": "operator_policy", "value": { "definition": definition } }] })
    };
    let (pairs, object) = (
        export(json!([["max-length", 5]])),
        export(json!({ "max-length": 5 })),
    );
    let saved = parsed(&pairs, None).unwrap();
    assert_eq!(saved, parsed(&object, None).unwrap());
    assert_eq!(
        sent(&pairs, &[saved.objects[0].id.clone()])["parameters"],
        object["parameters"]
    );
}

#[test]
fn a_queue_is_sent_and_proved_with_its_saved_type() {
    let export = |kind| json!({ "queues": [{ "name": "q", "type": kind }] });
    for (kind, other) in [("classic", "quorum"), ("quorum", "classic")] {
        let saved = parsed(&export(kind), Some("shop")).unwrap();
        let id = saved.objects[1].typed_id();
        let sent = sent(&export(kind), std::slice::from_ref(&id));
        assert_eq!(sent["queues"][0]["vhost"], "shop");
        assert_eq!(sent["queues"][0]["arguments"]["x-queue-type"], kind);
        assert!(parsed(&sent, None).unwrap().has(&id));
        assert!(!parsed(&export(other), Some("shop")).unwrap().has(&id));
    }
}

#[test]
fn a_file_that_is_no_export_says_why() {
    for (export, vhost, words) in [
        (json!({}), Some("a"), "not an export"),
        (json!({ "queues": [] }), None, "--vhost"),
        (
            json!({ "vhosts": [], "queues": {} }),
            None,
            "`queues` is not a list",
        ),
        (
            json!({ "vhosts": [{ "name": "a" }, { "name": 5 }] }),
            None,
            "entry 2 of `vhosts`",
        ),
        (
            json!({ "vhosts": [{ "name": "a" }], "users": [{ "name": "u" }] }),
            Some("b"),
            "no vhost b",
        ),
        (
            json!({ "queues": [{ "vhost": "a" }, { "vhost": "b" }] }),
            Some("a"),
            "several",
        ),
    ] {
        let error = parsed(&export, vhost).unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn the_saved_definitions_of_one_vhost_can_be_copied_into_another() {
    let export = json!({ "vhosts": [{ "name": "a" }], "users": [], "queues": [{ "vhost": "a", "name": "q" }] });
    let objects = parsed(&export, Some("b")).unwrap().objects;
    let vhosts: Vec<_> = objects.iter().map(|object| object.id.vhost()).collect();
    assert_eq!(vhosts, [Some("b"); 2]);
}

#[test]
fn an_untyped_queue_gets_the_default_of_its_file_unless_a_broker_exported_it() {
    let mut export =
        json!({ "metadata": { "default_queue_type": "quorum" }, "queues": [{ "name": "q" }] });
    assert_eq!(
        parsed(&export, Some("a")).unwrap().objects[1].queue_type(),
        "quorum"
    );
    export["rabbit_version"] = "3.12.14".into();
    assert_eq!(
        parsed(&export, Some("a")).unwrap().objects[1].queue_type(),
        "classic"
    );
}

#[test]
fn an_argument_is_judged_by_queue_type_and_release() {
    for (arguments, release, words) in [
        (
            json!({ "x-max-length": "5000" }),
            "3.10.8",
            Some("x-max-length must be a whole number, 0 or more"),
        ),
        (json!({ "x-consumer-timeout": 1 }), "4.2.5", None),
        (
            json!({ "x-consumer-timeout": 1 }),
            "4.3.5",
            Some("a classic queue cannot have x-consumer-timeout"),
        ),
        (
            json!({ "x-queue-type": "stream" }),
            "3.8.19",
            Some("this cluster has no queue type stream"),
        ),
    ] {
        let export = json!({ "queues": [{ "name": "q", "arguments": arguments }] });
        let saved = parsed(&export, Some("a")).unwrap();
        let version = Version::parse(release);
        let cluster = Admission {
            live: &Definitions::default(),
            saved: &saved,
            version: Some(&version),
        };
        let rejection = cluster.check(&saved.objects[1]).err();
        assert_eq!(rejection.map(|it| it.to_string()).as_deref(), words);
    }
}

#[test]
fn users_are_sent_with_the_release_that_hashed_their_passwords() {
    let export = json!({ "rabbit_version": "3.5.7", "vhosts": [],
        "users": [{ "name": "a", "password_hash": "AAAA", "tags": "" }] });
    let user = parsed(&export, None).unwrap().objects.remove(0);
    assert_eq!(sent(&export, &[user.id])["rabbit_version"], "3.5.7");
}

/// The example of RabbitMQ's guide to passwords.
#[test]
fn a_plain_password_is_compared_with_its_hash() {
    let user = |field: &str, value: &str| {
        let export = json!({ "vhosts": [], "users": [{ "name": "a", field: value }] });
        parsed(&export, None).unwrap().objects.remove(0)
    };
    let present = user(
        "password_hash",
        "kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR",
    );
    assert!(user("password", "test12").has_password_of(&present));
    assert!(!user("password", "test13").has_password_of(&present));
    assert!(!user("password_hash", "").has_password_of(&present));
}

//! What discovery makes of the answers of a management API.

use super::{Alone, ApiFacts, ask};
use crate::discover::found::LeadsTo;
use crate::discover::{ApiAccess, DiscoveryTarget};
use rmqtop_model::{FailureKind, NodeName};
use serde_json::json;
use wiremock::matchers::{header, path_regex};
use wiremock::{Mock, MockServer, ResponseTemplate};

fn found(is_resolved: [bool; 2]) -> ApiFacts {
    let Ok(DiscoveryTarget::Api(target)) =
        DiscoveryTarget::parse("https://b-12.mq.example.com:443")
    else {
        panic!("this is a URL");
    };
    let names = ["rabbit@ip-10-0-0-1.internal", "rabbit@ip-10-0-0-2.internal"];
    let names = names.map(|name| NodeName::parse(name).unwrap());
    let overview = json!({"node": names[1].as_str(), "listeners":
        [{"protocol": "https", "port": 15671, "node": names[0].as_str()}]});
    let mut facts = ApiFacts::default();
    facts.take_members(
        &target,
        &overview,
        names.into_iter().zip(is_resolved).collect(),
    );
    facts
}

#[tokio::test]
async fn the_token_the_prefix_and_the_files_are_used() {
    let server = MockServer::start().await;
    let nodes = json!([{"name": "rabbit@localhost"}]);
    Mock::given(header("authorization", "Bearer t0ken"))
        .and(path_regex("^/mq/api/"))
        .respond_with(ResponseTemplate::new(200).set_body_json(nodes))
        .mount(&server)
        .await;
    let Ok(DiscoveryTarget::Api(target)) = DiscoveryTarget::parse(&format!("{}/mq", server.uri()))
    else {
        panic!("this is a URL");
    };
    let token = ApiAccess {
        token_command: Some("echo t0ken".to_owned()),
        ..ApiAccess::default()
    };
    let facts = ask(&target, "guest", None, &token, Alone::ByName)
        .await
        .unwrap();
    assert_eq!((facts.members.len(), facts.user), (1, None));
    let file = || Some("/none/x.pem".into());
    for (ca_file, client_cert) in [(file(), None), (None, file())] {
        let access = ApiAccess {
            ca_file,
            client_cert,
            ..token.clone()
        };
        let words = ask(&target, "guest", None, &access, Alone::ByName)
            .await
            .unwrap_err();
        assert!(words.contains("/none/x.pem"), "{words}");
    }
}

#[test]
fn one_address_represents_members_that_do_not_resolve() {
    let facts = found([false, false]);
    let [front] = facts.members.as_slice() else {
        panic!("{facts:?}");
    };
    assert_eq!(front.leads_to, LeadsTo::Cluster);
    assert_eq!((front.name.as_str(), front.port), ("b-12", Some(443)));
    assert_eq!(front.address, "b-12.mq.example.com");
    assert_eq!(front.node.as_str(), "rabbit@ip-10-0-0-1.internal");
    assert_eq!(facts.gaps.len(), 1);
}

#[test]
fn resolvable_members_get_their_own_addresses() {
    let facts = found([true, true]);
    let addresses: Vec<_> = facts.members.iter().map(|it| it.address.as_str()).collect();
    assert_eq!(addresses, ["ip-10-0-0-1.internal", "ip-10-0-0-2.internal"]);
    let ports: Vec<_> = facts.members.iter().map(|it| it.port).collect();
    assert_eq!(ports, [Some(15671), Some(443)]);
}

#[tokio::test]
async fn members_that_resolve_but_do_not_answer_are_behind_the_target() {
    let server = MockServer::start().await;
    let names = ["a@localhost", "b@localhost"];
    let listeners = names.map(|node| json!({"protocol": "http", "port": 1, "node": node}));
    let answers = [
        ("nodes", json!(names.map(|name| json!({"name": name})))),
        ("overview|whoami", json!({"listeners": listeners})),
    ];
    for (path, answer) in answers {
        let answer = ResponseTemplate::new(200).set_body_json(answer);
        let mock = Mock::given(path_regex(path)).respond_with(answer);
        mock.mount(&server).await;
    }
    let Ok(DiscoveryTarget::Api(target)) = DiscoveryTarget::parse(&server.uri()) else {
        panic!("this is a URL");
    };
    let (password, access) = ("x".into(), ApiAccess::default());
    let facts = ask(&target, "a", Some(&password), &access, Alone::ByName)
        .await
        .unwrap();
    let found: Vec<_> = facts
        .members
        .iter()
        .map(|it| (it.leads_to, it.port))
        .collect();
    assert_eq!(found, [(LeadsTo::Cluster, Some(target.port))]);
}

#[test]
fn each_fault_of_tls_has_its_option() {
    use rustls::{AlertDescription, CertificateError, Error};
    let other_name = CertificateError::NotValidForNameContext {
        expected: "10.0.0.1".try_into().unwrap(),
        presented: Vec::new(),
    };
    for (error, option) in [
        (CertificateError::UnknownIssuer.into(), "--ca-file"),
        (other_name.into(), "a name in its certificate"),
        (
            Error::AlertReceived(AlertDescription::CertificateRequired),
            "--client-cert",
        ),
        (
            Error::AlertReceived(AlertDescription::UnknownCA),
            "--client-cert",
        ),
    ] {
        let advice = super::advice(FailureKind::Tls, &error.to_string());
        assert!(advice.ends_with(option), "{error}: {advice}");
    }
}

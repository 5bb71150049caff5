//! Checks that no answer in a survey is stale when the last one arrives.

use super::{Fleet, survey};
use rmqtop_connections::config::file;
use rmqtop_model::{
    FailureKind, Mode, Model, NodeName, ObjectQuery, QueueName, Resource, SourceKind, Subject,
    VhostName, clock,
};
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::Duration;
use strum::IntoEnumIterator;
use wiremock::matchers::{path, path_regex};
use wiremock::{Mock, MockServer, ResponseTemplate};

fn json(body: &str) -> ResponseTemplate {
    ResponseTemplate::new(200).set_body_raw(body.to_owned(), "application/json")
}

/// One member, with the file of its password.
fn fleet_of(server: &MockServer) -> (Fleet, tempfile::NamedTempFile) {
    let mut password = tempfile::NamedTempFile::new().unwrap();
    let mode = std::fs::Permissions::from_mode(0o600);
    password.as_file().set_permissions(mode).unwrap();
    password.write_all(b"word").unwrap();
    let text = format!(
        r#"
[clusters.prod.management]
username = "mon"
password_file = "{}"
port = {}

[[clusters.prod.hosts]]
name = "mq1"
address = "127.0.0.1"
node = "rabbit@mq1"
"#,
        password.path().display(),
        server.address().port()
    );
    let config = file::parse(Path::new("/etc/rmqtop/config.toml"), &text).unwrap();
    let fleet = Fleet::new(config.choose(None).unwrap(), &BTreeMap::new());
    (fleet, password)
}

/// A slow list must not leave other answers stale or missing: those that aged are polled again
/// afterwards, and those that it delays are awaited.
#[tokio::test]
async fn sources_are_polled_again_after_a_slow_listing() {
    let server = MockServer::start().await;
    let takes = survey::STILL_NEW + Duration::from_millis(300);
    let overview =
        r#"{"node":"rabbit@mq1","object_totals":{"queues":0},"rabbitmq_version":"4.3.6"}"#;
    Mock::given(path("/api/queues"))
        .respond_with(json("[]").set_delay(takes))
        .mount(&server)
        .await;
    Mock::given(path("/api/overview"))
        .respond_with(json(overview))
        .mount(&server)
        .await;
    Mock::given(path_regex("/api/(nodes|whoami)"))
        .respond_with(json(r#"[{"name":"rabbit@mq1","running":true}]"#))
        .mount(&server)
        .await;
    let policies = || Mock::given(path("/api/policies"));
    let too_late = json("[]").set_delay(takes * 2);
    let once = policies().respond_with(too_late).up_to_n_times(1);
    once.mount(&server).await;
    policies().respond_with(json("[]")).mount(&server).await;
    let (fleet, _password) = fleet_of(&server);
    let kinds = [
        SourceKind::Management,
        SourceKind::Policies,
        SourceKind::Queues,
    ];
    let seen = fleet.survey(&kinds).await;
    let at = |kind| {
        // The last answer counts.
        let found = seen.iter().rfind(|it| it.source.kind == kind).unwrap();
        assert!(found.outcome.is_ok(), "{:?}", found.outcome);
        (found.at, found.took)
    };
    let (listed, took) = at(SourceKind::Queues);
    let (viewed, _) = at(SourceKind::Management);
    assert!(took >= takes && viewed >= listed);
    assert!(at(SourceKind::Policies).0 >= listed);
}

/// A node that has left refuses our login. `join` relies on that, however long its other sources took.
#[tokio::test]
async fn a_refused_login_is_renewed_without_logging_in_again() {
    let server = MockServer::start().await;
    Mock::given(path_regex("/api/.*"))
        .respond_with(ResponseTemplate::new(401))
        .mount(&server)
        .await;
    let (fleet, _password) = fleet_of(&server);
    let mut model = Model::new(fleet.inventory.clone());
    for mut seen in fleet.survey(&[SourceKind::Management]).await {
        // A slow answer would last longer.
        seen.took = Duration::ZERO;
        model.apply(seen);
    }
    tokio::time::sleep(survey::STILL_NEW + Duration::from_millis(300)).await;
    let logins = server.received_requests().await.unwrap().len();
    let before = clock::now();
    fleet.refresh(&mut model).await;
    let host = &model.inventory.nodes().next().unwrap().0.name;
    let status = model.source(SourceKind::Management, host).unwrap();
    let failure = status.failure.as_ref().unwrap();
    assert_eq!(failure.kind, FailureKind::Unauthorized);
    assert!(status.attempted_at >= before);
    assert_eq!(server.received_requests().await.unwrap().len(), logins);
}

/// Every row in the table of sources has a source.
#[test]
fn every_source_kind_has_a_source() {
    let text = include_str!("../../../../tests/fixtures/article.toml");
    // Only a HAProxy without a socket is asked whether its page takes commands.
    let text = text.replacen(r#"socket = "/run/haproxy/admin.sock", "#, "", 1);
    let config = file::parse(Path::new("/etc/rmqtop/config.toml"), &text).unwrap();
    let mut cluster = config.choose(None).unwrap().clone();
    let captures = |fleet: &Fleet| fleet.ids().iter().any(|id| id.kind == SourceKind::Adverts);
    assert!(
        !captures(&Fleet::new(&cluster, &BTreeMap::new())),
        "only if probes are allowed"
    );
    cluster.may_probe = Mode::Operate.may_probe().ok();
    cluster.sudo.extend(cluster.ssh.keys().cloned());
    let fleet = Fleet::new(&cluster, &BTreeMap::new());
    let queue = Subject::Queue {
        vhost: VhostName::new("/"),
        name: QueueName::new("orders"),
    };
    let listed = Subject::Resources(Resource::Exchanges);
    let node = Subject::Node(NodeName::parse("rabbit@rabbit-node1").unwrap());
    let vhost = Subject::Vhost(VhostName::new("/"));
    let object = Subject::Object(ObjectQuery {
        has_uris: false,
        path: "vhosts/%2F".to_owned(),
        fields: Vec::new(),
    });
    let about = [
        queue,
        node,
        listed,
        vhost,
        object,
        Subject::Queues(Vec::new()),
    ]
    .into_iter()
    .flat_map(|it| fleet.about(&it));
    let about = about.map(|source| source.id());
    let asked = fleet.ids().into_iter().chain(about);
    let asked: BTreeSet<SourceKind> = asked.map(|id| id.kind).collect();
    assert_eq!(asked, SourceKind::iter().collect());
}

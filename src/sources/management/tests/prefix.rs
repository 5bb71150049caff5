//! Checks that every request begins with the configured path prefix.

use super::{Bench, json, secret};
use crate::management::Api;
use rmqtop_connections::config::file;
use rstest::rstest;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use wiremock::matchers::any;
use wiremock::{Mock, MockServer};

#[rstest]
#[case("mq", "/mq")]
#[case("/a/mq/", "/a/mq")]
#[case("/", "")]
#[tokio::test]
async fn requests_use_the_prefix_however_it_is_written(#[case] written: &str, #[case] used: &str) {
    let (server, secret) = (MockServer::start().await, secret());
    let answer = Mock::given(any()).respond_with(json(200, "[]"));
    answer.mount(&server).await;
    let text = format!(
        "[clusters.a.management]\nusername = 'u'\npassword_file = '{}'\nport = {}\n\
         path_prefix = '{written}'\n\
         [[clusters.a.hosts]]\nname = 'node1'\naddress = '127.0.0.1'\nnode = 'rabbit@node1'\n",
        secret.path().display(),
        server.address().port()
    );
    let config = file::parse(Path::new("config.toml"), &text).unwrap();
    let api = Arc::new(Api::new(&config.clusters["a"], &BTreeMap::new()));
    Bench { api, secret }.policies().await.1.unwrap();
    let requests = server.received_requests().await.unwrap();
    let paths: Vec<&str> = requests.iter().map(|it| it.url.path()).collect();
    let wanted = ["whoami", "policies"].map(|path| format!("{used}/api/{path}"));
    assert_eq!(paths, wanted);
}

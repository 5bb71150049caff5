//! A URL instead of a configuration, against a mock of the management API.

use serde_json::{Value, json};
use std::fs;
use std::process::{Command, Stdio};
use tempfile::TempDir;
use wiremock::matchers::{any, basic_auth, path};
use wiremock::{Mock, MockServer, ResponseTemplate};

const PASSWORD: &str = "c@qzx/w#rd";
/// Its host name resolves, but the broker must only be asked at its URL.
const NODE: &str = "rabbit@localhost";

/// A broker, and a user's home without a configuration.
struct Desk {
    broker: MockServer,
    home: TempDir,
}

impl Desk {
    async fn new(prefix: &str, tag: &str) -> Self {
        let broker = MockServer::start().await;
        let overview = json!({"node": NODE, "cluster_name": "shop", "rabbitmq_version": "4.3.0"});
        let mut answers = vec![
            ("whoami", json!({"name": "me", "tags": [tag]})),
            ("overview", overview),
        ];
        if tag == "administrator" {
            answers.push(("nodes", json!([{"name": NODE, "running": true}])));
        }
        for (page, answer) in answers {
            let page = Mock::given(path(format!("{prefix}/api/{page}")));
            let answer = ResponseTemplate::new(200).set_body_json(answer);
            let page = page.and(basic_auth("me", PASSWORD)).respond_with(answer);
            page.mount(&broker).await;
        }
        let moved = ResponseTemplate::new(301).insert_header("location", format!("{prefix}/"));
        let root = Mock::given(path("/")).respond_with(moved);
        root.mount(&broker).await;
        let api = format!("{prefix}/api/");
        let rest = Mock::given(any()).respond_with(move |asked: &wiremock::Request| {
            let is_api = asked.url.path().starts_with(&api);
            ResponseTemplate::new(if is_api { 401 } else { 404 })
                .insert_header("www-authenticate", "Basic realm=\"RabbitMQ Management\"")
        });
        rest.mount(&broker).await;
        let home = tempfile::tempdir().unwrap();
        Self { broker, home }
    }

    fn url(&self) -> String {
        format!("http://me:{PASSWORD}@{}", self.broker.address())
    }

    fn configure(&self, text: &str) {
        let folder = self.home.path().join("rmqtop");
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join("config.toml"), text).unwrap();
    }

    /// The exit code and all output, which never has the password.
    fn rmqtop(&self, variables: &[(&str, &str)], args: &[&str]) -> (i32, String) {
        let output = Command::new(env!("CARGO_BIN_EXE_rmqtop"))
            .args(args)
            .env_clear()
            .env("HOME", self.home.path())
            .env("XDG_CONFIG_HOME", self.home.path())
            .env("RMQTOP_LOG", "info")
            .envs(variables.iter().copied())
            .stdin(Stdio::null())
            .output()
            .unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(!text.contains("qzx"), "{args:?}: {text}");
        (output.status.code().unwrap(), text)
    }

    /// The name under which `status` reports the cluster.
    fn name(&self, variables: &[(&str, &str)], args: &[&str]) -> String {
        let args = [args, &["status", "--format", "json"]].concat();
        let (code, text) = self.rmqtop(variables, &args);
        assert_eq!(code, 0, "{text}");
        let report: Value = serde_json::from_str(text.lines().next().unwrap()).unwrap();
        report["cluster"].as_str().unwrap().to_owned()
    }
}

fn entry(keys: &str, port: u16, node: &str) -> String {
    format!(
        "[clusters.prod]\n{keys}\n\
         management = {{ username = 'x', password_env = 'LOGIN', port = {port} }}\n\
         hosts = [{{ name = 'mq', address = '127.0.0.1', node = '{node}' }}]\n"
    )
}

#[tokio::test]
async fn every_way_to_give_a_url_needs_and_writes_no_configuration() {
    let desk = Desk::new("/mq", "administrator").await;
    let (url, address) = (desk.url(), desk.broker.address());
    let pasted = format!("{url}/mq/index.html#/queues");
    assert_eq!(desk.name(&[], &[&pasted]), "shop");
    assert_eq!(desk.name(&[], &["--url", &url]), "shop", "without prefix");
    assert_eq!(desk.name(&[("RMQTOP_URL", &url)], &[]), "shop");
    let bare = format!("me@{address}");
    assert_eq!(
        desk.name(&[("RMQTOP_PASSWORD", PASSWORD)], &[&bare]),
        "shop"
    );
    let (code, text) = desk.rmqtop(&[], &[&bare, "check"]);
    assert!(code == 3 && text.contains("RMQTOP_PASSWORD"), "{text}");
    let (_, text) = desk.rmqtop(&[], &[&format!("{url}/other"), "check"]);
    assert!(text.contains("path_prefix"), "{text}");
    assert!(!desk.home.path().join("rmqtop").exists());
}

#[tokio::test]
async fn a_configuration_wins_over_the_variable_but_not_over_the_option() {
    let desk = Desk::new("", "administrator").await;
    let (url, other) = (desk.url(), MockServer::start().await);
    desk.configure(&entry("", other.address().port(), NODE));
    assert_eq!(desk.name(&[("RMQTOP_URL", &url)], &[]), "prod");
    assert_eq!(desk.name(&[], &["--url", &url]), "shop");
    desk.configure(&entry("", desk.broker.address().port(), NODE));
    assert_eq!(
        desk.name(&[], &["--url", &url]),
        "prod",
        "they share a lock"
    );
}

#[tokio::test]
async fn a_read_only_cluster_stays_so_under_its_url() {
    let desk = Desk::new("", "administrator").await;
    let (url, port) = (desk.url(), desk.broker.address().port());
    let other = MockServer::start().await;
    let elsewhere = other.address().port();
    let resume = [&url, "resume", "20260101-000000-abcd", "--execute"];
    for (port, node, is_it) in [
        (port, "other@mq", true),
        (elsewhere, NODE, true),
        (elsewhere, "other@mq", false),
    ] {
        desk.configure(&entry("read_only = true", port, node));
        let (_, text) = desk.rmqtop(&[], &resume);
        assert_eq!(text.contains("prod as read_only"), is_it, "{text}");
    }
    let probe = "name = 'mq', ssh = 'watcher@mq', probe = '/usr/local/sbin/probe'";
    for (keys, is_it) in [("", true), ("api_changes = true", false)] {
        desk.configure(&entry(keys, port, NODE).replace("name = 'mq'", probe));
        let (_, text) = desk.rmqtop(&[], &resume);
        assert_eq!(text.contains("prod as read_only"), is_it, "{text}");
    }
    desk.configure("[clusters.prod");
    let (code, text) = desk.rmqtop(&[], &resume);
    assert!(code == 1 && text.contains("config.toml:1"), "{text}");
}

#[tokio::test]
async fn tls_is_never_given_up() {
    let desk = Desk::new("", "administrator").await;
    let url = desk.url().replace("http:", "https:");
    assert_eq!(desk.rmqtop(&[], &[&url, "status"]).0, 1);
    assert!(desk.broker.received_requests().await.unwrap().is_empty());
}

#[tokio::test]
async fn a_user_with_one_virtual_host_can_init() {
    let desk = Desk::new("", "policymaker").await;
    let (code, text) = desk.rmqtop(&[], &["init", &desk.url(), "--output", "-"]);
    assert_eq!(code, 0, "{text}");
    assert!(text.contains(&format!("node = \"{NODE}\"")), "{text}");
    assert!(text.contains("lacks the tag monitoring"), "{text}");
}

#[tokio::test]
async fn a_wrong_command_line_says_what_was_meant_without_the_password() {
    let desk = Desk::new("", "administrator").await;
    let url = desk.url();
    let (flag, foreign) = (format!("--url={url}"), url.replace("http:", "ftp:"));
    let rows: [(&[&str], &str); 17] = [
        (&[&url, "--cluster", "x"], "--cluster or --config"),
        (&["--config", "x", "status", &flag], "--cluster or --config"),
        (&[&url, &flag], "only one URL"),
        (&[&foreign], "its scheme"),
        (&["status", &url], "with --url"),
        (&["plan", &url], "with --url"),
        (&["what-if", &url], "write --url"),
        (&["lint", "me:qzx@mq:15672"], "write --url"),
        (&["lint", "http://me:qzx@mq:99999"], "write --url"),
        (&["--color", &url], "me:***@"),
        (&["-H", "mq"], "with --url"),
        (&["statsu", "--format", "json"], "'status'"),
        (&["plan", "purge"], "'queue-purge'"),
        (&["run", "reset"], "'leave'"),
        (&["plan", "peek"], "'queue-look'"),
        (&["plan", "queue-prgue"], "'queue-purge'"),
        (&["replay"], "'plan queue-replay'"),
    ];
    for (args, words) in rows {
        let (code, text) = desk.rmqtop(&[], args);
        assert!(code == 64 && text.contains(words), "{args:?}: {text}");
    }
}

#[tokio::test]
async fn a_single_broker_has_no_redundancy_to_report() {
    let desk = Desk::new("", "administrator").await;
    let (_, status) = desk.rmqtop(&[], &[&desk.url(), "status"]);
    assert!(status.contains(NODE), "{status}");
    assert!(!status.contains("Redundancy"), "{status}");
    let (_, without) = desk.rmqtop(&[], &[&desk.url(), "what-if", NODE]);
    assert!(without.contains("clients cannot connect"), "{without}");
    assert!(!without.contains("majority"), "{without}");
}

#[tokio::test]
async fn check_names_a_missing_path_prefix() {
    let desk = Desk::new("/mq", "administrator").await;
    desk.configure(&entry("", desk.broker.address().port(), NODE));
    let (_, text) = desk.rmqtop(&[("LOGIN", PASSWORD)], &["check"]);
    assert!(text.contains("set path_prefix"), "{text}");
}

//! The JSON of earlier releases: every field is still there, with the same type. A fixture lists one
//! field on each line, as `.path[].to: type`, or without a type if it was null.

use crate::{Home, RELEASES, cluster, fixture, text_of};
use rmqtop_cli::StatusReport;
use rmqtop_runbooks::documents;
use rmqtop_runbooks::{Action, RestartManner};
use rmqtop_testkit::doubles::clock;
use rmqtop_testkit::planning;
use rstest::rstest;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;
use tokio::time::timeout;
use wiremock::matchers::path_regex;
use wiremock::{Mock, MockServer, ResponseTemplate};

/// What the mock serves, from the recording of a cluster with a stopped app.
const PAGES: [(&str, &str); 7] = [
    ("/api/overview", "node1.overview.json"),
    ("/api/nodes", "node1.nodes.json"),
    ("/api/feature-flags", "feature-flags.json"),
    ("/api/queues", "queues.json"),
    ("/api/connections", "connections.json"),
    ("/api/policies", "policies.json"),
    ("/stats(;.*)?", "lb1.stats.csv"),
];

/// Removes the fields of `value`, which is at `path`, from `missing`.
fn tick_off(missing: &mut BTreeSet<&str>, path: &str, value: &Value) {
    missing.remove(path);
    let kind = match value {
        Value::Null => return,
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(items) => {
            for item in items {
                tick_off(missing, &format!("{path}[]"), item);
            }
            "list"
        }
        Value::Object(fields) => {
            for (key, field) in fields {
                tick_off(missing, &format!("{path}.{key}"), field);
            }
            "object"
        }
    };
    missing.remove(format!("{path}: {kind}").as_str());
}

/// The changelog has the upgrade step for `suspected`, and for these copies of other fields, which the manual never showed.
fn is_withdrawn(field: &str) -> bool {
    let copies = [
        ".change.haproxy.socket",
        ".before[].on",
        ".already[].on",
        ".after[].on",
    ];
    field.contains(".suspected")
        || copies
            .iter()
            .any(|copy| field.contains(&format!(".steps[]{copy}")))
}

fn assert_has_the_fields_of(list: &str, value: &Value) {
    for release in RELEASES {
        let fields = text_of(&format!("{release}/{list}"));
        let mut missing = fields
            .lines()
            .filter(|field| !is_withdrawn(field))
            .collect();
        tick_off(&mut missing, "", value);
        assert!(missing.is_empty(), "{release}/{list}: {missing:?}");
    }
}

#[test]
fn a_plan_has_every_field_and_can_be_read_back() {
    let action = Action::RollingRestart {
        only: Vec::new(),
        manner: RestartManner::Service,
    };
    let plan = planning::plan(&action, &cluster().model(clock()), clock()).unwrap();
    let json: Value = serde_json::from_str(&documents::json::plan(&plan).unwrap()).unwrap();
    assert_has_the_fields_of("plan.txt", &json);
    let mut steps = json["plan"]["steps"].as_array().unwrap().iter();
    let drain = steps
        .find(|it| it["change"]["haproxy"].is_object())
        .unwrap();
    assert_eq!(drain["change"]["haproxy"]["via"], "/run/haproxy/admin.sock");
    for field in ["already", "after"] {
        assert_eq!(drain[field][0]["row"]["on"], "rabbit-node1");
    }
}

/// The mock has no VIP and no alarm.
#[test]
fn the_status_of_a_whole_cluster_has_every_field() {
    let mut cluster = cluster();
    cluster.alarms = vec![2];
    let model = cluster.model(clock());
    let report = StatusReport::new(&model, rmqtop_testkit::reported(&model, clock()), clock());
    assert_has_the_fields_of("status.txt", &serde_json::to_value(report).unwrap());
}

pub(super) async fn mock() -> MockServer {
    let server = MockServer::start().await;
    for (path, file) in PAGES {
        let body = fs::read(fixture("../4.3/app_stopped").join(file)).unwrap();
        let page = Mock::given(path_regex(format!("^{path}$")));
        let page = page.respond_with(ResponseTemplate::new(200).set_body_bytes(body));
        page.mount(&server).await;
    }
    server
}

/// Gives one member an alarm with an odd watermark, so that a finding has a cause.
async fn lower_a_watermark(server: &MockServer) {
    let text = text_of("../4.3/app_stopped/node1.nodes.json");
    let mut nodes: Value = serde_json::from_str(&text).unwrap();
    nodes[0]["mem_alarm"] = true.into();
    nodes[0]["mem_limit"] = 1000.into();
    let page = Mock::given(path_regex("^/api/nodes$"));
    let page = page.respond_with(ResponseTemplate::new(200).set_body_json(nodes));
    page.with_priority(1).mount(server).await;
}

/// The fields that a command does not print. One that streams is ended once it has printed them all.
async fn missing_from(mut command: Command, fields: &str) -> BTreeSet<&str> {
    let promised = fields.lines().filter(|field| !is_withdrawn(field));
    let mut missing: BTreeSet<&str> = promised.collect();
    command.stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.kill_on_drop(true).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    let reading = async {
        let mut document = String::new();
        while !missing.is_empty()
            && let Some(line) = lines.next_line().await.unwrap()
        {
            document.push_str(&line);
            if !line.starts_with(' ')
                && let Ok(value) = serde_json::from_str(&document)
            {
                tick_off(&mut missing, "", &value);
                document.clear();
            }
        }
    };
    timeout(Duration::from_secs(30), reading).await.ok();
    missing
}

#[rstest]
#[tokio::test]
async fn every_command_prints_every_field(
    #[values(RELEASES[0], RELEASES[1], RELEASES[2], RELEASES[3], RELEASES[4], RELEASES[5], RELEASES[6], RELEASES[7])]
    release: &str,
) {
    let (server, home) = (mock().await, Home::of(release));
    lower_a_watermark(&server).await;
    home.configure(&text_of("mock.toml").replace("PORT", &server.address().port().to_string()));
    let outputs = text_of(&format!("{release}/outputs.txt"));
    let mut faults = Vec::new();
    for output in outputs.split("\n\n") {
        let (command, fields) = output.split_once('\n').unwrap();
        let args = command.strip_prefix("$ ").unwrap();
        let mut command = home.rmqtop(args);
        if args.starts_with("history") {
            // Its incidents are the runs of the fixtures, which are older than its default of one day.
            command.args(["--since", "2026-12-01"]);
        }
        let missing = missing_from(command.into(), fields).await;
        faults.extend(missing.iter().map(|field| format!("{args}: {field}")));
    }
    assert!(faults.is_empty(), "{faults:#?}");
}

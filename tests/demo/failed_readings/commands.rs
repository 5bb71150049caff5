//! `check` and the lists, as the program runs them against a simulated cluster whose readings fail.

use super::table::Row;
use rmqtop_cli::Demo;
use rmqtop_simulator::{Failure, Fault};
use rstest::rstest;
use std::fmt::Write;
use std::process::{Command, Stdio};

async fn healthy() -> Demo {
    Demo::of(Row::parse("4.3 healthy | - | none").world())
        .await
        .unwrap()
}

/// The exit code and the output of the program, which has only the management API.
async fn rmqtop(demo: &Demo, line: &str, fault: Option<(&str, Failure)>) -> (i32, String) {
    let fault = fault.map(|(reading, failure)| Fault {
        reading: reading.to_owned(),
        failure,
        host: None,
    });
    demo.simulation.stage.faults().set(fault);
    let mut config =
        "[clusters.demo]\nmanagement = { username = 'demo', password_env = 'LOGIN' }\n".to_owned();
    for (host, node) in demo.simulation.cluster.inventory.nodes() {
        let (name, port) = (&host.name, host.port.unwrap());
        let keys =
            format!("name = '{name}'\naddress = '127.0.0.1'\nport = {port}\nnode = '{node}'");
        writeln!(
            config,
            "[[clusters.demo.hosts]]\n{keys}\nservices = {{ broker = '{name}' }}"
        )
        .unwrap();
    }
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("config.toml");
    std::fs::write(&path, config).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_rmqtop"));
    command.arg("--config").arg(path).args(line.split(' '));
    command
        .env_clear()
        .env("HOME", home.path())
        .env("LOGIN", "guest");
    let running = tokio::task::spawn_blocking(move || command.stdin(Stdio::null()).output());
    let output = running.await.unwrap().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.code().unwrap(), text)
}

#[tokio::test]
async fn check_is_not_calm_while_a_query_fails() {
    let demo = healthy().await;
    let (code, text) = rmqtop(&demo, "check", None).await;
    assert_eq!(code, 0, "{text}");
    let mut calm = Vec::new();
    let mut readings = demo.simulation.stage.faults().take_readings();
    readings.retain(|reading, _| !super::table::is_spare(reading));
    let failures = [Failure::Error, Failure::Cut].into_iter().cycle();
    for (reading, failure) in readings.into_keys().zip(failures) {
        let (code, _) = rmqtop(&demo, "check", Some((&reading, failure))).await;
        if code == 0 {
            calm.push(reading);
        }
    }
    assert_eq!(calm, Vec::<String>::new());
}

#[rstest]
#[case("queues", "GET /api/queues*")]
#[case("connections", "GET /api/connections*")]
#[case("channels", "GET /api/channels*")]
#[case("policies", "GET /api/policies*")]
#[case("list exchanges", "GET /api/exchanges*")]
#[case("list users", "GET /api/users*")]
#[tokio::test]
async fn a_list_fails_if_a_row_cannot_be_decoded(#[case] line: &str, #[case] reading: &str) {
    let demo = healthy().await;
    let (code, text) = rmqtop(&demo, line, None).await;
    assert_eq!(code, 0, "{text}");
    let (code, text) = rmqtop(&demo, line, Some((reading, Failure::BadRows))).await;
    assert_eq!(code, 1, "{text}");
}

//! Checks the parsing of host output, and how each failure is reported.

use super::{Services, parse_runtimes};
use crate::scripted::{Script, fixture};
use crate::source::Source;
use proptest::prelude::*;
use rmqtop_commands::Read;
use rmqtop_model::{FailureKind, NodeName, Payload, ServiceNames, UnitState};

fn units() -> Read {
    Read::UnitStates {
        of: ServiceNames::default(),
    }
}

/// The output of systemd, shortened.
fn blocks(states: [&str; 2]) -> String {
    states
        .map(|state| format!("ActiveState={state}\n\n"))
        .concat()
}

/// While the service is starting, its log shows what it waits for.
#[tokio::test]
async fn start_log_is_fetched_only_while_the_service_starts() {
    let read = Read::StartLog {
        node: NodeName::parse("rabbit@h").unwrap(),
        service: ServiceNames::default().broker,
    };
    let script = Script::new()
        .answer(units(), 0, &blocks(["activating", "active"]), "")
        .answer(Read::Runtimes, 0, "", "")
        .answer(read, 0, "log=inconsistent_cluster\nrubbish\n", "");
    let Ok(Payload::Services(report)) = services(script).await else {
        panic!("no report");
    };
    assert_eq!(report.start_log.len(), 1);
    // Any command without a scripted answer would fail the test.
    let script = Script::new()
        .answer(units(), 0, &blocks(["inactive", "active"]), "")
        .answer(Read::Runtimes, 0, "", "");
    assert!(services(script).await.is_ok());
}

async fn services(script: Script) -> Result<Payload, FailureKind> {
    let reach = script.reach();
    let report = Services {
        reach,
        names: ServiceNames::default(),
        node: NodeName::parse("rabbit@h").ok(),
    }
    .observe()
    .await;
    report.outcome.map_err(|failure| failure.kind)
}

#[tokio::test]
async fn inactive_units_and_a_stopped_epmd_are_not_errors() {
    let script = Script::new()
        .answer(units(), 0, &blocks(["inactive", "failed"]), "")
        .answer(
            Read::Runtimes,
            1,
            "",
            "epmd: Cannot connect to local epmd\n",
        );
    let Ok(Payload::Services(report)) = services(script).await else {
        panic!("no report");
    };
    assert_eq!(report.rabbitmq, Some(UnitState::Inactive));
    assert_eq!(report.haproxy, Some(UnitState::Failed));
    assert_eq!(report.runtimes, Some(Vec::new()));
}

#[tokio::test]
async fn a_failed_epmd_query_means_unknown_not_empty() {
    let script = Script::new()
        .answer(units(), 0, &blocks(["active"; 2]), "")
        .fail(
            Read::Runtimes,
            FailureKind::Absent,
            "epmd: command not found",
        );
    let Ok(Payload::Services(report)) = services(script).await else {
        panic!("no report");
    };
    assert_eq!(report.runtimes, None);
    let script = Script::new()
        .answer(units(), 0, &blocks(["active"; 2]), "")
        .fail(Read::Runtimes, FailureKind::Lost, "the connection was lost");
    assert_eq!(services(script).await, Err(FailureKind::Lost));
}

#[tokio::test]
async fn no_answer_from_systemd_is_a_failure() {
    let words = "System has not been booted with systemd as init system\n";
    let script = Script::new()
        .answer(units(), 1, "", words)
        .answer(Read::Runtimes, 0, "", "");
    assert_eq!(services(script).await, Err(FailureKind::Server));
}

#[tokio::test]
async fn queries_the_configured_units() {
    let names = ServiceNames {
        broker: "rabbitmq-server@2".parse().unwrap(),
        haproxy: "lb.service".parse().unwrap(),
        ..ServiceNames::default()
    };
    let of = names.clone();
    let words = Read::UnitStates { of: names.clone() }.argv().args;
    assert!(
        words.ends_with(&["rabbitmq-server@2", "lb.service"].map(str::to_owned)),
        "{words:?}"
    );
    let script = Script::new()
        .answer(Read::UnitStates { of }, 0, &blocks(["active"; 2]), "")
        .answer(Read::Runtimes, 0, "", "");
    let reach = script.reach();
    let report = Services {
        reach,
        names,
        node: None,
    }
    .observe()
    .await;
    assert!(report.outcome.is_ok(), "{report:?}");
}

#[test]
fn parses_the_names_registered_in_epmd() {
    let text = "epmd: up and running on port 4369 with data:\nname rabbit at port 25672\n\
                name hop at port at port 1\n";
    let names: Vec<String> = parse_runtimes(text)
        .iter()
        .map(ToString::to_string)
        .collect();
    assert_eq!(names, ["rabbit", "hop at port"]);
}

#[tokio::test]
async fn host_without_ssh_is_reported_as_not_configured() {
    let mut reach = Script::new().reach();
    reach.link = None;
    let failure = Services {
        reach,
        names: ServiceNames::default(),
        node: None,
    }
    .observe()
    .await
    .outcome
    .unwrap_err();
    assert_eq!(failure.kind, FailureKind::NotConfigured);
}

#[rstest::rstest]
#[tokio::test]
async fn parses_service_states_of_recorded_hosts(
    #[values("3.10", "4.0", "4.3", "4.4")] release: &str,
) {
    let of = |situation: &str, file: &str| fixture(release, situation, file).unwrap();
    for (situation, node) in [
        ("healthy", "node1"),
        ("healthy", "node3"),
        ("app_stopped", "node3"),
        ("drained", "node3"),
    ] {
        // Recorded from `systemctl is-active`.
        let words = of(situation, &format!("{node}.units.txt"));
        let words = words.lines().map(|word| format!("ActiveState={word}\n\n"));
        let script = Script::new()
            .answer(units(), 0, &words.collect::<String>(), "")
            .answer(
                Read::Runtimes,
                0,
                &of(situation, &format!("{node}.epmd.txt")),
                "",
            );
        let Ok(Payload::Services(report)) = services(script).await else {
            panic!("no report");
        };
        // A stopped app leaves its service and its Erlang VM running.
        assert_eq!(report.rabbitmq, Some(UnitState::Active));
        let runtimes = report.runtimes.unwrap();
        assert!(
            runtimes.iter().any(|name| name.raw() == "rabbit"),
            "{runtimes:?}"
        );
        let balancing = if node == "node1" {
            UnitState::Active
        } else {
            UnitState::Inactive
        };
        assert_eq!(report.haproxy, Some(balancing));
    }
    assert_eq!(fixture(release, "host_dead", "node3.units.txt"), None);
}

proptest! {
    #[test]
    fn the_parsers_never_panic(text in ".{0,200}") {
        parse_runtimes(&text);
    }
}

//! The commands in advice name their cluster: in JSON, in the input of `--on-critical`, and in the way back of
//! an old journal.

use crate::outputs::mock;
use crate::{Home, text_of};
use rstest::rstest;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;
use tokio::time::timeout;
use wiremock::matchers::path_regex;
use wiremock::{Mock, MockServer, ResponseTemplate};

const AIMED_CHECK: &str = "`rmqtop check --cluster prod`";

/// A cluster whose load balancer cannot reach a running member.
async fn unreachable_member() -> (MockServer, Home) {
    let server = mock().await;
    let stats = text_of("../4.3/app_stopped/lb1.stats.csv").replacen(",UP,", ",DOWN,", 1);
    Mock::given(path_regex("^/stats"))
        .respond_with(ResponseTemplate::new(200).set_body_string(stats))
        .with_priority(1)
        .mount(&server)
        .await;
    let home = Home::new();
    home.configure(&text_of("mock.toml").replace("PORT", &server.address().port().to_string()));
    (server, home)
}

#[rstest]
#[case("check")]
#[case("check --format json")]
#[case("check --all --format json")]
#[case("status --format json")]
#[case("plan queue-purge --pattern absent --format json")]
#[tokio::test]
async fn advice_names_its_cluster(#[case] args: &str) {
    let (_server, home) = unreachable_member().await;
    let output = Command::from(home.rmqtop(args)).output().await.unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(text.contains(AIMED_CHECK), "{text}");
}

#[tokio::test]
async fn the_input_of_a_pager_names_its_cluster() {
    let (_server, home) = unreachable_member().await;
    let mut watch = Command::from(home.rmqtop("watch --on-critical cat;echo"));
    watch.stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = watch.kill_on_drop(true).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    let paged = async {
        while !lines
            .next_line()
            .await
            .unwrap()
            .unwrap()
            .contains(AIMED_CHECK)
        {}
    };
    timeout(Duration::from_secs(60), paged).await.unwrap();
}

#[tokio::test]
async fn an_argument_that_looks_like_a_command_is_left_alone() {
    let (server, home) = unreachable_member().await;
    let queues = text_of("../4.3/app_stopped/queues.json");
    Mock::given(path_regex("^/api/queues/%2F$"))
        .respond_with(ResponseTemplate::new(200).set_body_string(queues))
        .mount(&server)
        .await;
    let mut plan = Command::from(home.rmqtop("plan queue-purge --pattern"));
    let output = plan.arg("rmqtop check").output().await.unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(text.contains("matches rmqtop check\n"), "{text}");
    assert!(text.contains("`rmqtop queues --cluster prod`"), "{text}");
}

#[rstest]
#[case("d07d64a6/journals/bind", &["undo RUN"])]
#[case("d07d64a6/journals/policy-set", &["undo RUN"])]
#[case("d07d64a6/journals/user-delete", &["undo RUN"])]
#[case("a603a899/journals/quorum-migrate", &["run quorum-migrate --pause-clients --undo RUN"])]
#[case("a603a899/journals/queue-delete", &["undo RUN", "run queue-import", "run queue-import"])]
fn an_old_journal_shows_its_way_back(#[case] journal: &str, #[case] commands: &[&str]) {
    let home = Home::new();
    let run = home.keep(&text_of(&format!("{journal}.jsonl"))).to_string();
    let text = home.prints(&format!("runs {run} --url http://anna:hidden@127.0.0.1:1"));
    let ways: Vec<&str> = text
        .lines()
        .filter(|line| line.starts_with("to "))
        .collect();
    assert_eq!(ways.len(), commands.len(), "{text}");
    for (way, command) in ways.iter().zip(commands) {
        let command = command.replace("RUN", &run);
        let aimed = format!(": rmqtop --url http://anna@127.0.0.1:1 {command}");
        assert!(way.contains(&aimed), "{way}");
    }
}

#[rstest]
fn the_steps_of_a_run_name_their_cluster(
    #[values("", " --format markdown", " --follow")] options: &str,
) {
    let home = Home::new();
    let run = home.keep(&text_of("a603a899/journals/queue-delete.jsonl"));
    let text = home.prints(&format!("runs {run}{options}"));
    assert!(
        text.contains("rmqtop --cluster lab run queue-export tmp.a"),
        "{text}"
    );
}

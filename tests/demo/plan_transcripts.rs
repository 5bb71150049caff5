//! Each runbook's plan or refusal in each scenario of the demo. Scenarios with the same answer share it.

use crate::routes::typed;
use futures_util::{StreamExt, stream};
use regex::Regex;
use rmqtop_executor::Engine;
use rmqtop_runbooks::{Attestation, Plan, Preflight, Runbook, Verdict};
use rmqtop_simulator::{Release, Scenario};
use rmqtop_testkit::transcript;
use rstest::rstest;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::LazyLock;
use strum::IntoEnumIterator;

const COMMANDS: &str = include_str!("../transcripts/runbooks.txt");
const MOST_QUEUES: usize = 200;
const AT_ONCE: usize = 5;

fn commands() -> impl Iterator<Item = &'static str> {
    COMMANDS.lines().filter(|line| !line.starts_with('#'))
}

/// The simulated cluster runs in real time, so counts, ages, ports and stamps differ from one run to the next.
fn without_figures(text: &str) -> String {
    static FIGURE: LazyLock<Regex> = LazyLock::new(|| {
        let units = r"( ?(ms|[kMG]?B|%)\b|[smh]( [0-9]+[smh])?\b| s\b)?";
        Regex::new(&format!(
            r"/tmp/[^ '\n]*|\b[0-9a-f]{{12,}}\b|\b[0-9][0-9.,:TZ-]*[kM]?{units}"
        ))
        .unwrap()
    });
    let text = text.replace(concat!(env!("CARGO_MANIFEST_DIR"), "/"), "");
    FIGURE.replace_all(&text, "#").into_owned()
}

/// Also without what depends on the moment: the deepest queues, and which of two time limits ran out first.
fn steady(text: &str) -> String {
    static QUEUES: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r": (orders|invoices|carts|audit|mail|stock)\b.*").unwrap());
    let text = without_figures(text).replace("no connection within #", "the host does not answer");
    QUEUES.replace(&text, ": QUEUES").into_owned()
}

fn checks(preflight: &[Preflight]) -> String {
    let mut words = Vec::new();
    for check in preflight {
        if check.verdict == Verdict::Passed {
            words.push(check.id.clone());
        } else {
            words.push(format!("{}:{:?}", check.id, check.verdict));
        }
    }
    format!("checks: {}\n", words.join(" "))
}

fn describe(plan: &Plan) -> String {
    let mut text = format!("harm: {:?}\n{}", plan.harm(), checks(&plan.preflight));
    for effect in &plan.blast_radius() {
        // It comes and goes as messages arrive between two readings.
        if !effect.starts_with("it takes the first ones") {
            writeln!(text, "  {}", steady(effect)).unwrap();
        }
    }
    for step in &plan.steps {
        writeln!(
            text,
            "step {} on {}: {}",
            step.id,
            step.host,
            without_figures(&step.title)
        )
        .unwrap();
        for (word, questions) in [("if", &step.before), ("until", &step.after)] {
            let mut kinds = Vec::new();
            for question in questions {
                kinds.push(
                    serde_json::json!(question)["probe"]
                        .as_str()
                        .unwrap()
                        .to_owned(),
                );
            }
            if !kinds.is_empty() {
                writeln!(text, "    {word} {}", kinds.join(" ")).unwrap();
            }
        }
    }
    text
}

/// Each answer has a cluster of its own, because some scenarios change with time.
async fn answer(scenario: Scenario, line: &str) -> String {
    let needs_mnesia = matches!(
        scenario,
        Scenario::Tutorial | Scenario::Migration | Scenario::Partition
    );
    let release = if needs_mnesia {
        Release::R310
    } else {
        Release::R43
    };
    let queues = scenario.size().queues.min(MOST_QUEUES);
    let demo = crate::begin_with(Some(queues as u64), scenario, release).await;
    let engine = Engine {
        is_patient: false,
        ..demo.engine().without_statistics_lag()
    };
    match engine.propose(&typed(line), Attestation::default()).await {
        Ok(proposal) => describe(&proposal.plan),
        Err(refusal) => {
            let reason = steady(&refusal.reason);
            let instead = without_figures(refusal.advice().unwrap_or_default());
            format!(
                "refused: {reason}\ninstead: {instead}\n{}",
                checks(&refusal.preflight)
            )
        }
    }
}

#[test]
fn every_runbook_has_a_command() {
    for runbook in Runbook::iter().map(<&str>::from) {
        let mut names = commands().filter_map(|line| line.split(' ').next());
        assert!(names.any(|name| name == runbook), "{runbook}");
    }
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "it takes minutes: tests/run transcripts"]
async fn plans(#[values(0, 1, 2)] shard: usize) {
    for line in commands().skip(shard).step_by(3) {
        let answers = stream::iter(Scenario::iter())
            .map(|scenario| async move { (scenario, answer(scenario, line).await) });
        let answers: Vec<(Scenario, String)> = answers.buffered(AT_ONCE).collect().await;
        let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (scenario, answer) in answers {
            groups.entry(answer).or_default().push(scenario.to_string());
        }
        let mut text = format!("$ rmqtop plan {line}\n");
        for (answer, names) in groups {
            write!(text, "\n== {}\n{answer}", names.join(", ")).unwrap();
        }
        transcript::compare(&format!("plan-{}", line.split(' ').next().unwrap()), &text);
    }
}

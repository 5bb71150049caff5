//! A real cluster and the simulated one go through the same story, `tests/fixtures/story.txt`. The
//! results of each line on the real cluster are recorded beside it, and an end-to-end case keeps
//! them up to date. This test compares the simulated cluster with them: which checks pass, which
//! commands are sent to which host, how each step ends, and the state of the cluster afterwards.

use crate::runs::run;
use clap::Parser;
use regex::Regex;
use rmqtop_cli::commands::status::look;
use rmqtop_cli::{Cli, Command, Demo, StatusReport};
use rmqtop_model::clock;
use rmqtop_runbooks::{Action, Plan, Preflight, RunEvent, RunEventKind, Step, StepOutcome};
use rmqtop_simulator::{CheckScript, Event, Release, Scenario, Size, Unit};
use rmqtop_testkit::planning::Planning;
use rstest::rstest;
use serde::Serialize;
use serde_json::{Value, json};
use std::path::Path;
use std::time::{Duration, Instant};

/// How long the simulated cluster may take to settle after a line.
const REST: Duration = Duration::from_secs(15);
/// Longer than checks, elections and boots of the simulated cluster take.
const A_WHILE: Duration = Duration::from_secs(5);

fn fixture(name: &str) -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures");
    std::fs::read_to_string(root.join(name)).unwrap()
}

/// A value as written in JSON.
fn word(value: &impl Serialize) -> String {
    let value = serde_json::to_value(value).unwrap();
    let word = value.as_str().or_else(|| value["outcome"].as_str());
    word.unwrap().to_owned()
}

/// Side effects depend on the clients, which differ between the two clusters.
const SIDE_EFFECTS: &str = "P104";
/// The engine adds these to the steps of a planner.
const ADDED: [&str; 3] = ["compare-queues", "verify-path", "remove-votes"];
/// It acts only if a queue is declared during a run, which the story does not do.
const SPARE: &str = "shrink-again already_so";

fn checks(preflight: &[Preflight]) -> Vec<String> {
    let each = preflight.iter().filter(|it| it.id != SIDE_EFFECTS);
    each.map(|check| format!("{} {}", check.id, word(&check.verdict)))
        .collect()
}

/// How a step ended. Whether a step that only waits had to wait depends on timing.
fn ended(step: &Step, outcome: &StepOutcome) -> String {
    let holds = matches!(
        outcome,
        StepOutcome::Done { .. } | StepOutcome::AlreadySo { .. }
    );
    if holds && step.change.is_none() {
        "holds".to_owned()
    } else {
        word(outcome)
    }
}

fn a_run(plan: &Plan, events: &[RunEvent]) -> Value {
    let step = |at: usize| &plan.steps[at];
    // The name of a directory that is moved aside contains a timestamp.
    let time = Regex::new("-[0-9]{8}-[0-9]{6}").unwrap();
    // The two clusters have different files.
    let edit = Regex::new("sh -c .* rmqtop (/etc/[^ ]*) [0-9a-f]{64} .*").unwrap();
    // A long script counts by its name.
    let script = Regex::new(r"(?s)sh -c '# (change/\w+\.sh)\n.*\n' rmqtop ").unwrap();
    let (mut sent, mut steps, mut end) = (Vec::new(), Vec::new(), None);
    for event in events {
        if let RunEventKind::Sending { step: at, command } = &event.what {
            let line = format!("{}: {command}", step(*at).host);
            let line = script.replace(&line, "sh -c $1 rmqtop ");
            let line = edit.replace(&line, "edit $1");
            sent.push(time.replace_all(&line, "-TIME").into_owned());
        } else if let RunEventKind::StepEnded { step: at, outcome } = &event.what {
            steps.push(format!("{} {}", step(*at).id, ended(step(*at), outcome)));
        } else if let RunEventKind::Ended { outcome } = &event.what {
            end = Some(word(outcome));
        }
    }
    steps.retain(|it| !ADDED.iter().any(|id| it.starts_with(id)));
    steps.retain(|step| step != SPARE);
    json!({"checks": checks(&plan.preflight), "sent": sent, "steps": steps, "outcome": end})
}

/// The state of the cluster.
async fn stands(demo: &Demo) -> Value {
    let report = {
        let (model, now) = (look(&demo.engine()).await, clock::now());
        StatusReport::new(&model, rmqtop_testkit::reported(&model, now), now)
    };
    let report = serde_json::to_value(&report).unwrap();
    let each = |of: &Value, words: &dyn Fn(&Value) -> String| -> Vec<String> {
        of.as_array().unwrap().iter().map(words).collect()
    };
    let text = |value: &Value| {
        let text = value.as_str();
        text.map_or_else(|| value.to_string(), str::to_owned)
    };
    let nodes = each(&report["nodes"], &|node| {
        format!(
            "{} {} member={} draining={} {}",
            text(&node["name"]),
            text(&node["state"]),
            node["member"],
            node["draining"],
            text(&node["type"])
        )
    });
    let balancers = report["load_balancers"].as_array().unwrap().iter();
    let servers: Vec<String> = balancers
        .flat_map(|balancer| {
            each(&balancer["servers"], &|server| {
                let [on, name, status] =
                    [&balancer["host"], &server["name"], &server["status"]].map(text);
                format!("{on} {name} {status}")
            })
        })
        .collect();
    let vips = each(&report["vips"], &|vip| {
        let holders = each(&vip["holders"], &text);
        format!("{} held by {}", text(&vip["verdict"]), holders.join(" "))
    });
    let findings = report["findings"].as_array().unwrap().iter();
    let mut findings: Vec<String> = findings
        .filter(|finding| finding["expected"] != true)
        // The notes on recent restarts depend on the time.
        .filter(|finding| finding["id"] != "N12" && finding["id"] != "H4")
        .map(|finding| {
            let [id, severity, subject] =
                ["id", "severity", "subject"].map(|key| text(&finding[key]));
            format!("{id} {severity} {subject}")
        })
        .collect();
    findings.sort();
    json!({
        "nodes": nodes, "servers": servers, "vips": vips,
        "queues": report["broker"]["totals"]["queues"], "findings": findings,
    })
}

/// Parses a line that injects or clears a fault.
fn event(words: &[&str]) -> Event {
    let [_, what, host] = words else {
        panic!("{words:?}");
    };
    let at: usize = host.strip_prefix("rabbit-node").unwrap().parse().unwrap();
    let at = at - 1;
    match *what {
        "app-stops" => Event::AppStops(at),
        "service-stops" => Event::ServiceStops(at),
        "haproxy-stops" => Event::Haproxy(at, Unit::Inactive),
        "haproxy-starts" => Event::Haproxy(at, Unit::Active),
        "keepalived-stops" => Event::Keepalived(at, Unit::Inactive),
        "keepalived-starts" => Event::Keepalived(at, Unit::Active),
        other => panic!("no such fault: {other}"),
    }
}

fn action(demo: &Demo, words: &[&str]) -> Action {
    let line = ["rmqtop"].iter().chain(words);
    let runbook = match Cli::try_parse_from(line).unwrap().command {
        Some(Command::Run(args)) => args.runbook,
        Some(Command::Plan(args)) => args.runbook,
        other => panic!("{other:?}"),
    };
    runbook.action(&demo.simulation.cluster.inventory).unwrap()
}

/// Carries out a line of the story.
async fn did(demo: &Demo, line: &str) -> Value {
    let words: Vec<&str> = line.split_whitespace().collect();
    let mut result = match words[0] {
        "fault" => {
            let event = event(&words);
            demo.simulation.stage.with(|world| world.happen(&event));
            json!({})
        }
        "plan" => match demo.engine().plan(&action(demo, &words)).await {
            Ok(plan) => {
                let steps: Vec<&str> = plan
                    .steps
                    .iter()
                    .map(|step| step.id.as_str())
                    .filter(|it| !ADDED.contains(it))
                    .collect();
                json!({"checks": checks(&plan.preflight), "steps": steps})
            }
            Err(refusal) => json!({"refused": checks(&refusal.preflight)}),
        },
        _ => match run(demo, &action(demo, &words)).await {
            Ok((plan, events)) => a_run(&plan, &events),
            Err(refusal) => json!({"refused": checks(&refusal.preflight)}),
        },
    };
    result["did"] = json!(line);
    result
}

/// Waits until the state matches the real cluster's and stays that way for a while, so that a
/// transient state does not count.
async fn comes_to(demo: &Demo, wanted: &Value) -> Result<(), Value> {
    let deadline = Instant::now() + REST;
    loop {
        let seen = stands(demo).await;
        if seen == *wanted {
            demo.simulation.stage.skip(A_WHILE);
            demo.simulation.settled().await;
            if stands(demo).await == *wanted {
                return Ok(());
            }
        }
        if Instant::now() > deadline {
            return Err(seen);
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

/// The differences between the real and the simulated result.
fn differences(real: &Value, simulated: &Value) -> Vec<String> {
    let (real, simulated) = (real.as_object().unwrap(), simulated.as_object().unwrap());
    let mut all = Vec::new();
    for (key, wanted) in real {
        let seen = &simulated[key];
        if let (Value::Array(wanted), Value::Array(seen)) = (wanted, seen) {
            let mut lines: Vec<String> = wanted
                .iter()
                .filter(|it| !seen.contains(it))
                .map(|it| format!("-{it}"))
                .collect();
            lines.extend(
                seen.iter()
                    .filter(|it| !wanted.contains(it))
                    .map(|it| format!("+{it}")),
            );
            if lines.is_empty() && wanted != seen {
                lines.push(format!("in another order: {seen:?}"));
            }
            all.extend(lines.into_iter().map(|line| format!("{key} {line}")));
        } else if wanted != seen {
            all.push(format!("{key} -{wanted} +{seen}"));
        }
    }
    all
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_simulator_behaves_like_a_real_cluster(
    #[values(Release::R310, Release::R40, Release::R43)] release: Release,
) {
    // As in the lab: two empty queues and no clients.
    let size = Size {
        queues: 2,
        clients: 0,
    };
    let world = Scenario::Healthy.world(release, size, 1);
    let demo = Demo::of(world).await.unwrap();
    // As in the article: the weight of the check is too small to move the VIP.
    let light = Event::Scripts(CheckScript::Works, 5);
    demo.simulation.stage.with(|world| world.happen(&light));
    let kept = fixture(&format!("{release}/story.jsonl"));
    let mut kept = kept
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    let story = fixture("story.txt");
    let mut faults = Vec::new();
    for line in story.lines().filter(|line| !line.starts_with('#')) {
        let (wanted, rest) = (kept.next().unwrap(), kept.next().unwrap());
        let result = did(&demo, line).await;
        let mut found = differences(&wanted, &result);
        if let Err(seen) = comes_to(&demo, &rest).await {
            found.extend(differences(&rest, &seen));
        }
        faults.extend(found.into_iter().map(|found| format!("{line}: {found}")));
    }
    assert!(
        kept.next().is_none(),
        "more results are recorded than the story has lines"
    );
    assert!(faults.is_empty(), "{faults:#?}");
}

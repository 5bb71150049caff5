//! The journals of earlier releases: they open whole, mean the commands that they announced, and can be
//! resumed.

use crate::{Home, RELEASES, cluster, files_in, text_of, written};
use rmqtop_commands::{ApiCall, Change};
use rmqtop_executor::{HostRuns, Tail, journal};
use rmqtop_model::Aim;
use rmqtop_model::{QueueType, ServiceName};
use rmqtop_runbooks::conditions::checks;
use rmqtop_runbooks::documents::run_report;
use rmqtop_runbooks::record::resume::foreign;
use rmqtop_runbooks::{Action, Plan, Question, RunEvent, RunEventKind, RunOutcome, RunRecord};
use rmqtop_testkit::cluster::{Cluster, host, node};
use rmqtop_testkit::doubles::{Act, World, act, clock, resume};
use rmqtop_testkit::effects::take_effect;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;

const ROLLING_RESTART: &str = "8600a5a/journals/rolling-restart.jsonl";

fn all() -> impl Iterator<Item = (String, String)> {
    let releases = RELEASES.into_iter();
    releases.flat_map(|release| files_in(&format!("{release}/journals")))
}

fn events(journal: &str) -> Vec<RunEvent> {
    let home = Home::new();
    let (events, tail) = journal::read(&home.state, &home.keep(journal)).unwrap();
    assert_eq!(tail, Tail::Whole);
    events
}

fn plan_of(journal: &str) -> Plan {
    RunRecord::fold(&events(journal)).unwrap().plan
}

/// A field of today's JSON by the name that an old journal has for it.
fn field(object: &Value, name: &str) -> Value {
    match (name, object.get(name)) {
        (_, Some(value)) => value.clone(),
        ("socket", None) => object["via"].clone(),
        ("on", None) => Value::from([object["row"]["on"].clone()]),
        (_, None) => Value::Null,
    }
}

/// The path of the first value of `was` that `is` lacks.
pub(super) fn lost(was: &Value, is: &Value) -> Option<String> {
    // `a_member_is_spared_on_the_servers_that_its_plan_drains` covers this migration.
    let is_kept = |it: &&Value| {
        !matches!(
            it["probe"].as_str(),
            Some("balancers-spare" | "server-spared")
        )
    };
    // `a_migrated_call_is_the_request_that_was_sent` covers the calls that became requests.
    let former_calls = [
        "start_vhost",
        "restart_shovel",
        "restart_link",
        "limit_connections",
        "enable_flag",
    ];
    if former_calls.iter().any(|name| was[name].is_object()) && is["request"].is_object() {
        return None;
    }
    match (was, is) {
        (Value::Object(was), _) => was
            .iter()
            .find_map(|(key, was)| Some(format!(".{key}{}", lost(was, &field(is, key))?))),
        (Value::Array(was), Value::Array(is)) => {
            let (was, is) = (was.iter().filter(is_kept), is.iter().filter(is_kept));
            if was.clone().count() != is.clone().count() {
                return Some("[]".to_owned());
            }
            was.zip(is)
                .find_map(|(was, is)| Some(format!("[]{}", lost(was, is)?)))
        }
        _ => (was != is).then(|| format!(": {was} became {is}")),
    }
}

#[test]
fn every_journal_opens_whole() {
    for (name, journal) in all() {
        let (was, is) = (written(&journal), events(&journal));
        assert_eq!(was.len(), is.len(), "{name}");
        for (was, is) in was.iter().zip(&is) {
            let is = serde_json::to_value(is).unwrap();
            assert_eq!(lost(was, &is), None, "{name}");
        }
        let record = RunRecord::fold(&is).unwrap();
        for report in [
            run_report::text(&record, &Aim::default()),
            run_report::markdown(&record, &Aim::default()),
        ] {
            assert!(report.contains(&record.run.to_string()), "{name}");
        }
        let answer = format!("journal {}\n{journal}\nend\n", record.run);
        let (_, copy) = HostRuns::read(&answer).unwrap().copies.remove(0);
        assert_eq!(copy.unwrap().events(), is, "{name}");
    }
}

#[test]
fn the_command_line_shows_an_old_run_in_every_format() {
    let home = Home::of("8600a5a");
    home.configure(&text_of("8600a5a/config/article.toml"));
    let list = home.prints("runs");
    assert!(!list.contains("damaged"), "{list}");
    let run = home.keep(&text_of(ROLLING_RESTART));
    for format in ["text", "json", "markdown", "sh"] {
        let shown = home.prints(&format!("runs {run} --format {format}"));
        assert!(shown.contains("rabbit@rabbit-node3"), "{format}: {shown}");
    }
}

/// A script may be improved, but not what it is told to work on.
#[test]
fn a_step_still_means_the_command_that_was_sent() {
    for (name, journal) in files_in("8600a5a/journals") {
        let record = RunRecord::fold(&events(&journal)).unwrap();
        for (step, planned) in record.steps.iter().zip(&record.plan.steps) {
            let (Some(sent), Some(mut argv)) = (&step.command, planned.argv()) else {
                continue;
            };
            if argv.program == "sh" {
                argv.args.drain(..2);
                let line = argv.to_string();
                // The scripts of 8600a5a had the name of the service in their text.
                let values = line
                    .trim_start_matches("sh ")
                    .trim_end_matches(" rabbitmq-server");
                assert!(sent.ends_with(values), "{name}: {sent} became {values}");
            } else {
                // How a command prints its result is not what it does.
                let command = argv.to_string();
                let command = command.trim_end_matches(" --formatter json");
                let sent = sent.trim_end_matches(" --formatter json");
                assert_eq!(sent, command, "{name}");
            }
        }
    }
}

#[test]
fn a_member_is_spared_on_the_servers_that_its_plan_drains() {
    let plan = plan_of(&text_of(ROLLING_RESTART));
    let spared = |questions: &[Question]| -> Vec<String> {
        let rows = questions.iter().filter_map(|question| match question {
            Question::ServerSpared { node, row } => Some(format!("{node} {row} {}", row.on)),
            _ => None,
        });
        rows.collect()
    };
    for member in 1..=3 {
        let node = format!("rabbit@rabbit-node{member}");
        let step = |id: String| plan.steps.iter().find(|step| step.id == id).unwrap();
        let row = |on| format!("{node} rabbitmq_cluster/mq-node{member} {}", host(on));
        for on in 0..2 {
            let drain = step(format!("lb-drain {node} {}", host(on)));
            assert_eq!(spared(&drain.already), [row(on)]);
            assert_eq!(spared(&drain.after), [row(on)]);
        }
        assert_eq!(
            spared(&step(format!("drain {node}")).before),
            [row(0), row(1)]
        );
    }
}

/// The line, step and text of each command that was sent.
fn sendings(events: &[RunEvent]) -> Vec<(usize, usize, String)> {
    let lines = events.iter().enumerate();
    let sent = lines.filter_map(|(line, event)| match &event.what {
        RunEventKind::Sending { step, command } => Some((line, *step, command.clone())),
        _ => None,
    });
    sent.collect()
}

/// Resumes the run from the first `lines` of its journal, and returns the commands that are sent.
async fn resumed(journal: &str, lines: usize, cluster: Cluster) -> Vec<String> {
    let home = Home::new();
    let begun: String = journal.split_inclusive('\n').take(lines).collect();
    let run = home.keep(&begun);
    let resumed = resume(World::new(cluster, [Act::works(); 30]), &home.state, &run).await;
    assert_eq!(resumed.outcome, RunOutcome::Done, "line {lines}");
    let grown = fs::read_to_string(journal::path_of(&home.state, &run)).unwrap();
    assert!(grown.starts_with(&begun));
    assert_eq!(events(&grown), [resumed.before, resumed.events].concat());
    resumed.world.sent
}

/// The process was killed at each command up to the first member's stop, before or after its effect.
#[tokio::test(start_paused = true)]
async fn an_interrupted_rolling_restart_sends_the_rest_of_its_plan() {
    let journal = text_of(ROLLING_RESTART);
    let (plan, sent) = (plan_of(&journal), sendings(&events(&journal)));
    let commands: Vec<String> = sent.iter().map(|(.., command)| command.clone()).collect();
    let mut cluster = cluster();
    for (nth, (line, step, _)) in sent.iter().enumerate().take(4) {
        let without_effect = resumed(&journal, line + 1, cluster.clone()).await;
        assert_eq!(without_effect, commands[nth..]);
        let step = &plan.steps[*step];
        let on = (0..3).find(|on| host(*on) == step.host).unwrap();
        take_effect(&mut cluster, on, step.change.as_ref().unwrap());
        let with_effect = resumed(&journal, line + 1, cluster.clone()).await;
        assert_eq!(with_effect, commands[nth + 1..]);
    }
}

/// The process was killed while the app stopped. The plan ends with a verification.
#[tokio::test(start_paused = true)]
async fn an_interrupted_restart_of_0_4_is_resumed_and_verified() {
    let journal = text_of("62626a59/journals/restart-app-interrupted.jsonl");
    let plan = plan_of(&journal);
    assert!(plan.steps.last().unwrap().is_verification());
    let mut cluster = cluster();
    for queue in ["bystander", "first", "second"] {
        cluster = cluster.with_queue(queue, QueueType::Quorum, &[0, 1, 2]);
    }
    for step in &plan.steps[..3] {
        let on = (0..3).find(|on| host(*on) == step.host).unwrap();
        take_effect(&mut cluster, on, step.change.as_ref().unwrap());
    }
    let sent = resumed(&journal, journal.lines().count(), cluster).await;
    assert!(sent[0].ends_with("start_app"), "{sent:?}");
    assert_eq!(sent.len(), 3, "{sent:?}");
}

/// Both load balancers were reloaded, and forgot that the first member was drained.
#[tokio::test(start_paused = true)]
async fn a_member_that_gets_clients_again_is_drained_again() {
    let journal = text_of(ROLLING_RESTART);
    let sent = sendings(&events(&journal));
    let commands: Vec<String> = sent.iter().map(|(.., command)| command.clone()).collect();
    assert_eq!(resumed(&journal, sent[2].0, cluster()).await, commands);
}

#[test]
fn a_run_is_not_resumed_with_commands_that_its_plan_does_not_show() {
    let plan = plan_of(&text_of(ROLLING_RESTART));
    let mut model = cluster().model(clock());
    assert_eq!(foreign(&plan, &model, clock()), [""; 0]);
    model.inventory.hosts[2].services.containers.broker = ServiceName::parse("mq").ok();
    let faults = foreign(&plan, &model, clock()).join("; ");
    assert!(
        faults.contains("drain rabbit@rabbit-node3 would run"),
        "{faults}"
    );
}

/// Its steps hold the text of the script that called the container's engine then.
#[test]
fn an_old_run_in_a_container_resumes_with_todays_scripts() {
    let plan = plan_of(&text_of("fe559819/journals/restart-app.jsonl"));
    let step = plan.steps.iter().find(|it| it.contained.is_some()).unwrap();
    let old = step.argv().unwrap();
    assert!(old.brief().starts_with("docker exec "), "{old}");
    let mut model = cluster().model(clock());
    let is_rerouted = |model: &_| {
        foreign(&plan, model, clock())
            .concat()
            .contains("would run")
    };
    assert!(is_rerouted(&model));
    let host = model
        .inventory
        .hosts
        .iter_mut()
        .find(|it| it.name == step.host)
        .unwrap();
    host.services.containers.broker = ServiceName::parse(&old.args[3]).ok();
    assert!(!is_rerouted(&model));
}

/// fe559819 takes `socket` beside `via` for a duplicate, and reads the copies on the hosts too.
#[tokio::test(start_paused = true)]
async fn a_new_journal_names_a_socket_once() {
    let restart = Action::RestartNode { node: node(2) };
    let ran = act(World::new(cluster(), [Act::works(); 9]), &restart).await;
    let plan = ran.record().plan;
    let mut changes = plan.steps.iter().map(|step| &step.change);
    assert!(changes.any(|change| matches!(change, Some(Change::Haproxy(_)))));
    let journal = fs::read_to_string(journal::path_of(&ran.state, &ran.id)).unwrap();
    assert!(journal.contains(r#""via":"#) && !journal.contains(r#""socket":"#));
    assert_eq!(ran.journal(), ran.events);
}

#[test]
fn every_check_of_an_old_plan_is_explained() {
    let plans = all().map(|(_, journal)| plan_of(&journal));
    let checked = plans.flat_map(|plan| plan.preflight);
    let mut ids: BTreeSet<String> = checked.map(|check| check.id).collect();
    ids.retain(|id| checks::ALL.iter().all(|check| check.id != id));
    let home = Home::new();
    for id in ids {
        assert!(home.prints(&format!("explain {id}")).contains(&id));
    }
    for (old, successors) in [
        ("R5", "P30"),
        ("R9", "P33"),
        ("R11", "P36 and P38"),
        ("R12", "P31, P32 and P35"),
        ("R14", "P34"),
    ] {
        let text = home.prints(&format!("explain {}", old.to_lowercase()));
        assert!(
            text.starts_with(&format!("{old} is now {successors}.\n\nP3")),
            "{text}"
        );
    }
}

#[test]
fn a_migrated_call_is_the_request_that_was_sent() {
    let mut compared = 0;
    for (name, journal) in all() {
        let record = RunRecord::fold(&events(&journal)).unwrap();
        for (step, planned) in record.steps.iter().zip(&record.plan.steps) {
            if let Some(Change::Api {
                call: ApiCall::Request(_),
                ..
            }) = &planned.change
                && let Some(sent) = &step.command
            {
                assert_eq!(*sent, planned.argv().unwrap().to_string(), "{name}");
                compared += 1;
            }
        }
    }
    assert!(compared >= 9, "{compared}");
}

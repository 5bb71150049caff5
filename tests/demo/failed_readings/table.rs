//! Reads `harm.txt`, and brings a simulated cluster into the state of each row.

use super::new_engine;
use crate::routes::typed;
use rmqtop_cli::Demo;
use rmqtop_executor::Engine;
use rmqtop_model::{Mode, RunId};
use rmqtop_runbooks::{Action, Consent, RunEventKind, RunOutcome};
use rmqtop_simulator::{
    Event, Kind, Lifetime, MemberSet, Queue, Release, Scenario, Size, Unit, World,
};
use std::time::Duration;

/// The queue whose messages are at stake.
pub(super) const BACKLOG: &str = "backlog";
pub(super) const MESSAGES: u64 = 200;
/// The member on which it is.
const THIRD: usize = 2;

pub(super) struct Row {
    pub(super) text: String,
    release: Release,
    scenario: Scenario,
    hazards: Vec<String>,
    /// The check that refuses it, or `-`.
    pub(super) check: String,
    /// The runs that lead to its state.
    preparation: Vec<String>,
    command: String,
}

/// What is planned.
pub(super) enum Subject {
    Plan(Box<Action>),
    Resume(RunId),
}

fn text() -> String {
    std::fs::read_to_string("tests/demo/failed_readings/harm.txt").unwrap()
}

pub(super) fn rows() -> Vec<Row> {
    let is_row =
        |line: &&str| line.starts_with(|first: char| first.is_ascii_digit() || first == '+');
    text().lines().filter(is_row).map(Row::parse).collect()
}

/// The words of the lines that begin with `label`.
fn listed(label: &str) -> Vec<String> {
    let text = text();
    let lists = text.lines().filter_map(|line| line.strip_prefix(label));
    lists
        .flat_map(str::split_whitespace)
        .map(str::to_owned)
        .collect()
}

/// The runbooks that have no row.
pub(super) fn harmless() -> Vec<String> {
    listed("harmless:")
}

/// Whether `check` needs nothing from this reading on a healthy cluster.
pub(super) fn is_spare(reading: &str) -> bool {
    let path = reading
        .trim_start_matches("GET /")
        .trim_start_matches("api/");
    listed("spare:")
        .iter()
        .any(|spare| match spare.strip_suffix('*') {
            Some(prefix) => path.starts_with(prefix),
            None => path == spare,
        })
}

impl Row {
    pub(super) fn parse(line: &str) -> Self {
        let text = line.split_whitespace().collect::<Vec<_>>().join(" ");
        let [state, check, commands] = text.split(" | ").collect::<Vec<_>>()[..] else {
            panic!("not three columns: {line}");
        };
        let mut words = state.trim_start_matches('+').split(' ');
        let mut preparation: Vec<String> = commands.split("; ").map(str::to_owned).collect();
        Self {
            release: words.next().unwrap().parse().unwrap(),
            scenario: words.next().unwrap().parse().unwrap(),
            hazards: words.map(str::to_owned).collect(),
            check: check.to_owned(),
            command: preparation.pop().unwrap(),
            preparation,
            text: text.clone(),
        }
    }

    /// Whether its readings fail only in a sweep of more than the default extent.
    pub(super) fn is_extra(&self) -> bool {
        self.text.starts_with('+')
    }

    pub(super) fn is_run(&self) -> bool {
        self.command.starts_with("during ") || self.is_hazard_before_run()
    }

    pub(super) fn is_hazard_before_run(&self) -> bool {
        self.command.starts_with("before ")
    }

    /// The command line after `rmqtop run`.
    pub(super) fn line(&self) -> &str {
        let skipped = if self.command.starts_with("resume ") {
            2
        } else {
            usize::from(self.is_run())
        };
        self.command.splitn(skipped + 1, ' ').last().unwrap()
    }

    pub(super) fn runbook(&self) -> &str {
        self.line().split(' ').next().unwrap()
    }

    /// The cluster before any run or hazard.
    pub(super) fn world(&self) -> World {
        let size = Size {
            queues: 5,
            clients: 12,
        };
        let mut world = self.scenario.world(self.release, size, 1);
        world.step(world.now() + Duration::from_secs(90));
        world
    }

    pub(super) fn add_hazards(&self, world: &mut World) {
        for hazard in &self.hazards {
            add_hazard(world, hazard);
        }
    }

    /// The cluster in the row's state, and what is planned on it.
    pub(super) async fn stage(&self) -> (Demo, Subject) {
        let demo = Demo::of(self.world()).await.unwrap();
        let mut line = self.line().to_owned();
        for earlier in &self.preparation {
            let run = run_until(&demo, earlier, None).await;
            line = line.replace("RUN", &run.0);
        }
        let subject = match self.command.strip_prefix("resume ") {
            Some(rest) => Subject::Resume(run_until(&demo, &line, rest.split(' ').next()).await),
            None => Subject::Plan(Box::new(typed(&line))),
        };
        demo.simulation.stage.with(|world| self.add_hazards(world));
        demo.simulation.stage.skip(Duration::from_secs(10));
        demo.simulation.settled().await;
        (demo, subject)
    }
}

fn add_hazard(world: &mut World, hazard: &str) {
    let (name, host) = match hazard.split_once(':') {
        Some((name, number)) => (name, number.parse::<usize>().unwrap() - 1),
        None => (hazard, THIRD),
    };
    match name {
        "durable" => add_backlog(world, Lifetime::Durable),
        "auto-delete" => add_backlog(world, Lifetime::AutoDelete(host)),
        "non-durable" => add_backlog(world, Lifetime::NonDurable),
        "transient" => add_backlog(world, Lifetime::TransientMessages),
        "streams" => world.furnish(),
        "dead-letters" => world.declare(7),
        "lone-stream" => world.declare_stream_on(host, "lone"),
        "app-stopped" => world.happen(&Event::AppStops(host)),
        "service-stopped" => world.happen(&Event::ServiceStops(host)),
        "other-cookie" => world.happen(&Event::Cookie(host, 7)),
        "no-haproxy" => world.happen(&Event::Haproxy(host, Unit::Inactive)),
        "bypass" => world.happen(&Event::Bypass(host, 9)),
        "healed" => world.happen(&Event::Healed),
        _ => panic!("no such hazard: {hazard}"),
    }
}

fn add_backlog(world: &mut World, lifetime: Lifetime) {
    let mut queue = Queue::new(BACKLOG, Kind::Classic, THIRD, MemberSet::only(THIRD));
    queue.messages = MESSAGES;
    queue.consumers = 0;
    queue.lifetime = lifetime;
    world.add_queue(queue);
}

/// Runs `line` to its end, or interrupts it before the step whose id begins with `step`.
async fn run_until(demo: &Demo, line: &str, step: Option<&str>) -> RunId {
    let engine = Engine {
        is_patient: true,
        ..new_engine(demo)
    };
    let consent = if line.contains("--accept-loss") {
        Consent::Given
    } else {
        Consent::Withheld
    };
    let offer = engine.offer(&typed(line), consent.into()).await;
    let plan = offer.unwrap().proposal.plan;
    let ids: Vec<&String> = plan.steps.iter().map(|step| &step.id).collect();
    let until = step.map(|step| {
        let place = ids.iter().position(|id| id.starts_with(step));
        place.unwrap_or_else(|| panic!("{line} has no step {step}: {ids:?}"))
    });
    let confirmation = crate::runs::confirmation(&plan);
    let mut handle = engine.start(plan, &Mode::Operate, &confirmation).unwrap();
    while let Some(event) = handle.next().await {
        if matches!(event.what, RunEventKind::Sending { step, .. } if Some(step + 1) == until) {
            handle.controller.terminate();
        }
    }
    let run = handle.record.run.clone();
    let outcome = handle.ended().await.unwrap();
    assert_eq!(
        outcome == RunOutcome::Done,
        until.is_none(),
        "{line}: {outcome}"
    );
    run
}

//! An operator who does only what rmqtop says ends the outage of any two faults within four rounds.
//! `ADVICE_PAIRS` is the number of seeded pairs for each release, or `all`; `ADVICE_SEED` picks others.

use crate::begin;
use crate::runs::execute;
use clap::Parser;
use futures_util::{StreamExt, stream};
use rmqtop_cli::commands::status::look;
use rmqtop_cli::{Cli, Command, Demo};
use rmqtop_diagnosis::{FindingReport, Severity};
use rmqtop_model::clock;
use rmqtop_runbooks::{RunEventKind, RunOutcome};
use rmqtop_simulator::world::MEMORY_LIMIT;
use rmqtop_simulator::{Air, CheckScript, Event, Release, Scenario, StartTrouble, Unit, World};
use rmqtop_testkit::planning::Planning;
use rstest::rstest;
use std::time::Duration;

const ROUNDS: usize = 4;
const PAIRS: usize = 3;
/// Longer than the members take to notice a silent one, and than a start.
const SETTLE: Duration = Duration::from_secs(20);

/// Ends a run that waits for what never comes.
const LIMIT: Duration = Duration::from_secs(120);

/// A fault, and its manual repair with the words that must name it; `|` separates alternatives.
#[derive(Debug, Clone)]
struct Fault {
    events: Vec<Event>,
    repair: Option<(&'static str, Event)>,
}

fn faults() -> Vec<Fault> {
    let plain = |event| Fault {
        events: vec![event],
        repair: None,
    };
    let manual = |events: &[Event], words, repair| Fault {
        events: events.to_vec(),
        repair: Some((words, repair)),
    };
    let unbootable = [
        Event::Trouble(2, Some(StartTrouble::Config)),
        Event::ServiceStops(2),
        Event::ServiceStarts(2),
    ];
    let mended = Event::Scripts(CheckScript::Works, 0);
    vec![
        // Only what runs can hang, so this comes first.
        plain(Event::BrokerHangs(1)),
        plain(Event::AppStops(0)),
        plain(Event::ServiceStops(1)),
        plain(Event::BrokerDies(2)),
        plain(Event::Memory(0, MEMORY_LIMIT + 120_000_000)),
        plain(Event::Haproxy(0, Unit::Failed)),
        plain(Event::Haproxy(1, Unit::Inactive)),
        plain(Event::Keepalived(0, Unit::Inactive)),
        plain(Event::Keepalived(1, Unit::Inactive)),
        manual(&unbootable, "rabbitmq.conf", Event::Trouble(2, None)),
        manual(
            &[Event::HostGone(0)],
            "power rabbit-node1 on|wait for the host|silent hosts back",
            Event::HostBoots(0),
        ),
        manual(
            &[Event::HostGone(2)],
            "power rabbit-node3 on|wait for the host|silent hosts back",
            Event::HostBoots(2),
        ),
        manual(
            &[Event::DiskFree(1, 12_288_000)],
            "free space",
            Event::DiskFree(1, 1 << 35),
        ),
        manual(
            &[Event::Cut(0, 2), Event::Cut(1, 2)],
            "restore the network",
            Event::Healed,
        ),
        manual(
            &[Event::Air(Air::Deaf)],
            "protocol 112",
            Event::Air(Air::Clear),
        ),
        manual(
            &[Event::Scripts(CheckScript::Broken, 0)],
            "check script",
            mended,
        ),
    ]
}

/// The pairs to play, in an order that the seed decides.
fn pairs(release: Release) -> Vec<[Fault; 2]> {
    let number = |name| std::env::var(name).map(|it: String| it.parse().unwrap_or(usize::MAX));
    let seed = number("ADVICE_SEED").unwrap_or(1) + usize::from(release.is_khepri());
    let faults = faults();
    let mut all = Vec::new();
    for (at, one) in faults.iter().enumerate() {
        all.extend(
            faults[..at]
                .iter()
                .map(|other| [other.clone(), one.clone()]),
        );
    }
    // A stride that shares no factor with their number reaches every pair.
    let order = (0..all.len()).map(|at| (seed * 31 + at * 49) % all.len());
    let order = order.take(number("ADVICE_PAIRS").unwrap_or(PAIRS));
    order.map(|at| all[at].clone()).collect()
}

/// Whether clients connect and publish, and every queue can be used.
fn is_served(world: &mut World) -> bool {
    let works = world.works();
    let is_whole = |at| world.seen_by(at) == works;
    world.serves_clients()
        && world.holders().count() == 1
        && !world.is_blocked()
        && works.iter().all(is_whole)
        && world.queues().iter().all(|it| it.is_served(works))
}

/// The messages of the queues that nobody consumes, and the names of all queues.
fn counted(world: &mut World) -> Vec<(String, Option<u64>)> {
    let queues = world.queues().iter();
    queues
        .map(|it| {
            (
                it.name.to_string(),
                (it.consumers == 0).then_some(it.messages),
            )
        })
        .collect()
}

struct Operator {
    demo: Demo,
    repairs: Vec<(&'static str, Event)>,
    /// All that rmqtop said, and all that was done.
    log: Vec<String>,
}

impl Operator {
    async fn waits(&self, time: Duration) {
        self.demo.simulation.stage.skip(time);
        self.demo.simulation.settled().await;
    }

    /// One round; an error is a dead end.
    async fn follows_first_finding(&mut self) -> Result<(), String> {
        let all = rmqtop_testkit::reported(&look(&self.demo.engine()).await, clock::now());
        let counts = |it: &&FindingReport| it.counts() && it.severity > Severity::Info;
        let first = all.iter().find(counts).ok_or("nothing is found")?;
        let causes = first.causes.join("\n");
        self.log
            .push(format!("{} {}\n{causes}", first.id, first.title));
        if let Some(command) = first.command() {
            return self.runs(&command).await;
        }
        let (_, next) = causes.split_once("next: ").ok_or("no step")?;
        let named = self
            .repairs
            .iter()
            .position(|(words, _)| words.split('|').any(|it| next.contains(it)));
        let step = next.split("; if ").next().unwrap();
        if let Some(at) = named {
            let (_, repair) = self.repairs.remove(at);
            self.log.push(format!("by hand: {repair:?}"));
            self.demo.simulation.stage.with(|it| it.happen(&repair));
        } else if step.starts_with("wait") {
            self.waits(SETTLE * 6).await;
            if self.demo.simulation.stage.with(is_served) {
                return Ok(());
            }
            return self.runs(quoted(next).ok_or("it waits for ever")?).await;
        } else if !step.starts_with("`rmqtop run ") {
            return Err("the step mends nothing".to_owned());
        }
        match quoted(step) {
            Some(command) => self.runs(command).await,
            None => Ok(()),
        }
    }

    /// A runbook that was advised must be one that can be planned, and that succeeds.
    async fn runs(&mut self, command: &str) -> Result<(), String> {
        self.log.push(format!("run {command}"));
        let words = ["rmqtop", "plan"].into_iter().chain(command.split(' '));
        let Some(Command::Plan(args)) = Cli::parse_from(words).command else {
            panic!("{command}");
        };
        let inventory = &self.demo.simulation.cluster.inventory;
        let action = args.runbook.action(inventory).unwrap();
        let engine = self.demo.engine();
        let planned = if command.contains("--fenced") {
            engine.plan_fenced(&action).await
        } else {
            engine.plan(&action).await
        };
        let plan = planned.map_err(|it| format!("refused: {it}; instead: {:?}", it.instead))?;
        let (_, events) = execute(&self.demo, plan).await;
        let end = &events.last().unwrap().what;
        // After a repair, systemd may be quicker than the run.
        let is_overtaken = matches!(
            end,
            RunEventKind::Ended { outcome: RunOutcome::Refused { reason } }
                if reason.contains("was restarting, now")
        );
        let outcome = RunOutcome::Done;
        let is_done = is_overtaken || *end == RunEventKind::Ended { outcome };
        is_done.then_some(()).ok_or_else(|| format!("{end:?}"))
    }

    async fn ends_the_outage(&mut self) -> Result<(), String> {
        for _round in 0..ROUNDS {
            if self.demo.simulation.stage.with(is_served) {
                return Ok(());
            }
            self.follows_first_finding().await?;
            self.waits(SETTLE).await;
        }
        let is_served = self.demo.simulation.stage.with(is_served);
        is_served
            .then_some(())
            .ok_or_else(|| "not served".to_owned())
    }
}

fn quoted(words: &str) -> Option<&str> {
    words
        .split('`')
        .find_map(|it| it.strip_prefix("rmqtop run "))
}

/// The story of an outage that did not end, or lost messages.
async fn play(release: Release, pair: [Fault; 2]) -> Option<String> {
    let mut operator = Operator {
        demo: begin(Scenario::Healthy, release).await,
        repairs: pair.iter().filter_map(|it| it.repair.clone()).collect(),
        log: Vec::new(),
    };
    let stage = operator.demo.simulation.stage.clone();
    let before = stage.with(counted);
    assert!(before.iter().any(|(_, messages)| *messages > Some(0)));
    let events: Vec<&Event> = pair.iter().flat_map(|it| &it.events).collect();
    for event in &events {
        stage.with(|world| world.happen(event));
        stage.skip(Duration::from_secs(4));
    }
    operator.waits(SETTLE).await;
    let end = tokio::time::timeout(LIMIT, operator.ends_the_outage()).await;
    let end = end.map_or_else(|_| Some("it takes too long".to_owned()), Result::err);
    let end =
        end.or_else(|| (stage.with(counted) != before).then(|| "messages are lost".to_owned()));
    end.map(|end| format!("{events:?}: {end}\n{}", operator.log.join("\n")))
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn following_the_advice_ends_the_outage_of_two_faults(
    #[values(Release::R310, Release::R43)] release: Release,
) {
    let played = stream::iter(pairs(release)).map(|pair| Box::pin(play(release, pair)));
    // They mostly wait. With many more at once, a busy machine makes members seem to hang.
    let played: Vec<Option<String>> = played.buffer_unordered(3).collect().await;
    let failures: Vec<String> = played.into_iter().flatten().collect();
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

//! Measures whether the console survives days on a wall screen: it shows its panes in turn on a
//! simulated cluster in which something happens every second and hundreds of queues come and go, and
//! its memory is printed each minute. Prints figures and judges nothing.
//! `cargo bench --bench endurance -- 60` takes an hour.

use anyhow::{Context, bail};
use clap::Parser;
use portable_pty::{CommandBuilder, PtySize, native_pty_system};
use rmqtop_cli::commands::console;
use rmqtop_cli::{Cli, Demo, DemoArgs};
use rmqtop_console::Setup;
use rmqtop_simulator::world::MEMORY_LIMIT;
use rmqtop_simulator::{Air, Event, Release, Scenario, Stage, Unit};
use std::io::{Read, Write};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

const SIZE: PtySize = PtySize {
    rows: 50,
    cols: 200,
    pixel_width: 0,
    pixel_height: 0,
};
const MINUTE: Duration = Duration::from_secs(60);
/// Between two things that happen.
const PACE: Duration = Duration::from_secs(1);
/// How long a pane is shown.
const ROTATE: Duration = Duration::from_secs(1);
/// Queues, and how many of them make room for others each second.
const QUEUES: u64 = 5000;
const TURNOVER: usize = 200;
/// The word that makes this program the console that is measured.
const CONSOLE: &str = "console";

/// What happens, one after the other, again and again.
const STORY: [Event; 14] = [
    Event::AppStops(2),
    Event::ServiceStops(2),
    Event::ServiceStarts(2),
    Event::BrokerDies(1),
    Event::ServiceStarts(1),
    Event::Memory(1, MEMORY_LIMIT + 1),
    Event::Memory(1, MEMORY_LIMIT / 4),
    Event::Haproxy(0, Unit::Failed),
    Event::Haproxy(0, Unit::Active),
    Event::Air(Air::Deaf),
    Event::Air(Air::Clear),
    Event::Keepalived(1, Unit::Inactive),
    Event::Keepalived(1, Unit::Active),
    Event::Healed,
];

fn main() -> anyhow::Result<()> {
    let mut args = std::env::args().skip(1).filter(|arg| arg != "--bench");
    match args.next().as_deref() {
        // `cargo bench` and `cargo test --all-targets` run every bench.
        None => say("nothing to measure: name the minutes it is to last"),
        Some(CONSOLE) => console(),
        Some(minutes) => watch(minutes.parse().context("usage: endurance MINUTES")?),
    }
}

/// The console, and what happens to the cluster that it shows.
fn console() -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()?;
    runtime.block_on(async {
        let demo = Demo::begin(&DemoArgs {
            scenario: Scenario::Healthy,
            release: Release::R43,
            queues: Some(QUEUES),
            seed: 1,
            list: false,
        })
        .await?;
        tokio::spawn(play(demo.simulation.stage.clone()));
        let common = Cli::parse_from(["rmqtop", "monitor"]).common;
        let setup = Setup {
            rotate: Some(ROTATE),
            ..demo.setup(&common)
        };
        console::show(demo.engine(), setup, &common, &|_| {}).await?;
        Ok(())
    })
}

async fn play(stage: Stage) {
    for event in STORY.iter().cycle() {
        tokio::time::sleep(PACE).await;
        stage.with(|world| {
            world.happen(event);
            world.turn_over(TURNOVER);
        });
    }
}

/// Runs it in a pseudo-terminal, and says each minute how large it is.
fn watch(minutes: u32) -> anyhow::Result<()> {
    let pty = native_pty_system().openpty(SIZE)?;
    let mut command = CommandBuilder::new(std::env::current_exe()?);
    command.arg(CONSOLE);
    command.env("TERM", "xterm-256color");
    let mut reader = pty.master.try_clone_reader()?;
    let mut input = pty.master.take_writer()?;
    let (open, ended) = mpsc::channel::<()>();
    std::thread::spawn(move || {
        let mut buffer = [0; 8192];
        while let Ok(1..) = reader.read(&mut buffer) {}
        drop(open);
    });
    let mut child = pty.slave.spawn_command(command)?;
    let pid = child.process_id().context("it has no process id")?;
    let begun = Instant::now();
    for minute in 1..=minutes {
        let left = (begun + MINUTE * minute).saturating_duration_since(Instant::now());
        if ended.recv_timeout(left) != Err(RecvTimeoutError::Timeout) {
            bail!("it ended in minute {minute}: {:?}", child.wait()?);
        }
        let [now, most, threads] = ["VmRSS:", "VmHWM:", "Threads:"].map(|field| status(pid, field));
        let files = std::fs::read_dir(format!("/proc/{pid}/fd"))?.count();
        say(&format!(
            "minute {minute:3}: {} now, {} at most, {} threads, {files} open files",
            now?, most?, threads?
        ))?;
    }
    input.write_all(b"q")?;
    input.flush()?;
    child.wait()?;
    Ok(())
}

fn status(pid: u32, field: &str) -> anyhow::Result<String> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix(field));
    Ok(line.context("an odd /proc/PID/status")?.trim().to_owned())
}

fn say(line: &str) -> anyhow::Result<()> {
    Ok(writeln!(std::io::stdout().lock(), "{line}")?)
}

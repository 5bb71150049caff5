//! Finds and ends all processes of a procedure's command. Its process group is not enough: tools such as `timeout` make
//! a group of their own, and the shell ends long before the programs that it has started.

use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Between asking a command to end and killing it.
const GRACE: Duration = Duration::from_secs(3);
/// How long killed processes may take to go. Those of another user never do.
const DYING: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(50);

#[derive(Debug)]
struct ProcessRow {
    id: u32,
    parent: u32,
    group: u32,
    /// `ps` does not list it.
    session: Option<u32>,
}

impl ProcessRow {
    /// Reads a state, a parent, a group and a session; `None` for a zombie.
    fn parse(id: &str, fields: &str) -> Option<Self> {
        let mut fields = fields.split_whitespace();
        if fields.next()?.starts_with('Z') {
            return None;
        }
        Some(Self {
            id: id.parse().ok()?,
            parent: fields.next()?.parse().ok()?,
            group: fields.next()?.parse().ok()?,
            session: fields.next().and_then(|session| session.parse().ok()),
        })
    }
}

fn pid(process: u32) -> Option<Pid> {
    Pid::from_raw(process.try_into().ok()?)
}

fn process_table() -> Vec<ProcessRow> {
    let Ok(entries) = fs::read_dir("/proc") else {
        return listed_by_ps().unwrap_or_default();
    };
    let rows = entries.flatten().filter_map(|entry| {
        let stat = fs::read(entry.path().join("stat")).ok()?;
        let stat = String::from_utf8_lossy(&stat);
        // The program's name comes before, in parentheses, and may contain anything.
        let (_, fields) = stat.rsplit_once(')')?;
        ProcessRow::parse(entry.file_name().to_str()?, fields)
    });
    rows.collect()
}

/// macOS has no `/proc`.
fn listed_by_ps() -> Option<Vec<ProcessRow>> {
    let output = std::process::Command::new("ps")
        .args([
            "-A", "-o", "pid=", "-o", "stat=", "-o", "ppid=", "-o", "pgid=",
        ])
        .output()
        .ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    let rows = text.lines().filter_map(|line| {
        let (id, fields) = line.trim_start().split_once(' ')?;
        ProcessRow::parse(id, fields)
    });
    Some(rows.collect())
}

/// The living processes in the group or session of `leader`, those of `known`, and all their descendants.
fn family(leader: u32, known: &BTreeSet<u32>) -> BTreeSet<u32> {
    let mut family = BTreeSet::new();
    // The threads of the kernel have this group and session.
    if leader == 0 {
        return family;
    }
    let table = process_table();
    for row in &table {
        if known.contains(&row.id) || row.group == leader || row.session == Some(leader) {
            family.insert(row.id);
        }
    }
    while let Some(child) = table
        .iter()
        .find(|row| family.contains(&row.parent) && !family.contains(&row.id))
    {
        family.insert(child.id);
    }
    family
}

/// What is left of the command that began as `leader`.
pub(super) fn left_of(leader: u32) -> BTreeSet<u32> {
    family(leader, &BTreeSet::new())
}

fn send(processes: &BTreeSet<u32>, signal: Signal) {
    for process in processes.iter().filter_map(|process| pid(*process)) {
        kill_process(process, signal).ok();
    }
}

/// Asks every process of the command that began as `leader` to end, and kills those that outlast their grace. Returns
/// those that survive.
pub(super) async fn end(leader: u32) -> BTreeSet<u32> {
    let mut living = left_of(leader);
    send(&living, Signal::TERM);
    // A stopped process handles no signal.
    send(&living, Signal::CONT);
    let begun = Instant::now();
    while !living.is_empty() && begun.elapsed() < GRACE + DYING {
        if begun.elapsed() >= GRACE {
            send(&living, Signal::KILL);
        }
        sleep(PAUSE).await;
        living = family(leader, &living);
    }
    // This also reaches a command on a machine that does not list its processes.
    if let Some(group) = pid(leader) {
        kill_process_group(group, Signal::KILL).ok();
    }
    living
}

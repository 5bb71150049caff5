//! Runs a change in its own systemd unit, so that it outlives the connection: the change is sent
//! once and awaited, and after a lost connection its unit is looked up again. On a host without
//! systemd the change runs directly. Never sends a change twice.

#[cfg(test)]
mod tests;

use super::Printed;
use super::channel::Channel;
use super::outcome::{CommandOutcome, Leftover, Output, RemoteError};
use crate::link;
use rmqtop_commands::{Argv, Change, HostLock, UnitName};
use rmqtop_model::{FailureKind, Shown};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Pause between two queries for a unit.
const PAUSE: Duration = Duration::from_millis(250);
/// Pause between two queries for the output of a unit whose start command is still being awaited.
const PRINTED_PAUSE: Duration = Duration::from_secs(1);
/// Time limit of one query.
const LOOK_LIMIT: Duration = link::SLOW_HOST;
/// The exit statuses systemd uses for a command that it could not start, such as 203 (`EXEC`) and
/// 209 (`STDOUT`): systemd.exec(5), "Process Exit Codes".
const NOT_STARTED: std::ops::RangeInclusive<i32> = 200..=243;
/// The query's own exit status on a host without units.
const NO_UNITS: i32 = 127;

/// The answer to a query for a unit.
enum UnitSeen {
    /// It is running, and has printed this so far.
    Running(String),
    /// It ended.
    Ended(Output),
    /// The host has no units at all.
    NoUnits,
    /// The host has no such unit, and no sign that there was one.
    Absent {
        /// The host has booted since the previous run, so signs of earlier units are lost.
        booted: bool,
    },
    /// The unit is gone but its file exists, so the command was started.
    Gone,
    /// The host could not be reached, or could not answer.
    Unseen(RemoteError),
}

/// Runs `change` in `unit` and waits for its end.
pub(super) async fn run(
    channel: &dyn Channel,
    change: &Change,
    unit: &UnitName,
    limit: Duration,
    printed: &Printed,
) -> CommandOutcome {
    if !change.is_command() {
        return no_command();
    }
    let deadline = Instant::now() + limit;
    let argv = || change.argv_in(channel.containers());
    let starting = sent(channel, unit.start(argv()), limit);
    let started = heard(starting, channel, unit, printed).await;
    // The start waits for the command to end. Unless it reports a failure, the command may have
    // run.
    let (failed, lost) = match started {
        CommandOutcome::NotSent(_) | CommandOutcome::TimedOut => return started,
        CommandOutcome::Lost(error) => (false, Some(error)),
        CommandOutcome::Ended(output) => (output.code.is_some_and(|code| code != 0), None),
        CommandOutcome::Answered(_) | CommandOutcome::Looked(_) => (false, None),
    };
    let found = wait(channel, unit, deadline, printed).await;
    let left = deadline.saturating_duration_since(Instant::now());
    match (found, lost) {
        (UnitSeen::Ended(output), None)
            if failed && output.code.is_some_and(|code| NOT_STARTED.contains(&code)) =>
        {
            clear(channel, unit).await;
            sent(channel, argv(), left).await
        }
        (UnitSeen::Ended(output), _) => {
            clear(channel, unit).await;
            CommandOutcome::Ended(output)
        }
        // The host confirms that it created no unit, so the change was certainly not started.
        (UnitSeen::NoUnits, None) if failed => sent(channel, argv(), left).await,
        (UnitSeen::Absent { .. }, None) if failed => {
            // A resumed run must not conclude that the command was never sent.
            clear(channel, unit).await;
            sent(channel, argv(), left).await
        }
        (UnitSeen::NoUnits | UnitSeen::Absent { .. } | UnitSeen::Gone, None) => {
            CommandOutcome::Lost(channel.fault("its systemd unit is gone"))
        }
        (UnitSeen::Running(_), _) => CommandOutcome::TimedOut,
        (UnitSeen::NoUnits | UnitSeen::Absent { .. } | UnitSeen::Gone, Some(error))
        | (UnitSeen::Unseen(error), _) => CommandOutcome::Lost(error),
    }
}

/// Awaits `work` while forwarding the unit's output.
async fn heard<T>(
    work: impl Future<Output = T>,
    channel: &dyn Channel,
    unit: &UnitName,
    printed: &Printed,
) -> T {
    tokio::pin!(work);
    loop {
        let look = async {
            sleep(PRINTED_PAUSE).await;
            look(channel, unit).await
        };
        tokio::select! {
            biased;
            ended = &mut work => return ended,
            found = look => hand_on(&found, printed),
        }
    }
}

/// Forwards a running unit's output if it has changed.
fn hand_on(found: &UnitSeen, printed: &Printed) {
    if let UnitSeen::Running(text) = found {
        printed.send_if_modified(|known| {
            let is_new = text != known;
            if is_new {
                known.clone_from(text);
            }
            is_new
        });
    }
}

/// Runs `change` without a unit.
pub(super) async fn plain(
    channel: &dyn Channel,
    change: &Change,
    limit: Duration,
) -> CommandOutcome {
    if change.is_command() {
        sent(channel, change.argv_in(channel.containers()), limit).await
    } else {
        no_command()
    }
}

/// The outcome for a change that is not a command, which must never be run as one.
fn no_command() -> CommandOutcome {
    CommandOutcome::NotSent(RemoteError {
        destination: Shown::new("this host"),
        kind: FailureKind::NotConfigured,
        message: Shown::new(
            "no node is configured there, so there is no management API to write to",
        ),
    })
}

/// Sends `argv` with the rights it needs.
pub(super) async fn sent(channel: &dyn Channel, argv: Argv, limit: Duration) -> CommandOutcome {
    channel.send(&channel.rights().of(argv), None, limit).await
}

/// The first command needed for `change` that the host's `sudo` would not run, with its reason.
/// `None` if it would run them all, or is not used. A host that cannot be reached forbids nothing:
/// other checks report that.
pub(super) async fn refusal(channel: &dyn Channel, change: &Change) -> Option<String> {
    let rights = channel.rights();
    let lock = HostLock::new("").argv();
    let lock_words = format!("sudo -n -- {} (for the lock of the host)", lock.program);
    let mut lines = vec![(lock, lock_words)];
    if change.is_command() {
        let argv = change.argv_in(channel.containers());
        let plain_words = rights.of(argv.clone()).brief();
        lines.push((argv, plain_words));
    }
    for (argv, line) in lines {
        let asked = channel.send(&rights.asking(argv)?, None, LOOK_LIMIT).await;
        if let CommandOutcome::Ended(output) = asked
            && output.code != Some(0)
        {
            let words = Shown::new(output.stderr.lines().next().unwrap_or_default());
            let words = if words.is_empty() {
                "sudo does not allow it"
            } else {
                words.as_str()
            };
            return Some(format!("`{line}`: {words}"));
        }
    }
    None
}

/// The result of a unit that another process started.
pub(super) async fn collect(
    channel: &dyn Channel,
    unit: &UnitName,
    limit: Duration,
    printed: &Printed,
) -> Leftover {
    match wait(channel, unit, Instant::now() + limit, printed).await {
        UnitSeen::Ended(output) => {
            clear(channel, unit).await;
            Leftover::Ended(output)
        }
        UnitSeen::Running(_) => Leftover::Running,
        UnitSeen::Absent { booted: false } => Leftover::Nothing,
        UnitSeen::NoUnits | UnitSeen::Absent { booted: true } | UnitSeen::Gone => {
            Leftover::Forgotten
        }
        UnitSeen::Unseen(error) => Leftover::Unseen(error),
    }
}

/// Polls the unit until it ends, is missing, or the deadline passes.
async fn wait(
    channel: &dyn Channel,
    unit: &UnitName,
    deadline: Instant,
    printed: &Printed,
) -> UnitSeen {
    loop {
        let found = look(channel, unit).await;
        hand_on(&found, printed);
        let is_over = Instant::now() >= deadline;
        match found {
            UnitSeen::Ended(_) | UnitSeen::NoUnits | UnitSeen::Absent { .. } | UnitSeen::Gone => {
                return found;
            }
            UnitSeen::Running(_) | UnitSeen::Unseen(_) if is_over => return found,
            UnitSeen::Running(_) => {}
            UnitSeen::Unseen(_) => channel.hurry(),
        }
        sleep(PAUSE).await;
    }
}

async fn look(channel: &dyn Channel, unit: &UnitName) -> UnitSeen {
    match sent(channel, unit.state(), LOOK_LIMIT).await {
        CommandOutcome::Ended(output) => {
            read(&output).unwrap_or_else(|words| UnitSeen::Unseen(channel.fault(&words)))
        }
        CommandOutcome::NotSent(error) | CommandOutcome::Lost(error) => UnitSeen::Unseen(error),
        CommandOutcome::TimedOut | CommandOutcome::Answered(_) | CommandOutcome::Looked(_) => {
            UnitSeen::Unseen(channel.fault("systemctl did not answer in time"))
        }
    }
}

/// Parses the answer to a query; `Err` says why it is unusable.
fn read(answer: &Output) -> Result<UnitSeen, String> {
    match answer.code {
        Some(0) => {}
        Some(NO_UNITS) => return Ok(UnitSeen::NoUnits),
        Some(_) | None => {
            let words = answer.stderr.lines().next().unwrap_or("no reason given");
            return Err(format!("the state of the unit could not be read: {words}"));
        }
    }
    let (state, printed) = answer
        .stdout
        .split_once("\n\n")
        .unwrap_or((answer.stdout.trim_end(), ""));
    let value = |key: &str| {
        state
            .lines()
            .find_map(|line| line.strip_prefix(key)?.strip_prefix('='))
    };
    match value("LoadState") {
        Some("loaded") => {}
        Some("not-found") if value("Printed") == Some("yes") => return Ok(UnitSeen::Gone),
        Some("not-found") => {
            let booted = value("Booted") == Some("yes");
            return Ok(UnitSeen::Absent { booted });
        }
        other => {
            return Err(format!(
                "the state of the unit is {}",
                other.unwrap_or("missing")
            ));
        }
    }
    // systemd-run of 219 returns while the start is still queued.
    let is_queued = value("ActiveState") == Some("inactive") && value("ExecMainCode") == Some("0");
    if is_queued || matches!(value("ActiveState"), Some("activating" | "reloading")) {
        return Ok(UnitSeen::Running(printed.to_owned()));
    }
    // `CLD_EXITED` of waitid(2); anything else is a signal.
    let has_exited = value("ExecMainCode") == Some("1");
    let status = value("ExecMainStatus").and_then(|text| text.parse().ok());
    Ok(UnitSeen::Ended(Output {
        code: status.filter(|_| has_exited),
        stdout: printed.to_owned(),
        stderr: String::new(),
    }))
}

/// A leftover unit does no harm, so a failure to clear it does not matter.
async fn clear(channel: &dyn Channel, unit: &UnitName) {
    let _left = sent(channel, unit.clear(), LOOK_LIMIT).await;
}

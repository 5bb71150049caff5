//! Owns what the end of a command means: how long its effect may take, and the outcome of steps
//! that only the command itself can report. There are three such cases. The broker confirms or puts
//! back each message, but the queues' figures also change with every publisher and consumer. A
//! service that was not reloaded keeps running. HAProxy does not show whether a server that is down
//! is also drained.

use super::words::end_words;
use rmqtop_commands::host::files::UNCHANGED;
use rmqtop_commands::messages::STOPPED;
use rmqtop_commands::messages::migration::TRY_AGAIN;
use rmqtop_commands::{Change, CtlVerb, FileVerb, MessageCall, ServiceVerb};
use rmqtop_connections::{CommandOutcome, Output, RemoteError};
use rmqtop_model::{Aim, FailureKind, Looked};
use rmqtop_runbooks::{Question, Step, StepOutcome};
use std::time::Duration;

/// How long the cluster may contradict a command that reported a failure, and the time for checks
/// after a command that used up its deadline.
pub(super) const AFTERMATH: Duration = Duration::from_secs(10);
/// How long a broker may take to count messages that were moved. The process that moved them has
/// ended, so no more will follow.
pub(super) const COUNTED: Duration = Duration::from_secs(30);
/// rabbitmqctl stopped waiting (`EX_TEMPFAIL`): the change may still happen.
const EXIT_TIMED_OUT: i32 = 75;

/// The outcome of one of these steps; `None` if only the cluster can show it.
pub(super) fn end(change: &Change, outcome: &CommandOutcome, aim: &Aim) -> Option<StepOutcome> {
    let failed = |reason: String| Some(StepOutcome::Failed { reason });
    if let Some((refuses, unknown)) = hidden(change) {
        return match outcome {
            CommandOutcome::Ended(Output { code: Some(0), .. }) | CommandOutcome::NotSent(_) => {
                None
            }
            CommandOutcome::Ended(output) => {
                let mut lines = output.stderr.lines().chain(output.stdout.lines());
                let why = lines.find(|line| !line.is_empty());
                failed(format!(
                    "{refuses}: {}",
                    why.unwrap_or("it does not say why")
                ))
            }
            CommandOutcome::Answered(_)
            | CommandOutcome::Looked(_)
            | CommandOutcome::Lost(_)
            | CommandOutcome::TimedOut => Some(StepOutcome::Unknown { reason: unknown }),
        };
    }
    if let (
        Change::Release(release),
        CommandOutcome::Ended(Output {
            code: Some(code @ 1..),
            ..
        }),
    ) = (change, outcome)
    {
        return failed(format!(
            "it ended with {code}, and {} stays stopped; its output says why. Remove the cause and resume the run. {}",
            release.node,
            release.way_back(aim)
        ));
    }
    if did_nothing(change, outcome)
        && let CommandOutcome::Ended(output) = outcome
    {
        return failed(why_nothing(change, output));
    }
    let Change::Messages { call, .. } = change else {
        return unconfirmed_password(change, outcome);
    };
    of_messages(call, outcome)
}

/// The members do not show whether the node's own copies were deleted. With them, a reset must not follow.
pub(super) fn of_vote_removal(step: &Step, outcome: &CommandOutcome) -> Option<StepOutcome> {
    if !step.removes_votes() || step.goes_on || is_clean(outcome) {
        return None;
    }
    let reason =
        "the command failed, so the node may still have its copy of the stream coordinator"
            .to_owned();
    Some(StepOutcome::Failed { reason })
}

/// Whether a step replaces the data of the node that runs it. The other members show the result before the node has
/// finished, and a start in between finds half of the old data. So the command must have ended too.
pub(super) fn replaces_data(step: &Step) -> bool {
    matches!(
        step.change,
        Some(Change::Ctl {
            verb: CtlVerb::Reset
                | CtlVerb::JoinCluster { .. }
                | CtlVerb::ChangeClusterNodeType { .. },
            ..
        })
    )
}

/// The outcome of such a step if its command has outlasted the deadline.
pub(super) fn of_data_replacement(step: &Step, outcome: &CommandOutcome) -> Option<StepOutcome> {
    (replaces_data(step) && *outcome == CommandOutcome::TimedOut).then(|| StepOutcome::Unknown {
        reason: format!("the command: {}", end_words(outcome, step.deadline)),
    })
}

/// Nothing shows afterwards whether a password was set.
fn unconfirmed_password(change: &Change, outcome: &CommandOutcome) -> Option<StepOutcome> {
    let sets_one = matches!(change, Change::Api { call, .. } if call.request().password.is_some_and(|it| !it.is_kept));
    (sets_one && !is_clean(outcome)).then(|| {
        if let CommandOutcome::Answered(response) = outcome
            && response.is_refusal()
        {
            return StepOutcome::Failed {
                reason: response.words(),
            };
        }
        StepOutcome::Unknown {
            reason: "the broker has not confirmed the password; set it again".to_owned(),
        }
    })
}

/// The outcome of a step that handles messages; `None` if only the cluster can show it.
fn of_messages(call: &MessageCall, outcome: &CommandOutcome) -> Option<StepOutcome> {
    let failed = |reason: String| Some(StepOutcome::Failed { reason });
    if let CommandOutcome::Looked(looked) = outcome {
        return Some(shown(looked));
    }
    if let CommandOutcome::Ended(Output {
        code,
        stdout,
        stderr,
    }) = outcome
    {
        if *code == Some(STOPPED) {
            let reason = stderr.clone();
            return Some(StepOutcome::Stopped { reason });
        }
        if *code == Some(TRY_AGAIN) {
            let reason = stderr.clone();
            return Some(StepOutcome::Unknown { reason });
        }
        if *code != Some(0) {
            return failed(stderr.clone());
        }
        if matches!(
            call,
            MessageCall::Delete(_) | MessageCall::Migrate(_) | MessageCall::Declare(_)
        ) {
            return None;
        }
        let proof = stdout.lines().last().map_or_else(
            || "there was no message".to_owned(),
            |last| {
                let is_replay = matches!(call, MessageCall::Move(it) if it.is_replay());
                if is_replay
                    || matches!(
                        call,
                        MessageCall::Scan(_) | MessageCall::Publish(_) | MessageCall::Tap(_)
                    )
                {
                    last.to_owned()
                } else {
                    format!("{last}, each confirmed by the broker")
                }
            },
        );
        return Some(StepOutcome::Done { proof: vec![proof] });
    }
    match (call, outcome) {
        (_, CommandOutcome::Lost(error)) if call.taken().is_some() => Some(StepOutcome::Unknown {
            reason: error.to_string(),
        }),
        (MessageCall::Publish(_), _) => Some(StepOutcome::Unknown {
            reason: "the broker has not confirmed the message, but its queues may have it"
                .to_owned(),
        }),
        // Peeking at messages has no effect that a later check could find.
        (
            MessageCall::Look(_) | MessageCall::Scan(_) | MessageCall::Tap(_),
            CommandOutcome::Lost(error),
        ) => failed(error.to_string()),
        _ => None,
    }
}

/// The outcome of a change that certainly did not leave this machine.
pub(super) fn not_sent(change: &Change, error: &RemoteError) -> StepOutcome {
    let reason = format!("nothing was sent: {error}");
    // Another try at the same address would be refused again.
    if error.kind == FailureKind::NotConfigured && !change.is_command() {
        StepOutcome::NotRun { reason }
    } else {
        StepOutcome::Failed { reason }
    }
}

/// Whether the API has accepted a purge, but the plan asks for more than its answer can show. Such a purge may still
/// happen when the queue has its majority back.
pub(super) fn is_unproved_purge(step: &Step, outcome: &CommandOutcome) -> bool {
    is_clean(outcome) && matches!(step.after[..], [Question::QueuePurged { .. }, _, ..])
}

/// The outcome of a purge, if its answer decides. The API sends 204 only after the queue's own `purge-ok`. Otherwise
/// statistics decide if they can show a fall, because a count of zero may be older than the messages.
pub(super) fn of_purge(step: &Step, outcome: &CommandOutcome) -> Option<StepOutcome> {
    let (queue, had) = step.after.iter().find_map(|question| {
        if let Question::QueuePurged { queue, from, .. } = question {
            Some((queue, *from))
        } else {
            None
        }
    })?;
    let reason = format!(
        "the broker has not confirmed the purge: {}",
        end_words(outcome, step.deadline)
    );
    match outcome {
        _ if is_unproved_purge(step, outcome) => None,
        CommandOutcome::Answered(response) if response.status == 204 => Some(StepOutcome::Done {
            proof: vec![format!(
                "{queue} has confirmed the purge; its statistics follow within 10 s"
            )],
        }),
        CommandOutcome::Answered(response) if response.is_refusal() => {
            Some(StepOutcome::Failed { reason })
        }
        CommandOutcome::Answered(_)
        | CommandOutcome::Ended(_)
        | CommandOutcome::Looked(_)
        | CommandOutcome::NotSent(_)
        | CommandOutcome::Lost(_)
        | CommandOutcome::TimedOut => (had == 0).then_some(StepOutcome::Unknown { reason }),
    }
}

/// Why a command left everything as it was.
fn why_nothing(change: &Change, output: &Output) -> String {
    let said = output.stderr.trim().replace('\n', "; ");
    if !said.is_empty() {
        said
    } else if matches!(change, Change::Drill { .. }) {
        "systemd refuses it".to_owned()
    } else {
        "the program rejects the new file".to_owned()
    }
}

/// Texts for a change that the cluster does not show: what a failed command means, and what stays
/// unknown if its result is lost.
fn hidden(change: &Change) -> Option<(&'static str, String)> {
    if let Change::Service {
        name,
        verb:
            ServiceVerb::Reload
            | ServiceVerb::ReloadProcess
            | ServiceVerb::Restart
            | ServiceVerb::RestartByForce,
    } = change
    {
        let unknown = format!("{name} runs, but it is unknown whether the command took effect");
        return Some(("its host refuses it", unknown));
    }
    if let Change::Haproxy(set) = change
        && set.is_down
    {
        let server = set.server.as_str();
        let unknown = format!("it is unknown whether {server} is still drained");
        return Some(("HAProxy refuses it", unknown));
    }
    None
}

/// Whether the command itself reports that it changed nothing.
pub(super) fn did_nothing(change: &Change, outcome: &CommandOutcome) -> bool {
    let is_edit = matches!(
        change,
        Change::File {
            verb: FileVerb::Edit { .. },
            ..
        }
    );
    let CommandOutcome::Ended(output) = outcome else {
        return false;
    };
    // In that case systemd created no unit, and without the unit there is no fault.
    let is_drill = matches!(change, Change::Drill { .. });
    let has_failed = output.code.is_some_and(|code| code != 0);
    is_edit && output.code == Some(UNCHANGED) || is_drill && has_failed
}

/// Whether a command reports success.
pub(super) fn is_clean(outcome: &CommandOutcome) -> bool {
    match outcome {
        CommandOutcome::Ended(output) => output.code == Some(0),
        CommandOutcome::Answered(response) => response.is_success(),
        CommandOutcome::Looked(_) => true,
        CommandOutcome::NotSent(_) | CommandOutcome::Lost(_) | CommandOutcome::TimedOut => false,
    }
}

/// How long the cluster may take to show the effect of a command with this outcome; `left` is the step's
/// remaining time.
pub(super) fn patience(outcome: &CommandOutcome, left: Duration) -> Duration {
    let is_good = is_clean(outcome);
    if is_good || may_work_yet(outcome) {
        left.max(AFTERMATH)
    } else if matches!(outcome, CommandOutcome::Answered(response) if response.is_refusal()) {
        // The command reports that it did nothing; a single check confirms that.
        Duration::ZERO
    } else {
        left.min(AFTERMATH)
    }
}

/// Whether the change may still take effect: the command stopped waiting, its end was not seen, or
/// something killed it, while the broker continues.
pub(super) fn may_work_yet(outcome: &CommandOutcome) -> bool {
    match outcome {
        CommandOutcome::Ended(Output { code, .. }) => matches!(code, Some(EXIT_TIMED_OUT) | None),
        CommandOutcome::Lost(_) | CommandOutcome::TimedOut => true,
        CommandOutcome::Answered(_) | CommandOutcome::Looked(_) | CommandOutcome::NotSent(_) => {
            false
        }
    }
}

fn shown(looked: &Looked) -> StepOutcome {
    let shown = match looked.messages.len() {
        0 => "no message was ready".to_owned(),
        1 => "1 message was shown".to_owned(),
        some => format!("{some} messages were shown"),
    };
    let proof = std::iter::once(shown).chain(looked.copies()).collect();
    StepOutcome::Done { proof }
}

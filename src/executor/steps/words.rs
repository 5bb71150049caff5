//! Owns the texts that report the end of a step. Pure.

use crate::journal::JournalError;
use rmqtop_connections::link::outcome::sysexit_words;
use rmqtop_connections::{CommandOutcome, Output, RemoteError};
use rmqtop_runbooks::{Step, StepOutcome};
use std::time::Duration;

/// The combined result of a condition's probes.
#[derive(Debug)]
pub(crate) enum Answer {
    Holds(Vec<String>),
    Not(String),
    CannotTell(String),
}

/// The result of a step's command, as text.
#[derive(Debug, Clone)]
pub(crate) enum CommandEnd {
    /// It reported success.
    Clean(String),
    /// It reported a failure, or nothing.
    Doubtful(String),
}

/// The outcome if the operator leaves before a step has sent anything.
pub(super) const LEFT_BEFORE: &str = "the operator stopped the run before this step sent anything";

/// The outcome if a command that an earlier process sent is still running.
pub(super) fn still_runs(step: &Step) -> String {
    format!(
        "its command, sent before the run was resumed, still runs on {}",
        step.host
    )
}

/// The outcome if an earlier process sent a command and the host does not report its result.
pub(super) fn may_still_run(step: &Step, error: &RemoteError) -> String {
    format!(
        "its command, sent before the run was resumed, may still run on {}: {error}",
        step.host
    )
}

pub(super) fn left_unconfirmed(command: Option<&CommandEnd>) -> StepOutcome {
    StepOutcome::Unknown {
        reason: match command {
            Some(CommandEnd::Clean(words) | CommandEnd::Doubtful(words)) => {
                format!("the operator left before the cluster confirmed it; the command: {words}")
            }
            None => "the operator left before the cluster confirmed it".to_owned(),
        },
    }
}

pub(super) fn done(mut proof: Vec<String>, command: Option<CommandEnd>) -> StepOutcome {
    if let Some(CommandEnd::Doubtful(words)) = command {
        proof.push(format!("despite the command's result: {words}"));
    }
    StepOutcome::Done { proof }
}

pub(super) fn given_up(
    step: &Step,
    answer: &Answer,
    command: Option<CommandEnd>,
    waited: Duration,
) -> StepOutcome {
    let waited = waited.as_secs();
    let since = match command {
        Some(CommandEnd::Clean(words) | CommandEnd::Doubtful(words)) => {
            format!("the command: {words}; {waited} s later")
        }
        None => format!("after {waited} s"),
    };
    match answer {
        Answer::Not(words) | Answer::CannotTell(words) if step.goes_on => StepOutcome::Done {
            proof: vec![format!("{since}: {words}")],
        },
        Answer::CannotTell(words) => StepOutcome::Unknown {
            reason: format!("{since} the result is not known: {words}"),
        },
        Answer::Not(words) => StepOutcome::Failed {
            reason: format!("{since} the goal is not reached: {words}"),
        },
        Answer::Holds(proof) => StepOutcome::Done {
            proof: proof.clone(),
        },
    }
}

pub(super) fn end_words(outcome: &CommandOutcome, deadline: Duration) -> String {
    match outcome {
        CommandOutcome::Ended(Output {
            code: Some(code), ..
        }) => format!("exit {code} ({})", sysexit_words(*code)),
        CommandOutcome::Ended(Output { code: None, .. }) => "ended by a signal".to_owned(),
        CommandOutcome::Answered(response) => response.words(),
        CommandOutcome::Looked(looked) if looked.messages.is_empty() => {
            "nothing was fetched".to_owned()
        }
        CommandOutcome::Looked(_) => "the messages are back in their queue".to_owned(),
        CommandOutcome::NotSent(error) => format!("not sent: {error}"),
        CommandOutcome::Lost(error) => {
            format!("the command was sent and may have run, but the connection was lost: {error}")
        }
        CommandOutcome::TimedOut => {
            format!(
                "no answer within {} s, it may still run",
                deadline.as_secs()
            )
        }
    }
}

pub(crate) fn no_audit_no_action(fault: &JournalError) -> String {
    format!("nothing was sent, because every action must be recorded first: failed to {fault}")
}

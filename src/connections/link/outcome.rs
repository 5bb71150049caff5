//! Owns the possible outcomes of a remote command. Refused, failed, timed out and lost are
//! different values, because they call for different reactions.

use rmqtop_model::{FailureKind, Looked, Shown, SourceFailure};

/// A command that ran to its end.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Output {
    /// Exit status; `None` if ended by a signal.
    pub code: Option<i32>,
    /// Standard output, at most 64 MiB.
    pub stdout: String,
    /// Standard error, at most 64 KiB. Does not imply failure: rabbitmqctl prints warnings there on
    /// success.
    pub stderr: String,
}

/// Why a command could not be run, or its end could not be observed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}{destination}: {message}", by(destination))]
pub struct RemoteError {
    /// The host or URL that was tried.
    pub destination: Shown,
    /// What sort of failure.
    pub kind: FailureKind,
    /// A lower-case fragment.
    pub message: Shown,
}

/// A URL already shows how the host was reached; everything else is an SSH destination.
fn by(destination: &Shown) -> &'static str {
    if destination.as_str().contains("://") {
        ""
    } else {
        "ssh "
    }
}

impl From<RemoteError> for SourceFailure {
    fn from(error: RemoteError) -> Self {
        Self::new(error.kind, error.to_string())
    }
}

/// The outcome of a command that changes something.
#[derive(Debug, Clone, PartialEq)]
pub enum CommandOutcome {
    /// It ended. The exit status is a hint; the postcondition decides.
    Ended(Output),
    /// A management API answered the request; the postcondition decides.
    Answered(Response),
    /// Messages were inspected and are back in their queue.
    Looked(Looked),
    /// It was certainly not started.
    NotSent(RemoteError),
    /// The connection was lost after it was sent: it may have run, or may still be running.
    Lost(RemoteError),
    /// It did not end within its deadline: it may still be running.
    TimedOut,
}

/// The outcome of a command that an earlier process sent in a unit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Leftover {
    /// It ended; its host kept the result.
    Ended(Output),
    /// It is still running.
    Running,
    /// The host has no record of the command, though it would keep one: the command never started,
    /// unless it is still in transit.
    Nothing,
    /// The host kept no result: either the command started and has ended, or the host keeps no
    /// results and it may still be running.
    Forgotten,
    /// The host did not answer: it may still be running.
    Unseen(RemoteError),
}

/// An answer to a request that changes something.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Response {
    /// HTTP status.
    pub status: u16,
    /// The broker's own reason, where it gives one.
    pub reason: Option<Shown>,
    /// The user who sent the request; empty with a token, which identifies the user.
    pub user: Shown,
}

impl Response {
    /// Whether the request succeeded.
    pub fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// Whether the request was refused and changed nothing.
    pub fn is_refusal(&self) -> bool {
        (300..500).contains(&self.status)
    }

    /// What the answer means, as a fragment.
    pub fn words(&self) -> String {
        let Self { status, user, .. } = self;
        let is_login = |reason: &Shown| reason.as_str().starts_with("Login failed");
        let said = match status {
            200..=299 => "done".to_owned(),
            300..=399 => "it redirects elsewhere, which rmqtop does not follow".to_owned(),
            401 if self.reason.as_ref().is_some_and(is_login) => {
                if user.is_empty() {
                    "the token is refused".to_owned()
                } else {
                    format!("the user {user} or the password is wrong")
                }
            }
            401 | 403 if user.is_empty() => "the token's user is not allowed to do this".to_owned(),
            401 | 403 => format!("the user {user} is not allowed to do this"),
            404 => "it does not exist there".to_owned(),
            405 => "this node does not support that".to_owned(),
            400..=499 => "the broker refuses it".to_owned(),
            _ => "the broker failed, but may have made the change".to_owned(),
        };
        match &self.reason {
            Some(reason) => format!("{status}: {said}: {reason}"),
            None => format!("{status}: {said}"),
        }
    }
}

/// The meaning of rabbitmqctl's exit status (sysexits; `exit_codes.ex` of the RabbitMQ CLI).
pub fn sysexit_words(code: i32) -> &'static str {
    match code {
        0 => "succeeded",
        64 => "wrong usage",
        65 => "wrong data",
        67 => "no such user",
        69 => "node or service unavailable",
        70 => "failed check or internal error",
        75 => "timed out",
        78 => "wrong configuration",
        126 => "not permitted to run",
        127 => "command not found",
        130 => "interrupted",
        _ => "failed",
    }
}

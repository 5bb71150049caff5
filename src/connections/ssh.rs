//! Owns one SSH connection per host, through the system's `ssh` and its control socket. It is
//! opened on first use, shared by all callers, and reopened after a loss; many commands run over it
//! at once. Only typed argv goes over it, in the form of `shell::delivery`.

mod change;
mod forward;
mod master;
mod standing;
mod stream;
mod words;

use crate::backoff::{Backoff, roll};
use crate::link::login::HostLogin;
use crate::link::outcome::{Output, RemoteError};
use crate::link::{self, Lines, LinkUsage, Observe, pipe};
use crate::trace::Trace;
use crate::way::Forward;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Shared};
use master::{Master, Target};
use openssh::{Child, Error, Session, Stdio};
use rmqtop_commands::shell::delivery;
use rmqtop_commands::{Argv, FrameError, Framing, Read, Rights};
use rmqtop_model::{Containers, FailureKind};
use standing::Standing;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// A master that does not answer on its control socket is abandoned after this time.
const OPEN_LIMIT: Duration = Duration::from_secs(3);
/// Waits between requests for a channel while the host has no session left (`MaxSessions`).
const SESSION_RETRY: Backoff = Backoff {
    base: Duration::from_millis(50),
    cap: Duration::from_secs(1),
};
/// So many of them take nearly as long as a slow host may.
const SESSION_ATTEMPTS: u32 = 20;
/// Waits between attempts to connect.
const RETRY: Backoff = Backoff {
    base: Duration::from_millis(500),
    cap: Duration::from_secs(4),
};
/// Retry interval while only a person can fix the cause.
const SETTLED_RETRY: Duration = Duration::from_secs(60);

/// The exit codes with which a shell reports that a signal ended its command.
const SIGNALS: std::ops::Range<i32> = 129..160;

type Attempt = Shared<BoxFuture<'static, Result<Arc<Master>, RemoteError>>>;
/// Keeps the connection up while a command runs over it.
#[derive(Debug, Clone)]
struct KeepOpen(Arc<Master>);

impl std::ops::Deref for KeepOpen {
    type Target = Session;
    fn deref(&self) -> &Session {
        &self.0.session
    }
}

/// Why a channel could not be opened.
enum OpenError {
    /// The command was certainly not sent.
    NotSent(RemoteError),
    /// It may have been sent.
    InDoubt(RemoteError),
}

impl OpenError {
    fn into_inner(self) -> RemoteError {
        match self {
            Self::NotSent(error) | Self::InDoubt(error) => error,
        }
    }
}

/// The connection to one host.
#[derive(Debug)]
pub struct Link {
    target: Target,
    login: HostLogin,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    phase: Phase,
    failures: u32,
    usage: LinkUsage,
}

#[derive(Debug, Default)]
enum Phase {
    #[default]
    Idle,
    Connecting(Attempt),
    Up(Arc<Master>, Standing),
    Resting(RemoteError, Instant),
    Closed,
}

impl Link {
    /// Creates a link to the host and its containers; does not connect yet. `ssh_config` is passed
    /// to `ssh -F`.
    pub fn new(
        destination: impl Into<String>,
        ssh_config: Option<PathBuf>,
        rights: Rights,
        containers: Containers,
    ) -> Self {
        let login = HostLogin {
            rights,
            containers,
            probe: None,
        };
        Self::with_login(destination.into(), ssh_config, login)
    }

    pub(crate) fn with_login(
        destination: String,
        ssh_config: Option<PathBuf>,
        login: HostLogin,
    ) -> Self {
        Self {
            target: Target {
                destination,
                ssh_config,
            },
            login,
            state: Arc::default(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    /// The connection, opened if needed. Concurrent callers share one attempt, which continues even
    /// if a caller stops waiting.
    async fn master(&self) -> Result<Arc<Master>, RemoteError> {
        let attempt = {
            let mut state = self.state();
            match &state.phase {
                Phase::Up(master, _) => return Ok(Arc::clone(master)),
                Phase::Connecting(attempt) => attempt.clone(),
                Phase::Resting(error, until) if Instant::now() < *until => {
                    return Err(error.clone());
                }
                Phase::Closed => {
                    let text = "the connection was closed by rmqtop";
                    return Err(self.target.error(FailureKind::Lost, text));
                }
                Phase::Idle | Phase::Resting(..) => {
                    let attempt = self.start_attempt(state.failures);
                    state.phase = Phase::Connecting(attempt.clone());
                    attempt
                }
            }
        };
        attempt.await
    }

    fn start_attempt(&self, failures: u32) -> Attempt {
        let target = self.target.clone();
        let state = Arc::clone(&self.state);
        let task = tokio::spawn(async move {
            let trace = Trace::begin(|| format!("SSH login to {}", target.destination));
            let outcome = Master::connect(&target, failures).await.map(Arc::new);
            trace.end(outcome.as_ref().map(|_| "connected"));
            settle(&mut lock(&state), outcome.as_ref());
            outcome
        });
        let target = self.target.clone();
        async move {
            task.await.unwrap_or_else(|_ended| {
                Err(target.error(FailureKind::Lost, "the connection attempt was cancelled"))
            })
        }
        .boxed()
        .shared()
    }

    /// Forgets a connection that proved dead; the next caller connects again.
    fn forget(&self, master: &Arc<Master>) {
        let mut state = self.state();
        if matches!(&state.phase, Phase::Up(current, _) if Arc::ptr_eq(current, master)) {
            state.phase = Phase::Idle;
        }
    }

    /// Why a connection no longer answers.
    fn lost(&self, master: &Arc<Master>) -> RemoteError {
        self.forget(master);
        let (kind, words) = master.why_lost();
        self.target.error(kind, words)
    }

    /// A connection whose control socket has just answered. One that ended while it was idle, or while the
    /// network was away, is opened again: nothing has been sent over it.
    async fn live_master(&self) -> Result<Arc<Master>, RemoteError> {
        let master = self.master().await?;
        if self.confirm(&master).await.is_ok() {
            return Ok(master);
        }
        let master = self.master().await?;
        self.confirm(&master).await.map(|()| master)
    }

    async fn confirm(&self, master: &Arc<Master>) -> Result<(), RemoteError> {
        match timeout(OPEN_LIMIT, master.session.check()).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_dead)) => Err(self.lost(master)),
            Err(_elapsed) => Err(self.half_open(master)),
        }
    }

    fn half_open(&self, master: &Arc<Master>) -> RemoteError {
        self.forget(master);
        let text = format!("no channel within {} s", OPEN_LIMIT.as_secs());
        self.target.error(FailureKind::Timeout, text)
    }

    /// Starts a command.
    async fn open(
        &self,
        master: &Arc<Master>,
        argv: &Argv,
        stdin: fn() -> Stdio,
        framing: Framing,
    ) -> Result<Child<KeepOpen>, OpenError> {
        let sent = delivery::wrap(argv, framing);
        let mut command = Session::to_command(KeepOpen(Arc::clone(master)), sent.program.as_str());
        command
            .args(&sent.args)
            .stdin(stdin())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut opened = unless_stuck(master, command.spawn()).await;
        // A refused command was not sent, and the other sessions will end.
        for attempt in 1..=SESSION_ATTEMPTS {
            if !matches!(&opened, Ok(Err(Error::SshMux(it))) if is_refusal(&it.to_string())) {
                break;
            }
            self.free_sessions(master);
            sleep(SESSION_RETRY.wait(attempt, roll())).await;
            opened = unless_stuck(master, command.spawn()).await;
        }
        match opened {
            Ok(Ok(child)) => match framing {
                Framing::Whole => Ok(child),
                Framing::Stream => self
                    .skip_login(argv, child)
                    .await
                    .map_err(OpenError::InDoubt),
            },
            Ok(Err(Error::SshMux(refusal))) if is_refusal(&refusal.to_string()) => {
                let text = format!("no channel: {refusal}");
                let error = self.target.error(FailureKind::Server, text);
                Err(OpenError::NotSent(error))
            }
            Ok(Err(_lost)) => Err(OpenError::InDoubt(self.lost(master))),
            Err(_elapsed) => Err(OpenError::InDoubt(self.half_open(master))),
        }
    }

    /// Waits for a command's end. `Err` if its end could not be observed.
    async fn finish(
        &self,
        master: &Arc<Master>,
        mut child: Child<KeepOpen>,
        input: Option<&str>,
    ) -> Result<Output, RemoteError> {
        if let (Some(mut stdin), Some(input)) = (child.stdin().take(), input) {
            // A command that does not read its input reports that by its exit status.
            let _unread = stdin.write_all(input.as_bytes()).await;
        }
        let stdout = pipe::capture(child.stdout().take(), pipe::STDOUT_LIMIT);
        let stderr = pipe::capture(child.stderr().take(), pipe::STDERR_LIMIT);
        let (stdout, stderr) = tokio::join!(stdout, stderr);
        if stdout.is_cut {
            let text = format!("more than {} MiB of output", pipe::STDOUT_LIMIT >> 20);
            return Err(self.target.error(FailureKind::TooLarge, text));
        }
        let code = self.exit_code(master, child).await?;
        let errors = delivery::unwrap_errors(&stderr.text);
        match delivery::unwrap(&stdout.text) {
            Ok(answer) => Ok(Output {
                code: code.filter(|it| !SIGNALS.contains(it)),
                stdout: answer.to_owned(),
                stderr: errors.to_owned(),
            }),
            Err(cut @ FrameError::NotEnded) => {
                Err(self.target.error(FailureKind::Lost, cut.to_string()))
            }
            Err(refused @ FrameError::NotBegun) => {
                let said = stdout.text.lines().chain(errors.lines()).next_back();
                let text = format!("{refused}: {}", said.unwrap_or("no reason given"));
                Err(self.target.error(FailureKind::Server, text))
            }
        }
    }

    /// The exit status; `None` for a signal. The protocol does not distinguish a signal from a
    /// loss, so the master is asked whether it is alive.
    async fn exit_code(
        &self,
        master: &Arc<Master>,
        child: Child<KeepOpen>,
    ) -> Result<Option<i32>, RemoteError> {
        match child.wait().await {
            Ok(status) => Ok(status.code().or_else(|| status.signal().map(|n| 128 + n))),
            Err(Error::Remote(_not_found)) => Ok(Some(127)),
            Err(_unseen) => match timeout(OPEN_LIMIT, master.session.check()).await {
                Ok(Ok(())) => Ok(None),
                Ok(Err(_)) | Err(_) => Err(self.lost(master)),
            },
        }
    }

    async fn run(&self, read: &Read, deadline: Instant) -> Result<Output, RemoteError> {
        let again = timeout_at(deadline, self.read_again(&self.master().await?, read)).await;
        if let Some(output) = again.transpose() {
            return self.judged(read, output.map(Ok));
        }
        let (argv, input) = self.login.command(read);
        // A connection that died unnoticed is replaced once: a read can safely be sent again.
        for is_last in [false, true] {
            let master = self.master().await?;
            let stdin = match input {
                Some(_) => Stdio::piped,
                None => Stdio::null,
            };
            match self.open(&master, &argv, stdin, Framing::Whole).await {
                Ok(child) => {
                    let output = timeout_at(deadline, self.finish(&master, child, input));
                    return self.judged(read, output.await);
                }
                Err(error) if is_last => return Err(error.into_inner()),
                Err(OpenError::NotSent(error) | OpenError::InDoubt(error)) => {
                    if error.kind == FailureKind::Server {
                        return Err(error);
                    }
                }
            }
        }
        Err(self
            .target
            .error(FailureKind::Lost, "the connection was lost"))
    }

    fn judged<E>(
        &self,
        read: &Read,
        output: Result<Result<Output, RemoteError>, E>,
    ) -> Result<Output, RemoteError> {
        let program = read.argv().program;
        let answer = |output| {
            let answer = self.login.answer(read, output);
            answer.map_err(|error| {
                self.target
                    .error(HostLogin::failure(&error), error.to_string())
            })
        };
        match output.map(|it| it.and_then(answer)) {
            Ok(Ok(output)) if output.code == Some(127) => {
                let text = format!("{program}: command not found");
                Err(self.target.error(FailureKind::Absent, text))
            }
            Ok(other) => other,
            Err(_elapsed) => {
                let text = format!("{program} did not end in time");
                Err(self.target.error(FailureKind::Timeout, text))
            }
        }
    }

    fn argv_of(&self, read: &Read) -> Argv {
        self.login.command(read).0
    }

    fn late(&self, limit: Duration) -> RemoteError {
        let text = format!("no answer within {} ms", limit.as_millis());
        self.target.error(FailureKind::Timeout, text)
    }
}

/// Awaits a new channel. A slow host may take its time, as long as the master answers.
async fn unless_stuck<T>(master: &Master, opening: impl Future<Output = T>) -> Result<T, Elapsed> {
    let stuck = async {
        sleep(OPEN_LIMIT / 3).await;
        timeout(OPEN_LIMIT, master.session.check()).await
    };
    tokio::select! {
        opened = timeout(link::SLOW_HOST, opening) => opened,
        Err(elapsed) = stuck => Err(elapsed),
    }
}

/// Whether a live master refused a request, as opposed to a killed master's socket refusing the
/// connection.
fn is_refusal(words: &str) -> bool {
    words.starts_with("Server refused the request")
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Records how an attempt to connect ended.
fn settle(state: &mut State, outcome: Result<&Arc<Master>, &RemoteError>) {
    if matches!(state.phase, Phase::Closed) {
        return;
    }
    match outcome {
        Ok(master) => {
            state.failures = 0;
            state.phase = Phase::Up(Arc::clone(master), Standing::default());
        }
        Err(error) => {
            state.failures = state.failures.saturating_add(1);
            let wait = if error.kind.is_settled() || error.kind == FailureKind::Login {
                SETTLED_RETRY
            } else {
                RETRY.wait(state.failures, roll())
            };
            state.phase = Phase::Resting(error.clone(), Instant::now() + wait);
        }
    }
}

impl Observe for Link {
    fn read<'a>(
        &'a self,
        read: &'a Read,
        limit: Duration,
    ) -> BoxFuture<'a, Result<Output, RemoteError>> {
        async move {
            let host = &self.target.destination;
            let trace = Trace::begin(|| format!("{host}: {}", self.argv_of(read).logged()));
            let output = timeout(limit, self.run(read, Instant::now() + limit)).await;
            let output = output.unwrap_or_else(|_elapsed| Err(self.late(limit)));
            trace.end_read(output.as_ref());
            output
        }
        .boxed()
    }

    fn lines<'a>(&'a self, read: &'a Read) -> BoxFuture<'a, Result<Lines, RemoteError>> {
        self.stream(read).boxed()
    }

    fn forwards(&self) -> Option<&dyn Forward> {
        Some(self)
    }

    fn expect(&self, usage: LinkUsage) {
        self.stand_by(usage);
    }

    fn retry_now(&self) {
        let mut state = self.state();
        if matches!(state.phase, Phase::Resting(..)) {
            state.phase = Phase::Idle;
        }
    }

    fn close(&self) {
        self.state().phase = Phase::Closed;
    }
}

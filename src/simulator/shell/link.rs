//! Owns the in-process replacement for SSH to a simulated host. It answers reads through `shell`,
//! applies changes to the `world`, and takes about as long as a real host.

use super::Said;
use super::journals::Journals;
use crate::faults::{self, Failure};
use crate::stage::Stage;
use crate::world::{AGE, Progress, Reply};
use crate::{message_files, shell};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rmqtop_commands::{Change, HostLock, JournalPart, MessageCall, Outlet, Permit, Read, UnitName};
use rmqtop_connections::{
    CommandOutcome, Hold, HoldError, Leftover, Lines, MoveWatch, Observe, Operate, Output, Printed,
    RemoteError,
};
use rmqtop_model::{FailureKind, HostName, Looked, Shown};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};

/// Round-trip time of a request.
const LATENCY: Duration = Duration::from_millis(8);
/// How often a running command and the addresses are polled.
const LOOK: Duration = Duration::from_millis(50);
/// Time until an attempt to reach a missing host fails.
const NO_ROUTE: Duration = Duration::from_millis(600);
/// How many lines can be queued for the reader.
const QUEUED: usize = 16;

/// The unit of a command, and its output once it has ended.
type Kept = (String, Option<Output>);

/// The connection to one host.
#[derive(Debug)]
pub(crate) struct HostLink {
    stage: Stage,
    at: usize,
    destination: Shown,
    /// Commands whose result has not been collected yet.
    kept: Arc<Mutex<Vec<Kept>>>,
    /// The description of the lock's holder.
    holder: Arc<Mutex<Option<String>>>,
    journals: Mutex<Journals>,
}

impl HostLink {
    /// The connection to host `at`.
    pub(crate) fn new(stage: Stage, at: usize, name: &HostName) -> Self {
        Self {
            stage,
            at,
            destination: Shown::new(&format!("root@{name}")),
            kept: Arc::default(),
            holder: Arc::default(),
            journals: Mutex::default(),
        }
    }

    fn fault(&self, kind: FailureKind, words: &str) -> RemoteError {
        RemoteError {
            destination: self.destination.clone(),
            kind,
            message: Shown::new(words),
        }
    }

    /// What becomes of the `reply` to `read`.
    fn subject_to_faults(&self, read: &Read, reply: Reply) -> Result<Output, RemoteError> {
        let reading = faults::command_name(read);
        match self.stage.faults().meet(&reading, self.at, "") {
            None | Some(Failure::BadRows) => Ok(output(reply)),
            Some(Failure::Error) => Ok(output(Reply::fails(74, "Input/output error"))),
            Some(Failure::Timeout) => Err(self.fault(FailureKind::Timeout, "timed out")),
            Some(Failure::Cut) => Ok(Output {
                code: None,
                stdout: faults::first_half(reply.stdout),
                stderr: String::new(),
            }),
        }
    }

    /// Fails if the host is down, after a realistic delay.
    async fn reach(&self, limit: Duration) -> Result<(), RemoteError> {
        if self.stage.with(|world| world.is_on(self.at)) {
            sleep(LATENCY.min(limit)).await;
            return Ok(());
        }
        sleep(NO_ROUTE.min(limit)).await;
        Err(self.fault(FailureKind::Unreachable, "no route to host"))
    }
}

fn output(reply: Reply) -> Output {
    Output {
        code: Some(reply.code),
        stdout: reply.stdout,
        stderr: reply.stderr,
    }
}

/// Runs a command to completion, even if the caller stops waiting.
async fn carry_out(stage: &Stage, at: usize, change: &Change) -> Output {
    let mut progress = stage.with(|world| world.begin(at, change));
    loop {
        match progress {
            Progress::Ended(reply) => return output(reply),
            Progress::Waits(awaited) => {
                sleep(LOOK).await;
                progress = match stage.with(|world| world.ended(&awaited)) {
                    Some(reply) => Progress::Ended(reply),
                    None => Progress::Waits(awaited),
                };
            }
        }
    }
}

impl Observe for HostLink {
    fn read<'a>(
        &'a self,
        read: &'a Read,
        limit: Duration,
    ) -> BoxFuture<'a, Result<Output, RemoteError>> {
        async move {
            let deadline = Instant::now() + limit;
            self.reach(limit).await?;
            if let Read::Journals { of } = read {
                let holder = lock(&self.holder).clone();
                let text = lock(&self.journals).print(of.as_ref(), holder.as_deref());
                return self.subject_to_faults(read, Reply::says(text));
            }
            match self.stage.with(|world| shell::answer(world, self.at, read)) {
                Said::Reply(reply) => self.subject_to_faults(read, reply),
                Said::Nothing => {
                    sleep_until(deadline).await;
                    let words = format!("timed out after {} s", limit.as_secs());
                    Err(self.fault(FailureKind::Timeout, &words))
                }
            }
        }
        .boxed()
    }

    fn lines<'a>(&'a self, read: &'a Read) -> BoxFuture<'a, Result<Lines, RemoteError>> {
        async move {
            self.reach(NO_ROUTE).await?;
            let (sender, lines) = mpsc::channel(QUEUED);
            let lost = self.fault(FailureKind::Lost, "the connection was lost");
            if matches!(read, Read::WatchAdverts(_)) {
                tokio::spawn(follow_adverts(self.stage.clone(), sender));
            } else {
                tokio::spawn(follow_addresses(self.stage.clone(), self.at, sender, lost));
            }
            Ok(lines)
        }
        .boxed()
    }
}

/// Reports the adverts of the holders every second, and those of a new holder at once.
async fn follow_adverts(stage: Stage, sender: mpsc::Sender<Result<String, RemoteError>>) {
    let (mut last, mut due) = (Vec::new(), Instant::now());
    while !sender.is_closed() {
        let adverts = stage.with(|world| shell::adverts(world));
        if adverts != last || Instant::now() >= due {
            for advert in &adverts {
                drop(sender.send(Ok(advert.clone())).await);
            }
            (last, due) = (adverts, Instant::now() + Duration::from_secs(1));
        }
        sleep(LOOK).await;
    }
}

/// Reports each time the VIP is added or removed, until the host goes down or the receiver is
/// dropped.
async fn follow_addresses(
    stage: Stage,
    at: usize,
    sender: mpsc::Sender<Result<String, RemoteError>>,
    lost: RemoteError,
) {
    let look = || stage.with(|world| (world.is_on(at), world.holders().any(|holder| holder == at)));
    let (_, mut held) = look();
    loop {
        tokio::select! {
            () = sender.closed() => return,
            () = sleep(LOOK) => {}
        }
        let (is_on, holds) = look();
        if !is_on {
            drop(sender.send(Err(lost)).await);
            return;
        }
        if holds != held {
            held = holds;
            let mark = if holds { "" } else { "Deleted " };
            drop(
                sender
                    .send(Ok(format!("{mark}{}", shell::vip_line())))
                    .await,
            );
        }
    }
}

impl HostLink {
    /// Shows or saves messages; `None` if the call goes on in the cluster, with the messages that it has chosen.
    fn read_messages(&self, call: &mut MessageCall) -> Option<CommandOutcome> {
        let vhost = call.vhost().clone();
        let (queue, messages) = if let MessageCall::Look(call) = call {
            (
                call.queue.clone(),
                self.stage.with(|world| world.letters(call)),
            )
        } else if let MessageCall::Scan(call) = call {
            let chosen = self.stage.with(|world| message_files::chosen(world, call));
            if let Err(error) = message_files::save(call, &chosen) {
                return Some(CommandOutcome::NotSent(
                    self.fault(FailureKind::Local, &error.to_string()),
                ));
            }
            call.taken.count = chosen.len() as u64;
            (call.outlet == Outlet::Screen).then(|| (call.taken.from.clone(), chosen))?
        } else {
            return None;
        };
        Some(CommandOutcome::Looked(Looked {
            replaced: 0,
            vhost,
            queue,
            at: self.stage.with(|world| world.clock_at(AGE + world.now())),
            messages,
        }))
    }
}

impl Operate for HostLink {
    fn change<'a>(
        &'a self,
        _permit: &'a Permit,
        change: &'a Change,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        async move {
            if let Err(error) = self.reach(limit).await {
                return CommandOutcome::NotSent(error);
            }
            let mut change = change.clone();
            if let Change::Messages { call, .. } = &mut change
                && let Some(outcome) = self.read_messages(call)
            {
                return outcome;
            }
            let (stage, at) = (self.stage.clone(), self.at);
            let work = tokio::spawn(async move { carry_out(&stage, at, &change).await });
            match tokio::time::timeout(limit, work).await {
                Ok(Ok(output)) => CommandOutcome::Ended(output),
                Ok(Err(_ended)) => {
                    CommandOutcome::Lost(self.fault(FailureKind::Lost, "the connection was lost"))
                }
                Err(_elapsed) => CommandOutcome::TimedOut,
            }
        }
        .boxed()
    }

    fn change_in<'a>(
        &'a self,
        _permit: &'a Permit,
        change: &'a Change,
        unit: &'a UnitName,
        limit: Duration,
        printed: &'a Printed,
    ) -> BoxFuture<'a, CommandOutcome> {
        async move {
            if let Err(error) = self.reach(limit).await {
                return CommandOutcome::NotSent(error);
            }
            let name = unit.as_str().to_owned();
            lock(&self.kept).push((name.clone(), None));
            let (stage, at, change) = (self.stage.clone(), self.at, change.clone());
            let kept = Arc::clone(&self.kept);
            tokio::spawn(async move {
                let output = carry_out(&stage, at, &change).await;
                let mut kept = lock(&kept);
                let found = kept.iter_mut().find(|(known, _)| *known == name);
                if let Some((_, slot)) = found {
                    *slot = Some(output);
                }
            });
            match self.await_unit(unit, limit).await {
                Some(output) => {
                    printed.send_replace(output.stdout.clone());
                    CommandOutcome::Ended(output)
                }
                None => CommandOutcome::TimedOut,
            }
        }
        .boxed()
    }

    fn change_watching<'a>(
        &'a self,
        permit: &'a Permit,
        change: &'a Change,
        unit: &'a UnitName,
        limit: Duration,
        printed: &'a Printed,
        watch: MoveWatch,
    ) -> BoxFuture<'a, CommandOutcome> {
        let Change::Messages {
            call: MessageCall::Tap(call),
            ..
        } = change
        else {
            return self.change_in(permit, change, unit, limit, printed);
        };
        async move {
            let tapped = message_files::tap(&self.stage, call, printed, &watch.coverage).await;
            CommandOutcome::Ended(output(tapped.map_or_else(
                |error| Reply::fails(1, error.to_string()),
                |()| Reply::says(printed.borrow().clone()),
            )))
        }
        .boxed()
    }

    fn collect<'a>(
        &'a self,
        _permit: &'a Permit,
        unit: &'a UnitName,
        limit: Duration,
        printed: &'a Printed,
    ) -> BoxFuture<'a, Leftover> {
        async move {
            if let Err(error) = self.reach(limit).await {
                return Leftover::Unseen(error);
            }
            if !lock(&self.kept)
                .iter()
                .any(|(known, _)| known == unit.as_str())
            {
                return Leftover::Nothing;
            }
            match self.await_unit(unit, limit).await {
                Some(output) => {
                    printed.send_replace(output.stdout.clone());
                    Leftover::Ended(output)
                }
                None => Leftover::Running,
            }
        }
        .boxed()
    }

    fn hold<'a>(
        &'a self,
        _permit: &'a Permit,
        lock_of_host: &'a HostLock,
    ) -> BoxFuture<'a, Result<Hold, HoldError>> {
        async move {
            self.reach(NO_ROUTE).await.map_err(HoldError::Failed)?;
            let words = lock_of_host.argv().args.pop().unwrap_or_default();
            let mut holder = lock(&self.holder);
            if let Some(words) = &*holder {
                return Err(HoldError::Held(words.clone()));
            }
            *holder = Some(words);
            let (hold, keeper) = Hold::new();
            let lease = Held(Arc::clone(&self.holder));
            tokio::spawn(async move {
                keeper.kept().await;
                drop(lease);
            });
            Ok(hold)
        }
        .boxed()
    }

    fn keep_journal<'a>(
        &'a self,
        _permit: &'a Permit,
        part: &'a JournalPart,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        async move {
            if let Err(error) = self.reach(limit).await {
                return CommandOutcome::NotSent(error);
            }
            CommandOutcome::Ended(Output {
                code: Some(lock(&self.journals).add(part)),
                ..Output::default()
            })
        }
        .boxed()
    }
}

/// A host lock held by a connection. It is released however the connection ends, even if its
/// process dies.
struct Held(Arc<Mutex<Option<String>>>);

impl Drop for Held {
    fn drop(&mut self) {
        *lock(&self.0) = None;
    }
}

impl HostLink {
    /// The output of the command in `unit`, if it ends within `limit`.
    async fn await_unit(&self, unit: &UnitName, limit: Duration) -> Option<Output> {
        let deadline = Instant::now() + limit;
        loop {
            let ended = {
                let mut kept = lock(&self.kept);
                let place = kept
                    .iter()
                    .position(|(known, output)| known == unit.as_str() && output.is_some());
                place.and_then(|place| kept.swap_remove(place).1)
            };
            if ended.is_some() {
                return ended;
            }
            if Instant::now() >= deadline {
                return None;
            }
            sleep(LOOK).await;
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

//! Watches the addresses of one host, to see the VIP come and go. It opens a stream of changes before the listing, so
//! that none is missed, or lists them every second if the stream is refused. A lost stream is reported at once: unknown
//! never means "holds nothing".

mod addresses;
#[cfg(test)]
mod tests;

pub use addresses::address_change;

use crate::polling::poller::PollControl;
use crate::source::{HostAccess, Source, seen};
use addresses::{AddressTable, Event, parse_event};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rmqtop_commands::Read;
use rmqtop_connections::backoff::roll;
use rmqtop_connections::{Backoff, Lines, link};
use rmqtop_model::{
    AddressReport, AddressVia, FailureKind, Observation, Pace, Payload, SourceFailure, SourceId,
    SourceKind,
};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until, timeout};

/// The time limit from connecting to the last line of a listing, or to an open stream.
const LIMIT: Duration = link::SLOW_HOST;
/// A working stream confirms its state this often, so that the age of the reading is correct.
const CONFIRM: Duration = Duration::from_secs(2);
/// The interval of the extra listings that correct anything the stream may have missed.
const AUDIT: Duration = Duration::from_secs(30);
/// The same at rest. Each listing opens an SSH session.
const AUDIT_AT_REST: Duration = Duration::from_secs(120);
/// Interval of listings if the stream is refused.
const POLL: Duration = Duration::from_secs(1);
/// How long listings continue before the stream is tried again.
const REFUSED_FOR: Duration = Duration::from_secs(60);
/// The back-off between attempts to watch.
const RETRY: Backoff = Backoff {
    base: Duration::from_millis(500),
    cap: Duration::from_secs(4),
};
/// Retry interval while only a person can fix the cause.
const SETTLED_RETRY: Duration = Duration::from_secs(60);

/// The addresses of one host.
#[derive(Debug)]
pub(crate) struct Addresses {
    access: HostAccess,
}

/// Why a watch ended.
enum End {
    /// The watch was cancelled, or the receiver is gone.
    Over,
    /// The pollers were paused.
    Paused,
    /// The host or the connection failed.
    Failed(SourceFailure),
    /// The host refuses the stream but allows listings.
    Refused,
}

impl Addresses {
    pub(crate) fn new(access: HostAccess) -> Self {
        Self { access }
    }

    async fn list(&self) -> Result<AddressTable, SourceFailure> {
        let output = self.access.link()?.read(&Read::Addresses, LIMIT).await?;
        let table = AddressTable::parse(&output.stdout);
        if table.0.is_empty() {
            // Every host has a loopback address, so an empty list is a failure.
            let words = output.stderr.lines().next().unwrap_or("no reason given");
            let text = format!("ip addr show on {}: {words}", self.access.host);
            return Err(SourceFailure::new(FailureKind::Server, text));
        }
        Ok(table)
    }

    async fn report(&self, control: &PollControl, table: &AddressTable, begun: Instant) -> bool {
        let payload = payload(AddressVia::Stream, table.clone());
        control.report(seen(self.id(), begun, Ok(payload))).await
    }

    /// Watches until it is cancelled.
    async fn follow_changes(self: Arc<Self>, mut control: PollControl) {
        let mut failures = 0_u32;
        loop {
            let begun = Instant::now();
            let mut end = self.stream(&mut control, &mut failures).await;
            if matches!(end, End::Refused) {
                end = self.poll(&mut control).await;
            }
            let pause = match end {
                End::Over => return,
                End::Paused | End::Refused => Duration::ZERO,
                End::Failed(failure) => {
                    let pause = if failure.kind.is_settled() {
                        SETTLED_RETRY
                    } else {
                        failures = failures.saturating_add(1);
                        RETRY.wait(failures, roll())
                    };
                    if failures == 1 {
                        control.neighbours.wake();
                    }
                    let observation = seen(self.id(), begun, Err(failure));
                    if !control.report(observation).await {
                        return;
                    }
                    pause
                }
            };
            if !control.wait(Instant::now() + pause).await {
                return;
            }
        }
    }

    /// Opens the stream, lists the addresses, and follows the changes. Resets `failures` once it
    /// works.
    async fn stream(&self, control: &mut PollControl, failures: &mut u32) -> End {
        let begun = Instant::now();
        let opened = async {
            let link = self.access.link()?;
            let lines = timeout(LIMIT, link.lines(&Read::WatchAddresses)).await;
            lines
                .map_err(|_elapsed| self.stream_timeout())?
                .map_err(SourceFailure::from)
        };
        let lines = tokio::select! {
            () = control.end.cancelled() => return End::Over,
            opened = opened => match opened {
                Ok(lines) => lines,
                Err(failure) => return end_after(failure),
            },
        };
        let table = tokio::select! {
            () = control.end.cancelled() => return End::Over,
            listed = self.list() => match listed {
                Ok(table) => table,
                Err(failure) => return End::Failed(failure),
            },
        };
        if !self.report(control, &table, begun).await {
            return End::Over;
        }
        if std::mem::take(failures) > 0 {
            control.neighbours.wake();
        }
        self.follow(control, lines, table).await
    }

    fn stream_timeout(&self) -> SourceFailure {
        let text = format!("{}: no stream within {} s", self.id(), LIMIT.as_secs());
        SourceFailure::new(FailureKind::Timeout, text)
    }

    async fn follow(
        &self,
        control: &mut PollControl,
        mut lines: Lines,
        mut table: AddressTable,
    ) -> End {
        let beat = control.beat;
        let mut reported_at = Instant::now();
        // The first audit follows soon: `ip monitor` may have started to listen only after the
        // listing, although its channel was opened before.
        let mut audit = Box::pin(self.list_at(reported_at + Duration::from_secs(1)));
        // Events that arrived during a listing are newer than that listing.
        let mut pending_events = Vec::new();
        loop {
            let pace = *control.pace.borrow();
            let is_due = tokio::select! {
                () = control.end.cancelled() => return End::Over,
                line = lines.recv() => match line {
                    Some(Ok(line)) => match parse_event(&line) {
                        Some(event) => {
                            let is_change = table.apply(&event);
                            pending_events.push(event);
                            is_change
                        }
                        None => false,
                    },
                    Some(Err(error)) => return end_after(error.into()),
                    None => return end_after(self.stream_ended()),
                },
                listed = &mut audit => {
                    let interval = if pace == Pace::Resting { AUDIT_AT_REST } else { AUDIT };
                    audit = Box::pin(self.list_at(beat.next(Instant::now(), interval, pace)));
                    match listed {
                        Ok(listed) => replace_table(&mut table, listed, &mut pending_events),
                        Err(failure) => return End::Failed(failure),
                    }
                }
                () = sleep_until(beat.next(reported_at, CONFIRM, pace)) => true,
                () = control.now.notified() => {
                    audit = Box::pin(self.list_at(Instant::now()));
                    true
                }
                changed = control.pace.changed() => {
                    if changed.is_err() {
                        return End::Over;
                    }
                    if *control.pace.borrow() == Pace::Paused {
                        return End::Paused;
                    }
                    false
                }
            };
            if is_due {
                reported_at = Instant::now();
                if !self.report(control, &table, reported_at).await {
                    return End::Over;
                }
            }
        }
    }

    fn stream_ended(&self) -> SourceFailure {
        let text = format!("{}: the stream ended without a message", self.id());
        SourceFailure::new(FailureKind::Lost, text)
    }

    async fn list_at(&self, due: Instant) -> Result<AddressTable, SourceFailure> {
        sleep_until(due).await;
        self.list().await
    }

    /// Lists the addresses every second until it is time to retry the stream.
    async fn poll(&self, control: &mut PollControl) -> End {
        let until = Instant::now() + REFUSED_FOR;
        while Instant::now() < until {
            let begun = Instant::now();
            let table = tokio::select! {
                () = control.end.cancelled() => return End::Over,
                listed = self.list() => match listed {
                    Ok(table) => table,
                    Err(failure) => return End::Failed(failure),
                },
            };
            let observation = seen(self.id(), begun, Ok(payload(AddressVia::Poll, table)));
            if !control.report(observation).await || !control.wait(begun + POLL).await {
                return End::Over;
            }
        }
        End::Refused
    }
}

/// A host that answers but refuses the stream is polled.
fn end_after(failure: SourceFailure) -> End {
    use FailureKind::{Absent, Forbidden, Server};
    if matches!(failure.kind, Server | Absent | Forbidden) {
        End::Refused
    } else {
        End::Failed(failure)
    }
}

/// Stores a listing and replays the events that arrived since it started. Returns whether anything
/// changed.
fn replace_table(
    table: &mut AddressTable,
    mut listed: AddressTable,
    pending_events: &mut Vec<Event>,
) -> bool {
    for event in pending_events.drain(..) {
        listed.apply(&event);
    }
    let is_change = *table != listed;
    *table = listed;
    is_change
}

fn payload(via: AddressVia, table: AddressTable) -> Payload {
    Payload::Vip(AddressReport {
        via,
        addresses: table.0,
    })
}

impl Source for Addresses {
    fn id(&self) -> SourceId {
        self.access.source(SourceKind::Vip)
    }

    fn observe(&self) -> BoxFuture<'_, Observation> {
        async {
            let begun = Instant::now();
            let table = self.list().await;
            let outcome = table.map(|table| payload(AddressVia::Poll, table));
            seen(self.id(), begun, outcome)
        }
        .boxed()
    }

    fn watch(self: Arc<Self>, control: PollControl) -> BoxFuture<'static, ()> {
        self.follow_changes(control).boxed()
    }
}

//! The observer and the links of a run, on a scripted world.

use super::world::{SEALED, Shared};
use super::{Reply, clock};
use futures_util::future::BoxFuture;
use rmqtop_commands::{Change, CookieVerb, HostLock, JournalPart, Permit, Read, UnitName};
use rmqtop_connections::{
    CommandOutcome, Hold, HoldError, Leftover, Lines, Observe, Operate, Output, Printed,
    RemoteError, Response,
};
use rmqtop_executor::Observer;
use rmqtop_model::{FailureKind, Observation, Shown, SourceFailure};
use rmqtop_runbooks::Needs;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Observes the world.
#[derive(Debug)]
pub(super) struct Watcher(pub Shared);

impl Observer for Watcher {
    fn look<'a>(&'a mut self, needs: &'a Needs) -> BoxFuture<'a, Vec<Observation>> {
        Box::pin(async move {
            let lists = needs.kinds.iter().any(|kind| kind.is_listing());
            let takes = {
                let world = self.0.lock().unwrap();
                let next = world.looks + 1;
                let slow = world.slow_from.filter(|(from, _)| next >= *from);
                let usual = Duration::from_millis(20);
                let lists = if lists {
                    world.listing_takes
                } else {
                    Duration::ZERO
                };
                slow.map_or(usual + lists, |(_, takes)| takes)
            };
            sleep(takes).await;
            let mut world = self.0.lock().unwrap();
            if lists {
                world.listings.push(Instant::now());
            }
            world.catch_up();
            let blind = world.blind_after.is_some_and(|n| world.sent.len() >= n);
            if blind && !world.is_malformed {
                Vec::new()
            } else {
                let kinds: Vec<_> = needs.kinds.iter().copied().collect();
                let mut seen = world.cluster.look(&kinds, clock());
                let things = needs.things.iter();
                seen.extend(things.map(|thing| world.cluster.look_into(thing, clock())));
                for observation in &mut seen {
                    if blind {
                        observation.outcome = Err(SourceFailure::new(
                            FailureKind::Malformed,
                            "expected a sequence",
                        ));
                    }
                    if observation.source.kind.is_listing() {
                        observation.took = takes;
                    }
                }
                seen
            }
        })
    }
}

/// Acts on the host of one member.
#[derive(Debug)]
pub(super) struct Link(pub Shared, pub usize);

fn error(message: &str) -> RemoteError {
    RemoteError {
        destination: Shown::new("root@192.168.0.14"),
        kind: FailureKind::Lost,
        message: Shown::new(message),
    }
}

impl Observe for Link {
    fn read<'a>(
        &'a self,
        read: &'a Read,
        _limit: Duration,
    ) -> BoxFuture<'a, Result<Output, RemoteError>> {
        Box::pin(async move {
            match read {
                Read::SealedCookie { .. } => Ok(self.sealed()),
                _ => Err(error("a run reads through its observer")),
            }
        })
    }

    fn lines<'a>(&'a self, _read: &'a Read) -> BoxFuture<'a, Result<Lines, RemoteError>> {
        Box::pin(async { Err(error("a run reads through its observer")) })
    }
}

impl Link {
    /// A key, or an encrypted cookie: each is a single word.
    fn sealed(&self) -> Output {
        let fault = self.0.lock().unwrap().seals_nothing;
        Output {
            code: Some(i32::from(fault.is_some())),
            stdout: fault.map_or(SEALED, |_| "").to_owned(),
            stderr: fault.unwrap_or_default().to_owned(),
        }
    }
}

impl Operate for Link {
    fn collect<'a>(
        &'a self,
        _permit: &'a Permit,
        unit: &'a UnitName,
        limit: Duration,
        _printed: &'a Printed,
    ) -> BoxFuture<'a, Leftover> {
        Box::pin(async move {
            if self.0.lock().unwrap().unshown {
                sleep(limit).await;
                return Leftover::Unseen(error("the unit could not be looked at"));
            }
            let is_at_work = {
                let mut world = self.0.lock().unwrap();
                let is_at_work = world.at_work > 0;
                world.at_work = world.at_work.saturating_sub(1);
                is_at_work
            };
            if is_at_work {
                sleep(limit).await;
                return Leftover::Running;
            }
            let left = self.0.lock().unwrap().left.remove(unit.as_str());
            left.map_or(Leftover::Nothing, Leftover::Ended)
        })
    }

    fn change_in<'a>(
        &'a self,
        permit: &'a Permit,
        change: &'a Change,
        _unit: &'a UnitName,
        limit: Duration,
        printed: &'a Printed,
    ) -> BoxFuture<'a, CommandOutcome> {
        Box::pin(async move {
            let mut outcome = self.change(permit, change, limit).await;
            let lines = self.0.lock().unwrap().prints.clone();
            for line in &lines {
                printed.send_modify(|text| text.push_str(line));
                sleep(Duration::from_secs(1)).await;
            }
            if let CommandOutcome::Ended(output) = &mut outcome {
                output.stdout = lines.concat();
            }
            outcome
        })
    }

    fn hold<'a>(
        &'a self,
        _permit: &'a Permit,
        _lock: &'a HostLock,
    ) -> BoxFuture<'a, Result<Hold, HoldError>> {
        Box::pin(async move {
            let mut world = self.0.lock().unwrap();
            let held = match self.1 {
                2 => world.holders.pop_front().flatten(),
                _ => None,
            };
            if let Some(words) = held {
                return Err(HoldError::Held(words));
            }
            let (lease, keeper) = Hold::new();
            world.keepers.push(keeper);
            Ok(lease)
        })
    }

    fn keep_journal<'a>(
        &'a self,
        _permit: &'a Permit,
        part: &'a JournalPart,
        _limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        Box::pin(async move {
            if self.0.lock().unwrap().keeps_nothing == Some(self.1) {
                std::future::pending::<()>().await;
            }
            let mut world = self.0.lock().unwrap();
            let copies = world.copies.entry(self.1).or_default();
            CommandOutcome::Ended(Output {
                code: Some(copies.add(part)),
                ..Output::default()
            })
        })
    }

    fn change<'a>(
        &'a self,
        _permit: &'a Permit,
        change: &'a Change,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        Box::pin(async move {
            if let Change::Cookie {
                verb: CookieVerb::Key,
            } = change
            {
                return CommandOutcome::Ended(self.sealed());
            }
            let reply = self.0.lock().unwrap().obey(self.1, change);
            sleep(Duration::from_millis(500)).await;
            match reply {
                Reply::Exit(status) if !change.is_command() => CommandOutcome::Answered(Response {
                    status: u16::try_from(status).unwrap(),
                    reason: (status >= 400).then(|| Shown::new("a word\u{1b}[2J of the broker")),
                    user: Shown::new("ops"),
                }),
                Reply::Exit(code) => CommandOutcome::Ended(Output {
                    code: Some(code),
                    stdout: String::new(),
                    stderr: "a word\u{1b}[2J of rabbitmqctl\n".to_owned(),
                }),
                Reply::Killed => CommandOutcome::Ended(Output::default()),
                Reply::NotSent => CommandOutcome::NotSent(error("connection refused")),
                Reply::Lost => CommandOutcome::Lost(error("the connection ended")),
                Reply::TimedOut => {
                    sleep(limit).await;
                    CommandOutcome::TimedOut
                }
                Reply::Silence => std::future::pending().await,
            }
        })
    }
}

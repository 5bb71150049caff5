//! Owns the lock of a host while it is held: its heartbeat, its loss, its release. Independent of
//! the connection; uses only the input and output of the command that holds the lock.

use super::outcome::RemoteError;
use super::pipe::LineReader;
use crate::link;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::sync::{oneshot, watch};
use tokio::time::timeout;

/// Interval of the heartbeat; the host releases the lock after five missed beats.
const BEAT: Duration = Duration::from_secs(3);
/// How long the host may take to answer, and to release the lock.
const ANSWER_LIMIT: Duration = link::SLOW_HOST;

/// A host's lock, held until this is released or dropped.
#[derive(Debug)]
pub struct Hold {
    lost: watch::Receiver<bool>,
    release: oneshot::Sender<()>,
}

/// The task's side of a held lock.
#[derive(Debug)]
pub struct Keeper {
    lost: watch::Sender<bool>,
    released: oneshot::Receiver<()>,
}

/// Why a lock was not taken.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HoldError {
    /// Someone else holds it; contains the holder's description, which may still be empty.
    Held(String),
    /// The host could not be asked for it.
    Failed(RemoteError),
}

impl Hold {
    /// Creates a lock handle and the `Keeper` that maintains it.
    pub fn new() -> (Self, Keeper) {
        let (lost_sender, lost) = watch::channel(false);
        let (release, released) = oneshot::channel();
        let keeper = Keeper {
            lost: lost_sender,
            released,
        };
        (Self { lost, release }, keeper)
    }

    /// Whether the lock is known to be lost.
    pub fn is_lost(&self) -> bool {
        *self.lost.borrow() || self.lost.has_changed().is_err()
    }

    /// Releases the lock, and waits until the host has done so.
    pub async fn release(self) {
        let Self { mut lost, release } = self;
        drop(release);
        // A host that does not answer releases the lock automatically.
        let _gone = timeout(ANSWER_LIMIT, async {
            while lost.changed().await.is_ok() {}
        })
        .await;
    }
}

impl Keeper {
    /// Waits until the owner releases the lock, then confirms that the host has done so.
    pub async fn kept(self) {
        let Self { lost, released } = self;
        // The owner never sends anything: the channel closes when the owner ends.
        let _released = released.await;
        lost.send_replace(true);
    }

    /// Reports the lock as lost.
    pub fn lose(&self) {
        self.lost.send_replace(true);
    }
}

/// Reads the host's answer and, if the lock was taken, keeps it. `child` lives as long as the lock.
pub(crate) async fn begin<C, I, O>(
    child: C,
    stdin: Option<I>,
    stdout: Option<O>,
    fault: impl Fn(&str) -> RemoteError,
) -> Result<Hold, HoldError>
where
    C: Send + 'static,
    I: AsyncWrite + Unpin + Send + 'static,
    O: AsyncRead + Unpin + Send + 'static,
{
    let failed = |words: &str| HoldError::Failed(fault(words));
    let (Some(stdin), Some(stdout)) = (stdin, stdout) else {
        return Err(failed("the lock has no input or output"));
    };
    let mut lines = LineReader::new(stdout);
    let answer = timeout(ANSWER_LIMIT, lines.next())
        .await
        .map_err(|_elapsed| failed("the host did not answer the request for the lock"))?;
    match answer.as_deref() {
        Some("taken") => {
            let (hold, keeper) = Hold::new();
            tokio::spawn(keep(child, stdin, lines, keeper));
            Ok(hold)
        }
        Some("held") => {
            let words = timeout(ANSWER_LIMIT, lines.next()).await;
            Err(HoldError::Held(words.ok().flatten().unwrap_or_default()))
        }
        Some(words) => Err(failed(&format!("cannot lock the host: {words}"))),
        None => Err(failed("cannot lock the host: the command ended")),
    }
}

async fn keep<C, I, O>(child: C, mut stdin: I, mut lines: LineReader<O>, mut keeper: Keeper)
where
    I: AsyncWrite + Unpin,
    O: AsyncRead + Unpin,
{
    let mut beat = tokio::time::interval(BEAT);
    loop {
        tokio::select! {
            _released = &mut keeper.released => break,
            line = lines.next() => if line.is_none() { break },
            _ = beat.tick() => {
                if stdin.write_all(b".").await.is_err() || stdin.flush().await.is_err() {
                    break;
                }
            }
        }
    }
    drop(stdin);
    // The command ends with its input, and the end of its output shows that the lock is released.
    let _gone = timeout(ANSWER_LIMIT, async {
        while lines.next().await.is_some() {}
    })
    .await;
    drop(child);
    keeper.lose();
}

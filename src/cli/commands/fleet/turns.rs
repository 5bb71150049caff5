//! Owns the order in which many clusters are polled: a few at a time, and a slow one does not hold up
//! the others.

use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::timeout;

/// How many clusters are polled at once. All at once would take much memory, and a jump host refuses
/// more than ten logins at a time (`MaxStartups`).
const AT_ONCE: usize = 3;
/// A cluster that takes longer than this no longer holds up the next one.
const TURN: Duration = Duration::from_secs(2);

/// The turns of the clusters of one command.
#[derive(Debug)]
pub(crate) struct Turns(Semaphore);

impl Default for Turns {
    fn default() -> Self {
        Self(Semaphore::new(AT_ONCE))
    }
}

impl Turns {
    /// Runs `work` when a turn is free, and holds that for at most `TURN`.
    pub(crate) async fn take<T>(&self, mut work: impl Future<Output = T> + Unpin) -> T {
        let turn = self.0.acquire().await;
        if let Ok(done) = timeout(TURN, &mut work).await {
            return done;
        }
        drop(turn);
        work.await
    }
}

#[cfg(test)]
mod tests {
    use super::{TURN, Turns};
    use futures_util::future::join_all;
    use std::time::Duration;
    use tokio::sync::Semaphore;
    use tokio::time::{Instant, sleep};

    #[tokio::test(start_paused = true)]
    async fn clusters_take_turns_and_a_silent_one_delays_the_next_by_one_turn() {
        let (turns, start) = (Turns(Semaphore::new(1)), Instant::now());
        let look = |seconds| {
            let work = async move {
                let begun = start.elapsed();
                sleep(Duration::from_secs(seconds)).await;
                begun
            };
            turns.take(Box::pin(work))
        };
        let second = Duration::from_secs(1);
        let begun = join_all([1, 60, 1].map(look)).await;
        assert_eq!(begun, [Duration::ZERO, second, second + TURN]);
    }
}

//! Lets the members of a resting cluster share one list of nodes with statistics. Each member would fetch the same figures
//! from all the others, at eight times the cost of only saying who runs.

use super::node_view::NODES;
use super::{OneNode, expect_ok, rows};
use crate::http::Answer;
use crate::polling::poller::is_resting;
use rmqtop_model::SourceFailure;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

const ROLL_CALL: &str = "nodes?disable_stats=true&columns=name,type,running,being_drained";

/// The polls of one beat arrive within this time, and the next beat must ask anew.
const SHARED_FOR: Duration = Duration::from_secs(2);

/// A member that hangs must not make the others look slow.
const LONGEST_WAIT: Duration = Duration::from_millis(500);

/// The last list with statistics. It is locked while a member is asked for the next.
#[derive(Debug, Default)]
pub(super) struct SharedMembers(Mutex<Option<(Instant, Answer)>>);

fn current(shared: Option<&(Instant, Answer)>) -> Option<Answer> {
    let (at, answer) = shared?;
    (at.elapsed() < SHARED_FOR).then(|| answer.clone())
}

impl OneNode {
    /// The members as this one sees them. At rest their figures may be from another member that sees the same.
    pub(super) async fn members(&self) -> Result<Answer, SourceFailure> {
        if !is_resting() {
            return self.get(NODES).await;
        }
        let SharedMembers(shared) = &self.api.members;
        if let Ok(mut shared) = shared.try_lock()
            && current(shared.as_ref()).is_none()
        {
            let answer = expect_ok(self.get(NODES).await?)?;
            *shared = Some((Instant::now(), answer.clone()));
            return Ok(answer);
        }
        let others = async { current(timeout(LONGEST_WAIT, shared.lock()).await.ok()?.as_ref()) };
        let (roll_call, others) = tokio::join!(self.get(ROLL_CALL), others);
        let own = rows::states(&expect_ok(roll_call?)?)?;
        match others {
            Some(answer) if rows::states(&answer).is_ok_and(|states| states == own) => Ok(answer),
            Some(_) | None => self.get(NODES).await,
        }
    }
}

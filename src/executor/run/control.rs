//! Owns how an operator stops a run: after the first request, a command that was sent is awaited, and nothing more is
//! taken away; the second leaves at once. If nothing was sent yet, the first one leaves too. A move of messages ends
//! early, after those in flight.

use tokio::sync::watch;

/// Whether the operator wants the run to stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stop {
    /// No stop was requested.
    No,
    /// Wait for the command that was sent, and take nothing more away.
    AfterStep,
    /// Stop now; the effect of the current step will be unknown.
    Now,
}

/// The operator's side.
#[derive(Debug, Clone)]
pub struct Controller {
    sender: watch::Sender<Stop>,
}

/// The run's side.
#[derive(Debug, Clone)]
pub struct Control {
    receiver: watch::Receiver<Stop>,
}

/// Creates both sides. A run continues if its controller is dropped.
pub fn channel() -> (Controller, Control) {
    let (sender, receiver) = watch::channel(Stop::No);
    (Controller { sender }, Control { receiver })
}

impl Controller {
    /// Registers an interrupt: the first stops after the step, the next at once. Returns the stop level.
    pub fn interrupt(&self) -> Stop {
        let next = match *self.sender.borrow() {
            Stop::No => Stop::AfterStep,
            Stop::AfterStep | Stop::Now => Stop::Now,
        };
        self.raise(next);
        next
    }

    /// SIGTERM and SIGHUP: like the first interrupt, however often they arrive.
    pub fn terminate(&self) {
        self.raise(Stop::AfterStep);
    }

    pub fn requested(&self) -> Stop {
        *self.sender.borrow()
    }

    /// Whether the run has ended, with any outcome.
    pub fn is_over(&self) -> bool {
        self.sender.is_closed()
    }

    fn raise(&self, to: Stop) {
        self.sender.send_modify(|stop| *stop = (*stop).max(to));
    }
}

impl Control {
    /// How far the operator has asked the run to stop.
    pub fn requested(&self) -> Stop {
        *self.receiver.borrow()
    }

    /// Waits, possibly forever, until the operator requests a stop at level `least` or above.
    pub async fn wanted(&self, least: Stop) {
        let mut receiver = self.receiver.clone();
        if receiver.wait_for(|stop| *stop >= least).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

//! Owns the clients of the simulated cluster: most connect through the VIP, stay on their broker,
//! and reconnect when their connection breaks.

use std::time::Duration;

/// The state of a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Client {
    /// Connected.
    Landed {
        /// The load balancer's host.
        through: usize,
        /// The broker.
        on: usize,
    },
    /// Connected directly to its broker, bypassing the load balancers.
    Direct {
        /// The broker.
        on: usize,
    },
    /// Without service; tries again at this time.
    Seeking(Duration),
}

impl Client {
    /// The broker it is connected to.
    pub fn broker(self) -> Option<usize> {
        match self {
            Self::Landed { on, .. } | Self::Direct { on } => Some(on),
            Self::Seeking(_) => None,
        }
    }
}

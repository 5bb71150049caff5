//! What the console polls, and how often it polls and draws.

pub(crate) mod on_demand;
mod preview;
mod queue_sweep;
pub(crate) mod refresh_rate;

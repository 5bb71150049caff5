//! What the console polls, and how often it polls and draws.

pub(super) mod on_demand;
mod preview;
pub(super) mod queue_sweep;
pub mod refresh_rate;

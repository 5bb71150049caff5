//! The only reading of the clock. Pure code never calls it, and gets a `Moment` as an argument.

use crate::moment::Moment;
use jiff::Timestamp;
use std::sync::OnceLock;
use std::time::Instant;

static START: OnceLock<Instant> = OnceLock::new();

/// This moment on both clocks. The monotonic one counts from the first call.
pub fn now() -> Moment {
    let start = *START.get_or_init(Instant::now);
    Moment::new(start.elapsed(), Timestamp::now())
}

//! Owns the exit codes, and the pure functions that map results to them.

use rmqtop_diagnosis::Severity;
use rmqtop_runbooks::RunOutcome;

/// An error outside the work itself: configuration, terminal or output.
pub(crate) const TROUBLE: u8 = 1;

/// Invalid command line (sysexits `EX_USAGE`).
pub(crate) const USAGE: u8 = 64;

/// The operator stopped the run.
pub(crate) const STOPPED: u8 = 1;

/// A pre-flight check refused the run.
pub(crate) const REFUSED: u8 = 2;

/// The confirmation name is missing or wrong.
pub(crate) const NOT_CONFIRMED: u8 = 4;

/// Another run has locked the cluster.
pub(crate) const LOCKED: u8 = 5;

/// The outcome of a run is unknown.
pub(crate) const UNKNOWN: u8 = 3;

/// A run or a procedure reached its end, but left some of its work undone or unconfirmed.
pub(crate) const DONE_IN_PART: u8 = 6;

/// `run`: 0 done, 1 failed or stopped, 2 refused, 3 unknown, 6 done in part.
pub(crate) fn run_code(outcome: &RunOutcome) -> u8 {
    match outcome {
        RunOutcome::Done => 0,
        RunOutcome::Partial(_) => DONE_IN_PART,
        RunOutcome::Failed { .. } => 1,
        RunOutcome::Interrupted { .. } => STOPPED,
        RunOutcome::Refused { .. } => REFUSED,
        RunOutcome::Unknown { .. } => UNKNOWN,
    }
}

/// `check`: 0 ok, 1 warning, 2 critical, 3 unknown (the convention of Nagios plugins).
pub(crate) fn check_code(worst: Option<Severity>) -> u8 {
    match worst {
        None | Some(Severity::Info) => 0,
        Some(Severity::Warning) => 1,
        Some(Severity::Critical) => 2,
        Some(Severity::Unknown) => CHECK_UNKNOWN,
    }
}

/// `check` could not query the cluster at all.
pub(crate) const CHECK_UNKNOWN: u8 = 3;

#[cfg(test)]
mod tests {
    use super::check_code;
    use rmqtop_diagnosis::Severity;

    #[test]
    fn check_follows_the_nagios_convention() {
        assert_eq!(check_code(None), 0);
        assert_eq!(check_code(Some(Severity::Info)), 0);
        assert_eq!(check_code(Some(Severity::Warning)), 1);
        assert_eq!(check_code(Some(Severity::Critical)), 2);
        assert_eq!(check_code(Some(Severity::Unknown)), 3);
    }
}

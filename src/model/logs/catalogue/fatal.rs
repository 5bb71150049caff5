//! The lines with which a broker ends. They say that it has failed; the rows of the catalogue say why.

const BOOT_FAILURES: [&str; 16] = [
    "BOOT FAILED",
    "Error during startup",
    "Exception during startup",
    "Error preparing configuration",
    "ERROR: epmd error",
    "ERROR: node with name",
    "ERROR: could not bind",
    "ERROR: distribution port",
    "Protocol 'inet",
    "Runtime terminating during boot",
    "init terminating in do_boot",
    "{\"init terminating in do_boot",
    "Cookie file ",
    "Failed to create cookie",
    "error: RABBITMQ_",
    "error: deprecated environment variables",
];

const CRASHES: [&str; 6] = [
    "Kernel pid terminated",
    "{\"Kernel pid terminated",
    "Application rabbit exited",
    "eheap_alloc",
    "binary_alloc",
    "ets_alloc",
];

const WAITS: [&str; 3] = [
    "Error while waiting for Mnesia tables",
    "Error while waiting for Khepri",
    "Timed out waiting for Khepri",
];

const ORDERLY_STOP: &str = "Application rabbit exited with reason: stopped";

pub fn is_boot_failure(line: &str) -> bool {
    BOOT_FAILURES
        .iter()
        .any(|opening| line.starts_with(opening))
        || (line.starts_with("Error when reading ") && line.contains(".erlang.cookie"))
}

/// Whether the broker ends after this line.
pub fn is_fatal(line: &str) -> bool {
    let is_crash = CRASHES.iter().any(|opening| line.starts_with(opening));
    is_boot_failure(line) || (is_crash && !line.starts_with(ORDERLY_STOP))
}

/// Whether a booting broker has waited for its peers in vain. It tries again some times before it ends.
pub fn is_wait_for_peers(line: &str) -> bool {
    WAITS.iter().any(|opening| line.starts_with(opening))
}

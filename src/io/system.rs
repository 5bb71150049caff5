//! Owns this process's operating system calls, in a form that works on Linux and macOS.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustix::system::uname;
use std::io;

/// Forbids core dumps of this process and its children: it holds passwords in memory.
///
/// # Errors
///
/// If the system refuses.
pub fn forbid_core_dumps() -> io::Result<()> {
    let none = Rlimit {
        current: Some(0),
        maximum: Some(0),
    };
    // Where a program collects the dumps, the limit alone is not obeyed by each of them.
    #[cfg(target_os = "linux")]
    rustix::process::set_dumpable_behavior(rustix::process::DumpableBehavior::NotDumpable)?;
    Ok(setrlimit(Resource::Core, none)?)
}

/// Allows as many open files as a fleet of clusters needs: a shell on macOS allows only 256. If the system refuses, the old limit stays.
#[doc(hidden)]
pub fn raise_descriptor_limit() {
    // The most that macOS grants.
    const WANTED: u64 = 10_240;
    let limit = getrlimit(Resource::Nofile);
    let current = limit
        .current
        .map(|current| current.max(limit.maximum.map_or(WANTED, |most| most.min(WANTED))));
    let _refused = setrlimit(Resource::Nofile, Rlimit { current, ..limit });
}

/// The name of the machine that this process runs on.
pub fn machine_name() -> String {
    uname().nodename().to_string_lossy().into_owned()
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    #[test]
    fn core_dumps_are_off() {
        super::forbid_core_dumps().unwrap();
        let limits = std::fs::read_to_string("/proc/self/limits").unwrap();
        let core = limits
            .lines()
            .find(|line| line.starts_with("Max core file size"));
        let words: Vec<&str> = core.unwrap().split_whitespace().collect();
        assert_eq!(words[4..6], ["0", "0"], "{core:?}");
    }
}

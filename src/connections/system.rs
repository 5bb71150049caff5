//! Owns this process's operating system calls, in a form that works on Linux and macOS.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustix::system::uname;
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::io;
use std::process::Command;
use std::sync::{Mutex, PoisonError};

/// The variables from which a configuration takes a secret. They belong to the process, like its environment.
static SECRET_VARIABLES: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// Keeps a variable from the programs that this process starts.
pub(crate) fn add_secret_variable(name: &str) {
    let mut names = SECRET_VARIABLES
        .lock()
        .unwrap_or_else(PoisonError::into_inner);
    names.insert(name.to_owned());
}

/// Whether a variable may hold one of rmqtop's passwords.
pub fn is_secret_variable(name: &OsStr) -> bool {
    let name = name.to_string_lossy();
    let is_own =
        name.starts_with("RMQTOP_") && (name.contains("PASSWORD") || name.ends_with("URL"));
    let names = SECRET_VARIABLES
        .lock()
        .unwrap_or_else(PoisonError::into_inner);
    is_own || names.contains(&*name)
}

/// A program that inherits none of rmqtop's passwords.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    for (name, _) in std::env::vars_os() {
        if is_secret_variable(&name) {
            command.env_remove(name);
        }
    }
    command
}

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

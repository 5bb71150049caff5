//! Owns the commands that deal with the data directory of a host's node: which setting decides its
//! path, what is there, and moving it aside. Nothing is ever deleted.

use crate::shell::argv::Argv;
use rmqtop_model::{DataPath, ServiceName, Stamp};
use rmqtop_scripts::change::{COPY_LIVE_DATA, SET_ASIDE};
use rmqtop_scripts::read::{DATA_DIRECTORY, DATA_SETTINGS};

pub(crate) fn settings(service: &ServiceName) -> Argv {
    Argv::new("sh", ["-c", DATA_SETTINGS, "rmqtop", service.as_str()])
}

pub(crate) fn directory(dir: &DataPath) -> Argv {
    Argv::new("sh", ["-c", DATA_DIRECTORY, "rmqtop", dir.as_str()])
}

pub(crate) fn copy(service: &ServiceName, dir: &DataPath, stamp: &Stamp) -> Argv {
    let (copy, service) = (dir.aside(stamp), service.as_str());
    let words = ["-c", COPY_LIVE_DATA, "rmqtop", dir.as_str(), &copy, service];
    Argv::new("sh", words)
}

pub(crate) fn set_aside(service: &ServiceName, dir: &DataPath, stamp: &Stamp) -> Argv {
    let (aside, service) = (dir.aside(stamp), service.as_str());
    let words = ["-c", SET_ASIDE, "rmqtop", dir.as_str(), &aside, service];
    Argv::new("sh", words)
}

//! Finds the run that is in progress, whose record says which states it explains.

use super::state_dir::StateDir;
use crate::journal;
use crate::locks::machine::ClusterLock;
use rmqtop_runbooks::RunRecord;

/// The run that a process on this machine is executing on `cluster`.
pub(crate) fn under_way(state: &StateDir, cluster: &str) -> Option<RunRecord> {
    let holder = ClusterLock::holder(state, cluster)?;
    let record = journal::record(state, &holder.run).ok()?;
    (!record.is_finished()).then_some(record)
}

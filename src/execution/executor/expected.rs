//! Finds the run that is in progress, whose record says which states it explains.

use super::journal;
use super::lock::ClusterLock;
use super::state::StateDir;
use crate::runs::record::RunRecord;

/// The run that a process on this machine is executing on `cluster`.
pub fn under_way(state: &StateDir, cluster: &str) -> Option<RunRecord> {
    let holder = ClusterLock::holder(state, cluster)?;
    let record = journal::record(state, &holder.run).ok()?;
    (!record.is_finished()).then_some(record)
}

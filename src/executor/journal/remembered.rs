//! Owns what the journal of this machine knows about earlier runs: the last stop of the whole
//! cluster, and the servers that were taken out. Reads the journals; decides nothing.

use super::JournalError;
use super::state_dir::StateDir;
use crate::journal;
use jiff::Timestamp;
use rmqtop_commands::{Change, FileVerb, ServerState};
use rmqtop_model::{HaproxyName, HostName, NodeName, Replaced, RunId, StopRecord};
use rmqtop_runbooks::{Action, Question, RunRecord, StepOutcome, StepRecord};
use std::collections::BTreeSet;

/// The latest run of `stop-cluster` on `cluster` that stopped a member; `None` without one. An
/// unreadable journal is skipped, because the disks of the hosts record the order too.
///
/// # Errors
///
/// If the directory of the journals cannot be read.
pub fn last_stop(state: &StateDir, cluster: &str) -> Result<Option<StopRecord>, JournalError> {
    let records = journal::list(state)?.into_iter();
    let records = records.filter_map(|(_, record)| record.ok());
    let of_cluster = |record: &RunRecord| {
        record.plan.cluster == cluster && record.plan.action == Action::StopCluster
    };
    let mut stops = records.filter(of_cluster).filter_map(|run| stop_of(&run));
    Ok(stops.next())
}

/// The servers that were taken out for good and not put back since, according to the last run that
/// changed each. An unreadable journal is skipped, and its changes are left alone.
///
/// # Errors
///
/// If the directory of the journals cannot be read.
pub fn taken_out(state: &StateDir, cluster: &str) -> Result<Servers, JournalError> {
    left_at(ServerState::Maint, state, cluster)
}

/// Like `taken_out`, for the servers that were drained.
///
/// # Errors
///
/// If the directory of the journals cannot be read.
pub fn drained(state: &StateDir, cluster: &str) -> Result<Servers, JournalError> {
    left_at(ServerState::Drain, state, cluster)
}

/// A set of servers, each as load balancer, backend and server name.
pub type Servers = BTreeSet<(HostName, HaproxyName, HaproxyName)>;

fn left_at(at: ServerState, state: &StateDir, cluster: &str) -> Result<Servers, JournalError> {
    let records = journal::list(state)?.into_iter().rev();
    let records: Vec<RunRecord> = records.filter_map(|(_, record)| record.ok()).collect();
    Ok(left_by(
        at,
        records
            .iter()
            .filter(|record| record.plan.cluster == cluster),
        Servers::new(),
    ))
}

/// The servers that are left in this state after these runs, if `out` were before them.
pub(crate) fn left_by<'r>(
    at: ServerState,
    records: impl Iterator<Item = &'r RunRecord>,
    mut out: Servers,
) -> Servers {
    for record in records {
        let is_asked_for = matches!(record.plan.action, Action::LbServer { .. });
        let steps = record.steps.iter().zip(&record.plan.steps);
        for (step, planned) in steps.filter(|(step, _)| step.sendings > 0) {
            let Some(Change::Haproxy(set)) = &planned.change else {
                continue;
            };
            let server = (
                planned.host.clone(),
                set.backend.clone(),
                set.server.clone(),
            );
            match set.state {
                // An operator who asked for exactly this had a reason.
                state if state == at && !is_asked_for => out.insert(server),
                // The run may have been killed before its command arrived.
                ServerState::Ready if step.outcome().is_none() => false,
                ServerState::Maint | ServerState::Ready | ServerState::Drain => out.remove(&server),
                ServerState::Weight(_) => false,
            };
        }
    }
    out
}

/// The files that a run replaced, in order.
///
/// # Errors
///
/// If its journal cannot be read.
pub fn replaced(state: &StateDir, run: &RunId) -> Result<Vec<Replaced>, JournalError> {
    let record = journal::record(state, run)?;
    let steps = record.steps.iter().zip(&record.plan.steps);
    // A command that was sent before the run was resumed may have replaced its file, even if it was
    // not sent again.
    let is_undone = |step: &StepRecord| matches!(step.outcome(), Some(StepOutcome::Failed { .. }));
    let sent = steps.filter(|(step, _)| step.sendings > 0 && !is_undone(step));
    let kept = sent.filter_map(|(_, step)| match &step.change {
        Some(Change::File {
            path,
            stamp,
            verb: FileVerb::Edit { kind, digest, .. },
        }) => Some(Replaced {
            kind: *kind,
            host: step.host.clone(),
            path: path.clone(),
            stamp: stamp.clone(),
            digest: digest.clone(),
        }),
        _ => None,
    });
    Ok(kept.collect())
}

fn stop_of(record: &RunRecord) -> Option<StopRecord> {
    let planned = record.plan.stop.clone()?;
    let steps = record.steps.iter().zip(&record.plan.steps);
    let stopped: Vec<(NodeName, Timestamp)> = steps
        .filter(|(step, _)| matches!(step.outcome(), Some(StepOutcome::Done { .. })))
        .filter_map(|(step, plan)| {
            let at = record.started.checked_add(step.ended?).ok()?;
            match plan.after.as_slice() {
                [Question::Stopped { nodes }] => Some((nodes.first()?.clone(), at)),
                _ => None,
            }
        })
        .collect();
    (!stopped.is_empty()).then(|| StopRecord {
        run: record.run.to_string(),
        who: record.who.clone(),
        planned,
        stopped,
    })
}

//! Rebuilds the state of a run from its record, and goes on with it.

use super::copies::Copies;
use super::{Earlier, LossCheck, Run, Sent, Setting, coverage};
use crate::steps::aftermath;
use jiff::Timestamp;
use rmqtop_commands::Permit;
use rmqtop_model::{IntoTree, Shown};
use rmqtop_runbooks::record::resume;
use rmqtop_runbooks::{RunEventKind, RunOutcome, RunRecord};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// Resumes the run of `record` under a new `permit`, in its own journal. Steps that are known to be
/// done are not checked again; if a command was sent but its result is unknown, the state of the
/// cluster decides before anything else is sent.
pub async fn resume<'a>(
    record: &'a RunRecord,
    torn: Option<Shown>,
    permit: Permit,
    setting: Setting<'a>,
) -> RunOutcome {
    let how = Resuming {
        torn,
        is_amended: false,
        until: None,
        loss_check: None,
    };
    resume_as(record, how, permit, setting).await
}

/// How a run is resumed.
#[derive(Debug)]
pub(crate) struct Resuming<'a> {
    /// The partial line that a killed writer left in the journal.
    pub(crate) torn: Option<Shown>,
    /// Whether the record's plan differs from that of the journal.
    pub(crate) is_amended: bool,
    /// The step before which it ends, because the rest is not confirmed.
    pub(crate) until: Option<usize>,
    pub(crate) loss_check: Option<&'a dyn LossCheck>,
}

/// The steps of `record` that have sent a command, by their index.
fn sent_earlier(record: &RunRecord, now: Timestamp) -> BTreeMap<usize, Earlier> {
    record
        .steps
        .iter()
        .zip(&record.plan.steps)
        .enumerate()
        .filter_map(|(index, (step, planned))| {
            let passed = since(step.sent?, now);
            let patience = aftermath::patience(step.outcome(), planned, passed);
            let earlier = Earlier {
                sendings: step.sendings,
                printed: step.printed,
                patience,
                unmoved: planned
                    .moves()
                    .map_or(0, |(call, _)| call.left_after(&step.output)),
            };
            Some((index, earlier))
        })
        .into_map()
}

/// Like `resume`.
pub(crate) async fn resume_as<'a>(
    record: &'a RunRecord,
    how: Resuming<'a>,
    permit: Permit,
    setting: Setting<'a>,
) -> RunOutcome {
    let now = (setting.clock)();
    let mut opening = vec![RunEventKind::Resumed {
        who: setting.who.clone(),
        torn: how.torn,
    }];
    if how.is_amended {
        let plan = Box::new(record.plan.clone());
        opening.push(RunEventKind::Amended { plan });
    }
    let earlier = sent_earlier(record, now.wall);
    let wall = since(record.started, now.wall);
    let first = resume::first(record, setting.model, now);
    let finished = record.steps.iter().take(first);
    let run = Run {
        started: now,
        before: wall.max(record.elapsed),
        first,
        until: how.until,
        loss_check: how.loss_check,
        sent: if earlier.is_empty() {
            Sent::Nothing
        } else {
            Sent::Something
        },
        earlier,
        acted: BTreeSet::new(),
        migrated: record.migration_output().cloned().into_set(),
        printed: 0,
        diagnosed: None,
        searched: None,
        journal_error: None,
        copies: Copies::default(),
        witness: None,
        coverage: coverage(&record.plan),
        shortfalls: finished.filter_map(|step| step.shortfall.clone()).collect(),
        id: record.run.clone(),
        plan: &record.plan,
        permit: Arc::new(permit),
        setting,
    };
    Box::pin(run.carry_out(opening)).await
}

/// The time from `earlier` to `later` by the wall clock; zero if the clock was set back.
fn since(earlier: Timestamp, later: Timestamp) -> Duration {
    Duration::try_from(later.duration_since(earlier)).unwrap_or_default()
}

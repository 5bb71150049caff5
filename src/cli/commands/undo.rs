//! `rmqtop undo`: the runbook `run-undo`, on the cluster that the run's journal names.

use super::procedure;
use super::run::{self, OutputFormat, RunArgs};
use super::runs::id_of;
use crate::args::options::Options;
use crate::args::runbook::Given;
use crate::dispatch::mode;
use crate::output::{Out, failed};
use anyhow::Context;
use clap::Args;
use rmqtop_executor::{StateDir, journal};
use rmqtop_model::RunId;
use rmqtop_runbooks::{Consent, Runbook};

/// Options of `undo`.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub struct UndoArgs {
    /// The run (see `rmqtop runs`), or `last` for your newest on this cluster
    #[arg(value_name = "RUN")]
    id: String,
    /// Carry out the plan; without this, it is only shown
    #[arg(long)]
    execute: bool,
    /// Confirm with the name of what is disrupted; to destroy data, give this option again
    /// with the cluster's name
    #[arg(long, value_name = "NAME")]
    confirm: Vec<String>,
    /// Go ahead though messages will be dropped, or may be; confirmed like a purge
    #[arg(long)]
    accept_loss: bool,
    /// Output format; json, markdown and sh are for a plan that is not run
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    format: OutputFormat,
    /// Show every check, command and condition, as in a pipe
    #[arg(long)]
    verbose: bool,
}

pub(crate) async fn run(options: &Options, args: UndoArgs, out: &Out) -> anyhow::Result<u8> {
    let id = if args.id == "last" {
        last_change(&options.cluster()?.name)?
    } else {
        id_of(&args.id)?
    };
    if let Ok(state) = StateDir::of_user()
        && procedure::record(&state, &id)?.is_some()
    {
        anyhow::bail!(
            "a procedure cannot be undone, but its runs may be; `rmqtop runs {id}` lists them"
        );
    }
    // The engine says why a journal cannot be read, after it has looked on the hosts too.
    let record = StateDir::of_user()
        .ok()
        .and_then(|state| journal::record(&state, &id).ok());
    let cluster = options
        .or_cluster(record.map(|record| record.plan.cluster))
        .cluster_to_ask()?;
    let consent = if args.accept_loss {
        Consent::Given
    } else {
        Consent::Withheld
    };
    let args = RunArgs {
        runbook: Given::undoing(&id, consent),
        execute: args.execute,
        confirm: args.confirm,
        format: args.format,
        verbose: args.verbose,
    };
    run::run(
        &cluster,
        &mode(&options.common, &cluster),
        &args,
        &out.about(&cluster.name),
    )
    .await
}

/// The newest run in this user's journal that changed `cluster`.
fn last_change(cluster: &str) -> anyhow::Result<RunId> {
    let runs = journal::list(&StateDir::of_user().map_err(failed)?).map_err(failed)?;
    let last = runs
        .into_iter()
        .filter_map(|(_, record)| record.ok())
        .find(|record| {
            let only_reads = matches!(
                Runbook::from(&record.plan.action),
                Runbook::QueueLook | Runbook::Tap
            );
            record.plan.cluster == cluster
                && !only_reads
                && record.steps.iter().any(|step| step.sendings > 0)
        });
    last.map(|record| record.run)
        .with_context(|| format!("your journal has no run that changed {cluster}"))
}

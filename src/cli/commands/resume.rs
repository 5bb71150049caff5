//! Owns `rmqtop resume` and `rmqtop abandon`: the remaining steps of an interrupted run, the
//! confirmation, and the rest of the run. Uses the same engine and guard as `run`.

use super::run::prompt::Prompt;
use super::run::{self, RunFormat};
use super::runs::id_of;
use super::{plan, procedure};
use crate::args::Common;
use crate::args::options::Options;
use crate::dispatch::mode;
use crate::output::narration::Narration;
use crate::output::progress::with_progress;
use crate::output::{Out, announce, exit_code, failed, say};
use clap::Args;
use rmqtop_commands::Execute;
use rmqtop_console::widgets::summary;
use rmqtop_executor::engine::{prepare, resumable};
use rmqtop_executor::{Engine, JournalError, NotResumable, StateDir, StatePlace};
use rmqtop_model::{Mode, ReadOnly, RunId};
use rmqtop_runbooks::documents::run_report;
use rmqtop_runbooks::{PlanOffer, Resumption, Review, RunRecord, guard};
use std::io::IsTerminal;
use std::ops::ControlFlow::{Break, Continue};

/// Options of `resume`.
#[derive(Debug, Args)]
pub struct ResumeArgs {
    /// The run; see `rmqtop runs`
    pub id: String,
    /// Run the remaining steps; without this they are only shown
    #[arg(long)]
    pub execute: bool,
    /// Confirm with the name of what is disrupted; to destroy data, give this option again
    /// with the cluster's name
    #[arg(long, value_name = "NAME")]
    pub confirm: Vec<String>,
    /// Output format
    #[arg(long, value_enum, default_value_t = RunFormat::Text)]
    pub format: RunFormat,
    /// Go on though the remaining steps lose more than the plan named; confirmed like a purge
    #[arg(long)]
    pub accept_loss: bool,
}

/// Options of `abandon`.
#[derive(Debug, Args)]
pub struct AbandonArgs {
    /// The run; see `rmqtop runs`
    pub id: String,
}

/// Shows the remaining steps of a run and, if requested and confirmed, runs them.
pub(crate) async fn resume(options: &Options, args: &ResumeArgs, out: &Out) -> anyhow::Result<u8> {
    let run = id_of(&args.id)?;
    let state = StateDir::of_user().map_err(failed)?;
    if let Some(record) = procedure::record(&state, &run)? {
        return Box::pin(procedure::resume(options, record, args, out)).await;
    }
    // If this machine has no record of the run, look for it on the hosts.
    let own = match resumable(&state, &run) {
        Err(NotResumable::Journal(JournalError::NoSuchRun { .. })) => None,
        own => match judged(own)? {
            Ok(record) => Some(record.plan.cluster),
            Err(reason) => return Ok(refused(&reason)),
        },
    };
    let cluster = options.or_cluster(own).cluster_to_ask()?;
    let mode = mode(&options.common, &cluster);
    if let (true, Mode::Monitor(reason)) = (args.execute, &mode) {
        return Ok(refused(&reason.to_string()));
    }
    let engine = out.engine(&cluster);
    announce(&cluster);
    let code = go_on(&engine, &run, &mode, args, &out.about(&cluster.name)).await;
    engine.close();
    code
}

async fn go_on(
    engine: &Engine,
    run: &RunId,
    mode: &Mode,
    args: &ResumeArgs,
    out: &Out,
) -> anyhow::Result<u8> {
    let execute = if args.execute {
        Execute::Yes
    } else {
        Execute::No
    };
    let prompt = Prompt::new(engine, mode, execute, &args.confirm);
    let offer = match with_progress(engine, Box::pin(engine.offer_rest(run))).await {
        Ok(offer) => offer,
        Err(refusal) => {
            let code = refused(&refusal.reason);
            if let Some(instead) = &refusal.instead {
                say(format_args!("instead: {}", instead.words()));
            }
            return Ok(code);
        }
    };
    let print = |offer: &PlanOffer| match offer.resumption() {
        Some(resumption) if args.format == RunFormat::Text => Ok(show(resumption, out)?),
        Some(_) | None => anyhow::Ok(()),
    };
    print(&offer)?;
    let narration = Narration::of(args.format, false);
    let unconfirmed = offer
        .resumption()
        .filter(|resumption| !resumption.new_losses.is_empty());
    if !args.accept_loss
        && let Some(resumption) = unconfirmed
    {
        let until = resumption
            .remainder
            .after_restoring()
            .filter(|_| args.execute && !resumption.shuts_clients_out());
        match until.map(|until| prompt.restore(resumption.journal.clone(), until)) {
            Some(Continue(handle)) => drop(Box::pin(run::followed(handle, narration, out)).await?),
            Some(Break(code)) => return Ok(code),
            None => {}
        }
        return Ok(refuse_losses(resumption, until.is_some()));
    }
    match Box::pin(prompt.start(offer, print)).await? {
        Continue(handle) => Box::pin(prompt.see_through(handle, narration, out)).await,
        Break(code) => Ok(code),
    }
}

fn refuse_losses(resumption: &Resumption, has_restored: bool) -> u8 {
    let sent = if has_restored {
        "only the steps that restore service were run"
    } else {
        "nothing was sent"
    };
    say(format_args!(
        "refused: {}; {sent}",
        resumption.new_loss_words()
    ));
    let names: Vec<String> = guard::needs(&resumption.review.record.plan)
        .iter()
        .map(ToString::to_string)
        .collect();
    let remedy = if resumption.shuts_clients_out() {
        "repair that and resume, or accept it"
    } else {
        "move those messages away (queue-move), or accept the loss"
    };
    say(format_args!(
        "instead: {remedy} with --accept-loss {}",
        names.join(" ")
    ));
    exit_code::REFUSED
}

pub(super) fn show(resumption: &Resumption, out: &Out) -> std::io::Result<()> {
    let Review { record, left } = &resumption.review;
    out.line(&format!(
        "resume {}: {} on {}, by {}",
        record.run, record.plan.action, record.plan.cluster, record.who
    ))?;
    out.line(&run_report::conclusion(record))?;
    out.line("")?;
    for line in left {
        out.line(&format!("  {line}"))?;
    }
    if let Some(outlook) = &resumption.outlook {
        let size = crossterm::terminal::size()
            .ok()
            .filter(|(columns, _)| *columns > 1 && std::io::stdout().is_terminal());
        out.line("")?;
        for row in summary::remaining(
            &outlook.summary,
            size.map_or(usize::from(u16::MAX), |(columns, _)| columns.into()),
        ) {
            out.line(&plan::painted(&row, out))?;
        }
    }
    out.line("")
}

/// Closes a run permanently. Nothing is sent.
pub(crate) fn abandon(common: &Common, args: &AbandonArgs, out: &Out) -> anyhow::Result<u8> {
    if common.read_only {
        return Ok(refused(&ReadOnly::Session.to_string()));
    }
    let run = id_of(&args.id)?;
    let state = StateDir::of_user().map_err(failed)?;
    if let Some(record) = procedure::record(&state, &run)? {
        return procedure::abandon(&state, &record, out);
    }
    let own = resumable(&state, &run);
    let record = match judged(own)? {
        Ok(record) => record,
        Err(reason) => return Ok(refused(&reason)),
    };
    match prepare::abandon(&StatePlace::OfUser, &record) {
        Ok(()) => {
            out.line(&format!(
                "{} is closed on this machine; the cluster stays as it is. Another machine could still resume \
                 it from the copies on the hosts",
                record.run
            ))?;
            for line in record.remains(&out.about(&record.plan.cluster).aim()) {
                out.line(&line)?;
            }
            Ok(0)
        }
        Err(error) => run::not_prepared(error),
    }
}

fn refused(reason: &str) -> u8 {
    say(format_args!("refused: {reason}; nothing was sent"));
    exit_code::REFUSED
}

/// The run, if it can be resumed; otherwise the reason.
fn judged(own: Result<RunRecord, NotResumable>) -> anyhow::Result<Result<RunRecord, String>> {
    match own {
        Ok(record) => Ok(Ok(record)),
        Err(
            error @ (NotResumable::Closed { .. }
            | NotResumable::Journal(JournalError::Damaged { .. })),
        ) => Ok(Err(error.to_string())),
        Err(NotResumable::Journal(error)) => Err(failed(error)),
    }
}

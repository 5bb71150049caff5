//! Owns `rmqtop run`: plans, confirms and executes a run, printing its events as lines. Uses the
//! same engine and guard as the console.

pub(crate) mod prompt;

use super::plan::{self, PlanFormat};
use crate::args::runbook::Given;
use crate::output::narration::Narration;
use crate::output::progress::with_progress;
use crate::output::{Out, announce, exit_code, messages, say};
use anyhow::Context;
use clap::{Args, ValueEnum};
use prompt::Prompt;
use rmqtop_commands::Execute;
use rmqtop_connections::Cluster;
use rmqtop_executor::{Controller, HostLockError, LockError, RunHandle, StartError, Stop};
use rmqtop_model::{Mode, Rmqtop, RunId};
use rmqtop_runbooks::{Action, PlanOffer, Proposal, Refusal, RunOutcome, RunRecord};
use std::ops::ControlFlow::{Break, Continue};
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinHandle;

/// Options of `run`.
#[derive(Debug, Args)]
pub struct RunArgs {
    /// The runbook
    #[command(subcommand)]
    pub runbook: Given,
    /// Carry out the plan; without this, it is only shown
    #[arg(long, global = true)]
    pub execute: bool,
    /// Confirm with the name of what is disrupted; to destroy data, give this option again
    /// with the cluster's name
    #[arg(long, global = true, value_name = "NAME")]
    pub confirm: Vec<String>,
    /// Output format; json, markdown and sh are for a plan that is not run
    #[arg(long, global = true, value_enum, default_value_t = OutputFormat::Text)]
    pub format: OutputFormat,
    /// Show every check, command and condition, as in a pipe.
    #[arg(long, global = true)]
    pub verbose: bool,
}

/// How to print a plan, or a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum OutputFormat {
    /// Human-readable text
    #[value(alias = "table")]
    Text,
    /// Every event as it happens, one JSON object per line
    Jsonl,
    /// The plan, for programs
    Json,
    /// The plan, for a ticket
    Markdown,
    /// The plan as a shell script that does the same without rmqtop
    Sh,
}

impl OutputFormat {
    /// The format of the plan; `None` if it is printed as an event.
    pub(super) fn of_plan(self) -> Option<PlanFormat> {
        match self {
            Self::Text => Some(PlanFormat::Text),
            Self::Json => Some(PlanFormat::Json),
            Self::Markdown => Some(PlanFormat::Markdown),
            Self::Sh => Some(PlanFormat::Sh),
            Self::Jsonl => None,
        }
    }

    /// The format of a run; `None` if this format applies only to plans.
    fn of_run(self) -> Option<RunFormat> {
        match self {
            Self::Text => Some(RunFormat::Text),
            Self::Jsonl => Some(RunFormat::Jsonl),
            Self::Json | Self::Markdown | Self::Sh => None,
        }
    }
}

/// How to print a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum RunFormat {
    /// Human-readable text
    #[value(alias = "table")]
    Text,
    /// Every event as it happens, one JSON object per line
    Jsonl,
}

/// Plans and, if requested and confirmed, runs the plan.
pub(crate) async fn run(
    cluster: &Cluster,
    mode: &Mode,
    args: &RunArgs,
    out: &Out,
) -> anyhow::Result<u8> {
    let action = args.runbook.action(&cluster.inventory)?;
    let execute = if args.execute {
        Execute::Yes
    } else {
        Execute::No
    };
    if let (Execute::Yes, Mode::Monitor(reason)) = (execute, mode) {
        say(format_args!("refused: {reason}; nothing was sent"));
        return Ok(exit_code::REFUSED);
    }
    let run_format = match (execute, args.format.of_run()) {
        (Execute::Yes, None) => {
            say("a run is printed as text or jsonl; json, markdown and sh are for a plan");
            return Ok(exit_code::USAGE);
        }
        (Execute::Yes | Execute::No, run_format) => run_format.unwrap_or(RunFormat::Text),
    };
    let has_stdout = args.execute && matches!(&action, Action::Tap(tap) if tap.output.is_none());
    let aside = has_stdout.then(|| out.aside());
    let out = aside.as_ref().unwrap_or(out);
    let engine = out.engine(cluster);
    announce(cluster);
    let offered = with_progress(&engine, engine.offer(&action, args.runbook.attestation())).await;
    let print = |offer: &PlanOffer| show(&Ok(offer.proposal.clone()), cluster, args, execute, out);
    let prompt = Prompt::new(&engine, mode, execute, &args.confirm);
    let begun = match offered {
        Err(refusal) => {
            show(&Err(refusal), cluster, args, execute, out)?;
            Break(exit_code::REFUSED)
        }
        Ok(offer) if offer.proposal.plan.is_advice() => {
            print(&offer)?;
            Break(0)
        }
        Ok(offer) => {
            print(&offer)?;
            Box::pin(prompt.start(offer, print)).await?
        }
    };
    let code = match begun {
        Continue(handle) => {
            Box::pin(prompt.see_through(handle, Narration::of(run_format, args.verbose), out)).await
        }
        Break(code) => Ok(code),
    };
    engine.close();
    code
}

/// Shows the plan, unless the run's event stream will start with it.
fn show(
    planned: &Result<Proposal, Refusal>,
    cluster: &Cluster,
    args: &RunArgs,
    execute: Execute,
    out: &Out,
) -> anyhow::Result<()> {
    match (args.format.of_plan(), planned) {
        (Some(format), planned) => {
            plan::print_for_reader(planned, cluster, format, args.verbose, out)?;
        }
        (None, Err(refusal)) => {
            let line = serde_json::json!({ "event": "refused", "refusal": refusal });
            out.line(&line.to_string())?;
        }
        (None, Ok(Proposal { plan, .. })) if execute == Execute::No => {
            let line = serde_json::json!({ "event": "planned", "plan": plan });
            out.line(&line.to_string())?;
        }
        (None, Ok(_)) => {}
    }
    Ok(())
}

/// Prints a run's events until it ends, handles the operator's signals, and returns the exit code.
pub(super) async fn followed(
    mut handle: RunHandle,
    narration: Narration,
    out: &Out,
) -> anyhow::Result<u8> {
    let (format, out) = (narration.format(), &out.about(&handle.record.plan.cluster));
    let _heeding = match heed(handle.controller.clone()) {
        Ok(heeding) => heeding,
        Err(error) => {
            // A run that the operator cannot stop must not continue.
            handle.controller.interrupt();
            drop(handle.ended().await);
            return Err(error.into());
        }
    };
    for name in &handle.ignored {
        say(format_args!(
            "note: --confirm {} is not needed",
            name.escape_debug()
        ));
    }
    let mut show = messages::tap_printer(handle.controller.clone());
    while let Some(event) = handle.next_with(&mut show).await {
        // A closed output must not stop a run half-way; the journal has everything.
        handle.record.apply(&event);
        // What a run has left out must be its last line.
        if format == RunFormat::Jsonl
            || !matches!(handle.record.outcome, Some(RunOutcome::Partial(_)))
        {
            drop(narration.print(&event, &handle.record, out));
        }
    }
    if format == RunFormat::Text {
        for line in handle.record.measured() {
            drop(out.line(&out.bold(line)));
        }
        for line in handle.record.closing_lines(&out.aim()) {
            drop(out.line(&line));
        }
    }
    if let Some(looked) = &handle.looked {
        drop(messages::print(looked, format, out));
    }
    let record = handle.record.clone();
    if let (RunFormat::Text, Some(partial @ RunOutcome::Partial(_))) = (format, &record.outcome) {
        drop(out.line(&out.bold(partial)));
    }
    match handle.ended().await {
        Ok(outcome) => Ok(end(&record, &outcome, out)),
        Err(error) => not_prepared(error),
    }
}

/// Reports that a run failed to start or was stopped before starting; nothing was sent.
pub(super) fn not_prepared(error: StartError) -> anyhow::Result<u8> {
    let is_held = matches!(
        error,
        StartError::Locked(LockError::Held { .. }) | StartError::Host(HostLockError::Held { .. })
    );
    if is_held {
        say(format_args!("failed to {error}; nothing was sent"));
        return Ok(exit_code::LOCKED);
    }
    if let StartError::OtherBroker(other) = &error {
        say(format_args!("refused: {other}; nothing was sent"));
        return Ok(exit_code::REFUSED);
    }
    if matches!(error, StartError::Stopped) {
        say("stopped before the run began; nothing was sent");
        return Ok(exit_code::STOPPED);
    }
    Err(error).context("nothing was sent")
}

/// Prints the next steps after an unsuccessful run, and returns the exit code.
pub(super) fn end(record: &RunRecord, ended: &RunOutcome, out: &Out) -> u8 {
    let (id, out) = (&record.run, &out.about(&record.plan.cluster));
    if let Some(next) = record.next_step(&out.aim()) {
        say(next);
    }
    match ended {
        RunOutcome::Done | RunOutcome::Partial(_) => {}
        RunOutcome::Refused { .. } => say(format_args!("see the whole run: rmqtop runs {id}")),
        RunOutcome::Failed { .. } | RunOutcome::Unknown { .. } | RunOutcome::Interrupted { .. } => {
            match record.standing() {
                Some([done, left]) => {
                    say(format_args!("stopped: {done}"));
                    say(left);
                }
                None => say(format_args!("see the whole run: rmqtop runs {id}")),
            }
            // A command that has failed would fail again on the way back.
            let may_go_back = !matches!(ended, RunOutcome::Failed { .. })
                || record.has_only_failed_verification();
            if may_go_back && let Some(what) = record.restorable() {
                let undo = out.aim().bare(Rmqtop::Undo(id.clone()));
                say(format_args!("to bring {what} back first: {undo}"));
            }
            if record.closed().is_none() && record.instead_of_resuming().is_none() {
                say_how_to_resume(id, out);
            }
        }
    }
    exit_code::run_code(ended)
}

/// Prints the command that resumes a run.
pub(super) fn say_how_to_resume(id: &RunId, out: &Out) {
    let resume = out.aim().bare(Rmqtop::resume(id));
    say(format_args!("to resume it: {resume}"));
}

/// Handles the operator's signals until it is dropped.
#[derive(Debug)]
pub(super) struct Heeding(JoinHandle<()>);

impl Drop for Heeding {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Installs signal handlers: the first interrupt stops the run where that is safe, the second
/// stops it immediately. SIGHUP and SIGTERM act like the first interrupt.
///
/// # Errors
///
/// If signals are not available.
pub(super) fn heed(controller: Controller) -> std::io::Result<Heeding> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut hangup = signal(SignalKind::hangup())?;
    Ok(Heeding(tokio::spawn(async move {
        loop {
            tokio::select! {
                _ = interrupt.recv() => match controller.interrupt() {
                    Stop::Now => say("leaving now; commands that were sent continue"),
                    Stop::AfterStep => say("stopping: nothing more is taken out of service; press again to leave now"),
                    Stop::No => {}
                },
                _ = terminate.recv() => controller.terminate(),
                _ = hangup.recv() => controller.terminate(),
            }
        }
    })))
}

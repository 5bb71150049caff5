//! A procedure on the command line: its outline, its prompts, and what is left when it stops.

use super::driver::{self, Interrupts, Operator, interrupted};
use super::{ProcedureArgs, Site};
use crate::args::options::Options;
use crate::commands::plan::{self, PlanFormat};
use crate::commands::procedure;
use crate::commands::resume::{ResumeArgs, show};
use crate::commands::run::prompt::{Prompt, answer_to};
use crate::commands::run::{self, RunFormat, say_how_to_resume};
use crate::commands::runs::RunsFormat;
use crate::dispatch::mode;
use crate::output::narration::Narration;
use crate::output::progress::with_progress;
use crate::output::{Out, announce, chain, exit_code, say};
use rmqtop_commands::Execute;
use rmqtop_executor::{LockError, RunHandle, StateDir, journal};
use rmqtop_model::text::escape;
use rmqtop_model::{Mode, RunId, Shown, Task};
use rmqtop_runbooks::effects::side_effects::is_refused_for_loss;
use rmqtop_runbooks::record::procedure::report::UNCHECKED;
use rmqtop_runbooks::{
    Action, Consent, EventKind, FailureChoice, Outline, PlanOffer, ProcedureOutcome,
    ProcedureRecord, ProcedureRequest, Refusal, Reply, RunOutcome,
};
use std::io::{self, IsTerminal};
use std::ops::ControlFlow::{Break, Continue};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

fn site(options: &Options, out: &Out) -> anyhow::Result<Site> {
    let cluster = options.cluster_to_ask()?;
    announce(&cluster);
    Ok(Site {
        engine: out.engine(&cluster),
        options: options.clone(),
        mode: mode(&options.common, &cluster),
        is_demo: false,
    })
}

/// Shows the outline and, if requested and confirmed, runs the procedure.
pub(crate) async fn run(options: &Options, args: ProcedureArgs, out: &Out) -> anyhow::Result<u8> {
    let site = site(options, out)?;
    let code = async {
        let outline = with_progress(&site.engine, site.outline(&args.name, args.values)).await?;
        if args.format == RunsFormat::Text {
            print_outline(&outline, out)?;
        } else {
            procedure::print(&outline.record, args.format, out)?;
        }
        start(&site, outline, args.execute, out).await
    };
    let code = Box::pin(code).await;
    site.engine.close();
    code
}

pub(crate) async fn resume(
    options: &Options,
    record: ProcedureRecord,
    args: &ResumeArgs,
    out: &Out,
) -> anyhow::Result<u8> {
    if !args.confirm.is_empty() || args.accept_loss || args.format != RunFormat::Text {
        say("a procedure takes no --confirm, --accept-loss or --format: it asks at each step");
        return Ok(exit_code::USAGE);
    }
    if let Some(reason) = record.closed() {
        say(format_args!("refused: {reason}; nothing was started"));
        return Ok(exit_code::REFUSED);
    }
    let options = options.or_cluster(Some(record.source.cluster.clone()));
    let site = site(&options, out)?;
    let code = async {
        let outline = with_progress(&site.engine, site.review(record)).await?;
        print_outline(&outline, out)?;
        start(&site, outline, args.execute, out).await
    };
    let code = Box::pin(code).await;
    site.engine.close();
    code
}

pub(crate) fn abandon(state: &StateDir, record: &ProcedureRecord, out: &Out) -> anyhow::Result<u8> {
    if let Err(error) = driver::abandon(state, &record.run) {
        say(format_args!("refused: {}", chain(&error)));
        return Ok(exit_code::REFUSED);
    }
    out.line(&format!(
        "{} is closed; these steps stay undone:",
        record.run
    ))?;
    out.line(&record.checklist(record.next_step().unwrap_or_default()))?;
    Ok(0)
}

fn print_outline(
    Outline {
        record, warnings, ..
    }: &Outline,
    out: &Out,
) -> io::Result<()> {
    out.line(&out.bold(record.heading()))?;
    if !record.source.values.is_empty() {
        out.line(&record.values_line())?;
    }
    out.line(&record.checklist(0))?;
    if record.has_commands_left() {
        out.line(UNCHECKED)?;
    }
    warnings
        .iter()
        .try_for_each(|warning| out.line(&format!("Warning  {warning}")))
}

async fn start(site: &Site, outline: Outline, execute: bool, out: &Out) -> anyhow::Result<u8> {
    if let Some(reason) = outline
        .refusal
        .as_ref()
        .filter(|_| execute || site.mode == Mode::Operate)
    {
        say(format_args!("refused: {reason}; nothing was started"));
        return Ok(if outline.is_locked_out {
            exit_code::LOCKED
        } else {
            exit_code::REFUSED
        });
    } else if !execute {
        say("nothing was done: use run or resume with --execute to start it");
        return Ok(0);
    } else if !io::stdin().is_terminal() || !io::stderr().is_terminal() {
        say("a procedure needs an operator at a terminal; nothing was started");
        return Ok(exit_code::NOT_CONFIRMED);
    }
    let first = outline.record.next_step().unwrap_or_default() + 1;
    let verb = if outline.is_resumed { "Go on" } else { "Start" };
    let question = format!(
        "{verb} at step {first}, on {}? (y/N) ",
        outline.record.source.cluster
    );
    if !matches!(fresh_answer(&question).await.as_deref(), Some("y" | "yes")) {
        say("not confirmed; nothing was started");
        return Ok(exit_code::NOT_CONFIRMED);
    }
    let out = &out.about(&outline.record.source.cluster);
    let (interrupts, listener) = count_interrupts()?;
    let mut terminal = Terminal {
        site,
        out,
        interrupts: interrupts.clone(),
        run: None,
    };
    let record = driver::drive(site, outline, &mut terminal, interrupts).await;
    listener.abort();
    if let Err(error) = &record
        && let Some(held @ LockError::Held { .. }) = error.downcast_ref::<LockError>()
    {
        say(format_args!("failed to {held}; nothing was started"));
        return Ok(exit_code::LOCKED);
    }
    Ok(close(&record?, out))
}

fn close(record: &ProcedureRecord, out: &Out) -> u8 {
    drop(out.line(&out.bold(format_args!(
        "\nprocedure {}: {}",
        record.name(),
        record.standing()
    ))));
    let Some(next) = record.next_step() else {
        drop(out.line(&format!(
            "for a ticket: rmqtop runs {} --format markdown",
            record.run
        )));
        return if record.has_gaps() {
            exit_code::DONE_IN_PART
        } else {
            0
        };
    };
    drop(out.line(&format!("left to do:\n{}", record.checklist(next))));
    say_how_to_resume(&record.run, out);
    match record
        .last_attempt(next)
        .and_then(|attempt| attempt.outcome.as_ref())
    {
        Some(ProcedureOutcome::Unknown(_)) => exit_code::UNKNOWN,
        Some(ProcedureOutcome::DoneInPart(_)) => exit_code::DONE_IN_PART,
        _ => exit_code::STOPPED,
    }
}

/// A lost terminal or `SIGTERM` counts like the first `ctrl-c`.
fn count_interrupts() -> io::Result<(Interrupts, tokio::task::JoinHandle<()>)> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut hangup = signal(SignalKind::hangup())?;
    let (count, interrupts) = watch::channel(0_u8);
    let listener = tokio::spawn(async move {
        loop {
            tokio::select! {
                _ = interrupt.recv() => count.send_modify(|count| *count = count.saturating_add(1)),
                _ = terminate.recv() => count.send_modify(|count| *count = (*count).max(1)),
                _ = hangup.recv() => count.send_modify(|count| *count = (*count).max(1)),
            }
            if *count.borrow() == 1 {
                say("\nno further step starts; another ctrl-c ends the current one");
            }
        }
    });
    Ok((interrupts, listener))
}

/// What was typed during an earlier step is no answer.
fn discard_input() {
    rustix::termios::tcflush(io::stdin(), rustix::termios::QueueSelector::IFlush).ok();
}

/// `None` at the end of the input.
async fn fresh_answer(question: &str) -> Option<String> {
    discard_input();
    let question = escape::terminal(question).into_owned();
    let answer = answer_to(&question).await.ok()??;
    Some(answer.trim().to_lowercase())
}

struct Terminal<'a> {
    site: &'a Site,
    out: &'a Out,
    interrupts: Interrupts,
    /// The run that was begun, and is yet to be followed.
    run: Option<RunHandle>,
}

impl Operator for Terminal<'_> {
    fn progress(&mut self, record: &ProcedureRecord, event: &EventKind) {
        let line = match event {
            EventKind::Opened(..) => self.out.dim(format_args!("run {}", record.run)),
            EventKind::Started { step } => {
                let lines = record.step_lines(*step).join("\n    ");
                self.out.bold(format_args!(
                    "\nStep {} of {}: {lines}",
                    step + 1,
                    record.attempts.len()
                ))
            }
            EventKind::Ended { step, .. } => {
                let is_question = record
                    .steps()
                    .nth(*step)
                    .is_some_and(|(.., task)| matches!(task, Task::Ask(_)));
                let Some(note) = record.note(*step).filter(|_| !is_question) else {
                    return;
                };
                format!("  -> {note}")
            }
            EventKind::Lapsed { step, reason } => {
                let lines = record.step_lines(*step).join("\n    ");
                format!("\nStep {}: {lines}\n  -> {}", step + 1, Shown::new(reason))
            }
            EventKind::Spawned { .. }
            | EventKind::RunBegun { .. }
            | EventKind::Decided { .. }
            | EventKind::Abandoned => {
                return;
            }
        };
        // A closed output must not stop it half-way; the journal has everything.
        drop(self.out.line(&line));
    }

    fn output(&mut self, lines: Vec<String>) {
        for line in lines {
            drop(self.out.line(&format!("  | {}", Shown::new(&line))));
        }
    }

    async fn ask(&mut self, request: ProcedureRequest) -> Reply {
        let (stop, is_plan) = (
            interrupted(self.interrupts.clone(), 1),
            matches!(
                request,
                ProcedureRequest::Plan(_) | ProcedureRequest::Resume(_)
            ),
        );
        if let ProcedureRequest::End(run) = request {
            return Box::pin(self.follow(&run)).await;
        }
        tokio::select! {
            biased;
            () = stop => if is_plan { Reply::NotRun("not confirmed".to_owned()) } else { Reply::Interrupted },
            reply = Box::pin(self.answer(request)) => reply,
        }
    }
}

impl Terminal<'_> {
    async fn answer(&mut self, request: ProcedureRequest) -> Reply {
        let question = match &request {
            ProcedureRequest::Question(question) => format!("\n{question} (y/n) "),
            ProcedureRequest::Decision(words) => format!("{words}\n{}: ", FailureChoice::KEYS),
            ProcedureRequest::Plan(_) | ProcedureRequest::Resume(_) | ProcedureRequest::End(_) => {
                let begun = self.begin(request).await;
                return begun.unwrap_or_else(|error| Reply::NotRun(chain(&error)));
            }
        };
        while let Some(answer) = fresh_answer(&question).await {
            let choice = match answer.as_str() {
                "again" => Some(FailureChoice::Again),
                "done" | "done by hand" => Some(FailureChoice::ByHand),
                "skip" => Some(FailureChoice::Skip),
                "stop" => Some(FailureChoice::Stop),
                key => key.parse().ok().and_then(FailureChoice::of_key),
            };
            match (&request, answer.as_str(), choice) {
                (ProcedureRequest::Question(_), "y" | "yes", _) => return Reply::Yes,
                (ProcedureRequest::Question(_), "n" | "no", _) => return Reply::No,
                (ProcedureRequest::Decision(_), _, Some(choice)) => return Reply::Chosen(choice),
                _ => {}
            }
        }
        Reply::Interrupted
    }

    /// Plans `action`, and prints a refusal. If that is for a loss, the operator may have it planned with the loss accepted.
    async fn offer(&self, action: &Action) -> anyhow::Result<Result<PlanOffer, Refusal>> {
        let engine = &self.site.engine;
        let mut consent = Consent::Withheld;
        loop {
            let offered = with_progress(engine, engine.offer(action, consent.into())).await;
            let Err(refused) = &offered else {
                return Ok(offered);
            };
            let refusal = Err(refused.clone());
            let format = PlanFormat::Text;
            plan::print_for_reader(&refusal, &engine.cluster, format, false, self.out)?;
            if consent == Consent::Given || !is_refused_for_loss(&refused.preflight) {
                return Ok(offered);
            }
            let answer = fresh_answer("Accept the loss, and see the plan? (y/N) ").await;
            if !matches!(answer.as_deref(), Some("y" | "yes")) {
                return Ok(offered);
            }
            consent = Consent::Given;
        }
    }

    /// Plans a runbook or the rest of its run, and asks as `run` and `resume` do.
    async fn begin(&mut self, request: ProcedureRequest) -> anyhow::Result<Reply> {
        let (engine, out) = (&self.site.engine, self.out);
        let print_plan = |planned| {
            plan::print_for_reader(&planned, &engine.cluster, PlanFormat::Text, false, out)
        };
        let print = |offer: &PlanOffer| match offer.resumption() {
            Some(resumption) => Ok(show(resumption, out)?),
            None => print_plan(Ok(offer.proposal.clone())).map(drop),
        };
        let offered = match request {
            ProcedureRequest::Plan(action) => Box::pin(self.offer(&action)).await?,
            ProcedureRequest::Resume(run) => {
                let offered = with_progress(engine, Box::pin(engine.offer_rest(&run))).await;
                if let Err(refused) = &offered {
                    print_plan(Err(refused.clone()))?;
                }
                offered
            }
            ProcedureRequest::Question(_)
            | ProcedureRequest::Decision(_)
            | ProcedureRequest::End(_) => {
                return Ok(Reply::Interrupted);
            }
        };
        let offer = match offered {
            Ok(offer) => offer,
            Err(refused) => return Ok(Reply::NotRun(format!("refused: {}", refused.reason))),
        };
        print(&offer)?;
        if offer.proposal.plan.is_advice() {
            return Ok(Reply::NotRun("it only gives advice".to_owned()));
        }
        discard_input();
        let prompt = Prompt::new(engine, &self.site.mode, Execute::Yes, &[]);
        Ok(match Box::pin(prompt.start(offer, print)).await? {
            Continue(handle) => Reply::Begun(self.run.insert(handle).record.run.clone()),
            Break(exit_code::REFUSED) => Reply::NotRun("refused after its confirmation".to_owned()),
            Break(_) => Reply::NotRun("not confirmed".to_owned()),
        })
    }

    async fn follow(&mut self, run: &RunId) -> Reply {
        let Some(handle) = self.run.take() else {
            return Reply::Interrupted;
        };
        let engine = &self.site.engine;
        let followed = run::followed(handle, Narration::of(RunFormat::Text, false), self.out).await;
        let record = engine
            .state
            .open()
            .ok()
            .and_then(|state| journal::record(&state, run).ok());
        match (followed, record.and_then(|record| record.outcome)) {
            (Ok(exit_code::LOCKED), _) => {
                Reply::NotRun("another run has locked the cluster".to_owned())
            }
            (Err(error), _) => Reply::NotRun(chain(&error)),
            (Ok(_), Some(outcome)) => Reply::Ended(outcome),
            (Ok(_), None) => Reply::Ended(RunOutcome::Unknown {
                reason: "its journal has no outcome".to_owned(),
            }),
        }
    }
}

//! A procedure on the command line: its outline, its prompts, and what is left when it stops.

use super::driver::{self, Interrupts, Operator, interrupted};
use super::{ProcedureArgs, Site};
use crate::action::Action;
use crate::cli::narration::Narration;
use crate::cli::output::{Out, announce, chain, say};
use crate::cli::progress::with_progress;
use crate::cli::prompt::{Prompt, answer_to};
use crate::cli::resume::{ResumeArgs, show};
use crate::cli::run::{Format, say_how_to_resume};
use crate::cli::{Options, mode, outcome, plan, runs};
use crate::engine::run::RunHandle;
use crate::executor::journal;
use crate::executor::lock::LockError;
use crate::executor::state::StateDir;
use crate::guard::{Execute, Mode};
use crate::model::name::RunId;
use crate::model::procedure::Task;
use crate::model::text::Shown;
use crate::runbook::loss::Consent;
use crate::runbook::refusal::Refusal;
use crate::runbook::side_effects::is_refused_for_loss;
use crate::runs::event::RunOutcome;
use crate::runs::offer::PlanOffer;
use crate::runs::procedure::dialogue::{Outline, Reply, Request};
use crate::runs::procedure::report::UNCHECKED;
use crate::runs::procedure::{Choice, EventKind, Outcome, ProcedureRecord};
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
pub(in crate::cli) async fn run(
    options: &Options,
    args: ProcedureArgs,
    out: &Out,
) -> anyhow::Result<u8> {
    let site = site(options, out)?;
    let code = async {
        let outline = with_progress(&site.engine, site.outline(&args.name, args.values)).await?;
        if args.format == runs::Format::Text {
            print_outline(&outline, out)?;
        } else {
            super::print(&outline.record, args.format, out)?;
        }
        start(&site, outline, args.execute, out).await
    };
    let code = Box::pin(code).await;
    site.engine.close();
    code
}

pub(in crate::cli) async fn resume(
    options: &Options,
    record: ProcedureRecord,
    args: &ResumeArgs,
    out: &Out,
) -> anyhow::Result<u8> {
    if !args.confirm.is_empty() || args.accept_loss || args.format != Format::Text {
        say("a procedure takes no --confirm, --accept-loss or --format: it asks at each step");
        return Ok(outcome::USAGE);
    }
    if let Some(reason) = record.closed() {
        say(format_args!("refused: {reason}; nothing was started"));
        return Ok(outcome::REFUSED);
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

pub(in crate::cli) fn abandon(
    state: &StateDir,
    record: &ProcedureRecord,
    out: &Out,
) -> anyhow::Result<u8> {
    if let Err(error) = driver::abandon(state, &record.run) {
        say(format_args!("refused: {}", chain(&error)));
        return Ok(outcome::REFUSED);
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
            outcome::LOCKED
        } else {
            outcome::REFUSED
        });
    } else if !execute {
        say("nothing was done: use run or resume with --execute to start it");
        return Ok(0);
    } else if !io::stdin().is_terminal() || !io::stderr().is_terminal() {
        say("a procedure needs an operator at a terminal; nothing was started");
        return Ok(outcome::NOT_CONFIRMED);
    }
    let first = outline.record.next_step().unwrap_or_default() + 1;
    let verb = if outline.is_resumed { "Go on" } else { "Start" };
    let question = format!(
        "{verb} at step {first}, on {}? (y/N) ",
        outline.record.source.cluster
    );
    if !matches!(fresh_answer(&question).await.as_deref(), Some("y" | "yes")) {
        say("not confirmed; nothing was started");
        return Ok(outcome::NOT_CONFIRMED);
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
        return Ok(outcome::LOCKED);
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
            outcome::DONE_IN_PART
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
        Some(Outcome::Unknown(_)) => outcome::UNKNOWN,
        Some(Outcome::DoneInPart(_)) => outcome::DONE_IN_PART,
        _ => outcome::STOPPED,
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
    let question = crate::model::escape::terminal(question).into_owned();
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

    async fn ask(&mut self, request: Request) -> Reply {
        let (stop, is_plan) = (
            interrupted(self.interrupts.clone(), 1),
            matches!(request, Request::Plan(_) | Request::Resume(_)),
        );
        if let Request::End(run) = request {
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
    async fn answer(&mut self, request: Request) -> Reply {
        let question = match &request {
            Request::Question(question) => format!("\n{question} (y/n) "),
            Request::Decision(words) => format!("{words}\n{}: ", Choice::KEYS),
            Request::Plan(_) | Request::Resume(_) | Request::End(_) => {
                let begun = self.begin(request).await;
                return begun.unwrap_or_else(|error| Reply::NotRun(chain(&error)));
            }
        };
        while let Some(answer) = fresh_answer(&question).await {
            let choice = match answer.as_str() {
                "again" => Some(Choice::Again),
                "done" | "done by hand" => Some(Choice::ByHand),
                "skip" => Some(Choice::Skip),
                "stop" => Some(Choice::Stop),
                key => key.parse().ok().and_then(Choice::of_key),
            };
            match (&request, answer.as_str(), choice) {
                (Request::Question(_), "y" | "yes", _) => return Reply::Yes,
                (Request::Question(_), "n" | "no", _) => return Reply::No,
                (Request::Decision(_), _, Some(choice)) => return Reply::Chosen(choice),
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
            let format = plan::Format::Text;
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
    async fn begin(&mut self, request: Request) -> anyhow::Result<Reply> {
        let (engine, out) = (&self.site.engine, self.out);
        let print_plan = |planned| {
            plan::print_for_reader(&planned, &engine.cluster, plan::Format::Text, false, out)
        };
        let print = |offer: &PlanOffer| match offer.resumption() {
            Some(resumption) => Ok(show(resumption, out)?),
            None => print_plan(Ok(offer.proposal.clone())).map(drop),
        };
        let offered = match request {
            Request::Plan(action) => Box::pin(self.offer(&action)).await?,
            Request::Resume(run) => {
                let offered = with_progress(engine, Box::pin(engine.offer_rest(&run))).await;
                if let Err(refused) = &offered {
                    print_plan(Err(refused.clone()))?;
                }
                offered
            }
            Request::Question(_) | Request::Decision(_) | Request::End(_) => {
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
            Break(outcome::REFUSED) => Reply::NotRun("refused after its confirmation".to_owned()),
            Break(_) => Reply::NotRun("not confirmed".to_owned()),
        })
    }

    async fn follow(&mut self, run: &RunId) -> Reply {
        let Some(handle) = self.run.take() else {
            return Reply::Interrupted;
        };
        let engine = &self.site.engine;
        let followed =
            crate::cli::run::followed(handle, Narration::of(Format::Text, false), self.out).await;
        let record = engine
            .state
            .open()
            .ok()
            .and_then(|state| journal::record(&state, run).ok());
        match (followed, record.and_then(|record| record.outcome)) {
            (Ok(outcome::LOCKED), _) => {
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

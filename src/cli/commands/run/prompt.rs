//! Gets the confirmation for `run` and `resume`, and starts the run. After a prompt the engine plans again, and a
//! difference leads to another prompt.

use crate::commands::plan::{self, PlanFormat};
use crate::commands::run;
use crate::output::narration::Narration;
use crate::output::progress::with_progress;
use crate::output::{Out, exit_code, say};
use anyhow::Context;
use rmqtop_commands::{Confirmation, Denied, Execute};
use rmqtop_executor::{Engine, RunHandle, Stop, journal};
use rmqtop_model::{ConfirmRule, Mode};
use rmqtop_runbooks::advice::undo;
use rmqtop_runbooks::documents::summary;
use rmqtop_runbooks::{Attestation, Plan, PlanOffer, RunRecord, guard};
use std::io::{self, BufRead, IsTerminal, Write};
use std::ops::ControlFlow;
use std::ops::ControlFlow::{Break, Continue};
use tokio::signal::unix::{SignalKind, signal};

pub(crate) struct Prompt<'a> {
    engine: &'a Engine,
    mode: &'a Mode,
    /// What the command line confirms.
    given: Confirmation,
}

impl<'a> Prompt<'a> {
    pub(crate) fn new(
        engine: &'a Engine,
        mode: &'a Mode,
        execute: Execute,
        names: &[String],
    ) -> Self {
        let typed = names
            .iter()
            .filter(|name| !name.is_empty())
            .cloned()
            .collect();
        Self {
            engine,
            mode,
            given: Confirmation { execute, typed },
        }
    }

    /// Whether a person is asked.
    pub(super) fn waits(&self) -> bool {
        self.given.execute == Execute::Yes
            && self.given.typed.is_empty()
            && *self.mode == Mode::Operate
            && io::stdin().is_terminal()
            && io::stderr().is_terminal()
    }

    /// Starts the run of an offer that was shown, or breaks with the exit code. `show` prints an offer that replaces it.
    pub(crate) async fn start(
        &self,
        mut offer: PlanOffer,
        show: impl Fn(&PlanOffer) -> anyhow::Result<()>,
    ) -> anyhow::Result<ControlFlow<u8, RunHandle>> {
        if !self.waits() {
            return Ok(self.launch(offer, &self.given));
        }
        loop {
            if let Some(denied) = ask(&offer.proposal.plan, self.engine.cluster.confirm).await? {
                return Ok(Break(not_confirmed(&denied)));
            }
            let Some(fresh) = self.recheck(&offer).await? else {
                return Ok(Break(exit_code::REFUSED));
            };
            offer = fresh;
            if offer.differences.is_empty() {
                let confirmation = guard::by_prompt(&offer.proposal.plan);
                return Ok(self.launch(offer, &confirmation));
            }
            say("");
            show(&offer)?;
            say("nothing was sent, because this has changed while the plan waited:");
            for line in offer.news() {
                say(format_args!("  {line}"));
            }
        }
    }

    /// Follows a run to its end, and returns its exit code. If a person at the terminal has stopped it while a member is
    /// out of service, offers to bring that back.
    pub(crate) async fn see_through(
        &self,
        handle: RunHandle,
        narration: Narration,
        out: &Out,
    ) -> anyhow::Result<u8> {
        let id = handle.record.run.clone();
        let controller = handle.controller.clone();
        let mut interrupts = signal(SignalKind::interrupt())?;
        let code = Box::pin(run::followed(handle, narration, out)).await?;
        let by_key = futures_util::FutureExt::now_or_never(interrupts.recv()).is_some();
        let state = self.engine.state.open().ok();
        let is_due = by_key && controller.requested() == Stop::AfterStep && self.waits();
        let record = state
            .filter(|_| is_due)
            .and_then(|state| journal::record(&state, &id).ok());
        let Some(action) = record
            .and_then(|record| record.restorable())
            .and(undo::request(&id))
        else {
            return Ok(code);
        };
        let show = |planned| {
            plan::print_for_reader(&planned, &self.engine.cluster, PlanFormat::Text, false, out)
        };
        let offering = Box::pin(async {
            let offered = with_progress(
                self.engine,
                self.engine.offer(&action, Attestation::default()),
            )
            .await;
            say("");
            show(offered.clone().map(|offer| offer.proposal))?;
            rustix::termios::tcflush(io::stdin(), rustix::termios::QueueSelector::IFlush).ok();
            let Ok(offer) = offered else {
                return anyhow::Ok(Break(code));
            };
            self.start(offer, |offer| {
                show(Ok(offer.proposal.clone()))?;
                Ok(())
            })
            .await
        });
        let begun = tokio::select! {
            _ = interrupts.recv() => return Ok(code),
            begun = offering => begun?,
        };
        if let Continue(handle) = begun {
            Box::pin(run::followed(handle, narration, out)).await?;
        }
        Ok(code)
    }

    /// `None` if it is refused, and the operator gives up.
    async fn recheck(&self, confirmed: &PlanOffer) -> anyhow::Result<Option<PlanOffer>> {
        loop {
            let checked = with_progress(self.engine, self.engine.recheck(confirmed)).await;
            // What was typed meanwhile is no answer to a question that has yet to be shown.
            if !checked
                .as_ref()
                .is_ok_and(|offer| offer.differences.is_empty())
            {
                rustix::termios::tcflush(io::stdin(), rustix::termios::QueueSelector::IFlush).ok();
            }
            match checked {
                Ok(offer) => return Ok(Some(offer)),
                Err(refusal) => say(summary::refusal(&refusal).trim_end()),
            }
            if !agrees("nothing was sent. Try the confirmed plan again?").await? {
                return Ok(None);
            }
        }
    }

    /// Resumes `record` for the steps before `until`, as the command line confirms.
    pub(crate) fn restore(&self, record: RunRecord, until: usize) -> ControlFlow<u8, RunHandle> {
        match self
            .engine
            .resume_until(record, Some(until), self.mode, &self.given)
        {
            Ok(handle) => Continue(handle),
            Err(denied) => Break(not_confirmed(&denied)),
        }
    }

    fn launch(&self, offer: PlanOffer, confirmation: &Confirmation) -> ControlFlow<u8, RunHandle> {
        let (begun, verb) = match offer.review() {
            Some(review) => (
                self.engine
                    .resume(review.record.clone(), self.mode, confirmation),
                "resume",
            ),
            None => (
                self.engine
                    .start(offer.proposal.plan, self.mode, confirmation),
                "do",
            ),
        };
        match begun {
            Ok(handle) => Continue(handle),
            Err(Denied::NotExecuted) => {
                say(format_args!("nothing was done: add --execute to {verb} it"));
                Break(0)
            }
            Err(denied) => Break(not_confirmed(&denied)),
        }
    }
}

fn not_confirmed(denied: &Denied) -> u8 {
    say(format_args!("{denied}; nothing was sent"));
    exit_code::NOT_CONFIRMED
}

/// Asks for the names that the damage calls for, or else for a yes; `None` if they were given.
async fn ask(plan: &Plan, rule: ConfirmRule) -> anyhow::Result<Option<Denied>> {
    let needs = guard::asks(plan, rule);
    if needs.is_empty()
        && !agrees(&format!("{} on {}?", plan.action.runbook(), plan.cluster)).await?
    {
        return Ok(Some(Denied::Declined));
    }
    for need in &needs {
        let name = need.name();
        let given = answer_to(&format!(
            "type {name} to confirm, anything else to cancel: "
        ))
        .await?
        .unwrap_or_default();
        if given != name {
            let needs = needs.clone();
            return Ok(Some(Denied::WrongName { given, needs }));
        }
    }
    Ok(None)
}

async fn agrees(question: &str) -> anyhow::Result<bool> {
    let answer = answer_to(&format!("{question} (y/N) ")).await?;
    Ok(matches!(answer.as_deref(), Some("y" | "Y" | "yes")))
}

/// Reads on another thread, so that the runtime notices the connections that close meanwhile.
pub(crate) async fn answer_to(question: &str) -> anyhow::Result<Option<String>> {
    io::stderr().write_all(question.as_bytes())?;
    // The runtime would wait for one of its own threads when a signal ends the question.
    let (sender, line) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || drop(sender.send(io::stdin().lock().lines().next())));
    line.await?.transpose().context("cannot read the answer")
}

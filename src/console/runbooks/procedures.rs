//! The console's side of a team's procedures. A driver outside the console runs the steps, and sends `News`; the
//! console answers with an `Order`. For a step that is a runbook, the console opens the usual plan and prompt, and
//! tells the driver whether the operator confirmed it and how the run ended.

use crate::dialogs::Modal;
use crate::dialogs::procedure::{Checklist, ProcedureDialog, Stage};
use crate::state::App;
use crate::state::effect::Effect;
use crate::state::notice::Tone;
use rmqtop_model::{IntoTree, Moment, RunId};
use rmqtop_runbooks::{
    Action, Consent, News, Order, Outline, ProcedureFile, ProcedureRecord, ProcedureRequest,
    ProcedureStepState, Reply, RunRecord, Writer,
};
use std::collections::BTreeMap;

/// How many lines of a running command are kept.
const OUTPUT_LINES: usize = 100;

#[derive(Debug, Clone, Default)]
pub(crate) struct Procedures {
    pub(crate) listed: Vec<ProcedureFile>,
    pub(crate) records: BTreeMap<RunId, ProcedureRecord>,
    pub(crate) active: Option<Active>,
}

/// The procedure that this console runs.
#[derive(Debug, Clone, Default)]
pub(crate) struct Active {
    /// `None` until its journal exists.
    run: Option<RunId>,
    /// What its driver is waiting for.
    pub(crate) request: Option<ProcedureRequest>,
    pub(crate) output: Vec<String>,
    pub(crate) interrupts: u8,
    planning: Option<Planning>,
}

/// The plan of the current step, once it was asked for.
#[derive(Debug, Clone, Default)]
struct Planning {
    /// The action in the confirmation dialog. The planner may have completed the one that the step names.
    action: Option<Action>,
    refusal: Option<String>,
    begun: Option<RunId>,
}

impl Active {
    pub(crate) fn reply(&mut self, reply: Reply) -> Order {
        self.request = None;
        self.planning = None;
        Order::Reply(reply)
    }
}

impl Procedures {
    pub(crate) fn start(&mut self, outline: Box<Outline>) -> Order {
        self.active = Some(Active::default());
        Order::Start(outline)
    }

    pub(crate) fn active(&self, run: &RunId) -> Option<&Active> {
        self.active
            .as_ref()
            .filter(|active| active.run.as_ref() == Some(run))
    }

    pub(crate) fn active_mut(&mut self, run: &RunId) -> Option<&mut Active> {
        self.active
            .as_mut()
            .filter(|active| active.run.as_ref() == Some(run))
    }

    pub(crate) fn active_run(&self) -> Option<RunId> {
        self.active.as_ref()?.run.clone()
    }

    /// Notes a run that was just confirmed, if it is the one that the procedure has asked for.
    pub(crate) fn note_confirmed_run(&mut self, record: &RunRecord) {
        if let Some(Active {
            request,
            planning: Some(planning),
            ..
        }) = &mut self.active
        {
            let is_ours = match request {
                Some(ProcedureRequest::Resume(run)) => *run == record.run,
                _ => planning.action.as_ref() == Some(&record.plan.action),
            };
            if is_ours {
                planning.begun = Some(record.run.clone());
            }
        }
    }
}

const fn is_of_a_plan(modal: &Modal) -> bool {
    matches!(
        modal,
        Modal::Surveying(_) | Modal::Confirm(_) | Modal::Refused(..)
    )
}

impl App {
    /// The procedure whose checklist is on screen.
    pub(crate) fn shown_checklist(&self) -> Option<&Checklist> {
        let Modal::Procedure(dialog) = self.modals.last()? else {
            return None;
        };
        let Stage::Checklist(list) = &dialog.stage else {
            return None;
        };
        Some(list)
    }

    fn top_dialog(&mut self) -> Option<&mut ProcedureDialog> {
        let Modal::Procedure(dialog) = self.modals.last_mut()? else {
            return None;
        };
        Some(dialog)
    }

    pub(crate) fn show_procedure(&mut self, run: RunId, now: Moment) {
        self.modals
            .retain(|modal| !matches!(modal, Modal::Procedure(_) | Modal::Actions(_)));
        let list = Checklist {
            run,
            shows_all_output: false,
            asks_to_abandon: false,
        };
        let dialog = ProcedureDialog::new(Stage::Checklist(list), now);
        self.modals.push(Modal::Procedure(Box::new(dialog)));
    }

    /// The procedure that the key for the current run opens: the active one, or else an unfinished one. `None` while a
    /// runbook is running, because the key then opens that run.
    pub(crate) fn procedure_in_focus(&self) -> Option<RunId> {
        if self.under_way().is_some() {
            return None;
        }
        let mut reported = self
            .findings
            .iter()
            .filter_map(|finding| finding.open_run());
        let unfinished = reported.find(|run| self.procedures.records.contains_key(run));
        self.procedures.active_run().or(unfinished.cloned())
    }

    pub(crate) fn learn_of_procedures(&mut self, news: News, now: Moment) {
        match news {
            News::Listed(listed) => self.procedures.listed = listed,
            News::Journals(all) => {
                let own = self
                    .procedures
                    .active_run()
                    .and_then(|run| self.procedures.records.remove(&run));
                self.procedures.records = all
                    .into_iter()
                    .chain(own)
                    .map(|record| (record.run.clone(), record))
                    .into_map();
                self.evaluate_findings(now);
            }
            News::Outlined(outline) => self.show_outline(outline, now),
            News::Progress(record) => self.follow_procedure(*record, now),
            News::Output(lines) => {
                if let Some(Active { output, .. }) = &mut self.procedures.active {
                    output.extend(lines);
                    output.drain(..output.len().saturating_sub(OUTPUT_LINES));
                }
            }
            News::Asked(request) => {
                let is_hidden = self.shown_checklist().is_none()
                    && !matches!(request, ProcedureRequest::End(_));
                if is_hidden {
                    self.say(
                        Tone::News,
                        self.with_keys("the procedure waits for you; <run> shows it"),
                        now,
                    );
                } else if let Some(dialog) = self.top_dialog() {
                    dialog.since = now;
                }
                if let Some(active) = &mut self.procedures.active {
                    active.request = Some(request);
                }
            }
            News::Ended(result) => self.end_procedure(result, now),
            News::Failed(reason) => self.say(Tone::Refused, reason, now),
        }
    }

    fn show_outline(&mut self, outline: Result<Box<Outline>, String>, now: Moment) {
        let Some(dialog) = self.top_dialog().filter(|dialog| dialog.is_waiting) else {
            return;
        };
        dialog.is_waiting = false;
        match outline {
            Ok(outline) => {
                let above = ProcedureDialog::new(Stage::Outline(outline), now);
                self.modals.push(Modal::Procedure(Box::new(above)));
            }
            Err(reason) => dialog.error = Some(reason),
        }
    }

    fn follow_procedure(&mut self, record: ProcedureRecord, now: Moment) {
        let run = record.run.clone();
        let is_running = record
            .next_step()
            .is_some_and(|step| record.state(step) == ProcedureStepState::Running);
        self.procedures.records.insert(run.clone(), record);
        self.evaluate_findings(now);
        let Some(active) = &mut self.procedures.active else {
            return;
        };
        if !is_running {
            active.output.clear();
        }
        if active.run.replace(run.clone()).is_none() {
            self.close_all();
            self.show_procedure(run, now);
        }
    }

    fn end_procedure(&mut self, result: Result<(), String>, now: Moment) {
        let run = self.procedures.active.take().and_then(|active| active.run);
        let record = run.and_then(|run| self.procedures.records.get_mut(&run));
        let standing = record.map(|record| {
            record.is_live = false;
            format!("procedure {}: {}", record.name(), record.standing())
        });
        match (result, self.top_dialog()) {
            (Err(reason), Some(dialog)) => {
                dialog.is_waiting = false;
                dialog.error = Some(reason);
            }
            (Err(reason), None) => self.say(Tone::Refused, reason, now),
            (Ok(()), Some(dialog)) => {
                dialog.since = now;
                self.notice = None;
            }
            (Ok(()), None) => self.say(Tone::News, standing.unwrap_or_default(), now),
        }
        self.evaluate_findings(now);
    }

    /// `None` if no procedure runs here.
    pub(crate) fn interrupt_procedure(&mut self, now: Moment) -> Option<Effect> {
        let active = self.procedures.active.as_mut()?;
        active.interrupts = active.interrupts.saturating_add(1);
        self.say(
            Tone::Plain,
            "no further step starts; ctrl-c again ends a running command",
            now,
        );
        Some(Effect::Procedure(Order::Interrupt))
    }

    /// Works on the request that the procedure is waiting for. Called after each message, with the `effects` that the
    /// message has caused and that are yet to be performed.
    pub(crate) fn serve_procedure(&mut self, effects: &[Effect], now: Moment) -> Vec<Effect> {
        let Some(active) = &self.procedures.active else {
            return Vec::new();
        };
        let Some(request) = active.request.clone() else {
            return Vec::new();
        };
        let is_stopping = active.interrupts > 0;
        let is_planning = active.planning.is_some();
        let begun = active
            .planning
            .as_ref()
            .and_then(|planning| planning.begun.clone());
        let is_on_screen = self.shown_checklist().map(|list| &list.run) == active.run.as_ref();
        let is_run_starting = effects
            .iter()
            .any(|effect| matches!(effect, Effect::Execute { .. } | Effect::Resume { .. }));

        if let ProcedureRequest::End(run) = &request {
            let reply = self.end_of_step(run);
            return self.send_reply(reply);
        }
        if let Some(run) = begun {
            return self.send_reply(Some(Reply::Begun(run)));
        }
        // The checklist's keys answer these.
        if matches!(
            request,
            ProcedureRequest::Question(_) | ProcedureRequest::Decision(_)
        ) {
            return self.send_reply(is_stopping.then_some(Reply::Interrupted));
        }
        // The request is for a plan. It was just confirmed, is open, or has yet to be opened.
        if is_run_starting {
            Vec::new()
        } else if is_planning {
            self.note_plan_dialog(&request);
            let reply = self.close_unconfirmed_plan(is_stopping);
            self.send_reply(reply)
        } else if is_stopping {
            self.send_reply(Some(Reply::NotRun("not confirmed".to_owned())))
        } else if is_on_screen && self.forbids_any().is_none() {
            self.plan_step(request, now)
        } else {
            Vec::new()
        }
    }

    fn send_reply(&mut self, reply: Option<Reply>) -> Vec<Effect> {
        match (reply, &mut self.procedures.active) {
            (Some(reply), Some(active)) => vec![Effect::Procedure(active.reply(reply))],
            _ => Vec::new(),
        }
    }

    fn plan_step(&mut self, request: ProcedureRequest, now: Moment) -> Vec<Effect> {
        if let Some(active) = &mut self.procedures.active {
            active.planning = Some(Planning::default());
        }
        let effects = match request {
            ProcedureRequest::Plan(action) => self.ask_for_plan(*action, Consent::Withheld, now),
            ProcedureRequest::Resume(run) => {
                let record = self.runs.get(&run).map(|run| run.record.clone());
                record.map_or_else(Vec::new, |record| self.review(record, now))
            }
            ProcedureRequest::Question(_)
            | ProcedureRequest::Decision(_)
            | ProcedureRequest::End(_) => Vec::new(),
        };
        // The plan covers the checklist.
        let run = self.procedures.active_run();
        if let Some(record) = run.and_then(|run| self.procedures.records.get(&run)) {
            let words = format!("procedure {}: {}", record.name(), record.standing());
            self.say(Tone::Plain, words, now);
        }
        effects
    }

    /// Records the plan or the refusal on screen, if it is the step's. The operator may plan other things from there.
    fn note_plan_dialog(&mut self, request: &ProcedureRequest) {
        let Some(Active {
            planning: Some(planning),
            ..
        }) = &mut self.procedures.active
        else {
            return;
        };
        if let ProcedureRequest::Plan(action) = request {
            let last = self.last_planned.as_ref();
            if last != Some(action) && last != planning.action.as_ref() {
                return;
            }
        }
        match self.modals.last() {
            Some(Modal::Confirm(confirm)) => {
                planning.action = Some(confirm.plan.action.clone());
                planning.refusal = None;
            }
            Some(Modal::Refused(refusal, _)) => planning.refusal = Some(refusal.reason.clone()),
            _ => {}
        }
    }

    /// Gives the step's plan up if the operator has closed it or is stopping the procedure. `None` while it stays open.
    fn close_unconfirmed_plan(&mut self, is_stopping: bool) -> Option<Reply> {
        if is_stopping {
            self.modals.retain(|modal| !is_of_a_plan(modal));
        } else if self.modals.iter().any(is_of_a_plan) {
            return None;
        }
        // If the plan could be reopened later, it would run without the procedure knowing.
        self.aside = None;
        self.notice = None;
        let planning = self.procedures.active.as_ref()?.planning.as_ref()?;
        Some(Reply::NotRun(match &planning.refusal {
            Some(reason) => format!("refused: {reason}"),
            None => "not confirmed".to_owned(),
        }))
    }

    /// The outcome of the step's run, once it has ended. Closes the run's dialog only after a success.
    fn end_of_step(&mut self, id: &RunId) -> Option<Reply> {
        let run = self.runs.get(id).filter(|run| run.writer != Writer::Here)?;
        let outcome = run.ended()?.clone();
        if outcome.is_done() {
            self.modals
                .retain(|modal| !matches!(modal, Modal::Run(shown, _) if shown == id));
        }
        Some(Reply::Ended(outcome))
    }
}

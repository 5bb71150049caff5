//! Owns how the console reacts to a run: to its start, its events and its end, and to the key that
//! stops it.

use super::run_progress::{Run, StopAsked};
use crate::dialogs::Modal;
use crate::state::App;
use crate::state::effect::{Effect, Leaving};
use crate::state::notice::Tone;
use crate::state::timeline::{RunNote, SHORT_ACTION};
use rmqtop_model::{Moment, RunId};
use rmqtop_runbooks::{Harm, RunNews, RunOutcome, RunRecord};

impl App {
    /// Shows a run as soon as it is confirmed.
    pub(crate) fn begun(&mut self, record: RunRecord, now: Moment) {
        let id = record.run.clone();
        // An earlier message about the plan no longer applies.
        self.notice = None;
        self.aside.take_if(|aside| *aside == record.plan.action);
        let note = RunNote::from_action(&record.plan.action);
        self.changes_now().add_run(&id, note, None, now);
        self.procedures.note_confirmed_run(&record);
        self.runs.begin(record, now);
        self.evaluate_findings(now);
        self.modals.retain(|modal| !matches!(modal, Modal::Run(..)));
        self.show_run(id);
    }

    pub(crate) fn heard(&mut self, news: RunNews, now: Moment) -> Vec<Effect> {
        match news {
            RunNews::Event(event) => {
                let closely = self.closely(now, |app| {
                    app.runs.apply(&event, now);
                    app.say_end(&event.run, now);
                });
                if closely.is_empty() {
                    let mut effects = self.after(&event);
                    effects.extend(self.poll_after_step(&event));
                    effects
                } else {
                    closely
                }
            }
            RunNews::Looked(looked) => {
                self.show_messages(looked);
                Vec::new()
            }
            RunNews::Tapped(tapped) => {
                self.show_tapped(&tapped, now);
                Vec::new()
            }
            RunNews::Ended { run, outcome } => self.closely(now, |app| {
                app.runs.end(&run, outcome);
                app.say_end(&run, now);
            }),
            RunNews::Journals(Ok(look)) => self.closely(now, |app| {
                for id in app.runs.read(look, now) {
                    if let Some(run) = app
                        .runs
                        .get(&id)
                        .filter(|it| it.record.plan.cluster == app.setup.cluster)
                    {
                        let (note, outcome) = (
                            RunNote::from_action(&run.record.plan.action),
                            run.ended().cloned(),
                        );
                        app.changes_now().add_run(&id, note, outcome, now);
                    }
                }
            }),
            RunNews::Journals(Err(fault)) => {
                self.runs.fault = Some(fault);
                Vec::new()
            }
        }
    }

    /// Applies news of a run. Once the last run has ended, no state counts as expected any more, so
    /// every source is polled again: a fault that the run repaired must not raise an alarm while the
    /// next poll is pending, and what it removed must not stay on screen.
    fn closely(&mut self, now: Moment, fold: impl FnOnce(&mut Self)) -> Vec<Effect> {
        let is_grave = |run: &Run| run.has_sent() && run.record.plan.harm() > Harm::None;
        let changes = !self.expects(now).is_empty() || self.under_way().is_some_and(is_grave);
        fold(self);
        self.evaluate_findings(now);
        let is_over = changes && self.under_way().is_none();
        if is_over && self.frozen.is_none() {
            vec![Effect::PollNow]
        } else {
            Vec::new()
        }
    }

    /// Writes the end of a run into the timeline, and shows a message if the run is not on screen.
    fn say_end(&mut self, id: &RunId, now: Moment) {
        if self
            .runs
            .get(id)
            .is_some_and(|run| run.stop == StopAsked::AfterStep && run.ended().is_some())
        {
            // It promises a stop that has now happened.
            self.notice = None;
        }
        let ended = self.runs.get(id).and_then(|run| {
            let outcome = run.ended()?.clone();
            Some((RunNote::from_action(&run.record.plan.action), outcome))
        });
        if let Some((note, outcome)) = ended {
            self.changes_now().add_run(id, note, Some(outcome), now);
            self.forget_taken_messages(id);
            self.await_counts(id, now);
            self.unmark_done(id);
            self.select_created(id);
            if self.runs.get(id).is_some_and(Run::has_sent) {
                self.asked.changed_at = Some(now);
            }
        }
        let has_found = self.browsed().is_some_and(|look| look.run == *id)
            && self.runs.get(id).and_then(Run::ended) == Some(&RunOutcome::Done);
        let is_shown = has_found || matches!(self.modals.last(), Some(Modal::Run(..)));
        let run = self.runs.get(id).filter(|_| !is_shown);
        if let Some((run, outcome)) = run.and_then(|run| Some((run, run.ended()?))) {
            // With its arguments, a long action would push the outcome off the screen.
            let action = &run.record.plan.action;
            let whole = Some(action.brief()).filter(|words| words.len() <= SHORT_ACTION);
            let action = whole.as_deref().unwrap_or(action.spec().name);
            let words = self.search_result(&run.record).unwrap_or_else(|| {
                format!("{action}: {outcome}; {}", self.with_keys("<run> shows it"))
            });
            self.say(Tone::News, words, now);
        }
    }

    pub(crate) fn interrupt(&mut self, now: Moment) -> Vec<Effect> {
        match self.interrupt_procedure(now) {
            Some(effect) if self.runs.own().is_none() => vec![effect],
            procedure => procedure
                .into_iter()
                .chain(self.interrupt_run(now))
                .collect(),
        }
    }

    fn interrupt_run(&mut self, now: Moment) -> Vec<Effect> {
        let Some(run) = self.runs.own_mut() else {
            return vec![Effect::Quit(Leaving::Done)];
        };
        let id = run.id().clone();
        if run.stop == StopAsked::AfterStep {
            return vec![Effect::Quit(Leaving::RunLeft { run: id })];
        }
        run.stop = StopAsked::AfterStep;
        if run.record.plan.is_tap() {
            return vec![Effect::StopRun { run: id }];
        }
        let words = if run.has_sent() {
            "stopping: nothing more is taken out of service; ctrl-c again quits at once"
        } else {
            "the run stops before it sends anything; ctrl-c again quits without waiting"
        };
        self.show_run(id.clone());
        self.say(Tone::Plain, words, now);
        vec![Effect::StopRun { run: id }]
    }
}

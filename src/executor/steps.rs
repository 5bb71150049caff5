//! One step of a run: it checks, decides, acts once, and waits for the cluster to confirm. It records through the run
//! that it belongs to, and never sends a change twice.

mod adverts;
pub(crate) mod aftermath;
mod batch;
mod cleanup;
mod command;
mod failed_start;
mod migrating;
mod moving;
mod output;
mod sending;
mod start_check;
mod verification;
mod waiting;
pub(crate) mod witness;
pub(crate) mod words;

use crate::run::control::Stop;
use crate::run::look::LookResult;
use crate::run::{Run, Sent, delivery};
use moving::Lookout;
use rmqtop_commands::{Change, MessageCall, UnitName};
use rmqtop_connections::CommandOutcome;
use rmqtop_model::{ClusterPart, FailureKind, Model, Moment, PartCondition, SourceId};
use rmqtop_runbooks::plan::fingerprint;
use rmqtop_runbooks::{Needs, Question, RunEventKind, Step, StepOutcome, Verdict};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use words::{Answer, CommandEnd, LEFT_BEFORE, done, end_words, given_up, left_unconfirmed};

/// The bounds of the pause between two checks. In between it is as long as the last check took, so that a slow
/// cluster is not asked constantly.
const SHORTEST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);
/// How long a precheck is retried while it has too little data.
const UNSEEN_FOR: Duration = Duration::from_secs(20);
/// How long answers may have an unexpected shape, as they do for a moment while a node starts.
const MISSHAPEN_FOR: Duration = Duration::from_secs(5);

impl Run<'_> {
    /// Runs one step to its end.
    pub(crate) async fn step(&mut self, index: usize, step: &Step) -> StepOutcome {
        if let Some(outcome) = self.nothing_to_undo(index) {
            return outcome;
        }
        if step.is_verification() {
            return self.verify(index, step).await;
        }
        if let Some((call, at)) = step.moves() {
            return self.move_messages(index, step, call, at).await;
        }
        if let Some((MessageCall::Scan(_) | MessageCall::Tap(_), change)) =
            step.message_call().zip(step.change.as_ref())
        {
            return Box::pin(self.scan(index, step, change)).await;
        }
        if let Some(call) = step.migrates() {
            return Box::pin(self.migrate(index, step, call)).await;
        }
        let moved = Box::pin(self.on_running_member(step)).await;
        let step = moved.as_ref().unwrap_or(step);
        if let Some(outcome) = self.aftermath(index, step).await {
            return outcome;
        }
        if let Some(outcome) = Box::pin(self.check_start(index)).await {
            return outcome;
        }
        // This may take seconds, so the step's own conditions come after it.
        if let Some(reason) = self.new_loss(index, step).await {
            return StepOutcome::NotRun { reason };
        }
        let outcome = match self.check(index, step).await {
            Some(outcome) => outcome,
            None => match &step.change {
                None => self.settle(index, step, None, step.deadline).await,
                Some(change) => self.act(index, step, change, None).await,
            },
        };
        let outcome = self.despite_cleanup(step, outcome);
        Box::pin(self.explain_failure(index, step, outcome)).await
    }

    /// The loss that this step would cause by taking a member or a program out of service, if nobody has confirmed it.
    async fn new_loss(&mut self, index: usize, step: &Step) -> Option<String> {
        let takes_out = matches!(
            step.leaves(),
            Some((ClusterPart::Broker(_), _) | (ClusterPart::Program(..), PartCondition::Stopped))
        ) && !step.is_restorative();
        if !takes_out || self.sent == Sent::Nothing {
            return None;
        }
        self.loss_check?.objection(index).await
    }

    /// Reports the output of a command while it runs.
    pub(crate) async fn listen(&mut self, step: usize, mut output: watch::Receiver<String>) {
        while output.changed().await.is_ok() {
            let text = output.borrow_and_update().clone();
            self.report_printed(step, &text);
            self.pass_on_tapped();
        }
        std::future::pending::<()>().await;
    }

    /// Reports the result of a command.
    pub(crate) fn command_ended(
        &mut self,
        index: usize,
        step: &Step,
        outcome: &CommandOutcome,
    ) -> CommandEnd {
        self.pass_on_tapped();
        self.report_output(index, outcome);
        let words = end_words(outcome, step.deadline);
        self.emit(RunEventKind::CommandEnded {
            step: index,
            words: words.clone(),
        });
        if let CommandOutcome::Looked(looked) = outcome {
            self.setting.audit.show(looked);
        }
        if command::is_clean(outcome) {
            CommandEnd::Clean(words)
        } else {
            CommandEnd::Doubtful(words)
        }
    }

    /// Checks before acting. `None` means go ahead. A single check with too little data is not a
    /// verdict: it is repeated for a while, because nothing is sent meanwhile, and a run that ends here
    /// may leave a member stopped.
    pub(crate) async fn check(&mut self, index: usize, step: &Step) -> Option<StepOutcome> {
        let not_run = |reason: String| Some(StepOutcome::NotRun { reason });
        let questions = || step.already.iter().chain(&step.before);
        let mut extra_sources = BTreeSet::new();
        if self.sent == Sent::Nothing {
            extra_sources.extend(fingerprint::NEEDS);
        }
        if extra_sources.is_empty() && Needs::of(questions()).is_empty() {
            return None;
        }
        let begun = Instant::now();
        let mut last_words = String::new();
        loop {
            let Some(LookResult { model, rest }) = self.look(questions(), &extra_sources).await
            else {
                return not_run(LEFT_BEFORE.to_owned());
            };
            let now = (self.setting.clock)();
            // The run itself changes the cluster; after its first command only the preconditions
            // decide.
            let would_send = |step: &Step| {
                step.change.is_some()
                    && (step.already.is_empty()
                        || !matches!(ask(&step.already, &model, now), Answer::Holds(_)))
            };
            let mut remaining = self.plan.steps.iter().skip(index + 1).chain([step]);
            // A plan with nothing left to send does no harm, whatever has changed: the change may be
            // the one that it waits for.
            if self.sent == Sent::Nothing && remaining.any(would_send) {
                let moved = fingerprint::moved(self.plan, &model, now);
                if !moved.is_empty() {
                    return not_run(format!(
                        "the cluster changed since the plan was made: {}",
                        moved.join("; ")
                    ));
                }
            }
            if !step.already.is_empty()
                && let Answer::Holds(proof) = ask(&step.already, &model, now)
            {
                return Some(StepOutcome::AlreadySo { proof });
            }
            match ask(&step.before, &model, now) {
                Answer::Holds(_) => return None,
                Answer::Not(words) => return not_run(words),
                Answer::CannotTell(words) if begun.elapsed() >= UNSEEN_FOR => {
                    return not_run(format!("it is no longer known: {words}"));
                }
                Answer::CannotTell(words) if words == last_words => {}
                Answer::CannotTell(words) => {
                    last_words.clone_from(&words);
                    self.emit(RunEventKind::Waiting { step: index, words });
                }
            }
            tokio::select! {
                biased;
                () = self.stopped() => return not_run(LEFT_BEFORE.to_owned()),
                () = sleep(LONGEST_PAUSE.max(rest)) => {}
            }
        }
    }

    /// Sends the change, once, after it is in the journal. Only a move has a `lookout`.
    pub(crate) async fn act(
        &mut self,
        index: usize,
        step: &Step,
        change: &Change,
        lookout: Option<&Lookout>,
    ) -> StepOutcome {
        if let Err(reason) = self.announce(step, &[(index, change)]).await {
            return StepOutcome::NotRun { reason };
        }
        let earlier = self.earlier.get(&index);
        let nth = earlier.map_or(0, |earlier| earlier.sendings) + 1;
        let unit = UnitName::new(&self.id.0, index, nth);
        let sent_before = std::mem::replace(&mut self.sent, Sent::Something);
        self.acted.insert(index);
        let begun = Instant::now();
        let Some(outcome) = self.send(index, step, change, &unit, lookout).await else {
            return StepOutcome::Unknown {
                reason: format!("the operator left while `{}` ran", change.argv().brief()),
            };
        };
        if matches!(outcome, CommandOutcome::NotSent(_)) {
            self.sent = sent_before;
        }
        match self.judge_command(index, step, change, &outcome) {
            Ok(ended) => self.await_effect(index, step, &outcome, ended, begun).await,
            Err(done @ StepOutcome::Done { .. }) => {
                Box::pin(self.account_for_untaken(index, step, change, &outcome)).await;
                done
            }
            Err(end) => end,
        }
    }

    /// Sends the change and observes until it has ended; `None` if the operator left.
    async fn send(
        &mut self,
        index: usize,
        step: &Step,
        change: &Change,
        unit: &UnitName,
        lookout: Option<&Lookout>,
    ) -> Option<CommandOutcome> {
        let links = self.setting.links;
        let permit = Arc::clone(&self.permit);
        let (printed, output) = watch::channel(String::new());
        self.printed = 0;
        let control = self.setting.control.clone();
        let watch = lookout.map(|lookout| lookout.watch(self.coverage.clone()));
        let sending = delivery::send(links, &permit, step, change, unit, &printed, watch);
        tokio::pin!(sending);
        let observing = async {
            match lookout {
                Some(lookout) => self.keep_watch(index, lookout, output).await,
                None => self.observe_command(index, step, output).await,
            }
        };
        tokio::select! {
            biased;
            () = control.wanted(Stop::Now) => return None,
            outcome = &mut sending => {
                // A look has no output of its own that would bring the last lines.
                if matches!(outcome, CommandOutcome::Looked(_)) {
                    self.report_printed(index, &printed.borrow().clone());
                    self.searched = printed.borrow().lines().last().map(str::to_owned);
                }
                return Some(outcome);
            }
            // This command only waits, and a resumed run repeats it.
            () = control.wanted(Stop::AfterStep), if step.awaits_cleanup() => return None,
            // A move may take an hour. It ends cleanly once nobody listens to it.
            () = control.wanted(Stop::AfterStep), if lookout.is_some() => {}
            () = Box::pin(observing) => return None,
        }
        tokio::select! {
            biased;
            () = control.wanted(Stop::Now) => None,
            outcome = sending => Some(outcome),
        }
    }

    /// Reports the command's output and the state of the cluster while it runs, without drawing
    /// conclusions. Returns only if the operator left.
    async fn observe_command(
        &mut self,
        index: usize,
        step: &Step,
        mut output: watch::Receiver<String>,
    ) {
        let kinds = Needs::of(&step.after).kinds;
        // A query that starts an Erlang VM on every host would slow down the step itself.
        // So would a list beside a request.
        let is_request = matches!(step.change, Some(Change::Api { .. }));
        if kinds
            .iter()
            .any(|kind| kind.is_costly() || (is_request && kind.is_listing()))
        {
            return self.listen(index, output).await;
        }
        let mut last_words = String::new();
        let mut pause = LONGEST_PAUSE;
        loop {
            tokio::select! {
                Ok(()) = output.changed() => {
                    let text = output.borrow_and_update().clone();
                    self.report_printed(index, &text);
                    continue;
                }
                () = sleep(pause) => {}
            }
            let look_begun = Instant::now();
            let Some(LookResult { model, rest }) =
                self.look(step.after.iter(), &BTreeSet::new()).await
            else {
                return;
            };
            if let Answer::Not(words) = ask(&step.after, &model, (self.setting.clock)())
                && words != last_words
            {
                last_words.clone_from(&words);
                self.emit(RunEventKind::Waiting { step: index, words });
            }
            // Give a slow cluster a pause as long as it took to answer.
            pause = look_begun.elapsed().max(LONGEST_PAUSE).max(rest);
        }
    }

    /// Waits until the cluster confirms the goal of the step, or `limit` has passed.
    pub(crate) async fn await_goal(
        &mut self,
        index: usize,
        step: &Step,
        command: Option<CommandEnd>,
        limit: Duration,
    ) -> StepOutcome {
        let begun = Instant::now();
        let (mut last_words, mut holds_since, mut readable_at) = (String::new(), None, begun);
        let mut diagnosis_due = begun;
        loop {
            let look_begun = Instant::now();
            let Some(LookResult { model, rest }) =
                self.look(step.after.iter(), &BTreeSet::new()).await
            else {
                return self.left(command.as_ref());
            };
            let took = look_begun.elapsed();
            let pause = took.clamp(SHORTEST_PAUSE, LONGEST_PAUSE).max(rest);
            let answer = self.felt(ask(&step.after, &model, (self.setting.clock)()));
            let is_patient =
                self.plan.action.spec().takes_out && !step.goes_on && is_delayed(&answer, &model);
            let remaining =
                (limit * if is_patient { PATIENCE } else { 1 }).saturating_sub(begun.elapsed());
            match lasting_failure(&answer, step, &model, (self.setting.clock)()) {
                None => readable_at = Instant::now(),
                Some(words) if look_begun >= readable_at + MISSHAPEN_FOR => {
                    return self.give_up(step, &Answer::CannotTell(words), command, begun);
                }
                Some(_) => {}
            }
            let words = match &answer {
                Answer::Holds(proof) => {
                    let since = *holds_since.get_or_insert(look_begun);
                    if since.elapsed() >= step.steady || remaining.is_zero() {
                        return done(proof.clone(), command);
                    }
                    "the goal is reached; watching it for a few seconds"
                }
                Answer::Not(words) | Answer::CannotTell(words) => {
                    holds_since = None;
                    let failed = self.failed_start(index, step, &model, &mut diagnosis_due);
                    if let Some(outcome) = Box::pin(failed).await {
                        return outcome;
                    }
                    words
                }
            };
            if remaining.is_zero() {
                return self.give_up(step, &answer, command, begun);
            }
            if words != last_words {
                words.clone_into(&mut last_words);
                self.emit(RunEventKind::Waiting {
                    step: index,
                    words: words.to_owned(),
                });
            }
            tokio::select! {
                biased;
                () = self.stopped() => return self.left(command.as_ref()),
                () = sleep(pause.min(remaining)) => {}
            }
        }
    }

    /// The outcome of a step whose time is up. If the run goes on, its end says what was not confirmed, except for a
    /// wait for sessions, which later steps end.
    fn give_up(
        &self,
        step: &Step,
        answer: &Answer,
        command: Option<CommandEnd>,
        begun: Instant,
    ) -> StepOutcome {
        let is_grace = matches!(step.after.as_slice(), [Question::SessionsOver { .. }]);
        if let Answer::Not(words) | Answer::CannotTell(words) = answer
            && step.goes_on
            && !is_grace
        {
            self.coverage
                .report(format!("{} is not confirmed: {words}", step.id));
        }
        given_up(step, answer, command, begun.elapsed())
    }

    /// The outcome of a step if the operator left while it waited for the cluster.
    fn left(&self, command: Option<&CommandEnd>) -> StepOutcome {
        match self.sent {
            Sent::Nothing => StepOutcome::NotRun {
                reason: LEFT_BEFORE.to_owned(),
            },
            Sent::Something => left_unconfirmed(command),
        }
    }
}

/// How many times its deadline a step waits for slow members, where giving up would leave one out of service.
const PATIENCE: u32 = 4;

/// Whether the goal is unknown while a member accepts requests, but does not answer them in time.
fn is_delayed(answer: &Answer, model: &Model) -> bool {
    let mut failures = model
        .brokers
        .values()
        .filter_map(|reading| reading.failure());
    matches!(answer, Answer::CannotTell(_))
        && failures.any(|failure| matches!(failure.kind, FailureKind::Mute | FailureKind::Slow))
}

/// The failure that leaves a step's goal unknown, if waiting cannot end it: an endpoint or a program is
/// missing, or its answer has a shape that rmqtop does not know.
fn lasting_failure(answer: &Answer, step: &Step, model: &Model, now: Moment) -> Option<String> {
    if !matches!(answer, Answer::CannotTell(_)) {
        return None;
    }
    let open = Needs::of(
        step.after
            .iter()
            .filter(|question| question.evaluate(model, now).verdict == Verdict::CannotTell),
    );
    // Whether an open question needs this source, and no other of its kind has answered.
    let is_missed = |source: &SourceId| {
        let mut alike = model
            .sources
            .values()
            .filter(|other| other.source.kind == source.kind);
        source
            .about
            .as_ref()
            .is_some_and(|thing| open.things.contains(thing))
            || open.kinds.contains(&source.kind) && alike.all(|other| other.failure.is_some())
    };
    model.sources.values().find_map(|status| {
        let failure = status.failure.as_ref()?;
        let is_lasting = matches!(failure.kind, FailureKind::Malformed | FailureKind::Absent);
        let is_needed = status.source.host == step.host || is_missed(&status.source);
        (is_lasting && is_needed).then(|| failure.to_string())
    })
}

/// All questions must hold. A definite "no" outweighs an unknown.
pub(crate) fn ask(questions: &[Question], model: &Model, now: Moment) -> Answer {
    let (mut proof, mut not, mut unknown) = (Vec::new(), Vec::new(), Vec::new());
    for question in questions {
        let answer = question.evaluate(model, now);
        match answer.verdict {
            Verdict::Passed | Verdict::NotApplicable => proof.push(answer.words()),
            Verdict::Failed => not.push(answer.words()),
            // A result that is only a warning at planning time is not proof during a run.
            Verdict::CannotTell | Verdict::Warning => unknown.push(answer.words()),
        }
    }
    if !not.is_empty() {
        Answer::Not(not.join("; "))
    } else if !unknown.is_empty() {
        Answer::CannotTell(unknown.join("; "))
    } else {
        // Each changed line of a file is a question, and all answer alike.
        proof.dedup();
        Answer::Holds(proof)
    }
}

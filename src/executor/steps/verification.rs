//! Runs the steps that verify a run: whether the clients' ports, the durable queues and the streams work as before. If
//! something that the plan has seen can no longer be seen, the outcome is unknown.

use crate::run::greetings::{greet_all, greet_every_server};
use crate::run::look::LookResult;
use crate::run::{Run, Sent};
use rmqtop_model::PortTrial;
use rmqtop_runbooks::effects::reloads;
use rmqtop_runbooks::steps::verification::regressions;
use rmqtop_runbooks::{Question, RunEventKind, Step, StepOutcome, Verdict};
use std::collections::BTreeSet;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const PAUSE: Duration = Duration::from_secs(2);
/// How long a queue, or the list itself, may be missing while the members agree on who runs.
const SETTLING: Duration = Duration::from_secs(5);
/// How long a reading may fail before the outcome is unknown. The API of a member that has just started needs a while.
const UNSEEN_FOR: Duration = Duration::from_secs(15);

/// The questions that are settled.
#[derive(Default)]
struct Results<'q> {
    proof: Vec<String>,
    broken: Vec<(&'q Question, String)>,
    unverified: Vec<String>,
}

impl Results<'_> {
    /// A plan that had nothing to compare with has said so, and has promised no comparison.
    fn leave_open(&mut self, question: &Question, why: &str) {
        let words = question.unverified(why);
        if question.has_baseline() {
            self.unverified.push(words);
        } else {
            self.proof.push(words);
        }
    }
}

fn greets(question: &Question) -> bool {
    matches!(question, Question::PortsAnswer { .. })
}

impl Run<'_> {
    pub(super) async fn verify(&mut self, index: usize, step: &Step) -> StepOutcome {
        if self.sent == Sent::Nothing {
            return StepOutcome::AlreadySo {
                proof: vec!["nothing was sent".to_owned()],
            };
        }
        let mut open: Vec<&Question> = step.after.iter().collect();
        let mut results = Results::default();
        let begun = Instant::now();
        let mut last_words = String::new();
        while let Some((LookResult { model, rest }, trials)) =
            Box::pin(self.inspect(step, &open)).await
        {
            let mut awaited = Vec::new();
            for question in std::mem::take(&mut open) {
                let answer = if greets(question) {
                    regressions::judge(&trials)
                } else {
                    question.evaluate(&model, (self.setting.clock)())
                };
                let is_failed = answer.verdict == Verdict::Failed;
                let limit = if is_failed && !answer.may_pass {
                    SETTLING
                } else if is_failed {
                    step.deadline
                } else {
                    UNSEEN_FOR
                };
                if answer.holds() {
                    results.proof.extend(answer.evidence);
                } else if begun.elapsed() < limit && question.has_baseline() {
                    awaited.push(answer.words());
                    open.push(question);
                } else if is_failed {
                    results.broken.push((question, answer.words()));
                } else {
                    results.leave_open(question, &answer.words());
                }
            }
            if open.is_empty() {
                break;
            }
            let words = awaited.join("; ");
            if words != last_words {
                last_words.clone_from(&words);
                self.emit(RunEventKind::Waiting { step: index, words });
            }
            let left = step.deadline.saturating_sub(begun.elapsed());
            tokio::select! {
                () = self.stopped() => break,
                () = sleep(PAUSE.max(rest).min(left)) => {}
            }
        }
        for question in open {
            results.leave_open(question, "the operator stopped the run");
        }
        self.conclude(index, results)
    }

    /// Reads the cluster, and greets the ports meanwhile. `None` if the operator left.
    async fn inspect(
        &mut self,
        step: &Step,
        open: &[&Question],
    ) -> Option<(LookResult, Vec<PortTrial>)> {
        let knock = Arc::clone(self.setting.knock);
        let stopped = self.stopped();
        let is_due = open.iter().any(|question| greets(question));
        let reloads_haproxy = reloads::reloads_haproxy(self.plan, &self.setting.model.inventory);
        let greeting = async {
            match step.port_tests() {
                Some(tests) if is_due => tokio::select! {
                    () = stopped => None,
                    trials = greet_every_server(&*knock, tests), if reloads_haproxy => Some(trials),
                    trials = greet_all(&*knock, tests, pending()), if !reloads_haproxy => Some(trials),
                },
                Some(_) | None => Some(Vec::new()),
            }
        };
        let nothing_else = BTreeSet::new();
        let (seen, trials) = tokio::join!(self.look(open.iter().copied(), &nothing_else), greeting);
        seen.zip(trials)
    }

    fn conclude(&self, index: usize, results: Results<'_>) -> StepOutcome {
        let Results {
            proof,
            broken,
            unverified,
        } = results;
        if broken.is_empty() && unverified.is_empty() {
            return StepOutcome::Done { proof };
        }
        let mut words: Vec<String> = broken.iter().map(|(_, words)| words.clone()).collect();
        words.extend(unverified);
        words.push(if index + 1 == self.plan.steps.len() {
            "all other steps are done".to_owned()
        } else {
            "no further member is restarted".to_owned()
        });
        let reason = words.join("; ");
        let is_broken =
            |kind: fn(&Question) -> bool| broken.iter().any(|(question, _)| kind(question));
        let reason = if broken.is_empty() {
            return StepOutcome::Unknown { reason };
        } else if is_broken(|question| matches!(question, Question::QueuesKept { .. })) {
            format!(
                "{reason}. If an application deleted a queue on purpose, close the run: rmqtop abandon {}",
                self.id
            )
        } else if is_broken(greets) {
            format!("{reason}. If that is intended, resume the run and accept it")
        } else {
            reason
        };
        StepOutcome::Failed { reason }
    }
}

//! Runs the last step of a run, which reads whether the clients' path, the durable queues and the streams work as
//! before. Unlike other steps it does not fail if the cluster cannot be seen: the run's work is done, and it says what
//! is not verified.

use super::look::Seen;
use super::{Run, Sent};
use crate::executor::event::{RunEventKind, StepOutcome};
use crate::runbook::plan::{Step, Verdict};
use crate::runbook::question::Question;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const PAUSE: Duration = Duration::from_secs(2);
/// How long a queue, or the list itself, may be missing while the members agree on who runs.
const SETTLING: Duration = Duration::from_secs(5);

impl Run<'_> {
    pub(super) async fn verify(&mut self, index: usize, step: &Step) -> StepOutcome {
        if self.sent == Sent::Nothing {
            return StepOutcome::AlreadySo {
                proof: vec!["nothing was sent".to_owned()],
            };
        }
        let mut open: Vec<&Question> = step.after.iter().collect();
        let (mut proof, mut broken) = (Vec::new(), Vec::new());
        let begun = Instant::now();
        let mut last_words = String::new();
        while let Some(Seen { model, rest }) =
            self.look(open.iter().copied(), &BTreeSet::new()).await
        {
            let mut awaited = Vec::new();
            for question in std::mem::take(&mut open) {
                let answer = question.evaluate(&model, (self.setting.clock)());
                let is_failed = answer.verdict == Verdict::Failed;
                let limit = if is_failed && answer.may_pass {
                    step.deadline
                } else {
                    SETTLING
                };
                if answer.holds() {
                    proof.extend(answer.evidence);
                } else if begun.elapsed() < limit && !question.needs().is_empty() {
                    awaited.push(answer.words());
                    open.push(question);
                } else if is_failed {
                    broken.push((question, answer.words()));
                } else {
                    proof.push(self.unverified(question, &answer.words()));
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
        if !broken.is_empty() {
            return self.has_broken(&broken);
        }
        let stopped = open.into_iter();
        proof.extend(
            stopped.map(|question| self.unverified(question, "the operator stopped the run")),
        );
        StepOutcome::Done { proof }
    }

    fn unverified(&self, question: &Question, why: &str) -> String {
        let gap = question.unverified(why);
        // A plan that had nothing to compare with has promised no comparison.
        if !question.needs().is_empty() {
            self.coverage.report(gap.clone());
        }
        gap
    }

    fn has_broken(&self, broken: &[(&Question, String)]) -> StepOutcome {
        let words: Vec<&str> = broken.iter().map(|(_, words)| words.as_str()).collect();
        let mut reason = format!("{}; all other steps are done", words.join("; "));
        if broken
            .iter()
            .any(|(question, _)| matches!(question, Question::QueuesKept { .. }))
        {
            reason = format!(
                "{reason}. If an application deleted a queue on purpose, close the run: rmqtop abandon {}",
                self.id
            );
        }
        StepOutcome::Failed { reason }
    }
}

//! The released forms of a refusal and of an answer, whose advice is only text. They are made where a result leaves
//! the library, and nothing reads that text back.

use super::advice::Advice;
use super::draft;
use super::fence::Attestation;
use super::plan::{Plan, Preflight};
use super::question::Question;
use super::refused::Refused;
use crate::action::Action;
use crate::model::Model;
use crate::model::moment::Moment;
use answer::Answer;
use serde::{Deserialize, Serialize};

/// Why an action is refused, as text for the operator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{reason}")]
pub struct Refusal {
    /// The requested action.
    pub action: String,
    /// The first reason, in one sentence.
    pub reason: String,
    /// All checks that were made, with their answers.
    pub preflight: Vec<Preflight>,
    /// What to do instead, or first.
    pub instead: Option<String>,
    /// Whether the answer may change later without anybody acting.
    #[serde(skip)]
    pub may_pass: bool,
}

impl From<Refused> for Refusal {
    fn from(refused: Refused) -> Self {
        Self {
            action: refused.action,
            reason: refused.reason,
            preflight: refused.preflight,
            instead: refused.instead.map(|advice| advice.words().to_owned()),
            may_pass: refused.may_pass,
        }
    }
}

impl From<Refusal> for Refused {
    fn from(refusal: Refusal) -> Self {
        Self {
            action: refusal.action,
            reason: refusal.reason,
            preflight: refusal.preflight,
            instead: refusal.instead.map(Advice::from),
            may_pass: refusal.may_pass,
        }
    }
}

/// Plans `action` from what is known at `now`.
///
/// # Errors
///
/// A refusal with every check that was made, if the action would do harm, or if too little is known to
/// rule that out.
pub fn plan(action: &Action, model: &Model, now: Moment) -> Result<Plan, Refusal> {
    Ok(draft(action, Attestation::default(), model, now)?
        .finish()
        .plan)
}

/// Like `plan`, for an operator who attests that the lost hosts stay off (`--fenced`).
///
/// # Errors
///
/// Like `plan`.
pub fn plan_fenced(action: &Action, model: &Model, now: Moment) -> Result<Plan, Refusal> {
    Ok(draft(action, Attestation::FENCED, model, now)?
        .finish()
        .plan)
}

impl Question {
    /// Judges the question by the model.
    pub fn ask(&self, model: &Model, now: Moment) -> Answer {
        let judgement = self.evaluate(model, now);
        Answer {
            verdict: judgement.verdict,
            evidence: judgement.evidence,
            instead: judgement.instead.map(|advice| advice.words().to_owned()),
            may_pass: judgement.may_pass,
        }
    }
}

/// The answer to a question: a verdict and its evidence. "Cannot tell" never counts as yes or no.
pub mod answer {
    use crate::runbook::plan::Verdict;

    /// The answer to a question.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Answer {
        /// The verdict.
        pub verdict: Verdict,
        /// The facts behind it, one per line; the first one can serve as a reason.
        pub evidence: Vec<String>,
        /// The suggested remedy.
        pub instead: Option<String>,
        /// Whether the answer may change later without anybody acting.
        pub may_pass: bool,
    }

    impl Answer {
        /// Whether the condition certainly holds. A warning is not proof.
        pub fn holds(&self) -> bool {
            self.verdict.holds()
        }

        /// The evidence as a sentence.
        pub fn words(&self) -> String {
            self.evidence.join("; ")
        }
    }
}

//! Owns the answer to a question: a verdict and its evidence. "Cannot tell" is a verdict of its
//! own, and never counts as yes or no.

use crate::advice::Advice;
use crate::plan::Verdict;
use std::cmp::Ordering;

/// The answer to a question.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Judgement {
    /// The verdict.
    pub verdict: Verdict,
    /// The facts behind it, one per line; the first one can serve as a reason.
    pub evidence: Vec<String>,
    /// The suggested remedy.
    pub instead: Option<Advice>,
    /// Whether the answer may change later without anybody acting.
    pub may_pass: bool,
}

/// The lines of an answer.
pub(crate) struct Evidence(Vec<String>);

impl From<&str> for Evidence {
    fn from(line: &str) -> Self {
        Self(vec![line.to_owned()])
    }
}

impl From<String> for Evidence {
    fn from(line: String) -> Self {
        Self(vec![line])
    }
}

impl From<Vec<String>> for Evidence {
    fn from(lines: Vec<String>) -> Self {
        Self(lines)
    }
}

impl Judgement {
    pub(crate) fn new(verdict: Verdict, evidence: impl Into<Evidence>) -> Self {
        Self {
            verdict,
            evidence: evidence.into().0,
            instead: None,
            // What is unknown now may be known at the next check.
            may_pass: verdict == Verdict::CannotTell,
        }
    }

    /// No if there are objections; otherwise unknown if there are gaps; otherwise yes.
    pub(super) fn weighed(against: &[String], gaps: &[String], holds: String) -> Self {
        if !against.is_empty() {
            no(against.join("; "))
        } else if !gaps.is_empty() {
            unknown(gaps.join("; "))
        } else {
            yes(holds)
        }
    }

    /// The answer to the opposite question.
    pub(super) fn opposite(self) -> Self {
        let verdict = match self.verdict {
            Verdict::Passed => Verdict::Failed,
            Verdict::Failed => Verdict::Passed,
            other @ (Verdict::CannotTell | Verdict::NotApplicable | Verdict::Warning) => other,
        };
        Self { verdict, ..self }
    }

    pub(crate) fn instead(self, what: impl Into<Advice>) -> Self {
        let instead = Some(what.into());
        Self { instead, ..self }
    }

    /// Marks that the answer may change later without anybody acting.
    pub(crate) fn passing(self) -> Self {
        let may_pass = true;
        Self { may_pass, ..self }
    }

    /// The most severe of several answers, with the evidence of all that are equally severe.
    pub(crate) fn gravest(answers: impl IntoIterator<Item = Self>) -> Self {
        let mut all = answers.into_iter();
        let first = all
            .next()
            .unwrap_or_else(|| moot("there is nothing to check"));
        all.fold(first, |mut gravest, answer| {
            match gravity(answer.verdict).cmp(&gravity(gravest.verdict)) {
                Ordering::Less => {}
                Ordering::Equal => {
                    let known = &gravest.evidence;
                    let new = answer.evidence.into_iter();
                    let new: Vec<String> = new.filter(|line| !known.contains(line)).collect();
                    gravest.evidence.extend(new);
                }
                Ordering::Greater => gravest = answer,
            }
            gravest
        })
    }

    /// Whether the condition certainly holds. A warning is not proof.
    pub fn holds(&self) -> bool {
        self.verdict.holds()
    }

    /// Whether the condition holds; `None` if unknown.
    pub(crate) fn decided(&self) -> Option<bool> {
        match self.verdict {
            Verdict::Passed => Some(true),
            Verdict::Failed => Some(false),
            Verdict::CannotTell | Verdict::NotApplicable | Verdict::Warning => None,
        }
    }

    /// The evidence as a sentence.
    pub fn words(&self) -> String {
        self.evidence.join("; ")
    }
}

impl Verdict {
    pub(crate) fn holds(self) -> bool {
        matches!(self, Self::Passed | Self::NotApplicable)
    }
}

/// Orders verdicts by how much they forbid.
pub(super) fn gravity(verdict: Verdict) -> u8 {
    match verdict {
        Verdict::Failed => 4,
        Verdict::CannotTell => 3,
        Verdict::Warning => 2,
        Verdict::Passed => 1,
        Verdict::NotApplicable => 0,
    }
}

/// Yes or no, depending on `holds`; `words` describe the state in either case.
pub(crate) fn so(holds: bool, words: impl Into<Evidence>) -> Judgement {
    if holds { yes(words) } else { no(words) }
}

/// The check holds.
pub(crate) fn yes(evidence: impl Into<Evidence>) -> Judgement {
    Judgement::new(Verdict::Passed, evidence)
}

/// The check does not hold.
pub(crate) fn no(evidence: impl Into<Evidence>) -> Judgement {
    Judgement::new(Verdict::Failed, evidence)
}

/// Too little is known.
pub(crate) fn unknown(evidence: impl Into<Evidence>) -> Judgement {
    Judgement::new(Verdict::CannotTell, evidence)
}

/// The check fails or is undecided, but does not block the plan.
pub(crate) fn warning(evidence: impl Into<Evidence>) -> Judgement {
    Judgement::new(Verdict::Warning, evidence)
}

/// The check does not apply.
pub(crate) fn moot(evidence: impl Into<Evidence>) -> Judgement {
    Judgement::new(Verdict::NotApplicable, evidence)
}

//! The typed lines of a finding: causes, next steps and evidence. Their `Display` makes the sentences, and nothing
//! reads those back.

use crate::remedies::remedy::Remedy;
use rmqtop_model::{Aim, SourceKind};
use rmqtop_runbooks::{Advice, AdvicePart, Suggestion, advice};
use std::fmt;

/// Why something is wrong, what to do about it, or both. No text becomes a cause without its proof, or the
/// observation that speaks for it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cause {
    pub why: Option<Why>,
    pub step: Option<NextStep>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Why {
    Proved(Proof, String),
    Suspected {
        /// The observation that speaks for it.
        sign: String,
        guess: String,
        /// The observation that would rule it out.
        wrong_if: String,
    },
    /// With what can be said all the same.
    NotKnown(Option<String>),
}

/// Where a cause was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Proof {
    Reading(SourceKind),
    /// A broker's own words.
    Log,
    /// The journal of a run.
    Journal,
    /// The configuration of rmqtop.
    Configuration,
}

impl From<SourceKind> for Proof {
    fn from(kind: SourceKind) -> Self {
        Self::Reading(kind)
    }
}

/// What the operator should do next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NextStep {
    /// A runbook with all its arguments, and the cluster to run it on.
    Run(Remedy, Aim),
    Manual(Advice),
    /// The sentence says for what, and what to do if that never comes.
    Wait(Advice),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Evidence {
    Fact(String),
    /// The facts show no cause; this would find it.
    NoCause(NextStep),
    /// An operator has done it; this takes it back.
    Undo(NextStep),
}

impl Cause {
    pub(crate) fn proved(proof: impl Into<Proof>, words: impl Into<String>) -> Self {
        Why::Proved(proof.into(), words.into()).into()
    }

    /// A guess, with the observation that speaks for it and the one that would rule it out.
    pub(crate) fn suspected(
        sign: impl Into<String>,
        guess: impl Into<String>,
        wrong_if: impl Into<String>,
    ) -> Self {
        Self::from(Why::Suspected {
            sign: sign.into(),
            guess: guess.into(),
            wrong_if: wrong_if.into(),
        })
    }

    /// The cause is not known, and `step` would find it.
    pub(crate) fn not_known(step: impl Into<NextStep>) -> Self {
        Self::from(Why::NotKnown(None)).then(step)
    }

    pub(crate) fn then(self, step: impl Into<NextStep>) -> Self {
        let step = Some(step.into());
        Self { step, ..self }
    }

    pub const fn is_guess(&self) -> bool {
        matches!(self.why, Some(Why::Suspected { .. }))
    }

    pub const fn proof(&self) -> Option<Proof> {
        match self.why {
            Some(Why::Proved(proof, _)) => Some(proof),
            Some(Why::Suspected { .. } | Why::NotKnown(_)) | None => None,
        }
    }

    pub(crate) fn wrong_if(&self) -> Option<&String> {
        let Some(Why::Suspected { wrong_if, .. }) = &self.why else {
            return None;
        };
        Some(wrong_if)
    }

    /// What would prove it wrong, if it is only suspected.
    pub fn disproof(&self) -> Option<String> {
        Some(format!("ruled out if {}", self.wrong_if()?))
    }
}

impl From<Why> for Cause {
    fn from(why: Why) -> Self {
        Self {
            why: Some(why),
            step: None,
        }
    }
}

impl From<NextStep> for Cause {
    fn from(step: NextStep) -> Self {
        Self {
            why: None,
            step: Some(step),
        }
    }
}

impl From<NextStep> for Advice {
    fn from(step: NextStep) -> Self {
        advice!("{}", step)
    }
}

impl From<Advice> for NextStep {
    fn from(advice: Advice) -> Self {
        Self::Manual(advice)
    }
}

impl From<String> for NextStep {
    fn from(words: String) -> Self {
        Self::Manual(words.into())
    }
}

impl From<&str> for NextStep {
    fn from(words: &str) -> Self {
        Self::Manual(words.into())
    }
}

impl From<String> for Evidence {
    fn from(words: String) -> Self {
        Self::Fact(words)
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.why {
            Some(why @ Why::NotKnown(_)) => write!(f, "cause {why}")?,
            Some(why) => why.fmt(f)?,
            None => {}
        }
        let gap = if self.why.is_some() { "; " } else { "" };
        let mut step = self.step.iter();
        step.try_for_each(|step| write!(f, "{gap}next: {}", step.words()))
    }
}

/// As it stands after the label "cause".
impl fmt::Display for Why {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Proved(_, words) => f.write_str(words),
            Self::Suspected { sign, guess, .. } => write!(f, "{sign}: {guess}"),
            Self::NotKnown(None) => f.write_str("not known"),
            Self::NotKnown(Some(words)) => write!(f, "not known: {words}"),
        }
    }
}

impl NextStep {
    pub fn words(&self) -> String {
        self.words_into(&mut Vec::new())
    }

    /// What the key for a fix can plan. A wait has nothing, because its runbooks are for later.
    pub fn runbooks(&self) -> &[Suggestion] {
        match self {
            Self::Run(remedy, _) => std::slice::from_ref(remedy.suggestion()),
            Self::Manual(advice) => advice.runbooks(),
            Self::Wait(_) => &[],
        }
    }
}

impl AdvicePart for NextStep {
    fn words_into(&self, runbooks: &mut Vec<Suggestion>) -> String {
        match self {
            Self::Run(remedy, aim) => remedy.suggestion().clone().run(aim).words_into(runbooks),
            Self::Manual(advice) | Self::Wait(advice) => advice.words_into(runbooks),
        }
    }
}

impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fact(words) => f.write_str(words),
            Self::NoCause(step) => Cause::not_known(step.clone()).fmt(f),
            Self::Undo(step) => write!(f, "to undo: {}", step.words()),
        }
    }
}

//! The typed lines of a finding: causes, next steps and evidence. Their `Display` makes the sentences, and nothing
//! reads those back.

use crate::facts::Fact;
use crate::remedies::remedy::Remedy;
use rmqtop_model::Aim;
use rmqtop_runbooks::{Advice, AdvicePart, Suggestion, advice};
use std::fmt;

/// Why something is wrong, what to do about it, or both.
#[derive(Debug, Clone, PartialEq)]
pub struct Cause {
    pub why: Option<Why>,
    pub step: Option<NextStep>,
}

#[derive(Debug, Clone, PartialEq)]
pub enum Why {
    Fact(Fact),
    /// With what was seen all the same.
    NotKnown(Option<Fact>),
}

impl<F: Into<Fact>> From<F> for Cause {
    fn from(fact: F) -> Self {
        Why::Fact(fact.into()).into()
    }
}

/// Makes a cause of a fact, with what to do about it.
pub(crate) trait WithStep: Into<Fact> {
    fn then(self, step: impl Into<NextStep>) -> Cause {
        Cause::from(self).then(step)
    }
}

impl<F: Into<Fact>> WithStep for F {}

/// What the operator should do next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NextStep {
    /// A runbook with all its arguments, and the cluster to run it on.
    Run(Remedy, Aim),
    Manual(Advice),
    /// The sentence says for what, and what to do if that never comes.
    Wait(Advice),
}

#[derive(Debug, Clone, PartialEq)]
pub enum Evidence {
    Fact(Fact),
    /// The facts show no cause; this would find it.
    NoCause(NextStep),
    /// An operator has done it; this takes it back.
    Undo(NextStep),
}

impl Cause {
    /// The cause is not known, but this was seen.
    pub(crate) fn unexplained(seen: impl Into<Fact>) -> Self {
        Why::NotKnown(Some(seen.into())).into()
    }

    /// The cause is not known, and `step` would find it.
    pub(crate) fn not_known(step: impl Into<NextStep>) -> Self {
        Self::from(Why::NotKnown(None)).then(step)
    }

    pub(crate) fn then(self, step: impl Into<NextStep>) -> Self {
        let step = Some(step.into());
        Self { step, ..self }
    }

    pub const fn fact(&self) -> Option<&Fact> {
        match &self.why {
            Some(Why::Fact(fact)) => Some(fact),
            Some(Why::NotKnown(_)) | None => None,
        }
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

impl<F: Into<Fact>> From<F> for Evidence {
    fn from(fact: F) -> Self {
        Self::Fact(fact.into())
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
            Self::Fact(fact) => fact.fmt(f),
            Self::NotKnown(None) => f.write_str("not known"),
            Self::NotKnown(Some(seen)) => write!(f, "not known: {seen}"),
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
            Self::Fact(fact) => fact.fmt(f),
            Self::NoCause(step) => Cause::not_known(step.clone()).fmt(f),
            Self::Undo(step) => write!(f, "to undo: {}", step.words()),
        }
    }
}

//! Owns the permit: the one place where a permit to change a cluster can be made.
//!
//! `Permit` has no public field and no constructor but `permit`, so that in monitor mode there is
//! no value with which `remote::Operate` or `executor` could be called:
//!
//! ```compile_fail,E0451
//! # use rmqtop_planning as rmqtop;
//! fn forge(other: rmqtop::guard::Permit) -> rmqtop::guard::Permit {
//!     rmqtop::guard::Permit { digest: String::new(), ..other }
//! }
//! ```

pub use crate::model::mode::{Mode, ReadOnly, Requested};

use crate::action::Tier;
use crate::model::escape::shell;
use crate::model::mode::{ConfirmRule, MayProbe};
use crate::runbook::harm::Harm;
use crate::runbook::plan::Plan;
use std::fmt;

/// Whether the operator asked to run the plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Execute {
    /// `--execute`, or a yes in the console.
    Yes,
    /// Only to see the plan.
    No,
}

/// The operator's answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Confirmation {
    /// Whether to run the plan.
    pub execute: Execute,
    /// Names that were typed, or given with `--confirm`, unaltered.
    pub typed: Vec<String>,
}

/// Why there is no permit. Nothing is sent.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Denied {
    /// Monitor mode.
    #[error(transparent)]
    ReadOnly(#[from] ReadOnly),
    /// Only the plan was asked for.
    #[error("nothing was done: --execute is missing")]
    NotExecuted,
    /// The answer was no.
    #[error("not confirmed: the answer was not yes")]
    Declined,
    /// A name must be typed and is missing.
    #[error("not confirmed: needs {}", asked(.needs))]
    NotConfirmed {
        /// The missing names.
        needs: Vec<Need>,
    },
    /// A name was typed, but another is needed.
    #[error("`{}` does not confirm this: needs {}", .given.escape_debug(), asked(.needs))]
    WrongName {
        /// The text that the operator typed.
        given: String,
        /// The missing names.
        needs: Vec<Need>,
    },
}

/// A name that must be typed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Need {
    /// The name of the thing acted on.
    Target {
        /// The kind of thing: `node`.
        kind: &'static str,
        /// Its name.
        name: String,
    },
    /// The cluster's name in the configuration.
    Cluster(String),
}

impl Need {
    /// The text to type.
    pub fn name(&self) -> &str {
        match self {
            Self::Target { name, .. } | Self::Cluster(name) => name,
        }
    }
}

impl fmt::Display for Need {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // After a space, a leading dash would be read as an option.
        let joint = if self.name().starts_with('-') {
            '='
        } else {
            ' '
        };
        write!(f, "--confirm{joint}{}", shell(self.name()))
    }
}

fn asked(needs: &[Need]) -> String {
    let words: Vec<String> = needs.iter().map(ToString::to_string).collect();
    words.join(" ")
}

/// A permit to run exactly one plan.
#[derive(Debug)]
pub struct Permit {
    digest: String,
    ignored: Vec<String>,
    may_probe: MayProbe,
}

impl Permit {
    /// Whoever may change the cluster may probe it.
    pub fn may_probe(&self) -> MayProbe {
        self.may_probe
    }

    /// The digest of the plan it covers.
    pub fn plan(&self) -> &str {
        &self.digest
    }

    /// Names that were typed without being asked for; worth a note.
    pub fn ignored(&self) -> &[String] {
        &self.ignored
    }

    /// Whether it covers exactly this plan, unchanged.
    pub fn covers(&self, plan: &Plan) -> bool {
        self.digest == plan.digest()
    }
}

/// The names that confirm `plan`, besides `Execute::Yes`.
pub fn needs(plan: &Plan) -> Vec<Need> {
    needs_at(plan, plan.tier())
}

/// The confirmation of a person who has typed the names that a prompt asked for. A prompt follows the damage, so it
/// may ask for other names than a script has to give.
#[doc(hidden)]
pub fn by_prompt(plan: &Plan) -> Confirmation {
    Confirmation {
        execute: Execute::Yes,
        typed: needs(plan)
            .iter()
            .map(|need| need.name().to_owned())
            .collect(),
    }
}

/// The tier by which the console asks: that of the harm, and if it is strict, never less than the command line's
/// `prompt`.
#[doc(hidden)]
pub fn console_tier(prompt: Tier, harm: Harm, rule: ConfirmRule) -> Tier {
    match rule {
        ConfirmRule::Fitted => harm.into(),
        ConfirmRule::Strict => prompt.max(harm.into()),
    }
}

/// The names that confirm `plan` at this tier.
#[doc(hidden)]
pub fn needs_at(plan: &Plan, tier: Tier) -> Vec<Need> {
    let cluster = || Need::Cluster(plan.cluster.clone());
    let target = plan.action.acts_on().named();
    let target = target.map(|(kind, name)| Need::Target {
        kind,
        name: name.to_owned(),
    });
    match tier {
        Tier::Change => Vec::new(),
        Tier::Disrupt => vec![target.unwrap_or_else(cluster)],
        Tier::Destroy => target.into_iter().chain([cluster()]).collect(),
    }
}

/// Gives the permit to run `plan`.
///
/// # Errors
///
/// Denied in monitor mode, without the request to execute, and without every name that the plan's
/// tier requires, typed exactly.
pub fn permit(plan: &Plan, mode: &Mode, confirmation: &Confirmation) -> Result<Permit, Denied> {
    if confirmation.execute == Execute::No {
        return Err(Denied::NotExecuted);
    }
    // Fails in monitor mode.
    let may_probe = mode.may_probe()?;
    let mut ignored = confirmation.typed.clone();
    let mut missing = Vec::new();
    for need in needs(plan) {
        match ignored.iter().position(|typed| typed == need.name()) {
            Some(at) => {
                ignored.remove(at);
            }
            None => missing.push(need),
        }
    }
    match (missing.is_empty(), ignored.first()) {
        (true, _) => Ok(Permit {
            digest: plan.digest(),
            ignored,
            may_probe,
        }),
        (false, Some(given)) => Err(Denied::WrongName {
            given: given.clone(),
            needs: missing,
        }),
        (false, None) => Err(Denied::NotConfirmed { needs: missing }),
    }
}

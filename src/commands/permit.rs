//! The permit that every change needs. `Permit::grant` is the only way to make one, and it takes a confirmation. In
//! monitor mode it makes none, so there is no value with which a change could be sent:
//!
//! ```compile_fail,E0451
//! fn forge(other: rmqtop_commands::Permit) -> rmqtop_commands::Permit {
//!     rmqtop_commands::Permit { digest: String::new(), ..other }
//! }
//! ```

use rmqtop_model::text::escape::shell;
use rmqtop_model::{MayProbe, Mode, ReadOnly};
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

/// What a plan asks of its confirmation.
#[derive(Debug)]
pub struct Terms {
    /// The digest of the plan.
    pub digest: String,
    /// The names that must be typed.
    pub required: Vec<Need>,
    /// The names that its runbook usually asks for. Giving one of them is not worth a note.
    pub usual: Vec<Need>,
}

/// A permit to run exactly one plan.
#[derive(Debug)]
pub struct Permit {
    digest: String,
    ignored: Vec<String>,
    may_probe: MayProbe,
}

impl Permit {
    /// Gives the permit for the plan of `terms`.
    ///
    /// # Errors
    ///
    /// Denied in monitor mode, without the request to execute, and without every required name, typed exactly.
    pub fn grant(terms: Terms, mode: &Mode, confirmation: &Confirmation) -> Result<Self, Denied> {
        if confirmation.execute == Execute::No {
            return Err(Denied::NotExecuted);
        }
        // Fails in monitor mode.
        let may_probe = mode.may_probe()?;
        let mut ignored = confirmation.typed.clone();
        let mut missing = Vec::new();
        for need in terms.required {
            match ignored.iter().position(|typed| typed == need.name()) {
                Some(at) => {
                    ignored.remove(at);
                }
                None => missing.push(need),
            }
        }
        if !missing.is_empty() {
            return Err(match ignored.into_iter().next() {
                Some(given) => Denied::WrongName {
                    given,
                    needs: missing,
                },
                None => Denied::NotConfirmed { needs: missing },
            });
        }
        ignored.retain(|typed| terms.usual.iter().all(|need| need.name() != typed));
        Ok(Self {
            digest: terms.digest,
            ignored,
            may_probe,
        })
    }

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
}

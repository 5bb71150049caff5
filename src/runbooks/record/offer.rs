//! What waits at a prompt, with everything that the engine needs to plan it again after the answer. The console and the
//! command line hold it meanwhile.

use super::run::{Review, RunRecord};
use crate::action::Action;
use crate::arguments::fence::Attestation;
use crate::effects::effect::{Effect, Kind};
use crate::plan::difference::{self, Difference};
use crate::plan::draft::Proposal;
use crate::plan::remainder::Remainder;
use rmqtop_model::Withheld;
use rmqtop_model::text::words::count;
use std::sync::Arc;

/// How many differences are listed. The plan itself has the rest.
const LISTED: usize = 3;

/// The bytes of the file from which an action takes a body or a password, or why it cannot be read.
pub type InputFile = Option<Result<Withheld<Vec<u8>>, String>>;

/// A plan, or the rest of a run, that an operator is asked to confirm.
#[derive(Debug, Clone)]
pub struct PlanOffer {
    pub proposal: Proposal,
    pub origin: Origin,
    /// How it differs from the offer that was confirmed before it.
    pub differences: Vec<Difference>,
}

#[derive(Debug, Clone)]
pub enum Origin {
    Request(Arc<PlanRequest>),
    Resumption(Arc<Resumption>),
}

/// What the operator has asked for.
#[derive(Debug)]
pub struct PlanRequest {
    /// As it was given; a planner may complete that of its plan.
    pub action: Action,
    pub attested: Attestation,
    /// It may be a pipe, which can be read only once.
    pub input: InputFile,
}

/// An interrupted run, and the cluster as it was when the run was reviewed.
#[derive(Debug)]
pub struct Resumption {
    /// The run as it would go on. Its plan may be an amendment of the journal's.
    pub review: Review,
    /// The run as its journal has it.
    pub journal: RunRecord,
    /// The index of the step with which it continues.
    pub first: usize,
    pub basis: Vec<String>,
    pub remainder: Remainder,
    /// What the remaining steps would do now, if they do harm and that can be worked out.
    pub outlook: Option<Proposal>,
    /// The losses and outages that nobody has confirmed.
    pub new_losses: Vec<Effect>,
}

impl Resumption {
    pub fn new_loss_words(&self) -> String {
        let losses: Vec<String> = self.new_losses.iter().map(Effect::brief).collect();
        if self.shuts_clients_out() {
            return format!("the plan did not name this: {}", losses.join("; "));
        }
        format!(
            "the remaining steps would lose more than the plan named: {}",
            losses.join("; ")
        )
    }

    /// Whether the new losses include clients that cannot connect.
    pub fn shuts_clients_out(&self) -> bool {
        self.new_losses
            .iter()
            .any(|effect| effect.kind == Kind::Outage)
    }

    /// Whether it is known what the remaining steps do today.
    pub fn is_judged(&self) -> bool {
        self.outlook.is_some() || self.remainder.only_restores()
    }
}

impl PlanOffer {
    pub fn new(proposal: Proposal, origin: Origin) -> Self {
        Self {
            proposal,
            origin,
            differences: Vec::new(),
        }
    }

    /// The offer that follows this confirmed one, given a `fresh` plan and the lines in which their bases differ.
    #[must_use]
    pub fn renewed(&self, mut fresh: Proposal, cluster_changes: Vec<String>) -> Self {
        let mut differences = difference::between(&self.proposal, &fresh);
        differences.extend(cluster_changes.into_iter().map(Difference::Cluster));
        if differences.is_empty() {
            fresh.plan = difference::reconcile(self.proposal.plan.clone(), fresh.plan);
        }
        Self {
            proposal: fresh,
            origin: self.origin.clone(),
            differences,
        }
    }

    /// The run that it resumes.
    pub fn review(&self) -> Option<&Review> {
        Some(&self.resumption()?.review)
    }

    pub fn resumption(&self) -> Option<&Resumption> {
        match &self.origin {
            Origin::Resumption(resumption) => Some(resumption),
            Origin::Request(_) => None,
        }
    }

    /// The first differences, and a count of the others.
    pub fn news(&self) -> Vec<String> {
        let listed = self
            .differences
            .iter()
            .take(LISTED)
            .map(ToString::to_string);
        let more = self.differences.len().saturating_sub(LISTED);
        listed
            .chain((more > 0).then(|| format!("and {}", count(more, "more difference"))))
            .collect()
    }
}

impl From<Resumption> for PlanOffer {
    fn from(resumption: Resumption) -> Self {
        let mut proposal: Proposal = resumption.review.record.plan.clone().into();
        if let Some(outlook) = &resumption.outlook {
            proposal.summary = outlook.summary.clone();
        }
        Self::new(proposal, Origin::Resumption(Arc::new(resumption)))
    }
}

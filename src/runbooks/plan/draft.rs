//! A plan while planners and the engine work on it, and the proposal that an operator then gets.

use super::{Drill, Plan, harm};
use crate::action::Action;
use crate::advice::undo;
use crate::documents::summary::{Summary, Topic};
use crate::effects::effect::Effect;
use crate::effects::forecast::Forecast;
use rmqtop_model::cluster::run_facts::describe;
use rmqtop_model::{Model, Moment, NodeName, Ordered, Rmqtop, Trace};
use std::ops::Range;

#[derive(Debug)]
pub struct Draft {
    pub plan: Plan,
    pub forecast: Forecast,
    /// Steps that a summary describes as one.
    pub(crate) stage: Option<Stage>,
    /// Whether it calls a change harmless by figures that may be from before the operator asked.
    pub rests_on_statistics: bool,
    /// The ids of the checks that warn only because they could not be made.
    pub(crate) undecided: Vec<&'static str>,
}

#[derive(Debug)]
pub(crate) struct Stage {
    pub(crate) steps: Range<usize>,
    pub(crate) title: String,
}

impl Draft {
    /// Copies the definitions of these nodes before anything is sent.
    pub(crate) fn copying(mut self, definitions: Vec<NodeName>) -> Self {
        self.plan.definitions = definitions;
        self
    }

    /// Sets the action that undoes this plan.
    pub(crate) fn undone_with(mut self, undo: Option<Action>) -> Self {
        self.plan.undo = undo.map(Box::new);
        self
    }

    /// Saves the definitions first, so that `definitions-restore` can bring back what the plan removes.
    pub(crate) fn restorable(self, node: &NodeName) -> Self {
        self.copying(vec![node.clone()])
            .undone_with(Some(undo::from_copy()))
    }

    /// Sets the measurements to take while the plan runs.
    pub(crate) fn measuring(mut self, drill: Drill) -> Self {
        self.plan.drill = Some(drill);
        self
    }

    /// Sets the lines that follow a successful run.
    pub(crate) fn closing(mut self, lines: Vec<String>) -> Self {
        self.plan.closing = lines;
        self
    }

    /// Replaces the action by one with what the planner has found out.
    pub(crate) fn completing(mut self, action: Action) -> Self {
        self.plan.action = action;
        self
    }

    pub(crate) fn staged(self, stage: Stage) -> Self {
        let stage = Some(stage);
        Self { stage, ..self }
    }

    /// Names the unfinished runs that have left its member out of service; for a plan on all members, any member.
    pub fn mention_open_runs(&mut self, model: &Model, now: Moment) {
        let node = self.plan.action.node();
        let leftovers = model.leftovers(now);
        for run in model.runs.iter().filter(|run| run.is_open()) {
            let own = leftovers.iter().filter(|left| left.run.id == run.id);
            let traces: Vec<&Trace> = own.map(|left| left.trace).collect();
            let members = || traces.iter().filter_map(|trace| trace.part.node());
            let is_near = node.is_none()
                || members().next().is_none()
                || members().any(|member| Some(member) == node);
            if let Some(left) = describe(&traces).filter(|_| is_near) {
                self.plan.effects.push(Effect::change(format!(
                    "{} by {} left {left}, and stays unfinished: {}",
                    run.runbook,
                    run.who,
                    model.aim.bare(Rmqtop::resume(&run.id))
                )));
            }
        }
    }

    /// Ranks the effects, and assesses the harm.
    pub fn finish(mut self) -> Proposal {
        self.plan
            .effects
            .order_by_key(|effect| (!effect.leads, Topic::from(effect)));
        let assessment = harm::assess(&self);
        self.plan.assessed = Some(assessment.harm);

        Proposal {
            summary: Summary::from_draft(&self, assessment.assurance),
            plan: self.plan,

            undecided: self.undecided,
        }
    }
}

/// A plan, with what an operator reads before confirming it.
#[derive(Debug, Clone)]
pub struct Proposal {
    pub plan: Plan,
    pub summary: Summary,

    pub(crate) undecided: Vec<&'static str>,
}

/// For a plan from a journal.
impl From<Plan> for Proposal {
    fn from(plan: Plan) -> Self {
        let summary = Summary::from_plan(&plan);
        Self {
            plan,
            summary,

            undecided: Vec::new(),
        }
    }
}

//! Owns the vocabulary of runbooks: the names that nearly every planner and judge needs, and every
//! check.

pub(crate) use crate::action::{Action, Harm, Runbook};
pub(crate) use crate::advice;
pub(crate) use crate::advice::next_step::{aiming, waiting};
pub(crate) use crate::advice::refusal::Refusal;
pub(crate) use crate::advice::{Advice, Suggestion};
pub(crate) use crate::arguments::consent::ACCEPT_SIDE_EFFECTS;
pub(crate) use crate::arguments::{
    Arg, Asking, Choice, Fault, Marked, NODE, OPTION, Place, Prompt, Takes, fault,
};
pub(super) use crate::conditions::checks::*;
pub(crate) use crate::conditions::contained::Outside;
pub(crate) use crate::conditions::facts::{Fact, whole_vhosts};
pub(crate) use crate::conditions::judgement::{Judgement, moot, no, so, unknown, warning, yes};
pub(crate) use crate::conditions::question::Question;
pub(crate) use crate::conditions::requirements::{
    ADMINISTRATOR, API_ONLY, MONITORING, POLICYMAKER, Requirements, SYNCHRONISER, Tool, on_hosts,
};
pub(crate) use crate::effects::effect::Effect;
pub(crate) use crate::plan::draft::Draft;
pub(crate) use crate::plan::harm::Safety;
pub(crate) use crate::plan::target::{Asked, Target};
pub(crate) use crate::plan::{Plan, Step, Verdict};
pub(crate) use crate::spec::{Ask, Down, Group, RunbookSpec, USUAL, no_member_runs};
pub(crate) use rmqtop_commands::{Change, CtlVerb, ServiceVerb};
pub(crate) use rmqtop_model::model::freshness_limit;
pub(crate) use rmqtop_model::text::words::{and, count, some};
pub(crate) use rmqtop_model::{
    Access, Front, HostEntry, HostName, IntoTree, MetadataStore, Model, Moment, NodeName,
    NodeState, NodeType, NodeView, Ordered, Permission, Program, QueueName, QueueRow, QueueType,
    Rmqtop, Shown, SourceKind, Subject, VhostName,
};
pub(crate) use std::collections::BTreeSet;
pub(crate) use std::time::Duration;

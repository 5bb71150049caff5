//! Owns the vocabulary of runbooks: the names that nearly every planner and judge needs, and every
//! check.

pub(super) use super::advice::{Advice, Suggestion};
pub(super) use super::arg::fields::Fields;
pub(super) use super::arg::{
    Arg, Asking, Choice, Fault, Marked, NODE, OPTION, Place, Prompt, Takes, fault,
};
pub(super) use super::blast;
pub(super) use super::checks::*;
pub(super) use super::contained::Outside;
pub(super) use super::draft::Draft;
pub(super) use super::effect::Effect;
pub(super) use super::facts::{Fact, whole_vhosts};
pub(super) use super::harm::Safety;
pub(super) use super::judgement::{Judgement, moot, no, so, unknown, warning, yes};
pub(super) use super::loss::ACCEPT_SIDE_EFFECTS;
pub(super) use super::next_step::{aiming, waiting};
pub(super) use super::plan::{Plan, Step, Verdict};
pub(super) use super::question::Question;
pub(super) use super::refusal::Refusal;
pub(super) use super::requirements::{
    ADMINISTRATOR, API_ONLY, Entry, MONITORING, POLICYMAKER, Requirements, SYNCHRONISER, Tool,
    on_hosts,
};
pub(super) use super::spec::{Ask, Down, Group, RunbookSpec, USUAL, no_member_runs};
pub(super) use super::target::{Asked, Target};
pub(super) use crate::action::{Action, Harm, Runbook};
pub(super) use crate::advice;
pub(super) use crate::invocation::{Change, CtlVerb, ServiceVerb};
pub(super) use crate::model::aim::Rmqtop;
pub(super) use crate::model::broker::{MetadataStore, NodeType, QueueRow, QueueType};
pub(super) use crate::model::collections::{IntoTree, Ordered};
pub(super) use crate::model::haproxy_state::Front;
pub(super) use crate::model::inventory::{Access, HostEntry};
pub(super) use crate::model::log::Program;
pub(super) use crate::model::moment::Moment;
pub(super) use crate::model::name::{HostName, NodeName, QueueName, VhostName};
pub(super) use crate::model::node::{NodeState, NodeView};
pub(super) use crate::model::observation::SourceKind;
pub(super) use crate::model::permissions::Permission;
pub(super) use crate::model::subject::Subject;
pub(super) use crate::model::text::Shown;
pub(super) use crate::model::words::{and, count, some};
pub(super) use crate::model::{Model, freshness_limit};
pub(super) use std::collections::BTreeSet;
pub(super) use std::time::Duration;

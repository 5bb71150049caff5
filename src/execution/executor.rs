//! Owns plan execution: precheck, act, postcheck; events, journal, locks, cancellation. Nothing else
//! sends a change.

pub mod control;
pub mod definitions;
mod delivery;
pub mod expected;
pub(crate) mod greetings;
pub mod hosts;
pub mod journal;
pub mod lock;
pub mod observer;
pub mod remembered;
pub mod run;
pub mod state;

use crate::model::name::HostName;
use crate::remote::Operate;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The link to each host. A host that is missing cannot be changed.
pub type Links = BTreeMap<HostName, Arc<dyn Operate>>;

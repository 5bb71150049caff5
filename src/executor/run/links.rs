//! Owns plan execution: precheck, act, postcheck; events, journal, locks, cancellation. Nothing else
//! sends a change.

use rmqtop_connections::Operate;
use rmqtop_model::HostName;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The link to each host. A host that is missing cannot be changed.
pub type Links = BTreeMap<HostName, Arc<dyn Operate>>;

//! Checks with the canary that clients reach a broker through a load balancer or a VIP.

use crate::prelude::*;
use rmqtop_model::{CanaryPath, Greeting, SourceId};

/// The canary's path of this name: `vip`, or the host of a load balancer.
fn path(model: &Model, through: &HostName) -> Option<CanaryPath> {
    let source = SourceId::new(SourceKind::Canary, through.clone());
    CanaryPath::of(&source, &model.inventory)
}

/// How the latest handshake on this path ended; `None` without a canary.
pub(crate) fn last<'m>(model: &'m Model, through: &HostName) -> Option<Greeting<'m>> {
    Some(model.last_greeting(&path(model, through)?)?.0)
}

/// The question for a path that serves the canary now, and must still do so after a change.
pub(crate) fn as_before(model: &Model, through: &HostName) -> Option<Question> {
    let is_served = matches!(last(model, through)?, Greeting::Served(_));
    is_served.then(|| Question::canary_served(through))
}

/// Holds if the canary opens a channel.
pub(crate) fn served(model: &Model, through: &HostName) -> Judgement {
    match last(model, through).as_ref().map(Greeting::failure) {
        Some(None) => yes(format!("the canary opened a channel through {through}")),
        Some(Some(why)) => no(format!("the canary fails through {through}: {why}")),
        None => unknown(format!("the canary did not try {through}")),
    }
}

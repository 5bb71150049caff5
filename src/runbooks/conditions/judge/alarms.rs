//! Judges the memory and disk alarms of one member.

use crate::prelude::*;
use rmqtop_model::AlarmResource;

pub(crate) fn is_raised(
    model: &Model,
    node: &NodeName,
    resource: &AlarmResource,
    now: Moment,
) -> Judgement {
    let alarms = model.alarms(now);
    if alarms
        .iter()
        .any(|it| it.node == *node && it.resource == *resource)
    {
        return yes(format!("{node} has a {resource} alarm"));
    }
    no(format!("{node} has no {resource} alarm"))
}

/// Whether `node` has no such alarm any more.
pub(crate) fn is_over(
    model: &Model,
    node: &NodeName,
    resource: &AlarmResource,
    now: Moment,
) -> Judgement {
    if is_raised(model, node, resource, now).holds() {
        return no(format!("{node} still has a {resource} alarm"));
    }
    match model.checked_alarms(now) {
        Some(_) => yes(format!("{node} has no {resource} alarm any more")),
        None => unknown(format!(
            "whether {node} has a {resource} alarm is not known"
        )),
    }
}

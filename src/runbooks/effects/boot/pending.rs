//! What a start does because the member's files have changed since it last read them.

use super::{Boot, possible_loss};
use crate::effects::effect::Kind;
use crate::prelude::*;
use rmqtop_model::Pending;
use std::collections::BTreeMap;

const MOVE_DATA: &str =
    "put the setting back; to move the data, use stop-node, copy it, and use start-node";
const DISABLE_PLUGIN: &str = "put the file back, or use `rabbitmq-plugins disable` first";

/// The effects of the starts, and the objections to those that may cost messages.
pub(super) fn weigh(
    boots: &[Boot],
    is_refusable: bool,
    model: &Model,
    now: Moment,
) -> (Vec<Effect>, Vec<Judgement>) {
    let mut changes: BTreeMap<&Pending, Vec<&NodeName>> = BTreeMap::new();
    for boot in boots {
        // `Imports` names a report that is missing.
        let Ok(report) = boot.report(model, now) else {
            continue;
        };
        for change in &report.pending {
            changes.entry(change).or_default().push(&boot.node);
        }
    }
    let restarts = boots.iter().any(|boot| !boot.stays_stopped);
    let (mut effects, mut objections) = (Vec::new(), Vec::new());
    for (change, nodes) in changes {
        let words = format!("a start of {} {}", and(nodes), describe(change));
        if !restarts {
            effects.push(Effect::change(words));
        } else if let Some(advice) = advice_against_loss(change) {
            effects.push(possible_loss(&words, is_refusable));
            objections.push(no(words).instead(advice));
        } else {
            effects.push(Effect::interruption(words).of_kind(Kind::Outage));
        }
    }
    (effects, objections)
}

fn describe(change: &Pending) -> String {
    match change {
        Pending::DataDirectory(path) => {
            format!("takes its data from {path}, not from the directory in use")
        }
        Pending::DroppedPlugins(names) => format!(
            "turns off {}, because enabled_plugins has changed",
            and(names)
        ),
        Pending::Setting { key, old, new } => {
            format!(
                "changes {key} from {old} to {new}, which can shut clients out or make them fail"
            )
        }
        Pending::Unknown => {
            "applies changed files that could not be checked, which can shut clients out".to_owned()
        }
    }
}

/// `None` if the change costs no stored message.
fn advice_against_loss(change: &Pending) -> Option<&'static str> {
    match change {
        Pending::DataDirectory(_) => Some(MOVE_DATA),
        Pending::DroppedPlugins(_) => Some(DISABLE_PLUGIN),
        Pending::Setting { .. } | Pending::Unknown => None,
    }
}

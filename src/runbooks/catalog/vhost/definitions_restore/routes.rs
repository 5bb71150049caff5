//! What a restore does to the routes of the virtual hosts that exist. An import creates all exchanges before any binding,
//! so an exchange that clients may be waiting for is created by steps of its own.

use crate::catalog::routes::creation::Creation;
use crate::catalog::routes::rerouting::RouteOutlook;
use crate::prelude::*;
use rmqtop_forecast::routing::route_change::edit;
use rmqtop_forecast::{Alteration, Edit};
use rmqtop_model::{DefinedObject, Definitions, DefinitionsPart};

/// Each takes up to five requests; more are left to the import.
const MOST_OBJECTS: usize = 300;

/// Takes the new exchanges that get bindings out of `objects`, with those bindings, and returns their steps.
pub(super) fn extract(
    target: Target<'_>,
    live: &Definitions,
    objects: &mut Vec<&DefinedObject>,
) -> (Vec<Step>, RouteOutlook) {
    let mut steps = Vec::new();
    let mut outlook = RouteOutlook::default();
    for vhost in live.of(DefinitionsPart::Vhosts) {
        let name = vhost.text("name");
        let vhost = VhostName::new(name);
        let own: Vec<&DefinedObject> = objects
            .iter()
            .copied()
            .filter(|object| object.id.vhost() == Some(name))
            .collect();
        let edits: Vec<Edit> = own
            .iter()
            .filter_map(|object| edit::creating(object))
            .collect();
        if edits.is_empty() {
            continue;
        }
        let sources: BTreeSet<&str> = own.iter().map(|object| object.text("source")).into_set();
        let exchanges = own
            .iter()
            .filter(|object| object.id.part == DefinitionsPart::Exchanges);
        let exchanges: BTreeSet<&str> = exchanges
            .map(|exchange| exchange.text("name"))
            .filter(|name| sources.contains(name))
            .into_set();
        let is_taken = |object: &DefinedObject| {
            let names = |field| exchanges.contains(object.text(field));
            let feeds_one = object.text("destination_type") == "exchange" && names("destination");
            object.id.vhost() == Some(name)
                && ((object.id.part == DefinitionsPart::Exchanges && names("name"))
                    || names("source")
                    || feeds_one)
        };
        let taken: Vec<Edit> = own
            .iter()
            .filter(|object| is_taken(object))
            .filter_map(|object| edit::creating(object))
            .collect();
        let whole = RouteOutlook::new(target, &vhost, Alteration::Edits(&edits));
        if whole.is_some() && taken.len() <= MOST_OBJECTS {
            let creation = Creation::new(target, &vhost, &taken);
            steps.extend(creation.steps);
            outlook.add(creation.gaps);
            objects.retain(|object| !is_taken(object));
        } else if !taken.is_empty() {
            let unbound: Vec<Edit> = taken
                .into_iter()
                .filter(|edit| edit.new_binding().is_none())
                .collect();
            let gap =
                RouteOutlook::new(target, &vhost, Alteration::Edits(&unbound)).unwrap_or_default();
            outlook.objections.extend(gap.objections);
            outlook.effects.push(Effect::possible_loss(format!(
                "in vhost {vhost}, messages that come to {} before the bindings are confirmed, but reach no queue",
                some(exchanges.iter().map(|name| Shown::new(name)))
            )));
        }
        outlook.add(whole.unwrap_or_default());
    }
    (steps, outlook)
}

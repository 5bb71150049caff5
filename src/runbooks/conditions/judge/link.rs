//! Whether a shovel or a federation upstream is defined, and whether it runs.

use crate::prelude::*;
use rmqtop_model::{LinkDefinition, LinkName};

/// Passwords are not compared.
pub(crate) fn is(model: &Model, wanted: &LinkDefinition, now: Moment) -> Result<Judgement, String> {
    let id = &wanted.id;
    Ok(match model.link_definition(id, now)? {
        None => no(format!("there is no {id}")),
        Some(present) if present.value() == wanted.value() => {
            yes(format!("the {id} is defined as planned"))
        }
        Some(_) => no(format!("the {id} has other settings")),
    })
}

pub(crate) fn is_absent(model: &Model, id: &LinkName, now: Moment) -> Result<Judgement, String> {
    Ok(match model.link_definition(id, now)? {
        None => yes(format!("there is no {id}")),
        Some(_) => no(format!("the {id} exists")),
    })
}

/// An upstream runs if it has links, and all of them do.
pub(crate) fn is_up(model: &Model, id: &LinkName, now: Moment) -> Result<Judgement, String> {
    let links = model.links.known(SourceKind::Links, now)?.states_of(id);
    Ok(match links.iter().find(|link| !link.runs()) {
        Some(link) => no(format!("the {} is {}", link.title(), link.condition())),
        None if links.is_empty() => no(format!("the broker lists no link of the {id}")),
        None => yes(format!("the {id} is running")),
    })
}

//! What the definitions that a member imports when it starts do to the cluster, by the loss model of a restore. Unlike a
//! restore, a start overwrites every user, and sets the policies in the order of the file. Used by `effects::boot`.

use super::changes::{NAMED, is_reserved};
use super::{losses, message_facts};
use crate::arguments::consent;
use crate::catalog::access::clients_of;
use crate::catalog::routes::rerouting::RouteOutlook;
use crate::effects::boot::{Imports, Layer};
use crate::effects::effect::Kind;
use crate::prelude::*;
use rmqtop_forecast::routing::route_change::edit;
use rmqtop_forecast::{Alteration, Edit};
use rmqtop_model::{DefinedObject, Definitions, DefinitionsPart};
use serde_json::Value;
use std::collections::BTreeMap;

/// The global parameters that belong to the broker.
const INTERNAL: [&str; 2] = ["internal_cluster_id", "imported_definition_hash_value"];

#[derive(Default)]
pub(crate) struct Foreseen {
    pub(crate) effects: Vec<Effect>,
    /// Why the import needs `--accept-loss`.
    pub(crate) objections: Vec<Judgement>,
    /// Why a loss cannot be ruled out.
    pub(crate) gaps: Vec<String>,
    /// The labels of the policies that change.
    pub(crate) policies: BTreeSet<String>,
}

/// The objects that change something when their turn comes.
fn changing<'a>(objects: &[&'a DefinedObject], live: &'a Definitions) -> Vec<&'a DefinedObject> {
    let mut applied: BTreeMap<(DefinitionsPart, &[String]), &DefinedObject> = BTreeMap::new();
    let mut changes = Vec::new();
    for object in objects.iter().copied() {
        let key = (object.id.part, object.id.key.as_slice());
        let present = applied.get(&key).copied().or(live.find(&object.id));
        if is_change(object, present) {
            applied.insert(key, object);
            changes.push(object);
        }
    }
    changes
}

fn is_change(object: &DefinedObject, present: Option<&DefinedObject>) -> bool {
    let name = object.text("name");
    let differs = |present: &DefinedObject, pointer: &str| {
        let wanted = object.fields.pointer(pointer);
        wanted.is_some() && wanted != present.fields.pointer(pointer)
    };
    match (object.id.part, present) {
        (DefinitionsPart::Queues | DefinitionsPart::Exchanges, _) => {
            present.is_none() && !is_reserved(name)
        }
        (DefinitionsPart::GlobalParameters, _) if INTERNAL.contains(&name) => false,
        (_, None) => true,
        (DefinitionsPart::Users, Some(present)) => {
            !object.has_password_of(present)
                || differs(present, "/tags")
                || differs(present, "/limits/max-connections")
                || differs(present, "/limits/max-channels")
        }
        (DefinitionsPart::Vhosts, Some(present)) => {
            const TYPE: &str = "/metadata/default_queue_type";
            present.fields.pointer(TYPE).is_some() && differs(present, TYPE)
        }
        (_, Some(present)) => !present.is_like(object),
    }
}

/// Nothing if no object differs.
pub(crate) fn facts(objects: &[&DefinedObject], live: &Definitions, model: &Model) -> Vec<Fact> {
    let changes = changing(objects, live);
    if changes.is_empty() {
        return Vec::new();
    }
    let mut facts = message_facts(&changes, live, model);
    if changes.iter().any(|object| object.policy().is_some()) {
        facts.push(Fact::NewStatistics);
    }
    let kinds = [
        SourceKind::Management,
        SourceKind::Policies,
        SourceKind::OperatorPolicies,
        SourceKind::Links,
        SourceKind::Connections,
    ];
    facts.extend(kinds.map(Fact::Source));
    facts
}

pub(crate) fn foresee(asked: Asked<'_>, imports: &Imports<'_>, live: &Definitions) -> Foreseen {
    let mut found = Foreseen::default();
    let changes = changing(&imports.objects, live);
    if changes.is_empty() {
        return found;
    }
    let paths = some(&imports.paths);
    let import = format!("a start imports {paths}");
    match asked.anywhere() {
        Ok(target) => {
            found.add_losses(target, &changes, live);
            found.add_routes(target, &changes, live);
        }
        Err(refusal) => found.gaps.push(refusal.reason),
    }
    let outages = changes
        .iter()
        .filter_map(|object| outage(asked.model, object, live.find(&object.id)));
    let outages = outages.into_set().into_iter().take(NAMED);
    found
        .effects
        .extend(outages.map(|words| Effect::interruption(words).of_kind(Kind::Outage)));
    let effects = std::mem::take(&mut found.effects).into_iter();
    found.effects = effects.map(|effect| effect.on("at the start")).collect();
    found.effects.push(Effect::change(format!(
        "{import}, which {}",
        summary(&changes, live)
    )));
    for gap in &mut found.gaps {
        *gap = format!("{import}, whose effect is not known: {gap}");
    }
    for objection in &mut found.objections {
        for line in &mut objection.evidence {
            *line = format!("{import}: {line}");
        }
        let advice = format!("bring {paths} up to date with the cluster");
        objection.instead = Some(advice.into());
    }
    found
}

impl Foreseen {
    fn add_losses(&mut self, target: Target<'_>, changes: &[&DefinedObject], live: &Definitions) {
        let mut policies = Vec::new();
        let mut parameters = Vec::new();
        for object in changes.iter().copied() {
            let layer = if object.is_operator_policy() {
                Layer::Operator
            } else if object.id.part == DefinitionsPart::Policies {
                Layer::Ordinary
            } else {
                parameters.push(object);
                continue;
            };
            let vhost = VhostName::new(object.text("vhost"));
            let label = layer.label(&vhost, &Shown::new(object.text("name")));
            match object.policy() {
                Some(rule) => policies.push((object, rule)),
                None => self.gaps.push(format!("{label} is malformed")),
            }
            self.policies.insert(label);
        }
        match losses::foresee(target, live, &policies, &parameters) {
            Ok(outcome) => {
                if outcome.losses().next().is_some() {
                    self.objections
                        .push(consent::answer(outcome.losses(), String::new(), ""));
                }
                self.effects.extend(consent::effects(&outcome));
            }
            Err(gap) => self.gaps.push(gap),
        }
    }

    fn add_routes(&mut self, target: Target<'_>, changes: &[&DefinedObject], live: &Definitions) {
        for name in live
            .of(DefinitionsPart::Vhosts)
            .map(|vhost| vhost.text("name"))
        {
            let own = changes
                .iter()
                .filter(|object| object.id.vhost() == Some(name));
            // A new queue without a binding changes no route.
            let edits: Vec<Edit> = own.filter_map(|object| edit::creating(object)).collect();
            if edits.iter().all(|edit| edit.new_binding().is_none()) {
                continue;
            }
            let vhost = VhostName::new(name);
            match RouteOutlook::new(target, &vhost, Alteration::Edits(&edits)) {
                Some(outlook) => {
                    self.effects.extend(outlook.effects);
                    self.objections.extend(outlook.objections);
                }
                None => self.gaps.push(target.model.vhost_gap(&vhost)),
            }
        }
    }
}

/// `overwrites policies: cap; adds queues: a and b`.
fn summary(changes: &[&DefinedObject], live: &Definitions) -> String {
    let mut groups: BTreeMap<(bool, DefinitionsPart), BTreeSet<Shown>> = BTreeMap::new();
    for object in changes {
        let is_new = live.find(&object.id).is_none();
        let names = groups.entry((is_new, object.id.part)).or_default();
        names.insert(object.id.name());
    }
    let lines = groups.into_iter().map(|((is_new, part), names)| {
        let verb = if is_new { "adds" } else { "overwrites" };
        format!("{verb} {}: {}", part.words(), some(names))
    });
    lines.collect::<Vec<_>>().join("; ")
}

/// Whom an imported user, permission or limit shuts out.
fn outage(
    model: &Model,
    object: &DefinedObject,
    present: Option<&DefinedObject>,
) -> Option<String> {
    let vhost = VhostName::new(object.text("vhost"));
    match object.id.part {
        DefinitionsPart::Users => of_user(model, object, present?),
        // Without a topic permission, every key is allowed.
        DefinitionsPart::Permissions | DefinitionsPart::TopicPermissions => {
            let is_topic = object.id.part == DefinitionsPart::TopicPermissions;
            let narrows = ["configure", "write", "read"].into_iter().any(|field| {
                let was = present.map(|present| present.text(field));
                object.fields.get(field).is_some()
                    && object.text(field) != ".*"
                    && was.map_or(is_topic, |was| was != object.text(field))
            });
            let user = object.text("user");
            let clients = clients_of(model, Some(user), Some(&vhost))?;
            narrows.then(|| {
                let user = Shown::new(user);
                let part = object.id.part.words();
                format!("{user} gets other {part} in vhost {vhost}, which hits {clients}")
            })
        }
        DefinitionsPart::Parameters if object.text("component") == "vhost-limits" => {
            let limit = lowered(object, present, "/value/max-connections")
                .or_else(|| lowered(object, present, "/value/max-queues"))?;
            let clients = clients_of(model, None, Some(&vhost))?;
            Some(format!(
                "vhost {vhost} gets {limit}, which may refuse {clients}"
            ))
        }
        DefinitionsPart::Vhosts
        | DefinitionsPart::GlobalParameters
        | DefinitionsPart::Parameters
        | DefinitionsPart::Policies
        | DefinitionsPart::Queues
        | DefinitionsPart::Exchanges
        | DefinitionsPart::Bindings => None,
    }
}

fn of_user(model: &Model, user: &DefinedObject, present: &DefinedObject) -> Option<String> {
    let name = user.text("name");
    let shown = Shown::new(name);
    let clients = clients_of(model, Some(name), None);
    if user.has_password_of(present) {
        let limit = lowered(user, Some(present), "/limits/max-connections")
            .or_else(|| lowered(user, Some(present), "/limits/max-channels"))?;
        return Some(format!(
            "{shown} gets {limit}, which may refuse {}",
            clients?
        ));
    }
    let own = (name == model.inventory.api.user).then(|| "rmqtop itself".to_owned());
    let hit: Vec<String> = clients.into_iter().chain(own).collect();
    (!hit.is_empty()).then(|| {
        format!(
            "{shown} gets the file's password; if that is another, {} cannot log in again",
            and(hit)
        )
    })
}

/// `max-connections 5`, if the limit at `pointer` is new or lower. A negative one means none.
fn lowered(
    object: &DefinedObject,
    present: Option<&DefinedObject>,
    pointer: &str,
) -> Option<String> {
    let limit = |object: &DefinedObject| object.fields.pointer(pointer).and_then(Value::as_u64);
    let wanted = limit(object)?;
    let key = pointer.rsplit('/').next()?;
    let is_lower = present.and_then(limit).is_none_or(|was| wanted < was);
    is_lower.then(|| format!("{key} {wanted}"))
}

//! What a restore does with each saved object: it adds, overwrites or skips it, or the broker would
//! reject it.

use crate::catalog::access::clients_of;
use crate::effects::effect::Kind;
use crate::prelude::*;
use rmqtop_model::{
    Admission, DefinedObject, Definitions, DefinitionsPart, Feature, ImportRejection,
};
use std::collections::BTreeMap;

/// How many rejected or skipped entries of a kind are named.
pub(super) const NAMED: usize = 20;
/// The parts that decide what a client may do.
pub(super) const ACCESS: [DefinitionsPart; 3] = [
    DefinitionsPart::Users,
    DefinitionsPart::Permissions,
    DefinitionsPart::TopicPermissions,
];
/// The exchanges that every virtual host has, and that can be bound.
const BUILT_IN: [&str; 6] = [
    "amq.direct",
    "amq.fanout",
    "amq.headers",
    "amq.match",
    "amq.topic",
    "amq.rabbitmq.trace",
];

/// What a restore does with an object that is missing or differs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Treatment {
    Overwrite,
    Add,
    Skip(&'static str),
}

pub(super) struct Changes<'a> {
    cluster: Admission<'a>,
    treatments: Vec<(Treatment, &'a DefinedObject)>,
    /// How many queues the virtual hosts will have that get any.
    queues: BTreeMap<&'a str, usize>,
}

impl<'a> Changes<'a> {
    pub(super) fn of(target: Target<'_>, cluster: Admission<'a>) -> Self {
        let saved = cluster.saved.objects.iter();
        let treatments: Vec<_> = saved
            .filter_map(|it| Some((treatment(target, cluster, it)?, it)))
            .collect();
        let mut queues = BTreeMap::new();
        for (treatment, object) in &treatments {
            if (*treatment, object.id.part) == (Treatment::Add, DefinitionsPart::Queues) {
                *queues.entry(object.text("vhost")).or_default() += 1;
            }
        }
        for queue in cluster.live.of(DefinitionsPart::Queues) {
            queues.entry(queue.text("vhost")).and_modify(|it| *it += 1);
        }
        Self {
            cluster,
            treatments,
            queues,
        }
    }

    /// A broker keeps and exports what a client declared while its virtual host was being deleted (seen on
    /// 3.10.8). In a file that somebody may have edited, such an entry is more likely a mistake.
    pub(super) fn skip_orphans(&mut self) {
        for (treatment, object) in &mut self.treatments {
            if let Err(ImportRejection::Absent(..)) = self.cluster.check(object) {
                *treatment = Treatment::Skip("their vhost or user is gone");
            }
        }
    }

    pub(super) fn restored(&self) -> impl Iterator<Item = &'a DefinedObject> {
        let all = self.treatments.iter();
        all.filter(|(it, _)| !matches!(it, Treatment::Skip(_)))
            .map(|(_, it)| *it)
    }

    /// The first saved object that exists in another version.
    pub(super) fn differing(&self) -> Option<Shown> {
        let mut ids = self.treatments.iter().map(|(_, object)| &object.id);
        Some(ids.find(|id| self.cluster.live.find(id).is_some())?.name())
    }

    /// The limit in `definitions` that the restored queues of `vhost` would exceed.
    fn exceeded(&self, definitions: &Definitions, vhost: &str) -> Option<ImportRejection> {
        let limit = limits(definitions, vhost)?
            .fields
            .pointer("/value/max-queues")?;
        let (queues, limit) = (
            *self.queues.get(vhost)?,
            usize::try_from(limit.as_u64()?).ok()?,
        );
        (queues > limit).then_some(ImportRejection::QueueLimit(queues, limit))
    }

    /// Whether this is a limit that must be raised before the queues fit.
    pub(super) fn makes_room(&self, object: &DefinedObject) -> bool {
        object.text("component") == "vhost-limits"
            && self
                .exceeded(self.cluster.live, object.text("vhost"))
                .is_some()
    }

    fn rejection(&self, object: &DefinedObject) -> Option<ImportRejection> {
        let (Admission { live, saved, .. }, vhost) = (self.cluster, object.text("vhost"));
        self.cluster.check(object).err().or_else(|| {
            let present = self
                .exceeded(live, vhost)
                .filter(|_| object.id.part == DefinitionsPart::Queues)?;
            limits(saved, vhost).map_or(Some(present), |_| self.exceeded(saved, vhost))
        })
    }

    /// The entries that the broker would reject, if there are any.
    pub(super) fn rejections(&self) -> Option<String> {
        let lines = self.restored().filter_map(|it| {
            let rejection = self.rejection(it)?;
            Some(format!(
                "{}: {}: {rejection}",
                it.id.part.words(),
                it.id.name()
            ))
        });
        let lines: Vec<String> = lines.collect();
        (!lines.is_empty()).then(|| format!("the broker would reject {}", many(lines).join("; ")))
    }

    pub(super) fn effects(&self, model: &Model) -> Vec<Effect> {
        let restricting = self
            .treatments
            .iter()
            .filter(|(treatment, object)| match treatment {
                Treatment::Overwrite => ACCESS.contains(&object.id.part) || is_restriction(object),
                Treatment::Add => is_restriction(object),
                Treatment::Skip(_) => false,
            });
        let hit = restricting
            .filter_map(|(_, object)| hit_clients(model, object))
            .take(NAMED);
        hit.chain(self.summary().into_iter().map(Effect::change))
            .collect()
    }

    fn summary(&self) -> Vec<String> {
        let mut groups: BTreeMap<(Treatment, DefinitionsPart), Vec<String>> = BTreeMap::new();
        for (treatment, object) in &self.treatments {
            let names = groups.entry((*treatment, object.id.part)).or_default();
            names.push(object.id.name().to_string());
        }
        let lines =
            groups.into_iter().map(
                |((treatment, part), names)| match (treatment, part.words()) {
                    (Treatment::Overwrite, part) => format!("overwrites {part}: {}", and(names)),
                    (Treatment::Add, part) => format!("adds {part}: {}", some(names)),
                    (Treatment::Skip(why), part) => {
                        format!("skips {part} ({why}): {}", many(names).join(", "))
                    }
                },
            );
        lines.collect()
    }
}

fn many(mut names: Vec<String>) -> Vec<String> {
    let more = names.len().saturating_sub(NAMED);
    names.truncate(NAMED);
    names.extend((more > 0).then(|| format!("and {more} more")));
    names
}

fn limits<'a>(definitions: &'a Definitions, vhost: &str) -> Option<&'a DefinedObject> {
    definitions.named(
        DefinitionsPart::Parameters,
        &[vhost, "vhost-limits", "limits"],
    )
}

fn treatment(
    target: Target<'_>,
    cluster: Admission<'_>,
    saved: &DefinedObject,
) -> Option<Treatment> {
    let Target { model, now, .. } = target;
    let (part, name, present) = (
        saved.id.part,
        saved.text("name"),
        cluster.live.find(&saved.id),
    );
    let is_identity = part == DefinitionsPart::GlobalParameters
        && matches!(
            name,
            "internal_cluster_id"
                | "cluster_name"
                | "cluster_tags"
                | "imported_definition_hash_value"
        );
    let is_built_in = part == DefinitionsPart::Exchanges && is_reserved(name);
    if is_identity || is_built_in || present.is_some_and(|it| it.is_like(saved)) {
        return None;
    }
    let mirrors = saved
        .policy()
        .is_some_and(|it| !it.definition.mirroring().is_empty());
    Some(match present {
        _ if mirrors && model.capability(now).has_mirroring() == Some(false) => {
            Treatment::Skip("this release has no mirrored queues")
        }
        None => obstacle(cluster, saved).map_or(Treatment::Add, Treatment::Skip),
        Some(it) if part == DefinitionsPart::Queues && it.queue_type() != saved.queue_type() => {
            Treatment::Skip("they exist with another type")
        }
        Some(_) if matches!(part, DefinitionsPart::Queues | DefinitionsPart::Exchanges) => {
            Treatment::Skip("they differ, but cannot be changed")
        }
        Some(_) if part == DefinitionsPart::Users && name == model.inventory.api.user => {
            Treatment::Skip("rmqtop would lose its own login")
        }
        Some(_) if !saved.id.is_comparable() => {
            Treatment::Skip("they exist, and the file has no password hash to compare")
        }
        Some(_) => Treatment::Overwrite,
    })
}

pub(super) fn is_reserved(name: &str) -> bool {
    name.is_empty() || name.starts_with("amq.")
}

/// Why a missing object cannot come back, though a broker may have exported it. An export omits exclusive
/// queues, for example, but has their bindings.
fn obstacle(cluster: Admission<'_>, object: &DefinedObject) -> Option<&'static str> {
    let will_exist = |part, field| {
        let name = object.text(field);
        let key = [object.text("vhost"), name];
        (part == DefinitionsPart::Exchanges && BUILT_IN.contains(&name))
            || cluster.live.named(part, &key).is_some()
            || cluster
                .saved
                .named(part, &key)
                .is_some_and(|it| obstacle(cluster, it).is_none())
    };
    let why = match object.id.part {
        DefinitionsPart::Queues | DefinitionsPart::Exchanges
            if is_reserved(object.text("name")) =>
        {
            Some("their names are reserved for the broker")
        }
        DefinitionsPart::Queues => {
            let is_transient = object.fields.get("durable").is_some_and(|it| it == false);
            (is_transient && cluster.denies("transient_nonexcl_queues"))
                .then_some("this cluster allows no transient queues")
        }
        DefinitionsPart::Bindings => {
            let is_to_queue = object.text("destination_type") == "queue";
            let part = if is_to_queue {
                DefinitionsPart::Queues
            } else {
                DefinitionsPart::Exchanges
            };
            let has_ends =
                will_exist(DefinitionsPart::Exchanges, "source") && will_exist(part, "destination");
            (!has_ends).then_some("their queue or exchange is exclusive or missing")
        }
        DefinitionsPart::TopicPermissions => {
            let is_needed = cluster.has(Feature::TopicPermissionNeedsExchange)
                && !object.text("exchange").is_empty();
            (is_needed && !will_exist(DefinitionsPart::Exchanges, "exchange"))
                .then_some("their exchange is missing")
        }
        DefinitionsPart::Vhosts
        | DefinitionsPart::Users
        | DefinitionsPart::Permissions
        | DefinitionsPart::GlobalParameters
        | DefinitionsPart::Parameters
        | DefinitionsPart::Policies
        | DefinitionsPart::Exchanges => None,
    };
    // A faulty entry is refused, not skipped.
    why.filter(|_| cluster.check(object).is_ok())
}

/// Whether clients may do everything until such an object exists.
pub(super) fn is_restriction(object: &DefinedObject) -> bool {
    let is_limit =
        matches!(object.id.key.as_slice(), [_, component, _] if component == "vhost-limits");
    object.id.part == DefinitionsPart::TopicPermissions
        || (object.id.part == DefinitionsPart::Parameters && is_limit)
}

/// What a saved user, permission or limit means for the clients that are connected.
fn hit_clients(model: &Model, saved: &DefinedObject) -> Option<Effect> {
    let own = |field| Shown::new(saved.text(field));
    if saved.id.part == DefinitionsPart::Users {
        let clients = clients_of(model, Some(saved.text("name")), None)?;
        return Some(Effect::interruption(format!(
            "{} gets its saved password and tags; with a newer password, {clients} cannot come back",
            own("name")
        )).of_kind(Kind::Outage));
    }
    if saved.id.part == DefinitionsPart::Parameters {
        let vhost = VhostName::new(saved.id.key.first()?);
        let clients = clients_of(model, None, Some(&vhost))?;
        let words = format!(
            "vhost {vhost} gets its saved limits, which can keep {clients} from coming back"
        );
        return Some(Effect::interruption(words).of_kind(Kind::Outage));
    }
    let clients = clients_of(
        model,
        Some(saved.text("user")),
        Some(&VhostName(own("vhost"))),
    )?;
    let patterns = ["configure", "write", "read"]
        .into_iter()
        .filter(|field| saved.fields.get(field).is_some())
        .map(|field| format!("{field} '{}'", own(field)));
    Some(
        Effect::interruption(format!(
            "the saved {} of {} in vhost {} may refuse {clients}: {}",
            saved.id.part.words(),
            own("user"),
            own("vhost"),
            and(patterns)
        ))
        .of_kind(Kind::Outage),
    )
}

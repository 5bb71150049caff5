//! Judges releases, feature flags, and the results of an upgrade or a migration.

use super::disk::own_word;
use crate::prelude::*;
use rmqtop_model::queues::migration::holding;
use rmqtop_model::{DataReport, DefinitionsPart, Goal, Marker, Resource, ResourcePage, Version};
use serde_json::Value;
use std::collections::BTreeMap;

/// The running members whose release is known, the oldest first.
pub(crate) fn releases(model: &Model, now: Moment) -> Vec<(Version, NodeName)> {
    let running = model
        .nodes(now)
        .into_iter()
        .filter(|it| it.state == NodeState::Running && it.member != Some(false));
    let mut releases: Vec<_> = running
        .filter_map(|it| Some((it.version?.clone(), it.name)))
        .collect();
    releases.order();
    releases
}

pub(crate) fn one_series(Target { model, now, .. }: Target<'_>) -> Judgement {
    let mut all = releases(model, now);
    all.retain(|_| model.sees_members());
    match all.first().zip(all.last()) {
        None => unknown("the releases of the members are not known"),
        Some(((old, _), (new, _))) if old.series() == new.series() => {
            yes(format!("the oldest runs {old}"))
        }
        Some(((old, behind), (new, ahead))) => {
            no(format!("{behind} runs {old}, and {ahead} runs {new}"))
                .instead(format!("finish the upgrade to {new} first"))
        }
    }
}

/// Whether a version is the release, or of the series, that an operator has named.
pub(crate) fn is_named(version: &Version, name: &Shown) -> bool {
    let (major, minor, patch) = version.numbers;
    format!("{major}.{minor}.{patch}.").starts_with(&format!("{name}."))
}

pub(crate) fn runs_release(
    model: &Model,
    node: &NodeName,
    release: &Shown,
    members: &[NodeName],
    now: Moment,
) -> Result<Judgement, String> {
    let own = own_word(
        model,
        node,
        &model.node_releases,
        SourceKind::NodeRelease,
        now,
    )?;
    let holds = is_named(&Version::parse(own.version.raw()), release)
        && members.iter().all(|it| own.members.contains(it));
    Ok(so(
        holds,
        format!(
            "{node} reports RabbitMQ {}, and the members {}",
            own.version,
            and(&own.members)
        ),
    ))
}

pub(crate) fn beside_data(data: &DataReport, path: &str) -> Judgement {
    if data.aside.iter().any(|it| it.raw() == path) {
        yes(format!("{path} exists"))
    } else {
        no(format!("there is no {path}"))
    }
}

pub(crate) fn flags(model: &Model) -> Result<&ResourcePage, String> {
    model
        .resources
        .of(&Subject::Resources(Resource::Flags))
        .and_then(|it| it.last())
        .ok_or_else(|| "the feature flags could not be listed".to_owned())
}

pub(crate) fn flag_enabled(model: &Model, flag: &Shown) -> Result<Judgement, String> {
    let row = flags(model)?
        .rows
        .iter()
        .find(|it| it.cell(0).word() == flag.raw());
    let state = row
        .ok_or_else(|| format!("the broker lists no feature flag {flag}"))?
        .cell(1)
        .word();
    Ok(so(state == "enabled", format!("{flag} is {state}")))
}

pub(crate) fn migrated(
    model: &Model,
    (vhost, queues): (&VhostName, &[QueueName]),
    goal: Goal,
    now: Moment,
) -> Result<Judgement, String> {
    let all = model
        .definitions
        .known(SourceKind::Definitions, now)?
        .of(DefinitionsPart::Queues);
    let is_quorum = |fields: &Value| {
        fields
            .pointer("/arguments/x-queue-type")
            .is_some_and(|it| it == "quorum")
    };
    let declared: BTreeMap<QueueName, bool> = all
        .filter(|it| it.text("vhost") == vhost.0.raw())
        .map(|it| (QueueName::new(it.text("name")), is_quorum(&it.fields)))
        .into_map();
    let left: Vec<_> = queues
        .iter()
        .filter(|it| {
            declared.get(it) != Some(&goal.is_quorum()) || declared.contains_key(&holding(it))
        })
        .collect();
    Ok(if !left.is_empty() {
        no(format!("not migrated: {}", some(left)))
    } else if let Some(marker) = declared.keys().find_map(Marker::of) {
        no(format!(
            "the run {} has not finished its migration",
            marker.run
        ))
    } else {
        let queues = count(queues.len(), &format!("{goal} queue"));
        yes(format!("{queues}, and no holding queue"))
    })
}

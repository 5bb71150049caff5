//! Owns `upgrade-advice`: the upgrade path from the cluster's release to a newer one, step by step.
//! It sends nothing: whoever manages the hosts installs the packages.

use super::rolling_restart;
use crate::model::broker::Version;
use crate::model::policy::PolicyRule;
use crate::model::policy::keys::KEYS;
use crate::model::resource::{Resource, stable_flags};
use crate::model::series::{NEWEST, Series, UPGRADES, Upgrade, way};
use crate::runbook::prelude::*;

pub(in crate::runbook) static UPGRADE_ADVICE: RunbookSpec = RunbookSpec {
    name: "upgrade-advice",
    known_as: &["apt upgrade", "enable_feature_flag"],
    words: "show the upgrade path; changes nothing",
    details: "Lists the releases in between, the Erlang version for each, any obstacles, and the \
        order in which to upgrade the members.",
    args: &[Arg {
        key: "to",
        takes: Takes::Text(|text| fault(text.parse::<Series>())),
        value: "VERSION",
        help: "the target release; by default the newest that rmqtop knows",
        ask: Some(|_| {
            let series = UPGRADES.iter().rev().map(|upgrade| upgrade.to.to_string());
            Prompt::pick(series.map(|it| Choice::new(&it, &it)).collect())
        }),
        ..OPTION
    }],
    tier: |_| Tier::Change,
    forbids: no_member_runs,
    asks: &[
        Ask::Of(SourceKind::Policies),
        Ask::Of(SourceKind::OperatorPolicies),
        Ask::Maintenance,
    ],
    is_advice: true,
    looks_into: |_| vec![Subject::Resources(Resource::Flags)],
    ..USUAL
};

/// The target is the member that is asked.
pub(in crate::runbook) fn plan(target: Target<'_>, to: Option<Series>) -> Result<Plan, Refusal> {
    let Target { model, now, .. } = target;
    let mut checks = Checks::new(target.action);
    let releases = releases(model, now);
    let (Some(here), Some(last)) = (releases.first(), releases.last()) else {
        return checks.refuse(
            "the release of the cluster is not known",
            "see rmqtop status",
        );
    };
    if here.0 != last.0 {
        let reason = format!("the members run {} and {}", here.0, last.0);
        return checks.refuse(reason, format!("upgrade the others to {} first", last.0));
    }
    let (here, version) = here;
    let to = to.unwrap_or_else(|| NEWEST.max(*here));
    if to < *here {
        let reason =
            format!("the cluster runs {version}, and RabbitMQ cannot be downgraded to {to}");
        return checks.refuse(reason, "set up another cluster, and move the clients there");
    }
    let Some(steps) = way(*here, to) else {
        let reason = format!("rmqtop knows no upgrade path from {here} to {to}");
        return checks.refuse(reason, "see rabbitmq.com/docs/upgrade");
    };
    let is_khepri = model.capability(now).store == Some(MetadataStore::Khepri);
    if *here == MIRRORS_LAST && is_khepri && !steps.is_empty() {
        let reason = "Khepri of RabbitMQ 3.13 cannot be upgraded";
        return checks.refuse(reason, "set up another cluster, and move the clients there");
    }
    let names = std::iter::once(*here).chain(steps.iter().map(|step| step.to));
    let names: Vec<String> = names.map(|series| series.to_string()).collect();
    checks.found(&UPGRADE_WAY, yes(names.join(" → ")));
    for check in [&PARTITION, &ALARMS, &WHOLE] {
        checks.advise(check, target);
    }
    checks.found(&FLAGS_ENABLED, flags(model));
    checks.found(&KEPT_BY_UPGRADE, kept(model, version, to, now));
    checks.plan(target, advice(target, version, &steps), Vec::new())
}

/// The last series with mirrored queues. Its Khepri was an experiment.
const MIRRORS_LAST: Series = Series(3, 13);

/// The releases of the running members, the lowest first.
fn releases(model: &Model, now: Moment) -> Vec<(Series, Version)> {
    let nodes = model.nodes(now).into_iter();
    let running =
        nodes.filter(|view| view.state == NodeState::Running && view.member != Some(false));
    let mut releases: Vec<(Series, Version)> = running
        .filter_map(|view| {
            let version = view.stats?.version.clone()?;
            let (major, minor) = version.series();
            Some((Series(major, minor), version))
        })
        .collect();
    releases.sort_by_key(|(series, version)| (*series, version.numbers));
    releases
}

/// The manual steps, in order.
fn advice(target: Target<'_>, version: &Version, steps: &[&Upgrade]) -> Vec<String> {
    let mut lines = vec![
        "enable each stable feature flag by name first (`rabbitmqctl enable_feature_flag NAME`): a newer node \
         does not start if a required flag is disabled. Leave out khepri_db, which `all` includes from 4.2 \
         on: it migrates the metadata to Khepri, with no way back"
            .to_owned(),
    ];
    lines.extend(stages(version, steps));
    let order = and(rolling_restart::order(target.model, &[], target.now));
    lines.push(format!(
        "for each release, one node at a time ({order}): drain NODE, stop-node NODE, copy its data \
         directory, install the packages, start-node NODE"
    ));
    lines.push("after each release, enable its feature flags: the next one needs them".to_owned());
    lines.push("the copies are the only way back: RabbitMQ cannot be downgraded".to_owned());
    lines
}

/// The upgrades, one per line.
fn stages(version: &Version, steps: &[&Upgrade]) -> Vec<String> {
    let (major, minor) = version.series();
    let mut before = Series(major, minor);
    if steps.is_empty() {
        return vec![format!("upgrade to the latest {before}")];
    }
    let mut patch = version.numbers.2;
    let mut lines = Vec::new();
    for step in steps {
        let lowest = step.lowest(before).unwrap_or(0);
        if patch < lowest {
            lines.push(format!("upgrade to {before}.{lowest} or a later {before}"));
        }
        if before == MIRRORS_LAST {
            lines.push(
                "replace mirrored queues with quorum queues, and remove ha-mode from every policy: \
                 RabbitMQ 4.0 and later does not start while any policy sets it"
                    .to_owned(),
            );
        }
        if !step.first.is_empty() {
            lines.push(format!("before {}: {}", step.to, step.first));
        }
        lines.push(format!(
            "upgrade to the latest {}, with Erlang {}",
            step.to, step.erlang
        ));
        // Assume that the latest patch release gets installed.
        (before, patch) = (step.to, u16::MAX);
    }
    lines
}

/// Whether every stable feature flag is enabled.
fn flags(model: &Model) -> Answer {
    let page = model.resources.of(&Subject::Resources(Resource::Flags));
    let Some(page) = page.and_then(|page| page.last()) else {
        return unknown("the feature flags could not be listed");
    };
    let (on, off) = stable_flags(page);
    if off.is_empty() {
        return yes(format!(
            "{} are enabled",
            count(on.len(), "stable feature flag")
        ));
    }
    no(format!("not enabled: {}", some(off)))
}

/// The features that the cluster uses but the target release no longer has.
fn kept(model: &Model, version: &Version, to: Series, now: Moment) -> Answer {
    let later = Version::parse(&to.to_string());
    let mut gone = Vec::new();
    let operators = model.operator_policies.last().into_iter().flatten();
    for policy in model.policies.last().into_iter().flatten().chain(operators) {
        let keys = PolicyRule::of(policy).map(|rule| rule.definition.keys());
        let is_lost = |name: &String| {
            let mut known = KEYS.iter().filter(|key| key.name == name);
            known.any(|key| key.exists_in(Some(version)) && !key.exists_in(Some(&later)))
        };
        let keys = keys.into_iter().flatten().map(|(name, _)| name);
        let lost: Vec<String> = keys.filter(is_lost).collect();
        if !lost.is_empty() {
            let (lost, name) = (and(lost), &policy.name);
            gone.push(format!("{to} has no {lost}, which the policy {name} sets"));
        }
    }
    let ram = model.nodes(now).into_iter();
    let ram = ram.filter(|view| view.node_type == Some(NodeType::Ram));
    let ram: Vec<_> = ram.map(|view| view.name).collect();
    if !ram.is_empty() && to >= Series(4, 3) {
        gone.push(format!("{to} has no RAM members: {}", and(ram)));
    }
    if !gone.is_empty() {
        return no(gone);
    }
    match model.policies.last() {
        None => unknown("the policies are not known"),
        Some(_) => yes("no policy visible to this user uses a removed key"),
    }
}

#[cfg(test)]
mod tests {
    use super::stages;
    use crate::model::broker::Version;
    use crate::model::series::{NEWEST, Series, way};

    #[test]
    fn each_intermediate_release_is_listed_with_its_requirements() {
        let advice = |from: &str| {
            let version = Version::parse(from);
            let (major, minor) = version.series();
            stages(&version, &way(Series(major, minor), NEWEST).unwrap())
        };
        let lines = advice("3.11.5");
        assert_eq!(lines[0], "upgrade to 3.11.18 or a later 3.11");
        assert_eq!(lines[1], "upgrade to the latest 3.12, with Erlang 25 or 26");
        assert!(lines[3].contains("ha-mode"), "{lines:#?}");
        assert_eq!(lines[4], "upgrade to the latest 4.2, with Erlang 27");
        assert!(lines[5].contains("khepri_db"), "{lines:#?}");
        assert_eq!(lines.len(), 7);
        assert!(!advice("4.0.5").concat().contains("ha-mode"));
        assert_eq!(advice("4.3.1"), ["upgrade to the latest 4.3"]);
    }
}

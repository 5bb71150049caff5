//! Owns `upgrade-advice`: the upgrade path from the cluster's release to a newer one, step by step.
//! It sends nothing: whoever manages the hosts installs the packages.

use super::{obstacles, removals};
use crate::catalog::cluster::rolling_restart;
use crate::conditions::judge::upgrade::releases;
use crate::prelude::*;
use rmqtop_model::cluster::upgrade_paths::{ALL_UPGRADES, NEWEST, way};
use rmqtop_model::{ReleaseSeries, Resource, Upgrade, Version};

pub(crate) static UPGRADE_ADVICE: RunbookSpec = RunbookSpec {
    name: "upgrade-advice",
    known_as: &["apt list --upgradable"],
    words: "show the upgrade path; changes nothing",
    details: "Lists the releases in between, the Erlang version for each, any obstacles, and the \
        order in which to upgrade the members.",
    args: &[Arg {
        key: "to",
        takes: Takes::Text(|text| fault(text.parse::<ReleaseSeries>())),
        value: "VERSION",
        help: "the target release; by default the newest that rmqtop knows",
        ask: Some(|_| {
            let series = ALL_UPGRADES
                .iter()
                .rev()
                .map(|upgrade| upgrade.to.to_string());
            Prompt::pick(series.map(|it| Choice::new(&it, &it)).collect())
        }),
        ..OPTION
    }],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    is_advice: true,
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::Policies),
            Ask::Of(SourceKind::OperatorPolicies),
            Ask::Maintenance,
            Ask::Queues,
            Ask::Of(SourceKind::Connections),
            Ask::Of(SourceKind::Channels),
            Ask::Of(SourceKind::NodeRelease),
            Ask::Of(SourceKind::Settings),
        ],
        looks_into: |_| vec![Subject::Resources(Resource::Flags)],
        follow_ups: whole_vhosts,
        ..API_ONLY
    },
    ..USUAL
};

/// The oldest release that a member runs, and the upgrades from there. A mixed cluster first finishes the one
/// that has begun.
pub(super) fn path(
    checks: &mut Checks<'_>,
    Target { model, now, .. }: Target<'_>,
    to: Option<ReleaseSeries>,
) -> Result<(Version, ReleaseSeries, Vec<&'static Upgrade>), Refusal> {
    const ELSEWHERE: &str = "set up another cluster, and move the clients there";
    let releases = releases(model, now);
    let (Some((oldest, _)), Some((newest, _))) = (releases.first(), releases.last()) else {
        return checks.refuse(
            "the release of the cluster is not known",
            format!("see {}", model.aim.bare(Rmqtop::Status)),
        );
    };
    let (here, ahead) = (series_of(oldest), series_of(newest));
    let to = to.unwrap_or_else(|| NEWEST.max(ahead));
    if to < ahead {
        return checks.refuse(
            format!("the cluster runs {newest}, and RabbitMQ cannot be downgraded to {to}"),
            ELSEWHERE,
        );
    }
    let Some(steps) = way(here, ahead)
        .zip(way(ahead, to))
        .map(|(begun, rest)| [begun, rest].concat())
    else {
        return checks.refuse(
            format!("rmqtop knows no upgrade path from {here} to {to}"),
            "see rabbitmq.com/docs/upgrade",
        );
    };
    if here == MIRRORS_LAST
        && model.capability(now).store == Some(MetadataStore::Khepri)
        && !steps.is_empty()
    {
        return checks.refuse("Khepri of RabbitMQ 3.13 cannot be upgraded", ELSEWHERE);
    }
    let names: Vec<String> = std::iter::once(here)
        .chain(steps.iter().map(|it| it.to))
        .map(String::from)
        .collect();
    checks.found(&UPGRADE_WAY, yes(names.join(" → ")));
    Ok((oldest.clone(), to, steps))
}

pub(super) fn series_of(version: &Version) -> ReleaseSeries {
    ReleaseSeries(version.numbers.0, version.numbers.1)
}

pub(crate) fn plan(target: Target<'_>, to: Option<ReleaseSeries>) -> Result<Draft, Refusal> {
    let mut checks = Checks::new(target.action);
    let (version, to, steps) = path(&mut checks, target, to)?;
    for check in [&PARTITION, &ALARMS, &WHOLE, &ONE_RELEASE] {
        checks.advise(check, target);
    }
    checks.found(&FLAGS_ENABLED, obstacles::flags(target));
    checks.found(&KEPT_BY_UPGRADE, obstacles::removed(target, &version, to));
    checks.found(&NEW_DEFAULTS, obstacles::new_defaults(target, &version, to));
    removals::check(&mut checks, target, &version, to);
    let advice = advice(target, &version, &steps)
        .into_iter()
        .map(Effect::change);
    checks.plan(target, advice.collect(), Vec::new())
}

/// The last series with mirrored queues. Its Khepri was an experiment.
const MIRRORS_LAST: ReleaseSeries = ReleaseSeries(3, 13);

/// The manual steps, in order.
fn advice(target: Target<'_>, version: &Version, steps: &[&Upgrade]) -> Vec<String> {
    let khepri = match target.model.capability(target.now).store {
        Some(MetadataStore::Khepri) => "",
        _ => {
            ". Leave out khepri_db until 4.2: it migrates the metadata to Khepri, with no way back"
        }
    };
    let mut lines = vec![format!(
        "if a stable feature flag is disabled, enable it first (feature-enable): a newer node \
         does not start if a required flag is disabled{khepri}"
    )];
    lines.extend(stages(version, steps));
    let order = rolling_restart::order(target.model, &[], target.now);
    let order = if target.model.sees_members() {
        format!(" ({})", and(order))
    } else {
        let limit = "this user sees only its own virtual hosts and connections, and no members: others \
                     may have obstacles too";
        lines.insert(0, limit.to_owned());
        String::new()
    };
    lines.push(format!(
        "for each release, one node at a time{order}: upgrade --to VERSION --install-command CMD, \
         which copies its data first"
    ));
    lines.push("after each release, enable its feature flags: the next one needs them".to_owned());
    lines.push("the copies are the only way back: RabbitMQ cannot be downgraded".to_owned());
    lines
}

/// The upgrades, one per line.
fn stages(version: &Version, steps: &[&Upgrade]) -> Vec<String> {
    let (major, minor) = version.series();
    let mut before = ReleaseSeries(major, minor);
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
                "replace mirrored queues with quorum queues (quorum-advice), and remove ha-mode from every policy: \
                 RabbitMQ 4.0 and later does not start while any policy sets it"
                    .to_owned(),
            );
        }
        for passed in ALL_UPGRADES {
            if before < passed.to && passed.to <= step.to && !passed.first.is_empty() {
                lines.push(format!("before {}: {}", step.to, passed.first));
            }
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

#[cfg(test)]
mod tests {
    use super::stages;
    use rmqtop_model::cluster::upgrade_paths::{NEWEST, way};
    use rmqtop_model::{ReleaseSeries, Version};

    #[test]
    fn each_intermediate_release_is_listed_with_its_requirements() {
        let advice = |from: &str| {
            let version = Version::parse(from);
            let (major, minor) = version.series();
            stages(&version, &way(ReleaseSeries(major, minor), NEWEST).unwrap())
        };
        let lines = advice("3.11.5");
        assert_eq!(lines[0], "upgrade to 3.11.18 or a later 3.11");
        assert_eq!(lines[1], "upgrade to the latest 3.12, with Erlang 25 or 26");
        assert!(lines[3].contains("ha-mode"), "{lines:#?}");
        assert_eq!(lines[4], "upgrade to the latest 4.2, with Erlang 27");
        assert!(lines[5].contains("khepri_db"), "{lines:#?}");
        assert_eq!(lines.len(), 7);
        assert!(!advice("4.0.5").concat().contains("ha-mode"));
        assert_eq!(advice("4.4.1"), ["upgrade to the latest 4.4"]);
        assert!(!advice("4.3.1").concat().contains("khepri_db"));
    }
}

//! `upgrade`: a rolling restart that copies each member's data and installs a newer release while it is stopped.

use super::upgrade_advice::{path, series_of};
use super::{obstacles, removals};
use crate::catalog::cluster::rolling_restart;
use crate::conditions::judge::disk;
use crate::conditions::judge::upgrade::{is_named, releases};
use crate::prelude::*;
use crate::steps::for_member;
use rmqtop_commands::{ReleaseChange, ReleaseVerb};
use rmqtop_model::cluster::upgrade_paths::way;
use rmqtop_model::text::format::bytes;
use rmqtop_model::{ReleaseSeries, Resource, Stamp, Version};

pub(crate) static UPGRADE: RunbookSpec = RunbookSpec {
    name: "upgrade",
    known_as: &["apt upgrade"],
    group: Group::Upgrades,
    words: "upgrade one member at a time, by one supported hop",
    details: "Each member is drained and stopped, its data is copied, your command installs the release, and the \
        member is started and verified. Members that run it already are skipped.",
    args: &[
        Arg {
            key: "to",
            place: Place::Needed,
            takes: Takes::Text(|text| fault(text.parse::<ReleaseSeries>())),
            value: "VERSION",
            help: "the series or release that the command installs",
            ..OPTION
        },
        Arg {
            key: "install-command",
            place: Place::Needed,
            takes: Takes::Text(|text| {
                if text.trim().is_empty() {
                    Err("give a command".to_owned())
                } else {
                    Ok(())
                }
            }),
            value: "CMD",
            label: "command",
            help: "runs as root on each host; it is shown and journalled, so keep secrets out of it",
            ..OPTION
        },
        Arg {
            key: "only",
            place: Place::Options,
            value: "NODE",
            label: "members",
            help: "only these members",
            ask: Some(|asking| Prompt::Marks(asking.nodes(), Marked::All)),
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::Loss,
    forbids: no_member_runs,
    takes_down: Down::Current,
    takes_out: true,
    outside: Some(Outside {
        programs: &[Program::Broker],
        why: "whose release comes from its image",
        instead: || {
            advice!(
                "follow {}: drain, {}, replace the container, {}",
                Runbook::UpgradeAdvice.named(),
                Runbook::StopNode.named(),
                Runbook::StartNode.named()
            )
        },
    }),
    requires: Requirements {
        asks: &[
            Ask::Queues,
            Ask::Maintenance,
            Ask::Mirrors,
            Ask::Of(SourceKind::OperatorPolicies),
            Ask::Of(SourceKind::Connections),
            Ask::Of(SourceKind::Channels),
            Ask::Of(SourceKind::NodeRelease),
            Ask::Of(SourceKind::Settings),
            Ask::Of(SourceKind::Data),
            Ask::Of(SourceKind::DataSpace),
        ],
        looks_into: |_| vec![Subject::Resources(Resource::Flags)],
        follow_ups: whole_vhosts,
        optional_tag: Some((
            ADMINISTRATOR,
            "on RabbitMQ 3.x, to read feature flags and synchronise mirrors",
        )),
        ..on_hosts(&[Tool::Ctl, Tool::Service, Tool::Upgrade, Tool::Queues])
    },
    ..USUAL
};

const COMMAND_DEADLINE: Duration = Duration::from_secs(3600);
const BOOT_DEADLINE: Duration = Duration::from_mins(15);
const VERIFY_DEADLINE: Duration = Duration::from_secs(20);

fn check_hop(checks: &mut Checks<'_>, target: Target<'_>, to: &Shown) -> Result<(), Refusal> {
    let wanted = Version::parse(to.raw());
    let (from, series, hops) = path(checks, target, Some(series_of(&wanted)))?;
    let all = releases(target.model, target.now);
    if let Some((newer, node)) = all
        .iter()
        .find(|(it, _)| it.numbers > wanted.numbers && !is_named(it, to))
    {
        return Err(checks.refused(format!(
            "{node} runs {newer}, and RabbitMQ cannot be downgraded to {to}"
        )));
    }
    let Some(hop) = hops.first() else {
        removals::check(checks, target, &from, series);
        return Ok(());
    };
    let patch = hop
        .lowest(series_of(&from))
        .filter(|it| from.numbers.2 < *it);
    if hops.len() > 1 || patch.is_some() {
        let next = patch.map_or_else(
            || hop.to.to_string(),
            |it| format!("{}.{it} or later", series_of(&from)),
        );
        return checks.refuse(
            format!("RabbitMQ does not support an upgrade from {from} to {to} in one hop"),
            advice!(
                "upgrade to {next} first; see {}",
                Runbook::UpgradeAdvice.named()
            ),
        );
    }
    checks.found(
        &KEPT_BY_UPGRADE.forbidding(),
        obstacles::removed(target, &from, series),
    );
    checks.found(&FLAGS_ENABLED.forbidding(), obstacles::flags(target));
    checks.found(
        &NEW_DEFAULTS,
        obstacles::new_defaults(target, &from, series),
    );
    removals::check(checks, target, &from, series);
    Ok(())
}

fn room(
    Target {
        model, node, now, ..
    }: Target<'_>,
) -> Judgement {
    let limit = model
        .node(node, now)
        .stats
        .and_then(|it| it.disk_free_limit)
        .unwrap_or(0);
    disk::own_word(model, node, &model.data_spaces, SourceKind::DataSpace, now).map_or_else(
        unknown,
        |space| {
            if let Some(objection) = disk::other_data_uncopied(node, space) {
                return objection;
            }
            let free = space.free.saturating_sub(limit);
            so(
                free > space.needed(),
                format!(
                    "the data of {node} takes {}, and {} are free above its disk space limit",
                    bytes(space.needed()),
                    bytes(free)
                ),
            )
            .instead("free some space, for instance the copies of earlier upgrades")
        },
    )
}

fn copy_of(target: Target<'_>, to: &Shown) -> Result<ReleaseChange, String> {
    let Target {
        model, node, now, ..
    } = target;
    let data = disk::data(model, node, now)?;
    if !data.holds.iter().any(|it| it.raw() == node.as_str()) {
        return Err(format!(
            "{} holds no data of {node}, so a copy of it could not be used to roll back",
            data.dir
        ));
    }
    let from = disk::own_word(
        model,
        node,
        &model.node_releases,
        SourceKind::NodeRelease,
        now,
    )?
    .version
    .clone();
    let space = disk::own_word(model, node, &model.data_spaces, SourceKind::DataSpace, now);
    Ok(ReleaseChange {
        node: node.clone(),
        service: target.service(),
        dir: data.dir.clone(),
        other_dirs: space?.other_folders(),
        stamp: Stamp::new(now.wall),
        from,
        to: to.clone(),
        verb: ReleaseVerb::CopyData,
    })
}

fn verify(target: Target<'_>, to: &Shown) -> Step {
    let (node, members) = (
        target.node,
        rolling_restart::order(target.model, &[], target.now),
    );
    target
        .step(
            "verify",
            format!("verify that {node} runs {to} in this cluster"),
            VERIFY_DEADLINE,
        )
        .done_when([Question::runs_release(node, to, members)])
}

fn while_stopped(target: Target<'_>, copy: &ReleaseChange, command: &Shown) -> Vec<Step> {
    let node = target.node;
    let step = |id, title, deadline, verb| {
        target
            .step(id, title, deadline)
            .sends(Change::Release(Box::new(ReleaseChange {
                verb,
                ..copy.clone()
            })))
    };
    let (is_down, is_copied) = (target.down(), Question::beside_data(node, copy.copy()));
    vec![
        step(
            "copy-data",
            disk::copy_title(node, &copy.dir, &copy.other_dirs, &copy.stamp),
            COMMAND_DEADLINE,
            ReleaseVerb::CopyData,
        )
        .only_if([is_down.clone()])
        .proved_by([is_copied.clone()]),
        step(
            "install",
            format!("install {} for {node}: {command}", copy.to),
            COMMAND_DEADLINE,
            ReleaseVerb::Install(command.clone()),
        )
        .only_if([is_down, is_copied])
        .proved_by([Question::beside_data(node, copy.marker())]),
        step(
            "start-node",
            format!("start {} of {node}", copy.service),
            BOOT_DEADLINE,
            ReleaseVerb::Boot,
        )
        .proved_by(target.serves()),
        verify(target, &copy.to),
    ]
}

pub(crate) fn plan(
    asked: Asked<'_>,
    to: &Shown,
    command: &Shown,
    only: &[NodeName],
) -> Result<Draft, Refusal> {
    let Asked { action, model, now } = asked;
    let (mut checks, to) = (Checks::new(action), &Shown::new(to.raw().trim()));
    check_hop(&mut checks, asked.anywhere()?, to)?;
    let (members, running) = (
        rolling_restart::order(model, only, now),
        releases(model, now),
    );
    let all = members
        .iter()
        .map(|node| asked.at(node))
        .collect::<Result<Vec<_>, _>>()?;
    let (done, targets): (Vec<_>, Vec<_>) = all.into_iter().partition(|it| {
        running
            .iter()
            .any(|(version, node)| node == it.node && is_named(version, to))
    });
    let mut steps: Vec<Step> = done
        .iter()
        .flat_map(|it| for_member(it.node, vec![verify(*it, to)]))
        .collect();
    let Some(first) = targets.first().copied() else {
        return checks.plan(
            asked,
            vec![Effect::change(format!("nothing: they run {to} already")).leading()],
            steps,
        );
    };
    rolling_restart::check(&mut checks, first, &targets)?;
    checks.found(
        &COPY_FITS,
        Judgement::gravest(targets.iter().copied().map(room)),
    );
    checks.verdict()?;
    let copies = targets
        .iter()
        .map(|it| copy_of(*it, to))
        .collect::<Result<Vec<_>, _>>()
        .map_err(|why| checks.refused(why))?;
    steps.extend(rolling_restart::one_by_one(&targets, &[], |target| {
        copies
            .iter()
            .filter(|it| it.node == *target.node)
            .flat_map(|it| while_stopped(target, it, command))
            .collect()
    }));
    let effects = effects(&targets, to);
    let paths: BTreeSet<String> = copies.iter().map(|it| it.copy() + "*").into_set();
    let mut closing = vec![format!(
        "once all members work well on {to}: run feature-enable, and remove {} from the hosts",
        and(paths)
    )];
    closing.extend(rolling_restart::uneven_clients(first));
    let stage = rolling_restart::stage(&steps, &targets, "upgrade it");
    let plan = checks.plan(first, effects, steps)?.staged(stage);
    Ok(plan.closing(closing).copying(vec![first.node.clone()]))
}

fn effects(targets: &[Target<'_>], to: &Shown) -> Vec<Effect> {
    let mut effects = vec![Effect::change(format!(
        "a member that has booted with {to} cannot be downgraded"
    ))];
    let hop = way(ReleaseSeries(3, 8), series_of(&Version::parse(to.raw())))
        .and_then(|it| it.last().copied());
    effects.extend(hop.map(|it| {
        Effect::change(format!(
            "your command has to provide Erlang {} too",
            it.erlang
        ))
    }));
    effects.extend(rolling_restart::effects(
        targets,
        &[],
        &format!("upgraded to {to}"),
    ));
    effects
}

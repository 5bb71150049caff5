//! Compares what a runbook requires with what this configuration and this login have. The plan, the
//! menu and `rmqtop rights` all get their answer here.

use super::judge::rule;
use crate::prelude::*;
use rmqtop_commands::broker::api::{ADMINISTRATORS, WATCHERS};
use rmqtop_commands::{HostLock, JournalPart, QueuesVerb, UnitName, UpgradeVerb};
use rmqtop_model::{Resource, RunId};
use std::collections::BTreeMap;
use std::sync::LazyLock;
use strum::IntoEnumIterator;

/// Programs by their names.
pub type Programs = BTreeSet<String>;

/// Why the API user or the SSH login certainly cannot carry out `action`. Where that depends on the
/// steps, only the plan can tell.
pub fn denied(action: &Action, model: &Model) -> Option<String> {
    unavailable(action.spec(), model).or_else(|| {
        let host = model.inventory.host_of(action.node()?)?;
        lacks_sudo(action.requirements().tools?, host, model)
    })
}

/// Why no action of this runbook is possible with this configuration and this user.
pub fn unavailable(spec: &RunbookSpec, model: &Model) -> Option<String> {
    let has_no_login =
        model.restrictions.probed.is_empty() && spec.runbook()?.requirements().runs_commands();
    let lack = lacks_ssh(spec, model).map(|why| {
        if has_no_login {
            "it needs SSH: rmqtop init root@HOST".to_owned()
        } else {
            why
        }
    });
    lack.or_else(|| {
        let user = model.user.last()?;
        let mut tags = spec.runbook()?.requirements().tags.iter();
        let tag = tags.find(|it| !user.has_any(it.names))?;
        Some(format!("the user {} lacks {}", user.name, tag.words()))
    })
}

/// A reason if the runbook needs a host that takes commands, and there is none.
pub fn lacks_ssh(spec: &RunbookSpec, model: &Model) -> Option<String> {
    host_obstacle(spec.runbook()?, model).map(|it| it.words())
}

/// A no if the access to the hosts rules the runbook out.
pub fn host_obstacle(runbook: Runbook, model: &Model) -> Option<Judgement> {
    let mut hosts = model.inventory.hosts.iter();
    if runbook.spec().is_advice || hosts.any(|it| model.takes_commands(it)) {
        return None;
    }
    let restrictions = &model.restrictions;
    if !runbook.requirements().runs_commands() {
        return restrictions.needs_host_lock.then(watch_only);
    }
    Some(if restrictions.probed.is_empty() {
        no("your configuration names no SSH destination").instead(
            "this runbook runs commands on the hosts; `rmqtop init root@HOST` sets that up",
        )
    } else {
        no("your configuration has a probe, which only watches")
            .instead("use a configuration with a login as root, or with `sudo = true`")
    })
}

/// Why a configuration with a probe changes nothing through the API either.
pub fn watch_only() -> Judgement {
    no("your configuration has a probe, which only watches")
        .instead("to allow the runbooks that need no SSH, set `api_changes = true` for the cluster")
}

/// Refuses if a requirement is known to be unmet. What is not known is left to the plan's own checks.
pub(crate) fn check(Asked { action, model, now }: Asked<'_>) -> Result<(), Refusal> {
    if let Some(answer) = host_obstacle(action.into(), model) {
        return Err(Checks::refusal(action, &HOST_ACCESS, answer));
    }
    let requirements = action.requirements();
    for tag in requirements.tags {
        let answer = rule::has_tag(model, tag.names, now);
        if answer.verdict == Verdict::Failed {
            return Err(Checks::refusal(action, &tag.check, answer));
        }
    }
    Ok(())
}

/// A no if the user is known to lack a permission in the virtual host of the action.
pub(crate) fn missing_permission(Asked { action, model, .. }: Asked<'_>) -> Option<Judgement> {
    let (vhost, user) = (action.vhost()?, &model.user.last()?.name);
    let wanted = action.requirements().permissions;
    // Messages may go through another login.
    let is_own = model.inventory.amqp.user.is_none();
    let lacking = model.permissions().ok()?.lacking(vhost.0.raw(), wanted);
    (is_own && !lacking.is_empty()).then(|| {
        let kinds = lacking.iter().map(|it| (<&str>::from(it), ".*"));
        let grant = Runbook::PermissionSet
            .with(kinds.chain([("user", user.raw()), ("vhost", vhost.0.raw())]));
        no(format!(
            "the user {user} has no permission to {} in vhost {vhost}",
            and(lacking)
        ))
        .instead(grant.map_or_default(|action| {
            advice!("grant it: {}", Suggestion::from(&action).bare(&model.aim))
        }))
    })
}

/// The list of permissions, which only an administrator may read.
pub(super) fn follow_ups(Asked { action, model, .. }: Asked<'_>) -> Vec<Fact> {
    let is_wanted = !action.requirements().permissions.is_empty()
        && model
            .user
            .last()
            .is_some_and(|it| it.has_any(ADMINISTRATORS));
    let list = Fact::Details(Subject::Resources(Resource::Permissions));
    Vec::from_iter(is_wanted.then_some(list))
}

/// A reason if `sudo` refuses each of these tools on this host.
fn lacks_sudo(tools: &[Tool], host: &HostEntry, model: &Model) -> Option<String> {
    let login = model.sudoers.get(&host.name)?.last()?;
    let mut refused = Programs::new();
    for change in tools.iter().filter_map(|it| sample(*it, host)) {
        let mut programs = for_change(&change, host);
        programs.retain(|program| login.is_refused(program));
        if programs.is_empty() {
            return None;
        }
        refused.extend(programs);
    }
    let (on, programs) = (&host.name, and(&refused));
    (!refused.is_empty()).then(|| {
        format!(
            "sudo on {on} refuses {programs}; see {}",
            model.aim.quoted(Rmqtop::Rights)
        )
    })
}

/// The runbooks of one family.
pub fn family(group: Group) -> impl Iterator<Item = Runbook> {
    Runbook::iter().filter(move |it| it.spec().group == group)
}

/// The runbooks of this family whose requests may need a tag beyond that for watching, with those tags.
pub fn tags(group: Group) -> &'static [(&'static [Runbook], &'static [&'static str])] {
    type Tags = &'static [&'static str];
    type Row = (&'static [Runbook], Tags);
    static BY_FAMILY: LazyLock<BTreeMap<Group, Vec<Row>>> = LazyLock::new(|| {
        let mut rows: BTreeMap<(Group, Tags), Vec<Runbook>> = BTreeMap::new();
        for runbook in Runbook::iter() {
            let requirements = runbook.requirements();
            let sometimes = requirements.optional_tag.as_ref().map(|(tag, _)| tag.names);
            let tags = requirements.tags.iter().map(|it| it.names).chain(sometimes);
            for names in tags.filter(|it| *it != WATCHERS) {
                let key = (runbook.spec().group, names);
                rows.entry(key).or_default().push(runbook);
            }
        }
        let mut all: BTreeMap<Group, Vec<Row>> = BTreeMap::new();
        for ((group, names), runbooks) in rows {
            all.entry(group).or_default().push((runbooks.leak(), names));
        }
        all
    });
    BY_FAMILY.get(&group).map_or(&[], Vec::as_slice)
}

/// The programs that these runbooks run as root on this host.
pub fn for_family(group: Group, host: &HostEntry) -> Programs {
    let programs = family(group).flat_map(|it| for_runbook(it, host));
    programs.chain(for_every_run()).into_set()
}

/// The programs without which the runbook cannot work on this host.
pub fn for_runbook(runbook: Runbook, host: &HostEntry) -> Programs {
    let Some(tools) = runbook.requirements().tools else {
        return Programs::new();
    };
    let changes = tools.iter().filter_map(|it| sample(*it, host));
    let programs = changes.flat_map(|change| for_change(&change, host));
    programs.chain(for_every_run()).into_set()
}

/// The programs that a plan needs on a host itself, up to a step that installs packages there.
pub fn programs_of(plan: &Plan, host: &HostEntry) -> Programs {
    let containers = &host.services.containers;
    let changes = plan.steps.iter().filter(|step| step.host == host.name);
    let changes = changes.filter_map(|step| step.change.as_ref());
    let before = changes.take_while(|change| !matches!(change, Change::Install { .. }));
    let program = |change: &Change| {
        let is_tool = matches!(
            change,
            Change::MakeUser { .. } | Change::EnableApi { .. } | Change::ForceStandalone { .. }
        );
        let program = if is_tool {
            "rabbitmqctl".to_owned()
        } else {
            change.argv().program
        };
        let is_contained = containers.broker.is_some() && program.starts_with("rabbitmq")
            || matches!(change, Change::Service { name, .. } if containers.has(name));
        (change.is_command() && program != "sh" && !is_contained).then_some(program)
    };
    before.filter_map(program).into_set()
}

/// Every run locks every host, and keeps a copy of its journal there.
fn for_every_run() -> Programs {
    let part = JournalPart {
        run: RunId(String::new()),
        from: 0,
        opens: true,
        text: String::new(),
    };
    [HostLock::new("").argv().program, part.argv().program].into_set()
}

fn for_change(change: &Change, host: &HostEntry) -> Programs {
    let argv = change.argv_in(&host.services.containers);
    let mut programs = for_every_run();
    programs.insert(argv.program.clone());
    if change.needs_unit() {
        programs.insert(UnitName::new("", 0, 0).start(argv).program);
    }
    programs
}

/// A change that runs this tool; `None` if the host has no use for it.
fn sample(tool: Tool, host: &HostEntry) -> Option<Change> {
    let (node, limit) = (host.node.clone(), Duration::ZERO);
    Some(match tool {
        Tool::Service => Change::Service {
            name: host.services.broker.clone(),
            verb: ServiceVerb::Start,
        },
        Tool::Ctl => Change::Ctl {
            node: node?,
            verb: CtlVerb::StopApp,
            limit,
        },
        Tool::Upgrade => Change::Upgrade {
            node: node?,
            verb: UpgradeVerb::Drain,
            limit,
        },
        Tool::Queues => Change::Queues {
            node: node?,
            verb: QueuesVerb::Rebalance,
            limit,
        },
    })
}

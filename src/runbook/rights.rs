//! Owns the rights that each family of runbooks needs, and why a runbook is out of reach for this login.

use super::plan::Plan;
use super::spec::{Group, RunbookSpec};
use crate::action::{Action, Runbook};
use crate::invocation::api::{ADMINISTRATORS, POLICYMAKERS};
use crate::invocation::journals::JournalPart;
use crate::invocation::keep::{HostLock, UnitName};
use crate::invocation::{Change, CtlVerb, QueuesVerb, ServiceVerb, UpgradeVerb};
use crate::model::Model;
use crate::model::inventory::{Access, HostEntry};
use crate::model::name::RunId;
use crate::model::words::and;
use std::collections::BTreeSet;
use std::time::Duration;

/// Programs by their names.
pub type Programs = BTreeSet<String>;

/// Why the API user or the SSH login certainly cannot carry out `action`. Where that depends on the
/// steps, only the plan can tell.
pub fn denied(action: &Action, model: &Model) -> Option<String> {
    lacks_tag(action, model).or_else(|| {
        let host = model.inventory.host_of(action.node()?)?;
        lacks_sudo(action.spec().group, host, model)
    })
}

/// A reason if no host takes commands. Even a write to the API needs one, for the lock and the journal.
pub fn lacks_ssh(spec: &RunbookSpec, model: &Model) -> Option<String> {
    let mut hosts = model.inventory.hosts.iter();
    let is_out_of_reach = !spec.is_advice && hosts.all(|host| host.access == Access::None);
    is_out_of_reach.then(|| "your configuration names no SSH destination".to_owned())
}

fn lacks_tag(action: &Action, model: &Model) -> Option<String> {
    let (spec, user) = (action.spec(), model.user.last()?);
    // The other families need their tags only for some steps.
    let mut needs = tags(spec.group)
        .iter()
        .filter(|_| matches!(spec.group, Group::Policies | Group::Definitions));
    let (_, tags) = needs.find(|(of, _)| of.iter().any(|it| it.spec() == spec))?;
    let lacks = || format!("the user {} lacks the tag {}", user.name, tags.join(" or "));
    (!user.has_any(tags)).then(lacks)
}

/// A reason if `sudo` refuses every command of the family on this host.
fn lacks_sudo(group: Group, host: &HostEntry, model: &Model) -> Option<String> {
    let login = model.sudoers.get(&host.name)?.last()?;
    let mut refused = Programs::new();
    for change in changes(group, host) {
        let mut programs = for_change(&change, host);
        programs.retain(|program| login.is_refused(program));
        if programs.is_empty() {
            return None;
        }
        refused.extend(programs);
    }
    let (on, programs) = (&host.name, and(&refused));
    (!refused.is_empty()).then(|| format!("sudo on {on} refuses {programs}; see `rmqtop rights`"))
}

/// The runbooks of this family whose requests need a tag, with those tags. A test compares them
/// with the plans.
pub fn tags(group: Group) -> &'static [(&'static [Runbook], &'static [&'static str])] {
    match group {
        Group::Policies => &[
            (
                &[
                    Runbook::PolicySet,
                    Runbook::PolicyClear,
                    Runbook::MirrorMajority,
                ],
                POLICYMAKERS,
            ),
            (&[Runbook::MirrorSync], ADMINISTRATORS),
        ],
        // Mirrors synchronise before the next member stops.
        Group::Cluster => &[(&[Runbook::RollingRestart], ADMINISTRATORS)],
        Group::Upgrades => &[
            (
                &[
                    Runbook::FeatureEnable,
                    Runbook::QuorumMigrate,
                    Runbook::Upgrade,
                ],
                ADMINISTRATORS,
            ),
            (&[Runbook::QuorumMigrate], POLICYMAKERS),
        ],
        Group::Definitions => &[
            (
                &[
                    Runbook::VhostStart,
                    Runbook::LinkRestart,
                    Runbook::ConnectionLimit,
                    Runbook::DefinitionsRestore,
                ],
                ADMINISTRATORS,
            ),
            (&[Runbook::DefinitionsRestore], POLICYMAKERS),
        ],
        Group::Clients => &[(&[Runbook::ConnectionClose], ADMINISTRATORS)],
        Group::Membership => &[(
            &[Runbook::Join, Runbook::Rejoin, Runbook::NodeType],
            ADMINISTRATORS,
        )],
        Group::Application
        | Group::Service
        | Group::Replicas
        | Group::Queues
        | Group::Alarms
        | Group::Front => &[],
    }
}

/// The programs that these runbooks run as root on this host.
pub fn for_family(group: Group, host: &HostEntry) -> Programs {
    let changes = changes(group, host);
    let programs = changes.iter().flat_map(|change| for_change(change, host));
    programs.chain(for_every_run()).collect()
}

/// The programs that a plan needs on a host itself, up to a step that installs packages there.
pub(crate) fn programs_of(plan: &Plan, host: &HostEntry) -> Programs {
    let containers = &host.services.containers;
    let changes = plan.steps.iter().filter(|step| step.host == host.name);
    let changes = changes.filter_map(|step| step.change.as_ref());
    let before = changes.take_while(|change| !matches!(change, Change::Install { .. }));
    let program = |change: &Change| {
        let is_tool = matches!(
            change,
            Change::MakeUser { .. } | Change::ForceStandalone { .. }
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
    before.filter_map(program).collect()
}

/// Every run locks every host, and keeps a copy of its journal there.
fn for_every_run() -> Programs {
    let part = JournalPart {
        run: RunId(String::new()),
        from: 0,
        opens: true,
        text: String::new(),
    };
    Programs::from([HostLock::new("").argv().program, part.argv().program])
}

fn for_change(change: &Change, host: &HostEntry) -> Programs {
    let argv = host.services.containers.change(change);
    let mut programs = for_every_run();
    programs.insert(argv.program.clone());
    if change.needs_unit() {
        programs.insert(UnitName::new("", 0, 0).start(argv).program);
    }
    programs
}

/// One change for each program that these runbooks call; their scripts need only `sh`.
/// `tests/demo/rights.rs` compares it with a plan of every runbook.
fn changes(group: Group, host: &HostEntry) -> Vec<Change> {
    let limit = Duration::ZERO;
    let service = || Change::Service {
        name: host.services.broker.clone(),
        verb: ServiceVerb::Start,
    };
    let Some(node) = &host.node else {
        return match group {
            Group::Front | Group::Cluster => vec![service()],
            Group::Application
            | Group::Membership
            | Group::Service
            | Group::Replicas
            | Group::Queues
            | Group::Policies
            | Group::Definitions
            | Group::Upgrades
            | Group::Clients
            | Group::Alarms => Vec::new(),
        };
    };
    let node = || node.clone();
    let (ctl, drain, queues) = (CtlVerb::StopApp, UpgradeVerb::Drain, QueuesVerb::Rebalance);
    let ctl = || Change::Ctl {
        node: node(),
        verb: ctl.clone(),
        limit,
    };
    let upgrade = || Change::Upgrade {
        node: node(),
        verb: drain,
        limit,
    };
    let queues = || Change::Queues {
        node: node(),
        verb: queues.clone(),
        limit,
    };
    match group {
        Group::Application | Group::Alarms => vec![ctl()],
        Group::Membership => vec![ctl(), service(), queues()],
        Group::Front => vec![ctl(), service()],
        Group::Service => vec![service(), upgrade()],
        Group::Replicas => vec![ctl(), queues()],
        Group::Upgrades => vec![ctl(), service(), upgrade(), queues()],
        Group::Queues | Group::Policies | Group::Definitions | Group::Clients => Vec::new(),
        Group::Cluster => {
            let plugins = Change::EnableApi {
                node: node(),
                limit,
            };
            vec![ctl(), service(), upgrade(), queues(), plugins]
        }
    }
}

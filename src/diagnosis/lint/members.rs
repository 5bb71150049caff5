//! Owns the lints for a cluster as its members report it. Current faults are findings; lints are
//! about what will lose clients or cause surprises later.

use super::Defect;
use super::rabbitmq::SMALL_DISK;
use super::rules::{
    DEPRECATED, DISK_LIMIT, EVEN_MEMBERS, FEW_FILES, FLAGS, LintRule, NAMES_DIFFER, PARTITIONS,
    POLICIES, TOO_MANY_RIGHTS,
};
use crate::findings::Severity;
use rmqtop_forecast::Standing;
use rmqtop_forecast::policies::usage;
use rmqtop_model::definitions::resource::stable_flags;
use rmqtop_model::text::words::{and, some};
use rmqtop_model::{
    IntoTree, MetadataStore, Model, Moment, NodeName, NodeState, NodeStats, NodeView, Resource,
    Shown, Subject,
};
use std::collections::BTreeSet;
use std::net::IpAddr;

/// The lowest open file limit that any RabbitMQ package sets.
const FILES: u64 = 32_768;

/// Two members, each of which depends on the other.
static TWO_MEMBERS: LintRule = LintRule {
    severity: Severity::Warning,
    ..EVEN_MEMBERS
};
/// A policy without effect.
static NO_EFFECT: LintRule = LintRule {
    severity: Severity::Info,
    ..POLICIES
};

pub(super) fn lint(model: &Model, now: Moment) -> Vec<Defect> {
    let cluster = &model.inventory.cluster;
    let say = |rule, words: String| Defect::without_file(rule, cluster, words);
    let mut nodes = model.nodes(now);
    nodes.retain(|node| node.state == NodeState::Running && node.member != Some(false));
    let mut defects = Vec::new();
    if nodes.iter().any(|node| node.stats.is_some()) {
        let (_, members) = model.strength(now);
        defects.extend(number(members).map(|(rule, words)| say(rule, words)));
    }
    defects.extend(disks(&nodes).map(|words| say(&DISK_LIMIT, words)));
    defects.extend(files(&nodes).map(|words| say(&FEW_FILES, words)));
    defects.extend(partitions(model, now).map(|words| say(&PARTITIONS, words)));
    defects.extend(flags(model).map(|words| say(&FLAGS, words)));
    defects.extend(deprecated(model).map(|words| say(&DEPRECATED, words)));
    let policies = policies(model, now).into_iter();
    defects.extend(policies.map(|(rule, words)| say(rule, words)));
    defects.extend(names(model));
    defects
}

/// A majority of four is three, so four members tolerate only one failure, just like three.
fn number(members: usize) -> Option<(&'static LintRule, String)> {
    match members {
        2 => {
            let words = "if one of two members fails, there is no majority";
            Some((&TWO_MEMBERS, words.to_owned()))
        }
        _ if members > 2 && members.is_multiple_of(2) => {
            let (less, lost) = (members - 1, members / 2 - 1);
            let words = format!(
                "{members} members tolerate losing only {lost}, the same as {less} members"
            );
            Some((&EVEN_MEMBERS, words))
        }
        _ => None,
    }
}

/// The members whose value is below a limit.
fn below(
    nodes: &[NodeView<'_>],
    limit: u64,
    figure: fn(&NodeStats) -> Option<u64>,
) -> Vec<(NodeName, u64)> {
    let figures = nodes
        .iter()
        .filter_map(|node| Some((node.name.clone(), figure(node.stats?)?)));
    figures
        .filter(|(_, figure)| (1..limit).contains(figure))
        .collect()
}

fn disks(nodes: &[NodeView<'_>]) -> Option<String> {
    let low = below(nodes, SMALL_DISK + 1, |stats| stats.disk_free_limit);
    let names = and(low.iter().map(|(name, _)| name));
    (!low.is_empty()).then(|| {
        format!("publishers are blocked only when 50 MB or less are left on the disk of {names}")
    })
}

fn files(nodes: &[NodeView<'_>]) -> Option<String> {
    let low = below(nodes, FILES, |stats| stats.fd_total);
    let (_, least) = low.iter().min_by_key(|(_, figure)| *figure)?;
    let names = and(low.iter().map(|(name, _)| name));
    Some(format!(
        "{names} may open only {least} files, and each client and queue needs some"
    ))
}

/// Members of a cluster on Mnesia whose files do not say what to do after a partition. Two members
/// have no majority to wait for.
fn partitions(model: &Model, now: Moment) -> Option<String> {
    let key = "cluster_partition_handling";
    let is_mnesia = model.capability(now).store == Some(MetadataStore::Mnesia);
    let silent: Vec<&NodeName> = model
        .inventory
        .nodes()
        .filter(|(host, _)| {
            let settings = model.settings.get(&host.name).and_then(|it| it.last());
            settings.is_some_and(|settings| {
                let mut lines = settings.files.iter().flat_map(|(_, lines)| lines);
                !lines.any(|line| line.contains(key))
            })
        })
        .map(|(_, node)| node)
        .collect();
    let (_, members) = model.strength(now);
    (is_mnesia && members > 2 && !silent.is_empty()).then(|| {
        format!(
            "{key} is not set on {}: after a network partition both sides keep running separately",
            and(silent)
        )
    })
}

fn policies(model: &Model, now: Moment) -> Vec<(&'static LintRule, String)> {
    let mut found = Vec::new();
    for policy in usage::of(model, now) {
        let (name, vhost) = (policy.name(), &policy.policy.vhost);
        match &policy.standing {
            Standing::Chance(conflicts) => {
                // Each pair is named once.
                let others = conflicts.iter().map(|conflict| &conflict.other);
                let others: Vec<_> = others.filter(|other| **other > name).collect();
                if !others.is_empty() {
                    let words = format!(
                        "the policies {name} and {} of {vhost} have the same priority: a queue \
                         that matches several gets one at random",
                        and(others)
                    );
                    found.push((&POLICIES, words));
                }
            }
            Standing::NoEffect(keys) => {
                let words = format!(
                    "the policy {name} of {vhost} sets {}, which RabbitMQ 4 ignores",
                    and(keys)
                );
                found.push((&NO_EFFECT, words));
            }
            Standing::Well | Standing::Beaten(_) | Standing::Idle => {}
        }
    }
    found
}

/// Hosts that cannot resolve another member's name. `getent` may return a different name for a host
/// than the one requested, so a name counts as missing only if too few addresses were found.
fn names(model: &Model) -> Vec<Defect> {
    let hosts = model.inventory.nodes().map(|(_, node)| node.host_part());
    let hosts: BTreeSet<&str> = hosts.into_set();
    let mut found = Vec::new();
    for (host, own) in model.inventory.nodes() {
        let names = model.names.get(&host.name).and_then(|it| it.last());
        let Some(names) = names else { continue };
        let others = hosts.iter().filter(|other| **other != own.host_part());
        let addresses: BTreeSet<&IpAddr> = names.found.iter().map(|(_, at)| at).into_set();
        let is_it = |name: &Shown, other: &str| {
            let rest = name.raw().strip_prefix(other);
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        let lost = others.clone().filter(|other| {
            let mut names = names.found.iter();
            !names.any(|(name, _)| is_it(name, other))
        });
        let lost: Vec<&&str> = lost.collect();
        if addresses.len() < others.count() && !lost.is_empty() {
            let words = format!("it cannot resolve {}", and(lost));
            let defect = Defect::without_file(&NAMES_DIFFER, host.name.as_str(), words);
            found.push(defect);
        }
    }
    found
}

/// Stable feature flags that are disabled.
fn flags(model: &Model) -> Option<String> {
    let flags = model.resources.of(&Subject::Resources(Resource::Flags));
    let (_, off) = stable_flags(flags?.last()?);
    (!off.is_empty()).then(|| format!("feature flags are not enabled: {}", some(off)))
}

/// Features in use that a later release will not have.
fn deprecated(model: &Model) -> Option<String> {
    let used = model.deprecated.last().filter(|used| !used.is_empty())?;
    Some(format!(
        "a later release removes these features: {}",
        and(used)
    ))
}

/// Reports an administrator user in a read-only configuration.
pub(super) fn rights(model: &Model) -> Option<Defect> {
    let user = model
        .user
        .last()
        .filter(|user| user.has_any(&["administrator"]))?;
    let words = format!(
        "the user {} is an administrator, but monitoring needs only the tag monitoring",
        user.name
    );
    let cluster = &model.inventory.cluster;
    Some(Defect::without_file(&TOO_MANY_RIGHTS, cluster, words))
}

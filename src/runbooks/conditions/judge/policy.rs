//! Owns the checks after a policy change: every member that answers must have the same policy.
//! Where it is in force is read from the queues, as reported by members that got no command.

use crate::prelude::*;
use rmqtop_forecast::policies::in_force::sets_all;
use rmqtop_forecast::{InForce, Policies};
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::{PolicyName, PolicyPattern, PolicyRule, PolicyView, Support};

/// The report of a member, with its host.
type Said<'a> = (&'a HostName, &'a PolicyView);

/// The reports of several members, and their names as text.
pub(crate) struct Others<'a> {
    said: Vec<Said<'a>>,
    by: String,
    support: Support,
}

/// What each running member reports, and the hosts of running members that report nothing.
fn views(model: &Model, now: Moment) -> (Vec<Said<'_>>, Vec<&HostName>) {
    let (mut said, mut silent) = (Vec::new(), Vec::new());
    for (host, _) in model.member_views(now) {
        match model.policy_view(host, now) {
            Some(view) => said.push((host, view)),
            None => silent.push(host),
        }
    }
    (said, silent)
}

fn hosts_of(said: &[Said<'_>]) -> String {
    and(said.iter().map(|(host, _)| host))
}

/// Yes if all agree, otherwise lists those that do not; unknown if a running member has no report.
fn unanimous(
    model: &Model,
    now: Moment,
    differs: impl Fn(&PolicyView) -> Option<String>,
    so: &str,
) -> Judgement {
    let (said, silent) = views(model, now);
    let other = said.iter();
    let other = other.filter_map(|(host, view)| Some(format!("{host} {}", differs(view)?)));
    let other: Vec<_> = other.collect();
    if !other.is_empty() {
        no(other.join("; "))
    } else if said.is_empty() {
        unknown("no node lists its policies")
    } else if !silent.is_empty() {
        unknown(format!("{} does not list its policies", and(silent)))
    } else {
        yes(format!("{so}, as reported by {}", hosts_of(&said)))
    }
}

pub(crate) fn is(model: &Model, rule: &PolicyRule, now: Moment) -> Judgement {
    let name = &rule.name;
    let differs = |view: &PolicyView| {
        let known = Policies::of(&view.policies, &rule.vhost, Support::of(model, now));
        match known.named(name) {
            Some(known) if known == rule => None,
            Some(known) => Some(format!("knows {name} as {}", body(known))),
            None if known.unread.contains(name) => {
                Some(format!("has a policy {name} that rmqtop cannot read"))
            }
            None => Some(format!("has no policy {name}")),
        }
    };
    unanimous(model, now, differs, &format!("{name} is {}", body(rule)))
}

/// Everything in a policy except its name.
fn body(rule: &PolicyRule) -> String {
    format!(
        "{} on {} matching {} at priority {}",
        rule.definition, rule.apply_to, rule.pattern, rule.priority
    )
}

pub(crate) fn none(model: &Model, vhost: &VhostName, name: &PolicyName, now: Moment) -> Judgement {
    let differs = |view: &PolicyView| {
        let mut known = view.policies.iter();
        let found = known.any(|policy| policy.vhost == *vhost && policy.name == name.0);
        found.then(|| format!("still has the policy {name}"))
    };
    unanimous(model, now, differs, &format!("there is no policy {name}"))
}

/// The reports of the members that got no command, with their names as text. In a cluster of one,
/// that member's report.
pub(crate) fn others<'a>(
    model: &'a Model,
    through: &NodeName,
    now: Moment,
) -> Result<Others<'a>, String> {
    let (said, silent) = views(model, now);
    let support = Support::of(model, now);
    let own = model.inventory.host_of(through).map(|host| &host.name);
    let (others, alone): (Vec<_>, Vec<_>) =
        said.into_iter().partition(|(host, _)| Some(*host) != own);
    if !others.is_empty() {
        let by = format!("as reported by {}", hosts_of(&others));
        return Ok(Others {
            said: others,
            by,
            support,
        });
    }
    if alone.is_empty() || silent.iter().any(|host| Some(*host) != own) {
        return Err("no other node says which policies are in force".to_owned());
    }
    let is_only = model.sees_members() && model.members().len() == 1;
    let others = if is_only {
        "the only member"
    } else {
        "no other member was asked"
    };
    let by = format!("as reported by {} ({others})", hosts_of(&alone));
    Ok(Others {
        said: alone,
        by,
        support,
    })
}

/// Where a policy should be in force, according to one member.
#[derive(Debug, Default)]
struct Held<'a> {
    /// Queues that have the policy.
    with: usize,
    /// Queues that lack it.
    without: Vec<&'a QueueName>,
    /// Queues that may never report it.
    silent: usize,
    /// Queues with several matching policies of equal priority.
    open: usize,
    /// Whether only the broker can tell if the pattern matches, for all queues or for some.
    is_unclear: bool,
}

impl<'a> Held<'a> {
    fn new(view: &'a PolicyView, rule: &PolicyRule, support: Support) -> Self {
        let policies = Policies::of(&view.policies, &rule.vhost, support);
        let own = policies.parse(rule);
        let mut rows = view.queues.rows.iter();
        let mut held = Self {
            is_unclear: matches!(own.pattern, PolicyPattern::Beyond(_))
                || rows.any(|row| own.is_for(row).is_none()),
            ..Self::default()
        };
        for row in &view.queues.rows {
            match policies.in_force(row) {
                InForce::One(winner) if winner != rule => {}
                InForce::One(_) if has(row, rule) => held.with += 1,
                InForce::One(_) if will_report(row) => held.without.push(&row.name),
                InForce::One(_) => held.silent += 1,
                InForce::Chance(winners) if winners.contains(&rule) => held.open += 1,
                InForce::Nothing | InForce::Chance(_) => {}
            }
        }
        held
    }

    fn words(&self, rule: &PolicyRule) -> String {
        let name = &rule.name;
        let queues = |number| count(number, "queue");
        let mut words = match self.with {
            0 if self.is_unclear => format!(
                "only the broker can tell which queues {name} applies to, and it reports none yet"
            ),
            0 if self.silent == 0 => {
                format!("no queue listed needs {name}")
            }
            with => format!("{name} is in force on {}", queues(with)),
        };
        if self.silent > 0 {
            let silent = queues(self.silent);
            words =
                format!("{words}; not confirmed for {silent} (unavailable, or of a plugin's type)");
        }
        if self.open > 0 {
            let open = queues(self.open);
            words = format!(
                "{words}; on {open} another policy of equal priority may apply \
                instead"
            );
        }
        words
    }
}

pub(crate) fn in_force(Others { said, by, support }: &Others<'_>, rule: &PolicyRule) -> Judgement {
    let mut words = String::new();
    for (host, view) in said {
        let held = Held::new(view, rule, *support);
        if !held.without.is_empty() {
            let (name, without) = (&rule.name, some(held.without));
            return no(format!(
                "{host} does not yet report that {name} is in force on {without}"
            ));
        }
        words = held.words(rule);
    }
    yes(format!("{words}, {by}"))
}

/// A queue reports its policy every few seconds, if it works. Only the broker knows which keys a
/// plugin's type accepts.
fn will_report(row: &QueueRow) -> bool {
    !is_unavailable(row) && !matches!(row.queue_type, Some(QueueType::Other(_)))
}

/// Whether the queue has it. An operator policy may tighten the settings, and then only the name
/// shows it.
fn has(row: &QueueRow, rule: &PolicyRule) -> bool {
    let sets = match (&row.operator_policy, &row.effective) {
        (None, Some(effective)) => sets_all(effective.raw(), &rule.definition),
        (Some(_), _) => true,
        (None, None) => false,
    };
    sets && row.policy.as_ref() == Some(&rule.name.0)
}

/// Whether `rule` is among `policies` and wins on this queue, which works but does not have it.
pub(crate) fn lacks(policies: &Policies, row: &QueueRow, rule: &PolicyRule) -> bool {
    policies.in_force(row) == InForce::One(rule) && will_report(row) && !has(row, rule)
}

/// Whether the queue reports this policy.
pub(crate) fn is_under(row: &QueueRow, vhost: &VhostName, name: &PolicyName) -> bool {
    row.vhost == *vhost && row.policy.as_ref() == Some(&name.0)
}

pub(crate) fn nowhere(
    Others { said, by, .. }: &Others<'_>,
    vhost: &VhostName,
    name: &PolicyName,
) -> Judgement {
    let mut silent = 0;
    for (host, view) in said {
        let own = view.queues.rows.iter().filter(|row| row.vhost == *vhost);
        silent = own.filter(|row| is_unavailable(row)).count().max(silent);
        let mut still = view
            .queues
            .rows
            .iter()
            .filter(|row| is_under(row, vhost, name))
            .peekable();
        if still.peek().is_some() {
            let still = some(still.map(|row| &row.name));
            return no(format!(
                "{host} still says that {name} is in force on {still}"
            ));
        }
    }
    let doubt = match silent {
        0 => String::new(),
        some => format!("; not confirmed for {} (unavailable)", count(some, "queue")),
    };
    yes(format!("{name} is in force on no queue, {by}{doubt}"))
}

pub(crate) fn in_sync(
    Others { said, by, .. }: &Others<'_>,
    vhost: &VhostName,
    queue: &QueueName,
) -> Judgement {
    let mut copies = 0;
    for (host, view) in said {
        let mut rows = view.queues.rows.iter();
        let Some(row) = rows.find(|row| row.vhost == *vhost && row.name == *queue) else {
            return match view.queues.gap("queues") {
                None => no(format!("{host} has no queue {queue}")),
                Some(gap) => unknown(format!("{host} does not list {queue}: {gap}")),
            };
        };
        copies = row.members.len();
        let in_sync = row
            .members
            .iter()
            .filter(|member| row.online.contains(member))
            .count();
        let syncing = row
            .state
            .as_ref()
            .is_some_and(|state| state.raw() == "syncing");
        if in_sync == copies && !syncing {
            continue;
        }
        let mut words =
            format!("{in_sync} of {copies} copies of {queue} are in sync, as reported by {host}");
        if syncing {
            words.push_str("; it is syncing");
        }
        let figures = row.figures();
        if let (Some(synced), Some(all)) = (figures.synced, figures.messages) {
            words = format!("{words}, {synced} of {all} messages copied");
        }
        return no(words);
    }
    yes(format!(
        "every copy of {queue} is in sync ({copies} in all), {by}"
    ))
}

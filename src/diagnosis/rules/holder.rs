//! Names the application that holds an exhausted resource, with its trend, and says how to contain it. A higher limit would only
//! feed a leak. Used by the findings about limits and descriptors.

use crate::causes::cause::{Cause, WithStep};
use crate::facts::ResourceFact;
use crate::facts::resources::{FamilyNames, HeldConnections};
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::remedies::next::on_cluster;
use rmqtop_model::queues::family;
use rmqtop_model::{
    ApplicationName, ClientError, ConnectionRow, ErrorReason, IntoTree, LimitOwner, Model, Moment,
    NodeName, Ordered, QueueRow, Shown, SourceKind, VhostName,
};
use rmqtop_runbooks::{Advice, Runbook, Suggestion, advice};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Fewer than this many are no leak.
const MANY: usize = 10;
/// What a client has opened in this many milliseconds before the newest connection is its trend.
const TREND: u64 = 600_000;

/// The application that has most of some connections, or most of the newest.
pub(super) struct Holder<'a> {
    pub(crate) user: &'a Shown,
    pub(crate) connections: Vec<&'a ConnectionRow>,
    held: HeldConnections,
    is_leaking: bool,
}

fn connections(model: &Model, now: Moment) -> impl Iterator<Item = &ConnectionRow> {
    model
        .connections
        .known(SourceKind::Connections, now)
        .into_iter()
        .flat_map(|page| &page.rows)
}

fn by_application<'a>(
    model: &Model,
    rows: impl Iterator<Item = &'a ConnectionRow>,
) -> BTreeMap<ApplicationName, Vec<&'a ConnectionRow>> {
    let mut all: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for row in rows {
        all.entry(model.identity_of(row).application.clone())
            .or_default()
            .push(row);
    }
    all
}

pub(super) fn among(
    model: &Model,
    now: Moment,
    counts: impl Fn(&ConnectionRow) -> bool,
) -> Option<Holder<'_>> {
    let mut rows: Vec<_> = connections(model, now).filter(|row| counts(row)).collect();
    rows.order_by_key(|row| std::cmp::Reverse(row.connected_at));
    let mut all = by_application(model, rows.iter().copied());
    // What has used up the last of a resource matters more than a large application that was always there.
    let newest = by_application(model, rows.iter().copied().take(MANY * 2))
        .into_iter()
        .find(|(_, own)| own.len() >= MANY && own.iter().all(|row| row.connected_at.is_some()));
    let (name, connections) = newest
        .and_then(|(name, _)| all.remove_entry(&name))
        .or_else(|| all.into_iter().max_by_key(|(_, own)| own.len()))?;
    let since = rows
        .first()?
        .connected_at
        .map(|newest| newest.saturating_sub(TREND));
    let opened: Vec<u64> = connections
        .iter()
        .filter_map(|row| row.connected_at)
        .filter(|at| Some(*at) >= since)
        .collect();
    let origins: BTreeSet<_> = connections
        .iter()
        .map(|row| model.identity_of(row).origin)
        .into_set();
    let idle = count_idle(model, &connections);
    let listed = model.connections.last()?.rows.len() as u64;
    let has_changed = model
        .connection_count(now)
        .is_some_and(|count| count * 10 < listed * 9);
    let user = connections.first()?.user.as_ref()?;
    let is_leaking = idle >= MANY.max(origins.len() * 3).max(connections.len() / 2);
    let held = HeldConnections {
        application: name,
        user: user.clone(),
        own: connections.len(),
        total: rows.len(),
        origins,
        trend: trend(&opened),
        outdated: if has_changed {
            model.connections.age(now)
        } else {
            None
        },
    };
    Some(Holder {
        user,
        connections,
        held,
        is_leaking,
    })
}

/// How many connections were opened, and within what time. `opened` has the newest first.
fn trend(opened: &[u64]) -> Option<(usize, Duration)> {
    let [last, .., first] = opened else {
        return None;
    };
    let span = Duration::from_millis((last - first).max(1000));
    Some((opened.len(), span))
}

/// The connections without a use. A consumer waits for work, and each device is a client of its own.
fn count_idle(model: &Model, connections: &[&ConnectionRow]) -> usize {
    let consumers = model
        .subscriptions
        .last()
        .into_iter()
        .flat_map(|known| &known.consumers);
    let consuming: BTreeSet<&Shown> = consumers.map(|consumer| &consumer.connection).into_set();
    let is_idle = |row: &&&ConnectionRow| {
        let is_device = row
            .protocol
            .as_ref()
            .is_some_and(|name| name.raw().contains("MQTT"));
        row.received < Some(5.0) && !is_device && !consuming.contains(&row.name)
    };
    connections.iter().filter(is_idle).count()
}

pub(super) fn on_node<'a>(model: &'a Model, node: &NodeName, now: Moment) -> Option<Holder<'a>> {
    among(model, now, |row| row.node.as_ref() == Some(node))
}

impl Holder<'_> {
    pub(super) fn fact(&self) -> ResourceFact {
        let held = self.held.clone();
        ResourceFact::LargestHolder { held }
    }

    /// How to contain it, if it leaks. A cap counts all connections of a user, so it leaves room for the user's others.
    pub(super) fn capping(&self, model: &Model, limit: u64) -> Option<Cause> {
        let rows = model
            .connections
            .last()
            .filter(|_| self.is_leaking)?
            .rows
            .iter();
        let others = rows.filter(|row| {
            row.user.as_ref() == Some(self.user)
                && !self.connections.iter().any(|own| own.name == row.name)
        });
        let (elsewhere, foreign): (Vec<_>, Vec<_>) =
            others.partition(|row| model.identity_of(row).application == self.held.application);
        let cause = ResourceFact::IdleConnections {
            application: self.held.application.clone(),
        };
        let repair = format!(
            "restart {}, and make it reuse or close its connections; if it needs them all, raise the limit of {limit}",
            self.held.application
        );
        if !foreign.is_empty() {
            return Some(cause.then(format!(
                "{repair}; a cap would also hit the other applications of the user {}",
                self.user
            )));
        }
        let vhosts: BTreeSet<_> = self.connections.iter().map(|row| &row.vhost).into_set();
        let cap = self.connections.len() / 2
            + elsewhere
                .iter()
                .filter(|row| !vhosts.contains(&row.vhost))
                .count();
        let step = |command: Suggestion| on_cluster(model, command.assignment("user", self.user));
        Some(cause.then(advice!(
            "cap its user with {}, then free the connections with {}; after that, {repair}",
            step(Runbook::ConnectionLimit.command().word(cap)),
            step(Runbook::ConnectionClose.command())
        )))
    }
}

fn counts_for(owner: &LimitOwner, row: &ConnectionRow) -> bool {
    match owner {
        LimitOwner::Vhost(vhost) => row.vhost.as_ref() == Some(vhost),
        LimitOwner::User(user) => row.user.as_ref() == Some(user),
    }
}

/// A limit with room for as many connections again. One that was lowered may be far below their number.
pub(super) fn raised_limit(model: &Model, owner: &LimitOwner, limit: u64, now: Moment) -> u64 {
    let listed = connections(model, now).filter(|row| counts_for(owner, row));
    limit.max(listed.count() as u64).saturating_mul(2)
}

/// Completes the finding about the connection limit of a user or a virtual host.
pub(super) fn of_limit(
    mut finding: Finding,
    model: &Model,
    owner: &LimitOwner,
    limit: u64,
    now: Moment,
) -> Finding {
    let counts = |row: &ConnectionRow| counts_for(owner, row);
    let Some(holder) = among(model, now, counts).filter(|_| limit > 0) else {
        return finding;
    };
    if let Some(mut cause) = holder.capping(model, limit) {
        if matches!(owner, LimitOwner::User(_)) {
            cause = cause.then(format!(
                "keep the limit; restart {}, and make it reuse or close its connections",
                holder.held.application
            ));
            if holder.connections.len() == holder.held.total {
                finding.severity = Severity::Warning;
            }
        }
        let title = ResourceFact::LimitHolder {
            fact: Box::new(finding.title),
            application: holder.held.application.clone(),
            user: holder.user.clone(),
            connections: holder.connections.len(),
        };
        finding.title = title.into();
        finding.runbook = None;
        finding.causes = vec![cause];
    }
    finding
        .evidence([holder.fact()])
        .also_about([holder.held.application])
}

/// Completes a finding about the channels of a user, or of all.
pub(super) fn of_channels(
    mut finding: Finding,
    model: &Model,
    user: Option<&Shown>,
    now: Moment,
) -> Finding {
    let sum = |rows: &[&ConnectionRow]| rows.iter().filter_map(|row| row.channels).sum::<u64>();
    let all = by_application(
        model,
        connections(model, now).filter(|row| user.is_none() || row.user.as_ref() == user),
    );
    let Some((name, own)) = all.into_iter().max_by_key(|(_, own)| sum(own)) else {
        return finding;
    };
    let fullest = own
        .iter()
        .max_by_key(|row| row.channels)
        .filter(|row| row.channels >= Some(MANY as u64));
    let since = fullest.and_then(|row| {
        now.wall
            .as_millisecond()
            .unsigned_abs()
            .checked_sub(row.connected_at?)
    });
    if let Some(row) = fullest {
        let close = on_cluster(model, Runbook::ConnectionClose.command().word(&row.name));
        finding.causes = vec![
            ResourceFact::ManyChannels {
                application: name.clone(),
                channels: row.channels.unwrap_or(0),
            }
            .then(advice!(
                "restart it, and make it reuse or close its channels; until then, {} frees \
                 them",
                close
            )),
        ];
    }
    let held = ResourceFact::HoldsChannels {
        application: name.clone(),
        channels: sum(&own),
        connections: own.len(),
        within: since.map(Duration::from_millis),
    };
    finding.evidence([held]).also_about([name])
}

/// Completes a finding about refused declarations with the largest family of queues, if their limit is the reason.
pub(super) fn of_queues(
    mut finding: Finding,
    model: &Model,
    error: &ClientError,
    now: Moment,
) -> Finding {
    if error.reason != ErrorReason::LimitReached
        || !error.latest.words.raw().contains("queue limit")
    {
        return finding;
    }
    let rows: Vec<_> = model
        .queue_rows(now)
        .0
        .iter()
        .filter(|row| Some(&row.vhost) == error.vhost.as_ref())
        .collect();
    let unused = |members: &[&&QueueRow]| {
        members
            .iter()
            .filter(|row| row.figures().consumers == Some(0))
            .count()
    };
    let families = family::group(&rows, |row| ((), row.name.0.raw()))
        .into_iter()
        .filter(|group| group.pattern.is_some());
    let Some(family) = families.max_by_key(|group| (unused(&group.members), group.members.len()))
    else {
        return finding;
    };
    let size = family.members.len();
    let idle: BTreeSet<&str> = family
        .members
        .iter()
        .filter(|row| row.figures().consumers == Some(0))
        .map(|row| row.name.0.raw())
        .into_set();
    let unused = idle.len();
    let names = match family.pattern {
        Some(pattern) if pattern.raw() != "*" => FamilyNames::Pattern(pattern),
        _ => FamilyNames::Like(family.first.name.clone()),
    };
    if size >= MANY {
        let delete = family::regex(&idle, rows.iter().map(|row| row.name.0.raw()))
            .map(|regex| deletion(model, &family.first.vhost, &regex));
        let cause = ResourceFact::UnusedQueues {
            names: names.clone(),
            unused,
        };
        finding.causes = vec![cause.then(advice!(
            "make their application delete or reuse its queues, or set `expires` in a policy{}",
            delete.unwrap_or_default()
        ))];
    }
    finding.evidence([ResourceFact::LargestFamily {
        names,
        size,
        total: rows.len(),
        unused,
    }])
}

fn deletion(model: &Model, vhost: &VhostName, regex: &str) -> Advice {
    let chosen = Runbook::QueueDelete
        .command()
        .option("pattern", regex)
        .option("vhost", vhost.0.raw());
    advice!(
        "; if nobody needs the others, {}",
        on_cluster(model, chosen.flag("if-unused"))
    )
}

//! The lists and files that are read now and then, only so that the log of changes has them. The console and `watch`
//! share this rule.

use rmqtop_model::changes::span;
use rmqtop_model::queues::depths::FEW;
use rmqtop_model::{Access, Catalog, ChangeKind, Model, Moment, NodeState, SourceKind};
use std::time::Duration;

const SHORTEST_PAUSE: Duration = Duration::from_secs(60);
/// A list that no count shows to be out of date gets one part in this many of the time.
const UNCHANGED_SHARE: u32 = 1000;
/// The consumers are listed sooner after their number has changed, as far as that stays within this share.
const CHANGED_SHARE: u32 = 200;
const AFTER_CHANGE: Duration = Duration::from_secs(10);
/// Files are also read after each reload and start.
const FILE_PAUSE: Duration = Duration::from_mins(10);

pub fn sources(model: &Model, now: Moment) -> Vec<SourceKind> {
    let mut kinds = files(model, now);
    if !can_list(model) {
        return kinds;
    }
    if !model.catalog.last().is_some_and(Catalog::is_large) {
        let is_administrator = model
            .user
            .last()
            .is_some_and(|user| user.has_any(&["administrator"]));
        let lists = [SourceKind::Catalog]
            .into_iter()
            .chain(is_administrator.then_some(SourceKind::Limits));
        kinds.extend(lists.filter(|kind| is_due(model, *kind, now)));
    }
    let has_new_consumers = model.changes.lacks_consumer_names()
        && model
            .sources
            .get(&(SourceKind::Subscriptions, None))
            .is_some_and(|status| {
                now.since(status.attempted_at) >= AFTER_CHANGE.max(status.took * CHANGED_SHARE)
            });
    if has_few_clients(model, now)
        && (has_new_consumers || is_due(model, SourceKind::Subscriptions, now))
    {
        kinds.push(SourceKind::Subscriptions);
    }
    kinds
}

/// Whether the queues can be listed, and are few enough for that to be cheap.
pub fn can_list(model: &Model) -> bool {
    !model.counts_apart
        && model
            .sources
            .get(&(SourceKind::Queues, None))
            .is_some_and(|status| status.failure.is_none())
}

pub fn has_few_clients(model: &Model, now: Moment) -> bool {
    let counts = [
        model.figures(now).objects.consumers,
        model.connection_count(now),
    ];
    counts
        .iter()
        .all(|count| count.is_some_and(|count| count <= FEW))
}

/// Whether a list is due: at most once a minute, and less often the more it costs.
pub fn is_due(model: &Model, kind: SourceKind, now: Moment) -> bool {
    let Some(status) = model.sources.get(&(kind, None)) else {
        return true;
    };
    let age = now.since(status.attempted_at);
    // No count shows a new binding, permission or limit.
    if matches!(kind, SourceKind::Catalog | SourceKind::Limits) {
        return age >= (status.took * UNCHANGED_SHARE).clamp(SHORTEST_PAUSE, SHORTEST_PAUSE * 5);
    }
    age >= (status.took * UNCHANGED_SHARE).clamp(SHORTEST_PAUSE, SHORTEST_PAUSE * 10)
        || (age >= SHORTEST_PAUSE && is_outgrown(model, kind, now))
}

/// Whether the brokers' counts show that the last list of this kind is out of date.
fn is_outgrown(model: &Model, kind: SourceKind, now: Moment) -> bool {
    let objects = model.figures(now).objects;
    let (listed, counted) = if kind == SourceKind::Channels {
        (
            model.channels.last().map(|page| page.rows.len()),
            objects.channels,
        )
    } else if kind == SourceKind::Connections {
        (
            model.connections.last().map(|page| page.rows.len()),
            objects.connections,
        )
    } else {
        (
            model.subscriptions.last().map(|known| known.clients.len()),
            objects.connections,
        )
    };
    listed
        .zip(counted)
        .is_none_or(|(listed, counted)| counted.abs_diff(listed as u64) > counted / 50)
}

fn files(model: &Model, now: Moment) -> Vec<SourceKind> {
    let answers = |host: &rmqtop_model::HostEntry| {
        host.access != Access::None && model.service(&host.name, now).is_some()
    };
    if !model.inventory.hosts.iter().any(answers) {
        return Vec::new();
    }
    let is_due = |kind: SourceKind, loads_them: fn(&ChangeKind) -> bool| {
        let own = model
            .sources
            .values()
            .filter(|status| status.source.kind == kind);
        let Some(asked) = own
            .map(|status| status.attempted_at.earlier(status.took).wall)
            .max()
        else {
            return true;
        };
        let mut later = model.changes.entries().filter(|change| change.at > asked);
        span::between(asked, now.wall) >= FILE_PAUSE || later.any(|change| loads_them(&change.kind))
    };
    let fronts = is_due(SourceKind::ConfigFiles, |kind| {
        matches!(
            kind,
            ChangeKind::Reloaded { .. } | ChangeKind::Program { .. }
        )
    });
    let brokers = is_due(SourceKind::Settings, |kind| {
        matches!(
            kind,
            ChangeKind::NodeStarted { .. }
                | ChangeKind::Node {
                    to: NodeState::Running,
                    ..
                }
        )
    });
    fronts
        .then_some(SourceKind::ConfigFiles)
        .into_iter()
        .chain(brokers.then_some(SourceKind::Settings))
        .collect()
}

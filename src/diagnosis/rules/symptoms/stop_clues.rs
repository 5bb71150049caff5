//! What else is known about traffic that has stopped: the channels that went idle, and what the brokers logged at that moment.
//! Many clients give up after one error, so an entry need not repeat.

use super::stopped::Episode;
use super::{log_hints, repeats};
use crate::causes::cause::{Cause, Proof};
use crate::causes::footprints::{self, SAMPLE_LAG};
use crate::causes::just_before;
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::remedies::client_remedy;
use rmqtop_model::logs::reader::entries::cut;
use rmqtop_model::text::words::count;
use rmqtop_model::{
    CausalLink, ClientError, ErrorReason, Footprint, IdleChannel, Model, Moment, Ordered,
    SourceKind, StoppedActivity, Thing, VhostName,
};
use rmqtop_runbooks::{Runbook, advice};

const QUOTED: usize = 2;

pub(super) fn add(
    mut finding: Finding,
    model: &Model,
    episode: &Episode<'_>,
    now: Moment,
) -> Finding {
    let vhosts = episode.vhosts();
    let is_hit = |vhost: &VhostName| vhosts.is_empty() || vhosts.contains(vhost);
    let channels: Vec<&IdleChannel> = model
        .current_flow(now)
        .iter()
        .flat_map(|flow| &flow.idle_channels)
        .filter(|channel| is_hit(&channel.vhost) && episode.includes(channel.seconds))
        .collect();
    let mut errors = model.errors_beginning(
        &(episode.seconds_ago.saturating_sub(10)..=episode.seconds_ago + SAMPLE_LAG),
        now,
    );
    // Of several flows, some may have been those of clients that are gone.
    if episode.is_one_flow() {
        finding = finding.touching(publishers(model, &channels));
    }
    // A job that ends leaves its bindings.
    if finding.activity != Some(StoppedActivity::Consuming)
        && just_before::has_lost_binding(model, &finding, now)
    {
        finding.severity = Severity::Warning;
    }
    let effect = footprints::of_effect(model, &finding, now);
    errors.retain(|error| {
        error.reason != ErrorReason::Probe
            && !repeats::is_refused_login(error)
            && footprint(error).link_to(&effect).is_some()
    });
    errors.order_by_key(|error| (error.vhost.is_none(), !error.is_harmful));
    let cause = channels
        .iter()
        // Its publisher's wait does not keep consumers from what is there.
        .filter(|channel| {
            channel.uncommitted > 0 || finding.activity != Some(StoppedActivity::Consuming)
        })
        .find_map(|channel| of_channel(model, channel))
        .or_else(|| {
            errors
                .iter()
                .filter(|error| {
                    error.latest.misses_peers()
                        // When most clients go at once, their errors only show that.
                        || (episode.is_only_in(error.vhost.as_ref()) && error.clients().len() <= 1)
                        || footprint(error).link_to(&effect) > Some(CausalLink::Coincides)
                })
                .find_map(|error| of_error(model, error))
        });
    if let Some(cause) = cause {
        finding.severity = Severity::Warning;
        finding.causes = vec![cause];
    } else if let Some(cause) = of_link(&channels, &errors, episode)
        .or_else(|| of_delay_queue(model, episode, now))
        .or_else(|| of_alarm(&errors, finding.activity))
    {
        finding.causes = vec![cause];
    }
    let logged = errors.iter().take(QUOTED).map(quote);
    finding
        .evidence(still_connected(model, &channels))
        .evidence(logged)
}

fn still_connected(model: &Model, channels: &[&IdleChannel]) -> Vec<String> {
    let idle = channels.iter().filter(|channel| channel.uncommitted == 0);
    idle.map(|channel| {
        let client = channel.client.describe(model);
        format!("{client} is still connected, and no longer publishes")
    })
    .collect()
}

/// The users and the named applications of these channels.
fn publishers(model: &Model, channels: &[&IdleChannel]) -> Vec<Thing> {
    let clients = || channels.iter().map(|channel| &channel.client);
    let users = clients().filter_map(|client| client.user.clone());
    let named = clients().filter(|client| client.application.is_some());
    let applications = named.map(|client| Thing::Application(client.identity(model).application));
    users.map(Thing::User).chain(applications).collect()
}

fn quote(error: &ClientError) -> String {
    let about = error
        .user
        .as_ref()
        .map_or_default(|_| format!(" for {}", error.who()));
    format!(
        "logged at about that time{about}: {}",
        cut(error.latest.words.as_str(), 200)
    )
}

fn footprint(error: &ClientError) -> Footprint {
    Footprint::around(error.first, 0, 0)
        .touching(footprints::of_error(error))
        .touching([Thing::Path])
}

fn of_channel(model: &Model, channel: &IdleChannel) -> Option<Cause> {
    let who = channel.client.describe(model);
    if channel.uncommitted > 0 {
        return Some(
            Cause::suspected(
                format!(
                    "{who} has {} in an open transaction",
                    count(channel.uncommitted, "message")
                ),
                "it does not commit",
                "it commits in large batches",
            )
            .then(
                "make it commit, or stop using transactions; closing its channel discards what it \
                 has published since",
            ),
        );
    }
    (channel.unconfirmed > 0
        && channel.seconds > model.statistics_delay()
        && !channel.client.is_blocked)
        .then(|| {
            Cause::proved(SourceKind::Flow, format!(
            "{who} is waiting for the broker to confirm {}",
            count(channel.unconfirmed, "message")
        ))
        .then(
            "open its queues in the console: one of them hangs, has no leader, or waits for a disk",
        )
        })
}

/// A client that only leaves is no sign of an outage, nor is an unknown entry that may be about anybody.
fn of_error(model: &Model, error: &ClientError) -> Option<Cause> {
    if error.latest.misses_peers() {
        return log_hints::for_entry(error.latest.words.raw());
    }
    if error.reason == ErrorReason::Remark {
        return log_hints::for_entry(error.latest.words.raw()).filter(|_| error.vhost.is_some());
    }
    // After a few crashes in a row, the broker leaves a queue dead.
    if let (ErrorReason::QueueCrashed, Some(queue)) = (error.reason, &error.queue) {
        return Some(
            Cause::proved(
                Proof::Log,
                format!("the queue {queue} crashed at that time"),
            )
            .then(client_remedy::advice(error, &model.aim)),
        );
    }
    (error.is_harmful && error.vhost.is_some()).then(|| {
        Cause::suspected(
            "logged at that time",
            error.describe(),
            "that client has nothing to do with this traffic",
        )
        .then(advice!(
            "{}; restart it if it has not recovered",
            client_remedy::advice(error, &model.aim)
        ))
    })
}

fn of_link(
    channels: &[&IdleChannel],
    errors: &[ClientError],
    episode: &Episode<'_>,
) -> Option<Cause> {
    let mut names = channels
        .iter()
        .filter_map(|channel| channel.client.application.as_ref());
    let idle = names
        .find(|name| name.raw().starts_with("Shovel ") || name.raw().starts_with("Federation link"))
        .map(|name| {
            Cause::suspected(
                format!("{name} counts as running, but moves nothing"),
                "it is stuck",
                "its source is empty",
            )
            .then(advice!(
                "check the network to its other end, and restart it with {}",
                Runbook::LinkRestart.named()
            ))
        });
    let deleted = errors
        .iter()
        .any(|error| error.latest.words.raw().contains("{shutdown,autodelete}"))
        .then(|| {
            Cause::suspected(
                "the log has `autodelete`",
                "a shovel has deleted itself because of `src-delete-after`",
                "no shovel served this queue",
            )
            .then("declare it again without that key")
        });
    idle.or(deleted)
        .filter(|_| episode.has(StoppedActivity::Consuming))
}

fn of_delay_queue(model: &Model, episode: &Episode<'_>, now: Moment) -> Option<Cause> {
    let vhosts = episode.vhosts();
    let mut queues = model
        .sampled_queues(now)
        .iter()
        .filter(|_| episode.has(StoppedActivity::Arriving));
    let delay = queues.find(|queue| {
        vhosts.contains(&queue.vhost) && queue.may_delay() && queue.unread_backlog().is_some()
    })?;
    Some(
        Cause::suspected(
            format!("the delay queue {} only grows", delay.name),
            "messages expire at its head, so one with a long `expiration` holds back all others",
            "its dead letters go elsewhere",
        )
        .then(advice!(
            "set its first message aside with {} --limit 1, and use one queue for each delay",
            Runbook::QueueMove.named()
        )),
    )
}

/// An alarm blocks publishers. It does not explain messages that wait for their consumers.
fn of_alarm(errors: &[ClientError], activity: Option<StoppedActivity>) -> Option<Cause> {
    let has_alarm = errors.iter().any(|error| error.latest.sets_alarm());
    (has_alarm && activity != Some(StoppedActivity::Consuming)).then(|| {
        Cause::suspected(
            "an alarm began at that time",
            "its publishers have not resumed",
            "that job has simply ended",
        )
        .then("once the alarm is over, restart the publishers that do not resume")
    })
}

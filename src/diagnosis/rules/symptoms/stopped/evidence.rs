//! What else was seen when traffic stopped: the channels that went idle, and what the brokers logged at that moment.
//! Many clients give up after one error, so an entry need not repeat.

use super::Standstill;
use crate::causes::cause::Cause;
use crate::causes::cause::WithStep;
use crate::causes::changed;
use crate::causes::linker::Thing;
use crate::causes::present::{self, SAMPLE_LAG};
use crate::facts::{ClientFact, QueueFact, RouteFact, SymptomFact};
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::remedies::client_remedy;
use crate::rules::flow::drain;
use crate::rules::symptoms::{log_hints, repeats};
use rmqtop_model::Subject;
use rmqtop_model::{
    ClientError, ErrorReason, IdleChannel, Model, Moment, Ordered, StoppedActivity,
};
use rmqtop_runbooks::{Runbook, advice};

const QUOTED: usize = 2;

/// Entries that began with the stop.
struct OnsetError {
    error: ClientError,
    /// Whether it explains the stop, and does not merely coincide with it.
    is_cause: bool,
}

pub(super) fn add(
    mut finding: Finding,
    model: &Model,
    standstill: &Standstill<'_>,
    now: Moment,
) -> Finding {
    let channels = idle_channels(model, standstill, now);
    // Of several flows, some may have been those of clients that are gone.
    if standstill.is_one_flow() {
        finding = finding.touching(publishers(model, &channels));
    }
    let errors = errors_at_onset(model, &finding, standstill, now);
    if let Some(cause) = fault(model, &finding, &channels, &errors, now) {
        finding.severity = Severity::Warning;
        finding.causes = vec![cause];
    } else if finding.activity == Some(StoppedActivity::Consuming)
        && let Some(cause) = drain::obstacle(model, &finding.subject, now)
    {
        finding.causes = vec![cause];
    }
    // A job that ends leaves no error in its virtual host. That proves no cause, though.
    let vhosts = standstill.vhosts();
    let is_in_vhost = |error: &ClientError| {
        error.vhost.is_some() && error.vhost.iter().eq(vhosts.iter().copied())
    };
    if errors
        .iter()
        .any(|OnsetError { error, .. }| error.is_harmful && is_in_vhost(error))
    {
        finding.severity = Severity::Warning;
    }
    let idle = channels.iter().filter(|channel| channel.uncommitted == 0);
    let connected = idle.map(|channel| SymptomFact::IdlePublisher {
        client: channel.client.describe(model),
    });
    let quoted = errors
        .into_iter()
        .take(QUOTED)
        .map(|OnsetError { error, .. }| SymptomFact::LoggedAtOnset {
            error: Box::new(error),
        });
    finding.evidence(connected).evidence(quoted)
}

/// The entries that began with the stop, and can concern it; the most telling first.
fn errors_at_onset(
    model: &Model,
    finding: &Finding,
    standstill: &Standstill<'_>,
    now: Moment,
) -> Vec<OnsetError> {
    let effect = present::effect(model, finding, now);
    let is_one_queue = matches!(finding.subject, Subject::Queue { .. });
    let mut errors = Vec::new();
    for error in model.errors_beginning(
        &(standstill.seconds_ago.saturating_sub(10)..=standstill.seconds_ago + SAMPLE_LAG),
        now,
    ) {
        let own = present::logged_error(&error);
        let is_cause = own.explains(&effect);
        let is_of_another_client = is_one_queue && error.user.is_some();
        if (is_cause || (own.coincides_with(&effect) && !is_of_another_client))
            && error.reason != ErrorReason::Probe
            && !repeats::is_refused_login(&error)
        {
            errors.push(OnsetError { error, is_cause });
        }
    }
    errors.order_by_key(|OnsetError { error, .. }| (error.vhost.is_none(), !error.is_harmful));
    errors
}

/// A cause that shows that this is not merely the end of a job.
fn fault(
    model: &Model,
    finding: &Finding,
    channels: &[&IdleChannel],
    errors: &[OnsetError],
    now: Moment,
) -> Option<Cause> {
    let is_of_consumers = finding.activity == Some(StoppedActivity::Consuming);
    // A publisher's wait does not keep consumers from what is there.
    let mut waiting = channels
        .iter()
        .filter(|channel| channel.uncommitted > 0 || !is_of_consumers);
    let mut linked = errors
        .iter()
        .filter(|found| found.is_cause || found.error.latest.misses_peers());
    let of_clients = waiting
        .find_map(|channel| of_channel(model, channel))
        .or_else(|| linked.find_map(|OnsetError { error, .. }| of_error(model, error)));
    if of_clients.is_some() {
        return of_clients;
    }
    if is_of_consumers {
        let queue = model
            .sampled_queues(now)
            .iter()
            .find(|queue| queue.subject() == finding.subject)?;
        return drain::silent_client(model, queue.clients());
    }
    let name = changed::lost_binding(model, finding, now)?;
    Some(RouteFact::BindingRemoved { name }.then(advice!(
        "unless that was intended, add it again with {}",
        Runbook::Bind.named()
    )))
}

fn idle_channels<'m>(
    model: &'m Model,
    standstill: &Standstill<'_>,
    now: Moment,
) -> Vec<&'m IdleChannel> {
    let vhosts = standstill.vhosts();
    let all = model
        .current_flow(now)
        .into_iter()
        .flat_map(|flow| &flow.idle_channels);
    all.filter(|channel| {
        (vhosts.is_empty() || vhosts.contains(&channel.vhost))
            && standstill.includes(channel.seconds)
    })
    .collect()
}

/// The users and the named applications of these channels.
fn publishers(model: &Model, channels: &[&IdleChannel]) -> Vec<Thing> {
    let mut things = Vec::new();
    for IdleChannel { client, .. } in channels {
        things.extend(client.user.clone().map(Thing::User));
        if client.application.is_some() {
            things.push(Thing::Application(client.identity(model).application));
        }
    }
    things
}

fn of_channel(model: &Model, channel: &IdleChannel) -> Option<Cause> {
    let client = channel.client.describe(model);
    if channel.uncommitted > 0 {
        let step = "make it commit, or stop using transactions; closing its channel discards what it has published since";
        return Some(
            QueueFact::OpenTransaction {
                client,
                messages: channel.uncommitted,
            }
            .then(step),
        );
    }
    if channel.unconfirmed == 0
        || channel.seconds <= model.statistics_delay()
        || channel.client.is_blocked
    {
        return None;
    }
    Some(
        QueueFact::AwaitsConfirms {
            client,
            messages: channel.unconfirmed,
        }
        .then("open its queues in the console, and look at their state and their leaders"),
    )
}

/// A client that only leaves is no sign of an outage, nor is an unknown entry.
fn of_error(model: &Model, error: &ClientError) -> Option<Cause> {
    if error.latest.misses_peers() || error.reason == ErrorReason::Remark {
        return log_hints::for_entry(error.latest.words.raw());
    }
    error.is_harmful.then(|| {
        ClientFact::ClientErrors {
            account: error.describe(),
        }
        .then(client_remedy::advice(error, &model.aim))
    })
}

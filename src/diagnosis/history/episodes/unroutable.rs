//! The times in which the brokers dropped messages that no queue took. This is the only trace of a queue or a binding that
//! has vanished, because a queue takes its samples along.

use super::Episode;
use crate::history::chronicle::Context;
use jiff::Timestamp;
use rmqtop_model::DatedSamples;
use rmqtop_model::IncidentKind;
use rmqtop_model::changes::span::seconds;
use rmqtop_model::text::words::count;

/// For so many steps before a loss, all messages must have had a queue; otherwise it is a habit.
const ROUTED_STEPS: usize = 3;
const LEAST: u64 = 20;
/// Replies to callers that have gone are unroutable too; up to one in this many messages is normal.
const LATE_REPLIES: u64 = 100;
/// A member that restarts forgets what it has dropped, so until this many seconds later a habit may look like a new loss.
const SETTLING: i64 = 120;

/// Each loss with its start, its end and its size.
fn losses(dated: &DatedSamples) -> Vec<(Timestamp, Option<Timestamp>, u64)> {
    let time = |steps_ago: usize| {
        Timestamp::from_second(
            dated
                .end
                .saturating_sub_unsigned(steps_ago as u64 * dated.step),
        )
        .ok()
    };
    // The newest come first.
    let dropped = dated.samples.dropped.rises();
    let published = dated.samples.published.rises();
    let sum =
        |rises: &[u64], from: usize, to: usize| -> u64 { rises.iter().take(to).skip(from).sum() };
    let lossy: Vec<usize> = (0..dropped.len())
        .filter(|step| dropped.get(*step) > Some(&0))
        .collect();
    let loss = |steps: &[usize]| {
        let newest = *steps.first()?;
        let before = *steps.last()? + 1;
        let lost = sum(&dropped, newest, before);
        let is_fault = lost >= LEAST
            && lost * LATE_REPLIES >= sum(&published, newest, before)
            && published.get(before) > Some(&0)
            && before + ROUTED_STEPS <= dropped.len();
        is_fault.then_some((time(before)?, time(newest).filter(|_| newest > 0), lost))
    };
    lossy
        .chunk_by(|one, next| next - one <= ROUTED_STEPS)
        .filter_map(loss)
        .collect()
}

pub(crate) fn episodes(context: &Context<'_>) -> Vec<Episode> {
    let traffic = &context.evidence.traffic;
    let last_start = traffic.starts.values().flatten().max();
    let is_settling = |at: Timestamp| last_start.is_some_and(|last| seconds(*last, at) < SETTLING);
    let mut found: Vec<Episode> = Vec::new();
    // The cluster's counter only adds up those of the virtual hosts.
    for (vhost, all) in traffic
        .flows
        .iter()
        .filter(|(vhost, _)| vhost.is_some() || traffic.flows.len() == 1)
    {
        let names = Vec::from_iter(vhost.as_ref().map(|vhost| vhost.0.clone()));
        let place = vhost
            .as_ref()
            .map_or_default(|vhost| format!(" in the vhost {vhost}"));
        for (start, end, lost) in all.iter().flat_map(losses) {
            // Each resolution of the samples shows the same loss, with other edges.
            let is_known = found.iter().any(|known| {
                known.names == names
                    && known.end.is_none_or(|known_end| known_end >= start)
                    && end.is_none_or(|end| known.start <= end)
            });
            if is_known || is_settling(start) {
                continue;
            }
            let title = format!("about {}{place} reached no queue", count(lost, "message"));
            found.push(Episode {
                end,
                names: names.clone(),
                cause: Some(
                    "a queue or a binding was missing, or a routing key was wrong".to_owned(),
                ),
                count: lost,
                ..Episode::new(IncidentKind::MessagesLost, start, title)
                    .with_effect("the broker dropped them")
            });
        }
    }
    found
}

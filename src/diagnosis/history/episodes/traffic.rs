//! The gaps in the brokers' samples, and the starts that only their uptimes show.

use super::Episode;
use crate::history::chronicle::Context;
use jiff::Timestamp;
use rmqtop_model::IncidentKind;
use rmqtop_model::LogEvent;
use rmqtop_model::LogSource;
use rmqtop_model::text::format::rate;
use rmqtop_model::{DatedSamples, Program, SampleSeries, StoppedActivity};

/// A flow is steady after this many active steps in a row.
const STEADY: usize = 4;
/// A flow with this many gaps comes in batches.
const BATCHES: usize = 5;

/// The silences that the live detector would have found at some sample, each with the rate before it.
fn gaps(dated: &DatedSamples, counter: &SampleSeries) -> Vec<(Timestamp, Option<Timestamp>, f64)> {
    let time = |ago: u64| Timestamp::from_second(dated.end.saturating_sub_unsigned(ago)).ok();
    let mut found: Vec<(Timestamp, Option<Timestamp>, f64)> = Vec::new();
    let mut until = counter.clone();
    for ago in (0..counter.0.len() as u64).map(|back| back * dated.step) {
        let silence = until.silence(dated.step).filter(|silence| {
            let quiet = usize::try_from(silence.seconds / dated.step).unwrap_or(0);
            let is_usual = |rise: &u64| *rise as f64 * 3.0 >= silence.rate * dated.step as f64;
            silence.rate * silence.seconds as f64 >= 20.0
                && until
                    .rises()
                    .into_iter()
                    .skip(quiet + 1)
                    .take_while(is_usual)
                    .count()
                    >= STEADY
        });
        if let Some(silence) = silence
            && found
                .last()
                .is_none_or(|(start, ..)| time(ago) < Some(*start))
        {
            found.extend(
                time(ago + silence.seconds)
                    .map(|start| (start, time(ago).filter(|_| ago > 0), silence.rate)),
            );
        }
        until.0.pop();
    }
    found
}

/// The gaps of the cluster, and those that only one virtual host had.
pub(crate) fn episodes(context: &Context<'_>) -> Vec<Episode> {
    let traffic = &context.evidence.traffic;
    let last_start = traffic.starts.values().flatten().max();
    let mut found: Vec<Episode> = Vec::new();
    for (vhost, dated) in traffic
        .flows
        .iter()
        .flat_map(|(vhost, all)| all.iter().map(move |dated| (vhost.as_ref(), dated)))
    {
        let names = Vec::from_iter(vhost.map(|vhost| vhost.0.clone()));
        let place = vhost.map_or_default(|vhost| format!(" in the vhost {vhost}"));
        for (activity, verb, counter) in [
            (
                StoppedActivity::Publishing,
                "publishing",
                &dated.samples.published,
            ),
            (
                StoppedActivity::Consuming,
                "consuming",
                &dated.samples.delivered,
            ),
        ] {
            let gaps = gaps(dated, counter);
            for (start, end, usual) in gaps
                .iter()
                .filter(|_| vhost.is_none() || gaps.len() < BATCHES)
            {
                // Its clients may only have moved to a member that has restarted since.
                let is_partial =
                    last_start > Some(start) || traffic.starts.values().any(Option::is_none);
                let is_known = found.iter().any(|known| {
                    (known.names.is_empty() || known.names == names) && known.spans(*start, 60, 0)
                });
                if is_known || (is_partial && vhost.is_some()) {
                    continue;
                }
                let members = if is_partial {
                    " on the members that have run since"
                } else {
                    ""
                };
                let title = format!("{verb}{place} ({} before) stopped{members}", rate(*usual));
                found.push(Episode {
                    end: *end,
                    names: names.clone(),
                    activity: Some(activity),
                    ..Episode::new(IncidentKind::TrafficGap, *start, title)
                });
            }
        }
    }
    found
}

/// The starts of the members whose logs do not tell them.
pub(crate) fn unlogged_starts(context: &Context<'_>) -> Vec<Episode> {
    let mut found = Vec::new();
    for (node, start) in &context.evidence.traffic.starts {
        let host = context.host_of(node.raw());
        let is_logged = |at: &Timestamp| {
            context.covers(&host, LogSource::Journal, *at)
                || context.around(*at, 10, 90).iter().any(|(record, event)| {
                    record.host == host && *event == LogEvent::Starting(Program::Broker)
                })
        };
        found.extend(start.filter(|at| !is_logged(at)).map(|at| Episode {
            host: Some(host.clone()),
            program: Some(Program::Broker),
            end: Some(at),
            ..Episode::new(
                IncidentKind::Start,
                at,
                format!("the broker on {host} started"),
            )
        }));
    }
    found
}

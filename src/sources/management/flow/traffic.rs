//! Screens the counters of every queue and virtual host, whatever their depth: for flows that have stopped, and for queues
//! whose figures do not add up. Only the suspects are kept. Used by the flow source.

use super::watchlist::Selection;
use super::{Member, queues, series};
use crate::management::wire::{count_at, text_at};
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::metrics::flow::{STEP, UNROUTABLE_SPAN};
use rmqtop_model::{
    FlowReport, QueueName, SampleSeries, Silence, SourceFailure, Stop, StoppedActivity, Unrouted,
    VhostName,
};
use serde_json::Value;
use std::cmp::Reverse;

const COUNTERS: &str = "message_stats.publish_details.samples,message_stats.deliver_get_details.samples,\
    message_stats.ack_details.samples,message_stats.deliver_get,message_stats.deliver_no_ack,message_stats.get_no_ack";
const VHOSTS: &str = "vhosts?msg_rates_age=600&msg_rates_incr=10&data_rates_age=600&data_rates_incr=10\
    &columns=name,messages_ready,messages_unacknowledged,recv_oct_details.samples,send_oct_details.samples,\
    message_stats.drop_unroutable_details.samples,message_stats.return_unroutable_details.samples";
/// With more queues, the samples are twice as far apart, which halves the broker's work.
pub(super) const FINE: u64 = 500;
/// How many queues are balanced exactly.
const SUSPECTS: usize = 8;
const SUSPECT_VHOSTS: usize = 4;
/// 4.3 cannot page this list, and each row takes 40 kB.
const MOST_VHOSTS: usize = 200;
/// Every virtual host has this many.
const BUILT_IN_EXCHANGES: u64 = 7;
const MOST_STOPS: usize = 500;
/// A heartbeat has eight bytes, so a slower flow, in bytes a second, may be only a few idle clients.
const HEARTBEATS: f64 = 8.0;

pub(super) type QueueKey = (VhostName, QueueName);

#[derive(Debug, Default)]
pub(super) struct Screening {
    pub(super) stops: Vec<Stop>,
    /// The queues that take in or deliver more than their consumers finish.
    pub(super) suspects: Vec<QueueKey>,
}

/// The counters of a queue, a virtual host or the cluster.
struct Counters {
    published: SampleSeries,
    delivered: SampleSeries,
    finished: SampleSeries,
    has_backlog: bool,
    step: u64,
}

impl Counters {
    fn from_row(row: &Value, step: u64) -> Self {
        let samples = queues::samples(row);
        // A stream always has messages, but a reader that hangs holds some.
        let is_stream = row.get("type").is_some_and(|kind| kind == "stream");
        let lengths = row.get("queue_totals").unwrap_or(row);
        let ready = count_at(lengths, "/messages_ready").filter(|_| !is_stream);
        // Delayed messages wait for their time, not for a consumer.
        let waits = ready > Some(0) || count_at(lengths, "/messages_unacknowledged") > Some(0);
        Self {
            published: samples.published,
            delivered: samples.delivered,
            finished: samples.finished,
            has_backlog: waits || count_at(row, "/consumers") == Some(0) && is_stream,
            step,
        }
    }

    fn stop(&self) -> Option<Stop> {
        let publishing = self
            .published
            .silence(self.step)
            .map(|silence| Stop::new(StoppedActivity::Publishing, silence));
        publishing.or_else(|| {
            let silence = self
                .finished
                .silence(self.step)
                .or_else(|| self.early_failure())?;
            if self.has_backlog || self.published.increase(2) > 0 {
                return Some(Stop::new(StoppedActivity::Consuming, silence));
            }
            // Consumers that have worked off a batch have nothing left to do.
            (self.published.0.last() <= Some(&0))
                .then_some(Stop::new(StoppedActivity::Arriving, silence))
        })
    }

    /// Consumers that fail soon after their start have no steady flow of their own, but their publishers have.
    fn early_failure(&self) -> Option<Silence> {
        let finished = self.finished.rises();
        let quiet = finished.iter().position(|rise| *rise > 0)?;
        let seconds = quiet as u64 * self.step;
        let were_brief = finished.iter().skip(quiet + 3).all(|rise| *rise == 0);
        let is_fed = self
            .published
            .rises()
            .get(..quiet)?
            .iter()
            .all(|rise| *rise > 0);
        (were_brief && is_fed && seconds >= 40 && self.published.increase(quiet) >= 20).then(|| {
            Silence {
                seconds,
                rate: self.published.increase(quiet) as f64 / seconds as f64,
                is_total: true,
            }
        })
    }

    /// The percentage of `incoming` that was not finished, in two spans in a row.
    fn gap(&self, incoming: &SampleSeries) -> Option<u64> {
        [20, 120].into_iter().find_map(|seconds| {
            let steps = usize::try_from(seconds / self.step).ok()?;
            let share = |turn: usize| {
                let rise = |counter: &SampleSeries| {
                    counter.increase(steps * (turn + 1)) - counter.increase(steps * turn)
                };
                let open = rise(incoming)
                    .checked_sub(rise(&self.finished))
                    .filter(|open| *open >= 2 + seconds / 60)?;
                Some(open * 100 / rise(incoming))
            };
            share(0).min(share(1)).filter(|percent| *percent >= 3)
        })
    }

    /// In percent: how much is not finished, or how far the last half minute falls short of the busiest two minutes.
    fn anomaly(&self) -> u64 {
        let decline = |counter: &SampleSeries| {
            let usual = counter
                .rises()
                .windows(12)
                .map(|rises| rises.iter().sum::<u64>())
                .max()
                .filter(|sum| *sum >= 100)?;
            Some(usual.saturating_sub(counter.increase(3) * 4) * 100 / usual)
        };
        [
            self.gap(&self.published),
            self.gap(&self.delivered),
            decline(&self.published),
            decline(&self.finished),
        ]
        .into_iter()
        .flatten()
        .max()
        .unwrap_or(0)
    }

    /// How suspicious a queue is. One with consumers comes first, unless the broker counts nothing of them.
    fn suspicion(&self, consumers: Option<u64>) -> Option<(bool, u64)> {
        let is_served = self.delivered.0.last() > Some(&0);
        let is_busy = self
            .published
            .increase(usize::try_from(60 / self.step).ok()?)
            >= 5;
        let unconsumed = self
            .gap(&self.published)
            .filter(|_| is_busy && (is_served || consumers == Some(0)));
        Some((is_served, unconsumed.max(self.gap(&self.delivered))?))
    }
}

fn is_slow(member: Member<'_>) -> bool {
    member.api.stretch(STEP) > STEP * 2
}

/// Whether just the queues of the suspicious virtual hosts are screened.
pub(super) fn only_suspects(member: Member<'_>, overview: &Value, is_list_slow: bool) -> bool {
    if count_at(overview, "/object_totals/queues") > Some(FINE) {
        is_list_slow
    } else {
        is_slow(member)
    }
}

/// Among very many queues, and of slow brokers, this is asked only if the totals show deliveries that are never finished.
/// With `only`, just the queues of those virtual hosts are listed.
pub(super) async fn of_queues(
    member: Member<'_>,
    overview: &Value,
    has_many: bool,
    only: Option<&[VhostName]>,
    selection: &Selection,
) -> Result<Screening, SourceFailure> {
    let totals = Counters::from_row(overview, STEP.as_secs());
    let is_idle = totals.published.increase(60) + totals.delivered.increase(60) == 0;
    let is_costly = has_many || (only.is_none() && is_slow(member));
    if is_idle || (is_costly && totals.gap(&totals.delivered).is_none()) {
        return Ok(Screening::default());
    }
    let step = if count_at(overview, "/object_totals/queues") > Some(FINE) {
        20
    } else {
        10
    };
    let age = if is_costly { 40 } else { 600 };
    let query = format!(
        "msg_rates_age={age}&msg_rates_incr={step}&columns=vhost,name,type,consumers,messages_ready,messages_unacknowledged,{COUNTERS}"
    );
    let judge = |row: &Value| {
        let vhost = VhostName(text_at(row, "/vhost")?);
        let name =
            QueueName(text_at(row, "/name").filter(|name| !name.raw().starts_with("rmqtop."))?);
        let consumers = count_at(row, "/consumers");
        let counters = Counters::from_row(row, step);
        let ended = counters.stop().map(|stop| Stop {
            vhost: Some(vhost.clone()),
            queue: Some(name.clone()),
            consumers,
            was_consumed: counters.finished.silence(step).is_some(),
            ..stop
        });
        Some((
            ended,
            counters
                .suspicion(consumers)
                .map(|rank| (Reverse(rank), (vhost, name))),
        ))
    };
    let mut judged = Vec::new();
    for list in lists(only) {
        judged.extend(
            member
                .selected_rows(&format!("{list}?{query}"), selection, judge)
                .await?,
        );
    }
    let (stops, mut suspects): (Vec<_>, Vec<_>) = judged.into_iter().unzip();
    suspects.sort_unstable();
    Ok(Screening {
        stops: stops.into_iter().flatten().take(MOST_STOPS).collect(),
        suspects: suspects
            .into_iter()
            .flatten()
            .take(SUSPECTS)
            .map(|(_, key)| key)
            .collect(),
    })
}

/// These also show protocols without rates, and queues that have gone with their clients. Returns the most suspicious ones.
pub(super) async fn of_vhosts(
    member: Member<'_>,
    overview: &Value,
    report: &mut FlowReport,
) -> Result<Vec<VhostName>, SourceFailure> {
    if count_at(overview, "/object_totals/exchanges")
        > Some(MOST_VHOSTS as u64 * BUILT_IN_EXCHANGES)
        && member
            .rows("vhosts?disable_stats=true&columns=name", |_| Some(()))
            .await?
            .len()
            > MOST_VHOSTS
    {
        report.omitted.push(
            "with this many virtual hosts, stopped traffic is not found by virtual host".into(),
        );
        return Ok(Vec::new());
    }
    let judge = |row: &Value| {
        let of_bytes = |counter, activity| byte_stop(&series(row, counter), activity);
        let counters = Counters::from_row(row, STEP.as_secs());
        let stops = [
            counters.stop(),
            of_bytes("/recv_oct", StoppedActivity::Sending)
                .or_else(|| of_bytes("/send_oct", StoppedActivity::Receiving)),
        ];
        let unrouted = series(row, "/message_stats/drop_unroutable")
            .plus(series(row, "/message_stats/return_unroutable"));
        let rank = (stops.iter().any(Option::is_some), counters.anomaly());
        Some((VhostName(text_at(row, "/name")?), stops, unrouted, rank))
    };
    let mut ranked = Vec::new();
    for (vhost, stops, messages, rank) in
        member.rows(&format!("{VHOSTS},{COUNTERS}"), judge).await?
    {
        ranked.extend((rank > (false, 0)).then(|| (Reverse(rank), vhost.clone())));
        report
            .stops
            .extend(stops.into_iter().flatten().map(|stop| Stop {
                vhost: Some(vhost.clone()),
                ..stop
            }));
        if messages.increase_within(UNROUTABLE_SPAN) > 0 {
            report.unrouted.insert(
                vhost,
                Unrouted {
                    messages,
                    has_direct_replies: false,
                },
            );
        }
    }
    ranked.sort_unstable();
    Ok(ranked
        .into_iter()
        .take(SUSPECT_VHOSTS)
        .map(|(_, vhost)| vhost)
        .collect())
}

/// `earlier` reaches back an hour.
pub(super) fn of_cluster(overview: &Value, earlier: &Value, report: &mut FlowReport) {
    let recent = Counters::from_row(overview, STEP.as_secs());
    let older = || {
        Counters::from_row(earlier, 60)
            .stop()
            .filter(|stop| recent.finished.increase(6) as f64 <= stop.silence.rate * 6.0)
    };
    // With many queues, the cluster's own figures may be all that shows that consumers have left.
    let consumers = count_at(overview, "/object_totals/consumers");
    let was_consumed = count_at(overview, "/object_totals/queues") > Some(FINE)
        && recent.finished.0.last() > Some(&0);
    report
        .stops
        .extend(recent.stop().or_else(older).map(|stop| Stop {
            consumers,
            was_consumed,
            ..stop
        }));
}

fn lists(only: Option<&[VhostName]>) -> Vec<String> {
    let of_vhost = |vhost: &VhostName| format!("queues/{}", encoded(vhost.0.raw()));
    only.map_or_else(
        || vec!["queues".to_owned()],
        |vhosts| vhosts.iter().map(of_vhost).collect(),
    )
}

/// The end of a steady flow of bytes in a virtual host.
fn byte_stop(bytes: &SampleSeries, activity: StoppedActivity) -> Option<Stop> {
    let silence = bytes
        .silence(STEP.as_secs())
        .filter(|silence| silence.rate >= HEARTBEATS)?;
    // Clients that start send much for a moment.
    let mut before = bytes
        .rises()
        .into_iter()
        .skip(usize::try_from(silence.seconds / STEP.as_secs()).ok()? + 1)
        .take(4);
    before
        .all(|rise| rise as f64 * 4.0 >= silence.rate * STEP.as_secs_f64())
        .then_some(Stop::new(activity, silence))
}

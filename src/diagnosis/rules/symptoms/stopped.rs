//! F2: a steady flow has ended.

mod evidence;
mod wording;

use rmqtop_model::QueueFigures;

use crate::causes::cause::Cause;
use crate::facts::SymptomFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::broker::slow;
use crate::rules::flow::clients::describe;
use crate::rules::{Rule, define_check};
use rmqtop_model::metrics::stops::burst_of_closings;
use rmqtop_model::queues::family;
use rmqtop_model::{
    IntoTree, Model, Moment, Ordered, Progress, QueueFlow, SourceKind, Stop, StoppedActivity,
    Subject, Totals, VhostName,
};
use std::collections::BTreeSet;
use std::time::Duration;
use wording::step;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Flow],
    F2 [Late, Symptom, General] {
        title: "steady traffic has stopped",
        impact: "Unless a job has ended or was stopped on purpose, its work is not being done",
        more: "It is a warning if its own clients began to fail or to reconnect at the same time.",
        needs: "The management API with statistics.",
        next: "Read the log of the application that has stopped, and restart it if it hangs.",
        check: "Whether a job has ended; the application's log; an alarm after which publishers did not resume; a shovel \
            that is stuck, or deleted itself after `src-delete-after`; a delay queue whose first message has a long \
            `expiration`, which holds back all others.",
        origin: "The brokers' samples of the last ten minutes; for the whole cluster, of the last hour.",
    }
};

/// Stops within this many seconds belong together.
const SPREAD: u64 = 30;
/// More queues do not stop together by chance.
const FEW_QUEUES: usize = 3;

/// The flows that stopped together.
pub(super) struct Standstill<'a> {
    stops: Vec<&'a Stop>,
    pub(super) seconds_ago: u64,
    /// Whether other queues stopped at the same time, so that a client which went idle then may belong to those.
    has_siblings: bool,
}

impl Standstill<'_> {
    /// Empty if the whole cluster has stopped.
    pub(super) fn vhosts(&self) -> BTreeSet<&VhostName> {
        let is_general = self.stops.iter().any(|stop| stop.vhost.is_none());
        self.stops
            .iter()
            .filter(|_| !is_general)
            .filter_map(|stop| stop.vhost.as_ref())
            .into_set()
    }

    /// A few virtual hosts may well stop at once by chance.
    fn by_vhost(self) -> Vec<Self> {
        let vhosts = self.vhosts();
        if !(2..=8).contains(&vhosts.len()) {
            return vec![self];
        }
        let of_vhost = |vhost| Self {
            stops: self
                .stops
                .iter()
                .copied()
                .filter(|stop| stop.vhost.as_ref() == Some(vhost))
                .collect(),
            seconds_ago: self.seconds_ago,
            has_siblings: false,
        };
        vhosts.into_iter().map(of_vhost).collect()
    }

    /// So may a few queues, each for a reason of its own.
    fn by_queue(self, delay: u64) -> Vec<Self> {
        let queues = self
            .stops
            .iter()
            .filter(|stop| stop.queue.is_some())
            .map(|stop| &stop.queue)
            .into_set();
        if !(2..=FEW_QUEUES).contains(&queues.len())
            || self.stops.iter().any(|stop| stop.vhost.is_none())
        {
            return vec![self];
        }
        let of_queue = |queue: &Option<_>| {
            let own: Vec<&Stop> = self
                .stops
                .iter()
                .copied()
                .filter(|stop| stop.queue == *queue)
                .collect();
            let seconds_ago = own
                .first()
                .map_or(self.seconds_ago, |stop| stop.silence.seconds + delay);
            Self {
                stops: own,
                seconds_ago,
                has_siblings: true,
            }
        };
        queues.into_iter().map(of_queue).collect()
    }

    /// Whether not a byte has come from this virtual host since.
    pub(super) fn has_silenced(&self, vhost: Option<&VhostName>) -> bool {
        self.stops.iter().any(|stop| {
            stop.activity == StoppedActivity::Sending
                && stop.silence.is_total
                && stop.vhost.as_ref() == vhost
        })
    }

    /// Whether a silence of this length, in the same samples, began with it.
    pub(super) fn includes(&self, seconds: u64) -> bool {
        let mut stops = self.stops.iter();
        !self.has_siblings && stops.any(|stop| stop.silence.seconds.abs_diff(seconds) < SPREAD)
    }

    pub(super) fn is_one_flow(&self) -> bool {
        self.stops
            .iter()
            .filter(|stop| stop.queue.is_some())
            .count()
            == 1
    }

    /// Whether many connections ended with it.
    pub(super) fn has_closings(&self, model: &Model, now: Moment) -> bool {
        let burst = || {
            let totals = &model.current_flow(now)?.totals;
            Some(
                burst_of_closings(&totals.opened, &totals.closed, totals.connections?)?
                    + model.flow.age(now)?.as_secs(),
            )
        };
        burst().is_some_and(|ago| ago.abs_diff(self.seconds_ago) <= SPREAD)
    }

    /// Whether clients are gone, or send not even heartbeats.
    fn is_cut_off(&self) -> bool {
        self.stops
            .iter()
            .any(|stop| stop.activity == StoppedActivity::Sending && stop.silence.is_total)
    }

    /// The stop that says most: the busiest queue, unless there are many.
    fn lead(&self) -> Option<&Stop> {
        let is_wide = self
            .stops
            .iter()
            .filter(|stop| stop.queue.is_some())
            .count()
            > FEW_QUEUES;
        let rank = |stop: &Stop| {
            let width = i8::from(stop.queue.is_none()) + i8::from(stop.vhost.is_none());
            (
                stop.activity.max(StoppedActivity::Consuming),
                if is_wide { -width } else { width },
            )
        };
        self.stops.iter().copied().min_by(|one, other| {
            rank(one)
                .cmp(&rank(other))
                .then(other.silence.rate.total_cmp(&one.silence.rate))
        })
    }
}

/// Statistics that lag, or that lack the other side of a partition, would look like a stop.
fn is_suspended(model: &Model, now: Moment) -> bool {
    slow::is_struggling(model, now)
        || !model.uncounted_members(now).is_empty()
        || !model.partitioned(now).is_empty()
}

/// Whether the subject of a stop that is no longer reported has traffic. A stop also ages out of the samples, or is merged
/// with others under the cluster's name.
pub(crate) fn is_flowing(model: &Model, subject: &Subject, now: Moment) -> bool {
    let has_traffic = if *subject == Subject::Clients {
        model.figures(now).publish_rate > Some(0.0)
    } else {
        model.queue_row(subject).is_some_and(|row| {
            let figures = row.figures();
            figures.published > Some(0.0) && figures.delivered > Some(0.0)
        })
    };
    has_traffic && !is_suspended(model, now)
}

/// The newest first.
pub(super) fn standstills(model: &Model, now: Moment) -> Vec<Standstill<'_>> {
    let mut stops: Vec<&Stop> = model
        .current_flow(now)
        .iter()
        .flat_map(|flow| &flow.stops)
        .collect();
    if stops.is_empty() || is_suspended(model, now) {
        return Vec::new();
    }
    stops.order_by_key(|stop| stop.silence.seconds);
    let delay = model.flow.age(now).unwrap_or_default().as_secs();
    let mut all: Vec<Standstill<'_>> = Vec::new();
    for stop in stops {
        let seconds_ago = stop.silence.seconds + delay;

        if ends_with_run(model, stop, seconds_ago, now) {
            continue;
        }
        match all
            .last_mut()
            .filter(|standstill| seconds_ago - standstill.seconds_ago <= SPREAD)
        {
            Some(standstill) => standstill.stops.push(stop),
            None => all.push(Standstill {
                stops: vec![stop],
                has_siblings: false,
                seconds_ago,
            }),
        }
    }
    let all = all.into_iter().flat_map(Standstill::by_vhost);
    all.flat_map(|standstill| standstill.by_queue(delay))
        .filter(|standstill| {
            !standstill
                .stops
                .iter()
                .any(|stop| has_resumed(model, stop, now))
        })
        .collect()
}

/// Whether it is the end of a move, an import or a tap.
fn ends_with_run(model: &Model, stop: &Stop, seconds_ago: u64, now: Moment) -> bool {
    model.runs.iter().any(|run| {
        let ended = now
            .wall
            .duration_since(run.last_event)
            .as_secs()
            .unsigned_abs();
        run.progress != Progress::UnderWay
            && ended.abs_diff(seconds_ago) <= SPREAD
            && run
                .traffic
                .as_ref()
                .is_some_and(|own| stop.vhost.as_ref().is_none_or(|vhost| vhost == own))
    })
}

/// Whether the totals or the list of queues, which are read more often than the samples, show that it is over.
fn has_resumed(model: &Model, stop: &Stop, now: Moment) -> bool {
    let half = Some(stop.silence.rate / 2.0);
    let figures = model.figures_since_samples(&subject(stop));
    // Bytes only stand in for the messages that the broker does not count, and a burst of large ones ends like a stop.
    let counts = |rate: fn(QueueFigures) -> Option<f64>| {
        let mut own = model
            .queue_rows(now)
            .0
            .iter()
            .filter(|row| stop.vhost.as_ref().is_none_or(|vhost| row.vhost == *vhost));
        !stop.silence.is_total && own.any(|row| rate(row.figures()) > Some(0.0))
    };
    // Deliveries alone may be a loop, or a consumer that hoards.
    let keeps_up = |figures: QueueFigures| figures.messages == Some(0) && figures.delivered >= half;
    match stop.activity {
        StoppedActivity::Publishing if stop.vhost.is_none() => {
            model.totals.seen_at() > model.flow.seen_at() && model.figures(now).publish_rate >= half
        }
        StoppedActivity::Publishing => {
            figures.is_some_and(|figures| figures.published >= half || keeps_up(figures))
        }
        StoppedActivity::Consuming | StoppedActivity::Arriving => figures.is_some_and(keeps_up),
        StoppedActivity::Sending => counts(|figures| figures.published),
        StoppedActivity::Receiving => counts(|figures| figures.delivered),
    }
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut seen = BTreeSet::new();
    let all = standstills(model, now);
    all.iter()
        .filter_map(|standstill| {
            let mut finding = finding(model, standstill, now)?;
            finding.activity = standstill.lead().map(|lead| lead.activity);
            Some(evidence::add(
                with_desertion(finding, standstill, &all),
                model,
                standstill,
                now,
            ))
        })
        .filter(|finding| seen.insert(finding.as_root()))
        .collect()
}

/// Jobs end one by one. If most applications go at once with most of the traffic, something has cut them off.
fn with_desertion(
    mut finding: Finding,
    standstill: &Standstill<'_>,
    all: &[Standstill<'_>],
) -> Finding {
    let Some(general) = standstill.stops.iter().find(|stop| stop.vhost.is_none()) else {
        return finding;
    };
    let served = || {
        standstill
            .stops
            .iter()
            .filter(|stop| stop.queue.is_some() && stop.was_consumed)
    };
    // Consumers are counted only now. If traffic went on for a minute and then stopped too, they may have left only then.
    let has_later_stop = all
        .iter()
        .any(|other| other.seconds_ago + 2 * SPREAD < standstill.seconds_ago);
    let is_dated =
        !has_later_stop && (general.silence.is_total || standstill.seconds_ago <= 5 * SPREAD);
    let left_then = |stop: &Stop| {
        stop.consumers == Some(0) && (is_dated || standstill.has_silenced(stop.vhost.as_ref()))
    };
    let deserted = served().filter(|stop| left_then(stop)).count();
    // One application may have had most of the traffic, among many that are still connected.
    let vhosts: BTreeSet<_> = served()
        .filter(|stop| left_then(stop))
        .map(|stop| &stop.vhost)
        .into_set();
    let is_wide = vhosts.len() > 1 || general.consumers <= Some(deserted as u64 * 4);
    let stopped = SymptomFact::TrafficStopped {
        stop: Stop::clone(general),
        seconds_ago: standstill.seconds_ago,
    };
    let fact = Box::new(stopped.into());
    finding.title = if is_wide && deserted >= 2 && deserted * 2 > served().count() {
        SymptomFact::QueuesDeserted {
            fact,
            queues: deserted,
        }
        .into()
    } else if general.was_consumed && left_then(general) {
        SymptomFact::NoConsumerLeft { fact }.into()
    } else {
        return finding;
    };
    finding.severity = Severity::Warning;
    finding
        .impact
        .push("the applications are not doing their work".to_owned());
    finding.causes = vec![Cause::not_known(
        "unless they were all stopped on purpose, connect to the address and port that they use, and look at what serves it",
    )];
    finding
}

fn subject(stop: &Stop) -> Subject {
    match (&stop.vhost, &stop.queue) {
        (Some(vhost), Some(name)) => Subject::queue(vhost, name),
        (Some(vhost), None) => Subject::Vhost(vhost.clone()),
        (None, _) => Subject::Clients,
    }
}

fn finding(model: &Model, standstill: &Standstill<'_>, now: Moment) -> Option<Finding> {
    let lead = standstill.lead()?;
    let flow = model.current_flow(now)?;
    let reconnects = reconnects(&flow.totals, lead);
    let severity = reconnects.map_or(Severity::Info, |_| Severity::Warning);
    let of_queues = || standstill.stops.iter().filter(|stop| stop.queue.is_some());
    let queue = flow
        .queues
        .iter()
        .find(|queue| queue.subject() == subject(lead));
    let held = queue.and_then(|queue| queue.figures.messages);
    let title = SymptomFact::TrafficStopped {
        stop: lead.clone(),
        seconds_ago: lead.silence.seconds + model.flow.age(now)?.as_secs(),
    };
    let mut facts = Vec::new();
    if lead.activity == StoppedActivity::Consuming {
        facts.extend(held.map(|messages| SymptomFact::MessagesHeld { messages }));
    }
    if let Some(clients) = queue.map(QueueFlow::clients)
        && !clients.is_empty()
    {
        facts.push(SymptomFact::Consumers {
            clients: describe(model, clients),
        });
    }
    facts.extend(extent(standstill, lead));
    facts.extend(reconnects.map(|more_per_second| SymptomFact::Reconnecting { more_per_second }));
    Some(
        Finding::new(Rule::F2, severity, subject(lead), title)
            .evidence(facts)
            .causes([Cause::not_known(step(model, lead, standstill))])
            .also_about(
                of_queues()
                    .filter(|stop| **stop != lead)
                    .take(20)
                    .map(|stop| subject(stop)),
            )
            .began(now.earlier(Duration::from_secs(standstill.seconds_ago)))
            .in_vhosts(standstill.vhosts()),
    )
}

/// The other queues, and the virtual hosts, that have stopped with `lead`.
fn extent(standstill: &Standstill<'_>, lead: &Stop) -> Vec<SymptomFact> {
    let others = standstill
        .stops
        .iter()
        .filter(|stop| **stop != lead)
        .filter_map(|stop| Some((stop.vhost.as_ref(), stop.queue.as_ref()?.0.raw())));
    let queues = family::summary(&others.collect::<Vec<_>>());
    let vhosts = standstill
        .stops
        .iter()
        .filter_map(|stop| stop.vhost.clone())
        .into_set();
    let mut facts = Vec::new();
    if !queues.is_empty() {
        facts.push(SymptomFact::StoppedTogether { queues });
    }
    if vhosts.len() > 1 {
        facts.push(SymptomFact::VhostsHit {
            vhosts: Vec::from_iter(vhosts),
        });
    }
    facts
}

/// How many more connections than before open and close each second since this stop.
fn reconnects(totals: &Totals, stop: &Stop) -> Option<f64> {
    // Clients that have just started send less afterwards, while others are still starting.
    totals
        .closed
        .surge(stop.silence.seconds)
        .and(totals.opened.surge(stop.silence.seconds))
        .filter(|_| stop.silence.is_total)
}

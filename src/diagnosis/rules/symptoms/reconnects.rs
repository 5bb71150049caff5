//! F8: most clients lose their connections at once. Their number stays the same, so only the brokers' counters show it.

use crate::facts::SymptomFact;
use crate::facts::symptoms::words::{Recurrence, SharedWay};
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::returning::{OFTEN, last_run};
use crate::rules::{Rule, define_check};
use jiff::Timestamp;
use rmqtop_model::changes::span;
use rmqtop_model::clients::connections::FEW;
use rmqtop_model::metrics::flow::STEP;
use rmqtop_model::{
    ConnectionRow, ErrorReason, IntoTree, Model, Moment, Ordered, Route, SampleSeries, SourceKind,
    Span, SpanState, Subject,
};
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Flow, SourceKind::Admission],
    F8 [Symptom] {
        title: "most clients are disconnected together",
        impact: "Each time, what they have not acknowledged is delivered again",
        more: "It is a warning from the third time on, or if the logs show that the clients of three users keep losing their connections.",
        needs: "The management API with statistics.",
        next: "Look at what they share: a load balancer, its address, or the network.",
        origin: "The brokers' counts of opened and closed connections.",
    }
};

/// Fewer connections may be those of one application.
const FEWEST: u64 = 4;
/// Clients come back within so many steps.
const SHORT: usize = 3;
/// So many users do not share one bug.
const SEVERAL: usize = 3;
/// One cut shows in the logs for less than this.
const LASTING: Duration = Duration::from_secs(20);
/// Series that begin further apart have nothing to do with each other.
const TOGETHER: Duration = Duration::from_secs(90);

/// Many new connections within a few steps of the samples.
struct Burst {
    from: Timestamp,
    to: Timestamp,
    opened: u64,
    /// Whether it is over, or too steep for one client that retries.
    is_sharp: bool,
}

/// By how much each step exceeds the calm ones, the newest first.
fn excess(counter: &SampleSeries) -> (Vec<u64>, u64) {
    let rises = counter.rises();
    let mut sorted = rises.clone();
    sorted.sort_unstable();
    let usual = sorted.get(sorted.len() / 3).copied().unwrap_or(0);
    (
        rises
            .iter()
            .map(|rise| rise.saturating_sub(usual))
            .collect(),
        usual,
    )
}

/// The times at which at least half as many connections as are open now were replaced, the oldest first.
fn bursts(model: &Model, now: Moment) -> Option<Vec<Burst>> {
    let (totals, read_at) = (&model.current_flow(now)?.totals, model.flow.seen_at()?);
    let open = totals.connections?;
    let ((opened, usual), (closed, _)) = (excess(&totals.opened), excess(&totals.closed));
    let least = (open / 10).max(usual / 2).max(2);
    let time = |back: usize| {
        read_at
            .earlier(STEP * u32::try_from(back).unwrap_or(u32::MAX))
            .wall
    };
    let (mut found, mut back) = (Vec::new(), 0);
    for run in opened.chunk_by(|one, next| (*one >= least) == (*next >= least)) {
        let (sum, end) = (run.iter().sum::<u64>(), back + run.len());
        let around = closed.iter().take(end + 2).skip(back.saturating_sub(3));
        let were_there = totals
            .opened
            .0
            .iter()
            .nth_back(end)
            .is_some_and(|before| before * 2 >= open);
        let are_replaced = were_there && around.sum::<u64>() * 3 >= sum * 2;
        // A longer run is a client that keeps retrying.
        let is_burst =
            run.first() >= Some(&least) && run.len() <= SHORT && sum >= FEWEST.max(open / 2);
        if is_burst && are_replaced && !model.is_during_run(time(back)) {
            found.push(Burst {
                from: time(end + 1),
                to: time(back),
                opened: sum,
                is_sharp: back > 0 || run.iter().any(|step| step * 3 >= open * 2),
            });
        }
        back = end;
    }
    found.reverse();
    Some(found)
}

fn opened_at(row: &ConnectionRow) -> Option<Timestamp> {
    Timestamp::from_millisecond(row.connected_at?.try_into().ok()?).ok()
}

/// Keeps the bursts that most of the listed connections have not survived, and returns those connections. A job that
/// opens many and ends, or a client that keeps retrying, leaves the others alone.
fn confirm<'m>(model: &'m Model, bursts: &mut Vec<Burst>) -> Option<Vec<&'m ConnectionRow>> {
    let (rows, listed_at) = (
        &model.connections.last()?.rows,
        model.connections.seen_at()?.wall,
    );
    let since = |from: Timestamp| rows.iter().filter(move |row| opened_at(row) >= Some(from));
    let is_listed = |burst: &Burst| listed_at >= burst.to;
    bursts.retain(|burst| {
        if is_listed(burst) {
            since(burst.from).count() * 2 > rows.len()
        } else {
            burst.is_sharp
        }
    });
    Some(since(bursts.iter().rfind(|burst| is_listed(burst))?.from).collect())
}

/// Whether the list of connections is older than the last burst.
pub(crate) fn needs_connections(model: &Model, now: Moment) -> bool {
    let last = bursts(model, now).and_then(|mut bursts| bursts.pop());
    last.is_some_and(|last| {
        model
            .connections
            .seen_at()
            .is_none_or(|listed| listed.wall < last.to)
    })
}

/// What all these connections have in common.
fn shared(rows: &[&ConnectionRow]) -> Option<SharedWay> {
    let routes = rows.iter().map(|row| &row.route).into_set();
    if let [Some(Route::Through(host))] = Vec::from_iter(routes).as_slice() {
        return Some(SharedWay::Balancer(host.clone()));
    }
    let peers = rows
        .iter()
        .map(|row| Some(row.ends?.client.ip()))
        .into_set();
    let [Some(peer)] = Vec::from_iter(peers)[..] else {
        return None;
    };
    Some(SharedWay::Address(peer))
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let found = finding(model, now).into_iter().chain(by_logs(model, now));
    Vec::from_iter(found.max_by_key(|finding| finding.severity))
}

/// The connections of several users have begun to break together, each at its own time.
fn by_logs(model: &Model, now: Moment) -> Option<Finding> {
    let mut errors = model.all_client_errors(now).ok()?;
    errors.retain(|error| {
        error.reason == ErrorReason::Dropped
            && error.user.is_some()
            && span::between(error.resumed, error.last) >= LASTING
            && !model.is_during_run(error.resumed)
    });
    let onset = errors.iter().map(|error| error.resumed).max()?;
    errors.retain(|error| span::between(error.resumed, onset) <= TOGETHER);
    let users = errors
        .iter()
        .filter_map(|error| error.user.clone())
        .into_set();
    if users.len() < SEVERAL {
        return None;
    }
    let title = SymptomFact::UsersDropped { users: users.len() };
    let users = Vec::from_iter(users);
    let finding = Finding::new(Rule::F8, Severity::Warning, Subject::Clients, title)
        .evidence([SymptomFact::AffectedUsers { users }]);
    // One of them may have had that habit before.
    errors.order_by_key(|error| error.resumed);
    let span = Span {
        began: errors.get(errors.len() / 2).map(|error| error.resumed),
        interval: errors.iter().map(|error| error.interval).min(),
        ..errors.iter().max_by_key(|error| error.last)?.span()
    };
    Some(Finding { span, ..finding })
}

fn finding(model: &Model, now: Moment) -> Option<Finding> {
    let mut bursts = bursts(model, now)?;
    // So many connections are no job, and their list is not read for this.
    let rows = if model.connection_count(now) > Some(FEW) {
        bursts.retain(|burst| burst.is_sharp);
        Vec::new()
    } else {
        confirm(model, &mut bursts)?
    };
    let times: Vec<Timestamp> = bursts.iter().map(|burst| burst.to).collect();
    let times = last_run(&times);
    let mut span = Span::of_series(times, model.flow.seen_at()?.wall)?;
    let listed_at = model.connections.seen_at().map(|at| at.wall);
    let mut later = model
        .changes
        .entries()
        .filter(|change| Some(change.at) > listed_at);
    let has_moved = later.any(|change| change.kind.is_vip_handover());
    let way = if has_moved { None } else { shared(&rows) };
    let opened = bursts.last()?.opened;
    let title = if times.len() == 1 {
        let silence = span::between(span.last_seen, now.wall);
        span.state = SpanState::after(silence, Duration::ZERO).max(SpanState::Quiet);
        SymptomFact::ReconnectedAtOnce { way }
    } else {
        let often = Recurrence::new(times.len(), &span);
        SymptomFact::DisconnectedOften { often, way }
    };
    let severity = if times.len() >= OFTEN {
        Severity::Warning
    } else {
        Severity::Info
    };
    let finding = Finding::new(Rule::F8, severity, Subject::Clients, title)
        .evidence([SymptomFact::LastBurst { opened }]);
    Some(Finding { span, ..finding })
}

//! N8 for memory: it keeps rising towards the watermark. Garbage collection makes the figure go up and down, so only its
//! lows count.

use super::hogs;
use crate::causes::cause::Cause;
use crate::facts::ResourceFact;
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::rules::Rule;
use rmqtop_model::metrics::flow::STEP;
use rmqtop_model::{Model, Moment, NodeView, Rmqtop, SampleSeries};
use std::time::Duration;

/// How many spans in a row must each have a higher low.
const SPANS: usize = 4;
/// A rise is trusted this many times as far ahead as it has lasted.
const AHEAD: u64 = 10;

/// The median rise from one span's low to the next, if all rises are alike.
fn steady_rise(samples: &SampleSeries, width: usize) -> Option<u64> {
    let lows: Vec<u64> = samples
        .0
        .rchunks_exact(width)
        .take(SPANS)
        .filter_map(|span| span.iter().copied().min().filter(|low| *low > 0))
        .collect();
    let mut rises: Vec<u64> = lows
        .iter()
        .zip(lows.iter().skip(1))
        .map(|(later, earlier)| later.saturating_sub(*earlier))
        .collect();
    rises.sort_unstable();
    let [least, median, _] = rises.try_into().ok()?;
    (least > median / 3).then_some(median)
}

/// How often it has reached this height and fallen by `drop` afterwards, as with the log of quorum queues.
fn cycles(samples: &SampleSeries, height: u64, drop: u64) -> usize {
    let mut extremes: Vec<bool> = samples
        .0
        .iter()
        .filter(|sample| **sample >= height || (1..=height.saturating_sub(drop)).contains(*sample))
        .map(|sample| *sample >= height)
        .collect();
    extremes.dedup();
    extremes
        .windows(2)
        .filter(|pair| *pair == [true, false])
        .count()
}

fn unknown_holder(model: &Model) -> Cause {
    let list = model.aim.quoted(Rmqtop::List("usage --sort memory"));
    Cause::not_known(format!("{list} shows who holds most"))
}

pub(super) fn finding(model: &Model, view: &NodeView<'_>, now: Moment) -> Option<Finding> {
    let node = &view.name;
    let flow = model.current_flow(now)?;
    let (used, limit) = view.stats?.memory_used.zip(view.stats?.memory_limit)?;
    let left = limit.checked_sub(used)?;
    let (recent, hour) = flow
        .recent_memory
        .get(node)
        .zip(flow.memory_used.get(node))?;
    let uptime = view
        .stats?
        .uptime_ms
        .map_or(u64::MAX, |millis| millis / 1000);
    let scales = [
        (recent, 2, STEP.as_secs()),
        (recent, 6, STEP.as_secs()),
        (hour, 3, 60),
        (hour, 14, 60),
    ];
    let (rise, span) = scales.into_iter().find_map(|(samples, width, step)| {
        let rise = steady_rise(samples, width)?;
        let span = step * width as u64;
        let low = samples.0.iter().rev().take(width).min()?;
        let returns = cycles(hour, used - used / 20, rise * 2).max(cycles(
            recent,
            used - used / 20,
            rise * 2,
        ));
        let is_habit = returns > if left * span / rise <= 300 { 2 } else { 0 };
        (used > low + rise / 4
            && !is_habit
            && uptime > span * SPANS as u64 + 60
            && left / rise <= AHEAD * SPANS as u64)
            .then_some((rise, span))
    })?;
    let title = ResourceFact::MemoryRunsOut {
        node: node.clone(),
        within: Duration::from_mins((left * span / rise).div_ceil(60).max(1)),
    };
    let mut finding =
        Finding::new(Rule::N8, Severity::Warning, view.subject(), title).case("memory");
    finding
        .impact
        .push("publishers will then be blocked on every node".to_owned());
    let holder = hogs::largest(model, node, (rise * 3 / 2).max(used / 10), now);
    let cause = holder.map_or_else(|| unknown_holder(model), |row| hogs::holding(model, row));
    let finding = finding.evidence([ResourceFact::MemoryRise {
        used,
        limit,
        per_minute: rise * 60 / span,
    }]);
    model.alarms_on(node, now).is_empty().then(|| {
        finding
            .causes([cause])
            .also_about(holder.map(|row| row.subject.clone()))
    })
}

pub(crate) fn is_rising(model: &Model, now: Moment) -> bool {
    model.current_flow(now).is_some()
        && model
            .nodes(now)
            .iter()
            .any(|view| finding(model, view, now).is_some())
}

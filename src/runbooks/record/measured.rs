//! Owns what a drill has measured: how long clients were without service, how long that was
//! expected to take, and how the VIP moved.

use super::event::{Noticed, RunOutcome};
use super::run::{RunRecord, StepRecord};
use crate::plan::{Drill, Step};
use std::time::Duration;

/// A period with one level of client service. Times count from the start of the run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ServicePeriod<'a> {
    pub(crate) noticed: &'a Noticed,
    pub(crate) begun: Duration,
    pub(crate) ended: Duration,
}

/// Seconds with two decimals.
pub(crate) fn seconds(time: Duration) -> String {
    format!("{:.2} s", time.as_secs_f64())
}

impl RunRecord {
    /// The periods during which some or all clients could not connect.
    pub(crate) fn outages(&self) -> Vec<ServicePeriod<'_>> {
        let of_clients = self.noticed.iter().filter(|(_, noticed)| {
            matches!(
                noticed,
                Noticed::Served | Noticed::Hindered | Noticed::Refused
            )
        });
        let ends = of_clients.clone().skip(1).map(|(at, _)| *at);
        let spans = of_clients.zip(ends.chain([self.elapsed]));
        let spans = spans.map(|((begun, noticed), ended)| ServicePeriod {
            noticed,
            begun: *begun,
            ended,
        });
        spans
            .filter(|span| *span.noticed != Noticed::Served)
            .collect()
    }

    /// What clients noticed in a drill, in sentences; empty for any other run.
    pub fn measured(&self) -> Vec<String> {
        let Some(drill) = &self.plan.drill else {
            return Vec::new();
        };
        let Some(failed) = self.steps.first().and_then(|step| step.started) else {
            return Vec::new();
        };
        let repaired = self
            .step_named(Drill::REPAIR_STEP)
            .and_then(|(_, step)| step.started);
        let is_first = |span: &ServicePeriod<'_>| repaired.is_none_or(|at| span.begun < at);
        let (first, later): (Vec<_>, Vec<_>) = self.outages().into_iter().partition(is_first);
        let mut lines = suffered(&first);
        if let Some(line) = lines.first_mut() {
            *line = format!("{line}; expected: {}", drill.foretold);
        }
        lines.extend(self.handover(failed));
        lines.extend(self.on_the_wire());
        lines.extend(self.reconnected(failed));
        let after = repaired.iter().flat_map(|_| suffered(&later));
        lines.extend(after.map(|line| format!("after the repair: {line}")));
        lines
    }

    /// The closing lines of the plan, if the run has succeeded.
    pub fn closing(&self) -> &[String] {
        match self.outcome {
            Some(RunOutcome::Done | RunOutcome::Partial(_)) => &self.plan.closing,
            _ => &[],
        }
    }

    fn step_named(&self, id: &str) -> Option<(&Step, &StepRecord)> {
        let mut steps = self.plan.steps.iter().zip(&self.steps);
        steps.find(|(step, _)| step.id == id)
    }

    /// The observations, without adverts that only repeat the previous one.
    pub(crate) fn changes(&self) -> impl Iterator<Item = &(Duration, Noticed)> {
        let mut last = None;
        self.noticed.iter().filter(move |(_, noticed)| {
            !matches!(noticed, Noticed::Advert { .. }) || last.replace(noticed) != Some(noticed)
        })
    }

    /// Every advert: its time, sender and priority.
    pub(crate) fn adverts(&self) -> impl Iterator<Item = (Duration, &str, u8)> + Clone {
        self.noticed.iter().filter_map(|(at, noticed)| {
            let Noticed::Advert { from, priority } = noticed else {
                return None;
            };
            Some((*at, from.as_str(), *priority))
        })
    }

    /// The first change of sender among the adverts.
    fn on_the_wire(&self) -> Option<String> {
        let on = &self.plan.drill.as_ref()?.capture.as_ref()?.on;
        let Some((_, first, _)) = self.adverts().next() else {
            return Some(format!(
                "no adverts were captured: that needs tcpdump on {on}"
            ));
        };
        let mut pairs = self.adverts().zip(self.adverts().skip(1));
        let Some(((then, from, old), (at, to, new))) = pairs.find(|(a, b)| a.1 != b.1) else {
            return Some(format!("on the wire: only {first} sent adverts"));
        };
        let gap = seconds(at.saturating_sub(then));
        Some(format!(
            "on the wire: {from} sent priority {old}, and {to} priority {new} {gap} later"
        ))
    }

    /// When the clients of the old holder had reconnected, counted from the fault.
    fn reconnected(&self, failed: Duration) -> Option<String> {
        let (planned, step) = self.step_named(Drill::CLIENTS_STEP)?;
        let (begun, ended) = step.started.zip(step.ended)?;
        let after = seconds(ended.saturating_sub(failed));
        Some(if ended.saturating_sub(begun) < planned.deadline {
            format!("the old clients were back within {after} of the fault")
        } else {
            format!(
                "some old clients were not back {after} after the fault: an idle one notices only at its next heartbeat"
            )
        })
    }

    /// Which host took the VIP first, and when, counted from the fault.
    fn handover(&self, failed: Duration) -> Option<String> {
        let holder = self.plan.steps.first().map(|step| &step.host);
        let taken = self.noticed.iter().find_map(|(at, noticed)| {
            let Noticed::Took { host } = noticed else {
                return None;
            };
            (*at >= failed && Some(host) != holder).then_some((*at, host))
        });
        let (at, host) = taken?;
        let before = self.noticed.iter().take_while(|(then, _)| *then <= at);
        let given_up = before.filter_map(|(then, noticed)| {
            let Noticed::GaveUp { host } = noticed else {
                return None;
            };
            Some((*then, host))
        });
        Some(match given_up.last() {
            Some((then, from)) => {
                let gap = seconds(at.saturating_sub(then));
                format!("{from} gave the VIP up, and {host} had it {gap} later")
            }
            None => format!("{host} took the VIP"),
        })
    }
}

/// How long all clients, and how long some clients, were unable to connect.
fn suffered(spans: &[ServicePeriod<'_>]) -> Vec<String> {
    let lasted = |noticed: Noticed| {
        let own = spans.iter().filter(|span| *span.noticed == noticed);
        let all: Duration = own.map(|span| span.ended.saturating_sub(span.begun)).sum();
        (!all.is_zero()).then(|| seconds(all))
    };
    let none = lasted(Noticed::Refused).map(|time| format!("no client could connect for {time}"));
    let some = lasted(Noticed::Hindered);
    let some = some.map(|time| format!("some clients could not connect for {time}"));
    let lines: Vec<String> = none.into_iter().chain(some).collect();
    if lines.is_empty() {
        vec!["every client could connect".to_owned()]
    } else {
        lines
    }
}

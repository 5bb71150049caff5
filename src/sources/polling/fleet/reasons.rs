//! Owns the triggers for refreshing the queue list early: a change in the number of queues, a member's
//! state or the policies. It detects them in other sources' observations and sends no queries itself.

use crate::polling::poller::Neighbours;
use rmqtop_model::queues::depths::FEW;
use rmqtop_model::{NodeRow, Observation, Payload, Policy, SourceKey, SourceKind};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

/// Queues settle within this time after a change, as leaders are elected and policies applied. A
/// listing made right after the change may not show that yet.
const SETTLES: Duration = Duration::from_secs(60);

/// The sources that gather figures from all members, and so wait for one that has just died.
pub(super) const FIGURES: &[SourceKind] = &[
    SourceKind::Queues,
    SourceKind::Totals,
    SourceKind::Connections,
    SourceKind::Channels,
];

/// The kinds of observations that can trigger a refresh.
pub(super) fn feeds(kind: SourceKind) -> bool {
    matches!(
        kind,
        SourceKind::Management | SourceKind::Policies | SourceKind::OperatorPolicies
    )
}

/// The part of an answer on which the list of queues depends.
#[derive(Debug, PartialEq)]
enum Basis {
    /// The number of queues, and the members without their statistics.
    View(Option<u64>, Vec<NodeRow>),
    Policies(Vec<Policy>),
}

impl Basis {
    fn of(answer: &Payload) -> Option<Self> {
        if let Payload::Policies(policies) | Payload::OperatorPolicies(policies) = answer {
            return Some(Self::Policies(policies.clone()));
        }
        let report = answer.try_as_management_ref()?;
        let members = report.nodes.iter().map(|row| NodeRow {
            stats: None,
            ..row.clone()
        });
        Some(Self::View(report.objects.queues, members.collect()))
    }

    /// On a busy cluster a few queues always come and go, and a short list is soon read anyway.
    fn differs_from(&self, before: &Self) -> bool {
        match (before, self) {
            (Self::View(Some(old), _), Self::View(Some(new), _)) if *new <= FEW => {
                old.abs_diff(*new) > old / 50 || self.has_other_members(before)
            }
            _ => self != before,
        }
    }

    /// Whether the members have changed.
    fn has_other_members(&self, before: &Self) -> bool {
        matches!((before, self), (Self::View(_, old), Self::View(_, new)) if old != new)
    }
}

/// Forwards observations, and wakes `lists` after a change and again once it has settled.
///
/// `hurry` ends the pause of the `FIGURES` if that is cheap. An answer that waited for a dead member looks like
/// a costly one, and the pause after it would hide the recovery for a minute.
pub(super) async fn follow(
    mut seen: mpsc::Receiver<Observation>,
    out: mpsc::Sender<Observation>,
    lists: Neighbours,
    hurry: impl Fn(),
) {
    let mut known: BTreeMap<SourceKey, Basis> = BTreeMap::new();
    let mut settled_at = None;
    // Mnesia does not count the queues that are down, but lists them.
    let mut most_queues = None;
    loop {
        let observation = tokio::select! {
            () = sleep_until(settled_at.unwrap_or_else(Instant::now)), if settled_at.is_some() => {
                settled_at = None;
                lists.wake();
                continue;
            }
            observation = seen.recv() => match observation {
                Some(observation) => observation,
                None => return,
            },
        };
        if let Some(basis) = observation.outcome.as_ref().ok().and_then(Basis::of) {
            let key = observation.source.key();
            if let Basis::View(queues, _) = basis {
                most_queues = most_queues.max(queues);
            }
            if let Some(before) = known.get(&key).filter(|before| basis.differs_from(before)) {
                settled_at = Some(Instant::now() + SETTLES);
                lists.wake();
                if basis.has_other_members(before) && most_queues.is_some_and(|most| most <= FEW) {
                    hurry();
                }
            }
            known.insert(key, basis);
        }
        if out.send(observation).await.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{SETTLES, follow};
    use crate::polling::poller::Neighbours;
    use crate::source::seen;
    use futures_util::FutureExt;
    use rmqtop_model::{
        BrokerReport, HostName, NodeName, NodeRow, NodeStats, Payload, SourceId, SourceKind,
    };
    use std::sync::Arc;
    use tokio::sync::{Notify, mpsc};
    use tokio::time::{Instant, timeout};

    fn view(queues: u64, running: Option<bool>, uptime_ms: u64) -> Payload {
        let mut report = BrokerReport::default();
        report.objects.queues = Some(queues);
        report.nodes.push(NodeRow {
            name: NodeName::parse("rabbit@h").unwrap(),
            node_type: None,
            running,
            being_drained: None,
            partitions: Vec::new(),
            stats: Some(NodeStats {
                uptime_ms: Some(uptime_ms),
                ..NodeStats::default()
            }),
        });
        Payload::Management(report)
    }

    #[tokio::test(start_paused = true)]
    async fn change_triggers_a_refresh_now_and_again_after_settling() {
        let ((tell, told), (out, mut passed)) = (mpsc::channel(1), mpsc::channel(1));
        let (list, figures) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
        let (lists, urgent) = (Neighbours(vec![Arc::clone(&list)]), Arc::clone(&figures));
        tokio::spawn(follow(told, out, lists, move || urgent.notify_one()));
        for (answer, is_reason, is_urgent) in [
            (view(30, Some(false), 1), false, false),
            (Payload::Policies(Vec::new()), false, false),
            (view(30, Some(false), 2), false, false),
            (view(30, Some(true), 3), true, true),
            (view(31, Some(true), 4), true, false),
            (view(3001, Some(true), 5), true, false),
            (view(30, Some(false), 6), true, false),
        ] {
            let source = SourceId::new(SourceKind::from(&answer), HostName::parse("h").unwrap());
            tell.send(seen(source, Instant::now(), Ok(answer)))
                .await
                .unwrap();
            let answer = passed.recv().await.unwrap();
            let rang = |bell: &Notify| bell.notified().now_or_never().is_some();
            assert_eq!(
                (rang(&list), rang(&figures)),
                (is_reason, is_urgent),
                "{answer:?}"
            );
        }
        let changed_at = Instant::now();
        list.notified().await;
        assert_eq!(changed_at.elapsed(), SETTLES);
        assert!(timeout(SETTLES * 60, list.notified()).await.is_err());
    }
}

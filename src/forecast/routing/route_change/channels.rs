//! What follows when the broker closes a channel for a publish that it no longer takes: the channel's consumers end,
//! their messages return, and a temporary queue goes with its last one.

use super::End;
use super::comparison::Comparison;
use super::traffic::Traffic;
use crate::loss::Fate;
use crate::routing::topology::{Load, Queue};
use rmqtop_model::definitions::vhost::is_tap;
use rmqtop_model::{ConsumerRow, QueueName, Shown, VhostReport};
use std::collections::BTreeMap;

impl Comparison<'_> {
    /// Many clients give up their connection with the channel, and so their exclusive queues.
    pub(super) fn deny_publishing(&mut self, report: &VhostReport, user: &str) {
        let is_hit =
            |consumer: &ConsumerRow| consumer.user.as_ref().is_none_or(|own| own.raw() == user);
        let why = format!(
            "a refused publish closes the channel of {}",
            Shown::new(user)
        );
        self.close_channels(report, is_hit, |_| true, &why);
    }

    /// Nothing shows that a publish will be refused, so the losses are only a risk.
    pub(super) fn soften_losses(&mut self) {
        for share in self
            .found
            .outcome
            .0
            .iter_mut()
            .filter(|share| share.fate.is_loss())
        {
            share.cause = format!("{share}; nothing publishes to the exchanges that it loses now");
            share.fate = Fate::Kept;
            share.count = Some(0);
        }
    }

    /// The broker does not say which channel publishes where, so any that publishes may be closed.
    pub(super) fn follow_closed_exchanges(&mut self, report: &VhostReport, traffic: &Traffic) {
        let mut diversions = self.found.diversions.iter();
        let Some(closed) = diversions
            .find(|diversion| diversion.is.end == End::Closed && diversion.rate.is_some())
        else {
            return;
        };
        let why = format!(
            "that consumer's channel closes if it publishes to {}",
            Shown::new(&closed.address.exchange)
        );
        let is_hit = |consumer: &ConsumerRow| !traffic.quiet_channels.contains(&consumer.channel);
        self.close_channels(
            report,
            is_hit,
            |queue| queue.auto_delete == Some(true),
            &why,
        );
    }

    fn close_channels(
        &mut self,
        report: &VhostReport,
        is_hit: impl Fn(&ConsumerRow) -> bool,
        is_judged: fn(&Queue) -> bool,
        why: &str,
    ) {
        let mut consumers: BTreeMap<&QueueName, Vec<bool>> = BTreeMap::new();
        for consumer in report.consumers.iter().flatten() {
            consumers
                .entry(&consumer.queue)
                .or_default()
                .push(is_hit(consumer));
        }
        for queue in self.after.all_queues() {
            let figures = queue.row.figures();
            if figures.messages == Some(0) || !is_judged(queue) || is_tap(queue.name().0.raw()) {
                continue;
            }
            let is_temporary = queue.auto_delete == Some(true) || queue.row.exclusive == Some(true);
            let hits: &[bool] = match consumers.get(queue.name()) {
                Some(hits) => hits,
                None if figures.consumers == Some(0) && figures.unacknowledged <= Some(0) => &[],
                None => &[true],
            };
            self.found.rests_on_statistics |= is_temporary && hits.is_empty();
            if !hits.contains(&true) {
                continue;
            }
            if is_temporary && !hits.contains(&false) {
                let cause = format!("it is deleted with its last consumer, and {why}");
                self.found
                    .outcome
                    .note(queue.name(), Fate::Unknown, figures.messages, cause);
            } else if figures.unacknowledged > Some(0) {
                self.record(self.push_out(queue, Load::NOTHING, None));
            }
        }
    }
}

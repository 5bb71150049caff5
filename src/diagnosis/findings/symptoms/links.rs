//! Which findings can lead to which symptoms. `model::causality` decides whether one has.

use crate::findings::draft::{Cause, Draft, Rule, Severity, Trait, Why};
use crate::findings::{footprints, stall};
use crate::model::Model;
use crate::model::causality::{Footprint, Link};
use crate::model::moment::Moment;
use crate::model::stops::Activity;
use crate::model::subject::Subject;
use std::cmp::Reverse;

pub(super) struct Candidates<'a> {
    pub(super) model: &'a Model,
    pub(super) all: &'a [Draft],
    pub(super) now: Moment,
}

fn blocks_clients(cause: &Draft) -> bool {
    cause.severity == Severity::Critical
        && (cause.rule.has(Trait::Path)
            || cause.rule.has(Trait::ShowsReach)
            || matches!(cause.rule, Rule::D10 | Rule::H3 | Rule::H7 | Rule::V4))
}

/// A stop of the whole cluster also lists queues that have nothing to do with its title.
fn is_in_vhost_of(cause: &Draft, stop: &Draft) -> bool {
    let (Subject::Queue { vhost, .. } | Subject::Vhost(vhost)) = &stop.subject else {
        return true;
    };
    cause
        .things()
        .any(|thing| matches!(thing, Subject::Queue { vhost: own, .. } if own == vhost))
}

impl Candidates<'_> {
    /// Puts a symptom below its cause, or adds what may be its cause.
    pub(super) fn explain(&self, effect: &mut Draft) {
        if !effect.rule.has(Trait::Symptom)
            && !effect.blames_peers
            && !matches!(
                effect.rule,
                Rule::Q4 | Rule::Q5 | Rule::Q7 | Rule::Q12 | Rule::A6
            )
        {
            return;
        }
        let own = footprints::of_effect(self.model, effect, self.now);
        let causes = self
            .all
            .iter()
            .filter(|cause| cause.severity >= Severity::Warning && cause.rule != effect.rule);
        let linked =
            causes.filter_map(|cause| Some((cause, self.origin(cause, effect)?.link_to(&own)?)));
        if let Some((cause, link)) =
            linked.min_by_key(|(cause, link)| Reverse((*link, cause.severity)))
        {
            effect.consequence_of = Some(cause.as_root());
            effect.is_link_guessed =
                link == Link::Likely && (!blocks_clients(cause) || self.takes_members(cause));
            effect
                .causes
                .retain(|own| own.why != Some(Why::NotKnown(None)));
        } else if effect.rule == Rule::F2 {
            self.confirm(effect, &own);
        } else if matches!(effect.rule, Rule::Q4 | Rule::F5) && effect.onset.is_some() {
            self.explain_desertion(effect, &own);
        }
    }

    /// The footprint of `cause`, if its kind can lead to `effect`.
    fn origin(&self, cause: &Draft, effect: &Draft) -> Option<Footprint> {
        let is_of_publishers = effect
            .onset
            .as_ref()
            .is_some_and(|onset| onset.activity == Some(Activity::Publishing));
        let errors = || footprints::of_errors(self.model, cause, self.now);
        let outage =
            || footprints::of_outage(self.model, cause, self.newest_stop(effect), self.now);
        match (effect.rule, cause.rule) {
            _ if effect.blames_peers => self
                .takes_members(cause)
                .then(|| footprints::of_outage(self.model, cause, None, self.now)),
            (Rule::F1, Rule::Q13 | Rule::A1 | Rule::A4)
            | (Rule::Q4 | Rule::Q5 | Rule::Q7 | Rule::Q12, Rule::F1 | Rule::F5) => {
                Some(footprints::of_queue(cause))
            }
            (Rule::A6, Rule::F4) => errors().filter(|_| effect.onset.is_some()),
            (Rule::F4, _) => (blocks_clients(cause) && cause.rule != Rule::D10).then(outage),
            (Rule::F3, _) => (effect.severity == Severity::Info
                && effect.onset.is_some()
                && self.takes_members(cause))
            .then(outage),
            // An unknown entry may as well be an effect.
            (Rule::F2, Rule::F3 | Rule::T1 | Rule::Q8) => None,
            (
                Rule::F2,
                Rule::Q4 | Rule::Q5 | Rule::Q7 | Rule::Q12 | Rule::Q22 | Rule::F1 | Rule::F5,
            ) => (!is_of_publishers && is_in_vhost_of(cause, effect))
                .then(|| footprints::of_queue(cause)),
            (Rule::F2, _)
                if matches!(cause.subject, Subject::Queue { .. })
                    && effect.things().any(|thing| *thing == cause.subject) =>
            {
                Some(footprints::of_queue(cause))
            }
            (Rule::F2, _) if cause.onset.is_some() => errors(),
            (Rule::F2, _) => {
                // Nothing dates a fault of the path, and it would not pick one virtual host.
                let is_wide = effect
                    .onset
                    .as_ref()
                    .is_none_or(|onset| onset.vhosts.len() != 1);
                ((blocks_clients(cause) && (is_wide || cause.rule == Rule::D10))
                    || self.takes_members(cause))
                .then(outage)
            }
            _ => None,
        }
    }

    fn takes_members(&self, cause: &Draft) -> bool {
        cause.rule.has(Trait::Member)
            || cause.rule.has(Trait::Partition)
            || stall::is_reported_by(self.model, cause, self.now)
    }

    /// How many seconds ago traffic last stopped. Of several stops, a fault without a time explains that one, and one of
    /// the whole cluster.
    fn newest_stop(&self, effect: &Draft) -> Option<u64> {
        effect
            .onset
            .as_ref()
            .filter(|onset| !onset.vhosts.is_empty())?;
        let stops = self.all.iter().filter(|finding| finding.rule == Rule::F2);
        stops
            .filter_map(|stop| Some(stop.onset.as_ref()?.seconds_ago))
            .min()
    }

    /// The errors of these rules that began together with an effect.
    fn sign(&self, rules: &[Rule], effect: &Footprint) -> Option<&Draft> {
        let mut errors = self.all.iter().filter(|other| rules.contains(&other.rule));
        errors.find(|other| {
            footprints::of_errors(self.model, other, self.now)
                .is_some_and(|errors| errors.link_to(effect).is_some())
        })
    }

    fn restart(&self, effect: &Footprint) -> Option<String> {
        let mut restarts = footprints::of_restarts(self.model, self.now).into_iter();
        restarts.find_map(|(node, restart)| {
            restart
                .link_to(effect)
                .map(|_| format!("its client did not come back after {node} restarted"))
        })
    }

    /// Traffic may stop because a job has ended, but a job that has ended causes no errors.
    fn confirm(&self, stop: &mut Draft, own: &Footprint) {
        let is_of_its_queue = |sign: &&Draft| stop.things().any(|thing| *thing == sign.subject);
        let sign = self.sign(&[Rule::F3, Rule::A3, Rule::A6, Rule::A7, Rule::A8], own);
        if let Some(sign) = sign.or_else(|| self.sign(&[Rule::A2], own).filter(is_of_its_queue)) {
            stop.severity = stop.severity.max(Severity::Warning);
            stop.evidence
                .push(format!("since about then: {}", sign.title).into());
        }
        if let Some(restart) = self.restart(own).filter(|_| {
            stop.causes
                .iter()
                .all(|cause| cause.why == Some(Why::NotKnown(None)))
        }) {
            suspect(stop, restart);
        }
    }

    /// A queue without a consumer keeps its own line, because it may outlast its cause.
    fn explain_desertion(&self, queue: &mut Draft, own: &Footprint) {
        let refused = self
            .sign(&[Rule::S10, Rule::S11, Rule::S14, Rule::A1, Rule::A4], own)
            .map(|sign| format!("its consumer is kept out: {}", sign.title));
        if let Some(words) = refused.or_else(|| self.restart(own)) {
            queue.severity = Severity::Warning;
            suspect(queue, words);
        }
    }
}

/// Replaces the causes of a finding by a guess, and keeps its step.
fn suspect(finding: &mut Draft, words: String) {
    let step = finding.next_step().cloned();
    finding.causes = vec![Cause {
        step,
        ..Cause::suspected(words, "that client was stopped on purpose")
    }];
}

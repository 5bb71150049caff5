//! Puts each finding below the one that explains it. A check may say which state its finding only shows; for symptoms,
//! a table says which kinds can lead to which, and `changes::causality` decides whether one has.

use super::cause::Why;
use super::footprints::{self, blocks_all_clients, takes_members};
use crate::findings::Severity;
use crate::findings::finding::{Finding, Root};
use crate::rules::broker::{admission, partition};
use crate::rules::flow::drain;
use crate::rules::{Rule, Trait};
use rmqtop_model::{
    CausalLink, Footprint, IntoTree, Model, Moment, NodeName, StateRule, StoppedActivity, Subject,
    Thing,
};
use std::collections::{BTreeMap, BTreeSet};

/// What the findings are linked by.
struct Linker<'a> {
    model: &'a Model,
    all: &'a [Finding],
    /// The severity of each finding that can explain others.
    roots: BTreeMap<Root, Severity>,
    /// The finding that reports a partition, and the members in it.
    partition: Option<Root>,
    torn: BTreeSet<NodeName>,
    now: Moment,
}

enum Verdict {
    Below(Root, CausalLink),

    Alone,
}

pub(crate) fn link(model: &Model, findings: &mut [Finding], now: Moment) {
    let ongoing = findings.iter().filter(|finding| !finding.is_quiet());
    let linker = Linker {
        model,
        all: findings,
        roots: ongoing
            .map(|finding| (finding.as_root(), finding.severity))
            .into_map(),
        partition: partition::root(model, now),
        torn: partition::torn(model, now),
        now,
    };
    let verdicts: Vec<Verdict> = findings
        .iter()
        .map(|finding| linker.judge(finding))
        .collect();
    let mut confirmed = Vec::new();
    for (finding, verdict) in findings.iter_mut().zip(verdicts) {
        match verdict {
            Verdict::Below(root, link) => {
                if finding.rule.has(Trait::Symptom) || finding.blames_peers {
                    finding
                        .causes
                        .retain(|cause| cause.why != Some(Why::NotKnown(None)));
                }
                confirmed.extend((finding.rule == Rule::F2).then(|| root.clone()));
                (finding.consequence_of, finding.link) = (Some(root), Some(link));
            }

            Verdict::Alone => {}
        }
    }
    // An error that may be a habit is none if the traffic of that client has stopped with it.
    for root in findings
        .iter_mut()
        .filter(|finding| is_of_errors(finding.rule))
    {
        if confirmed.contains(&root.as_root()) {
            root.severity = root.severity.max(Severity::Warning);
        }
    }
}

const fn is_of_errors(rule: Rule) -> bool {
    use Rule::{A1, A2, A3, A4, A5, A6, A7, A8, A9, F3, S10, S11, S14};
    matches!(
        rule,
        A1 | A2 | A3 | A4 | A5 | A6 | A7 | A8 | A9 | F3 | S10 | S11 | S14
    )
}

impl Linker<'_> {
    fn judge(&self, effect: &Finding) -> Verdict {
        if effect.is_quiet() {
            return Verdict::Alone;
        }
        if let Some(root) = self.state_behind(effect) {
            return Verdict::Below(root, CausalLink::PartOf);
        }
        if !effect.rule.has(Trait::Symptom)
            && !effect.blames_peers
            && !matches!(
                effect.rule,
                Rule::Q4 | Rule::Q5 | Rule::Q7 | Rule::Q12 | Rule::A3 | Rule::A6 | Rule::A7
            )
        {
            return Verdict::Alone;
        }
        let own = footprints::of_effect(self.model, effect, self.now);
        let causes = self
            .all
            .iter()
            .filter(|cause| cause.rule != effect.rule && !cause.is_quiet());
        let linked =
            causes.filter_map(|cause| Some((self.origin(cause, effect)?.link_to(&own)?, cause)));
        let proved = linked.filter(|(link, cause)| {
            // An unknown entry may as well be an effect.
            *link > CausalLink::Coincides && cause.rule != Rule::F3
        });
        if let Some((link, cause)) = proved
            .rev()
            .max_by_key(|(link, cause)| (cause.severity, *link))
        {
            return Verdict::Below(cause.as_root(), link);
        }
        Verdict::Alone
    }

    /// The footprint of `cause`, if its kind can lead to `effect`.
    fn origin(&self, cause: &Finding, effect: &Finding) -> Option<Footprint> {
        let (model, now) = (self.model, self.now);
        let errors = || footprints::of_errors(model, cause, now);
        let outage = || footprints::of_outage(model, cause, now);
        let queue = || Some(footprints::of_queue(cause));
        let is_of_input = matches!(
            effect.activity,
            Some(StoppedActivity::Publishing | StoppedActivity::Arriving)
        );
        if is_of_errors(cause.rule)
            && cause.span.began.is_some()
            && matches!(effect.rule, Rule::F2 | Rule::F5 | Rule::Q4)
        {
            return errors();
        }
        if cause.severity < Severity::Warning {
            return None;
        }
        match (effect.rule, cause.rule) {
            _ if effect.blames_peers => takes_members(model, cause, now).then(outage),
            (Rule::F1, Rule::Q13 | Rule::A1 | Rule::A4)
            | (Rule::Q4 | Rule::Q5 | Rule::Q7 | Rule::Q12, Rule::F1 | Rule::F5) => queue(),
            // Both count the same failed handshakes.
            (Rule::A6, Rule::F4) => errors()
                .filter(|_| effect.touches.contains(&tls()))
                .map(|own| own.touching([tls()])),
            // The brokers log what happens to each of the clients that are cut off together.
            (Rule::A3 | Rule::A7 | Rule::F3, Rule::F8) => {
                let applications = effect
                    .touches
                    .iter()
                    .filter(|thing| matches!(thing, Thing::Application(_)));
                (applications.count() != 1
                    && (effect.rule != Rule::F3 || effect.severity == Severity::Info))
                    .then(|| outage().touching([Thing::AllClients]))
            }
            (Rule::F4, _) => (blocks_all_clients(cause) && cause.rule != Rule::D10)
                .then(|| Footprint::UNDATED.touching([Thing::AllClients])),
            (Rule::F2, Rule::T1 | Rule::Q8) => None,
            (
                Rule::F2,
                Rule::Q4 | Rule::Q5 | Rule::Q7 | Rule::Q12 | Rule::Q22 | Rule::F1 | Rule::F5,
            ) if is_of_input => None,
            // Dropped messages starve only a consumer that is there.
            (Rule::F2, Rule::F1) => {
                let row = model.queue_row(&cause.subject)?;
                queue().filter(|_| row.figures().consumers > Some(0))
            }
            (Rule::F2, _) if matches!(cause.subject, Subject::Queue { .. }) => queue(),
            (Rule::F2, _) => {
                (blocks_all_clients(cause) || takes_members(model, cause, now)).then(outage)
            }
            _ => None,
        }
    }

    /// The reported state that this finding only shows.
    fn state_behind(&self, finding: &Finding) -> Option<Root> {
        let (model, own) = (self.model, finding.as_root());
        let about = model.node_of(&finding.subject);
        let by_partition = self.partition.clone().filter(|_| {
            finding.rule.has(Trait::ByPartition) && self.follows_partition(finding, about.as_ref())
        });
        let turned_away = admission::explaining(model, finding, about.as_ref());
        let member = about
            .map(Subject::Node)
            .filter(|_| finding.rule.has(Trait::Server));
        let member = member.or_else(|| Some(finding.part_of.as_ref()?.subject.clone()));
        let by_member = member.map(|subject| {
            [Rule::N13, Rule::N1, Rule::N2, Rule::N4, Rule::N10]
                .map(|rule| Root::new(rule, subject.clone()))
        });
        let mut states = by_partition
            .into_iter()
            .chain(turned_away)
            .chain(drain::explaining(model, finding, &self.roots, self.now))
            .chain(self.misconfiguration(finding))
            .chain(by_member.into_iter().flatten())
            .chain(finding.part_of.clone());
        // Clients that cannot connect are never folded into a less severe finding, which may only
        // be a guess. A partition takes on their severity instead.
        let least = if finding.rule.has(Trait::Path) {
            finding.severity
        } else {
            Severity::Info
        };
        states.find(|root| {
            let is_enough =
                |severity: &Severity| *severity >= least || self.partition.as_ref() == Some(root);
            *root != own && self.roots.get(root).is_some_and(is_enough)
        })
    }

    /// The fault on a host that explains a finding whose own check cannot see it.
    fn misconfiguration(&self, finding: &Finding) -> Option<Root> {
        let explains = |root: &&Root| match (root.rule, finding.rule) {
            (Rule::H7, Rule::D19 | Rule::D20 | Rule::D25)
            | (Rule::V4, Rule::D19)
            | (Rule::N15, _)
            | (Rule::N13, Rule::S6) => true,
            (Rule::N13, Rule::N1) => root.subject == finding.subject,
            _ => false,
        };
        self.roots.keys().find(explains).cloned()
    }

    /// Whether a partition explains the finding. Anything that crosses the partition may fail, but the
    /// fault of a single host is not a consequence, nor is a member's fault with evidence beyond its
    /// peers' reports. A source failure counts only if the broker itself is not answering.
    fn follows_partition(&self, finding: &Finding, about: Option<&NodeName>) -> bool {
        let (model, torn) = (self.model, &self.torn);
        match (finding.rule, about) {
            (Rule::N5 | Rule::Q1 | Rule::Q2, None) => {
                model.members().iter().all(|node| torn.contains(node))
            }
            // Beside N3: some members have met again, and others not yet.
            (Rule::D16, _) => about.is_none(),
            // With pause_minority a member stops its own app.
            (Rule::N1, Some(node)) => {
                let rule = model.node(node, self.now).rule;
                let by_peers = matches!(rule, StateRule::PeersAlone | StateRule::Disputed);
                torn.contains(node) && (by_peers || rule == StateRule::AppStopped)
            }
            (Rule::S1, Some(node)) => finding.part_of.is_some() && torn.contains(node),
            _ => about.is_some_and(|node| torn.contains(node)),
        }
    }
}

/// What the failed TLS handshakes of clients touch.
pub(crate) fn tls() -> Thing {
    Thing::Name("TLS".into())
}

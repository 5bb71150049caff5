//! Runs as evidence: R1 (a run was left half-way), R2 (a run is under way), R3 (a limit is still changed), Q21 (a queue has
//! kept a deleted policy), and the pass that gives a finding the run that caused it.

use super::queues::replicas;
use super::{Rule, Trait, define_check};
use crate::causes::cause::{Why, WithStep};
use crate::facts::JournalFact;
use crate::facts::runs::{Deed, Remainder};
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::remedies::next::on_member;
use jiff::{SignedDuration, Timestamp};
use rmqtop_model::changes::span;
use rmqtop_model::cluster::run_facts::outstanding;
use rmqtop_model::{
    AlarmLimit, ClusterPart, FailureKind, Front, HostName, IntoTree, Leftover, Model, Moment,
    NodeName, NodeStats, PartCondition, Progress, Rmqtop, RunFact, RunId, Subject, Trace,
};
use rmqtop_runbooks::{Runbook, advice};
use std::collections::BTreeSet;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[],
    R1 [ShowsReach] {
        title: "a run was left half-way",
        impact: "What it has begun stays unfinished until somebody resumes the run",
        more: "It is as severe as what the run has left out of service.",
        needs: "The journal of this machine, or SSH for the journals on the hosts.",
        next: "`resume ID` finishes the run. `undo ID` brings a member back first.",
        origin: "rmqtop's own journals.",
    }
    R2 [Late, Note] {
        title: "a run is under way",
        impact: "What it disturbs on purpose is marked as expected",
        needs: "The journal of this machine, or SSH for the journals on the hosts.",
        next: "Wait for its end. `runs ID` shows its steps.",
        origin: "rmqtop's own journals.",
    }
    R3 [Late, Note] {
        title: "a member still has the limit that relieved an alarm",
        impact: "Its next alarm comes later than its configuration intends",
        needs: "The management API, and the journal of that run.",
        next: "Once there is room again, restore the limit with the command in the finding, or restart the node.",
        origin: "rmqtop's own journals.",
    }
    Q21 [Late] {
        title: "a queue has kept a policy that was deleted",
        impact: "The settings of that policy still apply to it",
        needs: "The management API, and the journal of the run that deleted the policy.",
        next: "Change any policy of its virtual host with policy-set; the broker then applies all anew.",
        plans: [PolicySet],
        origin: "Seen on RabbitMQ 3.10.8, after a restart of the whole cluster.",
    }
};

/// How long an interrupted run is mentioned that has left nothing out of service.
const REMINDS: SignedDuration = SignedDuration::from_hours(24);

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let leftovers = model.leftovers(now);
    let found = model.runs.iter().filter_map(|run| match run.progress {
        Progress::UnderWay
            if run
                .traces
                .iter()
                .any(|trace| !matches!(trace.part, ClusterPart::Policy(..))) =>
        {
            let title = JournalFact::RunUnderWay {
                run: run.id.clone(),
                runbook: run.runbook,
                who: run.who.clone(),
            };
            Some(Finding::new(
                Rule::R2,
                Severity::Info,
                Subject::Run(run.id.clone()),
                title,
            ))
        }
        Progress::Interrupted | Progress::Failed => {
            unfinished(model, run, &leftovers, now).or_else(|| kept_policy(model, run, now))
        }
        Progress::Closed => changed_limit(model, run, now),
        Progress::UnderWay => None,
    });
    found.collect()
}

/// R1.
fn unfinished(
    model: &Model,
    run: &RunFact,
    leftovers: &[Leftover<'_>],
    now: Moment,
) -> Option<Finding> {
    let own: Vec<Trace> = leftovers
        .iter()
        .filter(|left| left.run.id == run.id)
        .map(|left| left.trace.clone())
        .collect();
    let is_repeated = run.runbook != RunFact::PROCEDURE
        && model
            .runs
            .iter()
            .any(|later| later.runbook == run.runbook && later.last_event > run.last_event);
    let has_rest = run.goes_member_by_member
        || (run.traces.is_empty() && run.progress == Progress::Interrupted);
    let has_leftovers = !own.is_empty();
    let (severity, remainder) = if has_leftovers {
        (Severity::Warning, Remainder::OutOfService(own))
    } else if let Some(node) = lacking_replicas(model, run, now) {
        (Severity::Warning, Remainder::MissingReplicas(node.clone()))
    } else if has_rest && !is_repeated && now.wall.duration_since(run.last_event) < REMINDS {
        (Severity::Info, Remainder::Steps)
    } else {
        return None;
    };
    let title = JournalFact::RunUnfinished {
        runbook: run.runbook,
        who: run.who.clone(),
        progress: run.progress,
        remainder,
    };
    let ended = JournalFact::RunEnded {
        ago: span::between(run.last_event, now.wall),
        done: run.done.clone(),
    };
    let cause = ended.then(way_on(model, run, has_leftovers));
    Some(Finding::new(Rule::R1, severity, Subject::Run(run.id.clone()), title).causes([cause]))
}

/// The member from which this run, as the last one on it, has taken replicas, or to which it has not yet given them.
fn lacking_replicas<'r>(model: &Model, run: &'r RunFact, now: Moment) -> Option<&'r NodeName> {
    let node = run
        .member
        .as_ref()
        .filter(|_| run.is_open() && now.wall.duration_since(run.last_event) < REMINDS)?;
    let is_last = model
        .runs
        .iter()
        .all(|other| other.member != run.member || other.last_event <= run.last_event);
    let is_thin = |finding: &Finding| {
        finding.rule == Rule::Q9 && finding.subject == Subject::Node(node.clone())
    };
    (is_last && (replicas::CHECK.look)(model, now).iter().any(is_thin)).then_some(node)
}

/// Names the run behind missing replicas, and behind an API that has closed while its node is still stopping.
fn explain_beside_traces(model: &Model, finding: &mut Finding, now: Moment) {
    let Some(node) = model.node_of(&finding.subject) else {
        return;
    };
    let run = if finding.rule == Rule::Q9 {
        let own = model
            .runs
            .iter()
            .filter(|run| run.member.as_ref() == Some(&node));
        own.max_by_key(|run| run.last_event)
            .filter(|run| run.is_open() || run.runbook == Runbook::QuorumShrink.spec().name)
    } else if finding.failure == Some(FailureKind::Refused) && finding.part_of.is_none() {
        let mut left = outstanding(model.traces()).into_iter();
        left.find(|(_, trace)| {
            trace.part == ClusterPart::Broker(node.clone()) && now.wall <= trace.settled
        })
        .map(|(run, _)| run)
    } else {
        None
    };
    if let Some(run) = run {
        let cause = JournalFact::RunOnMember {
            run: run.id.clone(),
            runbook: run.runbook,
            who: run.who.clone(),
            ago: span::between(run.last_event, now.wall),
        };
        finding.causes = vec![cause.into()];
        if lacking_replicas(model, run, now).is_some() {
            finding.part_of = Some(Root::new(Rule::R1, Subject::Run(run.id.clone())));
        }
    }
}

/// R3, while the member has not restarted and its limit is like no other's.
fn changed_limit(model: &Model, run: &RunFact, now: Moment) -> Option<Finding> {
    let (node, limit) = run.limit.as_ref()?;
    let is_alike = |other: &&RunFact| {
        other
            .limit
            .as_ref()
            .is_some_and(|(on, other)| on == node && other.resource() == limit.resource())
    };
    model
        .runs
        .iter()
        .filter(is_alike)
        .max_by_key(|other| other.last_event)
        .filter(|last| last.id == run.id)?;
    let (figure, command): (fn(&NodeStats) -> Option<u64>, _) = match limit {
        AlarmLimit::Memory(_) => (
            |stats| stats.memory_limit,
            "set_vm_memory_high_watermark absolute",
        ),
        AlarmLimit::Disk(_) => (|stats| stats.disk_free_limit, "set_disk_free_limit"),
    };
    let stats = model.node(node, now).stats?;
    let own = figure(stats)?;
    let others = model
        .nodes(now)
        .into_iter()
        .filter(|other| other.name != *node);
    let usual = others
        .filter_map(|other| figure(other.stats?))
        .min_by_key(|other| other.abs_diff(own))?;
    let has_lasted =
        i128::from(stats.uptime_ms?) > now.wall.duration_since(run.last_event).as_millis();
    (has_lasted && usual.abs_diff(own) > own / 20).then(|| {
        let title = JournalFact::LimitChanged {
            who: run.who.clone(),
            limit: *limit,
            node: node.clone(),
            ago: span::between(run.last_event, now.wall),
        };
        Finding::new(Rule::R3, Severity::Info, Subject::Node(node.clone()), title)
            .causes([JournalFact::AlarmRelief {
                run: run.id.clone(),
            }])
            .step(advice!(
                "`rabbitmqctl -n {node} {command} {usual}` gives it theirs; {} restores its \
                 configured one",
                on_member(model, Runbook::RestartNode, node)
            ))
    })
}

/// Q21. Policies and queues are read at different times, so only a run that waited in vain is evidence of this.
fn kept_policy(model: &Model, run: &RunFact, now: Moment) -> Option<Finding> {
    let ClusterPart::Policy(vhost, name) = &run.traces.last()?.part else {
        return None;
    };
    let is_listed = model
        .policies
        .last()?
        .iter()
        .any(|policy| policy.vhost == *vhost && policy.name == name.0);
    if is_listed || model.queues.seen_at()?.wall < run.last_event {
        return None;
    }
    let rows = model.queue_rows(now).0.iter();
    let queues: Vec<_> = rows
        .filter(|row| row.vhost == *vhost && row.policy.as_ref() == Some(&name.0))
        .map(|row| row.name.clone())
        .collect();
    let subject = Subject::queue(vhost, queues.first()?);
    let title = JournalFact::PolicyKept {
        policy: name.clone(),
        queues,
    };
    let cause = JournalFact::QueuesNotUpdated {
        run: run.id.clone(),
    };
    Some(
        Finding::new(Rule::Q21, Severity::Warning, subject, title).causes([cause.then(advice!(
            "change any policy of the vhost {vhost} with {}",
            Runbook::PolicySet.named()
        ))]),
    )
}

/// Whether `finding` reports what this trace has left.
fn reports(finding: &Finding, trace: &Trace) -> bool {
    match (finding.rule, &finding.subject, &trace.part) {
        (Rule::N1, Subject::Node(node), ClusterPart::Broker(own)) => {
            node == own && trace.condition != PartCondition::Drained
        }
        (Rule::N2, Subject::Node(node), ClusterPart::Broker(own))
        | (Rule::N4, Subject::Node(node), ClusterPart::Membership(own)) => node == own,
        (Rule::S3, Subject::Server { name, .. }, ClusterPart::Server { name: own, .. }) => {
            name.raw() == own.as_str()
        }
        (Rule::H1, Subject::Balancer(host), ClusterPart::Program(own, Front::Haproxy)) => {
            host == own
        }
        (Rule::V1 | Rule::V2, _, ClusterPart::Program(_, Front::Keepalived)) => true,
        _ => false,
    }
}

fn name_cause(finding: &mut Finding, left: &Leftover<'_>, now: Moment) {
    let deed = Box::new(Deed::new(left, now));
    if left.is_confirmed {
        // A step that repairs something stays; a search for the cause does not.
        finding
            .causes
            .retain(|cause| cause.step.is_some() && !matches!(cause.why, Some(Why::NotKnown(_))));
        finding
            .causes
            .insert(0, JournalFact::LeftByRun { deed }.into());
        finding.is_by_run = true;
        finding.first_seen = Timestamp::from_second(left.trace.sent.as_second()).ok();
    } else {
        let change = JournalFact::LastKnownChange { deed };
        let mut causes = finding.causes.iter_mut();
        match causes.find(|cause| matches!(cause.why, Some(Why::NotKnown(_)))) {
            Some(unknown) => unknown.why = Some(Why::NotKnown(Some(change.into()))),
            None => finding.evidence.push(change.into()),
        }
    }
}

/// Gives each finding the run that caused it. Those of an unfinished run follow R1, and those of `stop-cluster` N5.
pub(crate) fn explain(model: &Model, mut findings: Vec<Finding>, now: Moment) -> Vec<Finding> {
    let leftovers = model.leftovers(now);
    let mut roots: Vec<(Root, Severity, Leftover<'_>)> = Vec::new();
    for finding in &mut findings {
        explain_beside_traces(model, finding, now);
        let Some(left) = leftovers.iter().find(|left| reports(finding, left.trace)) else {
            continue;
        };
        name_cause(finding, left, now);
        let root = if left.run.is_open() {
            Root::new(Rule::R1, Subject::Run(left.run.id.clone()))
        } else if left.run.runbook == Runbook::StopCluster.spec().name {
            Root::majority(model)
        } else {
            continue;
        };
        finding.part_of = Some(root.clone());
        roots.push((root, finding.severity, *left));
    }
    // A node that a run has reset has no users, so its refusal of the login is no news.
    let removed: Vec<Root> = findings
        .iter()
        .filter(|finding| finding.rule == Rule::N4 && finding.is_by_run)
        .map(Finding::as_root)
        .collect();
    findings.retain(|finding| {
        finding.rule != Rule::S1
            || finding
                .part_of
                .as_ref()
                .is_none_or(|root| !removed.contains(root))
    });
    let away = findings
        .iter()
        .filter(|finding| finding.rule == Rule::N1)
        .count();
    let stopped = || {
        roots
            .iter()
            .filter(|(.., left)| matches!(left.trace.part, ClusterPart::Broker(_)))
    };
    for finding in &mut findings {
        let own = finding.as_root();
        let below = roots.iter().filter(|(root, ..)| *root == own);
        finding.severity = below.fold(finding.severity, |worst, (_, severity, _)| {
            worst.max(*severity)
        });
        if let Some((root, _, left)) = stopped()
            .next()
            .filter(|_| finding.rule == Rule::N5 && stopped().count() >= away)
        {
            let deed = Box::new(Deed::new(left, now));
            let cause = JournalFact::MembersLeftByRun { deed };
            finding.causes.insert(0, cause.into());
            finding.part_of = Some(root.clone()).filter(|root| *root != own);
            finding.is_by_run = true;
        }
    }
    findings
}

impl Finding {
    /// The unfinished run that it reports, or follows from.
    pub fn open_run(&self) -> Option<&RunId> {
        let root = self
            .consequence_of
            .as_ref()
            .map(|root| (root.rule, &root.subject));
        let (Rule::R1, Subject::Run(run)) = root.unwrap_or((self.rule, &self.subject)) else {
            return None;
        };
        Some(run)
    }

    /// Whether a run may have caused it, or may be able to explain it.
    pub fn may_be_of_a_run(&self) -> bool {
        self.may_be_expected()
            || self.rule.has(Trait::Member)
            || matches!(
                self.rule,
                Rule::F2 | Rule::H4 | Rule::N12 | Rule::R1 | Rule::S3
            )
    }
}

/// What a watcher knew when it last asked the hosts for their journals.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RunClues {
    hosts: Vec<HostName>,
    findings: BTreeSet<(Root, Option<String>)>,
}

impl RunClues {
    /// The hosts to ask, if they or the findings that may be a run's have changed.
    pub fn renew<'f>(
        &mut self,
        model: &Model,
        findings: impl Iterator<Item = &'f Finding>,
    ) -> Option<Vec<HostName>> {
        let suspects = findings.filter(|finding| finding.may_be_of_a_run());
        let clues = Self {
            hosts: model.answering_hosts(),
            findings: suspects
                .map(|finding| (finding.as_root(), finding.case.clone()))
                .into_set(),
        };
        (std::mem::replace(self, clues) != *self).then(|| self.hosts.clone())
    }
}

/// How to finish an unfinished run, or to undo what it has left behind.
fn way_on(model: &Model, run: &RunFact, has_leftovers: bool) -> String {
    let can_resume = run.traces.is_empty()
        || model
            .inventory
            .hosts
            .iter()
            .any(|host| model.takes_commands(host));
    if !can_resume {
        return format!(
            "have {} or another operator resume the run {}",
            run.who, run.id
        );
    }
    let resume = model.aim.quoted(Rmqtop::resume(&run.id));
    if run.has_way_back && has_leftovers {
        let undo = model.aim.quoted(Rmqtop::Undo(run.id.clone()));
        return format!("{resume}, or {undo} to restore service first");
    }
    resume
}

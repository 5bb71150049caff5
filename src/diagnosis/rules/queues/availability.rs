//! Owns Q1 (queues that no client can use), Q2 (queues that one more fault would stop), Q3 (queues
//! hidden from this user) and Q8 (mirrors that lag). Queues with the same problem and the same missing
//! nodes share one finding, however many there are.

use super::damage;
use crate::facts::{MemberFact, QueueFact, SourceFact};
use crate::findings::accepted::capped;
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::remedies::next;
use crate::remedies::remedy::Remedy;
use crate::rules::broker::vhost;
use crate::rules::{Rule, define_check};
use rmqtop_model::model::freshness_limit;
use rmqtop_model::queues::{absent, is_unsynchronised, trouble};
use rmqtop_model::{
    Model, Moment, NodeName, NodeState, QueueRow, QueueTrouble, SourceKind, Subject,
};
use rmqtop_runbooks::Runbook;
use std::collections::BTreeMap;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Queues],
    Q1 [Queues, ByPartition, ByMemberRun] {
        title: "some queues are unavailable",
        impact: "Clients that publish to these queues or consume from them get errors, or wait",
        needs: "The management API, and a user who may see the queues.",
        next: "Start the members that the finding names. Persistent messages are safe as long as one \
            replica's data survives.",
        origin: "RabbitMQ documentation, Quorum Queues: availability; Classic Queues.",
    }
    Q2 [Queues, ByPartition, ByMemberRun] {
        title: "one more failure would stop some queues",
        impact: "The queues work",
        more: "If one more of their members fails, they stop.",
        needs: "The management API, and a user who may see the queues.",
        next: "Bring back the member that is missing. Until then, do not stop another one.",
        origin: "RabbitMQ documentation, Quorum Queues: fault tolerance.",
    }
    Q3 [] {
        title: "some queues are hidden from this user",
        impact: "rmqtop cannot report on queues that this user is not allowed to see",
        needs: "The management API.",
        next: "Give the user the tag `monitoring`, and permissions in the virtual hosts that it should \
            watch.",
        origin: "RabbitMQ documentation, Management Plugin: access and permissions.",
    }
    Q8 [ByMemberRun] {
        title: "a mirrored queue has no mirror in sync",
        impact: "Only the leader has the older messages",
        more: "If its node stops, the queue stops too; if it crashes, a mirror takes over and those \
            messages are lost.",
        needs: "The management API with statistics, and a release before 4.0.",
        next: "Run `mirror-sync` at a quiet time: the queue is blocked while it copies. The mirrors also \
            catch up once consumers have taken the older messages.",
        plans: [MirrorSync],
        origin: "RabbitMQ 3.13 documentation, Classic Queue Mirroring: unsynchronised mirrors.",
    }
};

/// How many queues the evidence names.
const NAMED: usize = 5;

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    // If there is no list, S1 reports its source.
    let Ok((page, gap)) = model.listed_queues(now) else {
        return Vec::new();
    };
    let mut groups: BTreeMap<(QueueTrouble, Vec<&NodeName>), Vec<&QueueRow>> = BTreeMap::new();
    let suspects = if model.queues_are_well {
        &[]
    } else {
        page.rows.as_slice()
    };
    for row in suspects {
        // Q17 and Q18 report what waiting cannot repair.
        if let Some(trouble) = trouble(row).filter(|_| !model.is_stranded(row, now)) {
            groups.entry((trouble, absent(row))).or_default().push(row);
        }
    }
    let mut found: Vec<Finding> = groups
        .iter()
        .map(|((trouble, nodes), rows)| finding(model, trouble, nodes, rows, now))
        .collect();
    found.extend(unsynchronised(model, suspects));
    // S5 reports rows that could not be read.
    let gap = gap.filter(|_| page.skipped_rows == 0);
    // S13 reports that other virtual hosts are hidden.
    let gap = gap.filter(|_| model.own_queues(now).is_err());
    found.extend(gap.map(|gap| unseen(model, gap)));
    // A list of very many queues may be minutes old.
    let usual = freshness_limit(SourceKind::Queues);
    let old = model
        .queues
        .age(now)
        .filter(|old| page.is_long() || *old > usual);
    let listed = old.map(|old| QueueFact::OldList { old });
    let dated = found.into_iter().map(|it| it.evidence(listed.clone()));
    dated.collect()
}

/// Q8.
fn unsynchronised(model: &Model, rows: &[QueueRow]) -> Vec<Finding> {
    let finding = |row: &QueueRow| {
        let title = QueueFact::NoMirrorInSync {
            queue: row.name.clone(),
        };
        let subject = Subject::queue(&row.vhost, &row.name);
        let finding = Finding::new(Rule::Q8, Severity::Warning, subject, title);
        let answers = [("queue", row.name.0.raw()), ("vhost", row.vhost.0.raw())];
        finding
            .evidence([names(&[row])])
            .answered_by(Remedy::answering(Runbook::MirrorSync, answers))
    };
    let lagging = rows.iter().filter(|row| is_unsynchronised(row));
    capped(model, lagging.map(finding).collect())
}

/// The identity of the finding for queues that have this trouble and miss these nodes.
pub(crate) fn queue_group(
    model: &Model,
    trouble: &QueueTrouble,
    nodes: &[&NodeName],
) -> (Rule, Severity, Subject) {
    let (rule, severity) = match trouble {
        QueueTrouble::Thin => (Rule::Q2, Severity::Warning),
        QueueTrouble::Stopped(_)
        | QueueTrouble::NoReplica
        | QueueTrouble::NoMajority
        | QueueTrouble::NoLeader => (Rule::Q1, Severity::Critical),
    };
    let subject = match nodes {
        [node] => Subject::Node((*node).clone()),
        _ => model.subject(),
    };
    (rule, severity, subject)
}

fn finding(
    model: &Model,
    trouble: &QueueTrouble,
    nodes: &[&NodeName],
    rows: &[&QueueRow],
    now: Moment,
) -> Finding {
    let (rule, severity, subject) = queue_group(model, trouble, nodes);
    let title = QueueFact::Troubled {
        queues: rows.len(),
        trouble: trouble.clone(),
        nodes: nodes.iter().copied().cloned().collect(),
    };
    let away = nodes.iter().filter_map(|name| {
        let view = model.node(name, now);
        let state = view.state;
        if state == NodeState::Running && view.draining == Some(true) {
            return Some(MemberFact::MemberDrained {
                node: (*name).clone(),
            });
        }
        state.is_away().then(|| MemberFact::MemberAway {
            node: (*name).clone(),
            state,
        })
    });
    let away: Vec<MemberFact> = away.collect();
    let follows = !nodes.is_empty() && away.len() == nodes.len();
    let root = match nodes {
        [node] => Root::member(node),
        _ => Root::majority(model),
    };
    let by_vhost = || match nodes {
        [node] => {
            let down = vhost::down_on(model, node, now);
            rows.iter()
                .all(|row| down.contains(&row.vhost))
                .then(|| vhost::root(node))
        }
        _ => None,
    };
    let root = follows.then_some(root).or_else(by_vhost);
    let finding = Finding::new(rule, severity, subject, title)
        .case(trouble.words())
        .evidence([names(rows)])
        .causes(away);
    if root.is_some() {
        // No other finding says how maintenance mode ends an outage.
        let is_drained = |it: &&&NodeName| model.node(it, now).draining == Some(true);
        let drained = nodes.iter().find(is_drained);
        let next = drained.map(|it| next::on_member(model, Runbook::Revive, it));
        return finding.causes(next).follows(root);
    }
    damage::explain(finding, model, (trouble, nodes), rows, now)
}

fn names(rows: &[&QueueRow]) -> QueueFact {
    let named = rows.iter().take(NAMED);
    QueueFact::Affected {
        queues: named
            .map(|row| (row.vhost.clone(), row.name.clone()))
            .collect(),
        more: rows.len().saturating_sub(NAMED),
    }
}

fn unseen(model: &Model, gap: String) -> Finding {
    let title = QueueFact::IncompleteList { gap };
    let hides = model.queues.last().is_some_and(|page| {
        let read = (page.rows.len() + page.skipped_rows) as u64;
        page.exist.is_some_and(|exist| exist > read)
            && page.total.is_some_and(|total| total <= read)
    });

    // The broker hides no virtual host from an administrator.
    let sees_all = model
        .user
        .last()
        .is_some_and(|user| user.has_any(&["administrator"]));
    Finding::new(Rule::Q3, Severity::Unknown, model.subject(), title)
        .causes((hides && !sees_all).then_some(SourceFact::HiddenVhosts))
}

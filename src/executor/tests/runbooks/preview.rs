//! For any set of policies, the queues change exactly as the plan says.

use proptest::prelude::*;
use rmqtop_commands::{ApiAddress, ApiCall, Change};
use rmqtop_model::{Moment, PolicyRule, QueuePage, QueueType, Shown};
use rmqtop_runbooks::Action;
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::cluster::policies::rule;
use rmqtop_testkit::effects::take_effect;
use rmqtop_testkit::planning;

const PATTERNS: [&str; 4] = ["^", "^a", "^ab", "^b"];
const DEFINITIONS: [&str; 3] = [
    r#"{"max-length":1}"#,
    r#"{"max-length":2,"message-ttl":5}"#,
    r#"{"ha-mode":"all"}"#,
];

/// A policy by its number. No two have the same priority, so the result is never random.
fn policy(number: usize) -> impl Strategy<Value = PolicyRule> {
    (0..PATTERNS.len(), 0..DEFINITIONS.len(), 0..3i64).prop_map(
        move |(pattern, definition, high)| {
            let priority = high * 10 + i64::try_from(number).unwrap();
            let name = format!("p{number}");
            rule(&name, PATTERNS[pattern], priority, DEFINITIONS[definition])
        },
    )
}

/// Up to five queues, up to three policies, and a policy to set, which is new or replaces another.
fn scene() -> impl Strategy<Value = (Cluster, PolicyRule)> {
    let queue = ("[abc]{1,3}", any::<bool>());
    let queues = prop::collection::vec(queue, 0..5);
    let changed = (0..5usize).prop_flat_map(policy);
    (queues, policy(0), policy(1), policy(2), 0..4usize, changed).prop_map(
        |(queues, first, second, third, count, changed)| {
            let mut cluster = Cluster::healthy();
            for (at, (name, is_quorum)) in queues.into_iter().enumerate() {
                let kind = if is_quorum {
                    QueueType::Quorum
                } else {
                    QueueType::Classic
                };
                cluster = cluster.with_queue(&format!("{name}{at}"), kind, &[0]);
            }
            // A change that drops messages would be refused.
            cluster.queues.iter_mut().for_each(|it| it.messages = 0);
            cluster.policies = [first, second, third].into_iter().take(count).collect();
            (cluster, changed)
        },
    )
}

/// The effective policy of each queue.
fn in_force(cluster: &Cluster) -> Vec<(String, Option<Shown>, Option<Shown>)> {
    let page: QueuePage = cluster.queue_page();
    let rows = page.rows.into_iter();
    rows.map(|row| {
        (
            row.name.to_string(),
            row.policy.clone(),
            row.effective.clone(),
        )
    })
    .collect()
}

fn told(cluster: &Cluster, action: &Action) -> Vec<String> {
    let now = Moment::ORIGIN;
    let plan = planning::plan(action, &cluster.surveyed(now), now).unwrap();
    plan.blast_radius()
}

/// The plan names each queue whose policy changes, with its old and new policy, and no other queue.
fn agrees(before: &Cluster, call: ApiCall, told: &[String]) -> Result<(), TestCaseError> {
    let mut after = before.clone();
    let at = ApiAddress {
        url: String::new(),
        user: String::new(),
        ca_file: None,
        client_cert: None,
    };
    take_effect(&mut after, 0, &Change::Api { call, at });
    for (was, is) in in_force(before).into_iter().zip(in_force(&after)) {
        let moves = was != is;
        let name = was.0.clone();
        let line = told.iter().find(|line| {
            let is_about = line
                .split(": ")
                .last()
                .unwrap()
                .split(", ")
                .any(|word| word == name);
            is_about && (line.contains(" under the policy ") || line.contains(" without a policy"))
        });
        prop_assert_eq!(line.is_some(), moves, "{} of {:?}", name, told);
        if let Some(line) = line {
            for policy in [&was.1, &is.1].into_iter().flatten() {
                prop_assert!(line.contains(policy.as_str()) || was.1 == is.1, "{}", line);
            }
        }
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(150))]

    #[test]
    fn a_preview_names_every_queue_that_changes_and_no_other((cluster, changed) in scene()) {
        let set = Action::PolicySet { rule: changed.clone(), operator: None };
        let call = ApiCall::SetPolicy { rule: changed.clone() };
        agrees(&cluster, call, &told(&cluster, &set))?;

        let (vhost, name) = (changed.vhost, changed.name);
        let clear = Action::PolicyClear { vhost: vhost.clone(), name: name.clone(), operator: None };
        agrees(&cluster, ApiCall::ClearPolicy { vhost, name }, &told(&cluster, &clear))?;
    }
}

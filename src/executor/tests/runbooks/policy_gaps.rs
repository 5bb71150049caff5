//! Policy plans for queues that do not report their policies, or have missed a change.

use rmqtop_model::{Model, Moment, PolicyRule, QueueFacts, QueueType, Shown};
use rmqtop_runbooks::{Action, Plan};
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::cluster::policies::rule;
use rmqtop_testkit::planning;
use rstest::rstest;

const NOW: Moment = Moment::ORIGIN;

fn cap(length: u32) -> PolicyRule {
    rule(
        "cap",
        "^orders",
        0,
        &format!(r#"{{"max-length":{length}}}"#),
    )
}

/// `None` stands for no policy.
fn cluster(length: Option<u32>) -> Cluster {
    let mut cluster = Cluster::healthy().with_queue("orders", QueueType::Classic, &[0]);
    cluster.policies.extend(length.map(cap));
    cluster
}

fn plan_for(length: Option<u32>, model: &Model) -> Plan {
    let PolicyRule { vhost, name, .. } = cap(0);
    let set = length.map(|it| Action::PolicySet {
        rule: cap(it),
        operator: None,
    });
    planning::plan(
        &set.unwrap_or(Action::PolicyClear {
            vhost,
            name,
            operator: None,
        }),
        model,
        NOW,
    )
    .unwrap()
}

#[rstest]
#[case(None, "under the policy cap will have no policy")]
#[case(Some(90), "changes max-length 50 to 90")]
fn a_queue_that_is_down_still_has_its_policy(
    #[case] length: Option<u32>,
    #[case] effect: &str,
    #[values("3.10.8", "4.0.5")] version: &str,
) {
    let mut cluster = cluster(Some(50));
    (cluster.version, cluster.khepri) = (version.to_owned(), Some(false));
    let (mut model, mut page) = (cluster.surveyed(NOW), cluster.queue_page());
    *page.rows[0].facts_mut() = QueueFacts {
        state: Some(Shown::new("down")),
        policy: None,
        effective: None,
        ..QueueFacts::clone(&page.rows[0])
    };
    model.queues.succeed(page, NOW);
    let said = plan_for(length, &model).blast_radius().join("\n");
    assert!(said.contains(effect), "{said}");
    assert_eq!(said.contains("misses this change"), version == "3.10.8");
}

#[rstest]
#[case(None, Some(90))]
#[case(Some(50), Some(90))]
#[case(Some(50), None)]
fn a_change_that_a_queue_missed_is_not_done(#[case] old: Option<u32>, #[case] new: Option<u32>) {
    let mut model = cluster(new).surveyed(NOW);
    assert!(plan_for(new, &model).steps[0].change.is_some());
    model.queues.succeed(cluster(old).queue_page(), NOW);
    let plan = plan_for(new, &model);
    assert!(plan.blast_radius()[0].contains("has not reached orders"));
    let step = &plan.steps[0];
    assert_eq!((&step.change, &step.already), (&None, &step.after));
}

#[rstest]
#[case("^ord", true)]
#[case("^mail", false)]
fn an_operator_policy_is_found_if_the_list_omits_it(#[case] pattern: &str, #[case] applies: bool) {
    let mut operators = Cluster::healthy();
    operators.policies = vec![rule("limit", pattern, 0, r#"{"max-length":60}"#)];
    let mut model = cluster(None).surveyed(NOW);
    model
        .operator_policies
        .succeed(operators.policy_rows(), NOW);
    let said = plan_for(Some(90), &model).blast_radius().join("\n");
    assert_eq!(said.contains("the lower limit wins: orders"), applies);
}

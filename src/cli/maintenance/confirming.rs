//! One rule says how a plan is confirmed, at a prompt and in a script.

use super::{Site, THIRD, harm};
use rmqtop_commands::{Confirmation, Denied, Execute};
use rmqtop_model::{ConfirmRule, Mode};
use rmqtop_runbooks::{Harm, Topic, Verdict, guard};
use rstest::rstest;

const CAP: &str = r#"policy-set cap --pattern ^late$ --priority 9 --definition {"max-length":10}"#;

#[rstest]
#[case::leave("leave rabbit@rabbit-node3", "P7")]
#[case::forget("forget rabbit@rabbit-node3", "P7")]
#[case::node_type("node-type rabbit@rabbit-node3 ram", "P7")]
#[case::policy(CAP, "P93")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_side_loss_is_refused_until_it_is_accepted(#[case] line: &str, #[case] check: &str) {
    let site = Site::begin("3.10").await;
    site.world(|world| world.declare_on(2, "late", 100));
    site.settle().await;
    let refusal = site.offer(line).await.unwrap_err();
    let failed = refusal
        .preflight
        .iter()
        .filter(|made| made.verdict == Verdict::Failed);
    assert_eq!(
        failed.map(|made| made.id.as_str()).collect::<Vec<_>>(),
        [check],
        "{refusal:?}"
    );
    let offer = site.offer(&format!("{line} --accept-loss")).await.unwrap();
    assert_eq!(harm(&offer), Harm::Loss);
    assert_eq!(guard::needs(&offer.proposal.plan).len(), 2);
}

#[rstest]
#[case::stop("stop-app rabbit@rabbit-node3", 0, 1)]
#[case::vip("vip-move", 0, 0)]
#[case::leave("leave rabbit@rabbit-node3", 1, 1)]
#[case::purge("queue-purge late", 2, 2)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_script_gives_the_names_of_the_prompt_and_any_node(
    #[case] line: &str,
    #[case] at_prompt: usize,
    #[case] in_script: usize,
) {
    let site = Site::begin("4.3").await;
    site.world(|world| world.declare_on(0, "late", 100));
    site.settle().await;
    let plan = site.offer(line).await.unwrap().proposal.plan;
    assert_eq!(guard::asks(&plan, ConfirmRule::Fitted).len(), at_prompt);
    assert_eq!(guard::needs(&plan).len(), in_script);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wrong_name_stops_a_script_though_its_plan_is_harmless() {
    let site = Site::begin("4.3").await;
    let plan = site.offer("vip-move").await.unwrap().proposal.plan;
    let permit = |name: &str| {
        let typed = vec![name.to_owned()];
        let execute = Execute::Yes;
        guard::permit(&plan, &Mode::Operate, &Confirmation { execute, typed })
    };
    assert!(matches!(permit("staging"), Err(Denied::WrongName { .. })));
    assert!(permit(&plan.cluster).is_ok());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stop_begins_with_the_queues_that_go_down_and_loses_no_persistent_message() {
    let site = Site::begin("4.3").await;
    site.world(|world| world.declare_on(2, "late", 100));
    site.settle().await;
    let offer = site.offer(&format!("stop-app {THIRD}")).await.unwrap();
    let entries = &offer.proposal.summary.entries;
    assert_eq!(entries[0].topic, Topic::Outage, "{entries:#?}");
    assert!(
        entries
            .iter()
            .all(|entry| !entry.full.contains("transient")),
        "{entries:#?}"
    );
    assert_eq!(harm(&offer), Harm::Disruption);
}

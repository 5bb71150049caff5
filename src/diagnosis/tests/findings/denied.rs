//! Runbooks that the API user or the SSH login certainly cannot carry out.

use super::*;
use rmqtop_model::{ApiUser, Sudoer};
use rmqtop_runbooks::Action;
use rmqtop_runbooks::conditions::rights::denied;
use rstest::rstest;
use serde_json::json;

fn action(fields: serde_json::Value) -> Action {
    serde_json::from_value(fields).unwrap()
}

#[rstest]
#[case::nothing_is_refused("", "stop-app", false)]
#[case::its_command("rabbitmqctl", "stop-app", true)]
#[case::the_lock("sh", "stop-node", true)]
#[case::a_command_of_another_family("rabbitmqctl", "stop-node", false)]
#[case::only_one_command_of_its_family("rabbitmq-upgrade", "stop-node", false)]
fn sudo_rules_a_runbook_out_only_if_no_command_can_run(
    #[case] refused: &str,
    #[case] runbook: &str,
    #[case] is_denied: bool,
) {
    let mut cluster = healthy();
    let login = Sudoer::read(&format!("login 1000 ops\nrefused {refused} /bin/x\nend\n"));
    cluster.sees(2, Payload::Sudo(login));
    let on = |member| {
        denied(
            &action(json!({"runbook": runbook, "node": node(member)})),
            &cluster.model,
        )
    };
    let words = format!("sudo on rabbit-node3 refuses {refused}; see `rmqtop rights`");
    assert_eq!((on(2), on(1)), (is_denied.then_some(words), None));
}

#[rstest]
#[case(
    "monitoring",
    Some("the user ops lacks the tag policymaker or administrator")
)]
#[case("policymaker", None)]
fn policies_need_a_tag(#[case] tag: &str, #[case] reason: Option<&str>) {
    let mut cluster = healthy();
    let clear = action(json!({"runbook": "policy-clear", "name": "ha", "vhost": "/"}));
    assert_eq!(
        denied(&clear, &cluster.model),
        None,
        "the user is not known yet"
    );
    let user = ApiUser {
        name: Shown::new("ops"),
        tags: vec![Shown::new(tag)],
    };
    cluster.sees(0, Payload::User(user));
    assert_eq!(denied(&clear, &cluster.model).as_deref(), reason);
}

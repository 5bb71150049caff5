//! Who gets a permit, and for what.

use rmqtop_commands::{Confirmation, Denied, Execute};
use rmqtop_model::{AccessRule, Mode, Moment, ReadOnly, Requested};
use rmqtop_runbooks::guard::permit;
use rmqtop_runbooks::{Action, Plan};
use rmqtop_testkit::cluster::{Cluster, node};
use rmqtop_testkit::planning;
use rstest::rstest;

const NODE: &str = "rabbit@rabbit-node3";

pub(crate) fn plan() -> Plan {
    let now = Moment::ORIGIN;
    let action = Action::RestartApp { node: node(2) };
    planning::plan(&action, &Cluster::healthy().model(now), now).unwrap()
}

#[derive(Debug, PartialEq)]
enum Given {
    Permit,
    NotExecuted,
    NotConfirmed,
    WrongName,
}

#[rstest]
#[case::nothing_said(Execute::No, &[], Given::NotExecuted)]
#[case::named_but_not_executed(Execute::No, &[NODE], Given::NotExecuted)]
#[case::executed_but_not_named(Execute::Yes, &[], Given::NotConfirmed)]
#[case::confirmed(Execute::Yes, &[NODE], Given::Permit)]
#[case::another_node(Execute::Yes, &["rabbit@rabbit-node2"], Given::WrongName)]
#[case::the_cluster_is_not_the_node(Execute::Yes, &["prod"], Given::WrongName)]
#[case::the_bare_host_is_not_the_node(Execute::Yes, &["rabbit-node3"], Given::WrongName)]
#[case::names_are_case_sensitive(Execute::Yes, &["Rabbit@rabbit-node3"], Given::WrongName)]
#[case::no_trimming(Execute::Yes, &["rabbit@rabbit-node3 "], Given::WrongName)]
#[case::empty(Execute::Yes, &[""], Given::WrongName)]
#[case::more_than_asked(Execute::Yes, &["prod", NODE], Given::Permit)]
fn a_disruptive_plan_needs_the_name_of_its_node(
    #[case] execute: Execute,
    #[case] typed: &[&str],
    #[case] expected: Given,
) {
    let confirmation = Confirmation {
        execute,
        typed: typed.iter().map(ToString::to_string).collect(),
    };
    let given = match permit(&plan(), &Mode::Operate, &confirmation) {
        Ok(_) => Given::Permit,
        Err(Denied::NotExecuted) => Given::NotExecuted,
        Err(Denied::NotConfirmed { .. }) => Given::NotConfirmed,
        Err(Denied::WrongName { .. }) => Given::WrongName,
        Err(denied @ (Denied::ReadOnly(_) | Denied::Declined)) => panic!("{denied}"),
    };
    assert_eq!(given, expected);
}

#[test]
fn a_wrong_confirmation_shows_what_to_type() {
    let confirmation = Confirmation {
        execute: Execute::Yes,
        typed: vec!["rabbit@\u{1b}[2J".to_owned()],
    };
    let denied = permit(&plan(), &Mode::Operate, &confirmation).unwrap_err();
    assert_eq!(
        denied.to_string(),
        "`rabbit@\\u{1b}[2J` does not confirm this: needs --confirm rabbit@rabbit-node3"
    );
}

#[test]
fn an_extra_name_is_reported_as_ignored() {
    let confirmation = Confirmation {
        execute: Execute::Yes,
        typed: vec![NODE.to_owned(), "prod".to_owned()],
    };
    let permit = permit(&plan(), &Mode::Operate, &confirmation).unwrap();
    assert_eq!(permit.ignored(), ["prod"]);
}

#[rstest]
#[case(Requested::Operate, AccessRule::ReadWrite, None)]
#[case(Requested::Watch, AccessRule::ReadWrite, Some(ReadOnly::Session))]
#[case(Requested::Operate, AccessRule::ReadOnly, Some(ReadOnly::Cluster { cluster: "prod".to_owned() }))]
#[case(Requested::Watch, AccessRule::ReadOnly, Some(ReadOnly::Cluster { cluster: "prod".to_owned() }))]
fn monitor_mode_never_grants_a_permit(
    #[case] requested: Requested,
    #[case] rule: AccessRule,
    #[case] reason: Option<ReadOnly>,
) {
    let mode = Mode::of(requested, rule, "prod");
    let confirmation = Confirmation {
        execute: Execute::Yes,
        typed: vec![NODE.to_owned(), "prod".to_owned()],
    };
    let given = permit(&plan(), &mode, &confirmation);
    assert_eq!(given.err(), reason.map(Denied::ReadOnly));
}

#[test]
fn a_permit_covers_exactly_one_plan() {
    let confirmation = Confirmation {
        execute: Execute::Yes,
        typed: vec![NODE.to_owned()],
    };
    let mut plan = plan();
    let permit = permit(&plan, &Mode::Operate, &confirmation).unwrap();
    assert_eq!(permit.plan(), plan.digest());
    plan.steps.swap(0, 1);
    assert_ne!(permit.plan(), plan.digest());
}

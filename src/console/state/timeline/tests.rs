//! What the timeline lists, and with which cause.

use super::{Changes, RunNote, TimelineEntry};
use rmqtop_diagnosis::facts::MemberFact;
use rmqtop_diagnosis::{Finding, Rule, Severity};
use rmqtop_model::ChangeKind;
use rmqtop_model::PolicyKind;
use rmqtop_model::VipState;
use rmqtop_model::{HostName, Inventory, Model, Moment, Subject, VhostName, VipVerdict};
use std::time::Duration;

/// The timeline entries, the latest last, for a finding with these severities at these times.
fn listed(seen: &[(u64, Option<Severity>)]) -> Vec<String> {
    let model = Model::new(Inventory::default());
    let mut changes = Changes::default();
    for (millis, severity) in seen {
        let finding = |severity| {
            Finding::new(
                Rule::N1,
                severity,
                Subject::Clients,
                MemberFact::NoMemberRuns,
            )
        };
        let found: Vec<Finding> = severity.map(finding).into_iter().collect();
        let now = Moment::ORIGIN.later(Duration::from_millis(*millis));
        changes.look(&model, &[], &found, None, now);
    }
    let mut words: Vec<String> = changes.entries().map(TimelineEntry::words).collect();
    words.reverse();
    words
}

#[test]
fn timeline_lists_a_findings_start_escalation_and_end() {
    let (warning, critical) = (Some(Severity::Warning), Some(Severity::Critical));
    let slow = [(0, warning), (5000, critical), (10_000, None)];
    let worse = "now critical, was warning: no member runs";
    assert_eq!(
        listed(&slow),
        ["warning: no member runs", worse, "cleared: no member runs"]
    );
    let quick = [(0, warning), (5000, critical), (5500, None)];
    assert_eq!(
        listed(&quick),
        ["warning: no member runs", "cleared: no member runs"]
    );
    let passing = [(0, warning), (500, None)];
    assert_eq!(listed(&passing), [""; 0]);
}

#[test]
fn a_fault_that_another_rule_takes_over_has_not_cleared() {
    let (model, mut changes) = (Model::new(Inventory::default()), Changes::default());
    for (seconds, rule) in [(0, Rule::D16), (60, Rule::N3)] {
        let found = [Finding::new(
            rule,
            Severity::Critical,
            Subject::Clients,
            MemberFact::NoMemberRuns,
        )];
        changes.look(
            &model,
            &[],
            &found,
            None,
            Moment::ORIGIN.later(Duration::from_secs(seconds)),
        );
    }
    let words: Vec<String> = changes.entries().map(TimelineEntry::words).collect();
    assert_eq!(words, ["critical: no member runs"; 2]);
}

#[test]
fn a_run_is_named_only_beside_its_own_policy() {
    let clear = serde_json::json!({"runbook": "policy-clear", "vhost": "/", "name": "ttl 5"});
    let run = RunNote::from_action(&serde_json::from_value(clear).unwrap());
    let cleared = |name: &str| ChangeKind::Policy {
        kind: PolicyKind::Policy,
        vhost: VhostName::new("/"),
        name: name.into(),
        from: None,
        to: None,
        policy: Box::new(
            serde_json::from_value(
                serde_json::json!({"vhost": "/", "name": name, "pattern": "", "definition": "{}"}),
            )
            .unwrap(),
        ),
    };
    assert!(run.may_cause(&cleared("ttl 5")) && !run.may_cause(&cleared("ttl")));
}

#[test]
fn a_known_holder_is_named_while_the_standby_is_silent() {
    let change = ChangeKind::Vip {
        address: "10.0.0.9".parse().unwrap(),
        from: None,
        to: VipState {
            holders: vec![HostName::parse("b").unwrap()],
            verdict: VipVerdict::Unknown,
        },
        left: None,
    };
    assert_eq!(
        change.to_string(),
        "VIP 10.0.0.9: held by b, standby not known"
    );
}

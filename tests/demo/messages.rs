//! What a move, a replay and a migration do by default, and which of their plans name a risk to messages.

use crate::begin;
use crate::routes::typed;
use crate::runs::done;
use rmqtop_commands::{Destination, MessageMove};
use rmqtop_runbooks::{Attestation, Topic, Verdict};
use rmqtop_simulator::{Release, Scenario};
use rmqtop_testkit::planning::Planning;
use rstest::rstest;
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replay_goes_only_to_its_own_queue_and_keys_are_kept() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let call = async |line: &str| -> MessageMove {
        let plan = demo.engine().plan(&typed(line)).await.unwrap();
        plan.steps[0].moves().unwrap().0.clone()
    };
    let replay = call("queue-replay mail.dead").await;
    assert_eq!(replay.to, Destination::OwnQueue);
    assert!(replay.keeps_keys);
    let to_all = call("queue-replay mail.dead --into exchange").await;
    assert_eq!(to_all.to, Destination::Exchange);
    assert!(call("queue-move mail.dead --to mail").await.keeps_keys);
    let rekeyed = call("queue-move mail.dead --to mail --rekey").await;
    assert!(!rekeyed.keeps_keys);
}

#[test]
fn a_move_of_an_older_journal_still_changes_the_key() {
    let old = json!({ "vhost": "/", "from": "a", "to": { "queue": "b" }, "count": 1 });
    let call: MessageMove = serde_json::from_value(old).unwrap();
    assert!(!call.keeps_keys);
}

/// Before 3.13 the broker stores every message in the form of AMQP 0-9-1.
#[rstest]
#[case::stored_as_published(Release::R43, 1)]
#[case::converted_on_arrival(Release::R310, 0)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_fields_of_other_protocols_are_at_risk(#[case] release: Release, #[case] risks: usize) {
    let demo = begin(Scenario::Healthy, release).await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("saved");
    let export = format!("queue-export mail.dead --output {}", file.display());
    for (line, expected) in [
        ("queue-move mail.dead --to mail".to_owned(), risks),
        ("queue-replay mail.dead".to_owned(), risks),
        (format!("{export} --remove"), risks),
        (
            format!("queue-purge mail.dead --save {}", file.display()),
            risks,
        ),
        (export, 0),
    ] {
        let action = typed(&line);
        let proposal = demo.engine().propose(&action, Attestation::default()).await;
        let entries = proposal.unwrap().summary.entries;
        let named = entries
            .iter()
            .filter(|entry| entry.topic == Topic::PossibleLoss && entry.full.contains("AMQP 1.0"));
        assert_eq!(named.count(), expected, "{line}");
    }
}

#[rstest]
#[case("quorum-migrate idle --clients-ready")]
#[case("queue-redeclare idle --argument x-max-length=9")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_queue_is_not_replaced_while_clients_can_send_to_it(#[case] line: &str) {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    done(&demo, typed("queue-declare idle --type classic")).await;
    let refusal = demo.engine().plan(&typed(line)).await.unwrap_err();
    let failed = refusal
        .preflight
        .iter()
        .filter(|check| check.verdict == Verdict::Failed);
    let failed: Vec<&str> = failed.map(|check| check.id.as_str()).collect();
    assert_eq!(failed, ["P93"], "{refusal}");
    done(&demo, typed(&format!("{line} --pause-clients"))).await;
}

//! The runbooks for routes, single messages and access.

use crate::begin;
use crate::runs::{again, done, run};
use clap::Parser;
use rmqtop_cli::{Cli, Command, Demo};
use rmqtop_model::Inventory;
use rmqtop_runbooks::Action;
use rmqtop_simulator::{Release, Scenario};
use rmqtop_testkit::planning::Planning;

pub(crate) fn typed(line: &str) -> Action {
    let words = ["rmqtop", "run"].into_iter().chain(line.split(' '));
    let Some(Command::Run(args)) = Cli::try_parse_from(words).unwrap().command else {
        panic!("another command");
    };
    args.runbook.action(&Inventory::default()).unwrap()
}

async fn effects(demo: &Demo, action: &Action) -> String {
    demo.engine()
        .plan(action)
        .await
        .unwrap()
        .blast_radius()
        .join("\n")
}

async fn refusal(demo: &Demo, action: Action) -> String {
    demo.engine().plan(&action).await.unwrap_err().reason
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_route_is_made_used_and_removed() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    for action in [
        typed("exchange-declare till --type topic"),
        typed("queue-declare receipts --type quorum"),
        typed("bind till --to receipts --key sale.*"),
    ] {
        done(&demo, action.clone()).await;
        again(&demo, action).await;
    }
    let missed = refusal(&demo, typed("publish till --key sales.cash --body 1")).await;
    assert!(
        missed.contains("`sale` where the key has `sales`"),
        "{missed}"
    );
    let copy = typed(
        r#"publish till --key sale.cash --body 1 --header {"bin":"\\xff","dec":"125e-2","text":"a"}"#,
    );
    let said = effects(&demo, &copy).await;
    assert!(said.contains("bin and dec will be sent as text"), "{said}");
    let publish = typed("publish till --key sale.cash --body never-stored");
    assert!(
        effects(&demo, &publish)
            .await
            .contains("it reaches receipts")
    );
    let plan = demo.engine().plan(&publish).await.unwrap();
    assert!(
        !serde_json::to_string(&plan)
            .unwrap()
            .contains("never-stored")
    );
    done(&demo, publish).await;
    done(&demo, typed("tap --exchange till --for 1s")).await;
    done(
        &demo,
        typed("queue-redeclare receipts --argument x-max-length=9 --pause-clients"),
    )
    .await;
    let other = refusal(&demo, typed("queue-declare receipts --type quorum")).await;
    assert!(other.contains("x-max-length=9"), "{other}");
    done(&demo, typed("unbind till --to receipts --key sale.*")).await;
    let unbound = refusal(&demo, typed("tap --exchange till")).await;
    assert!(unbound.contains("no binding leads"), "{unbound}");
    done(&demo, typed("exchange-delete till")).await;
    let gone = refusal(&demo, typed("bind till --to receipts")).await;
    assert!(gone.contains("has no exchange till"), "{gone}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_exchange_is_unbound_first_from_a_source_that_reroutes() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    for line in [
        "exchange-declare inner --type fanout",
        "exchange-declare outer --type fanout --argument alternate-exchange=amq.fanout",
        "bind outer --to-exchange inner",
        "bind amq.direct --to-exchange inner",
    ] {
        done(&demo, typed(line)).await;
    }
    let delete = typed("exchange-delete inner");
    let plan = demo.engine().plan(&delete).await.unwrap();
    let titles: Vec<&str> = plan.steps.iter().map(|step| step.title.as_str()).collect();
    assert_eq!(
        titles,
        ["unbind inner from outer", "delete the exchange inner"]
    );
    done(&demo, delete).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn names_and_keys_in_arguments_are_text() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let declare = typed(
        "queue-declare retry --argument x-dead-letter-exchange=amq.default x-dead-letter-routing-key=123",
    );
    let plan = serde_json::json!(demo.engine().plan(&declare).await.unwrap()).to_string();
    assert!(
        plan.contains(r#""x-dead-letter-exchange":"","x-dead-letter-routing-key":"123""#),
        "{plan}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn access_is_granted_and_taken_away() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "never-stored\n").unwrap();
    let add = typed(&format!(
        "user-set anna --password-file {}",
        file.path().display()
    ));
    let plan = demo.engine().plan(&add).await.unwrap();
    assert!(!format!("{plan:?} {}", serde_json::json!(plan)).contains("never-stored"));
    done(&demo, add).await;
    for action in [
        typed("vhost-create till"),
        typed("user-set anna --tags monitoring"),
        typed("permission-set anna --read ^mail"),
    ] {
        done(&demo, action.clone()).await;
        again(&demo, action).await;
    }
    let wider = effects(&demo, &typed("permission-set anna --add --read ^orders")).await;
    assert!(
        wider.contains("read ^mail|^orders") && !wider.contains("loses"),
        "{wider}"
    );
    let clear = typed("permission-clear anna");
    assert!(effects(&demo, &clear).await.contains("read: it loses"));
    done(&demo, clear).await;
    done(&demo, typed("user-delete anna")).await;
    done(&demo, typed("vhost-delete till")).await;
}

/// Runs a line, and returns the action that asks for its way back.
async fn undoable(demo: &Demo, line: &str) -> Action {
    let (_, events) = run(demo, &typed(line)).await.unwrap();
    let undo = typed(&format!("run-undo {}", events[0].run));
    assert!(matches!(undo, Action::RunUndo(_)));
    undo
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_exchange_comes_back_with_its_bindings_unless_it_was_replaced() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    done(&demo, typed("queue-declare receipts")).await;
    let undeclare = undoable(
        &demo,
        "exchange-declare till --type topic --bind receipts=sale.*",
    )
    .await;
    done(&demo, typed("bind till --to receipts --key refund")).await;
    let built_on = refusal(&demo, undeclare).await;
    assert!(built_on.contains("later change: the binding"), "{built_on}");
    let restore = undoable(&demo, "exchange-delete till").await;
    let replacement = undoable(&demo, "exchange-declare till --type fanout").await;
    let replaced = refusal(&demo, restore.clone()).await;
    assert!(replaced.contains("later change: till"), "{replaced}");
    done(&demo, replacement).await;
    done(&demo, restore).await;
    for key in ["sale.*", "refund"] {
        again(
            &demo,
            typed(&format!("bind till --to receipts --key {key}")),
        )
        .await;
    }
    let unsend = undoable(&demo, "publish till --key refund --body 1").await;
    assert!(refusal(&demo, unsend).await.contains("cannot be undone"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_of_one_policy_are_undone_last_first() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let first = undoable(
        &demo,
        "policy-set cap --pattern ^none --definition max-length=5",
    )
    .await;
    let second = undoable(
        &demo,
        "policy-set cap --pattern ^none --definition max-length=6",
    )
    .await;
    assert!(refusal(&demo, first.clone()).await.contains("later change"));
    done(&demo, second).await;
    done(&demo, first).await;
    again(&demo, typed("policy-clear cap")).await;
}

//! An action and its command line stand for each other.

use clap::Parser;
use proptest::prelude::*;
use rmqtop_cli::{Cli, Command};
use rmqtop_model::Moment;
use rmqtop_runbooks::{Action, Arg, Place, Runbook, Takes};
use rmqtop_testkit::planning;
use rmqtop_testkit::scene::Scene;
use strum::IntoEnumIterator;

/// Every runbook, with each of its arguments.
const LINES: &[&str] = &[
    "vhost-start shop --on rabbit-node2",
    "vhost-create shop",
    "vhost-delete shop",
    "user-set app --tags monitoring --password-file f",
    "user-delete app",
    "permission-set app --configure ^a --write ^b --read ^c --add --vhost shop",
    "permission-clear app --vhost shop",
    "exchange-declare shop --type topic --argument alternate-exchange=rest --bind orders=new --vhost shop",
    "run-undo 20200101-000000-0000",
    "exchange-delete shop --accept-loss",
    "queue-declare orders --type quorum --argument x-max-length=5 --vhost shop",
    "queue-redeclare orders --argument x-max-length=5 --without x-expires --pause-clients",
    "bind shop --to orders --key 'order.*' --argument a=1",
    "unbind shop --to-exchange archive --key a",
    "publish shop --key order.new --body-file f",
    "tap --exchange shop --key 'order.#' --match a --limit 5 --for 1m --output f",
    "link-restart relay --vhost shop",
    "shovel-set relay --vhost shop --from a --to b --to-vhost far --ack-mode no-ack",
    "shovel-set relay --from-exchange a --from-key k --to-exchange b --to-key l --to-cluster new --user app --password-file f",
    "shovel-set relay --from-url amqp://app@one/shop --to-url amqps://app@two",
    "shovel-delete relay --vhost shop",
    "upstream-set eu --vhost shop --from-url amqp://eu --user app --password-file f --from-exchange a --from q --expires 5 --message-ttl 6 --max-hops 2 --ack-mode on-publish",
    "upstream-delete eu --vhost shop",
    "channel-limit 5 --user app",
    "queue-limit none --vhost shop",
    "permission-set app --write ^b --read ^c --topic amq.topic",
    "permission-clear app --topic amq.topic",
    "policy-set cap --operator --pattern ^ --definition '{\"max-length\":5}'",
    "policy-clear cap --operator",
    "queue-move --pattern ^orders --to-vhost far --to-cluster new",
    "queue-import f --vhost shop",
    "connection-limit none --user app",
    "definitions-restore copy.json",
    "definitions-save --output copy.json --vhost shop",
    "queue-export orders --output f --match 'key:=a b' --limit 5 --remove",
    "queue-import f --to orders --from paid --vhost shop --create",
    "queue-purge --pattern ^tmp --match a --save f",
    "queue-delete orders --save f",
    "quorum-advice --vhost shop",
    "quorum-migrate orders --pause-clients --clients-ready",
    "feature-enable khepri_db",
    "certificate-reload rabbit-node2",
    "upgrade --to 4.2 --install-command true --only rabbit-node2",
    "restart-app rabbit-node3",
    "stop-app rabbit-node3",
    "start-app rabbit@rabbit-node3",
    "join rabbit-node3",
    "join rabbit-node3 --to rabbit-node1 --ram",
    "rejoin rabbit-node3",
    "rejoin rabbit-node3 --to rabbit-node1",
    "leave rabbit-node3",
    "forget rabbit-node3",
    "forget rabbit-node3 --via rabbit-node1",
    "forget-offline rabbit-node3 --on rabbit-node1",
    "node-type rabbit-node3 disc",
    "node-type rabbit-node3 ram",
    "wipe rabbit-node3",
    "start-node rabbit-node3",
    "stop-node rabbit-node3",
    "stop-node rabbit-node3 --kill",
    "restart-node rabbit-node3",
    "drain rabbit-node3",
    "revive rabbit-node3",
    "quorum-grow rabbit-node3",
    "quorum-shrink rabbit-node3",
    "replica-repair rabbit-node3",
    "replica-repair rabbit-node3 orders log --vhost v",
    "queue-look orders --limit 3",
    "queue-look log --from 17 --vhost v",
    "queue-replay dead",
    "queue-replay dead --into queue --limit 10",
    "queue-move orders --to dead",
    "queue-move orders --to 'a b' --limit 5 --vhost v",
    "queue-purge orders --vhost 'a b'",
    "queue-purge a b -- -c -d",
    "queue-delete orders",
    "queue-delete orders --if-empty --if-unused",
    "policy-set limits --pattern '^a b' --definition '{\"max-length\":5}'",
    "policy-set --pattern -x --definition '{\"max-length\":5}' --apply-to queues --priority -3 --vhost v -- -p",
    "policy-clear limits --vhost 'a b'",
    "mirror-majority",
    "mirror-majority --pattern '^a' --vhost v",
    "mirror-sync orders",
    "connection-close '10.0.0.1:5 -> 10.0.0.2:5672'",
    "connection-close --user shop --reason 'a new version'",
    "lb-server mq-node3 drain",
    "lb-server amqp/mq-node3 weight=50",
    "lb-deploy",
    "lb-deploy rabbit-node2 --adopt rabbitmq_cluster",
    "lb-deploy --undo 20261223-131100-62b6",
    "vip-deploy",
    "vip-deploy rabbit-node2 --adopt VI_1",
    "vip-deploy --undo 20261223-131100-62b6",
    "clients-rebalance",
    "clients-rebalance --at-once 5",
    "vip-move",
    "vip-move --to rabbit-node2",
    "vip-drill",
    "vip-drill --mode host",
    "logs-setup",
    "logs-setup rabbit-node2",
    "service rabbit-node1 haproxy reload",
    "alarm-relief rabbit-node3 memory=60",
    "rolling-restart",
    "rolling-restart --only rabbit-node3 rabbit-node1",
    "stop-cluster",
    "start-cluster",
    "rename-cluster 'a cluster'",
    "rebalance",
    "recover-lost-node",
    "recover-partition --trust rabbit-node1",
    "upgrade-advice",
    "upgrade-advice --to 4.2",
    "bootstrap",
    "bootstrap --install",
    "cookie-align",
    "cookie-align rabbit-node3 rabbit-node2",
];

/// Splits a command line into words as a shell would.
fn shell_words(line: &str) -> Vec<String> {
    let (mut words, mut is_quoted) = (vec![String::new()], false);
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match c {
            '\\' if !is_quoted => words.last_mut().unwrap().extend(chars.next()),
            '\'' => is_quoted = !is_quoted,
            ' ' if !is_quoted => words.push(String::new()),
            c => words.last_mut().unwrap().push(c),
        }
    }
    words
}

/// The command line shown below a form is parsed as the action that the form produces.
#[test]
fn actions_round_trip_through_the_command_line() {
    let inventory = Scene::healthy("3.10.8").model.inventory;
    let read = |line: &str| {
        let words = ["rmqtop", "run"].map(str::to_owned).into_iter();
        let cli = Cli::try_parse_from(words.chain(shell_words(line)))
            .unwrap_or_else(|error| panic!("{line}: {error}"));
        let Some(Command::Run(args)) = cli.command else {
            panic!("another command");
        };
        args.runbook.action(&inventory).unwrap()
    };
    let mut runbooks: Vec<Runbook> = Runbook::iter().collect();
    for line in LINES {
        let action = read(line);
        assert_eq!(read(&action.to_string()), action, "{line}");
        runbooks.retain(|runbook| *runbook != Runbook::from(&action));
    }
    assert!(runbooks.is_empty(), "without an example: {runbooks:?}");
}

/// Every argument of every runbook, with the words of an example for that runbook.
fn arguments() -> impl Iterator<Item = (&'static str, &'static Arg, Vec<String>)> {
    Runbook::iter().map(Runbook::spec).flat_map(|spec| {
        let mut lines = LINES.iter().map(|line| shell_words(line));
        let words = lines.find(|words| words[0] == spec.name).unwrap();
        spec.args
            .iter()
            .map(move |arg| (spec.name, arg, words.clone()))
    })
}

fn parse(words: &[String]) -> Option<Action> {
    let inventory = Scene::healthy("3.10.8").model.inventory;
    let all = ["rmqtop", "run"]
        .into_iter()
        .chain(words.iter().map(String::as_str));
    let Some(Command::Run(args)) = Cli::try_parse_from(all).ok()?.command else {
        panic!("another command");
    };
    args.runbook.action(&inventory).ok()
}

#[test]
fn no_empty_argument_is_taken_as_not_given() {
    let mut accepted = Vec::new();
    for (runbook, arg, example) in arguments() {
        for blank in ["", " "] {
            let mut words = example.clone();
            let option = format!("--{}", arg.key);
            let mut before = parse(&words)
                .unwrap()
                .spec()
                .args
                .iter()
                .filter(|it| it.place == Place::Word);
            match (arg.place, words.iter().position(|word| *word == option)) {
                _ if matches!(arg.takes, Takes::Flag { .. }) => {
                    words.push(format!("{option}={blank}"));
                }
                (Place::Word, _) => blank
                    .clone_into(&mut words[1 + before.position(|it| it.key == arg.key).unwrap()]),
                (Place::Words | Place::Several, _) => {
                    words.insert(1 + before.count(), blank.to_owned());
                }
                (_, Some(at)) => blank.clone_into(&mut words[at + 1]),
                (_, None) => words.extend([option, blank.to_owned()]),
            }
            let Some(action) = parse(&words) else {
                continue;
            };
            // A name of blanks is a name.
            let is_name = blank == " " && !["FILE", "FILTER", "RE"].contains(&arg.value);
            if !(is_name && action.to_string().contains("' '")) {
                accepted.push(format!("{runbook} {} {blank:?}", arg.key));
            }
        }
    }
    assert_eq!(accepted, [r#"policy-set pattern """#]);
}

#[test]
fn no_action_with_an_empty_argument_is_planned() {
    let (model, mut accepted) = (Scene::healthy("3.10.8").model, Vec::new());
    for (runbook, arg, example) in arguments() {
        let original = serde_json::to_value(parse(&example).unwrap()).unwrap();
        let mut fields = original.clone();
        let own = if runbook == "policy-set" && arg.key != "operator" {
            &mut fields["rule"]
        } else {
            &mut fields
        };
        let name = if let Takes::Flag { field, .. } = arg.takes {
            field.to_owned()
        } else {
            arg.key.replace('-', "_")
        };
        let is_list = matches!(arg.place, Place::Words | Place::Several | Place::Options);
        own[name] = if is_list {
            serde_json::json!([""])
        } else {
            "".into()
        };
        let Ok(action) = serde_json::from_value::<Action>(fields) else {
            continue;
        };
        // These are attested beside the action. An example has either a user or a vhost.
        let is_apart = ["accept-loss", "fenced"].contains(&arg.key)
            || (runbook, arg.key) == ("connection-limit", "vhost");
        let planned = planning::plan(&action, &model, Moment::ORIGIN);
        if !is_apart && !planned.is_err_and(|refusal| refusal.reason.contains("is empty; give")) {
            accepted.push(format!("{runbook} {}", arg.key));
        }
    }
    assert_eq!(accepted, ["policy-set pattern", "mirror-majority pattern"]);
}

/// Each example as JSON, once for every name of a queue, a virtual host or a user, with `name` in its place.
fn examples_with(name: &str) -> Vec<serde_json::Value> {
    static EXAMPLES: std::sync::LazyLock<Vec<Action>> = std::sync::LazyLock::new(|| {
        LINES
            .iter()
            .map(|line| parse(&shell_words(line)).unwrap())
            .collect()
    });
    let mut all = Vec::new();
    for action in &*EXAMPLES {
        let fields = serde_json::to_value(action).unwrap();
        let named = action
            .spec()
            .args
            .iter()
            .filter(|arg| ["QUEUE", "VHOST", "USER"].contains(&arg.value));
        for arg in named.filter(|arg| !arg.key.contains('-')) {
            let mut changed = fields.clone();
            let old = &fields[arg.key];
            changed[arg.key] = if old.is_string() {
                name.into()
            } else if old.get(0).is_some() {
                serde_json::json!([name])
            } else {
                continue;
            };
            all.push(changed);
        }
    }
    all
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    /// Any client may declare a queue whose name looks like options.
    #[test]
    fn a_name_stays_a_name_in_json(before in "(?s).{0,3}", after in r#"\x00options:\{"pattern":"\."\}|\x00|(?s).{1,9}"#, is_alone: bool) {
        let name = if is_alone { after } else { before + &after };
        let examples = examples_with(&name);
        prop_assert!(examples.len() > 30);
        for fields in examples {
            let action: Action = serde_json::from_value(fields.clone()).unwrap();
            prop_assert_eq!(serde_json::to_value(action).unwrap(), fields);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4))]

    #[test]
    fn a_name_stays_a_name_on_the_command_line(name in r#"[-'"$ a=é\\]{0,4}[-'$a]"#) {
        for fields in examples_with(&name) {
            let action: Action = serde_json::from_value(fields).unwrap();
            prop_assert_eq!(parse(&shell_words(&action.to_string())), Some(action));
        }
    }
}

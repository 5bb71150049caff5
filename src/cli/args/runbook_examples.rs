//! An example for each of the runbooks that people use most. Used by their help.

/// Each begins with the runbook's name.
const EXAMPLES: &[&str] = &[
    "queue-look orders.dead --vhost shop --limit 5",
    "queue-purge orders --match 'age:>1h' --save old.jsonl",
    "queue-move orders --to orders.new",
    "queue-move --pattern ^ --vhost shop --to-cluster new",
    "shovel-set archive --from orders.done --to orders --to-vhost archive",
    "upstream-set eu --from-url amqps://link@mq.eu.example/shop --password-file link.pw",
    "queue-replay orders.dead --limit 100",
    "queue-export orders --output orders.jsonl",
    "queue-import orders.jsonl --to orders",
    "queue-delete --pattern '^tmp-' --if-empty",
    "queue-declare orders --type quorum",
    "bind shop --to orders --key 'order.*'",
    "publish shop --key order.new --body hello",
    "tap --exchange shop --limit 5",
    r#"policy-set limit --pattern '^orders' --definition '{"max-length":100000}'"#,
    "user-set grafana --tags monitoring",
    "permission-set billing --vhost shop --read '^invoices'",
    "connection-close --user billing",
    "definitions-save --output definitions.json",
    "alarm-relief mq1 memory=70",
    "restart-node mq2",
    "rolling-restart --reboot",
    "drain mq2",
    "join mq3 --to mq1",
    "forget mq3",
    "vip-move --to mq2",
    "vip-drill --mode haproxy",
    "bootstrap --install",
    "quorum-migrate orders --pause-clients",
];

/// The section of this runbook's help; empty if it has no example.
pub(super) fn section(runbook: &str) -> String {
    let example = EXAMPLES
        .iter()
        .find(|example| example.split(' ').next() == Some(runbook));
    example.map_or_else(String::new, |example| {
        format!("Example:\n  rmqtop run {example} --execute\n\n")
    })
}

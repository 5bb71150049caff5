//! Owns the query for a whole virtual host: its queues with their arguments, its exchanges and its
//! bindings. It costs as much as two lists of queues, so only plans and runs ask it.

use super::cluster::OneThing;
use super::wire::{count_at, text_at};
use super::{Api, expect_ok, parse_aside, rows};
use rmqtop_commands::broker::api::encoded;
use rmqtop_forecast::Contents;
use rmqtop_model::{
    ConsumerRow, ExchangeRow, FailureKind, HostName, IntoTree, Payload, QueueFigures, QueueName,
    QueueReport, Shown, SourceFailure, SourceKind, Subject, VhostName, VhostReport,
};
use std::collections::BTreeMap;

const COUNTS: &str = "vhost,name,type,state,policy,messages,messages_ready,messages_unacknowledged";
const DETAILS: &str = "arguments,auto_delete,durable,exclusive,node,leader,members,online,\
    operator_policy,effective_policy_definition,consumers,message_bytes,messages_ready_returned,message_stats.publish_details,\
    message_stats.deliver_get,message_stats.get,message_stats.get_no_ack,message_stats.get_empty";

/// One virtual host.
#[derive(Debug)]
pub(crate) struct WholeVhost(pub(crate) VhostName);

impl OneThing for WholeVhost {
    const KIND: SourceKind = SourceKind::Vhost;

    fn subject(&self) -> Subject {
        Subject::Vhost(self.0.clone())
    }

    async fn ask(&self, api: &Api, host: &HostName) -> Result<Payload, SourceFailure> {
        let vhost = encoded(self.0.0.raw());
        let ask = async |path: String| {
            let asked = api.get_within(host, &path, Self::KIND.spec().limit, None);
            expect_ok(asked.await?)
        };
        let (interval, queues, counts, exchanges, bindings) = tokio::join!(
            api.long_interval(host),
            ask(format!("queues/{vhost}?columns={COUNTS},{DETAILS}")),
            ask(format!(
                "queues/{vhost}?disable_stats=true&enable_queue_totals=true&columns={COUNTS}"
            )),
            ask(format!(
                "exchanges/{vhost}?disable_stats=true&columns=name,type,arguments,policy,internal,auto_delete,durable"
            )),
            ask(format!(
                "bindings/{vhost}?columns=source,destination,destination_type,routing_key,arguments"
            )),
        );
        let both = |it: &_| Ok((rows::vhost_queues(it)?, rows::polled_queues(it)?));
        let (mut queues, polled) = parse_aside(queues?, both).await?;
        let counts: BTreeMap<_, _> = parse_aside(counts?, rows::vhost_queues)
            .await?
            .into_iter()
            .into_map();
        update(&mut queues, &counts);
        let mut consumers = Some(Vec::new());
        let is_outdated = interval.is_some();
        if is_outdated || queues.iter().any(|(_, it)| it.figures.consumers > Some(0)) {
            let listed = async {
                parse_aside(
                    ask(format!("consumers/{vhost}")).await?,
                    rows::vhost_consumers,
                )
                .await
            };
            consumers = listed.await.ok();
        }
        if let Some(consumers) = consumers.as_ref().filter(|_| is_outdated) {
            count_consumers(&mut queues, consumers);
        }
        let exchanges = rows::exchanges(&exchanges?)?;
        let report = VhostReport {
            queues,
            consumers,
            polled,
            delayed: Box::pin(delayed(api, host, &vhost, &exchanges)).await,
            exchanges,
            bindings: parse_aside(bindings?, rows::bindings).await?,
        };
        if report.exchanges.is_empty() {
            let text = format!("the broker shows no exchange of vhost {}", self.0);
            return Err(SourceFailure::new(FailureKind::Forbidden, text));
        }
        Ok(Payload::Vhost(report))
    }
}

/// The plugin keeps a message on the member of its publisher, and each member counts only its own.
async fn delayed(
    api: &Api,
    host: &HostName,
    vhost: &str,
    exchanges: &[ExchangeRow],
) -> BTreeMap<String, Option<u64>> {
    let delaying: Vec<&ExchangeRow> = exchanges
        .iter()
        .filter(|exchange| exchange.kind == "x-delayed-message")
        .collect();
    if delaying.is_empty() {
        return BTreeMap::new();
    }
    let path = format!("exchanges/{vhost}?disable_stats=true&columns=name,messages_delayed");
    let members = api
        .optional_rows(host, "nodes?columns=name", |_| Some(()))
        .await;
    let reaches_all = matches!(members, Ok(Some(page)) if page.rows.len() <= api.hosts().count());
    let mut counts = Vec::new();
    for member in api.in_order_of_preference() {
        let page = api
            .optional_rows(&member, &path, |row| {
                text_at(row, "/name").zip(count_at(row, "/messages_delayed"))
            })
            .await;
        counts.push(page.ok().flatten().unwrap_or_default().rows.into_map());
    }
    let total = |name: &str| {
        counts
            .iter()
            .map(|own| own.get(&Shown::new(name)))
            .sum::<Option<u64>>()
            .filter(|_| reaches_all)
    };
    delaying
        .iter()
        .map(|exchange| (exchange.name.clone(), total(&exchange.name)))
        .into_map()
}

/// The list of consumers is current, however rarely the queues report.
fn count_consumers(queues: &mut [(QueueName, QueueReport)], consumers: &[ConsumerRow]) {
    let mut counts: BTreeMap<&QueueName, u64> = BTreeMap::new();
    for consumer in consumers {
        *counts.entry(&consumer.queue).or_default() += 1;
    }
    for (name, report) in queues {
        report.figures.consumers = Some(counts.get(&*name).copied().unwrap_or(0));
    }
}

/// Replaces statistics, which are up to ten seconds old, by what the queues have just said. Messages
/// that came since are taken to be as large as the others.
fn update(queues: &mut [(QueueName, QueueReport)], counts: &BTreeMap<QueueName, QueueReport>) {
    for (name, report) in queues {
        let Some((counted, messages)) = counts
            .get(name)
            .and_then(|it| Some((it, it.figures.messages?)))
        else {
            continue;
        };
        report.facts.policy.clone_from(&counted.facts.policy);
        report.figures = QueueFigures {
            bytes: Contents(report.figures).all().part(messages).bytes,
            consumers: report.figures.consumers,
            published: report.figures.published,
            deliveries: report.figures.deliveries,
            ..counted.figures
        };
    }
}

impl Api {
    /// The user's virtual host, if it sees no other.
    pub async fn only_vhost(&self) -> Option<String> {
        let answer = self
            .get(&self.preferred(), "vhosts?disable_stats=true&columns=name")
            .await;
        let answer = answer.and_then(expect_ok).ok()?;
        let [vhost]: [serde_json::Value; 1] = serde_json::from_str(&answer.body).ok()?;
        Some(vhost.get("name")?.as_str()?.to_owned())
    }
}

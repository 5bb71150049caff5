//! The query for shovels and federation links. Their definitions hold passwords, which are dropped as they are decoded.

use super::wire::{count_at, text_at};
use super::{Api, tags};
use rmqtop_model::text::secrets::mask;
use rmqtop_model::{
    BrokerLink, HostName, LinkKind, LinkReport, NodeName, Shown, SourceFailure, VhostName,
};
use rmqtop_model::{LinkDefinition, LinkName, LinkUri};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// Before 4.0 a shovel that cannot connect stays `starting`; a healthy one has started after this time.
const START: Duration = Duration::from_secs(1);
/// Over a shorter time, the count of a shovel would give a jumpy rate.
const RATE_SPAN: Duration = Duration::from_secs(10);
const MISSING: &str = "missing";

pub(super) async fn all(api: &Api, host: &HostName) -> Result<LinkReport, SourceFailure> {
    // An empty report would say that there are none.
    tags::check_path(api, host, "shovels").await?;
    let report = list(api, host).await?;
    if !report
        .links
        .iter()
        .any(|it| matches!(it.state.raw(), "starting" | MISSING))
    {
        return Ok(report);
    }
    tokio::time::sleep(START).await;
    list(api, host).await
}

async fn list(api: &Api, host: &HostName) -> Result<LinkReport, SourceFailure> {
    let (shovels, federated, definitions) = tokio::try_join!(
        api.every_optional_row(host, "shovels", |row| Some((
            link(LinkKind::Shovel, row)?,
            count_at(row, "/forwarded")
        ))),
        api.every_optional_row(host, "federation-links", |row| {
            let rate = row
                .pointer("/local_channel/message_stats/publish_details/rate")
                .and_then(Value::as_f64);
            Some((link(LinkKind::Federation, row)?, rate))
        }),
        definitions(api, host)
    )?;
    let mut report = LinkReport::default();
    if definitions.is_none() && shovels.is_some() {
        let words = "a shovel that has never started is seen only with the tag policymaker";
        report.omitted.push(words.into());
    }
    let mut rates = api.forwarded.rates(shovels.as_deref().unwrap_or_default());
    for (link, rate) in federated.iter().flatten() {
        if let Some((name, rate)) = link.link_name().zip(*rate) {
            *rates.entry(name).or_default() += rate;
        }
    }
    report.rates = rates.into_iter().collect();
    report.definitions = definitions;
    let shovels = shovels.map(|rows| rows.into_iter().map(|(link, _)| link).collect());
    let federated = federated.map(|rows| rows.into_iter().map(|(link, _)| link).collect());
    Ok(with_states(report, shovels, federated))
}

/// The messages that each shovel had forwarded at its last listing. Releases before 4.1 do not count them.
#[derive(Debug, Default)]
pub(super) struct Forwarded(Mutex<BTreeMap<LinkName, ShovelCount>>);

#[derive(Debug, Clone, Copy)]
struct ShovelCount {
    at: Instant,
    count: u64,
    /// Since the tally before.
    rate: Option<f64>,
}

impl Forwarded {
    fn rates(&self, shovels: &[(BrokerLink, Option<u64>)]) -> BTreeMap<LinkName, f64> {
        let mut tallies = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let earlier = std::mem::take(&mut *tallies);
        let mut rates = BTreeMap::new();
        for (link, count) in shovels {
            let Some((name, count)) = link.link_name().zip(*count) else {
                continue;
            };
            let at = Instant::now();
            // A restart begins the count anew.
            let tally = match earlier.get(&name).filter(|last| last.count <= count) {
                Some(last) if at - last.at < RATE_SPAN => *last,
                Some(last) => ShovelCount {
                    at,
                    count,
                    rate: Some((count - last.count) as f64 / (at - last.at).as_secs_f64()),
                },
                None => ShovelCount {
                    at,
                    count,
                    rate: None,
                },
            };
            rates.extend(tally.rate.map(|rate| (name.clone(), rate)));
            tallies.insert(name, tally);
        }
        rates
    }
}

/// Adds the links that are listed, and the shovels that are only defined.
fn with_states(
    mut report: LinkReport,
    shovels: Option<Vec<BrokerLink>>,
    federated: Option<Vec<BrokerLink>>,
) -> LinkReport {
    let defined: Vec<BrokerLink> = report
        .definitions
        .iter()
        .flatten()
        .filter_map(stateless)
        .collect();
    for (kind, listed) in [
        (LinkKind::Shovel, shovels),
        (LinkKind::Federation, federated),
    ] {
        let mut defined = defined.iter().filter(|it| it.kind == kind);
        let Some(listed) = listed else {
            report.unlisted.push(kind);
            let words = format!(
                "{kind}s are defined, but their state needs the plugin {}",
                kind.plugin()
            );
            report
                .omitted
                .extend(defined.next().map(|_| Shown::new(&words)));
            continue;
        };
        let is_same = |one: &BrokerLink, other: &BrokerLink| {
            (&one.vhost, &one.name, &one.serves) == (&other.vhost, &other.name, &other.serves)
        };
        // An upstream has links only where a policy uses it.
        let missing = defined.filter(|it| {
            kind == LinkKind::Shovel && !listed.iter().any(|other| is_same(it, other))
        });
        // A link that moved to another member leaves its last state behind.
        let current = listed.iter().filter(|it| {
            it.runs()
                || !listed
                    .iter()
                    .any(|other| other.runs() && is_same(it, other))
        });
        report.links.extend(current.chain(missing).cloned());
    }
    for upstream in defined.iter().filter(|it| it.keeps_queue) {
        for link in &mut report.links {
            if (link.kind, &link.vhost, &link.name)
                == (upstream.kind, &upstream.vhost, &upstream.name)
            {
                link.buffered_exchange = None;
            }
        }
    }
    report
}

/// The links that are defined; `None` if this user may not know.
async fn definitions(
    api: &Api,
    host: &HostName,
) -> Result<Option<Vec<LinkDefinition>>, SourceFailure> {
    let listed = api
        .every_optional_row(host, "parameters", definition)
        .await?;
    Ok(listed.map(|rows| rows.into_iter().flatten().collect()))
}

/// The link that a parameter defines, if any; `None` if the row cannot be decoded.
#[expect(
    clippy::option_option,
    reason = "the outer one is that of every parser of rows"
)]
fn definition(row: &Value) -> Option<Option<LinkDefinition>> {
    let component = row.get("component")?.as_str()?;
    let mut kinds = [LinkKind::Shovel, LinkKind::Federation].into_iter();
    let Some(kind) = kinds.find(|kind| kind.component() == component) else {
        return Some(None);
    };
    let id = LinkName {
        kind,
        vhost: VhostName(text_at(row, "/vhost")?),
        name: text_at(row, "/name")?,
    };
    Some(Some(LinkDefinition::from_value(
        id,
        row.get("value").unwrap_or(&Value::Null),
    )))
}

/// A link of which only the definition is known.
fn stateless(definition: &LinkDefinition) -> Option<BrokerLink> {
    let LinkName { kind, vhost, name } = &definition.id;
    Some(BrokerLink {
        keeps_queue: definition.text("resource-cleanup-mode") == Some("never"),
        ..link(
            *kind,
            &json!({ "vhost": vhost.0.raw(), "name": name.raw() }),
        )?
    })
}

fn link(kind: LinkKind, row: &Value) -> Option<BrokerLink> {
    let either = |one: &str, other: &str| text_at(row, one).or_else(|| text_at(row, other));
    let blocked = text_at(row, "/blocked_status").filter(|it| it.raw() == "blocked");
    Some(BrokerLink {
        kind,
        vhost: text_at(row, "/vhost").map(VhostName),
        name: either("/name", "/upstream")?,
        serves: either("/exchange", "/queue"),
        id: text_at(row, "/id"),
        node: text_at(row, "/node").and_then(|it| NodeName::parse(it.raw()).ok()),
        state: blocked
            .or_else(|| either("/state", "/status"))
            .unwrap_or_else(|| MISSING.into()),
        reason: either("/reason", "/error").map(|it| reason(it.raw())),
        since: text_at(row, "/timestamp"),
        // The queue of a `local` shovel is durable, and stays.
        buffered_exchange: either("/src_exchange", "/upstream_exchange")
            .filter(|_| row.get("src_protocol").is_none_or(|it| it != "local")),
        destination: text_at(row, "/dest_queue"),
        destination_exchange: text_at(row, "/dest_exchange")
            .map(|it| (it, text_at(row, "/dest_exchange_key"))),
        destination_vhost: text_at(row, "/dest_uri")
            .and_then(|uri| LinkUri::without_secrets(uri.raw()).vhost()),
        keeps_queue: false,
    })
}

/// The start of an Erlang term, on one line.
fn reason(term: &str) -> Shown {
    let line = mask(&term.split_whitespace().collect::<Vec<_>>().join(" "));
    Shown::new(&line.trim_matches('"').chars().take(200).collect::<String>())
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_reason_holds_no_password() {
        let term = "{bad,\n  \"amqps://ops:p@ss@mq/v?password=x\", {amqp_params_network,<<\"hunter22\">>}}";
        assert_eq!(
            super::reason(term).raw(),
            "{bad, \"amqps://mq/v\", {amqp_params_network,…}}"
        );
    }
}

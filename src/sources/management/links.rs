//! The query for shovels and federation links. Their definitions hold passwords, so only their names and
//! cleanup modes are asked for.

use super::wire::text_at;
use super::{Api, tags};
use rmqtop_model::text::secrets::mask;
use rmqtop_model::{
    BrokerLink, HostName, LinkKind, LinkReport, NodeName, Shown, SourceFailure, VhostName,
};
use serde_json::Value;
use std::time::Duration;

/// Before 4.0 a shovel that cannot connect stays `starting`; a healthy one has started after this time.
const START: Duration = Duration::from_secs(1);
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
    let (shovels, federated, defined) = tokio::try_join!(
        api.every_optional_row(host, "shovels", |row| link(LinkKind::Shovel, row)),
        api.every_optional_row(host, "federation-links", |row| link(
            LinkKind::Federation,
            row
        )),
        definitions(api, host)
    )?;
    let mut report = LinkReport::default();
    if defined.is_none() && shovels.is_some() {
        let words = "a shovel that has never started is seen only with the tag policymaker";
        report.omitted.push(words.into());
    }
    let defined = defined.unwrap_or_default();
    for (kind, listed, plugin) in [
        (LinkKind::Shovel, shovels, "shovel"),
        (LinkKind::Federation, federated, "federation"),
    ] {
        let mut defined = defined.iter().filter(|it| it.kind == kind);
        let Some(listed) = listed else {
            let words = format!(
                "{kind}s are defined, but their state needs the plugin rabbitmq_{plugin}_management"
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
    Ok(report)
}

/// The links that are defined; `None` if this user may not know.
async fn definitions(api: &Api, host: &HostName) -> Result<Option<Vec<BrokerLink>>, SourceFailure> {
    let listed = api.every_optional_row(
        host,
        "parameters?columns=component,vhost,name,value.resource-cleanup-mode",
        definition,
    );
    Ok(listed
        .await?
        .map(|rows| rows.into_iter().flatten().collect()))
}

/// The link that a parameter defines, if any; `None` if the row cannot be decoded.
#[expect(
    clippy::option_option,
    reason = "the outer one is that of every parser of rows"
)]
fn definition(row: &Value) -> Option<Option<BrokerLink>> {
    match row.get("component")?.as_str()? {
        "shovel" => link(LinkKind::Shovel, row).map(Some),
        "federation-upstream" => link(LinkKind::Federation, row).map(Some),
        _ => Some(None),
    }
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
        destination_vhost: text_at(row, "/dest_uri").map(|it| vhost_of(it.raw())),
        keeps_queue: row
            .pointer("/value/resource-cleanup-mode")
            .is_some_and(|it| it == "never"),
    })
}

/// The virtual host in an AMQP URI, whose host may be empty.
fn vhost_of(uri: &str) -> VhostName {
    let place = uri.split_once("://").map_or(uri, |(_, rest)| rest);
    let place = place.split('?').next().unwrap_or_default();
    let path = place
        .split_once('/')
        .map(|(_, it)| it)
        .filter(|it| !it.is_empty());
    VhostName::new(&percent_encoding::percent_decode_str(path.unwrap_or("/")).decode_utf8_lossy())
}

/// The start of an Erlang term, on one line.
fn reason(term: &str) -> Shown {
    let line = mask(&term.split_whitespace().collect::<Vec<_>>().join(" "));
    Shown::new(&line.trim_matches('"').chars().take(200).collect::<String>())
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_uri_names_its_vhost() {
        for (uri, vhost) in [
            ("amqp://", "/"),
            ("amqp:///%2F", "/"),
            ("amqps://mq:5671/a%20b?x=/y", "a b"),
        ] {
            assert_eq!(super::vhost_of(uri).0.raw(), vhost);
        }
    }

    #[test]
    fn a_reason_holds_no_password() {
        let term = "{bad,\n  \"amqps://ops:p@ss@mq/v?password=x\", {amqp_params_network,<<\"hunter22\">>}}";
        assert_eq!(
            super::reason(term).raw(),
            "{bad, \"amqps://mq/v\", {amqp_params_network,…}}"
        );
    }
}

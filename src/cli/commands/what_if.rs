//! Owns `rmqtop what-if`: the cluster without a host, a node, a server or a VIP.

use super::status::json::whole_seconds;
use super::status::{StatusFormat, survey};
use crate::output::{Out, announce};
use anyhow::bail;
use clap::Args;
use rmqtop_connections::Cluster;
use rmqtop_diagnosis::what_if::{named, what_if};
use rmqtop_model::{Model, clock};
use serde_json::json;

/// Options of `what-if`.
#[derive(Debug, Args)]
pub struct WhatIfArgs {
    /// A host, a node (rabbit@host), a server of HAProxy, or a VIP
    #[arg(value_name = "HOST|NODE|SERVER|VIP")]
    pub thing: String,
    /// Output format
    #[arg(long, value_enum, default_value_t = StatusFormat::Table)]
    pub format: StatusFormat,
}

/// Polls every source once and prints what would be lost.
pub(crate) async fn run(cluster: &Cluster, args: &WhatIfArgs, out: &Out) -> anyhow::Result<u8> {
    announce(cluster);
    let model = survey(cluster).await;
    let now = clock::now();
    let Some(thing) = named(&model, &args.thing) else {
        bail!(
            "{} has no `{}`; it has: {}",
            cluster.name,
            args.thing.escape_debug(),
            things(&model).join(", ")
        );
    };
    let effects = what_if(&model, &thing, now);
    match args.format {
        StatusFormat::Json => out.line(&serde_json::to_string(&json!({
            "schema": 1,
            "cluster": cluster.name,
            "observed_at": whole_seconds(now.wall),
            "without": thing.name(),
            "effects": effects,
        }))?)?,
        StatusFormat::Table => {
            out.line(&out.bold(format_args!("{} without {thing}", cluster.name)))?;
            for effect in &effects {
                let label = format!("{:8}", effect.severity.to_string());
                let label = out.severity(effect.severity, label);
                out.line(&format!("{label} {}", effect.words))?;
            }
        }
    }
    Ok(0)
}

/// All valid argument values.
fn things(model: &Model) -> Vec<String> {
    let inventory = &model.inventory;
    let vips = inventory.vips.iter().map(ToString::to_string);
    let hosts = inventory.hosts.iter().map(|host| host.name.to_string());
    let nodes = model.members().into_iter().map(|node| node.to_string());
    let servers = inventory.balancers().flat_map(|(host, _)| {
        let servers = model.known_servers(&host.name).into_iter();
        let side = model.side_servers(&host.name).into_iter();
        servers
            .map(|known| known.server.name.to_string())
            .chain(side.map(|side| side.known.full_name()))
    });
    let mut things: Vec<String> = vips.chain(hosts).chain(nodes).collect();
    for server in servers {
        if !things.contains(&server) {
            things.push(server);
        }
    }
    things
}

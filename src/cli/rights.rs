//! Owns `rmqtop rights`: the permissions that the configuration needs, and which are granted.

use super::output::{Out, announce};
use super::report::whole_seconds;
use super::status::Format;
use crate::config::Cluster;
use crate::engine::Engine;
use crate::engine::rights::{Need, Part, State};
use crate::findings::Severity;
use crate::model::words::and;
use clap::Args;
use serde_json::json;

/// Options of `rights`.
#[derive(Debug, Args)]
pub struct RightsArgs {
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub format: Format,
}

/// Checks which rights are granted, and prints all that are needed.
pub async fn run(cluster: &Cluster, args: &RightsArgs, out: &Out) -> anyhow::Result<u8> {
    announce(cluster);
    let engine = Engine::open(cluster);
    let parts = engine.rights().await;
    engine.close();
    match args.format {
        Format::Json => out.line(&serde_json::to_string(&json!({
            "schema": 1,
            "cluster": cluster.name,
            "observed_at": whole_seconds(crate::clock::now().wall),
            "rights": parts,
        }))?)?,
        Format::Table => {
            for line in text(&parts, out) {
                out.line(&line)?;
            }
        }
    }
    Ok(0)
}

fn text(parts: &[Part], out: &Out) -> Vec<String> {
    let mut lines = Vec::new();
    for part in parts {
        if !lines.is_empty() {
            lines.push(String::new());
        }
        let runbooks = part.runbooks.join(" ");
        let heading = format!("{}  {}", out.bold(part.purpose), out.dim(runbooks));
        lines.push(heading.trim_end().to_owned());
        if part.needs.is_empty() {
            lines.push("no rights beyond those for watching".to_owned());
        }
        lines.extend(part.needs.iter().flat_map(|need| words(need, out)));
    }
    lines
}

fn words(need: &Need, out: &Out) -> Vec<String> {
    let state = format!("{:9}", need.state.to_string());
    let state = match need.state {
        State::There => state,
        State::Missing => out.severity(Severity::Warning, state),
        State::Unknown => out.severity(Severity::Unknown, state),
    };
    let reason = need.reason.iter();
    let reason = reason.map(|reason| format!("{:9} {}", "", out.dim(reason)));
    std::iter::once(format!("{state} {}: {}", and(&need.of), need.what))
        .chain(reason)
        .collect()
}

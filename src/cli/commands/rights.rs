//! Owns `rmqtop rights`: the permissions that the configuration needs, and which are granted.

use super::status::StatusFormat;
use super::status::json::whole_seconds;
use crate::output::{Out, announce};
use clap::Args;
use rmqtop_commands::HostProbe;
use rmqtop_commands::shell::probe::USUAL_PATH;
use rmqtop_connections::Cluster;
use rmqtop_diagnosis::Severity;
use rmqtop_executor::{Need, PurposeRights, RunbookAccess, State};
use rmqtop_model::text::words::and;
use rmqtop_model::{Access, Aim, Rmqtop, clock};
use serde_json::json;
use std::io::Write;

/// Options of `rights`.
#[derive(Debug, Args)]
pub struct RightsArgs {
    /// Output format
    #[arg(long, value_enum, default_value_t = StatusFormat::Table)]
    pub format: StatusFormat,
    /// Print the read-only script with which a login can watch this host without being root
    #[arg(long, value_name = "HOST", conflicts_with = "format")]
    pub probe: Option<String>,
}

fn advice(aim: &Aim) -> Vec<String> {
    let with_probe = format!(
        "To watch without root, install the script of {} on each host, and set `probe` there. \
         Its one sudoers line allows no change.",
        aim.quoted(Rmqtop::Probe)
    );
    let without_sudo = "With no sudo at all, rmqtop loses what only root can read: logs, HAProxy's \
        socket, protected configuration files, containers, the comparison of cookies, and why a \
        broker does not start.";
    vec![with_probe, without_sudo.to_owned()]
}

/// Prints the probe of a host; asks nobody.
fn print_probe(cluster: &Cluster, name: &str) -> anyhow::Result<u8> {
    let hosts = &cluster.inventory.hosts;
    let Some(host) = hosts.iter().find(|it| it.name.as_str() == name) else {
        let known = and(hosts.iter().map(|it| &it.name));
        anyhow::bail!(
            "your configuration has no host `{}`; it has {known}",
            name.escape_debug()
        );
    };
    let path = cluster
        .probes
        .get(&host.name)
        .map_or(USUAL_PATH, String::as_str);
    // It is a program, so `--ascii` must not change it.
    let text = HostProbe::new(&cluster.inventory, host, path).text();
    writeln!(std::io::stdout(), "{text}")?;
    Ok(0)
}

/// Checks which rights are granted, and prints all that are needed.
pub(crate) async fn run(cluster: &Cluster, args: &RightsArgs, out: &Out) -> anyhow::Result<u8> {
    if let Some(host) = &args.probe {
        return print_probe(cluster, host);
    }
    announce(cluster);
    let mut hosts = cluster.inventory.hosts.iter();
    let lacks_probe =
        hosts.any(|it| it.access != Access::None && !cluster.probes.contains_key(&it.name));
    let engine = out.engine(cluster);
    let advice = if lacks_probe {
        advice(engine.aim())
    } else {
        Vec::new()
    };
    let (parts, runbooks) = engine.rights_and_runbooks().await;
    engine.close();
    match args.format {
        StatusFormat::Json => out.line(&serde_json::to_string(&json!({
            "schema": 1,
            "cluster": cluster.name,
            "observed_at": whole_seconds(clock::now().wall),
            "rights": parts,
            "runbooks": runbooks,
            "advice": advice,
        }))?)?,
        StatusFormat::Table => {
            for line in text(&parts, &runbooks, out) {
                out.line(&line)?;
            }
            for paragraph in &advice {
                out.line("")?;
                out.line(paragraph)?;
            }
        }
    }
    Ok(0)
}

fn text(parts: &[PurposeRights], standings: &[RunbookAccess], out: &Out) -> Vec<String> {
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
        let family = standings
            .iter()
            .filter(|it| part.runbooks.contains(&it.runbook));
        lines.extend(conclusions(&family.collect::<Vec<_>>(), out));
    }
    lines
}

/// A line for the runbooks that share a state and a reason; nothing if all can be run.
fn conclusions(family: &[&RunbookAccess], out: &Out) -> Vec<String> {
    let mut groups: Vec<(&RunbookAccess, Vec<&str>)> = Vec::new();
    for it in family {
        let same = groups
            .iter_mut()
            .find(|(known, _)| (known.state, &known.reason) == (it.state, &it.reason));
        match same {
            Some((_, names)) => names.push(it.runbook),
            None => groups.push((it, vec![it.runbook])),
        }
    }
    if groups
        .iter()
        .all(|(it, _)| it.state == State::There && it.reason.is_none())
    {
        return Vec::new();
    }
    let line = |(it, names): (&RunbookAccess, Vec<&str>)| {
        let verb = match it.state {
            State::There => "you can run",
            State::Missing => "you cannot run",
            State::Unknown => "you may be able to run",
        };
        let reason = it.reason.as_ref().map(|it| out.dim(format!(" ({it})")));
        format!("→ {verb} {}{}", and(names), reason.unwrap_or_default())
    };
    groups.into_iter().map(line).collect()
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

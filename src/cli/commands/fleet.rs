//! Owns `rmqtop fleet`: all clusters of the configuration, a line each. On a terminal they are kept
//! up to date, and one can be opened.

pub(crate) mod turns;

use super::check::word;
use super::console;
use super::status::json::whole_seconds;
use super::status::{StatusFormat, line, look, survey};
use crate::args::options::Options;
use crate::output::{Out, progress};
use clap::Args;
use futures_util::future::join_all;
use rmqtop_connections::Cluster;
use rmqtop_console::terminal::fleet;
use rmqtop_console::{ClusterLine, Fleet, Leaving};
use rmqtop_diagnosis::Severity;
use rmqtop_executor::Engine;
use rmqtop_model::text::format::count;
use serde::Serialize;
use std::io::{IsTerminal, stdin, stdout};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, mpsc};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use turns::Turns;

/// The pause between two polls of a cluster.
const PAUSE: Duration = Duration::from_secs(30);
/// How many lines can be queued for the UI; while a console is open, polling stops once the queue
/// is full.
const QUEUED: usize = 1;

/// Options of `fleet`.
#[derive(Debug, Args)]
pub struct FleetArgs {
    /// Print once and exit [default on a terminal: a live list, in which enter opens a cluster]
    #[arg(long, value_enum)]
    pub format: Option<StatusFormat>,
}

/// One cluster in the JSON output.
#[derive(Serialize)]
struct Entry<'a> {
    #[serde(flatten)]
    line: &'a ClusterLine,
    status: &'static str,
    observed_at: String,
}

/// Polls all clusters concurrently and shows them.
pub(crate) async fn run(
    clusters: Vec<Cluster>,
    args: &FleetArgs,
    options: &Options,
    out: &Out,
) -> anyhow::Result<u8> {
    if args.format.is_none() && stdin().is_terminal() && stdout().is_terminal() {
        return show(clusters, options).await;
    }
    progress(format_args!("looking at {} clusters …", clusters.len()));
    let turns = Turns::default();
    let look = async |cluster: &Cluster| line(&turns.take(Box::pin(survey(cluster))).await);
    let lines = join_all(clusters.iter().map(look)).await;
    if args.format == Some(StatusFormat::Json) {
        let entry = |line| Entry {
            line,
            status: word(line.severity),
            observed_at: whole_seconds(line.at.wall),
        };
        let all: Vec<Entry<'_>> = lines.iter().map(entry).collect();
        let all = serde_json::json!({ "schema": 1, "clusters": all });
        out.line(&all.to_string())?;
        return Ok(0);
    }
    for line in table(&lines, out) {
        out.line(&line)?;
    }
    Ok(0)
}

/// Runs the live list and any console opened from it.
async fn show(clusters: Vec<Cluster>, options: &Options) -> anyhow::Result<u8> {
    let common = &options.common;
    let theme = console::theme(common, console::depth(common))?;
    let color = |cluster: &Cluster| (cluster.name.clone(), cluster.color.clone());
    let mut fleet = Fleet::new(clusters.iter().map(color));
    let (seen, mut lines) = mpsc::channel(QUEUED);
    let end = CancellationToken::new();
    let calls: Vec<Arc<Notify>> = clusters.iter().map(|_| Arc::default()).collect();
    let turns = Arc::new(Turns::default());
    let watches = clusters.iter().cloned().zip(&calls);
    let watches = watches
        .map(|(cluster, call)| {
            watch(
                cluster,
                seen.clone(),
                call.clone(),
                turns.clone(),
                end.clone(),
            )
        })
        .map(tokio::spawn);
    let watches: Vec<_> = watches.collect();
    let again = || calls.iter().for_each(|call| call.notify_one());
    let ended = loop {
        match fleet::run(&mut fleet, &mut lines, &theme, again).await {
            Ok(Some(name)) => {
                // Any password prompts for this cluster were answered at startup.
                let Some(cluster) = clusters.iter().find(|it| it.name == name) else {
                    continue;
                };
                let chosen = options.or_cluster(Some(name));
                match console::open(cluster.clone(), chosen, None).await {
                    Ok(Leaving::Done | Leaving::To(_)) => again(),
                    Ok(Leaving::RunLeft { .. } | Leaving::Terminated) => break Ok(0),
                    Err(error) => break Err(error),
                }
            }
            Ok(None) => break Ok(0),
            Err(error) => break Err(error),
        }
    };
    end.cancel();
    join_all(watches).await;
    ended
}

/// Polls a cluster until it is cancelled.
async fn watch(
    cluster: Cluster,
    seen: mpsc::Sender<ClusterLine>,
    call: Arc<Notify>,
    turns: Arc<Turns>,
    end: CancellationToken,
) {
    let engine = Engine::open(&cluster);
    let looks = async {
        loop {
            let line = line(&turns.take(Box::pin(look(&engine))).await);
            if seen.send(line).await.is_err() {
                return;
            }
            tokio::select! {
                () = sleep(PAUSE) => {}
                () = call.notified() => {}
            }
        }
    };
    end.run_until_cancelled(Box::pin(looks)).await;
    engine.close();
}

fn table(lines: &[ClusterLine], out: &Out) -> Vec<String> {
    let width = lines.iter().map(|line| line.cluster.len()).max();
    let width = width.unwrap_or_default().max(7);
    let head = format!(
        "{:width$}  {:8}  {:8}  {:>7}  {:9}  {:>11}  {:>8}  worst finding",
        "cluster", "status", "version", "members", "VIP", "connections", "messages"
    );
    let mut table = vec![out.dim(head)];
    for line in lines {
        let figure = |value: Option<u64>| value.map_or_else(|| "–".to_owned(), count);
        let state = format!("{:8}", word(line.severity));
        let state = match line.severity {
            None | Some(Severity::Info) => state,
            Some(severity) => out.severity(severity, state),
        };
        table.push(format!(
            "{:width$}  {state}  {:8}  {:>7}  {:9}  {:>11}  {:>8}  {}",
            line.cluster,
            line.version.as_deref().unwrap_or("–"),
            line.strength(),
            if line.vips.is_empty() {
                "–".to_owned()
            } else {
                line.vips.join(" ")
            },
            figure(line.connections),
            figure(line.messages),
            line.summary(),
        ));
    }
    table
}

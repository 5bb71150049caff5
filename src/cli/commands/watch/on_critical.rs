//! Owns the command that `watch --on-critical` runs: once when a critical finding has lasted for a
//! moment, and once when it clears.

use crate::output::say;
use rmqtop_connections::system;
use rmqtop_diagnosis::Alert;
use std::process::Stdio;
use tokio::io::AsyncWriteExt;
use tokio::process::Command;

/// Runs the command to completion and reports a failure.
pub(super) async fn call(alert: Alert, command: String, cluster: String) {
    if let Err(error) = run(&alert, &command, &cluster).await {
        say(format_args!(
            "rmqtop: --on-critical, {} {}: {error}",
            alert.finding.id, alert.edge
        ));
    }
}

async fn run(alert: &Alert, command: &str, cluster: &str) -> anyhow::Result<()> {
    let Alert { finding, edge } = alert;
    let mut child = Command::from(system::command("sh"))
        .args(["-c", command])
        .env("RMQTOP_EVENT", edge.to_string())
        .env("RMQTOP_CLUSTER", cluster)
        .env("RMQTOP_ID", &finding.id)
        .env("RMQTOP_SUBJECT", finding.subject.name())
        .env("RMQTOP_TITLE", &finding.title)
        .stdin(Stdio::piped())
        .kill_on_drop(true)
        // Standard output is reserved for the stream of changes.
        .stdout(std::io::stderr())
        .spawn()?;
    if let Some(mut stdin) = child.stdin.take() {
        // The command is free to ignore its input.
        drop(stdin.write_all(&serde_json::to_vec(finding)?).await);
    }
    let status = child.wait().await?;
    if !status.success() {
        anyhow::bail!("the command ended with {status}");
    }
    Ok(())
}

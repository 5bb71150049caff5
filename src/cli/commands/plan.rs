//! Owns `rmqtop plan`: what a runbook would do, its checks and its blast radius. Changes nothing.

use crate::args::runbook::Given;
use crate::output::progress::with_progress;
use crate::output::{self, Out, announce, exit_code};
use clap::{Args, ValueEnum};
use rmqtop_connections::Cluster;
use rmqtop_console::SummaryRow;
use rmqtop_console::widgets::summary::GUTTER;
use rmqtop_console::widgets::summary::{fitted, short};
use rmqtop_diagnosis::Severity;
use rmqtop_model::DocumentFormat;
use rmqtop_runbooks::documents::{self, summary};
use rmqtop_runbooks::{Proposal, Refusal, Repeats, Topic, Ways};
use std::io::IsTerminal;

/// Options of `plan`.
#[derive(Debug, Args)]
pub struct PlanArgs {
    /// The runbook
    #[command(subcommand)]
    pub runbook: Given,
    /// Output format
    #[arg(long, global = true, value_enum, default_value_t = PlanFormat::Text)]
    pub format: PlanFormat,
    /// Show every check, command and condition, as in a pipe.
    #[arg(long, global = true)]
    pub verbose: bool,
}

/// How to print a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum PlanFormat {
    /// Human-readable text
    #[value(alias = "table")]
    Text,
    /// Machine-readable JSON
    Json,
    /// Markdown for a ticket
    Markdown,
    /// A shell script that does the same without rmqtop
    Sh,
}

/// Checks the cluster and prints the plan. Exits with 0, or 2 if the plan is refused.
pub(crate) async fn run(cluster: &Cluster, args: &PlanArgs, out: &Out) -> anyhow::Result<u8> {
    let action = args.runbook.action(&cluster.inventory)?;
    let engine = out.engine(cluster);
    announce(cluster);
    let planned = with_progress(&engine, engine.propose(&action, args.runbook.attestation())).await;
    engine.close();
    print_for_reader(&planned, cluster, args.format, args.verbose, out)
}

/// Prints a plan or its refusal; on a terminal only the summary, unless it `is_verbose`.
pub(super) fn print_for_reader(
    proposed: &Result<Proposal, Refusal>,
    cluster: &Cluster,
    format: PlanFormat,
    is_verbose: bool,
    out: &Out,
) -> anyhow::Result<u8> {
    let is_short = !is_verbose && format == PlanFormat::Text && std::io::stdout().is_terminal();
    let proposal = match proposed {
        Ok(proposal) => proposal,
        Err(refusal) => {
            let text = match format {
                PlanFormat::Text if is_short => summary::refusal(refusal),
                PlanFormat::Text | PlanFormat::Sh => {
                    documents::refusal(refusal, DocumentFormat::Text)
                }
                PlanFormat::Json => documents::json::refusal(refusal)?,
                PlanFormat::Markdown => documents::refusal(refusal, DocumentFormat::Markdown),
            };
            if format == PlanFormat::Sh {
                output::say(text.trim_end());
            } else {
                out.line(text.trim_end_matches('\n'))?;
            }
            return Ok(exit_code::REFUSED);
        }
    };
    let text = match format {
        PlanFormat::Text if is_short => return Ok(print_summary(proposal, out).map(|()| 0)?),
        PlanFormat::Text if is_verbose => {
            documents::plan(&proposal.plan, DocumentFormat::Text, Repeats::Whole)
        }
        PlanFormat::Text => documents::plan(&proposal.plan, DocumentFormat::Text, Repeats::Folded),
        PlanFormat::Json => documents::json::plan(&proposal.plan)?,
        PlanFormat::Markdown => {
            documents::plan(&proposal.plan, DocumentFormat::Markdown, Repeats::Whole)
        }
        PlanFormat::Sh => documents::script::for_plan(
            &proposal.plan,
            ways(cluster),
            &out.about(&cluster.name).aim(),
        ),
    };
    out.line(text.trim_end_matches('\n'))?;
    Ok(0)
}

/// The rows of a terminal that the summary leaves to the command line, its own first and last line, and the prompts.
const OTHER_ROWS: usize = 7;
/// Those of them that follow the summary: its last line and two prompts, each of which may wrap.
const ROWS_BELOW: usize = 6;

/// Its last line counts the losses, because the first ones may have scrolled away by then.
fn print_summary(Proposal { plan, summary, .. }: &Proposal, out: &Out) -> std::io::Result<()> {
    let size = crossterm::terminal::size()
        .ok()
        .filter(|(columns, _)| *columns > 1);
    let (columns, rows) = size.map_or((80, 24), |(columns, rows)| {
        // A terminal that was only told its width reports no rows.
        let rows = if rows == 0 { 24 } else { rows };
        (usize::from(columns), usize::from(rows))
    });
    out.line(&out.dim(format_args!("plan: {} on {}", plan.action, plan.cluster)))?;
    let height = rows.saturating_sub(OTHER_ROWS);
    // The changes of other plans are what their operator has to read.
    let shown = if plan.action.spec().takes_out {
        fitted(summary, columns, height, rows.saturating_sub(ROWS_BELOW))
    } else {
        short(summary, columns, height)
    };
    for row in shown {
        out.line(&painted(&row, out))?;
    }
    let toll = summary::toll(std::iter::once(&summary.headline).chain(&summary.entries));
    let toll = [
        summary.is_lossless.then(|| "no loss expected".to_owned()),
        toll,
    ];
    let toll: Vec<String> = toll
        .into_iter()
        .flatten()
        .filter(|_| !plan.is_advice())
        .collect();
    let gap = if toll.is_empty() { "" } else { "; " };
    let toll = toll.join(", ");
    // The line fits 80 columns.
    let more = if toll.len() <= 40 {
        "notes, checks, commands"
    } else {
        "more"
    };
    out.line(&format!(
        "{toll}{}",
        out.dim(format_args!("{gap}--verbose adds {more}"))
    ))
}

/// Only losses and warnings have a colour.
pub(super) fn painted(row: &SummaryRow<'_>, out: &Out) -> String {
    let label = row.label.map(|label| format!("{label:<GUTTER$}"));
    let whole = || format!("{}{}", label.as_deref().unwrap_or_default(), row.text);
    match (row.entry.map(|entry| entry.topic), &label) {
        (Some(Topic::Loss), _) => out.severity(Severity::Critical, whole()),
        (Some(Topic::Outage | Topic::PossibleLoss | Topic::Warning), _) => {
            out.severity(Severity::Warning, whole())
        }
        (_, None) => out.bold(&row.text),
        (_, Some(label)) => format!("{}{}", out.bold(label), row.text),
    }
}

/// How an operator connects to the hosts of `cluster`.
pub(super) fn ways(cluster: &Cluster) -> Ways<'_> {
    Ways {
        ssh: &cluster.ssh,
        ssh_config: cluster.ssh_config.as_deref(),
        sudo: &cluster.sudo,
        inventory: &cluster.inventory,
    }
}

//! Owns `rmqtop check`: the findings, and an exit code for the worst of them.

mod prometheus;
mod short;

use super::fleet::turns::Turns;
use super::status::json::whole_seconds;
use super::status::{describe, survey_with};
use super::{kept, lint, runs};
use crate::args::options::Options;
use crate::args::{broker_log, time_range};
use crate::output::exit_code::check_code;
use crate::output::{self, Out};
use clap::{Args, ValueEnum};
use futures_util::future::join_all;
use rmqtop_connections::Cluster;
use rmqtop_diagnosis::rules::flow::coverage;
use rmqtop_diagnosis::rules::sources::silent;
use rmqtop_diagnosis::{Finding, FindingReport, Linted, SeenFinding, Severity};
use rmqtop_forecast::outage::redundancy;
use rmqtop_model::text::escape;
use rmqtop_model::text::format::age;
use rmqtop_model::text::words::count;
use rmqtop_model::{GivenLog, Model, Moment, NodeState, clock};
use serde::Serialize;
use serde_json::{Value, json};
use std::io::IsTerminal;
use std::path::PathBuf;
use std::time::Duration;

/// Options of `check`.
#[derive(Debug, Args)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a flag of the command line"
)]
pub struct CheckArgs {
    /// Output format
    #[arg(long, value_enum, default_value_t = CheckFormat::Text)]
    pub format: CheckFormat,
    /// Also read the files of RabbitMQ, HAProxy and keepalived, and count what `lint` says
    #[arg(long)]
    pub lint: bool,
    /// Check every configured cluster; the worst one sets the exit code
    #[arg(long)]
    pub all: bool,
    /// Also warn of what happened since then (2h, 22:00): findings that ended, as far as earlier checks
    /// on this machine saw them, and nodes that started
    #[arg(long, value_name = "TIME", value_parser = time_range::time_since)]
    pub since: Option<Duration>,
    #[arg(long, value_name = "FILE", conflicts_with = "all", help = broker_log::HELP)]
    broker_log: Vec<PathBuf>,
    /// Show every finding with its evidence, as in a pipe
    #[arg(long)]
    verbose: bool,
}

/// The output formats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum CheckFormat {
    /// Text for people and monitoring systems; the first line is the summary
    #[value(alias = "table")]
    Text,
    /// Machine-readable JSON
    Json,
    /// Metrics for the textfile collector of Prometheus's node exporter
    Prometheus,
}

/// The width of the terminal, if a person reads the output.
fn summary_width() -> Option<usize> {
    if !std::io::stdout().is_terminal() {
        return None;
    }
    match crossterm::terminal::size() {
        Ok((columns, _)) if columns > 20 => Some(columns.into()),
        Ok(_) | Err(_) => Some(80),
    }
}

/// The result of checking one cluster.
struct Checked {
    cluster: String,
    model: Model,
    now: Moment,
    findings: Vec<Finding>,
    /// Findings that have cleared.
    past: Vec<Past>,
    lints: Option<Linted>,
}

/// An event that ended within the `--since` window.
#[derive(Debug, Serialize)]
struct Past {
    title: String,
    subject: String,
    last_seen: String,
}

#[derive(Serialize)]
struct CheckReport<'a> {
    schema: u8,
    cluster: &'a str,
    observed_at: String,
    status: &'static str,
    exit: u8,
    findings: Vec<Advised>,
    #[serde(skip_serializing_if = "Option::is_none")]
    past: Option<&'a [Past]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    lints: Option<Vec<Value>>,
}

/// A finding, with all that is typed after `run` for its runbook.
#[derive(Serialize)]
struct Advised {
    #[serde(flatten)]
    finding: FindingReport,
    command: Option<String>,
}

impl Advised {
    fn of(draft: &Finding) -> Self {
        let finding = draft.report();
        let command = finding.command();
        Self { finding, command }
    }
}

/// Polls every source once and prints what is wrong. What needs no broker is printed even if no cluster is found.
pub(crate) async fn run(options: &Options, args: &CheckArgs, out: &Out) -> anyhow::Result<u8> {
    let clusters = if args.all {
        options.clusters_to_ask()
    } else {
        options.cluster_to_ask().map(|cluster| vec![cluster])
    };
    let logs = broker_log::read(&args.broker_log);
    runs::name_oversized_journals();
    if args.format == CheckFormat::Prometheus && (clusters.is_err() || logs.is_err()) {
        out.line(&prometheus::unknown(
            options.common.cluster.as_deref().unwrap_or_default(),
        ))?;
    }
    for boot in logs
        .iter()
        .flatten()
        .flat_map(|log| &log.failed_boots)
        .filter(|_| clusters.is_err())
    {
        let next = boot
            .remedy
            .as_ref()
            .map_or_default(|step| format!("; next: {step}"));
        output::say(format_args!(
            "{}: {}{next}",
            boot.title,
            boot.cause.as_deref().unwrap_or_default()
        ));
    }
    check_clusters(&clusters?, args, &logs?, out).await
}

async fn check_clusters(
    clusters: &[Cluster],
    args: &CheckArgs,
    logs: &[GivenLog],
    out: &Out,
) -> anyhow::Result<u8> {
    let turns = Turns::default();
    let check = |cluster| turns.take(Box::pin(check(cluster, args, logs, out)));
    let checked = join_all(clusters.iter().map(check)).await;
    let worst = checked.iter().filter_map(Checked::worst).max();
    let exit = check_code(worst);
    match (args.format, checked.as_slice()) {
        (CheckFormat::Json, [one]) if !args.all => out.line(&one.json(args)?.to_string())?,
        (CheckFormat::Json, all) => {
            let clusters: Vec<Value> = all
                .iter()
                .map(|it| it.json(args))
                .collect::<Result<_, _>>()?;
            let (status, schema) = (word(worst), 1);
            let all =
                json!({"schema": schema, "status": status, "exit": exit, "clusters": clusters});
            out.line(&all.to_string())?;
        }
        (CheckFormat::Prometheus, all) => out.line(&prometheus::metrics(all))?,
        (CheckFormat::Text, all) => {
            if !args.verbose
                && let Some(width) = summary_width()
            {
                let lines = all
                    .iter()
                    .flat_map(|checked| short::lines(checked, width, out));
                for line in args
                    .all
                    .then(|| summary(all, worst))
                    .into_iter()
                    .chain(lines)
                {
                    out.line(&line)?;
                }
                return Ok(exit);
            }
            // Monitoring systems parse everything after the first `|` as performance data, so the
            // output must contain only one.
            let figures: Vec<String> = all.iter().flat_map(|it| it.figures(args)).collect();
            let mut lines = all
                .iter()
                .flat_map(|it| it.lines(out))
                .map(|line| escape::nagios(&line));
            let first = if args.all {
                Some(escape::nagios(&summary(all, worst)))
            } else {
                lines.next()
            };
            let figures = (!figures.is_empty()).then(|| figures.join(" "));
            let parts: Vec<String> = first.into_iter().chain(figures).collect();
            out.line(&parts.join(" | "))?;
            for line in lines {
                out.line(&line)?;
            }
        }
    }
    Ok(exit)
}

async fn check(cluster: &Cluster, args: &CheckArgs, logs: &[GivenLog], out: &Out) -> Checked {
    let model = survey_with(out.engine(cluster), logs).await;
    let now = clock::now();
    let (mut findings, seen) = kept::review(&cluster.name, &model, now);
    let is_problem = |finding: &Finding| finding.counts() && finding.severity > Severity::Info;
    if !findings.iter().any(is_problem) {
        findings.splice(..0, silent::unanswered(&model, now));
    }
    let past = args.since.map_or_else(Vec::new, |span| {
        let since = now.wall.checked_sub(span).unwrap_or(now.wall);
        let over = seen.over(since).into_iter();
        let over = over
            .filter(|known| known.severity >= Severity::Warning)
            .map(|known| Past::of(known, now));
        over.chain(started(&model, span, now)).collect()
    });
    let lints = if args.lint {
        Some(lint::of_cluster(cluster).await)
    } else {
        None
    };
    Checked {
        cluster: cluster.name.clone(),
        model,
        now,
        findings,
        past,
        lints,
    }
}

/// Nodes that started within the last `span`.
fn started(model: &Model, span: Duration, now: Moment) -> Vec<Past> {
    let running = model.nodes(now).into_iter();
    let running = running.filter(|node| node.state == NodeState::Running);
    let started = running.filter_map(|node| {
        let uptime = Duration::from_millis(node.stats?.uptime_ms?);
        let at = now.wall.checked_sub(uptime).ok()?;
        (uptime < span).then(|| Past {
            title: format!("{} started {} ago", node.name, age(uptime)),
            subject: node.name.to_string(),
            last_seen: whole_seconds(at),
        })
    });
    started.collect()
}

impl Past {
    fn of(known: &SeenFinding, now: Moment) -> Self {
        let ended = Duration::try_from(now.wall.duration_since(known.last_seen));
        let ended = age(ended.unwrap_or_default());
        Self {
            title: format!("ended {ended} ago: {}", known.title),
            subject: known.subject.clone(),
            last_seen: whole_seconds(known.last_seen),
        }
    }
}

impl Checked {
    fn worst(&self) -> Option<Severity> {
        let past = (!self.past.is_empty()).then_some(Severity::Warning);
        let lints = self.lints.as_ref().and_then(Linted::worst);
        let counting = self.findings.iter().filter(|finding| finding.counts());
        counting
            .map(|finding| finding.severity)
            .max()
            .max(past)
            .max(lints)
    }

    fn json(&self, args: &CheckArgs) -> serde_json::Result<Value> {
        let worst = self.worst();
        serde_json::to_value(CheckReport {
            schema: 1,
            cluster: &self.cluster,
            observed_at: whole_seconds(self.now.wall),
            status: word(worst),
            exit: check_code(worst),
            findings: self.findings.iter().map(Advised::of).collect(),
            past: args.since.map(|_| self.past.as_slice()),
            lints: self.lints.as_ref().map(lint::entries),
        })
    }

    fn lines(&self, out: &Out) -> Vec<String> {
        let out = &out.about(&self.cluster);
        let found = self
            .findings
            .iter()
            .flat_map(|finding| describe(finding, out));
        let past = self
            .past
            .iter()
            .map(|past| format!("past     {}", past.title));
        let lints = self
            .lints
            .iter()
            .flat_map(|linted| lint::headlines(linted, out));
        let first = std::iter::once(self.headline());
        first.chain(found).chain(past).chain(lints).collect()
    }

    /// One line for a monitoring system, naming the worst problem:
    /// `CRITICAL lab: the app on x is stopped (and 2 more)`.
    fn headline(&self) -> String {
        let status = word(self.worst()).to_uppercase();
        let found = self
            .findings
            .iter()
            .filter(|it| it.counts() && !it.is_note());
        let found = found.map(|finding| (finding.severity, finding.title.to_string()));
        let past = self
            .past
            .iter()
            .map(|past| (Severity::Warning, past.title.clone()));
        let lints = self.lints.iter().flat_map(Linted::headlines);
        let all: Vec<(Severity, String)> = found.chain(past).chain(lints).collect();
        let more = match all.len().saturating_sub(1) {
            0 => String::new(),
            more => format!(" (and {more} more)"),
        };
        // The first problem with the highest severity.
        let first = all.into_iter().rev().max_by_key(|(severity, _)| *severity);
        let calm = if self.findings.iter().any(|it| it.expected) {
            "nothing is wrong, apart from what a run in progress causes"
        } else if self.model.sees_members() {
            "nothing is wrong"
        } else {
            "nothing is wrong in what this user sees"
        };
        let growing = coverage::growing_backlog(&self.model, self.now);
        let calm = growing.as_deref().unwrap_or(calm);
        let unseen = coverage::unseen(&self.model, self.now);
        let words = first.map_or_else(
            || format!("{calm}{unseen}{}", coverage::traffic(&self.model, self.now)),
            |(_, words)| words,
        );
        format!("{status} {}: {words}{more}", self.cluster)
    }

    /// Performance data, with the name of the cluster if there are several.
    fn figures(&self, args: &CheckArgs) -> Vec<String> {
        let figures = figures(&self.model, self.now).into_iter();
        let named = figures.map(|(name, value)| {
            let name = if args.all {
                format!("{} {name}", self.cluster)
            } else {
                name
            };
            format!("{}={value}", escape::nagios_label(&name))
        });
        named.collect()
    }
}

/// `CRITICAL 1 of 3 clusters: prod`.
fn summary(all: &[Checked], worst: Option<Severity>) -> String {
    let status = word(worst).to_uppercase();
    let bad = all.iter().filter(|it| check_code(it.worst()) != 0);
    let bad: Vec<&str> = bad.map(|it| it.cluster.as_str()).collect();
    if bad.is_empty() {
        return format!(
            "{status} nothing is wrong in {}",
            count(all.len(), "cluster")
        );
    }
    format!(
        "{status} {} of {}: {}",
        bad.len(),
        count(all.len(), "cluster"),
        bad.join(", ")
    )
}

/// `ok`, `warning`, `critical` or `unknown`.
pub(super) fn word(worst: Option<Severity>) -> &'static str {
    match worst {
        None | Some(Severity::Info) => "ok",
        Some(Severity::Warning) => "warning",
        Some(Severity::Critical) => "critical",
        Some(Severity::Unknown) => "unknown",
    }
}

/// Performance data in the format of monitoring plugins: a label and
/// `value;warning;critical;min;max`. Unknown values are omitted.
fn figures(model: &Model, now: Moment) -> Vec<(String, String)> {
    let limits = &model.inventory.thresholds;
    let limit = |limit: Option<u64>| limit.map_or_else(String::new, |limit| limit.to_string());
    let (running, members) = model.strength(now);
    let running = format!("{running};;;0;{members}");
    let is_known = model
        .nodes(now)
        .iter()
        .any(|node| node.state != NodeState::Unknown);
    let nodes = (model.sees_members() && is_known).then(|| ("nodes".to_owned(), running));
    let mut figures: Vec<_> = nodes.into_iter().collect();
    let totals = model.figures(now);
    let counts = [
        (
            "connections",
            model.connection_count(now),
            limit(limits.connections),
        ),
        ("queues", model.queue_count(now), String::new()),
        ("messages", totals.messages, String::new()),
        ("unacknowledged", totals.unacknowledged, String::new()),
    ];
    let counts = counts.into_iter();
    let counts = counts
        .filter_map(|(name, count, most)| Some((name.to_owned(), format!("{};{most};;0", count?))));
    figures.extend(counts);
    for it in redundancy::assess(model, now) {
        let name = format!("spare_{}", it.layer);
        figures.extend(it.spare.map(|spare| (name, format!("{spare};;;0"))));
    }
    let most = limit(limits.memory_percent.map(u64::from));
    for node in &model.nodes(now) {
        let memory = node
            .stats
            .and_then(|stats| stats.memory_used.zip(stats.memory_limit));
        let share = memory.and_then(|(used, all)| used.saturating_mul(100).checked_div(all));
        let share = share.map(|share| format!("{share}%;{most};100;0"));
        figures.extend(share.map(|share| (format!("memory {}", node.name), share)));
    }
    figures
}

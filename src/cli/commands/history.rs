//! `rmqtop history`: the incidents of a span of time, as text or JSON.

use super::status::json::whole_seconds;
use crate::args::options::Options;
use crate::args::time_range::{TimeRange, since_help};
use crate::args::{broker_log, select};
use crate::output::progress::with_status;
use crate::output::{self, Out, exit_code};
use clap::{Args, ValueEnum};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use rmqtop_console::widgets::text::wrap;
use rmqtop_diagnosis::Severity;
use rmqtop_diagnosis::{Chronicle, HistoryEvidence, Incident};
use rmqtop_executor::Engine;
use rmqtop_model::history::given;
use rmqtop_model::logs::reader::entries;
use rmqtop_model::text::words::{and, count, some};
use rmqtop_model::{HostLogs, IncidentKind, Window};
use rmqtop_model::{IntoTree, Inventory, clock};
use serde_json::{Value, json};
use std::io::IsTerminal;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

/// The columns of the time and the length.
const INDENT: usize = 18;
/// From this many incidents with one title on, only the first is told in full.
const REPEATS: usize = 4;

/// Screening more queues would occupy the broker for too long.
const MOST_QUEUES: u64 = 25_000;

/// Options of `history`.
#[derive(Debug, Args)]
#[command(after_help = "Exits with 0, or with 3 if no source could be read.")]
#[command(mut_arg("since", |arg| arg.help(since_help("Tell what happened from this time on [default: 24h]"))))]
pub struct HistoryArgs {
    /// Also print the log entries behind each incident
    #[arg(long)]
    evidence: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t = HistoryFormat::Text)]
    format: HistoryFormat,
    #[command(flatten)]
    time: TimeRange,
    #[arg(long, value_name = "FILE", num_args = 1.., help = broker_log::HELP)]
    broker_log: Vec<PathBuf>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum HistoryFormat {
    #[value(alias = "table")]
    Text,
    Json,
}

pub(crate) async fn run(options: &Options, args: &HistoryArgs, out: &Out) -> anyhow::Result<u8> {
    let (name, chronicle) = Box::pin(read(options, args, out)).await?;
    if args.format == HistoryFormat::Json {
        out.line(&document(&name, &chronicle).to_string())?;
    } else {
        let columns = crossterm::terminal::size()
            .ok()
            .filter(|_| std::io::stdout().is_terminal());
        let page = Page {
            out,
            args,
            zone: TimeZone::system(),
            room: columns.map_or(120, |(columns, _)| usize::from(columns).max(60)) - INDENT,
        };
        page.lines(&name, &chronicle)
            .iter()
            .try_for_each(|line| out.line(line))?;
    }
    Ok(if read_part(&chronicle).is_none() {
        exit_code::UNKNOWN
    } else {
        0
    })
}

/// Given logs need no cluster: without a URL or a configuration nothing is asked, and one that does not answer is only noted.
async fn read(
    options: &Options,
    args: &HistoryArgs,
    out: &Out,
) -> anyhow::Result<(String, Chronicle)> {
    let asked = args.time.window()?;
    let wider = asked.map(|window| window.widened(jiff::SignedDuration::from_hours(1)));
    let hosts = broker_log::read_past(&args.broker_log, wider)?;
    let whole = given::span(&hosts);
    let mut window = Window::day_before(clock::now().wall);
    let mut missing = Vec::new();
    if whole.is_none() || options.url()?.is_some() || select::is_configured(&options.common) {
        match options.cluster_to_ask() {
            Ok(cluster) => {
                // A log that was given is told whole.
                window.since = whole.map_or(window.since, |whole| whole.since.min(window.since));
                let chronicle = gather(out.engine(&cluster), asked.unwrap_or(window), hosts).await;
                return Ok((cluster.name, chronicle));
            }
            Err(error) if whole.is_none() => return Err(error),
            Err(error) => missing.push(format!("the cluster itself: {}", output::chain(&error))),
        }
    }
    let name = some(hosts.iter().map(|logs| &logs.host).into_set());
    let evidence = HistoryEvidence {
        hosts,
        missing,
        ..HistoryEvidence::default()
    };
    let window = asked.or(whole).unwrap_or(window);
    let mut chronicle = Chronicle::reconstruct(&Inventory::default(), window, &evidence);
    // A silence begins before the entry that reports it.
    if asked.is_none()
        && let Some(first) = chronicle.incidents.first()
    {
        chronicle.window.since = window.since.min(first.start);
    }
    Ok((name, chronicle))
}

/// The part of the time in question of which anything was read.
fn read_part(chronicle: &Chronicle) -> Option<Window> {
    let read = chronicle.coverage.span()?;
    let part = Window {
        since: read.since.max(chronicle.window.since),
        until: read.until.min(chronicle.window.until),
    };
    (part.since <= part.until).then_some(part)
}

/// Shows meanwhile which hosts are still searching.
pub(super) async fn gather(engine: Engine, window: Window, given: Vec<HostLogs>) -> Chronicle {
    let searching = Mutex::new(engine.links.keys().cloned().collect::<Vec<_>>());
    let hosts = || searching.lock().unwrap_or_else(PoisonError::into_inner);
    let status = || match hosts().as_slice() {
        [] => "reading the brokers' samples".to_owned(),
        hosts => format!("searching the logs of {}", and(hosts)),
    };
    let gathered = with_status(
        status,
        engine.history(window, MOST_QUEUES, &|done| {
            hosts().retain(|host| host != done);
        }),
    )
    .await;
    engine.close();
    Chronicle::from_gathered(gathered, &engine.cluster.inventory, given)
}

fn document(cluster: &str, chronicle: &Chronicle) -> Value {
    let incidents = chronicle.incidents.iter().map(|incident| {
        let evidence = incident.evidence.iter().map(|record| json!({ "time": record.at, "host": record.host, "source": record.writer.to_string(), "text": record.text }));
        json!({
            "kind": incident.kind,
            "host": incident.host,
            "start": whole_seconds(incident.start),
            "end": incident.end.map(whole_seconds),
            "seconds": incident.end.map(|end| end.duration_since(incident.start).as_secs()),
            "title": incident.title,
            "cause": incident.cause,
            "remedy": incident.remedy,
            "just_before": incident.just_before.iter().map(|(at, change)| json!({ "time": whole_seconds(*at), "change": change })).collect::<Value>(),
            "clients": incident.clients,
            "consequences": incident.consequences,
            "evidence": evidence.collect::<Value>(),
        })
    });
    json!({
        "schema": 1,
        "cluster": cluster,
        "since": whole_seconds(chronicle.window.since),
        "until": whole_seconds(chronicle.window.until),
        "incidents": incidents.collect::<Value>(),
        "sources": chronicle.coverage.sources,
        "not_read": chronicle.coverage.missing,
        "clocks": chronicle.coverage.clocks,
    })
}

struct Page<'a> {
    out: &'a Out,
    args: &'a HistoryArgs,
    zone: TimeZone,
    /// The columns beside the times.
    room: usize,
}

impl Page<'_> {
    fn time(&self, at: Timestamp, format: &str) -> String {
        at.to_zoned_datetime(self.zone.clone())
            .strftime(format)
            .to_string()
    }

    fn lines(&self, cluster: &str, chronicle: &Chronicle) -> Vec<String> {
        let Chronicle {
            window,
            incidents,
            coverage,
            ..
        } = chronicle;
        let sources = coverage.describe(window.since, &self.zone);
        let routine: Vec<&Incident> = incidents
            .iter()
            .filter(|incident| incident.is_routine() && incident.kind != IncidentKind::Run)
            .collect();
        let folded = if routine.len() >= REPEATS && !self.args.evidence {
            routine
        } else {
            Vec::new()
        };
        let mut lines = vec![self.headline(cluster, chronicle, &sources, folded.len())];
        let mut day = self.time(window.since, "%A, %b %-d");
        for incident in incidents
            .iter()
            .filter(|incident| !folded.contains(incident))
        {
            let alike: Vec<&Incident> = incidents
                .iter()
                .filter(|other| {
                    (&other.title, &other.cause) == (&incident.title, &incident.cause)
                        && other.end.is_some() == incident.end.is_some()
                })
                .collect();
            let repeats = alike
                .split_first()
                .filter(|_| alike.len() >= REPEATS && !self.args.evidence);
            if repeats.is_some_and(|(first, _)| !std::ptr::eq(*first, incident)) {
                continue;
            }
            if std::mem::replace(&mut day, self.time(incident.start, "%A, %b %-d")) != day {
                lines.push(self.out.dim(&day));
            }
            lines.extend(self.incident(incident));
            if let Some((_, later)) = repeats {
                lines.extend(self.below(
                    "again",
                    &some(later.iter().rev().map(|other| {
                        format!("{} {}", self.time(other.start, "%a %H:%M"), other.length())
                    })),
                ));
            }
        }
        lines.extend((!folded.is_empty()).then(|| self.routine(&folded)));
        lines.extend(self.footer(chronicle, &sources));
        lines
    }

    fn routine(&self, changes: &[&Incident]) -> String {
        let latest = entries::cut(
            &some(changes.iter().rev().map(|change| &change.title)),
            self.room - 26,
        );
        self.out.dim(format!(
            "{}, which --evidence lists: {latest}",
            count(changes.len(), "routine change")
        ))
    }

    /// The `folded` changes have a count of their own.
    fn headline(
        &self,
        cluster: &str,
        chronicle: &Chronicle,
        sources: &str,
        folded: usize,
    ) -> String {
        let now = clock::now().wall.to_zoned_datetime(self.zone.clone());
        let span = chronicle.window.describe(&now);
        let incidents = &chronicle.incidents;
        let lasted = |incident: &Incident| {
            incident
                .end
                .unwrap_or(chronicle.window.until)
                .duration_since(incident.start)
        };
        let worst = incidents
            .iter()
            .filter(|incident| incident.gravity > 1 && incidents.len() > 1)
            .max_by_key(|incident| (incident.gravity, lasted(incident)));
        let is_long = chronicle
            .window
            .until
            .duration_since(chronicle.window.since)
            .as_hours()
            > 24;
        let worst = worst.map_or_default(|worst| {
            format!(
                "; the worst at {}: {}",
                self.time(worst.start, if is_long { "%b %-d %H:%M" } else { "%H:%M" }),
                worst.headline()
            )
        });
        match (incidents.len(), read_part(chronicle)) {
            (0, None) => format!("{cluster}: it is not known what happened {span}"),
            (0, Some(part)) if part == chronicle.window => {
                format!("{cluster}: no incident {span} in the {sources}")
            }
            (0, Some(part)) => format!(
                "{cluster}: no incident {} in the {sources}; the rest of the time {span} is not known",
                part.describe(&now)
            ),
            (number, _) if number == folded => format!("{cluster}: only routine changes {span}"),
            (number, _) => self.out.bold(format!(
                "{cluster}: {} {span}{worst}",
                count(number - folded, "incident")
            )),
        }
    }

    fn footer(&self, chronicle: &Chronicle, sources: &str) -> Vec<String> {
        let coverage = &chronicle.coverage;
        let is_unsaid = !coverage.sources.is_empty()
            && (!chronicle.incidents.is_empty() || read_part(chronicle).is_none());
        let mut lines = Vec::from_iter(is_unsaid.then(|| self.out.dim(format!("read: {sources}"))));
        lines.extend(coverage.clocks.iter().cloned());
        let end = coverage
            .logs_until
            .filter(|end| chronicle.window.until.duration_since(*end).as_secs() > 60);
        let later = end.map(|end| {
            format!(
                "logs after {}, where the given ones end",
                self.time(end, "%F %H:%M")
            )
        });
        lines.extend(coverage.missing.iter().chain(&later).map(|gap| {
            format!(
                "{} {gap}",
                self.out.severity(Severity::Unknown, "not read:")
            )
        }));
        lines
    }

    fn below(&self, label: &str, text: &str) -> Vec<String> {
        let rows = wrap(&format!("{label}: {text}"), self.room - 2)
            .into_iter()
            .filter(|_| !text.is_empty());
        rows.map(|row| format!("{:INDENT$}  {row}", "")).collect()
    }

    fn incident(&self, incident: &Incident) -> Vec<String> {
        let mut lead = format!(
            "{} {:>7}",
            self.time(incident.start, "%T"),
            incident.length()
        );
        let headline = incident.cause.as_ref().map_or_else(
            || incident.title.clone(),
            |cause| format!("{}: {cause}", incident.title),
        );
        let rows = wrap(&headline, self.room).into_iter();
        let mut lines: Vec<String> = rows
            .map(|row| {
                format!(
                    "{:INDENT$}{}",
                    std::mem::take(&mut lead),
                    if incident.is_routine() {
                        row
                    } else {
                        self.out.bold(row)
                    }
                )
            })
            .collect();
        let changes = incident
            .just_before
            .iter()
            .map(|(at, change)| format!("{} {change}", self.time(*at, "%T")));
        // Samples date an incident only roughly.
        let is_later = incident
            .just_before
            .iter()
            .any(|(at, _)| *at > incident.start);
        let label = if is_later { "around" } else { "before" };
        lines.extend(self.below(label, &changes.collect::<Vec<_>>().join("; ")));
        lines.extend(self.below("clients", &incident.clients.join("; ")));
        lines.extend(self.below("then", &incident.consequences.join("; ")));
        lines.extend(self.below("remedy", incident.remedy.as_deref().unwrap_or_default()));
        let evidence = incident.evidence.iter().filter(|_| self.args.evidence);
        lines.extend(evidence.map(|record| {
            self.out.dim(format!(
                "  {} {} {}: {}",
                self.time(record.at, "%T"),
                record.host,
                record.writer,
                record.text
            ))
        }));
        lines
    }
}

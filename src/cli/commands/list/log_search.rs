//! `logs` with a filter or a span of time. A host sends the entries that may match in pages, the newest first, and the list's own
//! filter decides on each page, so that nothing is cut before it was filtered.

use super::{ListArgs, Printed, print, shown};
use crate::commands::list;
use crate::output::progress::with_status;
use crate::output::{Out, say};
use anyhow::{Context, bail};
use futures_util::future::join_all;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use rmqtop_commands::Selection;
use rmqtop_connections::Cluster;
use rmqtop_console::Filter;
use rmqtop_executor::Engine;
use rmqtop_executor::engine::empty_model;
use rmqtop_model::history::record::tagged;
use rmqtop_model::logs::lines::KEPT;
use rmqtop_model::logs::reader::lines;
use rmqtop_model::{
    HostEntry, HostName, LogEntry, LogPage, Model, Observation, Payload, Program, SourceId,
    SourceKind, clock,
};
use rmqtop_model::{LogSource, Window};
use std::collections::BTreeSet;
use std::time::Duration;

/// Each has up to 20,000 lines.
const PAGES: usize = 25;
/// What a row shows beside its host and its message.
const LABELS: &str = "broker haproxy keepalived debug info notice warning error critical";

pub(super) struct LogSearch<'a> {
    pub(super) engine: &'a Engine,
    pub(super) list: Printed<'a>,
    pub(super) args: &'a ListArgs,
    pub(super) out: &'a Out,
}

pub(super) fn add_entries(model: &mut Model, host: &HostName, entries: Vec<LogEntry>) {
    let outcome = Ok(Payload::Logs(LogPage {
        entries,
        closed: Vec::new(),
    }));
    model.apply(Observation {
        source: SourceId::new(SourceKind::Logs, host.clone()),
        at: clock::now(),
        took: Duration::ZERO,
        outcome,
    });
}

fn local(at: Timestamp) -> String {
    TimeZone::system()
        .to_datetime(at)
        .strftime("%F %T")
        .to_string()
}

impl LogSearch<'_> {
    pub(super) async fn run(&self) -> anyhow::Result<u8> {
        let cluster = &self.engine.cluster;
        // The last entries are always searched: they may be older than a day.
        let latest = self.engine.survey(|kind| kind == SourceKind::Logs);
        let searches: Vec<_> = cluster
            .inventory
            .hosts
            .iter()
            .map(|host| Box::pin(self.search(host)))
            .collect();
        let (latest, found) = with_status(|| "searching the logs".to_owned(), async {
            tokio::join!(Box::pin(latest), join_all(searches))
        })
        .await;
        self.engine.close();
        if found.iter().all(Result::is_err) {
            list::heard(&latest, self.list)?;
        }
        let mut model = empty_model(cluster);
        for (host, found) in cluster
            .inventory
            .hosts
            .iter()
            .map(|host| &host.name)
            .zip(found)
        {
            let (mut entries, remarks) = found.unwrap_or_else(|error| {
                (
                    Vec::new(),
                    vec![format!("its logs were not searched: {error}")],
                )
            });
            for remark in remarks {
                say(format_args!("rmqtop: {host}: {remark}"));
            }
            entries.extend(self.last_entries(&latest, host)?);
            drop_copies(&mut entries);
            add_entries(&mut model, host, entries);
        }
        say_extent(&model, self.list.window);
        print(
            &shown(cluster, model, self.list, self.args)?,
            self.list,
            self.args,
            self.out,
        )
        .map(|()| 0)
    }

    fn last_entries(&self, latest: &Model, host: &HostName) -> anyhow::Result<Vec<LogEntry>> {
        let is_asked = |at| {
            self.list
                .window
                .is_none_or(|window| (window.since..=window.until).contains(&at))
        };
        let rows = latest
            .logs
            .rows()
            .iter()
            .filter(|row| row.host == *host && is_asked(row.entry.at));
        self.matching(host, &rows.map(|row| row.entry.clone()).collect::<Vec<_>>())
    }

    fn selection(&self, host: &HostName) -> anyhow::Result<Selection> {
        let cluster = &self.engine.cluster;
        let headings = shown(cluster, empty_model(cluster), self.list, self.args)?
            .list()
            .headings();
        let words = Filter::parse(&self.args.filter, &headings)
            .ok()
            .and_then(|filter| filter.required_words("message"));
        let labels = format!("{host} {LABELS}").to_lowercase();
        Ok(
            match words.filter(|words| !words.iter().any(|word| labels.contains(word))) {
                None if self.args.faults => Selection::Faults,
                words => Selection::Entries(words.unwrap_or_default()),
            },
        )
    }

    fn matching(&self, host: &HostName, entries: &[LogEntry]) -> anyhow::Result<Vec<LogEntry>> {
        matching(&self.engine.cluster, self.list, self.args, host, entries)
    }

    /// The entries of one host that match, and what was left out.
    async fn search(&self, host: &HostEntry) -> anyhow::Result<(Vec<LogEntry>, Vec<String>)> {
        let selection = self.selection(&host.name)?;
        let mut window = self
            .list
            .window
            .unwrap_or(Window::day_before(clock::now().wall));
        let mut entries = Vec::new();
        for _ in 0..PAGES {
            let (output, mut logs) = self.engine.search_logs(host, window, &selection).await?;
            let mut page = lines::read(&output)
                .context("its answer is incomplete")?
                .entries;
            // The first second of a full page is incomplete, and ends the next one.
            let cut = tagged(&output, "cut")
                .find_map(|second| Timestamp::from_second(second.parse().ok()?).ok());
            page.retain(|entry| cut.is_none_or(|cut| entry.at.as_second() > cut.as_second()));
            entries.extend(self.matching(&host.name, &page)?);
            match cut.filter(|_| entries.len() < KEPT) {
                Some(cut) if cut < window.until => window.until = cut,
                Some(cut) if entries.is_empty() => {
                    bail!("too much was logged at {}; filter by a word", local(cut))
                }
                Some(_) => break,
                None => {
                    let late = logs
                        .reach
                        .get(&LogSource::BrokerLog)
                        .filter(|first| self.list.window.is_some() && **first > window.since);
                    logs.missing.extend(
                        late.map(|first| format!("the broker's log begins at {}", local(*first))),
                    );
                    return Ok((entries, logs.missing));
                }
            }
        }
        Ok((
            entries,
            vec![format!(
                "entries before {0} were not searched; filter by a word, or add --until '{0}'",
                local(window.until)
            )],
        ))
    }
}

/// HAProxy's entries may be both in the journal and in a file, a moment apart.
fn drop_copies(entries: &mut Vec<LogEntry>) {
    let mut seen = BTreeSet::new();
    entries.retain(|entry| {
        seen.insert((
            entry.at.as_second(),
            (entry.program != Program::Haproxy).then_some(entry.at),
            entry.text.clone(),
        ))
    });
}

pub(super) fn matching(
    cluster: &Cluster,
    list: Printed<'_>,
    args: &ListArgs,
    host: &HostName,
    entries: &[LogEntry],
) -> anyhow::Result<Vec<LogEntry>> {
    let mut kept = Vec::new();
    for some in entries.chunks(KEPT) {
        let mut model = empty_model(cluster);
        add_entries(&mut model, host, some.to_vec());
        let app = shown(cluster, model, list, args)?;
        kept.extend(
            app.list_state()
                .index()
                .iter()
                .filter_map(|place| Some(app.model.logs.rows().get(*place)?.entry.clone())),
        );
    }
    Ok(kept)
}

/// Says which time was searched, and whether older entries are left out.
pub(super) fn say_extent(model: &Model, window: Option<Window>) {
    if let Some(window) = window {
        say(format_args!(
            "rmqtop: entries {}",
            window.describe(&clock::now().wall.to_zoned_datetime(TimeZone::system()))
        ));
    }
    if let Some(first) = model
        .logs
        .rows()
        .first()
        .filter(|_| model.logs.rows().len() >= KEPT)
    {
        say(format_args!(
            "rmqtop: these are the newest {KEPT} entries that match; for older ones add --until '{}'",
            local(first.entry.at)
        ));
    }
}

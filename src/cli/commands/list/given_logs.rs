//! `logs --broker-log`: the entries of files, without a cluster.

use super::log_search::{add_entries, matching, say_extent};
use super::{ListArgs, Printed, print, shown};
use crate::args::broker_log::{Wanted, failure, scan};
use crate::args::select;
use crate::output::Out;
use anyhow::Context;
use rmqtop_executor::engine::empty_model;
use rmqtop_model::{Entry, HostName, Level, LogEntry, NotALog, Program, Shown};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// So many entries are filtered at once.
const BATCH: usize = 2000;

fn row(entry: &Entry) -> Option<LogEntry> {
    let (first, more) = entry.lines.split_first()?;
    let printed = if entry.lines.iter().any(|line| line.contains("BOOT FAILED")) {
        Level::Error
    } else {
        Level::Debug
    };
    Some(LogEntry {
        at: entry.at?,
        program: Program::Broker,
        level: entry.level.unwrap_or(Level::Info).max(printed),
        text: first.trim_start().into(),
        more: more.iter().map(|line| Shown::new(line)).collect(),
    })
}

pub(super) fn run(
    paths: &[PathBuf],
    list: Printed<'_>,
    args: &ListArgs,
    out: &Out,
) -> anyhow::Result<u8> {
    let cluster = select::no_cluster()?;
    let mut model = shown(&cluster, empty_model(&cluster), list, args)?.model;
    let mut keep = |name: &str, entries: &[LogEntry]| -> anyhow::Result<()> {
        let host = HostName::parse(name).or_else(|_invalid| HostName::parse("file"))?;
        add_entries(
            &mut model,
            &host,
            matching(&cluster, list, args, &host, entries)?,
        );
        Ok(())
    };
    for path in paths {
        let mut batches: BTreeMap<String, Vec<LogEntry>> = BTreeMap::new();
        let mut outcome = Ok(());
        let mut is_log = false;
        scan(
            path,
            if args.faults {
                Wanted::Events
            } else {
                Wanted::All
            },
            &mut |name, entry| {
                let row = row(&entry);
                is_log |=
                    entry.is_brokers() || row.as_ref().is_some_and(|row| row.level > Level::Info);
                let batch = batches.entry(name.to_owned()).or_default();
                batch.extend(
                    row.filter(|row| list.window.is_none_or(|window| window.contains(row.at))),
                );
                if batch.len() >= BATCH && outcome.is_ok() {
                    outcome = keep(name, &std::mem::take(batch));
                }
            },
        )?;
        outcome?;
        if !is_log {
            return Err(NotALog).with_context(|| failure(path));
        }
        batches
            .iter()
            .try_for_each(|(name, batch)| keep(name, batch))?;
    }
    say_extent(&model, list.window);
    print(&shown(&cluster, model, list, args)?, list, args, out).map(|()| 0)
}

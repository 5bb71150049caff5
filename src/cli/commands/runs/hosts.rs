//! Owns `rmqtop runs --hosts`: lists the journal copies on a cluster's hosts, so that a colleague
//! can resume a run whose machine was lost.

use super::{Row, RunsArgs, cells, print_one, print_rows};
use crate::args::options::Options;
use crate::output::{Out, announce, failed, say};
use anyhow::bail;
use rmqtop_executor::{Abroad, Engine, HostCopies, StateDir, journal};
use rmqtop_model::text::words::and;
use rmqtop_model::{HostName, IntoTree, RunId};
use rmqtop_runbooks::RunRecord;
use serde::Serialize;
use std::collections::BTreeSet;

/// A run and the hosts that store its journal.
#[derive(Serialize)]
struct KeptRow<'a> {
    #[serde(flatten)]
    row: Row<'a>,
    hosts: Vec<&'a HostName>,
    known_here: bool,
}

/// Prints the runs stored on the hosts: all of them, or one.
pub(super) async fn run(
    options: &Options,
    args: &RunsArgs,
    id: Option<&RunId>,
    out: &Out,
) -> anyhow::Result<u8> {
    let cluster = options.cluster()?;
    announce(&cluster);
    let engine = Engine::open(&cluster);
    let found = engine.copies(id).await;
    engine.close();
    if engine.links.is_empty() {
        bail!(engine.only_here());
    }
    for (host, why) in &found.silent {
        say(format_args!("{host} does not list its runs: {why}"));
    }
    if found.answered.is_empty() {
        bail!("no host of {} lists its runs", cluster.name);
    }
    match id {
        None => list(&found, args, out)?,
        Some(id) => match found.runs.get(id).map(Abroad::record) {
            Some(Ok(record)) => print_one(options, &record, args.format, out)?,
            Some(Err(why)) => bail!(why),
            None => bail!("{} has no journal of {id}", and(&found.answered)),
        },
    }
    Ok(0)
}

fn list(found: &HostCopies, args: &RunsArgs, out: &Out) -> anyhow::Result<()> {
    let here: BTreeSet<RunId> = journal::ids(&StateDir::of_user().map_err(failed)?)?
        .into_iter()
        .into_set();
    let records = found.runs.iter().rev();
    let records: Vec<(&RunId, &Abroad, Result<RunRecord, String>)> = records
        .map(|(run, abroad)| (run, abroad, abroad.record()))
        .collect();
    let rows = records.iter().map(|(run, abroad, record)| {
        let row = Row::new(run, record.as_ref());
        KeptRow {
            row: if abroad.goes_on { row.under_way() } else { row },
            hosts: abroad.copies.keys().collect(),
            known_here: here.contains(*run),
        }
    });
    let rows: Vec<KeptRow<'_>> = rows.collect();
    let nothing = format!("no runs on {} yet", and(&found.answered));
    print_rows(&rows, KeptRow::cells, &nothing, args.format, out)
}

impl KeptRow<'_> {
    fn cells(&self) -> [String; 6] {
        let mut cells = cells(&self.row);
        let [.., outcome] = &mut cells;
        let here = if self.known_here {
            ""
        } else {
            ", not on this machine"
        };
        *outcome = format!("{outcome}; on {}{here}", and(&self.hosts));
        cells
    }
}

//! Owns the export of a very long queue list without holding it in memory. The response goes to a
//! temporary file at the broker's pace, so a slow reader delays nobody and no time limit ends it; the rows
//! are then parsed from there, a page at a time.

use super::gaps::{self, Gaps, Supplement};
use super::prometheus::{self, Counts, Depth};
use super::queue_list::{self, MIRRORS, PLAIN};
use super::{Api, expect_ok, rows, wire};
use crate::http::arriving;
use rmqtop_model::queues::depths::FEW;
use rmqtop_model::queues::is_mirrored;
use rmqtop_model::{
    FailureKind, HostName, Page, QueuePage, QueueRow, Shown, SourceFailure, SourceKind,
};
use std::fs::File;
use std::io::{self, Read, Seek, Write};
use tokio::task::spawn_blocking;

const TOTALS: &str = ",messages,messages_ready,messages_unacknowledged&enable_queue_totals=true";

/// A complete and valid list of queues, in a file that has no name.
#[derive(Debug)]
pub struct QueueExport {
    file: File,
    /// The message counts, if the list lacks them.
    counts: Option<Counts>,
    supplement: Supplement,
    /// How many queues were listed, and how many exist.
    pub extent: Page<()>,
}

impl QueueExport {
    /// Calls `each` with every page of the list, in order, until it fails. It is called at least once.
    ///
    /// # Errors
    ///
    /// Returns the error of `each`, or of reading the file.
    pub fn pages<E: From<io::Error>>(
        &mut self,
        mut each: impl FnMut(QueuePage) -> Result<(), E>,
    ) -> Result<(), E> {
        let page = |rows: Vec<QueueRow>| {
            let total = Some(rows.len() as u64);
            let mut page = QueuePage {
                exist: total,
                total,
                rows,
                ..QueuePage::default()
            };
            self.supplement.add_to(&mut page);
            page
        };
        let (mut some, mut result) = (Vec::new(), Ok(()));
        self.file.rewind()?;
        let read = rows::each_queue(&self.file, |mut row| {
            if result.is_err() {
                return;
            }
            if let Some(figures) = self.counts.as_ref().and_then(|counts| counts.of(&row)) {
                row.count(figures);
            }
            some.push(row);
            if some.len() as u64 == FEW {
                result = each(page(std::mem::take(&mut some)));
            }
        });
        result?;
        read.map_err(io::Error::from)?;
        each(page(some))
    }

    /// The message counts that the list itself has.
    fn listed_counts(&mut self) -> io::Result<Counts> {
        let mut queues = Vec::new();
        self.file.rewind()?;
        rows::each_queue(&self.file, |row| {
            let depth = Depth::from_figures(row.figures());
            queues.extend(depth.map(|depth| (row.fingerprint(), depth)));
        })?;
        Ok(Counts::new(queues))
    }
}

/// Lists the queues, of which `count` exist, in the cheapest way that includes their messages.
pub(super) async fn queues(
    api: &Api,
    host: &HostName,
    count: u64,
) -> Result<QueueExport, SourceFailure> {
    let plain = format!("queues?disable_stats=true&columns={PLAIN},{MIRRORS}");
    let counts = prometheus::counts(api, host).await;
    let totals = if counts.is_some() { "" } else { TOTALS };
    let (mut export, mut gaps, has_mirrors) = spool(api, host, &format!("{plain}{totals}")).await?;
    // A list with totals may be wrong about which mirrors are in sync (3.10.8), and omits queues whose
    // node has stopped (4.0.5). Then only its counts are used.
    if counts.is_none() && (has_mirrors || !gaps::all_run(api, host).await) {
        let counts = export.listed_counts().map_err(|error| unsaved(&error))?;
        (export, gaps, _) = spool(api, host, &plain).await?;
        export.counts = Some(counts);
    } else {
        export.counts = counts;
    }
    export.supplement = gaps.ask(api, host).await;
    export.extent.user = Some(Shown::new(api.user())).filter(|user| !user.is_empty());
    export.extent.exist = Some(count);
    if export.extent.total < Some(count) {
        // Queues that were deleted in the meantime are not missing.
        export.extent.exist = queue_list::count(api, host).await?.min(Some(count));
    }
    export.extent = api.bounded(host, export.extent).await;
    Ok(export)
}

/// Copies whatever is read into a file.
struct Tee<'a, R>(&'a mut R, &'a File);

impl<R: Read> Read for Tee<'_, R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let length = self.0.read(into)?;
        self.1.write_all(into.get(..length).unwrap_or_default())?;
        Ok(length)
    }
}

fn unsaved(error: &dyn std::fmt::Display) -> SourceFailure {
    let text = format!("the list could not be saved in a temporary file: {error}");
    SourceFailure::new(FailureKind::Local, text)
}

/// Saves a list and checks it; also returns what it lacks, and whether it has mirrored queues.
async fn spool(
    api: &Api,
    host: &HostName,
    path: &str,
) -> Result<(QueueExport, Gaps, bool), SourceFailure> {
    let file = tempfile::tempfile().map_err(|error| unsaved(&error))?;
    let (into, mut pieces) = arriving();
    let reading = spawn_blocking(move || {
        let (mut has_mirrors, mut gaps) = (false, Gaps::default());
        let extent = rows::each_queue(Tee(&mut pieces, &file), |row| {
            has_mirrors |= is_mirrored(&row);
            gaps.note(&row);
        });
        (
            extent.map_err(|error| (pieces.beginning(), error)),
            file,
            has_mirrors,
            gaps,
        )
    });
    let listed = api.get_within(host, path, SourceKind::Statistics.spec().limit, Some(into));
    let answer = expect_ok(listed.await?)?;
    let (extent, file, has_mirrors, gaps) = reading.await.map_err(|error| unsaved(&error))?;
    let extent = extent.map_err(|(beginning, error)| {
        if error.is_io() {
            unsaved(&error)
        } else {
            wire::broken(&answer.subject, beginning, &error)
        }
    })?;
    let export = QueueExport {
        file,
        counts: None,
        supplement: Supplement::default(),
        extent,
    };
    Ok((export, gaps, has_mirrors))
}

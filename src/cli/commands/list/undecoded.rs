//! Makes a list command fail if rows of its source could not be decoded, so that no script takes the rest for all.

use super::Printed;
use anyhow::ensure;
use rmqtop_console::App;
use rmqtop_model::text::words::count;
use rmqtop_model::{Page, Reading, SourceKind, clock};

fn skipped<T>(reading: &Reading<Page<T>>) -> usize {
    reading.last().map_or(0, |page| page.skipped_rows)
}

/// How many rows the list in focus lacks for that reason.
pub(super) fn undecoded_rows(app: &App, list: Printed<'_>) -> usize {
    let model = &app.model;
    let about = app.list().about(app);
    if let Some(reading) = about.and_then(|thing| model.resources.of(&thing)) {
        return skipped(reading);
    }
    let views = model.views(clock::now());
    let of_nodes = views.map(|(_, report)| report.skipped_rows).min();
    let reports = model.balancers.values().filter_map(Reading::last);
    let of_balancers = reports.map(|report| report.unread.len()).sum();
    let queues = model.queues.last().map_or(0, |page| page.skipped_rows);
    let counts = [
        (SourceKind::Queues, queues),
        (SourceKind::Connections, skipped(&model.connections)),
        (SourceKind::Channels, skipped(&model.channels)),
        (SourceKind::Management, of_nodes.unwrap_or(0)),
        (SourceKind::Haproxy, of_balancers),
    ];
    let own = counts
        .into_iter()
        .find(|(kind, _)| list.from == Some(*kind));
    own.map_or(0, |(_, rows)| rows)
}

pub(super) fn ensure_decoded(undecoded: usize, list: Printed<'_>) -> anyhow::Result<()> {
    ensure!(
        undecoded == 0,
        "the list of {} is incomplete: {} could not be decoded",
        list.pane,
        count(undecoded, "row")
    );
    Ok(())
}

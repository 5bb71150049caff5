//! Links a wide fan-out to its sender and its queues. The API does not say who publishes to an exchange, so the sender
//! is the application in its virtual host whose rate fits.

use super::{FanOut, Figure, UsagePattern, UsageReport, UsageRow};
use crate::collections::Ordered;
use crate::subject::Subject;
use crate::text::Shown;
use std::collections::HashMap;

/// The only application that publishes about as much as the exchange takes in, or else the only one that publishes more.
fn sender<'a>(
    fan_out: &FanOut,
    rows: &'a [UsageRow],
    applications: &HashMap<&Shown, &Subject>,
) -> Option<&'a UsageRow> {
    let own: Vec<_> = fan_out
        .publishers
        .iter()
        .filter_map(|connection| applications.get(connection))
        .collect();
    let only = |ratios: std::ops::Range<f64>| {
        let fits = |row: &&UsageRow| {
            own.contains(&&&row.subject)
                && ratios.contains(&(row.figures.get(Figure::Publishes) / fan_out.incoming))
        };
        let mut fitting = rows.iter().filter(fits);
        let first = fitting.next();
        if fitting.next().is_none() {
            first
        } else {
            None
        }
    };
    only(0.75..1.33).or_else(|| only(0.75..f64::INFINITY))
}

/// Adds each fan-out to the patterns of its rows. `applications` has the application of each connection.
pub(super) fn mark(report: &mut UsageReport, applications: &HashMap<&Shown, &Subject>) {
    for fan_out in &report.fan_outs {
        let sender = sender(fan_out, &report.rows, applications)
            .map(|row| (row.subject.clone(), row.name.clone()));
        let (exchange, width) = (&fan_out.exchange, fan_out.copies / fan_out.incoming);
        let takes_copies = |row: &&UsageRow| {
            row.kind() == "queue"
                && row.scope.as_ref() == Some(&fan_out.vhost.0)
                && row.figures.get(Figure::Queues) > 1.0
                && (0.5..1.5).contains(
                    &(row.figures.get(Figure::Publishes)
                        / row.figures.get(Figure::Queues)
                        / fan_out.incoming),
                )
        };
        let targets: Vec<Subject> = report
            .rows
            .iter()
            .filter(takes_copies)
            .map(|row| row.subject.clone())
            .collect();
        for row in report.rows.iter_mut().chain(&mut report.rows_by_node) {
            let words = match &sender {
                Some((subject, _)) if *subject == row.subject => {
                    format!("fan-out: {exchange} makes {width:.0} copies")
                }
                _ if !targets.contains(&row.subject) => continue,
                Some((_, name)) => format!("fan-out from {name} via {exchange}"),
                None => format!("fan-out from {exchange}"),
            };
            row.patterns
                .push(UsagePattern::fan_out(fan_out.copies, words));
            row.patterns
                .order_by(|one, other| other.weight.total_cmp(&one.weight));
        }
    }
}

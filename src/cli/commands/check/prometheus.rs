//! `check --format prometheus`. Its labels come only from the configuration and from fixed tables, never from names in the
//! cluster, so the number of series is bounded.

use super::Checked;
use crate::output::exit_code::{self, check_code};
use rmqtop_forecast::outage::redundancy;
use rmqtop_model::Shown;
use std::collections::BTreeMap;

/// The further labels of a series, each after a comma, and its value.
type Series = (String, i64);

const STATUS: &str = "0 ok, 1 warning, 2 critical, 3 unknown.";

/// The status when no cluster could be opened.
pub(super) fn unknown(cluster: &str) -> String {
    format!(
        "# HELP rmqtop_status {STATUS}\n# TYPE rmqtop_status gauge\nrmqtop_status{{cluster=\"{}\"}} {}",
        label(cluster),
        exit_code::CHECK_UNKNOWN
    )
}

fn number(count: usize) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}

fn findings(checked: &Checked) -> Vec<Series> {
    let mut counts = BTreeMap::new();
    for finding in checked.findings.iter().filter(|finding| finding.counts()) {
        *counts
            .entry(format!(
                ",id=\"{}\",severity=\"{}\"",
                finding.id(),
                finding.severity
            ))
            .or_default() += 1;
    }
    counts.into_iter().collect()
}

fn spares(checked: &Checked) -> Vec<Series> {
    let layers = redundancy::assess(&checked.model, checked.now).into_iter();
    layers
        .filter_map(|layer| Some((format!(",layer=\"{}\"", layer.layer), number(layer.spare?))))
        .collect()
}

/// The format has no escape for other control characters.
fn label(text: &str) -> String {
    Shown::new(text)
        .as_str()
        .replace('\\', "\\\\")
        .replace('"', "\\\"")
}

pub(super) fn metrics(all: &[Checked]) -> String {
    let mut lines = Vec::new();
    let mut gauge = |name: &str, help: &str, series: fn(&Checked) -> Vec<Series>| {
        lines.push(format!(
            "# HELP rmqtop_{name} {help}\n# TYPE rmqtop_{name} gauge"
        ));
        for checked in all {
            let cluster = label(&checked.cluster);
            lines.extend(series(checked).into_iter().map(|(labels, value)| {
                format!("rmqtop_{name}{{cluster=\"{cluster}\"{labels}}} {value}")
            }));
        }
    };
    gauge("status", STATUS, |checked| {
        vec![(String::new(), check_code(checked.worst()).into())]
    });
    gauge(
        "findings",
        "Open findings, without consequences and accepted ones.",
        findings,
    );
    gauge(
        "spare",
        "How many more may fail; absent if that is not known.",
        spares,
    );
    gauge(
        "check_timestamp_seconds",
        "When the check ran.",
        |checked| vec![(String::new(), checked.now.wall.as_second())],
    );
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_name_cannot_leave_its_label() {
        assert_eq!(super::label("a\"} 1\n\\"), r#"a\"} 1\\x0a\\"#);
    }
}

//! `check` for a person at a terminal: what is wrong, whom it hits, why, and what to do. Commands are never cut.

use super::Checked;
use crate::commands::lint;
use crate::output::Out;
use rmqtop_console::widgets::text::cut_end;
use rmqtop_diagnosis::{Finding, Rule, Severity};
use rmqtop_model::text::words::and;
use rmqtop_model::{IntoTree, Rmqtop};
use std::collections::BTreeSet;

/// The columns of a label, with its indent.
const LABEL: usize = 9;

pub(super) fn lines(checked: &Checked, width: usize, out: &Out) -> Vec<String> {
    let out = &out.about(&checked.cluster);
    let row =
        |(label, text): (&str, String)| format!("  {} {text}", out.dim(format_args!("{label:6}")));
    let leader = checked.leading_finding();
    let mut lines = vec![out.severity(
        checked.worst().unwrap_or(Severity::Info),
        checked.headline(),
    )];
    let mut notes = Vec::new();
    for group in checked
        .findings
        .chunk_by(|_, next| next.consequence_of.is_some())
    {
        let Some((root, below)) = group.split_first() else {
            continue;
        };
        let leads = leader.is_some_and(|leader| std::ptr::eq(leader, root));
        if !leads && (!root.counts() || root.severity == Severity::Info) {
            let kind = root
                .accepted
                .as_ref()
                .map(|_| "accepted: ")
                .or(root.expected.then_some("expected: "));
            notes.push(format!("{}{}", kind.unwrap_or_default(), root.title));
            continue;
        }
        if !leads || lines.len() > 1 {
            lines.push(format!(
                "{} {}",
                out.severity(
                    root.severity,
                    format_args!("{:8}", root.severity.to_string())
                ),
                root.title
            ));
        }
        lines.extend(explanation(root, out).into_iter().map(row));
        lines.extend(consequences(root, below, width).map(row));
    }
    lines.extend(
        checked
            .past
            .iter()
            .map(|past| format!("past     {}", past.title)),
    );
    lines.extend(
        checked
            .lints
            .iter()
            .flat_map(|linted| lint::headlines(linted, out)),
    );
    lines.extend((!checked.findings.is_empty()).then(|| out.dim(last_line(&notes, width))));
    lines
}

fn last_line(notes: &[String], width: usize) -> String {
    let hint = "--verbose shows all";
    if notes.is_empty() {
        return hint.to_owned();
    }
    let room = width.saturating_sub(LABEL + hint.len() + 3);
    format!(
        "notes    {} ({hint})",
        cut_end(&notes.join("; "), room, "…")
    )
}

fn consequences(
    root: &Finding,
    below: &[Finding],
    width: usize,
) -> impl Iterator<Item = (&'static str, String)> {
    let (unread, effects): (Vec<&Finding>, Vec<&Finding>) =
        below.iter().partition(|finding| finding.rule == Rule::S1);
    let effects: Vec<String> = effects
        .iter()
        .filter(|effect| !effect.is_in_family)
        .map(|effect| effect.title.to_string())
        .filter(|title| !root.impact.contains(title))
        .collect();
    let hosts: BTreeSet<String> = unread
        .iter()
        .map(|finding| finding.subject.name())
        .into_set();
    let also =
        (!effects.is_empty()).then(|| ("also", cut_end(&effects.join("; "), width - LABEL, "…")));
    also.into_iter()
        .chain((!hosts.is_empty()).then(|| ("unread", format!("some sources on {}", and(hosts)))))
}

fn explanation(finding: &Finding, out: &Out) -> Vec<(&'static str, String)> {
    let effect = (!finding.impact.is_empty()).then(|| ("effect", finding.impact.join("; ")));
    let seen = finding
        .evidence
        .first()
        .map(|line| ("seen", line.to_string()));
    let cause = finding
        .explanation()
        .map(|cause| ("cause", cause))
        .or(seen.filter(|(_, line)| !finding.title.to_string().ends_with(line)));
    let changes = finding
        .changed
        .iter()
        .map(|change| ("changed", change.to_string()));
    let remedy = finding
        .command()
        .map(|command| out.aim().bare(Rmqtop::plan(command)))
        .or_else(|| finding.remedy());
    let lines = effect.into_iter().chain(cause).chain(changes);
    lines
        .chain(remedy.map(|remedy| ("remedy", remedy)))
        .collect()
}

impl Checked {
    /// The finding that the headline names.
    fn leading_finding(&self) -> Option<&Finding> {
        let worst = self.worst()?;
        self.findings
            .iter()
            .find(|finding| finding.counts() && !finding.is_note() && finding.severity == worst)
    }
}

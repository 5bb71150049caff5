//! Lays out the summary of a plan in rows, for the console and for a terminal. Where rows are scarce, steps give way
//! first, and then the names of queues. A sentence is never cut.

use super::text::wrap;
use rmqtop_model::SourceKind;
use rmqtop_model::text::words::count;
use rmqtop_runbooks::{Summary, SummaryLine, Topic};

/// The columns of the labels.
pub const GUTTER: usize = 9;
/// How many rows the steps keep before the names of queues give way.
const LEAST_STEPS: usize = 2;
/// How many rows of harm a tired operator reads on a small screen. Beyond them, the names of queues give way.
const HARM_ROWS: usize = 6;

#[derive(Debug)]
pub struct SummaryRow<'s> {
    /// Set in the first row of a topic; `None` for the headline, which has the whole width.
    pub label: Option<&'static str>,
    pub text: String,
    /// `None` for a step.
    pub entry: Option<&'s SummaryLine>,
}

/// Everything but the background, in `height` rows if that is possible.
pub fn short(summary: &Summary, columns: usize, height: usize) -> Vec<SummaryRow<'_>> {
    let shown = || {
        let entries = summary.entries.iter();
        entries.filter(|entry| entry.topic != Topic::Background)
    };
    let mut rows = sentences(summary, shown(), columns, |entry| &entry.brief);
    let is_harm = |row: &&SummaryRow<'_>| {
        row.label.is_some() && row.entry.is_some_and(|entry| entry.topic < Topic::Change)
    };
    let buries_harm = rows.iter().filter(is_harm).count() > HARM_ROWS.max(height / 3);
    if buries_harm || rows.len() + LEAST_STEPS.min(summary.steps.len()) > height {
        rows = sentences(summary, shown(), columns, |entry| match &entry.terse {
            Some(terse) if wrap(&entry.brief, columns.saturating_sub(GUTTER)).len() > 1 => terse,
            Some(_) | None => &entry.brief,
        });
    }
    rows.extend(steps(summary, columns, height.saturating_sub(rows.len())));
    rows
}

/// Like `short`, for a terminal, where the first rows scroll away: changes give way too, and are counted. Nothing graver
/// is ever left out, so if more than `visible` rows remain, the headline is repeated below them.
pub fn fitted(
    summary: &Summary,
    columns: usize,
    height: usize,
    visible: usize,
) -> Vec<SummaryRow<'_>> {
    let mut rows = short(summary, columns, height);
    let changes = summary
        .entries
        .iter()
        .filter(|entry| entry.topic == Topic::Change);
    let is_change = |row: &SummaryRow<'_>| {
        row.label.is_some() && row.entry.is_some_and(|entry| entry.topic == Topic::Change)
    };
    if rows.len() > visible
        && let Some(first) = rows.iter().position(is_change)
    {
        rows.retain(|row| !is_change(row));
        let words = format!("{}; see --verbose", count(changes.count(), "change"));
        rows.splice(
            first..first,
            paragraph(label(Topic::Change), &words, None, columns),
        );
    }
    if rows.len() > visible {
        rows.extend(sentences(summary, std::iter::empty(), columns, |entry| {
            &entry.brief
        }));
    }
    rows
}

/// What the remaining steps of a run do: like `short`, without the steps.
pub fn remaining(summary: &Summary, columns: usize) -> Vec<SummaryRow<'_>> {
    let entries = summary.entries.iter();
    let entries = entries.filter(|entry| entry.topic != Topic::Background);
    sentences(summary, entries, columns, |entry| &entry.brief)
}

/// Every effect in full. The checks and the steps follow in their own form.
pub(crate) fn effects(summary: &Summary, columns: usize) -> Vec<SummaryRow<'_>> {
    let entries = summary.entries.iter();
    let entries = entries.filter(|entry| entry.topic != Topic::Warning);
    sentences(summary, entries, columns, |entry| &entry.full)
}

/// What a plan that is being made waits for.
pub fn awaited(pending: &[SourceKind]) -> String {
    let names: Vec<String> = pending.iter().map(|kind| kind.words()).collect();
    match pending {
        [] => "checking the current state of the cluster".to_owned(),
        _ if pending.contains(&SourceKind::Statistics) => {
            "waiting for the broker's next message counts (every 5 s)".to_owned()
        }
        _ => format!(
            "waiting for {}: {}",
            count(names.len(), "source"),
            names.join(", ")
        ),
    }
}

fn label(topic: Topic) -> &'static str {
    match topic {
        Topic::Loss => "Lost",
        Topic::Outage => "Outage",
        Topic::PossibleLoss => "At risk",
        Topic::Unranked => "Effects",
        Topic::Warning => "Warning",
        Topic::Interruption => "Disrupts",
        Topic::Change => "Changes",
        Topic::Background => "Notes",
    }
}

fn sentences<'s>(
    summary: &'s Summary,
    entries: impl Iterator<Item = &'s SummaryLine>,
    columns: usize,
    words: impl Fn(&SummaryLine) -> &String,
) -> Vec<SummaryRow<'s>> {
    let headline = wrap(words(&summary.headline), columns).into_iter();
    let mut rows: Vec<SummaryRow<'s>> = headline
        .map(|text| SummaryRow {
            label: None,
            text,
            entry: Some(&summary.headline),
        })
        .collect();
    let mut previous = None;
    for entry in entries {
        let is_first = previous.replace(entry.topic) != Some(entry.topic);
        let label = if is_first { label(entry.topic) } else { "" };
        rows.extend(paragraph(label, words(entry), Some(entry), columns));
    }
    rows
}

/// A sentence that takes several rows is indented after the first.
fn paragraph<'s>(
    label: &'static str,
    words: &str,
    entry: Option<&'s SummaryLine>,
    columns: usize,
) -> Vec<SummaryRow<'s>> {
    let room = columns.saturating_sub(GUTTER);
    let row = |label, text| SummaryRow {
        label: Some(label),
        text,
        entry,
    };
    let first = wrap(words, room).into_iter().next().unwrap_or_default();
    let rest = words.strip_prefix(first.as_str()).unwrap_or(words);
    let rest = wrap(rest.trim_start_matches(' '), room.saturating_sub(2));
    let rest = rest.into_iter().filter(|text| !text.is_empty());
    let rest = rest.map(|text| row("", format!("  {text}")));
    std::iter::once(row(label, first)).chain(rest).collect()
}

/// The steps that fit in `height` rows, and a count of the others.
fn steps(summary: &Summary, columns: usize, height: usize) -> Vec<SummaryRow<'_>> {
    let total = summary.steps.last().map_or(0, |(_, last, _)| *last);
    let mut rows = Vec::new();
    for (first, last, title) in &summary.steps {
        let label = if rows.is_empty() { "Steps" } else { "" };
        let words = if first == last {
            format!("{first}. {title}")
        } else {
            format!("{first}-{last}. {title}")
        };
        let own = paragraph(label, &words, None, columns);
        let is_last = *last == total;
        if rows.len() + own.len() + usize::from(!is_last) > height && *first != total {
            let noun = if rows.is_empty() { "step" } else { "more step" };
            rows.extend(paragraph(
                label,
                &count(total + 1 - first, noun),
                None,
                columns,
            ));
            break;
        }
        rows.extend(own);
    }
    rows
}

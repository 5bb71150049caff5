//! Owns the look of a confirmation: the plan itself, and below it the empty input field, whose default
//! is No. A destructive plan gets a distinct frame.

use super::{Confirm, Demand, Purpose};
use crate::dialogs::plan;
use crate::dialogs::view::{Lines, scrolled, width};
use crate::screen::Drawn;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::paint::{self, Focused};
use crate::widgets::summary::{self, SummaryRow};
use crate::widgets::text;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_commands::Need;
use rmqtop_model::Shown;
use rmqtop_runbooks::documents::summary::toll as count_toll;
use rmqtop_runbooks::{Action, Harm, Runbook, SummaryLine, Topic};
use std::ops::Range;

/// The rows of the frame, the rule and the hint.
const FRAME: u16 = 4;
/// A resumed run with up to this many steps is shown with its commands.
const FEW_STEPS: usize = 3;

/// Draws the confirmation.
pub(crate) fn draw(buf: &mut Buffer, body: Rect, scene: &Scene<'_>, confirm: &Confirm) -> Drawn {
    let columns = width(body, 104);
    let room = usize::from(columns.saturating_sub(4));
    let offer = offer(scene, confirm);
    let fields = confirm.demands.len().max(1) + usize::from(offer.is_some());
    let fields = u16::try_from(fields).unwrap_or(1);
    let height = usize::from(body.height.saturating_sub(fields + FRAME));
    let (lines, entries) = with_differences(scene, confirm, room, height);
    let needed = u16::try_from(lines.len()).unwrap_or(u16::MAX);
    let at = paint::middle(body, columns, needed.saturating_add(fields + FRAME + 1));
    let (role, word) = heading(confirm);
    let title = vec![
        scene.span(role, word),
        Span::styled(confirm.plan.action.brief(), scene.bold(Role::Text)),
        scene.span(Role::Dim, "  on "),
        Span::styled(
            format!(" {} ", confirm.plan.cluster),
            scene.theme.cluster(scene.app.setup.color.as_deref()).0,
        ),
    ];
    let inside = paint::frame(buf, at, scene, role, title);
    let bottom = fields + 2;
    let upper = Rect {
        height: inside.height.saturating_sub(bottom),
        ..inside
    };
    let fit = scrolled(buf, upper, scene, lines, confirm.scroll);
    let lower = paint::below(inside, upper.height);
    paint::rule(buf, lower, scene, Role::Faint);
    let first = confirm.scroll.0.min(fit.scroll_limit);
    let on_screen = first..first + fit.page.unwrap_or(0);
    paint::left(
        buf,
        paint::line(lower, 0),
        toll(scene, confirm, &entries, on_screen),
    );
    let questions = paint::below(lower, 1 + u16::from(offer.is_some()));
    if let Some(offer) = offer {
        paint::fitted(buf, paint::line(lower, 1), scene, offer);
    }
    let cursor = ask(buf, questions, scene, confirm);
    Drawn {
        fit,
        cursor,
        ..Drawn::default()
    }
}

fn only_copies(action: &Action) -> bool {
    matches!(action, Action::QueueExport { remove: None, .. })
}

/// The words and the colour of the frame.
fn heading(confirm: &Confirm) -> (Role, &'static str) {
    let (summary, runbook) = (&confirm.summary, Runbook::from(&confirm.plan.action));
    let mut entries = summary.entries.iter().chain([&summary.headline]);
    let names_loss = entries.any(|entry| matches!(entry.topic, Topic::Loss | Topic::Unranked));
    let has = |topic: Topic| summary.entries.iter().any(|entry| entry.topic == topic);
    let plan = &confirm.plan;
    let words = match plan.harm() {
        _ if matches!(confirm.purpose, Purpose::Abandon(_)) => "Abandon  ",
        Harm::Loss if names_loss => return (Role::Crit, "Destroys data  "),
        Harm::Loss => return (Role::Crit, "May destroy data  "),
        _ if runbook == Runbook::QueueLook || only_copies(&plan.action) => "Reads messages  ",
        Harm::None => "Change  ",
        Harm::Disruption if summary.saves => "Saves and removes  ",
        Harm::Disruption if plan.action.harm() == Harm::Loss => "Membership  ",
        Harm::Disruption if plan.steps.iter().any(|step| step.moves().is_some()) => {
            "Moves messages  "
        }
        Harm::Disruption
            if plan.action.harm() == Harm::None
                && !has(Topic::Outage)
                && (has(Topic::Loss) || has(Topic::PossibleLoss)) =>
        {
            "Risks messages  "
        }
        Harm::Disruption => "Disrupts service  ",
    };
    (Role::Frame, words)
}

/// Offers a look at the messages that a filter would remove.
fn offer(scene: &Scene<'_>, confirm: &Confirm) -> Option<Vec<Span<'static>>> {
    let look = confirm.look_at_matches()?;
    let queues = look.source_queues();
    let words = format!(" first shows the matches in {}", queues.first()?);
    Some(vec![
        Span::styled("tab", scene.bold(Role::Accent)),
        scene.span_raw(Role::Text, words),
    ])
}

/// Counts the losses and warnings that are not wholly on the screen. `rows` has the entry of each row that shows one.
fn toll(
    scene: &Scene<'_>,
    confirm: &Confirm,
    rows: &[Option<&SummaryLine>],
    on_screen: Range<usize>,
) -> Vec<Span<'static>> {
    let summary = &confirm.summary;
    let is_hidden = |entry: &&SummaryLine| {
        let is_own =
            |row: Option<&SummaryLine>| row.is_some_and(|shown| std::ptr::eq(shown, *entry));
        let own = || rows.iter().copied();
        let ends = own().position(is_own).zip(own().rposition(is_own));
        ends.is_none_or(|(first, last)| !on_screen.contains(&first) || !on_screen.contains(&last))
    };
    let hidden = std::iter::once(&summary.headline)
        .chain(&summary.entries)
        .filter(is_hidden);
    // With the details, the warnings stand among the checks.
    let hidden = hidden.filter(|entry| !confirm.shows_details || entry.topic != Topic::Warning);
    let is_loss = hidden.clone().any(|entry| entry.topic == Topic::Loss);
    let role = if is_loss { Role::Crit } else { Role::Warn };
    match count_toll(hidden) {
        _ if !matches!(confirm.purpose, Purpose::Run) => Vec::new(),
        Some(words) => vec![Span::styled(
            format!("not on screen: {words} "),
            scene.bold(role),
        )],
        None if summary.is_lossless && summary.assurance.is_none() => {
            vec![scene.span(Role::Text, "no loss expected ")]
        }
        None => Vec::new(),
    }
}

/// Like `shown`, below what has changed since the last confirmation, and what the checks have found.
fn with_differences<'c>(
    scene: &Scene<'_>,
    confirm: &'c Confirm,
    columns: usize,
    height: usize,
) -> (Lines, Vec<Option<&'c SummaryLine>>) {
    let mut news = Lines::new();
    for difference in confirm.offer.iter().flat_map(|offer| offer.news()) {
        let rows = text::wrap(&difference, columns.saturating_sub(2));
        let bullets = std::iter::once("- ").chain(std::iter::repeat("  "));
        news.extend(
            bullets
                .zip(rows)
                .map(|(bullet, row)| vec![scene.span_raw(Role::Warn, format!("{bullet}{row}"))]),
        );
    }
    if !news.is_empty() {
        let heading = "Nothing was sent, because this has changed while the plan waited:";
        news.insert(0, vec![Span::styled(heading, scene.bold(Role::Warn))]);
        news.push(Vec::new());
    }
    if let Some(assurance) = confirm.summary.assurance {
        let has_risk = confirm
            .summary
            .entries
            .iter()
            .any(|entry| entry.topic == Topic::PossibleLoss);
        let style = scene.bold(if has_risk { Role::Text } else { Role::Ok });
        let rows = text::wrap(assurance, columns).into_iter();
        news.extend(rows.map(|row| vec![Span::styled(row, style)]));
    }
    let (lines, entries) = shown(scene, confirm, columns, height.saturating_sub(news.len()));
    let entries = [vec![None; news.len()], entries].concat();
    ([news, lines].concat(), entries)
}

/// The text to read before confirming, and the entries of the summary that its first rows show.
fn shown<'c>(
    scene: &Scene<'_>,
    confirm: &'c Confirm,
    columns: usize,
    height: usize,
) -> (Lines, Vec<Option<&'c SummaryLine>>) {
    let (plan, short) = (&confirm.plan, &confirm.summary);
    let entries = |rows: &[SummaryRow<'c>]| rows.iter().map(|row| row.entry).collect();
    match &confirm.purpose {
        Purpose::Run if confirm.shows_details => (
            plan::details(scene, plan, short, columns),
            entries(&summary::effects(short, columns)),
        ),
        Purpose::Run => {
            let rows = summary::short(short, columns, height);
            (
                rows.iter().map(|row| plan::row(scene, row)).collect(),
                entries(&rows),
            )
        }
        Purpose::Resume(_) | Purpose::Abandon(_) => (of_run(scene, confirm, columns), Vec::new()),
    }
}

/// What the remaining steps of a run would do today, with a blank line below.
fn outlook(scene: &Scene<'_>, confirm: &Confirm, columns: usize) -> Lines {
    let Some(outlook) = confirm.outlook() else {
        return Lines::new();
    };
    let rows = summary::remaining(outlook, columns);
    let lines = rows.iter().map(|row| plan::row(scene, row));
    lines.chain([Vec::new()]).collect()
}

/// What is left of a run that is resumed or abandoned.
fn of_run(scene: &Scene<'_>, confirm: &Confirm, columns: usize) -> Lines {
    let heading = |words: String| vec![Span::styled(words, scene.bold(Role::Title))];
    // Lines keep their own indentation, so that the details of a step are below it.
    let wrapped = |words: &str| -> Lines {
        let bare = words.trim_start();
        let indent = 2 + words.len().saturating_sub(bare.len());
        let lines = text::wrap(bare, columns.saturating_sub(indent)).into_iter();
        let indented = |line| {
            let lead = Span::raw(" ".repeat(indent));
            vec![lead, scene.span_raw(Role::Text, line)]
        };
        lines.map(indented).collect()
    };
    match &confirm.purpose {
        Purpose::Run => Lines::new(),
        Purpose::Resume(review) => {
            let standing = review.record.standing().into_iter().flatten();
            let mut lines: Lines = standing.flat_map(|words| wrapped(&words)).collect();
            // A new loss must not be below the steps, where it would scroll out of sight.
            lines.splice(..0, outlook(scene, confirm, columns));
            lines.push(heading(format!(
                "Remaining steps of run {}",
                review.record.run
            )));
            // The commands of a long run are one key away.
            let is_short = confirm.shows_details || confirm.plan.steps.len() <= FEW_STEPS;
            for line in review
                .left
                .iter()
                .filter(|line| is_short || !line.starts_with(' '))
            {
                lines.extend(wrapped(line));
            }
            if confirm.shows_details || !confirm.is_judged() {
                lines.push(Vec::new());
                let title = "What the whole run does, as it was planned";
                lines.extend(plan::blast(scene, title, &confirm.plan, columns));
            }
            lines
        }
        Purpose::Abandon(record) => {
            let mut lines = vec![heading(format!("Run {}", record.run))];
            let end = record.outcome.as_ref().map_or_else(
                || "it did not finish: its process was killed".to_owned(),
                ToString::to_string,
            );
            lines.extend(wrapped(&end));
            lines.push(Vec::new());
            lines.extend(wrapped(
                "Nothing is sent, and the cluster stays as it is. The run cannot be resumed \
                 afterwards; its journal is kept.",
            ));
            lines.extend(
                record
                    .remains(&scene.app.model.aim)
                    .iter()
                    .flat_map(|line| wrapped(line)),
            );
            lines
        }
    }
}

fn ask(buf: &mut Buffer, area: Rect, scene: &Scene<'_>, confirm: &Confirm) -> Option<(u16, u16)> {
    if !confirm.arms_in(scene.now).is_zero() {
        let words = "read this first; the prompt follows in a moment";
        paint::left(
            buf,
            paint::line(area, 0),
            vec![scene.span(Role::Unknown, words)],
        );
        return None;
    }
    if confirm.awaits_consent {
        let words = vec![
            scene.span(Role::Warn, "This loses more than the plan named.  "),
            Span::styled("A", scene.bold(Role::Accent)),
            scene.span(Role::Dim, " accepts the loss   esc goes back"),
        ];
        paint::fitted(buf, paint::line(area, 0), scene, words);
        return None;
    }
    let mut cursor = None;
    if confirm.demands.is_empty() && !confirm.plan.is_advice() {
        let words = vec![
            scene.span(Role::Text, "Run this plan?  "),
            Span::styled("y", scene.bold(Role::Accent)),
            scene.span(Role::Dim, " yes   "),
            Span::styled("N", scene.bold(Role::Accent)),
            scene.span(Role::Dim, " no"),
        ];
        paint::left(buf, paint::line(area, 0), words);
    }
    for ((number, demand), at) in confirm.demands.iter().enumerate().zip(paint::lines(area)) {
        let focused = Focused::on(&number, &confirm.at());
        let x = field(buf, at, scene, confirm, demand, focused);
        if number == confirm.at() {
            cursor = Some((x.min(area.right().saturating_sub(1)), at.y));
        }
    }
    let hint = paint::line(area, area.height.saturating_sub(1));
    let spans = if let Some(objection) = &confirm.objection {
        vec![scene.span(Role::Warn, objection)]
    } else {
        let keys = [
            (!confirm.demands.is_empty()).then_some("enter confirms"),
            (!matches!(confirm.purpose, Purpose::Abandon(_))).then_some(if confirm.shows_details {
                "? summary"
            } else {
                "? notes, checks, commands"
            }),
            Some("esc goes back, nothing is done"),
        ];
        let keys: Vec<&str> = keys.into_iter().flatten().collect();
        vec![scene.span(Role::Dim, keys.join("   "))]
    };
    paint::fitted(buf, hint, scene, spans);
    cursor
}

/// Draws the field for a name that must be typed; returns the cursor's column.
fn field(
    buf: &mut Buffer,
    at: Rect,
    scene: &Scene<'_>,
    confirm: &Confirm,
    demand: &Demand,
    focused: Focused,
) -> u16 {
    let what = match &demand.need {
        Need::Target { kind, .. } => *kind,
        Need::Cluster(_) => "cluster",
    };
    let name = confirm.names(demand).next().unwrap_or_default();
    let typed = Shown::new(demand.field.text());
    let role = if confirm
        .names(demand)
        .any(|name| name == demand.field.text())
    {
        Role::Ok
    } else if confirm
        .names(demand)
        .any(|name| name.starts_with(demand.field.text()))
    {
        Role::Text
    } else {
        Role::Warn
    };
    let label = if focused == Focused::Yes {
        Role::Text
    } else {
        Role::Dim
    };
    let mut lead = vec![
        scene.span(label, format!("Type the {what}, ")),
        Span::styled(name.to_owned(), scene.bold(label)),
        scene.span(label, ": "),
    ];
    // The plan above has the name too.
    if paint::spans_width(&lead) + 10 > at.width {
        lead = vec![scene.span(label, format!("Type the {what}: "))];
    }
    let x = at.x + paint::spans_width(&lead);
    let mut spans = lead;
    spans.push(Span::styled(typed.as_str().to_owned(), scene.bold(role)));
    paint::left(buf, at, spans);
    if focused == Focused::Yes {
        let room = u16::try_from(name.len())
            .unwrap_or(u16::MAX)
            .saturating_add(2);
        let blank = Rect {
            x,
            width: room.min(at.right().saturating_sub(x)),
            ..at
        };
        buf.set_style(blank, scene.style(Role::Selection));
    }
    x + u16::try_from(demand.field.cursor()).unwrap_or(0)
}

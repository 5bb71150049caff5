//! Owns a plan and a refusal as lines: the checks, the losses, and the commands with their hosts.
//! Names are never shortened here.

use super::Scroll;
use super::view::{Lines, scrolled, width};
use crate::screen::Drawn;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::summary::GUTTER;
use crate::widgets::summary::{self, SummaryRow};
use crate::widgets::{paint, text, words};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_runbooks::effects::side_effects::is_refused_for_loss;
use rmqtop_runbooks::{Plan, Preflight, Refusal, Step, Summary, Topic};

/// Only losses and warnings have a colour.
pub(super) fn row(scene: &Scene<'_>, row: &SummaryRow<'_>) -> Vec<Span<'static>> {
    let role = match row.entry.map(|entry| entry.topic) {
        Some(Topic::Loss) => Role::Crit,
        Some(Topic::Outage | Topic::PossibleLoss | Topic::Warning) => Role::Warn,
        Some(Topic::Unranked | Topic::Interruption | Topic::Change) | None => Role::Text,
        Some(Topic::Background) => Role::Dim,
    };
    match row.label {
        None => vec![Span::styled(row.text.clone(), scene.bold(role))],
        Some(label) => vec![
            Span::styled(format!("{label:<GUTTER$}"), scene.bold(role)),
            scene.span_raw(role, row.text.as_str()),
        ],
    }
}

pub(super) fn details(scene: &Scene<'_>, plan: &Plan, short: &Summary, columns: usize) -> Lines {
    let effects = summary::effects(short, columns);
    let mut lines: Lines = effects.iter().map(|it| row(scene, it)).collect();
    lines.push(Vec::new());
    lines.push(heading(scene, "Checked"));
    lines.extend(preflight(scene, &plan.preflight, columns));
    lines.push(Vec::new());
    lines.push(heading(scene, "Steps"));
    for (number, step) in (1..).zip(&plan.steps) {
        lines.extend(step_lines(scene, number, step, columns));
    }
    lines
}

fn heading(scene: &Scene<'_>, words: &'static str) -> Vec<Span<'static>> {
    vec![Span::styled(words, scene.bold(Role::Title))]
}

/// The blast radius, in sentences.
pub(super) fn blast(scene: &Scene<'_>, title: &'static str, plan: &Plan, columns: usize) -> Lines {
    let mut lines = vec![heading(scene, title)];
    if plan.effects.is_empty() {
        lines.push(vec![scene.span(Role::Dim, "  nothing becomes unavailable")]);
    }
    for sentence in &plan.blast_radius() {
        for line in text::wrap(sentence, columns.saturating_sub(2)) {
            lines.push(vec![Span::raw("  "), scene.span_raw(Role::Text, line)]);
        }
    }
    lines
}

/// The checks with their results: first, and with their evidence, those that did not pass.
pub(super) fn preflight(scene: &Scene<'_>, checks: &[Preflight], columns: usize) -> Lines {
    let mut lines = Vec::new();
    let (quiet, loud): (Vec<&Preflight>, Vec<_>) = checks.iter().partition(|it| it.is_quiet());
    for check in loud.into_iter().chain(quiet) {
        let mark = words::verdict(check.verdict);
        let (quiet, (statement, evidence)) = (check.is_quiet(), check.statement());
        let role = if quiet { Role::Dim } else { Role::Text };
        let id = format!(" {:<3} ", check.id);
        let room = columns.saturating_sub(10 + mark.words.len());
        let mut wrapped = text::wrap(statement, room.max(20)).into_iter();
        let first = scene.span_raw(role, wrapped.next().unwrap_or_default());
        let mut line = vec![
            Span::raw("  "),
            scene.sign(mark.sign_role(), mark.glyph),
            scene.span_raw(Role::Dim, id),
        ];
        line.extend(if quiet {
            [first, scene.span(mark.role, format!("  {}", mark.words))]
        } else {
            [scene.span(mark.role, format!("{}: ", mark.words)), first]
        });
        lines.push(line);
        for rest in wrapped {
            lines.push(vec![Span::raw("        "), scene.span_raw(role, rest)]);
        }
        for why in evidence.iter().filter(|_| !quiet) {
            for line in text::wrap(why, columns.saturating_sub(10)) {
                lines.push(vec![
                    Span::raw("          "),
                    scene.span_raw(Role::Dim, line),
                ]);
            }
        }
    }
    lines
}

fn step_lines(scene: &Scene<'_>, number: usize, step: &Step, columns: usize) -> Lines {
    let mut lines = vec![vec![
        scene.span(Role::Dim, format!("  {number:>2} ")),
        scene.span_raw(Role::Text, step.title.as_str()),
        scene.span(
            Role::Dim,
            format!("  at most {}", format::age(step.deadline)),
        ),
    ]];
    let command = step
        .argv()
        .map_or_else(|| "waits; no command".to_owned(), |argv| argv.brief());
    let place = format!("{}: ", step.host);
    let indent = " ".repeat(5);
    let room = columns.saturating_sub(5 + text::width(&place));
    for (number, part) in text::wrap(&command, room.max(20)).into_iter().enumerate() {
        let lead = if number == 0 {
            scene.span_raw(Role::Dim, place.as_str())
        } else {
            Span::raw(" ".repeat(text::width(&place)))
        };
        lines.push(vec![
            Span::raw(indent.clone()),
            lead,
            scene.span_raw(Role::Info, part),
        ]);
    }
    lines
}

/// The runbooks that the open refusal names, with the keys that lead to their plans.
fn alternatives(scene: &Scene<'_>) -> Lines {
    let (all, selected) = scene.app.alternatives();
    let rows = all.iter().enumerate().map(|(index, suggestion)| {
        let (key, verb, role) = if index == selected {
            ("<fix>", "plans", Role::Text)
        } else {
            ("<next-list>", "selects", Role::Dim)
        };
        vec![
            scene.span(Role::Accent, format!("  {}", scene.app.with_keys(key))),
            scene.span_raw(role, format!(" {verb} {}", suggestion.label())),
        ]
    });
    rows.collect()
}

/// Draws a refusal: the reason, all checks, and what to do instead.
pub(super) fn refusal(
    buf: &mut Buffer,
    body: Rect,
    scene: &Scene<'_>,
    refusal: &Refusal,
    scroll: Scroll,
) -> Drawn {
    let columns = width(body, 100);
    let room = usize::from(columns.saturating_sub(4));
    let mut lines: Lines = Vec::new();
    for line in text::wrap(&refusal.reason, room) {
        lines.push(vec![Span::styled(line, scene.bold(Role::Crit))]);
    }
    if let Some(instead) = refusal.advice() {
        lines.push(Vec::new());
        lines.push(heading(scene, "Do this first, or instead"));
        for line in text::wrap(instead, room.saturating_sub(2)) {
            lines.push(vec![Span::raw("  "), scene.span_raw(Role::Text, line)]);
        }
    }
    lines.extend(alternatives(scene));
    // The reason stands above, and the checks that passed are one key away.
    let is_shown = |check: &&Preflight| {
        scene.app.shows_commands
            || !(check.is_quiet() || check.evidence == [refusal.reason.as_str()])
    };
    let checks: Vec<Preflight> = refusal.preflight.iter().filter(is_shown).cloned().collect();
    if !checks.is_empty() {
        lines.push(Vec::new());
        lines.push(heading(scene, "Checked"));
        lines.extend(preflight(scene, &checks, room));
    }
    let height = u16::try_from(lines.len())
        .unwrap_or(u16::MAX)
        .saturating_add(4);
    let at = paint::middle(body, columns, height);
    let title = vec![
        scene.span(Role::Crit, "Refused  "),
        Span::styled(refusal.action.clone(), scene.bold(Role::Text)),
    ];
    let mut inside = paint::frame(buf, at, scene, Role::Frame, title);
    let last = paint::line(inside, inside.height.saturating_sub(1));
    let hint = if is_refused_for_loss(&refusal.preflight) {
        "nothing was done  A accepts the loss  <poll> retries  <details> checks  esc goes back"
    } else {
        "nothing was done   <poll> tries again   <details> all checks   esc goes back"
    };
    paint::fitted(
        buf,
        last,
        scene,
        vec![scene.span(Role::Dim, scene.app.with_keys(hint))],
    );
    inside.height = inside.height.saturating_sub(1);
    Drawn {
        fit: scrolled(buf, inside, scene, lines, scroll),
        ..Drawn::default()
    }
}

//! Owns the look of a form: questions with their answers, faults directly below them, and the
//! equivalent command line.

use super::policy::view;
use super::{Form, FormField, Input};
use crate::dialogs::view::{Lines, width};
use crate::screen::Drawn;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::paint::{self, Focused};
use crate::widgets::{table, text};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::{Rmqtop, Shown};
use rmqtop_runbooks::{Choice, Hint};

/// Columns before an answer: for the cursor, and for the labels.
pub(super) const MARGIN: u16 = 2;
pub(super) const LABELS: u16 = 16;
/// The minimum number of question lines shown.
const FEW: usize = 5;
/// Lines taken by the frame, the runbook's description, and the gaps between the parts.
const AROUND: u16 = 5;

/// Draws the form.
pub(crate) fn draw(buf: &mut Buffer, body: Rect, scene: &Scene<'_>, form: &Form) -> Drawn {
    if let Some(keys) = form.key_rows() {
        return view::draw(buf, body, scene, form, keys);
    }
    let columns = width(body, 92);
    let room = usize::from(columns.saturating_sub(4));
    let (answers, focus) = answers(scene, form, room);
    let mut bottom = bottom(scene, form, room);
    let rows = u16::try_from(answers.len()).unwrap_or(u16::MAX);
    // Questions, help and keys come first, but the outlook gets two lines even if the questions
    // must then scroll.
    let used = bottom.len() + usize::from(AROUND);
    let free = usize::from(body.height).saturating_sub(used);
    let least = free.saturating_sub(FEW).min(2);
    let most = free.saturating_sub(answers.len()).max(least);
    bottom.splice(0..0, outlook(scene, form, room, most));
    let below = u16::try_from(bottom.len()).unwrap_or(u16::MAX);
    let height = rows.saturating_add(below).saturating_add(AROUND);
    let at = paint::middle(body, columns, height);
    let inside = paint::frame(buf, at, scene, Role::Frame, title(scene, form));
    let words = text::cut_end(form.spec.words, room, scene.theme.sign(Glyph::Ellipsis));
    let known_as = form.spec.known_as.first().copied().unwrap_or_default();
    paint::fitted(
        buf,
        paint::line(inside, 0),
        scene,
        vec![
            scene.span(Role::Dim, format!("{words}  ")),
            scene.span(Role::Info, known_as),
        ],
    );
    let list = Rect {
        height: inside.height.saturating_sub(below + 3),
        ..paint::below(inside, 2)
    };
    let cursor = put(buf, list, scene, answers, focus);
    let lower = paint::below(inside, inside.height.saturating_sub(below));
    for (line, at) in bottom.into_iter().zip(paint::lines(lower)) {
        paint::left(buf, at, line);
    }
    Drawn {
        cursor,
        ..Drawn::default()
    }
}

pub(super) fn title(scene: &Scene<'_>, form: &Form) -> Vec<Span<'static>> {
    let mut title = vec![Span::styled(form.spec.name, scene.bold(Role::Title))];
    if let Some(node) = &form.node {
        title.push(Span::styled(format!(" {node}"), scene.bold(Role::Text)));
    }
    if let Some(name) = form.policy_name() {
        title.push(Span::styled(
            format!(" {}", Shown::new(name)),
            scene.bold(Role::Text),
        ));
    }
    if form.is_draft() {
        title.push(scene.span(Role::Warn, "  your earlier draft, not applied"));
    }
    title
}

/// The line with the cursor, and the cursor's column if it is in a text.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Focus {
    pub(super) line: usize,
    pub(super) column: Option<u16>,
}

/// Draws the answers, scrolled to the cursor; returns the position of the cursor.
pub(super) fn put(
    buf: &mut Buffer,
    list: Rect,
    scene: &Scene<'_>,
    lines: Lines,
    focus: Focus,
) -> Option<(u16, u16)> {
    let height = usize::from(list.height);
    let first = table::first_shown(lines.len(), focus.line, height);
    let mut cursor = None;
    let shown = lines.into_iter().enumerate().skip(first);
    for ((number, line), at) in shown.zip(paint::lines(list)) {
        if number == focus.line {
            paint::select(buf, at, scene, Focused::Yes);
            let edge = at.right().saturating_sub(1);
            let place = |column: u16| (at.x.saturating_add(column).min(edge), at.y);
            cursor = focus.column.map(place);
        }
        let inner = Rect {
            x: at.x + MARGIN,
            width: at.width.saturating_sub(MARGIN),
            ..at
        };
        paint::fitted(buf, inner, scene, line);
    }
    cursor
}

pub(super) fn answers(scene: &Scene<'_>, form: &Form, room: usize) -> (Lines, Focus) {
    let (at, row) = form.at();
    let columns = room.saturating_sub(usize::from(MARGIN + LABELS));
    let mut lines: Lines = Vec::new();
    let mut focus = Focus::default();
    for (number, field) in form.fields.iter().enumerate() {
        if let Input::Keys(keys) = &field.input {
            focus = view::definition(scene, form, keys, &mut lines, columns).unwrap_or(focus);
            continue;
        }
        if number == at {
            focus.line = lines.len() + row;
            if let Input::Text(field) = &field.input {
                let (_, column) = around("", field.cursor(), columns);
                let before = u16::try_from(column).unwrap_or(u16::MAX);
                focus.column = Some(MARGIN.saturating_add(LABELS).saturating_add(before));
            }
        }
        let focused = Focused::on(&number, &at);
        lines.extend(answer(scene, field, focused, columns));
        lines.extend(place(scene, field, columns).filter(|_| focused == Focused::Yes));
        if let Some(fault) = form.fault_of(field) {
            lines.extend(below(scene, Role::Warn, &fault, columns));
        }
        for hint in &field.hints {
            match hint {
                Hint::Doubt(words) => lines.extend(below(scene, Role::Warn, words, columns)),
                // A policy's matches stay, in one line that leaves room for its keys.
                Hint::Effect(words) if focused == Focused::No && form.key_rows().is_some() => {
                    lines.push(vec![indent(), scene.span_raw(Role::Dim, words.as_str())]);
                }
                Hint::Fact(words) | Hint::Effect(words) if focused == Focused::Yes => {
                    lines.extend(below(scene, Role::Info, words, columns));
                }
                // Once the form is complete, the outlook replaces this hint.
                Hint::Effect(words) if form.outlook.is_empty() => {
                    lines.extend(below(scene, Role::Dim, words, columns));
                }
                Hint::Fact(_) | Hint::Effect(_) | Hint::Fault(_) => {}
            }
        }
        if focused == Focused::Yes && !field.completions.is_empty() {
            let words = field.completions.iter().map(|it| it.word.as_str());
            let words = format!("tab {}", words.collect::<Vec<_>>().join("  "));
            lines.push(vec![indent(), scene.span(Role::Accent, words)]);
        }
    }
    (lines, focus)
}

/// A marker below the character where an answer is invalid, if that character is visible.
fn place(scene: &Scene<'_>, field: &FormField, columns: usize) -> Option<Vec<Span<'static>>> {
    let at = field.hints.iter().find_map(|hint| match hint {
        Hint::Fault(at) => Some(*at),
        Hint::Fact(_) | Hint::Effect(_) | Hint::Doubt(_) => None,
    })?;
    let Input::Text(text) = &field.input else {
        return None;
    };
    let before: String = text.text().chars().take(at.saturating_sub(1)).collect();
    let skipped = text.cursor() - around("", text.cursor(), columns).1;
    let gap = text::width(&before).checked_sub(skipped)?;
    let sign = format!("{}^", " ".repeat(gap));
    Some(vec![indent(), scene.span(Role::Warn, sign)])
}

/// A sentence below an answer.
pub(super) fn below(scene: &Scene<'_>, role: Role, words: &str, columns: usize) -> Lines {
    let lines = text::wrap(words, columns).into_iter();
    lines
        .map(|line| vec![indent(), scene.span_raw(role, line)])
        .collect()
}

/// The part of a text around the cursor that fits, and the column of the cursor in it.
pub(super) fn around(text: &str, cursor: usize, columns: usize) -> (String, usize) {
    let skipped = (cursor + 1).saturating_sub(columns);
    let mut column = 0;
    let kept = text.chars().filter(|c| {
        let is_kept = column >= skipped;
        column += text::width(c.encode_utf8(&mut [0; 4]));
        is_kept
    });
    (kept.collect(), cursor - skipped)
}

fn indent() -> Span<'static> {
    Span::raw(" ".repeat(usize::from(LABELS)))
}

/// The rows of one question.
fn answer(scene: &Scene<'_>, field: &FormField, focused: Focused, columns: usize) -> Lines {
    let role = match focused {
        Focused::Yes => Role::Text,
        Focused::No => Role::Dim,
    };
    let label = scene.span(
        role,
        format!("{:<w$}", field.arg.label(), w = usize::from(LABELS)),
    );
    match &field.input {
        Input::Text(text) => {
            let hidden = field
                .arg
                .is_password()
                .then(|| "*".repeat(text::width(text.text())));
            let typed = Shown::new(hidden.as_deref().unwrap_or(text.text()));
            let typed = match focused {
                Focused::Yes => around(typed.as_str(), text.cursor(), columns).0,
                Focused::No => typed.to_string(),
            };
            vec![vec![label, Span::styled(typed, scene.bold(Role::Text))]]
        }
        Input::Keys(_) => vec![vec![label]],
        Input::Pick { choices, at } => {
            let mut line = vec![label];
            line.extend(picked(scene, choices, *at, focused));
            vec![line]
        }
        Input::Marks {
            choices, marked, ..
        } => {
            let lead = std::iter::once(label).chain(std::iter::repeat_with(indent));
            let rows = choices.iter().enumerate().zip(lead);
            rows.map(|((number, choice), lead)| {
                let (sign, role) = if marked.contains(&number) {
                    ("[x] ", Role::Text)
                } else {
                    ("[ ] ", Role::Dim)
                };
                vec![
                    lead,
                    scene.span(Role::Accent, sign),
                    scene.span_raw(role, choice.words.as_str()),
                    scene.span(Role::Dim, format!("  {}", choice.note)),
                ]
            })
            .collect()
        }
    }
}

/// `‹ rabbit@rabbit-node1 ›  running   2 of 3`.
fn picked(
    scene: &Scene<'_>,
    choices: &[Choice],
    at: usize,
    focused: Focused,
) -> Vec<Span<'static>> {
    let Some(choice) = choices.get(at) else {
        return vec![scene.span(Role::Warn, "there is nothing to choose from")];
    };
    let arrow = match focused {
        Focused::Yes => Role::Accent,
        Focused::No => Role::Faint,
    };
    let mut spans = vec![
        scene.span(arrow, "‹ "),
        Span::styled(choice.words.clone(), scene.bold(Role::Text)),
        scene.span(arrow, " ›"),
        scene.span(Role::Dim, format!("  {}", choice.note)),
    ];
    if choices.len() > 1 {
        let words = format!("   {} of {}", at + 1, choices.len());
        spans.push(scene.span(Role::Faint, words));
    }
    spans
}

/// The help for the current question, the command line, and the keys.
fn bottom(scene: &Scene<'_>, form: &Form, room: usize) -> Lines {
    let (at, _) = form.at();
    let field = form.fields.get(at);
    let mut lines: Lines = Vec::new();
    let help = field.map_or("", |field| field.arg.help);
    lines.extend(
        text::wrap(help, room)
            .into_iter()
            .map(|line| vec![scene.span(Role::Dim, line)]),
    );
    if !form.is_route() {
        lines.push(Vec::new());
        lines.extend(command(scene, form, room));
        lines.push(Vec::new());
    }
    let mut keys = vec![if form.is_route() {
        "enter goes on to publish one"
    } else {
        "enter shows the plan"
    }];
    match field.map(|field| &field.input) {
        Some(Input::Pick { .. }) => keys.push("left/right choose"),
        Some(Input::Marks { .. }) => keys.push("space marks"),
        Some(Input::Text(_) | Input::Keys(_)) | None => {}
    }
    if form.fields.iter().map(FormField::rows).sum::<usize>() > 1 {
        keys.push("up/down move");
    }
    if form.has_body() {
        keys.push("ctrl-o $EDITOR");
    }
    keys.push(if form.discards() {
        "esc discards"
    } else {
        "esc goes back"
    });
    let words = keys.join("   ");
    lines.push(vec![scene.span(Role::Dim, words)]);
    lines
}

/// What a run would change, in at most `most` lines.
pub(super) fn outlook(scene: &Scene<'_>, form: &Form, room: usize, most: usize) -> Lines {
    let sentences = form.outlook.iter().filter_map(|hint| match hint {
        Hint::Doubt(words) => Some((Role::Warn, words)),
        Hint::Fact(words) if form.is_route() => Some((Role::Dim, words)),
        Hint::Fact(words) | Hint::Effect(words) => Some((Role::Text, words)),
        Hint::Fault(_) => None,
    });
    let (cut, mut later) = (scene.theme.sign(Glyph::Ellipsis), sentences.clone().count());
    let mut rows = Vec::new();
    for (role, words) in sentences.take(most) {
        later -= 1;
        // A long list of names must not push out the next sentence, which may be about a loss.
        let free = most - rows.len();
        let mut lines = text::wrap(words, room);
        let kept = free.saturating_sub(later).min(lines.len());
        let rest = lines.split_off(kept.saturating_sub(1)).join(" ");
        lines.push(if free == 1 && later > 0 {
            let more = if form.is_route() {
                " more in rmqtop route"
            } else {
                " more in the plan"
            };
            text::cut_end(
                &format!("{rest} {cut}"),
                room.saturating_sub(more.len()),
                cut,
            ) + more
        } else {
            text::cut_end(&rest, room, cut)
        });
        rows.extend(lines.into_iter().map(|line| (role, line)));
    }
    let gap = (1..most).contains(&rows.len()).then(Vec::new);
    let lines = rows
        .into_iter()
        .map(|(role, row)| vec![scene.span_raw(role, row)]);
    lines.chain(gap).collect()
}

/// The equivalent command line, or the reason why it cannot be run.
pub(super) fn command(scene: &Scene<'_>, form: &Form, room: usize) -> Lines {
    let wrapped = |role: Role, words: &str| -> Lines {
        let lines = text::wrap(words, room).into_iter();
        lines.map(|line| vec![scene.span_raw(role, line)]).collect()
    };
    let aim = &scene.app.model.aim;
    match scene.app.form_action(form, scene.at) {
        Ok(action) => {
            let whole = wrapped(Role::Info, &aim.bare(Rmqtop::run(&action)));
            // More lines would push the questions off a small screen.
            if whole.len() <= 3 {
                whole
            } else {
                wrapped(Role::Info, &aim.bare(Rmqtop::run(action.brief())))
            }
        }
        Err(fault) if fault.key.is_none() => {
            wrapped(Role::Warn, &format!("not now: {}", fault.words))
        }
        // The reason is shown below its field, or nothing was typed yet.
        Err(_) => vec![vec![scene.span(Role::Faint, "rmqtop run …")]],
    }
}

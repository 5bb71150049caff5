//! Draws a procedure: the form for its parameters, its outline, and its checklist below the live cluster.

use super::{Checklist, ParameterForm, ProcedureDialog, ProcedureEntry, Stage};
use crate::dialogs::Scroll;
use crate::dialogs::run::cluster_rows;
use crate::dialogs::view::{Lines, scrolled, width};
use crate::keys::availability::Availability;
use crate::screen::Drawn;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::words::Mark;
use crate::widgets::{paint, text};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::Shown;
use rmqtop_runbooks::record::procedure::report::UNCHECKED;
use rmqtop_runbooks::{
    FailureChoice, Outline, ProcedureRecord, ProcedureRequest, ProcedureStepState,
};

/// The columns before a step's text: its sign and its number.
const INDENT: usize = 6;

pub(crate) fn draw(
    buf: &mut Buffer,
    body: Rect,
    scene: &Scene<'_>,
    dialog: &ProcedureDialog,
) -> Drawn {
    match &dialog.stage {
        Stage::Form(form) => draw_form(buf, body, scene, dialog, form),
        Stage::Outline(outline) => draw_outline(buf, body, scene, dialog, outline),
        Stage::Checklist(list) => {
            draw_checklist(buf, body, scene, dialog, list).unwrap_or_default()
        }
    }
}

/// In the palette or the action menu.
pub(crate) fn entry_row(scene: &Scene<'_>, entry: &ProcedureEntry) -> Vec<Span<'static>> {
    vec![
        scene.span_raw(Role::Text, format!("{:<28}  ", entry.label())),
        scene.span_raw(Role::Dim, entry.title.as_str()),
    ]
}

fn wrapped(scene: &Scene<'_>, role: Role, words: &str, room: usize) -> Lines {
    let lines = words
        .lines()
        .flat_map(|line| text::wrap(Shown::new(line).as_str(), room));
    lines.map(|line| vec![scene.span_raw(role, line)]).collect()
}

fn title(scene: &Scene<'_>, name: &str) -> Vec<Span<'static>> {
    vec![
        scene.span(Role::Title, "Procedure  "),
        Span::styled(Shown::new(name).to_string(), scene.bold(Role::Text)),
    ]
}

/// Draws `lines` at the bottom of `area`, and returns what is left above them.
fn draw_bottom(buf: &mut Buffer, area: Rect, scene: &Scene<'_>, lines: Lines) -> Rect {
    let height = area
        .height
        .saturating_sub(u16::try_from(lines.len()).unwrap_or(u16::MAX));
    for (line, row) in lines
        .into_iter()
        .zip(paint::lines(paint::below(area, height)))
    {
        paint::fitted(buf, row, scene, line);
    }
    Rect { height, ..area }
}

fn draw_form(
    buf: &mut Buffer,
    body: Rect,
    scene: &Scene<'_>,
    dialog: &ProcedureDialog,
    form: &ParameterForm,
) -> Drawn {
    let columns = width(body, 90);
    let room = usize::from(columns.saturating_sub(4));
    let (mut lines, mut cursor) = (Vec::new(), None);
    if let Some(procedure) = &form.procedure {
        lines = wrapped(scene, Role::Text, &procedure.title, room);
        let names = procedure.parameters.iter().map(|known| known.name.len());
        let gutter = names.max().unwrap_or(0) + 2;
        lines.push(Vec::new());
        for (place, (parameter, field)) in procedure.parameters.iter().zip(&form.fields).enumerate()
        {
            let is_selected = place == form.selected;
            if is_selected {
                cursor = Some((gutter + field.cursor(), lines.len()));
            }
            let role = if is_selected { Role::Accent } else { Role::Dim };
            lines.push(vec![
                scene.span_raw(role, format!("{:<gutter$}", parameter.name)),
                scene.span_raw(Role::Text, Shown::new(field.text()).as_str()),
                scene.span_raw(Role::Faint, format!("   {}", Shown::new(&parameter.help))),
            ]);
        }
    }
    let mut bottom = wrapped(
        scene,
        Role::Crit,
        dialog.error.as_deref().unwrap_or_default(),
        room,
    );
    let hint = match &form.procedure {
        _ if dialog.is_waiting => "checking its steps and your rights   esc closes",
        Some(_) => "enter goes on to its outline; nothing starts before that   esc closes",
        None => "esc closes",
    };
    bottom.push(vec![scene.span(Role::Dim, hint)]);
    let height = u16::try_from(lines.len() + bottom.len() + 3).unwrap_or(u16::MAX);
    let inside = paint::frame(
        buf,
        paint::middle(body, columns, height),
        scene,
        Role::Frame,
        title(scene, &form.name),
    );
    let rest = draw_bottom(buf, inside, scene, bottom);
    let first = cursor.map_or(0, |(_, line)| {
        (line + 1).saturating_sub(usize::from(rest.height))
    });
    for (line, row) in lines.into_iter().skip(first).zip(paint::lines(rest)) {
        paint::fitted(buf, row, scene, line);
    }
    let place = |(column, line): (usize, usize)| {
        let x = rest.x + u16::try_from(column).ok()?.min(rest.width);
        Some((x, rest.y + u16::try_from(line - first).ok()?))
    };
    Drawn {
        cursor: cursor.filter(|_| rest.height > 0).and_then(place),
        ..Drawn::default()
    }
}

/// A step in full, with what became of it.
pub(crate) fn step_lines(
    scene: &Scene<'_>,
    record: &ProcedureRecord,
    step: usize,
    room: usize,
) -> Lines {
    let (glyph, role) = match record.state(step) {
        ProcedureStepState::Pending => (Glyph::Info, Role::Dim),
        ProcedureStepState::Running => (Glyph::Expected, Role::Expected),
        ProcedureStepState::Undecided => (Glyph::Warning, Role::Warn),
        ProcedureStepState::Done => (Glyph::Well, Role::Ok),
        ProcedureStepState::Skipped => (Glyph::Resting, Role::Dim),
    };
    let room = room.saturating_sub(INDENT);
    let task = record.step_lines(step);
    let task = task.iter().flat_map(|line| text::folded(line, room));
    let mut lines: Lines = task
        .map(|line| vec![scene.span_raw(Role::Text, line)])
        .collect();
    let note = record.note(step).filter(|note| !note.is_empty());
    if let Some((note, last)) = note.zip(lines.last_mut()) {
        if usize::from(paint::spans_width(last)) + text::width(&note) + 3 <= room {
            last.push(scene.span_raw(role, format!("   {note}")));
        } else {
            lines.extend(wrapped(scene, role, &note, room));
        }
    }
    for (place, line) in lines.iter_mut().enumerate() {
        let before = match place {
            0 => vec![
                scene.sign(role, glyph),
                scene.span_raw(Role::Dim, format!("{:>3}. ", step + 1)),
            ],
            _ => vec![Span::raw(" ".repeat(INDENT))],
        };
        line.splice(..0, before);
    }
    lines
}

fn draw_outline(
    buf: &mut Buffer,
    body: Rect,
    scene: &Scene<'_>,
    dialog: &ProcedureDialog,
    outline: &Outline,
) -> Drawn {
    let (record, columns) = (&outline.record, width(body, 120));
    let room = usize::from(columns.saturating_sub(4));
    let mut lines = wrapped(scene, Role::Title, &record.procedure.title, room);
    lines.extend(wrapped(scene, Role::Dim, &record.values_line(), room));
    lines.extend((0..record.attempts.len()).flat_map(|step| step_lines(scene, record, step, room)));
    let unchecked = record.has_commands_left().then_some(UNCHECKED);
    for warning in outline.warnings.iter().map(String::as_str).chain(unchecked) {
        lines.extend(wrapped(scene, Role::Warn, warning, room));
    }
    let refusal = dialog.error.as_ref().or(outline.refusal.as_ref());
    let mut bottom = refusal.map_or_else(Vec::new, |reason| {
        wrapped(
            scene,
            Role::Crit,
            &format!("It cannot start: {reason}"),
            room,
        )
    });
    let height = u16::try_from(lines.len() + bottom.len() + 4).unwrap_or(u16::MAX);
    let inside = paint::frame(
        buf,
        paint::middle(body, columns, height),
        scene,
        Role::Frame,
        title(scene, &record.name()),
    );
    bottom.push(Vec::new());
    let rest = draw_bottom(buf, inside, scene, bottom);
    let fit = scrolled(buf, rest, scene, lines, dialog.scroll);
    let first = record.next_step().unwrap_or_default() + 1;
    let hint = if refusal.is_some() {
        "esc goes back".to_owned()
    } else if dialog.scroll.0 < fit.scroll_limit {
        "read to the end before you start it: PgDn   esc goes back, nothing is done".to_owned()
    } else {
        format!("y starts at step {first}   esc goes back, nothing is done")
    };
    draw_bottom(
        buf,
        inside,
        scene,
        vec![vec![scene.span(Role::Accent, hint)]],
    );
    Drawn {
        fit,
        ..Drawn::default()
    }
}

/// Where it stands, with a sign.
pub(crate) fn mark(record: &ProcedureRecord) -> Mark {
    let (glyph, role, words) = match record.next_step() {
        None if record.has_gaps() => (Glyph::Warning, Role::Warn, "done in part".to_owned()),
        None => (Glyph::Well, Role::Ok, "done".to_owned()),
        Some(_) if record.abandoned_by.is_some() => {
            (Glyph::Resting, Role::Dim, "closed".to_owned())
        }
        Some(step) if record.is_live => {
            let words = format!("step {} of {}", step + 1, record.attempts.len());
            (Glyph::Expected, Role::Expected, words)
        }
        Some(_) => (Glyph::Warning, Role::Warn, "unfinished".to_owned()),
    };
    Mark { glyph, role, words }
}

/// What the procedure waits for, and the keys that answer.
fn prompt(
    scene: &Scene<'_>,
    dialog: &ProcedureDialog,
    list: &Checklist,
) -> (Option<String>, String) {
    let app = scene.app;
    let Some(active) = app.procedures.active(&list.run) else {
        let keys = match app.can_be_resumed(&list.run) {
            _ if dialog.is_waiting => "checking what is left   esc closes",
            Availability::Disabled(_) => "enter shows all output   esc closes",
            Availability::Enabled if list.asks_to_abandon => {
                "y closes it for good, with these steps undone   n keeps it"
            }
            Availability::Enabled => {
                "r resumes it   x abandons it   enter shows all output   esc closes"
            }
        };
        return (dialog.error.clone(), keys.to_owned());
    };
    let (question, keys) = match &active.request {
        _ if active.interrupts > 0 => (
            None,
            "stopping; ctrl-c again ends a running command".to_owned(),
        ),
        Some(ProcedureRequest::Question(question)) => {
            (Some(question.clone()), "y yes   n no, stop here".to_owned())
        }
        Some(ProcedureRequest::Decision(words)) => (
            Some(words.clone()),
            FailureChoice::KEYS.replace(", ", "   ") + "   enter shows all output",
        ),
        request => {
            let is_held = matches!(
                request,
                Some(ProcedureRequest::Plan(_) | ProcedureRequest::Resume(_))
            );
            let held = app
                .forbids_any()
                .filter(|_| is_held)
                .map(|reason| format!("It waits: {reason}"));
            (
                held,
                "ctrl-c stops after this step   esc leaves it running, <run> comes back".to_owned(),
            )
        }
    };
    (question, app.with_keys(&keys))
}

fn draw_heading(buf: &mut Buffer, row: Rect, scene: &Scene<'_>, record: &ProcedureRecord) {
    let role = mark(record).role;
    paint::rule(buf, row, scene, role);
    let mut heading = vec![scene.span(role, "─ ")];
    heading.extend(title(scene, &record.name()));
    heading.push(scene.span_raw(role, format!("  {}", record.standing())));
    heading.push(scene.span_raw(Role::Dim, format!("  {} ", record.run)));
    paint::fitted(buf, row, scene, heading);
}

fn draw_checklist(
    buf: &mut Buffer,
    body: Rect,
    scene: &Scene<'_>,
    dialog: &ProcedureDialog,
    list: &Checklist,
) -> Option<Drawn> {
    let record = scene.app.procedures.records.get(&list.run)?;
    let area = paint::below(body, cluster_rows(body, scene));
    draw_heading(buf, paint::line(area, 0), scene, record);
    let inside = Rect {
        x: area.x + 1,
        width: area.width.saturating_sub(1),
        ..paint::below(area, 1)
    };
    let room = usize::from(inside.width);
    let (question, keys) = prompt(scene, dialog, list);
    let mut bottom = wrapped(scene, Role::Warn, &question.unwrap_or_default(), room);
    // The step above has a long question in full.
    bottom.truncate(usize::from(inside.height / 2));
    bottom.push(vec![scene.span(Role::Accent, keys)]);
    let rest = draw_bottom(buf, inside, scene, bottom);
    let height = usize::from(rest.height).saturating_sub(1);
    let current = record.next_step();
    let (mut lines, mut followed) = (Vec::new(), usize::MAX);
    for step in 0..record.attempts.len() {
        let (start, is_current) = (lines.len(), Some(step) == current);
        lines.extend(step_lines(scene, record, step, room));
        let is_live = matches!(
            record.state(step),
            ProcedureStepState::Running | ProcedureStepState::Pending
        );
        let live = scene
            .app
            .procedures
            .active(&list.run)
            .filter(|_| is_live && is_current);
        let output = live
            .map(|active| &active.output)
            .or(record.last_attempt(step).map(|attempt| &attempt.output));
        let output = output.map_or(&[][..], Vec::as_slice);
        // The operator may be asked about the output of the step before.
        let most = match () {
            () if list.shows_all_output => usize::MAX,
            () if is_current => height.saturating_sub(lines.len() - start).max(1),
            () if step + 1 == current.unwrap_or(record.attempts.len()) => (height / 2).max(1),
            () => 0,
        };
        let shown = output.iter().skip(output.len().saturating_sub(most));
        lines.extend(shown.map(|line| {
            vec![
                Span::raw(" ".repeat(INDENT)),
                scene.span_raw(Role::Dim, Shown::new(line).as_str()),
            ]
        }));
        if is_current {
            followed = (lines.len() + 1).saturating_sub(height).min(start);
        }
    }
    let scroll = if dialog.scroll == Scroll::default() && !list.shows_all_output {
        Scroll(followed)
    } else {
        dialog.scroll
    };
    Some(Drawn {
        fit: scrolled(buf, rest, scene, lines, scroll),
        ..Drawn::default()
    })
}

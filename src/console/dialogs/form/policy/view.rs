//! Draws the policy editor: on top what the policy does to the queues, then its fields and a row for each key, and
//! below them the help for the row with the cursor. The parts keep their heights, so that nothing jumps while one types.

use crate::dialogs::form::view::{
    Focus, LABELS, MARGIN, answers, around, below, command, outlook, put, title,
};
use crate::dialogs::form::{Form, Input, KeyRow, KeyRows};
use crate::dialogs::view::{Lines, indented, width};
use crate::screen::Drawn;
use crate::screen::scene::Scene;
use crate::state::policies::KEEP_NAME;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::paint::{self, Focused};
use crate::widgets::{table, text};
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::Span;
use ratatui::widgets::{Clear, Widget};
use rmqtop_forecast::KeptKeys;
use rmqtop_forecast::policies::in_force::{PREVIEWED, previewed};
use rmqtop_model::text::words::{and, some};
use rmqtop_model::{PolicyTarget, Shown};

/// The columns of a key's name and of its value. Longer ones push the rest of their row.
const NAMES: usize = 26;
const VALUES: usize = 18;
/// From this height there is room for a longer outlook, and for the command line.
const TALL: u16 = 28;

pub(crate) fn draw(
    buf: &mut Buffer,
    body: Rect,
    scene: &Scene<'_>,
    form: &Form,
    keys: &KeyRows,
) -> Drawn {
    let at = paint::middle(body, width(body, 112), 46);
    let role = if form.exposure.lapses.is_empty() {
        Role::Frame
    } else {
        Role::Warn
    };
    let inside = paint::frame(buf, at, scene, role, title(scene, form));
    let room = usize::from(inside.width);
    let is_tall = inside.height >= TALL;
    let [top, middle, help_area, command_area, bar] = Layout::vertical([
        Constraint::Length(if is_tall { 6 } else { 4 }),
        Constraint::Fill(1),
        Constraint::Length(if room < 72 { 3 } else { 2 }),
        Constraint::Length(if is_tall { 3 } else { 0 }),
        Constraint::Length(1),
    ])
    .areas(inside);
    let row = form.key_line().and_then(|line| keys.row_at(line));
    let is_complete = scene.app.form_action(form, scene.at).is_ok();
    let parts = [
        (top, effects(scene, form, keys, top)),
        (
            help_area,
            wrapped(scene, Role::Dim, &help(form, keys, row), room),
        ),
        (
            command_area,
            if is_complete {
                command(scene, form, room)
            } else {
                Lines::new()
            },
        ),
        (bar, vec![key_bar(scene, form, keys, row)]),
    ];
    for (area, lines) in parts {
        for (line, at) in lines.into_iter().zip(paint::lines(area)) {
            paint::fitted(buf, at, scene, line);
        }
    }
    draw_rows(buf, middle, scene, form, row)
}

/// The fields and keys between two rules. The lower rule names `row`, the key with the cursor.
fn draw_rows(
    buf: &mut Buffer,
    area: Rect,
    scene: &Scene<'_>,
    form: &Form,
    row: Option<&KeyRow>,
) -> Drawn {
    let rule = Constraint::Length(1);
    let [upper_rule, list, lower_rule] =
        Layout::vertical([rule, Constraint::Fill(1), rule]).areas(area);
    let (lines, focus) = answers(scene, form, usize::from(list.width));
    let height = usize::from(list.height);
    let hidden = lines
        .len()
        .saturating_sub(table::first_shown(lines.len(), focus.line, height) + height);
    paint::rule(buf, upper_rule, scene, Role::Faint);
    paint::rule(buf, lower_rule, scene, Role::Faint);
    if let Some(heading) = row.and_then(heading) {
        paint::left(buf, lower_rule, vec![scene.span(Role::Text, heading)]);
    }
    if hidden > 0 {
        paint::right(
            buf,
            lower_rule,
            vec![scene.span(Role::Dim, format!(" {hidden} more below"))],
        );
    }
    Drawn {
        cursor: put(buf, list, scene, lines, focus),
        ..Drawn::default()
    }
}

fn wrapped(scene: &Scene<'_>, role: Role, words: &str, room: usize) -> Lines {
    text::wrap(words, room)
        .into_iter()
        .map(|line| vec![scene.span_raw(role, line)])
        .collect()
}

/// Draws the offer that belongs to the plan or refusal on screen, if it has one. Returns the area that is left above it.
pub(crate) fn offer_kept_keys(buf: &mut Buffer, body: Rect, scene: &Scene<'_>) -> Rect {
    let Some(kept) = scene.app.kept_keys() else {
        return body;
    };
    let area = paint::middle(body, width(body, 104), 24);
    let lines = keep_offer(scene, kept, usize::from(area.width.saturating_sub(4)));
    let height = u16::try_from(lines.len()).unwrap_or(u16::MAX).min(3);
    let [rest, offer] =
        Layout::vertical([Constraint::Fill(1), Constraint::Length(height)]).areas(area);
    Clear.render(area, buf);
    buf.set_style(area, scene.theme.ground());
    for (line, at) in lines.into_iter().zip(paint::lines(indented(offer))) {
        paint::fitted(buf, at, scene, line);
    }
    rest
}

/// The key that keeps mirroring or dead-lettering, and what it keeps.
fn keep_offer(scene: &Scene<'_>, kept: &KeptKeys, room: usize) -> Lines {
    let indent = KEEP_NAME.len() + 1;
    let mut lines = wrapped(
        scene,
        Role::Text,
        &format!("keeps {kept}"),
        room.saturating_sub(indent),
    );
    for (number, line) in lines.iter_mut().enumerate() {
        let key = if number == 0 { KEEP_NAME } else { "" };
        line.insert(
            0,
            Span::styled(padded(key, indent), scene.bold(Role::Accent)),
        );
    }
    lines
}

/// The lost safeguards, then the other changes; or what the form still lacks.
fn effects(scene: &Scene<'_>, form: &Form, keys: &KeyRows, area: Rect) -> Lines {
    let room = usize::from(area.width);
    let mut lines = Lines::new();
    let extent = if previewed(&scene.app.model).1 {
        format!("of the first {PREVIEWED}, ")
    } else {
        String::new()
    };
    for lapse in &form.exposure.lapses {
        let words = format!(" {extent}{}: {}", lapse.headline(), some(&lapse.queues));
        lines.push(vec![
            scene.sign(Role::Warn, Glyph::Warning),
            Span::styled(words, scene.bold(Role::Warn)),
        ]);
    }
    if let Some(kept) = &form.exposure.kept {
        lines.extend(keep_offer(scene, kept, room));
    }
    match scene.app.form_action(form, scene.at) {
        Ok(_) => {}
        Err(fault) if fault.key.is_none() => lines.extend(command(scene, form, room)),
        Err(fault) => {
            let next = match fault.key {
                Some("name") => {
                    "Name the policy and set a key, to see what changes for the queues."
                }
                _ if keys.names_set().next().is_none() => {
                    "Set a key, to see what changes for the queues."
                }
                _ => "Complete the values, to see what changes for the queues.",
            };
            let rule = "A queue follows only the matching policy with the highest priority. The keys of several policies are never merged.";
            lines.extend(wrapped(scene, Role::Text, next, room));
            lines.extend(wrapped(scene, Role::Dim, rule, room));
        }
    }
    let free = usize::from(area.height).saturating_sub(lines.len());
    lines.extend(outlook(scene, form, room, free));
    lines
}

/// `max-length, for classic and quorum queues`.
fn heading(row: &KeyRow) -> Option<String> {
    let kinds = match row.guide?.key()?.of {
        [kind @ (PolicyTarget::Exchanges | PolicyTarget::Streams)] => kind.to_string(),
        kinds if kinds.contains(&PolicyTarget::Streams) => "queues and streams".to_owned(),
        kinds => format!("{} queues", and(kinds)),
    };
    Some(format!("{}, for {kinds} ", row.name))
}

fn help(form: &Form, keys: &KeyRows, row: Option<&KeyRow>) -> String {
    match row.map(|row| row.guide) {
        Some(Some(guide)) => guide
            .units()
            .into_iter()
            .chain([guide.details])
            .collect::<Vec<_>>()
            .join(" "),
        Some(None) => {
            "rmqtop does not know this key, and sends it as it is. Its value is JSON, or else text."
                .to_owned()
        }
        None if form.key_line().is_some() => {
            let release = keys.version.as_ref().map_or_else(
                || "all releases".to_owned(),
                |version| format!("RabbitMQ {version}"),
            );
            format!(
                "Below are the keys of {release}. Type to find one, or KEY=VALUE to add any. Pasted JSON replaces all keys."
            )
        }
        None => form
            .fields
            .get(form.at().0)
            .map_or_default(|field| field.arg.about()),
    }
}

fn key_bar(
    scene: &Scene<'_>,
    form: &Form,
    keys: &KeyRows,
    row: Option<&KeyRow>,
) -> Vec<Span<'static>> {
    let field = form.fields.get(form.at().0);
    let has_choices = row.is_some_and(|row| !row.choices().is_empty())
        || field.is_some_and(|field| matches!(field.input, Input::Pick { .. }));
    let (enter, escape) = match keys.is_searching() {
        true if keys.has_typed_definition() => ("sets these keys", "cancels"),
        true => ("goes to the key", "cancels"),
        false if form.discards() => ("plan", "discards"),
        false => ("plan", "back"),
    };
    let hints = [
        Some(("enter", enter)),
        Some(("esc", escape)),
        Some(("up/down", "move")),
        has_choices.then_some(("left/right", "choose")),
        (!has_choices && row.is_some_and(KeyRow::is_set)).then_some(("ctrl-u", "unset")),
        (!keys.is_searching()).then_some(("ctrl-f", "find a key")),
    ];
    let spans = |(key, words)| {
        [
            scene.span(Role::Accent, key),
            scene.span(Role::Dim, format!(" {words}  ")),
        ]
    };
    hints.into_iter().flatten().flat_map(spans).collect()
}

/// At least one space follows the text.
fn padded(words: &str, columns: usize) -> String {
    format!(
        "{words}{}",
        " ".repeat(columns.saturating_sub(text::width(words)).max(1))
    )
}

/// Appends the search line and the keys to `lines`; returns the cursor if one of them has it.
pub(crate) fn definition(
    scene: &Scene<'_>,
    form: &Form,
    keys: &KeyRows,
    lines: &mut Lines,
    columns: usize,
) -> Option<Focus> {
    let cursor = form.key_line();
    let focus_at = |line: usize, column: usize| Focus {
        line,
        column: u16::try_from(usize::from(MARGIN) + column).ok(),
    };
    let (typed, column) = around(
        Shown::new(keys.search.text()).as_str(),
        keys.search.cursor(),
        columns,
    );
    let mut focus =
        (cursor == Some(0)).then(|| focus_at(lines.len(), usize::from(LABELS) + column));
    let role = if focus.is_some() {
        Role::Text
    } else {
        Role::Dim
    };
    lines.push(vec![
        scene.span(role, padded("keys", usize::from(LABELS))),
        match some(keys.names_set()) {
            _ if keys.is_searching() => Span::styled(typed, scene.bold(Role::Text)),
            names if names.is_empty() || focus.is_some() => {
                scene.span(Role::Faint, "type to find a key, or paste JSON")
            }
            names => scene.span_raw(Role::Dim, names),
        },
    ]);
    if let Some(fault) = form
        .objection
        .as_ref()
        .filter(|fault| focus.is_some() && fault.key == Some("definition"))
    {
        lines.extend(below(scene, Role::Warn, &fault.words, columns));
    } else if keys.row_at(1).is_none() {
        lines.extend(below(scene, Role::Dim, "no key matches", columns));
    }
    for (row, line) in keys.listed().zip(1..) {
        let focused = Focused::on(&Some(line), &cursor);
        let (spans, column) = key_row(scene, row, focused, columns + usize::from(LABELS));
        if cursor == Some(line) {
            focus = Some(focus_at(lines.len(), column));
        }
        lines.push(spans);
        // A value that is still being typed is no mistake yet.
        let is_finished = cursor != Some(line) || form.objection.is_some();
        if let Some(words) = keys
            .fault_of(row)
            .filter(|_| is_finished)
            .or_else(|| keys.doubt_of(row))
        {
            let parts = text::wrap(&words, columns + usize::from(LABELS) - 4).into_iter();
            lines.extend(parts.map(|line| vec![scene.span_raw(Role::Warn, format!("    {line}"))]));
        }
    }
    focus
}

/// The name, value and meaning of a key, and the column of its cursor.
fn key_row(
    scene: &Scene<'_>,
    row: &KeyRow,
    focused: Focused,
    room: usize,
) -> (Vec<Span<'static>>, usize) {
    let is_focused = focused == Focused::Yes;
    let is_choosing = is_focused && !row.choices().is_empty();
    let role = if is_focused || row.is_set() {
        Role::Text
    } else {
        Role::Dim
    };
    let (names, values) = if room > 90 {
        (NAMES + 7, VALUES + 12)
    } else {
        (NAMES, VALUES)
    };
    let mut spans = vec![scene.span_raw(role, padded(&format!("  {}", row.name), names))];
    spans.extend(is_choosing.then(|| scene.span(Role::Accent, "‹ ")));
    let start = usize::from(paint::spans_width(&spans));
    let cursor = if is_focused { row.field.cursor() } else { 0 };
    let (value, column) = around(
        Shown::new(row.field.text()).as_str(),
        cursor,
        room.saturating_sub(start).max(1),
    );
    spans.push(if is_choosing && !row.is_set() {
        scene.span(Role::Dim, "not set")
    } else {
        Span::styled(value, scene.bold(Role::Text))
    });
    spans.extend(is_choosing.then(|| scene.span(Role::Accent, " ›")));
    let conversion = row
        .guide
        .and_then(|guide| guide.conversion(row.field.text()));
    spans.extend(conversion.map(|other| scene.span(Role::Dim, format!(" ({other})"))));
    let used = usize::from(paint::spans_width(&spans));
    spans.push(Span::raw(padded("", (names + values).saturating_sub(used))));
    spans.push(scene.span(
        Role::Dim,
        row.guide.map_or("sent as it is", |guide| guide.meaning),
    ));
    (spans, start + column)
}

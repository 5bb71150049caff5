//! Owns the look of the action menu, and of the wait for a plan.

use super::{ActionMenu, MenuRow};
use crate::dialogs::Surveying;
use crate::dialogs::view::{self, indented, width};
use crate::keys::availability::Availability;
use crate::keys::text_field::Field;
use crate::runbooks::offers::Offer;
use crate::screen::Drawn;
use crate::screen::scene::Scene;
use crate::state::msg::Fit;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::paint::{self, Focused};
use crate::widgets::summary::awaited;
use crate::widgets::table::first_shown;
use crate::widgets::text;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::Shown;
use rmqtop_model::text::format;
use rmqtop_runbooks::Harm;

/// The widths of the columns for names and for the corresponding rabbitmqctl commands.
const NAMES: usize = 20;
const KNOWN_AS: usize = 26;
/// The room for a description; without it, the rabbitmqctl commands are shown only during a search.
const WORDS: usize = 52;

/// Draws the action menu: one row per runbook, scrolled if there are too many, and below them
/// either the full reason why the selected one is not available, or how to confirm it.
pub(crate) fn actions(buf: &mut Buffer, body: Rect, scene: &Scene<'_>, menu: &ActionMenu) -> Drawn {
    let columns = width(body, 104);
    let room = usize::from(columns.saturating_sub(6));
    let about = description(scene, menu, room);
    let bottom = u16::try_from(about.len()).unwrap_or(1).max(1) + 2;
    let rows = menu.rows();
    // As high as the complete menu, so that typing does not move it.
    let all = u16::try_from(whole(menu)).unwrap_or(u16::MAX);
    let at = paint::middle(body, columns, all.saturating_add(bottom + 4));
    let inside = paint::frame(buf, at, scene, Role::Frame, title(scene, menu));
    let cursor = prompt(buf, paint::line(inside, 0), scene, menu);
    let list = Rect {
        height: inside.height.saturating_sub(2 + bottom),
        ..paint::below(inside, 2)
    };
    let first = draw_rows(buf, list, scene, menu, &rows);
    let below = rows.len().saturating_sub(first + usize::from(list.height));
    more(buf, at, scene, [first, below]);
    let below = paint::below(inside, inside.height.saturating_sub(bottom - 1));
    for ((role, line), row) in about.into_iter().zip(paint::lines(below)) {
        paint::left(buf, indented(row), vec![scene.span(role, line)]);
    }
    let hint = match menu.selected().map(|offer| &offer.availability) {
        Some(Availability::Enabled) => {
            "enter shows its plan first; nothing is done before that   esc closes"
        }
        Some(Availability::Disabled(_)) => "this is not available now   esc closes",
        None if menu.selected_procedure().is_some() => "enter shows its outline first   esc closes",
        None if rows.is_empty() => "esc shows all again",
        None => "↓ or typing selects one   esc closes",
    };
    let hint_row = paint::line(inside, inside.height.saturating_sub(1));
    paint::fitted(buf, hint_row, scene, vec![scene.span(Role::Dim, hint)]);
    Drawn {
        cursor: Some(cursor),
        fit: Fit {
            page: Some(usize::from(list.height)),
            ..Fit::default()
        },
        ..Drawn::default()
    }
}

/// The rows of the menu before anything is typed.
fn whole(menu: &ActionMenu) -> usize {
    let mut unfiltered = menu.clone();
    unfiltered.field = Field::default();
    unfiltered.rows().len().max(8)
}

fn title(scene: &Scene<'_>, menu: &ActionMenu) -> Vec<Span<'static>> {
    let mut title = vec![scene.span(Role::Title, "Actions on ")];
    if let Some(node) = &menu.node {
        title.push(Span::styled(node.to_string(), scene.bold(Role::Text)));
        let view = scene.app.model.node(node, scene.at);
        title.push(Span::raw("  "));
        title.extend(scene.mark(&scene.node_mark(&view)));
    } else if let Some(first) = menu.things.first() {
        let words = match menu.things.len() {
            1 => Shown::new(&first.name()).to_string(),
            many => format!("{} marked rows", format::count(many as u64)),
        };
        title.push(Span::styled(words, scene.bold(Role::Text)));
    } else {
        let name = scene.app.setup.cluster.clone();
        title.push(scene.span(Role::Title, "the cluster "));
        title.push(Span::styled(name, scene.bold(Role::Text)));
    }
    title
}

/// The typed text; returns the position of the cursor.
fn prompt(buf: &mut Buffer, at: Rect, scene: &Scene<'_>, menu: &ActionMenu) -> (u16, u16) {
    let typed = Shown::new(menu.field.text());
    let spans = if menu.field.text().is_empty() {
        let unanswered = menu.unanswered.as_ref();
        let unanswered =
            unanswered.map(|id| format!(" no automatic fix: the details of {id} say what to do;"));
        let words = " type to find any runbook: reset, join_cluster";
        vec![
            scene.span(Role::Accent, "/"),
            scene.span(Role::Warn, unanswered.unwrap_or_default()),
            scene.span(Role::Faint, words),
        ]
    } else {
        vec![
            scene.span(Role::Accent, "/"),
            scene.span_raw(Role::Text, typed.as_str()),
        ]
    };
    paint::fitted(buf, at, scene, spans);
    let x = at.x + 1 + u16::try_from(menu.field.cursor()).unwrap_or(0);
    (x.min(at.right().saturating_sub(1)), at.y)
}

/// Returns how many rows are above the first one on screen.
fn draw_rows(
    buf: &mut Buffer,
    list: Rect,
    scene: &Scene<'_>,
    menu: &ActionMenu,
    rows: &[MenuRow<'_>],
) -> usize {
    if rows.is_empty() {
        let words = view::unmatched(menu.field.text(), "no runbook has this name");
        paint::left(buf, indented(list), vec![scene.span(Role::Warn, words)]);
    }
    let is_selected = |row: &MenuRow<'_>| matches!(row, MenuRow::Offer(place, _) | MenuRow::Procedure(place, _) if *place == menu.selected);
    let selected = rows.iter().position(is_selected).unwrap_or(0);
    let first = first_shown(rows.len(), selected, usize::from(list.height));
    for (row, at) in rows.iter().skip(first).zip(paint::lines(list)) {
        match row {
            MenuRow::Unavailable => {
                paint::left(buf, at, vec![scene.span(Role::Dim, "Not possible now")]);
            }
            MenuRow::Heading(group) => {
                let mut words = group.title().to_owned();
                let mut offers = menu.offers.iter().map(|offer| offer.spec);
                let is_of_nodes = offers.any(|it| it.group == *group && it.is_on_node());
                if menu.node.is_none() && is_of_nodes {
                    words.push_str(", for a node you choose");
                }
                paint::left(buf, at, vec![scene.span(Role::Dim, words)]);
            }
            MenuRow::Procedure(_, entry) => {
                if is_selected(row) {
                    paint::select(buf, at, scene, Focused::Yes);
                }
                paint::fitted(
                    buf,
                    indented(at),
                    scene,
                    crate::dialogs::procedure::view::entry_row(scene, entry),
                );
            }
            MenuRow::Offer(_, offer) => {
                if is_selected(row) {
                    paint::select(buf, at, scene, Focused::Yes);
                }
                let inner = indented(at);
                paint::left(buf, inner, offer_row(scene, menu, offer, inner.width));
            }
        }
    }
    first
}

/// Shows in the lower edge of the frame how much of the menu is not on screen.
fn more(buf: &mut Buffer, frame: Rect, scene: &Scene<'_>, counts: [usize; 2]) {
    let parts = counts
        .into_iter()
        .zip(["above", "below"])
        .filter(|(count, _)| *count > 0);
    let parts: Vec<String> = parts
        .map(|(count, side)| format!("{count} more {side}"))
        .collect();
    if !parts.is_empty() {
        let edge = Rect {
            width: frame.width.saturating_sub(2),
            ..paint::line(frame, frame.height.saturating_sub(1))
        };
        let words = format!(" {} ", parts.join(", "));
        paint::right(buf, edge, vec![scene.span(Role::Accent, words)]);
    }
}

fn offer_row(
    scene: &Scene<'_>,
    menu: &ActionMenu,
    offer: &Offer,
    columns: u16,
) -> Vec<Span<'static>> {
    let cut = scene.theme.sign(Glyph::Ellipsis);
    let (name, known, doc) = match &offer.availability {
        Availability::Enabled => (Role::Text, Role::Info, offer.spec.words.to_owned()),
        // The line below says once why nothing can be done.
        Availability::Disabled(_) if scene.app.forbids_any().is_some() => {
            (Role::Dim, Role::Dim, offer.spec.words.to_owned())
        }
        Availability::Disabled(reason) => (Role::Dim, Role::Dim, format!("not now: {reason}")),
    };
    let known_as = offer.spec.known_as.first().copied().unwrap_or_default();
    let mut room = usize::from(columns).saturating_sub(NAMES);
    let mut row = vec![scene.span(name, format!("{:<NAMES$}", offer.spec.name))];
    if room >= KNOWN_AS + WORDS || !menu.field.text().is_empty() {
        room = room.saturating_sub(KNOWN_AS);
        let known_as = text::cut_end(known_as, KNOWN_AS - 1, cut);
        row.push(scene.span(known, format!("{known_as:<KNOWN_AS$}")));
    }
    row.push(scene.span(Role::Dim, text::cut_end(&doc, room, cut)));
    row
}

/// The details of the selected runbook, in full, because the list may cut them.
fn description(scene: &Scene<'_>, menu: &ActionMenu, room: usize) -> Vec<(Role, String)> {
    let Some(offer) = menu.selected() else {
        let reason = scene
            .app
            .forbids_any()
            .into_iter()
            .flat_map(|reason| text::wrap(&reason, room));
        return reason.map(|line| (Role::Warn, line)).collect();
    };
    let (role, words) = match (&offer.availability, offer.harm) {
        (Availability::Disabled(reason), _) => (
            Role::Warn,
            format!(
                "not now: {}",
                scene.app.with_demo_hint(offer.spec, reason, scene.now)
            ),
        ),
        (Availability::Enabled, Some(Harm::Loss)) => (
            Role::Warn,
            "can destroy data: its plan says whether it does".to_owned(),
        ),
        (Availability::Enabled, Some(Harm::Disruption)) => (
            Role::Dim,
            "can disrupt service: its plan says whether it does".to_owned(),
        ),
        (Availability::Enabled, None | Some(Harm::None)) => {
            (Role::Dim, "its plan says how to confirm it".to_owned())
        }
    };
    let known_as = offer.spec.known_as.first().map(|it| format!(" ({it})"));
    let does = format!(
        "{}{}: {}",
        offer.spec.name,
        known_as.unwrap_or_default(),
        offer.spec.words
    );
    let parts = [(Role::Text, does), (role, words)];
    let wrapped = parts.into_iter().flat_map(|(role, words)| {
        let lines = text::wrap(&words, room).into_iter();
        lines.map(move |line| (role, line))
    });
    wrapped.collect()
}

/// Draws the wait for a plan.
pub(crate) fn surveying(
    buf: &mut Buffer,
    body: Rect,
    scene: &Scene<'_>,
    asked: &Surveying,
) -> Drawn {
    let at = paint::middle(body, width(body, 76), 5);
    let title = vec![Span::styled(asked.action.brief(), scene.bold(Role::Title))];
    let inside = paint::frame(buf, at, scene, Role::Frame, title);
    let elapsed = format::stopwatch(scene.now.since(asked.since));
    let room = usize::from(inside.width).saturating_sub(elapsed.len() + 2);
    let words = text::cut_end(&awaited(&scene.app.awaited), room, "...");
    let spans = vec![
        scene.span(Role::Text, words),
        scene.span(Role::Dim, format!("  {elapsed}")),
    ];
    paint::left(buf, paint::line(inside, 0), spans);
    let hint = if scene.app.recheck == Some(asked.ticket) {
        "confirmed; it runs if the plan still holds   esc cancels"
    } else {
        "nothing is changed   esc cancels"
    };
    paint::left(
        buf,
        paint::line(inside, 2),
        vec![scene.span(Role::Dim, hint)],
    );
    Drawn::default()
}

//! Shows the selected row of a short list below it. A pane writes sections of the row's details, the most important
//! first; this fits them into the free rows, and gives the rest to the charts.

use super::Page;
use super::parts::{self, DetailPart, GAP};
use crate::dialogs::Modal;
use crate::dialogs::view::Lines;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::chart::level::{self, Level};
use crate::widgets::list::Listing;
use crate::widgets::paint::{self, Focused};
use crate::widgets::{table, text};
use jiff::Timestamp;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rmqtop_model::text::words::count;
use rmqtop_model::{Shown, Subject};

/// With fewer rows a preview gives way to its list. They include its title and the empty row above.
const LEAST_ROWS: u16 = 8;
const LOWEST_CHART: usize = 4;
const HIGHEST_CHART: usize = 22;

/// What a page has in addition when it is a preview.
#[derive(Debug, Default)]
pub(super) struct Preview {
    title: String,
    rows: usize,
    charts: Vec<Level>,
    /// How many parts stand above the charts.
    lead: usize,
}

/// Draws the table of `L`, and its selected row below.
pub(crate) fn draw_with_table<L: Listing>(
    buf: &mut Buffer,
    area: Rect,
    scene: &Scene<'_>,
    write: fn(&mut Page<'_>, &Subject),
) {
    let rows = scene.app.state_of(L::ID).index().len().max(1) + 1;
    let most = (area.height / 2).max(LEAST_ROWS);
    let height = u16::try_from(rows).unwrap_or(most).min(most);
    if area.height < height + LEAST_ROWS {
        return table::draw::<L>(buf, area, scene);
    }
    table::draw::<L>(buf, Rect { height, ..area }, scene);
    draw::<L>(buf, paint::below(area, height), scene, write);
}

/// Draws the selected row of `L`, if there is room.
pub(crate) fn draw<L: Listing>(
    buf: &mut Buffer,
    area: Rect,
    scene: &Scene<'_>,
    write: fn(&mut Page<'_>, &Subject),
) {
    let is_covered = scene
        .app
        .modals
        .iter()
        .any(|modal| matches!(modal, Modal::Detail(..)));
    if area.height < LEAST_ROWS || is_covered {
        return;
    }
    let state = scene.app.state_of(L::ID);
    let rows = L::rows(scene.app, scene.at);
    let Some(row) = state
        .index()
        .get(state.selected())
        .and_then(|row| rows.get(*row))
    else {
        return;
    };
    let subject = L::subject(row);
    let body = Rect {
        x: area.x + 1,
        width: area.width.saturating_sub(2),
        ..paint::below(area, 2)
    };
    let mut page = Page {
        scene: scene.clone(),
        columns: usize::from(body.width),
        parts: Vec::new(),
        preview: Some(Preview {
            title: subject.name(),
            rows: usize::from(body.height),
            ..Preview::default()
        }),
    };
    write(&mut page, &subject);
    let preview = page.preview.unwrap_or_default();
    let title = Shown::new(&preview.title);
    let title = vec![paint::title(scene, title.as_str(), Focused::No)];
    paint::section(buf, paint::below(area, 1), scene, title, Focused::No);
    for (line, at) in preview
        .arrange(scene, page.parts, body.width)
        .into_iter()
        .zip(paint::lines(body))
    {
        paint::fitted(buf, at, scene, line);
    }
}

impl Preview {
    fn arrange(&self, scene: &Scene<'_>, mut parts: Vec<DetailPart>, width: u16) -> Lines {
        let spread = parts.iter().enumerate().find_map(|(place, part)| {
            let DetailPart::Spread(columns, each) = part else {
                return None;
            };
            Some((place, usize::from(*columns), *each))
        });
        let (from, columns, each) = spread.unwrap_or((parts.len(), 1, width));
        let sections = sections(scene, parts.split_off(from));
        let middle = render(scene, parts.split_off(self.lead.min(from)));
        let mut lines = render(scene, parts);
        let free = self.rows.saturating_sub(lines.len() + middle.len());
        let least = if self.charts.is_empty() {
            0
        } else {
            (self.rows * 2 / 5).clamp(LOWEST_CHART + 1, HIGHEST_CHART)
        };
        let gap = usize::from(free < self.rows || least > 0);
        let below = fill(scene, sections, columns, free.saturating_sub(least + gap));
        let mut below = paint::beside(scene, below, each, GAP);
        if gap > 0 && !below.is_empty() {
            below.insert(0, Vec::new());
        }
        if !self.charts.is_empty() {
            let height = free.saturating_sub(below.len()).min(HIGHEST_CHART);
            let height = u16::try_from(height)
                .ok()
                .filter(|_| height >= LOWEST_CHART);
            lines.extend(level::lines(
                scene,
                &self.charts,
                width,
                height.unwrap_or(1),
            ));
        }
        lines.extend(middle.into_iter().chain(below));
        shorten(scene, lines, self.rows)
    }
}

fn render(scene: &Scene<'_>, parts: Vec<DetailPart>) -> Lines {
    parts::sheet(parts, None, None, scene).lines
}

fn sections(scene: &Scene<'_>, parts: Vec<DetailPart>) -> Vec<Lines> {
    let mut sections: Vec<Vec<DetailPart>> = Vec::new();
    for part in parts
        .into_iter()
        .filter(|part| !matches!(part, DetailPart::Spread(..)))
    {
        match sections.last_mut() {
            Some(section) if !matches!(part, DetailPart::Heading(_)) => section.push(part),
            Some(_) | None => sections.push(vec![part]),
        }
    }
    sections
        .into_iter()
        .map(|section| render(scene, section))
        .collect()
}

/// Puts each section into the shortest column, unless hardly more than its heading would fit.
fn fill(scene: &Scene<'_>, sections: Vec<Lines>, columns: usize, rows: usize) -> Vec<Lines> {
    let mut columns = vec![Lines::new(); columns];
    for section in sections {
        let Some(column) = columns.iter_mut().min_by_key(|column| column.len()) else {
            break;
        };
        let gap = (!column.is_empty()).then(Vec::new);
        let room = rows.saturating_sub(column.len() + usize::from(gap.is_some()));
        if room >= section.len().min(4) {
            column.extend(gap.into_iter().chain(shorten(scene, section, room)));
        }
    }
    columns
}

fn shorten(scene: &Scene<'_>, mut lines: Lines, rows: usize) -> Lines {
    if lines.len() > rows {
        let hidden = lines.split_off(rows.saturating_sub(1)).len();
        let words = format!("  … {}", count(hidden, "more line"));
        lines.push(vec![scene.span(Role::Dim, words)]);
    }
    lines
}

impl Page<'_> {
    /// How many rows a preview has; `None` for details, which scroll.
    pub(crate) fn preview_rows(&self) -> Option<usize> {
        Some(self.preview.as_ref()?.rows)
    }

    pub(crate) fn width(&self) -> usize {
        self.columns
    }

    /// Replaces the row's name above a preview.
    pub(crate) fn set_title(&mut self, title: String) {
        if let Some(preview) = &mut self.preview {
            preview.title = title;
        }
    }

    /// Puts charts here in a preview, without those that have no sample.
    pub(crate) fn levels(&mut self, mut charts: Vec<Level>) {
        charts.retain(|chart| chart.points.iter().any(|(_, value)| value.is_some()));
        if let Some(preview) = &mut self.preview {
            preview.charts = charts;
            preview.lead = self.parts.len();
        }
    }

    /// Writes a sentence after `lead`, with its further rows indented.
    pub(crate) fn item(&mut self, lead: &str, role: Role, words: &str) {
        let indent = text::width(lead);
        let leads = std::iter::once(lead).chain(std::iter::repeat(""));
        let rows = leads.zip(text::wrap(words, self.columns.saturating_sub(indent + 2)));
        let rows = rows
            .map(|(lead, row)| {
                vec![
                    self.scene.span(Role::Dim, format!("  {lead:indent$}")),
                    self.scene.span_raw(role, row),
                ]
            })
            .collect();
        self.parts
            .push(DetailPart::Wrapped(format!("{lead}{words}"), rows));
    }

    /// The time of day, with the day unless it is today.
    pub(crate) fn clock(&self, at: Timestamp) -> String {
        let zone = &self.scene.app.setup.zone;
        let time = zone.to_datetime(at);
        let is_today = time.date() == zone.to_datetime(self.scene.at.wall).date();
        time.strftime(if is_today { "%T" } else { "%b %-d %T" })
            .to_string()
    }
}

//! Owns the list of findings: worst first, in words, with the key for the remedy of the selected
//! one.

mod calm;
mod minor;

use super::overview::ranking::Line;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::list::Health;
use crate::state::views::FINDINGS;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::{self, Listing};
use crate::widgets::paint::{self, Focused};
use crate::widgets::{table, text, words};
use calm::{nothing, stuck_vip};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;
use ratatui::text::Span;
use rmqtop_diagnosis::{Finding, Severity};
use rmqtop_model::{Moment, Subject};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// A finding, and its position among those of the same rule about the same thing.
#[derive(Debug, Clone, Copy)]
pub(super) struct FindingRow<'a> {
    finding: &'a Finding,
    nth: usize,
}

/// The keys go on from the findings to the queues of the Overview.
#[derive(Debug, Clone, Copy)]
pub(super) enum FindingsLine<'a> {
    Finding(FindingRow<'a>),
    Queue(&'a Line),
}

#[derive(Debug)]
pub(super) struct Findings;

impl Listing for Findings {
    type Row<'a> = FindingsLine<'a>;

    const ID: &'static str = FINDINGS;

    fn rows(app: &App, _at: Moment) -> Cow<'_, [FindingsLine<'_>]> {
        let mut seen: BTreeMap<(&str, &Subject), usize> = BTreeMap::new();
        let is_listed =
            |finding: &&Finding| finding.consequence_of.is_none() || !finding.is_in_family;
        let found = app.findings.iter().filter(is_listed).map(|finding| {
            let next = seen.entry((finding.id(), &finding.subject)).or_default();
            let nth = *next;
            *next += 1;
            FindingsLine::Finding(FindingRow { finding, nth })
        });
        let is_telling = |line: &&Line| !app.model.counts_apart || !line.is_empty();
        found
            .chain(
                app.leading_queues()
                    .filter(is_telling)
                    .map(FindingsLine::Queue),
            )
            .collect()
    }

    fn subject(row: &FindingsLine<'_>) -> Subject {
        match row {
            FindingsLine::Finding(FindingRow { finding, nth }) => Subject::Finding {
                id: finding.id().to_owned(),
                about: Box::new(finding.subject.clone()),
                nth: *nth,
            },
            FindingsLine::Queue(queue) => queue.subject.clone(),
        }
    }

    fn health(row: &FindingsLine<'_>) -> Health {
        Health::of(match row {
            FindingsLine::Finding(FindingRow { finding, .. }) => {
                finding.severity == Severity::Info || finding.expected || finding.accepted.is_some()
            }
            FindingsLine::Queue(queue) => !queue.has_trouble(),
        })
    }

    fn text(row: &FindingsLine<'_>, text: &mut String) {
        match row {
            FindingsLine::Finding(FindingRow { finding, .. }) => {
                text.extend([
                    finding.id(),
                    " ",
                    &finding.subject.name(),
                    " ",
                    &finding.title.to_string(),
                ]);
            }
            FindingsLine::Queue(queue) => text.extend(
                queue
                    .members
                    .iter()
                    .flat_map(|row| [row.name.0.as_str(), " "]),
            ),
        }
    }
}

/// The findings that pass the filter, laid out for one width.
#[derive(Debug)]
pub(super) struct FindingsSheet<'a> {
    shown: Vec<&'a Finding>,
    /// The selected one, if the keys are among them.
    selected: Option<usize>,
    /// Whether there is nothing but notes.
    is_calm: bool,
}

impl<'a> FindingsSheet<'a> {
    pub(super) fn of(scene: &Scene<'a>) -> Self {
        let (rows, selected) = list::shown::<Findings>(scene);
        let findings = rows.into_iter().filter_map(|row| match row {
            FindingsLine::Finding(row) => Some(row.finding),
            FindingsLine::Queue(_) => None,
        });
        let shown: Vec<_> = findings.collect();
        let has_keys = table::focus::<Findings>(scene) == Focused::Yes && selected < shown.len();
        Self {
            shown,
            selected: has_keys.then_some(selected),
            is_calm: scene.app.has_only_notes(),
        }
    }

    pub(super) const fn has_keys(&self) -> bool {
        self.selected.is_some()
    }

    pub(super) const fn is_calm(&self) -> bool {
        self.is_calm
    }

    fn blocks(&self, scene: &Scene<'_>, width: u16, has_room: bool) -> Vec<Block> {
        let width = usize::from(width.saturating_sub(5));
        let of = |(number, finding): (usize, &&Finding)| {
            let is_selected = Some(number) == self.selected;
            let mut lines = block(scene, finding, width, is_selected, has_room);
            let is_quiet = finding.severity == Severity::Info || finding.accepted.is_some();
            if is_quiet
                && !is_selected
                && finding.consequence_of.is_none()
                && !follows_change(finding)
            {
                lines = vec![quiet(scene, finding)];
            }
            if let Some(shared) = self.shared_line(scene, number) {
                lines = shared;
            }
            // Its consequences follow without a gap.
            let next = self.shown.get(number + 1);
            let gap = has_room && !is_quiet && next.is_some_and(|it| it.consequence_of.is_none());
            Block {
                lines,
                gap: u16::from(gap),
            }
        };
        self.shown.iter().enumerate().map(of).collect()
    }

    /// The rows above the findings.
    fn head(&self, scene: &Scene<'_>, width: u16) -> u16 {
        let below = if self.is_calm {
            stuck_vip(scene, width).len() + calm::recent_changes(scene).len()
        } else {
            0
        };
        u16::try_from(1 + below).unwrap_or(u16::MAX)
    }

    /// The rows that it takes with every finding in full.
    pub(super) fn height(&self, scene: &Scene<'_>, width: u16) -> u16 {
        let rows = height(&self.blocks(scene, width, true)).max(usize::from(!self.is_calm));
        u16::try_from(rows)
            .unwrap_or(u16::MAX)
            .saturating_add(self.head(scene, width))
    }

    pub(super) fn draw(&self, buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
        let focused = if self.has_keys() {
            Focused::Yes
        } else {
            Focused::No
        };
        let body = paint::below(area, self.head(scene, area.width));
        if self.is_calm {
            nothing(buf, area, scene);
        } else {
            let roots = self
                .shown
                .iter()
                .filter(|it| it.consequence_of.is_none())
                .count();
            let title = vec![
                paint::title(scene, "Findings", focused),
                scene.span(Role::Dim, format!(" {roots}")),
            ];
            paint::section(buf, area, scene, title, focused);
            if self.shown.is_empty() {
                return nothing(buf, body, scene);
            }
        }
        let mut blocks = self.blocks(scene, body.width, true);
        if height(&blocks) > usize::from(body.height) {
            blocks = self.blocks(scene, body.width, false);
        }
        put(
            buf,
            body,
            scene,
            &blocks,
            self.selected.unwrap_or(0),
            focused,
        );
    }
}

fn height(blocks: &[Block]) -> usize {
    blocks
        .iter()
        .map(|it| it.lines.len() + usize::from(it.gap))
        .sum()
}

/// A symptom is shown in full if something changed just before it, even as a note.
fn follows_change(finding: &Finding) -> bool {
    finding.is_live_symptom() && !finding.changed.is_empty()
}

/// Info, and what is accepted or muted, takes one line until it is selected.
fn quiet(scene: &Scene<'_>, finding: &Finding) -> Vec<Span<'static>> {
    let mark = words::finding(finding);
    let reason = finding
        .accepted
        .as_ref()
        .map(|reason| format!(" ({reason})"));
    let age = finding
        .age_label(scene.at.wall)
        .filter(|_| !finding.is_note() || finding.span.interval.is_some());
    let words = format!(
        " {}{}{}",
        finding.title,
        age.map_or_default(|age| format!(" · {age}")),
        reason.unwrap_or_default()
    );
    vec![
        scene.sign(mark.role, mark.glyph),
        scene.span_raw(Role::Dim, words),
    ]
}

/// A finding on the screen.
#[derive(Debug)]
struct Block {
    lines: Vec<Vec<Span<'static>>>,
    /// Empty rows below it.
    gap: u16,
}

/// A finding as lines: its sentence, its cause or evidence, and its keys if it is
/// selected.
fn block(
    scene: &Scene<'_>,
    finding: &Finding,
    width: usize,
    is_selected: bool,
    has_room: bool,
) -> Vec<Vec<Span<'static>>> {
    let mark = words::finding(finding);
    if finding.consequence_of.is_some() && !is_selected {
        return consequence(scene, finding, width.saturating_sub(1), has_room);
    }
    let mut style = scene.style(Role::Text);
    if finding.expected {
        style = scene.style(Role::Expected);
    } else if finding.accepted.is_some() {
        style = scene.style(Role::Dim);
    } else if mark.role == Role::Crit {
        style = style.add_modifier(Modifier::BOLD);
    }
    let mut lines = Vec::new();
    let title = finding.title.to_string();
    for (number, line) in text::wrap(&title, width).into_iter().enumerate() {
        let sign = if number == 0 {
            scene.sign(mark.role, mark.glyph)
        } else {
            Span::raw(" ")
        };
        lines.push(vec![sign, Span::raw(" "), Span::styled(line, style)]);
    }
    if let Some(age) = finding.age_label(scene.at.wall) {
        let age = scene.span(Role::Dim, format!(" · {age}"));
        let used: usize = lines.last().into_iter().flatten().map(Span::width).sum();
        if used + age.width() > width + 2 {
            lines.push(vec![Span::raw(" ")]);
        }
        lines
            .last_mut()
            .into_iter()
            .for_each(|last| last.push(age.clone()));
    }
    for (label, detail) in details(finding, is_selected) {
        let room = width.saturating_sub(LABEL);
        let parts = if is_selected {
            text::wrap(&detail, room)
        } else {
            vec![text::cut_end(
                &detail,
                room,
                scene.theme.sign(Glyph::Ellipsis),
            )]
        };
        for (label, line) in std::iter::once(label)
            .chain(std::iter::repeat(""))
            .zip(parts)
        {
            let role = if is_selected { Role::Text } else { Role::Dim };
            lines.push(vec![
                scene.span(Role::Dim, format!("  {label:LABEL$}")),
                scene.span_raw(role, line),
            ]);
        }
    }
    if is_selected {
        lines.push(keys(scene, finding));
    }
    lines
}

/// The width of a label, with the space after it.
const LABEL: usize = 8;

/// What stands below a title, each with its label. The evidence is left to the details.
fn details(finding: &Finding, is_selected: bool) -> Vec<(&'static str, String)> {
    if let Some(reason) = &finding.accepted {
        return vec![("known", reason.clone())];
    }
    let cause = finding.explanation().map(|cause| ("cause", cause));
    let effect = finding.impact.first().map(|it| ("effect", it.clone()));
    let changes = finding.changed.iter().enumerate();
    let mut changes = changes
        .map(|(place, change)| (if place == 0 { "changed" } else { "" }, change.to_string()));
    if !is_selected {
        let lines: Vec<_> = cause.into_iter().chain(changes.next()).collect();
        return if lines.is_empty() {
            Vec::from_iter(effect)
        } else {
            lines
        };
    }
    let remedy = finding.command().map(|command| command.to_string());
    let remedy = remedy.or_else(|| finding.remedy()).map(|it| ("remedy", it));
    effect
        .into_iter()
        .chain(cause)
        .chain(changes)
        .chain(remedy)
        .collect()
}

/// The keys that act on a finding.
fn keys(scene: &Scene<'_>, finding: &Finding) -> Vec<Span<'static>> {
    let mut spans = vec![
        Span::raw("  "),
        scene.sign(Role::Accent, Glyph::Enter),
        scene.span(Role::Dim, " evidence"),
    ];
    if finding.severity < Severity::Critical && (finding.accepted.is_none() || finding.is_muted) {
        spans.push(scene.span(Role::Accent, scene.app.with_keys("   <mute>")));
        spans.push(scene.span(Role::Dim, " mute"));
    }
    if let Some(remedy) = scene.app.fix_of(finding) {
        spans.push(scene.span(Role::Accent, scene.app.with_keys("   <fix>")));
        spans.push(scene.span_raw(Role::Dim, format!(" {remedy}")));
    }
    spans
}

fn put(
    buf: &mut Buffer,
    body: Rect,
    scene: &Scene<'_>,
    blocks: &[Block],
    selected: usize,
    focused: Focused,
) {
    // If they do not all fit, findings above the selected one are dropped first.
    let mut first = 0;
    while first < selected
        && blocks
            .get(first..=selected)
            .is_some_and(|shown| height(shown) > usize::from(body.height) + 1)
    {
        first += 1;
    }
    let mut y = 0;
    for (number, block) in blocks.iter().enumerate().skip(first) {
        for line in &block.lines {
            let at = paint::line(body, y);
            if at.height == 0 {
                hidden(buf, body, scene, blocks.len() - number);
                return;
            }
            scene.place(at, Findings::ID, number);
            if number == selected {
                paint::select(buf, at, scene, focused);
            }
            let inside = Rect {
                x: at.x + 2,
                width: at.width.saturating_sub(2),
                ..at
            };
            paint::fitted(buf, inside, scene, line.clone());
            y += 1;
        }
        y += block.gap;
    }
}

/// Shows how much is cut off.
fn hidden(buf: &mut Buffer, body: Rect, scene: &Scene<'_>, count: usize) {
    let at = paint::line(body, body.height.saturating_sub(1));
    let words = format!(" {count} more below ");
    let style = scene.style(Role::Dim).patch(scene.theme.ground_only());
    let words = vec![Span::styled(words, style)];
    // The line below it may be as long as the pane is wide.
    let last = at.right().saturating_sub(paint::spans_width(&words) + 1);
    let has_text = |x| buf.cell((x, at.y)).is_some_and(|it| it.symbol() != " ");
    if (last..at.right()).any(has_text)
        && let Some(cell) = buf.cell_mut((last, at.y))
    {
        cell.set_symbol(scene.theme.sign(Glyph::Ellipsis));
    }
    paint::right(buf, at, words);
}

fn consequence(
    scene: &Scene<'_>,
    finding: &Finding,
    width: usize,
    has_room: bool,
) -> Vec<Vec<Span<'static>>> {
    let lines = if has_room {
        text::wrap(&finding.title.to_string(), width)
    } else {
        vec![text::cut_end(
            &finding.title.to_string(),
            width,
            scene.theme.sign(Glyph::Ellipsis),
        )]
    };
    let branch = scene.sign(Role::Dim, Glyph::LastBranch);
    let indent = Span::raw(" ".repeat(branch.width()));
    let signs = std::iter::once(branch).chain(std::iter::repeat(indent));
    signs
        .zip(lines)
        .map(|(sign, line)| vec![sign, Span::raw(" "), scene.span_raw(Role::Dim, line)])
        .collect()
}

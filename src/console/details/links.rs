//! What makes details a dashboard: names that can be opened, sections in columns, and charts.

use super::Page;
use super::parts::{DetailPart, GAP};
use crate::details;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::theme::color::ColorDepth;
use crate::theme::{Role, Theme};
use crate::widgets::chart::{self, Chart};
use crate::widgets::glyphs::Charset;
use crate::widgets::text;
use ratatui::style::Modifier;
use ratatui::text::Span;
use rmqtop_model::definitions::catalog::exchange_name;
use rmqtop_model::{Moment, Shown, Subject};

/// A column of sections is at least this wide.
const COLUMN: usize = 54;

/// What can be opened from the details of `thing`, in their order.
pub(crate) fn links(app: &App, thing: &Subject, now: Moment) -> Vec<Subject> {
    let Ok(theme) = Theme::embedded("mono", ColorDepth::None, Charset::Unicode) else {
        return Vec::new();
    };
    let sheet = details::sheet(&Scene::new(app, &theme, now), thing, app.size().0);
    sheet.links.into_iter().map(|(link, _)| link).collect()
}

/// The name of a thing; an exchange's is without its virtual host.
pub(super) fn name(scene: &Scene<'_>, thing: &Subject) -> Shown {
    let catalog = scene
        .app
        .model
        .catalog
        .last()
        .filter(|_| thing.is_exchange());
    match catalog.and_then(|it| it.exchange(thing)) {
        Some((.., exchange)) => exchange_name(&exchange.name),
        None => Shown::new(&thing.name()),
    }
}

impl Page<'_> {
    /// Puts the sections from here on beside each other, as far as there is room.
    pub(crate) fn spread(&mut self) {
        let gap = usize::from(GAP);
        let count = ((self.columns + gap) / (COLUMN + gap)).clamp(1, 3);
        self.columns = (self.columns + gap) / count - gap;
        let narrow = |number: usize| u16::try_from(number).unwrap_or(u16::MAX);
        self.parts
            .push(DetailPart::Spread(narrow(count), narrow(self.columns)));
    }

    /// Writes a row that opens `thing`: `lead`, its name, its finding, and `rest`.
    pub(crate) fn link(
        &mut self,
        lead: Vec<Span<'static>>,
        thing: Subject,
        name: &str,
        rest: Vec<Span<'static>>,
    ) {
        let style = self
            .scene
            .style(Role::Text)
            .add_modifier(Modifier::UNDERLINED);
        let flag = self
            .scene
            .flag(&thing)
            .map(|flag| [vec![Span::raw("  ")], flag].concat());
        let row = [
            vec![Span::raw("  ")],
            lead,
            vec![Span::styled(name.to_owned(), style)],
            flag.unwrap_or_default(),
            rest,
        ];
        self.parts.push(DetailPart::Link(thing, row.concat()));
    }

    /// Writes a row that opens `thing`, and says what it is.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the others have no details of their own"
    )]
    pub(crate) fn link_to(&mut self, thing: &Subject) {
        let label = match thing {
            Subject::Queue { .. } => "queue",
            Subject::QueueGroup(_) => "queues",
            Subject::Node(_) => "node",
            Subject::Connection(_) => "connection",
            Subject::Application(_) => "application",
            _ if self
                .scene
                .app
                .model
                .catalog
                .last()
                .is_some_and(|it| it.exchange(thing).is_some()) =>
            {
                "exchange"
            }
            _ => return,
        };
        self.linked_fact(label, Some(thing.clone()));
    }

    /// Writes a labelled name that can be opened, or a placeholder if it is missing.
    pub(crate) fn linked_fact(&mut self, label: &str, thing: Option<Subject>) {
        let Some(thing) = thing else {
            return self.figure(label, None);
        };
        let (lead, name) = (
            vec![self.scene.span(Role::Dim, format!("{label:<26}"))],
            name(&self.scene, &thing),
        );
        self.link(lead, thing, name.as_str(), Vec::new());
    }

    /// Writes one row with its spaces.
    pub(crate) fn verbatim_in(&mut self, role: Role, words: &str) {
        let rows = self.indented(role, text::folded(words, self.columns.saturating_sub(2)));
        self.parts.push(DetailPart::Wrapped(words.to_owned(), rows));
    }

    /// Writes two charts over the whole width, higher on a higher screen.
    pub(crate) fn charts(&mut self, charts: &[Chart; 2]) {
        let (width, height) = (
            u16::try_from(self.columns).unwrap_or(u16::MAX),
            self.scene.app.size().1,
        );
        let series = || charts.iter().flat_map(|chart| &chart.series);
        let has_past = series().any(|it| it.points.len() > 1);
        let height = if has_past {
            (height.saturating_sub(12) * 2 / 5).clamp(5, 16)
        } else {
            1
        };
        let mut rows = chart::lines(&self.scene, charts, width, height);
        rows.splice(..0, (!self.parts.is_empty() && height > 5).then(Vec::new));
        let words: Vec<String> = series()
            .map(|it| format!("{} {}", it.name, it.figure.as_deref().unwrap_or_default()))
            .collect();
        self.parts.push(DetailPart::Wrapped(words.join(" "), rows));
    }
}

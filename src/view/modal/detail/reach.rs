//! Owns the section of a host's details that shows whether it and the other nodes' hosts can reach each
//! other: a line per direction, and a column for name resolution and for each port.

use super::Page;
use crate::model::host::{Found, Met, NameReport, PortKind};
use crate::model::inventory::HostEntry;
use crate::model::name::{HostName, NodeName};
use crate::model::observation::SourceKind;
use crate::model::reading::Reading;
use crate::view::glyphs::Glyph;
use crate::view::pane::unasked;
use crate::view::text;
use crate::view::theme::Role;
use ratatui::text::Span;
use strum::IntoEnumIterator;

/// The cell width; five cells fit beside a name in 80 columns.
const CELL: usize = 10;
const NAME: usize = 18;

impl Page<'_> {
    /// Writes nothing if the host has no node, or if there are no other nodes.
    pub(super) fn reach(&mut self, host: &HostName) {
        let app = self.scene.app;
        let nodes: Vec<(&HostEntry, &NodeName)> = app.model.inventory.nodes().collect();
        let Some(own) = nodes.iter().find(|(entry, _)| entry.name == *host).copied() else {
            return;
        };
        if nodes.len() < 2 {
            return;
        }
        self.heading("Other nodes");
        let reports = |of: &HostEntry| app.model.names.get(&of.name).and_then(Reading::last);
        if nodes.iter().all(|(entry, _)| reports(entry).is_none()) {
            let reading = app.model.names.get(host);
            let why = reading.map_or_else(
                || unasked(&self.scene),
                |reading| reading.absence(self.scene.at),
            );
            return self.say(Role::Unknown, &why);
        }
        let titles = std::iter::once("name").chain(PortKind::iter().map(PortKind::word));
        let titles = titles.map(|word| cell(self.scene.span(Role::Dim, word)));
        let lead = self.scene.span(Role::Dim, format!("{:1$}", "", NAME + 7));
        let line = std::iter::once(lead).chain(titles).collect();
        self.lines.push(line);
        for other in nodes.iter().filter(|(entry, _)| entry.name != *host) {
            for (way, by, of) in [("to", own, *other), ("from", *other, own)] {
                let name = self.scene.short(other.1);
                let mark = self.scene.theme.sign(Glyph::Ellipsis);
                let name = text::cut_middle(name, NAME, mark);
                let lead = self.scene.span(Role::Dim, format!("  {way:<5}"));
                let name = self.scene.span_raw(Role::Text, format!("{name:<NAME$}"));
                let cells = self.cells(reports(by.0), of.0, of.1);
                let line = [lead, name].into_iter().chain(cells).collect();
                self.lines.push(line);
            }
        }
        self.age_of(host);
    }

    /// The cells that show how the reporting host resolves and reaches another host.
    fn cells(
        &self,
        report: Option<&NameReport>,
        host: &HostEntry,
        node: &NodeName,
    ) -> Vec<Span<'static>> {
        let scene = &self.scene;
        let Some(report) = report else {
            let unknown = PortKind::iter().map(|_| cell(scene.figure(None)));
            return std::iter::once(cell(scene.figure(None)))
                .chain(unknown)
                .collect();
        };
        let name = match report.finds(node, &host.addresses) {
            Found::There(_) => scene.span(Role::Ok, "right"),
            Found::Elsewhere(_) => scene.span(Role::Warn, "other IP"),
            Found::Nowhere => scene.span(Role::Crit, "not found"),
        };
        let port = |door: PortKind| {
            let tried = report.ports_of(node).find(|tried| tried.door == door);
            cell(match tried.map(|tried| (tried.met, tried.port)) {
                None => scene.figure(None),
                Some((Met::Open, port)) => scene.span(Role::Ok, port.to_string()),
                Some((Met::Refused, _)) => scene.span(Role::Warn, "refused"),
                Some((Met::Silent, _)) => scene.span(Role::Crit, "silent"),
                Some((Met::Rejected, _)) => scene.span(Role::Crit, "rejected"),
            })
        };
        std::iter::once(cell(name))
            .chain(PortKind::iter().map(port))
            .collect()
    }

    /// Adds a note if the host's own answer is stale.
    fn age_of(&mut self, host: &HostName) {
        let reading = self.scene.app.model.names.get(host);
        let limit = SourceKind::Names.spec().fresh;
        let is_old =
            |reading: &&Reading<NameReport>| reading.current(self.scene.at, limit).is_none();
        if let Some(reading) = reading.filter(is_old) {
            let why = reading.absence(self.scene.at);
            self.say(Role::Unknown, &format!("outdated: {why}"));
        }
    }
}

fn cell(span: Span<'static>) -> Span<'static> {
    let text = format!("{:<CELL$}", span.content);
    span.content(text)
}

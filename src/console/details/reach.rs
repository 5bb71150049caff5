//! Owns the section of a host's details that shows whether it and the other nodes' hosts can reach each
//! other: a line per direction, and a column for name resolution and for each port.

use super::Page;
use crate::panes::unasked;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::text;
use ratatui::text::Span;
use rmqtop_model::{
    Found, HostEntry, HostName, Met, NameReport, NodeName, Ordered, PortKind, Reading, SourceKind,
};
use strum::IntoEnumIterator;

/// The cell width; five cells fit beside a name in 80 columns.
const CELL: usize = 10;
const NAME: usize = 18;

impl Page<'_> {
    /// Members need each other, and load balancers need the members. Writes nothing for any other host.
    pub(super) fn reach(&mut self, host: &HostName) {
        let app = self.scene.app;
        let inventory = &app.model.inventory;
        let callers = inventory
            .hosts
            .iter()
            .filter(|it| it.node.is_some() || it.balancer.is_some());
        let pairs = callers.flat_map(|by| inventory.nodes().map(move |(of, node)| (by, of, node)));
        let mut pairs: Vec<_> = pairs
            .filter(|(by, of, _)| (by.name == *host) != (of.name == *host))
            .collect();
        if pairs.is_empty() {
            return;
        }
        let other = |by: &HostEntry, of: &HostEntry| {
            let name = if by.name == *host { &of.name } else { &by.name };
            inventory.hosts.iter().position(|it| it.name == *name)
        };
        pairs.order_by_key(|(by, of, _)| (other(by, of), by.name != *host));
        self.heading("Other hosts");
        let reports = |of: &HostEntry| app.model.names.get(&of.name).and_then(Reading::last);
        if pairs.iter().all(|(by, ..)| reports(by).is_none()) {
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
        self.line(line);
        for (by, of, node) in pairs {
            let (way, other) = if by.name == *host {
                ("to", of)
            } else {
                ("from", by)
            };
            let mark = self.scene.theme.sign(Glyph::Ellipsis);
            let name = text::cut_middle(other.name.as_str(), NAME, mark);
            let lead = self.scene.span(Role::Dim, format!("  {way:<5}"));
            let name = self.scene.span_raw(Role::Text, format!("{name:<NAME$}"));
            let cells = self.cells(reports(by), by, of, node);
            self.line([lead, name].into_iter().chain(cells).collect());
        }
        self.age_of(host);
    }

    /// The cells that show how the reporting host resolves and reaches another host.
    fn cells(
        &self,
        report: Option<&NameReport>,
        by: &HostEntry,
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
            Found::There(_) => scene.span(Role::Ok, "resolves"),
            Found::Elsewhere(_) => scene.span(Role::Warn, "other IP"),
            Found::Nowhere => scene.span(Role::Crit, "not found"),
        };
        let port = |door: PortKind| {
            let tried = report.ports_of(node).find(|tried| tried.door == door);
            cell(match tried.map(|tried| (tried.met, tried.port)) {
                _ if by.node.is_none() && door.joins() => scene.span(Role::Dim, "unused"),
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

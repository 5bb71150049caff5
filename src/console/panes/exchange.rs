//! The details of an exchange: where its bindings lead, as a tree through other exchanges and alternate ones.

use super::{publishers, queues, unasked};
use crate::details::Page;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::text;
use ratatui::text::Span;
use rmqtop_forecast::routing::topology;
use rmqtop_model::definitions::catalog::exchange_name;
use rmqtop_model::text::format;
use rmqtop_model::{
    Bound, Cell, ExchangeRow, IntoTree, Resource, Routing, Shown, Subject, VhostName,
};
use std::collections::BTreeSet;

/// How many bindings of one exchange are listed.
const LISTED: usize = 100;
/// Keys are aligned up to this width.
const KEYS: usize = 28;

struct Tree<'a> {
    vhost: &'a VhostName,
    routing: &'a Routing,
    /// The broker visits each exchange once, and so does the tree.
    seen: BTreeSet<String>,
}

pub(super) fn detail(page: &mut Page<'_>, thing: &Subject) {
    let catalog = &page.scene.app.model.catalog;
    page.lead_with_findings(thing, &[]);
    match (
        catalog.last().and_then(|it| it.exchange(thing)),
        catalog.failure(),
    ) {
        (Some((vhost, routing, exchange)), _) => {
            page.heading(&format!(
                "Bindings of this {} exchange",
                Shown::new(&exchange.kind)
            ));
            if exchange.name.is_empty() {
                page.say(Role::Text, "every queue, by its name");
            } else {
                let seen = [exchange.name.clone()].into_set();
                Tree {
                    vhost,
                    routing,
                    seen,
                }
                .branches(page, exchange, "");
            }
            page.spread();
            publishers::of_exchange(page, vhost, &exchange.name);
            feeders(page, vhost, routing, exchange);
        }
        (None, Some(failure)) => page.say(
            Role::Unknown,
            &format!("its bindings are not known: {failure}; :bindings lists them"),
        ),
        (None, None) if catalog.last().is_some() => {
            page.say(Role::Text, "there is no such exchange");
        }
        (None, None) => page.say(Role::Dim, &unasked(&page.scene)),
    }
    fields(page, thing);
}

impl Tree<'_> {
    fn branches(&mut self, page: &mut Page<'_>, exchange: &ExchangeRow, trunk: &str) {
        let (model, theme) = (&page.scene.app.model, page.scene.theme);
        let own = self
            .routing
            .bindings
            .iter()
            .filter(|it| it.source == exchange.name);
        let mut branches: Vec<(Shown, Bound)> = own
            .map(|it| (Shown::new(&it.condition()), it.to.clone()))
            .collect();
        let alternate = topology::alternate_of(model, self.vhost, exchange, page.scene.at);
        branches.extend(alternate.map(|name| ("if none matches".into(), Bound::Exchange(name))));
        if branches.is_empty() {
            let words = format!("{trunk}no binding: what arrives here reaches no queue");
            return page.verbatim_in(Role::Dim, &words);
        }
        let width = branches
            .iter()
            .map(|(key, _)| text::width(key.as_str()))
            .max()
            .unwrap_or(0)
            .min(KEYS);
        let mut left = branches.len();
        page.some(&branches, LISTED, |page, (key, to)| {
            left -= 1;
            let (branch, below) = if left == 0 {
                (Glyph::LastBranch, "  ")
            } else {
                (Glyph::Branch, theme.sign(Glyph::Trunk))
            };
            let gap = " ".repeat(width.saturating_sub(text::width(key.as_str())));
            let lead = vec![
                page.scene
                    .span_raw(Role::Faint, format!("{trunk}{} ", theme.sign(branch))),
                page.scene.span_raw(Role::Text, format!("{key}{gap}")),
                page.scene.span(Role::Dim, " → "),
            ];
            match to {
                Bound::Queue(name) => {
                    queues::link(page, lead, Subject::queue(self.vhost, name), "");
                }
                Bound::Exchange(name) => {
                    self.exchange(page, lead, name, &format!("{trunk}{below} "));
                }
            }
        });
    }

    fn exchange(&mut self, page: &mut Page<'_>, lead: Vec<Span<'static>>, name: &str, trunk: &str) {
        let found = self.routing.exchanges.iter().find(|it| it.name == name);
        let is_new = self.seen.insert(name.to_owned());
        let (role, note) = match found {
            None => (Role::Warn, "does not exist".to_owned()),
            Some(exchange) if is_new => (
                Role::Dim,
                format!("{} exchange", Shown::new(&exchange.kind)),
            ),
            Some(_) => (Role::Dim, "exchange, shown above".to_owned()),
        };
        let rest = vec![page.scene.span_raw(role, format!("  {note}"))];
        page.link(
            lead,
            Subject::exchange(self.vhost, name),
            exchange_name(name).as_str(),
            rest,
        );
        if let Some(exchange) = found.filter(|it| is_new && !it.name.is_empty()) {
            self.branches(page, exchange, trunk);
        }
    }
}

/// The exchanges that pass messages on to this one.
fn feeders(page: &mut Page<'_>, vhost: &VhostName, routing: &Routing, exchange: &ExchangeRow) {
    let (model, to) = (
        &page.scene.app.model,
        Bound::Exchange(exchange.name.clone()),
    );
    let bound = routing.bindings.iter().filter(|it| it.to == to);
    let mut sources: Vec<(&str, String)> = bound
        .map(|it| (it.source.as_str(), it.condition()))
        .collect();
    let may_have_one = routing
        .exchanges
        .iter()
        .filter(|it| it.policy.is_some() || !it.arguments.is_empty());
    let falling_back = may_have_one.filter(|it| {
        topology::alternate_of(model, vhost, it, page.scene.at).as_ref() == Some(&exchange.name)
    });
    sources.extend(falling_back.map(|it| (it.name.as_str(), "if none matches there".to_owned())));
    if !sources.is_empty() {
        page.heading("Fed by");
    }
    page.some(&sources, LISTED, |page, (source, key)| {
        let rest = vec![
            page.scene
                .span_raw(Role::Dim, format!("  {}", Shown::new(key))),
        ];
        page.link(
            Vec::new(),
            Subject::exchange(vhost, source),
            exchange_name(source).as_str(),
            rest,
        );
    });
}

/// Its row in the list of exchanges, if that is open.
fn fields(page: &mut Page<'_>, thing: &Subject) {
    let (spec, model) = (Resource::Exchanges.spec(), &page.scene.app.model);
    let list = model
        .resources
        .of(&Subject::Resources(spec.kind))
        .and_then(|it| it.last());
    let is_it =
        |row: &&_| matches!(thing, Subject::Resource { name, .. } if *name == spec.key_of(row));
    let Some(row) = list.and_then(|page| page.rows.iter().find(is_it)) else {
        return;
    };
    page.heading("Exchange");
    for (field, cell) in spec.fields.iter().zip(&row.0) {
        let value = match cell {
            Cell::Unknown => None,
            Cell::Figure(rate) => Some(format::rate(*rate)),
            Cell::Word(word) => Some(word.to_string()),
        };
        page.figure(&field.title.to_lowercase(), value);
    }
}

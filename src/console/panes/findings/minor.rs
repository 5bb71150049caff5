//! The findings that share a line.

use super::FindingsSheet;
use crate::panes::findings;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use ratatui::text::Span;
use rmqtop_diagnosis::{Finding, Rule};
use rmqtop_model::IntoTree;
use rmqtop_model::text::words::and;
use std::collections::BTreeSet;

impl FindingsSheet<'_> {
    /// Notes share a line, and so do the unreadable sources below one finding. The first of them has it.
    pub(super) fn shared_line(
        &self,
        scene: &Scene<'_>,
        number: usize,
    ) -> Option<Vec<Vec<Span<'static>>>> {
        let is_minor = |(place, finding): &(usize, &&Finding)| {
            Some(*place) != self.selected
                && !findings::follows_change(finding)
                && finding
                    .consequence_of
                    .as_ref()
                    .map_or_else(|| finding.is_note(), |_| finding.rule == Rule::S1)
        };
        let (_, own) = Some((number, self.shown.get(number)?)).filter(is_minor)?;
        let group: Vec<_> = self
            .shown
            .iter()
            .enumerate()
            .filter(is_minor)
            .filter(|(_, other)| other.consequence_of == own.consequence_of)
            .collect();
        let [(first, _), _, ..] = group.as_slice() else {
            return None;
        };
        let (sign, words) = if own.consequence_of.is_some() {
            let hosts: BTreeSet<String> = group
                .iter()
                .map(|(_, finding)| finding.subject.name())
                .into_set();
            (
                Glyph::LastBranch,
                format!(" some sources on {} cannot be read", and(hosts)),
            )
        } else {
            let titles: Vec<String> = group
                .iter()
                .map(|(_, finding)| finding.title.to_string())
                .collect();
            (
                Glyph::Info,
                format!(" {} notes: {}", titles.len(), titles.join("; ")),
            )
        };
        Some(Vec::from_iter((*first == number).then(|| {
            vec![
                scene.sign(Role::Dim, sign),
                scene.span_raw(Role::Dim, words),
            ]
        })))
    }
}

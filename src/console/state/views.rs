//! Owns the operator's list settings that persist between sessions: columns, sorting, and whether the
//! hint was shown.

use super::App;
use super::effect::Effect;
use super::focus::Pane;
use super::list::{Columns, Heading, ListState, Sorting};
use super::mutes::Mute;
use super::notice::Tone;
use crate::keys::keymap::chord_words;
use rmqtop_model::{IntoTree, Moment};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The choices by list.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Views(BTreeMap<String, View>);

impl Views {
    /// The same, with the deepest queues first unless the operator has chosen another order. Usage always opens with the
    /// busiest rows: yesterday's search for memory must not hide today's load.
    #[must_use]
    pub fn deepest_first(mut self) -> Self {
        let queues = self.0.entry("queues".to_owned()).or_default();
        queues.sort.get_or_insert_with(|| "ready".to_owned());
        for list in ["usage", "node-usage"] {
            self.0
                .entry(list.to_owned())
                .and_modify(|view| view.sort = None);
        }
        self
    }
}

/// The choices for one list. A column that no longer exists is ignored.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
struct View {
    /// The column order from left to right; empty for the pane's default order.
    order: Vec<String>,
    hidden: Vec<String>,
    wide: Vec<String>,
    /// Whether the hint of its pane was shown.
    introduced: bool,
    /// The column by which the list is sorted; a leading `-` reverses its default order.
    sort: Option<String>,
    /// Only the findings have these.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    muted: Vec<Mute>,
}

/// The id of the list of findings.
pub(crate) const FINDINGS: &str = "findings";

impl View {
    fn of(state: &ListState, headings: &[Heading]) -> Self {
        let names = |columns: &[&'static str]| columns.iter().map(ToString::to_string).collect();
        let sort = state.choice.sorting.map(|sorting| {
            let usual = headings.iter().find(|it| it.column == sorting.column);
            let is_usual = usual.is_none_or(|usual| usual.order == sorting.order);
            let sign = if is_usual { "" } else { "-" };
            format!("{sign}{}", sorting.column)
        });
        Self {
            order: names(&state.columns.order),
            hidden: names(&state.columns.hidden),
            wide: names(&state.columns.wide),
            introduced: state.is_introduced,
            sort,
            muted: Vec::new(),
        }
    }

    fn columns(&self, headings: &[Heading]) -> Columns {
        let known = |names: &[String]| {
            let known = |name: &String| headings.iter().find(|it| it.column == name);
            names.iter().filter_map(known).map(|it| it.column).collect()
        };
        Columns {
            order: known(&self.order),
            hidden: known(&self.hidden),
            wide: known(&self.wide),
        }
    }
}

/// The sorting that a column's name stands for; a leading `-` reverses its default order.
pub fn sorting(name: &str, headings: &[Heading]) -> Option<Sorting> {
    let column = name.strip_prefix('-').unwrap_or(name);
    let heading = headings.iter().find(|heading| heading.is_called(column))?;
    let usual = heading.sorting();
    Some(if column == name {
        usual
    } else {
        usual.reversed()
    })
}

impl App {
    /// The current choices.
    pub(crate) fn views(&self) -> Views {
        let lists = self.panes.lists();
        let views = lists.filter_map(|list| {
            let view = View::of(self.lists.get(list.id())?, &list.headings());
            (view != View::default()).then(|| (list.id().to_owned(), view))
        });
        let mut views: BTreeMap<String, View> = views.into_map();
        if !self.mutes.is_empty() {
            views
                .entry(FINDINGS.to_owned())
                .or_default()
                .muted
                .clone_from(&self.mutes);
        }
        Views(views)
    }

    /// Shows the hint of the pane on screen, if this operator has never seen it. It replaces only a
    /// message from the pane `before`, and a wall screen does not use it up.
    pub(super) fn introduce_pane(&mut self, before: &Pane, now: Moment) -> Option<Effect> {
        let pane = self.pane();
        let is_free = self.modals.is_empty()
            && self.filter.is_none()
            && (pane != before || self.notice(now).is_none());
        if !self.setup.hints || self.wall.is_some() || !is_free || pane.hint.is_empty() {
            return None;
        }
        let state = self.lists.entry(pane.list.id()).or_default();
        if std::mem::replace(&mut state.is_introduced, true) {
            return None;
        }
        let words = self.with_keys(pane.hint);
        self.say(Tone::Plain, words, now);
        Some(Effect::Keep(self.views()))
    }

    /// Replaces each `<name>` with this operator's key for that command.
    pub fn with_keys(&self, words: &str) -> String {
        self.commands.iter().fold(words.to_owned(), |words, spec| {
            let key = spec.chords.first().map(|chord| chord_words(chord));
            let key = key.unwrap_or_else(|| format!(":{}", spec.name));
            words.replace(&format!("<{}>", spec.name), &key)
        })
    }

    /// Applies the choices of an earlier session.
    pub(crate) fn recall(&mut self, views: &Views) {
        self.mutes = views.0.get(FINDINGS).map_or_default(|it| it.muted.clone());
        for list in self.panes.lists() {
            if let Some(view) = views.0.get(list.id()) {
                let headings = list.headings();
                let state = self.lists.entry(list.id()).or_default();
                state.columns = view.columns(&headings);
                state.is_introduced = view.introduced;
                let sort = view.sort.as_deref();
                state.choice.sorting = sort.and_then(|name| sorting(name, &headings));
                state.is_sorting_recalled = state.choice.sorting.is_some();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{View, Views};
    use crate::state::list::{Heading, ListState, Order};

    const HEADINGS: [Heading; 2] = [
        Heading {
            column: "queue",
            title: "QUEUE",
            letter: 'Q',
            order: Order::Ascending,
        },
        Heading {
            column: "ready",
            title: "READY",
            letter: 'R',
            order: Order::Descending,
        },
    ];

    #[test]
    fn saved_view_is_restored_and_unknown_columns_are_ignored() {
        let text = r#"{"queues": {"order": ["ready", "gone", "queue"], "hidden": ["queue", "gone"], "sort": "-ready"}}"#;
        let views: Views = serde_json::from_str(text).unwrap();
        let view = &views.0["queues"];
        let mut state = ListState::default();
        state.columns = view.columns(&HEADINGS);
        state.choice.sorting = super::sorting("-ready", &HEADINGS);
        assert_eq!(state.columns.order, ["ready", "queue"]);
        assert!(state.columns.is_hidden("queue"));
        assert_eq!(state.choice.sorting.unwrap().order, Order::Ascending);
        let kept = View::of(&state, &HEADINGS);
        assert_eq!(kept.sort.as_deref(), Some("-ready"));
        assert_eq!(kept.hidden, ["queue"]);
    }
}

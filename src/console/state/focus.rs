//! Owns the panes and the navigation between them. Also resolves a selected subject to the node behind
//! it, its finding, and the text to copy.

use super::App;
use super::list::List;
use crate::keys::command::{COMMANDS, CommandSpec};
use crate::panes::tabs::MERGED;
use rmqtop_diagnosis::Finding;
use rmqtop_model::{Moment, NodeName, Shown, Subject};

/// A pane as the screen state sees it. `panes` describes and draws it.
#[derive(Debug)]
pub struct Pane {
    /// Its title.
    pub title: &'static str,
    /// Its title among the panes of its tab.
    pub short: &'static str,
    /// The command that opens it, with its name, its key and its sentence in the help.
    pub command: CommandSpec,
    /// The hint on the first visit, or empty if the bar says enough; `<name>` stands for the key of that command.
    pub hint: &'static str,
    /// The list in which something can be selected.
    pub list: &'static dyn List,
    /// A second list beside it. If there is only room for one, this one is shown.
    pub beside: Option<&'static dyn List>,
    /// The runbook that is selected when the action menu opens; `None` for the first available one.
    pub runbook: Option<&'static str>,
}

impl Pane {
    /// Its name, which is unique among panes.
    pub fn name(&self) -> &'static str {
        self.command.name
    }

    /// The key that opens it.
    pub fn key(&self) -> &'static str {
        self.command.chords.first().copied().unwrap_or_default()
    }

    /// Its one or two lists.
    pub fn lists(&self) -> impl Iterator<Item = &'static dyn List> {
        [Some(self.list), self.beside].into_iter().flatten()
    }
}

impl PartialEq for Pane {
    fn eq(&self, other: &Self) -> bool {
        self.name() == other.name()
    }
}

impl Eq for Pane {}

/// Every pane.
#[derive(Debug, Clone)]
pub struct Panes {
    /// Where a session starts, and the last pane that `esc` leads back to.
    pub home: &'static Pane,
    /// All of them, in the order of their tabs.
    pub all: Vec<&'static Pane>,
}

impl Panes {
    /// Every command, in the order of the help: those that open a pane first.
    pub fn commands(&self) -> impl Iterator<Item = &'static CommandSpec> {
        let opening = self.all.iter().map(|pane| &pane.command);
        opening
            .chain(MERGED.iter().map(|(command, _)| command))
            .chain(COMMANDS)
    }

    /// The lists of all panes.
    pub fn lists(&self) -> impl Iterator<Item = &'static dyn List> {
        self.all.iter().flat_map(|pane| pane.lists())
    }
}

/// Which list of a pane receives the keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    /// The pane's own list.
    List,
    /// The list beside it, if there is one.
    Beside,
}

/// The views visited, for `[`, `]` and `-`.
#[derive(Debug, Clone)]
pub(crate) struct Trail {
    past: Vec<&'static Pane>,
    current: &'static Pane,
    future: Vec<&'static Pane>,
}

impl Trail {
    /// How many steps back are remembered.
    const LIMIT: usize = 64;

    /// A trail that starts here.
    pub(crate) fn new(home: &'static Pane) -> Self {
        Self {
            past: Vec::new(),
            current: home,
            future: Vec::new(),
        }
    }

    /// The current view.
    pub(crate) fn current(&self) -> &'static Pane {
        self.current
    }

    /// Goes to `pane`; going to the current view is not recorded.
    pub(crate) fn visit(&mut self, pane: &'static Pane) {
        if pane != self.current {
            self.past.push(self.current);
            if self.past.len() > Self::LIMIT {
                self.past.remove(0);
            }
            self.current = pane;
            self.future.clear();
        }
    }

    /// Shows `pane` without recording it, because the operator did not go there.
    pub(crate) fn turn_to(&mut self, pane: &'static Pane) {
        self.current = pane;
    }

    /// Goes back one view, if there is one.
    pub(crate) fn back(&mut self) {
        if let Some(pane) = self.past.pop() {
            self.future.push(self.current);
            self.current = pane;
        }
    }

    /// Goes forward one view, if there is one.
    pub(crate) fn forward(&mut self) {
        if let Some(pane) = self.future.pop() {
            self.past.push(self.current);
            self.current = pane;
        }
    }

    /// Goes to the previous view and back again.
    pub(crate) fn toggle_last(&mut self) {
        if let Some(last) = self.last() {
            self.visit(last);
        }
    }

    /// The previous view.
    pub(crate) fn last(&self) -> Option<&'static Pane> {
        self.past.last().copied()
    }

    /// Whether there is a view to go forward to.
    pub(crate) fn can_forward(&self) -> bool {
        !self.future.is_empty()
    }
}

impl App {
    /// The node for an action: the selected one, the one behind the selected server, or the one
    /// that the selected finding is about.
    pub fn selected_node(&self, now: Moment) -> Option<NodeName> {
        match self.chosen(now).as_slice() {
            [one] => self.model.node_of(one),
            _ => None,
        }
    }

    /// The finding to which `subject` refers.
    pub fn finding(&self, subject: &Subject) -> Option<&Finding> {
        let Subject::Finding { id, about, nth } = subject else {
            return None;
        };
        self.findings
            .iter()
            .filter(|finding| finding.id() == id && finding.subject == **about)
            .nth(*nth)
    }

    /// The text that is copied for `subject`: its name as one would paste it; for a finding, the
    /// sentence.
    pub(crate) fn copied(&self, subject: &Subject) -> String {
        if let Subject::Message(number) = subject {
            return self.body_of(*number);
        }
        match self.finding(subject) {
            Some(finding) => finding.title.to_string(),
            None => Shown::new(&subject.name()).as_str().to_owned(),
        }
    }
}

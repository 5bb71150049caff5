//! Owns the palette: commands, runbooks and clusters by name. An unavailable one stays visible with
//! its reason.

mod command_line;
pub(crate) mod view;

use super::menu::{NOTHING, Picked, is_named};
use super::procedure::ProcedureEntry;
use super::{edits, is_deliberate};
use crate::keys::command::{Command, CommandSpec, SavedAs};
use crate::keys::text_field::{Edit, Field};
use crate::panes::tabs::MERGED;
use crate::state::App;
use crate::state::msg::KeyPress;
use rmqtop_model::VhostName;
use rmqtop_model::text::filter::has_letters;
use rmqtop_model::{Ordered, Shown};
use rmqtop_runbooks::{Runbook, RunbookSpec};
use std::collections::BTreeSet;
use strum::IntoEnumIterator;

/// Commands, runbooks and clusters by name.
#[derive(Debug, Clone)]
pub struct Palette {
    commands: Vec<&'static CommandSpec>,
    clusters: Vec<String>,
    vhosts: BTreeSet<VhostName>,
    scenarios: Vec<DemoScenario>,
    procedures: Vec<ProcedureEntry>,
    /// Recently used entries, the latest first.
    recent: Vec<PaletteEntry>,
    /// The typed text.
    pub field: Field,
    /// The selected match.
    pub selected: usize,
}

/// Why the console cannot switch to another cluster.
pub(crate) const NO_OTHER_CLUSTER: &str = "no other cluster is configured";

/// Something the palette finds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PaletteEntry {
    /// A command of the console.
    Command(&'static CommandSpec),
    /// A runbook, for the selected thing.
    Runbook(&'static RunbookSpec),
    /// Another configured cluster.
    Cluster(String),
    /// Stands in for the other clusters if there are none, so that `:cluster` starts no runbook.
    NoOtherCluster,
    /// A pane with a filter: `queues /orders`.
    Filter {
        /// The name of the pane.
        pane: &'static str,
        /// The filter, as typed.
        text: String,
    },
    /// Confines the console to a virtual host, or widens it to all.
    Scope(Option<VhostName>),
    /// A runbook with its arguments, as screens print it.
    CommandLine(&'static RunbookSpec, Vec<String>),
    /// A scenario of the demo.
    Scenario(DemoScenario),
    /// A team's procedure.
    Procedure(ProcedureEntry),
}

/// A simulated cluster to which the demo can switch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DemoScenario {
    pub name: String,
    pub about: &'static str,
    pub is_playing: bool,
}

impl PaletteEntry {
    /// Its name.
    pub fn name(&self) -> String {
        match self {
            Self::Command(spec) => spec.name.to_owned(),
            Self::Runbook(spec) | Self::CommandLine(spec, _) => spec.name.to_owned(),
            Self::Filter { pane, text } => format!("{pane} /{}", Shown::new(text)),
            Self::Scope(vhost) => vhost
                .as_ref()
                .map_or_else(|| "all".to_owned(), ToString::to_string),
            Self::Cluster(name) => format!("cluster {name}"),
            Self::Scenario(scenario) => format!("demo {}", scenario.name),
            Self::Procedure(entry) => entry.label(),
            Self::NoOtherCluster => "cluster".to_owned(),
        }
    }
}

impl Palette {
    pub(crate) fn new(app: &App, typed: &str) -> Self {
        Self {
            commands: app.commands.clone(),
            clusters: app.setup.others.clone(),
            vhosts: app.model.vhost_names(),
            scenarios: app.scenarios.clone(),
            procedures: ProcedureEntry::all(app),
            recent: app.recent.clone(),
            field: Field::new(typed),
            selected: 0,
        }
    }

    /// The matches for the typed text: names that begin with it first, then those that contain it, are
    /// described by it or have its letters in this order. Recently used entries win ties.
    pub fn matches(&self) -> Vec<PaletteEntry> {
        let line = command_line::without_program(self.field.text());
        if let Some((spec, words)) = command_line::split(line) {
            return vec![PaletteEntry::CommandLine(spec, words)];
        }
        let wanted = line.to_lowercase();
        let rank = |spec: &CommandSpec| {
            if spec.name.starts_with(&wanted) || spec.chords.contains(&wanted.as_str()) {
                Some(0)
            } else if spec.name.contains(&wanted) {
                Some(1)
            } else {
                let in_doc = wanted.len() > 2 && spec.doc.to_lowercase().contains(&wanted);
                in_doc.then_some(2).or_else(|| gapped(spec.name, &wanted))
            }
        };
        // `save` has many formats, so list them only once the operator types it.
        let is_form = |spec: &CommandSpec| matches!(spec.command, Command::SaveAs(form) if form != SavedAs::Report);
        let is_listed = |spec: &&&CommandSpec| {
            !matches!(spec.command, Command::Palette | Command::Act(_))
                && (!is_form(spec) || wanted.starts_with("save"))
                && (wanted.len() > 2 || !MERGED.iter().any(|(merged, _)| merged.name == spec.name))
        };
        let commands = self
            .commands
            .iter()
            .filter(is_listed)
            .filter_map(|spec| Some((rank(spec)?, PaletteEntry::Command(spec))));
        let runbooks = Runbook::iter().map(Runbook::spec).filter_map(|spec| {
            let rank = spec.rank(&wanted).or_else(|| spec.typo_rank(&wanted));
            Some((
                rank.or_else(|| gapped(spec.name, &wanted))?,
                PaletteEntry::Runbook(spec),
            ))
        });
        let clusters = self.other_clusters(&wanted);
        let mut found: Vec<(u8, PaletteEntry)> = commands.chain(clusters).chain(runbooks).collect();
        found.extend(
            self.filters(&wanted)
                .into_iter()
                .chain(self.scopes(&wanted))
                .chain(self.procedures(&wanted))
                .chain(self.scenarios(&wanted)),
        );
        if self.clusters.is_empty() && wanted.starts_with("clu") && "clusters".starts_with(&wanted)
        {
            found.insert(0, (0, PaletteEntry::NoOtherCluster));
        }
        let used = |entry: &PaletteEntry| {
            let place = self.recent.iter().position(|known| known == entry);
            place.unwrap_or(usize::MAX)
        };
        // `:q` quits, as in vi and k9s.
        let is_exact = |entry: &PaletteEntry| {
            let is_its_key = matches!(entry, PaletteEntry::Command(spec) if spec.command == Command::Quit && wanted == "q");
            is_its_key || entry.name() == wanted
        };
        found.order_by_cached_key(|(rank, entry)| (*rank, !is_exact(entry), used(entry)));
        found.into_iter().map(|(_, entry)| entry).collect()
    }

    fn other_clusters(&self, wanted: &str) -> impl Iterator<Item = (u8, PaletteEntry)> {
        self.clusters.iter().filter_map(move |name| {
            let entry = PaletteEntry::Cluster(name.clone());
            let is_it = name.starts_with(wanted) || entry.name().starts_with(wanted);
            let rank = if wanted.starts_with("clu") && is_it {
                Some(0)
            } else if is_it {
                Some(1)
            } else {
                gapped(name, wanted)
            };
            Some((rank?, entry))
        })
    }

    /// The virtual hosts, once something is typed. A pane or a runbook of the same name comes first.
    fn scopes(&self, wanted: &str) -> Vec<(u8, PaletteEntry)> {
        let wanted = wanted.strip_prefix("vhost ").unwrap_or(wanted);
        let mut found = Vec::from_iter((wanted == "all").then_some((0, PaletteEntry::Scope(None))));
        for vhost in self.vhosts.iter().filter(|_| !wanted.is_empty()) {
            let name = vhost.0.raw().to_lowercase();
            if name.contains(wanted) {
                found.push((
                    u8::from(name != wanted),
                    PaletteEntry::Scope(Some(vhost.clone())),
                ));
            }
        }
        found
    }

    fn procedures(&self, wanted: &str) -> impl Iterator<Item = (u8, PaletteEntry)> {
        let all = self.procedures.iter();
        all.filter_map(|entry| Some((entry.rank(wanted)?, PaletteEntry::Procedure(entry.clone()))))
    }

    /// The demo's scenarios. Unless `demo` is typed, they follow the commands and runbooks that match.
    fn scenarios(&self, wanted: &str) -> impl Iterator<Item = (u8, PaletteEntry)> {
        let (rank, part) = match wanted.strip_prefix("demo") {
            Some(rest) => (0, rest.trim()),
            None => (u8::MAX - 1, wanted),
        };
        let wants_all = ["demo", "scenarios"]
            .iter()
            .any(|word| word.starts_with(wanted));
        self.scenarios
            .iter()
            .filter(move |scenario| wants_all || scenario.name.contains(part))
            .map(move |scenario| (rank, PaletteEntry::Scenario(scenario.clone())))
    }

    /// The filter that is being typed after the name of a pane, and earlier ones that match.
    fn filters(&self, wanted: &str) -> Vec<(u8, PaletteEntry)> {
        let typed = self.field.text().split_once(" /").and_then(|(name, text)| {
            let mut panes = self
                .commands
                .iter()
                .filter(|it| matches!(it.command, Command::Pane(_)));
            let pane = panes.find(|it| it.name.starts_with(name.trim()))?.name;
            Some(PaletteEntry::Filter {
                pane,
                text: text.to_owned(),
            })
        });
        let earlier = self.recent.iter().filter(|entry| {
            matches!(entry, PaletteEntry::Filter { .. })
                && Some(*entry) != typed.as_ref()
                && entry.name().to_lowercase().contains(wanted)
        });
        let earlier = earlier.map(|entry| (1, entry.clone()));
        earlier
            .chain(typed.clone().map(|entry| (0, entry)))
            .collect()
    }

    pub(super) fn key(&mut self, press: KeyPress, moving: Option<Command>) -> Picked<PaletteEntry> {
        let matches = self.matches();
        let last = matches.len().saturating_sub(1);
        match moving {
            Some(Command::Back) => return Picked::Closed,
            Some(Command::Up | Command::Down) if self.selected == NOTHING => self.selected = 0,
            Some(Command::Up) => self.selected = self.selected.saturating_sub(1),
            Some(Command::Down) => self.selected = (self.selected + 1).min(last),
            Some(Command::Open) => {
                return match matches.get(self.selected) {
                    Some(PaletteEntry::Runbook(_) | PaletteEntry::CommandLine(..))
                        if !is_deliberate(press) =>
                    {
                        Picked::Nothing
                    }
                    Some(entry) => Picked::One(entry.clone()),
                    None => Picked::Nothing,
                };
            }
            _ => {
                let edit: Edit = self.field.key(press);
                if edits(edit) {
                    let typed = self.field.text().trim().to_lowercase();
                    let is_guess = matches!(self.matches().first(), Some(PaletteEntry::Runbook(spec))
                        if !typed.is_empty() && !is_named(spec, &typed) && spec.typo_rank(&typed).is_none());
                    self.selected = if is_guess { NOTHING } else { 0 };
                }
            }
        }
        Picked::Nothing
    }
}

/// The lowest rank: a fuzzy match, with these letters in order and anything between them.
fn gapped(name: &str, letters: &str) -> Option<u8> {
    has_letters(name, letters).then_some(u8::MAX)
}

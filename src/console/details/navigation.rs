//! Going from one thing's details to another's: `tab` selects a name, `enter` opens it, and `esc` comes back.

use crate::dialogs::{Modal, Scroll};
use crate::keys::command::Command;
use crate::state::App;
use crate::state::msg::KeyPress;
use crokey::key;
use rmqtop_model::{Application, Grouping, Moment, Reading, Subject};
use std::collections::BTreeMap;

/// The name of the pane of applications.
pub(crate) const APPLICATIONS: &str = "applications";
/// The name of the pane of queues.
pub(crate) const QUEUES: &str = "queues";
const WIDE: u16 = 160;

#[derive(Debug, Clone, Default)]
pub(crate) struct Links {
    /// The selected name in each of the open details.
    selected: BTreeMap<Subject, Subject>,
    /// What the URL of the command line has opened.
    landing: Option<Subject>,
    applications: Vec<Application>,
    /// The generations of the lists from which those were grouped.
    grouped_for: Option<u64>,
    grouping: Grouping,
}

impl App {
    /// Opens the details of a queue or an exchange above its pane.
    pub(crate) fn land_on(&mut self, thing: Subject) {
        self.visit(if thing.is_exchange() {
            "exchanges"
        } else {
            QUEUES
        });
        self.modals.push(Modal::Detail(
            thing.clone(),
            Scroll::default(),
            String::new(),
        ));
        self.links.landing = Some(thing);
    }

    fn open_details(&self) -> impl DoubleEndedIterator<Item = &Subject> {
        self.modals.iter().filter_map(|modal| {
            let Modal::Detail(thing, ..) = modal else {
                return None;
            };
            Some(thing)
        })
    }

    /// The thing whose details were opened from other details or by a URL. It stands in for the selected row.
    pub(crate) fn followed(&self) -> Option<&Subject> {
        let mut details = self.open_details();
        let top = details.next_back()?;
        (details.next().is_some() || self.has_landed_on(top)).then_some(top)
    }

    pub(crate) fn has_landed_on(&self, thing: &Subject) -> bool {
        self.links.landing.as_ref() == Some(thing)
    }

    /// The name that is selected in the details of `thing`.
    pub(crate) fn selected_link(&self, thing: &Subject) -> Option<&Subject> {
        self.links.selected.get(thing)
    }

    /// Handles a key that selects or opens a name in the details on top; `false` for any other.
    pub(crate) fn link_key(&mut self, press: KeyPress, now: Moment) -> bool {
        let (Some(Modal::Detail(thing, ..)), Some(command)) =
            (self.modals.last(), self.keymap.in_pane(press.chord))
        else {
            return false;
        };
        let (thing, selected) = (thing.clone(), self.selected_link(thing).cloned());
        let is_step = selected.is_some() && matches!(command, Command::Up | Command::Down);
        if let (Command::Open, Some(link)) = (command, selected.clone()) {
            self.links.selected.remove(&link);
            self.list_state_mut().marked.clear();
            self.modals
                .push(Modal::Detail(link, Scroll::default(), String::new()));
            return true;
        } else if command != Command::NextList && !is_step {
            if command.motion().is_some() {
                self.links.selected.remove(&thing);
            }
            return false;
        }
        let mut links = self.list().links(self, &thing, now);
        if command == Command::Up || press.chord.codes == key!(backtab).codes {
            links.reverse();
        }
        let later = links
            .iter()
            .skip_while(|it| Some(*it) != selected.as_ref())
            .nth(1);
        if let Some(next) = later.or(links.first()) {
            self.links.selected.insert(thing, next.clone());
        }
        true
    }

    /// The applications, while their pane or the details of one are open.
    pub(crate) fn applications(&self) -> &[Application] {
        &self.links.applications
    }

    /// Whether the Overview is on a screen that is wide enough for them.
    pub(crate) fn shows_busiest_applications(&self) -> bool {
        self.pane() == self.panes.home && self.size.0 >= WIDE
    }

    /// Gives each exact name of an application a row, as scripts expect.
    pub fn ungroup_applications(&mut self, now: Moment) {
        self.links.grouping = Grouping::Names;
        self.refresh_lists(now);
    }

    /// Forgets what is no longer open, and groups the clients again if they are on screen and have changed.
    pub(crate) fn refresh_links(&mut self, at: Moment) {
        let open: Vec<Subject> = self.open_details().cloned().collect();
        self.links.selected.retain(|thing, _| open.contains(thing));
        self.links.landing.take_if(|thing| !open.contains(thing));
        let is_shown = [APPLICATIONS, "usage"].contains(&self.pane().name())
            || self.shows_busiest_applications()
            || open.iter().any(|it| matches!(it, Subject::Application(_)));
        let basis = is_shown.then(|| self.client_generation());
        if std::mem::replace(&mut self.links.grouped_for, basis) != basis {
            self.links.applications =
                basis.map_or_default(|_| self.model.applications(self.links.grouping, at));
        }
    }

    /// Changes whenever the applications may have.
    pub(crate) fn client_generation(&self) -> u64 {
        let model = &self.model;
        let lists = [
            model.connections.generation(),
            model.channels.generation(),
            model.subscriptions.generation(),
            model.stream_clients.generation(),
            model.sessions.values().map(Reading::generation).sum(),
            self.links.grouping as u64,
        ];
        model
            .admissions
            .values()
            .map(Reading::generation)
            .chain(lists)
            .sum()
    }

    /// `things`, with each application replaced by its connections.
    pub(crate) fn with_connections(&self, things: Vec<Subject>) -> Vec<Subject> {
        let expand =
            |thing: Subject| match self.applications().iter().find(|it| it.subject() == thing) {
                Some(application) => application
                    .connections
                    .iter()
                    .cloned()
                    .map(Subject::Connection)
                    .collect(),
                None => vec![thing],
            };
        things.into_iter().flat_map(expand).collect()
    }
}

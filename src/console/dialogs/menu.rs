//! Owns the action menu: every runbook for a node and for the cluster, found by typing its name or
//! the rabbitmqctl command. An unavailable one stays visible with its reason and cannot be picked.

pub(crate) mod view;

use super::interrupted::RunMenu;
use super::procedure::ProcedureEntry;
use super::{Modal, edits, is_deliberate};
use crate::keys::availability::Availability;
use crate::keys::command::{Command, CommandSpec};
use crate::keys::row_actions::Shortcut;
use crate::keys::text_field::{Edit, Field};
use crate::runbooks::offers::Offer;
use crate::state::App;
use crate::state::msg::KeyPress;
use crokey::key;
use rmqtop_diagnosis::Finding;
use rmqtop_model::{Moment, NodeName, Ordered, Resource, RunId, Subject};
use rmqtop_runbooks::{Group, Harm, Runbook, RunbookSpec, Suggestion};

/// The result of a key in a menu.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Picked<T> {
    /// Nothing was picked yet.
    Nothing,
    /// The menu was dismissed.
    Closed,
    /// This item was picked.
    One(T),
}

/// The selection of a menu in which nothing is selected.
pub(super) const NOTHING: usize = usize::MAX;

/// The actions on a node and on the cluster.
#[derive(Debug, Clone)]
pub struct ActionMenu {
    /// The node; `None` if none is selected.
    pub node: Option<NodeName>,
    /// The queues, connections or policies that forms start with.
    pub things: Vec<Subject>,
    /// All runbooks, available or not.
    pub offers: Vec<Offer>,
    /// The search text.
    pub field: Field,
    /// The selected match.
    pub selected: usize,
    /// The finding that the menu was opened for, if no runbook addresses it.
    pub unanswered: Option<String>,
    /// How many of the offers concern the selected thing; typing reaches the others.
    relevant: usize,
    /// How many of those were possible when the menu opened. They come first.
    possible: usize,
    /// What the selected finding names, with its arguments.
    pub(super) remedy: Option<Suggestion>,
    /// The action keys of the selected row.
    keys: Vec<(&'static CommandSpec, Shortcut)>,
    /// They follow the runbooks.
    procedures: Vec<ProcedureEntry>,
}

/// A row of the menu.
#[derive(Debug, Clone, Copy)]
pub enum MenuRow<'a> {
    /// A group heading.
    Heading(Group),
    /// A runbook, with its position among the matches.
    Offer(usize, &'a Offer),
    /// The heading of what is not possible now.
    Unavailable,
    /// A team's procedure, with its position among the matches.
    Procedure(usize, &'a ProcedureEntry),
}

impl ActionMenu {
    fn new(node: Option<NodeName>, offers: Vec<Offer>) -> Self {
        // Enter alone never starts anything destructive.
        let is_usual = |offer: &Offer| {
            offer.availability == Availability::Enabled && offer.harm != Some(Harm::Loss)
        };
        Self {
            node,
            things: Vec::new(),
            relevant: offers.len(),
            possible: offers.len(),
            selected: offers.iter().position(is_usual).unwrap_or(0),
            offers,
            field: Field::default(),
            unanswered: None,
            remedy: None,
            keys: Vec::new(),
            procedures: Vec::new(),
        }
    }

    /// The runbooks that match the typed text, the best first.
    pub fn matches(&self) -> Vec<&Offer> {
        let wanted = self.field.text().trim().to_lowercase();
        let mut found: Vec<(u8, &Offer)> = self
            .offers
            .iter()
            .take(if wanted.is_empty() {
                self.relevant
            } else {
                usize::MAX
            })
            .filter_map(|offer| {
                let own = self.is_row_action(offer.spec, &wanted).then_some(0);
                Some((own.or_else(|| Some(1 + offer.spec.rank(&wanted)?))?, offer))
            })
            .collect();
        found.order_by_key(|(rank, offer)| (*rank, offer.spec.name != wanted));
        found.into_iter().map(|(_, offer)| offer).collect()
    }

    /// Whether the bar calls the runbook so on the selected row, like `drain` on a server.
    fn is_row_action(&self, spec: &RunbookSpec, typed: &str) -> bool {
        let mut keys = self.keys.iter();
        typed.len() > 2
            && keys.any(|(_, key)| key.runbook.spec() == spec && key.label.starts_with(typed))
    }

    /// The selected offer.
    pub fn selected(&self) -> Option<&Offer> {
        self.matches().get(self.selected).copied()
    }

    /// The visible rows: with headings, until something is typed.
    pub fn rows(&self) -> Vec<MenuRow<'_>> {
        let headed = self.field.text().trim().is_empty();
        let mut rows = Vec::new();
        let mut group = None;
        for (place, offer) in self.matches().into_iter().enumerate() {
            if headed && place == self.possible {
                rows.push(MenuRow::Unavailable);
            } else if headed && place < self.possible && group != Some(offer.spec.group) {
                group = Some(offer.spec.group);
                rows.push(MenuRow::Heading(offer.spec.group));
            }
            rows.push(MenuRow::Offer(place, offer));
        }
        let procedures = (self.matches().len()..).zip(self.matching_procedures());
        rows.extend(procedures.map(|(place, entry)| MenuRow::Procedure(place, entry)));
        rows
    }

    fn matching_procedures(&self) -> impl Iterator<Item = &ProcedureEntry> {
        let wanted = self.field.text().trim().to_lowercase();
        self.procedures
            .iter()
            .filter(move |entry| entry.rank(&wanted).is_some())
    }

    pub(crate) fn selected_procedure(&self) -> Option<&ProcedureEntry> {
        self.matching_procedures()
            .nth(self.selected.checked_sub(self.matches().len())?)
    }

    fn select(&mut self, runbook: &str) {
        let found = self
            .offers
            .iter()
            .position(|offer| offer.spec.name == runbook);
        self.selected = found.unwrap_or(self.selected);
    }

    /// Puts first what concerns the selected thing, and of that what is possible. The selection stays.
    fn narrow(&mut self, subject: Option<&Subject>) {
        let selected = self.selected().map(|offer| offer.spec.name);
        let (thing, has_node) = (self.things.first().or(subject), self.node.is_some());
        let rank = |offer: &Offer| {
            (
                Some(offer.spec.name) != selected && !concerns(offer.spec, thing, has_node),
                offer.availability != Availability::Enabled,
            )
        };
        self.offers.order_by_key(rank);
        self.possible = self.offers.partition_point(|it| rank(it) == (false, false));
        self.relevant = self.offers.partition_point(|it| !rank(it).0);
        self.select(selected.unwrap_or_default());
    }

    /// Skips from an unavailable runbook to the next available, non-destructive one in its group.
    fn select_available(&mut self) {
        let Some(group) = self.selected().map(|offer| offer.spec.group) else {
            return;
        };
        let fits = |offer: &Offer| {
            offer.spec.group == group
                && offer.availability == Availability::Enabled
                && offer.harm != Some(Harm::Loss)
        };
        let mut rest = self.offers.iter().skip(self.selected);
        self.selected += rest.position(fits).unwrap_or(0);
    }

    pub(super) fn key(
        &mut self,
        press: KeyPress,
        moving: Option<Command>,
        page: usize,
    ) -> Picked<&'static RunbookSpec> {
        let last = (self.matches().len() + self.matching_procedures().count()).saturating_sub(1);
        match moving {
            // Clear the typed text first, so that the operator can search again.
            Some(Command::Back) if !self.field.text().is_empty() => {
                self.field = Field::default();
                self.selected = NOTHING;
            }
            Some(Command::Back) => return Picked::Closed,
            Some(Command::Up | Command::Down | Command::PageUp | Command::PageDown)
                if self.selected == NOTHING =>
            {
                self.selected = 0;
            }
            Some(Command::Up) => self.selected = self.selected.saturating_sub(1),
            Some(Command::Down) => self.selected = (self.selected + 1).min(last),
            Some(Command::PageUp) => self.selected = self.selected.saturating_sub(page),
            Some(Command::PageDown) => self.selected = (self.selected + page).min(last),
            Some(Command::Open) if press.chord == key!(enter) && is_deliberate(press) => {
                if let Some(offer) = self.selected()
                    && offer.availability == Availability::Enabled
                {
                    return Picked::One(offer.spec);
                }
            }
            // Everywhere else this key opens a filter; here one is open already, and no name
            // contains it.
            _ if press.typed == Some('/') => {}
            _ => {
                let edit: Edit = self.field.key(press);
                if edits(edit) {
                    let typed = self.field.text().trim().to_lowercase();
                    let is_named = self.matches().first().is_some_and(|it| {
                        is_named(it.spec, &typed) || self.is_row_action(it.spec, &typed)
                    });
                    let is_only =
                        matches!(self.matches()[..], [only] if only.harm != Some(Harm::Loss));
                    let procedure = self
                        .matching_procedures()
                        .position(|entry| entry.rank(&typed) == Some(0) && !typed.is_empty());
                    self.selected = match procedure {
                        _ if is_named => 0,
                        Some(place) => self.matches().len() + place,
                        None if is_only => 0,
                        None => NOTHING,
                    };
                }
            }
        }
        Picked::Nothing
    }
}

impl App {
    /// Keeps the reasons in an open menu current. Its rows stay where they are.
    pub(crate) fn renew_offers(&mut self, now: Moment) {
        let Some(Modal::Actions(menu)) = self.modals.last() else {
            return;
        };
        let asking = self.asking(menu.node.as_ref(), now);
        let offers = menu
            .offers
            .iter()
            .map(|it| self.offer(it.spec, &asking))
            .collect();
        if let Some(Modal::Actions(menu)) = self.modals.last_mut() {
            menu.offers = offers;
        }
    }

    /// The finding with the runbook for `finding`, if a form can start from it without a selected row.
    fn mender<'a>(&'a self, finding: &'a Finding) -> Option<&'a Finding> {
        finding.mended_by(&self.findings).filter(|it| {
            it.subject == self.model.subject()
                || it.runbook.as_ref().is_some_and(|it| !it.answers.is_empty())
                || self.model.node_of(&it.subject).is_some()
        })
    }

    /// The finding whose runbook comes first for `subject`: for a finding that borrows its step, or for the
    /// clients, who stand for the worst finding.
    fn first_to_mend(&self, subject: &Subject) -> Option<Subject> {
        let finding = if *subject == Subject::Clients {
            self.findings.iter().find(|it| it.counts())?
        } else {
            self.finding(subject).filter(|it| it.runbook.is_none())?
        };
        let mender = self.mender(finding)?;
        Some(Subject::Finding {
            id: mender.id().to_owned(),
            about: Box::new(mender.subject.clone()),
            nth: 0,
        })
    }

    /// The runbook of a finding, or of the worst one about a thing. For a server, those about its node count too.
    fn runbook_for(&self, subject: &Subject, node: Option<&NodeName>) -> Option<&'static str> {
        let runbook = |finding: &Finding| Some(<&str>::from(finding.runbook.as_ref()?.runbook));
        if let Some(finding) = self.finding(subject) {
            return runbook(finding);
        }
        let mut about = self.findings.iter().filter(|finding| {
            finding.subject == *subject
                || (node.is_some() && self.model.node_of(&finding.subject).as_ref() == node)
        });
        about
            .find_map(runbook)
            .or_else(|| self.runbook_for_message(subject))
    }

    fn open_run_menu(&mut self, id: RunId, now: Moment) {
        if self.procedures.records.contains_key(&id) {
            self.show_procedure(id, now);
        } else {
            self.modals.push(Modal::Interrupted(RunMenu::new(id)));
        }
    }

    /// Opens the action menu for the node of `subject`, at the runbook that addresses it; or only for
    /// the cluster if there is no node.
    pub(crate) fn open_actions(&mut self, subject: Option<&Subject>, now: Moment) {
        let story =
            subject.filter(|thing| matches!(thing, Subject::Run(_) | Subject::Finding { .. }));
        if let Some(id) = story.and_then(|thing| self.run_behind(thing)).cloned() {
            return self.open_run_menu(id, now);
        }
        let first = subject.map(|thing| {
            self.first_to_mend(thing)
                .unwrap_or_else(|| self.acted_on(thing.clone()))
        });
        let subject = first.as_ref();
        let is_one = self.list_state().marked.len() < 2;
        let node = subject.filter(|_| is_one);
        let node = node.and_then(|subject| self.model.node_of(subject));
        let mut menu = ActionMenu::new(node.clone(), self.offers(node.as_ref(), now));
        menu.things = self.chosen(now).iter().map(|it| self.home_of(it)).collect();
        menu.things.dedup();
        menu.things.retain(is_named_in_title);
        menu.keys = self.row_keys(now);
        menu.procedures = ProcedureEntry::all(self);
        let finding = subject.and_then(|subject| self.finding(subject));
        menu.remedy = finding
            .and(subject)
            .and_then(|subject| self.remedy_for(subject));
        let answer = match &menu.remedy {
            Some(remedy) => Some(remedy.runbook.spec().name),
            None => subject.and_then(|subject| self.runbook_for(subject, node.as_ref())),
        };
        // A VIP can also be selected on the live path.
        let fits = |it: &Offer| {
            it.availability == Availability::Enabled
                && it.harm != Some(Harm::Loss)
                && concerns(it.spec, menu.things.first().or(subject), node.is_some())
        };
        menu.selected = menu.offers.iter().position(fits).unwrap_or(menu.selected);
        let usual = subject
            .and_then(usual_runbook)
            .map(|runbook| runbook.spec().name);
        if let Some(answer) = answer {
            menu.select(answer);
        } else if let Some(finding) = finding {
            (menu.unanswered, menu.selected) = (Some(finding.id().to_owned()), NOTHING);
        } else if let Some(runbook) =
            usual.or(self.pane().runbook.filter(|_| self.followed().is_none()))
        {
            menu.select(runbook);
            menu.select_available();
        } else if node.is_none() && menu.things.is_empty() && self.list_state().marked.is_empty() {
            menu.selected = NOTHING;
        }
        menu.narrow(subject);
        self.modals.push(Modal::Actions(menu));
    }
}

/// Whether `typed` is part of one of the runbook's names. A word of its description does not select it.
pub(super) fn is_named(spec: &RunbookSpec, typed: &str) -> bool {
    !typed.is_empty() && spec.rank(typed).is_some_and(|rank| rank <= 1)
}

/// The runbook that a menu opens at, in whichever pane the thing is selected.
#[expect(clippy::wildcard_enum_match_arm, reason = "the others have none")]
fn usual_runbook(thing: &Subject) -> Option<Runbook> {
    match thing {
        Subject::Vip(_) => Some(Runbook::VipMove),
        Subject::Server { .. } => Some(Runbook::LbServer),
        Subject::Queue { .. } => Some(Runbook::QueueLook),
        Subject::QueueGroup(_) => Some(Runbook::PolicySet),
        Subject::Resource {
            kind: Resource::Shovels,
            ..
        } => Some(Runbook::ShovelSet),
        Subject::Resource {
            kind: Resource::Federation,
            ..
        } => Some(Runbook::UpstreamSet),
        Subject::Resource {
            kind: Resource::Exchanges,
            ..
        } => Some(Runbook::Tap),
        Subject::Resource {
            kind: Resource::Bindings,
            ..
        } => Some(Runbook::Bind),
        Subject::Resource {
            kind: Resource::Users,
            ..
        } => Some(Runbook::UserSet),
        Subject::Resource {
            kind: Resource::Access,
            ..
        } => Some(Runbook::PermissionSet),
        Subject::Connection(_)
        | Subject::Channel(_)
        | Subject::Application(_)
        | Subject::Resource {
            kind: Resource::Consumers,
            ..
        } => Some(Runbook::ConnectionClose),
        _ => None,
    }
}

fn is_named_in_title(thing: &Subject) -> bool {
    matches!(
        thing,
        Subject::Queue { .. }
            | Subject::Connection(_)
            | Subject::Policy { .. }
            | Subject::Application(_)
            | Subject::Resource {
                kind: Resource::Exchanges
                    | Resource::Bindings
                    | Resource::Users
                    | Resource::Vhosts
                    | Resource::Shovels
                    | Resource::Federation,
                ..
            }
    )
}

/// The runbooks of other groups that act on a queue.
const ALSO_FOR_QUEUES: &[Runbook] = &[
    Runbook::PolicySet,
    Runbook::MirrorSync,
    Runbook::QuorumMigrate,
    Runbook::QueueRedeclare,
    Runbook::QueueDeclare,
    Runbook::Publish,
    Runbook::Tap,
    Runbook::Bind,
    Runbook::Unbind,
    Runbook::ShovelSet,
];

/// Whether a runbook acts on this thing. With nothing in particular selected, those for the cluster do.
fn concerns(spec: &RunbookSpec, thing: Option<&Subject>, has_node: bool) -> bool {
    let is = |runbooks: &[Runbook]| runbooks.iter().any(|runbook| runbook.spec() == spec);
    match thing {
        Some(Subject::Finding { about, .. } | Subject::Change { about, .. }) => {
            concerns(spec, Some(about), has_node)
        }
        Some(Subject::Server { .. }) if is(&[Runbook::LbServer]) => true,
        Some(Subject::Host(_)) if is(&[Runbook::Service]) => true,
        _ if has_node => spec.is_on_node(),
        Some(Subject::Queue { .. }) => spec.group == Group::Queues || is(ALSO_FOR_QUEUES),
        Some(
            Subject::Policy { .. }
            | Subject::Resource {
                kind: Resource::OperatorPolicies,
                ..
            },
        ) => spec.group == Group::Policies,
        Some(Subject::QueueGroup(_)) => is(&[Runbook::PolicySet]),
        Some(Subject::Resource {
            kind: Resource::Shovels | Resource::Federation,
            ..
        }) => spec.group == Group::Links,
        Some(Subject::Connection(_) | Subject::Channel(_) | Subject::Application(_)) => {
            is(&[Runbook::ConnectionClose, Runbook::ConnectionLimit])
        }
        Some(
            Subject::Vip(_)
            | Subject::Balancer(_)
            | Subject::Proxy { .. }
            | Subject::Server { .. }
            | Subject::Host(_),
        ) => spec.group == Group::Front,
        Some(Subject::Resource {
            kind: Resource::Exchanges | Resource::Bindings,
            ..
        }) => spec.group == Group::Routes,
        Some(Subject::Resource {
            kind: Resource::Users | Resource::Access,
            ..
        }) => spec.group == Group::Access || is(&[Runbook::ConnectionLimit, Runbook::ChannelLimit]),
        Some(Subject::Resource {
            kind: Resource::Vhosts,
            ..
        }) if spec.group == Group::Access => true,
        Some(Subject::Resource { .. }) => {
            spec.group == Group::Definitions || is(&[Runbook::FeatureEnable])
        }
        _ => !spec.is_on_node() && spec.group != Group::Queues,
    }
}

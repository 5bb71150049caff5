//! Owns the modals that can open above a pane, and their key handling. `view` draws them.

pub(crate) mod columns;
pub mod confirm;
pub(crate) mod form;
mod help;
mod interrupted;
mod menu;
pub(crate) mod palette;
mod pass_through;
mod plan;
mod planning;
pub(crate) mod procedure;
mod recheck;
mod refusal;
pub(crate) mod run;
pub(crate) mod view;

use crate::keys::availability::Availability;
use crate::keys::command::{Command, Group, Motion};
use crate::keys::keymap::Keymap;
use crate::keys::text_field::Edit;
use crate::state::App;
use crate::state::effect::{Effect, Leaving};
use crate::state::msg::{Fit, KeyPress, Stroke, Ticket};
use crate::state::notice::Tone;
use columns::ColumnMenu;
use confirm::{Answer, Confirm, Purpose};
use crokey::key;
use form::{Filled, Form};
use interrupted::RunMenu;
use menu::{ActionMenu, Picked};
use palette::{Palette, PaletteEntry};
use procedure::ProcedureDialog;
use rmqtop_commands::Confirmation;
use rmqtop_model::{Moment, RunId, Subject};
use rmqtop_runbooks::Runbook;
use rmqtop_runbooks::{Action, Consent, Plan, Refusal, RunbookSpec};

/// A dialog above the pane.
#[derive(Debug, Clone)]
pub enum Modal {
    /// Every command with its keys.
    Help(Scroll),
    /// Commands by name.
    Palette(Palette),
    /// The column chooser of a list.
    Columns(ColumnMenu),
    /// The actions on a node and on the cluster.
    Actions(ActionMenu),
    /// The questions of a runbook.
    Form(Box<Form>),
    /// The cluster is being polled before planning.
    Surveying(Surveying),
    /// A plan that waits for its confirmation.
    Confirm(Box<Confirm>),
    /// Why an action was refused.
    Refused(Box<Refusal>, Scroll),
    /// A run.
    Run(RunId, Scroll),
    /// The options for an interrupted run.
    Interrupted(RunMenu),
    /// Everything known about one thing, and the filter for its lines.
    Detail(Subject, Scroll, String),
    /// A team's procedure.
    Procedure(Box<ProcedureDialog>),
}

/// A scroll offset in lines; drawing clamps it to the content.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Scroll(pub usize);

/// A request that waits for its answer.
#[derive(Debug, Clone)]
pub struct Surveying {
    /// Matches the answer to the request.
    pub ticket: Ticket,
    /// The requested action.
    pub action: Action,
    /// When the request was sent.
    pub since: Moment,
}

impl Scroll {
    /// Scrolls; `page` is the number of lines on a page.
    pub fn turn(&mut self, motion: Motion, page: usize) {
        match motion {
            Motion::Up => self.0 = self.0.saturating_sub(1),
            Motion::Down => self.0 = self.0.saturating_add(1),
            Motion::PageUp => self.0 = self.0.saturating_sub(page),
            Motion::PageDown => self.0 = self.0.saturating_add(page),
            Motion::Top => self.0 = 0,
            Motion::Bottom => self.0 = usize::MAX,
        }
    }

    /// The first line to show when `height` of the `lines` fit.
    pub fn first(self, lines: usize, height: usize) -> usize {
        self.0.min(lines.saturating_sub(height))
    }
}

/// The command for a non-typing key in a modal.
fn moving(keymap: &Keymap, press: KeyPress) -> Option<Command> {
    if press.typed.is_some() {
        None
    } else {
        keymap.in_modal(press.chord)
    }
}

/// The subject of a modal, for the actions on it.
fn subject_of(modal: &Modal) -> Option<Subject> {
    if let Modal::Detail(subject, ..) = modal {
        Some(subject.clone())
    } else if let Modal::Run(id, _) = modal {
        Some(Subject::Run(id.clone()))
    } else {
        None
    }
}

impl App {
    /// The run or the thing whose details are open, even below a menu.
    pub(crate) fn opened(&self) -> Option<Subject> {
        self.modals.iter().rev().find_map(subject_of)
    }

    /// Closes everything above the pane; nothing that was typed in a form is lost.
    pub(crate) fn close_all(&mut self) {
        // A key that closes a run acts on the pane that was shown above it.
        self.trail.visit(self.pane());
        self.filter = None;
        for modal in self.modals.drain(..) {
            if let Modal::Form(form) = modal {
                self.drafts.insert(form.spec.name, *form);
            }
        }
    }

    /// Moves this entry to the top of the palette's recent list.
    pub(crate) fn remember(&mut self, entry: PaletteEntry) {
        self.recent.retain(|known| *known != entry);
        self.recent.insert(0, entry);
    }

    /// Sends a key to the topmost modal.
    #[expect(clippy::too_many_lines, reason = "a table: who takes a key")]
    pub(crate) fn modal_key(&mut self, press: KeyPress, now: Moment) -> Vec<Effect> {
        let Some(mut top) = self.modals.pop() else {
            return Vec::new();
        };
        // Before its first frame, a short step skips no line.
        let page = self.fit.page.unwrap_or(1).max(1);
        match &mut top {
            Modal::Confirm(confirm) => {
                if let Some(look) = confirm
                    .look_at_matches()
                    .filter(|_| press.chord == key!(tab))
                {
                    self.modals.push(top);
                    return self.ask_for_plan(look, Consent::Withheld, now);
                }
                let answer = confirm.key(press, moving(&self.keymap, press), page, now);
                return self.answered(top, answer, now);
            }
            Modal::Palette(palette) => {
                return match palette.key(press, moving(&self.keymap, press)) {
                    Picked::Nothing => self.stays(top),
                    Picked::Closed => Vec::new(),
                    Picked::One(entry) => self.found(entry, now),
                };
            }
            Modal::Procedure(dialog) => return self.procedure_key(dialog.clone(), press, now),
            Modal::Columns(menu) => return self.columns_key(*menu, press),
            Modal::Actions(menu) => {
                if let Some(name) = menu
                    .selected_procedure()
                    .filter(|_| press.chord == key!(enter))
                {
                    return self.open_procedure(&name.name.clone(), now);
                }
                let picked = menu.key(press, moving(&self.keymap, press), page);
                return self.picked(top, picked, now);
            }
            Modal::Interrupted(menu) => {
                let (choices, _) = self.run_choices(&menu.run);
                let picked = menu.key(press, self.keymap.in_modal(press.chord), choices);
                return self.taken(top, &picked, now);
            }
            Modal::Form(form) if form.opens_editor(press) => {
                let body = form.body();
                self.modals.push(top);
                return vec![Effect::EditBody(body)];
            }
            Modal::Form(form) => {
                let filled = form.key(press, moving(&self.keymap, press));
                form.look(&self.model, self.shown_at(now));
                return self.filled(top, filled, now);
            }
            modal if modal.is_refused_for_loss() && press.typed == Some('A') => {
                return self.accept_loss(now);
            }
            Modal::Help(scroll)
            | Modal::Refused(_, scroll)
            | Modal::Run(_, scroll)
            | Modal::Detail(_, scroll, _) => {
                let command = self.keymap.in_modal(press.chord);
                if command == Some(Command::Back) || press.chord == key!(q) {
                    return Vec::new();
                }
                if let Some(motion) = command.and_then(Command::motion) {
                    scroll.turn(motion, page);
                }
            }
            Modal::Surveying(_) => {
                if self.keymap.in_modal(press.chord) == Some(Command::Back) {
                    self.say(Tone::Plain, "not planned; nothing was done", now);
                    return Vec::new();
                }
            }
        }
        self.key_beyond_modal(top, press, now)
    }

    /// Handles the keys that lead from a modal to another pane, or to the actions on its subject.
    fn key_beyond_modal(&mut self, top: Modal, press: KeyPress, now: Moment) -> Vec<Effect> {
        let is_left = |id: &RunId| {
            self.runs
                .get(id)
                .is_some_and(|run| run.is_left() || run.has_way_back())
        };
        let is_settled = matches!(&top, Modal::Run(id, _) if !is_left(id));
        let about = subject_of(&top).filter(|_| !is_settled);
        if let Some(effects) = self.lead_on(&top, press, now) {
            return effects;
        }
        self.modals.push(top);
        if about.is_some() && self.keymap.in_pane(press.chord) == Some(Command::Actions) {
            self.open_actions_of_this(about.as_ref(), now);
        }
        Vec::new()
    }

    /// Opens the actions for the thing whose details are open, not for the marked rows.
    fn open_actions_of_this(&mut self, about: Option<&Subject>, now: Moment) {
        self.list_state_mut().marked.clear();
        self.open_actions(about, now);
    }

    /// Runs the entry picked in the palette.
    fn found(&mut self, entry: PaletteEntry, now: Moment) -> Vec<Effect> {
        self.remember(entry.clone());
        let acts = matches!(entry, PaletteEntry::Runbook(_))
            || matches!(entry, PaletteEntry::Command(spec) if spec.command == Command::Actions);
        if acts && let Some(Modal::Detail(thing, ..)) = self.modals.last() {
            if self.selected(now).as_ref() != Some(thing) {
                self.say(
                    Tone::Refused,
                    format!("{thing} is no longer selected; esc shows the list"),
                    now,
                );
                return Vec::new();
            }
            // This applies to the thing whose details are open, not to the marked rows.
            self.list_state_mut().marked.clear();
        }
        // Closing these details would select another thing.
        let is_of_followed = self.followed().is_some()
            && (acts
                || matches!(entry, PaletteEntry::Command(spec) if spec.group == Group::Selected));
        if !is_of_followed
            && !matches!(entry, PaletteEntry::Command(spec) if matches!(spec.command, Command::SaveAs(_) | Command::Undo))
        {
            self.close_all();
        }
        match entry {
            PaletteEntry::Filter { pane, text } => {
                self.visit(pane);
                self.list_state_mut().choice.filter = text;
                Vec::new()
            }
            PaletteEntry::Command(spec) => self.command(spec.command, now),
            PaletteEntry::Scope(vhost) => {
                self.switch_scope(vhost, now);
                Vec::new()
            }
            PaletteEntry::CommandLine(spec, words) => self.plan_command_line(spec, &words, now),
            PaletteEntry::Cluster(name) => self.leave(Leaving::To(name), now),
            PaletteEntry::Scenario(scenario) => self.leave(Leaving::To(scenario.name), now),
            PaletteEntry::Procedure(entry) => self.open_procedure(&entry.name, now),
            PaletteEntry::NoOtherCluster => {
                self.say(Tone::Refused, palette::NO_OTHER_CLUSTER, now);
                Vec::new()
            }
            PaletteEntry::Runbook(spec) => self.begin_if_possible(spec, now),
        }
    }

    /// Starts a runbook for the selected thing, or says why not.
    pub(crate) fn begin_if_possible(
        &mut self,
        spec: &'static RunbookSpec,
        now: Moment,
    ) -> Vec<Effect> {
        let node = self.selected_node(now);
        let offer = self.offer(spec, &self.asking(node.as_ref(), now));
        if let Availability::Disabled(reason) = offer.availability {
            let words = format!("{}: {}", spec.name, self.with_demo_hint(spec, &reason, now));
            self.say(Tone::Refused, words, now);
            return Vec::new();
        }
        self.begin(spec, node.as_ref(), now)
    }

    /// Starts the runbook picked from the menu; the menu stays open behind the form.
    fn picked(
        &mut self,
        top: Modal,
        picked: Picked<&'static RunbookSpec>,
        now: Moment,
    ) -> Vec<Effect> {
        match (picked, top) {
            (Picked::Nothing, top) => self.stays(top),
            (Picked::One(spec), Modal::Actions(menu)) => {
                let node = menu.node.clone();
                let under = self.modals.len();
                let effects = match menu
                    .remedy
                    .as_ref()
                    .filter(|remedy| remedy.runbook.spec() == spec)
                {
                    Some(remedy) => self.follow(remedy, now),
                    None => self.begin(spec, node.as_ref(), now),
                };
                if matches!(self.modals.last(), Some(Modal::Form(_))) {
                    self.modals.insert(under, Modal::Actions(menu));
                }
                effects
            }
            (Picked::One(_) | Picked::Closed, _) => Vec::new(),
        }
    }

    fn filled(&mut self, top: Modal, filled: Filled, now: Moment) -> Vec<Effect> {
        match (filled, top) {
            (Filled::Closed, Modal::Form(form)) if form.discards() => {
                self.drafts.remove(form.spec.name);
                Vec::new()
            }
            (Filled::Closed, Modal::Form(form)) => {
                self.drafts.insert(form.spec.name, *form);
                Vec::new()
            }
            (Filled::Submitted, Modal::Form(form)) => self.submit(*form, now),
            (_, top) => self.stays(top),
        }
    }

    /// Takes note of what is only known after drawing. The scroll offset is clamped; otherwise a key
    /// held too long would need as many presses to scroll back.
    pub fn settle(&mut self, fit: Fit) {
        self.fit = fit;
        let scroll_limit = fit.scroll_limit;
        match self.modals.last_mut() {
            Some(
                Modal::Help(scroll)
                | Modal::Refused(_, scroll)
                | Modal::Run(_, scroll)
                | Modal::Detail(_, scroll, _),
            ) => scroll.0 = scroll.0.min(scroll_limit),
            Some(Modal::Procedure(dialog)) => dialog.scroll.0 = dialog.scroll.0.min(scroll_limit),
            Some(Modal::Confirm(confirm)) => {
                confirm.scroll.0 = confirm.scroll.0.min(scroll_limit);
            }
            Some(
                Modal::Palette(_)
                | Modal::Columns(_)
                | Modal::Actions(_)
                | Modal::Interrupted(_)
                | Modal::Form(_)
                | Modal::Surveying(_),
            )
            | None => {}
        }
    }

    /// Sends pasted text to the topmost modal. A confirmation never accepts it.
    pub(crate) fn modal_paste(&mut self, text: &str, now: Moment) {
        match self.modals.last_mut() {
            Some(Modal::Confirm(confirm)) => confirm.pasted(),
            Some(Modal::Palette(palette)) => palette.field.paste(text),
            Some(Modal::Actions(menu)) => menu.field.paste(text),
            Some(Modal::Form(form)) => form.paste(text),
            Some(Modal::Procedure(dialog)) => dialog.paste(text),
            _ => {}
        }
        self.look_again(now);
    }

    /// Updates the hints of an open form.
    pub(crate) fn look_again(&mut self, now: Moment) {
        let at = self.shown_at(now);
        if let Some(Modal::Form(form)) = self.modals.last_mut() {
            form.look(&self.model, at);
        }
    }

    fn stays(&mut self, top: Modal) -> Vec<Effect> {
        self.modals.push(top);
        Vec::new()
    }

    fn answered(&mut self, top: Modal, answer: Answer, now: Moment) -> Vec<Effect> {
        match (answer, top) {
            (Answer::Confirmed(confirmation), Modal::Confirm(confirm)) if self.may_change() => {
                self.confirmed(confirm, confirmation, now)
            }
            (Answer::Closed, Modal::Confirm(confirm))
                if matches!(confirm.purpose, Purpose::Run) =>
            {
                self.aside = Some(confirm.plan.action);
                let words =
                    self.with_keys("not confirmed; nothing was done; <plan> reopens the plan");
                self.say(Tone::Plain, words, now);
                Vec::new()
            }
            (Answer::Closed | Answer::Confirmed(_), _) => {
                self.say(Tone::Plain, "not confirmed; nothing was done", now);
                Vec::new()
            }
            (Answer::Open, top) => self.stays(top),
        }
    }

    fn execute(&mut self, plan: Plan, confirmation: Confirmation) -> Vec<Effect> {
        // Close the form, menu and finding that led to the plan, so that the pane shows after the run.
        let is_way = |modal: &Modal| {
            matches!(
                modal,
                Modal::Form(_) | Modal::Actions(_) | Modal::Detail(Subject::Finding { .. }, ..)
            )
        };
        // A test message is rarely the only one.
        let sent = self.modals.iter().find_map(|modal| {
            let Modal::Form(form) = modal else {
                return None;
            };
            (form.spec == Runbook::Publish.spec()).then(|| Form::clone(form))
        });
        self.modals.retain(|modal| !is_way(modal));
        // A removal waits while its matches are shown.
        if let Some(Modal::Confirm(removal)) =
            self.modals.pop_if(|it| matches!(it, Modal::Confirm(_)))
        {
            self.aside = Some(removal.plan.action);
        }
        self.drafts.remove(plan.action.runbook());
        self.drafts.extend(sent.map(|form| (form.spec.name, form)));
        vec![Effect::Execute {
            plan: Box::new(plan),
            confirmation,
        }]
    }
}

/// Whether a key press may count as consent: held keys never do.
pub(crate) fn is_deliberate(press: KeyPress) -> bool {
    press.stroke == Stroke::Fresh
}

/// Edits a field, if the key edits at all.
pub(crate) fn edits(edit: Edit) -> bool {
    edit == Edit::Taken
}

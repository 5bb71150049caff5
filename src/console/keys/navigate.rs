//! Owns keys in panes: from the key to the command and its effect. `modal` handles keys in
//! everything above a pane.

use super::availability::Availability;
use super::command::Command;
use super::text_field::Field;
use crate::dialogs::columns::ColumnMenu;
use crate::dialogs::palette::{Palette, PaletteEntry};
use crate::dialogs::{Modal, Scroll};
use crate::runbooks::message_browser::FilterTarget;
use crate::runbooks::run_progress::Run;
use crate::state::App;
use crate::state::effect::{Effect, Leaving};
use crate::state::focus::Side;
use crate::state::list::{Faults, List};
use crate::state::msg::{KeyPress, PlacedRow, Stroke, Turn};
use crate::state::notice::Tone;
use crate::state::past::Step;
use crokey::key;
use rmqtop_model::{Moment, RunId, Shown, Subject};
use rmqtop_runbooks::advice::undo;
use rmqtop_runbooks::{Action, Consent, Runbook, planner};
use strum::IntoEnumIterator;

/// The name of the logs pane.
const LOGS: &str = "logs";

impl App {
    pub(crate) fn key(&mut self, press: KeyPress, now: Moment) -> Vec<Effect> {
        if self.keymap.in_pane(press.chord) == Some(Command::Interrupt) {
            return self.interrupt(now);
        }
        if self.types_filter() {
            return self.filter_key(press, now);
        }
        if self.link_key(press, now) {
            return Vec::new();
        }
        if let Some(effects) = self.pass_through(press, now) {
            return effects;
        }
        if !self.modals.is_empty() {
            return self.modal_key(press, now);
        }
        if let Some(command) = self.command_for(press.chord, now) {
            return self.command(command, now);
        }
        let letter = press.typed.filter(char::is_ascii_uppercase);
        let mut anywhere = self.pane().lists().flat_map(List::headings);
        if self.list().headings().is_empty() && anywhere.any(|it| it.has_letter(letter)) {
            // The letter is on screen, in the heading of the pane's other list.
            self.next_list();
        }
        let headings = self.list().headings();
        if letter.is_some() && headings.is_empty() {
            self.say(Tone::Refused, self.lacks_columns(), now);
        }
        if let Some(heading) = headings.into_iter().find(|it| it.has_letter(letter)) {
            self.list_state_mut().sort(heading);
            return vec![Effect::Keep(self.views())];
        }
        Vec::new()
    }

    pub(crate) fn paste(&mut self, text: &str, now: Moment) {
        if self.types_filter() {
            self.edit_filter(|field| field.paste(text));
        } else {
            self.modal_paste(text, now);
        }
    }

    pub(crate) fn wheel(&mut self, turn: Turn, now: Moment) -> Vec<Effect> {
        let chord = match turn {
            Turn::Up => key!(up),
            Turn::Down => key!(down),
        };
        let press = KeyPress {
            chord,
            typed: None,
            stroke: Stroke::Held,
        };
        self.key(press, now)
    }

    /// Runs `command`, or says why not.
    #[expect(clippy::too_many_lines, reason = "a table: what each command does")]
    pub(crate) fn command(&mut self, command: Command, now: Moment) -> Vec<Effect> {
        // The next key press clears the notice about the previous one.
        self.notice.take_if(|notice| notice.tone != Tone::News);
        if let Availability::Disabled(reason) = self.availability(command, now) {
            self.say(Tone::Refused, reason, now);
            return Vec::new();
        }
        if let Some(motion) = command.motion() {
            self.step(motion, now);
            return Vec::new();
        }
        if matches!(
            command,
            Command::Actions
                | Command::Open
                | Command::Look
                | Command::Palette
                | Command::Act(_)
                | Command::Edit
        ) {
            self.hold_selection(now);
        }
        match command {
            Command::Pane(name) => self.visit(name),
            Command::Plan => {
                return self.aside.clone().map_or_else(Vec::new, |action| {
                    self.ask_for_plan(action, Consent::Withheld, now)
                });
            }
            Command::Undo => {
                return self.way_back(now).map_or_else(Vec::new, |action| {
                    self.ask_for_plan(action, Consent::Withheld, now)
                });
            }
            Command::PreviousPane => self.step_pane(-1),
            Command::NextPane => self.step_pane(1),
            Command::Scope => self.toggle_scope(now),
            Command::LastView => self.trail.toggle_last(),
            Command::HistoryBack => self.trail.back(),
            Command::HistoryForward => self.trail.forward(),
            Command::Palette => self.find(""),
            Command::Save => self.offer_to_save(now),
            Command::SaveAs(form) => return vec![Effect::Save(form)],
            Command::Suspend => return vec![Effect::Suspend],
            Command::Help => self.modals.push(Modal::Help(Scroll::default())),
            Command::Filter => {
                self.filter = Some(Field::new(self.filter_in_force()));
                self.filter_target = FilterTarget::Rows;
            }
            Command::Faults => self.toggle_faults(),
            Command::NextList => self.next_list(),
            Command::Actions => {
                let subject = match self.chosen(now).as_slice() {
                    [one] => Some(one.clone()),
                    _ => self.selected(now),
                };
                self.open_actions(subject.as_ref(), now);
            }
            Command::Open => {
                if let Some(subject) = self.selected(now) {
                    self.open(subject, now);
                }
            }
            Command::Columns => self.modals.push(Modal::Columns(ColumnMenu::default())),
            Command::Mark => self.mark(now),
            Command::MarkRange => self.mark_range(now),
            Command::Logs => self.show_logs(self.opened().or_else(|| self.selected(now)).as_ref()),
            Command::Copy => return self.copy(self.chosen(now), now),
            Command::Back => self.back_out(now),
            Command::Mute => return self.mute(now),
            Command::Edit | Command::Act(_) => {
                return match self.row_action(command, now) {
                    Some(action) => self.act(action, now),
                    None => self.edit(now),
                };
            }
            Command::Fix => {
                return self
                    .fix(now)
                    .map_or_else(Vec::new, |fix| self.take_fix(&fix, now));
            }
            Command::Route => return self.begin(planner::route_spec(), None, now),
            Command::Look if self.browsed().is_some() => return self.read_more(now),
            Command::Look => return self.look_at_once(now),
            Command::Run => {
                if let Some(run) = self.procedure_in_focus() {
                    self.show_procedure(run, now);
                } else if let Some(run) = self.run_in_focus() {
                    self.show_run(run.id().clone());
                }
            }
            Command::Pause => self.toggle_pause(now),
            Command::ChartSpan => self.switch_chart_span(now),
            Command::Earlier => self.travel(Step::Earlier, now),
            Command::Later => self.travel(Step::Later, now),
            Command::PollNow => {
                self.say(Tone::Plain, "refreshing", now);
                return vec![Effect::PollNow];
            }
            Command::Count => self.toggle_counting(now),
            Command::Quit => return self.leave(Leaving::Done, now),
            Command::Interrupt => return self.interrupt(now),
            Command::Up
            | Command::Down
            | Command::PageUp
            | Command::PageDown
            | Command::Top
            | Command::Bottom => {}
        }
        Vec::new()
    }

    pub(crate) fn copy(&mut self, things: Vec<Subject>, now: Moment) -> Vec<Effect> {
        let texts: Vec<String> = things.into_iter().map(|it| self.copied(&it)).collect();
        let said = match texts.as_slice() {
            [one] => format!("copied {}", Shown::new(one)),
            several => format!("copied {} lines", several.len()),
        };
        self.say(Tone::Plain, said, now);
        vec![Effect::Copy(texts.join("\n"))]
    }

    /// Opens the palette with this text.
    fn find(&mut self, typed: &str) {
        let palette = Palette::new(self, typed);
        self.modals.push(Modal::Palette(palette));
    }

    /// Lists the formats, with the cursor on the first that this view can be saved in.
    fn offer_to_save(&mut self, now: Moment) {
        let mut palette = Palette::new(self, "save-");
        let is_possible = |entry: &PaletteEntry| matches!(entry, PaletteEntry::Command(it) if self.availability(it.command, now) == Availability::Enabled);
        palette.selected = palette.matches().iter().position(is_possible).unwrap_or(0);
        self.modals.push(Modal::Palette(palette));
    }

    /// Selects the row that was clicked; a click on the selected one opens it.
    pub(crate) fn click(&mut self, row: &PlacedRow, now: Moment) {
        let pane = self.pane();
        let is_beside = pane.beside.is_some_and(|list| list.id() == row.list);
        self.sides.insert(
            pane.name(),
            if is_beside { Side::Beside } else { Side::List },
        );
        let is_selected = self.list_state().selected() == row.place;
        if is_selected && let Some(subject) = self.selected(now) {
            self.open(subject, now);
            return;
        }
        self.select(now, |_, _| row.place);
    }

    /// Leaves the console, unless a run is under way.
    pub(crate) fn leave(&mut self, leaving: Leaving, now: Moment) -> Vec<Effect> {
        let Some(run) = self.runs.own() else {
            let Some(procedure) = self.procedures.active_run() else {
                return vec![Effect::Quit(leaving)];
            };
            self.show_procedure(procedure, now);
            self.say(
                Tone::Refused,
                "a procedure is under way: ctrl-c stops it",
                now,
            );
            return Vec::new();
        };
        self.show_run(run.id().clone());
        self.say(
            Tone::Refused,
            "a run is under way: ctrl-c stops it safely, a second ctrl-c quits without waiting",
            now,
        );
        Vec::new()
    }

    fn toggle_pause(&mut self, now: Moment) {
        if self.frozen.is_some() {
            return self.go_on(now);
        }
        self.frozen = Some(now);
    }

    /// The current run of any process; otherwise one that was left half-way, or the last of this session.
    pub(crate) fn run_in_focus(&self) -> Option<&Run> {
        self.under_way()
            .or_else(|| self.open_run())
            .or_else(|| self.runs.latest())
    }

    /// The action that undoes the open or selected run, or else the last run.
    pub(crate) fn way_back(&self, now: Moment) -> Option<Action> {
        let thing = self.opened().or_else(|| self.selected(now));
        let run = match thing.as_ref().and_then(|thing| self.run_behind(thing)) {
            Some(id) => self.runs.get(id),
            None => self.runs.latest(),
        };
        let run =
            run.filter(|run| run.record.plan.cluster == self.setup.cluster && run.has_way_back())?;
        undo::request(&run.record.run)
    }

    pub(crate) fn show_run(&mut self, id: RunId) {
        let is_shown = matches!(self.modals.last(), Some(Modal::Run(shown, _)) if *shown == id);
        if !is_shown {
            self.modals.push(Modal::Run(id, Scroll::default()));
        }
    }

    /// Opens the details of `subject`.
    fn open(&mut self, subject: Subject, now: Moment) {
        if let Subject::Run(id) = &subject {
            // The pane shows why a journal cannot be read.
            if self.runs.get(id).is_some() {
                self.show_run(id.clone());
            } else if self.procedures.records.contains_key(id) {
                self.show_procedure(id.clone(), now);
            }
        } else {
            self.filter = None;
            self.modals
                .push(Modal::Detail(subject, Scroll::default(), String::new()));
        }
    }

    fn toggle_faults(&mut self) {
        let choice = &mut self.list_state_mut().choice;
        choice.faults = match choice.faults {
            Faults::Off => Faults::Only,
            Faults::Only => Faults::Off,
        };
    }

    /// Moves the focus to the other list of the pane.
    pub fn next_list(&mut self) {
        let side = self.sides.entry(self.pane().name()).or_insert(Side::List);
        *side = match side {
            Side::List => Side::Beside,
            Side::Beside => Side::List,
        };
    }

    fn back_out(&mut self, now: Moment) {
        let here = (self.pane().name(), self.list_state().choice.filter.clone());
        if self.led_to.take_if(|it| *it == here).is_some() {
            // One key has opened this pane and set its filter, so one key undoes both.
            self.list_state_mut().choice.filter.clear();
            return self.trail.toggle_last();
        }
        if !self.list_state().choice.filter.is_empty() {
            // The selection stays on the thing that was found.
            self.select(now, |place, _| place);
        }
        let state = self.list_state_mut();
        if !state.choice.filter.is_empty() {
            state.choice.filter.clear();
        } else if state.choice.faults == Faults::Only {
            state.choice.faults = Faults::Off;
        } else if !state.marked.is_empty() {
            state.marked.clear();
        } else if let Some(last) = self.trail.last()
            && self.pane() != self.panes.home
        {
            self.trail.visit(last);
        }
    }

    /// Opens the pane with this name.
    pub(crate) fn visit(&mut self, name: &str) {
        if let Some(pane) = self.pane_named(name) {
            self.trail.visit(pane);
        }
    }

    /// Opens the logs pane, filtered to what concerns `subject`.
    fn show_logs(&mut self, subject: Option<&Subject>) {
        let filter = subject.and_then(|subject| self.log_filter(subject));
        self.lead_to(LOGS, filter.unwrap_or_default());
    }

    /// Opens a pane with this filter.
    fn lead_to(&mut self, pane: &str, filter: String) {
        self.close_all();
        let from = self.pane();
        self.visit(pane);
        self.led_to = (self.pane() != from).then(|| (self.pane().name(), filter.clone()));
        self.list_state_mut().choice.filter = filter;
    }

    /// The filter for the log entries about `subject`; `None` if any entry may concern it.
    fn log_filter(&self, subject: &Subject) -> Option<String> {
        let name = |text: &str| format!("message:={text}");
        let of_host = |host: &str| format!("host:={host}");
        match subject {
            Subject::Finding { about, .. } | Subject::Change { about, .. } => {
                self.log_filter(about)
            }
            Subject::Host(host)
            | Subject::Balancer(host)
            | Subject::Proxy { balancer: host, .. }
            | Subject::LogEntry { host, .. } => Some(of_host(host.as_str())),
            Subject::Node(node) => Some(of_host(self.model.inventory.host_of(node)?.name.as_str())),
            Subject::Vip(_) => Some("program:keepalived".to_owned()),
            Subject::Server { name: server, .. } => Some(name(server.as_str())),
            Subject::Queue { name: queue, .. } => Some(name(queue.0.as_str())),
            Subject::Policy { .. } => Some(name(&subject.name())),
            Subject::Application(application) => Some(
                application
                    .common_part()
                    .map_or_else(|| name(&subject.name()), |part| format!("message:{part}")),
            ),
            // Its name begins with the client's address, which the broker's log writes in several ways.
            Subject::Connection(own) | Subject::Channel(own) => {
                own.as_str().split(' ').next().map(name)
            }
            Subject::Cluster(_)
            | Subject::Clients
            | Subject::Run(_)
            | Subject::Queues(_)
            | Subject::Vhost(_)
            | Subject::Resources(_)
            | Subject::Resource { .. }
            | Subject::Object(_)
            | Subject::QueueGroup(_)
            | Subject::Message(_) => None,
        }
    }

    /// Goes from a thing's details to the pane with its related items, or to the runbook that changes
    /// it; `None` if there is neither.
    pub(crate) fn lead_on(
        &mut self,
        from: &Modal,
        press: KeyPress,
        now: Moment,
    ) -> Option<Vec<Effect>> {
        let is_open = self.keymap.in_pane(press.chord) == Some(Command::Open);
        let Modal::Detail(subject, ..) = from else {
            return None;
        };
        // `from` is no longer among the modals.
        let is_followed = self
            .opened()
            .is_some_and(|it| !matches!(it, Subject::Run(_)));
        #[expect(
            clippy::wildcard_enum_match_arm,
            reason = "the pane decides for the others"
        )]
        let (leads_to, runbook) = match subject {
            Subject::Connection(_) if is_followed => (Some("channels"), None),
            _ if is_followed || self.has_landed_on(subject) => (None, None),
            Subject::Application(_) => (None, None),
            _ => (self.list().leads_to(), self.pane().runbook),
        };
        match (leads_to, runbook) {
            _ if !is_open => None,
            (Some(LOGS), _) => {
                self.show_logs(Some(subject));
                Some(Vec::new())
            }
            (Some(pane), _) => {
                self.lead_to(pane, subject.name());
                Some(Vec::new())
            }
            (None, Some(name)) if name == Runbook::PolicySet.spec().name => Some(self.edit(now)),
            (None, Some(name)) => {
                let spec = Runbook::iter().map(Runbook::spec);
                let spec = spec.into_iter().find(|spec| spec.name == name)?;
                // This applies to the thing whose details are open, not to the marked rows.
                self.list_state_mut().marked.clear();
                Some(self.begin_if_possible(spec, now))
            }
            (None, None) => None,
        }
    }
}

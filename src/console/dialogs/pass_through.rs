//! The keys of the pane and of the console that still work while a modal is only read: the help, details, a run or a
//! refusal.

use super::Modal;
use crate::keys::command::Command;
use crate::state::App;
use crate::state::effect::Effect;
use crate::state::msg::KeyPress;
use rmqtop_model::Moment;

/// Whether the key, pressed below a finished run, goes back to the panes.
fn leaves_run(command: Command) -> bool {
    matches!(
        command,
        Command::Pane(_) | Command::PreviousPane | Command::NextPane | Command::Filter
    )
}

impl App {
    /// Whether action keys reach the selected row: in a pane, in the row's details, and after a run.
    pub(crate) fn takes_action_keys(&self, now: Moment) -> bool {
        match self.modals.last() {
            None => true,
            Some(Modal::Detail(thing, ..)) => self.selected(now).as_ref() == Some(thing),
            Some(Modal::Run(id, _)) => {
                self.modals.len() == 1 && self.runs.get(id).is_some_and(|run| !run.is_live())
            }
            Some(_) => false,
        }
    }

    /// `None` if the key is the modal's own.
    pub(crate) fn pass_through(&mut self, press: KeyPress, now: Moment) -> Option<Vec<Effect>> {
        let is_refusal = self.modals.last()?.is_refusal();
        let command = self.command_for(press.chord, now)?;
        if is_refusal && let Some(effects) = self.refusal_key(command, now) {
            return Some(effects);
        }
        let top = self.modals.last()?;
        let is_read =
            is_refusal || matches!(top, Modal::Help(_) | Modal::Detail(..) | Modal::Run(..));
        let acts = matches!(
            command,
            Command::Act(_) | Command::Edit | Command::Look | Command::Fix
        ) && self.takes_action_keys(now);
        match (command, top) {
            (Command::Plan, Modal::Form(_) | Modal::Actions(_)) if press.typed.is_none() => {}
            _ if !is_read => return None,
            // Keys typed after a confirmation must not hide or freeze the run.
            (_, Modal::Run(id, _)) if leaves_run(command) && self.runs.get(id)?.is_live() => {
                return None;
            }
            (Command::Pause | Command::PollNow, Modal::Run(..))
            | (Command::Help, Modal::Help(_)) => return None,
            (Command::Copy, Modal::Detail(subject, ..)) => {
                return Some(self.copy(vec![subject.clone()], now));
            }
            // The letters after it must not run as commands.
            (Command::Filter, Modal::Help(_)) => return Some(self.command(Command::Palette, now)),
            (Command::Pane(_), _) => self.close_all(),
            (Command::Fix, Modal::Run(..)) => {}
            (_, Modal::Run(..)) if acts || leaves_run(command) => {
                // The key is meant for the pane above the run.
                let shown = self.pane().name();
                self.close_all();
                self.visit(shown);
            }
            // This applies to the thing whose details are open, not to the marked rows.
            (Command::Act(_) | Command::Edit, _) if acts => self.list_state_mut().marked.clear(),
            _ if acts => {}
            (Command::Back, Modal::Detail(_, _, filter)) if !filter.is_empty() => {
                self.set_filter("");
                return Some(Vec::new());
            }
            (Command::Open, Modal::Run(..) | Modal::Refused(..)) => {
                self.shows_commands = !self.shows_commands;
                return Some(Vec::new());
            }
            (
                Command::Logs | Command::Filter | Command::Run | Command::Mute | Command::ChartSpan,
                Modal::Detail(..),
            )
            | (Command::Undo, Modal::Detail(..) | Modal::Run(..))
            | (
                Command::Palette
                | Command::Plan
                | Command::Help
                | Command::Save
                | Command::Pause
                | Command::PollNow,
                _,
            ) => {}
            _ => return None,
        }
        Some(self.command(command, now))
    }
}

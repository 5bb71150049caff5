//! Owns whether a command can be used now, and why not. An unavailable command stays visible with
//! its reason; nothing here hides anything.

use super::command::{Command, SavedAs};
use crate::runbooks::presets::editable_body;
use crate::state::App;
use crate::state::list::Loaded;
use crate::state::past::Step;
use rmqtop_model::Moment;

/// Why nothing can be asked or changed during a pause.
pub(crate) const PAUSED: &str = "the console is paused; <pause> continues";

/// Whether something can be used now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Availability {
    /// Available.
    Enabled,
    /// Unavailable, for this reason.
    Disabled(String),
}

impl Availability {
    fn when(possible: impl Into<Option<bool>>, reason: &str) -> Self {
        if possible.into() == Some(true) {
            Self::Enabled
        } else {
            Self::Disabled(reason.to_owned())
        }
    }
}

impl App {
    /// A message that the focused list has no columns, and where to find a list that does.
    pub(crate) fn lacks_columns(&self) -> String {
        if self.pane().lists().any(|list| !list.headings().is_empty()) {
            self.with_keys(
                "this list has no columns to sort or save; <next-list> goes to one that has",
            )
        } else {
            "this list has no columns to sort or save".to_owned()
        }
    }

    /// Its key is the first letter of READY, which another letter sorts by.
    fn lacks_run(&self) -> String {
        let headings = self.list().headings();
        let meant = headings.iter().find(|it| it.title == "READY");
        let meant = meant.map(|it| format!("; {} sorts by {}", it.letter, it.title));
        format!(
            "nothing was run in this session{}",
            meant.unwrap_or_default()
        )
    }

    /// Whether `command` can be used now.
    #[expect(clippy::too_many_lines, reason = "a table: what each command needs")]
    pub fn availability(&self, command: Command, now: Moment) -> Availability {
        match command {
            Command::Open | Command::Copy | Command::Mark | Command::MarkRange => {
                Availability::when(self.selected(now).is_some(), "nothing is selected")
            }
            Command::Edit => match self.selected(now).as_ref().and_then(|it| self.message(it)) {
                Some(message) => Availability::when(
                    editable_body(message).is_some(),
                    "this body is binary, long or of several lines: queue-export saves it, and publish --body-file sends it",
                ),
                None => Availability::when(
                    self.row_action(command, now).is_some(),
                    "select a policy, a queue, a link, a user, a server or a message to edit",
                ),
            },
            Command::Look => Availability::when(
                self.row_action(command, now).is_some(),
                "select a queue first",
            ),
            Command::NextList => {
                Availability::when(self.pane().beside.is_some(), "this view has one list only")
            }
            Command::SaveAs(SavedAs::Json | SavedAs::Csv)
                if self.list().loaded(self) != Loaded::Rows =>
            {
                Availability::Disabled("the rows of this list are not known".to_owned())
            }
            Command::Columns | Command::SaveAs(SavedAs::Json | SavedAs::Csv)
                if self.list().headings().is_empty() =>
            {
                Availability::Disabled(self.lacks_columns())
            }
            Command::SaveAs(SavedAs::Json | SavedAs::Csv) => self
                .uncounted(now)
                .map_or(Availability::Enabled, Availability::Disabled),
            Command::Mute => self.forbids_mute(now).map_or(Availability::Enabled, |why| {
                Availability::Disabled(why.to_owned())
            }),
            Command::Count => self.may_count(),
            Command::Run => Availability::when(
                self.run_in_focus().is_some() || self.procedure_in_focus().is_some(),
                &self.lacks_run(),
            ),
            Command::Plan | Command::Undo | Command::Act(_) | Command::Fix
                if self.forbids_any().is_some() =>
            {
                Availability::Disabled(self.forbids_any().unwrap_or_default())
            }
            Command::Act(_) => match self.row_action(command, now) {
                Some(_) => Availability::Enabled,
                None => Availability::Disabled(self.lacks_row(command)),
            },
            Command::Fix => {
                Availability::when(self.fix(now).is_some(), "there is no fix to plan here")
            }
            Command::Plan => Availability::when(self.aside.is_some(), "there is no plan to reopen"),
            Command::Undo => Availability::when(
                self.way_back(now).is_some(),
                "nothing to undo; select a run with UNDO yes in Runs",
            ),
            Command::LastView | Command::HistoryBack => {
                Availability::when(self.trail.last().is_some(), "this is the first view")
            }
            Command::HistoryForward => {
                Availability::when(self.trail.can_forward(), "this is the latest view")
            }
            Command::Earlier => {
                Availability::when(self.can_travel(Step::Earlier), "nothing older is kept")
            }
            Command::Later => {
                Availability::when(self.can_travel(Step::Later), "this is the present")
            }
            Command::PollNow => Availability::when(self.frozen.is_none(), &self.with_keys(PAUSED)),
            Command::Scope => Availability::when(
                self.scope.is_some() || self.selected_vhost(now).is_some(),
                "select a row of a virtual host, or type its name after :",
            ),
            Command::Actions
            | Command::PreviousPane
            | Command::NextPane
            | Command::Route
            | Command::ChartSpan
            | Command::Logs
            | Command::Save
            | Command::SaveAs(_)
            | Command::Columns
            | Command::Suspend
            | Command::Pane(_)
            | Command::Back
            | Command::Palette
            | Command::Filter
            | Command::Faults
            | Command::Up
            | Command::Down
            | Command::PageUp
            | Command::PageDown
            | Command::Top
            | Command::Bottom
            | Command::Pause
            | Command::Help
            | Command::Quit
            | Command::Interrupt => Availability::Enabled,
        }
    }
}

//! The table of commands with their default keys, which feeds dispatch, footer, help and palette. Each pane adds the
//! row of the command that opens it; `row_actions` says what an action key does to a row.

use super::row_actions::{ObjectAction, RowAction, RowKey};

/// Something that the operator can ask the console to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, strum::EnumIter)]
pub enum Command {
    /// Opens the pane with this name. Panes bring their own rows of the table.
    Pane(&'static str),
    /// Opens the action menu.
    Actions,
    /// Opens the details of the selected thing.
    Open,
    /// Closes the topmost dialog, or clears the filter.
    Back,
    /// Shows the current run, or the last one.
    Run,
    /// Reopens the plan that was put aside.
    Plan,
    /// Plans the undo of a run.
    Undo,
    /// Opens the palette.
    Palette,
    /// Edits the filter.
    Filter,
    /// Shows only rows with a fault.
    Faults,
    /// Opens the column chooser.
    Columns,
    /// Marks or unmarks the selected row.
    Mark,
    /// Marks the rows between the selected one and the nearest mark.
    MarkRange,
    /// Opens the logs that concern the selected thing.
    Logs,
    /// Opens the form of the selected policy.
    Edit,
    /// Copies the name of the selected thing.
    Copy,
    /// Offers the formats for saving the view.
    Save,
    /// Saves the view in this format.
    SaveAs(SavedAs),
    /// Moves the focus between the two lists of a pane.
    NextList,
    /// Selects the row above.
    Up,
    /// Selects the row below.
    Down,
    /// Moves the selection up one page.
    PageUp,
    /// Moves the selection down one page.
    PageDown,
    /// Selects the first row.
    Top,
    /// Selects the last row.
    Bottom,
    /// Switches to the previous view.
    LastView,
    /// Goes to the pane on the left.
    PreviousPane,
    /// Goes to the pane on the right.
    NextPane,
    /// Confines the console to the virtual host of the selected row, or widens it again.
    Scope,
    /// Goes one view back.
    HistoryBack,
    /// Goes one view forward.
    HistoryForward,
    /// Pauses or resumes the screen.
    Pause,
    /// Shows the console as it was a moment earlier.
    Earlier,
    /// Shows the console as it was a moment later.
    Later,
    /// Polls every source now.
    PollNow,
    /// Starts or stops counting messages for a very long queue list.
    Count,
    /// Suspends the console and returns to the shell until the shell resumes it.
    Suspend,
    /// Opens the help.
    Help,
    /// Quits.
    Quit,
    /// Stops the current run, or quits.
    Interrupt,
    /// Shows the next messages of the selected queue.
    Look,
    /// Mutes the selected finding for a time.
    Mute,
    /// Shows where a message would go.
    Route,
    /// Switches the span of the charts.
    ChartSpan,
    /// Plans an action on the selected or marked rows. Actions on different kinds of rows may share a key.
    Act(RowKey),
    /// Plans the runbook that a finding or a refusal names, or the rest of an interrupted run.
    Fix,
}

/// The format in which a view is saved.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SavedAs {
    /// The characters on screen.
    #[default]
    Text,
    /// A picture of the screen.
    Svg,
    /// The rows of the list.
    Json,
    /// The rows of the list.
    Csv,
    /// A report on the cluster, for a hand-over.
    Report,
}

impl SavedAs {
    /// The file extension for this format.
    pub fn extension(self) -> &'static str {
        match self {
            Self::Text => "txt",
            Self::Svg => "svg",
            Self::Json => "json",
            Self::Csv => "csv",
            Self::Report => "md",
        }
    }
}

/// Where a command's keys work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Context {
    /// In panes only.
    Panes,
    /// In panes and in all modals.
    Everywhere,
}

/// The heading under which the help lists a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::EnumIter)]
pub enum Group {
    /// Going to a view.
    Views,
    /// Actions on the selected thing.
    Selected,
    /// Moving the cursor.
    Moving,
    /// The console itself.
    Console,
    /// The keys that open a plan.
    Actions,
}

impl Group {
    /// The heading.
    pub fn title(self) -> &'static str {
        match self {
            Self::Views => "Views",
            Self::Selected => "The selected row",
            Self::Moving => "Moving",
            Self::Console => "The console",
            Self::Actions => "Action keys",
        }
    }
}

/// One row of the table.
#[derive(Debug, PartialEq, Eq)]
pub struct CommandSpec {
    /// Which command.
    pub command: Command,
    /// Its name in the palette.
    pub name: &'static str,
    /// Default keys, in crokey's notation. The first one is shown; a command without keys is still in
    /// the palette.
    pub chords: &'static [&'static str],
    /// Where the keys work.
    pub context: Context,
    /// Its heading in the help.
    pub group: Group,
    /// The label in the footer; `None` if the footer does not list the command.
    pub hint: Option<&'static str>,
    /// A one-sentence description.
    pub doc: &'static str,
}

const fn spec(
    command: Command,
    name: &'static str,
    chords: &'static [&'static str],
    group: Group,
    doc: &'static str,
) -> CommandSpec {
    CommandSpec {
        command,
        name,
        chords,
        context: Context::Panes,
        group,
        hint: None,
        doc,
    }
}

const fn act(
    action: RowAction,
    name: &'static str,
    chords: &'static [&'static str],
    doc: &'static str,
) -> CommandSpec {
    spec(
        Command::Act(RowKey(action)),
        name,
        chords,
        Group::Actions,
        doc,
    )
}

impl CommandSpec {
    /// Opens a pane: its name, its key, and one sentence for the help.
    pub const fn pane(name: &'static str, key: &'static [&'static str], doc: &'static str) -> Self {
        spec(Command::Pane(name), name, key, Group::Views, doc)
    }

    const fn everywhere(mut self) -> Self {
        self.context = Context::Everywhere;
        self
    }

    const fn hint(mut self, word: &'static str) -> Self {
        self.hint = Some(word);
        self
    }
}

/// Every command except those that open a pane, in the order of the help.
#[rustfmt::skip]
pub static COMMANDS: &[CommandSpec] = &[
    spec(Command::PreviousPane, "previous-pane", &["left"], Group::Views, "Goes to the pane on the left, in this tab or the one before."),
    spec(Command::NextPane, "next-pane", &["right"], Group::Views, "Goes to the pane on the right, in this tab or the next."),
    spec(Command::Scope, "scope", &["="], Group::Views, "Shows only the virtual host of the selected row, or all again. Typing its name after : does the same, and :all widens it."),
    spec(Command::LastView, "last-view", &["-"], Group::Views, "Goes to the view before this one, and back again."),
    spec(Command::HistoryBack, "back", &["["], Group::Views, "Goes one view back."),
    spec(Command::HistoryForward, "forward", &["]"], Group::Views, "Goes one view forward."),
    spec(Command::Palette, "palette", &[":"], Group::Console, "Finds a pane, a virtual host or a runbook by its name, and takes the commands that screens print.").hint("command"),
    spec(Command::Filter, "filter", &["/"], Group::Selected, "Shows only rows with this text; in details, only such lines. Also: !text for rows without it, =text for a whole name or number, -f text for its letters in order, ~pattern for a regular expression, column:text for one column, column:>9 for greater figures; ! inverts each of these.").hint("filter"),
    spec(Command::Help, "help", &["?", "f1"], Group::Console, "Lists every command with its keys.").hint("help"),
    spec(Command::Actions, "actions", &["a"], Group::Selected, "Lists what can be done to the selected row and to the cluster; type to find an action by its name or its rabbitmqctl command. Nothing is done until you have seen and confirmed the plan.").hint("actions"),
    spec(Command::Open, "details", &["enter", "d"], Group::Selected, "Opens the details of the selected row. In a run, shows or hides the commands.").everywhere().hint("details"),
    spec(Command::Back, "close", &["esc"], Group::Selected, "Closes what is open, clears the filter, or goes back.").everywhere(),
    spec(Command::Faults, "faults", &["ctrl-z"], Group::Selected, "Toggles between rows with faults and all rows.").hint("faults"),
    spec(Command::Columns, "columns", &["ctrl-w"], Group::Selected, "Shows, hides, widens and moves the columns of a list."),
    spec(Command::Mark, "mark", &["space"], Group::Selected, "Marks or unmarks the selected thing. Actions then apply to everything that is marked; esc clears all marks."),
    spec(Command::MarkRange, "mark-range", &["ctrl-space"], Group::Selected, "Marks every row from the selected one to the nearest mark."),
    spec(Command::Logs, "its-logs", &["l"], Group::Selected, "Opens the logs of the selected host or node, or the entries that name the selected row."),
    spec(Command::Edit, "edit", &["e"], Group::Selected, "Edits a policy, a queue's policy, a link, a user, a permission or a server's weight, or sends a message again with changes. Nothing is done until you have seen and confirmed the plan."),
    spec(Command::Look, "look", &["m"], Group::Selected, "Shows the next messages of the selected queue, and puts them back; in Messages, reads more. It asks first if that could cost a message or has other side effects."),
    spec(Command::Route, "route", &[], Group::Selected, "Shows where a message with a key and headers would go, or why it would go nowhere."),
    spec(Command::Mute, "mute", &["z"], Group::Selected, "Mutes the selected finding for an hour; again, for eight; again, ends the mute. To accept one in check and watch too, name it in the configuration."),
    spec(Command::Copy, "copy", &["c"], Group::Selected, "Copies the names of what is marked, or of the selected row, to the clipboard, through the terminal (OSC 52)."),
    spec(Command::Save, "save", &["ctrl-s"], Group::Selected, "Offers to save the screen as text or as a picture, or the rows of the list as JSON or CSV."),
    spec(Command::SaveAs(SavedAs::Text), "save-text", &[], Group::Selected, "Saves the screen as text, in the current folder."),
    spec(Command::SaveAs(SavedAs::Svg), "save-svg", &[], Group::Selected, "Saves the screen as a picture, in the current folder."),
    spec(Command::SaveAs(SavedAs::Json), "save-json", &[], Group::Selected, "Saves the rows of the list as JSON, in the current folder."),
    spec(Command::SaveAs(SavedAs::Csv), "save-csv", &[], Group::Selected, "Saves the rows of the list as CSV, in the current folder."),
    spec(Command::SaveAs(SavedAs::Report), "report", &[], Group::Console, "Saves the state, the findings, the runs and the timeline as Markdown, for a hand-over."),
    act(RowAction::NodeStop, "node-stop", &["s"], "Stops a node's app (stop_app), or starts what is stopped."),
    act(RowAction::NodeRestart, "node-restart", &["b"], "Restarts a node's service."),
    act(RowAction::NodeJoin, "node-join", &["i"], "Joins a node to the cluster (join_cluster), or rejoins one that was forgotten."),
    act(RowAction::NodeLeave, "node-leave", &["o"], "Takes a node out of the cluster, and leaves it blank (reset)."),
    act(RowAction::NodeForget, "node-forget", &["f"], "Removes a node through another member (forget_cluster_node)."),
    act(RowAction::NodeType, "node-type", &["t"], "Makes a disc node a RAM node, or the reverse."),
    act(RowAction::NodeDrain, "node-drain", &["x"], "Puts a node into maintenance mode, or revives it."),
    act(RowAction::PolicyNew, "new", &["n"], "Creates a policy."),
    act(RowAction::OperatorPolicyNew, "operator-policy-new", &["o"], "Creates an operator policy."),
    act(RowAction::PolicyClear, "policy-clear", &["x"], "Removes a policy."),
    act(RowAction::ServerDrain, "server-drain", &["x"], "Drains a server on every HAProxy, or makes it ready."),
    act(RowAction::ServerDisable, "server-maint", &["s"], "Disables a server on every HAProxy, or enables it."),
    act(RowAction::VipMove, "vip-move", &["v"], "Moves the VIP to a standby."),
    act(RowAction::VipDrill, "vip-drill", &["t"], "Tests the failover of the VIP."),
    act(RowAction::QueueMove, "queue-move", &["v"], "Moves a queue's messages to another queue."),
    act(RowAction::QueueReplay, "queue-replay", &["b"], "Sends a queue's dead letters back."),
    act(RowAction::QueuePurge, "queue-purge", &["x"], "Purges a queue."),
    act(RowAction::QueueSync, "queue-sync", &["s"], "Synchronises a queue's mirrors."),
    act(RowAction::MessagesSearch, "messages-search", &["s"], "Searches the whole queue with the filter of the Messages pane."),
    act(RowAction::MessageMove, "message-move", &["v"], "Moves the marked messages, or the selected one, to another queue."),
    act(RowAction::MessageReplay, "message-replay", &["b"], "Sends the marked dead letters, or the selected one, back."),
    act(RowAction::MessageExport, "message-export", &["o"], "Saves the marked messages, or the selected one, to a file."),
    act(RowAction::MessageDelete, "message-delete", &["x"], "Deletes the marked messages, or the selected one."),
    act(RowAction::ClientClose, "client-close", &["x"], "Closes a connection, or those of a consumer or an application."),
    act(RowAction::Object(ObjectAction::ShovelNew), "shovel-new", &["n"], "Creates a shovel."),
    act(RowAction::Object(ObjectAction::UpstreamNew), "upstream-new", &["f"], "Creates a federation upstream."),
    act(RowAction::Object(ObjectAction::LinkRestart), "link-restart", &["b"], "Restarts a link."),
    act(RowAction::Object(ObjectAction::LinkDelete), "link-delete", &["x"], "Deletes a shovel or an upstream."),
    act(RowAction::Object(ObjectAction::OwnerNew), "access-new", &["n"], "Creates a user or a virtual host."),
    act(RowAction::Object(ObjectAction::OwnerGrant), "access-grant", &["v"], "Gives a user permissions in a virtual host."),
    act(RowAction::Object(ObjectAction::OwnerTopic), "access-topic", &["t"], "Sets a topic permission."),
    act(RowAction::Object(ObjectAction::OwnerConnections), "access-connections", &["s"], "Limits the connections of a user or a virtual host."),
    act(RowAction::Object(ObjectAction::OwnerCount), "access-count", &["o"], "Limits the channels of a user, or the queues of a virtual host."),
    act(RowAction::Object(ObjectAction::OwnerDelete), "access-delete", &["x"], "Deletes a user or a virtual host."),
    act(RowAction::Object(ObjectAction::GrantNew), "grant-new", &["n"], "Gives a user permissions in a virtual host."),
    act(RowAction::Object(ObjectAction::GrantClear), "grant-clear", &["x"], "Removes a permission, a topic permission or a limit."),
    act(RowAction::Object(ObjectAction::OwnerSave), "access-save", &["f"], "Saves the definitions of a virtual host."),
    act(RowAction::Object(ObjectAction::QueueNew), "queue-new", &["n"], "Declares a queue."),
    act(RowAction::Object(ObjectAction::QueuePublish), "queue-publish", &["i"], "Publishes a message to a queue."),
    act(RowAction::Object(ObjectAction::QueueBind), "queue-bind", &["f"], "Binds a queue to an exchange."),
    act(RowAction::Object(ObjectAction::QueueDelete), "queue-remove", &["ctrl-d"], "Deletes a queue."),
    act(RowAction::Object(ObjectAction::ExchangeNew), "exchange-new", &["n"], "Declares an exchange."),
    act(RowAction::Object(ObjectAction::ExchangePublish), "exchange-publish", &["i"], "Publishes a message to an exchange."),
    act(RowAction::Object(ObjectAction::ExchangeBind), "exchange-bind", &["f"], "Binds a queue or an exchange to an exchange."),
    act(RowAction::Object(ObjectAction::ExchangeTap), "exchange-tap", &["t"], "Shows copies of what is published to an exchange."),
    act(RowAction::Object(ObjectAction::ExchangeDelete), "exchange-remove", &["x"], "Deletes an exchange."),
    act(RowAction::Object(ObjectAction::BindingNew), "binding-new", &["n"], "Adds a binding like the selected one."),
    act(RowAction::Object(ObjectAction::BindingDelete), "binding-remove", &["x"], "Removes a binding."),
    spec(Command::Fix, "fix", &["!"], Group::Selected, "Plans the runbook that a finding or a refusal names."),
    spec(Command::NextList, "next-list", &["tab", "backtab"], Group::Moving, "Moves between the two lists of a pane. In details, selects the next name, which enter opens.").hint("other list"),
    spec(Command::Up, "up", &["k", "up"], Group::Moving, "Selects the row above.").everywhere(),
    spec(Command::Down, "down", &["j", "down"], Group::Moving, "Selects the row below.").everywhere(),
    spec(Command::PageUp, "page-up", &["pageup", "ctrl-b"], Group::Moving, "Selects a screenful above.").everywhere(),
    spec(Command::PageDown, "page-down", &["pagedown", "ctrl-f"], Group::Moving, "Selects a screenful below.").everywhere(),
    spec(Command::Top, "top", &["g", "home"], Group::Moving, "Selects the first row.").everywhere(),
    spec(Command::Bottom, "bottom", &["shift-g", "end"], Group::Moving, "Selects the last row.").everywhere(),
    spec(Command::Run, "run", &["shift-r"], Group::Console, "Shows the current run, or else an interrupted one, or the last one of this session."),
    spec(Command::Plan, "plan", &["ctrl-p"], Group::Console, "Reopens the plan that you closed last, and checks it against the cluster again."),
    spec(Command::Undo, "undo", &["u"], Group::Console, "Plans how to undo the selected run, or the last one."),
    spec(Command::PollNow, "poll", &["r", "ctrl-r"], Group::Console, "Refreshes everything now; on a refusal, plans again."),
    spec(Command::Count, "count", &["#"], Group::Console, "Counts the messages of very many queues, for the Overview or for saving, until you leave the view."),
    spec(Command::Pause, "pause", &["p"], Group::Console, "Freezes the screen, and polls nothing until you continue.").hint("pause"),
    spec(Command::Earlier, "earlier", &["{"], Group::Console, "Shows the whole console as it was 10 to 20 seconds earlier, up to half an hour back; very long lists are not kept. Nothing is polled meanwhile."),
    spec(Command::Later, "later", &["}"], Group::Console, "Goes ten seconds forward again, up to the present; p returns there at once."),
    spec(Command::ChartSpan, "chart-span", &["+"], Group::Console, "Switches the charts between 15 minutes, an hour and a day."),
    spec(Command::Suspend, "suspend", &[], Group::Console, "Goes back to the shell; fg continues the console."),
    spec(Command::Quit, "quit", &["q"], Group::Console, "Closes what is open, or else leaves the console.").hint("quit"),
    spec(Command::Interrupt, "interrupt", &["ctrl-c"], Group::Console, "Stops a run before it takes anything more out of service; pressed again, quits without waiting. Without a run, quits the console.").everywhere(),
];

/// A movement in a list or a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Motion {
    /// One up.
    Up,
    /// One down.
    Down,
    /// A screenful up.
    PageUp,
    /// A screenful down.
    PageDown,
    /// To the start.
    Top,
    /// To the end.
    Bottom,
}

/// The commands that are movements.
const MOTIONS: [(Command, Motion); 6] = [
    (Command::Up, Motion::Up),
    (Command::Down, Motion::Down),
    (Command::PageUp, Motion::PageUp),
    (Command::PageDown, Motion::PageDown),
    (Command::Top, Motion::Top),
    (Command::Bottom, Motion::Bottom),
];

impl Command {
    /// Whether no row has both commands, so that one key can stand for both.
    pub(crate) fn excludes(self, other: Self) -> bool {
        matches!((self, other), (Self::Act(one), Self::Act(other)) if one.0.row() != other.0.row())
    }

    /// The movement for this command, if any.
    pub fn motion(self) -> Option<Motion> {
        MOTIONS
            .iter()
            .find(|(command, _)| *command == self)
            .map(|(_, motion)| *motion)
    }
}

#[cfg(test)]
mod tests {
    use super::{COMMANDS, Command};
    use std::collections::BTreeSet;
    use strum::IntoEnumIterator;

    #[test]
    fn every_command_is_in_the_table_once_and_documented() {
        let is_pane = |command: &Command| matches!(command, Command::Pane(_));
        for command in Command::iter().filter(|command| !is_pane(command)) {
            let rows: Vec<_> = COMMANDS.iter().filter(|s| s.command == command).collect();
            assert_eq!(rows.len(), 1, "{command:?}");
            assert!(
                rows[0].doc.ends_with('.') && rows[0].doc.len() > 10,
                "{command:?}"
            );
        }
    }

    #[test]
    fn names_are_unique_and_can_be_typed() {
        let names: BTreeSet<_> = COMMANDS.iter().map(|spec| spec.name).collect();
        assert_eq!(names.len(), COMMANDS.len());
        for name in names {
            assert!(
                name.chars().all(|c| c.is_ascii_lowercase() || c == '-'),
                "{name}"
            );
        }
    }

    #[test]
    fn every_command_has_valid_keys_and_no_key_is_used_twice() {
        let mut seen = Vec::new();
        for spec in COMMANDS {
            for chord in spec.chords {
                assert!(crokey::parse(chord).is_ok(), "{chord}");
                let is_apart =
                    |(key, other): &(&str, Command)| key != chord || spec.command.excludes(*other);
                assert!(seen.iter().all(is_apart), "{chord} is bound twice");
                seen.push((*chord, spec.command));
            }
        }
    }
}

//! The action keys: which of them apply to the selected row, and the runbook that each stands for in the row's state.
//! Their keys and names are in the command table. Used by key handling, the bar, the help and the action menu.

mod kinds;
mod objects;

pub(crate) use kinds::{RowAction, RowKey, RowKind};
pub(crate) use objects::ObjectAction;

use super::command::{Command, CommandSpec};
use crate::dialogs::Modal;
use crate::dialogs::form::Form;
use crate::panes::policies::OperatorPolicies;
use crate::state::App;
use crate::state::effect::Effect;
use crate::state::notice::Tone;
use crate::widgets::list::Listing;
use crokey::KeyCombination;
use rmqtop_model::PolicyLayer;
use rmqtop_model::{
    Message, Moment, NodeState, NodeType, NodeView, Ordered, Page, QueueType, Resource,
    ServerStatus, Subject,
};
use rmqtop_runbooks::conditions::rights;
use rmqtop_runbooks::{Consent, Runbook, RunbookSpec, planner};
use std::collections::BTreeSet;

/// What an action key does to a row in its present state.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Shortcut {
    pub(crate) label: &'static str,
    pub(crate) runbook: Runbook,
    /// The state that a server gets.
    to: Option<&'static str>,
}

/// The row that action keys act on.
struct SelectedRow<'a> {
    kind: RowKind,
    /// `None` in an empty list.
    subject: Option<Subject>,
    node: Option<NodeView<'a>>,
}

impl App {
    /// The rows of the VIP's pane are hosts, but stand for the VIP.
    pub(crate) fn acted_on(&self, subject: Subject) -> Subject {
        if matches!(subject, Subject::Host(_))
            && self.followed().is_none()
            && self.pane().runbook == Some(Runbook::VipMove.spec().name)
            && let Some(address) = self.model.inventory.vips.first()
        {
            return Subject::Vip(*address);
        }
        subject
    }

    fn selected_row(&self, now: Moment) -> Option<SelectedRow<'_>> {
        let chosen = match self.list_state().marked.first() {
            Some(marked) if self.filter_of_details().is_none() => Some(marked.clone()),
            _ => self.selected(now),
        };
        let subject = match chosen {
            Some(Subject::Finding { about, .. })
                if !matches!(
                    *about,
                    Subject::Host(_)
                        | Subject::Application(_)
                        | Subject::Connection(_)
                        | Subject::Channel(_)
                ) =>
            {
                Some(*about)
            }
            other => other.map(|subject| self.acted_on(subject)),
        };
        let mut node = None;
        let kind = match &subject {
            Some(thing @ (Subject::Node(_) | Subject::Host(_))) => {
                node = Some(
                    self.model
                        .node(&self.model.node_of(thing)?, self.shown_at(now)),
                );
                RowKind::Node
            }
            Some(Subject::Message(_)) | None if self.browsed().is_some() => RowKind::Message,
            _ if let Some(kind) = self.object_kind(subject.as_ref()) => kind,
            Some(
                Subject::Policy { .. }
                | Subject::Resource {
                    kind: Resource::OperatorPolicies,
                    ..
                },
            ) => RowKind::Policy,
            None if self.pane().runbook == Some(Runbook::PolicySet.spec().name) => RowKind::Policy,
            Some(Subject::Server { .. }) => RowKind::Server,
            Some(Subject::Vip(_)) => RowKind::Vip,
            Some(Subject::Queue { .. }) => RowKind::Queue,
            Some(
                Subject::Connection(_)
                | Subject::Channel(_)
                | Subject::Application(_)
                | Subject::Resource {
                    kind: Resource::Consumers,
                    ..
                },
            ) => RowKind::Client,
            _ => return None,
        };
        Some(SelectedRow {
            kind,
            subject,
            node,
        })
    }

    /// The command for a key. Of several, the one that applies to the selected row.
    pub(crate) fn command_for(&self, chord: KeyCombination, now: Moment) -> Option<Command> {
        let mut bound = self.keymap.bound_to(chord);
        let own = bound.find(|command| {
            matches!(command, Command::Act(_)) && self.row_action(*command, now).is_some()
        });
        own.or_else(|| self.keymap.in_pane(chord))
    }

    pub(crate) fn row_action(&self, command: Command, now: Moment) -> Option<RowAction> {
        RowAction::of(command, self.selected_row(now)?.kind)
    }

    /// Why an action key does nothing here: the rows that its key is for.
    pub(crate) fn lacks_row(&self, command: Command) -> String {
        let mut places = Vec::new();
        if let Some(own) = self.commands.iter().find(|spec| spec.command == command) {
            for spec in &self.commands {
                if spec.chords == own.chords
                    && let Command::Act(key) = spec.command
                {
                    places.push(key.0.row().place());
                }
            }
        }
        self.with_keys(&format!("select {}", places.join(", ")))
    }

    /// The action keys that work on the selected row now. Cheap enough for each frame; a key checks more.
    pub(crate) fn row_keys(&self, now: Moment) -> Vec<(&'static CommandSpec, Shortcut)> {
        let (Some(row), None) = (self.selected_row(now), self.forbids_any()) else {
            return Vec::new();
        };
        let mut bound = Vec::new();
        for spec in &self.commands {
            if !spec.chords.is_empty()
                && let Some(action) = RowAction::of(spec.command, row.kind)
            {
                bound.push((action, *spec));
            }
        }
        bound.order_by_key(|(action, _)| *action);
        let mut usable = Vec::new();
        for (action, spec) in bound {
            if let Some(shortcut) = self.shortcut(action, &row, now)
                && self.applies(action, shortcut.runbook, &row, now)
            {
                usable.push((spec, shortcut));
            }
        }
        usable
    }

    fn applies(
        &self,
        action: RowAction,
        runbook: Runbook,
        row: &SelectedRow<'_>,
        now: Moment,
    ) -> bool {
        let model = &self.model;
        if rights::unavailable(runbook.spec(), model).is_some() {
            return false;
        }
        if matches!(action, RowAction::Object(_)) {
            return true;
        }
        if let Some(node) = &row.node {
            let is_for_members =
                [Runbook::NodeType, Runbook::Drain, Runbook::StartApp].contains(&runbook);
            let needs_peer = [
                Runbook::NodeType,
                Runbook::Leave,
                Runbook::Forget,
                Runbook::Join,
            ]
            .contains(&runbook);
            let planned = runbook.with([("node", node.name.as_str()), ("kind", "disc")]);
            return (!is_for_members || node.member != Some(false))
                && (!needs_peer || model.members().len() > 1)
                && planned.is_some_and(|planned| planner::forbids(&planned, model, now).is_none());
        }
        if row.kind == RowKind::Message {
            return self.applies_to_message(action, row.subject.as_ref());
        }
        let Some(subject) = &row.subject else {
            return matches!(action, RowAction::PolicyNew | RowAction::OperatorPolicyNew);
        };
        // Finding a row among very many would slow every frame.
        let is_long = model.queues.last().is_some_and(Page::is_long);
        let queue = if is_long {
            None
        } else {
            model.queue_row(subject)
        };
        if action == RowAction::QueueSync {
            return model.capability(now).has_mirroring() != Some(false)
                && queue.is_none_or(|queue| {
                    queue.queue_type == Some(QueueType::Classic) && queue.members.len() > 1
                });
        }
        matches!(action, RowAction::QueueLook | RowAction::QueuePolicy)
            || queue.is_none_or(|queue| queue.queue_type != Some(QueueType::Stream))
    }

    /// A stream can only be read.
    fn applies_to_message(&self, action: RowAction, subject: Option<&Subject>) -> bool {
        let message = subject.and_then(|subject| self.message(subject));
        let fits = if action == RowAction::MessageReplay {
            message.is_some_and(Message::is_dead_letter)
        } else {
            message.is_some() || action == RowAction::MessagesSearch
        };
        action == RowAction::MessagesMore
            || (fits && (action == RowAction::MessageEdit || !self.is_browsing_stream()))
    }

    #[expect(clippy::too_many_lines, reason = "a table: the runbook of each key")]
    fn shortcut(&self, action: RowAction, row: &SelectedRow<'_>, now: Moment) -> Option<Shortcut> {
        let node_is = |holds: &dyn Fn(&NodeView<'_>) -> bool| row.node.as_ref().is_some_and(holds);
        let server_is = |holds: fn(&ServerStatus) -> bool| {
            let hosts = self.model.inventory.balancers();
            let mut servers = hosts.flat_map(|(host, _)| self.model.all_servers(&host.name));
            servers.any(|(known, _)| {
                holds(&known.server.status)
                    && row
                        .subject
                        .iter()
                        .any(|subject| known.subject(None).is_about(subject))
            })
        };
        let run = |label, runbook| Shortcut {
            label,
            runbook,
            to: None,
        };
        let set = |label, to| Shortcut {
            to: Some(to),
            ..run(label, Runbook::LbServer)
        };
        Some(match action {
            RowAction::Object(action) => {
                let request = self.object_request(action, row.subject.as_ref())?;
                run(request.label, request.runbook)
            }
            RowAction::OperatorPolicyNew => run("operator policy", Runbook::PolicySet),
            RowAction::NodeStop => match row.node.as_ref().map(|node| node.state) {
                Some(NodeState::AppStopped) => run("start", Runbook::StartApp),
                Some(NodeState::Down | NodeState::Restarting | NodeState::NotRunning) => {
                    run("start", Runbook::StartNode)
                }
                Some(NodeState::Hung | NodeState::Starting) => run("stop", Runbook::StopNode),
                Some(NodeState::Running | NodeState::Unreachable | NodeState::Unknown) | None => {
                    run("stop", Runbook::StopApp)
                }
            },
            RowAction::NodeRestart => run("restart", Runbook::RestartNode),
            RowAction::NodeJoin if node_is(&|node| self.must_rejoin(node, now)) => {
                run("rejoin", Runbook::Rejoin)
            }
            RowAction::NodeJoin => run("join", Runbook::Join),
            RowAction::NodeLeave => run("leave", Runbook::Leave),
            RowAction::NodeForget => run("forget", Runbook::Forget),
            RowAction::NodeType if node_is(&|node| node.node_type == Some(NodeType::Ram)) => {
                run("disc", Runbook::NodeType)
            }
            RowAction::NodeType => run("RAM", Runbook::NodeType),
            RowAction::NodeDrain if node_is(&|node| node.draining == Some(true)) => {
                run("revive", Runbook::Revive)
            }
            RowAction::NodeDrain => run("drain", Runbook::Drain),
            RowAction::PolicyNew => run("new", Runbook::PolicySet),
            RowAction::PolicyEdit => run("edit", Runbook::PolicySet),
            RowAction::PolicyClear => run("clear", Runbook::PolicyClear),
            RowAction::ServerDrain
                if server_is(|status| matches!(status, ServerStatus::Drain(_))) =>
            {
                set("ready", "ready")
            }
            RowAction::ServerDrain => set("drain", "drain"),
            RowAction::ServerDisable if server_is(|status| *status == ServerStatus::Maint) => {
                set("enable", "ready")
            }
            RowAction::ServerDisable => set("disable", "maint"),
            RowAction::ServerWeight => set("weight", "weight="),
            RowAction::VipMove => run("move", Runbook::VipMove),
            RowAction::VipDrill => run("drill", Runbook::VipDrill),
            RowAction::QueueLook => run("look", Runbook::QueueLook),
            RowAction::QueueMove | RowAction::MessageMove => run("move", Runbook::QueueMove),
            RowAction::QueueReplay | RowAction::MessageReplay => {
                run("replay", Runbook::QueueReplay)
            }
            RowAction::QueuePurge => run("purge", Runbook::QueuePurge),
            RowAction::QueuePolicy => run("policy", Runbook::PolicySet),
            RowAction::QueueSync => run("sync", Runbook::MirrorSync),
            RowAction::MessagesMore if self.next_limit().is_some() => {
                run("read more", Runbook::QueueLook)
            }
            RowAction::MessagesMore => run("look again", Runbook::QueueLook),
            RowAction::MessagesSearch => run("search", Runbook::QueueLook),
            RowAction::MessageExport => run("export", Runbook::QueueExport),
            RowAction::MessageDelete => run("delete", Runbook::QueuePurge),
            RowAction::MessageEdit => run("send a copy", Runbook::Publish),
            RowAction::ClientClose => run("close", Runbook::ConnectionClose),
        })
    }

    /// Whether the node and the cluster may disagree about its membership.
    fn must_rejoin(&self, node: &NodeView<'_>, now: Moment) -> bool {
        let model = &self.model;
        if node.member != Some(false) {
            return model.is_blank_member(&node.name, now);
        }
        node.state != NodeState::Running
            || model
                .members()
                .iter()
                .any(|member| model.is_forgotten_by(member, &node.name, now))
    }

    /// Opens the plan for an action key, or a form if something must be chosen.
    pub(crate) fn act(&mut self, action: RowAction, now: Moment) -> Vec<Effect> {
        let Some(row) = self.selected_row(now) else {
            return Vec::new();
        };
        let shortcut = self.shortcut(action, &row, now);
        let subject = row.subject;
        if let Some(effects) = self.act_without_form_of_row(action, subject.as_ref(), now) {
            return effects;
        }
        let Some((shortcut, subject)) = shortcut.zip(subject) else {
            self.say(Tone::Refused, "nothing is selected", now);
            return Vec::new();
        };
        if matches!(shortcut.runbook, Runbook::PolicySet | Runbook::Publish) {
            return self.edit(now);
        }
        let spec = shortcut.runbook.spec();
        let mut form = self.form_for_row(spec, &subject, now);
        form.preset(shortcut.to.map(|to| ("to", to.to_owned())).as_slice());
        if let Some(reason) = self
            .forbids_any()
            .or_else(|| self.obstacle(&form, &subject, now))
        {
            let words = format!("{}: {}", spec.name, self.with_demo_hint(spec, &reason, now));
            self.say(Tone::Refused, words, now);
            return Vec::new();
        }
        let has_choice = matches!(
            action,
            RowAction::ServerWeight
                | RowAction::VipDrill
                | RowAction::QueueMove
                | RowAction::MessageMove
                | RowAction::MessageExport
        );
        match form.action() {
            Ok(planned) if !has_choice => {
                return self.ask_for_plan(planned, Consent::Withheld, now);
            }
            Err(fault) if !has_choice => self.say(Tone::Refused, fault.words, now),
            Ok(_) | Err(_) => {
                form.go_to(if action == RowAction::MessageExport {
                    "output"
                } else {
                    "to"
                });
                form.look(&self.model, now);
                self.modals.push(Modal::Form(Box::new(form)));
            }
        }
        Vec::new()
    }

    /// The keys that find their own way to a form or a plan; `None` for the others.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "most keys ask the form of their runbook"
    )]
    fn act_without_form_of_row(
        &mut self,
        action: RowAction,
        subject: Option<&Subject>,
        now: Moment,
    ) -> Option<Vec<Effect>> {
        Some(match action {
            RowAction::PolicyNew if self.list().id() != OperatorPolicies::ID => {
                self.new_policy(PolicyLayer::Ordinary, now)
            }
            RowAction::PolicyNew | RowAction::OperatorPolicyNew => {
                self.new_policy(PolicyLayer::Operator, now)
            }
            RowAction::PolicyClear => {
                let policy = self.operator_policy(subject?)?.policy;
                let answers = [
                    ("name", policy.name.raw()),
                    ("vhost", policy.vhost.0.raw()),
                    ("operator", "operator"),
                ];
                self.ask_for_plan(Runbook::PolicyClear.with(answers)?, Consent::Withheld, now)
            }
            RowAction::MessagesMore => self.read_more(now),
            RowAction::MessagesSearch => self.search_queue(now),
            RowAction::Object(action) => self.act_on_object(action, subject, now),
            _ => return None,
        })
    }

    /// Without marks, a key means the selected message, and not all that were read.
    fn form_for_row(&self, spec: &'static RunbookSpec, subject: &Subject, now: Moment) -> Form {
        let node = self.selected_node(now);
        let only = BTreeSet::from([subject.clone()]);
        let mut asking = self.asking(node.as_ref(), now);
        if asking.marks.is_empty() && matches!(subject, Subject::Message(_)) {
            asking.marks = &only;
        }
        Form::asking(spec, &asking)
    }

    /// Why the form of an action key leads to no plan. A form falls back on another row if its own is gone.
    fn obstacle(&self, form: &Form, subject: &Subject, now: Moment) -> Option<String> {
        let model = &self.model;
        let is_gone = (matches!(subject, Subject::Queue { .. })
            && model.queue_row(subject).is_none())
            || (matches!(subject, Subject::Policy { .. }) && self.policy_use(subject).is_none());
        if let Some(reason) = rights::unavailable(form.spec, model) {
            return Some(reason);
        }
        if is_gone {
            return Some(format!("{subject} is not listed now"));
        }
        if matches!(subject, Subject::Application(_))
            && self.asking(None, now).connections.is_empty()
        {
            return Some(format!("no connection of {} is listed now", subject.name()));
        }
        if form.unanswerable.is_some() {
            return form.unanswerable.clone();
        }
        let action = form.action().ok()?;
        rights::denied(&action, model).or_else(|| planner::forbids(&action, model, now))
    }
}

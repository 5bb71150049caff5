//! The action keys of links, routes, users, virtual hosts and their rights. Each stands for a runbook, with the answers that the
//! selected row gives.

use super::RowKind;
use crate::dialogs::Modal;
use crate::dialogs::form::Form;
use crate::panes::{access, links};
use crate::runbooks::presets::Presets;
use crate::state::App;
use crate::state::effect::Effect;
use crate::state::notice::Tone;
use rmqtop_model::RunId;
use rmqtop_model::{Cell, LinkKind, Moment, Resource, ResourceRow, Subject};
use rmqtop_runbooks::RunOutcome;
use rmqtop_runbooks::action::ActsOn;
use rmqtop_runbooks::conditions::rights;
use rmqtop_runbooks::{Consent, Runbook, RunbookSpec, link_editor};

/// In the order of the bar.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum ObjectAction {
    ShovelNew,
    UpstreamNew,
    LinkEdit,
    LinkRestart,
    LinkDelete,
    OwnerNew,
    OwnerEdit,
    OwnerGrant,
    OwnerDelete,
    OwnerConnections,
    OwnerCount,
    OwnerTopic,
    GrantNew,
    GrantEdit,
    GrantClear,
    OwnerSave,
    QueueNew,
    QueuePublish,
    QueueBind,
    QueueDelete,
    ExchangeNew,
    ExchangePublish,
    ExchangeBind,
    ExchangeTap,
    ExchangeDelete,
    BindingNew,
    BindingDelete,
}

impl ObjectAction {
    pub(super) fn row(self) -> RowKind {
        match self {
            Self::ShovelNew
            | Self::UpstreamNew
            | Self::LinkEdit
            | Self::LinkRestart
            | Self::LinkDelete => RowKind::Link,
            Self::OwnerNew
            | Self::OwnerEdit
            | Self::OwnerGrant
            | Self::OwnerDelete
            | Self::OwnerConnections
            | Self::OwnerCount
            | Self::OwnerTopic
            | Self::OwnerSave => RowKind::Owner,
            Self::QueueNew | Self::QueuePublish | Self::QueueBind | Self::QueueDelete => {
                RowKind::Queue
            }
            Self::ExchangeNew
            | Self::ExchangePublish
            | Self::ExchangeBind
            | Self::ExchangeTap
            | Self::ExchangeDelete => RowKind::Exchange,
            Self::BindingNew | Self::BindingDelete => RowKind::Binding,
            Self::GrantNew | Self::GrantEdit | Self::GrantClear => RowKind::Grant,
        }
    }
}

pub(super) struct ObjectRequest {
    pub(super) label: &'static str,
    pub(super) runbook: Runbook,
    answers: Presets,
    /// The field at which its form opens; `None` if the answers are complete.
    field: Option<&'static str>,
}

fn form(
    label: &'static str,
    runbook: Runbook,
    answers: Presets,
    field: &'static str,
) -> ObjectRequest {
    ObjectRequest {
        label,
        runbook,
        answers,
        field: Some(field),
    }
}

fn plan(label: &'static str, runbook: Runbook, answers: Presets) -> ObjectRequest {
    ObjectRequest {
        label,
        runbook,
        answers,
        field: None,
    }
}

/// The runbook and the answers for a row of `Resource::Access`, as it is or to remove it.
fn of_grant(row: &ResourceRow, action: ObjectAction) -> Option<ObjectRequest> {
    let spec = Resource::Access.spec();
    let answer = |key: &'static str, column: &str| Some((key, spec.text(row, column)?.to_owned()));
    let mut answers: Presets = [answer("user", "user"), answer("vhost", "vhost")]
        .into_iter()
        .flatten()
        .collect();
    let clears = action == ObjectAction::GrantClear;
    if let Cell::Figure(most) = spec.cell(row, "limit") {
        let runbook = match spec.text(row, "on")? {
            "connections" => Runbook::ConnectionLimit,
            "channels" => Runbook::ChannelLimit,
            "queues" => Runbook::QueueLimit,
            _ => return None,
        };
        answers.push((
            "limit",
            if clears {
                "none".to_owned()
            } else {
                most.to_string()
            },
        ));
        return Some(if clears {
            plan("remove", runbook, answers)
        } else {
            form("edit", runbook, answers, "limit")
        });
    }
    answers.extend(answer("topic", "on"));
    if clears {
        return Some(plan("remove", Runbook::PermissionClear, answers));
    }
    answers.extend(
        ["configure", "write", "read"]
            .into_iter()
            .filter_map(|kind| answer(kind, kind)),
    );
    Some(form("edit", Runbook::PermissionSet, answers, "write"))
}

/// The keys of queues, exchanges and bindings. Their forms start from the selected row, as in the action menu.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "`App::object_request` has the others"
)]
fn route_form(action: ObjectAction) -> Option<ObjectRequest> {
    let (label, runbook, field) = match action {
        ObjectAction::QueueNew => ("new", Runbook::QueueDeclare, Some("queue")),
        ObjectAction::QueuePublish => ("publish", Runbook::Publish, Some("body")),
        ObjectAction::QueueBind => ("bind", Runbook::Bind, Some("exchange")),
        ObjectAction::QueueDelete => ("delete", Runbook::QueueDelete, None),
        ObjectAction::ExchangeNew => ("new", Runbook::ExchangeDeclare, Some("exchange")),
        ObjectAction::ExchangePublish => ("publish", Runbook::Publish, Some("key")),
        ObjectAction::ExchangeBind => ("bind", Runbook::Bind, Some("to")),
        ObjectAction::ExchangeTap => ("tap", Runbook::Tap, Some("key")),
        ObjectAction::ExchangeDelete => ("delete", Runbook::ExchangeDelete, None),
        ObjectAction::BindingNew => ("bind", Runbook::Bind, Some("key")),
        ObjectAction::BindingDelete => ("unbind", Runbook::Unbind, None),
        _ => return None,
    };
    Some(ObjectRequest {
        label,
        runbook,
        answers: Vec::new(),
        field,
    })
}

impl App {
    /// The kind of a selected link, user, virtual host or right; without a selection, that of the empty list.
    pub(super) fn object_kind(&self, subject: Option<&Subject>) -> Option<RowKind> {
        let kind = match subject {
            Some(Subject::Resource { kind, .. }) => *kind,
            Some(_) => return None,
            None if self.pane() == &links::PANE.pane => Resource::Shovels,
            None if self.pane().name() == Resource::Exchanges.spec().name => Resource::Exchanges,
            None if access::has_grants_in_focus(self) => Resource::Access,
            None => access::owners(self)?,
        };
        #[expect(
            clippy::wildcard_enum_match_arm,
            reason = "the others have no keys of their own"
        )]
        match kind {
            Resource::Shovels | Resource::Federation => Some(RowKind::Link),
            Resource::Users | Resource::Vhosts => Some(RowKind::Owner),
            Resource::Access => Some(RowKind::Grant),
            Resource::Exchanges => Some(RowKind::Exchange),
            Resource::Bindings => Some(RowKind::Binding),
            _ => None,
        }
    }

    /// `None` if the key has nothing to do with this row.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "`route_form` has the others"
    )]
    pub(super) fn object_request(
        &self,
        action: ObjectAction,
        subject: Option<&Subject>,
    ) -> Option<ObjectRequest> {
        match action {
            ObjectAction::ShovelNew => {
                Some(form("new shovel", Runbook::ShovelSet, Vec::new(), "name"))
            }
            ObjectAction::UpstreamNew => Some(form(
                "new upstream",
                Runbook::UpstreamSet,
                Vec::new(),
                "name",
            )),
            ObjectAction::LinkEdit => {
                let (runbook, answers) = link_editor(links::definition_of(self, subject?)?);
                let is_remote = answers.iter().any(|(key, _)| key.ends_with("-url"));
                Some(form(
                    "edit",
                    runbook,
                    answers,
                    if is_remote { "password" } else { "from" },
                ))
            }
            ObjectAction::LinkRestart | ObjectAction::LinkDelete => {
                let id = &links::definition_of(self, subject?)?.id;
                let answers = vec![
                    ("name", id.name.raw().to_owned()),
                    ("vhost", id.vhost.0.raw().to_owned()),
                ];
                Some(match (action, id.kind) {
                    (ObjectAction::LinkRestart, _) => {
                        plan("restart", Runbook::LinkRestart, answers)
                    }
                    (_, LinkKind::Shovel) => plan("delete", Runbook::ShovelDelete, answers),
                    (_, LinkKind::Federation) => plan("delete", Runbook::UpstreamDelete, answers),
                })
            }
            ObjectAction::OwnerNew if access::owners(self)? == Resource::Users => {
                Some(form("new", Runbook::UserSet, Vec::new(), "user"))
            }
            ObjectAction::OwnerNew => Some(form("new", Runbook::VhostCreate, Vec::new(), "name")),
            ObjectAction::GrantEdit | ObjectAction::GrantClear => {
                of_grant(access::row_of(self, subject?)?, action)
            }
            ObjectAction::GrantNew => self.of_owner(action, &access::selected_owner(self)?),
            ObjectAction::OwnerEdit
            | ObjectAction::OwnerGrant
            | ObjectAction::OwnerDelete
            | ObjectAction::OwnerConnections
            | ObjectAction::OwnerCount
            | ObjectAction::OwnerSave
            | ObjectAction::OwnerTopic => self.of_owner(action, subject?),
            _ => route_form(action),
        }
    }

    /// The keys that follow a run act on the user or virtual host that it has made.
    pub(crate) fn select_created(&mut self, id: &RunId) {
        let done = self
            .runs
            .get(id)
            .filter(|run| run.ended().is_some_and(RunOutcome::is_done));
        let Some(action) = done.map(|run| &run.record.plan.action) else {
            return;
        };
        let (kind, name) = match (action.spec().runbook(), action.acts_on(), action.vhost()) {
            (Some(Runbook::UserSet), ActsOn::User(user), _) => (Resource::Users, user.clone()),
            (Some(Runbook::VhostCreate), _, Some(vhost)) => (Resource::Vhosts, vhost.0.clone()),
            _ => return,
        };
        if let Some(list) = self.lists.get_mut(kind.spec().name) {
            list.await_row(Subject::Resource { kind, name });
        }
    }

    fn of_owner(&self, action: ObjectAction, owner: &Subject) -> Option<ObjectRequest> {
        let Subject::Resource { kind, name } = owner else {
            return None;
        };
        let is_user = *kind == Resource::Users;
        let (own, other) = if is_user {
            ("user", "vhost")
        } else {
            ("vhost", "user")
        };
        let mut answers = vec![(own, name.raw().to_owned())];
        Some(match (action, is_user) {
            (ObjectAction::OwnerEdit, true) => {
                let tags = kind
                    .spec()
                    .text(access::row_of(self, owner)?, "tags")
                    .unwrap_or_default();
                answers.push(("tags", tags.replace(' ', "")));
                form("edit", Runbook::UserSet, answers, "password")
            }
            (ObjectAction::OwnerGrant | ObjectAction::GrantNew, _) => {
                form("grant", Runbook::PermissionSet, answers, other)
            }
            (ObjectAction::OwnerTopic, _) => {
                form("topic", Runbook::PermissionSet, answers, "topic")
            }
            (ObjectAction::OwnerConnections, _) => {
                form("max conns", Runbook::ConnectionLimit, answers, "limit")
            }
            (ObjectAction::OwnerCount, true) => {
                form("max channels", Runbook::ChannelLimit, answers, "limit")
            }
            (ObjectAction::OwnerCount, false) => {
                form("max queues", Runbook::QueueLimit, answers, "limit")
            }
            (ObjectAction::OwnerSave, false) => plan("export", Runbook::DefinitionsSave, answers),
            (ObjectAction::OwnerDelete, true) => plan("delete", Runbook::UserDelete, answers),
            (ObjectAction::OwnerDelete, false) => plan("delete", Runbook::VhostDelete, answers),
            _ => return None,
        })
    }

    /// The answers with which the selected link, user, virtual host or right starts the form of `spec`.
    pub(crate) fn object_presets(&self, spec: &RunbookSpec, subject: &Subject) -> Option<Presets> {
        use ObjectAction::{
            GrantClear, GrantEdit, LinkDelete, LinkEdit, LinkRestart, OwnerConnections, OwnerCount,
            OwnerSave,
        };
        let kind = self.object_kind(Some(subject))?;
        let actions = [
            LinkEdit,
            LinkRestart,
            LinkDelete,
            OwnerConnections,
            OwnerCount,
            OwnerSave,
            GrantEdit,
            GrantClear,
        ]
        .into_iter();
        let mut requests = actions
            .filter(|action| action.row() == kind)
            .filter_map(|action| self.object_request(action, Some(subject)));
        Some(
            requests
                .find(|request| request.runbook.spec() == spec)?
                .answers,
        )
    }

    pub(super) fn act_on_object(
        &mut self,
        action: ObjectAction,
        subject: Option<&Subject>,
        now: Moment,
    ) -> Vec<Effect> {
        let Some(ObjectRequest {
            runbook,
            answers,
            field,
            ..
        }) = self.object_request(action, subject)
        else {
            self.say(
                Tone::Refused,
                "that key does not apply to what is selected; the bar has those that do",
                now,
            );
            return Vec::new();
        };
        let spec = runbook.spec();
        let has_several = self.list_state().marked.len() > 1
            && field.is_none()
            && runbook != Runbook::QueueDelete;
        let several = has_several.then(|| "one at a time only; esc clears the marks".to_owned());
        if let Some(reason) = self
            .forbids_any()
            .or_else(|| rights::unavailable(spec, &self.model))
            .or(several)
        {
            self.say(Tone::Refused, format!("{}: {reason}", spec.name), now);
            return Vec::new();
        }
        if route_form(action).is_some() {
            return self.begin_at(spec, field, now);
        }
        let Some(field) = field else {
            let planned = runbook.with(answers.iter().map(|(key, answer)| (*key, answer.as_str())));
            return planned
                .map_or_default(|planned| self.ask_for_plan(planned, Consent::Withheld, now));
        };
        let mut form = Form::asking(spec, &self.asking(None, now));
        form.preset(&answers);
        form.go_to(field);
        form.look(&self.model, now);
        self.modals.push(Modal::Form(Box::new(form)));
        Vec::new()
    }
}

//! Users and virtual hosts. Below each list are the permissions, topic permissions and limits of its selected row.

use super::resources::{self, Of};
use super::{PaneSpec, say, titled_as, unanswered, words_of};
use crate::details::Page;
use crate::keys::command::CommandSpec;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Loaded, Value};
use crate::theme::Role;
use crate::widgets::list::Listing;
use crate::widgets::paint;
use crate::widgets::table::{self, Column};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::words::count;
use rmqtop_model::{
    ApplicationName, Cell, ConnectionRow, Moment, Reading, Resource, ResourceRow, Shown,
    SourceKind, Subject,
};
use std::borrow::Cow;
use std::collections::BTreeMap;

const USER: usize = Resource::Users as usize;
const VHOST: usize = Resource::Vhosts as usize;
const ACCESS: usize = Resource::Access as usize;

pub(crate) static USERS: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Users",
        short: "Users",
        command: CommandSpec::pane(
            "users",
            &["@"],
            "Every user, with its tags, permissions, topic permissions, limits and connections.",
        ),
        hint: HINT,
        list: &Of::<USER>,
        beside: Some(&Grants::<USER>),
        runbook: None,
    },
    draw: draw::<USER>,
    detail,
};

pub(crate) static VHOSTS: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Virtual hosts",
        short: "Virtual hosts",
        command: CommandSpec::pane(
            "vhosts",
            &[],
            "Every virtual host, with its messages, its state, its users, limits and connections.",
        ),
        hint: HINT,
        list: &Of::<VHOST>,
        beside: Some(&Grants::<VHOST>),
        runbook: None,
    },
    draw: draw::<VHOST>,
    detail,
};

const HINT: &str = "<next-list> goes to the permissions and limits below, where <edit> edits one";

/// What the open pane lists, if it is one of these.
pub(crate) fn owners(app: &App) -> Option<Resource> {
    [(&USERS, Resource::Users), (&VHOSTS, Resource::Vhosts)]
        .into_iter()
        .find_map(|(spec, kind)| (spec.pane == *app.pane()).then_some(kind))
}

pub(crate) fn has_grants_in_focus(app: &App) -> bool {
    [Grants::<USER>::ID, Grants::<VHOST>::ID].contains(&app.list().id())
}

fn rows_of(app: &App, kind: Resource) -> &[ResourceRow] {
    let page = app
        .model
        .resources
        .of(&Subject::Resources(kind))
        .and_then(Reading::last);
    page.map_or(&[], |page| &page.rows)
}

pub(crate) fn row_of<'a>(app: &'a App, thing: &Subject) -> Option<&'a ResourceRow> {
    let Subject::Resource { kind, name } = thing else {
        return None;
    };
    rows_of(app, *kind)
        .iter()
        .find(|row| kind.spec().key_of(row) == *name)
}

/// The place of the selected user or virtual host among its rows.
fn owner_place(app: &App, kind: Resource) -> Option<usize> {
    let state = app.state_of(kind.spec().name);
    state.index().get(state.selected()).copied()
}

/// The user or virtual host whose rights are listed, whichever list has the focus.
pub(crate) fn selected_owner(app: &App) -> Option<Subject> {
    let kind = owners(app)?;
    let row = rows_of(app, kind).get(owner_place(app, kind)?)?;
    Some(Subject::Resource {
        kind,
        name: kind.spec().key_of(row),
    })
}

fn text<'r>(row: &'r ResourceRow, column: &str) -> Option<&'r str> {
    Resource::Access.spec().text(row, column)
}

fn grants_of<'a>(app: &'a App, owner: &Subject) -> Vec<&'a ResourceRow> {
    let Subject::Resource { kind, name } = owner else {
        return Vec::new();
    };
    let column = if *kind == Resource::Users {
        "user"
    } else {
        "vhost"
    };
    rows_of(app, Resource::Access)
        .iter()
        .filter(|row| text(row, column) == Some(name.raw()))
        .collect()
}

/// `permission`, `topic events`, or `at most 20 connections`.
fn kind_words(row: &ResourceRow) -> String {
    let on = Shown::new(text(row, "on").unwrap_or_default());
    match (
        Resource::Access.spec().cell(row, "limit"),
        text(row, "kind"),
    ) {
        (Cell::Figure(most), _) if *most < 0.0 => format!("any number of {on}"),
        (Cell::Figure(most), _) => format!("at most {most} {on}"),
        (_, Some("topic")) => format!("topic {on}"),
        _ => "permission".to_owned(),
    }
}

/// What a kind of row lacks is blank, and not unknown.
fn cell(row: &ResourceRow, column: &str, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![scene.span_raw(Role::Text, Resource::Access.spec().cell(row, column).word())]
}

/// The rights of the selected row of `Of<R>`.
#[derive(Debug)]
struct Grants<const R: usize>;

impl<const R: usize> Grants<R> {
    /// The column that names the other side.
    const OTHER: &'static str = if R == USER { "vhost" } else { "user" };
}

#[rustfmt::skip]
impl<const R: usize> Listing for Grants<R> {
    type Row<'a> = &'a ResourceRow;

    const ID: &'static str = if R == USER { "user-access" } else { "vhost-access" };
    const ASKS: &'static [SourceKind] = &[SourceKind::Connections];
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new(Self::OTHER, if R == USER { "VHOST" } else { "USER" }, 'S', |row| text(row, Self::OTHER).into(), |row, scene| cell(row, Self::OTHER, scene)).names(5, 32),
        Column::<Self>::new("kind", "KIND", 'K', |row| Value::text(kind_words(row)), |row, scene| scene.word(Role::Dim, Some(kind_words(row)))).names(10, 40),
        Column::<Self>::new("configure", "CONFIGURE", 'C', |row| text(row, "configure").into(), |row, scene| cell(row, "configure", scene)).names(9, 50),
        Column::<Self>::new("write", "WRITE", 'W', |row| text(row, "write").into(), |row, scene| cell(row, "write", scene)).names(5, 50),
        Column::<Self>::new("read", "READ", 'A', |row| text(row, "read").into(), |row, scene| cell(row, "read", scene)).names(4, 50),
    ];

    fn about(_app: &App) -> Option<Subject> {
        Some(Subject::Resources(Resource::Access))
    }

    fn rows(app: &App, _at: Moment) -> Cow<'_, [&ResourceRow]> {
        selected_owner(app).map_or_default(|owner| grants_of(app, &owner)).into()
    }

    fn subject(row: &&ResourceRow) -> Subject {
        Of::<ACCESS>::subject(row)
    }

    fn health(_row: &&ResourceRow) -> Health {
        Health::Well
    }

    fn loaded(app: &App) -> Loaded {
        Of::<ACCESS>::loaded(app)
    }

    fn text(row: &&ResourceRow, text: &mut String) {
        words_of::<Self>(row, text);
    }

    /// Also changes with the selection above.
    fn generation(app: &App) -> u64 {
        let place = owners(app).and_then(|kind| owner_place(app, kind)).map_or(0, |place| place as u64 + 1);
        (place << 40) + Of::<ACCESS>::generation(app) + Of::<R>::generation(app)
    }
}

/// The connections of a user or a virtual host; `None` until all are known.
fn connections_of<'a>(app: &'a App, owner: &Subject) -> Option<Vec<&'a ConnectionRow>> {
    let Subject::Resource { kind, name } = owner else {
        return None;
    };
    let is_own = |row: &&ConnectionRow| {
        let own = if *kind == Resource::Users {
            row.user.as_ref()
        } else {
            row.vhost.as_ref().map(|vhost| &vhost.0)
        };
        own == Some(name)
    };
    let page = app
        .model
        .connections
        .last()
        .filter(|page| page.is_whole())?;
    Some(page.rows.iter().filter(is_own).collect())
}

fn draw<const R: usize>(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let app = scene.app;
    let Some(owner) = selected_owner(app) else {
        return resources::draw::<R>(buf, area, scene);
    };
    let rows = app.state_of(Of::<R>::ID).index().len();
    let height = u16::try_from(rows + 2)
        .unwrap_or(u16::MAX)
        .min(area.height * 3 / 5);
    resources::draw::<R>(buf, Rect { height, ..area }, scene);
    let clients = connections_of(app, &owner)
        .map(|rows| scene.span(Role::Dim, format!("  {}", count(rows.len(), "connection"))));
    let title = format!("Rights of {}", Shown::new(&owner.name()));
    let body = titled_as::<Grants<R>>(
        buf,
        paint::below(area, height + 1),
        scene,
        &title,
        Vec::from_iter(clients),
    );
    match unanswered::<Grants<R>>(scene) {
        Some((role, words)) => say(buf, body, scene, role, &words),
        None if grants_of(app, &owner).is_empty() => {
            say(buf, body, scene, Role::Dim, "no permission and no limit");
        }
        None if app.state_of(Grants::<R>::ID).index().is_empty() => say(
            buf,
            body,
            scene,
            Role::Dim,
            &super::none_left::<Grants<R>>(scene, "rights"),
        ),
        None => table::draw::<Grants<R>>(buf, body, scene),
    }
}

fn write_grant(page: &mut Page<'_>, row: &ResourceRow, other: &str) {
    let patterns = ["configure", "write", "read"]
        .into_iter()
        .filter_map(|kind| Some(format!("{kind} {}", Shown::new(text(row, kind)?))));
    let topic = (text(row, "kind") != Some("permission")).then(|| kind_words(row));
    let words: Vec<String> = topic.into_iter().chain(patterns).collect();
    page.figure(
        Shown::new(text(row, other).unwrap_or("limit")).as_str(),
        Some(words.join("   ")),
    );
}

/// The page of a user or a virtual host. That of a right is its owner's.
fn detail(page: &mut Page<'_>, thing: &Subject) {
    let app = page.scene.app;
    let owner = if matches!(
        thing,
        Subject::Resource {
            kind: Resource::Access,
            ..
        }
    ) {
        selected_owner(app)
    } else {
        Some(thing.clone())
    };
    let Some(owner @ Subject::Resource { kind, .. }) = &owner else {
        return page.say(Role::Text, "this is gone");
    };
    let is_user = *kind == Resource::Users;
    (if is_user {
        Of::<USER>::PANE.detail
    } else {
        Of::<VHOST>::PANE.detail
    })(page, owner);
    page.heading("Permissions and limits");
    let grants = grants_of(app, owner);
    match unanswered::<Of<ACCESS>>(&page.scene) {
        Some((role, words)) => page.say(role, &words),
        None if grants.is_empty() => page.say(Role::Dim, "none"),
        None => {}
    }
    for row in grants {
        write_grant(page, row, if is_user { "vhost" } else { "user" });
    }
    page.heading("Connections");
    let Some(connections) = connections_of(app, owner) else {
        return page.say(Role::Unknown, "not known");
    };
    let mut applications: BTreeMap<ApplicationName, usize> = BTreeMap::new();
    for row in connections {
        *applications
            .entry(app.model.identity_of(row).application.clone())
            .or_default() += 1;
    }
    if applications.is_empty() {
        page.say(Role::Dim, "none");
    }
    for (application, number) in applications {
        let rest = vec![
            page.scene
                .span(Role::Dim, format!("  {}", count(number, "connection"))),
        ];
        page.link(
            Vec::new(),
            Subject::Application(application.clone()),
            &application.to_string(),
            rest,
        );
    }
}

//! Owns the table of policies: where each applies, on how many queues it is in force, and its
//! conflicts.

use super::{PaneSpec, aged, say, titled, titled_as, unanswered, words_of};
use crate::details::Page;
use crate::details::preview::draw_with_table;
use crate::keys::command::CommandSpec;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Loaded, Value};
use crate::state::policies::{operator_subject, subject};
use crate::theme::Role;
use crate::widgets::list::Listing;
use crate::widgets::paint::{self, Focused};
use crate::widgets::table::{self, Column};
use crate::widgets::words;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_forecast::{PolicyUse, Standing};
use rmqtop_model::Policy;
use rmqtop_model::text::format;
use rmqtop_model::{Moment, Resource, Shown, SourceKind, Subject};
use std::borrow::Cow;

/// The pane.
pub(crate) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Policies",
        short: "Policies",
        command: CommandSpec::pane(
            "policies",
            &["5"],
            "Every policy: its definition, the queues that it applies to, and priority conflicts.",
        ),
        hint: "",
        list: &PolicyList,
        beside: Some(&OperatorPolicies),
        runbook: Some("policy-set"),
    },
    draw,
    detail: |page, thing| match page.scene.app.operator_policy(thing) {
        Some(operator) => operator_detail(page, &operator.policy),
        None => page.policy(thing),
    },
};

#[derive(Debug)]
struct PolicyList;

#[rustfmt::skip]
impl Listing for PolicyList {
    type Row<'a> = PolicyUse;

    const ID: &'static str = "policies";
    const ASKS: &'static [SourceKind] = &[SourceKind::Policies, SourceKind::OperatorPolicies];
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("policy", "POLICY", 'P', |it| Value::text(it.policy.name.raw()), name).names(10, 40),
        Column::<Self>::new("vhost", "VHOST", 'V', |it| Value::text(it.policy.vhost.0.raw()), vhost).names(5, 20).drops(5),
        Column::<Self>::new("priority", "PRIO", 'I', |it| it.policy.priority.map_or(Value::Unknown, Value::Signed), priority).figures(4).drops(1),
        Column::<Self>::new("queues", "QUEUES", 'Q', |it| it.matching.map(|count| count as u64).into(), queues).figures(6).drops(1),
        Column::<Self>::new("under", "APPLIED", 'L', |it| Value::Number(it.in_force as u64), in_force).figures(8).drops(4),
        Column::<Self>::new("pattern", "PATTERN", 'T', |it| Value::text(it.policy.pattern.raw()), pattern).names(7, 40),
        Column::<Self>::new("applies", "APPLIES TO", 'A', |it| it.policy.apply_to.as_ref().map(Shown::as_str).into(), apply_to).names(10, 15).drops(6),
        Column::<Self>::new("definition", "DEFINITION", 'D', |it| Value::text(it.policy.definition.raw()), definition).sentence(12, 90).drops(3),
        Column::<Self>::new("standing", "NOTES", 'S', |it| Value::text(own_standing(it)), standing).names(8, 60),
    ];

    fn rows(app: &App, _at: Moment) -> Cow<'_, [PolicyUse]> {
        Cow::Borrowed(&app.uses)
    }

    /// The policy form tests its pattern against the exchanges.
    fn about(_app: &App) -> Option<Subject> {
        Some(Subject::Resources(Resource::Exchanges))
    }

    fn subject(row: &PolicyUse) -> Subject {
        subject(&row.policy.vhost, &row.name())
    }

    fn health(row: &PolicyUse) -> Health {
        Health::of(row.standing.is_well())
    }

    fn loaded(app: &App) -> Loaded {
        Loaded::by(&app.model.policies)
    }

    fn text(row: &PolicyUse, text: &mut String) {
        let policy = &row.policy;
        for word in [&policy.name, &policy.vhost.0, &policy.pattern, &policy.definition] {
            text.extend([word.as_str(), " "]);
        }
        text.push_str(&own_standing(row));
    }
}

/// Omits the names of other policies, because a search for them would also find this one.
fn own_standing(it: &PolicyUse) -> String {
    let words = it.standing.words();
    words.split(':').next().unwrap_or_default().to_owned()
}

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let area = operators(buf, area, scene);
    let body = titled::<PolicyList>(buf, area, scene, caveats(scene));
    if scene.app.state_of(PolicyList::ID).index().is_empty() {
        let (role, words) = empty(scene);
        say(buf, body, scene, role, &words);
        return;
    }
    #[expect(
        clippy::redundant_closure_for_method_calls,
        reason = "the path would fix the lifetime of the page"
    )]
    draw_with_table::<PolicyList>(buf, body, scene, |page, thing| page.policy_preview(thing));
}

#[derive(Debug)]
pub(crate) struct OperatorPolicies;

#[rustfmt::skip]
impl Listing for OperatorPolicies {
    type Row<'a> = Policy;

    const ID: &'static str = "operator-policies";
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("policy", "POLICY", 'P', |row| Value::text(row.name.raw()), |row, scene| scene.word(Role::Text, Some(row.name.as_str()))).names(10, 40),
        Column::<Self>::new("vhost", "VHOST", 'V', |row| Value::text(row.vhost.0.raw()), |row, scene| scene.word(Role::Dim, Some(row.vhost.0.as_str()))).names(5, 20).drops(2),
        Column::<Self>::new("priority", "PRIO", 'I', |row| row.priority.map_or(Value::Unknown, Value::Signed), |row, scene| vec![scene.figure(row.priority.map(|priority| priority.to_string()))]).figures(4).drops(1),
        Column::<Self>::new("pattern", "PATTERN", 'T', |row| Value::text(row.pattern.raw()), |row, scene| scene.word(Role::Text, Some(row.pattern.as_str()))).names(7, 40),
        Column::<Self>::new("definition", "DEFINITION", 'D', |row| Value::text(row.definition.raw()), |row, scene| scene.word(Role::Text, Some(row.definition.as_str()))).sentence(12, 90),
    ];

    fn rows(app: &App, _at: Moment) -> Cow<'_, [Policy]> {
        app.model.operator_policies.last().map_or(&[][..], Vec::as_slice).into()
    }

    fn subject(row: &Policy) -> Subject {
        operator_subject(row)
    }

    fn health(_row: &Policy) -> Health {
        Health::Well
    }

    fn loaded(app: &App) -> Loaded {
        Loaded::by(&app.model.operator_policies)
    }

    fn text(row: &Policy, text: &mut String) {
        words_of::<Self>(row, text);
    }
}

/// Draws the operator policies at the bottom, if there are any or they have the focus; returns the area above.
fn operators(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) -> Rect {
    let rows = scene.app.state_of(OperatorPolicies::ID).index().len();
    if rows == 0 && table::focus::<OperatorPolicies>(scene) == Focused::No {
        return area;
    }
    // The other policies keep at least half of the pane.
    let height = u16::try_from(rows + 2)
        .unwrap_or(u16::MAX)
        .min(area.height / 2);
    let above = area.height - height;
    let note = scene.span(Role::Dim, "  limits on top of the others");
    let body = titled_as::<OperatorPolicies>(
        buf,
        paint::below(area, above),
        scene,
        "Operator policies",
        vec![note],
    );
    match unanswered::<OperatorPolicies>(scene) {
        Some((role, words)) => say(buf, body, scene, role, &words),
        None if rows == 0 => say(buf, body, scene, Role::Dim, "no operator policies"),
        None => table::draw::<OperatorPolicies>(buf, body, scene),
    }
    Rect {
        height: above.saturating_sub(1),
        ..area
    }
}

fn operator_detail(page: &mut Page<'_>, policy: &Policy) {
    page.heading("Operator policy");
    page.figure("vhost", Some(policy.vhost.to_string()));
    page.figure("pattern", Some(policy.pattern.to_string()));
    page.figure(
        "applies to",
        policy.apply_to.as_ref().map(ToString::to_string),
    );
    page.figure(
        "priority",
        policy.priority.map(|priority| priority.to_string()),
    );
    page.verbatim(&policy.definition);
}

/// Why the table may be incomplete.
fn caveats(scene: &Scene<'_>) -> Vec<Span<'static>> {
    let model = &scene.app.model;
    let mut spans = aged(scene, &model.policies, SourceKind::Policies);
    let gap = model.queues.last().and_then(|page| page.gap("queues"));
    if let Some(gap) = gap.filter(|_| model.own_queues(scene.at).is_err()) {
        spans.push(scene.span(Role::Unknown, format!("  {gap}")));
    }
    spans
}

/// The text for an empty table.
fn empty(scene: &Scene<'_>) -> (Role, String) {
    let app = scene.app;
    if !app.uses.is_empty() {
        let choice = &app.state_of(PolicyList::ID).choice;
        return (Role::Dim, table::none_left("policies", choice));
    }
    if let Some(why) = unanswered::<PolicyList>(scene) {
        return why;
    }
    let offer = if app.may_change() {
        app.with_keys("; <new> creates one")
    } else {
        String::new()
    };
    match app.model.own_queues(scene.now) {
        Ok(_) => (
            Role::Dim,
            format!("no policy: every queue is as it was declared{offer}"),
        ),
        Err(gap) => (Role::Unknown, format!("no policy is shown; {gap}{offer}")),
    }
}

fn name(it: &PolicyUse, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![scene.span_raw(Role::Text, it.policy.name.as_str())]
}

fn vhost(it: &PolicyUse, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![scene.span_raw(Role::Dim, it.policy.vhost.0.as_str())]
}

fn priority(it: &PolicyUse, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![scene.figure(it.policy.priority.map(|priority| priority.to_string()))]
}

fn queues(it: &PolicyUse, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![scene.figure(it.matching.map(|count| format::count(count as u64)))]
}

fn in_force(it: &PolicyUse, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let is_known = scene.app.model.queues.last().is_some();
    vec![scene.figure(is_known.then(|| format::count(it.in_force as u64)))]
}

fn pattern(it: &PolicyUse, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![scene.span_raw(Role::Text, it.policy.pattern.as_str())]
}

fn apply_to(it: &PolicyUse, scene: &Scene<'_>) -> Vec<Span<'static>> {
    scene.word(Role::Dim, it.policy.apply_to.as_ref().map(Shown::as_str))
}

fn definition(it: &PolicyUse, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![scene.span_raw(Role::Dim, it.policy.definition.as_str())]
}

fn standing(it: &PolicyUse, scene: &Scene<'_>) -> Vec<Span<'static>> {
    if it.standing == Standing::Well {
        return Vec::new();
    }
    scene.mark(&words::standing(&it.standing))
}

//! What stands in place of the findings while there are none.

use super::Findings;
use crate::screen::scene::Scene;
use crate::state::list::Loaded;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::Listing;
use crate::widgets::{paint, table, text};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_diagnosis::Finding;
use rmqtop_diagnosis::rules::flow::coverage;
use rmqtop_forecast::outage::redundancy;
use rmqtop_model::ChangeKind;
use rmqtop_model::ObjectKind;
use rmqtop_model::changes::span;
use rmqtop_model::{Demand, FailureKind, NodeState, SourceKind, SourceStatus, VipVerdict};
use std::time::Duration;

/// Whether the current state of the queues or of any declared thing is unknown. The broker takes seconds
/// to list very many queues.
fn in_doubt(scene: &Scene<'_>) -> bool {
    let model = &scene.app.model;
    let at = scene.at;
    let has_nodes = model.inventory.nodes().next().is_some();
    (has_nodes && Loaded::by(&model.queues) == Loaded::NotYet)
        || model.flow.age(at).is_some() && model.flow.known(SourceKind::Flow, at).is_err()
        || model
            .nodes(at)
            .iter()
            .any(|node| node.state == NodeState::Unknown)
        || model
            .inventory
            .balancers()
            .any(|(host, _)| model.balancer(&host.name, at).is_none())
        || model
            .vips(at)
            .iter()
            .any(|vip| vip.verdict == VipVerdict::Unknown)
}

/// Draws the "no findings" state with the number of answers behind it, because silent sources would look
/// the same.
pub(super) fn nothing(buf: &mut Buffer, body: Rect, scene: &Scene<'_>) {
    let sources = polled(scene);
    let answering = sources
        .iter()
        .filter(|status| scene.app.model.is_answering(status, scene.at))
        .count();
    let narrowed = !scene.app.has_only_notes();
    let choice = &scene.app.state_of(Findings::ID).choice;
    let left = table::none_left("findings", choice);
    let unseen = coverage::unseen(&scene.app.model, scene.at);
    let calm = format!("nothing is wrong{unseen}");
    let growing = coverage::growing_backlog(&scene.app.model, scene.at);
    let vips = scene.app.model.vips(scene.at);
    let (glyph, role, words) = if narrowed {
        (Glyph::Info, Role::Dim, left.as_str())
    } else if sources.iter().all(|status| status.answered_at.is_none()) {
        (
            Glyph::Unknown,
            Role::Unknown,
            "waiting for the first answers",
        )
    } else if answering < sources.len() || in_doubt(scene) {
        let words = "not everything has answered yet";
        (Glyph::Unknown, Role::Unknown, words)
    } else if vips.iter().any(|vip| vip.verdict != VipVerdict::Ok) {
        // Its finding waits for a handover to end.
        (Glyph::Warning, Role::Warn, "waiting for the VIP to settle")
    } else if let Some(growing) = &growing {
        (Glyph::Info, Role::Warn, growing.as_str())
    } else if scene.app.findings.iter().any(Finding::is_live_symptom) {
        (Glyph::Info, Role::Info, "no warning, but see below")
    } else {
        (Glyph::Well, Role::Ok, calm.as_str())
    };
    let spans = vec![
        Span::raw("  "),
        scene.sign(role, glyph),
        scene.span_raw(Role::Text, format!(" {words}")),
    ];
    let end = paint::left(buf, paint::line(body, 0), spans);
    if narrowed || answering == 0 {
        return;
    }
    let is_waiting = role == Role::Unknown && answering == sources.len();
    let state = if is_waiting { "so far" } else { "answer" };
    let answers = format!("   {answering} of {} sources {state}", sources.len());
    let spans = vec![scene.span(Role::Dim, answers)];
    if end + paint::spans_width(&spans) <= body.right() {
        let line = paint::line(body, 0);
        paint::left(buf, Rect { x: end, ..line }, spans);
    }
    let stuck = stuck_vip(scene, body.width)
        .into_iter()
        .map(|line| vec![scene.span(Role::Warn, format!("    {line}"))]);
    for (line, at) in stuck
        .chain(recent_changes(scene))
        .zip(paint::lines(body).skip(1))
    {
        paint::fitted(buf, at, scene, line);
    }
}

/// The latest changes that can break something without raising a finding.
pub(super) fn recent_changes(scene: &Scene<'_>) -> Vec<Vec<Span<'static>>> {
    const LISTED: usize = 2;
    const RECENT: Duration = Duration::from_mins(10);
    const VAGUE: Duration = Duration::from_secs(15);
    let mut lines = Vec::new();
    for change in scene.app.model.changes.entries().rev() {
        if span::between(change.at, scene.at.wall) <= RECENT
            && is_remarkable(&change.kind)
            && lines.len() < LISTED
        {
            let time = scene
                .app
                .setup
                .zone
                .to_datetime(change.at)
                .strftime("%T")
                .to_string();
            let by = if change.unseen_for >= VAGUE {
                "by "
            } else {
                ""
            };
            lines.push(vec![
                scene.span(Role::Dim, format!("    changed {by}{time} ")),
                scene.span_raw(Role::Text, change.kind.to_string()),
            ]);
        }
    }
    lines
}

/// Applications declare things and reconnect all day. They seldom remove a route, or share a queue with another user.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others are states, which findings report"
)]
fn is_remarkable(change: &ChangeKind) -> bool {
    match change {
        ChangeKind::File { .. } | ChangeKind::QueuePolicy { .. } | ChangeKind::Limit { .. } => true,
        ChangeKind::Object { kind, from, .. } => from.is_some() && *kind != ObjectKind::Queue,
        ChangeKind::Consumers { from, to, .. } => {
            !from.clients.is_empty()
                && to.clients.iter().any(|new| {
                    from.clients
                        .iter()
                        .all(|old| old.user != new.user || old.application != new.application)
                })
        }
        _ => false,
    }
}

/// A VIP that would not fail over is no finding, because it works now. But it must not pass for sound.
pub(super) fn stuck_vip(scene: &Scene<'_>, width: u16) -> Vec<String> {
    let words = redundancy::stuck_vip(&scene.app.model, scene.at);
    words.map_or_else(Vec::new, |words| {
        text::wrap(
            &format!("but {words}"),
            usize::from(width.saturating_sub(5)),
        )
    })
}

fn polled<'a>(scene: &Scene<'a>) -> Vec<&'a SourceStatus> {
    let all = scene.app.model.sources.values();
    // The other sources are not polled all the time, so their answers may be old.
    let is_always_asked =
        |status: &&SourceStatus| status.source.kind.spec().demand == Demand::Always;
    let is_configured = |status: &&SourceStatus| {
        status.failure.as_ref().map(|it| it.kind) != Some(FailureKind::NotConfigured)
    };
    all.filter(is_always_asked).filter(is_configured).collect()
}

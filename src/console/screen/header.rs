//! Owns the first three rows: the cluster's name, its state at a glance, the age of the data, and
//! the tabs. The cluster's own colour is always visible.

use super::scene::Scene;
use super::tab_bar;
use crate::polling::refresh_rate::OLDEST_FRAME;
use crate::state::list::Faults;
use crate::theme::Role;
use crate::widgets::glyphs::{Charset, Glyph};
use crate::widgets::{paint, text, words};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;
use ratatui::text::Span;
use rmqtop_diagnosis::Severity;
use rmqtop_model::text::format;
use rmqtop_model::{BalancerState, Mode, NodeState, VipVerdict};

/// Draws the header.
pub(crate) fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let (badge, rule) = scene.theme.cluster(scene.app.setup.color.as_deref());
    let first = paint::line(area, 0);
    let mut clock = clock(scene);
    let room = first.width.saturating_sub(paint::spans_width(&clock) + 2);
    let mut left = vec![
        Span::raw(" "),
        Span::styled(format!(" {} ", scene.app.setup.cluster), badge),
    ];
    if let Some(scope) = &scene.app.scope {
        let name = text::cut_middle(
            scope.0.as_str(),
            usize::from(area.width / 4),
            scene.theme.sign(Glyph::Ellipsis),
        );
        left.push(Span::styled(
            format!(" vhost {name}"),
            scene.bold(Role::Accent),
        ));
    }
    for part in parts(scene) {
        let wanted = paint::spans_width(&left) + 2 + paint::spans_width(&part.spans);
        if part.weight == Weight::Dispensable && wanted + part.reserve > room {
            continue;
        }
        left.push(Span::raw("  "));
        left.extend(part.spans);
    }
    // The age of the data matters more than the time of day.
    if paint::spans_width(&left) > room + 1 && clock.len() > 2 {
        clock.remove(0);
    }
    paint::left(buf, first, left);
    paint::right(buf, first, clock);
    let sign = scene
        .theme
        .sign(Glyph::Rule)
        .repeat(usize::from(area.width));
    paint::left(buf, paint::line(area, 2), vec![Span::styled(sign, rule)]);
    let free = tab_bar::draw(buf, paint::below(area, 1), scene);
    draw_scenario(buf, free, scene);
}

/// Names the demo's scenario, unless the footer may need that place for a filter.
fn draw_scenario(buf: &mut Buffer, row: Rect, scene: &Scene<'_>) {
    if !scene.app.filter_in_force().is_empty()
        || scene.app.list_state().choice.faults == Faults::Only
    {
        return;
    }
    if let Some(scenario) = scene
        .app
        .scenarios
        .iter()
        .find(|scenario| scenario.is_playing)
    {
        let hint = vec![
            scene.span(Role::Dim, format!(" scenario {} · ", scenario.name)),
            scene.span(Role::Accent, scene.app.with_keys("<palette>demo")),
            scene.span(Role::Dim, " plays another "),
        ];
        if paint::spans_width(&hint) < row.width {
            paint::right(buf, row, hint);
        }
    }
}

/// Whether a part is dropped if there is no room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Weight {
    Dispensable,
    Needed,
}

struct HeaderPart {
    spans: Vec<Span<'static>>,
    weight: Weight,
    /// Columns that must stay free for the parts after it.
    reserve: u16,
}

fn parts(scene: &Scene<'_>) -> Vec<HeaderPart> {
    let counts = counts(scene);
    let reserve: u16 = counts
        .iter()
        .map(|spans| paint::spans_width(spans) + 2)
        .sum();
    let narrow = scene.app.size().0 < 80;
    let mut parts: Vec<HeaderPart> = identity(scene)
        .into_iter()
        .map(|span| HeaderPart {
            spans: vec![span],
            weight: Weight::Dispensable,
            reserve,
        })
        .collect();
    // On the narrowest screens the second count, that of the load balancers, is dropped before the
    // findings.
    let kept = counts
        .into_iter()
        .enumerate()
        .filter(|(index, _)| !narrow || *index != 1);
    parts.extend(kept.map(|(_, spans)| HeaderPart {
        spans,
        weight: Weight::Needed,
        reserve: 0,
    }));
    parts
}

/// The cluster's own name, its version and its metadata store.
fn identity(scene: &Scene<'_>) -> Vec<Span<'static>> {
    let model = &scene.app.model;
    let mut spans = Vec::new();
    let capability = model.capability(scene.at);
    if capability.version.is_some() {
        spans.push(scene.span(Role::Dim, capability.words()));
    }
    if let Some(name) = model.cluster_name()
        && name.as_str() != scene.app.setup.cluster
    {
        spans.insert(0, scene.span_raw(Role::Text, name.as_str()));
    }
    spans
}

fn counts(scene: &Scene<'_>) -> Vec<Vec<Span<'static>>> {
    let model = &scene.app.model;
    let mut nodes = model.nodes(scene.at);
    // A node that left, or never was a member, gets its own finding.
    nodes.retain(|node| node.member != Some(false));
    let running = nodes
        .iter()
        .filter(|node| node.state == NodeState::Running)
        .count();
    let unknown = nodes
        .iter()
        .filter(|node| node.state == NodeState::Unknown)
        .count();
    let explained = nodes
        .iter()
        .filter(|node| node.state != NodeState::Running && scene.expected.contains(&node.name))
        .count();
    let doubt = Doubt { unknown, explained };
    let mut parts = vec![if model.sees_members() {
        ratio(scene, "nodes", running, nodes.len(), doubt)
    } else {
        vec![scene.span(Role::Dim, "nodes hidden")]
    }];
    let balancers: Vec<_> = model.inventory.balancers().collect();
    if !balancers.is_empty() {
        let states = balancers
            .iter()
            .map(|(host, _)| model.balancer_state(host, scene.at));
        let count = |wanted| states.clone().filter(|state| *state == wanted).count();
        let up = count(BalancerState::Up);
        let doubt = Doubt {
            // If nothing answers at all, this machine may be the one that is cut off.
            unknown: if up == 0 && unknown == nodes.len() && unknown > 0 {
                balancers.len()
            } else {
                count(BalancerState::Unknown)
            },
            explained: 0,
        };
        parts.push(ratio(scene, "LBs", up, balancers.len(), doubt));
    }
    if let Some(vip) = worst_vip(scene) {
        let mark = words::vip(vip);
        let mut spans = vec![scene.span(Role::Dim, "VIP ")];
        if vip == VipVerdict::Ok {
            spans.push(scene.span(Role::Text, "ok"));
        } else {
            spans.extend(scene.mark(&mark));
        }
        parts.push(spans);
    }
    let found = found(scene);
    if !found.is_empty() {
        parts.push(found);
    }
    parts.extend(session(scene));
    parts
}

/// The session's mode, whether it is paused, and the current run.
fn session(scene: &Scene<'_>) -> Vec<Vec<Span<'static>>> {
    let mut parts = Vec::new();
    if let Mode::Monitor(_) = scene.app.setup.mode {
        let words = if scene.theme.charset() == Charset::Ascii {
            "READ-ONLY".to_owned()
        } else {
            format!("{} READ-ONLY", scene.theme.sign(Glyph::ReadOnly))
        };
        parts.push(vec![scene.span(Role::Dim, words)]);
    }
    if let Some(since) = scene.app.frozen {
        let age = format::age(scene.now.since(since));
        let style = scene.bold(Role::Warn).add_modifier(Modifier::REVERSED);
        let words = if scene.app.is_in_past() {
            let then = since.wall.to_zoned_datetime(scene.app.setup.zone.clone());
            format!(" {age} AGO · {} ", then.strftime("%H:%M:%S"))
        } else if scene.now.since(since).as_secs() < 60 {
            " PAUSED <1m ".to_owned()
        } else {
            format!(" PAUSED {} ", format::short_age(scene.now.since(since)))
        };
        parts.push(vec![Span::styled(words, style)]);
    }
    if let Some(run) = scene.app.under_way() {
        let words = if scene.app.size().0 < 100 {
            " run ".to_owned()
        } else {
            format!(" {} running ", run.record.plan.action.runbook())
        };
        parts.push(vec![
            scene.sign(Role::Expected, Glyph::Expected),
            scene.span(Role::Expected, words),
            scene.span(Role::Dim, "R"),
        ]);
    } else if let Some(run) = scene.app.open_run() {
        let name = if scene.app.size().0 < 100 {
            "run"
        } else {
            run.record.plan.action.runbook()
        };
        parts.push(vec![
            scene.span(Role::Warn, format!("{name} unfinished ")),
            scene.span(Role::Dim, scene.app.with_keys("<run>")),
        ]);
    }
    parts
}

/// Counts of things that are neither healthy nor faulty.
#[derive(Debug, Clone, Copy)]
struct Doubt {
    /// How many are in an unknown state.
    unknown: usize,
    /// How many are affected by a current run.
    explained: usize,
}

/// `nodes 3/3`: muted if complete, highlighted if not, and marked as uncertain if some are unknown.
fn ratio(
    scene: &Scene<'_>,
    label: &str,
    good: usize,
    all: usize,
    Doubt { unknown, explained }: Doubt,
) -> Vec<Span<'static>> {
    let role = if good == all {
        Role::Text
    } else if good + explained == all {
        Role::Expected
    } else if good + unknown == all {
        Role::Unknown
    } else {
        Role::Crit
    };
    // What does not answer may well run, so it is not counted as zero.
    let count = match (good, unknown) {
        (_, 0) => format!("{good}/{all}"),
        (0, _) => format!("?/{all}"),
        _ => format!("{good}/{all}?"),
    };
    vec![
        scene.span(Role::Dim, format!("{label} ")),
        scene.span(role, count),
    ]
}

/// The most serious verdict among all virtual addresses.
fn worst_vip(scene: &Scene<'_>) -> Option<VipVerdict> {
    let rank = |verdict: &VipVerdict| match verdict {
        VipVerdict::Ok => 0,
        VipVerdict::Unknown => 1,
        VipVerdict::NoStandby => 2,
        VipVerdict::WrongHolder => 3,
        VipVerdict::Split => 4,
        VipVerdict::None => 5,
    };
    let vips = scene.app.model.vips(scene.at);
    vips.into_iter().map(|vip| vip.verdict).max_by_key(rank)
}

/// The number of findings of each severity.
fn found(scene: &Scene<'_>) -> Vec<Span<'static>> {
    let muted = || {
        let roots = scene
            .app
            .findings
            .iter()
            .filter(|it| it.consequence_of.is_none());
        roots
            .filter(|it| it.is_muted && it.severity > Severity::Info)
            .map(|it| it.severity)
    };
    let mut spans = Vec::new();
    for (severity, glyph, role) in [
        (Severity::Critical, Glyph::Broken, Role::Crit),
        (Severity::Warning, Glyph::Warning, Role::Warn),
        (Severity::Unknown, Glyph::Unknown, Role::Unknown),
    ] {
        let counted = scene
            .app
            .findings
            .iter()
            .filter(|it| it.counts())
            .map(|it| it.severity);
        let count = counted.chain(muted()).filter(|it| *it == severity).count();
        if count > 0 {
            if !spans.is_empty() {
                spans.push(Span::raw(" "));
            }
            spans.push(scene.span(role, format!("{}{count}", scene.theme.sign(glyph))));
        }
    }
    if let number @ 1.. = muted().count() {
        spans.push(scene.span(Role::Dim, format!(" ({number} muted)")));
    }
    spans
}

/// The wall clock and the age of the newest answer.
fn clock(scene: &Scene<'_>) -> Vec<Span<'static>> {
    let zone = scene.app.setup.zone.clone();
    // On a paused screen the clock stands still too.
    let shown = if scene.app.is_in_past() {
        scene.now
    } else {
        scene.at
    };
    let wall = shown
        .wall
        .to_zoned_datetime(zone)
        .strftime("%H:%M:%S")
        .to_string();
    let sources = scene.app.model.sources.values();
    let answered_at = sources.filter_map(|status| status.answered_at).max();
    let age = answered_at.map(|at| scene.now.since(at));
    let (role, words) = match age {
        None => (Role::Unknown, "no data".to_owned()),
        // The pause indicator already shows the age of the data.
        Some(_) if scene.app.frozen.is_some() => (Role::Dim, "   ".to_owned()),
        Some(age) if age.as_secs() > 15 => {
            (Role::Warn, format!("data {} old", format::short_age(age)))
        }
        // The frame stays until the next poll, so it shows the age that it will not reach.
        Some(age) if scene.app.redraws_only_on_polls() => (
            Role::Dim,
            format!("<{}s", (age + OLDEST_FRAME).as_secs() + 1),
        ),
        Some(age) => (Role::Dim, format!("{:>3}", format::short_age(age))),
    };
    vec![
        scene.span(Role::Text, wall),
        Span::raw(" "),
        scene.span(role, words),
        Span::raw(" "),
    ]
}

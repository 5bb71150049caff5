//! Lays out the Overview: the path, the findings, the traffic, the queues that matter most, and the load of the
//! members. Trouble takes the rows that it needs, and the traffic gets the rest.

mod applications;
mod load;
mod queues;
pub(crate) mod ranking;
pub(crate) mod traffic;

use super::PaneSpec;
use super::findings::{Findings, FindingsSheet};
use super::path::PathSheet;
use super::path::tree::Path;
use crate::keys::command::CommandSpec;
use crate::screen::scene::Scene;
use crate::state::focus::Pane;
use crate::widgets::paint;
use queues::QueuesSheet;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

/// From this width on, the findings are next to a path of several rows.
const SIDE_BY_SIDE: u16 = 130;
/// Trouble leaves this many rows to the smallest charts and a few queues, unless the keys are in it.
const KEPT: u16 = 7;
/// The smallest chart whose plot can be read. With less room, only its figures are shown.
const CHART: u16 = 6;

pub(crate) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Overview",
        short: "Overview",
        command: CommandSpec::pane(
            "overview",
            &["1"],
            "The findings, the traffic, the queues that matter most, and the path of the clients.",
        ),
        hint: "",
        list: &Path,
        beside: Some(&Findings),
        runbook: None,
    },
    draw,
    detail: |page, thing| page.part(thing),
};

/// Takes the first `height` rows from `area`.
fn take_rows(area: &mut Rect, height: u16) -> Rect {
    let taken = Rect {
        height: height.min(area.height),
        ..*area
    };
    *area = paint::below(*area, height);
    taken
}

fn draw(buf: &mut Buffer, mut area: Rect, scene: &Scene<'_>) {
    let path = PathSheet::of(scene, area);
    let findings = FindingsSheet::of(scene);
    let rows_for_figures = if path.is_unfolded() || findings.has_keys() {
        1
    } else {
        KEPT.max(area.height * 2 / 5)
    };
    let room = area.height.saturating_sub(rows_for_figures);
    if area.width >= SIDE_BY_SIDE && path.is_tree() && !findings.is_calm() {
        let path_width = (area.width / 2).min(96);
        let findings_width = area.width - path_width - 2;
        let height = path.height().max(findings.height(scene, findings_width));
        let band = take_rows(&mut area, height.min(room));
        let left = Rect {
            width: path_width,
            ..band
        };
        let right = Rect {
            x: left.right() + 2,
            width: findings_width,
            ..band
        };
        path.draw(buf, left, scene);
        findings.draw(buf, right, scene);
    } else {
        // The findings say what the broken path shows, so it gives way to them.
        let wanted = findings.height(scene, area.width);
        let reserved = if path.is_unfolded() {
            wanted.min(4)
        } else if findings.has_keys() {
            wanted
        } else {
            wanted.min(room * 2 / 3)
        };
        let path_rows = path.height().min(room.saturating_sub(reserved)).max(1);
        let findings_rows = wanted.min(room.saturating_sub(path_rows));
        path.draw(buf, take_rows(&mut area, path_rows), scene);
        findings.draw(buf, take_rows(&mut area, findings_rows), scene);
    }
    draw_figures(buf, area, scene);
}

/// The charts take a third of the rows, and whatever the queues and the members leave.
fn draw_figures(buf: &mut Buffer, mut area: Rect, scene: &Scene<'_>) {
    let queues = QueuesSheet::of(scene);
    let load_rows = match area.height {
        26.. => load::height(scene).min(area.height / 4),
        14.. => 1,
        _ => 0,
    };
    let top_gap = u16::from(area.height >= 16);
    let inner_gap = if load_rows > 1 { top_gap } else { 0 };
    let room = area
        .height
        .saturating_sub(load_rows + top_gap + 2 * inner_gap);
    let least_chart_rows = if room >= CHART + 2 {
        CHART.max(room * 2 / 5)
    } else {
        1
    };
    let mut queue_rows = queues.height().min(room.saturating_sub(least_chart_rows));
    if queue_rows < 2 {
        // A heading alone says nothing.
        queue_rows = 0;
    }
    scene.lacks_rankings.set(queue_rows == 0);
    let chart_rows = if room - queue_rows < CHART {
        room.min(1)
    } else {
        room - queue_rows
    };

    take_rows(&mut area, top_gap);
    traffic::draw(buf, take_rows(&mut area, chart_rows), scene);
    let queue_rows = if queue_rows == 0 {
        0
    } else {
        room - chart_rows
    };
    take_rows(&mut area, inner_gap);
    let beside_applications = applications::draw(buf, take_rows(&mut area, queue_rows), scene);
    queues.draw(buf, beside_applications, scene);
    take_rows(&mut area, inner_gap);
    load::draw(buf, area, scene);
}

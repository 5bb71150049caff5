//! Owns the layout of the Overview: the path, the findings, the traffic, the queues that matter most, and the
//! load of the members. Trouble takes the rows that it needs, and the traffic gets the rest.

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
/// The smallest chart with a plot.
const CHART: u16 = 4;

/// The pane.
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
fn take(area: &mut Rect, height: u16) -> Rect {
    let taken = Rect {
        height: height.min(area.height),
        ..*area
    };
    *area = paint::below(*area, height);
    taken
}

fn draw(buf: &mut Buffer, mut area: Rect, scene: &Scene<'_>) {
    let (path, found) = (PathSheet::of(scene, area), FindingsSheet::of(scene));
    let kept = if path.is_unfolded() || found.has_keys() {
        1
    } else {
        KEPT.max(area.height * 2 / 5)
    };
    let room = area.height.saturating_sub(kept);
    if area.width >= SIDE_BY_SIDE && path.is_tree() && !found.is_calm() {
        let left = (area.width / 2).min(96);
        let right = area.width - left - 2;
        let band = take(
            &mut area,
            path.height().max(found.height(scene, right)).min(room),
        );
        path.draw(
            buf,
            Rect {
                width: left,
                ..band
            },
            scene,
        );
        found.draw(
            buf,
            Rect {
                x: band.x + left + 2,
                width: right,
                ..band
            },
            scene,
        );
    } else {
        // The findings say what the broken path shows, so it gives way to them.
        let wanted = found.height(scene, area.width);
        let least = if path.is_unfolded() {
            wanted.min(4)
        } else {
            wanted
                .min(room * 2 / 3)
                .max(if found.has_keys() { wanted } else { 0 })
        };
        let rows = path.height().min(room.saturating_sub(least)).max(1);
        path.draw(buf, take(&mut area, rows), scene);
        found.draw(
            buf,
            take(&mut area, wanted.min(room.saturating_sub(rows))),
            scene,
        );
    }
    figures(buf, area, scene);
}

/// The charts take a third of the rows, and whatever the queues and the members leave.
fn figures(buf: &mut Buffer, mut area: Rect, scene: &Scene<'_>) {
    let (gap, queues) = (u16::from(area.height >= 16), QueuesSheet::of(scene));
    let members = match area.height {
        26.. => load::height(scene).min(area.height / 4),
        14.. => 1,
        _ => 0,
    };
    let spaces = gap * if members > 1 { 3 } else { 1 };
    let room = area.height.saturating_sub(members + spaces);
    let least = if room >= CHART + 2 {
        CHART.max(room * 2 / 5)
    } else {
        1
    };
    let rows = queues.height().min(room.saturating_sub(least));
    let rows = if rows < 2 { 0 } else { rows };
    scene.lacks_rankings.set(rows == 0);
    take(&mut area, gap);
    traffic::draw(buf, take(&mut area, room - rows), scene);
    take(&mut area, if members > 1 { gap } else { 0 });
    let rest = applications::draw(buf, take(&mut area, rows), scene);
    queues.draw(buf, rest, scene);
    take(&mut area, if members > 1 { gap } else { 0 });
    load::draw(buf, area, scene);
}

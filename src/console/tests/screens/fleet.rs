//! The screen that lists all configured clusters.

use crossterm::event::KeyCode;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rmqtop_console::fleet::view::draw;
use rmqtop_console::{Charset, ClusterLine, ColorDepth, Fleet, Request, Theme};
use rmqtop_diagnosis::Severity;
use rmqtop_model::clock;
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::Stage;

fn line(cluster: &str, severity: Option<Severity>, worst: Option<&str>) -> ClusterLine {
    ClusterLine {
        cluster: cluster.to_owned(),
        name: None,
        version: Some("4.3.6".to_owned()),
        severity,
        count: usize::from(worst.is_some()),
        worst: worst.map(str::to_owned),
        members: 3,
        running: 2,
        vips: vec!["ok".to_owned()],
        connections: None,
        messages: Some(12_300),
        at: clock::now(),
    }
}

fn fleet() -> Fleet {
    let names = ["prod", "stage", "test"];
    Fleet::new(names.map(|name| (name.to_owned(), None)))
}

fn drawn(fleet: &Fleet, width: u16) -> Vec<String> {
    let area = Rect::new(0, 0, width, 8);
    let mut buf = Buffer::empty(area);
    let theme = Theme::embedded("mono", ColorDepth::None, Charset::Ascii).unwrap();
    draw(&mut buf, area, fleet, &theme, clock::now());
    let row = |y| (0..width).map(|x| buf[(x, y)].symbol()).collect::<String>();
    (0..area.height)
        .map(|y| row(y).trim_end().to_owned())
        .collect()
}

#[test]
fn shows_faults_at_every_width_and_unpolled_clusters_as_pending() {
    let mut fleet = fleet();
    let trouble = Some("the app on c2 is stopped");
    fleet.see(line("stage", Some(Severity::Critical), trouble));
    fleet.see(line("test", None, None));
    for width in [80, 120] {
        let rows = drawn(&fleet, width);
        assert!(rows[0].ends_with("3 clusters: 1 critical"), "{rows:?}");
        assert!(rows[2].contains("asking"), "{rows:?}");
        assert!(rows[3].contains("x stage"), "{rows:?}");
        assert!(rows[3].contains("2/3"), "{rows:?}");
        assert!(rows[3].ends_with("the app on c2 is stopped"), "{rows:?}");
        assert!(rows[4].ends_with("nothing is wrong"), "{rows:?}");
    }
    assert!(drawn(&fleet, 120)[3].contains("12.3k"));
}

#[test]
fn the_selection_stays_on_the_list_and_enter_opens_it() {
    let mut fleet = fleet();
    assert_eq!(fleet.press(KeyCode::Up), Request::Nothing);
    assert_eq!(
        fleet.press(KeyCode::Enter),
        Request::Open("prod".to_owned())
    );
    fleet.press(KeyCode::PageDown);
    assert_eq!(
        fleet.press(KeyCode::Enter),
        Request::Open("test".to_owned())
    );
    assert_eq!(fleet.press(KeyCode::Char('q')), Request::Leave);
}

#[test]
fn with_one_cluster_the_palette_says_that_there_is_no_other() {
    let mut stage = Stage::on(&super::screens::healthy());
    stage.types(":cluster");
    assert_eq!(stage.press("enter"), []);
    assert!(stage.app.modals.is_empty());
    assert!(
        stage
            .text(80, 24)
            .contains("no other cluster is configured")
    );
}

#[test]
fn the_palette_finds_a_runbook_by_a_synonym_or_a_mistyped_name() {
    for (typed, runbook) in [(":peek", "queue-look"), (":pruge", "queue-purge")] {
        let mut stage = Stage::on(&Scene::healthy("4.3.6"));
        stage.types(typed);
        assert!(stage.text(120, 40).contains(runbook), "{typed}");
    }
}

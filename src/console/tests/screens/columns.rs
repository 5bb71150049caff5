//! A column is searched, sorted and saved by what it shows.

use crate::screens::{app_stopped, healthy};
use jiff::tz::{TimeZone, offset};
use rmqtop_console::state::views::sorting;
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::{Stage, shows};
use rstest::rstest;

/// How many rows are left after this filter is typed.
pub(crate) fn matching(stage: &mut Stage, filter: &str) -> usize {
    stage.types(&format!("/{filter}"));
    let count = stage.listed().len();
    stage.press("esc");
    count
}

#[rstest]
#[case("2", "drained:no", 3)]
#[case("2", "drained:yes", 0)]
#[case("7", "holds:eth0", 1)]
#[case("7", "holds:no", 1)]
fn a_column_is_searched_for_its_words(
    #[case] pane: &str,
    #[case] filter: &str,
    #[case] rows: usize,
) {
    let mut stage = Stage::on(&Scene::healthy("4.3.6"));
    stage.press(pane);
    assert_eq!(
        matching(&mut stage, filter),
        rows,
        "{}",
        stage.text(200, 20)
    );
}

#[test]
fn times_are_searched_in_the_zone_in_which_they_are_shown() {
    let mut stage = Stage::on(&healthy());
    stage.app.setup.zone = TimeZone::fixed(offset(2));
    stage.shows(&app_stopped());
    stage.press("0");
    shows(&stage.body(120, 40), &[&["16:02:31", "app stopped"]]);
    assert_eq!(matching(&mut stage, "time:16:02"), stage.listed().len());
    assert_eq!(matching(&mut stage, "time:14:02"), 0);
}

#[test]
fn a_filter_moves_to_the_list_that_has_its_column() {
    let mut stage = Stage::on(&app_stopped());
    stage.press("6");
    assert_eq!(
        matching(&mut stage, "status:DOWN"),
        2,
        "one on each load balancer"
    );
    stage.press("tab");
    assert_eq!(stage.listed().len(), 3, "the servers are not filtered");
}

#[test]
fn a_sorting_may_name_a_column_by_its_heading() {
    let mut stage = Stage::on(&healthy());
    stage.press("2");
    let sorting = sorting("-used", &stage.app.list().headings());
    assert_eq!(sorting.unwrap().column, "memory_percent");
}

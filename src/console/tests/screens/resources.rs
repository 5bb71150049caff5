//! List-only resources: each kind has its own pane, is requested only while on screen, and explains
//! why a broker cannot list it.

use rmqtop_console::panes::panes;
use rmqtop_console::{Effect, Value};
use rmqtop_model::ResourceSpec;
use rmqtop_model::definitions::resource::RESOURCES;
use rmqtop_model::{
    Cell, FailureKind, Payload, Resource, ResourcePage, ResourceRow, Shown, SourceFailure,
    SourceKind, Subject,
};
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::{Stage, shows};

fn open(stage: &mut Stage, name: &str) -> Vec<Effect> {
    stage.types(&format!(":{name}"));
    stage.press("enter")
}

fn exchange(name: &str, rate: Option<f64>) -> ResourceRow {
    let word = |word: &str| Cell::Word(Shown::new(word));
    let rate = rate.map_or(Cell::Unknown, Cell::Figure);
    let rest = ["yes", "no", "alternate-exchange lost"].map(word);
    let row = [word(name), word("/"), word("topic"), rate];
    ResourceRow(row.into_iter().chain(rest).collect())
}

/// The resources that have a pane of their own.
pub(crate) fn with_pane() -> impl Iterator<Item = &'static ResourceSpec> {
    RESOURCES
        .iter()
        .filter(|spec| panes().all.iter().any(|pane| pane.name() == spec.name))
}

#[test]
fn every_resource_opens_by_name_and_is_polled_only_while_open() {
    for spec in with_pane() {
        let mut stage = Stage::on(&Scene::healthy("4.3.6"));
        let effects = open(&mut stage, spec.name);
        // The users and virtual hosts are read with their rights.
        let has_rights = [Resource::Users, Resource::Vhosts].contains(&spec.kind);
        let kind = if has_rights {
            Resource::Access
        } else {
            spec.kind
        };
        let asked = Effect::LookInto(Some(Subject::Resources(kind)));
        assert!(effects.contains(&asked), "{}: {effects:?}", spec.name);
        assert!(stage.text(120, 40).contains(spec.title));
        assert!(stage.press("1").contains(&Effect::LookInto(None)));
    }
}

#[test]
fn rows_can_be_sorted_filtered_and_opened() {
    let mut scene = Scene::healthy("4.3.6");
    let page = ResourcePage {
        exist: Some(3),
        total: Some(3),
        rows: vec![
            exchange("(default)", Some(2.0)),
            exchange("events", Some(120.5)),
            exchange("idle", None),
        ],
        ..ResourcePage::default()
    };
    let all = Subject::Resources(Resource::Exchanges);
    scene.sees_of(&all, SourceKind::Resources, Ok(Payload::Resources(page)));
    let mut stage = Stage::on(&scene);
    open(&mut stage, "exchanges");
    shows(
        &stage.text(80, 24),
        &[
            &["EXCHANGE", "IN/S"],
            &["(default)", "2"],
            &["events", "12"],
        ],
    );
    stage.press("shift-s");
    let text = stage.text(120, 40);
    assert!(text.find("idle") > text.find("events"), "{text}");
    stage.types("/in_rate:>100");
    assert_eq!(stage.listed().len(), 1);
    stage.press("enter enter");
    shows(
        &stage.text(120, 40),
        &[&["arguments", "alternate-exchange lost"]],
    );
}

/// Some lists require an administrator, and the console's user may not be one.
#[test]
fn a_forbidden_list_is_not_a_cluster_fault() {
    let mut scene = Scene::healthy("4.3.6");
    let words = "the user mon lacks a tag: Not administrator user";
    let failure = SourceFailure::new(FailureKind::Forbidden, words);
    let all = Subject::Resources(Resource::Users);
    scene.sees_of(&all, SourceKind::Resources, Err(failure));
    scene.sees(0, Payload::Queues(Cluster::healthy().queue_page()));
    let mut stage = Stage::on(&scene);
    shows(&stage.text(120, 40), &[&["nothing is wrong"]]);
    open(&mut stage, "users");
    shows(&stage.text(120, 40), &[&["not known: ", words]]);
}

#[test]
fn unsupported_list_names_the_required_version() {
    let mut scene = Scene::healthy("3.10.8");
    let words = "this broker cannot list them: that needs RabbitMQ 3.13 or later";
    let failure = SourceFailure::new(FailureKind::Absent, words);
    let all = Subject::Resources(Resource::Deprecated);
    scene.sees_of(&all, SourceKind::Resources, Err(failure));
    let mut stage = Stage::on(&scene);
    open(&mut stage, "deprecated");
    assert!(stage.text(120, 40).contains("RabbitMQ 3.13 or later"));
}

#[test]
fn long_lists_are_not_kept_in_the_history() {
    let all = Subject::Resources(Resource::Exchanges);
    for (count, is_kept) in [(3, true), (5000, false)] {
        let page = ResourcePage {
            rows: vec![exchange("events", None); count],
            ..ResourcePage::default()
        };
        let mut scene = Scene::healthy("4.3.6");
        scene.sees_of(&all, SourceKind::Resources, Ok(Payload::Resources(page)));
        let mut stage = Stage::on(&scene);
        // The second snapshot reuses the lists of the first.
        let pause = std::time::Duration::from_secs(10);
        stage.passes(pause).sees(Vec::new());
        stage.passes(pause);
        for _moment in 0..2 {
            stage.types("{");
            let kept = stage.app.model.resources.of(&all).unwrap();
            assert_eq!(kept.last().is_some(), is_kept);
        }
    }
}

/// A row with these cells, separated by `|`; an empty one is unknown.
fn row(cells: &str) -> ResourceRow {
    let cell = |text: &str| match text.parse() {
        Ok(figure) => Cell::Figure(figure),
        Err(_) if text.is_empty() => Cell::Unknown,
        Err(_) => Cell::Word(Shown::new(text)),
    };
    ResourceRow(cells.split('|').map(cell).collect())
}

fn lists(scene: &mut Scene, kind: Resource, cells: &str) {
    let page = ResourcePage {
        exist: Some(1),
        total: Some(1),
        rows: vec![row(cells)],
        ..ResourcePage::default()
    };
    let seen = Ok(Payload::Resources(page));
    scene.sees_of(&Subject::Resources(kind), SourceKind::Resources, seen);
}

fn pane(kind: Resource, cells: &str) -> (Scene, Stage) {
    let mut scene = Scene::healthy("4.3.6");
    lists(&mut scene, kind, cells);
    let mut stage = Stage::on(&scene);
    open(&mut stage, kind.spec().name);
    (scene, stage)
}

#[rstest::rstest]
#[case(Resource::Vhosts, "/||||||running", "/||||||mq1 stopped, mq2 nodedown")]
#[case(Resource::Streams, "s|/|mq1|3|3", "s|/|mq2|3|2")]
fn failed_resource_is_a_fault_and_keeps_its_identity(
    #[case] kind: Resource,
    #[case] well: &str,
    #[case] failed: &str,
) {
    let (mut scene, mut stage) = pane(kind, well);
    let before = stage.listed();
    stage.press("ctrl-z");
    assert_eq!(stage.listed(), []);
    lists(&mut scene, kind, failed);
    stage.shows(&scene);
    assert_eq!(stage.listed(), before);
    assert_eq!(before.len(), 1);
}

#[test]
fn counts_are_exported_as_integers_and_times_as_timestamps() {
    let (_, stage) = pane(Resource::Streams, "s|/|mq1|3|3|||1795356151000");
    let rows = stage.app.list().open(&stage.app, stage.now);
    let cells = rows.cells(0);
    assert_eq!(cells[3], Value::Signed(3));
    assert_eq!(cells[7], Value::text("2026-11-22T14:02:31.000Z"));
}

#[test]
fn unlimited_is_not_shown_as_zero() {
    let (mut scene, mut stage) = pane(Resource::Vhosts, "shop||||||running");
    lists(
        &mut scene,
        Resource::Access,
        "|shop|limit|connections||||-1",
    );
    stage.shows(&scene);
    shows(&stage.text(80, 24), &[&["any number of connections"]]);
}

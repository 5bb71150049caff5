//! Resources that are only listed: each kind has its own pane, is only requested while it is on
//! screen, and says why a broker cannot list it.

use super::cluster::Cluster;
use super::scene::Scene;
use super::stage::{Stage, shows};
use rmqtop::app::effect::Effect;
use rmqtop::model::observation::{FailureKind, Payload, SourceFailure, SourceKind};
use rmqtop::model::resource::{Cell, RESOURCES, Resource, ResourcePage, ResourceRow};
use rmqtop::model::subject::Subject;
use rmqtop::model::text::Shown;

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

#[test]
fn every_resource_opens_by_name_and_is_polled_only_while_open() {
    for spec in &RESOURCES {
        let mut stage = Stage::on(&Scene::healthy("4.3.6"));
        let effects = open(&mut stage, spec.name);
        let asked = Effect::LookInto(Some(Subject::Resources(spec.kind)));
        assert!(effects.contains(&asked), "{}: {effects:?}", spec.name);
        assert!(stage.text(120, 40).contains(spec.title));
        assert!(stage.press("1").contains(&Effect::LookInto(None)));
    }
}

#[test]
fn rows_are_sorted_filtered_and_opened_like_all_others() {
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

/// Some lists are only for administrators, which a console need not be.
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
fn definitions_are_shown_as_counts() {
    let mut scene = Scene::healthy("4.3.6");
    let row = |kind: &str, count| {
        let kind = Cell::Word(Shown::new(kind));
        ResourceRow(vec![kind, Cell::Figure(count)])
    };
    let page = ResourcePage {
        exist: Some(2),
        total: Some(2),
        rows: vec![row("queues", 812.0), row("users", 3.0)],
        ..ResourcePage::default()
    };
    let all = Subject::Resources(Resource::Definitions);
    scene.sees_of(&all, SourceKind::Resources, Ok(Payload::Resources(page)));
    let mut stage = Stage::on(&scene);
    open(&mut stage, "definitions");
    shows(&stage.text(80, 24), &[&["queues", "812"], &["users", "3"]]);
}

#[test]
fn a_list_that_the_broker_does_not_support_is_named() {
    let mut scene = Scene::healthy("3.10.8");
    let words = "this broker cannot list them: that needs RabbitMQ 3.13 or later";
    let failure = SourceFailure::new(FailureKind::Absent, words);
    let all = Subject::Resources(Resource::Deprecated);
    scene.sees_of(&all, SourceKind::Resources, Err(failure));
    let mut stage = Stage::on(&scene);
    open(&mut stage, "deprecated");
    assert!(stage.text(120, 40).contains("RabbitMQ 3.13 or later"));
}

//! What a pane shows before any source has answered: no counts, and nothing reported as missing.

use crate::resources::with_pane;
use rmqtop_console::panes::panes;
use rmqtop_model::{FailureKind, SourceFailure, SourceKind, Subject};
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::{Stage, shows};

fn open(cluster: &Scene, name: &str) -> String {
    let mut stage = Stage::on(cluster);
    stage.types(&format!(":{name}"));
    stage.press("enter");
    stage.body(120, 40)
}

/// The lists that are filled from a source or a journal.
fn asked() -> impl Iterator<Item = &'static str> {
    let asked = [
        "queues",
        "connections",
        "channels",
        "policies",
        "logs",
        "runs",
    ];
    asked.into_iter().chain(with_pane().map(|spec| spec.name))
}

#[test]
fn list_shows_no_count_before_it_loads() {
    for name in asked() {
        let text = open(&Scene::unseen(), name);
        let mut panes = panes().all.into_iter();
        let pane = panes.find(|pane| pane.name() == name).unwrap();
        let title = text.lines().next().unwrap();
        assert!(title.contains(&format!("{} ─", pane.title)), "{text}");
        shows(&text, &[&["asking …"]]);
    }
    // Each load balancer is shown separately as not having answered.
    let text = open(&Scene::unseen(), "haproxy");
    shows(&text, &[&["HAProxy on 2 hosts"], &["not answered yet"]]);
}

#[test]
fn a_list_that_cannot_be_read_says_why() {
    let says_why = |silent: &Scene, name: &str| {
        let text = open(silent, name);
        let first = text.lines().next().unwrap();
        assert!(!first.contains(|c: char| c.is_ascii_digit()), "{text}");
        shows(&text, &[&["not known: "]]);
    };
    for (name, kind) in [
        ("queues", SourceKind::Queues),
        ("connections", SourceKind::Connections),
        ("channels", SourceKind::Channels),
        ("policies", SourceKind::Policies),
    ] {
        let mut silent = Scene::unseen();
        silent.fails(0, kind, FailureKind::Timeout);
        says_why(&silent, name);
    }
    for spec in with_pane() {
        let mut silent = Scene::unseen();
        let failure = SourceFailure::new(FailureKind::Timeout, "no answer");
        let all = Subject::Resources(spec.kind);
        silent.sees_of(&all, SourceKind::Resources, Err(failure));
        says_why(&silent, spec.name);
    }
}

//! The panes for links and access. The recordings have neither, so their readings are made here.

use super::{recorded, shot};
use rmqtop_model::{
    Cell, LinkDefinition, LinkKind, LinkName, LinkReport, Observation, Payload, Resource,
    ResourcePage, ResourceRow, Shown, SourceId, SourceKind, Subject, VhostName,
};
use rmqtop_testkit::cluster::host;
use serde_json::{Value, json};
use std::time::Duration;

/// Draws `pane` of the recorded console, which gets these readings too.
fn draw(readings: Vec<(Option<Subject>, Payload)>, pane: &str) {
    let mut stage = recorded(&["healthy"]);
    stage.types(&format!(":{pane}"));
    stage.press("enter");
    for (about, payload) in readings {
        let source = SourceId {
            about,
            ..SourceId::new(SourceKind::from(&payload), host(0))
        };
        stage.sees(vec![Observation {
            source,
            at: stage.now,
            took: Duration::ZERO,
            outcome: Ok(payload),
        }]);
    }
    shot(&mut stage, pane, (120, 40));
    shot(&mut stage, &format!("{pane}-80"), (80, 24));
}

#[test]
fn draws_links() {
    let mut report = LinkReport {
        definitions: Some(Vec::new()),
        ..LinkReport::default()
    };
    let mut add = |kind, name: &str, state: Value, value: Value| {
        let id = LinkName {
            kind,
            vhost: VhostName::new("/"),
            name: Shown::new(name),
        };
        let mut link =
            json!({ "kind": kind, "vhost": "/", "name": name, "node": "rabbit@rabbit-node1" });
        link.as_object_mut()
            .unwrap()
            .extend(state.as_object().unwrap().clone());
        report.links.push(serde_json::from_value(link).unwrap());
        report
            .definitions
            .as_mut()
            .unwrap()
            .push(LinkDefinition::from_value(id, &value));
    };
    add(
        LinkKind::Shovel,
        "archive",
        json!({ "state": "terminated", "reason": "failed to connect to destination" }),
        json!({ "src-uri": "amqp://", "src-queue": "mail", "dest-uri": "amqps://link@archive/shop", "dest-queue": "mail" }),
    );
    add(
        LinkKind::Federation,
        "warehouse",
        json!({ "state": "running", "serves": "events" }),
        json!({ "uri": "amqps://link@warehouse" }),
    );
    draw(vec![(None, Payload::Links(report))], "links");
}

#[test]
fn draws_users() {
    let users: &[&[&str]] = &[
        &["mail", "", "max-connections 50"],
        &["ops", "administrator", ""],
        &["shop", "", ""],
    ];
    let rights: &[&[&str]] = &[
        &["mail", "/", "permission", "", "^$", "^events$", "^mail", ""],
        &["mail", "/", "topic", "events", "", "^mail", "^order", ""],
    ];
    let cell = |word: &&str| Cell::Word(Shown::new(word));
    let mut readings = Vec::new();
    for (kind, rows) in [(Resource::Users, users), (Resource::Access, rights)] {
        let rows: Vec<ResourceRow> = rows
            .iter()
            .map(|row| ResourceRow(row.iter().map(cell).collect()))
            .collect();
        let page = ResourcePage {
            exist: Some(rows.len() as u64),
            total: Some(rows.len() as u64),
            rows,
            ..ResourcePage::default()
        };
        readings.push((Some(Subject::Resources(kind)), Payload::Resources(page)));
    }
    draw(readings, "users");
}

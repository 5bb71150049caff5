//! The sections that `report --since` adds: what happened, with its evidence, and the questions that only people can answer.

use super::time;
use rmqtop_console::App;
use rmqtop_diagnosis::{Chronicle, Incident};
use rmqtop_model::Document;

/// How many log entries stand below an incident.
const QUOTED: usize = 12;
const QUESTIONS: [&str; 4] = [
    "Which services and customers were affected, and were messages lost?",
    "How was it noticed, and how late?",
    "Why did it happen?",
    "What will keep it from happening again, and who does that?",
];

pub(super) fn write(document: &mut Document, app: &App, chronicle: &Chronicle) {
    let Chronicle {
        window,
        incidents,
        coverage,
        ..
    } = chronicle;
    document.section("What happened");
    document.paragraph(format!(
        "A draft of a post-mortem, from {} to {}.",
        time(app, window.since),
        time(app, window.until)
    ));
    let mut rows = Vec::new();
    for incident in incidents {
        rows.push([
            time(app, incident.start),
            incident.length(),
            incident.title.clone(),
            incident.cause.as_deref().unwrap_or("not logged").to_owned(),
        ]);
    }
    let headings = ["start", "length", "incident", "cause"];
    document.table_or(headings, rows, "The sources below show no incident.");
    for incident in incidents {
        if !incident.is_routine() {
            write_incident(document, app, incident);
        }
    }

    document.section("Sources");
    document.item(format!(
        "read: {}",
        coverage.describe(window.since, &app.setup.zone)
    ));
    for gap in &coverage.missing {
        document.item(format!("not read: {gap}"));
    }
    document.items(&coverage.clocks);

    document.section("To fill in");
    for question in QUESTIONS {
        document.task(question);
    }
}

fn write_incident(document: &mut Document, app: &App, incident: &Incident) {
    document.subsection(&format!(
        "{}: {}",
        time(app, incident.start),
        incident.title
    ));
    for effect in &incident.clients {
        document.item(format!("clients: {effect}"));
    }
    for effect in &incident.consequences {
        document.item(format!("then: {effect}"));
    }
    let mut entries = Vec::new();
    for record in incident.evidence.iter().take(QUOTED) {
        let at = time(app, record.at);
        entries.push(format!(
            "{at} {} {}: {}",
            record.host, record.writer, record.text
        ));
    }
    if !entries.is_empty() {
        document.code(&entries.join("\n"));
    }
}

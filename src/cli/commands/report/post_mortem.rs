//! The sections that `report --since` adds: what happened, with its evidence, and the questions that only people can answer.

use super::{table, time};
use rmqtop_console::App;
use rmqtop_history::{Chronicle, Incident};
use rmqtop_model::text::escape::{code_block, markdown};

/// How many log entries stand below an incident.
const QUOTED: usize = 12;
const QUESTIONS: [&str; 4] = [
    "Which services and customers were affected, and were messages lost?",
    "How was it noticed, and how late?",
    "Why did it happen?",
    "What will keep it from happening again, and who does that?",
];

pub(super) fn sections(app: &App, chronicle: &Chronicle) -> Vec<String> {
    let Chronicle {
        window,
        incidents,
        coverage,
        ..
    } = chronicle;
    let mut lines = vec![format!(
        "\n## What happened\n\nA draft of a post-mortem, from {} to {}.\n",
        time(app, window.since),
        time(app, window.until)
    )];
    let rows = incidents.iter().map(|incident| {
        [
            time(app, incident.start),
            incident.length(),
            incident.title.clone(),
            incident
                .cause
                .clone()
                .unwrap_or_else(|| "not logged".to_owned()),
        ]
    });
    lines.extend(table(
        ["start", "length", "incident", "cause"],
        rows,
        "The sources below show no incident.",
    ));
    lines.extend(
        incidents
            .iter()
            .filter(|incident| !incident.is_routine())
            .flat_map(|incident| details(app, incident)),
    );
    lines.push(format!(
        "\n## Sources\n\n- read: {}",
        markdown(&coverage.describe(window.since, &app.setup.zone))
    ));
    lines.extend(
        coverage
            .missing
            .iter()
            .map(|gap| format!("- not read: {}", markdown(gap))),
    );
    lines.extend(
        coverage
            .clocks
            .iter()
            .map(|clock| format!("- {}", markdown(clock))),
    );
    lines.push("\n## To fill in\n".to_owned());
    lines.extend(QUESTIONS.map(|question| format!("- [ ] {question}")));
    lines
}

fn details(app: &App, incident: &Incident) -> Vec<String> {
    let mut lines = vec![format!(
        "\n### {}: {}\n",
        time(app, incident.start),
        markdown(&incident.title)
    )];
    lines.extend(
        incident
            .clients
            .iter()
            .map(|effect| format!("- clients: {}", markdown(effect))),
    );
    lines.extend(
        incident
            .consequences
            .iter()
            .map(|effect| format!("- then: {}", markdown(effect))),
    );
    let entries: Vec<String> = incident
        .evidence
        .iter()
        .take(QUOTED)
        .map(|record| {
            format!(
                "{} {} {}: {}",
                time(app, record.at),
                record.host,
                record.origin,
                record.text
            )
        })
        .collect();
    lines.extend((!entries.is_empty()).then(|| format!("\n{}", code_block(&entries.join("\n")))));
    lines
}

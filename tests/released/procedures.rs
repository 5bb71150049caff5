//! The procedures of earlier releases: their files are accepted, and their records open whole.
//! `tests/terminal/procedures.rs` resumes the interrupted one.

use crate::journals::lost;
use crate::{Home, files_in, fixture, text_of, written};
use rmqtop_executor::journal::procedure;
use serde_json::json;
use std::fs;
use std::path::Path;

#[test]
fn every_record_opens_whole() {
    let home = Home::of("62626a59");
    home.configure(&text_of("62626a59/config/article.toml"));
    fs::create_dir_all(home.state.procedures()).unwrap();
    for (name, text) in files_in("62626a59/state/procedures") {
        let file = Path::new(&name).file_name().unwrap();
        fs::write(home.state.procedures().join(file), &text).unwrap();
        let (_, record) = procedure::list(&home.state).next().unwrap();
        let is = json!(record.unwrap());
        let events = written(&text);
        for was in events[0]["what"]["opened"].as_array().unwrap() {
            assert_eq!(lost(was, &is), None, "{name}");
        }
        for mut ended in events.iter().map(|event| event["what"]["ended"].clone()) {
            if let Some(step) = ended.as_object_mut().and_then(|was| was.remove("step")) {
                let attempts = is["attempts"].pointer(&format!("/{step}/0")).unwrap();
                assert_eq!(lost(&ended, attempts), None, "{name}");
            }
        }
    }
    let mut next_steps = Vec::new();
    for (run, record) in procedure::list(&home.state) {
        let record = record.unwrap();
        next_steps.push(record.next_step());
        for format in ["text", "json", "markdown"] {
            let shown = home.prints(&format!("runs {run} --format {format}"));
            assert!(shown.contains(&record.procedure.title), "{shown}");
        }
    }
    assert_eq!(next_steps, [Some(1), None]);
}

#[test]
fn every_file_is_accepted() {
    let home = Home::new();
    home.configure(&text_of("62626a59/config/article.toml"));
    for (name, _) in files_in("62626a59/procedures") {
        let mut plan = home.rmqtop("plan procedure");
        let output = plan.arg(fixture(&name)).arg("host=rabbit-node3").output();
        let output = output.unwrap();
        assert!(output.status.success(), "{name}: {output:?}");
    }
}

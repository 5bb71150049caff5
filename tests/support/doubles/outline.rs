//! A plan without its texts: verdicts, commands in order, and the checks before and after each
//! step. A change here means that the plan does something different to the cluster.

use rmqtop_model::NodeName;
use rmqtop_runbooks::{Plan, Question, Refusal};
use serde_json::Value;
use std::fmt::Write as _;

/// The plans or refusals of one family, each under its name.
#[derive(Default)]
pub struct Outlines(String);

impl Outlines {
    /// Adds a plan.
    pub fn plan(&mut self, name: &str, plan: &Plan) {
        let checks = plan.preflight.iter();
        let checks = checks.map(|check| format!("{} {}", check.id, check.verdict.word()));
        writeln!(self.0, "## {name}\n{}", joined(checks)).unwrap();
        if !plan.definitions.is_empty() {
            let copied = plan.definitions.iter().map(NodeName::to_string);
            writeln!(self.0, "definitions copied of {}", joined(copied)).unwrap();
        }
        for sentence in &plan.blast_radius() {
            writeln!(self.0, "clients: {sentence}").unwrap();
        }
        for step in &plan.steps {
            let (id, host, limit) = (&step.id, &step.host, step.deadline.as_secs());
            writeln!(self.0, "{id} on {host}, {limit} s").unwrap();
            if let Some(change) = &step.change {
                let mut argv = change.argv();
                // A long script is shown by its first line, which names its file.
                for word in &mut argv.args {
                    if word.starts_with("# change/") {
                        word.truncate(word.find('\n').unwrap());
                    }
                }
                writeln!(self.0, "  sends {argv}").unwrap();
            }
            let conditions = [
                ("skipped if", &step.already),
                ("only if", &step.before),
                ("done when", &step.after),
            ];
            for (when, questions) in conditions.into_iter().filter(|(_, all)| !all.is_empty()) {
                writeln!(self.0, "  {when} {}", joined(questions.iter().map(asked))).unwrap();
            }
        }
        self.0.push('\n');
    }

    /// Adds a refusal: its reason, and what to do instead.
    pub fn refusal(&mut self, name: &str, refusal: &Refusal) {
        let instead = refusal.advice().unwrap_or("nothing");
        let reason = &refusal.reason;
        writeln!(self.0, "{name}: {reason}\n  instead: {instead}").unwrap();
    }

    /// All outlines as text, with node names shortened.
    pub fn text(&self) -> String {
        self.0.replace("rabbit@rabbit-node", "node")
    }
}

fn joined(parts: impl Iterator<Item = String>) -> String {
    parts.collect::<Vec<_>>().join(", ")
}

/// A question as written in a journal.
fn asked(question: &Question) -> String {
    let Value::Object(mut fields) = serde_json::to_value(question).unwrap() else {
        panic!("{question:?}");
    };
    let name = fields.remove("probe").unwrap();
    let fields: Vec<String> = fields.values().map(flat).collect();
    format!("{}({})", flat(&name), fields.join(" "))
}

fn flat(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(values) => values.iter().map(flat).collect::<Vec<_>>().join("+"),
        Value::Object(fields) => fields.values().map(flat).collect::<Vec<_>>().join("/"),
        other => other.to_string(),
    }
}

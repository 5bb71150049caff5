//! Writes down what a recording logs as changed, each change of its findings, and the incidents of its history.

use crate::replay::Frame;
use rmqtop_model::Change;
use rmqtop_model::ChangeKind;
use std::collections::BTreeSet;
use std::fmt::Write;

#[derive(Default)]
pub(crate) struct Changes {
    open: BTreeSet<String>,
    /// The changes of the model that were written down.
    logged: Vec<Change>,
    pub(crate) text: String,
}

impl Changes {
    pub(crate) fn note(&mut self, frame: &Frame<'_>) {
        let (app, now) = match frame {
            Frame::Console(app, now) => (app, now),
            Frame::History(chronicle) => {
                for incident in &chronicle.incidents {
                    let cause = incident.cause.as_deref().unwrap_or("no cause");
                    writeln!(
                        self.text,
                        "history {} {} | {cause}",
                        incident.start, incident.title
                    )
                    .unwrap();
                }
                return;
            }
        };
        let time = now.wall.strftime("%T");
        for change in app
            .model
            .changes
            .entries()
            .rev()
            .take(40)
            .collect::<Vec<_>>()
            .into_iter()
            .rev()
        {
            let is_state = matches!(
                change.kind,
                ChangeKind::Server { .. } | ChangeKind::Vip { .. }
            );
            if !is_state && !self.logged.contains(change) {
                writeln!(self.text, "{time} ~ {}", change.kind).unwrap();
                self.logged.push(change.clone());
            }
        }
        let mut open = BTreeSet::new();
        for finding in &app.findings {
            let root = finding.consequence_of.as_ref();
            let root = root.map_or_default(|root| format!(" from {:?}", root.rule));
            let key = format!(
                "{} {} {}{root}",
                finding.id(),
                finding.severity,
                finding.subject
            );
            if !self.open.contains(&key) {
                writeln!(self.text, "{time} + {key}: {}", finding.title).unwrap();
                for cause in &finding.causes {
                    writeln!(self.text, "           {cause}").unwrap();
                }
                for change in &finding.changed {
                    writeln!(self.text, "           changed {change}").unwrap();
                }
            }
            open.insert(key);
        }
        for key in self.open.difference(&open) {
            writeln!(self.text, "{time} - {key}").unwrap();
        }
        self.open = open;
    }
}

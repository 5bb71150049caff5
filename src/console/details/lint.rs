//! Owns the part of the details that says what is wrong in the files and settings of a host.

use super::Page;
use super::finding::role;
use crate::theme::Role;
use rmqtop_diagnosis::Defect;
use rmqtop_model::Subject;

impl Page<'_> {
    pub(super) fn lints_about(&mut self, thing: &Subject) {
        let app = self.scene.app;
        let defects = app.lints_about(thing);
        if defects.is_empty() {
            if let Subject::Host(host) = thing
                && let Some(unread) = app.model.settings.get(host)
                && unread.last().is_none()
                && let Some(failure) = unread.failure()
            {
                self.heading("Lints");
                self.say(Role::Unknown, &format!("not known: {failure}"));
            }
            return;
        }
        self.heading("Lints");
        // The details of a host need not repeat its name.
        let own = if let Subject::Host(host) = thing {
            host.as_str()
        } else {
            ""
        };
        for defect in defects {
            let words = words(defect, own);
            match &defect.accepted {
                Some(accepted) => {
                    let reason = &accepted.reason;
                    self.say(Role::Dim, &format!("{words} (accepted: {reason})"));
                }
                None => self.say(role(defect.rule.severity), &words),
            }
        }
    }
}

fn words(defect: &Defect, own: &str) -> String {
    let (id, file, words) = (defect.rule.id, &defect.file, &defect.words);
    let place = match defect.line {
        0 => file.clone(),
        line => format!("{file}:{line}"),
    };
    let rest = place.strip_prefix(own).unwrap_or(&place);
    match rest.trim_start_matches(':') {
        "" => format!("{id} {words}"),
        place => format!("{id} {place}: {words}"),
    }
}

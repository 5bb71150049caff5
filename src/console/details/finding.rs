//! Owns the details of a finding, the findings about a thing, and the impact of losing it.

use super::Page;
use super::parts::DetailPart;
use crate::theme::Role;
use crate::widgets::{text, words};
use ratatui::text::Span;
use rmqtop_diagnosis::findings::explanation;
use rmqtop_diagnosis::{Finding, Rule, Severity};
use rmqtop_model::Subject;
use rmqtop_model::text::words::and;

impl Page<'_> {
    pub(super) fn finding(&mut self, subject: &Subject) {
        let found = self.scene.app.finding(subject);
        match found {
            Some(finding) => self.one_finding(&finding.clone()),
            None => self.say(Role::Ok, "this is resolved"),
        }
    }

    fn one_finding(&mut self, finding: &Finding) {
        let mark = words::finding(finding);
        let style = self.scene.bold(mark.role);
        let rows = text::wrap(&finding.title.to_string(), self.columns.saturating_sub(2));
        let rows = rows.into_iter().map(|row| vec![Span::styled(row, style)]);
        self.parts.push(DetailPart::Wrapped(
            finding.title.to_string(),
            rows.collect(),
        ));
        let age = finding
            .age_label(self.scene.at.wall)
            .map(|age| format!(" · {age}"));
        let word = format!(
            "{} {} about {}{}",
            finding.severity,
            finding.id(),
            finding.subject,
            age.unwrap_or_default()
        );
        self.line(vec![self.scene.span_raw(Role::Dim, word)]);
        match &finding.accepted {
            Some(until) if finding.is_muted => self.say(Role::Dim, until),
            Some(reason) => self.say(
                Role::Dim,
                &format!("accepted in your configuration: {reason}"),
            ),
            None => {}
        }
        // From a queue's finding, its application is what one wants to open.
        for thing in finding.also_about.iter().chain([&finding.subject]) {
            self.link_to(thing);
        }
        if !finding.impact.is_empty() {
            self.heading("Effect on clients");
            for line in &finding.impact {
                self.say(Role::Text, line);
            }
        }
        if !finding.causes.is_empty() {
            self.heading(if finding.causes.iter().any(|cause| cause.why.is_some()) {
                "Cause"
            } else {
                "Remedy"
            });
            for cause in &finding.causes {
                self.say(Role::Text, &cause.to_string());
            }
        }
        if !finding.changed.is_empty() {
            self.heading("Changed");
            for change in &finding.changed {
                self.say(Role::Text, &change.to_string());
            }
        }
        self.heading("Evidence");
        for why in &finding.evidence {
            self.say(Role::Text, &why.to_string());
        }
        if !finding.evidence_ages.is_empty() {
            self.say(Role::Dim, &format!("read: {}", and(&finding.evidence_ages)));
        }
        self.advice(finding);
    }

    fn advice(&mut self, finding: &Finding) {
        if let Some(explained) = explanation(finding.id()) {
            if finding.impact != [explained.means.trim_end_matches('.')] {
                self.heading("What it means");
                self.say(Role::Dim, explained.means);
            }
            if !explained.check.is_empty()
                && finding.causes.iter().all(|cause| cause.fact().is_none())
            {
                self.heading("What to check");
                self.say(Role::Dim, explained.check);
            }
            if finding.runbook.is_none()
                && finding.next_step().is_none()
                && finding.remedy().is_some()
            {
                self.heading("What to do");
                self.say(Role::Text, explained.next);
            }
        }
        if let Some(runbook) = &finding.runbook {
            self.heading("Runbook");
            let key = self.scene.span(Role::Accent, "  a");
            let name = self.scene.span_raw(Role::Text, format!(" {runbook}"));
            self.line(vec![key, name]);
        }
    }

    /// Writes the findings that concern `thing`, each with its causes except those in `later`. Returns the causes.
    pub(crate) fn lead_with_findings(&mut self, thing: &Subject, later: &[String]) -> Vec<String> {
        let (app, mut said) = (self.scene.app, Vec::new());
        for finding in app
            .findings
            .iter()
            .filter(|it| it.things().any(|own| own == thing))
        {
            let mark = words::finding(finding);
            let signs = std::iter::once(self.scene.sign(mark.role, mark.glyph))
                .chain(std::iter::repeat(Span::raw(" ")));
            let title = match finding.span.staleness(self.scene.at.wall) {
                Some(age) => format!("{} · {age}", finding.title),
                None => finding.title.to_string(),
            };
            let rows = signs.zip(text::wrap(&title, self.columns.saturating_sub(2)));
            let rows = rows.map(|(sign, row)| {
                vec![
                    sign,
                    Span::raw(" "),
                    Span::styled(row, self.scene.bold(mark.role)),
                ]
            });
            self.parts
                .push(DetailPart::Wrapped(title.clone(), rows.collect()));
            // The queue's own answer covers an error that keeps its consumers away.
            let is_answered = !later.is_empty()
                && app.findings.iter().any(|it| {
                    it.subject == *thing
                        && it
                            .consequence_of
                            .as_ref()
                            .is_some_and(|root| root.rule == finding.rule && root.rule != Rule::Q13)
                });
            for cause in finding
                .causes
                .iter()
                .filter(|_| !is_answered)
                .map(ToString::to_string)
            {
                if !later.contains(&cause) && !said.contains(&cause) {
                    self.say(Role::Text, &cause);
                    said.push(cause);
                }
            }
        }
        said
    }

    pub(crate) fn findings_about(&mut self, is_it: impl Fn(&Finding) -> bool) {
        let found: Vec<Finding> = self
            .scene
            .app
            .findings
            .iter()
            .filter(|finding| is_it(finding))
            .cloned()
            .collect();
        if found.is_empty() {
            return;
        }
        self.heading("Findings");
        for finding in &found {
            let mut spans = vec![Span::raw("  ")];
            spans.extend(self.scene.mark(&words::finding(finding)));
            self.line(spans);
        }
    }

    /// Writes what would happen if `thing` failed now.
    pub(crate) fn without(&mut self, thing: &Subject) {
        let app = self.scene.app;
        let has_failed = matches!(thing, Subject::Node(node) if app.model.node(node, self.scene.at).state.is_away());
        if has_failed || app.loss().is_empty() {
            return;
        }
        self.heading("If it failed now");
        for effect in app.loss() {
            // Below a list, colour is kept for what is wrong now.
            match effect.severity {
                severity if self.preview.is_none() => self.say(role(severity), &effect.words),
                Severity::Critical | Severity::Warning => {
                    self.item("· ", Role::Text, &effect.words);
                }
                Severity::Unknown | Severity::Info => self.item("· ", Role::Dim, &effect.words),
            }
        }
    }
}

/// The role of a sentence with this severity.
pub(super) fn role(severity: Severity) -> Role {
    match severity {
        Severity::Critical => Role::Crit,
        Severity::Warning => Role::Warn,
        Severity::Unknown => Role::Unknown,
        Severity::Info => Role::Text,
    }
}

//! Owns the details of a policy: all of its settings, its conflicts, and every queue to which it
//! applies, with the policy in force there.

use super::Page;
use crate::state::preview::Excerpt;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::{text, words};
use ratatui::text::Span;
use rmqtop_forecast::{InForce, Policies, PolicyUse, Standing};
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::text::format;
use rmqtop_model::text::words::count;
use rmqtop_model::text::words::some;
use rmqtop_model::{PolicyPattern, PolicyRule, Reading, Resource};
use rmqtop_model::{QueueRow, Shown, Subject, Support};

/// How many queues are listed; the rest is counted.
const LISTED: usize = 200;

impl Page<'_> {
    pub(crate) fn policy(&mut self, subject: &Subject) {
        let Some(it) = self.scene.app.policy_use(subject).cloned() else {
            self.say(Role::Text, "there is no such policy any more");
            return;
        };
        self.offer("enter edits it");
        self.policy_settings(&it);
        self.policy_standing(&it.standing);
        self.policy_queues(&it);
    }

    /// The selected policy below the list: the queues that it governs, and those that others take from it.
    pub(crate) fn policy_preview(&mut self, subject: &Subject) {
        let app = self.scene.app;
        let Some(usage) = app.policy_use(subject) else {
            return;
        };
        let width = self.columns;
        self.spread();
        let is_stacked = self.columns == width;
        if let Some(rule) = usage.rule.as_ref().filter(|rule| rule.is_for_exchanges()) {
            self.matched_exchanges(rule);
        }
        if let Some(queues) = app.policy_queues() {
            let sections = if is_stacked {
                1 + queues.taken.len()
            } else {
                queues.taken.len().max(1)
            };
            let rows = ((self.preview_rows().unwrap_or(LISTED) + 1) / sections)
                .saturating_sub(2)
                .max(2);
            let is_partial = app.model.own_queues(self.scene.at).is_err();
            let bound = if is_partial { "at least " } else { "" };
            self.heading(&format!(
                "Governs {bound}{}",
                count(queues.governed.total, "queue")
            ));
            self.queue_excerpt(&queues.governed, rows);
            for (other, taken) in &queues.taken {
                self.heading(&format!(
                    "Loses {bound}{} to {other}",
                    count(taken.total, "queue")
                ));
                self.queue_excerpt(taken, rows);
            }
        } else {
            self.say(Role::Unknown, "its queues are not known");
        }
        self.policy_settings(usage);
        self.policy_standing(&usage.standing);
    }

    fn matched_exchanges(&mut self, rule: &PolicyRule) {
        let spec = Resource::Exchanges.spec();
        let listed = self
            .scene
            .app
            .model
            .resources
            .of(&Subject::Resources(spec.kind));
        let pattern = PolicyPattern::new(rule.pattern.raw());
        let Some(page) = listed.and_then(Reading::last) else {
            return self.say(Role::Unknown, "its exchanges are not known");
        };
        let own = page
            .rows
            .iter()
            .filter(|row| spec.text(row, "vhost") == Some(rule.vhost.0.raw()));
        let names = own.filter_map(|row| spec.text(row, "exchange"));
        let names: Vec<Shown> = names
            .filter(|name| pattern.matches(name) != Some(false))
            .map(Shown::new)
            .collect();
        self.heading(&format!("Matches {}", count(names.len(), "exchange")));
        if !names.is_empty() {
            self.say(Role::Text, &some(&names));
        }
    }

    fn queue_excerpt(&mut self, queues: &Excerpt, rows: usize) {
        let shown = if queues.total > rows { rows - 1 } else { rows }.min(queues.rows.len());
        let names = queues
            .rows
            .iter()
            .take(shown)
            .map(|row| text::width(row.name.0.as_str()));
        let width = names
            .max()
            .unwrap_or(0)
            .max(24)
            .min(self.columns.saturating_sub(18));
        for row in queues.rows.iter().take(shown) {
            let name = text::cut_middle(
                row.name.0.as_str(),
                width,
                self.scene.theme.sign(Glyph::Ellipsis),
            );
            let gap = " ".repeat(width.saturating_sub(text::width(&name)));
            let ready = row
                .figures()
                .ready
                .map(|ready| format!("{gap}  {:>5} ready", format::count(ready)));
            self.line(vec![
                self.scene.span_raw(Role::Text, format!("  {name}")),
                self.scene.span(Role::Dim, ready.unwrap_or_default()),
            ]);
        }
        if queues.total > shown {
            self.say(Role::Dim, &format!("… {} more", queues.total - shown));
        }
    }

    fn policy_settings(&mut self, it: &PolicyUse) {
        self.heading("What it sets");
        // The list above a preview has these.
        if self.preview.is_none() {
            self.figure("vhost", Some(it.policy.vhost.to_string()));
            self.figure("pattern", Some(it.policy.pattern.to_string()));
            let kinds = it.policy.apply_to.as_ref().map(ToString::to_string);
            self.figure("applies to", kinds);
            self.figure("priority", it.policy.priority.map(|p| p.to_string()));
        }
        match &it.rule {
            Some(rule) => {
                for (key, value) in rule.definition.keys() {
                    let value = Shown::new(&value.to_string());
                    let key = Shown::new(&key);
                    self.figure(key.as_str(), Some(value.to_string()));
                }
            }
            None => self.figure("definition", Some(it.policy.definition.to_string())),
        }
    }

    fn policy_standing(&mut self, standing: &Standing) {
        if *standing == Standing::Well {
            return;
        }
        self.heading("Standing");
        let mut spans = vec![Span::raw("  ")];
        spans.extend(self.scene.mark(&words::standing(standing)));
        self.line(spans);
        if let Standing::Chance(conflicts) = standing {
            for conflict in conflicts {
                let of = match conflict.queues.len() {
                    0 => "no queue now, but both may match one declared later".to_owned(),
                    1 => "either may apply to 1 queue".to_owned(),
                    count => format!("either may apply to {count} queues"),
                };
                self.say(Role::Text, &format!("{}: {of}", conflict.other));
            }
            self.say(
                Role::Dim,
                "keys of policies are not merged: give them different priorities, or one policy \
                 with all keys",
            );
        }
    }

    fn policy_queues(&mut self, it: &PolicyUse) {
        let app = self.scene.app;
        let Some(page) = app.model.queues.last() else {
            self.heading("Queues");
            self.say(Role::Unknown, "not known");
            return;
        };
        let policies = app.model.policies.last().map_or(&[][..], Vec::as_slice);
        let policies = Policies::of(
            policies,
            &it.policy.vhost,
            Support::of(&app.model, self.scene.at),
        );
        let ready = it.rule.as_ref().map(|rule| policies.parse(rule));
        let is_about = |row: &&QueueRow| {
            let is_under =
                row.vhost == it.policy.vhost && row.policy.as_ref() == Some(&it.policy.name);
            is_under || ready.as_ref().and_then(|ready| ready.is_for(row)) == Some(true)
        };
        let rows: Vec<&QueueRow> = page.rows.iter().filter(is_about).collect();
        self.heading(&format!("Queues to which it applies: {}", rows.len()));
        if let Some(gap) = page.gap("queues") {
            self.caveat(Role::Warn, &format!("there may be more: {gap}"));
        }
        if it.rule.is_none() || it.matching.is_none() {
            self.say(
                Role::Warn,
                "only the broker can evaluate its pattern: these are the queues to which it applies",
            );
        }
        let operators =
            Policies::of_operators(&self.scene.app.model, &it.policy.vhost, self.scene.at);
        self.some(&rows, LISTED, |page, row| {
            page.policy_queue(row, &policies, &operators);
        });
    }

    /// A queue with the policy in force on it, as the broker reports it, and its settings.
    fn policy_queue(&mut self, row: &QueueRow, policies: &Policies, operators: &Policies) {
        let name = row.name.to_string();
        let mut spans = match &row.policy {
            Some(policy) => vec![self.scene.span_raw(Role::Text, policy.to_string())],
            None if is_unavailable(row) => vec![
                self.scene
                    .span(Role::Unknown, "not known: the queue is unavailable"),
            ],
            None => vec![self.scene.span(Role::Unknown, "none yet")],
        };
        if let Some(effective) = &row.effective {
            spans.push(self.scene.span_raw(Role::Dim, format!("  {effective}")));
        }
        if let Some(operator) = operators.operator_policy_of(row) {
            let words = format!("  with operator policy {operator}");
            spans.push(self.scene.span_raw(Role::Dim, words));
        }
        if matches!(policies.in_force(row), InForce::Chance(_)) {
            spans.push(self.scene.span(Role::Warn, "  at random"));
        }
        self.fact(&name, spans);
    }
}

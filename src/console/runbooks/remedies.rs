//! Leads from a finding or a refusal to the plan of the runbook that it names.

use crate::dialogs::Modal;
use crate::dialogs::form::Form;
use crate::keys::availability::Availability;
use crate::keys::command::Command;
use crate::state::App;
use crate::state::effect::Effect;
use crate::state::notice::Tone;
use rmqtop_diagnosis::{Evidence, Finding, NextStep, Remedy};
use rmqtop_model::{Habit, Moment, RunId, Subject};
use rmqtop_runbooks::conditions::rights;
use rmqtop_runbooks::{Consent, Runbook, Suggestion};
use std::fmt;

/// What the key for a fix leads to.
#[derive(Debug, Clone)]
pub(crate) enum Fix {
    Runbook(Suggestion),
    Resume(RunId),
}

impl Fix {
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Runbook(suggestion) => suggestion.runbook.spec().name,
            Self::Resume(_) => "resume",
        }
    }
}

impl fmt::Display for Fix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Runbook(suggestion) => f.write_str(&suggestion.label()),
            Self::Resume(_) => f.write_str(self.name()),
        }
    }
}

impl App {
    fn may_plan(&self, suggestion: &Suggestion) -> bool {
        self.forbids_any().is_none()
            && rights::unavailable(suggestion.runbook.spec(), &self.model).is_none()
    }

    /// The runbook of a finding, or else the first that its steps name.
    fn remedy_of(&self, finding: &Finding) -> Option<Suggestion> {
        let of_evidence = finding.evidence.iter().filter_map(|line| match line {
            Evidence::NoCause(step) | Evidence::Undo(step) => Some(step),
            Evidence::Fact(_) => None,
        });
        let steps = finding
            .causes
            .iter()
            .filter_map(|cause| cause.step.as_ref());
        let command = finding.command();
        let own = command.iter().map(Remedy::suggestion);
        own.chain(steps.chain(of_evidence).flat_map(NextStep::runbooks))
            .find(|suggestion| self.may_plan(suggestion))
            .cloned()
    }

    /// The remedy of a finding, or of the worst one about a thing. The clients stand for the whole cluster.
    pub(crate) fn remedy_for(&self, subject: &Subject) -> Option<Suggestion> {
        if let Some(finding) = self.finding(subject) {
            return self.remedy_of(finding);
        }
        let mut findings = self.findings.iter().filter(|finding| finding.counts());
        let worst = findings
            .find(|finding| *subject == Subject::Clients || finding.subject.is_about(subject))?;
        self.remedy_of(worst)
    }

    /// A limit for the user of an application that has very many connections.
    pub(crate) fn limit_for(&self, application: &Subject) -> Option<Suggestion> {
        let mut rows = self.model.usage.last()?.rows.iter();
        let row = rows.find(|row| {
            row.subject == *application
                && row
                    .patterns
                    .iter()
                    .any(|pattern| pattern.habit == Habit::ManyConnections)
        })?;
        let limit = Runbook::ConnectionLimit
            .command()
            .placeholder("N")
            .option("user", row.scope.as_ref()?.raw());
        self.may_plan(&limit).then_some(limit)
    }

    /// The run that a thing is, or is about, or was left so by.
    pub(crate) fn run_behind<'s>(&'s self, subject: &'s Subject) -> Option<&'s RunId> {
        if let Subject::Run(run) = subject {
            return Some(run);
        } else if let Subject::Finding { about, .. } = subject {
            return self.run_behind(about);
        }
        let mut findings = self.findings.iter();
        findings
            .find(|finding| *subject == Subject::Clients || finding.subject.is_about(subject))?
            .open_run()
    }

    fn resumption(&self, run: &RunId) -> Option<Fix> {
        (self.can_be_resumed(run) == Availability::Enabled).then(|| Fix::Resume(run.clone()))
    }

    pub(crate) fn fix_of(&self, finding: &Finding) -> Option<Fix> {
        match finding.open_run() {
            Some(run) => self.resumption(run),
            None => self.remedy_of(finding).map(Fix::Runbook),
        }
    }

    pub(crate) fn take_fix(&mut self, fix: &Fix, now: Moment) -> Vec<Effect> {
        match fix {
            Fix::Runbook(suggestion) => self.follow(suggestion, now),
            Fix::Resume(id) if self.procedures.records.contains_key(id) => {
                self.show_procedure(id.clone(), now);
                Vec::new()
            }
            Fix::Resume(id) => {
                let record = self.runs.get(id).map(|run| run.record.clone());
                record.map_or_else(Vec::new, |record| self.review(record, now))
            }
        }
    }

    /// What the open refusal suggests, and the index of the selected one.
    pub(crate) fn alternatives(&self) -> (Vec<Suggestion>, usize) {
        let Some(Modal::Refused(refusal, _)) = self.modals.last() else {
            return (Vec::new(), 0);
        };
        let mut found = refusal
            .instead
            .as_ref()
            .map_or_default(|advice| advice.runbooks().to_vec());
        found.retain(|suggestion| self.may_plan(suggestion));
        let selected = self.alternative.checked_rem(found.len()).unwrap_or(0);
        (found, selected)
    }

    /// What the key for a fix would plan.
    pub(crate) fn fix(&self, now: Moment) -> Option<Fix> {
        if self.modals.last().is_some_and(Modal::is_refusal) {
            let (found, selected) = self.alternatives();
            return found.into_iter().nth(selected).map(Fix::Runbook);
        }
        let of_thing = |thing: Subject| {
            if let Some(run) = self.run_behind(&thing) {
                return self.resumption(run);
            }
            let thing = self.acted_on(thing);
            self.remedy_for(&thing)
                .or_else(|| self.limit_for(&thing))
                .map(Fix::Runbook)
        };
        self.opened()
            .and_then(of_thing)
            .or_else(|| of_thing(self.selected(now)?))
    }

    /// Opens the plan of a suggestion, or its form if something must be chosen.
    pub(crate) fn follow(&mut self, suggestion: &Suggestion, now: Moment) -> Vec<Effect> {
        if let Some(action) = suggestion.action() {
            return self.ask_for_plan(action, Consent::Withheld, now);
        }
        let spec = suggestion.runbook.spec();
        // The advice may be about another node than the selected one.
        if let Some(reason) = Form::asking(spec, &self.asking(None, now)).unanswerable {
            self.say(Tone::Refused, format!("{}: {reason}", spec.name), now);
            return Vec::new();
        }
        let under = self.modals.len();
        let effects = self.begin(spec, None, now);
        if let Some(Modal::Form(form)) = self.modals.get_mut(under) {
            form.preset(&suggestion.answers);
        }
        self.look_again(now);
        effects
    }

    /// The keys of a refusal that lead on.
    pub(crate) fn refusal_key(&mut self, command: Command, now: Moment) -> Option<Vec<Effect>> {
        if command == Command::NextList {
            self.alternative += 1;
            Some(Vec::new())
        } else if command == Command::PollNow && self.forbids_any().is_none() {
            Some(self.plan_again(now))
        } else if command == Command::Fix {
            let fix = self.fix(now)?;
            self.aside = self.last_planned.clone();
            self.close_all();
            Some(self.take_fix(&fix, now))
        } else {
            None
        }
    }
}

//! Which rows carry a finding. Lists, `ctrl-z` and the Overview read that.

use super::App;
use super::views::FINDINGS;
use rmqtop_diagnosis::{Finding, Rule, Severity, findings};
use rmqtop_model::Subject;
use rmqtop_model::queues::row::fingerprint;
use std::collections::{BTreeMap, HashMap};

/// The worst finding about a thing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Flag {
    pub(crate) rule: Rule,
    pub(crate) word: &'static str,
    pub(crate) severity: Severity,
    pub(crate) is_expected: bool,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Flags {
    things: BTreeMap<Subject, Flag>,
    /// Changes whenever `things` does.
    generation: u64,
}

impl Flags {
    /// `findings` come worst first, and a cause before its consequences.
    pub(super) fn set(&mut self, findings: &[Finding]) {
        let mut things: BTreeMap<Subject, Flag> = BTreeMap::new();
        for finding in findings
            .iter()
            .filter(|it| it.severity > Severity::Info && it.accepted.is_none())
        {
            let flag = Flag {
                rule: finding.rule,
                word: finding.word(),
                severity: finding.severity,
                is_expected: finding.expected,
            };
            for thing in finding.things() {
                things.entry(thing.clone()).or_insert(flag);
            }
        }
        if things != self.things {
            (self.things, self.generation) = (things, self.generation + 1);
        }
    }

    /// The flags of queues, by their fingerprints.
    pub(crate) fn of_queues(&self) -> HashMap<u64, Flag> {
        let flagged = self.things.iter().filter_map(|(thing, flag)| {
            let Subject::Queue { vhost, name } = thing else {
                return None;
            };
            Some((fingerprint(vhost.0.raw(), name.0.raw()), *flag))
        });
        flagged.collect()
    }
}

impl App {
    /// Whether no finding says that something is wrong now.
    pub(crate) fn has_only_notes(&self) -> bool {
        self.findings.iter().all(Finding::is_note)
    }

    /// The worst finding about `thing` that is more than info, and neither accepted nor muted.
    pub(crate) fn flag(&self, thing: &Subject) -> Option<Flag> {
        self.flags.things.get(thing).copied()
    }

    /// Moves the cursor of the findings to one that is worse than any `before`, unless the operator has opened the old one.
    pub(super) fn select_worse_finding(&mut self, before: Option<Severity>) {
        let is_open = self.pane() == self.panes.home && !self.modals.is_empty();
        if !is_open && findings::worst(&self.findings) > before.max(Some(Severity::Info)) {
            self.lists.entry(FINDINGS).or_default().leave_finding();
        }
    }

    pub(crate) fn has_flags(&self) -> bool {
        !self.flags.things.is_empty()
    }

    pub(crate) const fn flag_generation(&self) -> u64 {
        self.flags.generation
    }
}

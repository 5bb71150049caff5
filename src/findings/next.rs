//! Owns the rule that no critical finding is a dead end. One whose check gave it neither a runbook nor
//! a `next:` gets a step here: that of the finding that must be mended first, or one for its kind.

mod cut_off;
mod front;
mod member;

pub(super) use cut_off::needs_ports;
pub(super) use front::order;

use super::{Finding, Severity, explanation};
use crate::action::Runbook;
use crate::model::Model;
use crate::model::inventory::Access;
use crate::model::moment::Moment;

/// What introduces a manual step in a cause.
const NEXT: &str = "next: ";

/// The findings about a member that does not serve.
const OF_MEMBERS: [&str; 4] = ["N1", "N2", "N4", "N10"];

/// Gives a step to each root cause that needs one.
pub(super) fn add(model: &Model, findings: &mut [Finding], now: Moment) {
    // Members come first, because other findings borrow their steps.
    let members = findings.iter_mut().filter(|it| !it.expected);
    for finding in members.filter(|it| OF_MEMBERS.contains(&it.id.as_str())) {
        member::complete(model, finding, now);
    }
    front::explain_empty_backends(findings);
    let steps = findings.iter().map(|finding| {
        let is_open = finding.severity == Severity::Critical && finding.counts();
        is_open.then(|| step(model, finding, findings, now))?
    });
    let steps: Vec<Option<String>> = steps.collect();
    for (finding, step) in findings.iter_mut().zip(steps) {
        if let Some(step) = step {
            finding.runbook = None;
            finding.causes.push(format!("{NEXT}{step}"));
        }
    }
}

/// The step that a finding lacks; `None` if it has one.
fn step(model: &Model, finding: &Finding, all: &[Finding], now: Moment) -> Option<String> {
    if let Some(remedy) = &finding.runbook {
        let mut hosts = model.inventory.nodes();
        let is_out_of_reach = remedy.runbook == Runbook::RecoverPartition
            && hosts.all(|(host, _)| host.access == Access::None);
        // The restart of a side would wait for a member that hangs.
        let hung = all.iter().find(|it| kills(it) && !it.expected);
        let hung = hung.filter(|_| remedy.runbook == Runbook::RecoverPartition);
        let first = hung.and_then(Finding::run_step);
        return first.or_else(|| is_out_of_reach.then(|| RESTART_SIDE.to_owned()));
    }
    if finding.manual_step().is_some() {
        return None;
    }
    let own = match finding.id.as_str() {
        "N5" | "Q1" | "S9" | "D25" => borrowed(all, &OF_MEMBERS),
        id => OF_KINDS
            .iter()
            .find(|(kind, _)| *kind == id)
            .map(|(_, step)| (*step).to_owned())
            .or_else(|| front::step(model, finding, all, now)),
    };
    own.or_else(|| Some(in_general(explanation(&finding.id)?.next)))
}

const RESTART_SIDE: &str = "choose the side to keep; on every member of the other side `rabbitmqctl \
    stop_app`, and then on each `rabbitmqctl start_app`: what only that side accepted is lost";

/// The steps that depend only on the kind of finding.
const OF_KINDS: [(&str, &str); 4] = [
    (
        "D16",
        "restore the network between the sides (ports 4369 and 25672, in both directions); then \
         `rmqtop check`",
    ),
    (
        "N3",
        "wait for the other side to report it too; if that never comes, choose a member of the side to \
         keep for `rmqtop plan recover-partition --trust NODE`",
    ),
    (
        "S1",
        "on the host's console, compare `ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub` with the key \
         that `ssh` shows here; only if they match, remove the old key with `ssh-keygen -R HOST` and \
         log in once",
    ),
    (
        "S11",
        "`rmqtop connections` shows who holds them: stop that application, or raise the limit with \
         `rmqtop plan connection-limit N --vhost VHOST`; a node's own limit is `connection_max` in \
         rabbitmq.conf",
    ),
];

/// The step of a finding with one of these ids. A runbook is preferred, and waiting helps nobody else.
fn borrowed(all: &[Finding], ids: &[&str]) -> Option<String> {
    let lenders = || {
        all.iter()
            .filter(|it| !it.expected && ids.contains(&it.id.as_str()))
    };
    let starts = |it: &&Finding| {
        let runbook = it.runbook.as_ref().map(|remedy| remedy.runbook);
        matches!(
            runbook,
            Some(Runbook::StartApp | Runbook::StartNode | Runbook::Revive)
        )
    };
    // A member that hangs would hold up the start of any other.
    let mut commands = lenders()
        .filter(|it| kills(it))
        .chain(lenders().filter(starts))
        .chain(lenders())
        .filter_map(Finding::run_step);
    commands.next().or_else(|| {
        let steps = lenders().filter_map(Finding::manual_step);
        let step = steps.min_by_key(|it| it.starts_with("wait"));
        step.map(str::to_owned)
    })
}

/// Whether its runbook kills a member that hangs.
fn kills(finding: &Finding) -> bool {
    finding.command().is_some_and(|it| it.contains("--kill"))
}

/// The manual's advice for a kind of finding, as the end of a sentence.
fn in_general(advice: &str) -> String {
    let mut letters = advice.trim_end_matches('.').chars();
    let first = letters.next().map(|it| it.to_ascii_lowercase());
    first.into_iter().chain(letters).collect()
}

impl Finding {
    /// The finding whose runbook mends it: itself, or the one among `all` whose step it borrows.
    pub(crate) fn mended_by<'f>(&'f self, all: &'f [Self]) -> Option<&'f Self> {
        if self.runbook.is_some() {
            return Some(self);
        }
        let step = self.manual_step()?;
        all.iter()
            .find(|it| it.run_step().is_some_and(|own| own == step))
    }

    /// Its runbook, as the step that other findings borrow.
    fn run_step(&self) -> Option<String> {
        Some(format!("`rmqtop run {}`", self.command()?))
    }

    /// What its causes tell the operator to do by hand.
    fn manual_step(&self) -> Option<&str> {
        let mut causes = self.causes.iter();
        causes.find_map(|cause| Some(cause.split_once(NEXT)?.1))
    }
}

//! Owns the checks that one plan has run: their results, in order, and the plan or the refusal that
//! follows from them.

use super::{
    BACKUP, CAPABILITY, COMPANY, Check, DISC, DRAINABLE, FRESH, LOSSES, MAJORITY, MANAGED,
    PARTITION, STOPPING, Severity, hosts,
};
use crate::conditions::judgement::gravity;
use crate::conditions::{contained, unmanaged};
use crate::effects::forecast::Forecast;
use crate::plan::{Preflight, fingerprint};
use crate::prelude::*;

/// The checks of one plan, with their results.
#[derive(Debug)]
pub struct Checks<'a> {
    action: &'a Action,
    made: Vec<(Check, Judgement)>,
}

impl<'a> Checks<'a> {
    /// Starts with no checks.
    pub fn new(action: &'a Action) -> Self {
        let made = Vec::new();
        Self { action, made }
    }

    /// The refusal for one answer that forbids the plan.
    pub(crate) fn refusal(action: &'a Action, check: &Check, answer: Judgement) -> Refusal {
        let mut checks = Self::new(action);
        checks.found(check, answer);
        let refusal = checks.verdict().err();
        refusal.unwrap_or_else(|| checks.refused(check.title))
    }

    /// Runs a check.
    pub(crate) fn make(&mut self, check: &Check, target: Target<'_>) {
        let answer = check.answer(target);
        self.found(check, answer);
    }

    /// Runs checks, in order.
    pub(crate) fn make_all<'c>(
        &mut self,
        checks: impl IntoIterator<Item = &'c Check>,
        target: Target<'_>,
    ) {
        for check in checks {
            self.make(check, target);
        }
    }

    /// Runs a check, but only warns if it fails.
    pub(crate) fn advise(&mut self, check: &Check, target: Target<'_>) {
        self.make(&check.advising(), target);
    }

    /// Runs a check for each member, and keeps the worst answers. A line that is the same for all of
    /// these is shown once; one that names neither its member nor its host gets the member's name.
    pub(crate) fn make_each(&mut self, check: &Check, targets: &[Target<'_>]) {
        let answers = targets
            .iter()
            .map(|target| (*target, check.answer(*target)));
        let mut answers: Vec<_> = answers.collect();
        let verdicts = answers.iter().map(|(_, answer)| answer.verdict);
        let gravest = verdicts.map(gravity).max();
        answers.retain(|(_, answer)| Some(gravity(answer.verdict)) == gravest);
        let Some((_, worst)) = answers.first().cloned() else {
            return;
        };
        let mut evidence: Vec<String> = Vec::new();
        for (target, answer) in &answers {
            for line in &answer.evidence {
                let is_common = answers.len() == targets.len()
                    && answers
                        .iter()
                        .all(|(_, other)| other.evidence.contains(line));
                let line = if is_common || names(line, *target) {
                    line.clone()
                } else {
                    format!("{}: {line}", target.node)
                };
                if !evidence.contains(&line) {
                    evidence.push(line);
                }
            }
        }
        self.found(check, Judgement { evidence, ..worst });
    }

    /// The checks before a member stops; for one that is not running, those that do not apply are
    /// skipped for the reason `idle`. A partition forbids nothing, because a restart ends it.
    pub(crate) fn of_stop(&mut self, target: Target<'_>, idle: &str) {
        self.before_stop(target, idle, Self::advise);
        // Ending what does not serve is the same on every release, and no member may be left to ask.
        if !target.is_running() {
            let mut made = self.made.iter_mut();
            let capability = made.find(|(it, answer)| it.id == CAPABILITY.id && !answer.holds());
            if let Some((_, answer)) = capability {
                answer.verdict = Verdict::Warning;
            }
        }
        self.of_balancers(target);
    }

    /// Checks whether the load balancers can be drained before a running member stops.
    pub(crate) fn of_balancers(&mut self, target: Target<'_>) {
        if target.is_running() {
            self.make(&DRAINABLE, target);
        }
    }

    fn before_stop(
        &mut self,
        target: Target<'_>,
        idle: &str,
        on_partition: fn(&mut Self, &Check, Target<'_>),
    ) {
        if target.state != NodeState::Running {
            return self.of_nothing(target, idle);
        }
        self.make_all([&FRESH, &CAPABILITY], target);
        on_partition(self, &PARTITION, target);
        self.make_all(STOPPING, target);
    }

    /// The checks before a member is removed for good, whether it runs or not.
    pub(crate) fn of_removal(&mut self, target: Target<'_>) {
        self.before_stop(target, NOT_RUNNING, Self::make);
        if target.state != NodeState::Running {
            let again = [&PARTITION, &MAJORITY];
            self.made
                .retain(|(made, _)| !again.iter().any(|check| check.id == made.id));
            self.make_all(again, target);
        }
        self.make_all([&DISC, &LOSSES, &BACKUP], target);
    }

    /// The checks if nothing is stopped, for the reason `idle`; for that, the member's state must
    /// be known.
    pub(crate) fn of_nothing(&mut self, target: Target<'_>, idle: &str) {
        let idle = if target.state == NodeState::Unknown {
            "not checked: the member's state is not known"
        } else {
            idle
        };
        self.make_all([&FRESH, &CAPABILITY], target);
        self.skip(&PARTITION, idle);
        for check in STOPPING {
            self.skip(check, idle);
        }
    }

    /// The checks before a change that stops nothing.
    pub(crate) fn of_change(target: Target<'a>) -> Self {
        let mut checks = Self::new(target.action);
        let requirements = target.action.requirements();
        checks.make_all([&FRESH, &CAPABILITY], target);
        if target.model.sees_members() {
            checks.make(&PARTITION, target);
        } else {
            checks.skip(
                &PARTITION,
                "not checked: the broker hides its members from this user",
            );
        }
        let tags = requirements.tags.iter().map(|it| &it.check);
        checks.make_all(tags.filter(|it| it.id != MAY_MONITOR.id), target);
        checks
    }

    /// The checks before a member is started or brought back. It may be the first one to run, and
    /// then release and store are not known yet.
    pub(crate) fn of_start(target: Target<'a>) -> Self {
        let mut checks = Self::new(target.action);
        checks.make(&FRESH, target);
        checks.advise(&CAPABILITY, target);
        checks.make(&COMPANY, target);
        checks
    }

    /// Records why a check does not apply.
    pub(crate) fn skip(&mut self, check: &Check, why: &str) {
        self.found(check, moot(why));
    }

    /// Records the answer to a check.
    pub(crate) fn found(&mut self, check: &Check, mut answer: Judgement) {
        let is_open = matches!(answer.verdict, Verdict::Failed | Verdict::CannotTell);
        if is_open && check.severity == Severity::Warns {
            answer.verdict = Verdict::Warning;
        }
        self.made.push((*check, answer));
    }

    /// Keeps one row for a check that was made for several objects, with the gravest of its answers.
    pub(crate) fn merge_repeats(&mut self) {
        for (check, answer) in std::mem::take(&mut self.made) {
            match self.made.iter_mut().find(|(made, _)| made.id == check.id) {
                Some((_, earlier)) => *earlier = Judgement::gravest([earlier.clone(), answer]),
                None => self.made.push((check, answer)),
            }
        }
    }

    /// Whether no check so far forbids the plan.
    ///
    /// # Errors
    ///
    /// Refuses if any check forbids the plan. The reason lists failed checks first, then unknown
    /// ones.
    pub(crate) fn verdict(&mut self) -> Result<(), Refusal> {
        let first = |verdict| {
            self.made
                .iter()
                .find(|(_, answer)| answer.verdict == verdict)
        };
        let Some((check, answer)) = first(Verdict::Failed)
            .or_else(|| first(Verdict::CannotTell))
            .cloned()
        else {
            return Ok(());
        };
        let reason = answer.evidence.into_iter().next();
        Err(Refusal {
            instead: answer.instead,
            may_pass: answer.may_pass,
            ..self.refused(reason.unwrap_or_else(|| check.title.to_owned()))
        })
    }

    /// The complete plan, if no check forbids it.
    ///
    /// # Errors
    ///
    /// The refusal.
    pub(crate) fn plan<'t>(
        &mut self,
        asked: impl Into<Asked<'t>>,
        mut effects: Vec<Effect>,
        mut steps: Vec<Step>,
    ) -> Result<Draft, Refusal> {
        let asked = asked.into();
        let Asked { model, now, .. } = asked;
        unmanaged::reload_by_hand(model, &mut steps, now);
        self.made
            .extend(hosts::selinux(model, &steps).map(|it| (SELINUX, it)));
        let unchecked = hosts::unchecked_files(model, &mut steps, now);
        if self
            .made
            .iter()
            .all(|(check, _)| check.id != CONFIG_FITS.id)
        {
            self.made.extend(unchecked.map(|it| (CONFIG_FITS, it)));
        }
        // First, because following the advice of another check would not help.
        if let Some(answer) = unmanaged::forbids(model, &steps, now) {
            self.made.insert(0, (MANAGED, answer));
        }
        self.verdict()?;
        let forecast = Forecast::of(&steps, model, now);
        if let Some(objection) = forecast.objection(asked) {
            self.found(&PATH_OPEN, objection);
            self.verdict()?;
        }
        effects.extend(forecast.effect(asked));
        let basis = fingerprint::basis(model, now);
        let plan = Plan {
            action: self.action.clone(),
            cluster: model.inventory.cluster.clone(),
            fingerprint: fingerprint::of(&basis),
            basis,
            preflight: self.take(),
            effects,
            assessed: None,
            steps: contained::as_sent(steps, &model.inventory),
            stop: None,
            definitions: Vec::new(),
            drill: None,
            undo: None,
            closing: Vec::new(),
        };
        Ok(Draft {
            plan,
            forecast,
            stage: None,
            rests_on_statistics: false,
            undecided: Vec::new(),
        })
    }

    /// Refuses unless the target is in an allowed state; `otherwise` ends the sentence that names
    /// the actual state.
    pub(crate) fn require<'t>(
        &mut self,
        target: Target<'t>,
        fits: fn(Target<'t>) -> bool,
        otherwise: &str,
    ) -> Result<(), Refusal> {
        if fits(target) {
            return Ok(());
        }
        self.refuse(target.state_reason(otherwise), target.first())
    }

    /// Refuses a member that came back blank.
    pub(crate) fn refuse_blank(&mut self, target: Target<'_>) -> Result<(), Refusal> {
        if !target.is_blank() {
            return Ok(());
        }
        let node = target.node;
        self.refuse(
            format!("{node} is listed as a member, but runs blank and alone"),
            advice!(
                "{}, or {}",
                Runbook::Rejoin.on(node),
                Runbook::Forget.on(node)
            ),
        )
    }

    /// Refuses for a reason that no check covers, and says what to do instead.
    pub(crate) fn refuse<T>(
        &mut self,
        reason: impl Into<String>,
        instead: impl Into<Advice>,
    ) -> Result<T, Refusal> {
        let instead = Some(instead.into());
        Err(Refusal {
            instead,
            ..self.refused(reason)
        })
    }

    /// The refusal for a reason without a remedy.
    pub(crate) fn refused(&mut self, reason: impl Into<String>) -> Refusal {
        Refusal {
            action: self.action.to_string(),
            reason: reason.into(),
            preflight: self.take(),
            instead: None,
            may_pass: false,
        }
    }

    /// Adds the results so far to an existing refusal.
    pub(crate) fn behind(mut self, refusal: Refusal) -> Refusal {
        let preflight = [refusal.preflight.clone(), self.take()].concat();
        Refusal {
            preflight,
            ..refusal
        }
    }

    pub(crate) fn take(&mut self) -> Vec<Preflight> {
        let made = std::mem::take(&mut self.made).into_iter();
        made.map(|(check, answer)| check.came_to(answer.verdict, answer.evidence))
            .collect()
    }
}

/// Why checks of a stop are skipped.
pub(crate) const NOT_RUNNING: &str = "it is not running: clients lose nothing";

/// Whether a line names the member that it is about, or its host.
fn names(line: &str, target: Target<'_>) -> bool {
    let mut words = line
        .split(' ')
        .map(|word| word.trim_matches([',', ';', ':', '.']));
    words.any(|word| word == target.node.as_str() || word == target.host.name.as_str())
}

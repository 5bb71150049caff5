//! Completes a plan that starts or stops a member with what its start applies again: the definitions that it imports,
//! its configured limits, and its changed files. What a step starts follows from its change, so the planners know nothing of
//! this. Used by `engine::boot`.

mod comparison;
mod limits;
mod pending;
mod plugins;

pub use comparison::PolicyCensus;
pub(crate) use comparison::{Layer, alarms_kept};

use crate::arguments::consent::{self, ACCEPT_LOSS, Consent};
use crate::catalog::at_boot::{self, Foreseen};
use crate::conditions::startability::{Transition, transitions};
use crate::prelude::*;
use rmqtop_model::definitions::digest;
use rmqtop_model::{BootReport, DefinedObject, Definitions, FileFault, SourceFailure};

/// A start of a member, by the plan or after its stop.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Boot {
    pub host: HostName,
    node: NodeName,
    /// The place among the steps at which it starts, or else stops.
    turn: Option<usize>,
    stays_stopped: bool,
    /// Whether the member is out of service already.
    only_restores: bool,
    /// Whether it serves no client of the cluster now.
    is_arrival: bool,
    /// Whether only the app starts, in the Erlang VM that runs now.
    keeps_vm: bool,
}

impl Boot {
    fn report<'m>(&self, model: &'m Model, now: Moment) -> Result<&'m BootReport, String> {
        let report = Model::report(&model.boots, &self.host, SourceKind::Boot, now)?;
        if !self.keeps_vm {
            return Ok(report);
        }
        let report = report.in_same_vm();
        report.ok_or_else(|| "rabbitmqctl did not say which settings it remembers".to_owned())
    }
}

/// The starts that follow from `plan`, in their order. A node that ends up outside the cluster changes nothing in it.
pub fn of_plan(plan: &Plan, model: &Model, now: Moment) -> Vec<Boot> {
    let mut changes = plan.steps.iter().filter(|step| step.change.is_some());
    if changes.all(|step| step.is_already_so(model, now)) {
        return Vec::new();
    }
    let nodes = model.inventory.nodes();
    let mut boots: Vec<Boot> = nodes
        .filter_map(|(host, node)| of_member(plan, &host.name, node, (model, now)))
        .collect();
    boots.order_by_key(|boot| boot.turn);
    boots
}

fn of_member(
    plan: &Plan,
    host: &HostName,
    node: &NodeName,
    (model, now): (&Model, Moment),
) -> Option<Boot> {
    let mut is_member = model.is_member(node, now) != Some(false);
    let mut joins = false;
    let mut keeps_vm = true;
    let mut stop = None;
    let mut start = None;
    let steps = plan.steps.iter().enumerate();
    for (index, step) in steps.filter(|(_, step)| step.takes_back.is_none()) {
        if step.erases() == Some(node) {
            joins = matches!(
                step.change,
                Some(Change::Ctl {
                    verb: CtlVerb::JoinCluster { .. } | CtlVerb::ChangeClusterNodeType { .. },
                    ..
                })
            );
            is_member = joins;
            start = joins.then_some(index);
        }
        for (program, transition) in transitions(step, &model.inventory) {
            if program != Program::Broker || step.host != *host {
                continue;
            }
            keeps_vm &= matches!(step.change, Some(Change::Ctl { .. }));
            if transition != Transition::Start {
                stop.get_or_insert(index);
            }
            start = (transition != Transition::Stop).then_some(index);
        }
    }
    let runs = model.node(node, now).state == NodeState::Running;
    let is_due = if runs {
        stop.is_some()
    } else {
        start.is_some()
    };
    (is_member && (is_due || joins)).then(|| Boot {
        host: host.clone(),
        node: node.clone(),
        turn: start.or(stop),
        stays_stopped: start.is_none(),
        only_restores: !runs && !joins,
        is_arrival: !runs || model.is_member(node, now) == Some(false),
        keeps_vm,
    })
}

/// The members that run and have a host.
pub fn running_members(model: &Model, now: Moment) -> Vec<(&HostEntry, &NodeName)> {
    let nodes = model.inventory.nodes().filter(|(_, node)| {
        let view = model.node(node, now);
        view.state == NodeState::Running && view.member != Some(false)
    });
    nodes.collect()
}

/// The hash of the cluster's last import.
fn stored_hash(model: &Model, now: Moment) -> Option<&String> {
    running_members(model, now)
        .into_iter()
        .find_map(|(host, _)| {
            let report = Model::report(&model.boots, &host.name, SourceKind::Boot, now);
            report.ok()?.stored_hash.as_ref()
        })
}

/// Whether the other members must say which plugins they have, or what was imported last.
pub fn needs_other_members(boots: &[Boot], model: &Model, now: Moment) -> bool {
    let mut reports = boots.iter().filter_map(|boot| boot.report(model, now).ok());
    let skips = reports.any(|report| report.skips_unchanged(usize::MAX));
    boots.iter().any(|boot| boot.is_arrival) || (skips && stored_hash(model, now).is_none())
}

/// What some starts import.
#[derive(Debug, Default)]
pub struct Imports<'m> {
    /// The objects of all files, in the order in which they are applied.
    pub(crate) objects: Vec<&'m DefinedObject>,
    /// The paths of those files.
    pub(crate) paths: BTreeSet<&'m Shown>,
    /// What could not be read.
    gaps: Vec<String>,
    /// The files with which a member that the plan stops does not start again.
    obstacles: Vec<String>,
}

impl<'m> Imports<'m> {
    pub fn new(draft: &Draft, boots: &[Boot], model: &'m Model, now: Moment) -> Self {
        let mut imports = Self::default();
        let mut stored = stored_hash(model, now);
        let members = running_members(model, now);
        for boot in boots {
            let node = &boot.node;
            let report = match boot.report(model, now) {
                Ok(report) => report,
                Err(why) => {
                    let gap = format!("whether {node} imports definitions is not known: {why}");
                    imports.gaps.push(gap);
                    continue;
                }
            };
            let others = members
                .iter()
                .filter(|(_, other)| *other != node && !draft.forecast.left_out.contains(*other));
            let skips = report.skips_unchanged(others.count() + 1);
            for import in &report.imports {
                if skips && stored.is_some() && stored == import.hash.as_ref() {
                    continue;
                }
                if skips {
                    stored = import.hash.as_ref();
                }
                for file in &import.files {
                    imports.add(boot, &file.path, &file.objects);
                }
            }
        }
        imports
    }

    fn add(
        &mut self,
        boot: &Boot,
        path: &'m Shown,
        objects: &'m Result<Vec<DefinedObject>, FileFault>,
    ) {
        let node = &boot.node;
        match objects {
            Ok(objects) => {
                self.objects.extend(objects);
                self.paths.insert(path);
            }
            Err(fault @ FileFault::NotJson { .. })
                if !boot.stays_stopped && !boot.only_restores =>
            {
                let words = format!("{node} would not start again: it imports {path}, and {fault}");
                self.obstacles.push(words);
            }
            Err(fault) => {
                let gap = format!("{node} imports {path} when it starts, but {fault}");
                self.gaps.push(gap);
            }
        }
    }

    pub fn is_empty(&self) -> bool {
        self.objects.is_empty()
    }

    /// What must be read to foresee their effect on a cluster with the definitions `live`.
    pub fn facts(&self, live: &Definitions, model: &Model) -> Vec<Fact> {
        at_boot::facts(&self.objects, live, model)
    }
}

/// Names what the starts change, and refuses a loss that was not accepted, unless they only restore service. `live` has
/// the cluster's definitions, if anything is imported.
pub fn complete(
    draft: &mut Draft,
    boots: &[Boot],
    live: Option<&Result<Definitions, SourceFailure>>,
    consent: Consent,
    (model, now): (&Model, Moment),
) -> Result<(), Refusal> {
    let action = draft.plan.action.clone();
    let asked = Asked {
        action: &action,
        model,
        now,
    };
    let mut imports = Imports::new(draft, boots, model, now);
    let mut found = Foreseen::default();
    match live {
        Some(Ok(live)) => found = at_boot::foresee(asked, &imports, live),
        Some(Err(failure)) => found.gaps.push(format!(
            "a start imports {}, but the cluster's definitions are not known: {failure}",
            and(&imports.paths)
        )),
        None => {}
    }
    found.gaps.append(&mut imports.gaps);
    let takes_consent = action.spec().args.iter().any(is_consent);
    let is_refusable = takes_consent && boots.iter().any(|boot| !boot.only_restores);
    let mut checks = Checks::new(&action);
    if !imports.obstacles.is_empty() {
        let answer = no(imports.obstacles).instead("correct that file");
        checks.found(&CAN_START, answer);
    }
    for gap in found.gaps {
        draft.plan.effects.push(possible_loss(&gap, is_refusable));
        found.objections.push(no(gap).instead(UNKNOWN_ADVICE));
    }
    let (effects, objections) = pending::weigh(boots, is_refusable, model, now);
    found.effects.extend(effects);
    found.objections.extend(objections);
    if !found.objections.is_empty() {
        let answer = Judgement::gravest(found.objections);
        if is_refusable {
            consent::weigh(&mut checks, &BOOT_HARMLESS, answer, consent);
        } else {
            checks.found(&BOOT_HARMLESS.advising(), answer);
        }
    }
    let plan = &mut draft.plan;
    if let Err(mut refusal) = checks.verdict() {
        refusal.preflight.splice(..0, plan.preflight.drain(..));
        return Err(refusal);
    }
    let made = checks.take();
    plan.preflight
        .retain(|old| made.iter().all(|new| new.id != old.id));
    plan.preflight.extend(made);
    plan.effects.extend(found.effects);
    plan.effects.extend(limits::effects(boots, model, now));
    plan.effects.extend(plugins::effects(boots, model, now));
    guard_files(plan, boots, model, now);
    if boots.iter().any(|boot| !boot.stays_stopped) {
        comparison::complete(draft, found.policies, model, now);
    }
    Ok(())
}

fn is_consent(arg: &Arg) -> bool {
    arg.key == ACCEPT_LOSS.key
}

/// A start that only restores service is never held up.
fn possible_loss(words: &str, is_refusable: bool) -> Effect {
    if is_refusable {
        consent::uncounted(words)
    } else {
        Effect::change(words)
    }
}

const UNKNOWN_ADVICE: &str = "check that the definitions which it imports are those of the cluster";

/// Minutes pass before the turn of a later member, so its stop first proves that it imports what the plan has read.
fn guard_files(plan: &mut Plan, boots: &[Boot], model: &Model, now: Moment) {
    for boot in boots.iter().skip(1).filter(|boot| !boot.stays_stopped) {
        let stops_it = |step: &&mut Step| {
            let programs = transitions(step, &model.inventory);
            step.host == boot.host
                && step.takes_back.is_none()
                && (programs.contains(&(Program::Broker, Transition::Stop))
                    || programs.contains(&(Program::Broker, Transition::Restart)))
        };
        if let Ok(report) = Model::report(&model.boots, &boot.host, SourceKind::Boot, now)
            && let Some(step) = plan.steps.iter_mut().find(stops_it)
        {
            let question = Question::imports_as_planned(&boot.node, fingerprint(report));
            step.before.push(question);
        }
    }
}

/// It is made of the objects' ids, which are safe to store.
fn fingerprint(report: &BootReport) -> String {
    let mut text = String::new();
    for file in report.imports.iter().flat_map(|import| &import.files) {
        let objects = file.objects.iter().flatten();
        let ids: Vec<_> = objects.map(|object| &object.id).collect();
        text += &serde_json::json!([file.path, file.objects.is_ok(), ids]).to_string();
    }
    digest(&text)
}

pub(crate) fn imports_as_planned(
    model: &Model,
    node: &NodeName,
    planned: &str,
    now: Moment,
) -> Judgement {
    let Some(host) = model.inventory.host_of(node) else {
        return unknown(format!("your configuration names no host for {node}"));
    };
    match Model::report(&model.boots, &host.name, SourceKind::Boot, now) {
        Ok(report) if fingerprint(report) == planned => {
            yes(format!("{node} imports nothing that the plan has not read"))
        }
        Ok(_) => no(format!(
            "the definitions that {node} imports when it starts have changed since the plan was made"
        ))
        .instead("put the file back and resume, or abandon the run and plan the rest again"),
        Err(why) => unknown(why),
    }
}

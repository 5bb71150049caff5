//! Completes a plan that stops a program: it refuses if the program's files are known to keep it from
//! starting again, and warns if that is suspected or not known. What a step stops or starts follows
//! from its change, so the planners know nothing of this.

use super::judge::front;
use super::unmanaged;
use crate::prelude::*;
use rmqtop_commands::{DrillFault, DrillVerb, ReleaseVerb, UpgradeVerb};
use rmqtop_model::{ConfigVerdict, Diagnosis, Flag, Inventory, Repair, ServiceName};

/// What a step does to a program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Transition {
    Stop,
    Start,
    Restart,
}

/// The programs that `step` stops or starts on its host.
pub fn transitions(step: &Step, inventory: &Inventory) -> Vec<(Program, Transition)> {
    let Some((host, change)) = inventory.host(&step.host).zip(step.change.as_ref()) else {
        return Vec::new();
    };
    let units = &host.services;
    let mut programs = vec![
        (Program::Broker, &units.broker),
        (Program::Haproxy, &units.haproxy),
        (Program::Keepalived, &units.keepalived),
    ];
    let (service, transition): (Option<&ServiceName>, Option<Transition>) =
        if let Change::Service { name, verb } = change {
            (Some(name), of_verb(*verb))
        } else if let Change::Ctl { verb, .. } = change {
            let ends = (*verb == CtlVerb::StopApp).then_some(Transition::Stop);
            let begins = (*verb == CtlVerb::StartApp).then_some(Transition::Start);
            (Some(&units.broker), ends.or(begins))
        } else if let Change::Release(release) = change {
            let boots = matches!(release.verb, ReleaseVerb::Boot);
            (Some(&units.broker), boots.then_some(Transition::Start))
        } else if let Change::Drill {
            verb:
                DrillVerb::Begin {
                    fault: DrillFault::Stops(name),
                    ..
                },
        } = change
        {
            (Some(name), Some(Transition::Restart))
        } else {
            (
                None,
                (*change == Change::Reboot).then_some(Transition::Restart),
            )
        };
    programs.retain(|(_, name)| service.is_none_or(|it| it == *name));
    let programs = programs.into_iter();
    programs
        .filter_map(|(program, _)| Some((program, transition?)))
        .collect()
}

fn of_verb(verb: ServiceVerb) -> Option<Transition> {
    match verb {
        ServiceVerb::Stop | ServiceVerb::Kill => Some(Transition::Stop),
        ServiceVerb::Start | ServiceVerb::StartAnew | ServiceVerb::StartNoBlock => {
            Some(Transition::Start)
        }
        ServiceVerb::Restart | ServiceVerb::RestartByForce => Some(Transition::Restart),
        ServiceVerb::ResetFailed
        | ServiceVerb::Reload
        | ServiceVerb::ReloadProcess
        | ServiceVerb::Enable => None,
    }
}

/// A running program that a plan stops.
#[derive(Debug, Clone)]
pub struct Stopped {
    pub host: HostName,
    program: Program,
    /// Whether the plan starts it again, with the files that it has now.
    is_restarted: bool,
}

impl Stopped {
    /// The sources that say whether it can start.
    pub fn sources(&self) -> &'static [SourceKind] {
        match self.program {
            Program::Broker => &[SourceKind::StartCheck, SourceKind::Settings],
            Program::Haproxy | Program::Keepalived => &[SourceKind::ConfigCheck],
        }
    }

    fn name(&self) -> String {
        let front = Front::of(self.program);
        let name = front.map_or_else(|| "RabbitMQ".to_owned(), |it| it.to_string());
        format!("{name} on {}", self.host)
    }

    /// Why a run must not stop it now. What the plan has only warned of was confirmed, and stops nothing.
    pub fn objection(&self, plan: &Plan, model: &Model, now: Moment) -> Option<Objection> {
        let (name, on) = (self.name(), &self.host);
        let startup = model.start_of(model.inventory.host(on)?, self.program, now);
        let certain = startup.obstacles().into_iter().find(|it| it.is_certain);
        if let Some(Diagnosis {
            sentence,
            repair: Repair::Manual(step),
            ..
        }) = certain
        {
            let words = format!("{name} would not start again: {sentence}; next: on {on}, {step}");
            return Some(Objection::Obstacle(words));
        }
        let has_passed = plan
            .preflight
            .iter()
            .any(|it| it.id == CAN_START.id && it.verdict == Verdict::Passed);
        let why = gap(self, model, now).filter(|_| has_passed)?;
        Some(Objection::Unchecked(format!(
            "whether {name} still accepts its files is not known: {why}"
        )))
    }

    /// Whether it is known not to serve any more, so that a stop loses nothing.
    pub fn is_down(&self, model: &Model, now: Moment) -> bool {
        if let Some(front) = Front::of(self.program) {
            return front::runs(model, &self.host, front, now).decided() == Some(false);
        }
        let node = model
            .inventory
            .host(&self.host)
            .and_then(|it| it.node.as_ref());
        node.is_some_and(|it| {
            matches!(
                model.node(it, now).state,
                NodeState::Down
                    | NodeState::AppStopped
                    | NodeState::Starting
                    | NodeState::Restarting
                    | NodeState::Hung
            )
        })
    }
}

/// Why a step must not stop a program.
#[derive(Debug)]
pub enum Objection {
    /// Something would keep it from starting.
    Obstacle(String),
    /// Its files could be checked for the plan, but not now.
    Unchecked(String),
}

/// The programs that the step at `index` stops and the plan starts again, if the plan has checked that it can.
/// Maintenance mode counts as the beginning of the stop, so that a member is not left in it needlessly.
pub fn restarted_by(plan: &Plan, index: usize, inventory: &Inventory) -> Vec<Stopped> {
    let is_checked = plan.preflight.iter().any(|it| it.id == CAN_START.id);
    let Some(step) = plan
        .steps
        .get(index)
        .filter(|it| is_checked && it.takes_back.is_none())
    else {
        return Vec::new();
    };
    let mut own = transitions(step, inventory);
    if matches!(
        step.change,
        Some(Change::Upgrade {
            verb: UpgradeVerb::Drain,
            ..
        })
    ) {
        own.push((Program::Broker, Transition::Stop));
    }
    own.retain(|(_, transition)| *transition != Transition::Start);
    let mut all = stopped_from(plan, index, inventory, |_, _| true);
    all.retain(|it| {
        it.is_restarted
            && it.host == step.host
            && own.iter().any(|(program, _)| *program == it.program)
    });
    all
}

pub fn stopped(plan: &Plan, model: &Model, now: Moment) -> Vec<Stopped> {
    stopped_from(plan, 0, &model.inventory, |host, program| {
        runs(model, host, program, now)
    })
}

/// What the steps from `first` on stop, among the programs that run.
fn stopped_from(
    plan: &Plan,
    first: usize,
    inventory: &Inventory,
    runs: impl Fn(&HostName, Program) -> bool,
) -> Vec<Stopped> {
    // Such a plan has judged the files of HAProxy and keepalived itself, and may replace them.
    let judges_fronts = plan.preflight.iter().any(|it| it.id == CONFIG_FITS.id);
    let mut all: Vec<Stopped> = Vec::new();
    for step in plan.steps.iter().skip(first) {
        let host = &step.host;
        let is_repair = matches!(
            step.change,
            Some(Change::SetAside { .. } | Change::Cookie { .. })
        );
        all.retain(|it| !is_repair || it.host != *host);
        for (program, transition) in transitions(step, inventory) {
            let is_same = |it: &Stopped| it.host == *host && it.program == program;
            let is_due = program == Program::Broker || !judges_fronts;
            if transition != Transition::Start
                && is_due
                && !all.iter().any(is_same)
                && runs(host, program)
            {
                all.push(Stopped {
                    host: host.clone(),
                    program,
                    is_restarted: false,
                });
            }
            if let Some(known) = all.iter_mut().find(|it| is_same(it)) {
                known.is_restarted |= transition != Transition::Stop;
            }
        }
    }
    all
}

/// Nothing is lost by stopping a program that does not serve.
fn runs(model: &Model, host: &HostName, program: Program, now: Moment) -> bool {
    let runs = |front| front::runs(model, host, front, now).holds();
    let entry = model.inventory.host(host);
    let has = |front| entry.is_some_and(|it| unmanaged::has(it, front));
    match program {
        Program::Broker => entry
            .and_then(|it| it.node.as_ref())
            .is_some_and(|it| model.node(it, now).state == NodeState::Running),
        Program::Haproxy => has(Front::Haproxy) && runs(Front::Haproxy),
        Program::Keepalived => has(Front::Keepalived) && runs(Front::Keepalived),
    }
}

/// `model` holds the answers of the sources of `stopped`.
pub fn complete(
    draft: &mut Draft,
    stopped: &[Stopped],
    model: &Model,
    now: Moment,
) -> Result<(), Refusal> {
    if stopped.is_empty() {
        return Ok(());
    }
    let has_obstacle = |stopped: &Stopped| {
        let host = model.inventory.host(&stopped.host);
        host.is_some_and(|host| {
            !model
                .start_of(host, stopped.program, now)
                .obstacles()
                .is_empty()
        })
    };
    if !stopped.iter().any(has_obstacle) {
        draft.undecided.push(CAN_START.id);
    }
    let plan = &mut draft.plan;
    let answers = stopped.iter().filter_map(|it| answer(it, plan, model, now));
    let answer = Judgement::gravest(answers);
    let mut checks = Checks::new(&plan.action);
    checks.found(&CAN_START, answer);
    if let Err(mut refusal) = checks.verdict() {
        refusal.preflight.splice(..0, plan.preflight.drain(..));
        return Err(refusal);
    }
    let made = checks.take();
    plan.preflight.extend(made);
    Ok(())
}

fn answer(stopped: &Stopped, plan: &Plan, model: &Model, now: Moment) -> Option<Judgement> {
    let host = model.inventory.host(&stopped.host)?;
    let (name, on) = (stopped.name(), &host.name);
    let startup = model.start_of(host, stopped.program, now);
    let obstacles = startup.obstacles();
    if let Some(Diagnosis {
        sentence,
        repair: Repair::Manual(step),
        is_certain,
        ..
    }) = obstacles.iter().min_by_key(|it| !it.is_certain)
    {
        let would = if *is_certain { "would" } else { "might" };
        let words = format!("{name} {would} not start again: {sentence}");
        return Some(if *is_certain && stopped.is_restarted {
            no(words).instead(format!(
                "on {on}, {step}; then run {} again",
                plan.action.spec().name
            ))
        } else {
            warning(vec![words, format!("on {on}, {step}")])
        });
    }
    Some(match gap(stopped, model, now) {
        None => yes(format!("{name} accepts its files")),
        Some(why) => warning(format!(
            "whether {name} accepts its files is not known: {why}"
        )),
    })
}

/// Why the program's own check of its files has no result.
fn gap(stopped: &Stopped, model: &Model, now: Moment) -> Option<String> {
    let on = &stopped.host;
    let startup = model.start_of(model.inventory.host(on)?, stopped.program, now);
    match Front::of(stopped.program) {
        Some(front) => {
            match Model::report(&model.config_checks, on, SourceKind::ConfigCheck, now) {
                Ok(report) if report.of(front) == ConfigVerdict::Fits => None,
                Ok(_) => Some("it cannot check its files".to_owned()),
                Err(why) => Some(why),
            }
        }
        None => match Model::report(&model.start_checks, on, SourceKind::StartCheck, now) {
            Ok(_) if startup.inspection().is_some_and(|it| it.has(Flag::Checked)) => None,
            Ok(_) => {
                Some("its own parsers cannot be run there, so only `lint`'s rules apply".to_owned())
            }
            Err(why) => Some(why),
        },
    }
}

//! Judges the remaining steps of an interrupted run on today's cluster. No planner knows a half-changed cluster, so
//! their effects follow from the steps themselves. Used by `engine::resuming`.

use crate::catalog::{joining_effect, keep_streams};
use crate::conditions::startability::{Transition, transitions};
use crate::effects::blast;
use crate::effects::forecast::Forecast;
use crate::effects::named_losses::NamedLosses;
use crate::prelude::*;
use crate::steps::departure;
use rmqtop_commands::{ApiCall, FileVerb, QueuesVerb};
use rmqtop_forecast::outage::impact;
use rmqtop_model::{ClusterPart, ConfigKind};

/// The steps of a plan that have yet to do something.
#[derive(Debug, Default)]
pub struct Remainder {
    /// Their indexes in the plan.
    pending: Vec<usize>,
    /// The first that takes something away.
    harmful: Option<usize>,
    /// Whether a step before that one gives service back.
    restores_first: bool,
}

/// How remaining steps that do harm are judged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Method {
    /// They stop or remove members, or steer clients.
    BySteps,
    /// They are requests, whose planner knows what they would do now.
    ByPlanner,
    /// They take messages, and watch their own limits; or they repair a cluster that cannot be asked.
    AsConfirmed,
}

impl Remainder {
    /// What is left of `plan` from the step `first` on.
    pub fn new(plan: &Plan, first: usize, model: &Model, now: Moment) -> Self {
        let steps = plan.steps.iter().enumerate().skip(first);
        let acting = steps.filter(|(_, step)| step.change.is_some() && step.takes_back.is_none());
        let pending: Vec<(usize, &Step)> = acting
            .skip_while(|(_, step)| step.is_already_so(model, now))
            .collect();
        let harmful = pending
            .iter()
            .position(|(_, step)| !is_harmless(step, model, now));
        let prefix = pending.iter().take(harmful.unwrap_or_default());
        Self {
            restores_first: prefix
                .map(|(_, step)| step)
                .any(|step| step.is_restorative()),
            harmful: harmful.and_then(|place| Some(pending.get(place)?.0)),
            pending: pending.into_iter().map(|(index, _)| index).collect(),
        }
    }

    fn steps<'p>(&self, plan: &'p Plan) -> impl Iterator<Item = &'p Step> {
        self.pending
            .iter()
            .filter_map(|index| plan.steps.get(*index))
    }

    /// Whether none of the steps takes anything away.
    pub fn only_restores(&self) -> bool {
        self.harmful.is_none()
    }

    pub fn method(&self, plan: &Plan) -> Method {
        let is_request = |step: &Step| matches!(step.change, Some(Change::Api { .. }));
        let is_of_members = |step: &Step| {
            step.leaves()
                .is_some_and(|(part, _)| !matches!(part, ClusterPart::Policy(..)))
                || step.erases().is_some()
                || matches!(step.change, Some(Change::Reboot))
        };
        let is_recovery = plan.action.spec().group != Group::Membership
            && self
                .steps(plan)
                .any(|step| matches!(step.leaves(), Some((ClusterPart::Membership(_), _))));
        if plan.steps.iter().any(|step| step.message_call().is_some()) || is_recovery {
            Method::AsConfirmed
        } else if self.steps(plan).all(is_request) {
            Method::ByPlanner
        } else if self.steps(plan).any(is_of_members) {
            Method::BySteps
        } else {
            Method::AsConfirmed
        }
    }

    /// Whether every change of `plan` is still ahead.
    pub fn is_whole(&self, plan: &Plan) -> bool {
        let acting = plan
            .steps
            .iter()
            .filter(|step| step.change.is_some() && step.takes_back.is_none());
        acting.count() == self.pending.len()
    }

    /// The step before which a run can stop and still have restored service; `None` if the first step does harm.
    pub fn after_restoring(&self) -> Option<usize> {
        self.harmful.filter(|_| self.restores_first)
    }

    /// Whether a `fresh` plan of the same action would send nothing but the remaining requests.
    pub fn covers(&self, plan: &Plan, fresh: &Plan) -> bool {
        let call = |step: &Step| {
            let Some(Change::Api { call, .. }) = &step.change else {
                return None;
            };
            Some(call.clone())
        };
        let remaining: Vec<ApiCall> = self.steps(plan).filter_map(call).collect();
        let mut calls = fresh
            .steps
            .iter()
            .filter(|step| step.takes_back.is_none())
            .filter_map(call);
        calls.all(|call| remaining.contains(&call))
    }

    /// The remaining steps as a plan of their own, with what they would do now.
    ///
    /// # Errors
    ///
    /// If they would cut off all clients, or leave a quorum queue or the metadata without a home. Not if they restore
    /// service first: each later step still has its own conditions.
    pub fn draft(&self, plan: &Plan, model: &Model, now: Moment) -> Result<Draft, Refusal> {
        let asked = Asked {
            action: &plan.action,
            model,
            now,
        };
        let steps: Vec<Step> = self.steps(plan).cloned().collect();
        let forecast = Forecast::of(&steps, model, now);
        let mut checks = Checks::new(&plan.action);
        let mut effects = self.of_departure(plan, &mut checks, (model, now))?;
        if effects.is_empty() {
            effects = of_stops(&steps, asked);
        }
        effects.extend(forecast.effect(asked));
        if !self.restores_first {
            if let Some(objection) = forecast.objection(asked) {
                checks.found(&PATH_OPEN, objection);
            }
            checks.verdict()?;
            let conditions = steps.first().into_iter().flat_map(|step| &step.before);
            let conditions =
                conditions.filter(|question| !matches!(question, Question::LossesNamed { .. }));
            let answer =
                Judgement::gravest(conditions.map(|question| question.evaluate(model, now)));
            if answer.verdict == Verdict::Failed {
                let words = format!("the next step will not run while {}", answer.words());
                let words: Vec<String> = [words]
                    .into_iter()
                    .chain(answer.instead.map(|advice| advice.words().to_owned()))
                    .collect();
                checks.found(&NEXT_STEP, no(words));
            }
        }
        Ok(Draft {
            plan: Plan {
                preflight: checks.take(),
                effects,
                assessed: None,
                steps,
                stop: None,
                ..plan.clone()
            },
            forecast,
            stage: None,
            rests_on_statistics: false,
            undecided: Vec::new(),
        })
    }

    /// What goes with a node that has yet to be reset or removed.
    fn of_departure(
        &self,
        plan: &Plan,
        checks: &mut Checks<'_>,
        (model, now): (&Model, Moment),
    ) -> Result<Vec<Effect>, Refusal> {
        let is_ahead = self
            .steps(plan)
            .any(|step| step.erases().is_some() || sets_aside(step));
        if !is_ahead || departure::place(plan).is_none() {
            return Ok(Vec::new());
        }
        let Some(target) = departure::target(plan, model, now) else {
            let answer = unknown("no other member says what would be lost with the node");
            checks.found(
                &LOSSES,
                answer.instead(aiming(model, "bring another member up first")),
            );
            return Ok(Vec::new());
        };
        if !target.is_listed() {
            let sets_aside = self.steps(plan).any(sets_aside);
            return Ok(vec![of_outsider(target, plan, sets_aside)]);
        }
        checks.make_all([&DISC, &LOSSES], target);
        // Just after a stop, the replicas of some queues are not listed.
        if impact::removal_impact(model, target.node, now)
            .stranded
            .is_empty()
        {
            checks.advise(&REPLICAS, target);
        } else {
            checks.make(&REPLICAS, target);
        }
        // Its stop would wait in vain for another replica.
        if target.is_running() {
            keep_streams(target, checks)?;
        }
        let fate = format!(
            "{} loses its data and its place in the cluster",
            target.node
        );
        Ok(blast::of_removal(target, fate))
    }
}

fn sets_aside(step: &Step) -> bool {
    matches!(step.change, Some(Change::SetAside { .. }))
}

/// What becomes of the data of a node that is no member. While its app is stopped, it gets no new data.
fn of_outsider(target: Target<'_>, plan: &Plan, will_set_aside: bool) -> Effect {
    let node = target.node;
    let has_passed = |check: &Check| {
        let mut made = plan.preflight.iter();
        made.any(|made| made.id == check.id && made.verdict == Verdict::Passed)
    };
    let was_lossless =
        plan.named_losses().is_some_and(NamedLosses::is_empty) || plan.found_copies();
    if target.is_running() && !will_set_aside {
        joining_effect(target)
    } else if was_lossless {
        let words = format!("{node} is reset; the plan found nothing there that would be missed");
        let safety = if plan.steps.iter().any(sets_aside) {
            Safety::SetAside
        } else if plan.found_copies() || !has_passed(&HOLDINGS) {
            Safety::Outdated
        } else {
            Safety::Blank
        };
        Effect::change(words).safe(safety).leading()
    } else {
        Effect::loss(format!(
            "{node} starts blank: the cluster gets none of its data"
        ))
        .leading()
    }
}

/// What clients lose while the steps stop running members.
fn of_stops(steps: &[Step], asked: Asked<'_>) -> Vec<Effect> {
    let Asked { model, .. } = asked;
    let stops_broker = |step: &&Step| {
        let mut programs = transitions(step, &model.inventory).into_iter();
        programs.any(|(program, transition)| {
            program == Program::Broker && transition != Transition::Start
        })
    };
    let node_of = |step: &Step| model.inventory.host(&step.host)?.node.as_ref();
    let nodes: BTreeSet<&NodeName> = steps
        .iter()
        .filter(stops_broker)
        .filter_map(node_of)
        .into_set();
    let targets = nodes.into_iter().filter_map(|node| asked.at(node).ok());
    let running: Vec<Target<'_>> = targets
        .filter(|target| target.is_running() && !target.is_outside())
        .collect();
    blast::without(&running, "it runs again")
}

/// Whether the step takes nothing from clients, and no data. An edit of haproxy.cfg does nothing until a later step loads it.
fn is_harmless(step: &Step, model: &Model, now: Moment) -> bool {
    let is_start = |(program, transition): &(Program, Transition)| {
        *transition == Transition::Start
            && (*program != Program::Keepalived || !takes_vip(&step.host, model, now))
    };
    let programs = transitions(step, &model.inventory);
    if !programs.is_empty() {
        return programs.iter().all(is_start);
    }
    if let Some(
        Change::Queues {
            verb: QueuesVerb::Shrink { off },
            ..
        }
        | Change::Ctl {
            verb: CtlVerb::ShrinkStreams { off },
            ..
        },
    ) = &step.change
    {
        return model.is_member(off, now) == Some(false);
    }
    step.is_restorative()
        || matches!(
            &step.change,
            Some(
                Change::Ctl {
                    verb: CtlVerb::GrowStreams { .. }
                        | CtlVerb::AwaitCleanup
                        | CtlVerb::ForgetQueues(_)
                        | CtlVerb::RemoveVotes(_),
                    ..
                } | Change::Queues {
                    verb: QueuesVerb::Grow { .. } | QueuesVerb::GrowEven { .. },
                    ..
                } | Change::Service {
                    verb: ServiceVerb::ResetFailed,
                    ..
                } | Change::Api {
                    call: ApiCall::SyncQueue { .. },
                    ..
                } | Change::File {
                    verb: FileVerb::Edit {
                        kind: ConfigKind::Haproxy,
                        ..
                    },
                    ..
                }
            )
        )
}

fn takes_vip(host: &HostName, model: &Model, now: Moment) -> bool {
    let mut vips = model.vips(now).into_iter();
    vips.any(|vip| {
        vip.expected.as_ref() == Some(host) && vip.holders.iter().any(|holder| holder != host)
    })
}

/// A run's plan as it goes on today.
#[derive(Debug)]
pub struct Revision {
    pub plan: Plan,
    /// The losses of the remaining steps that nobody has confirmed.
    pub new_losses: Vec<Effect>,
}

/// Gives `plan` the losses and the queues that `today`, the draft of its remaining steps, has found.
/// `refused_losses` is set if `today` could be drafted only by accepting a loss that the run had not accepted.
pub fn revise(
    mut plan: Plan,
    today: &mut Draft,
    (first, floor): (usize, usize),
    refused_losses: bool,
    (model, now): (&Model, Moment),
) -> Revision {
    let named = NamedLosses::new(&today.plan, model, now);
    let confirmed = NamedLosses::confirmed(&plan, &named);
    let mut new_losses: Vec<Effect> = confirmed
        .exceeded_by(&named, &today.plan.effects, (model, now))
        .into_iter()
        .cloned()
        .collect();
    // An earlier consent does not cover what a failed reading hides today.
    let is_uncounted = today.undecided.contains(&NO_DISRUPTION_LOSS.id);
    if (refused_losses || is_uncounted) && new_losses.is_empty() {
        let lasting = today
            .plan
            .effects
            .iter()
            .filter(|effect| effect.is_loss() && !effect.is_transient);
        new_losses.extend(lasting.cloned());
    }
    if today.plan.erased_member().is_some() {
        departure::catch_up(&mut plan, floor, model, now);
    }
    if !new_losses.is_empty() {
        plan.effects.extend(new_losses.iter().cloned());
        if !plan.accepts_loss() {
            let words = vec!["the messages that the plan names may be lost for good".to_owned()];
            plan.preflight
                .push(LOSS_ACCEPTED.came_to(Verdict::Warning, words));
        }
    }
    if !new_losses.is_empty() || today.plan.erased_member().is_some() {
        plan.name_losses(named, first);
    }
    renew_verification(&mut plan, &mut today.plan, model, now);
    Revision { plan, new_losses }
}

/// Takes over the verification of `today`. A queue that is missing or down already stays in it, because the finished
/// steps may have broken it.
fn renew_verification(plan: &mut Plan, today: &mut Plan, model: &Model, now: Moment) {
    let Some(mut fresh) = today.steps.pop_if(|step| step.is_verification()) else {
        return;
    };
    let Some(old) = plan.steps.last_mut().filter(|step| step.is_verification()) else {
        return plan.steps.push(fresh);
    };
    let (rows, gap) = model.queue_rows(now);
    let (Some(was), Some(is)) = (old.census_mut(), fresh.census_mut()) else {
        return;
    };
    if gap.is_some() || is.gap.is_some() {
        return;
    }
    let mut excused = is.ids().into_set();
    let doomed = today
        .erased_member()
        .map(|member| impact::deleted_with(model, member, now));
    excused.extend(
        doomed
            .into_iter()
            .flatten()
            .map(|row| (row.vhost.clone(), row.name.clone())),
    );
    let casualties = was.compare(rows);
    for queue in casualties.gone.into_iter().chain(casualties.down) {
        if !excused.contains(&queue) {
            is.add(queue);
        }
    }
    // A stream that the finished steps have broken is missing from today's question too.
    let is_of_streams = |question: &Question| matches!(question, Question::StreamsKept { .. });
    if today.erased_member().is_none() && old.after.iter().any(is_of_streams) {
        fresh.after.retain(|question| !is_of_streams(question));
        fresh.after.extend(
            old.after
                .iter()
                .filter(|question| is_of_streams(question))
                .cloned(),
        );
    }
    fresh.keep_path_of(old);
    old.after = fresh.after;
}

//! Completes a plan that disrupts something: refuses or names its side effects, and says which durable queues must
//! work afterwards. The planners know nothing of this.

use super::effect::{Kind, Stake};
use super::survey::{self, Gaps, Survey};
use super::volatile;
use crate::arguments::consent::{self, Consent};
use crate::plan::Preflight;
use crate::prelude::*;
use rmqtop_forecast::outage::side_effects::qualified;
use rmqtop_forecast::{Disruption, Disturbance, Precaution, Risk, SideEffects};
use rmqtop_model::{Census, QueueId};

/// How many queues a refusal lists.
const LISTED_QUEUES: usize = 200;
const STREAM_LEADER: &str = "before 4.0, a stream's new leader upsets the channels that publish to it and to other \
    queues: stop those publishers first, or reconnect them afterwards";

/// A plan for which a reading failed cannot rule a loss out, so it needs consent like one that has a loss, unless it
/// is a repair.
pub fn complete(
    mut draft: Draft,
    disturbance: &Disturbance,
    survey: Survey,
    consent: Consent,
    (model, now): (&Model, Moment),
) -> Result<(Draft, Option<Census>), Refusal> {
    let Survey {
        mut effects,
        mut gaps,
        ..
    } = survey;
    if survey::is_repair(disturbance, model, now) {
        let failed = std::mem::take(&mut gaps.failed);
        gaps.hidden.extend(failed.iter().map(ToString::to_string));
    }
    if let Some(failed) = gaps.failed.first() {
        draft
            .plan
            .effects
            .push(consent::uncounted(&failed.to_string()));
        draft.undecided.push(NO_DISRUPTION_LOSS.id);
    }
    effects.census.fit_journal();
    // The plan has counted these already.
    if let Some(vhost) = draft.plan.deleted_vhost() {
        for (name, _) in model
            .vhost_report(vhost)
            .into_iter()
            .flat_map(|report| &report.queues)
        {
            let own = qualified(&(vhost.clone(), name.clone()));
            effects.outcome.0.retain(|share| share.queue != own);
        }
    }
    add_effects(&mut draft, &effects);
    // Deleting a virtual host is confirmed as a loss, and its queues are meant to go.
    if draft.plan.deleted_vhost().is_some() {
        return Ok((draft, None));
    }
    if !disturbance.disruptions.iter().any(Disruption::interrupts) {
        let census = draft.forecast.changes_members.then_some(effects.census);
        return Ok((draft, census));
    }
    let plan = &mut draft.plan;
    let mut checks = Checks::new(&plan.action);
    consent::weigh(
        &mut checks,
        &NO_DISRUPTION_LOSS,
        answer(&effects, &gaps, model),
        consent,
    );
    if let Err(mut refusal) = checks.verdict() {
        refusal.preflight.splice(..0, draft.plan.preflight);
        return Err(refusal);
    }
    let mut made = checks.take();
    if effects.outcome.losses().next().is_some() || !gaps.failed.is_empty() {
        plan.preflight.retain(|it| it.id != LOSS_ACCEPTED.id);
    }
    made.retain(|new| plan.preflight.iter().all(|it| it.id != new.id));
    plan.preflight.extend(made);
    // `start-cluster` waits for this many queues.
    if let Some(expected) = plan.stop.as_mut().and_then(|it| it.durable_queues.as_mut()) {
        *expected = expected.saturating_sub(effects.temporary_queues);
        effects.census.gap = Some("the cluster is stopped; start-cluster counts them".to_owned());
    }
    Ok((draft, Some(effects.census)))
}

fn add_effects(draft: &mut Draft, effects: &SideEffects) {
    for mut effect in consent::effects(&effects.outcome) {
        // Which of the clients' queues has a message at this moment is ordinary traffic.
        effect
            .stakes
            .retain(|stake| !matches!(stake, Stake::Backlog(_)));
        draft.plan.effects.push(effect);
    }

    draft.plan.effects.extend(volatile::effects(&effects.held));
    draft.plan.effects.extend(
        effects
            .risks()
            .map(|(risk, names)| of_risk(risk, &names.collect::<Vec<_>>(), effects)),
    );
    // The lines of harm have no room for their names.
    if let Some(names) = effects.risks.get(&Risk::Exchanges) {
        let words = format!("the auto-delete exchanges that end: {}", some(names));
        draft
            .plan
            .effects
            .push(Effect::background(words).transient());
    }
    if effects.risks.contains_key(&Risk::StreamLeader) {
        draft.plan.effects.push(Effect::background(STREAM_LEADER));
    }
}

fn of_risk(risk: Risk, names: &[&String], effects: &SideEffects) -> Effect {
    let effect = if risk.is_distant() {
        Effect::background(risk.words()).naming(names)
    } else if risk == Risk::Exchanges {
        let words = format!("{} ({})", risk.words(), names.len());
        Effect::interruption(words).of_kind(Kind::Outage)
    } else if risk.is_of_links() {
        Effect::possible_loss(format!("{}: {}", risk.words(), some(names)))
    } else {
        let ids: Option<Vec<&QueueId>> =
            names.iter().map(|name| effects.queues.get(*name)).collect();
        let effect = if risk == Risk::Temporary {
            Effect::interruption(risk.words()).of_kind(Kind::TemporaryQueues)
        } else if risk == Risk::Cancelled {
            Effect::interruption(risk.words()).of_kind(Kind::Outage)
        } else if risk.is_of_stored_messages() {
            Effect::possible_loss(risk.words()).of_kind(Kind::NotRuledOut)
        } else {
            Effect::possible_loss(risk.words())
        };
        effect.naming(names).by_family(
            ids.into_iter()
                .flatten()
                .map(|(vhost, name)| (Some(vhost), name.0.raw())),
        )
    };
    if risk.follows_clients() {
        effect.transient()
    } else {
        effect.risking([Stake::Risk(risk)])
    }
}

fn answer(effects: &SideEffects, gaps: &Gaps, model: &Model) -> Judgement {
    let mut losses: Vec<_> = effects.outcome.losses().collect();
    if losses.is_empty() {
        return without_known_loss(gaps, model);
    }
    losses.order_by_key(|it| std::cmp::Reverse(it.count));
    let mut lines: Vec<String> = losses
        .iter()
        .take(LISTED_QUEUES)
        .map(ToString::to_string)
        .collect();
    if losses.len() > LISTED_QUEUES {
        lines.push(format!("and {} more", losses.len() - LISTED_QUEUES));
    }
    let moving = effects.movable.as_ref().map(|(_, (vhost, name))| {
        let command = Runbook::QueueMove
            .command()
            .word(name.0.raw())
            .in_vhost(vhost.0.raw());
        advice!("or move them: {}", command.left_open("--to QUEUE"))
    });
    let remedies: Vec<Advice> = effects
        .remedies
        .iter()
        .copied()
        .map(precaution)
        .chain(moving)
        .collect();
    // A busy queue may be empty a moment later.
    no(lines)
        .instead(Advice::list(&remedies, |parts| parts.join("; ")))
        .passing()
}

fn without_known_loss(gaps: &Gaps, model: &Model) -> Judgement {
    if !gaps.failed.is_empty() {
        let failed = gaps.failed.iter();
        let lines =
            failed.map(|failed| format!("a loss of messages cannot be ruled out: {failed}"));
        return unknown(lines.collect::<Vec<_>>()).instead(format!(
            "try again when the management API answers ({})",
            model.aim.quoted(Rmqtop::Check)
        ));
    }
    match gaps.hidden.as_slice() {
        [] => yes("no persistent message or backlog of a link is lost, as last counted"),
        hidden => warning(format!("not fully checked: {}", hidden.join("; "))),
    }
}

fn precaution(precaution: Precaution) -> Advice {
    match precaution {
        Precaution::CountAtSource => "check on the source broker that the link's queue is empty".into(),
        Precaution::CatchUp => {
            "let the link deliver its backlog first, which needs room and no alarm at its destination".into()
        }
        Precaution::RaiseLimit => advice!(
            "raise the limit first with {}",
            Runbook::PolicySet.named()
        ),
        Precaution::Synchronise => advice!(
            "synchronise the mirrors first with {}",
            Runbook::MirrorSync.named()
        ),
        Precaution::Acknowledge => "wait until the consumers have acknowledged their messages".into(),
        Precaution::Consume => "wait until the messages are consumed".into(),
    }
}

/// Whether `--accept-loss` would lift a refusal with these checks.
pub fn is_refused_for_loss(preflight: &[Preflight]) -> bool {
    let failed = preflight.iter().filter(|check| {
        check.verdict == Verdict::Failed
            || (check.verdict == Verdict::CannotTell && check.id == NO_DISRUPTION_LOSS.id)
    });
    failed.map(|check| check.id.as_str()).any(|id| {
        [
            NO_DISRUPTION_LOSS.id,
            STREAMS_KEPT.id,
            NO_SIDE_LOSS.id,
            LOSSES.id,
            BOOT_HARMLESS.id,
            QUEUE_ROOM.id,
            QUEUE_TAKES_COPIES.id,
            STANDBY_SERVES.id,
        ]
        .contains(&id)
    })
}

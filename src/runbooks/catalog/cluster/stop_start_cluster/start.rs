//! Owns `start-cluster`: on Mnesia the member that stopped last starts first, on Khepri all start
//! together. No step waits for an app that may wait for others: each step only waits for the Erlang
//! VM, and at the end all must run.

use super::order::StartOrder;
use super::standing::{self, Roster, no_survivor};
use super::{balancers_use, queues_well, run_together, surviving_queues_well, wait_or_give_up};
use crate::prelude::*;
use rmqtop_model::Feature;

/// Plans the start of every member that can be started.
pub(crate) fn plan(asked: Asked<'_>) -> Result<Draft, Refusal> {
    let mut checks = Checks::new(asked.action);
    let standing = standing::of(asked, &mut checks)?;
    let Some(first) = standing.present.first().copied() else {
        return checks.refuse("no member can be started", no_survivor());
    };
    let order = in_order(&standing, &mut checks)?;
    let recorded = standing.recorded().filter(|_| !standing.runs());
    let durable = recorded.and_then(|record| record.planned.durable_queues);
    let mut steps = steps(&standing, &order);
    if let Some(host) = order.first().map(|it| it.host()) {
        let lost = Vec::from_iter(standing.lost_names());
        steps.push(if lost.is_empty() {
            queues_well(host.clone(), durable)
        } else {
            surviving_queues_well(host.clone(), &lost)
        });
        steps.extend(balancers_use(host, &order));
    }
    let lost = standing.lost.iter().map(|(node, why)| {
        Effect::interruption(format!(
            "{node} stays down, because {why}: data held only there is unavailable"
        ))
    });
    let release = asked
        .model
        .files_of(&first.host(), asked.now)
        .and_then(|files| files.release.as_ref());
    let mirrors = release.filter(|release| release.has(Feature::Mirroring)).map(|_| {
        format!(
            "mirrors with manual synchronisation start empty: {} offers mirror-sync for each such queue",
            asked.model.aim.quoted(Rmqtop::Check)
        )
    });
    Ok(checks
        .plan(first, lost.collect(), steps)?
        .closing(Vec::from_iter(mirrors)))
}

/// All members that can be started, in order.
fn in_order<'a>(
    standing: &Roster<'a>,
    checks: &mut Checks<'_>,
) -> Result<Vec<Target<'a>>, Refusal> {
    let present = standing.present.clone();
    if standing.runs() {
        let running = and(standing.running().map(|target| target.node));
        let answer = moot(format!(
            "the members that start now join those that run: {running}"
        ));
        checks.found(&STARTS_FIRST, answer);
        return Ok(disc_first(standing, present));
    }
    match standing.store {
        // P2 refuses.
        None => Ok(present),
        Some(MetadataStore::Khepri) => {
            let count = format!("{} of {} members", present.len(), standing.size());
            let answer = if standing.has_majority() {
                moot(format!(
                    "on Khepri any order will do; {count} start together"
                ))
            } else {
                no(format!(
                    "on Khepri a majority has to start together; only {count} can"
                ))
                .instead(wait_or_give_up(standing.model, &and(standing.lost_names())))
            };
            checks.found(&STARTS_FIRST, answer);
            Ok(present)
        }
        Some(MetadataStore::Mnesia) => by_discs(standing, checks),
    }
}

fn by_discs<'a>(
    standing: &Roster<'a>,
    checks: &mut Checks<'_>,
) -> Result<Vec<Target<'a>>, Refusal> {
    let waves = match standing.order(checks) {
        // The recorded check refuses.
        StartOrder::Unknown(_) => return Ok(Vec::new()),
        StartOrder::Blocked { lost, newest } => {
            let (lost, newest) = (and(lost), and(newest));
            return checks.refuse(
                format!(
                    "{lost} stopped after {newest} and cannot be started: the others would wait \
                     for it and time out"
                ),
                wait_or_give_up(standing.model, &lost),
            );
        }
        StartOrder::Known(waves) => waves,
    };
    if standing.ram_ran_last() {
        let last = and(waves.iter().flatten().take(1));
        checks.found(&DISC_STOPPED_LAST, warning(format!(
            "{last} stopped last and is a RAM member: changes that reached only this member are \
            lost; the disc members start before it, and wait for it"
        )));
    }
    let of = |node| {
        let mut present = standing.present.iter().copied();
        present.find(|target| target.node == node)
    };
    let order = waves.iter().flatten().filter_map(of).collect();
    Ok(disc_first(standing, order))
}

/// A RAM member needs a running disc member.
fn disc_first<'a>(standing: &Roster<'a>, order: Vec<Target<'a>>) -> Vec<Target<'a>> {
    let is_ram = |target: &Target<'a>| standing.is_ram(target.node) == Some(true);
    let (ram, mut order): (Vec<_>, Vec<_>) = order.into_iter().partition(is_ram);
    order.extend(ram);
    order
}

/// Starts all of `order`, and waits until they run together.
pub(super) fn steps(standing: &Roster<'_>, order: &[Target<'_>]) -> Vec<Step> {
    let is_ram = |target: &Target<'_>| standing.is_ram(target.node) == Some(true);
    let (ram, disc): (Vec<Target<'_>>, Vec<Target<'_>>) = order.iter().copied().partition(is_ram);
    let start = |target: &Target<'_>| target.start_any();
    let mut steps: Vec<_> = disc.iter().flat_map(start).collect();
    // If the RAM member ran last, the disc members wait for it, and it does not wait for them.
    if let (Some(first), false) = (disc.first(), ram.is_empty() || standing.ram_ran_last()) {
        let node = first.node;
        let title = format!("wait until {node} runs, because a RAM member needs a disc member");
        let wait = run_together(first.host(), "disc-member", std::slice::from_ref(node));
        let wait = wait.proved_by([Question::self_reports(node)]);
        steps.push(Step { title, ..wait });
    }
    steps.extend(ram.iter().flat_map(start));
    if let Some(first) = order.first() {
        let nodes: Vec<NodeName> = order.iter().map(|target| target.node.clone()).collect();
        steps.push(run_together(first.host(), "members", &nodes));
    }
    steps
}

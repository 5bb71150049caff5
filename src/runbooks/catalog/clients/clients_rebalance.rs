//! Owns `clients-rebalance`: connections stay where they landed, so a member that was down has hardly
//! any. Some connections to the other members are closed, a few at a time, while the load balancers
//! prefer the members that have few.

use crate::catalog::haproxy::lb_server::{ServerCommand, commands_for, known};
use crate::conditions::judge::clients::counted;
use crate::prelude::*;
use rmqtop_commands::ServerState;
use rmqtop_model::Shares;

pub(crate) static REBALANCE: RunbookSpec = RunbookSpec {
    name: "clients-rebalance",
    known_as: &["close_all_connections"],
    group: Group::Front,
    words: "spread clients over the members again",
    details: "Closes connections on the busiest members, a few at a time, so that HAProxy sends \
        those clients to the others. It stops early if those clients do not reconnect, or messages pile up.",
    args: &[
        Arg {
            key: "at-once",
            takes: Takes::Number(1, 1000),
            value: "N",
            label: "at once",
            help: "how many connections to close before waiting for their clients",
            default: Some("20"),
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    requires: on_hosts(&[Tool::Ctl]),
    ..USUAL
};

/// Brokers count their connections every five seconds.
const DEADLINE: Duration = Duration::from_secs(60);
/// The maximum number of steps in one run; the rest needs another run.
const MOST: usize = 50;
/// How much more weight a server gets whose member has few clients.
const PREFERRED: u64 = 32;

pub(crate) fn plan(asked: Asked<'_>, at_once: u64) -> Result<Draft, Refusal> {
    let target = asked.anywhere()?;
    let (model, now) = (asked.model, asked.now);
    let mut checks = Checks::of_change(target);
    checks.make(&ALARMS, target);
    checks.found(&CLIENTS_COUNTED, counted(model, now));
    checks.verdict()?;
    let Some(shares) = model.shares(now) else {
        return Err(checks.refused("the members' connection counts are not known"));
    };
    let crowded = shares.crowded();
    if crowded.is_empty() {
        let title = "no member has many more clients than the others";
        let step = target.step("spread", title.to_owned(), DEADLINE);
        let step = step.proved_by([Question::ClientsSpread]);
        return checks.plan(asked, Vec::new(), vec![step]);
    }
    let preferred = preferred(asked, &shares.lonely());
    let closing = closing(asked, &shares, at_once)?;
    let up = preferred.iter().map(|command| command.step(Vec::new()));
    let even = preferred.iter().filter_map(|command| command.undo("even"));
    let back = preferred.iter().enumerate();
    let back = back.filter_map(|(place, command)| Some(command.undo("back")?.taking_back(place)));
    let steps = up.chain(closing).chain(even).chain(back).collect();
    checks.plan(asked, effects(&shares, at_once, &preferred), steps)
}

/// The servers of members with few clients, on every load balancer that takes commands.
fn preferred<'a>(asked: Asked<'a>, lonely: &[&NodeName]) -> Vec<ServerCommand<'a>> {
    let model = asked.model;
    let is_lonely = |node: &NodeName| lonely.contains(&node);
    let balancers = model.inventory.balancers();
    let all = balancers.flat_map(|balancer| {
        let own = known(model).filter(|it| it.on == &balancer.0.name);
        own.filter_map(|server| {
            let (node, _) = model.member_behind(server.on, server.server)?;
            let weight = server.server.weight.filter(|weight| *weight > 0)?;
            let weight = u16::try_from((weight * PREFERRED).min(256)).ok()?;
            let to = ServerState::Weight(weight);
            is_lonely(node)
                .then(|| commands_for(asked, balancer.0, balancer.1, &[server], to).ok())?
        })
        .flatten()
        .collect::<Vec<_>>()
    });
    all.collect()
}

/// Closes a few connections on each crowded member in turn.
fn closing(asked: Asked<'_>, shares: &Shares, at_once: u64) -> Result<Vec<Step>, Refusal> {
    let mut steps = Vec::new();
    for (node, surplus) in shares.crowded() {
        let target = asked.at(node)?;
        let had = shares.of(node);
        let mut closed = 0;
        while closed < surplus {
            let batch = at_once.min(surplus - closed);
            closed += batch;
            steps.push(close(target, batch, had - closed * 3 / 4, shares.total()));
        }
    }
    steps.truncate(MOST);
    for (place, step) in (1..).zip(&mut steps) {
        step.id = format!("close-{place}");
        step.before
            .extend(backlog_limit(asked).map(Question::backlog_below));
    }
    Ok(steps)
}

/// The backlog that shows that consumers did not come back: a tenth more than now, plus what is published
/// in ten seconds, and at least a thousand more. `None` if the broker keeps no statistics.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the cast saturates"
)]
fn backlog_limit(asked: Asked<'_>) -> Option<u64> {
    let totals = asked.model.current_totals(asked.now)?;
    let published = (totals.publish_rate.unwrap_or(0.0) * 10.0) as u64;
    let ready = totals.ready?;
    Some(ready.saturating_add((ready / 10).saturating_add(published).max(1000)))
}

fn close(target: Target<'_>, batch: u64, at_most: u64, total: u64) -> Step {
    let node = target.node;
    let title = format!("close {} of {node}", count(batch, "connection"));
    // Some clients disconnect for other reasons.
    let in_all = total - total.div_ceil(20);
    let moved = Question::clients_moved(node, at_most, in_all);
    target
        .step("close", title, DEADLINE)
        .ctl(node, CtlVerb::CloseConnections { count: batch })
        .only_if([Question::NoAlarms, target.others_unchanged()])
        .done_when([moved])
}

/// What clients notice, in sentences.
fn effects(shares: &Shares, at_once: u64, preferred: &[ServerCommand<'_>]) -> Vec<Effect> {
    let surplus: u64 = shares.crowded().iter().map(|(_, surplus)| surplus).sum();
    let most = at_once.saturating_mul(MOST as u64);
    let lonely = and(shares.lonely());
    let closes = format!(
        "{} of {} are closed, at most {at_once} at a time; their clients reconnect, and \
         unacknowledged messages are redelivered",
        surplus.min(most),
        count(shares.total(), "connection")
    );
    let lands = if preferred.is_empty() {
        "no load balancer accepts commands: some clients will return to the same member".to_owned()
    } else {
        format!("meanwhile HAProxy prefers {lonely}")
    };
    vec![
        Effect::interruption(closes).leading(),
        Effect::change(lands),
    ]
}

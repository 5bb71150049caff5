//! Owns `recover-partition`: Mnesia never merges what the sides of a partition changed. One side is
//! trusted; every app of the others stops, and starts again with the data of that side.

use super::stop_start_cluster::run_together;
use crate::conditions::judge::balancers;
use crate::conditions::question::BalancerServer;
use crate::prelude::*;
use crate::steps::{for_member, rotation};
use rmqtop_model::UnitState;

pub(crate) static RECOVER_PARTITION: RunbookSpec = RunbookSpec {
    name: "recover-partition",
    known_as: &["partitions", "split brain"],
    words: "end a network partition by trusting one side",
    details: "The members of the other side restart, and lose the changes made there \
        during the partition. The trusted side keeps serving (Mnesia, until 4.2).",
    args: &[
        Arg {
            key: "trust",
            place: Place::Needed,
            value: "NODE",
            help: "any member of the side that keeps its data",
            ask: Some(sides),
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    forbids: |asked| {
        let is_khepri = asked.model.capability(asked.now).store == Some(MetadataStore::Khepri);
        let none = || {
            if is_khepri {
                "not needed on Khepri: the members recover automatically once the network works again"
                    .to_owned()
            } else {
                "no member reports a partition".to_owned()
            }
        };
        asked.model.partitions(asked.now).is_empty().then(none)
    },
    takes_out: true,
    requires: on_hosts(&[Tool::Ctl, Tool::Service]),
    ..USUAL
};

/// The time limit for the remaining members to notice that the others are down.
const NOTICED: Duration = Duration::from_secs(60);

fn sides(asking: &Asking<'_>) -> Prompt {
    let (model, now) = (asking.model, asking.now);
    let torn = model.partitions(now).into_iter().map(|(one, _)| one);
    let mut choices: Vec<Choice> = torn
        .map(|member| {
            let restart = and(model.sides(&member, now).1);
            Choice::new(member.as_str(), member.as_str()).noted(&format!("{restart} restarts"))
        })
        .collect();
    choices.dedup_by(|a, b| a.value == b.value);
    let best = model.best_side(now);
    match best {
        Some(best) => Prompt::pick(choices).beginning_at(best.as_str()),
        None => Prompt::Unanswerable("no member reports a partition".to_owned()),
    }
}

/// The target is the member to trust.
pub(crate) fn plan(target: Target<'_>) -> Result<Draft, Refusal> {
    let Target { model, now, .. } = target;
    let mut checks = Checks::new(target.action);
    // A member in maintenance mode has closed its API. The plan's data is current anyway.
    checks.advise(&FRESH, target);
    checks.make(&CAPABILITY, target);
    checks.found(&SIDES_MEET, meet(target));
    checks.verdict()?;
    checks.require(
        target,
        Target::is_running,
        "and only a running member can keep its data",
    )?;
    let (mut kept, others) = model.sides(target.node, now);
    kept.retain(|node| model.node(node, now).state == NodeState::Running);
    let others = others.iter().map(|node| Asked::from(target).at(node));
    let mut others: Vec<Target<'_>> = others.collect::<Result<_, _>>()?;
    // A member without an Erlang VM remembers nothing, and takes the data of the others when it starts.
    others.retain(|other| other.state != NodeState::Down);
    for other in &others {
        let words = "and must be stopped before the partition can end";
        checks.require(*other, Target::is_up, words)?;
    }
    if !others.is_empty() {
        checks.make_each(&DRAINABLE, &others);
        checks.found(&BALANCERS.advising(), served(target, &others));
    }
    let effects = effects(target, &kept, &others);
    checks.plan(target, effects, steps(target, &kept, &others))
}

/// Mnesia notices a partition when the sides reach each other again. A partition that shows only in
/// what the members report about each other is not over yet.
fn meet(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    let pairs = model.partitions(now);
    let has_met = |node: &&NodeName| pairs.iter().any(|(one, _)| one == *node);
    let mut apart = model.disagreements.keys().filter(|node| !has_met(node));
    if apart.next().is_some() {
        let instead = if model.capability(now).store == Some(MetadataStore::Khepri) {
            aiming(
                model,
                "restore the network between them: on Khepri they then recover automatically",
            )
        } else {
            aiming(model, "restore the network between them first")
        };
        return no("the members still disagree on who is running").instead(instead);
    }
    if !pairs.is_empty() {
        let pairs = pairs.iter().filter(|(one, other)| one < other);
        let words = pairs.map(|(one, other)| format!("{one} and {other} reach each other again"));
        return yes(words.collect::<Vec<_>>());
    }
    let mut nodes = model.nodes(now).into_iter();
    let away = nodes.find(|view| view.state != NodeState::Running && view.member != Some(false));
    match away {
        None => moot("no member reports a partition"),
        Some(view) => no(format!(
            "no member reports a partition, but {} is {}",
            view.name,
            view.state.words()
        ))
        .instead("start it; if a run was interrupted, resume that: rmqtop runs"),
    }
}

/// Whether clients have another server while the others are down.
fn served(target: Target<'_>, others: &[Target<'_>]) -> Judgement {
    let orders = others.iter().flat_map(|other| rotation::drains(*other));
    let rows: Vec<_> = orders
        .filter(|order| rotation::is_for_amqp(target.model, order))
        .map(|(on, set)| BalancerServer::of(&on, &set))
        .collect();
    if rows.is_empty() {
        return moot("no load balancer that accepts commands sends them clients");
    }
    balancers::without(target.model, &rows, target.now)
}

/// All of the others must be down at once, or the trusted side does not forget the partition.
fn steps(trusted: Target<'_>, kept: &[NodeName], others: &[Target<'_>]) -> Vec<Step> {
    let runs = Question::self_reports(trusted.node);
    let stopped: Vec<_> = others
        .iter()
        .map(|other| other.seen_by_host(NodeState::AppStopped))
        .collect();
    let stops = others.iter().zip(&stopped).flat_map(|(other, is_so)| {
        let stop = other.stop_app().only_if([runs.clone()]);
        let steps = if other.is_running() {
            rotation::stopped(*other, stop.proved_by([is_so.clone()]))
        } else {
            // In maintenance mode it looks as if it were stopped; a second stop does nothing.
            vec![stop.done_when([is_so.clone()])]
        };
        for_member(other.node, steps)
    });
    let title = format!("wait until no partition is reported by {}", and(kept));
    let forgotten = trusted
        .step("forgotten", title, NOTICED)
        .only_if(stopped.clone())
        .proved_by([Question::NoPartition]);
    let used = others.iter().flat_map(|other| {
        let waits = other.balancers_but(&[]);
        for_member(other.node, waits.into_iter().collect())
    });
    let back = others.iter().map(|it| it.node);
    let nodes: Vec<NodeName> = kept.iter().chain(back).cloned().collect();
    let together = run_together(trusted.host(), "together", &nodes);
    let mut all: Vec<Step> = stops.collect();
    all.push(forgotten);
    all.extend(restarts(others));
    all.push(together.and_until([Question::NoPartition]));
    all.extend(used);
    all
}

/// Starts the stopped apps, each in a new Erlang VM if systemd runs it. A link that flaps can leave the VM's `global`
/// name server out of step with its peers, and `start_app` then waits in `global:sync/0` for ever (seen on 3.10.8 with
/// Erlang 25). One such VM holds up every start, so all of them end first.
fn restarts(others: &[Target<'_>]) -> Vec<Step> {
    let mut stops = Vec::new();
    let mut starts = Vec::new();
    for other in others {
        let is_service = other.unit() == Some(&UnitState::Active)
            && other.host.services.containers.broker.is_none();
        let start = if is_service {
            let stop = other
                .stop_node()
                .only_if([other.seen_by_host(NodeState::AppStopped)])
                .proved_by([other.down()]);
            stops.extend(for_member(other.node, vec![stop]));
            other.start_node().only_if([other.down()])
        } else {
            other.start_app()
        };
        starts.extend(for_member(other.node, vec![start]));
    }
    stops.extend(starts);
    stops
}

/// What clients lose, in sentences.
fn effects(target: Target<'_>, kept: &[NodeName], others: &[Target<'_>]) -> Vec<Effect> {
    if others.is_empty() {
        return Vec::new();
    }
    let names = and(others.iter().map(|it| it.node));
    let lost = Effect::loss(format!(
        "changes made on {names} since the partition began are lost: queues, bindings, users and \
         policies declared there, and messages that only its mirrors received"
    ))
    .leading();
    let gone = Effect::loss(format!(
        "exclusive and non-durable queues of {names} are deleted, and its classic queues lose \
         their non-persistent messages"
    ));
    let clients = others
        .iter()
        .map(|it| it.model.connections_of(it.node, it.now));
    let closed = match clients.sum::<Option<u64>>() {
        Some(0) => None,
        Some(clients) => Some(Effect::interruption(format!(
            "{} to {names} close",
            count(clients, "connection")
        ))),
        None => Some(Effect::interruption(format!(
            "every connection to {names} closes"
        ))),
    };
    let members = target.model.nodes(target.now).into_iter();
    let members = members.filter(|view| view.member != Some(false)).count();
    let minority = (kept.len() <= members / 2).then(|| {
        Effect::interruption(format!(
            "{} may not be a majority: then quorum queues stop until the others are back",
            and(kept)
        ))
    });
    [lost, gone]
        .into_iter()
        .chain(closed)
        .chain(minority)
        .collect()
}

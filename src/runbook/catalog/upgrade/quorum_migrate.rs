//! `quorum-migrate`: turns classic queues into quorum queues in place. All queues share one step, because the
//! connection that it opens before the pause has to last through it.

use super::super::queue::policy::changing;
use super::super::queue::purge_delete::QUEUES;
use super::super::queue::{amqp_access, policy::VHOST};
use super::super::vhost::connection_limit;
use super::{migration_policies, quorum_advice};
use crate::invocation::messages::MessageCall;
use crate::invocation::messages::window;
use crate::invocation::migration::{Migration, Pause};
use crate::model::definitions::Part;
use crate::model::fate::migration::HOLDING;
use crate::model::fate::settings::Kind;
use crate::model::fate::topology::Topology;
use crate::model::fate::transfer::REPUBLISHING;
use crate::model::format::bytes;
use crate::model::limits::LimitOwner;
use crate::model::policy::pattern::Pattern;
use crate::model::quorum_advice::{Candidate, Readiness};
use crate::runbook::judge::queue::unblocked;
use crate::runbook::loss::{self, ACCEPT_LOSS, Consent};
use crate::runbook::prelude::*;
use serde_json::Value;

pub(in crate::runbook) static MIGRATE: Entry = RunbookSpec {
    name: "quorum-migrate",
    group: Group::Upgrades,
    words: "turn classic queues into quorum queues",
    details: "Names, bindings, messages, their order and the effect of policies are kept.",
    args: &[
        Arg {
            place: Place::Words,
            help: "by default, every queue that can be a quorum queue",
            ask: Some(|asking| match (asking.queues.as_slice(), QUEUES.ask) {
                ([_, ..], Some(marked)) => marked(asking),
                _ => Prompt::Text(String::new()),
            }),
            ..QUEUES
        },
        Arg {
            ask: Some(|asking| {
                if asking.queues.is_empty() {
                    Prompt::Text("/".to_owned())
                } else {
                    Prompt::Settled
                }
            }),
            ..VHOST
        },
        Arg {
            key: "pause-clients",
            takes: Takes::Flag {
                field: "pause",
                off: "have been stopped",
                on: "are kept out meanwhile",
            },
            label: "clients",
            help: "close the connections of the virtual host, and keep clients out meanwhile",
            ..OPTION
        },
        Arg {
            key: "clients-ready",
            takes: Takes::Flag {
                field: "ready",
                off: "as before",
                on: "quorum queues, or none",
            },
            label: "they declare",
            help: "the clients have been changed for quorum queues, or declare none",
            ..OPTION
        },
        ACCEPT_LOSS,
    ],
    tier: |_| Tier::Disrupt,
    forbids: no_member_runs,
    // The rate of a publisher that has stopped takes this long to reach 0.
    patience: Duration::from_secs(20),
    ..USUAL
}
.requires(Requirements {
    asks: &[
        Ask::Of(SourceKind::Links),
        Ask::Maintenance,
        Ask::Of(SourceKind::OperatorPolicies),
        Ask::Of(SourceKind::Channels),
        Ask::Of(SourceKind::Connections),
        Ask::Of(SourceKind::NodeRelease),
        Ask::Of(SourceKind::Limits),
        Ask::Of(SourceKind::Definitions),
    ],
    looks_into: quorum_advice::looks_into,
    tags: &[ADMINISTRATOR],
    uses_amqp: true,
    permissions: &[Permission::Configure, Permission::Write, Permission::Read],
    ..on_hosts(&[Tool::Ctl])
});

const DEADLINE: Duration = Duration::from_secs(24 * 3600);
/// What a message takes on disk beside its body, generously.
const OVERHEAD: u64 = 512;
const GENERAL_EFFECTS: [&str; 2] = [
    "a message gets the default exchange if its own would lead to other queues too, and then \
     another routing key if a queue has that name",
    "after a kill, `resume` loses nothing, but the messages that were on their way arrive twice",
];

/// The queues to migrate, in their order, and a line about those that stay classic.
fn choose<'a>(
    checks: &mut Checks<'_>,
    topology: &Topology,
    mut all: Vec<Candidate<'a>>,
    named: &[QueueName],
    are_clients_ready: bool,
) -> (Vec<Candidate<'a>>, Vec<String>) {
    all.retain(|it| named.is_empty() || named.contains(it.queue.name()));
    let (mut chosen, left): (Vec<_>, Vec<_>) = all
        .into_iter()
        .partition(|it| !named.is_empty() || it.advice.verdict != Readiness::StaysClassic);
    let strangers = named.iter().filter(|it| {
        topology
            .queue(it)
            .is_none_or(|it| it.settings.kind == Kind::Stream)
    });
    let answers = chosen.iter().map(|it| match it.advice.verdict {
        _ if it.queue.row.figures().messages.is_none() => unknown(format!(
            "the broker has not counted {} yet",
            it.queue.name()
        )),
        Readiness::Ready => yes("quorum-advice finds them ready"),
        Readiness::NeedsClientChange if are_clients_ready => {
            warning("--clients-ready: clients that have not been changed will fail")
        }
        Readiness::NeedsClientChange => no(it.advice.to_string()).instead(
            "do that, or name the queues that are ready; once the clients have \
                 been changed, add --clients-ready",
        ),
        Readiness::StaysClassic => no(it.advice.to_string()),
    });
    checks.found(
        &CONVERTIBLE,
        Answer::gravest(
            strangers
                .map(|it| no(format!("there is no classic queue {it}")))
                .chain(answers),
        ),
    );
    // A queue comes after those that get its dead letters, as far as that is possible.
    chosen.sort_by_key(|it| {
        (
            it.queue.settings.kind == Kind::Classic,
            it.queue.settings.ttl.is_some(),
            it.queue.settings.dead_letter.is_some(),
        )
    });
    let left = Vec::from_iter((!left.is_empty()).then(|| {
        format!(
            "these stay classic (see quorum-advice): {}",
            some(left.iter().map(|it| it.queue.name()))
        )
    }));
    (chosen, left)
}

fn idle(model: &Model, vhost: &VhostName, chosen: &[Candidate<'_>]) -> Answer {
    let clients = model.connections.last().map(|it| {
        it.rows
            .iter()
            .filter(|it| it.vhost.as_ref() == Some(vhost))
            .count()
    });
    let busy = chosen.iter().filter_map(|it| {
        let figures = it.queue.row.figures();
        let uses = [
            (figures.consumers > Some(0), "consumers"),
            (figures.unacknowledged > Some(0), "unacknowledged messages"),
            (
                figures.published > Some(0.0) && clients != Some(0),
                "publishers",
            ),
        ];
        uses.into_iter()
            .find(|(holds, _)| *holds)
            .map(|(_, what)| format!("{} is in use: it has {what}", it.queue.name()))
    });
    match busy.collect::<Vec<_>>() {
        busy if !busy.is_empty() => Answer {
            may_pass: clients == Some(0) || !chosen.iter().any(|it| it.queue.has_consumers()),
            ..no(busy).instead("stop its clients, or add --pause-clients")
        },
        _ if clients == Some(0) => yes(format!("no client is connected to vhost {vhost}")),
        _ => warning(
            "clients stay connected: a message sent to a queue by name while \
                 it is replaced is lost; --pause-clients rules that out",
        ),
    }
}

fn lost_in_a_pause(topology: &Topology) -> Answer {
    loss::answer(
        topology.lost_in_a_pause().losses(),
        "no message is in a temporary queue or about to expire, as last counted".to_owned(),
        "stop their publishers, and wait until they are consumed",
    )
}

/// Every member may get a replica of each queue, and of one holding queue.
fn room(Target { model, now, .. }: Target<'_>, chosen: &[Candidate<'_>]) -> Answer {
    let sizes: Option<Vec<u64>> = chosen
        .iter()
        .map(|it| it.queue.contents().all())
        .map(|it| Some(it.bytes? + it.messages? * OVERHEAD))
        .collect();
    let needed = sizes.map(|it| it.iter().sum::<u64>() + 2 * it.iter().max().unwrap_or(&0));
    Answer::gravest(
        model
            .nodes(now)
            .iter()
            .filter(|it| it.member != Some(false))
            .map(|node| {
                match node
                    .stats
                    .and_then(|it| Some(it.disk_free?.saturating_sub(it.disk_free_limit?)))
                    .zip(needed)
                {
                    Some((free, needed)) => so(
                        free > needed,
                        format!(
                            "{} needs {}, and has {} above its limit",
                            node.name,
                            bytes(needed),
                            bytes(free)
                        ),
                    ),
                    None => unknown(format!(
                        "the size of the queues or the free space of {} is not known",
                        node.name
                    )),
                }
            }),
    )
}

/// The exchanges through which this user may publish; an error if it lacks a permission.
fn open_exchanges(
    Target { model, now, .. }: Target<'_>,
    vhost: &VhostName,
    user: &str,
) -> Result<BTreeSet<String>, String> {
    let all = model.definitions.known(SourceKind::Definitions, now)?;
    let of = |part| all.of(part).filter(|it| it.text("vhost") == vhost.0.raw());
    let is_limited = of(Part::Permissions)
        .filter(|it| it.text("user") == user || it.text("user") == model.inventory.api.user)
        .find(|it| {
            ["configure", "write", "read"].iter().any(|key| {
                it.text(key).is_empty()
                    || Pattern::new(it.text(key)).matches_everything() != Some(true)
            })
        });
    if let Some(it) = is_limited {
        return Err(format!(
            "the user {} needs the permissions .* .* .* in vhost {vhost}",
            Shown::new(it.text("user"))
        ));
    }
    let declared = of(Part::Exchanges)
        .filter(|it| it.fields.get("internal") != Some(&Value::Bool(true)))
        .map(|it| it.text("name"));
    let names = declared.chain([
        "amq.direct",
        "amq.fanout",
        "amq.headers",
        "amq.match",
        "amq.topic",
    ]);
    Ok(names
        .filter(|name| !of(Part::TopicPermissions).any(|it| it.text("exchange") == *name))
        .map(str::to_owned)
        .collect())
}

fn pause_effects(vhost: &VhostName, topology: &Topology, pause: Pause) -> Vec<String> {
    let mut lines = vec![format!(
        "every client of vhost {vhost} is disconnected and kept out until the end, also if \
         rmqtop is killed"
    )];
    if pause.limit == Some(0) {
        let line = "the connection limit is 0 already, and stays so: lift it with connection-limit";
        lines.push(line.to_owned());
    }
    lines.extend(loss::effects(&topology.lost_in_a_pause()));
    lines.extend(topology.risks_of_a_pause());
    lines
}

fn effects(
    (vhost, topology): (&VhostName, &Topology),
    chosen: &[Candidate<'_>],
    pause: Option<Pause>,
) -> Vec<String> {
    let messages: u64 = chosen
        .iter()
        .filter_map(|it| it.queue.row.figures().messages)
        .sum();
    let those = |holds: fn(&Candidate<'_>) -> bool| {
        Some(
            chosen
                .iter()
                .filter(|it| holds(it))
                .map(|it| it.queue.name())
                .collect::<Vec<_>>(),
        )
        .filter(|it| !it.is_empty())
        .map(some)
    };
    let lost: BTreeSet<&Shown> = chosen.iter().flat_map(|it| &it.advice.loses).collect();
    let first = those(|_| true).map(|it| {
        let messages = count(messages, "message");
        format!("{it} become quorum queues, one at a time, with {messages}")
    });
    let limited = those(|it| {
        let settings = &it.conversion.settings;
        settings.delivery_limit.is_some() && settings.dead_letter.is_none()
    });
    let lines = [
        (!lost.is_empty()).then(|| format!("they lose {}", and(lost))),
        limited.map(|it| {
            format!(
                "from then on, a message of {it} is dropped at its delivery limit, \
                 which is 20 by default"
            )
        }),
        those(|it| it.conversion.migration.feeders.iter().any(|it| !it.has_ttl)).map(|it| {
            format!(
                "a message whose own TTL ends in a quorum queue is lost if it is \
                 dead-lettered by name while {it} is replaced"
            )
        }),
        those(lacks_headroom).map(|it| {
            format!(
                "{it}: after a kill, max-length may leave no room for the last \
                 messages, which then stay in the holding queue; raise it first"
            )
        }),
    ];
    let paused = pause.map(|it| pause_effects(vhost, topology, it));
    first
        .into_iter()
        .chain(paused.into_iter().flatten())
        .chain(lines.into_iter().flatten())
        .chain(
            GENERAL_EFFECTS
                .into_iter()
                .chain(REPUBLISHING)
                .map(str::to_owned),
        )
        .collect()
}

pub(in crate::runbook) fn plan(
    target: Target<'_>,
    (vhost, named): (&VhostName, &[QueueName]),
    (pauses, are_clients_ready): (bool, bool),
    consent: Consent,
) -> Result<Plan, Refusal> {
    let Target { model, now, .. } = target;
    let mut checks = changing(target, [vhost.0.raw()])?;
    checks.verdict()?;
    checks.make_all([&WHOLE, &ONE_RELEASE], target);
    checks.found(&PUBLISHING, unblocked(model, now));
    let (owner, topology) = (
        LimitOwner::Vhost(vhost.clone()),
        model.topology(vhost, [], now),
    );
    let limit = model
        .connection_limit(&owner, now)
        .map_err(|why| checks.refused(why))?;
    let all = model
        .candidates(vhost, &topology, now)
        .map_err(|why| checks.refused(why))?;
    let (chosen, left) = choose(&mut checks, &topology, all, named, are_clients_ready);
    refuse_leftovers(&mut checks, &topology, &chosen)?;

    if chosen.is_empty() {
        let nothing = vec!["nothing: no queue is left to migrate".to_owned()];
        return checks.plan(target, [nothing, left].concat(), Vec::new());
    }
    if pauses {
        let lost = lost_in_a_pause(&topology);
        loss::weigh(&mut checks, &NO_SIDE_LOSS, lost, consent);
    } else {
        checks.found(&QUEUES_IDLE, idle(model, vhost, &chosen));
    }
    checks.found(&COPY_FITS, room(target, &chosen));
    let user = amqp_access::address(target, &mut checks)?.user;
    let exchanges = open_exchanges(target, vhost, &user).map_err(|why| checks.refused(why))?;
    let pause = pauses.then_some(Pause { limit });
    let policies = migration_policies::steps(target, vhost, &chosen);
    let effects = [
        effects((vhost, &topology), &chosen, pause),
        policies.effects,
        left.clone(),
    ]
    .concat();
    let queues = chosen
        .iter()
        .map(|it| it.conversion.migration.clone())
        .collect();
    let call = MessageCall::Migrate(Migration {
        vhost: vhost.clone(),
        node: target.node.clone(),
        queues,
        pause,
        exchanges,
    });
    let mut steps = policies.before;
    steps.push(step(target, &mut checks, call, &chosen, &steps)?);
    steps.extend(pauses.then(|| connection_limit::step(target, "admit", &owner, limit)));
    steps.extend(policies.after);
    Ok(Plan {
        closing: left,
        ..checks
            .plan(target, effects, steps)?
            .copying(vec![target.node.clone()])
    })
}

fn step(
    target: Target<'_>,
    checks: &mut Checks<'_>,
    call: MessageCall,
    chosen: &[Candidate<'_>],
    policies: &[Step],
) -> Result<Step, Refusal> {
    let names: Vec<QueueName> = chosen.iter().map(|it| it.queue.name().clone()).collect();
    let (proof, known) = (
        Question::migrated(call.vhost(), &names),
        Question::vhost_known(call.vhost()),
    );
    let mut step = amqp_access::step(
        target,
        checks,
        "migrate",
        format!("migrate {}", some(&names)),
        DEADLINE,
        call,
        proof.clone(),
    )?;
    step.before.extend([Question::Unblocked, known]);
    step.before
        .extend(policies.iter().flat_map(|it| it.after.clone()));
    Ok(step.proved_by([proof]))
}

fn refuse_leftovers(
    checks: &mut Checks<'_>,
    topology: &Topology,
    chosen: &[Candidate<'_>],
) -> Result<(), Refusal> {
    let mut held = topology
        .all_queues()
        .map(|it| &it.row.name)
        .filter(|it| it.0.raw().starts_with(HOLDING));
    if let Some(held) = held.find(|name| {
        chosen
            .iter()
            .all(|it| it.conversion.migration.holding() != **name)
    }) {
        return checks.refuse(
            format!("{held} is left from an unfinished migration"),
            "resume that run, or migrate its queue first; definitions-restore \
                 RUN brings back a missing one",
        );
    }
    Ok(())
}

fn lacks_headroom(
    Candidate {
        queue, conversion, ..
    }: &Candidate<'_>,
) -> bool {
    let messages = queue.row.figures().messages.unwrap_or(0);
    conversion
        .migration
        .max_length
        .is_some_and(|most| messages + messages.min(window(messages) as u64) > most)
}

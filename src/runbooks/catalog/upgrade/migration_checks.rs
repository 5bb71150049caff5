//! What must hold before queues are migrated: enough members, idle queues, room, and rights.

use crate::arguments::consent;
use crate::conditions::judge::cluster::whole;
use crate::prelude::*;
use rmqtop_forecast::{Candidate, Topology};
use rmqtop_model::queues::migration::{LANES, LARGE};
use rmqtop_model::text::format::bytes;
use rmqtop_model::{DefinitionsPart, PolicyPattern};
use serde_json::Value;

/// What a message takes on disk beside its body, generously.
const OVERHEAD: u64 = 512;

/// A majority can go on without the members that are away. Clients may be waiting for that.
pub(super) fn members(target: Target<'_>) -> Judgement {
    let mut members = target.model.nodes(target.now);
    members.retain(|it| it.member != Some(false));
    let running = members.iter().filter(|it| it.state == NodeState::Running);
    let serving = running.filter(|it| it.draining == Some(false)).count();
    let away = members.iter().filter(|it| it.state.is_away()).count();
    let mut answer = whole(target);
    if away > 0 && serving + away == members.len() && serving > away {
        answer
            .evidence
            .push("a majority runs, but a second loss would stop every quorum queue".to_owned());
        return warning(answer.evidence);
    }
    answer
}

/// A queue that is bound anew takes another place on the ring of a hashing exchange.
pub(super) fn rerouted(topology: &Topology, chosen: &[Candidate<'_>]) -> Option<Judgement> {
    let names = chosen.iter().map(|it| it.queue.name());
    let hashed: Vec<_> = names
        .filter_map(|it| Some((it, topology.hashing_source(it)?)))
        .collect();
    let (_, exchange) = hashed.first()?;
    let words = format!(
        "{} chooses a queue by a hash, so later messages with the same key may reach other queues than {}",
        Shown::new(exchange),
        some(hashed.iter().map(|(queue, _)| queue))
    );
    Some(no(words).instead("name only the other queues"))
}

/// How many clients are connected to `vhost`; `None` if the list of connections cannot tell.
pub(super) fn connected_clients(
    Target { model, now, .. }: Target<'_>,
    vhost: &VhostName,
) -> Option<usize> {
    let page = model.connections.known(SourceKind::Connections, now).ok()?;
    let clients = page
        .rows
        .iter()
        .filter(|row| row.vhost.as_ref().is_none_or(|own| own == vhost))
        .count();
    // An administrator sees every connection, and the cluster's own total lags behind this list.
    let is_whole = page
        .total
        .is_some_and(|total| total <= page.rows.len() as u64);
    (clients > 0 || is_whole).then_some(clients)
}

/// No binding catches a message that is sent to a queue by name while that queue is missing, and the broker confirms it.
pub(super) fn lost_without_a_pause(vhost: &VhostName, clients: Option<usize>) -> Judgement {
    let loss = "what they send to a queue by name while it is replaced is lost";
    let answer = match clients {
        Some(0) => return yes(format!("no client is connected to vhost {vhost}")),
        Some(clients) => no(format!(
            "vhost {vhost} has clients ({}), and {loss}",
            count(clients, "connection")
        )),
        None => unknown(format!(
            "whether vhost {vhost} has clients is not known, and {loss}"
        )),
    };
    answer.instead("add --pause-clients")
}

pub(super) fn idle(chosen: &[Candidate<'_>], clients: Option<usize>) -> Judgement {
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
        busy if !busy.is_empty() => Judgement {
            may_pass: clients == Some(0) || !chosen.iter().any(|it| it.queue.has_consumers()),
            ..no(busy).instead("stop its clients, or add --pause-clients")
        },
        _ => yes("no queue has a consumer, or shows a publisher"),
    }
}

pub(super) fn lost_in_a_pause(topology: &Topology) -> Judgement {
    consent::answer(
        topology.lost_in_a_pause().losses(),
        "no message is in a temporary queue or about to expire, as last counted".to_owned(),
        "stop their publishers, and wait until they are consumed",
    )
}

/// Every member may get a replica of each queue, and of the holding queues that exist at one time.
pub(super) fn room(Target { model, now, .. }: Target<'_>, chosen: &[Candidate<'_>]) -> Judgement {
    let sizes: Option<Vec<u64>> = chosen
        .iter()
        .map(|it| it.queue.contents().all())
        .map(|it| Some(it.bytes? + it.messages? * OVERHEAD))
        .collect();
    let needed = sizes.map(|mut sizes| {
        sizes.order_by(|one, other| other.cmp(one));
        let beside = sizes
            .iter()
            .skip(1)
            .take(LANES - 1)
            .map(|it| LARGE.min(*it));
        sizes.iter().sum::<u64>() + 2 * (sizes.first().unwrap_or(&0) + beside.sum::<u64>())
    });
    Judgement::gravest(
        model
            .nodes(now)
            .iter()
            .filter(|it| it.member != Some(false) && !it.state.is_away())
            .map(|node| {
                match node
                    .stats
                    .and_then(|it| Some(it.disk_free?.saturating_sub(it.disk_free_limit?)))
                    .zip(needed)
                {
                    Some((free, needed)) => so(
                        free > needed,
                        format!(
                            "{} needs {} of disk space, and has {} above its free disk space limit",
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
pub(super) fn open_exchanges(
    Target { model, now, .. }: Target<'_>,
    vhost: &VhostName,
    user: &str,
) -> Result<BTreeSet<String>, String> {
    let all = model.definitions.known(SourceKind::Definitions, now)?;
    let of = |part| all.of(part).filter(|it| it.text("vhost") == vhost.0.raw());
    let is_limited = of(DefinitionsPart::Permissions)
        .filter(|it| it.text("user") == user || it.text("user") == model.inventory.api.user)
        .find(|it| {
            ["configure", "write", "read"].iter().any(|key| {
                it.text(key).is_empty()
                    || PolicyPattern::new(it.text(key)).matches_everything() != Some(true)
            })
        });
    if let Some(it) = is_limited {
        return Err(format!(
            "the user {} needs the permissions .* .* .* in vhost {vhost}",
            Shown::new(it.text("user"))
        ));
    }
    let declared = of(DefinitionsPart::Exchanges)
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
        .filter(|name| {
            !of(DefinitionsPart::TopicPermissions).any(|it| it.text("exchange") == *name)
        })
        .map(str::to_owned)
        .into_set())
}
